//! Draws the screen: every place with its lines.

use std::collections::{BTreeMap, BTreeSet};

use ratatui::Frame;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Style};
use ratatui::symbols::{Marker, border};
use ratatui::widgets::canvas::{Canvas, Line as CanvasLine};
use ratatui::widgets::{Block, Clear};
use trace::model::line::{Line, Role};
use trace::model::picture::Room;
use trace::model::spacetime::{self, Diagram, Layout};

use super::app::{App, Hit};
use super::places::{self, HEIGHT_MIN, Opened, Places, WIDTH_MIN};
use crate::panels;
use crate::session::Drawing;
use crate::session::action::{Panel, entry_of};

const ASCII_BORDER: border::Set<'_> = border::Set {
    top_left: "+",
    top_right: "+",
    bottom_left: "+",
    bottom_right: "+",
    vertical_left: "#",
    vertical_right: "#",
    horizontal_top: "=",
    horizontal_bottom: "=",
};

/// The marks of a step for which the diagram always has room, so that its lanes seldom move.
const MARKS_MIN: usize = 3;

/// Draws everything, and remembers the places.
pub(super) fn draw(app: &mut App, frame: &mut Frame<'_>) {
    let area = frame.area();
    app.hits.clear();
    let width = usize::from(places::main_width(area));
    let (lines, nodes) = places::limits(area.height);
    let answer = panels::answer(&app.session, app.row_style(width), lines);
    let room = Room { width, nodes };
    let picture = if nodes > 0 { app.session.model().picture(app.session.step(), room) } else { Vec::new() };

    let opened = Opened { focus: app.session.cursor.panel, pane: app.side, is_zoomed: app.zoomed };
    let Some(places) = Places::new(area, opened, answer.len(), picture.len()) else {
        let text =
            format!("terminal too small: {}x{}, need {WIDTH_MIN}x{HEIGHT_MIN}", area.width, area.height);
        put(app, frame.buffer_mut(), area, 0, &Line::plain(text));
        return;
    };

    let title = panels::title(&app.session, app.row_style(places.title.width.into()));
    put(app, frame.buffer_mut(), places.title, 0, &title);
    let below = ruled(app, frame.buffer_mut(), places.picture, Line::new());
    for (lines, place) in [(answer, places.answer), (picture, below)] {
        for (i, line) in lines.iter().enumerate() {
            put(app, frame.buffer_mut(), place, i, line);
        }
    }

    if !places.diagram.is_empty() {
        let inner = ruled(app, frame.buffer_mut(), places.diagram, Line::plain(about_diagram(app)));
        app.sizes.insert(Panel::Trace, (inner.width.into(), inner.height.into()));
        app.hits.push((places.diagram, Hit::Panel(Panel::Trace)));
        match app.session.display.drawing {
            Drawing::Overview => overview(app, frame, inner),
            Drawing::Rows | Drawing::Lanes => trace(app, frame.buffer_mut(), inner),
        }
    }
    if !places.pane.is_empty() {
        pane(app, frame.buffer_mut(), places.pane);
    }

    footer(app, frame, places.footer);
    if app.palette.is_some() {
        palette(app, frame, area);
    }
}

/// Writes a line into the row of an area.
fn put(app: &App, buffer: &mut Buffer, area: Rect, row: usize, line: &Line) {
    let Some(y) = u16::try_from(row).ok().filter(|row| *row < area.height).map(|row| area.y + row) else {
        return;
    };
    let mut x = area.x;
    for (span, hue) in line.hued() {
        let left = usize::from((area.x + area.width).saturating_sub(x));
        if left == 0 || !buffer.area.contains((x, y).into()) {
            break;
        }
        let theme = app.options.theme;
        let style = hue.map_or(theme.style(span.role), |hue| theme.cell(span.role, hue));
        (x, _) = if app.options.ascii && !span.text.is_ascii() {
            buffer.set_stringn(x, y, ascii(&span.text), left, style)
        } else {
            buffer.set_stringn(x, y, &span.text, left, style)
        };
    }
}

/// The nearest text that a terminal without Unicode can show.
fn ascii(text: &str) -> String {
    let nearest = |c: char| match c {
        c if c.is_ascii() => c,
        '…' | '→' => '>',
        '–' => '-',
        '✓' => 'v',
        '✗' => 'x',
        '─' => '-',
        '│' => '|',
        _ => '?',
    };
    text.chars().map(nearest).collect()
}

/// Highlights the selected row.
fn select(buffer: &mut Buffer, area: Rect, row: usize) {
    if let Some(y) = u16::try_from(row).ok().filter(|row| *row < area.height) {
        let line = Rect { y: area.y + y, height: 1, ..area };
        buffer.set_style(line.intersection(buffer.area), Style::new().add_modifier(Modifier::REVERSED));
    }
}

/// Draws a rule with a heading in the first line of an area, and returns the rest.
fn ruled(app: &App, buffer: &mut Buffer, area: Rect, heading: Line) -> Rect {
    let line = Line::of(Role::Dim, "─").joined(heading).with(Role::Dim, "─".repeat(area.width.into()));
    put(app, buffer, area, 0, &line);
    Rect { y: area.y + 1, height: area.height.saturating_sub(1), ..area }
}

/// The ways in which the diagram differs from the usual one.
fn about_diagram(app: &App) -> String {
    let session = &app.session;
    let view = match session.display.drawing {
        Drawing::Rows => None,
        Drawing::Lanes => Some("lanes".to_owned()),
        Drawing::Overview => Some("overview".to_owned()),
    };
    let filter = session.filter().map(|query| format!("only {}", query.text()));
    let folded =
        Some(session.folded().len()).filter(|count| *count > 0).map(|count| format!("{count} folded: F"));
    let lit = session.display.highlight.map(|_| "lit: Esc".to_owned());
    [view, filter, folded, lit].into_iter().flatten().map(|text| format!(" {text} ")).collect()
}

/// The pane, below the names of its panels.
fn pane(app: &mut App, buffer: &mut Buffer, area: Rect) {
    let shown = app.side;
    app.hits.push((area, Hit::Panel(shown)));
    for y in (area.y..area.bottom()).filter(|_| area.x > 0) {
        put(app, buffer, Rect::new(area.x - 1, y, 1, 1), 0, &Line::of(Role::Dim, "│"));
    }

    // The first few have their names, as far as there is room, and the others their numbers.
    let panels = &Panel::ALL[1..];
    let text = |place: usize, named: usize| match panels[place] {
        Panel::Step if shown == Panel::Step && app.session.source.shown => "[8 Source]".to_owned(),
        panel if panel == shown => format!("[{} {}]", panel.number(), panel.name()),
        panel if place < named => format!(" {} {} ", panel.number(), panel.name()),
        panel => format!(" {} ", panel.number()),
    };
    let texts = |named: usize| Vec::from_iter((0..panels.len()).map(|place| text(place, named)));
    let named = (0..=panels.len()).rfind(|named| texts(*named).concat().len() < usize::from(area.width));

    let mut tabs = Line::new();
    for (panel, text) in panels.iter().zip(texts(named.unwrap_or(0))) {
        let [x, width] =
            [tabs.width() + 1, text.len()].map(|columns| u16::try_from(columns).unwrap_or_default());
        app.hits.push((Rect::new(area.x + x, area.y, width, 1).intersection(area), Hit::Panel(*panel)));
        tabs.push(if *panel == app.session.cursor.panel { Role::Key } else { Role::Plain }, text);
    }

    let inner = ruled(app, buffer, area, tabs);
    app.sizes.insert(shown, (inner.width.into(), inner.height.into()));
    rows(app, buffer, shown, inner);
}

/// The first row to show so that `selected` is in sight.
fn offset(before: usize, selected: Option<usize>, rows: usize, height: usize) -> usize {
    let last = rows.saturating_sub(height);
    let Some(selected) = selected else { return before.min(last) };
    let margin = (height / 4).min(3);
    let lowest = selected.saturating_sub(margin);
    let highest = (selected + margin + 1).saturating_sub(height);
    before.min(lowest).max(highest).min(last)
}

fn trace(app: &mut App, buffer: &mut Buffer, inner: Rect) {
    let marks = app.session.marks();
    let (model, step, ascii) = (app.session.model(), app.session.step(), app.options.ascii);
    let (listed, height) = (app.session.listed(), usize::from(inner.height.saturating_sub(1)));
    // A step has its row, and may have lines for losses and for the next stage. Only the steps near the selected one can be in sight.
    let place = listed.partition_point(|listed| *listed < step).min(listed.len().saturating_sub(1));
    let near = &listed[place.saturating_sub(height)..(place + height + 1).min(listed.len())];
    let most = near.iter().map(|step| marks.of(model, *step, ascii).len()).fold(MARKS_MIN, usize::max);
    let width = usize::from(inner.width).saturating_sub(most - 2);
    let lanes = app.session.display.drawing == Drawing::Lanes;
    let layout = Layout::around(model, width, ascii, &app.session.display.hidden, lanes, step);
    let past = if lanes { model.past(&[step]) } else { Vec::new() };
    let diagram = Diagram::lanes(model, &layout, &marks, &past).with_more_marks(most - 2);
    let lines_of = |step: &usize| {
        let lines = [diagram.row(*step)].into_iter().chain(diagram.lines_after(*step));
        Vec::from_iter(lines.enumerate().map(|(line, text)| ((*step, line), text)))
    };
    let lines: Vec<((usize, usize), Line)> = near.iter().flat_map(lines_of).collect();
    let index = |wanted: (usize, usize)| lines.partition_point(|(own, _)| *own < wanted);
    let first = offset(index(app.top), Some(index((step, 0))), lines.len(), height);
    put(app, buffer, inner, 0, &diagram.header());
    let mut hits = Vec::new();
    for (row, (own, line)) in (1_u16..).zip(lines.iter().skip(first).take(height)) {
        put(app, buffer, inner, row.into(), line);
        if *own == (step, 0) {
            select(buffer, inner, row.into());
        }
        hits.push((Rect { y: inner.y + row, height: 1, ..inner }, Hit::Step(own.0)));
    }
    app.top = lines.get(first).map_or((0, 0), |(own, _)| *own);
    app.hits.extend(hits);
}

/// The whole trace on one screen, as Lamport drew it.
fn overview(app: &mut App, frame: &mut Frame<'_>, inner: Rect) {
    let model = app.session.model();
    let (lanes, steps) = (model.lanes().len().max(2) - 1, model.len().max(1));
    let number = |n: usize| f64::from(u32::try_from(n).unwrap_or(u32::MAX));
    let (width, height) = (number(lanes), number(steps));
    let lines = spacetime::overview(model);
    let style = app.options.theme.style(Role::Plain);
    let marker = if app.options.ascii { Marker::Custom('*') } else { Marker::Braille };
    // Names above the lanes and numbers of steps beside them, where there is room.
    let whole = inner;
    let gutter = u16::try_from(model.number(model.len()).to_string().len() + 2).unwrap_or(u16::MAX);
    let framed = inner.height >= 4 && inner.width >= gutter + 20;
    let inner = if framed {
        Rect { x: inner.x + gutter, y: inner.y + 1, width: inner.width - gutter, height: inner.height - 1 }
    } else {
        inner
    };
    let canvas =
        Canvas::default().marker(marker).x_bounds([-0.3, width + 0.3]).y_bounds([0.0, height]).paint(|ctx| {
            for ((x1, y1), (x2, y2)) in &lines {
                ctx.draw(&CanvasLine {
                    x1: number(*x1),
                    y1: height - number(*y1),
                    x2: number(*x2),
                    y2: height - number(*y2),
                    color: style.fg.unwrap_or_default(),
                });
            }
        });
    frame.render_widget(canvas, inner);
    let rows = usize::from(inner.height).max(1);
    let row = |step: usize| (step * (rows - 1)) / steps;
    let here = app.session.step();
    if framed {
        let names = Layout::new(model, whole.width.into(), app.options.ascii, &BTreeSet::new()).names;
        let mut header = Line::new();
        for (place, node) in model.lanes().iter().enumerate() {
            let x = usize::from(gutter) + (10 * place + 3) * usize::from(inner.width) / (10 * lanes + 6);
            let name = &names[*node];
            let begin = x.saturating_sub(name.chars().count() / 2);
            if begin > header.width() || header.is_empty() {
                header.pad_to(begin);
                header.push(Role::Node, name);
            }
        }
        let mut numbers = BTreeMap::new();
        for step in [0, model.len(), here] {
            numbers.insert(row(step), model.number(step));
        }
        put(app, frame.buffer_mut(), whole, 0, &header.fit(whole.width.into(), ">"));
        for (row, number) in numbers {
            let width = usize::from(gutter) - 1;
            put(app, frame.buffer_mut(), whole, row + 1, &Line::of(Role::Dim, format!("{number:>width$}")));
        }
    }
    select(frame.buffer_mut(), inner, row(here));
    if inner.height > 0 {
        for i in 0..rows {
            let y = inner.y + u16::try_from(i).unwrap_or_default();
            let step = (i * steps).div_ceil((rows - 1).max(1)).min(steps);
            app.hits.push((Rect { y, height: 1, ..inner }, Hit::Step(step)));
        }
    }
}

/// Whether a row begins with the sign of a change.
fn is_change(line: &Line) -> bool {
    let first = line.spans().first();
    first.is_some_and(|span| matches!(span.role, Role::Added | Role::Removed | Role::Changed))
}

fn rows(app: &mut App, buffer: &mut Buffer, panel: Panel, inner: Rect) {
    let rows = app.rows(panel);
    let cursor = app.cursor(panel, &rows);
    let focused = app.session.cursor.panel == panel;
    let mut height = usize::from(inner.height);
    // The last row says how much more there is.
    let counted = rows.len() > height && height >= 4;
    if counted {
        height -= 1;
    }
    // The state panel begins at the first change, the others at their first row.
    let changed = || rows.iter().position(|row| is_change(&row.line)).filter(|place| *place + 1 >= height);
    let begin =
        || if panel == Panel::State { changed().map_or(0, |place| place.saturating_sub(1)) } else { 0 };
    let before = app.offsets.get(&panel).copied().unwrap_or_else(begin);
    let moved = app.cursors.contains_key(&panel) || panel == Panel::State;
    let mut first = offset(before, cursor.filter(|_| moved), rows.len(), height);
    if let (Panel::Pending, Some(cursor), Some(_)) = (panel, cursor, app.session.preview()) {
        // The preview stands below the selected row.
        first = cursor.saturating_sub(1).min(rows.len().saturating_sub(height)).max(first.min(cursor));
    }
    app.offsets.insert(panel, first);
    if counted {
        let (above, below) = (first, rows.len().saturating_sub(first + height));
        let text = match (above, below) {
            (0, below) => format!("{below} more"),
            (above, 0) => format!("{above} above"),
            (above, below) => format!("{above} above, {below} more"),
        };
        put(app, buffer, inner, height, &Line::of(Role::Dim, format!("  {text}: PageDown, PageUp")));
    }
    for (i, row) in rows.iter().enumerate().skip(first).take(height) {
        put(app, buffer, inner, i - first, &row.line);
        let y = inner.y + u16::try_from(i - first).unwrap_or_default();
        app.hits.push((Rect { y, height: 1, ..inner }, Hit::Row(panel, i)));
        if Some(i) == cursor && focused {
            select(buffer, inner, i - first);
        }
    }
}

/// The keys that matter most now.
fn hints(app: &App) -> Vec<(&'static str, &'static str)> {
    let session = &app.session;
    let (sideways, upright) = if app.options.ascii { (",.", "jk") } else { ("←→", "↑↓") };
    let mut hints = vec![(sideways, "step")];
    match session.cursor.panel {
        Panel::Trace => {
            hints.push(("Enter", "details"));
            hints.extend(session.explanation().map(|_| ("4", "explanation")));
            hints.extend((session.is_live() || session.can_go_live()).then_some(("3", "what if")));
        }
        Panel::Pending if session.is_live() || session.can_go_live() => {
            hints.extend([(upright, "choose"), ("d", "do it"), ("Esc", "close")]);
        }
        Panel::Step if session.source.shown => {
            hints.extend([("8", "next place"), ("O", "editor"), ("Esc", "close")])
        }
        _ => hints.extend([(upright, "scroll"), ("Tab", "next pane"), ("Esc", "close")]),
    }
    hints.push(("q", "quit"));
    hints
}

/// The most lines of a message.
const MESSAGE_LINES: usize = 5;

/// A text in lines of some width, broken between words. The last of at most `max` lines has the rest.
fn broken(text: &str, width: usize, max: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split(' ') {
        let last = lines.len() - 1;
        let longer = Line::plain(&lines[last]).width() + 1 + Line::plain(word).width();
        if longer > width && !lines[last].is_empty() && lines.len() < max {
            lines.push(word.to_owned());
        } else {
            if !lines[last].is_empty() {
                lines[last].push(' ');
            }
            lines[last].push_str(word);
        }
    }
    lines
}

fn footer(app: &mut App, frame: &mut Frame<'_>, rect: Rect) {
    let width = usize::from(rect.width);
    let help = Line::of(Role::Strong, " ?").with(Role::Plain, " help ");
    let room = width.saturating_sub(help.width());
    let mut line = Line::new();
    let mut cursor = None;
    if let Some(prompt) = &app.prompt {
        let (before, after) = prompt.parts();
        let name = entry_of(prompt.action).name;
        let label = if name == "command" { ":".to_owned() } else { format!("{name}: ") };
        line.push(Role::Strong, label);
        // The end of a long text stays in sight.
        let left = width.saturating_sub(line.width() + 2);
        let shown = before.chars().count().saturating_sub(left);
        line.push(Role::Plain, before.chars().skip(shown).collect::<String>());
        cursor = Some(line.width());
        line.push(Role::Plain, after);
        line = line.fit(width, ">");
    } else if let Some(text) = app.session.busy() {
        line.push(Role::Strong, format!(" {text}"));
        line = line.fit(room, ">");
    } else if let Some((text, error)) = &app.message {
        let role = if *error { Role::Bad } else { Role::Plain };
        let above = usize::from(rect.y.saturating_sub(frame.area().y)).min(MESSAGE_LINES - 1);
        let mut lines = broken(text, room.saturating_sub(1), above + 1);
        line.push(role, format!(" {}", lines.pop().unwrap_or_default()));
        line = line.fit(room, ">");
        // A long message takes the lines above, too.
        let rows = u16::try_from(lines.len()).unwrap_or_default();
        let over = Rect { y: rect.y - rows, height: rows, ..rect };
        frame.render_widget(Clear, over);
        for (i, text) in lines.iter().enumerate() {
            put(app, frame.buffer_mut(), over, i, &Line::of(role, format!(" {text}")).fit(width, ">"));
        }
    } else {
        for (keys, what) in hints(app) {
            let hint = Line::of(Role::Strong, format!(" {keys}")).with(Role::Plain, format!(" {what}  "));
            if line.width() + hint.width() <= room {
                line.append(hint);
            }
        }
    }
    if app.prompt.is_none() {
        line.pad_to(room);
        line.append(help);
    }
    put(app, frame.buffer_mut(), rect, 0, &line.fit(width, ">"));
    if let Some(x) = cursor.and_then(|x| u16::try_from(x).ok()).filter(|x| *x < rect.width) {
        frame.set_cursor_position((rect.x + x, rect.y));
    }
}

/// The list of actions, over everything else.
fn palette(app: &mut App, frame: &mut Frame<'_>, area: Rect) {
    let Some(palette) = app.palette.clone() else { return };
    let margin = |size: u16, least: u16| if size > least + 8 { 4 } else { 0 };
    let (mx, my) = (margin(area.width, 60), margin(area.height, 20) / 2);
    let rect =
        Rect { x: area.x + mx, y: area.y + my, width: area.width - 2 * mx, height: area.height - 2 * my };
    frame.render_widget(Clear, rect);
    let set = if app.options.ascii { ASCII_BORDER } else { border::THICK };
    let title = " Actions: type to filter, Enter runs one, Esc leaves ";
    let title = Line::plain(title).fit(usize::from(rect.width.saturating_sub(4)), ">").text();
    let block = Block::bordered().border_set(set).title(title);
    let mut inner = block.inner(rect);
    frame.render_widget(block, rect);
    let signs = spacetime::LEGEND.map(|(sign, plain, meaning)| {
        format!("{}\u{a0}{}", if app.options.ascii { plain } else { sign }, meaning.replace(' ', "\u{a0}"))
    });
    let legend = broken(&signs.join("  "), usize::from(inner.width).saturating_sub(2), MESSAGE_LINES);
    let rows = u16::try_from(legend.len()).unwrap_or_default();
    if palette.text.is_empty() && inner.height > 2 * rows {
        inner.height -= rows;
        let below = Rect { y: inner.y + inner.height, height: rows, ..inner };
        for (i, text) in legend.iter().enumerate() {
            let text = format!(" {}", text.trim_start().replace('\u{a0}', " "));
            put(app, frame.buffer_mut(), below, i, &Line::of(Role::Cause, text));
        }
    }
    let text = Line::of(Role::Strong, "> ").with(Role::Plain, &palette.text);
    put(app, frame.buffer_mut(), inner, 0, &text);
    let height = usize::from(inner.height.saturating_sub(1));
    let lines = palette.lines(&app.session, inner.width.into());
    let first = offset(0, Some(palette.selected()), lines.len(), height);
    for (i, line) in lines.iter().enumerate().skip(first).take(height) {
        put(app, frame.buffer_mut(), inner, i - first + 1, line);
        if i == palette.selected() {
            select(frame.buffer_mut(), inner, i - first + 1);
        }
    }
    if lines.is_empty() {
        put(app, frame.buffer_mut(), inner, 1, &Line::of(Role::Dim, " nothing fits"));
    }
}
