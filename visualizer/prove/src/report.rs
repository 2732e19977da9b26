//! The rows of the report and its conclusion, as text and as JSON.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use host::shell::{Console, ExitCode};
use serde_json::{Value, json};
use trace::numbers::{counted, seconds};
use trace::text::{one_line, wrapped};

use crate::attempt::{Method, Outcome};
use crate::options::Request;
use crate::provable::System;

/// The columns before the description of a system.
const INDENT: usize = 10;

/// The result for one system.
pub(crate) struct Row<'a> {
    pub(crate) system: &'a System,
    pub(crate) outcome: Outcome,
    pub(crate) elapsed: Duration,
}

impl Row<'_> {
    fn verdict(&self) -> &'static str {
        match self.outcome {
            Outcome::Proved(_) => "proved",
            Outcome::Failed(_) => "violated",
            Outcome::Skipped(_) => "skipped",
            Outcome::Suspected(_)
            | Outcome::Nondeterministic(_)
            | Outcome::Unsupported(_)
            | Outcome::Lacks(_)
            | Outcome::HidesFields
            | Outcome::Stopped { .. } => "unknown",
        }
    }

    fn code(&self) -> ExitCode {
        let of_number = |number| ExitCode::from_number(number).unwrap_or(ExitCode::Internal);
        match &self.outcome {
            Outcome::Proved(proved) if proved.unreachable.is_empty() => ExitCode::Success,
            Outcome::Proved(_) => ExitCode::GoalNotFound,
            Outcome::Skipped(_) => ExitCode::Success,
            Outcome::Suspected(_)
            | Outcome::Nondeterministic(_)
            | Outcome::Unsupported(_)
            | Outcome::Lacks(_)
            | Outcome::HidesFields => ExitCode::BudgetSpent,
            Outcome::Stopped { code, .. } => of_number(*code),
            Outcome::Failed(answer) => of_number(answer.rest.code),
        }
    }

    /// A larger system would only repeat a failure, or a goal that is out of reach.
    pub(crate) fn ends_list(&self) -> bool {
        matches!(self.outcome, Outcome::Failed(_))
            || matches!(self.code(), ExitCode::GoalNotFound | ExitCode::Canceled)
    }

    /// Prints the error of an attempt that has no report, such as an invalid option, and returns its exit code.
    pub(crate) fn print_error(&self, console: &mut Console<'_>) -> Option<ExitCode> {
        let Outcome::Failed(answer) = &self.outcome else { return None };
        let _nobody_reads = console.err.write_all(answer.rest.err.as_bytes());
        (answer.found.is_empty() && answer.rest.out.is_empty()).then(|| self.code())
    }

    /// Returns what the verdict alone does not say.
    fn remark(&self) -> Option<String> {
        Some(match &self.outcome {
            Outcome::Proved(proved) if !proved.unreachable.is_empty() => {
                format!(
                    "but no execution reaches `{}`, so this proof says little. Either the bounds are too low, or the code stalls",
                    proved.unreachable.join("` or `")
                )
            }
            Outcome::Proved(proved) if proved.method == Method::ReducedSearch => {
                "by an exhaustive search".to_owned()
            }
            Outcome::Proved(_) => return None,
            Outcome::Failed(_) => format!("it needs {}", self.system.needs?),
            Outcome::Suspected(what) => {
                format!(
                    "{what} in a state to which no execution was found. That is a false alarm, or a bug that needs a longer search or a larger system"
                )
            }
            Outcome::Nondeterministic(what) => {
                format!("{what}. No execution to that state was found, but a proof needs deterministic code")
            }
            Outcome::Unsupported(feature) => {
                let gap = if self.system.has_crashes() {
                    "covers only a few crashes"
                } else {
                    "did not finish within the limits"
                };
                format!("the prover does not cover {feature}, and a search {gap}")
            }
            Outcome::HidesFields => "no proof covers a field that serde skips".to_owned(),
            Outcome::Skipped(features) | Outcome::Lacks(features) => {
                format!("it needs {}, which a short run of your code does not show", features.join(" and "))
            }
            Outcome::Stopped { hint, .. } => {
                let limit = match self.code() {
                    ExitCode::Canceled => "canceled",
                    ExitCode::MemorySpent => "the memory limit was reached (`--max-memory`)",
                    _ => "its time ran out (`--max-time`)",
                };
                match hint {
                    Some(hint) => format!("{limit}. {hint}"),
                    None => limit.to_owned(),
                }
            }
        })
    }

    pub(crate) fn lines(&self, width: usize) -> Vec<String> {
        let mut lines =
            hanging(self.verdict(), &self.system.title, INDENT, width.saturating_sub(" (0.00 s)".len()));
        if let Some(last) = lines.last_mut() {
            last.push_str(&format!(" ({})", seconds(self.elapsed)));
        }

        lines.extend(self.remark().iter().flat_map(|remark| hanging("", remark, INDENT, width)));
        lines
    }

    fn json(&self, request: &Request) -> Value {
        let mut json = json!({
            "system": self.system.title,
            "command": request.command("prove", &self.system.arguments),
            "verdict": self.verdict(),
            "seconds": self.elapsed.as_secs_f64(),
        });
        if let Some(remark) = self.remark() {
            json["remark"] = remark.into();
        }
        if let Outcome::Proved(proved) = &self.outcome {
            json["method"] = json!(proved.method);
            json["properties"] = json!(proved.properties);
            json["unreachable_goals"] = json!(proved.unreachable);
        }
        json
    }
}

/// Wraps a text beside a label.
fn hanging(mut label: &str, text: &str, indent: usize, width: usize) -> Vec<String> {
    let lines = wrapped(&one_line(text), width.saturating_sub(indent).max(indent));
    lines.iter().map(|line| format!("{:indent$}{line}", std::mem::take(&mut label))).collect()
}

/// Prints all that follows the rows, and returns the exit code.
pub(crate) fn conclude(
    request: &Request,
    rows: &[Row<'_>],
    elapsed: Duration,
    console: &mut Console<'_>,
) -> ExitCode {
    let last = rows.last().filter(|row| row.ends_list());
    let decisive = last.or(rows.iter().find(|row| row.code() != ExitCode::Success));

    let written = if request.json {
        json(request, rows, decisive, elapsed).and_then(|json| console.print(&[json.to_string()]))
    } else if let Some(Outcome::Failed(answer)) = decisive.map(|row| &row.outcome) {
        print_failure(answer, console)
    } else {
        console.print(&summary(request, rows, decisive, console.width))
    };
    console.written(written, decisive.map_or(ExitCode::Success, Row::code))
}

fn print_failure(
    answer: &trace::explainer::Answer<host::shell::Answer>,
    console: &mut Console<'_>,
) -> io::Result<()> {
    console.print(&[""])?;
    for found in &answer.found {
        lab::print_found(found.clone(), lab::may_build_lines(), console)?;
    }
    console.out.write_all(answer.rest.out.as_bytes())
}

fn left_out<'a>(rows: &'a [Row<'_>]) -> Vec<&'a str> {
    let has_crashes = rows.iter().all(|row| row.system.has_crashes());
    let mut left_out = vec!["anything beyond these systems and bounds"];
    left_out.extend((!has_crashes).then_some("crashes, unless a row names them"));
    left_out.extend(["linearizability", "liveness"]);
    left_out
        .extend(BTreeSet::<&str>::from_iter(rows.iter().flat_map(|row| row.system.left_out.iter().copied())));

    left_out.extend(skipped_features(rows));
    left_out
}

fn skipped_features<'a>(rows: &'a [Row<'_>]) -> BTreeSet<&'a str> {
    let features = rows.iter().flat_map(|row| match &row.outcome {
        Outcome::Skipped(features) => features.as_slice(),
        _ => &[],
    });
    features.map(String::as_str).collect()
}

fn summary(request: &Request, rows: &[Row<'_>], decisive: Option<&Row<'_>>, width: usize) -> Vec<String> {
    let mut counts = BTreeSet::new();
    for row in rows {
        if let Outcome::Proved(proved) = &row.outcome {
            counts.insert(proved.properties.len() as u64);
        }
    }

    let mut sentences = Vec::new();
    if let Some(most) = counts.pop_last() {
        let least = counts.first().map(|least| format!("{least} to ")).unwrap_or_default();
        let network = match request.given.get("links").filter(|links| *links != "duplicating") {
            Some(links) => format!("on {links} links"),
            None => "however messages are lost, duplicated, delayed or reordered".to_owned(),
        };
        sentences.push(format!(
            "checked: {least}{}, in every execution of each proved system, of any length, {network}",
            counted(most, "invariant")
        ));
        sentences.push(format!("not checked: {}", left_out(rows).join("; ")));
    }

    let is_canceled = rows.last().is_some_and(|row| row.code() == ExitCode::Canceled);
    let untried = if is_canceled { request.systems.len() - rows.len() } else { 0 };
    if let unknown @ 1.. = untried + rows.iter().filter(|row| row.verdict() == "unknown").count() {
        sentences.push(format!(
            "inconclusive: neither a proof nor a bug for {}",
            counted(unknown as u64, "system")
        ));
    }

    let mut lines = vec![String::new()];
    for sentence in sentences {
        let mut paragraph = hanging("", &sentence, 2, width);
        paragraph[0] = paragraph[0].trim_start().to_owned();
        lines.extend(paragraph);
    }
    lines.extend(decisive.and_then(|row| next_step(request, row)).into_iter().flatten());
    lines
}

/// Returns a purpose and a command.
fn next_step(request: &Request, row: &Row<'_>) -> Option<[String; 2]> {
    let command = |verb| request.command(verb, &row.system.arguments);
    let needs_time = match row.outcome {
        Outcome::Stopped { hint: None, .. } => true,
        Outcome::Unsupported(_) => !row.system.has_crashes(),
        _ => false,
    };

    let (purpose, command) = match (&row.outcome, row.code()) {
        (_, ExitCode::Canceled) => return None,
        // The row says what to change.
        (Outcome::Nondeterministic(_) | Outcome::Lacks(_) | Outcome::Stopped { hint: Some(_), .. }, _) => {
            return None;
        }
        (_, ExitCode::GoalNotFound) => {
            ("to see how far the system gets", command("search") + " --strategy guided --max-states 100000")
        }
        (_, ExitCode::BudgetSpent) if needs_time && request.systems.len() > 1 => {
            ("to give the first unknown system more time", command("prove"))
        }
        _ => {
            // Without the bounds, it also finds a bug that needs a larger system.
            let mut unbounded =
                if request.systems.len() > 1 { &request.given } else { &row.system.arguments }.clone();
            unbounded.retain(|name, _| !name.starts_with("max-"));
            (
                "to look for bugs without a proof",
                request.command("search", &unbounded) + " --strategy auto --max-time 1m",
            )
        }
    };
    Some([format!("next: {purpose}, run"), format!("  {command}")])
}

fn json(
    request: &Request,
    rows: &[Row<'_>],
    decisive: Option<&Row<'_>>,
    elapsed: Duration,
) -> io::Result<Value> {
    let code = decisive.map_or(ExitCode::Success, Row::code);
    let verdict = match decisive {
        Some(_) if code == ExitCode::GoalNotFound => "goal-not-found",
        Some(row) => row.verdict(),
        None if skipped_features(rows).is_empty() => "proved",
        None => "partly-proved",
    };
    let mut json = json!({
        "lab": request.lab,
        "command": request.command("prove", &request.given),
        "verdict": verdict,
        "exit_code": code.number(),
        "seconds": elapsed.as_secs_f64(),
        "systems": Vec::from_iter(rows.iter().map(|row| row.json(request))),
        "left_out": left_out(rows),
    });

    if let Some(Outcome::Failed(answer)) = decisive.map(|row| &row.outcome) {
        let of_search: Value = serde_json::from_str(&answer.rest.out)?;
        for field in ["verdict", "violation", "events"] {
            if let Some(value) = of_search.get(field) {
                json[field] = value.clone();
            }
        }
        if let Some(path) = answer.found.first().and_then(|found| found.saved.as_deref()) {
            json["trace"] = path.into();
        }
    }
    Ok(json)
}
