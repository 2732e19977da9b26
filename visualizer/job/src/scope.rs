//! Says in plain words how far a search that found nothing has got. It only rewords the report's conclusion, obligations and omissions.

use std::collections::BTreeMap;

use framework::testing::Links;
use search::{
    Budget, Conclusion, Obligation, ObligationKind as Kind, Omission, Report, Status, Verdict, WithinCapacity,
};
use trace::numbers::{counted, seconds};

use super::Job;

/// The largest number of names that are listed in place of their number.
const NAMES_MAX: usize = 2;

/// The finding of walks.
const SAMPLED: &str = "no bug found in a random sample of the executions (not a proof)";

/// The words for [`Omission::IdleClients`].
pub(super) const PAUSES: &str = "pauses between commands";

/// Returns whether a search had a property about the executions that never stop.
pub(super) fn has_liveness(report: &Report) -> bool {
    report.obligations.iter().any(|it| match it.kind {
        Kind::CanFinish | Kind::Livelock | Kind::Liveness => true,
        Kind::Healing => it.status != Status::LeftOut,
        _ => false,
    })
}

/// The executions in which handlers and invariants were checked.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    All,
    /// All of those in which clients send each command at once, and some others.
    AllWithoutPauses,
    Depth(u32),
    States(u64),
    /// The first states, and a sample of the others.
    StatesAndSample(u64),
    Sample,
    /// The search was canceled, or ran out of memory.
    Unknown,
}

/// A report that has passed or is undecided.
pub(super) struct Scope<'a> {
    job: &'a Job,
    report: &'a Report,
    extent: Extent,
}

impl<'a> Scope<'a> {
    pub(super) fn new(job: &'a Job, report: &'a Report) -> Self {
        let status = |is_lazy: bool| {
            let is_it = |it: &&Obligation| it.kind == Kind::Handlers && it.lazy_clients == is_lazy;
            report.obligations.iter().find(is_it).map(|it| &it.status)
        };
        let extent = match (status(false), status(true)) {
            (Some(Status::Exhausted), None | Some(Status::Exhausted | Status::LeftOut)) => Extent::All,
            (Some(Status::Exhausted), _) => Extent::AllWithoutPauses,
            (Some(Status::UpToDepth { depth, .. }), _) => Extent::Depth(*depth),
            (Some(Status::UpToStates { states, .. }), _) => Extent::States(*states),
            (Some(Status::Sampled), _)
                if report.details.systems == 1 && !report.results.stats.levels.is_empty() =>
            {
                Extent::StatesAndSample(report.results.stats.states)
            }
            (Some(Status::Sampled), _) => Extent::Sample,
            _ => Extent::Unknown,
        };
        Self { job, report, extent }
    }

    /// Returns the first line, such as `inconclusive: no violation in any execution of up to 9 events`.
    pub(super) fn verdict(&self) -> String {
        let Report { conclusion, results, omissions, undecided, .. } = self.report;
        let is_passed = *conclusion == Conclusion::Passed;
        let is_limited = matches!(results.verdict, Verdict::BudgetSpent(_));
        let lacks_liveness = omissions.iter().any(|omission| matches!(omission, Omission::Unchecked(_)));
        let accepts_sample = self.job.query.accept_bound && omissions.contains(&Omission::Sampled);

        if is_passed && !lacks_liveness && self.extent == Extent::Sample {
            return SAMPLED.to_owned();
        }

        let mut word = match (is_passed, is_limited || lacks_liveness || accepts_sample) {
            (true, false) => "passed".to_owned(),
            (true, true) => "passed within its bound".to_owned(),
            _ if results.verdict == Verdict::Canceled => "canceled".to_owned(),
            _ => "inconclusive".to_owned(),
        };
        if is_passed && lacks_liveness {
            word.push_str(", but liveness is inconclusive");
        }

        let finding = match self.extent {
            _ if let Some(WithinCapacity::Passes(messages)) = self.report.details.within_capacity => {
                let messages = counted(messages.into(), "message");
                format!(
                    "no violation in any execution with up to {messages} on a link, but queues can grow beyond that"
                )
            }
            Extent::All if !undecided.is_empty() => {
                let lead = if undecided[0].starts_with("whether") { "it is not known " } else { "" };
                format!("no invariant is violated, but {lead}{}", undecided[0])
            }
            Extent::All if !is_passed || is_limited || lacks_liveness => {
                "no invariant is violated, but a part of the check is open".to_owned()
            }
            Extent::All if accepts_sample => {
                format!(
                    "no invariant is violated in any execution{}; liveness was only sampled",
                    self.reservations()
                )
            }
            Extent::All => format!("no violation in any execution, of any length{}", self.reservations()),
            Extent::AllWithoutPauses => {
                "no violation as long as clients send each command at once".to_owned()
            }
            Extent::Depth(depth) => {
                format!("no violation in any execution of up to {}", counted(depth.into(), "event"))
            }
            Extent::States(states) => {
                format!("no violation in the first {}{}", counted(states, "state"), self.complete_depth())
            }
            Extent::StatesAndSample(states) => {
                let (states, depth) = (counted(states, "state"), self.complete_depth());
                format!("no violation in the first {states}{depth}, nor in a random sample of others")
            }
            Extent::Sample => SAMPLED.to_owned(),
            Extent::Unknown if results.verdict == Verdict::BudgetSpent(Budget::Memory) => {
                "no violation until the memory limit was reached".to_owned()
            }
            Extent::Unknown => "no violation so far".to_owned(),
        };
        format!("{word}: {finding}")
    }

    /// Returns how deep a breadth-first search got before its limit.
    fn complete_depth(&self) -> String {
        match self.report.results.coverage.complete_depth {
            Some(depth @ 1..) => {
                format!(", which cover all executions of up to {}", counted(depth.into(), "event"))
            }
            _ => String::new(),
        }
    }

    /// Returns what "any execution" is limited to: `, up to term 2 and 1 crash`.
    fn reservations(&self) -> String {
        let mut limits =
            Vec::from_iter(self.job.bounds.iter().map(|(bound, max)| format!("{} {max}", bound.unit)));
        let mut is_restricted = false;
        for omission in &self.report.omissions {
            match omission {
                Omission::Crashes(count @ 1..) => limits.push(crashes(*count)),
                Omission::Capacity(count) => {
                    limits.push(format!("{} on a link", counted((*count).into(), "message")))
                }
                Omission::Pruned(prune) => is_restricted |= self.bound_of(prune).is_none(),
                Omission::SwitchedOff
                | Omission::Spared(_)
                | Omission::Restarts(_)
                | Omission::Assumed(_)
                | Omission::Budget(_)
                | Omission::Unmodeled(_)
                | Omission::Dropped(_)
                | Omission::Systems(_) => is_restricted = true,
                _ => {}
            }
        }

        let up_to = if limits.is_empty() { String::new() } else { format!(", up to {}", listed(&limits)) };
        format!("{up_to}{}", if is_restricted { ", within the limits below" } else { "" })
    }

    /// Returns the lines about what was checked, and what was not.
    pub(super) fn lines(&self) -> Vec<String> {
        let Report { results, details, undecided, .. } = self.report;
        let states = counted(results.stats.states, "state");
        let time = seconds(results.stats.elapsed);
        let checked = listed(&self.checked());
        let mut lines = match details.systems {
            0 | 1 => vec![
                format!("checked: {checked}, in {states} ({time})"),
                format!("system: {}; {}", self.system(), self.network()),
            ],
            systems => {
                vec![
                    format!("checked: {checked}, in {states} of {} ({time})", counted(systems, "system")),
                    "systems: generated automatically, by varying the options that you did not give"
                        .to_owned(),
                ]
            }
        };

        let goals = self.own().filter(|it| it.kind == Kind::Goal && it.status == Status::Reached);
        let goals = Vec::from_iter(goals.map(|goal| format!("`{}`", goal.name)));
        if !goals.is_empty() {
            lines.push(format!("reached: {}", listed(&goals)));
        }

        let unchecked = self.unchecked();
        if !unchecked.is_empty() {
            lines.push(format!("not checked: {}", unchecked.join("; ")));
        }
        let in_verdict = usize::from(self.extent == Extent::All);
        lines.extend(undecided.iter().skip(in_verdict).map(|reason| format!("inconclusive: {reason}")));
        if let Some(WithinCapacity::Open(messages, reason)) = &details.within_capacity {
            lines.push(format!("inconclusive with a capacity of {messages}, too: {reason}"));
        }
        if !results.coverage.symmetry.is_empty() {
            lines.push(format!("symmetry: {}", results.coverage.symmetry));
        }
        lines
    }

    /// Returns the obligations at the clients' own pace.
    fn own(&self) -> impl Iterator<Item = &'a Obligation> {
        self.report.obligations.iter().filter(|it| !it.lazy_clients)
    }

    /// Returns whether a property holds within the extent of the search.
    fn is_established(&self, obligation: &Obligation) -> bool {
        let is_same = |it: &&Obligation| it.kind == obligation.kind && it.name == obligation.name;
        let mut at_each_pace = self.report.obligations.iter().filter(is_same);
        match (obligation.kind, &obligation.status) {
            (_, Status::Open | Status::LeftOut | Status::Undecided { .. }) => false,
            (Kind::Invariant | Kind::Healing, _) => true,
            _ if self.report.omissions.contains(&Omission::SkipsNode(obligation.name.clone())) => false,
            (Kind::Deadlock, _) if self.extent != Extent::All => true,
            // A run that begins within a limit may violate the others only beyond it.
            _ => at_each_pace.all(|it| matches!(it.status, Status::Exhausted | Status::LeftOut)),
        }
    }

    fn is_dropped(&self, obligation: &Obligation) -> bool {
        self.report.omissions.contains(&Omission::Dropped(obligation.name.clone()))
    }

    fn checked(&self) -> Vec<String> {
        let invariants =
            self.own().filter(|it| it.kind == Kind::Invariant && !it.vacuous && !self.is_dropped(it));
        let invariants = Vec::from_iter(invariants.map(|it| format!("`{}`", it.name)));
        let mut checked = match invariants.len() {
            1..=NAMES_MAX => invariants,
            0 => vec!["that no handler fails".to_owned()],
            count => vec![counted(count as u64, "invariant")],
        };

        let others = self.own().filter(|it| !it.vacuous && self.is_established(it));
        for obligation in others {
            let Some(claim) = self.claim(obligation) else { continue };
            // A deadlock shows only when a state is expanded, so that check lags behind the invariants.
            checked.push(match obligation.status {
                Status::UpToDepth { depth, .. } => {
                    format!("{claim} after up to {}", counted(depth.into(), "event"))
                }
                Status::UpToStates { states, .. } => {
                    format!("{claim} (in the first {})", counted(states, "state"))
                }
                Status::Sampled if self.extent != Extent::Sample => format!("{claim} (sampled)"),
                _ => claim,
            });
        }
        // Generated systems may have different healing properties.
        checked.dedup();
        checked
    }

    fn unchecked(&self) -> Vec<String> {
        let mut unchecked = Vec::from_iter(self.beyond_extent().map(str::to_owned));

        let mut others = Vec::new();
        for omission in &self.report.omissions {
            match omission {
                Omission::Crashes(0) => unchecked.push("crashes".to_owned()),
                Omission::Crashes(count) => unchecked.push(format!("more than {}", crashes(*count))),
                Omission::Depth(depth) if self.extent == Extent::Sample => {
                    unchecked.push(format!("executions of more than {}", counted((*depth).into(), "event")));
                }
                Omission::Pruned(prune) => match self.bound_of(prune) {
                    Some(bound) => unchecked.push(format!("anything beyond {bound}")),
                    None => others.push(omission),
                },
                Omission::IdleClients
                    if self.extent != Extent::AllWithoutPauses && self.job.can_choose_pace() =>
                {
                    unchecked.push(PAUSES.to_owned());
                }
                Omission::Healing(_) => unchecked.push("recovery after faults".to_owned()),
                Omission::LostMessages(name) => unchecked.push(format!("`{name}` after message loss")),
                // The extent, an obligation or a warning stands for these.
                Omission::Unchecked(name) if self.is_open_at_bound(name) => {}
                Omission::Sampled
                | Omission::States(_)
                | Omission::Depth(_)
                | Omission::IdleClients
                | Omission::Vacuous(_)
                | Omission::UnknownReceiver(_) => {}
                _ => others.push(omission),
            }
        }
        unchecked.extend(Omission::phrases(others));
        if self.extent == Extent::All && !has_liveness(self.report) {
            let has_deadlock = self.own().any(|it| it.kind == Kind::Deadlock);
            let progress =
                if has_deadlock { "progress in executions that never stop" } else { "deadlock and liveness" };
            unchecked.push(progress.to_owned());
        }
        if let Some(drift) = self.job.setup.scenario.system.drift() {
            unchecked.push(format!("clock drift beyond {drift}"));
        }

        for obligation in self.own().filter(|it| it.status != Status::LeftOut) {
            match obligation.kind {
                Kind::Goal if obligation.status != Status::Reached => {
                    unchecked.push(format!("whether `{}` is reached", obligation.name));
                }
                Kind::Systems if obligation.status != Status::Exhausted && self.extent == Extent::All => {
                    unchecked.push("further generated systems".to_owned());
                }
                _ if !self.is_established(obligation) => unchecked.extend(self.claim(obligation)),
                _ => {}
            }
        }
        unchecked
    }

    /// Returns whether an accepted bound has cut the search for the property with this name.
    fn is_open_at_bound(&self, name: &str) -> bool {
        let mut named = self.own().filter(|it| it.name == name);
        named.any(|it| matches!(it.status, Status::UpToStates { .. } | Status::UpToDepth { .. }))
    }

    fn beyond_extent(&self) -> Option<&'static str> {
        Some(match (self.extent, &self.report.results.verdict) {
            (Extent::All, _) => return None,
            (Extent::AllWithoutPauses, _) => "some executions with pauses between commands",
            (Extent::Depth(_), _) => "longer executions",
            (Extent::Sample, _) if self.job.is_verbose => {
                "all other executions; some states of the sample, since walks check invariants only now and then"
            }
            (Extent::Sample, _) => "all other executions",
            (_, Verdict::BudgetSpent(Budget::Time)) => "states beyond the time limit",
            (_, Verdict::BudgetSpent(Budget::States)) => "states beyond the limit",
            _ => "the remaining states",
        })
    }

    /// Returns the lab's bound that a prune stands for, such as `term 2`.
    fn bound_of(&self, prune: &str) -> Option<String> {
        let (bound, max) =
            self.job.bounds.iter().find(|(bound, max)| (bound.beyond)(*max).name() == prune)?;
        Some(format!("{} {max}", bound.unit))
    }

    /// Describes the job's own system: `3 servers and 1 command`.
    fn system(&self) -> String {
        let mut nodes = BTreeMap::new();
        let mut commands = Some(0);
        for (address, node) in self.job.setup.scenario.system.nodes() {
            match node.as_worker() {
                Some(worker) => commands = commands.zip(worker.command_count()).map(|(sum, more)| sum + more),
                None => *nodes.entry(address.label().to_owned()).or_insert(0) += 1,
            }
        }

        let mut parts = Vec::from_iter(nodes.iter().map(|(label, count)| counted(*count, label)));
        match commands {
            Some(0) => {}
            Some(count) => parts.push(counted(count, "command")),
            None => parts.push("endless workloads".to_owned()),
        }
        listed(&parts)
    }

    /// Describes the links of the job's own system.
    fn network(&self) -> String {
        let links = self.job.setup.scenario.system.links();
        match links {
            _ if self.report.is_weakened() => format!("checked on weaker links, which cover {links} ones"),
            Links::Duplicating => "messages may be lost, repeated or reordered".to_owned(),
            _ => format!("{links} links"),
        }
    }

    /// Names a property of whole runs.
    fn claim(&self, obligation: &Obligation) -> Option<String> {
        let name = &obligation.name;
        Some(match obligation.kind {
            Kind::Deadlock => self.claim_on_deadlock(),
            Kind::CanFinish => format!("that `{name}` stays reachable"),
            Kind::Livelock => format!("that every fair run reaches `{name}`"),
            Kind::Liveness => format!("`{name}`"),
            Kind::Healing => "recovery after faults".to_owned(),
            _ => return None,
        })
    }

    /// Names the end states, since a goal that stays true also accepts every later deadlock.
    fn claim_on_deadlock(&self) -> String {
        let ends = self.job.query.settings.stuck.as_deref().unwrap_or(self.job.setup.ends());
        let ends = Vec::from_iter(ends.iter().map(|end| format!("`{}`", end.name())));
        if ends.is_empty() {
            "freedom from deadlock".to_owned()
        } else {
            format!("that every execution that stops satisfies {}", ends.join(" or "))
        }
    }
}

fn crashes(count: u16) -> String {
    format!("{count} crash{}", if count == 1 { "" } else { "es" })
}

fn listed(items: &[String]) -> String {
    match items {
        [first @ .., last] if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        _ => items.concat(),
    }
}

/// Lists the first of some names of properties, and counts the others.
pub(super) fn listed_briefly(names: &[String]) -> String {
    match names.len().saturating_sub(NAMES_MAX) {
        0 | 1 => listed(names),
        more => format!("{} and {more} other properties", names[..NAMES_MAX].join(", ")),
    }
}
