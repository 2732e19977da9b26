//! The benchmark of steps: their CPU times, against those of the reference.

use anyhow::{Context, Result};

/// The targets, as multiples of the time of the passing suite.
const FIRST_FAILURE_MAX: f64 = 0.2;
const WHOLE_SUITE_MAX: f64 = 2.0;

/// The CPU-seconds of one step's suite.
pub(super) struct Times {
    pub(super) reference: f64,
    /// `None` if all tests pass.
    pub(super) first_failure: Option<f64>,
    pub(super) whole_suite: f64,
}

impl Times {
    /// Returns the lines above the rows.
    pub(super) fn heading() -> String {
        format!(
            "CPU-seconds. `!` marks a ratio above {FIRST_FAILURE_MAX} for the first failure, or {WHOLE_SUITE_MAX} for the whole suite.\n\n\
             | step | reference | first failure | ratio | whole suite | ratio | error |\n\
             |---|--:|--:|--:|--:|--:|---|"
        )
    }

    pub(super) fn row(&self, step: &str, error: &str) -> String {
        let first =
            self.first_failure.map_or("- | -".to_owned(), |seconds| self.cells(seconds, FIRST_FAILURE_MAX));
        let whole = self.cells(self.whole_suite, WHOLE_SUITE_MAX);
        format!("| {step} | {:.2} | {first} | {whole} | {} |", self.reference, error.replace('|', "\\|"))
    }

    fn cells(&self, seconds: f64, target: f64) -> String {
        // A tiny suite ends within one tick of the clock.
        if self.reference == 0.0 {
            return format!("{seconds:.2} | -");
        }

        let ratio = seconds / self.reference;
        let mark = if ratio > target { " !" } else { "" };
        format!("{seconds:.2} | {ratio:.2}{mark}")
    }
}

/// Returns the result of `run`, and the CPU-seconds of the processes that it waited for, with their descendants.
pub(super) fn timed<T>(run: impl FnOnce() -> Result<T>) -> Result<(T, f64)> {
    let now = || seconds_of_children().context("`--measure` needs Linux: cannot read `/proc/self/stat`");
    let before = now()?;
    let result = run()?;
    Ok((result, now()? - before))
}

fn seconds_of_children() -> Option<f64> {
    let stat = std::fs::read_to_string("/proc/self/stat").ok()?;
    let (_, after_name) = stat.rsplit_once(") ")?;

    // `cutime` and `cstime` in proc(5).
    let fields = after_name.split(' ').skip(13).take(2);
    let ticks: Option<f64> = fields.map(|field| field.parse::<f64>().ok()).sum();
    Some(ticks? / rustix::param::clock_ticks_per_second() as f64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ratios_above_their_targets_are_marked() {
        let row =
            |first_failure, whole_suite| Times { reference: 10.0, first_failure, whole_suite }.row("a", "b");
        assert_eq!(row(Some(2.0), 21.0), "| a | 10.00 | 2.00 | 0.20 | 21.00 | 2.10 ! | b |");
        assert_eq!(row(Some(3.0), 20.0), "| a | 10.00 | 3.00 | 0.30 ! | 20.00 | 2.00 | b |");
        assert_eq!(row(None, 10.0), "| a | 10.00 | - | - | 10.00 | 1.00 | b |");
    }
}
