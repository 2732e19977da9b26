//! Builds systems of this lab for the `lab` command.

mod changes;
mod requests;

use std::collections::BTreeSet;
use std::sync::Arc;

use clientserver::{DEFAULT_WORKLOAD, LabClients, Said, responses_linearizable};
use framework::Address;
use framework::testing::predicate::{Rule, clients_done};
use framework::testing::{
    AnyNode, Bound, CommandParser, Exchange, Guidance, Lab, LabOption, LabOptions, Outcome, Payload,
    Predicate, Scenario, Summary, System, Tracker,
};

use self::changes::Changes;
use crate::CLOCK_DRIFT;
use crate::admin::{AdminCommand, AdminParser};
use crate::design::{Design, Reconfigurable, add_servers};
use crate::inspect::{Inspect, Role};
use crate::installed::{Installed, InstalledLeases, Server};
use crate::options::Options;
use crate::predicates::{Group, Scope, Topic, lease_guidance, lease_rules, some_leader, term_above};
use crate::preset::{part, preset, small_system};

/// Lab 3 as the `lab` command sees it: `--servers` servers, three unless it is given, and `--clients` clients with the
/// commands of `--workload`. The goal is that all clients finish; without clients, that there is a leader.
///
/// `--spare 2` adds two more servers, which wait to join the group, and `--admin 'LEARN:4;CHANGE:1,2,4'` an administrator
/// that adds them; then the goal is that it finishes, too. The other options turn on the features of parts 5 to 7 and 9.
/// `--part 5` sets all of them for one part.
///
/// All properties of states and of steps are checked, and those of the clients' results that lab 1 has.
#[derive(Clone, Copy, Debug)]
pub struct RaftLab {
    /// Installs the solution, with and without leases.
    pub install: fn(),
    /// Returns the command or the response in a message between a client and a server.
    pub said: fn(&Payload) -> Option<Said<'_>>,
}

impl RaftLab {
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

impl Lab for RaftLab {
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
            Bound::new(
                "max-term",
                "term",
                "Prune states in which a server's term exceeds N",
                term_above::<Server>,
            ),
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
        node.of_type::<Server>().map_or_else(|| Summary::of_fields(node), summary)
    }

    fn judge_clients(&self, exchanges: &[Exchange]) -> Option<Outcome> {
        let said = exchanges.iter().filter_map(|exchange| {
            let said = (self.said)(&exchange.message)?;
            Some((exchange.at, exchange.client, said))
        });
        Some(responses_linearizable(said))
    }

    fn guidance(&self, options: &LabOptions, system: &System) -> Guidance {
        (self.install)();
        let group = Group::of(system).with_members(members(options));
        if has_leases(options) == Ok(true) {
            return lease_guidance::<InstalledLeases>(&group);
        }
        guidance(&group, options, system)
    }

    fn vary(
        &self,
        given: &LabOptions,
        number: usize,
        below: &mut dyn FnMut(usize) -> usize,
    ) -> Vec<(&'static str, String)> {
        crate::drawn::options(given, number, below)
    }

    fn rules(&self, options: &LabOptions, system: &System) -> Vec<Rule> {
        (self.install)();
        let group = Group::of(system).with_members(members(options));
        if has_leases(options) == Ok(true) {
            return lease_rules::<InstalledLeases>(&group);
        }
        group.rules()
    }

    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        (self.install)();
        if !has_leases(options)? {
            return scenario(&Installed::default(), options);
        }
        let mut scenario = scenario(&InstalledLeases::default(), options)?;
        scenario.system.set_drift(CLOCK_DRIFT);
        Ok(scenario)
    }
}

fn guidance(group: &Group<Server>, options: &LabOptions, system: &System) -> Guidance {
    let timeouts = Installed::default().timeouts();
    let has_clients = group.addresses().count() < system.len();
    let admin = options.own.get("admin").map_or("", String::as_str);
    // Later parts can be solved without part 7.
    let must_stay = options.own("check-quorum") == Ok(true) && matches!(part(options), Ok(None | Some(7)));
    match (has_clients, members_stay(admin) && must_stay) {
        (true, true) => group.stable_guidance(timeouts),
        (true, false) => group.guidance(timeouts),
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

fn index_above(index: u64) -> Predicate {
    Predicate::holds(format!("a log is longer than {index} entries"), move |view| {
        view.nodes::<Server>().any(|(_, server)| server.last_index() > index)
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
