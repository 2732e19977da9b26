//! A lock service with a bug. Each worker asks for the lock once, works until a timer fires, and releases it.

use std::time::Duration;

use everyorder::{Address, Model, Node, Options, Outcome, Predicate, Protocol};
use serde::{Deserialize, Serialize};

const SERVER: Address = Address::server(1);

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Acquire,
    Grant,
    Release,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct WorkDone;

type Context = everyorder::Context<Message, WorkDone>;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Server {
    holder: Option<Address>,
}

impl Node for Server {
    type Message = Message;
    type Timer = WorkDone;

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Context) {
        match message {
            Message::Acquire if self.holder.is_none() => {
                self.holder = Some(from);
                ctx.send(from, Message::Grant);
            }
            Message::Release => self.holder = None,
            _ => {}
        }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Worker {
    holds: bool,
    done: bool,
}

impl Node for Worker {
    type Message = Message;
    type Timer = WorkDone;

    fn init(&mut self, ctx: &mut Context) {
        ctx.send(SERVER, Message::Acquire);
    }

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Context) {
        if matches!(message, Message::Grant) && !self.holds && !self.done {
            self.holds = true;
            ctx.set_timer(WorkDone, Duration::from_millis(10));
        }
    }

    fn on_timer(&mut self, _: WorkDone, ctx: &mut Context) {
        self.holds = false;
        self.done = true;
        ctx.send(SERVER, Message::Release);
    }
}

fn exclusive((a, x): (Address, &Worker), (b, y): (Address, &Worker)) -> Outcome {
    if x.holds && y.holds {
        Outcome::fails(format!("{a} and {b} hold the lock")).blaming(a, "holds").blaming(b, "holds")
    } else {
        Outcome::holds()
    }
}

fn model(options: &Options) -> Result<Model, String> {
    if options.servers.is_some_and(|servers| servers != 1) || options.workload.is_some() {
        return Err("there is one server and no workload; `--clients` sets the number of workers".into());
    }
    let mut model = Model::new().node(SERVER, Server::default());
    let workers = options.clients.unwrap_or(3);
    for number in 1..=workers {
        model = model.node(Address::numbered("worker", number), Worker::default());
    }
    // A view skips the nodes that are down, so `all` would also hold after a crash.
    let done = Predicate::holds("all done", move |view| {
        view.nodes::<Worker>().filter(|(_, worker)| worker.done).count() == usize::from(workers)
    });
    Ok(model.invariant(Predicate::for_each_pair("mutual exclusion", exclusive)).goal(done))
}

pub(crate) const PROTOCOL: Protocol = Protocol::new("lock", model);
