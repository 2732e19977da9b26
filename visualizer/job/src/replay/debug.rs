//! Runs the last event of a job for a debugger: in this process, on this thread, once, and without a watchdog.

use std::io::{self, Write};
use std::{env, fs, process};

use serde::de::DeserializeOwned;
use trace::question::{Counting, DEBUG, Job};

use super::ground::{Ground, failure};
use super::resolve::Resolver;

/// Returns the job of this process, if `cargo lab debug` started it. Exits if the job cannot be read.
pub fn debug_job() -> Option<Job> {
    argument(0)
}

/// Reads one of the files that are named after [`DEBUG`].
fn argument<T: DeserializeOwned>(place: usize) -> Option<T> {
    let mut args = env::args_os().skip(1);
    let path = args.next().filter(|option| option == DEBUG).and(args.nth(place))?;
    let value = fs::read(&path).and_then(|json| Ok(serde_json::from_slice(&json)?));
    Some(value.unwrap_or_else(|error| exit(Err(format!("cannot read `{}`: {error}", path.display())))))
}

/// Repeats the events of a job, passes the [breakpoint](trace::question::BREAKPOINT) before the last one, and exits.
/// `silence` hides the output of earlier handlers until it is dropped.
pub fn debug(ground: Result<Ground, String>, job: &Job, silence: Option<host::supervisor::Capture>) -> ! {
    if let Some(counting) = argument::<Counting>(1) {
        exit(ground.and_then(|ground| super::count::count(&ground, job, &counting)));
    }
    exit(ground.and_then(move |ground| {
        let mut before = job.clone();
        let last = before.way.steps.pop().ok_or("the trace has no event")?;
        let walk = ground.walk(&before)?;
        let number = walk.events.len() + 1;
        let impossible = |why: &str| format!("event {number} cannot happen with your current code: {why}");
        if let Some(stuck) = &walk.stuck {
            return Err(impossible(&stuck.why));
        }
        if let Some((_, error)) = &walk.failed {
            return Err(format!("in event {number} {}", failure(error)));
        }
        let state = walk.end();
        let event = Resolver::new(&job.way).event(&last.event, state).map_err(|why| impossible(&why))?;
        drop(silence);
        before_handler();
        state.step(&event, &ground.delivery).map(drop).map_err(|error| failure(&error).to_string())
    }))
}

#[inline(never)]
fn before_handler() {
    std::hint::black_box(());
}

fn exit(result: Result<(), String>) -> ! {
    let _reader_is_gone = match &result {
        Ok(()) => writeln!(io::stderr(), "The handler has returned."),
        Err(problem) => writeln!(io::stderr(), "error: {}", trace::text::one_line(problem)),
    };
    process::exit(result.is_err().into())
}
