//! Explains why a predicate is false: since when, which step changed it, which fields are to blame, which steps set them, what
//! all this depends on, and which messages could have arrived in another order.

mod blame;
mod meet;
mod narrow;
mod race;

use std::cmp::Reverse;

use super::Model;
use super::diff::{self, FieldChange};
use super::predicates::PredicateRow;
use crate::file::{PredicateKind, VerdictKind};

pub use blame::Blamed;
pub(crate) use blame::substitutes;
pub use meet::Meeting;
pub(crate) use narrow::narrowed;
pub use race::Race;

/// The largest number of changes listed for the decisive step.
const CHANGES_MAX: usize = 50;
/// The largest number of changes that are blamed if the predicate blames no field.
const BLAMED_MAX: usize = 20;

/// The explanation of one predicate at one step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Why {
    /// The number of the predicate in [`Model::predicates`].
    pub predicate: usize,
    /// The explained step.
    pub step: usize,
    /// Whether the predicate holds there; `None` if unknown.
    pub holds: Option<bool>,
    /// The reason that the predicate gives; may be empty.
    pub reason: String,
    /// The step since which it has this truth; 0 if since the start, `None` if unknown or if no step is to blame.
    pub since: Option<usize>,
    /// The changes of that step.
    pub changes: Vec<FieldChange>,
    /// The blamed fields; if the predicate names none, the fields that the decisive step changed. Those that this step set come
    /// first, then the most recent.
    pub blamed: Vec<Blamed>,
    /// The steps on which the decisive step and the blamed fields depend, including these, in order.
    pub past: Vec<usize>,
    /// The steps up to the decisive one on which nothing of this depends.
    pub outside: Vec<usize>,
    /// The nodes that contributed to two of the blamed fields, the most informative first.
    pub meetings: Vec<Meeting>,
    /// Pairs of deliveries at one node, both in [`past`](Self::past), that could have happened in the other order; the most
    /// informative first. Only executing the handlers again shows whether the predicate would hold then.
    pub races: Vec<Race>,
}

impl Why {
    /// Explains the truth of a predicate after a step.
    ///
    /// # Panics
    ///
    /// The predicate does not exist.
    pub fn new(model: &Model, predicate: usize, step: usize) -> Self {
        let row = &model.predicates()[predicate];
        let holds = row.holds(step);
        let truth = row.truth.get(step);
        // No step is to blame for what did not happen.
        let verdict = &model.file().verdict;
        let hangs = matches!(verdict.kind, VerdictKind::Stuck | VerdictKind::Livelock);
        let is_absence = row.is_finding && (verdict.is_absence() || hangs);
        let since = since(row, step).filter(|since| !is_absence || *since == 0 || *since < step);
        let decisive = since.filter(|since| *since > 0);
        let changes = decisive.map_or_else(Vec::new, |since| match model.acting(since) {
            Some(node) => diff::changes(model, node, since - 1, since, CHANGES_MAX),
            None => Vec::new(),
        });
        let blame = truth.map_or(&[][..], |truth| &truth.blame);
        let mut blamed = Blamed::all(model, blame, step);
        if blamed.is_empty() && holds.is_some() {
            let changed = changes.iter().take(BLAMED_MAX);
            blamed.extend(changed.map(|change| Blamed::of_field(model, change.field.clone(), step)));
        }
        blamed.sort_by_key(|blamed| (Some(blamed.since) != decisive, Reverse(blamed.since)));
        let mut roots: Vec<usize> =
            blamed.iter().map(|blamed| blamed.since).filter(|since| *since > 0).collect();
        roots.extend(decisive);
        let in_past = model.past(&roots);
        let last = roots.iter().copied().max().unwrap_or_default();
        let (past, outside) = (1..=last).partition(|step| in_past[*step]);
        let races = race::races(model, &in_past);
        let meetings = meet::meetings(model, &blamed, &races);
        let reason = truth.map_or_else(String::new, |truth| truth.reason.clone());
        Self { predicate, step, holds, reason, since, changes, blamed, past, outside, meetings, races }
    }
}

/// The first step of the unbroken sequence up to `step` with the same truth.
fn since(row: &PredicateRow, step: usize) -> Option<usize> {
    let holds = row.holds(step)?;
    let mut since = step;
    while let Some(before) = since.checked_sub(1) {
        match row.holds(before) {
            Some(other) if other == holds => since = before,
            // A step invariant is not evaluated at the start.
            None if before == 0 && row.kind == PredicateKind::StepInvariant => break,
            Some(_) | None => break,
        }
    }
    Some(since)
}

impl Model {
    /// Explains the finding of the trace at its end.
    #[cfg(test)]
    pub(crate) fn why(&self) -> Why {
        Why::new(self, 0, self.first_violation())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn the_lost_promise_is_the_first_race() {
        let model = Model::new(sample::demo());
        let why = model.why();
        assert_eq!((why.since, why.holds), (Some(18), Some(false)));
        assert_eq!(why.reason, "proposer1 decided A, but proposer2 decided B");
        let blamed: Vec<_> =
            why.blamed.iter().map(|b| (b.name.as_str(), b.value.as_str(), b.since)).collect();
        assert_eq!(
            blamed,
            [("proposer2.decision", "Some(\"B\")", 18), ("proposer1.decision", "Some(\"A\")", 11)]
        );
        assert_eq!(why.past.len() + why.outside.len(), 18);
        // acceptor2 promises number 2 at step 8, and accepts number 1 at step 9, which was sent at step 5.
        let node = model.node_called("acceptor2").unwrap();
        assert_eq!(why.races[0], Race { node, first: 8, second: 9, sent: 5 });
        let Meeting { first, first_for, second, second_for, .. } = why.meetings[0];
        assert_eq!((why.meetings[0].node, first, first_for, second, second_for), (node, 8, 0, 9, 1));
    }

    #[test]
    fn without_blame_the_decisive_step_is_blamed() {
        let mut file = sample::violated();
        file.steps.iter_mut().flat_map(|step| &mut step.truth).for_each(|truth| truth.blame.clear());
        let model = Model::new(file);
        let why = model.why();
        let blamed: Vec<_> = why.blamed.iter().map(|b| (b.name.as_str(), b.since)).collect();
        assert_eq!(blamed, [("client1.done", 5)]);
        assert_eq!((why.past, why.outside), (vec![1, 3, 5], vec![2, 4]));
    }

    #[test]
    fn the_union_of_pasts_has_both_sides_of_a_contradiction() {
        let why = Model::new(sample::violated()).why();
        assert_eq!((why.past, why.outside), (vec![1, 2, 3, 4, 5], vec![]));
    }

    #[test]
    fn no_step_is_to_blame_for_what_did_not_happen() {
        let mut file = sample::unevaluated();
        file.verdict.kind = VerdictKind::TimeUp;
        file.verdict.blame.clear();
        let why = Model::new(file).why();
        assert_eq!((why.holds, why.since), (Some(false), None));
        assert!(why.blamed.is_empty() && why.changes.is_empty() && why.races.is_empty(), "{why:?}");
    }

    #[test]
    fn a_failing_handler_is_explained_too() {
        let model = Model::new(sample::panicked());
        let why = model.why();
        assert_eq!((why.since, why.holds), (Some(4), Some(false)));
        assert!(why.reason.starts_with("there is a text already"), "{}", why.reason);
    }

    fn blamed(why: &Why) -> String {
        let line = |blamed: &Blamed| format!("{}, since {}\n", blamed.text(), blamed.since);
        why.blamed.iter().map(line).collect()
    }

    /// The predicate blames `role`, which this design does not have: whole servers take its place.
    #[test]
    fn a_double_vote_is_explained_by_both_votes() {
        let model = Model::new(sample::double_vote());
        let why = model.why();
        insta::assert_snapshot!(blamed(&why), @r"
        server2: leader Some(server2), phase Leader { progress: {server1: Progress {…, since 6
        server1: leader Some(server1), phase Leader { progress: {server2: Progress {…, since 5
        ");
        insta::assert_snapshot!(substitutes(&model, &why.blamed).unwrap(), @"VariantServer has no field `role`, so this shows the field that changed last");
        assert_eq!((why.past.as_slice(), why.outside.as_slice()), (&[1, 2, 3, 4, 5, 6][..], &[][..]));
        let voter = model.node_called("server3").unwrap();
        let meeting = &why.meetings[0];
        assert_eq!((why.meetings.len(), meeting.node, meeting.first, meeting.second), (1, voter, 3, 4));
        assert!(meeting.changes.iter().any(|change| change.field.path == "saved.vote"), "{meeting:?}");
        assert_eq!(why.races[0], Race { node: voter, first: 3, second: 4, sent: 1 });
    }

    /// The commits of server1 at step 14 and of server2 at step 16 are equally to blame.
    #[test]
    fn different_entries_are_explained_by_both_commits() {
        let model = Model::new(sample::different_entries());
        let why = model.why();
        insta::assert_snapshot!(blamed(&why), @r"
        server2: saved.term 5, saved.vote None, commit 1, and more, since 16
        server1: commit 1, applied 1, phase.progress[server3].next 2, and more, since 14
        ");
        insta::assert_snapshot!(substitutes(&model, &why.blamed).unwrap(), @"VariantServer has no field `commit_index` or `log`, so this shows the field that changed last");
        // Server2 got its entry at step 4, and server1 its own by step 12; neither depends on the other.
        for step in [4, 12, 14, 16] {
            assert!(why.past.contains(&step), "{step} of {:?}", why.past);
        }
    }

    #[test]
    fn a_field_inside_another_stands_for_one_that_is_not_there() {
        let blaming = |fields: &[&str]| {
            let mut file = sample::different_entries();
            let last = file.steps.len() - 1;
            let blame = fields.iter().map(|field| crate::file::BlamedField {
                node: "server1".to_owned(),
                field: (*field).to_owned(),
            });
            file.steps[last].truth[0].blame = blame.collect();
            let model = Model::new(file);
            let why = model.why();
            format!("{}{}", blamed(&why), substitutes(&model, &why.blamed).unwrap_or_default())
        };
        // There is one `vote`, but every entry has a `term`.
        insta::assert_snapshot!(blaming(&["vote"]), @r"
        server1.saved.vote = Some(server1), since 5
        VariantServer has no field `vote`, so this shows `saved.vote`
        ");
        insta::assert_snapshot!(blaming(&["slots[0].term"]), @r"
        server1.saved.slots[0].term = 5, since 12
        VariantServer has no field `slots[0].term`, so this shows `saved.slots[0].term`
        ");
        insta::assert_snapshot!(blaming(&["term", "role"]), @r"
        server1: commit 1, applied 1, phase.progress[server3].next 2, and more, since 14
        VariantServer has no field `role` or `term`, so this shows the field that changed last
        ");
        insta::assert_snapshot!(blaming(&["saved.vote", "saved.nothing", ""]), @r#"
        server1: commit 1, applied 1, phase.progress[server3].next 2, and more, since 14
        server1.saved = Saved { term: 5, vote: Some(server1), slots: [Slot { term: 5, command: Some(AmoCommand { client: client1, sequence: 1, command: Append { key: "k", value: "client1" } }) }], commit: 0 }, since 12
        server1.saved.vote = Some(server1), since 5
        VariantServer has no field `saved.nothing`, so this shows `saved`
        "#);
    }
}
