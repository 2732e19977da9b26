//! The terminal viewer: steps through a trace on a terminal of any size, over ssh, with or without colours.
//!
//! | File | Responsibility |
//! |---|---|
//! | `app.rs` | the effects of keys and clicks |
//! | `keys.rs`, `prompt.rs`, `palette.rs` | names of keys, a line of input, the list of actions |
//! | `places.rs` | the layout of a screen |
//! | `draw.rs`, `theme.rs` | drawing it |
//! | `terminal.rs` | taking the terminal and giving it back, even after a panic |

mod app;
mod draw;
mod editor;
mod keys;
mod palette;
mod places;
mod prompt;
mod terminal;
#[cfg(test)]
mod tests;
mod theme;

use std::io::{self, Write};
use std::time::Duration;

use app::{App, Effect};
use crossterm::clipboard::CopyToClipboard;
use crossterm::event::{self, Event};
use crossterm::execute;
use ratatui::Terminal;
use ratatui::backend::TestBackend;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use terminal::Screen;

use crate::session::Session;

pub(crate) use theme::Theme;

/// The options of the viewer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Options {
    /// The colours.
    pub(crate) theme: Theme,
    /// Whether only ASCII characters are drawn.
    pub(crate) ascii: bool,
    /// Whether the mouse is taken.
    pub(crate) mouse: bool,
    /// Whether `n` and `p` step, as in DSLabs.
    pub(crate) dslabs_keys: bool,
}

/// Returns the screen as text after some keys were pressed. It is drawn after each key.
pub fn screenshot(session: Session, width: u16, height: u16, keys: &[&str]) -> String {
    let buffer = cells(session, Theme::Mono, (width, height), keys);
    let line = |y: u16| {
        let line: String = (0..width).map(|x| buffer[(x, y)].symbol()).collect();
        format!("{}\n", line.trim_end())
    };
    (0..height).map(line).collect()
}

/// Returns the cells of a screen of some width and height after some keys were pressed. It is drawn after each key.
pub(crate) fn cells(session: Session, theme: Theme, (width, height): (u16, u16), keys: &[&str]) -> Buffer {
    let options = Options { theme, ascii: false, mouse: false, dslabs_keys: false };
    let mut app = App::new(session, options);
    let mut buffer = Buffer::empty(Rect::default());
    for key in std::iter::once(None).chain(keys.iter().map(Some)) {
        if let Some(key) = key {
            app.press(key);
        }
        let Ok(mut terminal) = Terminal::new(TestBackend::new(width, height));
        let Ok(drawn) = terminal.draw(|frame| draw::draw(&mut app, frame));
        buffer = drawn.buffer.clone();
    }
    buffer
}

/// The time between two looks for signals while nothing happens.
const PATIENCE: Duration = Duration::from_millis(100);

/// The time between two looks for an answer that is still to come.
const BUSY: Duration = Duration::from_millis(20);

/// Shows a trace until the person ends it. Returns what they asked to have printed.
///
/// # Errors
///
/// The terminal cannot be read or written.
pub(crate) fn show(session: Session, options: Options) -> io::Result<Vec<String>> {
    let mut screen = Screen::take(options.mouse)?;
    let mut app = App::new(session, options);
    'drawn: loop {
        screen.draw(|frame| draw::draw(&mut app, frame))?;
        // Many events may have come while one was handled; they are drawn together.
        while !event::poll(if app.session.is_busy() { BUSY } else { PATIENCE })? {
            if screen.is_ended() {
                return screen.die();
            }
            if app.session.is_busy() {
                app.tick();
                continue 'drawn;
            }
        }
        loop {
            match event::read()? {
                Event::Key(key) => app.key(&key),
                Event::Mouse(mouse) => app.mouse(&mouse),
                Event::Paste(text) => app.paste(&text),
                Event::Resize(..) | Event::FocusGained | Event::FocusLost => {}
            }
            if app.is_ended() || !event::poll(Duration::ZERO)? {
                break;
            }
        }
        for effect in app.effects() {
            match effect {
                Effect::Copy(text) => execute!(io::stdout(), CopyToClipboard::to_clipboard_from(text))?,
                Effect::Mouse(on) => screen.mouse(on)?,
                Effect::Redraw => screen.clear()?,
                Effect::Suspend => screen.suspend()?,
                Effect::GoLive => screen.lend(|| {
                    let _nobody_reads = writeln!(io::stderr(), "replaying the trace with your current code");
                    app.go_live();
                })?,
                Effect::Edit(path, line) => {
                    app.message =
                        screen.lend(|| editor::open(&path, line))?.err().map(|problem| (problem, true))
                }
            }
            io::stdout().flush()?;
        }
        if app.is_ended() {
            return Ok(app.printed());
        }
        if screen.is_ended() {
            return screen.die();
        }
    }
}
