//! The options and the titles of the systems to prove: those of a part's list, or one that the user describes.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::{CommandParser, LabOptions};
use prove::{Arguments, System};
use raft::small::{APPEND, LISTS, SmallSystem};
use raft::{AdminCommand, AdminParser};
use trace::numbers::counted;

const PARTS: &str = "2 (elections), 3 (replication), 4 (persistence) or 8 (membership)";
/// No proof gets anywhere near it.
const TERM_MAX: u64 = 1000;

/// The options that a title describes in words.
const DESCRIBED: [&str; 9] =
    ["part", "servers", "spare", "admin", "clients", "workload", "crashes", "max-term", "max-log"];

/// Returns the list of a part if nothing else is given, and otherwise the one system of the options.
pub(crate) fn systems(given: &Arguments) -> Result<Vec<System>, String> {
    let part = match given.get("part") {
        Some(part) => part.trim_start_matches("part"),
        None if given.is_empty() => return Err(format!("name a part, as in `--part 3`: {PARTS}")),
        None if given.contains_key("admin") || number(given, "spare") > 0 => "8",
        None => {
            // As in a search, persistence is checked, and nothing crashes unasked.
            let mut given = given.clone();
            default(&mut given, "crashes", 0);
            return Ok(vec![system("4", &given)?]);
        }
    };
    let Some((_, rows)) = LISTS.iter().find(|(name, _)| *name == part) else {
        return Err(format!(
            "`--part {part}` has no proofs; give {PARTS}. You can add a feature to these, such as `--snapshot-every 1`"
        ));
    };

    if given.keys().any(|name| name != "part") {
        return Ok(vec![system(part, given)?]);
    }
    rows.iter().map(|row| listed(part, row)).collect()
}

/// Returns a row of a part's list.
fn listed(part: &str, row: &SmallSystem) -> Result<System, String> {
    let admins = Vec::from_iter(row.admins.iter().map(|commands| commands.join(";")));
    let flag = |is_on: bool| is_on.then(|| "true".to_owned());
    let options = [
        ("servers", Some(row.voters.to_string())),
        ("spare", (row.spare > 0).then(|| row.spare.to_string())),
        ("admin", (!admins.is_empty()).then(|| admins.join("|"))),
        ("clients", Some(row.clients.to_string())),
        ("workload", (row.clients > 0).then(|| row.workload.join(","))),
        ("snapshot-every", row.snapshot_every.map(|every| every.to_string())),
        ("read-index", flag(row.read_index)),
        ("pre-vote", flag(row.pre_vote)),
        ("check-quorum", flag(row.check_quorum)),
        ("crashes", (row.crashes > 0).then(|| row.crashes.to_string())),
        ("max-term", Some(row.max_term.to_string())),
        ("max-log", row.max_log.map(|max| max.to_string())),
    ];
    let given = options.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?)));

    let has_transfer = admins.iter().any(|commands| commands.contains("TRANSFER"));
    let needs = has_transfer.then_some("leadership transfer (part 7)");
    Ok(System { needs, ..system(part, &given.collect())? })
}

/// Returns the value of an option. The lab reports one that is not a number.
fn number(arguments: &Arguments, name: &str) -> u64 {
    arguments.get(name).and_then(|value| value.parse().ok()).unwrap_or_default()
}

fn default(arguments: &mut Arguments, name: &str, value: impl ToString) {
    arguments.entry(name.to_owned()).or_insert_with(|| value.to_string());
}

/// Fills in the defaults.
fn system(part: &str, given: &Arguments) -> Result<System, String> {
    let mut all = given.clone();
    default(&mut all, "part", part);
    default(&mut all, "servers", 3);
    default(&mut all, "clients", u8::from(matches!(part, "3" | "4") || given.contains_key("workload")));
    default(&mut all, "max-term", 2);
    if part == "4" {
        default(&mut all, "crashes", 2);
    }

    let servers = number(&all, "servers");
    if servers + number(&all, "clients") > prover::NODES_MAX as u64 || number(&all, "max-term") > TERM_MAX {
        return Err(format!("a proof takes at most {} nodes and {TERM_MAX} terms", prover::NODES_MAX));
    }

    if part == "8" {
        // A new server replaces the last one.
        let staying = String::from_iter((1..servers).map(|server| format!("{server},")));
        default(&mut all, "admin", format!("LEARN:{new};CHANGE:{staying}{new}", new = servers + 1));
    }
    let admin = all.get("admin").cloned().unwrap_or_default();
    let texts = Vec::from_iter(admin.split([';', '|']).map(str::trim).filter(|text| !text.is_empty()));
    let commands = texts.iter().map(|text| AdminParser.command(text)).collect::<Result<Vec<_>, _>>()?;
    if all.contains_key("admin") {
        let learners = commands.iter().filter_map(|command| match command {
            AdminCommand::AddLearner(server) => server.number(),
            _ => None,
        });
        let last = learners.max();
        default(&mut all, "spare", u64::from(last.unwrap_or_default()).saturating_sub(servers));
    }

    // A leader may append every copy of a request, so logs need a bound.
    if number(&all, "clients") > 0 {
        default(&mut all, "workload", APPEND);
        let entries = entries(&all, &commands);
        default(&mut all, "max-log", entries);
    }
    Ok(System {
        title: title(&all, &commands),
        left_out: left_out(part, &all, &commands),
        needs: None,
        arguments: all,
    })
}

fn left_out(part: &str, all: &Arguments, commands: &[AdminCommand]) -> Vec<&'static str> {
    let is = |name: &str, value: &str| all.get(name).is_some_and(|given| given == value);
    let has_sequences = all.contains_key("admin") || all.get("workload").is_some_and(|it| it != APPEND);
    let is_transfer = |command: &AdminCommand| matches!(command, AdminCommand::TransferLeadership(_));
    let longest_log =
        if all.contains_key("max-log") { number(all, "max-log") } else { entries(all, commands) };

    let rows = [
        (part == "8" && commands.iter().all(is_transfer), "membership"),
        (changes(commands) > 1, "whether all changes fit into these bounds"),
        (number(all, "snapshot-every") > longest_log, "snapshots, since no log gets long enough"),
        (part == "2", "logs, persistence and membership"),
        (part == "3" && !is("durable", "true") || is("durable", "false"), "persistence (`--durable`)"),
        (has_sequences, "pauses between commands"),
    ];
    rows.into_iter().filter(|(applies, _)| *applies).map(|(_, what)| what).collect()
}

fn changes(commands: &[AdminCommand]) -> usize {
    commands.iter().filter(|it| matches!(it, AdminCommand::ChangeMembership { .. })).count()
}

/// Returns the length of a log with all commands, and with a no-op for each term.
fn entries(all: &Arguments, commands: &[AdminCommand]) -> u64 {
    let workload = all.get("workload").map(|text| text.replace(['\r', '\n'], ","));
    let of_client = LabOptions { workload, ..LabOptions::default() }.commands().unwrap_or_default().len();
    number(all, "clients") * of_client as u64
        + (commands.len() + changes(commands)) as u64
        + number(all, "max-term")
}

/// Writes a set of servers as `{1,2,4}`.
pub(crate) fn numbers(servers: &BTreeSet<Address>) -> String {
    let numbers = servers.iter().filter_map(|server| Some(server.number()?.to_string()));
    format!("{{{}}}", Vec::from_iter(numbers).join(","))
}

/// Describes a system: `{1,2}→{1,3}, crashes, up to term 2`.
fn title(all: &Arguments, commands: &[AdminCommand]) -> String {
    let servers = number(all, "servers");
    let first = BTreeSet::from_iter((1..=servers as u16).map(Address::server));
    let mut voters = vec![numbers(&first)];
    for command in commands {
        if let AdminCommand::ChangeMembership { voters: new, .. } = command {
            voters.push(numbers(new));
        }
    }

    let mut parts = match all.get("admin").filter(|_| !commands.is_empty()) {
        Some(admin) if voters.len() > 1 && !admin.contains('|') => vec![voters.join("→")],
        Some(admin) => vec![counted(servers, "server"), admin.clone()],
        None => vec![counted(servers, "server")],
    };
    if let clients @ 1.. = number(all, "clients") {
        let workload = all.get("workload").filter(|workload| *workload != APPEND);
        parts
            .push(counted(clients, "client") + &workload.map(|it| format!(" with {it}")).unwrap_or_default());
    }
    if number(all, "crashes") > 0 {
        parts.push("crashes".to_owned());
    }

    let others = all.iter().filter(|(name, _)| !DESCRIBED.contains(&name.as_str()));
    parts.extend(others.map(|(name, value)| format!("--{name} {value}")));
    let log = all.get("max-log").map(|max| format!(" and index {max}")).unwrap_or_default();
    parts.push(format!("up to term {}{log}", number(all, "max-term")));
    parts.join(", ")
}
