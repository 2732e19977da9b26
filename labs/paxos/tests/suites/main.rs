// INSTRUCTOR ONLY
//! Tests of the graded suites themselves: every other correct design gets all points, and worthless solutions get almost none.
//!
//! ```sh
//! cargo test -p paxos --test suites                        # one of each, chosen by the commit; and the tables
//! cargo test -p paxos --test suites -- --include-ignored   # everything
//! DESIGNS_SEED=7 cargo test -p paxos --test suites -- --include-ignored
//! DESIGNS_TABLES=write cargo test -p paxos --test suites docs
//! ```

mod client;
mod faulty;
mod nulls;
mod one_value;
mod server;

use std::process::ExitCode;

use designs::Case;
use framework::Node;
use paxos::{Handout, Installable, Installed, synod};
use testkit::Part;

use faulty::Mistake;
use nulls::{Idle, Lone, Secretive};
use one_value::{AsksOne, Hasty, Refusing, Silent, Telling};
use server::Chosen;

fn main() -> ExitCode {
    designs::main(&[
        Case::right("refusing::synod", synod_suite::<Refusing>),
        Case::right("telling::synod", synod_suite::<Telling>),
        Case::right("hasty::synod", synod_suite::<Hasty>),
        Case::right("prompt::paxos", || paxos_of("prompt")),
        Case::right("stepwise::paxos", || paxos_of("stepwise")),
        Case::right("forwarding::paxos", || paxos_of("forwarding")),
        Case::right("insistent::paxos", || paxos_of("insistent")),
        Case::right("eager::paxos", || paxos_of("eager")),
        Case::right("separate::paxos", || paxos_of("separate")),
        Case::right("lazy::paxos", || paxos_of("lazy")),
        Case::right("prompt::members", || members_of("prompt")),
        Case::right("stepwise::members", || members_of("stepwise")),
        Case::right("forwarding::members", || members_of("forwarding")),
        Case::right("separate::members", || members_of("separate")),
        Case::right("lazy::members", || members_of("lazy")),
        Case::worthless("silent::synod", synod_suite::<Silent>, 0),
        Case::worthless("asks-one::synod", synod_suite::<AsksOne>, 0),
        Case::worthless("idle::paxos", paxos_suite::<Idle>, 0),
        // A group of one needs no replication.
        Case::worthless("lone::paxos", paxos_suite::<Lone>, 10),
        Case::worthless("secretive::paxos", paxos_suite::<Secretive>, 0),
        Case::explained(
            "same-numbers::synod",
            || faulty::part(Mistake::SameNumbers),
            "t05",
            "under number 1, which already stands for",
        ),
        Case::explained(
            "forgets-promises::synod",
            || faulty::part(Mistake::ForgetsPromises),
            "t08",
            "acceptor2 accepted proposal 1 after its promise for number 2",
        ),
        Case::explained(
            "keeps-first-value::synod",
            || faulty::part(Mistake::KeepsFirstValue),
            "t07",
            "but now holds",
        ),
        Case::explained(
            "reports-nothing::synod",
            || faulty::part(Mistake::ReportsNothing),
            "t06",
            "without reporting proposal",
        ),
        Case::explained(
            "counts-promises-twice::synod",
            || faulty::part(Mistake::CountsPromisesTwice),
            "t06",
            "before a majority had promised",
        ),
        Case::explained(
            "ignores-reports::synod",
            || faulty::part(Mistake::IgnoresReports),
            "t06",
            "is chosen under number",
        ),
        Case::explained(
            "counts-acceptances-twice::synod",
            || faulty::part(Mistake::CountsAcceptancesTwice),
            "t05",
            "but no majority has accepted one proposal",
        ),
        Case::explained("reticent::paxos", || paxos_of("reticent"), "t22", "answered phase 1 of"),
        Case::explained(
            "headstrong::paxos",
            || paxos_of("headstrong"),
            "t22",
            "ended phase 1 and then proposed",
        ),
        Case::explained(
            "gullible::paxos",
            || paxos_of("gullible"),
            "t26",
            "although it had made another in event",
        )
        .with("TESTKIT_SEED", "1"),
        Case::table("docs/synod.md", synod_suite::<synod::Handout>),
        Case::worthless("idle::members", members_suite::<Idle>, 0),
        Case::worthless("lone::members", members_suite::<Lone>, 0),
        Case::situations("situations::paxos", paxos_suite::<Handout>),
        Case::situations("situations::members", members_suite::<Handout>),
        Case::table("docs/paxos.md", paxos_suite::<Handout>),
        Case::table("docs/members.md", members_suite::<Handout>),
    ])
}

fn paxos_of(design: &str) -> Part {
    Chosen::select(design);
    paxos_suite::<Chosen>()
}

fn members_of(design: &str) -> Part {
    Chosen::select(design);
    members_suite::<Chosen>()
}

fn synod_suite<D: synod::Design<Proposer: Node, Acceptor: Node> + Default>() -> Part {
    synod::Installed::install::<D>();
    paxossuites::synod::part::<synod::Installed>()
}

fn paxos_suite<D: Installable>() -> Part {
    Installed::install::<D>();
    paxossuites::paxos::part::<Installed>()
}

fn members_suite<D: Installable>() -> Part {
    Installed::install::<D>();
    paxossuites::members::part::<Installed>()
}
