//! Settles the obligations of the search for violations: what it has established, and with which omissions.

use std::any::TypeId;

use framework::Address;
use framework::sorted::SortedSet;
use framework::testing::{Links, Pace};

use super::ledger::{Entry, Key};
use super::obligation::{ObligationKind as Kind, Status};
use super::omission::{self, Omission};
use super::report::{Details, Dropped};
use super::run::Run;
use super::search::Search;
use super::vacuity::{self, Usage};
use super::{Query, budgets, goals};
use engine::results::{Results, Verdict};
use engine::settings::Settings;
use engine::strategy::engine::VACUITY_STATES;
use engine::strategy::exhaustive::Reduction;

/// The facts about a search that need its start states.
pub(super) struct Seen {
    pub(super) details: Details,
    bounds: Vec<Omission>,
    /// The names of the invariants and monitors that apply to nothing.
    vacuous: Vec<(String, Usage)>,
    /// The names of the implications whose premise has not held, each with that of the premise.
    unmet: Vec<(String, String)>,
    /// The nodes that may crash, each with whether it has persisted anything.
    persisting: Vec<(Address, bool)>,
    ends: Usage,
    has_foreign_healing: bool,
    types: SortedSet<TypeId>,
    links: Links,
    /// See [`goals::reservation`].
    reservation: Option<Omission>,
    /// The omissions that only checks of deadlock and liveness have.
    fairness: Vec<Omission>,
    /// The paces of the clients that never handle an event between two commands.
    pub(super) hasty: Vec<Pace>,
    /// Only the initial state can be built again at another pace.
    is_initial: bool,
}

impl Run<'_> {
    pub(super) fn see(
        &self,
        settings: &Settings,
        search: &Search<'_>,
        results: &Results,
        details: Details,
    ) -> Seen {
        let Search { starts, config, .. } = search;
        let start = &starts[0];
        // A premise that has held on weaker links may yet hold on the real ones.
        let mut unmet = config.premises.unmet();
        unmet.retain(|(name, _)| !details.remarks.unconfirmed.contains(name));

        let numbered = start.addresses().iter().copied().enumerate();
        let crashable =
            numbered.filter(|(i, node)| settings.faults.may_crash(*node, start.local(*i).node.as_ref()));
        let persisting = crashable.map(|(i, node)| (node, config.persisting.has(i))).collect();

        // Only predicates that the search has survived are safe to call again.
        let is_safe = results.stats.states > 0 && !results.verdict.is_failure();
        let nodes = vacuity::nodes_of(start);
        let workers = start.locals.iter().filter_map(|local| local.node.as_worker());
        Seen {
            bounds: if is_safe {
                omission::of_system(self.query, starts, results, &details.remarks)
            } else {
                Vec::new()
            },
            vacuous: if is_safe { vacuity::of_safety(settings, start) } else { Vec::new() },
            unmet,
            persisting,
            ends: vacuity::of_ends(settings.stuck.as_deref(), start),
            has_foreign_healing: self.query.guidance.healing().is_some_and(|it| it.is_foreign_to(&nodes)),
            types: nodes.iter().map(|node| node.as_any().type_id()).collect(),
            links: start.links(),
            reservation: goals::reservation(settings, starts, results),
            fairness: omission::of_fairness(self.query, &details.remarks.actions, &results.coverage),
            hasty: workers.map(|worker| worker.pace()).filter(|pace| *pace != Pace::Lazy).collect(),
            is_initial: starts.len() == 1 && start.depth() == 0,
            details,
        }
    }

    /// Marks the obligation that a failure of this kind of search is about.
    pub(super) fn fail(&mut self, verdict: &Verdict, is_lazy: bool) {
        let is_it = |kind: Kind, name: &str| match verdict {
            Verdict::Violated { invariant, .. } => kind == Kind::Invariant && name == invariant,
            Verdict::Stuck { .. } => kind == Kind::Deadlock,
            Verdict::Livelock { .. } => kind == Kind::Healing,
            _ => false,
        };
        let ledger = &mut self.report.ledger;
        let found = ledger.own().find(|(key, name, _)| key.is_lazy == is_lazy && is_it(key.kind, name));
        let key = found.map_or(Key::new(Kind::Handlers, 0, is_lazy), |(key, ..)| key);
        ledger.settle(key, Status::Failed);
    }

    pub(super) fn repeats_lazily(&self, seen: &Seen) -> bool {
        seen.hasty.contains(&Pace::AdaptiveThenLazy)
            && seen.is_initial
            && !self.query.keeps_pace
            && self.query.settings.goals.is_empty()
    }

    /// Settles what a search without a failure has checked.
    pub(super) fn settle_safety(&mut self, results: &Results, seen: &Seen, is_lazy: bool) {
        let repeats_lazily = self.repeats_lazily(seen);
        let ledger = &mut self.report.ledger;
        if !seen.hasty.is_empty() && !is_lazy {
            ledger.open_properties(self.query, true);
            let lazy = Vec::from_iter(ledger.own().map(|(key, ..)| key).filter(|key| key.is_lazy));
            for key in lazy.into_iter().filter(|_| !repeats_lazily) {
                ledger.settle(key, Entry::left_out(Omission::IdleClients));
            }
        }

        let bounds = self.note_bounds(results, seen, is_lazy);
        let established = Established { query: self.query, results, seen, bounds };

        let ledger = &mut self.report.ledger;
        let of_this_pace = ledger.own().filter(|(key, ..)| key.is_lazy == is_lazy);
        let entries =
            of_this_pace.filter_map(|(key, name, _)| Some((key, established.entry(key.kind, name)?)));
        for (key, entry) in Vec::from_iter(entries) {
            ledger.settle(key, entry);
        }
    }

    /// Notes in the ledger what the search has learned of its system. Returns the omissions that all of its properties share.
    fn note_bounds(&mut self, results: &Results, seen: &Seen, is_lazy: bool) -> Vec<Omission> {
        let (ledger, remarks) = (&mut self.report.ledger, &seen.details.remarks);
        let mut bounds = [seen.bounds.clone(), omission::of_prunes(self.query, &results.coverage)].concat();
        // A worker of the user's own may not change its pace.
        bounds.extend((is_lazy && !seen.hasty.is_empty()).then_some(Omission::IdleClients));

        ledger.note_types(seen.types.clone());
        ledger.note_persisting(&seen.persisting);
        ledger.needs_all_crash_points |= bounds.contains(&Omission::CrashesBetweenSends);
        ledger.links.insert(seen.links);
        for (action, has_happened) in budgets::happened(&remarks.actions) {
            ledger.note_action(action, has_happened);
        }

        for name in &remarks.unconfirmed {
            let reason = format!(
                "`{name}` is proved, but it applied only on weaker links before the search on the real ones ended; to see whether it applies there, use a smaller system"
            );
            let doubt = Omission::Doubt(format!("whether `{name}` applies to anything"));
            ledger.warnings.explain(doubt.clone(), reason);
            bounds.push(doubt);
        }
        for (name, premise) in &seen.unmet {
            let reason = format!("`{premise}` holds in no checked state, so `{name}` decides nothing");
            ledger.warnings.explain(Omission::Vacuous(name.clone()), reason);
        }
        if let Some(Dropped { names, reason }) = &seen.details.dropped {
            ledger.warnings.explain(Omission::Dropped(names[0].clone()), (*reason).to_owned());
        }
        for step in &remarks.crowding.never_fitting {
            let omission = Omission::NeverFits(step.sends.clone());
            ledger.warnings.explain(omission.clone(), step.warning(seen.links));
            bounds.push(omission);
        }
        bounds
    }
}

/// A search without a failure, and the omissions that all of its properties share.
struct Established<'a> {
    query: &'a Query,
    results: &'a Results,
    seen: &'a Seen,
    bounds: Vec<Omission>,
}

impl Established<'_> {
    /// Returns what the search says of an obligation, if anything.
    fn entry(&self, kind: Kind, name: &str) -> Option<Entry> {
        let Self { query, results, seen, bounds } = self;
        if let Verdict::GoalFound { goal } = &results.verdict {
            return Some(self.entry_at_goal(kind == Kind::Goal && name == goal, name));
        }

        let scope = Status::of(results, query.strategy.samples());
        let held = |usage| Entry { status: scope.clone(), usage, omissions: bounds.clone() };
        let is_dropped = seen.details.dropped.iter().flat_map(|it| &it.names).any(|it| it == name);
        // Walks only notice states in which no event at all has an effect.
        let leaves_deadlock =
            query.losses > Some(0) || seen.details.remarks.may_miss_deadlock || query.strategy.samples();

        match kind {
            Kind::Handlers => Some(held(Usage::Unknown)),
            Kind::Invariant if is_dropped => Some(Entry::left_out(Omission::Dropped(name.to_owned()))),
            Kind::Invariant => Some(held(self.usage(name))),
            Kind::Deadlock if !leaves_deadlock => {
                let complete = results.coverage.complete_depth.unwrap_or(0) as usize;
                let status = scope.of_expanded(results.stats.levels.iter().take(complete).sum());
                let omissions = [bounds.clone(), seen.fairness.clone()].concat();
                Some(Entry { status, usage: seen.ends, omissions })
            }
            Kind::Healing => Some(match seen.details.reach.as_ref()?.healed {
                Some(runs) => held(Usage::of(seen.has_foreign_healing, runs == 0)),
                None => Entry::left_out(Omission::Healing(name.to_owned())),
            }),
            _ => None,
        }
    }

    /// Returns the entry of the goal at which the search has ended, or of anything else, which it has then left unfinished.
    fn entry_at_goal(&self, is_that_goal: bool, name: &str) -> Entry {
        let usage = self.usage(name);
        if is_that_goal {
            let omissions = Vec::from_iter(self.seen.reservation.clone());
            return Entry { status: Status::Reached, usage, omissions };
        }

        let rest = match self.query.strategy.samples() {
            true => Omission::Sampled,
            false => Omission::States(self.results.stats.states),
        };
        let omissions = self.bounds.iter().cloned().chain([rest]).collect();
        Entry { status: Status::LeftOut, usage, omissions }
    }

    /// Returns whether the property with this name had anything to decide.
    fn usage(&self, name: &str) -> Usage {
        let Self { query, results, seen, .. } = self;
        let known = seen.vacuous.iter().filter(|(it, _)| it == name).map(|(_, usage)| *usage).max();
        let is_idle = results.coverage.vacuous_invariants.iter().any(|it| it == name);

        // A shorter search calls no invariant vacuous because nothing changed.
        let is_reduced_fully =
            results.coverage.exhausted && matches!(seen.details.reduction, Some(Reduction::On { .. }));
        let can_tell = is_idle || results.stats.states >= VACUITY_STATES || is_reduced_fully;
        // Walks check a sample of their states, each process a share, and a search for a goal stops at it.
        let has_seen_all =
            !query.strategy.samples() && query.peers.is_none() && query.settings.goals.is_empty();

        known.unwrap_or(match seen.unmet.iter().any(|(it, _)| it == name) {
            true if has_seen_all || is_idle => Usage::Idle,
            false if can_tell => Usage::of(false, is_idle),
            _ => Usage::Unknown,
        })
    }
}
