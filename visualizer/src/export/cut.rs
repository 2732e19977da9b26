//! Traces for others: without their ending, without the reason, or without names.

use trace::Model;
use trace::file::{Finding, Network, TraceFile, VerdictKind};

use crate::live::doubt::{doubt, set_finding};
use crate::live::tree::Tree;

/// The parts of a trace that are left out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cut {
    /// The last step that stays, by its number; `None` keeps all. Later findings are left out, too.
    pub until: Option<usize>,
    /// Whether reasons, blamed fields, the first wrong step and its suspect lines are left out.
    pub hide_reason: bool,
    /// Whether the authors of notes and the command that searched are left out.
    pub anonymous: bool,
}

impl Cut {
    /// Returns the trace without these parts.
    ///
    /// # Errors
    ///
    /// The trace does not have that step.
    pub fn apply(self, mut trace: TraceFile) -> Result<TraceFile, String> {
        if self == Self::default() {
            return Ok(trace);
        }
        if let Some(until) = self.until {
            if until < trace.history.len() && trace.earlier().is_some() {
                // The last stage goes, and its partition with it.
                trace = TraceFile { network: Network::default(), ..Model::whole(trace).flat() };
                trace.set_outside(trace.is_outside() || !trace.is_of_run());
            }
            let before = trace.history.len();
            let steps = until.checked_sub(before).filter(|steps| *steps <= trace.steps.len());
            let steps = steps.ok_or_else(|| {
                format!("the trace has steps {before} to {}, not {until}", before + trace.steps.len())
            })?;
            if steps < trace.steps.len() {
                trace.steps.truncate(steps);
                trace.set_sites(&trace.sites());
                trace.set_clocks(trace.clocks().as_ref());
                trace.set_pictures(trace.pictures().as_ref());
                trace.set_disabled(trace.disabled());
                // The name of a stage that begins at the cut would say what happens next.
                trace.set_stages(&Vec::from_iter(
                    trace.stages().into_iter().filter(|it| it.after < until.max(1)),
                ));
                trace.forget_diagnosis();
                trace.set_ending(None);
                trace.notes.retain(|note| note.step <= steps);
                trace.marks.retain(|mark| mark.step <= steps);
                trace.search.found_len = 0;
                // A branch may continue after its violation.
                let mut tree = Tree::new("", trace.steps.clone());
                tree.preferred.clone_from(&trace.verdict.name);
                let found = Some(tree.finding(0, &trace)).filter(|it| it.kind == VerdictKind::Violated);
                let (kind, name) = (VerdictKind::Explored, "what happens next?".to_owned());
                set_finding(&mut trace, found.unwrap_or(Finding { kind, name, ..Finding::default() }));
            }
        }
        if self.hide_reason {
            trace.forget_diagnosis();
            trace.set_ending(None);
            trace.verdict.reason = doubt(&trace).unwrap_or_default().to_owned();
            trace.verdict.blame.clear();
            let truths = trace.steps.iter_mut().map(|step| &mut step.truth);
            for truth in std::iter::once(&mut trace.start.truth).chain(truths).flatten() {
                truth.reason.clear();
                truth.blame.clear();
            }
        }
        if self.anonymous {
            trace.notes.iter_mut().for_each(|note| note.by.clear());
            if let Some(mut earlier) = trace.earlier() {
                earlier.notes.iter_mut().for_each(|note| note.by.clear());
                trace.set_earlier(Some(&earlier));
            }
            trace.origin.command.clear();
        }
        // Values to which only the missing parts referred are left out, too.
        Ok(crate::live::compact(&trace))
    }
}

#[cfg(test)]
mod tests {
    use trace::file::Note;
    use trace::sample;

    use super::*;
    use crate::export::{Format, export};

    fn page(cut: Cut, trace: TraceFile) -> String {
        export(&Model::new(cut.apply(trace).unwrap()), "t", Format::Html).unwrap()
    }

    #[test]
    fn an_exercise_hides_later_steps() {
        let whole = page(Cut::default(), sample::demo());
        assert!(whole.contains("decided A, but") && whole.contains("AcceptAck { number: 2 }"));
        let begun = page(Cut { until: Some(14), ..Cut::default() }, sample::demo());
        assert!(begun.contains("what happens next?"));
        for later in ["decided A, but", "AcceptAck { number: 2 }", "violated"] {
            assert!(!begun.contains(later), "{later}");
        }
        let wrong = Cut { until: Some(19), ..Cut::default() }.apply(sample::demo()).unwrap_err();
        assert_eq!(wrong, "the trace has steps 0 to 18, not 19");
        // The numbers of a second stage continue those of the first.
        let staged = Cut { until: Some(4), ..Cut::default() }.apply(sample::staged()).unwrap();
        assert_eq!((staged.history.len(), staged.steps.len()), (3, 1));
        let early = Cut { until: Some(2), ..Cut::default() }.apply(sample::explained()).unwrap();
        assert!(early.is_outside(), "the last stage's invariants may not apply");
        assert_eq!((early.history.len(), early.steps.len(), early.wrong_step()), (0, 2, None));
        assert_eq!(early.pictures().unwrap().steps.len(), 2);
        let mut bare = sample::staged();
        bare.set_earlier(None);
        assert!(Cut { until: Some(2), ..Cut::default() }.apply(bare).is_err());
    }

    #[test]
    fn reasons_and_names_can_be_left_out() {
        let mut trace = sample::demo();
        trace.notes.push(Note { step: 9, text: "look".to_owned(), by: "Ada".to_owned() });
        let shown = page(Cut::default(), trace.clone());
        assert!(
            shown.contains("Ada") && shown.contains("cargo lab demo") && shown.contains("decided A, but")
        );
        let hidden = page(Cut { hide_reason: true, anonymous: true, until: None }, trace);
        assert!(hidden.contains("agreement") && hidden.contains("look"));
        for left_out in ["Ada", "cargo lab demo", "decided A, but"] {
            assert!(!hidden.contains(left_out), "{left_out}");
        }
    }

    #[test]
    fn a_cut_after_the_violation_keeps_it_and_its_warning() {
        let mut trace = sample::violated();
        let until = Some(trace.steps.len());
        trace.steps.push(trace.steps[trace.steps.len() - 1].clone());
        trace.set_outside(true);
        let verdict = Cut { until, ..Cut::default() }.apply(trace).unwrap().verdict;
        assert!(
            verdict.kind == VerdictKind::Violated && verdict.reason.contains("perhaps no bug"),
            "{verdict:?}"
        );
    }
}
