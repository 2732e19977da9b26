//! The states of nodes, as a table for people and as JSON for programs.

use std::collections::BTreeMap;

use deploy::{Cluster, Status};
use framework::Address;
use serde_json::json;

/// The state of each node, or the reason why it is unknown.
pub(super) type States = Vec<(Address, Result<Status, String>)>;

/// Asks all nodes.
pub(super) fn states(cluster: &mut Cluster) -> States {
    let nodes = cluster.plan().active();
    nodes.into_iter().map(|node| (node, cluster.status(node))).collect()
}

/// The table: a line of names, and a line for each node.
pub(super) fn lines(states: &States) -> Vec<String> {
    let mut names: Vec<&str> = Vec::new();
    for (name, _) in
        states.iter().filter_map(|(_, state)| state.as_ref().ok()).flat_map(|state| &state.fields)
    {
        if !names.contains(&name.as_str()) {
            names.push(name);
        }
    }
    let head = ["node"].into_iter().chain(names.iter().copied()).chain(["events"]);
    let mut rows: Vec<Vec<String>> = vec![head.map(str::to_owned).collect()];
    for (node, state) in states {
        let mut row = vec![node.to_string()];
        if let Ok(state) = state {
            let value = |name: &&str| state.fields.iter().find(|(other, _)| other == name);
            row.extend(
                names.iter().map(|name| value(name).map_or_else(String::new, |(_, value)| value.clone())),
            );
            row.push(state.events.to_string());
        }
        rows.push(row);
    }
    let mut lines = aligned(&rows);
    for ((_, state), line) in states.iter().zip(&mut lines[1..]) {
        match state {
            Err(reason) => line.push_str(&format!("  {reason}")),
            Ok(state) if !state.unreachable.is_empty() => {
                let names: Vec<String> = state.unreachable.iter().map(|(node, _)| node.to_string()).collect();
                line.push_str(&format!("  has no connection to {}", names.join(", ")));
            }
            Ok(_) => {}
        }
    }
    lines
}

/// Pads the cells of each column to one width.
pub(super) fn aligned(rows: &[Vec<String>]) -> Vec<String> {
    let width = |column: usize| rows.iter().filter_map(|row| Some(row.get(column)?.chars().count())).max();
    let widths: Vec<usize> = (0..).map_while(width).collect();
    let line = |row: &Vec<String>| {
        let cells = row.iter().zip(&widths).map(|(cell, width)| format!("{cell:width$}"));
        cells.collect::<Vec<_>>().join("  ").trim_end().to_owned()
    };
    rows.iter().map(line).collect()
}

/// The states as one JSON list.
pub(super) fn json(states: &States) -> String {
    let row = |(node, state): &(Address, Result<Status, String>)| match state {
        Ok(state) => {
            let fields: BTreeMap<&str, &str> =
                state.fields.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
            json!({
                "node": node, "running": true, "ready": state.ready, "process": state.process, "start": state.start,
                "events": state.events, "fields": fields, "unreachable": state.unreachable,
            })
        }
        Err(problem) => json!({ "node": node, "running": false, "problem": problem }),
    };
    format!("{:#}", serde_json::Value::from_iter(states.iter().map(row)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn states() -> States {
        let state = |number, role: &str, unreachable| Status {
            node: Address::server(number),
            process: 100,
            start: 2,
            events: 7,
            fields: vec![("role".to_owned(), role.to_owned()), ("term".to_owned(), "3".to_owned())],
            ready: Some(role == "leader"),
            unreachable,
        };
        let lost = vec![(Address::server(3), "connection refused".to_owned())];
        vec![
            (Address::server(1), Ok(state(1, "leader", lost))),
            (Address::server(2), Ok(state(2, "follower", Vec::new()))),
            (Address::server(3), Err("it does not run".to_owned())),
        ]
    }

    #[test]
    fn a_node_is_a_line() {
        let expected = [
            "node     role      term  events",
            "server1  leader    3     7  has no connection to server3",
            "server2  follower  3     7",
            "server3  it does not run",
        ];
        assert_eq!(lines(&states()), expected);
    }

    #[test]
    fn programs_get_json() {
        let rows: serde_json::Value = serde_json::from_str(&json(&states())).unwrap();
        assert_eq!(rows[0]["fields"]["role"], "leader");
        assert_eq!((&rows[1]["running"], &rows[1]["events"]), (&true.into(), &7.into()));
        assert_eq!(
            rows[2],
            serde_json::json!({ "node": "server3", "running": false, "problem": "it does not run" })
        );
    }
}
