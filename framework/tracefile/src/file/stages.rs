//! The optional top-level field `stages`: the names of the stages that lead to a trace, and where each begins.

use serde::{Deserialize, Serialize};

use super::{PredicateInfo, PredicateKind, TraceFile, Truth, within};

/// The largest size of the field in bytes.
const STAGES_MAX: usize = 8 << 10;

/// A stage of a staged search.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct Stage {
    /// The number of events before it, those of the history included.
    pub after: usize,
    /// Its name. If that is empty, it is the stage that saved the trace; see `test`.
    pub name: String,
}

impl Stage {
    /// The stage that begins after so many events.
    pub fn new(after: usize, name: &str) -> Self {
        Self { after, name: name.to_owned() }
    }
}

impl PredicateInfo {
    /// The part of a truth that may be shown in an earlier stage. The predicates are those of the last stage, so its goals do not apply
    /// there, and neither does an invariant that is false.
    pub fn in_earlier_stage(&self, truth: &Truth) -> Truth {
        let is_invariant = matches!(self.kind, PredicateKind::Invariant | PredicateKind::StepInvariant);
        Truth { holds: truth.holds.filter(|holds| *holds && is_invariant), ..Truth::default() }
    }
}

impl TraceFile {
    /// The named stages, in order. A file without the field only names the stage that saved it.
    pub fn stages(&self) -> Vec<Stage> {
        let stored = self.optional.stages.clone();
        let mut stages = stored.unwrap_or_else(|| vec![Stage::new(self.history.len(), "")]);
        let own = self.test().and_then(|test| test.stage).unwrap_or_default();
        stages.iter_mut().filter(|stage| stage.name.is_empty()).for_each(|stage| stage.name.clone_from(&own));
        stages.retain(|stage| !stage.name.is_empty() && stage.after <= self.history.len() + self.steps.len());
        stages.sort_by_key(|stage| stage.after);
        stages.dedup_by_key(|stage| stage.after);
        stages
    }

    /// Replaces the [stages](Self::stages). Of a list that is too large, the first ones are left out.
    pub fn set_stages(&mut self, stages: &[Stage]) {
        let fitting = (0..=stages.len()).find_map(|first| within(STAGES_MAX, Some(&stages[first..])));
        self.optional.stages = fitting.map(<[Stage]>::to_vec);
    }
}
