//! The model of a staged trace in which the events of earlier stages are steps, too.

use std::collections::BTreeSet;
use std::sync::OnceLock;

use super::Model;
use crate::file::{Earlier, Mark, MessageId, Note, Stage, Start, TraceFile};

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
        file.set_stages(&file.stages());
        file.set_earlier(None);
        let Earlier { start, mut steps, notes, marks, .. } = earlier;
        let (stage, count) = (std::mem::replace(&mut file.start, start), steps.len());
        // Older files do not say which messages a test has dropped between two stages.
        let mut dropped = BTreeSet::new();
        let all = steps.iter().map(|step| (&step.sent, &step.lost));
        for (sent, lost) in [(&file.start.network, &file.start.lost)].into_iter().chain(all) {
            dropped.extend(sent.iter().filter(|_| !file.links().consume()));
            lost.iter().for_each(|id| _ = dropped.remove(id));
        }
        stage.network.iter().for_each(|id| _ = dropped.remove(id));
        let dropped: Vec<MessageId> = dropped.into_iter().chain(stage.lost).collect();
        steps[count - 1].lost.extend(dropped);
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

    /// The file with the steps of this model, so without a history if the model is [whole](Self::whole).
    pub fn flat(&self) -> TraceFile {
        let mut file = self.file.clone();
        if self.staged.is_some() {
            file.set_pictures(self.pictures.get().and_then(Option::as_ref));
        }
        file
    }

    /// The reverse of [`flat`](Self::flat): makes a model without a history whole, with a last stage that begins after a step.
    #[must_use]
    pub fn staged_at(self, first: usize) -> Self {
        if !(1..=self.len()).contains(&first) || !self.history().is_empty() {
            return self;
        }
        let mut file = TraceFile { notes: Vec::new(), marks: Vec::new(), ..self.file.clone() };
        let dropped = self.lost(first);
        let network = match file.links().consume() {
            true => Vec::from_iter(self.copies().iter().filter(|it| it.is_in_flight(first)).map(|it| it.id)),
            false => self
                .current_copies(first)
                .into_keys()
                .filter(|id| dropped.binary_search(id).is_err())
                .collect(),
        };
        let nodes = (0..self.nodes()).map(|node| self.state(node, first).clone()).collect();
        let stage = Start { nodes, network, truth: file.steps[first - 1].truth.clone(), ..Start::default() };
        let pictures = file.pictures().map(|mut earlier| {
            let mut own = earlier.clone();
            for (step, row) in (1..).zip(own.steps.drain(..first)) {
                own.start[self.acting(step).unwrap_or_default()] = row;
            }
            earlier.steps.truncate(first);
            (earlier, own)
        });
        let (start, steps) =
            (std::mem::replace(&mut file.start, stage), Vec::from_iter(file.steps.drain(..first)));
        file.history = steps.iter().map(|step| step.event.clone()).collect();
        file.set_earlier(Some(&Earlier::new(start, steps, pictures.as_ref().map(|(earlier, _)| earlier))));
        file.set_pictures(pictures.as_ref().map(|(_, own)| own));
        file.search.found_len =
            file.search.found_len.saturating_sub(if file.is_of_run() { 0 } else { first });
        Self { staged: Some(Box::new(Self::new(file))), ..self }
    }

    /// The named stages.
    pub fn stages(&self) -> &[Stage] {
        self.stages.get_or_init(|| self.file.stages())
    }

    /// [`chapter_after`](Self::chapter_after) as people see it.
    pub fn title_after(&self, step: usize) -> Option<String> {
        Some(self.stage_title(self.chapter_after(step)?, self.number(step)))
    }

    /// `chapter_of` as people see it.
    pub fn title_of(&self, step: usize) -> Option<String> {
        Some(self.stage_title(self.chapter_of(step)?, self.number(step.max(1)) - 1))
    }

    /// The title of the stage that is under way after an event.
    fn stage_title(&self, name: &str, event: usize) -> String {
        let is_last = self.stages().last().is_some_and(|last| last.after <= event);
        let has_failed =
            self.is_failure() && self.file.test().and_then(|test| test.stage).as_deref() == Some(name);
        // The name may state the opposite of what happens in the stage.
        if is_last && has_failed { format!("the failing stage: {name}") } else { name.to_owned() }
    }

    /// The name of the stage that begins after a step.
    pub fn chapter_after(&self, step: usize) -> Option<&str> {
        let place = self.stages().binary_search_by_key(&self.number(step), |stage| stage.after).ok()?;
        Some(&self.stages()[place].name)
    }

    /// The name of the stage to which a step belongs. The start belongs to the stage of the first step.
    pub(crate) fn chapter_of(&self, step: usize) -> Option<&str> {
        let begun = self.stages().partition_point(|stage| stage.after < self.number(step.max(1)));
        Some(&self.stages()[..begun].last()?.name)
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
        let (early_notes, notes): (Vec<Note>, Vec<_>) =
            self.file.notes.iter().cloned().partition(|it| it.step < first);
        let (early_marks, marks): (Vec<Mark>, Vec<_>) =
            self.file.marks.iter().cloned().partition(|it| it.step < first);
        if let Some(mut earlier) = file.earlier().filter(|_| first > 0) {
            (earlier.notes, earlier.marks) = (early_notes, early_marks);
            file.set_earlier(Some(&earlier));
        }
        file.notes = notes.into_iter().map(|note| Note { step: note.step - first, ..note }).collect();
        file.marks = marks.into_iter().map(|mark| Mark { step: mark.step - first, ..mark }).collect();
        file.view = self.file.view.clone();
        file
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::file::{TestOrigin, VerdictKind};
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
        assert_eq!(pending::lost(&model, 3), [0; 0], "it has arrived, so it is not called lost");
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
        file.verdict.kind = VerdictKind::TimeUp;
        assert!(!Model::whole(file).is_cut());
    }

    #[test]
    fn effects_of_other_events_count_as_missing() {
        let mut file = sample::explained();
        file.history.swap(0, 1);
        assert_eq!(Model::whole(file).len(), 2);
    }

    #[test]
    fn a_flat_model_is_staged_again() {
        let whole = Model::whole(sample::explained());
        let (again, original) = (Model::new(whole.flat()).staged_at(3).saved(), sample::explained());
        assert_eq!(
            (&again.history, &again.steps, &again.start.nodes),
            (&original.history, &original.steps, &original.start.nodes)
        );
        assert_eq!(again.pictures(), original.pictures());
        assert_eq!(Model::whole(again).flat(), whole.flat());
    }

    #[test]
    fn stages_are_chapters_and_an_older_file_names_its_own() {
        let mut file = sample::explained();
        file.set_test(Some(TestOrigin { stage: Some("last".to_owned()), ..TestOrigin::default() }));
        let chapters = |file: &TraceFile| {
            let model = Model::whole(file.clone());
            (0..=5).map(|step| model.chapter_of(step).unwrap_or("-")).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(chapters(&file), "- - - - last last");
        file.set_stages(&[Stage::new(0, "first"), Stage::new(2, "next"), Stage::new(3, "")]);
        assert_eq!(chapters(&file), "first first first next last last");

        let model = Model::whole(file);
        assert_eq!([3, 4].map(|step| model.title_of(step).unwrap()), ["next", "the failing stage: last"]);
        assert_eq!(model.title_after(3), model.title_of(4));
    }
}
