//! The search for violations. It checks the handlers, the invariants and the monitors; walks also check healing, and most searches deadlock.

use std::any::TypeId;

use framework::Address;
use framework::sorted::SortedSet;
use framework::testing::{Links, Pace};

use super::covered::Covered;
use super::ledger::{Entry, Key};
use super::obligation::{ObligationKind as Kind, Status};
use super::omission::{self, Omission};
use super::refusal::QueryError;
use super::report::{Details, Dropped};
use super::run::Run;
use super::vacuity::{self, Usage};
use super::warnings::Warnings;
use super::witness::witnesses;
use super::{budgets, goals, keep_going};
use crate::config::Config;
use crate::model::ignored::Ignored;
use crate::model::state::State;
use crate::results::{Results, Verdict};
use crate::settings::Settings;
use crate::strategy::engine::VACUITY_STATES;
use crate::strategy::exhaustive::Reduction;
use crate::strategy::work::Pause;

/// A search that found nothing, or nothing further, as later ones need it.
pub(super) struct Safety {
    pub(super) verdict: Verdict,
    /// Whether the same search with lazy clients has to follow.
    pub(super) repeats_lazily: bool,
}

/// The facts that need a search's start, which only lives as long as the search.
struct Seen {
    details: Details,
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
    hasty: Vec<Pace>,
    /// Only the initial state can be built again at another pace.
    is_initial: bool,
}

impl Run<'_> {
    /// Searches at the clients' own pace, or with lazy ones. Returns `None` if the query ends here.
    pub(super) fn check_safety(
        &mut self,
        is_lazy: bool,
        pause: Pause<'_>,
    ) -> Result<Option<Safety>, QueryError> {
        self.announce("violations", is_lazy);
        let mut notes = Vec::new();
        let mut warnings = Warnings::default();
        let (mut seen, mut idle_option) = (None, None);
        let mut once = |settings: &Settings, ignored: &Ignored| {
            self.search((settings, is_lazy), &mut notes, &mut warnings, &mut |starts, mut config| {
                if !is_lazy {
                    idle_option = self.query.idle_option(starts);
                    if let Some(results) = self.query.objection(starts, &config) {
                        return Ok(results);
                    }
                }
                config.ignored = ignored.clone();
                let sought = if is_lazy { &[] } else { self.query.sought() };
                config.seek(sought, starts);
                let (results, mut details) =
                    self.query.search(starts, &config, is_lazy.then_some("lazy"), pause)?;
                details.witnesses = witnesses(sought, &details.remarks, &starts[0]);
                seen = Some(self.see((settings, &config), starts, &results, details));
                Ok(results)
            })
        };
        let (earlier, results) = if self.query.keep_going {
            let (mut settings, mut ignored) = (self.settings.clone(), self.query.ignored().clone());
            for failure in &self.report.earlier {
                keep_going::ignore(&mut settings, &mut ignored, &failure.verdict);
            }
            let findings = keep_going::repeat(&settings, ignored, once)?;
            (findings.failures, findings.rest)
        } else {
            (Vec::new(), once(&self.settings, self.query.ignored())?)
        };

        // Another turn may have a use for the option.
        if let Some(warning) = idle_option.clone().filter(|_| self.query.turn.is_none()) {
            warnings.add(warning);
        }
        self.report.ledger.warnings.merge(warnings);

        let failures = Vec::from_iter(earlier.iter().chain([&results]).filter(|it| it.verdict.is_failure()));
        failures.iter().for_each(|failure| self.fail(&failure.verdict, is_lazy));
        let skips_steps = self.query.ignored_in_turn().is_some_and(Ignored::has_panics);
        let has_failed = !failures.is_empty() || !self.report.earlier.is_empty() || skips_steps;
        let mut safety = match seen.as_ref().filter(|_| !results.verdict.is_failure()) {
            // A search that ignores failures establishes nothing, but lazy clients may show further ones.
            Some(seen) if has_failed => self.repeats_lazily(seen).then(|| {
                self.report.ledger.open_properties(self.query, true);
                Safety { verdict: results.verdict.clone(), repeats_lazily: true }
            }),
            seen => seen.and_then(|seen| self.settle_safety(&results, seen, is_lazy)),
        };
        if let (Some(safety), Some(seen)) = (&mut safety, &mut seen)
            && safety.repeats_lazily
            && seen.details.remarks.covers_lazy
            && !has_failed
        {
            safety.repeats_lazily = false;
            seen.hasty.clear();
            self.settle_safety(&results, seen, true);
            notes.push(
                "lazy clients needed no search, since nothing can happen between their commands".to_owned(),
            );
        }

        let mut details = seen.map(|seen| seen.details).unwrap_or_default();
        details.paces.push(Covered::of(&results, details.reduction.as_ref(), &details.remarks, is_lazy));
        if is_lazy {
            let is_limited = matches!(results.verdict, Verdict::BudgetSpent(_))
                && self.report.results.verdict == Verdict::Exhausted;
            let note =
                "the limit was reached only with lazy clients, which have an event for every invocation";
            self.report.notes.extend(is_limited.then(|| note.to_owned()));
            let all = &mut self.report.details;
            all.paces.append(&mut details.paces);
            all.remarks.work += details.remarks.work;
            if is_limited {
                (all.reduction, all.remarks.would_reduce) = (details.reduction, details.remarks.would_reduce);
                all.remarks.would_weaken = details.remarks.would_weaken;
                all.remarks.unreduced = details.remarks.unreduced;
                all.remarks.pile = details.remarks.pile;
            }
            self.report.earlier.extend(earlier);
            self.show_if_worse(results);
        } else {
            let report = &mut *self.report;
            if details.remarks.has_trusted_prunes {
                let warning = "the checkpoint is too old to show whether a prune was edited; if one was, start a new search";
                report.ledger.warnings.add(warning.to_owned());
            }
            if details.remarks.has_started_again {
                let warning = "the search has started again, since the release that wrote its checkpoint tried fewer crashes";
                report.ledger.warnings.add(warning.to_owned());
            }
            report.notes.extend(notes);
            (report.missed, report.details) = (results.missed.clone(), Details { idle_option, ..details });
            (report.results, report.earlier) = (results, earlier);
        }
        Ok(safety)
    }

    fn see(
        &self,
        (settings, config): (&Settings, &Config),
        starts: &[State],
        results: &Results,
        details: Details,
    ) -> Seen {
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

    fn repeats_lazily(&self, seen: &Seen) -> bool {
        seen.hasty.contains(&Pace::AdaptiveThenLazy)
            && seen.is_initial
            && self.query.settings.goals.is_empty()
    }

    /// Settles what a search without a failure has checked.
    fn settle_safety(&mut self, results: &Results, seen: &Seen, is_lazy: bool) -> Option<Safety> {
        let repeats_lazily = self.repeats_lazily(seen);
        let (query, ledger, remarks) = (self.query, &mut self.report.ledger, &seen.details.remarks);
        if !seen.hasty.is_empty() && !is_lazy {
            ledger.open_properties(query, true);
            let lazy = Vec::from_iter(ledger.own().map(|(key, ..)| key).filter(|key| key.is_lazy));
            for key in lazy.into_iter().filter(|_| !repeats_lazily) {
                ledger.settle(key, Entry::left_out(Omission::IdleClients));
            }
        }
        let mut bounds = [seen.bounds.clone(), omission::of_prunes(query, &results.coverage)].concat();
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
        let scope = Status::of(results, query.strategy.samples());
        // Walks only notice states in which no event at all has an effect.
        let leaves_deadlock = query.losses > Some(0) || remarks.may_miss_deadlock || query.strategy.samples();
        let is_reduced_fully =
            results.coverage.exhausted && matches!(seen.details.reduction, Some(Reduction::On { .. }));
        let usage = |name: &str| {
            let known = seen.vacuous.iter().filter(|(it, _)| it == name).map(|(_, usage)| *usage).max();
            let is_idle = results.coverage.vacuous_invariants.iter().any(|it| it == name);
            // A shorter search calls no invariant vacuous because nothing changed.
            let can_tell = is_idle || results.stats.states >= VACUITY_STATES || is_reduced_fully;
            // Walks check a sample of their states, each process a share, and a search for a goal stops at it.
            let has_seen_all =
                !query.strategy.samples() && query.peers.is_none() && query.settings.goals.is_empty();
            known.unwrap_or(match seen.unmet.iter().any(|(it, _)| it == name) {
                true if has_seen_all || is_idle => Usage::Idle,
                false if can_tell => Usage::of(false, is_idle),
                _ => Usage::Unknown,
            })
        };
        let is_dropped =
            |name: &str| seen.details.dropped.iter().flat_map(|it| &it.names).any(|it| it == name);
        let held = |usage| Entry { status: scope.clone(), usage, omissions: bounds.clone() };
        let entry = |(key, name, _): (Key, &str, &Entry)| match (key.kind, &results.verdict) {
            _ if key.is_lazy != is_lazy => None,
            (Kind::Goal, Verdict::GoalFound { goal }) if name == goal => {
                let omissions = Vec::from_iter(seen.reservation.clone());
                Some((key, Entry { status: Status::Reached, usage: usage(name), omissions }))
            }
            (_, Verdict::GoalFound { .. }) => {
                let rest = match query.strategy.samples() {
                    true => Omission::Sampled,
                    false => Omission::States(results.stats.states),
                };
                let omissions = bounds.iter().cloned().chain([rest]).collect();
                Some((key, Entry { status: Status::LeftOut, usage: usage(name), omissions }))
            }
            (Kind::Handlers, _) => Some((key, held(Usage::Unknown))),
            (Kind::Invariant, _) if is_dropped(name) => {
                Some((key, Entry::left_out(Omission::Dropped(name.to_owned()))))
            }
            (Kind::Invariant, _) => Some((key, held(usage(name)))),
            (Kind::Deadlock, _) if !leaves_deadlock => {
                let complete = results.coverage.complete_depth.unwrap_or(0) as usize;
                let status = scope.of_expanded(results.stats.levels.iter().take(complete).sum());
                let omissions = [bounds.clone(), seen.fairness.clone()].concat();
                Some((key, Entry { status, usage: seen.ends, omissions }))
            }
            (Kind::Healing, _) => Some(match seen.details.reach.as_ref()?.healed {
                Some(runs) => (key, held(Usage::of(seen.has_foreign_healing, runs == 0))),
                None => (key, Entry::left_out(Omission::Healing(name.to_owned()))),
            }),
            _ => None,
        };
        for (key, entry) in Vec::from_iter(ledger.own().filter_map(entry)) {
            ledger.settle(key, entry);
        }
        let verdict = results.verdict.clone();
        verdict.is_without_finding().then_some(Safety { verdict, repeats_lazily })
    }
}
