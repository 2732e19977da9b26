//! The store by which the responses of a recorded run are judged.

use std::sync::atomic::{AtomicU64, Ordering};

use etcd_store::{KvCommand, KvResponse, KvStore};
use framework::Application;
use framework::linearizability::Specification;
use serde::{Deserialize, Serialize};

/// One store that executes the commands of all clients one after the other.
///
/// A check recognizes states by their bytes. A store has its whole history, and a run has many thousand writes, so each state has a number
/// instead. Hardly any two orders of writes lead to the same store: each change knows its revision.
#[derive(Debug, Default)]
pub(crate) struct Responses {
    /// The number of states so far.
    states: AtomicU64,
}

/// A store with its number.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Numbered {
    number: u64,
    #[serde(skip)]
    store: KvStore,
}

impl Specification for Responses {
    type State = Numbered;
    type Command = KvCommand;
    type Response = KvResponse;

    fn initial(&self) -> Numbered {
        Numbered::default()
    }

    fn apply(&self, state: &mut Numbered, command: &KvCommand) -> KvResponse {
        if !self.only_reads(command) {
            state.number = self.states.fetch_add(1, Ordering::Relaxed) + 1;
        }
        state.store.execute(command)
    }

    fn only_reads(&self, command: &KvCommand) -> bool {
        matches!(command, KvCommand::Get { .. }) || *command == KvCommand::NO_OP
    }
}
