//! An async service, written against commit 247cc4df. It must keep compiling unchanged, and keep its verdicts.

use std::cell::Cell;

use everyorder::asynchronous::{Async, Caller, Clock, Disconnected, Event, Io, Service};
use everyorder::foreign::Host;
use everyorder::{Action, Address, Check, Links, Model, Predicate, Workload, predicate};
use serde::{Deserialize, Serialize};

const FRONT: Address = Address::server(1);
const BACK: Address = Address::server(2);

#[expect(unused, reason = "compiling is the test")]
fn names(wire: &everyorder::asynchronous::Wire<(), ()>, event: &Event<()>) {
    use everyorder::asynchronous::{Body, Live, RpcId, Stored, Wire};
    let _methods = (Io::<Counter>::send, Io::<Counter>::persist, Io::<Counter>::pause, Io::<Counter>::seed);
    let _resending = Caller::<Counter>::resending;
    let _clocks = [Clock::Ticks, Clock::Skips];
    let _is_known = matches!(wire, Wire::Message(_) | Wire::Request(..) | Wire::Reply(..));
    let _is_known = matches!(event, Event::Disconnect(_) | Event::Tick | Event::Skip | Event::Resume(_));
}

/// The front forwards requests, and the back counts them. The bug: it reads the count before an `await`, and writes it after.
#[derive(Debug)]
struct Counter {
    forwards: bool,
}

struct Running {
    io: Io<Counter>,
    forwards: bool,
    count: Cell<u32>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Count(u32);

impl Service for Counter {
    type Node = Running;
    type Request = ();
    type Response = u32;
    type Call = ();
    type Disk = u32;
    type View = Count;

    async fn start(&self, io: Io<Self>, disk: Option<u32>) -> Running {
        Running { io, forwards: self.forwards, count: Cell::new(disk.unwrap_or(0)) }
    }

    async fn serve(node: &Running, _: Address, (): ()) -> Option<u32> {
        if node.forwards {
            return node.io.rpc(BACK, ()).await.map_err(|Disconnected(_)| ()).ok();
        }
        let count = node.count.get() + 1;
        node.io.write(count).await;
        node.count.set(count);
        Some(count)
    }

    async fn call(node: &Running, (): ()) {
        node.io.persist(&node.count.get());
    }

    fn view(node: &Running) -> Count {
        Count(node.count.get())
    }
}

fn check(clients: u16) -> Check {
    let host = Host::default();
    let node = |forwards| Async::new(Counter { forwards }).with_clock(Clock::Stopped).with_seeds(1);
    let mut model = Model::new().foreign(&host, FRONT, node(true)).foreign(&host, BACK, node(false));
    model = model.action(Action::new(Event::Call(())).at([BACK]).budget(1));
    for number in 1..=clients {
        model =
            model.client(Address::client(number), Caller::<Counter>::new([FRONT]), Workload::commands([()]));
    }
    let distinct = Predicate::holds("results differ", |view| {
        let done = view.workers().filter(|worker| worker.is_done());
        let results: Vec<_> = done.map(|worker| worker.results_text()).collect();
        results.len() < 2 || results[0] != results[1]
    });
    Check::new(model.invariant(distinct).goal(predicate::clients_done())).links(Links::AtMostOnce)
}

#[test]
fn the_service_keeps_its_verdicts() {
    check(1).assert_ok();
    check(2).assert_violates("results differ");
}
