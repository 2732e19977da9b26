// INSTRUCTOR ONLY
//! The suites of steps 2 and 3, run on other correct designs and on worthless solutions; see the package `designs`.
//!
//! ```sh
//! cargo test -p shardedstore --test suites                         # two cases, chosen by the commit
//! cargo test -p shardedstore --test suites -- --include-ignored    # all
//! ```

mod client;
mod faulty;
#[path = "../../../../tests/shardedstore.rs"]
#[expect(dead_code, reason = "the suite has a `main` of its own")]
mod movement;
mod paxos;
mod server;
mod stalls;
#[path = "../../../../tests/transactions.rs"]
#[expect(dead_code, reason = "the suite has a `main` of its own")]
mod transactions;
mod worthless;

use std::process::ExitCode;

use designs::Case;
use framework::Address;
use shardedstore::{Design, Handout, MasterServer, Operator};

use crate::client::{Asker, Finds};
use crate::faulty::Mistake;
use crate::paxos::Paxos;
use crate::server::{Server, Speaks};
use crate::worthless::{Keeps, Own, Ownership};

fn main() -> ExitCode {
    designs::main(&[
        Case::table("docs/shardedstore.md", movement::part::<Handout>),
        Case::table("docs/transactions.md", transactions::part::<Handout>),
        Case::situations("situations::shardedstore", movement::part::<Handout>),
        Case::situations("situations::transactions", transactions::part::<Handout>),
        Case::right("talkative::shardedstore", movement::part::<Talkative>),
        Case::right("talkative::transactions", transactions::part::<Talkative>),
        Case::right("patient::shardedstore", movement::part::<Patient>),
        Case::right("patient::transactions", transactions::part::<Patient>),
        Case::right("doubtful::shardedstore", movement::part::<Doubtful>),
        Case::right("doubtful::transactions", transactions::part::<Doubtful>),
        Case::right("paxos::shardedstore", movement::part::<Paxos>),
        Case::right("paxos::transactions", transactions::part::<Paxos>),
        Case::worthless("silent::shardedstore", movement::part::<Silent>, 0),
        Case::worthless("silent::transactions", transactions::part::<Silent>, 0),
        Case::worthless("local::shardedstore", movement::part::<Local>, 0),
        Case::worthless("local::transactions", transactions::part::<Local>, 0),
        Case::explained(
            "counts-again::shardedstore",
            || faulty::part(Mistake::CountsAgain),
            "t13",
            "went back from configuration 1 to 0",
        ),
        Case::explained(
            "keeps-shards::shardedstore",
            || faulty::part(Mistake::KeepsShards),
            "t11",
            "server11 still serves shard",
        ),
        Case::explained(
            "drops-data::shardedstore",
            || faulty::part(Mistake::DropsData),
            "t12",
            "server21 began to serve shard",
        ),
        Case::explained(
            "takes-any-reply::shardedstore",
            || faulty::part(Mistake::TakesAnyReply),
            "t10",
            "a reply that was sent before that command",
        ),
        Case::explained(
            "cuts-values::shardedstore",
            || faulty::part(Mistake::CutsValues),
            "t12",
            "which no later command of a client writes",
        ),
        Case::explained(
            "confirms-early::shardedstore",
            || faulty::part(Mistake::ConfirmsEarly),
            "t02",
            "dropped shard 1",
        ),
        Case::explained(
            "drops-responses::shardedstore",
            || faulty::part(Mistake::DropsResponses),
            "t09",
            "again, for client",
        ),
        Case::explained(
            "reads-alone::shardedstore",
            || faulty::part(Mistake::ReadsAlone),
            "t02",
            "as if `key-",
        ),
        Case::explained(
            "drops-locks::transactions",
            || faulty::transactions(Mistake::DropsLocks),
            "t15",
            "without the lock that",
        ),
        Case::explained(
            "reads-locked::transactions",
            || faulty::transactions(Mistake::ReadsLocked),
            "t08",
            "while that key is locked",
        ),
        Case::explained(
            "votes-early::transactions",
            || faulty::transactions(Mistake::VotesEarly),
            "t07",
            "has executed no entry that locks",
        ),
        Case::explained(
            "commits-nothing::transactions",
            || faulty::transactions(Mistake::CommitsNothing),
            "t02",
            "without writing `y`",
        ),
        Case::explained(
            "drops-values::shardedstore",
            || faulty::part(Mistake::DropsValues),
            "t02",
            "with no value for `key-",
        ),
        Case::explained(
            "skips-configurations::shardedstore",
            || faulty::part(Mistake::SkipsConfigurations),
            "t13",
            "never got configuration",
        ),
        Case::explained(
            "takes-all-shards::shardedstore",
            || faulty::part(Mistake::TakesAllShards),
            "t13",
            "which assigns it to group 1",
        ),
        Case::explained(
            "locks-again::transactions",
            || faulty::transactions(Mistake::LocksAgain),
            "t02",
            "had released that lock",
        ),
        Case::explained(
            "writes-locked::transactions",
            || faulty::transactions(Mistake::WritesLocked),
            "t04",
            "has locked that key",
        ),
        Case::judged(
            "ignores-shards::shardedstore",
            || faulty::part(Mistake::IgnoresShards),
            Some("t02"),
            stalls::of_a_move,
        ),
        Case::judged(
            "ignores-requests::shardedstore",
            || faulty::part(Mistake::IgnoresRequests),
            Some("t02"),
            stalls::of_requests,
        ),
        Case::judged(
            "gives-up::shardedstore",
            || faulty::part(Mistake::GivesUp),
            Some("t08"),
            stalls::of_a_client,
        ),
        Case::judged(
            "ignores-commits::transactions",
            || faulty::transactions(Mistake::IgnoresCommits),
            Some("t02"),
            stalls::of_a_lock,
        ),
    ])
}

/// Declares a correct design of these nodes.
macro_rules! design {
    ($(#[$doc:meta])* $name:ident: $speaks:ident, $finds:ident) => {
        $(#[$doc])*
        #[derive(Default)]
        struct $name;

        impl Design for $name {
            type Master = MasterServer;
            type Operator = Operator;
            type Server = Server;
            type Client = Asker;

            fn master(&self, masters: &[Address]) -> MasterServer {
                MasterServer::new(masters.to_vec())
            }
            fn operator(&self, masters: &[Address]) -> Operator {
                Operator::new(masters.to_vec())
            }
            fn server(&self, group: u16, servers: &[Address], masters: &[Address]) -> Server {
                Server::new(Speaks::$speaks, group, servers, masters)
            }
            fn client(&self, masters: &[Address]) -> Asker {
                Asker::new(Finds::$finds, masters)
            }
        }
    };
}

design!(
    /// Every server tells other groups what is to do, whether it leads or not; clients ask all servers that they have ever heard of.
    Talkative: Always, Everywhere
);
design!(
    /// Leaders speak when time has passed, and say one thing at a time; a client asks one server after the other.
    Patient: Rarely, OneByOne
);
design!(
    /// Clients ask for the configuration before every command.
    Doubtful: Sometimes, Anew
);

/// Declares a worthless solution.
macro_rules! worthless {
    ($(#[$doc:meta])* $name:ident: $keeps:ident) => {
        $(#[$doc])*
        #[derive(Default)]
        struct $name;

        impl Design for $name {
            type Master = MasterServer;
            type Operator = Operator;
            type Server = Ownership;
            type Client = Own;

            fn master(&self, masters: &[Address]) -> MasterServer {
                MasterServer::new(masters.to_vec())
            }
            fn operator(&self, masters: &[Address]) -> Operator {
                Operator::new(masters.to_vec())
            }
            fn server(&self, _: u16, _: &[Address], _: &[Address]) -> Ownership {
                Ownership
            }
            fn client(&self, _: &[Address]) -> Own {
                Own::new(Keeps::$keeps)
            }
        }
    };
}

worthless!(
    /// No client gets a response, and no group does anything.
    Silent: Nothing
);
worthless!(
    /// Each client has a store of its own.
    Local: Everything
);
