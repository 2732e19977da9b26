//! Builds systems of this lab for the `lab` command.

use clientserver::{AmoCommand, AmoResponse, Said, commands_by_client, responses_linearizable};
use framework::Address;
use framework::testing::predicate::{Rule, clients_done};
use framework::testing::{
    AnyNode, Draw, Exchange, Guidance, Lab, LabOption, LabOptions, Outcome, Scenario, Summary, System,
    Workload,
};
use shardgroup::{StoreCommand, StoreResponse};

use crate::careless;
use crate::design::{Design, Handout, Layout, OPERATOR, system};
use crate::drawn::{Family, Plan};
use crate::inspect::Inspect;
use crate::message::Message;
use crate::predicates::{layout_guidance, one_group_serves_a_shard, transactions_linearizable};
use crate::server::StoreServer;
use crate::workload::{MasterParser, StoreParser};

/// The commands of a client in two shards.
const DEFAULT_WORKLOAD: &str = "APPEND:x-1:v-%a,APPEND:x-2:v-%a";

/// Lab 4 as the `lab` command sees it: the shard master, `--groups` groups of `--servers` servers, and `--clients` clients with the
/// commands of `--workload`. The operator lets all groups join, or gives the commands of `--operator`. The goal is that operator and
/// clients finish.
#[derive(Clone, Copy, Debug)]
pub struct ShardedStore;

impl Lab for ShardedStore {
    fn name(&self) -> &'static str {
        "shardedstore"
    }

    fn is_of_course(&self) -> bool {
        true
    }

    fn renamer(&self) -> Option<fn(&str) -> String> {
        Some(renamed::in_sentence)
    }

    fn about(&self) -> &'static str {
        "Lab 4: a sharded key-value store"
    }

    fn options(&self) -> Vec<LabOption> {
        vec![
            LabOption { name: "groups", help: "The number of groups", default: "2" },
            LabOption {
                name: "careless",
                help: "Search a demonstration instead, in which a write is lost while a shard moves",
                default: "false",
            },
            LabOption {
                name: "operator",
                help: "The commands of the operator, such as \"JOIN:1;JOIN:2;MOVE:3:1;LEAVE:2\", or \"none\"; by default, all groups join",
                default: "",
            },
        ]
    }

    fn deployed_defaults(&self) -> &'static [(&'static str, &'static str)] {
        // Groups join through `ask --operator`.
        &[("operator", "none")]
    }

    fn default_workload(&self) -> Option<&'static str> {
        Some(DEFAULT_WORKLOAD)
    }

    fn summary(&self, _: Address, node: &dyn AnyNode) -> Summary {
        let Some(server) = node.as_any().downcast_ref::<StoreServer>() else {
            return Summary::of_fields(node);
        };
        let served = (1..=shardmaster::SHARDS).filter(|shard| server.serves(*shard));
        let fields = [
            ("configuration", server.configuration().to_string()),
            ("shards", served.map(|shard| shard.to_string()).collect::<Vec<_>>().join(" ")),
        ];
        let fields = fields.map(|(name, value)| (name.to_owned(), value));
        // Whether it leads its group is optional in `Inspect`.
        Summary { fields: fields.into(), ready: (server.configuration() == 0).then_some(false) }
    }

    /// Judges commands on single keys; with transactions among them, nothing is said.
    fn judge_clients(&self, exchanges: &[Exchange]) -> Option<Outcome> {
        let mut single = Vec::new();
        for exchange in exchanges {
            let said = match exchange.message.get()? {
                Message::Request(AmoCommand { client, sequence, command: StoreCommand::Single(command) }) => {
                    Ok(AmoCommand { client: *client, sequence: *sequence, command: command.clone() })
                }
                Message::Reply(AmoResponse { sequence, response: Some(StoreResponse::Single(response)) }) => {
                    Err(AmoResponse { sequence: *sequence, response: response.clone() })
                }
                Message::Request(_) => return None,
                _ => continue,
            };
            single.push((exchange.at, exchange.client, said));
        }
        let said = single.iter().map(|(at, client, said)| {
            (*at, *client, said.as_ref().map_or_else(Said::Response, Said::Command))
        });
        Some(responses_linearizable(said))
    }

    fn guidance(&self, options: &LabOptions, _: &System) -> Guidance {
        match (options.own("careless"), layout(options)) {
            (Ok(false), Ok(layout)) => layout_guidance::<Handout>(layout),
            _ => Guidance::default(),
        }
    }

    fn vary(
        &self,
        given: &LabOptions,
        number: usize,
        below: &mut dyn FnMut(usize) -> usize,
    ) -> Vec<(&'static str, String)> {
        if given.own("careless") == Ok(true) {
            return Vec::new();
        }
        // The user's operator is meant for the user's groups.
        let has_operator = given.own.get("operator").is_some_and(|commands| !commands.is_empty());
        let groups = given.own("groups").ok().filter(|groups| has_operator || *groups != 2);
        let family = Family { transactions: number % 2 == 1, replicated: number % 4 >= 2 };
        Draw::nth(&|draw| Plan::draw(draw, family, groups), number / 4, below).options(given)
    }

    fn rules(&self, options: &LabOptions, _: &System) -> Vec<Rule> {
        match options.own("careless") {
            Ok(false) => crate::predicates::rules::<StoreServer>(),
            _ => Vec::new(),
        }
    }

    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        if options.own("careless")? {
            return careless::scenario().map_err(|error| error.to_string());
        }
        let layout = layout(options)?;
        if layout.groups == 0 || !(1..=9).contains(&layout.servers) {
            return Err(
                "a group needs servers; give `--groups 1` or more, and `--servers` from 1 to 9".to_owned()
            );
        }
        let mut system = system(&Handout, layout).map_err(|error| error.to_string())?;
        let masters = layout.masters();
        let commands: String = options.own("operator")?;
        let commands: Vec<String> = match commands.as_str() {
            "" => (1..=layout.groups).map(|group| format!("JOIN:{group}")).collect(),
            "none" => Vec::new(),
            commands => commands.split(';').map(|command| command.trim().to_owned()).collect(),
        };
        let parser = MasterParser { servers: layout.servers };
        let commands = Workload::parse(parser, commands).map_err(|error| error.to_string())?;
        system
            .add_client(OPERATOR, Handout.operator(&masters), commands)
            .map_err(|error| error.to_string())?;
        for (client, texts) in commands_by_client(options, DEFAULT_WORKLOAD)? {
            let workload = Workload::parse(StoreParser, texts).map_err(|error| error.to_string())?;
            let workload = workload.seeded(options.seed);
            system
                .add_client(client, Handout.client(&masters), workload)
                .map_err(|error| error.to_string())?;
        }
        let is_alone = layout.servers == 1;
        Ok(Scenario {
            system,
            invariants: is_alone.then(one_group_serves_a_shard::<StoreServer>).into_iter().collect(),
            monitors: vec![transactions_linearizable()],
            goals: vec![clients_done()],
            ..Scenario::default()
        })
    }
}

fn layout(options: &LabOptions) -> Result<Layout, String> {
    Ok(Layout { groups: options.own("groups")?, servers: options.servers.unwrap_or(1) })
}
