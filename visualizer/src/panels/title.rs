//! The first line of the screen: the name of the trace, what is wrong at the present step, and its number.

use trace::file::VerdictKind;
use trace::model::line::{Line, Role};

use super::RowStyle;
use crate::session::Session;

/// The name of the trace, its stage, what is wrong at this step, and the step.
pub(crate) fn title(session: &Session, style: RowStyle) -> Line {
    let (model, step) = (session.model(), session.step());
    let name = match session.notebook.path.as_ref().and_then(|path| path.file_name()) {
        _ if session.is_live() => format!("live: {}", model.branch()),
        Some(name) => name.to_string_lossy().into_owned(),
        None => "trace".to_owned(),
    };

    let mut right = state(session, style).fit(style.width / 2, style.more());
    right.push(Role::Strong, format!("  step {} of {} ", model.number(step), model.number(model.len())));

    let room = style.width.saturating_sub(right.width());
    let name = Line::of(Role::Strong, format!(" {name}")).fit(room, style.more());
    // A stage is named after its goal, which must not read as a fact about this step.
    let stage =
        model.title_of(step).map(|it| if it.contains("stage: ") { it } else { format!("stage: {it}") });
    let staged = name.clone().with(Role::Dim, format!("  {}", stage.unwrap_or_default()));
    let mut line = if staged.fits(room) { staged } else { name };
    line.pad_to(room);
    line.joined(right).fit(style.width, style.more())
}

/// The verdict on the present step: what is wrong there, or that it reaches the goal.
fn state(session: &Session, style: RowStyle) -> Line {
    let (model, step) = (session.model(), session.step());
    let (verdict, is_last) = (&model.file().verdict, step == model.len());
    let breach = model.file().other_breaches().into_iter().find(|breach| breach.event == model.number(step));

    let wrong = match (model.broken(step).first(), breach) {
        _ if let Some(wrong) = model.file().wrong_step().filter(|_| session.wrong_step() == Some(step)) => {
            format!("the {}", wrong.title())
        }
        (Some(row), _) if row.is_finding && verdict.kind == VerdictKind::Stuck => verdict.kind.in_words(),
        (Some(row), _) => {
            let named = format!("violated: {}", model.title(row));
            if named.chars().count() + 4 <= style.width / 2 { named } else { "violated".to_owned() }
        }
        (None, Some(_)) => "another wrong step".to_owned(),
        _ if model.repeats(step) => {
            let first = model.len().saturating_sub(verdict.round) + 1;
            format!("steps {} to {} repeat forever", model.number(first), model.number(model.len()))
        }
        _ if model.fails_at(step) || is_last && verdict.is_absence() && !model.is_cut() => {
            verdict.kind.in_words()
        }
        _ if is_last && verdict.kind == VerdictKind::GoalFound => {
            return Line::of(Role::Good, format!("  {} goal", style.yes()));
        }
        _ => return Line::new(),
    };
    Line::of(Role::Bad, format!("  {} {wrong}", style.no()))
}
