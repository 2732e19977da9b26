//! The signs of life of the test whose row comes next: its progress on a terminal, and elsewhere a rare line.

use std::io::{self, Write};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use host::shell::Reminder;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use search::Progress;
use trace::numbers::{counted, grouped};
use trace::text::fit;

use crate::context::locked;
use crate::part::Test;
use crate::request::LiveStage;

/// The seconds after which a test says that it is running, if no terminal shows that.
const REMINDERS: [u64; 7] = [10, 60, 120, 300, 600, 1200, 3600];

/// Shows the progress of a test.
pub(crate) type ProgressLine = Arc<dyn Fn(&str) + Send + Sync>;

/// The last line of the terminal. The default shows nothing.
#[derive(Clone, Default)]
pub(crate) struct StatusLine {
    bar: Option<ProgressBar>,
    /// The number of the test that it is about.
    awaited: Arc<AtomicU32>,
    /// Without a bar, the seconds at which a line is printed instead, and the way to print it.
    reminders: Option<(&'static [u64], ProgressLine)>,
    reminder: Arc<Mutex<Option<Reminder>>>,
}

impl StatusLine {
    /// `may_draw` is false if tests print to the terminal.
    pub(crate) fn new(may_draw: bool) -> Self {
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr_with_hz(10));
        if !may_draw || bar.is_hidden() {
            // Not on the standard output, which must not depend on the speed of the machine.
            let print = |line: &str| {
                let _nobody_reads = io::stderr().write_all(format!("{line}\n").as_bytes());
            };
            return Self { reminders: Some((&REMINDERS, Arc::new(print))), ..Self::default() };
        }

        if let Ok(style) = ProgressStyle::with_template("{prefix}{wide_msg} {elapsed}") {
            bar.set_style(style);
        }
        // A run reports no progress, so only the time moves.
        bar.enable_steady_tick(Duration::from_secs(1));
        Self { bar: Some(bar), ..Self::default() }
    }

    /// Makes it the line of a test.
    pub(crate) fn await_test(&self, test: &Test) {
        self.awaited.store(test.number, Ordering::Relaxed);
        if let Some(bar) = &self.bar {
            bar.reset_elapsed();
            bar.set_message(format!("{} ... running", test.short_name()));
        } else if let Some((seconds, print)) = self.reminders.clone() {
            let name = test.short_name().to_owned();
            let times = seconds.iter().copied().map(Duration::from_secs);
            let remind =
                move |time: Duration| print(&format!("{name} is still running after {} s", time.as_secs()));
            *locked(&self.reminder) = Some(Reminder::start(times, remind));
        }
    }

    /// Adds that lines are being looked for.
    pub(crate) fn note_locating(&self) {
        if let Some(bar) = &self.bar {
            bar.set_prefix("(also finding the lines that ran) ");
        }
    }

    /// Returns the callback for the progress of a test.
    pub(crate) fn progress(&self, test: &Test) -> Option<ProgressLine> {
        let bar = self.bar.clone()?;
        let awaited = Arc::clone(&self.awaited);
        let number = test.number;
        let name = test.short_name().to_owned();
        Some(Arc::new(move |line| {
            if awaited.load(Ordering::Relaxed) == number {
                bar.set_message(fit(&format!("{name} ... {line}"), 300));
            }
        }))
    }

    /// Removes the line while something is printed.
    pub(crate) fn suspend(&self, print: impl FnOnce()) {
        match &self.bar {
            Some(bar) if !bar.is_finished() => bar.suspend(print),
            _ => print(),
        }
    }

    /// Removes the line for good.
    pub(crate) fn clear(&self) {
        *locked(&self.reminder) = None;
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

/// `stage 2, an entry is committed: 120,000 states, depth 9, 600,000 states/s, 12 % of the budget`.
pub(crate) fn line(stage: Option<&LiveStage>, progress: &Progress) -> String {
    let mut line =
        stage.map_or_else(String::new, |stage| format!("stage {}, {}: ", stage.number, stage.name));
    line.push_str(&format!("{}, depth {}", counted(progress.states, "state"), progress.depth));
    let millis = progress.elapsed.as_millis();
    if let Some(rate) = (u128::from(progress.states) * 1000).checked_div(millis) {
        line.push_str(&format!(", {} states/s", grouped(u64::try_from(rate).unwrap_or(u64::MAX))));
    }
    if progress.probes > 0 {
        line.push_str(&format!(", {}", counted(progress.probes, "random walk")));
    }
    let budget = stage.and_then(|stage| stage.budget);
    if let Some(share) = budget.and_then(|budget| (progress.states * 100).checked_div(budget)) {
        line.push_str(&format!(", {share} % of the budget"));
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_a_terminal_the_awaited_test_says_that_it_is_running() {
        let (say, said) = std::sync::mpsc::channel();
        let print = move |line: &str| say.send(line.to_owned()).unwrap();
        let status =
            StatusLine { reminders: Some((&[0, u64::MAX], Arc::new(print))), ..StatusLine::default() };

        for number in [1, 2] {
            status.await_test(&Test::unit(number, "a", "It holds", |_| Ok(())));
            assert_eq!(said.recv().unwrap(), format!("t0{number} is still running after 0 s"));
        }
        status.clear();
        assert!(locked(&status.reminder).is_none());
    }

    #[test]
    fn shows_the_progress_of_a_search() {
        let elapsed = Duration::from_millis(200);
        let progress = Progress { states: 120_000, depth: 9, elapsed, ..Progress::default() };
        let stage =
            LiveStage { number: 2, name: "an entry is committed".to_owned(), budget: Some(1_000_000) };
        insta::assert_snapshot!(line(Some(&stage), &progress), @"stage 2, an entry is committed: 120,000 states, depth 9, 600,000 states/s, 12 % of the budget");
        let first = Progress { states: 1, ..Progress::default() };
        insta::assert_snapshot!(line(None, &first), @"1 state, depth 0");
    }
}
