//! An async ticket service with a bug. Each request gets the next number, which is saved before the reply.

use std::cell::Cell;

use everyorder::asynchronous::{Async, Caller, Io, Service};
use everyorder::foreign::Host;
use everyorder::linearizability::{Monitor, Specification};
use everyorder::{Address, Links, Model, Options, Protocol, Workload, predicate};
use serde::{Deserialize, Serialize};

const SERVER: Address = Address::server(1);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Take;

struct Tickets {
    io: Io<Server>,
    issued: Cell<u32>,
}

impl Tickets {
    async fn take(&self) -> u32 {
        let ticket = self.issued.get() + 1;
        self.io.write(ticket).await;
        self.issued.set(ticket);
        ticket
    }
}

#[derive(Debug)]
struct Server;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct View {
    issued: u32,
}

impl Service for Server {
    type Node = Tickets;
    type Request = Take;
    type Response = u32;
    type Call = ();
    type Disk = u32;
    type View = View;

    async fn start(&self, io: Io<Self>, disk: Option<u32>) -> Tickets {
        Tickets { io, issued: Cell::new(disk.unwrap_or(0)) }
    }

    async fn serve(tickets: &Tickets, _from: Address, _: Take) -> Option<u32> {
        Some(tickets.take().await)
    }

    fn view(tickets: &Tickets) -> View {
        View { issued: tickets.issued.get() }
    }
}

struct Counter;

impl Specification for Counter {
    type State = u32;
    type Command = Take;
    type Response = u32;

    fn initial(&self) -> u32 {
        0
    }

    fn apply(&self, issued: &mut u32, _: &Take) -> u32 {
        *issued += 1;
        *issued
    }
}

fn model(options: &Options) -> Result<Model, String> {
    if options.servers.is_some_and(|servers| servers != 1) || options.workload.is_some() {
        return Err("there is one server and no workload; `--clients` sets the number of clients".into());
    }
    // This saves states while the service makes no random choice (as `select!` does) and compares no instants.
    let server = Async::new(Server).with_seeds(1).with_idle_times([]);
    let mut model = Model::new().foreign(&Host::default(), SERVER, server).links(Links::AtMostOnce);
    for number in 1..=options.clients.unwrap_or(2) {
        let caller = Caller::<Server>::new([SERVER]);
        model = model.client(Address::client(number), caller, Workload::commands([Take, Take]));
    }
    Ok(model.monitor(Monitor::linearizable(Counter)).goal(predicate::clients_done()))
}

pub(crate) const PROTOCOL: Protocol = Protocol::new("ticket", model);
