//! The few words that the lecture view says about each step, and the findings that it holds back until their steps.

use serde::Serialize;
use trace::Model;
use trace::file::VerdictKind;
use trace::model::line::harmless;
use trace::model::spacetime::lost_text;
use trace::text::{Explanation, fit};

/// The longest sentence for a step, for its lost messages and for a finding, in characters.
const SENTENCE_MAX: usize = 80;
const LOST_MAX: usize = 110;
const FINDING_MAX: usize = 400;

#[derive(Serialize)]
pub(super) struct Lecture {
    /// For each step its label, its lost messages, and the notes on it.
    steps: Vec<[String; 3]>,
    /// The names of the stages, each with the first step that belongs to it.
    chapters: Vec<(usize, String)>,
    /// The first wrong step and the verdict, each with the step that shows it.
    findings: Vec<(usize, String)>,
}

pub(super) fn of(model: &Model) -> Lecture {
    let file = model.file();
    let mut steps: Vec<[String; 3]> = (0..=model.len())
        .map(|step| {
            let sender = model.step(step).and_then(|happened| model.ends(happened.event.message()?).0);
            let nodes =
                Vec::from_iter(sender.into_iter().chain(model.acting(step)).map(|node| model.address(node)));
            let who = if nodes.is_empty() { String::new() } else { format!("{}: ", nodes.join(" → ")) };
            let sentence = who + &model.label(step, SENTENCE_MAX);
            [
                harmless(&sentence),
                harmless(&fit(&lost_text(model, step).unwrap_or_default(), LOST_MAX)),
                String::new(),
            ]
        })
        .collect();
    file.notes.iter().for_each(|note| steps[note.step][2] += &harmless(&format!("{} ", note.text)));
    let names = (0..=model.len()).filter_map(|step| Some((step, model.title_of(step)?)));
    let mut chapters: Vec<(usize, String)> = names.collect();
    chapters.dedup_by(|later, first| later.1 == first.1);
    let explanation = Explanation::of(model).filter(|it| it.rule.is_some());
    let wrong = explanation.and_then(|it| Some((model.step_called(it.event?), it.sentence)));
    let shown_at = if file.verdict.round > 0 { None } else { model.failing_step() };
    let shown_at = shown_at.unwrap_or(model.len());
    // One reason is enough for one step.
    let text = match &wrong {
        Some((step, _)) if *step == shown_at => model.verdict_title(""),
        _ => crate::export::verdict_text(model),
    };
    let verdict = (file.verdict.kind != VerdictKind::Explored).then_some((shown_at, text));
    let findings =
        wrong.into_iter().chain(verdict).map(|(step, text)| (step, harmless(&fit(&text, FINDING_MAX))));
    Lecture {
        steps,
        chapters: chapters.into_iter().map(|(step, name)| (step, harmless(&name))).collect(),
        findings: findings.collect(),
    }
}
