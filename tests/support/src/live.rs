//! The line on a terminal that shows the progress of the test whose row comes next.

use std::io::{self, IsTerminal};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use search::Progress;
use trace::numbers::{counted, grouped};
use trace::text::fit;
use trace::titles::stage_title;

use crate::part::Test;
use crate::request::LiveStage;

/// Shows the progress of a test.
pub(crate) type ProgressLine = Arc<dyn Fn(&str) + Send + Sync>;

/// The last line of the terminal. Without one, it shows nothing.
#[derive(Clone, Default)]
pub(crate) struct StatusLine {
    bar: Option<ProgressBar>,
    /// The number of the test that it is about.
    awaited: Arc<AtomicU32>,
}

impl StatusLine {
    pub(crate) fn of_terminal() -> Self {
        if !io::stderr().is_terminal() {
            return Self::default();
        }

        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr_with_hz(10));
        if let Ok(style) = ProgressStyle::with_template("{prefix}{wide_msg}") {
            bar.set_style(style);
        }
        Self { bar: Some(bar), ..Self::default() }
    }

    /// Makes it the line of a test.
    pub(crate) fn await_test(&self, test: &Test) {
        self.awaited.store(test.number, Ordering::Relaxed);
        if let Some(bar) = &self.bar {
            bar.set_message(format!("{} ...", test.short_name()));
            bar.tick();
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
                bar.tick();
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
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}

/// `stage 2, an entry is committed: 120,000 states, depth 9, 600,000 states/s, 12 % of the budget`.
pub(crate) fn line(stage: Option<&LiveStage>, progress: &Progress) -> String {
    let mut line = stage
        .map_or_else(String::new, |stage| format!("stage {}, {}: ", stage.number, stage_title(&stage.name)));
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
    use std::time::Duration;

    use super::*;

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
