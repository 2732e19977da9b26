//! The manual's example: a register that is replicated on majority quorums, after Attiya, Bar-Noy and Dolev.
//!
//! Every command has two phases. The client first asks a majority for their newest value. It then stores a value at a majority: its own
//! with a greater stamp if it writes, and the one that it has found if it reads.

use std::collections::BTreeSet;
use std::time::Duration;

use framework::linearizability::{Monitor, Specification};
use framework::testing::predicate::clients_done;
use framework::testing::{CommandParser, Lab, LabOptions, Scenario, System, Workload};
use framework::{Address, Client, Context, Durable, Node};
use serde::{Deserialize, Serialize};

use crate::add;

const WORKLOAD: &str = "WRITE:7,READ";
const RETRY_AFTER: Duration = Duration::from_millis(100);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Command {
    Read,
    Write(u32),
}

/// A value, ordered by its stamp and then by its writer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Stamped {
    stamp: u32,
    writer: Option<Address>,
    value: u32,
}

/// A reply repeats the number of the client's phase.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Get { phase: u32 },
    Got { phase: u32, newest: Stamped },
    Set { phase: u32, newest: Stamped },
    Stored { phase: u32 },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Retry;

type Ctx = Context<Message, Retry>;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Replica {
    newest: Stamped,
}

impl Node for Replica {
    type Message = Message;
    type Timer = Retry;

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Ctx) {
        match message {
            Message::Get { phase } => ctx.send(from, Message::Got { phase, newest: self.newest }),
            Message::Set { phase, newest } => {
                if newest > self.newest {
                    self.newest = newest;
                    ctx.persist(newest);
                }
                ctx.send(from, Message::Stored { phase });
            }
            Message::Got { .. } | Message::Stored { .. } => {}
        }
    }

    fn recover(&mut self, saved: Option<Durable>, _: &mut Ctx) {
        if let Some(saved) = saved {
            self.newest = saved.to().expect("a replica persists its newest value");
        }
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Progress {
    Getting(Command),
    Setting,
    Done,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Caller {
    servers: BTreeSet<Address>,
    progress: Progress,
    phase: u32,
    /// The servers that have replied in this phase.
    replied: BTreeSet<Address>,
    newest: Stamped,
}

impl Caller {
    fn begin(&mut self, progress: Progress, ctx: &mut Ctx) {
        self.progress = progress;
        self.phase += 1;
        self.replied.clear();
        self.send(ctx);
    }

    fn send(&self, ctx: &mut Ctx) {
        let request = match self.progress {
            Progress::Getting(_) => Message::Get { phase: self.phase },
            Progress::Setting => Message::Set { phase: self.phase, newest: self.newest },
            Progress::Done => return ctx.cancel_timer(Retry),
        };

        for server in &self.servers {
            ctx.send(*server, request.clone());
        }
        ctx.reset_timer(Retry, RETRY_AFTER);
    }
}

impl Node for Caller {
    type Message = Message;
    type Timer = Retry;

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Ctx) {
        match message {
            Message::Got { phase, newest } if phase == self.phase => self.newest = self.newest.max(newest),
            Message::Stored { phase } if phase == self.phase => {}
            _ => return,
        }

        self.replied.insert(from);
        if 2 * self.replied.len() <= self.servers.len() {
            return;
        }

        match self.progress {
            Progress::Getting(Command::Write(value)) => {
                self.newest = Stamped { stamp: self.newest.stamp + 1, writer: Some(ctx.address()), value };
                self.begin(Progress::Setting, ctx);
            }
            Progress::Getting(Command::Read) => self.begin(Progress::Setting, ctx),
            Progress::Setting | Progress::Done => self.begin(Progress::Done, ctx),
        }
    }

    fn on_timer(&mut self, _: Retry, ctx: &mut Ctx) {
        self.send(ctx);
    }
}

impl Client for Caller {
    type Command = Command;
    type Response = u32;

    fn send_command(&mut self, command: Command, ctx: &mut Ctx) {
        self.begin(Progress::Getting(command), ctx);
    }

    fn response(&self) -> Option<u32> {
        matches!(self.progress, Progress::Done).then_some(self.newest.value)
    }
}

/// A register on one machine. Each command returns the value after it.
struct Register;

impl Specification for Register {
    type State = u32;
    type Command = Command;
    type Response = u32;

    fn initial(&self) -> u32 {
        0
    }

    fn apply(&self, state: &mut u32, command: &Command) -> u32 {
        if let Command::Write(value) = command {
            *state = *value;
        }
        *state
    }
}

impl CommandParser<Command, u32> for Register {
    fn command(&self, text: &str) -> Result<Command, String> {
        let write = text.strip_prefix("WRITE:").and_then(|number| number.parse().ok()).map(Command::Write);
        let read = (text == "READ").then_some(Command::Read);
        write.or(read).ok_or_else(|| "expected `READ` or `WRITE:number`".to_owned())
    }

    fn response(&self, _: &Command, text: &str) -> Result<u32, String> {
        text.parse().map_err(|_| "expected a number".to_owned())
    }
}

/// The example, with three servers and one client by default.
#[derive(Clone, Copy, Debug)]
pub struct Quorum;

impl Lab for Quorum {
    fn name(&self) -> &'static str {
        "quorum"
    }

    fn about(&self) -> &'static str {
        "The manual's example: a register on majority quorums"
    }

    fn default_workload(&self) -> Option<&'static str> {
        Some(WORKLOAD)
    }

    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        let servers = BTreeSet::from_iter((1..=options.servers.unwrap_or(3)).map(Address::server));
        if servers.is_empty() {
            return Err("a register needs a server; give `--servers 1` or more".to_owned());
        }
        let commands = options.commands().unwrap_or_else(|| WORKLOAD.split(',').map(str::to_owned).collect());
        let workload = Workload::parse(Register, commands).map_err(|error| error.to_string())?;

        let mut system = System::new();
        for server in &servers {
            add(&mut system, *server, Replica::default());
        }
        let caller = Caller {
            servers,
            progress: Progress::Done,
            phase: 0,
            replied: BTreeSet::new(),
            newest: Stamped::default(),
        };
        for client in (1..=options.clients.unwrap_or(1)).map(Address::client) {
            let workload = workload.seeded(options.seed);
            system.add_client(client, caller.clone(), workload).map_err(|error| error.to_string())?;
        }

        Ok(Scenario {
            system,
            monitors: vec![Monitor::linearizable(Register)],
            goals: vec![clients_done()],
            ..Scenario::default()
        })
    }
}
