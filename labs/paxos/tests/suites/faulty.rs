// INSTRUCTOR ONLY
//! The reference of part 1 with one mistake, for each explaining rule.

use std::sync::OnceLock;

use framework::{Address, Node};
use paxos::synod::{Acceptor, Accepts, Context, Decides, Design, Handout, Message, Proposer, Timer};
use serde::{Deserialize, Serialize};
use testkit::Part;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mistake {
    /// All proposers use the same numbers, and acceptors promise a number more than once.
    SameNumbers,
    ForgetsPromises,
    KeepsFirstValue,
    ReportsNothing,
    CountsPromisesTwice,
    IgnoresReports,
    CountsAcceptancesTwice,
}

/// The mistake of this process.
static MISTAKE: OnceLock<Mistake> = OnceLock::new();

/// Returns the suite for a design with this mistake.
pub(crate) fn part(mistake: Mistake) -> Part {
    MISTAKE.get_or_init(|| mistake);
    crate::synod_suite::<Faulty<()>>()
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Faulty<N>(N);

impl Design for Faulty<()> {
    type Proposer = Faulty<Proposer>;
    type Acceptor = Faulty<Acceptor>;

    fn proposer(&self, number: u64, proposers: u64, acceptors: &[Address], value: &str) -> Faulty<Proposer> {
        let number = if MISTAKE.get() == Some(&Mistake::SameNumbers) { 1 } else { number };
        Faulty(Handout.proposer(number, proposers, acceptors, value))
    }

    fn acceptor(&self) -> Faulty<Acceptor> {
        Faulty::default()
    }
}

impl Node for Faulty<Acceptor> {
    type Message = Message;
    type Timer = Timer;

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        match (MISTAKE.get(), &message) {
            (Some(Mistake::ForgetsPromises | Mistake::SameNumbers), Message::Prepare { .. }) => {
                self.0.clone().on_message(from, message, ctx)
            }
            (Some(Mistake::KeepsFirstValue), Message::Accept(_)) if self.accepted().is_some() => {
                self.0.clone().on_message(from, message, ctx);
            }
            (Some(Mistake::ReportsNothing), Message::Prepare { .. }) => {
                self.0.on_message(from, message.clone(), &mut Context::new(ctx.address()));
                Acceptor::default().on_message(from, message, ctx);
            }
            _ => self.0.on_message(from, message, ctx),
        }
    }
}

impl Node for Faulty<Proposer> {
    type Message = Message;
    type Timer = Timer;

    fn init(&mut self, ctx: &mut Context) {
        self.0.init(ctx);
    }

    fn on_message(&mut self, from: Address, mut message: Message, ctx: &mut Context) {
        match (MISTAKE.get(), &mut message) {
            (Some(Mistake::IgnoresReports), Message::Promise { accepted, .. }) => *accepted = None,
            (Some(Mistake::CountsPromisesTwice), Message::Promise { .. })
            | (Some(Mistake::CountsAcceptancesTwice), Message::Accepted { .. }) => {
                self.0.on_message(ctx.address(), message.clone(), ctx);
            }
            _ => {}
        }
        self.0.on_message(from, message, ctx);
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context) {
        self.0.on_timer(timer, ctx);
    }
}

impl Accepts for Faulty<Acceptor> {
    fn accepted(&self) -> Option<&str> {
        self.0.accepted()
    }
}

impl Decides for Faulty<Proposer> {
    fn decision(&self) -> Option<&str> {
        self.0.decision()
    }
}
