//! The result of a measurement: as a table, CSV, JSON or a picture.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::io;
use std::path::Path;

use hdrhistogram::Histogram;
use serde::Serialize;

use crate::load::Load;
use crate::plot::{Panel, Series};

/// The number of requests and their latencies, in milliseconds.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Latency {
    /// The number of requests that were answered.
    pub count: u64,
    /// That number for each second.
    pub rate: f64,
    /// The latency that half of them did not exceed.
    pub p50: f64,
    /// The latency that 99 of 100 did not exceed.
    pub p99: f64,
    /// The latency that 999 of 1,000 did not exceed.
    pub p999: f64,
    /// The longest.
    pub max: f64,
}

impl Latency {
    /// Summarizes latencies in microseconds that were seen in some seconds.
    #[expect(clippy::cast_precision_loss, reason = "shown with a few digits")]
    pub(crate) fn of(micros: &Histogram<u64>, seconds: f64) -> Self {
        let at = |quantile| micros.value_at_quantile(quantile) as f64 / 1e3;
        let count = micros.len();
        let rate = count as f64 / seconds;
        Self { count, rate, p50: at(0.5), p99: at(0.99), p999: at(0.999), max: micros.max() as f64 / 1e3 }
    }
}

/// One second of a measurement.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Second {
    /// Its number, from 1.
    pub second: u32,
    /// The requests that were answered in it.
    #[serde(flatten)]
    pub latency: Latency,
    /// The number of requests that failed and were sent again.
    pub errors: u64,
    /// The leader at its end.
    pub leader: Option<String>,
}

/// The result of a measurement.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Report {
    /// The servers.
    pub endpoints: Vec<String>,
    /// The work of the clients.
    pub load: Load,
    /// All requests.
    pub all: Latency,
    /// The reads among them.
    pub reads: Latency,
    /// The writes among them.
    pub writes: Latency,
    /// The number of failures, for each text.
    pub errors: BTreeMap<String, u64>,
    /// The number of times that another server became the leader.
    pub leader_changes: u32,
    /// The longest time without any response.
    pub longest_gap_ms: f64,
    /// The seconds one by one.
    pub seconds: Vec<Second>,
}

/// The titles of the columns of [`row`].
pub(crate) const TITLES: &str = "      second     ops/s    p50 ms    p99 ms  p99.9 ms    max ms    errors";

/// A line of the table: a name and its numbers.
pub(crate) fn row(name: &str, latency: &Latency, errors: u64) -> String {
    let Latency { rate, p50, p99, p999, max, .. } = latency;
    format!("{name:>12}{rate:>10.0}{p50:>10.2}{p99:>10.2}{p999:>10.2}{max:>10.2}{errors:>10}")
}

impl Report {
    /// The lines of the summary that follow those of the seconds.
    pub(crate) fn summary(&self) -> Vec<String> {
        let mut lines = vec![String::new(), TITLES.replacen("second", " total", 1)];
        if self.reads.count > 0 && self.writes.count > 0 {
            lines.push(row("reads", &self.reads, 0));
            lines.push(row("writes", &self.writes, 0));
        }
        lines.push(row("all", &self.all, self.errors.values().sum()));
        if self.leader_changes > 0 {
            let gap = self.longest_gap_ms;
            lines.push(format!(
                "new leaders: {}; longest time without a response: {gap:.0} ms",
                self.leader_changes
            ));
        }
        lines.extend(self.errors.iter().map(|(text, count)| format!("retried {count} times: {text}")));
        lines
    }

    /// Writes the report into a file, in the format that its name ends with: `.csv`, `.json` or `.svg`.
    ///
    /// # Errors
    ///
    /// When the name has another ending, or the file cannot be written.
    pub(crate) fn save(&self, path: &Path) -> io::Result<()> {
        self.save_with(path, "")
    }

    /// As [`save`](Self::save), with a remark below the plot of the throughput.
    pub(crate) fn save_with(&self, path: &Path, remark: &str) -> io::Result<()> {
        save(path, &self.csv(), self, || self.svg(remark))
    }

    fn csv(&self) -> String {
        let mut text = String::from("second,ops,p50_ms,p99_ms,p999_ms,max_ms,errors,leader\n");
        for Second { second, latency, errors, leader } in &self.seconds {
            let Latency { count, p50, p99, p999, max, .. } = latency;
            let leader = leader.as_deref().unwrap_or_default();
            let _infallible = writeln!(text, "{second},{count},{p50},{p99},{p999},{max},{errors},{leader}");
        }
        text
    }

    fn svg(&self, remark: &str) -> String {
        let series = |name: &'static str, value: fn(&Latency) -> f64| Series {
            name: name.to_owned(),
            points: self.seconds.iter().map(|s| (f64::from(s.second), value(&s.latency))).collect(),
        };
        let latencies =
            [series("p50", |l| l.p50), series("p99", |l| l.p99), series("p99.9", |l| l.p999)].to_vec();
        crate::plot::svg(&[
            Panel {
                title: "Requests a second".to_owned(),
                across: if remark.is_empty() { "second".to_owned() } else { format!("second ({remark})") },
                series: vec![series("all", |l| l.rate)],
            },
            Panel { title: "Latency in ms".to_owned(), across: "second".to_owned(), series: latencies },
        ])
    }
}

/// Writes a result in the format that the name of the file ends with.
pub(crate) fn save(
    path: &Path,
    csv: &str,
    json: &impl Serialize,
    svg: impl FnOnce() -> String,
) -> io::Result<()> {
    let text = match path.extension().and_then(|ending| ending.to_str()) {
        Some("csv") => csv.to_owned(),
        Some("json") => serde_json::to_string_pretty(json)? + "\n",
        Some("svg") => svg(),
        _ => return Err(io::Error::other("the name has to end with `.csv`, `.json` or `.svg`")),
    };
    host::output::write(path, text.as_bytes())
}
