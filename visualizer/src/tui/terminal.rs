//! Takes the terminal and gives it back: at the end, after an error, after a panic, after SIGTERM or SIGHUP, and for a
//! while when it is suspended.

use std::io::{self, Stdout, Write};
use std::panic;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use crossterm::cursor::Show;
use crossterm::event::{
    DisableBracketedPaste, DisableMouseCapture, EnableBracketedPaste, EnableMouseCapture,
};
use crossterm::terminal::{EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode, enable_raw_mode};
use crossterm::{execute, style};
use host::os::terminal;
use ratatui::backend::CrosstermBackend;
use ratatui::{Frame, Terminal};

/// Whether the terminal is ours: the panic hook looks here.
static TAKEN: AtomicBool = AtomicBool::new(false);

/// The terminal while it is ours.
pub(super) struct Screen {
    terminal: Terminal<CrosstermBackend<Stdout>>,
    mouse: bool,
    /// The number of the signal that asks to end; 0 for none.
    signal: Arc<AtomicUsize>,
}

impl Screen {
    pub(super) fn take(mouse: bool) -> io::Result<Self> {
        give_back_on_panic();
        let signal = Arc::new(AtomicUsize::new(0));
        for number in [signal_hook::consts::SIGTERM].into_iter().chain(terminal::HANGUP) {
            let value = usize::try_from(number).unwrap_or_default();
            signal_hook::flag::register_usize(number, Arc::clone(&signal), value)?;
        }
        end_without_a_terminal(&signal);
        // With NO_COLOR this version of crossterm writes sequences that undo bold and reversed. Colours are chosen by
        // the theme, which knows of NO_COLOR.
        style::force_color_output(true);
        enter(mouse)?;
        let terminal = Terminal::new(CrosstermBackend::new(io::stdout())).inspect_err(|_| give_back())?;
        Ok(Self { terminal, mouse, signal })
    }

    pub(super) fn draw(&mut self, draw: impl FnOnce(&mut Frame<'_>)) -> io::Result<()> {
        self.terminal.draw(draw).map(|_| ())
    }

    pub(super) fn clear(&mut self) -> io::Result<()> {
        self.terminal.clear()
    }

    pub(super) fn mouse(&mut self, on: bool) -> io::Result<()> {
        self.mouse = on;
        if on {
            execute!(io::stdout(), EnableMouseCapture)
        } else {
            execute!(io::stdout(), DisableMouseCapture)
        }
    }

    /// Stops the whole process group until the shell continues it.
    pub(super) fn suspend(&mut self) -> io::Result<()> {
        give_back();
        terminal::suspend()?;
        enter(self.mouse)?;
        self.terminal.clear()
    }

    /// Gives the terminal to another program while a function runs.
    pub(super) fn lend<R>(&mut self, run: impl FnOnce() -> R) -> io::Result<R> {
        give_back();
        let result = run();
        enter(self.mouse)?;
        self.terminal.clear()?;
        Ok(result)
    }

    /// Whether a signal asks to end.
    pub(super) fn is_ended(&self) -> bool {
        self.signal.load(Ordering::Relaxed) != 0
    }

    /// Gives the terminal back, then ends as a program without a handler for the signal does.
    pub(super) fn die<T>(self) -> io::Result<T> {
        let signal = i32::try_from(self.signal.load(Ordering::Relaxed)).unwrap_or_default();
        drop(self);
        signal_hook::low_level::emulate_default_handler(signal)?;
        Err(io::Error::other("a signal asked to end"))
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        give_back();
    }
}

/// Ends the process some time after a signal, if the viewer has not done so by then. When the terminal is
/// gone, crossterm reads the end of its input again and again, and never returns.
fn end_without_a_terminal(signal: &Arc<AtomicUsize>) {
    let signal = Arc::downgrade(signal);
    std::thread::spawn(move || {
        // The viewer drops its reference when it ends.
        while let Some(asked) = signal.upgrade().map(|signal| signal.load(Ordering::Relaxed)) {
            std::thread::sleep(GRACE);
            if asked != 0 {
                give_back();
                let number = i32::try_from(asked).unwrap_or_default();
                let _ended = signal_hook::low_level::emulate_default_handler(number);
            }
        }
    });
}

/// The time in which the viewer may end by itself.
const GRACE: Duration = Duration::from_millis(300);

fn enter(mouse: bool) -> io::Result<()> {
    enable_raw_mode()?;
    TAKEN.store(true, Ordering::SeqCst);
    let entered = execute!(io::stdout(), EnterAlternateScreen, EnableBracketedPaste);
    let entered =
        entered.and_then(|()| if mouse { execute!(io::stdout(), EnableMouseCapture) } else { Ok(()) });
    entered.inspect_err(|_| give_back())
}

/// Gives the terminal back, if it is ours. If one part fails, the rest is still tried.
fn give_back() {
    if TAKEN.swap(false, Ordering::SeqCst) {
        let mut out = io::stdout();
        let _rest_first = execute!(out, DisableMouseCapture);
        let _rest_first = execute!(out, DisableBracketedPaste);
        let _rest_first = execute!(out, LeaveAlternateScreen, Show);
        let _rest_first = disable_raw_mode();
        let _rest_first = out.flush();
    }
}

/// Gives the terminal back before a panic prints its message, which would vanish with the screen.
fn give_back_on_panic() {
    static HOOK: std::sync::Once = std::sync::Once::new();
    HOOK.call_once(|| {
        let before = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            give_back();
            before(info);
        }));
    });
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;

    /// The test starts itself again under `script`, which gives it a terminal.
    #[test]
    fn a_panic_gives_the_terminal_back_before_it_prints() {
        const INNER: &str = "VIEWER_TEST_PANICS";
        if std::env::var_os(INNER).is_some() {
            let _screen = Screen::take(true).unwrap();
            panic!("the viewer has a bug");
        }
        let name = "tui::terminal::tests::a_panic_gives_the_terminal_back_before_it_prints";
        let program = std::env::current_exe().unwrap();
        let line = host::shell::line(
            &host::shell::quoted(program.to_str().unwrap()),
            &["--exact", "--nocapture", name].map(str::to_owned),
        );
        let line = format!("{line}; stty -a");
        let mut script = Command::new("script");
        if cfg!(target_os = "macos") {
            script.args(["-q", "/dev/null", "sh", "-c", &line]);
        } else {
            script.args(["-q", "-c", &line, "/dev/null"]);
        }
        let said = String::from_utf8(script.env(INNER, "1").output().unwrap().stdout).unwrap();
        let places =
            ["\x1b[?1049h", "\x1b[?1049l", "the viewer has a bug", " icanon"].map(|text| said.find(text));
        assert!(places.is_sorted() && places[0].is_some(), "{said:?}");
    }
}
