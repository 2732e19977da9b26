//! Runs a student's code so that a panic becomes data, its message and its location, and prints nothing. For code that
//! runs or searches a system; labs do not need it.

use std::cell::{Cell, RefCell};
use std::io::{self, Write};
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

/// The message of a panic, with its location.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Panic {
    /// `index out of bounds: the len is 0 but the index is 1, at src/log.rs:12:9`
    pub text: String,
}

/// The text of the panic that refuses a message for its size. It begins with [`UNSUPPORTED`].
#[doc(hidden)]
pub const OVERSIZED: &str = "the checker cannot run this code: it sends a message of more than 64 MiB";

/// The beginning of the text of a panic that is a limit of the checker, and no bug. A search is then refused.
pub const UNSUPPORTED: &str = "the checker cannot run this code: ";

/// The beginning of the text of a panic by which a node reports that it is not deterministic.
#[doc(hidden)]
pub const UNREPEATABLE: &str = "two runs on the same input differ: ";

thread_local! {
    static GUARDED: Cell<bool> = const { Cell::new(false) };
    static CAUGHT: RefCell<Option<String>> = const { RefCell::new(None) };
}

static HOOK: Once = Once::new();

/// Calls `run`; a panic in it is caught, and not printed.
///
/// # Errors
///
/// When `run` panics.
pub fn catch<R>(run: impl FnOnce() -> R) -> Result<R, Panic> {
    let (mut run, mut result) = (Some(run), None);
    guarded(&mut || result = run.take().map(|run| run()))?;
    Ok(result.expect("it ran to its end"))
}

/// Returns the panic that code within [`catch`] has caught by itself, as an async runtime does for its tasks, and forgets it.
pub fn take_swallowed() -> Option<Panic> {
    CAUGHT.take().map(|text| Panic { text })
}

/// Keeps all further panics of this thread for [`take_swallowed`], instead of printing them. It is for a thread that guarded code
/// has started.
pub fn adopt_thread() {
    GUARDED.set(true);
}

/// Continues a panic, so that the enclosing [`catch`] reports its original message and location.
pub fn resume(panic: Panic) -> ! {
    assert!(GUARDED.get(), "{}", panic.text);
    CAUGHT.set(Some(panic.text));
    panic::resume_unwind(Box::new(()))
}

/// Calls `run` as [`catch`] does; a function without type parameters, so that it is compiled once.
fn guarded(run: &mut dyn FnMut()) -> Result<(), Panic> {
    HOOK.call_once(|| {
        let before = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if !GUARDED.get() {
                return before(info);
            }
            let place = info.location().map_or_else(String::new, |place| format!(", at {place}"));
            let place = place.replace(std::path::MAIN_SEPARATOR, "/");
            let message = info.payload_as_str().unwrap_or("a panic without a text");
            // A second panic while the first unwinds ends the process, and a supervisor reads its last output. The
            // previous hook would print a backtrace, and resolving its symbols can take longer than a handler may.
            if CAUGHT.with_borrow(Option::is_some) {
                let place = place.trim_start_matches(", at ");
                let _unread = writeln!(io::stderr(), "a handler panicked at {place}:\n{message}");
            }
            CAUGHT.set(Some(format!("{message}{place}")));
        }));
    });
    let outer = GUARDED.replace(true);
    CAUGHT.take();
    // A handler works on a copy that is dropped when it panics, so no half-changed state is ever seen.
    let result = panic::catch_unwind(AssertUnwindSafe(run));
    GUARDED.set(outer);
    result.map_err(|_| Panic { text: CAUGHT.take().unwrap_or_else(|| "a panic without a text".to_owned()) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_the_message_and_the_place() {
        let panic = catch(|| panic!("term {} is over", 3)).unwrap_err();
        assert!(panic.text.starts_with("term 3 is over, at "), "{}", panic.text);
        assert!(panic.text.contains("guard.rs:"), "{}", panic.text);
        assert_eq!(catch(|| 1), Ok(1));
    }

    #[test]
    fn a_swallowed_panic_can_be_resumed() {
        let panic = catch(|| {
            let _swallowed = panic::catch_unwind(|| panic!("in a task"));
            take_swallowed().map(resume)
        });
        assert!(panic.unwrap_err().text.starts_with("in a task, at "));
        assert_eq!(catch(take_swallowed), Ok(None));
    }
}
