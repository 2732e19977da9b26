//! Mermaid: the trace as a sequence diagram for a Markdown file. An arrow stands where its message arrives.

use std::fmt::{self, Write};

use trace::file::{Happening, VerdictKind};
use trace::model::Model;
use trace::model::cause::Cause;
use trace::model::line::harmless;
use trace::model::pending::is_shown_lost;
use trace::model::spacetime::is_duplicate;

use super::{ExportError, Output, verdict_text, words};

/// The longest label of an arrow, in characters.
const LABEL_MAX: usize = 60;
/// Keywords, which cannot be names of participants.
const KEYWORDS: &[&str] = &[
    "activate",
    "actor",
    "alt",
    "and",
    "as",
    "autonumber",
    "box",
    "break",
    "create",
    "critical",
    "deactivate",
    "destroy",
    "details",
    "else",
    "end",
    "left",
    "link",
    "links",
    "loop",
    "note",
    "opt",
    "option",
    "over",
    "par",
    "par_over",
    "participant",
    "properties",
    "rect",
    "right",
    "title",
];
/// The longest reason that is shown, in characters.
const REASON_MAX: usize = 300;

pub(super) fn write(model: &Model, out: &mut Output) -> Result<(), ExportError> {
    let names = words(model, KEYWORDS);
    writeln!(out, "sequenceDiagram")?;
    for node in model.lanes() {
        writeln!(out, "    participant {} as {}", names[*node], text(model.address(*node), 60))?;
    }
    let finding = model.first_violation();
    write_after(model, 0, &names, out)?;
    for step in 1..=model.len() {
        let here = step == finding && model.file().verdict.kind != VerdictKind::Explored;
        // No step shows what did not happen.
        let is_framed = here && !model.file().verdict.is_absence();
        if is_framed {
            // Readable on a light and on a dark page.
            writeln!(out, "    rect rgba(213, 94, 0, 0.25)")?;
        }
        write_step(model, step, &names, out)?;
        if here {
            write_finding(model, step, &names, out)?;
        }
        if is_framed {
            writeln!(out, "    end")?;
        }
        write_after(model, step, &names, out)?;
    }
    Ok(())
}

/// The messages of a step that are lost, and the stage that begins after it.
fn write_after(model: &Model, step: usize, names: &[String], out: &mut Output) -> fmt::Result {
    for flight in model.copies_sent(step).iter().filter(|flight| is_shown_lost(model, flight)) {
        let (Some(from), to) = model.ends(flight.id) else { continue };
        let label = text(&model.brief_message(flight.id, LABEL_MAX), 2 * LABEL_MAX);
        writeln!(out, "    {}--x{}: lost {label}", names[from], names[to.unwrap_or(from)])?;
    }
    let (Some(name), Some(first), Some(last)) =
        (model.title_after(step), model.lanes().first(), model.lanes().last())
    else {
        return Ok(());
    };
    writeln!(out, "    Note over {},{}: stage {}", names[*first], names[*last], text(&name, REASON_MAX))
}

fn write_step(model: &Model, step: usize, names: &[String], out: &mut Output) -> fmt::Result {
    let (Some(happened), Some(node)) = (model.step(step), model.acting(step)) else { return Ok(()) };
    let (number, name) = (model.number(step), &names[node]);
    let label = text(&model.label(step, LABEL_MAX), 2 * LABEL_MAX);
    let from = happened.event.message().and_then(|id| model.ends(id).0);
    let crash = matches!(happened.event, Happening::Crash { .. });
    match from {
        Some(from) if !crash => {
            let arrow = if is_duplicate(model, step) { "-->>" } else { "->>" };
            let sent = match model.cause(step) {
                Cause::Sent(sent) if sent + 1 < step => format!(" (sent at {})", model.origin(sent)),
                _ => String::new(),
            };
            writeln!(out, "    {}{arrow}{name}: {number} {label}{sent}", names[from])?;
        }
        _ => {
            let what = match happened.event {
                Happening::Timer { .. } => "timer ",
                // The sender is not a node of this system.
                Happening::Deliver { .. } => "receives ",
                Happening::Crash { .. } | Happening::Restart { .. } => "",
            };
            writeln!(out, "    Note over {name}: {number} {what}{label}")?;
        }
    }
    if let Some(fault) = &happened.fault {
        writeln!(out, "    Note over {name}: {}", text(&fault.to_string(), REASON_MAX))?;
    }
    Ok(())
}

fn write_finding(model: &Model, step: usize, names: &[String], out: &mut Output) -> fmt::Result {
    let Some(node) = model.acting(step) else { return Ok(()) };
    writeln!(out, "    Note over {}: {}", names[node], text(&verdict_text(model), REASON_MAX))
}

/// Escapes a text: characters with a meaning in Mermaid, or in the HTML it makes, are written as their numbers.
fn text(text: &str, max: usize) -> String {
    let mut safe = String::new();
    let mut chars = harmless(text).chars().collect::<Vec<_>>();
    if chars.len() > max {
        chars.truncate(max.saturating_sub(1));
        chars.push('…');
    }
    for (place, c) in chars.iter().enumerate() {
        // The word `end` ends a block wherever it stands.
        let end = c.eq_ignore_ascii_case(&'e')
            && chars[place..].iter().take(3).collect::<String>().eq_ignore_ascii_case("end");
        let plain = c.is_alphanumeric() || " .,_-+*/=(){}[]→…'!?".contains(*c);
        if plain && !end {
            safe.push(*c);
        } else {
            safe.push_str(&format!("#{};", u32::from(*c)));
        }
    }
    if safe.trim().is_empty() { "#8203;".to_owned() } else { safe }
}
