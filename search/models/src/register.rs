//! A register that forgets: the smallest system with a mistake, and a lab around it, for tests of whatever searches and shows.

use std::collections::BTreeSet;
use std::time::Duration;

use framework::testing::{Action, Lab, LabOption, LabOptions, Outcome, Predicate, Scenario, System};
use framework::{Address, Context, Node};
use serde::{Deserialize, Serialize};

use crate::add;

/// The messages.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Message {
    /// From a writer to the server.
    Write {
        /// The text to keep.
        text: String,
    },
    /// The answer to it.
    Done,
}

/// The timer of a writer without an answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Retry;

/// Keeps the last text and tells the writer; the mistake is that a late writer overwrites an earlier one.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Server {
    /// The last text.
    pub text: Option<String>,
    /// The nodes that have written.
    pub writers: BTreeSet<Address>,
    /// Whether it panics at the second text.
    pub touchy: bool,
}

/// Keeps the last text, and tells only a writer whose text it has already: two writers can take turns forever.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Fickle {
    /// The last text.
    pub text: Option<String>,
}

/// Writes one text until the server confirms it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Writer {
    /// The server.
    pub server: Address,
    /// The text to write.
    pub text: String,
    /// Whether the server has answered.
    pub done: bool,
}

impl Node for Server {
    type Message = Message;
    type Timer = Retry;

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context<Message, Retry>) {
        let Message::Write { text } = message else { return };
        tracing::debug!("{from} writes {text}");
        assert!(!self.touchy || self.text.is_none(), "there is a text already");
        self.text = Some(text);
        self.writers.insert(from);
        ctx.send(from, Message::Done);
    }
}

impl Node for Fickle {
    type Message = Message;
    type Timer = Retry;

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context<Message, Retry>) {
        let Message::Write { text } = message else { return };
        if self.text.replace(text.clone()) == Some(text) {
            ctx.send(from, Message::Done);
        }
    }
}

impl Node for Writer {
    type Message = Message;
    type Timer = Retry;

    fn init(&mut self, ctx: &mut Context<Message, Retry>) {
        ctx.set_timer(Retry, Duration::from_millis(10)..=Duration::from_millis(20));
    }

    fn on_message(&mut self, _: Address, message: Message, _: &mut Context<Message, Retry>) {
        if let Message::Done = message {
            self.done = true;
        }
    }

    fn on_timer(&mut self, _: Retry, ctx: &mut Context<Message, Retry>) {
        ctx.send(self.server, Message::Write { text: self.text.clone() });
    }
}

/// One server and this many writers.
pub fn system(clients: u16, touchy: bool) -> System {
    with_server(Server { text: None, writers: BTreeSet::new(), touchy }, clients)
}

/// A [`Fickle`] server, and this many writers that retry until they are done.
fn fickle(clients: u16) -> System {
    let mut system = with_server(Fickle { text: None }, clients);
    if clients > 0 {
        let retry = Action::new(Retry).when(|writer: &Writer| !writer.done);
        system.add_action(retry).expect("the system has writers");
    }
    system
}

fn with_server(node: impl Node, clients: u16) -> System {
    let server = Address::server(1);
    let mut system = System::new();
    add(&mut system, server, node);
    for number in 1..=clients {
        let text = format!("from-{number}");
        add(&mut system, Address::client(number), Writer { server, text, done: false });
    }
    system
}

/// Every writer that is done finds its text at the server.
pub fn texts_are_kept() -> Predicate {
    Predicate::new("texts are kept", |view| {
        let server = Address::server(1);
        let kept = view.node::<Server>(server).and_then(|server| server.text.clone());
        for (address, writer) in view.nodes::<Writer>() {
            if writer.done && kept.as_ref() != Some(&writer.text) {
                let kept = kept.as_deref().unwrap_or("nothing");
                return Outcome::fails(format!("{address} wrote {}, but {server} has {kept}", writer.text))
                    .blaming(address, "done")
                    .blaming(server, "text");
            }
        }
        Outcome::holds()
    })
}

/// Every writer has its answer.
pub fn all_done() -> Predicate {
    Predicate::holds("all writers are done", |view| view.nodes::<Writer>().all(|(_, writer)| writer.done))
}

/// The lab around it.
pub struct Register;

impl Lab for Register {
    fn name(&self) -> &'static str {
        "register"
    }
    fn about(&self) -> &'static str {
        "A register that forgets, for tests"
    }
    fn options(&self) -> Vec<LabOption> {
        vec![LabOption { name: "mood", help: "calm, touchy or fickle", default: "calm" }]
    }
    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        let clients = options.clients.unwrap_or(1);
        let (system, invariants) = match options.own["mood"].as_str() {
            "calm" => (system(clients, false), vec![texts_are_kept()]),
            "touchy" => (system(clients, true), vec![texts_are_kept()]),
            "fickle" => (fickle(clients), vec![]),
            mood => return Err(format!("`--mood {mood}` is not known; possible: calm, touchy, fickle")),
        };
        Ok(Scenario { system, invariants, goals: vec![all_done()], ..Scenario::default() })
    }
}
