//! Builds systems of this lab for the `lab` command.

use clientserver::{DEFAULT_WORKLOAD, LabClients, Said, responses_linearizable};
use framework::Address;
use framework::testing::predicate::{Rule, clients_done};
use framework::testing::{
    AnyNode, Bound, Exchange, Guidance, Lab, LabOption, LabOptions, Outcome, Payload, Predicate, Scenario,
    Summary, System,
};

use crate::design::{changing_system, system};
use crate::inspect::Inspect;
use crate::installed::{Installed, Server};
use crate::predicates::{Group, promises_commute};
use crate::synod::installed::Proposer;
use crate::synod::{self, Decides as _};

/// Lab 3 with Paxos as the `lab` command sees it: `--servers` servers, three unless it is given, and `--clients` clients with the
/// commands of `--workload`. The goal is that all clients finish. With `--proposers`, it is the system of part 1; with `--alpha`, the members
/// can change (part 3), and `--spare 1` adds a server that waits to join.
///
/// All properties of states and of steps are checked, and those of the clients' results that lab 1 has.
#[derive(Clone, Copy, Debug)]
pub struct PaxosLab {
    /// Installs the solution, of part 1 and of the later ones.
    pub install: fn(),
    /// Returns the command or the response in a message between a client and a server.
    pub said: fn(&Payload) -> Option<Said<'_>>,
}

impl Lab for PaxosLab {
    fn name(&self) -> &'static str {
        "paxos"
    }

    fn is_of_course(&self) -> bool {
        true
    }

    fn renamer(&self) -> Option<fn(&str) -> String> {
        Some(renamed::in_sentence)
    }

    fn about(&self) -> &'static str {
        "Lab 3: a key-value store replicated by Paxos"
    }

    fn options(&self) -> Vec<LabOption> {
        vec![
            LabOption {
                name: "proposers",
                help: "Search part 1 instead, with this many proposers, and `--servers` acceptors",
                default: "0",
            },
            LabOption {
                name: "alpha",
                help: "The number of slots after which a membership change, such as PUT:members:1+2+4, takes effect (part 3); \
                       0: they never change",
                default: "0",
            },
            LabOption {
                name: "spare",
                help: "The number of spare servers that can join the group (part 3)",
                default: "0",
            },
        ]
    }

    fn bounds(&self) -> Vec<Bound> {
        vec![
            Bound::new(
                "max-ballot",
                "ballot",
                "Prune states in which a node's `ballot_number` exceeds N",
                ballot_above,
            ),
            Bound::new("max-log", "slot", "Prune states in which a server uses a slot above N", slot_above),
        ]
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
        match options.own::<u16>("proposers") {
            Ok(0) => Group::<Server>::of(system).guidance(),
            _ => synod::guidance::<synod::Installed>(system),
        }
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
        match options.own::<u16>("proposers") {
            Ok(1..) => synod::rules::<synod::Installed>(),
            _ => Group::<Server>::of(system).rules(),
        }
    }

    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        (self.install)();
        let servers = options.servers.unwrap_or(3);
        if servers == 0 {
            return Err("a group needs a server; give `--servers 1` or more".to_owned());
        }
        let proposers = options.own::<u16>("proposers")?;
        if proposers > 0 {
            let mut scenario = one_value(proposers, servers)?;
            scenario.invariants.push(synod::promises_hide_nothing());
            return Ok(scenario);
        }
        let (alpha, spare) = (options.own::<u64>("alpha")?, options.own::<u16>("spare")?);
        let Some(count) = servers.checked_add(spare) else {
            return Err(format!("{servers} servers and {spare} spare ones are too many"));
        };
        if alpha == 0 && spare > 0 {
            return Err("the spare servers can never join; give `--alpha 2` or the like".to_owned());
        }
        let LabClients { workloads, invariants, monitors } = LabClients::of(options)?;
        let system = match alpha {
            0 => system(&Installed, servers, workloads),
            _ => changing_system(&Installed, servers, count, alpha, workloads),
        };
        let (system, _) = system.map_err(|error| error.to_string())?;
        let group: Group<Server> = Group::of(&system);
        let (mut of_group, step_invariants) = match alpha {
            0 => (group.invariants(), group.step_invariants()),
            _ => {
                let members = (1..=servers).map(Address::server).collect();
                (group.changing_invariants(members, alpha), group.changing_step_invariants(alpha))
            }
        };
        of_group.push(promises_commute::<Server>());
        Ok(Scenario {
            system,
            invariants: [of_group, invariants].concat(),
            step_invariants,
            monitors,
            goals: vec![clients_done()],
            ..Scenario::default()
        })
    }
}

fn ballot_above(number: u64) -> Predicate {
    Predicate::holds(format!("a `ballot_number` is above {number}"), move |view| {
        let servers = view.nodes::<Server>().map(|(_, server)| server.ballot_number());
        let proposers = view.nodes::<Proposer>().map(|(_, proposer)| proposer.ballot_number());
        servers.chain(proposers).any(|ballot| ballot > number)
    })
}

fn slot_above(slot: u64) -> Predicate {
    Predicate::holds(format!("a log extends beyond slot {slot}"), move |view| {
        view.nodes::<Server>().any(|(_, server)| server.last_non_empty() > slot)
    })
}

/// Returns the scenario of part 1, in which every proposer wants a value of its own.
fn one_value(proposers: u16, acceptors: u16) -> Result<Scenario, String> {
    let values: Vec<String> = (1..=proposers).map(|number| format!("value-{number}")).collect();
    let values: Vec<&str> = values.iter().map(String::as_str).collect();
    let system = synod::system(&synod::Installed, &values, acceptors).map_err(|error| error.to_string())?;
    Ok(Scenario {
        system,
        invariants: synod::invariants::<synod::Installed>(&values),
        goals: vec![synod::someone_decided::<synod::Installed>()],
        ..Scenario::default()
    })
}

/// Summarizes a server for people who watch a running cluster.
pub fn summary(server: &impl Inspect) -> Summary {
    let members = server.members(server.last_executed() + 1).into_iter().flatten().map(Address::to_string);
    let members = members.collect::<Vec<_>>().join(" ");
    let fields = [
        ("role", if server.leads() { "leader" } else { "follower" }.to_owned()),
        ("executed", server.last_executed().to_string()),
        ("first slot kept", server.first_non_cleared().to_string()),
        ("last slot", server.last_non_empty().to_string()),
        ("members", members),
    ];
    let fields = fields.into_iter().filter(|(_, value)| !value.is_empty());
    let fields = fields.map(|(name, value)| (name.to_owned(), value)).collect();
    Summary { fields, ready: Some(server.leads()) }
}
