//! Compares the graded commit of a repository with the deadlines in the marks.

use jiff::ZonedDateTime;

use crate::grade::intake::dates;
use crate::grade::intake::origin::Commit;
use crate::grade::marks::Marks;
use crate::grade::marks::late::{Clue, Extension, Ruling};
use crate::grade::review::reason::{Reason, Stored};
use crate::grade::store::class::Class;
use crate::grade::store::grades::Graded;

impl Marks {
    /// Returns a doubt if `--deadline` leaves out every commit that the late policy is about.
    pub(crate) fn unreachable_policy(&self, class: &Class) -> Option<String> {
        let cut_off = self.deadline(class.grading.deadline.as_deref()?).ok()?;
        self.own_policy()?.begins_after(&cut_off).then(|| {
            format!(
                "the late policy can never apply, since `--deadline` leaves out all commits after {}",
                dates::show(&cut_off)
            )
        })
    }
}

/// Checks that a commit is still the last one before its deadline, since extensions may have changed after grading.
pub(super) fn check_commit(
    commit: &Commit,
    deadline: anyhow::Result<Option<ZonedDateTime>>,
    ruling: &mut Ruling,
) {
    match deadline {
        Ok(deadline) => {
            let is_in_time =
                |time: i64| deadline.as_ref().is_none_or(|deadline| time <= deadline.timestamp().as_second());
            let until = deadline.as_ref().map_or("now".to_owned(), dates::show);
            if !is_in_time(commit.time) || commit.next.is_some_and(is_in_time) {
                ruling.doubts.push(Reason::OtherCommit { until: until.clone() });
            }
            let shown = format!("commits until {until} (`--deadline` and extensions)");
            ruling.deadline =
                if ruling.deadline.is_empty() { shown } else { format!("{}; {shown}", ruling.deadline) };
        }
        Err(error) => ruling.error = Some(Reason::Inspect(format!("{error:#}"))),
    }
}

/// Returns a doubt for each extension of a repository that had no commit in time.
pub(super) fn doubts_without_commit(graded: &Graded, extensions: &[Clue<Extension>]) -> Vec<Reason> {
    let has_none = graded.refused.as_ref().is_some_and(|why| Stored::parse(why) == Stored::NoCommit);
    let sources = extensions.iter().filter(|_| has_none).map(|clue| clue.source.clone());
    sources.map(|extension| Reason::ExtensionWithoutCommit { extension }).collect()
}

/// Returns a reason to doubt that a commit was chosen by the right deadline, or that its work is late.
pub(super) fn doubt_about_age(
    commit: &Commit,
    is_late: bool,
    cut_off: &ZonedDateTime,
    due: Option<&ZonedDateTime>,
) -> Option<Reason> {
    let seconds = |at: &ZonedDateTime| at.timestamp().as_second();
    if commit.next.zip(due).is_some_and(|(next, due)| next <= seconds(due)) {
        Some(Reason::inspect("a punctual commit is not graded, since `--deadline` is before `due`"))
    } else if due.is_none() && seconds(cut_off).saturating_sub(commit.time) > dates::TERM.as_secs() {
        Some(Reason::inspect("the graded commit is far from `--deadline`"))
    } else {
        (is_late && commit.is_shallow)
            .then(|| Reason::inspect("the clone is shallow, so its work may be older than it seems"))
    }
}
