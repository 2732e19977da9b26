//! The facts that plain mode prints, in words. Where a panel has them, they are its rows.

use trace::file::PredicateKind;
use trace::file::{Span, VerdictKind};
use trace::model::cause::Cause;
use trace::model::diff::Sign;
use trace::model::line::Line;
use trace::model::predicates::PredicateRow;
use trace::model::tree::{self, Fold};
use trace::model::{Model, label, spacetime};
use trace::text;

use crate::live::doubt::doubt;
use crate::panels::{self, Row, RowStyle, order_text};
use crate::session::action::Panel;
use crate::session::{Highlight, Session};

/// The longest text of a value, in characters.
const TEXT_MAX: usize = 400;

/// The name of the trace, its finding, its nodes, and why it fails.
pub(super) fn summary(session: &Session) -> Vec<String> {
    let model = session.model();
    let file = model.file();
    let name = session
        .notebook
        .path
        .as_ref()
        .and_then(|path| path.file_name())
        .map(|name| name.to_string_lossy().into_owned());
    let name = name.unwrap_or_else(|| if session.is_live() { "live" } else { "trace" }.to_owned());
    let lab = if file.origin.lab.is_empty() { String::new() } else { format!("{}, ", file.origin.lab) };
    let steps = label::count(model.len(), "step");
    let mut lines = vec![format!("{name}: {lab}{}, {steps}.", label::count(model.nodes(), "node"))];
    lines.extend(file.links().consume().then(|| format!("Links are {}.", file.links())));
    let finding = &file.verdict;
    let at = model.number(model.first_violation());
    if finding.kind != VerdictKind::Explored {
        lines.push(model.verdict_title(&format!(" {} step {at}", model.verdict_place())));
    }
    if !finding.reason.is_empty() {
        lines.push(model.verdict_reason());
    }
    lines.extend(model.drift_needed());
    if file.search.found_len > file.event_count() {
        let verb = if finding.is_absence() { "cut" } else { "minimized" };
        lines.push(format!("{verb} from {} steps", file.search.found_len));
    }
    let nodes =
        model.lanes().iter().map(|node| format!("{} ({})", model.address(*node), model.type_name(*node)));
    lines.push(format!("nodes: {}", nodes.collect::<Vec<_>>().join(", ")));
    let explanation = session.explanation().map(|explanation| explanation.lines(Some(model), text::UNCUT));
    let in_ascii = |line: &Line| RowStyle::WORDS.spelled(&line.text()).replace('✓', "v").replace('→', " to ");
    lines.extend(explanation.iter().flatten().map(in_ascii));
    lines
}

/// Every listed step with its sentence.
pub(super) fn trace(session: &Session) -> Vec<String> {
    let model = session.model();
    let folded = "the steps of the embedded protocol are folded; `unfilter` shows them";
    session
        .listed()
        .into_iter()
        .flat_map(|step| {
            let here = if step == session.step() { " (you are here)" } else { "" };
            let (number, sentence) = (model.number(step), model.headline(step, TEXT_MAX));
            let lost = spacetime::lost_text(model, step).map(|text| format!("  {text}"));
            [format!("step {number}{here}: {sentence}{}", cause(model, step))]
                .into_iter()
                .chain(lost)
                .chain(chapter(model, step))
        })
        .chain((!session.folded().is_empty()).then(|| folded.to_owned()))
        .collect()
}

/// The heading of the stage that begins after a step.
pub(super) fn chapter(model: &Model, step: usize) -> Option<String> {
    model.title_after(step).map(|name| format!("stage: {name}"))
}

fn cause(model: &Model, step: usize) -> String {
    match model.cause(step) {
        Cause::Sent(sent) => format!(", sent at step {}", model.origin(sent)),
        _ => String::new(),
    }
}

/// Everything about a step.
pub(super) fn step(session: &Session, step: usize) -> Vec<String> {
    let model = session.model();
    let (number, last) = (model.number(step), model.number(model.len()));
    let mut lines =
        vec![format!("step {number} of {last}: {}{}", model.headline(step, TEXT_MAX), cause(model, step))];
    lines.extend(model.time(step).map(|time| format!("  happens at {time}")));
    lines.extend(effects(model, step, session.is_live()));
    let has_fault = model.step(step).is_some_and(|step| step.fault.is_some());
    lines.extend(doubt(model.file()).filter(|_| has_fault).map(|warning| format!("  {warning}")));
    let is_new =
        |span: &&Span| span.set == number || span.ended == Some(number) || span.overdue == Some(number);
    lines.extend(model.spans(step).filter(is_new).map(|span| format!("  {}", model.span_text(span, step))));
    lines.extend(invariants(model, step));
    for note in model.file().notes.iter().filter(|note| note.step == step) {
        lines.push(format!("  note: {}", note.text));
    }
    lines
}

/// The effects of a step, as the step panel has them.
fn effects(model: &Model, step: usize, live: bool) -> Vec<String> {
    let rows = panels::effects(model, step, live, RowStyle::WORDS);
    rows.iter().map(|row| format!("  {}", RowStyle::WORDS.spelled(&row.line.text()))).collect()
}

/// The rows of a panel.
pub(super) fn panel(session: &mut Session, panel: Panel) -> Vec<String> {
    texts(&panels::rows(session, panel, RowStyle::WORDS))
}

fn texts(rows: &[Row]) -> Vec<String> {
    rows.iter().map(|row| row.line.text()).filter(|text| !text.is_empty()).collect()
}

fn invariants(model: &Model, step: usize) -> Vec<String> {
    let must_hold =
        |row: &&PredicateRow| matches!(row.kind, PredicateKind::Invariant | PredicateKind::StepInvariant);
    let known = model.predicates().iter().filter(must_hold).filter(|row| row.holds(step).is_some()).count();
    let broken = model.broken(step);
    if known == 0 {
        return Vec::new();
    }
    if broken.is_empty() {
        let of_states = |row: &&PredicateRow| row.kind == PredicateKind::Invariant;
        let unknown =
            model.predicates().iter().filter(of_states).filter(|row| row.holds(step).is_none()).count();
        let rest = if unknown > 0 { format!(" ({unknown} not evaluated)") } else { String::new() };
        return vec![format!("  invariants: all true{rest}")];
    }
    let lines = broken.into_iter().map(|row| {
        let reason = row.truth.get(step).map(|truth| truth.reason.as_str()).unwrap_or_default();
        format!(
            "  invariant false: {}{}{reason}",
            model.title(row),
            if reason.is_empty() { "" } else { ": " }
        )
    });
    lines.chain(doubt(model.file()).map(|warning| format!("  {warning}"))).collect()
}

/// The fields of one node or of all.
pub(super) fn state(session: &Session, one: bool) -> Vec<String> {
    let (model, step, base) = (session.model(), session.step(), session.base_step());
    let nodes = if one { vec![session.node()] } else { model.lanes().to_vec() };
    let mut lines =
        vec![format!("state after step {}, compared with step {}:", model.number(step), model.number(base))];
    for node in nodes {
        for row in tree::rows(model, node, base, step, &session.display.folds) {
            let name = model.field_name(&row.field);
            // The parts of an open field have lines of their own.
            let line = match (row.sign, &row.before, &row.after) {
                (Sign::Changed, None, _) if row.fold == Fold::Open => continue,
                (Sign::Added, _, Some(after)) => format!("{name} = {after} (added)"),
                (Sign::Removed, Some(before), _) => format!("{name} is gone, it was {before} (removed)"),
                (_, Some(before), Some(after)) => format!("{name} = {after} (changed, it was {before})"),
                (Sign::Changed, None, Some(after)) => format!("{name} = {after} (changed)"),
                (_, _, Some(after)) => format!("{name} = {after}"),
                (_, _, None) => continue,
            };
            lines.push(format!("  {line}"));
        }
    }
    lines
}

/// The messages and timers of one node or of all.
pub(super) fn pending(session: &Session, one: bool) -> Vec<String> {
    let model = session.model();
    let nodes = if one { vec![session.node()] } else { model.lanes().to_vec() };
    let mut lines = vec![format!("pending after step {}:", model.number(session.step()))];
    lines.extend(texts(&panels::pending_of(
        session,
        &nodes,
        one || session.display.delivered,
        RowStyle::WORDS,
    )));
    lines
}

/// The effect that an event would have.
pub(super) fn preview(session: &Session) -> Vec<String> {
    let Some(preview) = session.preview() else { return Vec::new() };
    let model = &preview.model;
    let mut lines = vec![format!("{} would be: {}", preview.label, model.headline(1, TEXT_MAX))];
    lines.extend(effects(model, 1, true));
    for row in model.predicates() {
        if let (Some(before), Some(after)) = (row.holds(0), row.holds(1))
            && before != after
        {
            lines.push(format!("  {} would become {after}", model.title(row)));
        }
    }
    lines
}

/// The results of other orders.
pub(super) fn orders(session: &Session) -> Vec<String> {
    let lines = session.orders().iter().enumerate();
    lines.map(|(i, order)| format!("order {}: {}", i + 1, order_text(session.model(), order))).collect()
}

/// The explanation of the predicate.
pub(super) fn why(session: &mut Session) -> Vec<String> {
    let mut lines = panel(session, Panel::Why);
    if session.why().holds == Some(false) {
        lines.extend(doubt(session.model().file()).map(str::to_owned));
    }
    lines
}

/// The steps that are lit up.
pub(super) fn lit(session: &Session) -> Vec<String> {
    let model = session.model();
    let (steps, of) = match session.display.highlight {
        Some(Highlight::Past(step)) => (model.past(&[step]), step),
        Some(Highlight::Future(step)) => (model.future(step), step),
        None => return Vec::new(),
    };
    let lit = (1..=model.len()).filter(|step| steps[*step] && *step != of);
    lit.map(|step| format!("step {}: {}", model.number(step), model.headline(step, TEXT_MAX))).collect()
}
