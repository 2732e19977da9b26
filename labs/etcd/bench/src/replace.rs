//! `cargo lab bench replace`: all three members are replaced by joint consensus, under load.

use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use host::shell::{Console, ExitCode};

use crate::fsync::Fsync;
use crate::group::Group;
use crate::load::Load;
use crate::progress;
use crate::setup::{self, Failure, Out, Place};

/// The request of `replace`.
#[derive(Debug, clap::Args)]
pub(crate) struct Replace {
    #[command(flatten)]
    load: Load,
    #[command(flatten)]
    place: Place,
    #[command(flatten)]
    out: Out,
}

/// The number of members, and of the spares that replace them.
const MEMBERS: u16 = 3;

pub(crate) fn run(request: &Replace, console: &mut Console<'_>) -> Result<ExitCode, Failure> {
    let (program, disk) = (setup::program()?, request.place.disk()?);
    console.print(&[Fsync::measure(&disk)?.to_string()])?;
    let mut group = Group::with_spares(&program, &disk, MEMBERS, MEMBERS, &[])?;
    let old = group.endpoints().to_vec();
    let third = Duration::from_secs(request.load.seconds.into()) / 3;
    let (measured, steps) = thread::scope(|scope| {
        let (start, started) = mpsc::channel();
        let (group, program) = (&mut group, &program);
        let steps =
            scope.spawn(move || started.recv().ok().map(|begun| replace(group, program, begun, third)));
        let measured = progress::measure(&old, &request.load, console, move |begun| {
            let _has_panicked = start.send(begun);
        });
        (measured, steps.join().expect("it does not panic"))
    });
    let measured = measured?;
    let [added, changed, killed] = steps.expect("the load has begun")?;
    let steps = format!("replaced from {added:.1} s to {changed:.1} s, old members killed at {killed:.1} s");
    console.print(&[&steps])?;
    request.out.save(console, |path| measured.report.save_with(path, &steps))?;
    measured.check()?;
    let last = measured.report.seconds.last().and_then(|second| second.leader.as_ref());
    if last.is_none_or(|leader| old.contains(leader)) {
        return Err(Failure::Servers(
            "the load ended before a new member led; give more `--seconds`".to_owned(),
        ));
    }
    Ok(ExitCode::Success)
}

/// Changes the members after a third of the time, and kills the old ones after two. Returns the seconds at which the change began and
/// ended, and that of the kill.
fn replace(group: &mut Group, program: &Path, begun: Instant, third: Duration) -> Result<[f64; 3], Failure> {
    let now = || begun.elapsed().as_secs_f64();
    thread::sleep(third.saturating_sub(begun.elapsed()));
    let added = now();
    let mut change = Command::new(program);
    change.args(["member", "change", "4,5,6", "--dir"]).arg(group.folder()).stdin(Stdio::null());
    let failed = |why: &str| Failure::Servers(format!("`member change 4,5,6` failed: {}", why.trim()));
    let output = change.output().map_err(|error| failed(&error.to_string()))?;
    if !output.status.success() {
        return Err(failed(&String::from_utf8_lossy(&output.stderr)));
    }
    let changed = now();
    thread::sleep((2 * third).saturating_sub(begun.elapsed()));
    (0..MEMBERS.into()).for_each(|server| group.kill(server));
    Ok([added, changed, now()])
}
