//! Raft's side of `cargo lab prove`: its rounds, its view and its systems. This is not a stable interface.
#![doc(hidden)]

mod features;
mod systems;
mod terms;
mod watched;

use std::marker::PhantomData;

use clap::Command;
use framework::Node;
use framework::testing::{Lab, Predicate};
use job::Job;
use prove::{Arguments, Provable, System};
use prover::Problem;
use raft::Reconfigurable;

pub use terms::{Bounds, problem};
pub use watched::Watched;

const EXAMPLES: &str = "Examples:
  cargo lab prove raft --part 8                           # a list of systems
  cargo lab prove raft --part 3 --servers 5 --max-term 1  # only this one";

/// The help of those options whose meaning or default differs from a search.
const HELP: [(&str, &str); 8] = [
    ("part", "The part: 2, 3, 4 or 8. Alone, it proves several systems"),
    ("servers", "Number of servers at the start; 3 by default"),
    ("clients", "Number of clients; 1, or 0 in parts 2 and 8"),
    ("workload", "The commands of each client; by default `APPEND:k:%a`, where `%a` is its name"),
    ("spare", "Number of servers that join; inferred from `--admin`"),
    ("durable", "Prove that term, vote and log are persisted; by default from part 4 on, never in part 2"),
    ("max-term", "The last term; 2 by default"),
    ("max-log", "The greatest length of a log"),
];

/// The proofs of a design.
pub struct Proofs<'a, D> {
    lab: &'a dyn Lab,
    design: PhantomData<D>,
}

impl<'a, D> Proofs<'a, D> {
    /// Takes the lab that builds its systems from the same design.
    pub fn of(lab: &'a dyn Lab) -> Self {
        Self { lab, design: PhantomData }
    }
}

impl<D: Reconfigurable<Server: Node> + Default> Provable for Proofs<'_, D> {
    fn lab(&self) -> &dyn Lab {
        self.lab
    }

    fn describe(&self, mut command: Command) -> Command {
        for (name, help) in HELP {
            command = command.mut_arg(name, |arg| arg.help(help).long_help(None).hide_default_value(true));
        }
        command.after_help(EXAMPLES)
    }

    fn systems(&self, given: &Arguments) -> Result<Vec<System>, String> {
        systems::systems(given)
    }

    fn goals(&self, job: &Job) -> Vec<Predicate> {
        let of_lab = job.query.reachable.clone();
        // The goals of a proof cannot see the servers of part 9.
        if job.lab_options.own("lease") == Ok(true) {
            return of_lab;
        }
        terms::goals::<D::Server>(of_lab, &job.lab_options, bound(job, "max-log"))
    }

    fn lacking(&self, job: &Job) -> Vec<&'static str> {
        features::lacking::<D>(&job.lab_options)
    }

    fn problem(&self, job: &Job) -> Result<Problem, String> {
        // The lab would build other servers.
        if job.lab_options.own("lease")? {
            return Err("leases".to_owned());
        }

        let bounds = Bounds {
            max_term: bound(job, "max-term")
                .and_then(|term| term.try_into().ok())
                .ok_or("unbounded terms")?,
            max_log: bound(job, "max-log"),
            has_crashes: job.query.settings.faults.max_crashes() > 0,
        };

        let mut problem = problem(D::default(), &job.lab_options, bounds)?;
        problem.scenario.system.set_links(job.setup.scenario.system.links());
        Ok(problem)
    }
}

fn bound(job: &Job, name: &str) -> Option<u64> {
    job.bounds.iter().find(|(bound, _)| bound.name == name).map(|(_, max)| *max)
}
