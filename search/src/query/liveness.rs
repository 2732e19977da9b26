//! The search for liveness, which follows the other searches of a query, whatever their strategy. It also decides the deadlocks that they
//! have left open.

use tracefile::numbers::counted;

use super::ledger::{Entry, Key, kind_of};
use super::obligation::{ObligationKind as Kind, Status};
use super::omission::{self, Omission};
use super::report::{Details, Finish, Report};
use super::run::Run;
use super::start::Start;
use super::vacuity::{self, Usage};
use super::{Liveness, Query, Strategy, budgets};
use engine::analysis::liveness::trap::FinishAnswer;
use engine::analysis::liveness::{self, Answer, Answered, Answers, Questions};
use engine::results::{Results, Verdict};
use engine::storage::space::pile::Piled;
use engine::strategy::engine::TABLES_MIN;

impl Query {
    /// Checks liveness after the searches of `report`, at each pace of the clients that they have checked.
    pub(super) fn check_liveness(&self, start: &dyn Start, report: &mut Report) {
        // Liveness ignores invariants, but it would meet any other failure again.
        let can_continue = |report: &Report| {
            report.results.verdict.is_without_finding()
                && report.earlier.iter().all(|failure| matches!(failure.verdict, Verdict::Violated { .. }))
        };
        // After the turns of `auto`, one graph of its own system answers all questions.
        let is_postponed = self.turn.as_ref().is_some_and(|turn| turn.is_own || self.strategy.samples());
        if is_postponed || !can_continue(report) {
            return;
        }

        let lazy_handlers = report.ledger.status(Key::new(Kind::Handlers, 0, true)).cloned();
        if let Some(status) = &lazy_handlers {
            report.ledger.open_liveness(self, true, *status == Status::LeftOut);
        }
        let has_lazy = lazy_handlers
            .is_some_and(|status| status != Status::LeftOut && (status != Status::Open || self.keep_going));

        // The graph stays in memory, so neither a checkpoint nor a number of walks limits it.
        let query = &Self { disk: None, probes: None, ..self.clone() };
        let mut settings = self.settings.clone();
        if query.is_unlimited() {
            settings.max_states = Some(self.default_limit());
        }
        if self.disk.is_some() {
            settings.max_memory = settings.max_memory.map(|bytes| bytes.max(TABLES_MIN));
        }

        let mut run = Run { query: self, start, settings, report };
        run.check_liveness(false, query.is_unlimited());
        if has_lazy && can_continue(run.report) {
            run.check_liveness(true, query.is_unlimited());
        }
    }

    /// Returns whether the search for violations is a plain one, which visits the same states as that for liveness.
    fn is_plain(&self) -> bool {
        let is_reduced = self.reduce || self.settings.symmetry;
        let is_spread = self.disk.is_some() || self.peers.is_some();
        self.strategy == Strategy::Bfs && !is_reduced && !is_spread && !self.keep_going
    }
}

/// The outcome of a search for liveness.
struct Searched {
    results: Results,
    answers: Answers,
    /// The usage of each property that was asked for, and of the end states.
    usages: Vec<Usage>,
    ends: Usage,
    bounds: Vec<Omission>,
}

impl Searched {
    fn of(results: Results, answers: Answers) -> Self {
        Self { results, answers, usages: Vec::new(), ends: Usage::Unknown, bounds: Vec::new() }
    }
}

/// A question with its answer. That for deadlock has no property.
struct Finding<'a> {
    key: Key,
    property: Option<&'a Liveness>,
    answered: Answered,
    usage: Usage,
}

impl Run<'_> {
    /// Checks the liveness properties at one pace, and deadlock if that is open.
    fn check_liveness(&mut self, is_lazy: bool, has_default_limit: bool) {
        let query = self.query;
        let ledger = &self.report.ledger;

        // That no state satisfies a goal says more than a run that misses it, unless the goal may lie beyond a capacity.
        let has_missed =
            query.capacity.is_none() && ledger.own().any(|(.., entry)| entry.status == Status::Missed);
        let deadlock = Key::new(Kind::Deadlock, 0, is_lazy);
        let is_deadlock_open = ledger.status(deadlock) == Some(&Status::Open) && !has_missed;
        let stuck = query.settings.stuck.as_deref().filter(|_| is_deadlock_open);
        let is_asked = |(_, property): &(usize, Liveness)| {
            query.settings.goals.is_empty() && (!has_missed || kind_of(property) == Kind::CanFinish)
        };
        let (numbers, properties): (Vec<usize>, Vec<Liveness>) =
            query.liveness.iter().cloned().enumerate().filter(is_asked).unzip();
        if stuck.is_none() && properties.is_empty() {
            return;
        }

        let questions = Questions {
            stuck,
            end: query.end.as_ref().filter(|_| query.is_rigorous),
            properties: &properties,
            losses: query.losses.unwrap_or(0),
            max_handler_calls: query.calls(),
            seed: query.seed,
            stops_early: has_default_limit && !query.accept_bound,
            announce_drops: (!query.no_weaker_links).then(|| query.on_weaker_links.unwrap_or(|| {})),
        };
        let mut searched = self.search_liveness(questions, is_lazy);

        let mut findings = Vec::new();
        if let Some(answer) = searched.answers.deadlock.take() {
            findings.push(Finding {
                key: deadlock,
                property: None,
                answered: answer.into(),
                usage: searched.ends,
            });
        }
        for (place, answered) in searched.answers.properties.drain(..).enumerate() {
            findings.push(Finding {
                key: Key::new(kind_of(&properties[place]), numbers[place], is_lazy),
                property: Some(&properties[place]),
                answered,
                usage: searched.usages.get(place).copied().unwrap_or(Usage::Unknown),
            });
        }

        if searched.results.verdict.is_without_finding() {
            self.settle_liveness(findings, searched, is_lazy);
        } else {
            self.fail_liveness(&findings, searched.results, is_lazy);
        }
    }

    fn search_liveness(&mut self, questions: Questions<'_>, is_lazy: bool) -> Searched {
        self.announce_with("deadlocks and liveness violations", "breadth first", is_lazy);
        let search = match self.begin(&self.settings, is_lazy) {
            Ok(search) => search,
            Err(results) => return Searched::of(*results, Answers::default()),
        };
        let (results, answers) = liveness::check(&search.starts, &search.config, questions);

        let mut searched = Searched::of(results, answers);
        if searched.results.verdict.is_without_finding() {
            let Searched { results, answers, usages, ends, bounds } = &mut searched;
            let start = &search.starts[0];
            *usages = questions.properties.iter().map(|it| vacuity::of_liveness(it, start)).collect();
            *ends = vacuity::of_ends(questions.stuck, start);
            bounds.extend(omission::of_budgets(&answers.actions));
            bounds.extend(omission::of_capacity(self.query, answers.is_cut_by_capacity));
            bounds.extend(omission::of_prunes(self.query, &results.coverage));
            bounds.extend(omission::of_fairness(self.query, &answers.actions, &results.coverage));
        }

        searched.results = self.end(search, searched.results, &mut Vec::new());
        searched
    }

    /// Reports a search that has found a failure, or was canceled.
    fn fail_liveness(&mut self, findings: &[Finding<'_>], results: Results, is_lazy: bool) {
        let is_counterexample = matches!(results.verdict, Verdict::Stuck { .. } | Verdict::Livelock { .. });
        match findings.iter().find(|it| is_counterexample && matches!(it.answered.answer, Answer::Violated)) {
            Some(violated) => self.report.ledger.settle(violated.key, Status::Failed),
            None if results.verdict.is_failure() => self.fail(&results.verdict, is_lazy),
            None => {}
        }

        if self.query.keep_going && results.verdict.is_failure() {
            self.report.earlier.push(results);
            return;
        }
        // The details of a reduction or of walks say nothing about this search.
        if !self.query.is_plain() && self.query.turn.is_none() && results.verdict.is_failure() {
            self.report.details = Details::default();
        }
        self.show_if_worse(results);
    }

    /// Settles the obligations of a search that has found no failure.
    fn settle_liveness(&mut self, findings: Vec<Finding<'_>>, searched: Searched, is_lazy: bool) {
        let scope = Status::of(&searched.results, false).of_expanded(searched.answers.expanded);
        for (action, has_happened) in budgets::happened(&searched.answers.actions) {
            self.report.ledger.note_action(action, has_happened);
        }

        let mut is_limited = false;
        for finding in findings {
            is_limited |= self.settle_finding(finding, &searched, &scope);
        }

        let Searched { results, answers: Answers { mut notes, pile, has_stopped_early, .. }, .. } = searched;
        let states = counted(results.stats.states, "state");
        if is_limited {
            let clients = if is_lazy { "with lazy clients, " } else { "" };
            notes.push(format!("{clients}the liveness check is inconclusive after {states}"));
            self.show_if_worse(results);
            self.report.details.has_stopped_early |= has_stopped_early;
            let remarks = &mut self.report.details.remarks;
            remarks.pile = remarks.pile.take().or(pile);
        } else if let Some(lost) = self.query.losses.filter(|_| scope == Status::Exhausted && !is_lazy) {
            notes.push(format!("with up to {} lost, there are {states}", counted(lost.into(), "message")));
        }
        self.report.notes.append(&mut notes);
    }

    /// Settles one obligation. Returns whether a limit prevents the query from establishing it.
    fn settle_finding(&mut self, finding: Finding<'_>, searched: &Searched, scope: &Status) -> bool {
        let Finding { key, property, answered, usage } = finding;
        let Answered { answer, is_untriggered, holds_at_start, skips_a_node, in_trap } = answered;
        let query = self.query;
        let name = property.map(Liveness::name).unwrap_or_default();
        let is_cut = *scope != Status::Exhausted;

        let mut is_limited = false;
        let mut unchecked = None;
        let status = match &answer {
            // The model, not the query, asks for it, so an accepted bound may rule it out.
            Answer::Pruned(prune) if query.accept_bound && query.required.contains(&key.number) => {
                unchecked = Some(format!("the prune `{prune}` cuts a run short, which leaves `{name}` open"));
                is_limited = is_cut;
                if is_cut { scope.clone() } else { Status::LeftOut }
            }
            Answer::Finish(FinishAnswer::NotDecided { reason, .. }) if !is_cut => {
                Status::Undecided { reason: format!("whether `{name}` can always be reached: {reason}") }
            }
            Answer::Limited | Answer::Finish(FinishAnswer::NotDecided { .. }) => {
                is_limited = true;
                if query.accept_bound && property.is_some() {
                    unchecked = Some(stopped(&name, searched));
                }
                scope.clone()
            }
            Answer::Holds | Answer::Finish(FinishAnswer::Always { .. }) => Status::Exhausted,
            Answer::Violated => Status::Open,
            Answer::Finish(FinishAnswer::Trap(_)) => Status::Trapped,
            Answer::Pruned(prune) => Status::Undecided {
                reason: format!(
                    "the prune `{prune}` cuts a run short, which leaves `{name}` open; there is no counterexample within the bound"
                ),
            },
            Answer::Full(event) => full(property.map(|_| name.as_str()), event),
            Answer::Prevented(event) => prevented(property.map(|_| name.as_str()), event),
        };

        let warnings = &mut self.report.ledger.warnings;
        let mut omissions = searched.bounds.clone();
        omissions.extend(skips_a_node.then(|| Omission::SkipsNode(name.clone())));
        if let Some(reason) = unchecked {
            warnings.explain(Omission::Unchecked(name.clone()), reason);
            omissions.push(Omission::Unchecked(name.clone()));
        }
        if holds_at_start {
            let reason = format!(
                "the goal `{name}` holds at the start, so `livelock` checks nothing; to require it in the end, check \"eventually always\""
            );
            warnings.explain(Omission::Vacuous(name.clone()), reason);
        }

        if let Answer::Finish(answer) = answer {
            self.report.note_finish(key.number, Finish { goal: name, answer, in_trap });
        }
        let usage = usage.max(Usage::of(false, is_untriggered || holds_at_start));
        self.report.ledger.settle(key, Entry { status, usage, omissions });
        is_limited
    }
}

/// Explains why the search for the property with this name has ended at a limit.
fn stopped(name: &str, searched: &Searched) -> String {
    let states = counted(searched.results.stats.states, "state");
    let Some(Piled { text, is_endless, capacity }) = &searched.answers.pile else {
        return format!(
            "the search for `{name}` reached its limit after {states}; raise the limit, or check liveness on a smaller model"
        );
    };

    let growth = if *is_endless { "queues grow without end" } else { "messages pile up" };
    format!(
        "the search for `{name}` stopped after {states}, since {growth}: {text} were in flight; to decide it for bounded queues, set `capacity` to {capacity}"
    )
}

/// Explains that deadlock, or the property with this name, rests on an event that waits for a full link.
fn full(property: Option<&str>, event: &str) -> Status {
    let subject = property.map_or("freedom from deadlock".to_owned(), |name| format!("`{name}`"));
    let reason = format!(
        "{subject} depends on the capacity: {event}; raise `capacity`, or check on duplicating links if no number is enough"
    );
    Status::Undecided { reason }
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
