// INSTRUCTOR ONLY
//! The suites of this lab, run on other correct designs and on worthless solutions; see the package `designs`.
//!
//! ```sh
//! cargo test -p primarybackup --test suites                         # two cases, chosen by the commit
//! cargo test -p primarybackup --test suites -- --include-ignored    # all
//! ```

mod client;
mod message;
mod server;
#[path = "../../../../tests/primarybackup.rs"]
#[expect(dead_code, reason = "the suite has a `main` of its own")]
mod store;
mod view_server;
#[path = "../../../../tests/viewserver.rs"]
#[expect(dead_code, reason = "the suite has a `main` of its own")]
mod views;

use std::process::ExitCode;

use designs::Case;
use primarybackup::{Design, Handout, View};

use crate::client::{Asker, Finds};
use crate::message::Message;
use crate::server::{Server, Style};
use crate::view_server::{Counter, Judge};

fn main() -> ExitCode {
    designs::main(&[
        Case::table("docs/viewserver.md", views::part::<Handout>),
        Case::table("docs/primarybackup.md", store::part::<Handout>),
        Case::situations("situations::primarybackup", store::part::<Handout>),
        Case::right("copies::viewserver", views::part::<Copies>),
        Case::right("copies::primarybackup", store::part::<Copies>),
        Case::right("numbers::primarybackup", store::part::<Numbers>),
        Case::right("refuses::primarybackup", store::part::<Refuses>),
        Case::worthless("silent::viewserver", views::part::<Silent>, 0),
        Case::worthless("silent::primarybackup", store::part::<Silent>, 0),
        // The first server stays primary: that is right until it fails or gets a backup.
        Case::worthless("first::viewserver", views::part::<First>, 5),
        // One server needs no backup, so it does everything that the tests of a single one require.
        Case::worthless("alone::primarybackup", store::part::<Alone>, 25),
        Case::worthless("local::primarybackup", store::part::<Local>, 0),
        Case::explained(
            "drops-state::primarybackup",
            store::part::<DropsState>,
            "t19",
            "as the backup of view",
        ),
        Case::explained(
            "loses-state::primarybackup",
            store::part::<LosesState>,
            "t26",
            "in this step, and lost it in the crash",
        ),
        Case::explained(
            "takes-old-state::primarybackup",
            store::part::<TakesOldState>,
            "t19",
            "went back from",
        ),
        Case::explained(
            "skips-commands::primarybackup",
            store::part::<SkipsCommands>,
            "t18",
            "server2 took an update",
        ),
        Case::explained(
            "jumps-gaps::primarybackup",
            store::part::<JumpsGaps>,
            "t20",
            "server2 took an update",
        ),
        Case::explained(
            "reorders::primarybackup",
            store::part::<Reorders>,
            "t20",
            "server1 answered an append",
        ),
    ])
}

/// Declares a design of these nodes.
macro_rules! design {
    ($(#[$doc:meta])* $name:ident: $judge:ident, $style:ident, $finds:ident) => {
        $(#[$doc])*
        #[derive(Default)]
        struct $name;

        impl Design for $name {
            type ViewServer = Counter;
            type Server = Server;
            type Client = Asker;

            fn view_server(&self) -> Counter {
                Counter::new(Judge::$judge)
            }
            fn server(&self) -> Server {
                Server::new(Style::$style)
            }
            fn client(&self) -> Asker {
                Asker::new(Finds::$finds)
            }
            fn ping(&self, view: u64) -> Message {
                Message::Alive(view)
            }
            fn get_view(&self) -> Message {
                Message::Which
            }
            fn view_in(&self, message: &Message) -> Option<View> {
                match message {
                    Message::Now(view) => Some(*view),
                    _ => None,
                }
            }
        }
    };
}

design!(
    /// The primary executes a command at once, sends the whole state after each, and holds the response back.
    Copies: Fair, Copies, Primary
);
design!(
    /// The primary executes commands at once and numbers them; several are on their way to the backup.
    Numbers: Fair, Numbers, Primary
);
design!(
    /// One command at a time. Clients ask both servers; a server that is not primary, or is busy, refuses.
    Refuses: Fair, Refuses, Both
);
design!(
    /// A new backup stays without the state.
    DropsState: Fair, DropsState, Primary
);
design!(
    /// A new backup loses the state if it crashes.
    LosesState: Fair, LosesState, Primary
);
design!(
    /// A state that arrives again sets a backup back.
    TakesOldState: Fair, TakesOldState, Primary
);
design!(
    /// A backup confirms commands that it does not execute.
    SkipsCommands: Fair, SkipsCommands, Primary
);
design!(
    /// A backup executes commands out of order.
    JumpsGaps: Fair, JumpsGaps, Primary
);
design!(
    /// The primary executes commands in another order than it has sent them.
    Reorders: Fair, Reorders, Primary
);
design!(
    /// No node does anything.
    Silent: Silent, Silent, Nothing
);
design!(
    /// The first server is primary forever.
    First: First, Alone, Primary
);
design!(
    /// A primary that ignores its backup, but acknowledges every view.
    Alone: Fair, Alone, Primary
);
design!(
    /// Each client has a store of its own.
    Local: Fair, Numbers, Itself
);
