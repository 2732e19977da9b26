//! The options that `--part` stands for.

use framework::testing::LabOptions;

const TOPICS: &str = "2 elections, 3 replication, 4 persistence, 5 snapshots, 6 reads, 7 pre-vote and transfers, 8 membership, 9 leases";

/// Returns the part whose search is wanted, if there is one. Older traces and clusters lack the option.
pub(crate) fn part(options: &LabOptions) -> Result<Option<u8>, String> {
    let Some(text) = options.own.get("part").filter(|text| !text.is_empty()) else { return Ok(None) };
    match text.trim_start_matches("part").parse() {
        Ok(part @ 2..=9) => Ok(Some(part)),
        _ => Err(format!("`--part {text}` has no search; give a number from 2 to 9: {TOPICS}")),
    }
}

/// Returns the options of a small system that uses the feature of the given part.
pub(crate) fn preset(given: &LabOptions) -> Vec<(&'static str, String)> {
    let Ok(Some(part)) = part(given) else { return Vec::new() };
    let members = given.servers.unwrap_or(3);
    let spare = members.saturating_add(1);
    let option = |name, value: &str| (name, value.to_owned());

    let mut preset = vec![("durable", (part >= 4).to_string())];
    preset.extend(match part {
        2 => vec![option("clients", "0")],
        3 => Vec::new(),
        4 => vec![option("crashes", "1")],
        5 => vec![option("snapshot-every", "2"), option("crashes", "1")],
        6 => vec![option("read-index", "true")],
        7 => vec![
            option("pre-vote", "true"),
            option("check-quorum", "true"),
            ("admin", format!("TRANSFER:{members}")),
        ],
        8 => {
            // The spare server replaces server1.
            let voters = Vec::from_iter((2..=spare).map(|server| server.to_string())).join(",");
            vec![option("spare", "1"), ("admin", format!("LEARN:{spare};CHANGE:{voters}"))]
        }
        _ => vec![option("lease", "true")],
    });
    preset
}

/// Returns the options of an exhaustive search of part 8: with three voters and a client, it would not even reach C<sub>old,new</sub>.
pub(crate) fn small_system(given: &LabOptions) -> &'static [(&'static str, Option<&'static str>)] {
    // Without the no-op, only a client's command lets a change begin.
    let is_unusual = given.own("noop") == Ok(false)
        || given.own("lease") == Ok(true)
        || given.own("pipelining") == Ok(true);
    match part(given) {
        Ok(Some(8)) if !is_unusual => &[
            ("servers", Some("2")),
            ("spare", Some("1")),
            ("clients", Some("0")),
            ("admin", Some("LEARN:3;CHANGE:1,3")),
            ("max-term", Some("1")),
            ("reduce", None),
        ],
        _ => &[],
    }
}
