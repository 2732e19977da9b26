//! Measures the memory, the threads and the CPU time of a process and its descendants.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::time::Duration;

/// The resources of a process and its descendants.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Usage {
    /// Resident bytes, other than those of mapped files.
    pub(super) memory: u64,
    /// The resident bytes and the ID of the largest process.
    pub(super) largest: (u64, u32),
    pub(super) threads: u64,
    /// User and system time, including that of reaped children.
    pub(super) cpu: Duration,
    /// Whether a thread is running, or is waiting for a CPU or the disk.
    pub(super) is_runnable: bool,
}

/// Measures a process and all its descendants in `/proc`.
pub(super) fn of(root: u32) -> Usage {
    // Kernels without CONFIG_PROC_CHILDREN need a scan of all processes.
    let scanned = (!Path::new("/proc/thread-self/children").exists()).then(children_of_all);
    let (mut usage, mut ticks) = (Usage::default(), 0);
    let (mut open, mut seen) = (vec![root], BTreeSet::new());
    while let Some(id) = open.pop() {
        let folder = Path::new("/proc").join(id.to_string());
        let Some(process) = stat(&folder).filter(|_| seen.insert(id)) else { continue };
        let resident = process.pages * rustix::param::page_size() as u64;
        let resident = resident.saturating_sub(mapped_files(&folder).unwrap_or(0));
        usage.memory += resident;
        usage.largest = usage.largest.max((resident, id));
        usage.threads += process.threads;
        ticks += process.ticks;
        for task in fs::read_dir(folder.join("task")).into_iter().flatten().flatten() {
            usage.is_runnable = usage.is_runnable || stat(&task.path()).is_some_and(|task| task.is_runnable);
            let children = fs::read_to_string(task.path().join("children")).unwrap_or_default();
            open.extend(children.split(' ').filter_map(|child| child.parse::<u32>().ok()));
        }
        open.extend(scanned.iter().filter_map(|all| all.get(&id)).flatten());
    }
    Usage { cpu: Duration::from_millis(ticks * 1000 / rustix::param::clock_ticks_per_second()), ..usage }
}

/// Returns the resident bytes of a process that belong to files. The kernel can drop them, and the compiler and the linker share most of theirs.
fn mapped_files(folder: &Path) -> Option<u64> {
    let status = fs::read_to_string(folder.join("status")).ok()?;
    let kib = status.lines().find_map(|line| line.strip_prefix("RssFile:")?.strip_suffix("kB"))?;
    Some(kib.trim().parse::<u64>().ok()? << 10)
}

fn children_of_all() -> BTreeMap<u32, Vec<u32>> {
    let mut children: BTreeMap<u32, Vec<u32>> = BTreeMap::new();
    for entry in fs::read_dir("/proc").into_iter().flatten().flatten() {
        let Some(id) = entry.file_name().to_str().and_then(|name| name.parse().ok()) else { continue };
        if let Some(process) = stat(&entry.path()) {
            children.entry(process.parent).or_default().push(id);
        }
    }
    children
}

/// The time that counts against a program's limit: its CPU time, plus the time in which all its threads were blocked. Waiting for
/// a CPU is free, so load costs no points. It never exceeds the wall-clock time, so using several CPUs costs none either.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Meter {
    wall: Duration,
    cpu: Duration,
    blocked: Duration,
}

impl Meter {
    /// Adds a sample, taken `wall` after the start.
    pub(super) fn add(&mut self, wall: Duration, usage: &Usage) {
        if !usage.is_runnable {
            self.blocked += wall.saturating_sub(self.wall).saturating_sub(usage.cpu.saturating_sub(self.cpu));
        }
        // A sample can miss a process that is being reaped.
        (self.wall, self.cpu) = (wall, self.cpu.max(usage.cpu));
    }

    pub(super) fn spent(&self) -> Duration {
        // Hostile code can hide CPU time in children that are never waited for.
        const MOST_SLOWDOWN: u32 = 20;
        (self.cpu + self.blocked).clamp(self.wall / MOST_SLOWDOWN, self.wall)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Stat {
    is_runnable: bool,
    parent: u32,
    ticks: u64,
    threads: u64,
    pages: u64,
}

fn stat(folder: &Path) -> Option<Stat> {
    parse(&String::from_utf8_lossy(&fs::read(folder.join("stat")).ok()?))
}

/// Fields 3, 4, 14 to 17, 20 and 24 of `/proc/<id>/stat`. The second is a name that may hold spaces and brackets.
fn parse(stat: &str) -> Option<Stat> {
    let (_, rest) = stat.rsplit_once(") ")?;
    let fields: Vec<&str> = rest.split(' ').collect();
    let number = |at: usize| fields.get(at)?.parse::<u64>().ok();
    Some(Stat {
        is_runnable: matches!(fields[0], "R" | "D"),
        parent: fields.get(1)?.parse().ok()?,
        ticks: (11..15).map(number).sum::<Option<u64>>()?,
        threads: number(17)?,
        pages: number(21)?,
    })
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "needs Linux")]
    fn counts_descendants_and_no_other_process() {
        let _in_use = std::hint::black_box(vec![1_u8; 2 << 20]);
        let own = of(std::process::id());
        assert!(mapped_files(Path::new("/proc/self")) > Some(1 << 20));
        assert!(own.memory > 1 << 20 && own.threads >= 1 && own.is_runnable, "{own:?}");
        assert_eq!(of(u32::MAX), Usage::default());
        let stat = "7 (a) b) S 3 7 7 0 -1 0 0 0 0 0 1 2 3 4 20 0 9 0 5 1000 42 0";
        assert_eq!(
            parse(stat),
            Some(Stat { is_runnable: false, parent: 3, ticks: 10, threads: 9, pages: 42 })
        );

        let mut shell = Command::new("sh");
        shell.args(["-c", "(echo; read line); true"]).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut shell = shell.spawn().unwrap();
        std::io::Read::read_exact(shell.stdout.as_mut().unwrap(), &mut [0]).unwrap();
        assert_eq!(of(shell.id()).threads, 2);
        assert_eq!(children_of_all()[&shell.id()].len(), 1);
        shell.wait().unwrap();
    }

    #[test]
    fn load_is_free_and_blocking_is_not() {
        let spent = |cpu_percent: u64, is_runnable| {
            let mut meter = Meter::default();
            for second in 1..=100 {
                let cpu = Duration::from_millis(second * cpu_percent * 10);
                meter.add(Duration::from_secs(second), &Usage { cpu, is_runnable, ..Usage::default() });
            }
            meter.spent().as_secs()
        };
        assert_eq!([spent(10, true), spent(100, true), spent(400, true)], [10, 100, 100]);
        assert_eq!([spent(0, false), spent(30, false), spent(0, true)], [100, 100, 5]);
    }
}
