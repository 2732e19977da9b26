//! Random systems of this lab, for `--strategy auto` and the guided tests.

use framework::testing::LabOptions;

/// The systems in turn: the part whose feature each exercises, its initial members and its spare servers. The first ones get the longest
/// searches, so they differ most.
const SYSTEMS: [(u8, u16, u16); 19] = [
    (4, 3, 0),
    (8, 3, 1),
    (5, 3, 0),
    (7, 3, 0),
    (8, 1, 2),
    (6, 3, 0),
    (3, 5, 0),
    (8, 3, 0),
    (4, 1, 0),
    (8, 2, 2),
    (7, 3, 0),
    (8, 3, 2),
    (3, 3, 0),
    (7, 2, 0),
    (8, 1, 1),
    (5, 4, 0),
    (2, 5, 0),
    (8, 2, 1),
    (7, 5, 0),
];

/// Returns a random number below its argument.
type Below<'a> = &'a mut dyn FnMut(usize) -> usize;

/// Draws the options of a system. The feature of its part is always on, and those of earlier parts half of the time.
pub(crate) fn options(given: &LabOptions, number: usize, below: Below<'_>) -> Vec<(&'static str, String)> {
    let (part, mut members, spare) = SYSTEMS[number % SYSTEMS.len()];
    if number >= SYSTEMS.len() && part < 8 && below(2) == 0 {
        members = [1, 2, 3, 3, 4, 5][below(6)];
    }
    let mut has = |feature: u8| part == feature || part > feature && below(2) == 0;
    let (crashes, snapshots, read_index, stable) = (has(4), has(5), has(6), has(7));
    let members = given.servers.unwrap_or(members);
    let servers = members.saturating_add(given.own("spare").ok().filter(|spare| *spare > 0).unwrap_or(spare));
    let admins: Vec<Vec<String>> = match part {
        7 => vec![(0..below(3)).map(|_| format!("TRANSFER:{}", 1 + below(members.into()))).collect()],
        // A second administrator does not wait for the first one's change.
        8 if servers > 1 => (0..[1, 1, 2][below(3)])
            .map(|admin| drawn_changes(below, members, servers, stable && admin == 0))
            .collect(),
        _ => Vec::new(),
    };
    let admin = Vec::from_iter(admins.iter().map(|commands| commands.join(";"))).join("|");
    let clients = match part {
        2 => 0,
        8 if !read_index => below(2),
        // With one client and two crashes, a single server can be exhausted.
        _ if servers == 1 => 1,
        _ => 2,
    };
    let workload = if read_index {
        "APPEND:k:%a.%i,GET:k,APPEND:k:%a.%i,GET:k"
    } else {
        "APPEND:k:%a.%i,APPEND:k:%a.%i,GET:k"
    };
    let (pre_vote, check_quorum) = [(stable, stable), (stable, false), (false, stable)][below(3)];
    let optional = [
        (clients > 0, "workload", workload.to_owned()),
        (servers > members, "spare", (servers - members).to_string()),
        (!admin.is_empty(), "admin", admin),
        (crashes, "crashes", if servers == 1 { "2" } else { "6" }.to_owned()),
        (snapshots, "snapshot-every", [1, 2, 2, 3][below(4)].to_string()),
        (stable || part > 3 && below(4) == 0, "noop", "true".to_owned()),
        (read_index, "read-index", "true".to_owned()),
        (pre_vote, "pre-vote", "true".to_owned()),
        (check_quorum, "check-quorum", "true".to_owned()),
    ];
    let always =
        [("servers", members.to_string()), ("clients", clients.to_string()), ("steps", "true".to_owned())];
    always
        .into_iter()
        .chain(optional.into_iter().filter(|(is_on, ..)| *is_on).map(|(_, name, value)| (name, value)))
        .collect()
}

/// Draws commands that add, remove, demote and replace servers. A few have to be refused. `servers` is at least 2.
pub fn drawn_changes(below: Below<'_>, members: u16, servers: u16, transfers: bool) -> Vec<String> {
    let (mut voters, mut learners): (Vec<u16>, Vec<u16>) = ((1..=members).collect(), Vec::new());
    let mut commands = Vec::new();
    while commands.len() < 5 {
        let next: Vec<u16> = (1..=servers)
            .filter(|server| below(100) < if voters.contains(server) { 50 } else { 75 })
            .collect();
        if next.is_empty() || next == voters {
            continue;
        }
        for server in (1..=servers).filter(|server| !voters.contains(server)) {
            if !learners.contains(&server) && (next.contains(&server) || below(100) < 50) {
                commands.push(format!("LEARN:{server}"));
                learners.push(server);
            }
        }
        let retain = below(100) < 35;
        let numbers: Vec<String> = next.iter().map(u16::to_string).collect();
        commands.push(format!("{}:{}", if retain { "RETAIN" } else { "CHANGE" }, numbers.join(",")));
        learners.extend(voters.iter().filter(|_| retain));
        learners.retain(|learner| !next.contains(learner));
        voters = next;
        commands.extend(learners.pop_if(|_| below(100) < 30).map(|learner| format!("FORGET:{learner}")));
        if transfers && below(100) < 30 {
            commands.push(format!("TRANSFER:{}", 1 + below(servers.into())));
        }
        if below(100) < 10 {
            commands.push("CHANGE:".to_owned());
        }
    }
    commands
}
