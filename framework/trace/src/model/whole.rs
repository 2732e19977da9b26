//! The model of a staged trace in which the events of earlier stages are steps, too.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use super::Model;
use crate::file::{Earlier, Mark, Note, TraceFile};

impl Model {
    /// The model of a file from the initial state on, if the file has the [effects of its history](TraceFile::earlier); otherwise as
    /// [`new`](Self::new). Its file is only for viewing; [`saved`](Self::saved) returns the one that can be replayed.
    pub fn whole(mut file: TraceFile) -> Self {
        let Some(earlier) = file.earlier().filter(|earlier| !earlier.steps.is_empty()) else {
            return Self::new(file);
        };
        let staged = Self::new(file.clone());
        let pictures = earlier.pictures().zip(file.pictures()).map(|(mut all, own)| {
            all.steps.extend(own.steps);
            all
        });
        let Earlier { start, mut steps, notes, marks, .. } = earlier;
        let (stage, count) = (std::mem::replace(&mut file.start, start), steps.len());
        // A test may drop messages between two stages.
        let sent = file.start.network.iter().chain(steps.iter().flat_map(|step| &step.sent));
        let dropped = &sent.copied().collect::<BTreeSet<_>>() - &stage.network.into_iter().collect();
        steps[count - 1].lost = dropped.into_iter().chain(stage.lost).collect();
        steps[count - 1].truth = stage.truth;
        file.notes.iter_mut().for_each(|note| note.step += count);
        file.marks.iter_mut().for_each(|mark| mark.step += count);
        file.notes.splice(..0, notes);
        file.marks.splice(..0, marks);
        file.steps.splice(..0, steps);
        file.history.clear();
        // The length of a run includes its history already.
        file.search.found_len =
            file.search.found_len.saturating_add(if file.is_of_run() { 0 } else { count });
        Self { staged: Some(Box::new(staged)), pictures: OnceLock::from(pictures), ..Self::new(file) }
    }

    /// The model of the last stage alone.
    pub fn staged(&self) -> &Self {
        self.staged.as_deref().unwrap_or(self)
    }

    /// The step after which the last stage begins. Only from there on were links and timers switched off.
    pub fn stage_start(&self) -> usize {
        self.staged.as_ref().map_or(0, |staged| staged.history().len())
    }

    /// The file as it was read, with the present notes, marks and view.
    pub fn saved(&self) -> TraceFile {
        let (mut file, first) = (self.staged().file.clone(), self.stage_start());
        let Some(mut earlier) = file.earlier().filter(|_| first > 0) else { return file };
        let (notes, marks): (Vec<Note>, Vec<Mark>);
        (earlier.notes, notes) = self.file.notes.iter().cloned().partition(|note| note.step < first);
        (earlier.marks, marks) = self.file.marks.iter().cloned().partition(|mark| mark.step < first);
        file.notes = notes.into_iter().map(|note| Note { step: note.step - first, ..note }).collect();
        file.marks = marks.into_iter().map(|mark| Mark { step: mark.step - first, ..mark }).collect();
        file.view = self.file.view.clone();
        file.set_earlier(Some(&earlier));
        file
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::pending;
    use crate::sample;

    #[test]
    fn earlier_stages_become_steps_with_the_same_numbers_and_states() {
        let (whole, plain) = (Model::whole(sample::explained()), Model::new(sample::violated()));
        assert_eq!((whole.len(), whole.stage_start(), whole.staged().len()), (5, 3, 2));
        for (step, node) in (0..=5).flat_map(|step| (0..3).map(move |node| (step, node))) {
            assert_eq!(whole.state(node, step), plain.state(node, step));
        }
        assert_eq!((whole.opening_step(), whole.first_violation()), (3, 5));
    }

    #[test]
    fn links_are_off_and_messages_dropped_only_from_the_last_stage_on() {
        let mut file = sample::explained();
        let dropped = file.start.network.remove(0);
        file.network.timers_off = file.nodes.iter().map(|node| node.address.clone()).collect();
        file.network.links_off = file.messages.iter().map(|it| (it.from.clone(), it.to.clone())).collect();
        let model = Model::whole(file);
        let is_blocked =
            |step: usize| pending::messages(&model, 0, step).iter().any(|it| it.blocked.is_some());
        assert_eq!([is_blocked(2), is_blocked(3)], [false, true]);
        assert_eq!([model.lost(2), model.lost(3)], [vec![], vec![dropped]]);
    }

    #[test]
    fn notes_on_any_step_are_saved_in_the_staged_file() {
        let mut model = Model::whole(sample::explained());
        assert_eq!(model.saved(), sample::explained());
        let notes =
            Vec::from([1, 3, 5].map(|step| Note { step, text: format!("at {step}"), by: String::new() }));
        model.people().notes.clone_from(&notes);
        let saved = TraceFile::parse("t".as_ref(), &serde_json::to_vec(&model.saved()).unwrap()).unwrap();
        assert_eq!((saved.history.len(), saved.notes.len()), (3, 2));
        assert_eq!(Model::whole(saved).file().notes, notes);
    }

    #[test]
    fn a_whole_run_is_not_taken_to_be_cut() {
        let mut file = sample::explained();
        (file.search.strategy, file.search.found_len) = ("run".to_owned(), 5);
        file.verdict.kind = "time-up".to_owned();
        assert!(!Model::whole(file).is_cut());
    }

    #[test]
    fn effects_of_other_events_count_as_missing() {
        let mut file = sample::explained();
        file.history.swap(0, 1);
        assert_eq!(Model::whole(file).len(), 2);
    }
}
