//! The traits and the methods of traits that commit 4e79fd66 added.
//!
//! If this file stops compiling, so do users' programs: change the library, not this file.
#![expect(unused, reason = "compiling is the test")]

use std::any::Any;
use std::time::Duration;

use foreign::{Foreign, Outputs};
use framework::Address;
use framework::model::{Action, AnyNode, Environment, Links, Local, Refusal, Transition, enabled};
use framework::testing::{AnyHistory, AnyWorker, Locals, Pace, Source};

/// An environment needs no method.
struct Permissive;

impl Environment for Permissive {}

/// An environment may have every method.
struct Restrictive(Vec<Local>);

macro_rules! answers_no {
    ($($method:ident),*) => {$(
        fn $method(&self) -> bool {
            false
        }
    )*};
}

impl Environment for Restrictive {
    answers_no!(is_in_flight, is_connected, is_queued, timers_run, has_crash_left, has_restart_left);
    answers_no!(is_starting, is_timely);

    fn links(&self) -> Links {
        Links::Fifo
    }

    fn locals(&self) -> impl Iterator<Item = &Local> {
        self.0.iter()
    }
}

fn may_crash(local: &Local) -> Result<(), Refusal<'_>> {
    enabled(local, Transition::Crash, &Permissive)?;
    enabled(local, Transition::Crash, &Restrictive(Vec::new()))
}

/// An adapter with the new optional methods.
#[derive(Debug)]
struct Clocked;

impl Foreign for Clocked {
    type Live = ();
    type View = ();
    type Message = ();
    type Timer = ();
    type Disk = ();

    answers_no!(wants_isolation, has_clock);

    fn unmodeled(&self, _: &[Action]) -> Vec<String> {
        Vec::new()
    }
    fn start(&self, _: Option<()>, out: &mut Outputs<Self>) {
        out.set_clock(Duration::ZERO);
    }
    fn on_message(&self, (): &mut (), _: Address, (): &(), _: &mut Outputs<Self>) {}
    fn on_timer(&self, (): &mut (), (): &(), _: &mut Outputs<Self>) {}
    fn view(&self, (): &()) {}
}

fn nodes(node: &mut dyn AnyNode, worker: &dyn AnyWorker, history: &dyn AnyHistory, actions: &[Action]) {
    let pace: Pace = worker.pace();
    node.set_pace(pace);
    node.join_system();
    let _time: Option<Duration> = node.own_time();
    let _unmodeled: Vec<String> = node.unmodeled(actions);
    let _of_history: (usize, bool) = (history.id(), history.is_foreign_to(&[&*node]));
}

fn states(source: &dyn Source, locals: &impl Locals) {
    let _is_initializing: bool = source.is_initializing(0);
    let _fields: (&dyn Any, bool) = source.fields_of_node(0);
    let _values: [Option<Vec<u8>>; 2] = [source.history_variable(0), Locals::history_variable(locals, 0)];
}

fn labs<R: etcd::Replica>(replica: &R, message: R::Message, server: &impl shardedstore::Inspect) {
    let _admitted: Option<R::Message> = replica.admit(Address::server(1), message);
    let _awaits: bool = server.awaits_command();
}
