//! Experiments: the same disturbances happen to processes, which are measured, and in virtual time, where only messages and timers
//! take time. Where the two differ is what disks and processors do.

use std::ops::Range;
use std::path::Path;
use std::thread;
use std::time::Duration;

use clap::ValueEnum;
use etcd::Etcd;
use framework::Address;
use framework::testing::{Lab, LabOptions};
use host::shell::{Console, ExitCode};
use runner::{Action, Latency, Run, Scope, Settings};

use crate::elections;
use crate::group::Group;
use crate::load::{Load, measure};
use crate::report::Report;
use crate::setup::{self, Failure, Out, Place, runtime};
use crate::table::{Column, Row, Table};

/// The request of `experiment`.
#[derive(Debug, clap::Args)]
pub(crate) struct Experiment {
    /// The question
    pub(crate) question: Question,
    /// Seconds of each measurement
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(2..=3600))]
    pub(crate) seconds: u32,
    #[command(flatten)]
    pub(crate) place: Place,
    #[command(flatten)]
    pub(crate) out: Out,
}

/// The time that a message takes in virtual time: on one machine mostly the wait for a disk.
const MESSAGE: Range<Duration> = Duration::from_micros(500)..Duration::from_micros(1500);

/// The commands of the client in virtual time. Others would not change what it sees, and the cost grows with the square of the log.
const VIRTUAL: usize = 4000;

/// The time in which a slow server stands still four times.
const PERIOD: Duration = Duration::from_secs(2);

/// The question of an experiment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Question {
    /// Failover time, for short and long election timeouts
    Elections,
    /// The cost of more servers
    Servers,
    /// The effect of servers that are paused most of the time
    Stragglers,
    /// Throughput by share of reads, with and without `ReadIndex`
    Reads,
    /// The number of servers that can be killed
    Failures,
}

/// Something that happens to some of the servers.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Disturbance {
    Nothing,
    /// The last servers are killed, followers first.
    Kill(u16),
    /// The last servers stand still, followers first, but for a tenth of the time.
    Slow(u16),
}

/// A group to which something happens: processes, or nodes in virtual time.
pub(crate) trait World {
    /// The number of the leader, if there is one.
    fn leader(&mut self) -> Option<u16>;
    fn act(&mut self, action: Action) -> Result<(), Failure>;
    fn wait(&mut self, time: Duration) -> Result<(), Failure>;
}

impl Disturbance {
    /// Lets it happen to a group with some servers for some time.
    fn happen(self, world: &mut dyn World, servers: u16, time: Duration) -> Result<(), Failure> {
        let rounds = u32::try_from(time.as_millis() / PERIOD.as_millis()).unwrap_or(u32::MAX);
        let leader = world.leader();
        let followers = || (1..=servers).rev().filter(move |server| Some(*server) != leader).chain(leader);
        let node = Address::server;
        match self {
            Self::Nothing => world.wait(time)?,
            Self::Kill(count) => {
                for server in followers().take(count.into()) {
                    world.act(Action::Crash(node(server)))?;
                }
                world.wait(time)?;
            }
            Self::Slow(count) => {
                let slow: Vec<u16> = followers().take(count.into()).collect();
                for _ in 0..rounds * 4 {
                    slow.iter().try_for_each(|server| world.act(Action::Pause(node(*server))))?;
                    world.wait(PERIOD * 9 / 40)?;
                    slow.iter().try_for_each(|server| world.act(Action::Resume(node(*server))))?;
                    world.wait(PERIOD / 40)?;
                }
            }
        }
        Ok(())
    }
}

impl World for Group {
    fn leader(&mut self) -> Option<u16> {
        let leader = Group::leader(self)?;
        u16::try_from(leader + 1).ok()
    }

    fn act(&mut self, action: Action) -> Result<(), Failure> {
        let index = |node: Address| usize::from(node.number().unwrap_or(1) - 1);
        match action {
            Action::Crash(node) => self.kill(index(node)),
            Action::Pause(node) => self.pause(index(node), true)?,
            Action::Resume(node) => self.pause(index(node), false)?,
            other => unreachable!("no disturbance has {other:?}"),
        }
        Ok(())
    }

    fn wait(&mut self, time: Duration) -> Result<(), Failure> {
        thread::sleep(time);
        Ok(())
    }
}

impl World for Run {
    fn leader(&mut self) -> Option<u16> {
        self.inspect(|view| {
            let leads = |node: &Address| {
                let ready =
                    |own| view.any_node(own).is_some_and(|node| Etcd.summary(own, node).ready == Some(true));
                node.label() == "server" && view.is_up(*node) && ready(*node)
            };
            view.addresses().find(leads)?.number()
        })
    }

    fn act(&mut self, action: Action) -> Result<(), Failure> {
        Ok(Run::act(self, &action)?)
    }

    fn wait(&mut self, time: Duration) -> Result<(), Failure> {
        Ok(self.run_for(time)?)
    }
}

/// One line of an experiment.
struct Case {
    name: String,
    at: f64,
    servers: u16,
    /// Options of `cargo lab up etcd`.
    options: &'static [(&'static str, &'static str)],
    disturbance: Disturbance,
    load: Load,
}

impl Question {
    /// The title of the cases, and these; none for [`Question::Elections`], which needs no load.
    fn cases(self, seconds: u32) -> (&'static str, Vec<Case>) {
        let load = Load { clients: 16, seconds, ..Load::default() };
        let case = |name: String, at: u16, servers, disturbance| Case {
            name,
            at: at.into(),
            servers,
            options: &[],
            disturbance,
            load: load.clone(),
        };
        match self {
            Self::Elections => ("", Vec::new()),
            Self::Servers => {
                let cases = [1, 3, 5, 7, 9, 11].map(|n| case(n.to_string(), n, n, Disturbance::Nothing));
                ("servers", cases.into())
            }
            Self::Stragglers => {
                ("slow of 5", (0..=3).map(|n| case(n.to_string(), n, 5, Disturbance::Slow(n))).collect())
            }
            Self::Failures => {
                ("killed of 5", (0..=3).map(|n| case(n.to_string(), n, 5, Disturbance::Kill(n))).collect())
            }
            Self::Reads => {
                let both: [(&str, &'static [_]); 2] =
                    [("", &[]), (", in the log", &[("read-index", "false")])];
                let cases = both.into_iter().flat_map(|(how, options)| {
                    let load = &load;
                    [0, 50, 90, 100].map(move |reads| Case {
                        name: format!("{reads} %{how}"),
                        at: reads.into(),
                        servers: 3,
                        options,
                        disturbance: Disturbance::Nothing,
                        load: Load { reads, ..load.clone() },
                    })
                });
                ("reads", cases.collect())
            }
        }
    }
}

pub(crate) fn run(request: &Experiment, console: &mut Console<'_>) -> Result<ExitCode, Failure> {
    let (program, disk) = (setup::program()?, request.place.disk()?);
    let table = if request.question == Question::Elections {
        elections::table(&program, &disk, Duration::from_secs(request.seconds.into()), console)?
    } else {
        under_load(request, &program, &disk, console)?
    };
    console.print(&[vec![String::new()], table.lines()].concat())?;
    request.out.save(console, |path| table.save(path))
}

/// Measures each case of a question.
fn under_load(
    request: &Experiment,
    program: &Path,
    disk: &Path,
    console: &mut Console<'_>,
) -> Result<Table, Failure> {
    let (title, cases) = request.question.cases(request.seconds);
    let column = |name, panel, decimals| Column { name, panel, decimals };
    let (latency, gap) = ("Latency of half of the requests in ms", "Longest time without a response in ms");
    let columns = vec![
        column("ops/s", "Requests a second", 0),
        column("cpu µs/op", "", 0),
        column("p99 ms", "", 1),
        column("p50 ms", latency, 2),
        column("predicted", latency, 2),
        column("gap ms", gap, 0),
        column("predicted", gap, 0),
    ];
    let mut table = Table { title, columns, rows: Vec::new() };
    for case in cases {
        console.print(&[format!("{title}: {} …", case.name)])?;
        let given: Vec<String> =
            case.options.iter().map(|(name, value)| format!("--{name}={value}")).collect();
        let given: Vec<&str> = given.iter().map(String::as_str).collect();
        let mut group = Group::of_lab(program, disk, case.servers, &given)?;
        let before = group.processor_time();
        let report = disturbed(&mut group, &case)?;
        let used = group.processor_time().zip(before).and_then(|(after, before)| after.checked_sub(before));
        #[expect(clippy::cast_precision_loss, reason = "less than a billion requests")]
        let count = report.all.count.max(1) as f64;
        let processor =
            used.filter(|_| matches!(case.disturbance, Disturbance::Nothing | Disturbance::Slow(_)));
        let predicted = predict(&case)?;
        let answered = (report.all.count > 0).then_some(report.all.p50);
        let values = vec![
            Some(report.all.rate),
            processor.map(|used| used.as_secs_f64() * 1e6 / count),
            answered.map(|_| report.all.p99),
            answered,
            predicted.map(|(latency, _)| latency),
            Some(report.longest_gap_ms),
            predicted.map(|(_, gap)| gap),
        ];
        table.rows.push(Row { name: case.name, at: case.at, values });
    }
    Ok(table)
}

/// Measures a group while something happens to it.
fn disturbed(group: &mut Group, case: &Case) -> Result<Report, Failure> {
    let endpoints = group.endpoints().to_vec();
    let time = Duration::from_secs(case.load.seconds.into());
    thread::scope(|scope| {
        let measured = scope.spawn(|| {
            runtime()?.block_on(async {
                let report = measure(&endpoints, &case.load, |_| {}).await;
                report.map_err(|status| Failure::Servers(status.message().to_owned()))
            })
        });
        let happened = case.disturbance.happen(group, case.servers, time);
        let report = measured.join().map_err(|_| Failure::Other("the measurement panicked".to_owned()))?;
        happened.and(report)
    })
}

/// The latency of half of the requests and the longest time without a response in virtual time, in milliseconds.
fn predict(case: &Case) -> Result<Option<(f64, f64)>, Failure> {
    let reads = usize::from(case.load.reads);
    // Spread evenly: `i * reads / 100` grows at each read.
    let is_read = |i: usize| (i + 1) * reads / 100 > i * reads / 100;
    let commands: Vec<String> =
        (0..VIRTUAL).map(|i| if is_read(i) { "GET:k".to_owned() } else { format!("PUT:k:{i}") }).collect();
    let own = case.options.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
    let options = LabOptions {
        servers: Some(case.servers),
        clients: Some(1),
        workload: Some(commands.join(",")),
        own,
        ..LabOptions::default()
    };
    let mut run = simulated(options)?;
    // The first election is not part of it.
    let begin = Duration::from_secs(1);
    run.wait(begin)?;
    let time = Duration::from_secs(case.load.seconds.into());
    case.disturbance.happen(&mut run, case.servers, time)?;
    let operations = run.operations();
    let mut times: Vec<(Duration, Duration)> = operations
        .iter()
        .filter_map(|operation| {
            Some((operation.returned_at()?, operation.returned_at()? - operation.invoked_at))
        })
        .filter(|(at, _)| *at >= begin)
        .collect();
    times.sort_unstable();
    let returns = times.iter().map(|(at, _)| *at);
    // Without any commands left, silence means nothing.
    let last = if operations.len() < commands.len() { Some(begin + time) } else { None };
    let ends = returns.clone().chain(last);
    let gap = std::iter::once(begin).chain(returns).zip(ends).map(|(from, to)| to.saturating_sub(from)).max();
    let mut latencies: Vec<Duration> = times.into_iter().map(|(_, latency)| latency).collect();
    latencies.sort_unstable();
    let median = latencies.get(latencies.len() / 2).copied();
    let ms = |time: Duration| time.as_secs_f64() * 1e3;
    Ok(median.zip(gap).map(|(median, gap)| (ms(median), ms(gap))))
}

/// The system of some options in virtual time, before its first event. Options of the lab that are missing have their defaults.
pub(crate) fn simulated(mut options: LabOptions) -> Result<Run, Failure> {
    for option in Etcd.options() {
        options.own.entry(option.name.to_owned()).or_insert_with(|| option.default.to_owned());
    }
    let scenario = Etcd.scenario(&options).map_err(Failure::Other)?;
    let latency = Latency::between(MESSAGE.start, MESSAGE.end);
    let settings = Settings::simulated(1).network(|network| network.latency(Scope::Network, latency));
    Ok(Run::new(&scenario.system, settings)?)
}
