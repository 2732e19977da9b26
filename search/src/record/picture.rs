//! Records the rows of the system's picture along a trace.

use framework::testing::guard;
use host::supervisor::Activity;
use tracefile::file::{Column, Pictures, Row};

use super::Recorder;
use engine::model::state::State;

/// The description of a picture for a supervisor.
const PICTURE: &str = "the state table";

impl Recorder<'_> {
    /// The rows of all nodes in a state, and none for steps yet; `None` if the system has no picture.
    pub(super) fn pictures_at(&self, state: &State) -> Option<Pictures> {
        let mut pictures = Pictures::default();
        let picture = state.picture()?;
        picture.legend().clone_into(&mut pictures.legend);
        picture.voters().clone_into(&mut pictures.voters);
        pictures.start = (0..state.addresses().len()).map(|i| self.row(state, i)).collect();
        Some(pictures)
    }

    /// The row of node `i`. It is empty if drawing it fails, since that may call a method which a student has not written yet.
    pub(super) fn row(&self, state: &State, i: usize) -> Row {
        let supervision = self.asked.supervision;
        let is_safe = |_: &_| supervision.fate_of(Activity::Predicate, PICTURE).is_none();
        let Some(picture) = state.picture().filter(is_safe) else { return Row::default() };
        let _noted = supervision.note_text(Activity::Predicate, PICTURE);
        let row = guard::catch(|| picture.row(state.local(i).node.as_ref()));
        row.ok().flatten().map(|row| Column::all_of(&row)).unwrap_or_default()
    }
}
