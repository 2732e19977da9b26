//! The optional top-level field `earlier`: the effects of the events of earlier stages, so that a viewer can step through them.
//!
//! They stay out of `steps`, because a replay treats them differently: other links were off, and messages may have been dropped since.

use serde::{Deserialize, Serialize};

use super::picture::StoredPictures;
use super::{Mark, Note, Pictures, Start, Step, TraceFile, within};

/// The largest size of the field in bytes.
const EARLIER_MAX: usize = 128 << 10;

/// The events of `history` as steps. Values and messages are those of the file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Earlier {
    /// The initial state of the system.
    pub start: Start,
    /// One step for each event of `history`.
    pub steps: Vec<Step>,
    /// The rows of the nodes along these steps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    picture: Option<StoredPictures>,
    /// The notes on these steps.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<Note>,
    /// The marked ones.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub marks: Vec<Mark>,
}

impl Earlier {
    /// Steps without notes and marks.
    pub fn new(start: Start, steps: Vec<Step>, pictures: Option<&Pictures>) -> Self {
        Self { start, steps, picture: pictures.map(StoredPictures::of), ..Self::default() }
    }

    /// The rows of the nodes, if the system had a picture.
    pub fn pictures(&self) -> Option<Pictures> {
        Some(self.picture.clone()?.read(self.start.nodes.len(), self.steps.len()))
    }
}

impl TraceFile {
    /// The effects of the history, if the file has them. A field that does not fit the file counts as missing.
    pub fn earlier(&self) -> Option<Earlier> {
        let earlier = self.optional.earlier.as_ref()?;
        let fits = earlier.steps.iter().map(|step| &step.event).eq(&self.history)
            && self.check_path(&earlier.start, &earlier.steps, &earlier.notes, &earlier.marks).is_ok();
        fits.then(|| earlier.clone())
    }

    /// Replaces the [effects of the history](Self::earlier). If they are too large, the truth of predicates is left out, and then all.
    pub fn set_earlier(&mut self, earlier: Option<&Earlier>) {
        self.optional.earlier = within(EARLIER_MAX, earlier).cloned();
        if let Some(mut earlier) = earlier.filter(|_| self.optional.earlier.is_none()).cloned() {
            earlier.start.truth.clear();
            earlier.steps.iter_mut().for_each(|step| step.truth.clear());
            self.optional.earlier = within(EARLIER_MAX, Some(earlier));
        }
    }
}
