//! One call of a handler, separate from the run that it belongs to.

use framework::Address;
use framework::model::{CrashPoint, CrashPoints, Stimulus, Transition};
use framework::testing::guard::{self, Panic};
use framework::testing::{EncodeError, Event, HandlerFault, Interrupted, Local, Sent};

use crate::failure::FailureKind;
use crate::running::Running;

/// An event that is about to happen, with the local of its node.
#[derive(Debug)]
pub(crate) struct Job {
    pub(crate) node: usize,
    pub(crate) address: Address,
    /// `None` for `init`.
    pub(crate) event: Option<Event>,
    pub(crate) local: Local,
    /// The local before the event, if it is needed for a comparison.
    pub(crate) before: Option<Local>,
    /// The call of persist before which the node crashes, if that matters.
    pub(crate) crash_in_handler: Option<usize>,
    /// The points at which that matters.
    pub(crate) points: CrashPoints,
}

/// The result of a job.
#[derive(Debug)]
pub(crate) struct Done {
    pub(crate) node: usize,
    /// The event that happened; it may be a crash instead of the one that was tried.
    pub(crate) event: Option<Event>,
    pub(crate) local: Local,
    pub(crate) before: Option<Local>,
    pub(crate) result: Result<Vec<Sent>, FailureKind>,
}

impl Job {
    /// Runs the handler.
    pub(crate) fn run(mut self, running: &Running) -> Done {
        let node_type = self.local.node.type_name();
        let outcome = guard::catch(|| {
            running.enter(self.address, self.event.as_ref());
            self.handle()
        });
        running.leave(self.address);
        let fault = |problem: String| {
            HandlerFault::new(
                self.address,
                node_type,
                self.event.as_ref().map_or_else(|| "init".to_owned(), Event::handler),
                problem,
            )
        };
        let result = match outcome {
            Ok(Ok(sent)) => Ok(sent),
            Ok(Err(error)) => Err(FailureKind::NotSerializable(fault(error.to_string()))),
            Err(Panic { text }) => Err(FailureKind::HandlerPanicked(fault(text))),
        };
        Done { node: self.node, event: self.event, local: self.local, before: self.before, result }
    }

    fn handle(&mut self) -> Result<Vec<Sent>, EncodeError> {
        let Self { address, event, local, points, .. } = self;
        let Some(happens) = event else {
            return Ok(local.apply_lazily(*address, Transition::Handle(Stimulus::Init), *points)?.sent);
        };
        if let Some(persist) = self.crash_in_handler
            && matches!(happens, Event::Deliver(_) | Event::Fire { .. })
        {
            let during =
                Some(Interrupted { event: Box::new(happens.clone()), before: CrashPoint::Persist(persist) });
            let crash = Event::Crash { node: *address, during };
            let sent = local.apply_lazily(*address, crash.transition(), *points)?.sent;
            if !local.up {
                *event = Some(crash);
                return Ok(sent);
            }
        }
        Ok(local.apply_lazily(*address, happens.transition(), *points)?.sent)
    }
}
