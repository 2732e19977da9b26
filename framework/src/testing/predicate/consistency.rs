//! The predicate that the results of all clients together look as if their commands had run one at a time.

use crate::encoding::short_type_name;
use crate::linearizability::check::{Consistency, STEPS_MAX};
use crate::linearizability::history::{End, History, Operation};
use crate::linearizability::judge::judge;
use crate::linearizability::specification::Specification;
use crate::testing::predicate::{Outcome, Predicate};
use crate::testing::workload::Worker;

/// Once all clients are done, some order of their commands, which keeps the order of each client, explains their
/// results.
///
/// The real-time order of different clients' commands is ignored; a [`Monitor`](crate::linearizability::Monitor)
/// respects it. The predicate holds as long as a client is not done, so pair it with the goal
/// [`clients_done`](super::clients_done). It is not for clients that crash: their results before the crash are lost,
/// and might explain those of others.
///
/// # Panics
///
/// Panics when the specification does, and when a million steps do not decide the question, which is neither a pass nor
/// a failure. In that case, give the clients fewer commands.
pub fn sequentially_consistent<S: Specification>(specification: S) -> Predicate {
    Predicate::new("results are sequentially consistent", move |view| {
        let workers: Vec<Worker<'_>> = view.workers().collect();
        if !workers.iter().all(Worker::is_done) {
            return Outcome::holds();
        }
        history::<S>(&workers).map_or_else(Outcome::fails, |history| {
            judge(&specification, &history, Consistency::SequentiallyConsistent, STEPS_MAX)
        })
    })
}

/// The operations of all clients; the times are places in the workload.
fn history<S: Specification>(workers: &[Worker<'_>]) -> Result<History<S::Command, S::Response>, String> {
    let mut operations = Vec::new();
    for worker in workers {
        let client = worker.address();
        let expected = [short_type_name::<S::Command>(), short_type_name::<S::Response>()];
        let other_types = || {
            let [commands, responses] = worker.type_names();
            format!(
                "{client} has commands of type `{commands}` and responses of type `{responses}`, the specification has \
                 `{}` and `{}`",
                expected[0], expected[1]
            )
        };
        let results = worker.results::<S::Response>().ok_or_else(other_types)?;
        for (i, response) in (0_u64..).zip(results) {
            let command = usize::try_from(i).ok().and_then(|i| worker.command::<S::Command>(i));
            operations.push(Operation {
                client,
                command: command.ok_or_else(other_types)?,
                invoked_at: 2 * i,
                end: End::Returned { at: 2 * i + 1, response: response.clone() },
            });
        }
    }
    History::from_operations(operations).map_err(|error| error.to_string())
}
