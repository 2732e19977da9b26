//! The source pane: the locations of a step, and the code around the selected one.

use trace::code;
use trace::file::{Site, SiteKind};
use trace::model::line::{Line, Role};

use super::{Row, RowStyle, Signs};
use crate::session::Session;

/// The number of lines that are shown before a location, and in all.
const BEFORE: usize = 3;
const LINES: usize = 40;

pub(super) fn rows(session: &Session, style: RowStyle) -> Vec<Row> {
    let note = |text: &str| style.rows_to(&Line::of(Role::Dim, text), 0, None);
    let (sites, chosen) = match session.sites() {
        Ok(found) => found,
        Err(problem) => return note(&problem),
    };
    let site = &sites[chosen];
    let is_words = style.signs == Signs::Words;
    let mut rows = Vec::new();
    // A screen needs its rows for the code.
    for (place, site) in sites.iter().enumerate().filter(|(place, _)| is_words || *place == chosen) {
        let guess = if site.kind == SiteKind::Suspect { " (a place to look first)" } else { "" };
        let line = Line::of(Role::Cause, format!("{}/{} ", place + 1, sites.len()))
            .with(Role::Strong, format!("{site}: "));
        rows.extend(style.rows_to(&line.with(Role::Plain, site.action()).with(Role::Dim, guess), 2, None));
    }
    let Some(text) = session.source.root.as_ref().and_then(|root| code::source(root, &site.file)) else {
        return [rows, note("the file is not in this workspace")].concat();
    };
    if code::digest(&text) != site.digest {
        rows.extend(note(&format!(
            "the file has changed; `{} replay` finds the current lines",
            host::shell::program()
        )));
    }
    let ran: Vec<_> = sites.iter().filter(|other| other.file == site.file).flat_map(Site::executed).collect();
    for (number, text) in (1..).zip(text.lines()).skip(site.line.saturating_sub(BEFORE + 1)).take(LINES) {
        let is_site = sites
            .iter()
            .any(|other| other.kind != SiteKind::Ran && other.line == number && other.file == site.file);
        let (mark, role) = match (number == site.line, is_site) {
            (true, _) => ('>', Role::Changed),
            (_, true) => ('*', Role::Label),
            _ if ran.iter().any(|lines| lines.contains(&number)) => ('+', Role::Plain),
            _ => (' ', if ran.is_empty() { Role::Plain } else { Role::Dim }),
        };
        // Half the indentation: the pane is narrow.
        let text = text.replace('\t', "    ");
        let indent = (text.len() - text.trim_start_matches(' ').len()) / 2;
        let line = Line::of(role, mark.to_string())
            .with(Role::Dim, format!("{number:>4} "))
            .with(role, &text[indent..]);
        rows.extend(style.rows_to(&line.trim_end(), indent + 8, None));
    }
    rows
}
