//! `cargo lab up`: starts the nodes of a cluster that do not run, and shows their states until it is ended.

use std::ffi::OsString;
use std::path::Path;
use std::thread;
use std::time::Duration;

use deploy::{Cluster, ClusterError, Gateway, Plan, PlanError};
use framework::testing::{Lab, LabOptions};
use host::shell::{Console, ExitCode};

use super::options::{self, Folder, Up};
use super::{Problem, backup, cluster, table, up_again};

/// The time within which a cluster can answer that has just started.
const READY: Duration = Duration::from_secs(10);

/// The option of labs whose groups can grow: the number of servers that wait to be added.
const SPARE: &str = "spare";

/// The time between two looks at the nodes.
const ROUND: Duration = Duration::from_millis(200);

pub(super) fn run(
    lab: &dyn Lab,
    gateway: Option<&dyn Gateway>,
    args: &[OsString],
    console: &mut Console<'_>,
) -> Result<ExitCode, Problem> {
    let request = options::up(lab, gateway, args)?;
    let mut cluster_of_folder = open(lab, gateway, &request, console)?;
    let nodes = cluster_of_folder.plan().active();
    // One lost disk does not keep the others from starting.
    let started: Vec<_> = nodes.iter().map(|node| cluster_of_folder.start(*node, !request.detach)).collect();
    started.into_iter().collect::<Result<(), _>>().map_err(cluster)?;
    let mut ready = cluster_of_folder.wait_until_ready(READY);
    while ready.is_ok() && Plan::backup(&request.folder.path).exists() {
        thread::sleep(ROUND);
        ready = cluster_of_folder.wait_until_ready(READY);
    }
    let how = how_to_ask(lab, gateway, &cluster_of_folder, &request.folder);
    if request.detach {
        ready.map_err(|error| not_ready(&error, cluster_of_folder.plan()))?;
        let end = format!("stop: {} down --dir {}", host::shell::program(), request.folder.quoted());
        let lines =
            [table::lines(&table::states(&mut cluster_of_folder)), vec![String::new()], how, vec![end]]
                .concat();
        let written = console.print(&lines);
        return Ok(console.written(written, ExitCode::Success));
    }
    // A node that has ended stays in the table with its reason; but if nothing ever ran, there is nothing to watch.
    if let Err(problem) = ready
        && nodes.iter().all(|node| cluster_of_folder.process(*node).is_none())
    {
        return Err(cluster(problem));
    }
    let end = format!("stop: Ctrl-C; {} restarts the nodes from their disks", up_again(lab, &request.folder));
    watch(&mut cluster_of_folder, &[vec![String::new()], how, vec![end]].concat(), console)
}

/// Explains why a cluster does not answer. Retired nodes may be the reason.
fn not_ready(error: &ClusterError, plan: &Plan) -> Problem {
    if !matches!(error, ClusterError::NotReady(_)) || plan.retired.is_empty() {
        return cluster(error);
    }
    let retired = plan.retired.iter().map(ToString::to_string).collect::<Vec<_>>().join(",");
    cluster(format!(
        "{error}; if the quorum needs a retired node, run `down`, then `up` with `--reinstate {retired}`"
    ))
}

fn how_to_ask(
    lab: &dyn Lab,
    gateway: Option<&dyn Gateway>,
    cluster: &Cluster,
    folder: &Folder,
) -> Vec<String> {
    let example = options::example(lab);
    let ask = format!(
        "ask:  {} ask --dir {} {}",
        host::shell::program(),
        folder.quoted(),
        host::shell::quoted(&example)
    );
    let by_gateway = gateway.map(|gateway| gateway.usage(cluster.plan()));
    let by_gateway = by_gateway.map(|(what, example)| format!("{:<6}{example}", format!("{what}:")));
    let has_commands = lab.default_workload().is_some() || host::shell::Standalone::get().is_none();
    by_gateway.into_iter().chain(has_commands.then_some(ask)).collect()
}

/// Opens the cluster in the folder, or makes one.
fn open(
    lab: &dyn Lab,
    gateway: Option<&dyn Gateway>,
    request: &Up,
    console: &mut Console<'_>,
) -> Result<Cluster, Problem> {
    let run = &request.folder.path;
    let program = std::env::current_exe().map_err(cluster)?;
    let plan = match Plan::load(run) {
        Err(PlanError::Missing { .. }) if request.retire.is_empty() && request.reinstate.is_empty() => {
            return create(lab, gateway, request, &program, console);
        }
        plan => plan.map_err(cluster)?,
    };
    let folder = request.folder.quoted();
    if plan.lab != lab.name() {
        return Err(cluster(format!(
            "{folder} has a cluster of the lab `{}`; give another folder",
            plan.lab
        )));
    }
    if request.restore.is_some() {
        return Err(cluster(format!("{folder} already has a cluster; restore into a new folder")));
    }
    let Some(options) = continued(lab, &plan.options, request, gateway.map_or(&[], Gateway::own_options))
    else {
        return Err(cluster(format!(
            "the cluster in {folder} was made with other options; leave them out, or give another folder"
        )));
    };
    if let Some(node) =
        request.retire.iter().chain(&request.reinstate).find(|node| !plan.nodes.contains_key(node))
    {
        return Err(cluster(format!("the cluster in {folder} has no node `{node}`")));
    }
    let mut cluster_of_folder = Cluster::open(run).map_err(cluster)?;
    let mut changed = plan.clone();
    request.operation.apply(&mut changed);
    changed.retired.retain(|node| !request.reinstate.contains(node));
    if changed.active().iter().all(|node| request.retire.contains(node)) {
        return Err(cluster("`--retire` would leave no node, so nothing was changed"));
    }
    let needs_restart = changed != plan || options != plan.options;
    let mut affected = plan.nodes.keys().filter(|node| needs_restart || request.retire.contains(node));
    if let Some(node) = affected.find(|node| cluster_of_folder.process(**node).is_some()) {
        return Err(cluster(format!(
            "{node} runs with other options; first run `{} down --dir {folder}`",
            host::shell::program()
        )));
    }
    cluster_of_folder.renew(&program, request.port).map_err(cluster)?;
    if options != plan.options {
        cluster_of_folder.grow(lab, options).map_err(cluster)?;
    }
    let configured = cluster_of_folder.configure(|plan| {
        request.operation.apply(plan);
        plan.retired = changed.retired;
        plan.retired.extend(&request.retire);
    });
    configured.map_err(cluster)?;
    Ok(cluster_of_folder)
}

/// Returns the options with which a cluster continues; `None` if the request changes anything but to add spares, or one of
/// the `free` options.
fn continued(lab: &dyn Lab, stored: &LabOptions, request: &Up, free: &[&str]) -> Option<LabOptions> {
    let mut options = stored.clone();
    for name in request.given.iter().filter(|name| free.contains(name)) {
        options.own.insert((*name).to_owned(), request.lab.own.get(*name)?.clone());
    }
    if let (Ok(old), Ok(new)) = (stored.own::<u16>(SPARE), request.lab.own::<u16>(SPARE))
        && new > old
    {
        options.own.insert(SPARE.to_owned(), new.to_string());
    }
    // A cluster from before an option existed has its default.
    let is_same = lab.options().iter().filter(|option| request.given.contains(&option.name)).all(|option| {
        request.lab.own[option.name] == options.own.get(option.name).map_or(option.default, String::as_str)
    });
    (is_same && request.lab.servers.is_none_or(|servers| Some(servers) == stored.servers)).then_some(options)
}

/// Makes a cluster. A backup is checked before anything is written.
fn create(
    lab: &dyn Lab,
    gateway: Option<&dyn Gateway>,
    request: &Up,
    program: &Path,
    console: &mut Console<'_>,
) -> Result<Cluster, Problem> {
    let backup = request.restore.as_deref().map(|path| {
        backup::read(lab, gateway, path)
            .map_err(|why| Problem::BadFile(format!("cannot restore `{}`: {why}", path.display())))
    });
    let backup = backup.transpose()?;
    let mut new = Cluster::create(&request.folder.path, lab, request.lab.clone(), program, request.port)
        .map_err(cluster)?;
    if let Some(backup) = backup {
        new.restore(&backup.bytes).map_err(cluster)?;
        let _reader_is_gone = console.print(&backup.report);
    }
    new.configure(|plan| request.operation.apply(plan)).map_err(cluster)?;
    Ok(new)
}

/// Shows the nodes until somebody ends this process, and with it those that it started.
fn watch(cluster: &mut Cluster, hints: &[String], console: &mut Console<'_>) -> Result<ExitCode, Problem> {
    let mut shown: Vec<String> = Vec::new();
    loop {
        let lines = table::lines(&table::states(cluster));
        let written = if console.terminal {
            let lines = [lines, hints.to_vec()].concat();
            let written = draw(console, &lines, shown.len());
            shown = lines;
            written
        } else {
            let hints = if shown.is_empty() { hints } else { &[] };
            let news: Vec<String> = lines.iter().filter(|line| !shown.contains(line)).cloned().collect();
            shown = lines;
            console.print(&[&news[..], hints].concat())
        };
        if written.is_err() {
            return Ok(ExitCode::Success);
        }
        thread::sleep(ROUND);
    }
}

/// Draws lines over the last ones. Lines that are too long are cut by the terminal.
fn draw(console: &mut Console<'_>, lines: &[String], before: usize) -> std::io::Result<()> {
    let mut text = String::from("\x1b[?7l");
    if before > 0 {
        text.push_str(&format!("\x1b[{before}A"));
    }
    for line in lines {
        text.push_str(line);
        text.push_str("\x1b[K\n");
    }
    text.push_str("\x1b[J\x1b[?7h");
    console.out.write_all(text.as_bytes())?;
    console.out.flush()
}
