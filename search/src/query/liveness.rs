//! Runs the liveness checks of a query, and settles their obligations.

use tracefile::numbers::counted;

use super::ledger::{Entry, Key, kind_of};
use super::obligation::{ObligationKind as Kind, Status};
use super::omission::{self, Omission};
use super::refusal::QueryError;
use super::run::Run;
use super::safety::Safety;
use super::vacuity::{self, Usage};
use super::warnings::Warnings;
use super::{Liveness, budgets};
use crate::analysis::liveness::trap::FinishAnswer;
use crate::analysis::liveness::{self, Answer, Answered, Answers, Questions};
use crate::results::Verdict;
use crate::storage::space::pile::Piled;

impl Run<'_> {
    /// Checks the liveness properties at the pace of a search for violations, and deadlock where that could not decide it.
    pub(super) fn check_liveness(&mut self, safety: &Safety) -> Result<(), QueryError> {
        let (query, is_lazy) = (self.query, safety.is_lazy);
        // That no state satisfies a goal says more than a run that misses it, unless the goal may lie beyond a capacity.
        let has_missed = query.capacity.is_none()
            && self.report.ledger.own().any(|(.., entry)| entry.status == Status::Missed);
        let stuck = query.settings.stuck.as_deref().filter(|_| safety.leaves_deadlock && !has_missed);
        let is_asked =
            |(_, property): &(usize, Liveness)| !has_missed || kind_of(property) == Kind::CanFinish;
        let (numbers, properties): (Vec<usize>, Vec<Liveness>) =
            query.liveness.iter().cloned().enumerate().filter(is_asked).unzip();
        if self.is_over() || stuck.is_none() && properties.is_empty() {
            return Ok(());
        }
        self.announce("deadlocks and liveness violations", is_lazy);

        // A deferred property that stays open passes, so giving up early could turn a failure into a pass.
        let may_pass_open = !query.deferred.is_empty() && !query.strict;
        let questions = Questions {
            stuck,
            properties: &properties,
            losses: query.losses,
            max_handler_calls: query.calls(),
            stops_early: query.is_unlimited() && !query.accept_bound && !may_pass_open,
            announce_drops: (!query.no_weaker_links).then(|| query.on_weaker_links.unwrap_or(|| {})),
        };
        let (mut answers, mut usages, mut ends) = (Answers::default(), Vec::new(), Usage::Unknown);
        let mut bounds = safety.bounds.clone();
        let mut warnings = Warnings::default();
        let found =
            self.search((&self.settings, is_lazy), &mut Vec::new(), &mut warnings, &mut |starts, config| {
                let results;
                (results, answers) = liveness::check(starts, &config, questions);
                if results.verdict.is_without_finding() {
                    usages = properties.iter().map(|it| vacuity::of_liveness(it, &starts[0])).collect();
                    ends = vacuity::of_ends(stuck, &starts[0]);
                    bounds.extend(omission::of_budgets(&answers.actions));
                    bounds.extend(omission::of_capacity(query, &starts[0]));
                    bounds.extend(omission::of_prunes(query, &results.coverage));
                    bounds.extend(omission::of_fairness(
                        query,
                        &starts[0],
                        &answers.actions,
                        &results.coverage,
                    ));
                }
                Ok(results)
            })?;
        self.report.ledger.warnings.merge(warnings);

        let Answers { deadlock, properties: answered, mut notes, actions, expanded, pile, .. } = answers;
        let deadlock = deadlock.map(|answer| {
            let answered =
                Answered { answer, is_untriggered: false, holds_at_start: false, skips_a_node: false };
            (Key::new(Kind::Deadlock, 0, is_lazy), None, answered, ends)
        });
        let of_properties = answered.into_iter().enumerate().map(|(place, answered)| {
            let key = Key::new(kind_of(&properties[place]), numbers[place], is_lazy);
            (key, Some(&properties[place]), answered, usages.get(place).copied().unwrap_or(Usage::Unknown))
        });
        let mut all = deadlock.into_iter().chain(of_properties);
        if !found.verdict.is_without_finding() {
            let is_counterexample = matches!(found.verdict, Verdict::Stuck { .. } | Verdict::Livelock { .. });
            match all.find(|(_, _, it, _)| is_counterexample && matches!(it.answer, Answer::Violated)) {
                Some((key, ..)) => self.report.ledger.settle(key, Status::Failed),
                None if found.verdict.is_failure() => self.fail(&found.verdict, is_lazy),
                None => {}
            }
            self.show_if_worse(found);
            return Ok(());
        }

        let scope = Status::of(&found, false).of_expanded(expanded);
        for (action, has_happened) in budgets::happened(&actions) {
            self.report.ledger.note_action(action, has_happened);
        }
        let states = counted(found.stats.states, "state");
        let mut is_limited = false;
        for (key, property, Answered { answer, is_untriggered, holds_at_start, skips_a_node }, usage) in all {
            let name = property.map(Liveness::name).unwrap_or_default();
            let mut omissions = bounds.clone();
            omissions.extend(skips_a_node.then(|| Omission::SkipsNode(name.clone())));
            let is_deferred = query.deferred.iter().any(|it| it.name() == name);
            let warnings = &mut self.report.ledger.warnings;
            let status = match &answer {
                // The limit is meant for the main search, which may need far fewer states.
                Answer::Limited | Answer::Pruned(_) if is_deferred && scope != Status::Exhausted => {
                    let reason = match &pile {
                        Some(Piled { text, is_endless, capacity }) => {
                            let growth =
                                if *is_endless { "queues grow without end" } else { "messages pile up" };
                            format!(
                                "the search for `{name}` stopped after {states}, since {growth}: {text} were in flight; to decide it for bounded queues, set `capacity` to {capacity}"
                            )
                        }
                        None => format!(
                            "the search for `{name}` reached its limit after {states}; raise the limit, or check liveness on a smaller model"
                        ),
                    };
                    warnings.explain(Omission::Unchecked(name.clone()), reason);
                    omissions.push(Omission::Unchecked(name.clone()));
                    Status::LeftOut
                }
                Answer::Holds | Answer::Finish(FinishAnswer::Always { .. }) => Status::Exhausted,
                Answer::Violated => Status::Open,
                Answer::Finish(FinishAnswer::Trap(_)) => Status::Trapped,
                Answer::Finish(FinishAnswer::NotDecided { reason, .. }) if scope == Status::Exhausted => {
                    Status::Undecided { reason: format!("whether `{name}` can always be reached: {reason}") }
                }
                // The model, not the query, asks for it, so a bound may rule it out as other options do.
                Answer::Pruned(prune) if query.required.contains(&name) => {
                    let reason = format!("the prune `{prune}` cuts a run short, which leaves `{name}` open");
                    warnings.explain(Omission::Unchecked(name.clone()), reason);
                    omissions.push(Omission::Unchecked(name.clone()));
                    is_limited |= scope != Status::Exhausted;
                    if scope == Status::Exhausted { Status::LeftOut } else { scope.clone() }
                }
                Answer::Pruned(prune) => Status::Undecided {
                    reason: format!(
                        "the prune `{prune}` cuts a run short, which leaves `{name}` open; there is no counterexample within the bound"
                    ),
                },
                Answer::Full(event) => {
                    let subject =
                        property.map_or("freedom from deadlock".to_owned(), |_| format!("`{name}`"));
                    Status::Undecided {
                        reason: format!(
                            "{subject} depends on the capacity: {event}; raise `capacity`, or check on duplicating links if no number is enough"
                        ),
                    }
                }
                Answer::Prevented(event) => prevented(property.map(|_| name.as_str()), event),
                Answer::Limited | Answer::Finish(FinishAnswer::NotDecided { .. }) => {
                    is_limited = true;
                    scope.clone()
                }
            };
            if holds_at_start {
                let reason = format!(
                    "the goal `{name}` holds at the start, so `livelock` checks nothing; to require it in the end, check \"eventually always\""
                );
                warnings.explain(Omission::Vacuous(name.clone()), reason);
            }
            if let Answer::Finish(answer) = answer {
                self.report.note_finish(key.number, name, answer);
            }
            let usage = usage.max(Usage::of(false, is_untriggered || holds_at_start));
            self.report.ledger.settle(key, Entry { status, usage, omissions });
        }
        let clients = if is_lazy { "with lazy clients, " } else { "" };
        if is_limited {
            notes.push(format!("{clients}the liveness check is inconclusive after {states}"));
            self.show_if_worse(found);
            let remarks = &mut self.report.details.remarks;
            remarks.pile = remarks.pile.take().or(pile);
        } else if let Some(lost) = query.losses.filter(|_| scope == Status::Exhausted && !is_lazy) {
            notes.push(format!("with up to {} lost, there are {states}", counted(lost.into(), "message")));
        }
        self.report.notes.append(&mut notes);
        Ok(())
    }
}

/// Explains a deadlock, or a run against the property with this name, that rests on an event which an assumption prevents.
fn prevented(property: Option<&str>, event: &str) -> Status {
    let finding =
        property.map_or("no event can change a state".to_owned(), |name| format!("a run violates `{name}`"));
    let reason = format!(
        "{finding} because {event}. That is a bug if the environment guarantees the assumption; if it only bounds the search, make it a prune"
    );
    Status::Undecided { reason }
}
