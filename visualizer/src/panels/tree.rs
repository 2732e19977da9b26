//! The tree panel: the branches with their findings, and the differences between two of them.

use trace::model::label;
use trace::model::line::{Line, Role};

use super::{Row, RowStyle, Target, heading};
use crate::session::{BranchRow, Session};

/// The most columns that the name of a branch gets.
const NAME_MAX: usize = 16;

pub(super) fn rows(session: &mut Session, style: RowStyle) -> Vec<Row> {
    let branches = session.branches();
    let name_width =
        branches.iter().map(|branch| branch.name.chars().count()).max().unwrap_or(0).min(NAME_MAX);
    let longest = branches.iter().map(|branch| branch.len).max().unwrap_or(0);
    let mut rows = Vec::new();
    for (i, branch) in branches.iter().enumerate() {
        let line = line(session, &branches, branch, (name_width, longest), style);
        rows.extend(style.rows_to(&line, 4, Some(Target::Branch(i))));
    }
    // Plain mode has commands of its own for the rest.
    if style.is_words() {
        return rows;
    }

    let (model, step) = (session.model(), session.step());
    for mark in &model.file().marks {
        let role = if mark.step == step { Role::Strong } else { Role::Cause };
        let text = format!("   bookmark at {}  {}", model.number(mark.step), mark.name);
        rows.push(Row::to(Line::of(role, text).fit(style.width, style.more()), Target::Step(mark.step)));
    }
    if !session.is_live() {
        let text = if model.file().is_of_a_lab() {
            &format!(
                "A saved trace is one branch. With the lab's code there can be more: `{} replay FILE`.",
                host::shell::program()
            )
        } else {
            "A saved trace is one branch. This one is not of a lab's system, so it cannot be run again."
        };
        rows.extend(style.wrapped(&Line::of(Role::Dim, text), 0).into_iter().map(Row::text));
    }
    let difference = session.difference();
    if let Some((head, lines)) = difference.split_first() {
        rows.push(heading(""));
        rows.push(heading(head));
        for text in lines {
            rows.extend(style.wrapped(&Line::plain(format!(" {text}")), 4).into_iter().map(Row::text));
        }
    }
    if !session.opening.is_empty() {
        rows.push(heading(""));
        rows.push(heading("how it began"));
        for text in &session.opening {
            rows.extend(style.wrapped(&Line::plain(format!(" {text}")), 4).into_iter().map(Row::text));
        }
    }
    rows
}

fn line(
    session: &Session,
    branches: &[BranchRow],
    branch: &BranchRow,
    (name_width, longest): (usize, usize),
    style: RowStyle,
) -> Line {
    let here = if branch.current { "* " } else { "  " };
    let mut line = Line::of(Role::Strong, style.sign(here, "branch "));
    let name = Line::of(if branch.current { Role::Strong } else { Role::Plain }, &branch.name);
    if style.is_words() {
        line.append(name.with(Role::Plain, ": "));
    } else {
        line.append(name.fit(name_width, style.more()));
        line.pad_to(name_width + 4);
    }

    let shared = branch.from.map_or(0, |(_, shared)| shared);
    if !style.is_words() && 2 * longest + 1 + line.width() + 8 <= style.width {
        line.append(drawing(session, branch, shared, style));
        line.pad_to(name_width + 4 + 2 * longest + 2);
        line.push(Role::Dim, format!(" {}", branch.len));
    } else {
        line.push(Role::Plain, label::count(branch.len, "step"));
        if let Some((other, shared)) = branch.from {
            let last = style.step(session.model().number(shared));
            line.push(Role::Dim, format!(", parts from {} after {last}", branches[other].name));
        }
    }

    if !branch.shows.is_empty() {
        let role = if branch.is_failure { Role::Bad } else { Role::Good };
        line.push(role, format!("{}{}", style.sign("  ", ", "), branch.shows));
    }
    if branch.current && style.is_words() {
        line.push(
            Role::Plain,
            format!(" (you are here, at step {})", session.model().number(session.step())),
        );
    }
    line
}

/// A dot for every step that the branch does not share with the one it comes from.
fn drawing(session: &Session, branch: &BranchRow, shared: usize, style: RowStyle) -> Line {
    let (dot, dash, corner) = if style.is_ascii() { ("o", "-", "\\") } else { ("●", "─", "╰") };
    let mut line = Line::new();
    if branch.from.is_some() {
        line.push(Role::Dim, format!("{}{corner}", " ".repeat(2 * shared)));
    } else {
        line.push(if branch.current && session.step() == 0 { Role::Key } else { Role::Plain }, dot);
    }
    for step in shared + 1..=branch.len {
        line.push(Role::Dim, dash);
        let last = step == branch.len && branch.is_failure;
        let sign = if last { style.no() } else { dot };
        let role = match (branch.current && session.step() == step, last) {
            (true, _) => Role::Key,
            (false, true) => Role::Bad,
            (false, false) => Role::Plain,
        };
        line.push(role, sign);
    }
    line
}
