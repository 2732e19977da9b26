// INSTRUCTOR ONLY
//! Worthless solutions of the replicated store.

use clientserver::{AmoApplication, AmoCommand, KvCommand, KvStore};
use framework::{Address, Application, Context, Node};
use paxos::{Design, Inspect, Reconfigurable, SlotStatus};
use serde::{Deserialize, Serialize};

use crate::client::Asking;
use crate::server::{Message, Tick};

/// A server that executes what it is asked, if it is the first, and replicates nothing.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Alone {
    answers: bool,
    tells: bool,
    log: Vec<AmoCommand<KvCommand>>,
    application: AmoApplication<KvStore>,
}

impl Node for Alone {
    type Message = Message;
    type Timer = Tick;

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Context<Message, Tick>) {
        if let (Message::Request(command), true) = (message, self.answers) {
            if !self.application.already_executed(&command) {
                self.log.push(command.clone());
            }
            if let Some(response) = self.application.execute(&command) {
                ctx.send(command.client, Message::Reply(response));
            }
        }
    }
}

impl Inspect for Alone {
    fn status(&self, slot: u64) -> SlotStatus {
        if (1..=self.last_non_empty()).contains(&slot) { SlotStatus::Chosen } else { SlotStatus::Empty }
    }
    fn command(&self, slot: u64) -> Option<&AmoCommand<KvCommand>> {
        self.log.get(usize::try_from(slot).ok()?.checked_sub(1)?).filter(|_| self.tells)
    }
    fn first_non_cleared(&self) -> u64 {
        1
    }
    fn last_non_empty(&self) -> u64 {
        if self.tells { self.log.len() as u64 } else { 0 }
    }
    fn leads(&self) -> bool {
        self.answers
    }
    fn last_executed(&self) -> u64 {
        self.last_non_empty()
    }
    fn store(&self) -> &KvStore {
        self.application.application()
    }
}

/// A solution whose first server answers or not, and shows its log or not.
macro_rules! design {
    ($(#[$about:meta])* $name:ident, $answers:literal, $tells:literal) => {
        $(#[$about])*
        #[derive(Clone, Copy, Debug, Default)]
        pub(crate) struct $name;

        impl Design for $name {
            type Server = Alone;
            type Client = Asking;

            fn server(&self, own: Address, servers: &[Address]) -> Alone {
                let answers = $answers && servers.first() == Some(&own);
                let application = AmoApplication::new(KvStore::default());
                Alone { answers, tells: $tells, log: Vec::new(), application }
            }

            fn client(&self, servers: &[Address]) -> Asking {
                Asking::new(servers, false)
            }

            fn client_retry(&self) -> std::time::Duration {
                paxos::CLIENT_RETRY
            }
        }

        impl Reconfigurable for $name {
            fn changing(&self, own: Address, members: &[Address], _: u64) -> Alone {
                self.server(own, members)
            }
        }
    };
}

design! {
    /// No server does anything.
    Idle, false, true
}
design! {
    /// The first server does everything.
    Lone, true, true
}
design! {
    /// The same, but it says that its log is empty.
    Secretive, true, false
}
