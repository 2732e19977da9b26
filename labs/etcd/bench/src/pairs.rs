//! `cargo lab bench pairs`: this lab and a real etcd are measured in turns, so that whatever else the machine does is the same for both.

use host::shell::{Console, ExitCode};

use crate::fsync::Fsync;
use crate::group::Group;
use crate::load::{self, Load};
use crate::setup::{self, Failure, Out, Place, runtime};
use crate::table::{Column, Row, Table};

/// The request of `pairs`.
#[derive(Debug, clap::Args)]
pub(crate) struct Pairs {
    /// Number of pairs of runs for each workload
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub(crate) pairs: u32,
    /// Seconds of each measurement
    #[arg(long, value_name = "N", default_value_t = 5, value_parser = clap::value_parser!(u32).range(1..=3600))]
    pub(crate) seconds: u32,
    /// Number of keys
    #[arg(long, value_name = "N", default_value_t = 1000, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) keys: u64,
    #[command(flatten)]
    pub(crate) place: Place,
    #[command(flatten)]
    pub(crate) out: Out,
}

/// The servers of each group.
const SERVERS: u16 = 3;

/// The behavior of one group under a load.
#[derive(Clone, Copy, Debug)]
struct Seen {
    rate: f64,
    p99: f64,
    /// Processor time of all servers for a request, in microseconds.
    processor: Option<f64>,
}

pub(crate) fn run(request: &Pairs, console: &mut Console<'_>) -> Result<ExitCode, Failure> {
    let program = setup::program()?;
    let disk = &request.place.disk()?;
    let mut groups = [Group::of_lab(&program, disk, SERVERS, &[])?, Group::of_etcd(disk, SERVERS)?];
    let load = |clients, reads| Load {
        clients,
        reads,
        keys: request.keys,
        seconds: request.seconds,
        ..Load::default()
    };
    let loads = [
        ("put, 1 client", load(1, 0)),
        ("put, 8 clients", load(8, 0)),
        ("put, 64 clients", load(64, 0)),
        ("get, 8 clients", load(8, 100)),
        ("get, 64 clients", load(64, 100)),
    ];
    let column = |name, panel, decimals| Column { name, panel, decimals };
    let mut table = Table {
        title: "medians",
        columns: vec![
            column("ops/s", "", 0),
            column("of etcd", "", 0),
            column("ratio", "", 2),
            column("p99 ms", "", 1),
            column("of etcd", "", 1),
            column("ratio", "", 2),
            column("cpu µs/op", "", 0),
            column("of etcd", "", 0),
            column("ratio", "", 2),
            column("fsync ms", "", 2),
        ],
        rows: Vec::new(),
    };
    for (name, load) in loads {
        let fsync = Fsync::measure(disk)?;
        console.print(&[fsync.to_string()])?;
        let mut seen: [Vec<Seen>; 2] = [Vec::new(), Vec::new()];
        for pair in 0..request.pairs {
            for turn in 0..2 {
                // Who is first changes from pair to pair.
                let group = (pair as usize + turn) % 2;
                seen[group].push(look(&mut groups[group], &load)?);
            }
            let last = |group: usize| seen[group].last().map_or(0.0, |seen| seen.rate);
            let ratio = last(0) / last(1);
            console.print(&[format!("{name}: {:.0} ops/s, etcd {:.0}: {ratio:.2}", last(0), last(1))])?;
        }
        table.rows.push(Row {
            name: name.to_owned(),
            at: 0.0,
            values: [compare(&seen), vec![Some(fsync.p50)]].concat(),
        });
    }
    console.print(&[vec![String::new()], table.lines()].concat())?;
    request.out.save(console, |path| table.save(path))
}

fn look(group: &mut Group, load: &Load) -> Result<Seen, Failure> {
    let endpoints = group.endpoints().to_vec();
    let before = group.processor_time();
    let measured = runtime()?.block_on(load::run(&endpoints, load, drop, |_| {}));
    let measured = measured.map_err(|status| Failure::Servers(status.message().to_owned()))?;
    measured.check()?;
    let report = measured.report;
    let used = group.processor_time().zip(before).map(|(after, before)| after.saturating_sub(before));
    #[expect(clippy::cast_precision_loss, reason = "less than a billion requests")]
    let processor = used.map(|used| used.as_secs_f64() * 1e6 / report.all.count.max(1) as f64);
    Ok(Seen { rate: report.all.rate, p99: report.all.p99, processor })
}

/// The medians of both groups, and the medians of the ratios of pairs.
fn compare([ours, theirs]: &[Vec<Seen>; 2]) -> Vec<Option<f64>> {
    let values: [fn(&Seen) -> Option<f64>; 3] = [|s| Some(s.rate), |s| Some(s.p99), |s| s.processor];
    let each = values.map(|value| {
        let ratio = |(ours, theirs): (&Seen, &Seen)| Some(value(ours)? / value(theirs)?);
        [
            median(ours.iter().map(value)),
            median(theirs.iter().map(value)),
            median(ours.iter().zip(theirs).map(ratio)),
        ]
    });
    each.concat()
}

fn median(values: impl Iterator<Item = Option<f64>>) -> Option<f64> {
    let mut values: Vec<f64> = values.collect::<Option<_>>()?;
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied()
}
