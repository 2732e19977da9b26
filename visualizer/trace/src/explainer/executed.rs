//! Replays a trace with coverage counters, and finds the lines that each event ran.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::{Duration, Instant};
use std::{fs, process, thread};

use crate::TraceFile;
use crate::code::Executed;
use crate::question::{Counting, DEBUG, Job};
use host::shell::{ExitCode, Problem};

use crate::explainer::Tools;
use crate::explainer::counters::{self, Scratch, internal};

/// The number of events at the end of a trace whose lines are recorded, beside the suspect ones.
const LAST_EVENTS: usize = 30;
/// The time after which a replay is given up.
const TIME_LIMIT: Duration = Duration::from_secs(120);

/// The effects of an event, by name.
pub(crate) type Effects = BTreeMap<String, String>;

/// The number of events whose handlers returned. One that failed is not run again.
fn returned(trace: &TraceFile) -> usize {
    trace.history.len() + trace.steps.iter().take_while(|step| step.fault.is_none()).count()
}

/// Repeats the events of a trace in a program; returns the effects of those that could happen.
pub(crate) fn replay(
    program: &Path,
    root: &Path,
    trace: &TraceFile,
    counting: &Counting,
) -> Result<Vec<Effects>, Problem> {
    let [job, request] = ["job.json", "counting.json"].map(|name| counting.folder.join(name));
    let json = serde_json::to_vec(&Job::of_events(trace, 0..returned(trace))).unwrap_or_default();
    fs::write(&job, json)
        .and_then(|()| fs::write(&request, serde_json::json!(counting).to_string()))
        .map_err(internal("write the job"))?;
    let mut replay = process::Command::new(program);
    replay
        .arg(DEBUG)
        .args([job, request])
        .current_dir(root)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    replay.env("LLVM_PROFILE_FILE", counting.folder.join(format!("%c{}", Counting::LIVE)));
    wait(replay.spawn().map_err(internal("start the replay"))?)?;
    let stale = |_| {
        (
            ExitCode::Usage,
            format!("`{}` no longer reaches the trace's system; run the test again", program.display()),
        )
    };
    let effects = fs::read_to_string(counting.folder.join(Counting::EFFECTS)).map_err(stale)?;
    Ok(effects.lines().map_while(|line| serde_json::from_str(line).ok()).collect())
}

/// Replays the trace with today's code. Returns the lines of the suspect events and of the last ones, and the effects of all.
pub(crate) fn executed(
    trace: &TraceFile,
    suspects: &[usize],
    root: &Path,
    Tools { program, reader, folder }: &Tools,
) -> Result<(BTreeMap<usize, Executed>, Vec<Effects>), Problem> {
    let scratch = Scratch::within(folder)?;
    let events: BTreeSet<usize> =
        (1..=returned(trace)).rev().take(LAST_EVENTS).chain(suspects.iter().copied()).collect();
    let counting = Counting::new(scratch.0.clone(), events.into_iter().collect());
    let effects = replay(program, root, trace, &counting)?;
    let counted = counting.events.iter().copied();
    let counted: Vec<usize> = counted.filter(|number| counting.snapshots(*number)[1].exists()).collect();
    if !counted.contains(&suspects[0]) {
        let problem =
            format!("event {} cannot happen with your current code; run the test again", suspects[0]);
        return Err((ExitCode::Usage, problem));
    }
    let profiles: Vec<PathBuf> = counted.iter().flat_map(|number| counting.snapshots(*number)).collect();
    let mut executed: BTreeMap<usize, Executed> =
        counted.iter().map(|number| (*number, Executed::new())).collect();
    for region in counters::read(root, reader, "differences", program, &profiles)? {
        if let Some(files) =
            counted.get(region.pair).filter(|_| region.count > 0).and_then(|n| executed.get_mut(n))
        {
            files.entry(region.file).or_default().extend(region.lines);
        }
    }
    Ok((executed, effects))
}

fn wait(mut replay: process::Child) -> Result<(), Problem> {
    let began = Instant::now();
    while replay.try_wait().map_err(internal("wait for the replay"))?.is_none() {
        if began.elapsed() > TIME_LIMIT {
            let _already_gone = replay.kill().and_then(|()| replay.wait());
            return Err((ExitCode::BudgetSpent, format!("the replay was not done after {TIME_LIMIT:?}")));
        }
        thread::sleep(Duration::from_millis(10));
    }
    Ok(())
}
