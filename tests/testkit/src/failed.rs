//! The failures of tests: a summary in one line, and the text for the student.

use std::error::Error;

use format::Judgement;
use job::replay::Breaches;
use search::StepError;
use serde::{Deserialize, Serialize};
use trace::file::VerdictKind;

/// The columns after which a sentence continues on the next line.
pub(crate) const WIDTH: usize = 98;

/// The reason why a test did not pass. `?` turns any error into one, also the failure of a stage or a run.
#[derive(Clone, Debug)]
pub struct Failed(pub(crate) Box<Inner>);

/// A failure, and the run that failed: its trace is saved when the test has ended.
#[derive(Clone, Debug)]
pub(crate) struct Inner {
    pub(crate) failure: Failure,
    pub(crate) run: Option<runner::Failure>,
}

/// The description of a failure.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Failure {
    /// Failed or inconclusive.
    pub(crate) judgement: Judgement,
    /// The kind of cause.
    pub(crate) cause: VerdictKind,
    /// The invariant, goal, predicate or handler.
    pub(crate) detector: Option<String>,
    /// A summary in one line.
    pub(crate) message: String,
    /// The reason by itself, if a run has violated an invariant. The summary also has its name.
    #[serde(skip)]
    pub(crate) reason: Option<String>,
    /// The lines below it: the coverage, advice.
    pub(crate) lines: Vec<String>,
    /// The events that lead there, as text.
    pub(crate) events: Vec<String>,
    /// The saved trace, relative to the workspace.
    pub(crate) trace: Option<String>,
    /// The number of its steps.
    pub(crate) steps: Option<usize>,
    /// The client whose unanswered command the saved steps of a run show.
    pub(crate) waiting: Option<String>,
    /// The breaches of rules in a run. A rule may need events that come after the saved ones.
    #[serde(skip)]
    pub(crate) breaches: Option<Breaches>,
    /// The end of a stalled run.
    #[serde(skip)]
    pub(crate) ending: Option<trace::file::Ending>,
    /// A key that equal failures of different students share, without addresses and numbers.
    pub(crate) cluster: Option<String>,
    /// Whether a trace of an earlier run found it again.
    pub(crate) replayed: bool,
    /// Whether the test has to run again for a better trace; see [`Request::is_early`](crate::request::Request::is_early).
    pub(crate) is_postponed: bool,
    /// The number of the stage, if the process died and left no records of stages.
    pub(crate) stage: Option<usize>,
}

impl Failure {
    pub(crate) fn new(judgement: Judgement, cause: VerdictKind, message: impl Into<String>) -> Self {
        Self {
            judgement,
            cause,
            detector: None,
            message: message.into(),
            reason: None,
            lines: Vec::new(),
            events: Vec::new(),
            trace: None,
            steps: None,
            waiting: None,
            breaches: None,
            ending: None,
            cluster: None,
            replayed: false,
            is_postponed: false,
            stage: None,
        }
    }

    pub(crate) fn fail(cause: VerdictKind, message: impl Into<String>) -> Self {
        Self::new(Judgement::Fail, cause, message)
    }

    /// Adds a sentence below the summary.
    pub(crate) fn say(&mut self, sentence: impl AsRef<str>) {
        self.lines.push(sentence.as_ref().to_owned());
    }

    /// Adds the trace and the lines of another report of the same failure.
    pub(crate) fn with_events_of(mut self, other: Option<Self>) -> Self {
        if let Some(other) = other {
            self.lines.extend(other.lines);
            (self.events, self.trace, self.steps) = (other.events, other.trace, other.steps);
        }
        self
    }

    pub(crate) fn detected_by(mut self, detector: impl Into<String>) -> Self {
        self.detector = Some(detector.into());
        self
    }
}

impl From<Failure> for Failed {
    fn from(failure: Failure) -> Self {
        Self(Box::new(Inner { failure, run: None }))
    }
}

impl Failed {
    /// A check of the test itself that does not hold: give the expected and the actual value.
    pub fn because(message: impl Into<String>) -> Self {
        Failure::fail(VerdictKind::CheckFailed, message).into()
    }

    /// A summary in one line.
    pub fn message(&self) -> &str {
        &self.0.failure.message
    }
}

impl<E: Error + 'static> From<E> for Failed {
    fn from(error: E) -> Self {
        if let Some(run) = (&error as &dyn Error).downcast_ref::<runner::Failure>() {
            let failure = Failure::fail(run.kind().verdict(), run.kind().to_string());
            return Self(Box::new(Inner { failure, run: Some(run.clone()) }));
        }
        let (cause, detector) = match (&error as &dyn Error).downcast_ref::<StepError>() {
            Some(StepError::Panicked(fault)) => (VerdictKind::HandlerPanicked, Some(fault)),
            Some(StepError::Hung(fault)) => (VerdictKind::HandlerHung, Some(fault)),
            Some(StepError::Died(fault)) => (VerdictKind::HandlerDied, Some(fault)),
            Some(StepError::Nondeterministic(fault) | StepError::NotSerializable(fault)) => {
                (VerdictKind::Nondeterministic, Some(fault))
            }
            _ => (VerdictKind::CheckFailed, None),
        };
        let mut failure = Failure::fail(cause, error.to_string());
        failure.detector = detector.map(|fault| format!("{} of {}", fault.handler, fault.node));
        failure.into()
    }
}

/// Returns from the test with a [`Failed`] unless the condition holds: `check!(size < 2_000, "the server holds {size}
/// bytes")`.
#[macro_export]
macro_rules! check {
    ($condition:expr, $($message:tt)+) => {
        if !$condition {
            return Err($crate::Failed::because(format!($($message)+)));
        }
    };
}

#[cfg(test)]
mod tests {
    use framework::testing::System;
    use framework::{Address, Context, Node};
    use search::State;
    use serde::{Deserialize, Serialize};

    use super::*;

    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Broken;

    impl Node for Broken {
        type Message = ();
        type Timer = ();
        fn init(&mut self, _: &mut Context<(), ()>) {
            panic!("part 1: start the election timer");
        }
        fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}
        fn on_timer(&mut self, (): (), _: &mut Context<(), ()>) {}
    }

    fn started() -> Result<State, Failed> {
        let mut system = System::new();
        system.add(Address::server(1), Broken)?;
        Ok(State::initial(&system)?)
    }

    #[test]
    fn a_panic_in_init_is_named() {
        let failure = started().unwrap_err().0.failure;
        assert_eq!(failure.cause, VerdictKind::HandlerPanicked);
        assert_eq!(failure.detector.as_deref(), Some("init of server1"));
        assert!(failure.message.contains("part 1: start the election timer"), "{}", failure.message);
    }

    #[test]
    fn a_check_says_what_was_expected() {
        fn test(size: usize) -> Result<(), Failed> {
            check!(size < 10, "the server holds {size} bytes");
            Ok(())
        }
        assert!(test(9).is_ok());
        let failed = test(10).unwrap_err();
        assert_eq!(
            (failed.message(), failed.0.failure.cause),
            ("the server holds 10 bytes", VerdictKind::CheckFailed)
        );
    }
}
