//! The viewer on a terminal as a picture, in SVG: the finding of a trace and what caused it.

use std::fmt::{self, Write};

use ratatui::buffer::{Buffer, Cell};
use ratatui::style::{Color, Modifier};
use trace::model::Model;
use unicode_width::UnicodeWidthStr;

use super::markup::Escaped;
use super::svg::title;
use super::{ExportError, Output};
use crate::session::Session;
use crate::tui::{self, Theme};

/// The columns and rows of the terminal.
const SIZE: (u16, u16) = (90, 29);

/// The size of the font, in pixels.
const FONT: usize = 15;
/// The width of a cell, 0.6 of the font's size as in most fonts.
const WIDTH: usize = 9;
/// The height of a cell. Lines of adjacent rows touch, as a font draws them 1.17 times as high as its size.
const HEIGHT: usize = 17;
/// The height of a cell above the feet of its letters.
const ASCENT: usize = 13;
/// The space around the cells.
const MARGIN: usize = 14;

/// The colour of text that has none of its own.
const INK: &str = "#d8dee6";
/// The colour of dim text.
const DIM: &str = "#8b949e";
/// The colour behind everything.
const PAPER: &str = "#161b22";

pub(super) fn write(model: &Model, name: &str, out: &mut Output) -> Result<(), ExportError> {
    let session = Session::new(model.clone(), Some(name.into()));
    let screen = tui::cells(session, Theme::Ansi, SIZE, &[]);
    Ok(draw(&screen, &title(model, name), out)?)
}

/// Draws the cells of a terminal in a frame that stands out from light and dark pages.
fn draw(screen: &Buffer, title: &str, out: &mut Output) -> fmt::Result {
    let columns = usize::from(screen.area.width);
    let (width, height) =
        (columns * WIDTH + 2 * MARGIN, usize::from(screen.area.height) * HEIGHT + 2 * MARGIN);
    writeln!(
        out,
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" \
         viewBox=\"0 0 {width} {height}\" role=\"img\" fill=\"{INK}\" \
         font-family=\"Menlo, Consolas, 'DejaVu Sans Mono', monospace\" font-size=\"{FONT}\">\n\
         <title>{}</title>\n\
         <rect x=\"1\" y=\"1\" width=\"{}\" height=\"{}\" rx=\"10\" fill=\"{PAPER}\" stroke=\"#57606a\"/>",
        Escaped(title),
        width - 2,
        height - 2,
    )?;
    for (row, cells) in screen.content.chunks(columns).enumerate() {
        let y = MARGIN + row * HEIGHT;
        let mut x = MARGIN;
        for run in cells.chunk_by(|a, b| colours(a).1 == colours(b).1) {
            let (behind, width) = (colours(&run[0]).1, run.len() * WIDTH);
            if behind != PAPER {
                writeln!(
                    out,
                    "<rect x=\"{x}\" y=\"{y}\" width=\"{width}\" height=\"{HEIGHT}\" fill=\"{behind}\"/>"
                )?;
            }
            x += width;
        }
        x = MARGIN;
        for run in cells.chunk_by(|a, b| a.style() == b.style() && kind(a) == kind(b)) {
            for (place, words) in pieces(run) {
                write_piece(words, x + place * WIDTH, y + ASCENT, out)?;
            }
            x += run.len() * WIDTH;
        }
    }
    writeln!(out, "</svg>")
}

/// Splits cells where there are two spaces or more, which a browser would draw as one. Each piece has the number of its first cell.
fn pieces(run: &[Cell]) -> Vec<(usize, &[Cell])> {
    let is_blank = |i: usize| run.get(i).is_none_or(|cell| cell.symbol().trim().is_empty());
    let mut pieces = Vec::new();
    let mut start = 0;
    while start < run.len() {
        if is_blank(start) {
            start += 1;
            continue;
        }
        let end = (start..run.len()).find(|i| is_blank(*i) && is_blank(i + 1)).unwrap_or(run.len());
        pieces.push((start, &run[start..end]));
        start = end;
    }
    pieces
}

/// Writes cells of one style. The text is as wide as its cells, whatever the font.
fn write_piece(run: &[Cell], x: usize, y: usize, out: &mut Output) -> fmt::Result {
    let text: String = run.iter().map(Cell::symbol).collect();
    // A wide character is in the first of its two cells.
    let width = text.width() * WIDTH;
    write!(out, "<text x=\"{x}\" y=\"{y}\" textLength=\"{width}\" lengthAdjust=\"spacingAndGlyphs\"")?;
    let (colour, _) = colours(&run[0]);
    if colour != INK {
        write!(out, " fill=\"{colour}\"")?;
    }
    if run[0].modifier.contains(Modifier::BOLD) {
        write!(out, " font-weight=\"bold\"")?;
    }
    if run[0].modifier.contains(Modifier::UNDERLINED) {
        write!(out, " text-decoration=\"underline\"")?;
    }
    writeln!(out, ">{}</text>", Escaped(&text))
}

/// Returns whether a character is a letter, a part of a line, or another sign. A font that lacks one kind borrows it from
/// another font, with another width, which must not move the rest.
fn kind(cell: &Cell) -> usize {
    match cell.symbol().chars().next() {
        None | Some('\0'..='\u{ff}') => 0,
        Some('\u{2500}'..='\u{257f}') => 1,
        Some(_) => 2,
    }
}

/// Returns the colour of the text in a cell, and the one behind it.
fn colours(cell: &Cell) -> (&'static str, &'static str) {
    let behind = colour(cell.bg, PAPER);
    if cell.modifier.contains(Modifier::REVERSED) {
        (behind, colour(cell.fg, INK))
    } else {
        (colour(cell.fg, if cell.modifier.contains(Modifier::DIM) { DIM } else { INK }), behind)
    }
}

/// Returns a colour of the terminal. The default theme has no others.
fn colour(colour: Color, default: &'static str) -> &'static str {
    match colour {
        Color::Red => "#ff7b72",
        Color::Green => "#7ee787",
        Color::Yellow => "#e3b341",
        Color::Blue => "#79c0ff",
        Color::Magenta => "#d2a8ff",
        Color::Cyan => "#56d4dd",
        Color::Gray => INK,
        Color::Black => PAPER,
        _ => default,
    }
}
