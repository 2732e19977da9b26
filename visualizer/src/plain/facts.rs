//! The facts that plain mode prints, in words.

use trace::file::PredicateKind;
use trace::file::{EXPLORED, Span};
use trace::model::cause::Cause;
use trace::model::diff::{FieldChange, Sign};
use trace::model::line::Line;
use trace::model::predicates::PredicateRow;
use trace::model::tree::{self, Fold};
use trace::model::{Model, label, pending, spacetime};
use trace::text;

use crate::live::doubt::doubt;
use crate::panels::{self, RowStyle, order_text};
use crate::session::{Choice, Highlight, Session};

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
    if finding.kind != EXPLORED {
        let place = if finding.is_absence() { "after" } else { "at" };
        lines.push(format!("{} {place} step {at}: {}", finding.kind.replace('-', " "), finding.subject()));
    }
    if !finding.reason.is_empty() {
        lines.push(format!("reason: {}", finding.reason));
    }
    lines.extend(model.drift_needed());
    if file.search.found_len > file.event_count() {
        let verb = if finding.is_absence() { "cut" } else { "shortened" };
        lines.push(format!("{verb} from {} steps", file.search.found_len));
    }
    let nodes =
        model.lanes().iter().map(|node| format!("{} ({})", model.address(*node), model.type_name(*node)));
    lines.push(format!("nodes: {}", nodes.collect::<Vec<_>>().join(", ")));
    let explanation = session.explanation().map(|explanation| explanation.lines(Some(model), text::UNCUT));
    let in_ascii = |line: &Line| in_words(&line.text()).replace('✓', "v").replace('→', " to ");
    lines.extend(explanation.iter().flatten().map(in_ascii));
    lines
}

/// Every listed step with its sentence.
pub(super) fn trace(session: &Session) -> Vec<String> {
    let model = session.model();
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
        .collect()
}

/// The heading of the stage that begins after a step.
pub(super) fn chapter(model: &Model, step: usize) -> Option<String> {
    model.chapter_after(step).map(|name| format!("stage: {name}"))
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
    rows.iter().map(|row| format!("  {}", in_words(&row.line.text()))).collect()
}

fn change_text(model: &Model, change: &FieldChange) -> String {
    in_words(&RowStyle::WORDS.change(0, &model.field_name(&change.field), change).text())
}

/// Replaces signs by words.
fn in_words(text: &str) -> String {
    text.replace('–', " to ").replace('…', "...")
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
        format!("  invariant false: {}{}{reason}", row.name, if reason.is_empty() { "" } else { ": " })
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
    let (model, step) = (session.model(), session.step());
    let nodes = if one { vec![session.node()] } else { model.lanes().to_vec() };
    let mut lines = vec![format!("pending after step {}:", model.number(step))];
    let (choices, lost) = (session.choices(), session.lost());
    let named = |found: Option<&Choice>| match found {
        Some(choice) if session.has_labels() => format!("{} ", choice.label),
        _ => String::new(),
    };
    let verb = |found: Option<&Choice>, verb| {
        if found.is_some_and(|it| session.would_cross(it)) { "only by your choice" } else { verb }
    };
    let numbers =
        |steps: &[usize]| steps.iter().map(|s| model.number(*s).to_string()).collect::<Vec<_>>().join(", ");
    for node in nodes {
        let address = model.address(node);
        for message in pending::messages(model, node, step) {
            if !message.arrived.is_empty() && !session.display.delivered && !one {
                continue;
            }
            let content = model.message(message.id);
            let label =
                choices.iter().find(|it| it.message() == Some(message.id) && it.since == message.sent);
            let (label, verb) = (named(label), verb(label, "cannot arrive"));
            let mut line = format!("  {label}message to {address}: {}", model.full(content.value, TEXT_MAX));
            line.push_str(&format!(" from {}, sent at step {}", content.from, model.origin(message.sent)));
            if message.arrived == [0] {
                line.push_str(", arrived earlier");
            } else if !message.arrived.is_empty() {
                line.push_str(&format!(", arrived at step {}", numbers(&message.arrived)));
            }
            if let Some(next) = message.arrives {
                line.push_str(&format!(", arrives at step {}", model.number(next)));
            }
            if let Some(blocked) = &message.blocked {
                line.push_str(&format!("; {verb}: {}", blocked.replace('–', " to ")));
            }
            lines.push(line);
        }
        for (place, pending) in pending::timers(model, node, step).into_iter().enumerate() {
            let label = choices.iter().find(|choice| choice.is_timer(node, place));
            let (label, verb) = (named(label), verb(label, "cannot fire"));
            let length = label::timer_length(pending.timer).replace('–', " to ");
            let value = model.full(pending.timer.value, TEXT_MAX);
            let mut line = match pending.timer {
                timer if timer.is_action() => format!("  {label}action of {address}: {value}"),
                timer if timer.is_choice() => format!("  {label}option of {address}: {value}"),
                _ => format!(
                    "  {label}timer of {address}: {value}, {length}, set at step {}",
                    model.origin(pending.set)
                ),
            };
            if let Some(blocked) = pending.blocked {
                line.push_str(&format!("; {verb}: {}", blocked.replace('–', " to ")));
            }
            lines.push(line);
        }
    }
    if lines.len() == 1 {
        lines.push("  nothing".to_owned());
    }
    lines.extend(pending::caveat(model).map(|warning| format!("  {warning}")));
    for (i, id) in lost.iter().enumerate() {
        if one && model.ends(*id).1 != Some(session.node()) {
            continue;
        }
        let message = model.message(*id);
        let text = model.full(message.value, TEXT_MAX);
        lines.push(format!("  x{} lost: {text} from {} to {}", i + 1, message.from, message.to));
    }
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
            lines.push(format!("  {} would become {after}", row.name));
        }
    }
    lines
}

/// The branches.
pub(super) fn tree(session: &Session) -> Vec<String> {
    let (model, branches) = (session.model(), session.branches());
    let lines = branches.iter().map(|branch| {
        let mut line = format!("branch {}: {}", branch.name, label::count(branch.len, "step"));
        if let Some((other, shared)) = branch.from {
            line.push_str(&format!(
                ", parts from {} after step {}",
                branches[other].name,
                model.number(shared)
            ));
        }
        if !branch.shows.is_empty() {
            line.push_str(&format!(", {}", branch.shows));
        }
        if branch.current {
            line.push_str(&format!(" (you are here, at step {})", model.number(session.step())));
        }
        line
    });
    lines.collect()
}

/// The results of other orders.
pub(super) fn orders(session: &Session) -> Vec<String> {
    let lines = session.orders().iter().enumerate();
    lines.map(|(i, order)| format!("order {}: {}", i + 1, order_text(session.model(), order))).collect()
}

/// The explanation of the predicate.
pub(super) fn why(session: &mut Session) -> Vec<String> {
    let why = session.why().clone();
    let model = session.model();
    let row = &model.predicates()[why.predicate];
    let text = |holds: bool| if holds { "true" } else { "false" };
    let mut lines = Vec::new();
    match (why.holds, why.since) {
        (Some(holds), Some(since)) => {
            let before = why.last_otherwise().map(|last| (model.number(last), row.holds(last)));
            let unknown = if matches!(before, Some((_, None))) { "; it is not known before" } else { "" };
            lines.push(format!("{} is {} {}{unknown}", row.name, text(holds), model.since(since)));
            if let Some((last, Some(holds))) = before {
                lines.push(format!("it was last {} at step {last}", text(holds)));
            }
        }
        (Some(holds), None) => {
            lines.push(format!("{} is {} at step {}", row.name, text(holds), model.number(why.step)));
        }
        (None, _) => lines.push(format!("the truth of `{}` is not recorded", row.name)),
    }
    if !why.reason.is_empty() {
        lines.push(format!("reason: {}", why.reason));
    }
    lines.extend(doubt(model.file()).filter(|_| why.holds == Some(false)).map(str::to_owned));
    for blamed in &why.blamed {
        let since = match blamed.since {
            0 => format!("unchanged {}", model.since(0)),
            step => format!("set at step {}: {}", model.number(step), model.headline(step, TEXT_MAX)),
        };
        lines.push(format!("to blame: {}, {since}", in_words(&blamed.text())));
        if let Some(chain) = causes(model, blamed.since) {
            lines.push(format!("  because of {chain}"));
        }
    }
    lines.extend(why.substitutes(model));
    for meeting in &why.meetings {
        lines.push(format!(
            "{} is in both causal chains: step {} ({}) for {}, then step {} ({}) for {}",
            model.address(meeting.node),
            model.number(meeting.first),
            plain(&model.label(meeting.first, 60)),
            why.blamed[meeting.first_for].name,
            model.number(meeting.second),
            plain(&model.label(meeting.second, 60)),
            why.blamed[meeting.second_for].name,
        ));
        lines.extend(
            meeting.changes.iter().map(|change| format!("  in between it {}", change_text(model, change))),
        );
    }
    if let Some(since) = why.since.filter(|since| *since > 0) {
        for change in &why.changes {
            lines.push(format!("step {} {}", model.number(since), change_text(model, change)));
        }
    }
    for race in &why.races {
        lines.push(format!(
            "order that may matter: at {}, step {} ({}) came before step {} ({}), which was first sent at step {}",
            model.address(race.node),
            model.number(race.first),
            plain(&model.label(race.first, 60)),
            model.number(race.second),
            plain(&model.label(race.second, 60)),
            model.origin(race.sent),
        ));
    }
    let numbers: Vec<String> = why.outside.iter().map(|step| model.number(*step).to_string()).collect();
    if !numbers.is_empty() {
        lines.push(format!("that step and the blamed fields do not depend on steps {}", numbers.join(", ")));
    }
    lines
}

/// The causes of a step, the nearest first.
fn causes(model: &Model, step: usize) -> Option<String> {
    let chain = model.chain(step);
    let texts: Vec<String> = chain
        .iter()
        .skip(1)
        .map(|link| format!("step {} ({})", model.number(link.step), plain(&model.label(link.step, 60))))
        .collect();
    (!texts.is_empty()).then(|| texts.join(", "))
}

/// A label in ASCII, even where it was cut.
fn plain(text: &str) -> String {
    text.replace('…', "...")
}

/// The watched expressions, the notes and the bookmarks.
pub(super) fn notes(session: &Session) -> Vec<String> {
    let (model, step) = (session.model(), session.step());
    let watches = session.notebook.watches.iter().enumerate().map(|(i, watch)| {
        let since = model.origin(watch.since(model, step));
        format!("watch {}: {} = {}, since step {since}", i + 1, watch.text(), watch.at(model, step))
    });
    let notes = model.file().notes.iter().map(|note| {
        let by = if note.by.is_empty() { String::new() } else { format!(" by {}", note.by) };
        format!("note at step {}{by}: {}", model.number(note.step), note.text)
    });
    let marks = model.file().marks.iter().map(|mark| {
        let name = if mark.name.is_empty() { String::new() } else { format!(": {}", mark.name) };
        format!("bookmark at step {}{name}", model.number(mark.step))
    });
    let lines: Vec<String> = watches.chain(notes).chain(marks).collect();
    if lines.is_empty() { vec!["no watches, notes or bookmarks".to_owned()] } else { lines }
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
