//! Searching a trace: steps that fit, one after the other or alone.

use std::collections::BTreeSet;

use super::{Done, Session};
use crate::find::Query;

/// The queries of a person, each with the steps that fit.
#[derive(Debug, Default)]
pub(super) struct Search {
    query: Option<(Query, BTreeSet<usize>)>,
    filter: Option<(Query, Vec<usize>)>,
    /// Whether the steps of an embedded protocol are listed, too.
    is_unfolded: bool,
}

impl Search {
    /// Asks again, as the trace is another one. A filter would hide what is new.
    pub(super) fn refresh(&mut self, model: &trace::model::Model) {
        if let Some((query, steps)) = &mut self.query {
            *steps = query.steps(model).into_iter().collect();
        }
        self.filter = None;
    }
}

impl Session {
    /// The steps that the trace panel lists, in order.
    pub(crate) fn listed(&self) -> Vec<usize> {
        match &self.search.filter {
            Some((_, steps)) => steps.clone(),
            None => {
                let is_listed =
                    |step: &usize| *step == self.step() || self.folded().binary_search(step).is_err();
                (0..=self.model.len()).filter(is_listed).collect()
            }
        }
    }

    /// The steps of an embedded protocol that are listed only while they are selected.
    pub(crate) fn folded(&self) -> &[usize] {
        if self.search.is_unfolded || self.search.filter.is_some() { &[] } else { self.model.folded_steps() }
    }

    /// Ends a filter. Without one, it unfolds the steps of an embedded protocol, or folds them again.
    pub(super) fn unfilter(&mut self) -> Done {
        if self.search.filter.take().is_some() {
            return Done::default();
        }

        self.search.is_unfolded = !self.search.is_unfolded;
        let state = if self.search.is_unfolded { "shown" } else { "folded" };
        Done::message(format!("the steps of the embedded protocol are {state}"))
    }

    /// The query by which the trace is filtered.
    pub(crate) fn filter(&self) -> Option<&Query> {
        self.search.filter.as_ref().map(|(query, _)| query)
    }

    /// The query of the search, and the steps that fit.
    pub(crate) fn query(&self) -> Option<(&Query, &BTreeSet<usize>)> {
        self.search.query.as_ref().map(|(query, steps)| (query, steps))
    }

    /// Finds the steps that fit, and moves to the next; an empty text ends the search.
    pub(super) fn find(&mut self, text: &str) -> Result<Done, String> {
        let query = Query::parse(text)?;
        if query.is_empty() {
            self.search.query = None;
            return Ok(Done::default());
        }
        let steps: BTreeSet<usize> = query.steps(&self.model).into_iter().collect();
        if steps.is_empty() {
            return Err(format!("no step fits `{}`", query.text()));
        }
        // The present step is a result too.
        let here = steps.contains(&self.step());
        self.search.query = Some((query, steps));
        if here { Ok(self.found()) } else { self.find_next(true) }
    }

    pub(super) fn find_next(&mut self, forward: bool) -> Result<Done, String> {
        let (_, steps) = self.query().ok_or("nothing was looked for")?;
        let (mut after, mut before) = (steps.range(self.step() + 1..), steps.range(..self.step()));
        let next = if forward { after.next().or(steps.first()) } else { before.next_back().or(steps.last()) };
        self.jump_to(next.copied().unwrap_or(self.step()));
        Ok(self.found())
    }

    fn found(&self) -> Done {
        let Some((query, steps)) = self.query() else { return Done::default() };
        let place = steps.range(..=self.step()).count();
        Done::message(format!("{place} of {} that fit `{}`", steps.len(), query.text()))
    }

    /// Lists only the steps that fit; an empty text lists all again.
    pub(super) fn filter_by(&mut self, text: &str) -> Result<Done, String> {
        let query = Query::parse(text)?;
        if query.is_empty() {
            self.search.filter = None;
            return Ok(Done::default());
        }
        let steps = query.steps(&self.model);
        if steps.is_empty() {
            return Err(format!("no step fits `{}`; all are still shown", query.text()));
        }
        let message = format!("{} of {} steps fit", steps.len(), self.model.len() + 1);
        self.search.filter = Some((query, steps));
        Ok(Done::message(message))
    }
}
