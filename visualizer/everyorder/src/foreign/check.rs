//! Runs a search on foreign nodes, confirms its counterexample and audits its views.

use std::fmt;
use std::num::NonZero;
use std::sync::Arc;
use std::thread::available_parallelism;

use framework::testing::{Event, HandlerFault, Pace, System, SystemError};
use search::{Results, Settings, State, StepError, Target, Trace, Verdict};

use crate::foreign::audit::Audit;
use crate::foreign::host::Host;

/// The memory of one node's ledger: at most this, and at most this fraction of the search's.
const LEDGER_BYTES: u64 = 16 << 20;
const LEDGER_SHARE: u64 = 128;

/// The fraction of the memory that is kept for live objects. The threads divide it, so their number changes no result.
const CACHE_SHARE: u64 = 16;

/// The inputs that the audit of an undecided search replays: this many, and one for every few handler calls.
const AUDIT_INPUTS: u64 = 50_000;
const CALLS_PER_AUDIT_INPUT: u64 = 16;

/// The rule by which two objects of a node are the same state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Identity {
    /// They had the same inputs in the same order since they started. This never merges different states, but even an ignored
    /// message makes a new one.
    #[default]
    History,
    /// They have the same view, which must then hold everything that affects their behavior.
    View,
}

/// The reason why a search could not begin.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum CheckError {
    /// The system could not be built.
    #[error(transparent)]
    System(#[from] SystemError),
    /// A node could not start.
    #[error(transparent)]
    Start(#[from] StepError),
}

/// The outcome of [`check`]. Its text is the verdict with the identity that it rests on.
#[derive(Clone, Debug)]
#[must_use = "the verdict may be a failure"]
#[non_exhaustive]
pub struct Checked {
    /// The results. The verdict is [`Verdict::Nondeterministic`] if a finding did not recur on new objects, or if the audit
    /// failed and no finding was confirmed.
    pub results: Results,
    /// The audit; `None` under history identity.
    pub audit: Option<Audit>,
    /// Whether the trace led new objects to the same violation, panic or goal, with no states merged. A deadlock or a livelock
    /// is never confirmed: its trace is replayed, but that states are equal rests on the identity.
    pub confirmed: bool,
}

impl fmt::Display for Checked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\nidentity: ", self.results.verdict)?;
        match &self.audit {
            None => f.write_str("input history")?,
            Some(Audit { difference: Some(fault), .. }) if self.confirmed => {
                write!(f, "view, which failed its audit: {fault}")?
            }
            Some(Audit { difference: Some(_), .. }) => f.write_str("view, which failed its audit")?,
            Some(Audit { comparisons, sampled, .. }) => {
                let extent = if *sampled { "a sample of" } else { "all" };
                write!(f, "view; the audit found no difference in {extent} {comparisons} comparisons")?;
            }
        }
        if self.confirmed { f.write_str("\nthe trace was confirmed on live objects") } else { Ok(()) }
    }
}

/// Searches the system that `build` makes, with a strategy that runs a [`Query`](search::Query).
///
/// `build` is called again to confirm a finding, and must make the same system. The returned trace consists of those new nodes,
/// which have history identity.
///
/// # Errors
///
/// When `build` fails, or a node cannot start.
pub fn check(
    identity: Identity,
    build: impl Fn(&Host) -> Result<System, SystemError>,
    settings: &Settings,
    strategy: impl FnOnce(&State, &Settings) -> Results,
) -> Result<Checked, CheckError> {
    let hosted = Hosted::new(identity, build, settings)?;
    let results =
        strategy(&hosted.start, &Settings { max_memory: Some(hosted.max_memory), ..settings.clone() });
    hosted.review(results)
}

/// The two halves of [`check`], for a [`Start`](search::Start) that leaves the search between them to its query.
#[doc(hidden)]
pub struct Hosted<B> {
    /// The initial state.
    pub start: State,
    /// The memory that the live objects leave to the search.
    pub max_memory: u64,
    identity: Identity,
    build: B,
    settings: Settings,
    host: Host,
    /// The memory of the live objects of all threads.
    objects: u64,
}

impl<B: Fn(&Host) -> Result<System, SystemError>> Hosted<B> {
    /// Builds the system, and starts its nodes.
    ///
    /// # Errors
    ///
    /// As [`check`].
    pub fn new(identity: Identity, build: B, settings: &Settings) -> Result<Self, CheckError> {
        let memory = settings.max_memory.unwrap_or_else(host::supervisor::default_limit);
        let ledger_bytes =
            (identity == Identity::View).then_some(LEDGER_BYTES.min(memory / LEDGER_SHARE) as usize);
        let threads = settings.threads.or_else(|| available_parallelism().ok().map(NonZero::get));
        let (threads, caches) = (threads.unwrap_or(1).max(1) as u64, memory / CACHE_SHARE);

        let host = Host::within(ledger_bytes, caches / threads);
        let start = State::supervised(&build(&host)?, settings.supervision)?;
        let objects = host.cache_used().saturating_mul(threads);
        let max_memory = memory.saturating_sub(host.reserved() + caches);
        Ok(Self { start, max_memory, identity, build, settings: settings.clone(), host, objects })
    }

    /// Confirms the finding of a search from the start, and audits the views.
    ///
    /// # Errors
    ///
    /// As [`check`].
    pub fn review(self, mut results: Results) -> Result<Checked, CheckError> {
        let Self { identity, build, settings, host, objects, .. } = self;
        let settings = &settings;

        // Running such a handler again would hang or end this process.
        let is_fatal = matches!(results.verdict, Verdict::HandlerHung(_) | Verdict::HandlerDied(_));
        let (mut confirmed, exact_host) = (false, Host::default());
        let shortages = [&host, &exact_host].map(|host| Arc::clone(&host.shortage));
        if !is_fatal
            && !matches!(results.verdict, Verdict::Nondeterministic(_) | Verdict::Refused { .. })
            && let Some(trace) = results.trace.take()
        {
            let mut system = build(&exact_host)?;
            // A query may have searched with lazy clients.
            let mut workers = (0..system.len()).filter_map(|node| trace.start.local(node).node.as_worker());
            if workers.all(|worker| worker.pace() == Pace::Lazy) {
                system.set_pace(Pace::Lazy);
            }
            match confirm(
                State::supervised(&system, settings.supervision)?,
                &trace,
                &results.verdict,
                settings,
            ) {
                Some(exact) => (results.trace, confirmed) = (Some(exact), shows_in_one_run(&results.verdict)),
                None => {
                    let fault = unconfirmed(&trace, &results.verdict);
                    retract(&mut results, fault);
                }
            }
        }

        let budget = match results.verdict {
            _ if is_fatal || settings.cancel.is_canceled() => 0,
            Verdict::Exhausted
            | Verdict::Stuck { .. }
            | Verdict::Livelock { .. }
            | Verdict::Nondeterministic(_) => u64::MAX,
            _ => AUDIT_INPUTS + results.stats.handler_calls / CALLS_PER_AUDIT_INPUT,
        };
        let (audit, bytes) = host.audit(budget);
        results.stats.bytes = objects.saturating_add(results.stats.bytes + bytes);
        if let Some(fault) = audit.difference.clone().filter(|_| !confirmed) {
            retract(&mut results, fault);
        }
        if let Verdict::Nondeterministic(_) = results.verdict
            && let Some(reason) = shortages.iter().find_map(|shortage| shortage.get().cloned())
        {
            results.verdict = Verdict::Refused { reason };
        }
        Ok(Checked { results, audit: (identity == Identity::View).then_some(audit), confirmed })
    }
}

fn shows_in_one_run(verdict: &Verdict) -> bool {
    matches!(
        verdict,
        Verdict::Violated { .. }
            | Verdict::GoalFound { .. }
            | Verdict::HandlerPanicked(_)
            | Verdict::PredicatePanicked { .. }
    )
}

/// Returns the same trace from another initial state, if it has the same end there.
fn confirm(initial: State, trace: &Trace, verdict: &Verdict, settings: &Settings) -> Option<Trace> {
    let anything = search::Delivery::default();
    let start =
        trace.start.history().iter().try_fold(initial, |state, event| state.step(event, &anything).ok())?;
    let exact = Trace { start, ..trace.clone() };
    let recurs = if shows_in_one_run(verdict) {
        Target::new(verdict, settings).is_reached_by(&exact.start, &exact.events)
    } else {
        search::replay(&exact, &settings.delivery).is_ok()
    };
    recurs.then_some(exact)
}

fn unconfirmed(trace: &Trace, verdict: &Verdict) -> HandlerFault {
    let (last, addresses) = (trace.events.last(), trace.start.addresses());
    let i = addresses.iter().position(|address| Some(*address) == last.map(Event::node)).unwrap_or(0);
    let problem = format!(
        "`{verdict}` did not recur on new objects; a node is not deterministic, or its view is too coarse"
    );
    let handler = last.map_or_else(|| "start".to_owned(), Event::handler);
    HandlerFault::new(addresses[i], trace.start.local(i).node.type_name(), handler, problem)
}

/// Withdraws every claim of a search.
fn retract(results: &mut Results, fault: HandlerFault) {
    results.verdict = Verdict::Nondeterministic(fault);
    (results.trace, results.missed) = (None, None);
    results.goal_states.clear();
    (results.coverage.exhausted, results.coverage.complete_depth) = (false, None);
}
