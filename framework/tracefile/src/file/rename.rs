//! Replaces the names of properties, rules and stages throughout a trace.

use super::{Start, Step, TraceFile};

impl TraceFile {
    /// Whether it has names of the course's properties that were replaced since, if it says so.
    pub fn has_old_names(&self) -> Option<bool> {
        self.optional.titles
    }

    /// Replaces its old names. `text` gets each name of a property or a rule, and each sentence that may quote one.
    pub fn rename(&mut self, text: fn(&str) -> String, stage: fn(&str) -> String) {
        let optional = &mut self.optional;
        optional.titles = Some(false);

        let mut texts = vec![&mut self.verdict.name, &mut self.verdict.reason];
        texts.extend(self.search.invariants.iter_mut().chain(&mut self.search.prunes));
        texts.extend(self.predicates.iter_mut().map(|predicate| &mut predicate.name));
        texts.extend(reasons(&mut self.start, &mut self.steps));
        if let Some(earlier) = &mut optional.earlier {
            texts.extend(reasons(&mut earlier.start, &mut earlier.steps));
        }
        for breach in optional.wrong.iter_mut().flatten().chain(optional.also.iter_mut().flatten()) {
            texts.extend([&mut breach.rule, &mut breach.reason]);
        }
        for old in texts {
            *old = text(old);
        }

        let own = optional.test.iter_mut().flat_map(|test| &mut test.stage);
        for old in optional.stages.iter_mut().flatten().map(|stage| &mut stage.name).chain(own) {
            *old = stage(old);
        }
    }
}

/// Returns the reasons for the truth of predicates along a path.
fn reasons<'a>(start: &'a mut Start, steps: &'a mut [Step]) -> impl Iterator<Item = &'a mut String> {
    let truths = start.truth.iter_mut().chain(steps.iter_mut().flat_map(|step| &mut step.truth));
    truths.map(|truth| &mut truth.reason)
}
