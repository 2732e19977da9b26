//! The lines of a failure that say at which event to look: the first wrong step, or the message that was lost or ignored.

use super::{Layout, fit, folded, headline, one_line};
use crate::model::culprit::{Culprit, Stall};
use crate::model::{Model, label};

/// The width at which a sentence is folded, also where lines are not cut.
const SENTENCE_MAX: usize = 98;
/// The longest text of a message.
const MESSAGE_MAX: usize = 200;

pub(super) fn lines(model: &Model, layout: &Layout) -> Vec<String> {
    let file = model.file();
    let sentence = |text: &str| folded(&format!("  {}", one_line(text)), layout.width.min(SENTENCE_MAX));
    let last = model.number(model.first_violation());
    let (heading, lines) = match model.culprit() {
        Some(Culprit::Rule(wrong)) => {
            let mut lines = sentence(&format!("event {}: {}", wrong.event, wrong.reason));
            // A long trace does not show its early events.
            let event = file.events().nth(wrong.event - 1).filter(|_| wrong.event != last);
            let room = layout.width.saturating_sub(2);
            lines.extend(event.map(|event| format!("  {}", headline(file, wrong.event, event).within(room))));
            let sender = wrong.sender.map(|sender| {
                format!("The bug is in that handler, or in event {sender}, which sent its message.")
            });
            lines.extend(sender.iter().flat_map(|text| sentence(text)));
            ("First wrong step:", lines)
        }
        Some(Culprit::Stalled(stalls)) if !stalls.is_empty() => {
            ("Lost or ignored:", stalls.iter().flat_map(|stall| stalled(model, stall, layout)).collect())
        }
        Some(Culprit::Reply(sender)) if file.is_judged() => {
            let text = format!(
                "No rule names it. Event {last} is only where the bug showed; begin at event {sender}, which sent that reply."
            );
            ("First wrong step:", sentence(&text))
        }
        Some(Culprit::Last(_)) if file.is_judged() => {
            let text = format!(
                "No rule names it. Event {last} is only where the bug showed; it may be in an earlier one."
            );
            ("First wrong step:", sentence(&text))
        }
        _ => return Vec::new(),
    };
    [heading.to_owned()].into_iter().chain(lines).map(|line| fit(&line, layout.width)).collect()
}

fn stalled(model: &Model, stall: &Stall, layout: &Layout) -> [String; 2] {
    let message = model.message(stall.message);
    let (kind, from, to) = (&message.kind, &message.from, &message.to);
    let sent = stall.sent.map_or("earlier".to_owned(), |event| format!("in event {event}"));
    let fate = match stall.ignored {
        Some(event) => format!("  event {event}: {to} ignores {kind} from {from}, sent {sent}"),
        None => format!("  {kind} from {from} to {to}, sent {sent}, never arrives"),
    };
    let room = layout.width.saturating_sub(6).min(MESSAGE_MAX);
    [fate, format!("      {}", label::abridged(model.pool(), message.value, room))]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::file::WrongStep;
    use crate::sample;

    fn said(trace: &crate::TraceFile) -> String {
        lines(&Model::new(trace.clone()), &Layout::default()).join("\n")
    }

    #[test]
    fn a_broken_rule_names_its_event_and_silence_is_said() {
        let mut trace = sample::violated();
        assert_eq!(said(&trace), "");
        trace.set_wrong_step(None);
        assert!(said(&trace).contains("Event 5 is only where the bug showed"), "{}", said(&trace));
        trace.set_wrong_step(Some(&WrongStep::new(2, "rule", "it broke\x1b")));
        assert!(
            said(&trace).starts_with("First wrong step:\n  event 2: it broke\u{fffd}\n   2. "),
            "{}",
            said(&trace)
        );
        // A file may claim anything.
        trace.set_wrong_step(Some(&WrongStep::new(99, "rule", "it broke")));
        assert!(said(&trace).contains("No rule names it"));
    }
}
