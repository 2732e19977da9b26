//! Messages during a search. They are written to the standard error stream itself, because tests capture `eprintln!`.

use std::cell::Cell;
use std::io::{self, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Once, PoisonError};
use std::time::Instant;

use search::ProgressCallback;
use trace::numbers::{bytes, counted, seconds};
use trace::text::in_words;

/// Returns the profile for a project's manifest, with this crate at an optimization level. Cargo ignores the profiles of dependencies.
pub(crate) fn profile(own_level: u8) -> String {
    format!(
        "[profile.dev]\n\
         opt-level = 2\n\
         debug = \"line-tables-only\"\n\
         lto = \"off\"\n\n\
         [profile.dev.package]\n\
         \"*\" = {{ opt-level = 0, debug = false }}\n\
         everyorder.opt-level = {own_level}\n\
         everyorder-framework = {{ opt-level = 3, codegen-units = 1, incremental = false, debug-assertions = false }}\n\
         everyorder-engine = {{ opt-level = 3, codegen-units = 4, incremental = false, debug-assertions = false }}\n"
    )
}

/// The seconds between two lines of progress.
const INTERVAL: u64 = 5;

/// Warns once in a process.
pub(crate) fn warn_if_unoptimized() {
    static WARNED: Once = Once::new();
    if !search::IS_OPTIMIZED {
        WARNED.call_once(|| {
            let _closed = writeln!(
                io::stderr(),
                "warning: everyorder is not optimized, so searches are several times slower.\n\
                 Use `--release`, or put this into the workspace's Cargo.toml. Delete any older profile, there or in\n\
                 .cargo/config.toml: the packages `search` and `framework` have other names now.\n\n{}",
                profile(if cfg!(feature = "async") { 2 } else { 1 })
            );
        });
    }
}

/// Says what a passing check has established, in one write, since tests run side by side.
pub(crate) fn passed(name: &str, report: &str) {
    let text = format!("{name}: {}\n", report.replace('\n', "\n  "));
    let _closed = io::stderr().write_all(text.as_bytes());
}

/// Explains in advance, once in a test, an end of the process after which nothing can be printed.
pub(crate) fn weaker_links(name: &str) {
    thread_local! {
        static IS_EXPLAINED: Cell<bool> = const { Cell::new(false) };
    }

    if !IS_EXPLAINED.replace(true) {
        let text = format!(
            "{name}: note: trying a proof on weaker links, which lose, duplicate or reorder messages that yours do not.\n  \
             If the process now aborts or runs out of memory, your code may rely on its links: add `.no_weaker_links()`.\n"
        );
        let _closed = io::stderr().write_all(text.as_bytes());
    }
}

/// Prints whole lines with the test's name, since tests run side by side. `running` describes the present search.
pub(crate) fn progress(name: String, running: Arc<Mutex<String>>) -> ProgressCallback {
    // A check may consist of many short searches, each with a clock of its own.
    let begun = Instant::now();
    let last = AtomicU64::new(0);
    Arc::new(move |progress| {
        let elapsed = begun.elapsed();
        let interval = elapsed.as_secs() / INTERVAL;
        if last.fetch_max(interval, Ordering::Relaxed) < interval {
            // Walks report neither a depth nor their memory while they run.
            let facts = [
                Some(counted(progress.states, "state")),
                (progress.depth > 0).then(|| format!("depth {}", progress.depth)),
                (progress.bytes > 0).then(|| bytes(progress.bytes)),
                Some(seconds(elapsed)),
            ];
            let line = facts.into_iter().flatten().collect::<Vec<_>>().join(", ");
            let search = in_words(&running.lock().unwrap_or_else(PoisonError::into_inner));
            let _closed = writeln!(io::stderr(), "{name}: {search}: {line}");
        }
    })
}
