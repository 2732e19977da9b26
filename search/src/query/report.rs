//! The answer to a query.

use framework::Address;
use framework::sorted::{SortedMap, SortedSet};
use framework::testing::Outcome;
use tracefile::TraceFile;
use tracefile::file::{Finding, Origin, VerdictKind};
use tracefile::numbers::counted;

use super::allocation::Turn;
use super::covered::Covered;
use super::ledger::Ledger;
use super::obligation::{Conclusion, Obligation, ObligationKind as Kind, Status};
use super::omission::Omission;
use super::refusal::Feature;
use super::witness::Witness;
use super::{Query, Strategy, advice};
use crate::record::{blame, record_with_goals};
use engine::analysis::liveness::trap::{CanFinish, FinishAnswer};
use engine::model::state::State;
use engine::results::missed::Missed;
use engine::results::{Budget, Results, Trace, Verdict};
use engine::storage::peers::Share;
use engine::strategy::exhaustive::{Reduction, Remarks};
use engine::strategy::guided::Reach;

/// The answer to a [`Query`]. It displays as a few lines, without the events of a counterexample.
#[derive(Clone, Debug)]
#[non_exhaustive]
#[must_use = "the conclusion may be a failure"]
pub struct Report {
    /// The outcome.
    pub conclusion: Conclusion,
    /// All that the query had to establish, with the result for each. The conclusion and the omissions follow from these.
    pub obligations: Vec<Obligation>,
    /// The main search, unless a later one found a failure or stopped sooner. With `keep_going`, the last one.
    pub results: Results,
    /// With `keep_going`, the searches before the last one. Each found a distinct failure.
    pub earlier: Vec<Results>,
    /// The names of the goals that no visited state satisfies.
    pub missed_goals: Vec<String>,
    /// The reason why the first of them was missed, or why a search that ran out of budget found no goal.
    pub missed: Option<Missed>,
    /// The answer to each [`Liveness::CanFinish`](crate::Liveness::CanFinish), with the name of its goal.
    pub can_finish: Vec<(String, CanFinish)>,
    /// The reasons why properties have no answer, other than the limit of the main search: an assumption, a prune or the capacity cuts runs
    /// short, or all properties were left out.
    pub undecided: Vec<String>,
    /// The omissions of the search; empty if it found a failure.
    pub omissions: Vec<Omission>,
    /// Defaults that took effect, and properties that were confirmed.
    pub notes: Vec<String>,
    /// Likely mistakes in the model or the options, each a sentence.
    pub warnings: Vec<String>,
    /// The strategy's details about the main search.
    pub details: Details,
    /// The options with which a search that ran out of budget would get further.
    pub advice: Vec<Feature>,
    /// The omissions because of which the conclusion is [`Conclusion::Vacuous`].
    pub(super) objections: Vec<Omission>,
    pub(super) ledger: Ledger,
    /// By the number of a goal, the reason why a search missed it.
    pub(super) misses: SortedMap<usize, Missed>,
    /// The numbers of the goals for which a search has ended at a limit, so that there may be a better way to them.
    pub(super) cut_goals: SortedSet<usize>,
    /// By the number of a property, its name and the worst answer to whether its goal stays reachable.
    pub(super) finishes: SortedMap<usize, Finish>,
}

/// The parts of a [`Report`] that depend on the strategy.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Details {
    /// The report of [`Query::reduce`].
    pub reduction: Option<Reduction>,
    /// The part of each process, if there were several.
    pub shares: Vec<Share>,
    /// Whether [`Query::max_handler_calls`] ended the search.
    pub out_of_work: bool,
    /// The coverage of a guided search.
    pub reach: Option<Reach>,
    /// The state in which the first healing run reached its goal.
    pub recovered: Option<State>,
    /// For each finding of [`Query::run_drawn`], the turn that made it; `None`, or no entry, in the query's own system.
    pub found_in: Vec<Option<Turn>>,
    /// The result of the searches with a capacity, if long queues have left the query undecided.
    pub within_capacity: Option<WithinCapacity>,
    /// The number of systems that `auto` has searched; 0 for another strategy.
    pub systems: u64,
    /// The nodes among which it has tried [a crash that the query does not state](Query::implied_crash).
    pub implied_crash: Vec<Address>,
    /// Whether the search for liveness has given up on endless queues before its limit.
    pub(super) has_stopped_early: bool,
    pub(super) remarks: Remarks,
    pub(super) dropped: Option<Dropped>,
    /// The warning about an option that had no effect in this turn.
    pub(super) idle_option: Option<String>,
    /// The searches for violations: at the clients' own pace, and perhaps with lazy ones.
    pub(super) paces: Vec<Covered>,
    /// For each of the first goals, a state of that search which satisfies it.
    pub(super) witnesses: Vec<Option<Witness>>,
}

/// The result of the searches with a capacity, if they have found no failure.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum WithinCapacity {
    /// The query passes with this capacity, the greatest of those that were tried.
    Passes(u16),
    /// It passes with none. This is the greatest that a search has finished, and the reason why that has left the query open.
    Open(u16, String),
}

/// The step invariants that a search could not check.
#[derive(Clone, Debug)]
pub(super) struct Dropped {
    pub(super) names: Vec<String>,
    pub(super) reason: &'static str,
}

/// The answer to whether a goal stays reachable.
#[derive(Clone, Debug)]
pub(super) struct Finish {
    pub(super) goal: String,
    pub(super) answer: FinishAnswer,
    /// The outcome of the goal in its trap, if it has one.
    pub(super) in_trap: Outcome,
}

impl Report {
    /// Returns an undecided report of one search.
    pub(super) fn of(results: Results) -> Self {
        Self {
            conclusion: Conclusion::Undecided,
            missed: results.missed.clone(),
            results,
            earlier: Vec::new(),
            missed_goals: Vec::new(),
            can_finish: Vec::new(),
            undecided: Vec::new(),
            omissions: Vec::new(),
            notes: Vec::new(),
            warnings: Vec::new(),
            details: Details::default(),
            obligations: Vec::new(),
            advice: Vec::new(),
            objections: Vec::new(),
            ledger: Ledger::default(),
            misses: SortedMap::new(),
            cut_goals: SortedSet::new(),
            finishes: SortedMap::new(),
        }
    }

    pub(super) fn note_finish(&mut self, number: usize, finish: Finish) {
        let badness = |answer: &FinishAnswer| match answer {
            FinishAnswer::Always { .. } => 0,
            FinishAnswer::NotDecided { .. } => 1,
            FinishAnswer::Trap(_) => 2,
        };
        if self.finishes.get(&number).is_none_or(|known| badness(&finish.answer) > badness(&known.answer)) {
            self.finishes.insert(number, finish);
        }
    }

    /// Derives the conclusion, and all that explains it, from the ledger. No other code sets these.
    pub(super) fn concluded(mut self, query: &Query) -> Self {
        let omissions = self.ledger.omissions();
        self.obligations = self.ledger.obligations();
        self.objections = omissions.iter().filter(|it| query.objects_to(it)).cloned().collect();
        self.conclusion = match self.ledger.conclusion(query.accept_bound) {
            Conclusion::Passed if !self.objections.is_empty() => Conclusion::Vacuous,
            Conclusion::Passed if self.needs_accepted_sample(query) => {
                let reason = "progress after healing was only sampled; to count that as a pass, accept the bound (`--accept-bound`, or `.accept_bound()`)";
                self.undecided.push(reason.to_owned());
                Conclusion::Undecided
            }
            Conclusion::Passed if let Some(reason) = nothing_decided(&self.obligations) => {
                self.undecided.push(reason);
                Conclusion::Undecided
            }
            conclusion => conclusion,
        };
        if query.is_unlimited() && self.results.verdict == Verdict::BudgetSpent(Budget::States) {
            self.notes
                .push(format!("no limit was given, assumed {}", counted(query.default_limit(), "state")));
        }
        self.advice = advice::of(query, &self);
        if self.conclusion == Conclusion::Failed {
            self.warnings = self.warnings_on_setup();
            return self;
        }
        self.omissions = omissions;
        for (key, name, entry) in self.ledger.own().filter(|(.., entry)| entry.status == Status::Missed) {
            if !entry.is_unreachable() && self.results.verdict == Verdict::Exhausted {
                self.notes.push(format!(
                    "the search for `{name}` ended at its limit, so it may still be reachable"
                ));
            }
            self.missed_goals.push(name.to_owned());
            self.missed = self.missed.or(self.misses.remove(&key.number));
        }
        self.warnings = self.ledger.warnings.of_report(&self.omissions, &self.missed_goals);
        if self.conclusion == Conclusion::Passed && query.settings.goals.is_empty() {
            self.warnings.splice(..0, self.omissions.iter().filter_map(unproved_liveness));
        }
        if let Some(pile) =
            self.details.remarks.pile.as_ref().filter(|_| self.conclusion == Conclusion::Undecided)
        {
            let growth = match pile.is_endless {
                true => "queues grow without end",
                false => "messages pile up, so the search may never end",
            };
            self.warnings.push(format!("{growth}: {} were in flight", pile.text));
        }
        if self.conclusion == Conclusion::Undecided {
            self.warnings.extend_from_slice(&self.details.remarks.unreduced);
        }
        for Obligation { status, .. } in &self.obligations {
            if let Status::Undecided { reason } = status {
                self.undecided.push(reason.clone());
            }
        }
        let search = Results { missed: None, ..self.results.clone() };
        let with_search =
            |it: &Finish| (it.goal.clone(), CanFinish { answer: it.answer.clone(), search: search.clone() });
        self.can_finish = self.finishes.values().map(with_search).collect();
        self.notes.extend(confirmations(&self.obligations, &self.omissions));
        self
    }

    /// Returns whether a healing property was sampled, and the query does not accept that.
    fn needs_accepted_sample(&self, query: &Query) -> bool {
        let is_sampled =
            self.obligations.iter().any(|it| it.kind == Kind::Healing && it.status == Status::Sampled);
        query.is_rigorous && !query.has_optional_healing && is_sampled && !query.accept_bound
    }

    /// Returns the searches that found a failure, in order.
    pub fn failures(&self) -> impl Iterator<Item = &Results> {
        self.earlier.iter().chain([&self.results]).filter(|results| results.verdict.is_failure())
    }

    /// Returns the warnings about the options and the nodes, without those that a later stage of a test may refute.
    pub fn warnings_on_setup(&self) -> Vec<String> {
        self.ledger.warnings.on_setup()
    }

    /// Returns whether its counts are those of a proof on weaker links than the system's.
    pub fn is_weakened(&self) -> bool {
        self.results.verdict == Verdict::Exhausted
            && self.details.paces.first().is_some_and(|pace| pace.weakening.is_some())
    }

    /// Returns whether dominated states were dropped.
    pub fn is_reduced(&self) -> bool {
        matches!(self.details.reduction, Some(Reduction::On { .. }))
    }
}

/// Returns the reason why a query does not pass if it has properties, and has decided none of them.
fn nothing_decided(obligations: &[Obligation]) -> Option<String> {
    let is_property =
        |it: &&Obligation| !matches!(it.kind, Kind::Handlers | Kind::Systems) && !it.lazy_clients;
    let properties = Vec::from_iter(obligations.iter().filter(is_property));

    // Within an accepted bound an invariant holds, but no run has come to its end.
    let is_decided = |it: &&Obligation| match it.kind {
        Kind::CanFinish | Kind::Livelock | Kind::Liveness => it.status == Status::Exhausted,
        _ => it.status != Status::LeftOut,
    };
    if properties.iter().any(is_decided) {
        return None;
    }

    let Obligation { kind, name, .. } = properties.first()?;
    Some(match kind {
        Kind::Healing => format!(
            "the check has decided no property: `{name}` needs `auto` or guided walks, with all links and timers on"
        ),
        _ => format!("the check has decided no property: `{name}` is neither proved nor refuted"),
    })
}

/// Returns the warning for a pass with this omission, if it is a liveness property.
fn unproved_liveness(omission: &Omission) -> Option<String> {
    let Omission::Unchecked(name) = omission else { return None };
    Some(format!(
        "LIVENESS IS NOT PROVED: the check passes within the bound that you accept, but the protocol may violate `{name}`"
    ))
}

/// Returns a note for each property of fair runs that holds at every pace at which it was to be checked.
fn confirmations(obligations: &[Obligation], omissions: &[Omission]) -> impl Iterator<Item = String> {
    let is_confirmed = |first: &&Obligation| {
        let mut all = obligations.iter().filter(|it| (it.kind, &it.name) == (first.kind, &first.name));
        (first.lazy_clients, first.vacuous, &first.status) == (false, false, &Status::Exhausted)
            && !omissions.contains(&Omission::SkipsNode(first.name.clone()))
            && all.all(|it| matches!(it.status, Status::Exhausted | Status::LeftOut))
    };
    obligations.iter().filter(is_confirmed).filter_map(|Obligation { kind, name, .. }| match kind {
        Kind::Livelock => Some(format!("no livelock: every fair run reaches `{name}`")),
        Kind::Liveness => Some(format!("holds in every fair run: {name}")),
        _ => None,
    })
}

impl Query {
    /// Returns whether an omission prevents a pass.
    fn objects_to(&self, omission: &Omission) -> bool {
        match omission {
            _ if self.strict => omission.is_suspicious() || omission.is_weakening(),
            Omission::Vacuous(_) if self.has_shared_properties => false,
            _ => self.is_rigorous && omission.is_suspicious(),
        }
    }

    /// Records the trace of one of its searches, if that has one.
    pub fn record(&self, results: &Results, origin: Origin) -> Option<TraceFile> {
        // A deadlock is explained by the end states that it misses.
        let mut goals = self.reachable.clone();
        if let (Verdict::Stuck { .. }, Some(ends)) = (&results.verdict, &self.settings.stuck) {
            let others =
                ends.iter().filter(|end| self.reachable.iter().all(|goal| goal.name() != end.name()));
            goals.extend(others.cloned());
        }

        // The search for liveness is breadth first, unlike the walks that find a livelock after healing.
        let is_of_liveness = matches!(&results.verdict, Verdict::Livelock { goal, .. } if self.liveness.iter().any(|it| it.name() == *goal));
        let strategy = if is_of_liveness { Strategy::Bfs } else { self.strategy };
        record_with_goals(results, &self.settings, &goals, origin, strategy.name())
    }

    /// Records the way to the state nearest to a missed goal, or else into a trap.
    pub fn record_missed(&self, report: &Report, origin: Origin) -> Option<TraceFile> {
        let record = |trace: &Trace, kind: VerdictKind, name: String, reason: String| {
            let way = Results { trace: Some(trace.clone()), ..report.results.clone() };
            let mut file = self.record(&way, origin)?;
            file.verdict = Finding { kind, name, reason, ..Finding::default() };
            Some(file)
        };
        if let Some(near) = report.missed.as_ref().and_then(|missed| missed.goals.first()) {
            let reason = format!("goal not found: no visited state satisfies `{}`", near.goal);
            return record(&near.trace, VerdictKind::GoalNotFound, near.goal.clone(), reason);
        }
        let (goal, trap) = report.can_finish.iter().find_map(|(goal, found)| match &found.answer {
            FinishAnswer::Trap(trap) => Some((goal, trap)),
            _ => None,
        })?;
        let reason = format!("`{goal}` is unreachable from the last state");
        let mut file =
            record(&trap.trace, VerdictKind::GoalLost, format!("`{goal}` is still possible"), reason)?;
        if let Some(finish) = report.finishes.values().find(|finish| finish.goal == *goal) {
            file.verdict.blame = blame(&finish.in_trap);
        }
        Some(file)
    }
}
