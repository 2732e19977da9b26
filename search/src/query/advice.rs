//! The options with which a search that ran out of budget gets further. The code that accepts and applies an option decides whether it is
//! suggested.

use tracefile::numbers::grouped;

use super::obligation::Conclusion;
use super::omission::Omission;
use super::refusal::Feature;
use super::report::{Report, WithinCapacity};
use super::{Query, Strategy};
use engine::results::{Budget, Verdict};
use engine::storage::disk::Disk;

pub(super) fn of(query: &Query, report: &Report) -> Vec<Feature> {
    let Verdict::BudgetSpent(budget @ (Budget::States | Budget::Time | Budget::Memory)) =
        report.results.verdict
    else {
        return Vec::new();
    };
    let is_of_one_system = query.strategy == Strategy::Auto && report.details.systems == 1;
    let spills = budget == Budget::Memory
        && query.disk.is_none()
        && !report.is_reduced()
        && !is_endless(report)
        && query.accepts(|query| (query.strategy, query.disk) = (Strategy::Bfs, Some(Disk::new(""))));
    if query.strategy.samples() {
        return Vec::from_iter((spills && is_of_one_system).then_some(Feature::Checkpoint));
    }
    let reduces = report.details.remarks.would_reduce && query.accepts(|query| query.reduce = true);
    // Walks take the place of the options of a breadth-first search, and of no property.
    let walks = query.liveness.is_empty()
        && query.accepts(|query| {
            (query.strategy, query.reduce, query.settings.symmetry) = (Strategy::Guided, false, false);
            (query.disk, query.peers) = (None, None);
        });
    let all = [
        (spills, Feature::Checkpoint),
        (reduces, Feature::Reduce),
        (walks, Feature::Strategy(Strategy::Guided)),
    ];
    all.into_iter().filter_map(|(helps, feature)| helps.then_some(feature)).collect()
}

/// Returns whether no limit would let a search end.
fn is_endless(report: &Report) -> bool {
    report.details.remarks.pile.as_ref().is_some_and(|pile| pile.is_endless)
}

/// Says how to correct a mistake in the model, unless its warning does.
fn remedy(objection: &Omission, report: &Report) -> Option<String> {
    Some(match objection {
        Omission::Vacuous(_) if report.ledger.warnings.explains(objection) => {
            "correct or remove that property; the warning says what is wrong with it".to_owned()
        }
        Omission::Vacuous(name) => format!(
            "correct or remove `{name}`: it must read nodes that exist and change, and its premise must hold in some state"
        ),
        Omission::SkipsNode(name) => {
            format!("make `{name}` count the nodes, so that it is false while one of them is down")
        }
        Omission::UnknownReceiver(_) => "correct the address, or add a node that has it".to_owned(),
        _ => return None,
    })
}

/// The way in which a user writes options.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Syntax {
    /// `--max-depth 9`
    Flags,
    /// `.max_depth(9)`
    Methods,
}

/// An option that a report suggests.
#[derive(Clone, Copy)]
enum Suggested {
    AcceptBound,
    Auto,
    Reduce,
    Checkpoint,
    Capacity(usize),
    States(u64),
    Depth(u32),
    Seconds(u64),
}

impl Suggested {
    fn flag(self) -> String {
        match self {
            Self::AcceptBound => "--accept-bound".to_owned(),
            Self::Auto => "--strategy auto".to_owned(),
            Self::Reduce => "--reduce".to_owned(),
            Self::Checkpoint => "--checkpoint target/checkpoint".to_owned(),
            Self::Capacity(messages) => format!("--capacity {messages}"),
            Self::States(states) => format!("--max-states {states}"),
            Self::Depth(depth) => format!("--max-depth {depth}"),
            Self::Seconds(seconds) => format!("--max-time {seconds}s"),
        }
    }

    fn method(self) -> String {
        match self {
            Self::AcceptBound => ".accept_bound()".to_owned(),
            Self::Auto => ".auto()".to_owned(),
            Self::Reduce => ".reduce()".to_owned(),
            Self::Checkpoint => r#".checkpoint("target/checkpoint")"#.to_owned(),
            Self::Capacity(messages) => format!(".capacity({messages})"),
            Self::States(states) => format!(".max_states({})", grouped(states).replace(',', "_")),
            Self::Depth(depth) => format!(".max_depth({depth})"),
            Self::Seconds(seconds) => format!(".max_time(Duration::from_secs({seconds}))"),
        }
    }
}

/// The factor by which a limit on states or time is suggested to grow.
const GROWTH: u64 = 10;

impl Query {
    /// Returns what a user can do about a query that has no counterexample and does not pass, one line for each choice.
    pub fn next_steps(&self, report: &Report, syntax: Syntax) -> Vec<String> {
        match report.conclusion {
            Conclusion::Vacuous => Vec::from_iter(report.objections.iter().find_map(|it| remedy(it, report))),
            Conclusion::GoalNotFound if self.may_miss_goal_without_crash(report) => {
                let option = if syntax == Syntax::Flags { "--crashes 1" } else { ".crashes(1)" };
                vec![format!("if only a crash should lead to the goal, use `{option}`")]
            }
            Conclusion::Undecided | Conclusion::GoalNotFound if report.undecided.is_empty() => {
                self.ways_further(report, syntax)
            }
            _ => Vec::new(),
        }
    }

    /// Returns whether nodes persist, and nothing but the lack of crashes has bounded the search. No crash is tried unasked then: a protocol
    /// that finishes only after one would pass.
    fn may_miss_goal_without_crash(&self, report: &Report) -> bool {
        let is_pruned = report.omissions.iter().any(|omission| matches!(omission, Omission::Pruned(_)));
        let is_whole = report.results.verdict == Verdict::Exhausted && !is_pruned;
        is_whole
            && self.implied_crash.is_some()
            && report.omissions.contains(&Omission::Crashes(0))
            && report.ledger.persisting.iter().any(|(_, persists)| *persists)
    }

    /// Returns the ways past a limit that a query has reached, even if that was accepted.
    pub fn ways_further(&self, report: &Report, syntax: Syntax) -> Vec<String> {
        let may_resume = syntax == Syntax::Flags && self.disk.as_ref().is_some_and(Disk::has_progress);
        let budget = match report.results.verdict {
            Verdict::BudgetSpent(budget) => budget,
            Verdict::Canceled if may_resume => return vec!["to continue, use `--resume`".to_owned()],
            _ => return Vec::new(),
        };

        let mut steps = Vec::new();
        let suggest = |purpose: &str, options: &[Option<Suggested>]| {
            let options = options.iter().copied().flatten();
            let call = match syntax {
                Syntax::Methods => String::from_iter(options.map(Suggested::method)),
                Syntax::Flags if may_resume => {
                    Vec::from_iter(options.map(Suggested::flag)).join(" ") + " --resume"
                }
                Syntax::Flags => Vec::from_iter(options.map(Suggested::flag)).join(" "),
            };
            format!("to {purpose}, use `{call}`")
        };

        // The walks of `auto` find deep bugs.
        let allows_auto =
            self.strategy == Strategy::Bfs && self.accepts(|query| query.strategy = Strategy::Auto);
        let auto = (allows_auto && budget != Budget::Depth).then_some(Suggested::Auto);

        // More walks do not help if the goal lies beyond their depth.
        if report.conclusion == Conclusion::GoalNotFound
            && budget != Budget::Depth
            && let Some(depth) = self.settings.max_depth
        {
            steps.push(suggest(
                "look for the goal in longer executions",
                &[Some(Suggested::Depth(depth.max(1).saturating_mul(4)))],
            ));
        }
        // Where a plain search could be reduced, `auto` may cope with the retries.
        let remarks = &report.details.remarks;
        let may_cope = auto.is_some() && remarks.would_weaken;
        let capacity = match (&report.details.within_capacity, &remarks.pile) {
            (Some(WithinCapacity::Passes(messages)), _) => {
                Some(("accept that bound", usize::from(*messages)))
            }
            (Some(WithinCapacity::Open(messages, _)), _) => {
                Some(("try longer queues", usize::from(*messages) + 1))
            }
            (None, Some(pile)) if !may_cope && self.disk.is_none() => {
                Some(("get a proof for bounded queues", pile.capacity))
            }
            _ => None,
        };
        steps.extend(
            capacity.map(|(purpose, messages)| suggest(purpose, &[Some(Suggested::Capacity(messages))])),
        );

        match self.raised(budget) {
            _ if is_endless(report) && may_cope => {
                steps.push(suggest("try a proof for queues of any length", &[auto]))
            }
            Some(limit) if !is_endless(report) || budget == Budget::Depth => {
                steps.push(suggest("search further", &[auto, Some(limit)]));
            }
            _ => {}
        }
        if allows_auto && budget == Budget::Depth {
            steps.push(
                suggest("look for deep bugs", &[Some(Suggested::Auto)]) + " and remove the depth limit",
            );
        }
        if report.advice.contains(&Feature::Checkpoint) {
            steps.push(suggest("spill states to disk", &[Some(Suggested::Checkpoint)]));
        }
        // A checkpoint of a plain search cannot be resumed with the reduction.
        if report.advice.contains(&Feature::Reduce) && self.disk.is_none() {
            steps.push(suggest("try a proof with fewer states", &[Some(Suggested::Reduce)]));
        }

        // A search that stops early says next to nothing about whole runs.
        let has_proof = matches!(report.details.within_capacity, Some(WithinCapacity::Passes(_)));
        if !self.liveness.is_empty() || has_proof {
            return steps;
        }

        let pass = match (syntax, self.goals().next()) {
            (Syntax::Flags, Some(_)) => "count a limited search that reaches its goals as a pass",
            (Syntax::Flags, None) => "count a limited search as a pass",
            (Syntax::Methods, Some(_)) => "count the limit as a pass once every goal is reached",
            (Syntax::Methods, None) => "count the limit as a pass",
        };
        if budget == Budget::Memory {
            let fitting = Suggested::States((report.results.stats.states / 2).max(1));
            steps.push(suggest(pass, &[auto, Some(fitting), Some(Suggested::AcceptBound)]));
        } else if !self.accept_bound {
            steps.push(suggest(pass, &[auto, Some(Suggested::AcceptBound)]));
        }
        steps
    }

    /// Returns whether a change of the search for violations is possible, and can help. It cannot if an option asks for liveness, which
    /// needs every state.
    fn accepts(&self, change: fn(&mut Self)) -> bool {
        let has_lossy_deadlocks = self.settings.stuck.is_some() && self.losses > Some(0);
        if self.asked_liveness().next().is_some() || has_lossy_deadlocks {
            return false;
        }

        let mut query = self.clone();
        change(&mut query);
        query.validate().is_ok()
    }

    fn raised(&self, budget: Budget) -> Option<Suggested> {
        let limits = &self.settings;
        Some(match budget {
            Budget::States => Suggested::States(
                limits.max_states.unwrap_or(self.default_limit()).max(1).saturating_mul(GROWTH),
            ),
            Budget::Time => Suggested::Seconds(limits.max_time?.as_secs().max(1).saturating_mul(GROWTH)),
            // States grow exponentially with the depth.
            Budget::Depth => Suggested::Depth(limits.max_depth?.saturating_add(2)),
            Budget::Memory | Budget::Probes => return None,
        })
    }
}
