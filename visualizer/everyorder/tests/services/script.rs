//! A service whose code is one async function, so that a test is a few lines of ordinary tokio code.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt;
use std::pin::Pin;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use everyorder::asynchronous::{Async, Event, Io, Service};
use everyorder::foreign::Host;
use framework::Address;
use framework::testing::{Action, Links, System};
use search::{Omission, Query, Report, Settings};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use crate::{FIRST, SECOND, views};

pub(crate) const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// The node's view.
#[derive(Clone, Default)]
pub(crate) struct Notes(Rc<RefCell<Vec<u64>>>);

impl Notes {
    pub(crate) fn add(&self, note: impl Into<u64>) {
        self.0.borrow_mut().push(note.into());
    }
}

/// The things that a script works with.
pub(crate) struct Stage {
    pub(crate) io: Io<Script>,
    pub(crate) disk: Option<u64>,
    pub(crate) calls: UnboundedReceiver<u64>,
    pub(crate) notes: Notes,
}

type Task = Pin<Box<dyn Future<Output = ()>>>;

pub(crate) struct Script(Arc<dyn Fn(Stage) -> Task + Send + Sync>, Box<dyn fmt::Debug + Send + Sync>);

impl fmt::Debug for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.1.fmt(f)
    }
}

/// Notes 9 if its handler is dropped.
struct Unfinished(Option<Notes>);

impl Drop for Unfinished {
    fn drop(&mut self) {
        self.0.iter().for_each(|notes| notes.add(9_u8));
    }
}

impl Service for Script {
    type Node = (Io<Self>, UnboundedSender<u64>, Notes);
    /// Whether the handler waits.
    type Request = bool;
    type Response = ();
    type Call = u64;
    type Disk = u64;
    type View = Vec<u64>;

    async fn start(&self, io: Io<Self>, disk: Option<u64>) -> Self::Node {
        let ((sender, calls), notes) = (unbounded_channel(), Notes::default());
        tokio::task::spawn_local(self.0(Stage { io: io.clone(), disk, calls, notes: notes.clone() }));
        (io, sender, notes)
    }

    async fn serve((io, _, notes): &Self::Node, _: Address, waits: bool) -> Option<()> {
        let mut unfinished = Unfinished(Some(notes.clone()));
        if waits {
            io.pause().await;
        }
        unfinished.0.take().map(drop)
    }

    async fn call((_, sender, _): &Self::Node, number: u64) {
        let _script_has_ended = sender.send(number);
    }

    fn view((.., notes): &Self::Node) -> Vec<u64> {
        // As a library's getter may. It must not change the hash order of later inputs.
        drop(std::collections::HashSet::<u8>::new());
        notes.0.borrow().clone()
    }
}

/// Returns a node with one seed.
pub(crate) fn node<F: Future<Output = ()> + 'static>(
    script: impl Fn(Stage) -> F + Send + Sync + 'static,
) -> Async<Script> {
    configured((), script)
}

/// The same, with a configuration that its `Debug` shows.
pub(crate) fn configured<F: Future<Output = ()> + 'static>(
    configuration: impl fmt::Debug + Send + Sync + 'static,
    script: impl Fn(Stage) -> F + Send + Sync + 'static,
) -> Async<Script> {
    Async::new(Script(Arc::new(move |stage| Box::pin(script(stage))), Box::new(configuration))).with_seeds(1)
}

/// Returns a system of one node, which gets the calls from 1 to `calls` in any order.
pub(crate) fn alone(node: Async<Script>, calls: u64) -> System {
    let mut system = System::new();
    system.set_links(Links::AtMostOnce);
    Host::default().add(&mut system, FIRST, node).unwrap();
    (1..=calls).fold(system, |system, number| with_action(system, FIRST, Event::Call(number)))
}

pub(crate) fn pair(first: Async<Script>, second: Async<Script>) -> System {
    let mut system = alone(first, 0);
    Host::default().add(&mut system, SECOND, second).unwrap();
    system
}

pub(crate) fn with_action(mut system: System, at: Address, event: Event<u64>) -> System {
    system.add_action(Action::new(event).at([at]).budget(1)).unwrap();
    system
}

/// Returns every number that is noted in some execution.
pub(crate) fn noted(system: &System) -> Vec<u64> {
    Vec::from_iter(BTreeSet::from_iter(views(system, Settings::default()).concat()))
}

pub(crate) fn report(system: &System, settings: Settings) -> Report {
    Query::new(settings.max_states(20_000).threads(1)).run(system).unwrap()
}

pub(crate) fn left_out(system: &System) -> String {
    Omission::line(&report(system, Settings::default()).omissions).unwrap()
}

/// Returns the warnings of a system that passes.
#[track_caller]
pub(crate) fn warnings(system: &System) -> String {
    let report = report(system, Settings::default());
    assert_eq!(report.conclusion, search::Conclusion::Passed, "{report}");
    report.warnings.join("\n")
}
