//! The lines above the diagram, which say why the trace fails.

use trace::model::line::{Line, Role};
use trace::text::one_line;

use super::RowStyle;
use crate::session::Session;

/// The most lines of the first sentence, and of any other.
const HEADING_LINES: usize = 3;
const REMARK_LINES: usize = 3;
/// The height from which the source line and the consequences of a wrong step are shown.
const DETAILED: usize = 6;

/// The start of the explanation in at most `height` lines. Empty if the trace shows no failure.
pub(crate) fn answer(session: &Session, style: RowStyle, height: usize) -> Vec<Line> {
    let Some(explanation) = session.explanation() else { return Vec::new() };
    let wrong = explanation.event.filter(|_| explanation.rule.is_some());
    let lead =
        format!(" {} {}", style.no(), wrong.map(|number| format!("step {number}: ")).unwrap_or_default());
    let heading = Line::of(Role::Bad, lead).with(Role::Strong, one_line(explanation.brief()));

    // Without a wrong step, the remarks have the diagnosis.
    let has_remarks = wrong.is_none() && !explanation.remarks.is_empty();
    let most = if has_remarks { HEADING_LINES.min(height / 2) } else { height };
    let mut lines = style.wrapped_to(&heading, 3, most);

    if let Some(place) =
        explanation.places.first().or(explanation.handler.as_ref()).filter(|_| height >= DETAILED)
    {
        let location = place.location(&format!("   {}", place.lead()));
        lines.push(location.with(Role::Dim, format!(", at step {}", place.event)));
        lines.extend(place.quoted().map(|quoted| Line::plain("   ").joined(quoted)));
    }
    for remark in explanation.remarks.iter().filter(|_| has_remarks || height >= DETAILED) {
        let room = height.saturating_sub(lines.len()).min(REMARK_LINES);
        lines.extend(style.wrapped_to(&Line::plain(format!("   {remark}")), 5, room));
    }
    lines.iter().take(height).map(|line| line.fit(style.width, style.more())).collect()
}
