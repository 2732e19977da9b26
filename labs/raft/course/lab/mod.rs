//! Builds systems of this lab for the `lab` command.

mod changes;
mod requests;

use std::collections::BTreeSet;
use std::sync::Arc;

use clientserver::{DEFAULT_WORKLOAD, LabClients, Said, responses_linearizable};
use framework::Address;
use framework::testing::predicate::{Rule, clients_done};
use framework::testing::{
    AnyNode, Bound, CommandParser, Erased, Exchange, Guidance, Lab, LabOption, LabOptions, Outcome,
    Predicate, Scenario, Summary, System, Tracker, client_instances, server_instances,
};

use self::changes::Changes;
use crate::admin::{AdminClient, AdminCommand, AdminParser};
use crate::client::RaftClient;
use crate::design::erased::ErasedDesign;
use crate::design::{Design, Handout, Reconfigurable, add_servers};
use crate::inspect::{Inspect, Role};
use crate::lease_server::{LeaseMessage, LeaseServer};
use crate::leased::{CLOCK_DRIFT, Leased};
use crate::message::Message;
use crate::options::Options;
use crate::predicates::{Group, Scope, Topic, lease_guidance, lease_rules, some_leader, term_above};
use crate::preset::{part, preset, small_system};
use crate::server::RaftServer;

/// Lab 3 as the `lab` command sees it: `--servers` servers, three unless it is given, and `--clients` clients with the
/// commands of `--workload`. The goal is that all clients finish; without clients, that there is a leader.
///
/// `--spare 2` adds two more servers, which wait to join the group, and `--admin 'LEARN:4;CHANGE:1,2,4'` an administrator
/// that adds them; then the goal is that it finishes, too. The other options turn on the features of parts 5 to 7 and 9.
/// `--part 5` sets all of them for one part.
///
/// All properties of states and of steps are checked, and those of the clients' results that lab 1 has.
#[derive(Clone, Copy, Debug)]
pub struct Raft;

impl Raft {
    /// Mentions the instances that depend on the solution's types, so that they are compiled with it. Nothing calls this.
    #[doc(hidden)]
    #[inline(never)]
    pub fn instances() {
        server_instances::<ErasedDesign<Handout>>();
        client_instances::<RaftClient>();
        client_instances::<AdminClient>();
    }

    /// Builds the system that the options describe from the nodes of any design.
    #[doc(hidden)]
    pub fn scenario_of<D: Reconfigurable + Default>(
        design: &D,
        options: &LabOptions,
    ) -> Result<Scenario, String> {
        scenario(design, options)
    }

    /// Returns the part that the options name.
    #[doc(hidden)]
    pub fn part_of(options: &LabOptions) -> Result<Option<u8>, String> {
        part(options)
    }
}

impl Lab for Raft {
    fn name(&self) -> &'static str {
        "raft"
    }

    fn is_of_course(&self) -> bool {
        true
    }

    fn renamer(&self) -> Option<fn(&str) -> String> {
        Some(renamed::in_sentence)
    }

    fn about(&self) -> &'static str {
        "Lab 3: a key-value store replicated by Raft"
    }

    fn options(&self) -> Vec<LabOption> {
        vec![
            LabOption {
                name: "part",
                help: "Use the features and properties of one part, 2 to 9\n\n\
                       By default, it searches as the part's guided test does: with `--strategy auto --accept-bound`",
                default: "",
            },
            LabOption {
                name: "durable",
                help: "Check that term, vote and log are persisted (part 4)",
                default: "true",
            },
            LabOption {
                name: "spare",
                help: "Number of further servers that can join (part 8)",
                default: "0",
            },
            LabOption {
                name: "admin",
                help: "A membership change, such as \"LEARN:4;CHANGE:1,2,4\"\n\n\
                       These are the commands of an administrator (parts 7 and 8). LEARN:4 adds server4 as a learner, and \
                       FORGET:4 removes it. CHANGE:1,2,4 makes these servers the voters; RETAIN:1,2 also keeps the others as \
                       learners. TRANSFER:2 transfers leadership, and CONFIG reads the configuration. A | begins the commands of \
                       another administrator",
                default: "",
            },
            LabOption {
                name: "noop",
                help: "Begin each term with a no-op entry: true, false, or auto (as parts 6 and 8 need it)",
                default: "auto",
            },
            LabOption {
                name: "snapshot-every",
                help: "Take a snapshot after this many applied entries (part 5); 0 disables snapshots",
                default: "0",
            },
            LabOption {
                name: "read-index",
                help: "Answer reads without log entries (part 6)",
                default: "false",
            },
            LabOption {
                name: "pre-vote",
                help: "Hold a pre-vote before each election (part 7)",
                default: "false",
            },
            LabOption {
                name: "check-quorum",
                help: "Make a leader step down if it hears from no majority (part 7)",
                default: "false",
            },
            LabOption {
                name: "lease",
                help: "Answer reads from a leader's lease, while clocks drift by up to 10% (part 9); implies --read-index",
                default: "false",
            },
            LabOption {
                name: "pipelining",
                help: "Send entries before earlier ones are acknowledged, and save snapshots in the background",
                default: "false",
            },
        ]
    }

    fn bounds(&self) -> Vec<Bound> {
        vec![
            Bound::new("max-term", "term", "Prune states in which a server's term exceeds N", any_term_above),
            Bound::new(
                "max-log",
                "log index",
                "Prune states in which a log's last index exceeds N",
                index_above,
            ),
        ]
    }

    fn deployed_defaults(&self) -> &'static [(&'static str, &'static str)] {
        &[("pipelining", "true"), ("snapshot-every", "10000")]
    }

    fn preset(&self, given: &LabOptions) -> Vec<(&'static str, String)> {
        preset(given)
    }

    fn small_system(&self, given: &LabOptions) -> &'static [(&'static str, Option<&'static str>)] {
        small_system(given)
    }

    fn check_request(&self, options: &LabOptions) -> Result<(), String> {
        requests::check(&members(options), &administrators(options)?)
    }

    fn tracker(&self, options: &LabOptions) -> Option<Arc<dyn Tracker>> {
        // The methods of `Inspect` that are about the log need not be written yet.
        if part(options) == Ok(Some(2)) {
            return None;
        }

        let has_spare = options.own("spare").is_ok_and(|spare: u16| spare > 0);
        Some(Arc::new(Changes::new(has_spare, &administrators(options).ok()?.concat())?))
    }

    fn default_workload(&self) -> Option<&'static str> {
        Some(DEFAULT_WORKLOAD)
    }

    fn summary(&self, _: Address, node: &dyn AnyNode) -> Summary {
        let leased = || node.as_any().downcast_ref::<LeaseServer>().map(|server| &server.raft);
        let server = node.as_any().downcast_ref::<RaftServer>().or_else(leased);
        server.map_or_else(|| Summary::of_fields(node), summary)
    }

    fn judge_clients(&self, exchanges: &[Exchange]) -> Option<Outcome> {
        let said = exchanges.iter().filter_map(|exchange| {
            let message = match exchange.message.get() {
                Some(LeaseMessage::Raft(message)) => message,
                _ => exchange.message.get()?,
            };
            let said = match message {
                Message::Request(command) => Said::Command(command),
                Message::Reply(response) => Said::Response(response),
                _ => return None,
            };
            Some((exchange.at, exchange.client, said))
        });
        Some(responses_linearizable(said))
    }

    // Inline methods are compiled with the program that calls them. In this crate, the properties would share units of compilation with
    // the solution, and be compiled again with it.
    #[inline]
    fn guidance(&self, options: &LabOptions, system: &System) -> Guidance {
        let members = members(options);
        if has_leases(options) == Ok(true) {
            return lease_guidance::<ErasedDesign<Leased>>(&Group::of(system).with_members(members));
        }
        guidance::<ErasedDesign<Handout>>(&Group::of(system).with_members(members), options, system)
    }

    fn vary(
        &self,
        given: &LabOptions,
        number: usize,
        below: &mut dyn FnMut(usize) -> usize,
    ) -> Vec<(&'static str, String)> {
        crate::drawn::options(given, number, below)
    }

    #[inline]
    fn rules(&self, options: &LabOptions, system: &System) -> Vec<Rule> {
        let members = members(options);
        if has_leases(options) == Ok(true) {
            return lease_rules::<ErasedDesign<Leased>>(&Group::of(system).with_members(members));
        }
        Group::<Erased<ErasedDesign<Handout>>>::of(system).with_members(members).rules()
    }

    #[inline]
    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        if !has_leases(options)? {
            return scenario(&ErasedDesign(Handout), options);
        }
        let mut scenario = scenario(&ErasedDesign(Leased), options)?;
        scenario.system.set_drift(CLOCK_DRIFT);
        Ok(scenario)
    }
}

fn guidance<D: Design>(group: &Group<D::Server>, options: &LabOptions, system: &System) -> Guidance {
    let has_clients = group.addresses().count() < system.len();
    let admin = options.own.get("admin").map_or("", String::as_str);
    // Later parts can be solved without part 7.
    let must_stay = options.own("check-quorum") == Ok(true) && matches!(part(options), Ok(None | Some(7)));
    match (has_clients, members_stay(admin) && must_stay) {
        (true, true) => group.stable_guidance(),
        (true, false) => group.guidance(),
        (false, _) => group.election_guidance(),
    }
}

/// Returns whether the servers are those of part 9. Traces and clusters that were stored before that part lack its option.
fn has_leases(options: &LabOptions) -> Result<bool, String> {
    Ok(options.own.contains_key("lease") && options.own("lease")?)
}

/// Builds the system that the options describe from the nodes of a design.
fn scenario<D: Reconfigurable + Default>(design: &D, options: &LabOptions) -> Result<Scenario, String> {
    let members = options.servers.unwrap_or(3);
    if members == 0 {
        return Err("a group needs a server; give `--servers 1` or more".to_owned());
    }
    let spare = options.own::<u16>("spare")?;
    let Some(count) = members.checked_add(spare) else {
        return Err(format!("{members} servers and {spare} spare ones are too many"));
    };
    let admin = options.own::<String>("admin")?;
    let administrators = admin.split('|').filter_map(|text| AdminParser::workload(text, count).transpose());
    let administrators = administrators.collect::<Result<Vec<_>, _>>()?;
    let changes = !administrators.is_empty() || spare > 0;
    // Elections need no clients.
    let (LabClients { workloads, invariants: of_clients, monitors }, goal) = if options.clients == Some(0) {
        let none = LabClients { workloads: Vec::new(), invariants: Vec::new(), monitors: Vec::new() };
        (none, if administrators.is_empty() { some_leader::<D::Server>() } else { clients_done() })
    } else {
        (LabClients::of(options)?, clients_done())
    };
    let (mut system, asked) = (System::new(), asked(options, changes)?);
    let build = |system: &mut System| {
        let servers =
            add_servers(system, design, members, count, &asked).map_err(|error| error.to_string())?;
        for (address, workload) in workloads {
            system
                .add_client(address, design.client(&servers), workload)
                .map_err(|error| error.to_string())?;
        }
        for (number, workload) in (1..).zip(administrators) {
            let address =
                if number == 1 { Address::named("admin") } else { Address::numbered("admin", number) };
            system
                .add_client(address, design.admin(&servers), workload)
                .map_err(|error| error.to_string())?;
        }
        Ok::<(), String>(())
    };
    build(&mut system)?;

    let part = part(options)?;
    let scope = Scope {
        features: asked,
        has_leases: has_leases(options)?,
        is_administered: changes,
        commands: commands(&admin).map(|text| AdminParser.command(text)).collect::<Result<_, _>>()?,
        is_thorough: true,
        is_recorded: options.own.contains_key(LabOptions::RECORDED),
        is_durable: options.own("durable")?,
        is_command: true,
        part,
    };
    let group: Group<D::Server> = Group::of(&system).with_members((1..=members).map(Address::server));
    if part == Some(2) {
        // The methods of `Inspect` that are about the log need not be written yet.
        let causes = group.cause_invariants(changes || scope.is_recorded);
        let step_invariants = [group.election_step_invariants(), causes].concat();
        return Ok(Scenario {
            system,
            invariants: group.election_invariants(),
            step_invariants,
            monitors,
            goals: vec![goal],
            ..Scenario::default()
        });
    }

    let invariants = [
        scope.invariants::<D>(&group, &[Topic::Election, Topic::Log]),
        of_clients,
        scope.invariants::<D>(&group, &[Topic::Membership, Topic::Thorough, Topic::Persistence]),
    ]
    .concat();
    let step_invariants = scope.step_invariants::<D>(&group);
    Ok(Scenario { system, invariants, step_invariants, monitors, goals: vec![goal], ..Scenario::default() })
}

/// Returns the commands of all administrators in the value of `--admin`.
fn commands(admin: &str) -> impl Iterator<Item = &str> {
    admin.split([';', '|']).map(str::trim).filter(|command| !command.is_empty())
}

/// Returns the commands of each administrator.
fn administrators(options: &LabOptions) -> Result<Vec<Vec<AdminCommand>>, String> {
    let parsed = |admin| commands(admin).map(|text| AdminParser.command(text)).collect();
    options.own::<String>("admin")?.split('|').map(parsed).collect()
}

/// Returns the first voters.
fn members(options: &LabOptions) -> BTreeSet<Address> {
    (1..=options.servers.unwrap_or(3)).map(Address::server).collect()
}

fn members_stay(admin: &str) -> bool {
    commands(admin).all(|command| command.to_uppercase().starts_with("TRANSFER"))
}

/// A bound is made without the options, so it covers the servers of part 9 too.
fn any_term_above(term: u64) -> Predicate {
    let (plain, leased) = (term_above::<RaftServer>(term), term_above::<LeaseServer>(term));
    Predicate::holds(plain.name().to_owned(), move |view| {
        plain.check(view).is_ok() || leased.check(view).is_ok()
    })
}

fn index_above(index: u64) -> Predicate {
    Predicate::holds(format!("a log is longer than {index} entries"), move |view| {
        view.nodes::<RaftServer>().any(|(_, server)| Inspect::last_index(server) > index)
            || view.nodes::<LeaseServer>().any(|(_, server)| Inspect::last_index(server) > index)
    })
}

/// Summarizes a server for people who watch a running cluster. The leader can answer clients.
pub fn summary(server: &impl Inspect) -> Summary {
    let voted_for = server.voted_for().map_or_else(String::new, |candidate| candidate.to_string());
    let fields = [
        ("role", format!("{:?}", server.role()).to_lowercase()),
        ("term", server.current_term().to_string()),
        ("vote", voted_for),
        ("committed", server.commit_index().to_string()),
        ("last entry", server.last_index().to_string()),
    ];
    let fields = fields.map(|(name, value)| (name.to_owned(), value));
    Summary { fields: fields.into(), ready: Some(server.role() == Role::Leader) }
}

/// Returns the features of the servers.
fn asked(options: &LabOptions, changes: bool) -> Result<Options, String> {
    let lease = has_leases(options)?;
    let read_index = options.own::<bool>("read-index")? || lease;
    let noop = match options.own::<String>("noop")?.as_str() {
        "auto" => read_index || changes,
        "true" => true,
        "false" if lease => {
            return Err("`--lease true` needs the no-op entry; leave out `--noop false`".to_owned());
        }
        "false" => false,
        other => return Err(format!("`--noop {other}` is neither `true`, `false` nor `auto`")),
    };
    let every = options.own::<u64>("snapshot-every")?;
    Ok(Options {
        snapshot_every: (every > 0).then_some(every),
        noop,
        read_index,
        pre_vote: options.own("pre-vote")?,
        check_quorum: options.own("check-quorum")?,
        pipelining: options.own("pipelining")?,
    })
}
// BEGIN INSTRUCTOR ONLY

// These build systems, and so need the store of lab 1.
#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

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
            assert!(
                check(admin).is_err_and(|refusal| refusal.contains(reason)),
                "{admin}: {:?}",
                check(admin)
            );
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
}
// END INSTRUCTOR ONLY
