//! The search for violations. It checks the handlers, the invariants and the monitors; walks also check healing, and most searches deadlock.

use std::time::Instant;

use super::covered::Covered;
use super::established::Seen;
use super::keep_going;
use super::refusal::QueryError;
use super::report::Details;
use super::run::Run;
use super::witness::witnesses;
use engine::model::ignored::Ignored;
use engine::results::{Results, Verdict};
use engine::settings::Settings;
use engine::strategy::engine::overtime;
use engine::strategy::work::Pause;

/// A search that found nothing, or nothing further, as later ones need it.
pub(super) struct Safety {
    pub(super) verdict: Verdict,
    /// Whether the same search with lazy clients has to follow.
    pub(super) repeats_lazily: bool,
}

/// The findings and remarks of the searches for violations at one pace, besides the results of the last.
#[derive(Default)]
struct Gathered {
    /// With `keep_going`, the searches before the last one.
    earlier: Vec<Results>,
    /// `None` if no strategy has run.
    seen: Option<Seen>,
    notes: Vec<String>,
    /// The warning about an option that has no effect.
    idle_option: Option<String>,
}

impl Run<'_> {
    /// Searches at the clients' own pace, or with lazy ones. Returns `None` if the query ends here.
    pub(super) fn check_safety(
        &mut self,
        is_lazy: bool,
        pause: Pause<'_>,
    ) -> Result<Option<Safety>, QueryError> {
        self.announce("violations", is_lazy);
        let mut settings = self.settings.clone();
        let mut ignored = self.query.ignored.clone();
        for failure in &self.report.earlier {
            keep_going::ignore(&mut settings, &mut ignored, &failure.verdict);
        }

        let begun = Instant::now();
        let mut gathered = Gathered::default();
        let results = loop {
            let results = self.search_for_violations(&settings, &ignored, is_lazy, &mut gathered, pause)?;
            if !self.query.keep_going || !keep_going::ignore(&mut settings, &mut ignored, &results.verdict) {
                break results;
            }

            gathered.earlier.push(results);
            settings.max_time =
                self.settings.max_time.map(|time| time.saturating_sub(overtime::charged(begun)));
        };

        let safety = self.settle(&results, &mut gathered, is_lazy);
        if is_lazy {
            self.report_lazy(results, gathered);
        } else {
            self.report_first(results, gathered);
        }
        Ok(safety)
    }

    /// Searches once, unless the query makes no sense for its start.
    fn search_for_violations(
        &mut self,
        settings: &Settings,
        ignored: &Ignored,
        is_lazy: bool,
        gathered: &mut Gathered,
        pause: Pause<'_>,
    ) -> Result<Results, QueryError> {
        let mut search = match self.begin(settings, is_lazy) {
            Ok(search) => search,
            Err(results) => return Ok(*results),
        };
        if !is_lazy {
            gathered.idle_option = self.query.idle_option(&search.starts);
            if let Some(results) = self.query.objection(&search.starts, &search.config) {
                return Ok(self.end(search, results, &mut gathered.notes));
            }
        }

        let sought = if is_lazy { &[] } else { self.query.sought() };
        search.config.seek(sought, &search.starts);
        search.config.ignored.clone_from(ignored);
        let (results, mut details) = self.query.run_strategy(&search, is_lazy.then_some("lazy"), pause)?;

        details.witnesses = witnesses(sought, &details.remarks, &search.starts[0]);
        gathered.seen = Some(self.see(settings, &search, &results, details));
        Ok(self.end(search, results, &mut gathered.notes))
    }

    /// Marks the obligations that the searches have refuted or established.
    fn settle(&mut self, results: &Results, gathered: &mut Gathered, is_lazy: bool) -> Option<Safety> {
        for failure in gathered.earlier.iter().chain([results]).filter(|it| it.verdict.is_failure()) {
            self.fail(&failure.verdict, is_lazy);
        }
        let seen = gathered.seen.as_mut().filter(|_| !results.verdict.is_failure())?;
        let mut safety =
            Safety { verdict: results.verdict.clone(), repeats_lazily: self.repeats_lazily(seen) };

        // A search that ignores failures establishes nothing, but lazy clients may show further ones.
        if !gathered.earlier.is_empty() || !self.report.earlier.is_empty() || self.query.ignored.has_panics()
        {
            if !safety.repeats_lazily {
                return None;
            }
            self.report.ledger.open_properties(self.query, true);
            return Some(safety);
        }

        self.settle_safety(results, seen, is_lazy);
        if !results.verdict.is_without_finding() {
            return None;
        }

        if safety.repeats_lazily && seen.details.remarks.covers_lazy {
            safety.repeats_lazily = false;
            seen.hasty.clear();
            self.settle_safety(results, seen, true);
            let note = "lazy clients needed no search, since nothing can happen between their commands";
            gathered.notes.push(note.to_owned());
        }
        Some(safety)
    }

    /// Makes the search at the clients' own pace the main one of the report.
    fn report_first(&mut self, results: Results, gathered: Gathered) {
        let Gathered { earlier, seen, notes, idle_option } = gathered;
        let details = details_of(&results, seen, false);

        // Another turn may have a use for the option.
        let warnings = &mut self.report.ledger.warnings;
        if let Some(warning) = idle_option.clone().filter(|_| self.query.turn.is_none()) {
            warnings.add(warning);
        }
        if details.remarks.has_trusted_prunes {
            let warning = "the checkpoint is too old to show whether a prune was edited; if one was, start a new search";
            warnings.add(warning.to_owned());
        }
        if details.remarks.has_started_again {
            let warning = "the search has started again, since the release that wrote its checkpoint tried fewer crashes";
            warnings.add(warning.to_owned());
        }

        self.report.notes.extend(notes);
        self.report.missed.clone_from(&results.missed);
        self.report.details = Details { idle_option, ..details };
        self.report.results = results;
        self.report.earlier = earlier;
    }

    /// Adds the search with lazy clients to the report.
    fn report_lazy(&mut self, results: Results, gathered: Gathered) {
        let mut details = details_of(&results, gathered.seen, true);
        let all = &mut self.report.details;
        all.paces.append(&mut details.paces);
        all.remarks.work += details.remarks.work;

        let is_first_limit = matches!(results.verdict, Verdict::BudgetSpent(_))
            && self.report.results.verdict == Verdict::Exhausted;
        if is_first_limit {
            all.reduction = details.reduction;
            all.remarks.would_reduce = details.remarks.would_reduce;
            all.remarks.would_weaken = details.remarks.would_weaken;
            all.remarks.unreduced = details.remarks.unreduced;
            all.remarks.pile = details.remarks.pile;
            let note =
                "the limit was reached only with lazy clients, which have an event for every invocation";
            self.report.notes.push(note.to_owned());
        }

        self.report.earlier.extend(gathered.earlier);
        self.show_if_worse(results);
    }
}

/// Returns the details of the search at one pace.
fn details_of(results: &Results, seen: Option<Seen>, is_lazy: bool) -> Details {
    let mut details = seen.map(|seen| seen.details).unwrap_or_default();
    details.paces.push(Covered::of(results, details.reduction.as_ref(), &details.remarks, is_lazy));
    details
}
