//! The lines around the panels: why the trace fails, and what happens in the present step.

use trace::model::line::{Line, Role};

use super::RowStyle;
use crate::session::Session;

/// The most lines of the first sentence, and of any other.
const HEADING_LINES: usize = 3;
const REMARK_LINES: usize = 2;

/// The cause, its source line and its consequence, as far as they fit into `height` lines. Empty if the trace shows no failure.
pub(crate) fn answer(session: &Session, style: RowStyle, height: usize) -> Vec<Line> {
    let Some(explanation) = session.explanation() else { return Vec::new() };
    let heading =
        Line::of(Role::Bad, "error: ").with(Role::Strong, trace::text::one_line(explanation.brief()));
    let mut lines = style.wrapped_to(&heading, "error: ".len(), HEADING_LINES);
    if let Some(place) = explanation.places.first().or(explanation.handler.as_ref()) {
        lines.push(
            place
                .location(&format!("  {}", place.lead()))
                .with(Role::Dim, format!(", at step {}", place.event)),
        );
        lines.extend(place.quoted().map(|quoted| Line::plain("  ").joined(quoted)));
    }
    for remark in &explanation.remarks {
        let room = height.saturating_sub(lines.len()).min(REMARK_LINES);
        lines.extend(style.wrapped_to(&Line::plain(format!("  {remark}")), 4, room));
    }
    lines.iter().take(height).map(|line| line.fit(style.width, style.more())).collect()
}

/// The sentence for the present step, and its effects.
pub(crate) fn moment(session: &Session, style: RowStyle) -> [Line; 2] {
    let (model, step) = (session.model(), session.step());
    let number = format!(" {} ", model.number(step));
    let room = style.width.saturating_sub(number.len());
    let sentence = model.short_sentence(step, room);
    let effects = format!("{:1$}{2}", "", number.len(), trace::text::effects(model, step, room));
    let lines = [Line::of(Role::Key, number).with(Role::Strong, sentence), Line::of(Role::Changed, effects)];
    lines.map(|line| line.fit(style.width, style.more()))
}
