// INSTRUCTOR ONLY
//! The systems that the `lab` command builds.

use std::collections::BTreeMap;

use framework::testing::{Lab, LabOptions, Scenario};
use raft::Raft;

fn options() -> LabOptions {
    let own: BTreeMap<String, String> = Raft
        .options()
        .into_iter()
        .map(|option| (option.name.to_owned(), option.default.to_owned()))
        .collect();
    LabOptions { own, ..LabOptions::default() }
}

fn names(scenario: &Scenario) -> (Vec<&str>, Vec<&str>) {
    let invariants = scenario.invariants.iter().map(|invariant| invariant.name());
    (invariants.collect(), scenario.step_invariants.iter().map(|invariant| invariant.name()).collect())
}

#[test]
fn checks_everything_about_states_and_steps() {
    let scenario = Raft.scenario(&options()).unwrap();
    assert_eq!(scenario.system.len(), 4);
    let (invariants, steps) = names(&scenario);
    insta::assert_snapshot!(invariants.join("\n"), @r"
    election safety
    a leader has the votes of a majority
    last_applied ≤ commit_index ≤ last index
    a snapshot covers all discarded entries and only applied ones
    terms never decrease along a log
    log matching
    state machine safety
    snapshots contain only committed entries
    leader completeness
    committed entries are in the logs of a majority
    the store matches the applied log entries
    stores agree
    acknowledged writes are stored on a majority
    every client gets the right results
    term, vote and log are persisted
    ");
    insta::assert_snapshot!(steps.join("\n"), @r"
    terms never decrease
    at most one vote per term
    only a candidate becomes leader
    commit_index never decreases
    committed entries never change
    leader append-only
    a leader counts replicas only for entries of its current term
    only leaders create entries
    last_applied never decreases
    the snapshot index and the first log index never decrease
    term, vote and committed entries survive a crash
    a follower removes only entries that its leader lacks
    a pre-vote does not change the term
    a vote in term T goes to a candidate that has reached term T
    a term increases only by starting an election or by seeing a higher term
    a stale message changes neither term nor role
    ");
}

#[test]
fn the_stored_option_steps_changes_nothing() {
    let mut stored = options();
    stored.own.insert("steps".to_owned(), "false".to_owned());
    assert_eq!(names(&Raft.scenario(&stored).unwrap()), names(&Raft.scenario(&options()).unwrap()));
}

#[test]
fn a_recorded_run_may_have_got_any_commands() {
    for (admin, property) in [
        ("CHANGE:1,2", "an administrator's command is executed once"),
        ("", "a stale message changes neither term nor role"),
    ] {
        let is_checked = |options: &LabOptions| {
            let scenario = Raft.scenario(options).unwrap();
            let (invariants, steps) = names(&scenario);
            invariants.contains(&property) || steps.contains(&property)
        };
        let mut options = options();
        options.own.insert("admin".to_owned(), admin.to_owned());
        assert!(is_checked(&options), "{property}");

        options.own.insert(LabOptions::RECORDED.to_owned(), String::new());
        assert!(!is_checked(&options), "{property}");
    }
}

#[test]
fn without_clients_the_goal_is_a_leader() {
    let scenario = Raft.scenario(&LabOptions { clients: Some(0), ..options() }).unwrap();
    assert_eq!((scenario.system.len(), scenario.goals[0].name()), (3, "a server is leader"));
    let scenario = Raft.scenario(&options()).unwrap();
    assert_eq!(scenario.goals[0].name(), "all clients are done");
}

fn of_part(part: u8) -> LabOptions {
    let mut options = options();
    options.own.insert("part".to_owned(), part.to_string());
    options
}

#[test]
fn a_part_has_its_own_properties_and_no_later_ones() {
    let has = |part: u8, name: &str| {
        let mut options = of_part(part);
        for (name, value) in Raft.preset(&options) {
            options.own.insert(name.to_owned(), value);
        }
        names(&Raft.scenario(&options).unwrap()).0.contains(&name)
    };

    for (name, first) in [
        ("log matching", 3),
        ("term, vote and log are persisted", 4),
        ("logs are compacted", 5),
        ("reads are not appended to the log", 6),
        ("voters change by joint consensus", 8),
    ] {
        assert!(has(first, name) && !has(first - 1, name), "{name}");
    }
    assert!(Raft.scenario(&of_part(10)).unwrap_err().contains("from 2 to 9"));
}

#[test]
fn an_option_of_the_user_turns_off_the_properties_that_it_contradicts() {
    for (part, option, value, property) in [
        (5, "pipelining", "true", "logs are compacted"),
        (6, "read-index", "false", "reads are not appended to the log"),
    ] {
        let mut options = of_part(part);
        for (name, value) in Raft.preset(&options).into_iter().chain([(option, value.to_owned())]) {
            options.own.insert(name.to_owned(), value);
        }
        assert!(!names(&Raft.scenario(&options).unwrap()).0.contains(&property), "{property}");
    }
}

#[test]
fn a_generated_system_of_a_part_leaves_nothing_to_the_preset() {
    for part in 2..=9 {
        for number in 0..20 {
            let mut count = number;
            let drawn = Raft.vary(&of_part(part), number, &mut |limit| {
                count += 7;
                count * count / 3 % limit
            });
            for (name, _) in Raft.preset(&of_part(part)) {
                assert!(drawn.iter().any(|(other, _)| *other == name), "part {part}: {name}");
            }
        }
    }
}

#[test]
fn the_command_that_repeats_a_generated_system_is_accepted() {
    for number in 0..2_000 {
        let mut count = number;
        let mut options = options();
        let mut below = |limit| {
            count = count * 48_271 % 2_147_483_647 + 1;
            count % limit
        };
        for (name, value) in Raft.vary(&options, number, &mut below) {
            match name {
                "servers" => options.servers = value.parse().ok(),
                _ => _ = options.own.insert(name.to_owned(), value),
            }
        }
        assert_eq!(Raft.check_request(&options), Ok(()), "{options:?}");
    }
}

#[test]
fn commands_that_cannot_happen_are_refused() {
    let check = |admin: &str| {
        let mut options = LabOptions { servers: Some(2), ..options() };
        options.own.insert("admin".to_owned(), admin.to_owned());
        Raft.check_request(&options)
    };

    for (admin, reason) in [
        ("CHANGE:1,3", "put `LEARN:3;`"),
        ("LEARN:3;FORGET:3;CHANGE:1,3", "put `LEARN:3;`"),
        ("CHANGE:1;CHANGE:1,2", "put `LEARN:2;`"),
        ("LEARN:3;TRANSFER:3", "server3 is never a voter"),
        ("CHANGE:", "no voters"),
        ("CHANGE:1,2", "are the voters already"),
        ("LEARN:2", "server2 is always a voter"),
        ("FORGET:3", "server3 is never a learner"),
    ] {
        assert!(check(admin).is_err_and(|refusal| refusal.contains(reason)), "{admin}: {:?}", check(admin));
    }
    for admin in [
        "",
        "CONFIG",
        "TRANSFER:2",
        "LEARN:3;FORGET:3",
        "CHANGE:1,3|LEARN:3",
        "RETAIN:1;CHANGE:1,2",
        "LEARN:3;CHANGE:1,3;TRANSFER:3",
        "CHANGE:;CHANGE:1",
    ] {
        assert_eq!(check(admin), Ok(()), "{admin}");
    }
}

#[test]
fn refusals_name_what_to_give() {
    let refusal = |options: LabOptions| Raft.scenario(&options).unwrap_err();
    let none = LabOptions { servers: Some(0), ..options() };
    insta::assert_snapshot!(refusal(none), @"a group needs a server; give `--servers 1` or more");
}

#[test]
fn an_administrator_changes_the_members() {
    let with = |spare: &str, admin: &str| {
        let mut options = options();
        options.own.insert("spare".to_owned(), spare.to_owned());
        options.own.insert("admin".to_owned(), admin.to_owned());
        Raft.scenario(&options)
    };
    let scenario = with("1", "LEARN:4; CHANGE:1,2,4").unwrap();
    assert_eq!(scenario.system.len(), 6);
    assert!(names(&scenario).0.contains(&"voters change by joint consensus"));
    assert_eq!(with("1", "LEARN:4 | CHANGE:1,2|").unwrap().system.len(), 7);
    assert_eq!(with("1", "").unwrap().system.len(), 5, "a cluster has spares and no administrator");
    let refusal = |spare: &str, admin: &str| with(spare, admin).unwrap_err();
    insta::assert_snapshot!(refusal("0", "LEARN:4"), @"`--admin LEARN:4` names server4, but there are 3 servers; add it with `--spare`, and with `LEARN` before it becomes a voter");
    insta::assert_snapshot!(refusal("1", "LEARN"), @"`` is not the number of a server, such as 4");
}
