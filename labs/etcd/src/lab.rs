//! Builds systems of this lab: for the `lab` command, which also runs them as processes, and for tests.

use std::ops::RangeInclusive;
use std::time::Duration;

use etcd_raft::{
    AdminClient, AdminParser, Design, Handout, Inspect, Message, Options, RaftServer, Role, server_addresses,
};
use etcd_store::{KvCommand, KvParser, KvResponse, KvStore, KvWorkload, Said, Update, responses_match};
use framework::linearizability::{ApplicationSpecification, Monitor};
use framework::testing::predicate::clients_done;
use framework::testing::{
    AnyNode, Exchange, Lab, LabOption, LabOptions, Outcome, Scenario, Summary, System, SystemError, Workload,
};
use framework::{Address, Client};

use crate::client::EtcdClient;
use crate::predicates::invariants;
use crate::responses::Responses;
use crate::server::{EtcdServer, Replica};

/// The lab as the `lab` command sees it: `--servers` servers, three unless it is given, and `--clients` clients with the commands of
/// `--workload`. The goal is that all clients finish.
///
/// The defaults of the other options are those of processes. Searches get further with `--pipelining false`.
#[derive(Clone, Copy, Debug)]
pub struct Etcd;

impl Lab for Etcd {
    fn name(&self) -> &'static str {
        "etcd"
    }

    fn is_of_course(&self) -> bool {
        true
    }

    fn renamer(&self) -> Option<fn(&str) -> String> {
        Some(renamed::in_sentence)
    }

    fn about(&self) -> &'static str {
        "A store with the API of etcd, on top of the Raft of lab 3"
    }

    fn options(&self) -> Vec<LabOption> {
        let option = |name, help, default| LabOption { name, help, default };
        vec![
            option(
                "client-port",
                "The client port of the first server; the others get the following ports",
                "2379",
            ),
            option("cert-file", "The certificate of the servers, for clients that use TLS", ""),
            option("key-file", "The key of the certificate", ""),
            option("trusted-ca-file", "The CA that must have signed the certificates of clients", ""),
            option("spare", "The number of spare servers, which can be added later", "0"),
            option(
                "admin",
                "The commands of an administrator, such as \"LEARN:4;CHANGE:1,2,4\"; also RETAIN:1,2, FORGET:4, \
                 TRANSFER:2, CONFIG",
                "",
            ),
            option(
                "snapshot-every",
                "The number of applied entries that are replaced by a snapshot; 0 is never",
                "100000",
            ),
            option(
                "election-timeout",
                "The election timeout in milliseconds; the heartbeat interval is a third of its minimum",
                "150-300",
            ),
            option("read-index", "Answer reads without log entries", "true"),
            option("pre-vote", "Run a pre-vote before each election", "true"),
            option("check-quorum", "A leader that hears from no majority steps down", "true"),
            option("pipelining", "Send entries before earlier ones are acknowledged", "true"),
        ]
    }

    fn default_workload(&self) -> Option<&'static str> {
        Some("PUT:k:%a,GET:k")
    }

    fn summary(&self, _: Address, node: &dyn AnyNode) -> Summary {
        let Some(server) = node.as_any().downcast_ref::<EtcdServer>() else {
            return Summary::of_fields(node);
        };
        let fields = [
            ("role", format!("{:?}", server.role()).to_lowercase()),
            ("term", server.current_term().to_string()),
            ("committed", server.commit_index().to_string()),
            ("revision", server.store().revision().to_string()),
            ("leases", server.store().leases().iter().count().to_string()),
        ];
        let fields = fields.map(|(name, value)| (name.to_owned(), value));
        Summary { fields: fields.into(), ready: Some(server.role() == Role::Leader) }
    }

    fn judge_clients(&self, exchanges: &[Exchange]) -> Option<Outcome> {
        let said: Vec<_> = exchanges
            .iter()
            .filter_map(|exchange| {
                let said = match exchange.message.get()? {
                    Message::Request(command) => Said::Command(command),
                    Message::Reply(response) => Said::Response(response),
                    _ => return None,
                };
                Some((exchange.at, exchange.client, said))
            })
            .collect();
        // No client asks for the end of a lease.
        let has_leases = |said: &Said<'_, KvCommand, _>| matches!(said, Said::Command(command) if grants(&command.command));
        if said.iter().any(|(_, _, said)| has_leases(said)) {
            return None;
        }
        Some(responses_match(&Responses::default(), said))
    }

    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        let members = options.servers.unwrap_or(3);
        if members == 0 {
            return Err("a group needs a server; give `--servers 1` or more".to_owned());
        }
        let spare = options.own::<u16>("spare")?;
        let Some(count) = members.checked_add(spare) else {
            return Err(format!("{members} servers and {spare} spare ones are too many"));
        };
        let timeout = election_timeout(options)?;
        let administrator = AdminParser::workload(&options.own::<String>("admin")?, count)?;
        let every = options.own::<u64>("snapshot-every")?;
        let asked = Options {
            snapshot_every: (every > 0).then_some(every),
            noop: true,
            read_index: options.own("read-index")?,
            pre_vote: options.own("pre-vote")?,
            check_quorum: options.own("check-quorum")?,
            pipelining: options.own("pipelining")?,
        };
        let texts = options.commands().unwrap_or_else(|| vec!["PUT:k:%a".to_owned(), "GET:k".to_owned()]);
        let workload = Workload::parse(KvParser, texts).map_err(|error| error.to_string())?;
        let workload = workload.seeded(options.seed);
        let clients: Vec<(Address, KvWorkload)> =
            (1..=options.clients.unwrap_or(1)).map(|n| (Address::client(n), workload.clone())).collect();
        let has_leases = clients.iter().any(|(client, workload)| {
            (0..).map_while(|i| workload.command(*client, i)).any(|(command, _)| grants(&command))
        });
        let mut system =
            system(&Handout, members, count, &asked, &timeout, clients).map_err(|error| error.to_string())?;
        if let Some(workload) = administrator {
            let client = EtcdClient::new(AdminClient::new(server_addresses(count)));
            system
                .add_client(Address::named("admin"), client, workload)
                .map_err(|error| error.to_string())?;
        }
        Ok(Scenario {
            system,
            invariants: invariants::<RaftServer>(),
            monitors: if has_leases { Vec::new() } else { vec![store_linearizable()] },
            goals: vec![clients_done()],
            ..Scenario::default()
        })
    }
}

/// Reads `--election-timeout`.
///
/// # Errors
///
/// When it is not a range of milliseconds, such as `150-300`.
pub fn election_timeout(options: &LabOptions) -> Result<RangeInclusive<Duration>, String> {
    let text: String = options.own("election-timeout")?;
    let range = text.split_once('-').and_then(|(min, max)| {
        let ms = |text: &str| text.parse().ok().map(Duration::from_millis);
        Some(ms(min)?..=ms(max)?)
    });
    let range = range.filter(|range| !range.is_empty());
    range.ok_or_else(|| format!("`{text}` is not a range of milliseconds: expected one such as `150-300`"))
}

/// Returns whether a command makes a lease.
fn grants(command: &KvCommand) -> bool {
    matches!(command, KvCommand::Update { update: Update::Grant { .. }, .. })
}

/// The results of all clients are those of one [`KvStore`], also their revisions. It is for clients without leases, whose end no
/// client asks for.
pub fn store_linearizable() -> Monitor {
    let store = ApplicationSpecification::new(KvStore::default());
    Monitor::linearizable(store.reading(|command| matches!(command, KvCommand::Get { .. })))
}

/// A design whose clients are not boxed, so that an [`EtcdClient`] can wrap them.
pub trait TypedDesign: Design<Client: Client<Command = KvCommand, Response = KvResponse>> {}

impl<D: Design<Client: Client<Command = KvCommand, Response = KvResponse>>> TypedDesign for D {}

/// Creates a system of `count` servers, of which the first `members` form the group and the others may join later, and of these
/// clients.
///
/// # Errors
///
/// When two clients have the same address.
pub fn system<D: TypedDesign>(
    design: &D,
    members: u16,
    count: u16,
    options: &Options,
    election_timeout: &RangeInclusive<Duration>,
    clients: impl IntoIterator<Item = (Address, KvWorkload)>,
) -> Result<System, SystemError>
where
    D::Server: Replica,
{
    let mut system = System::new();
    let servers = server_addresses(count);
    let (group, spare) = servers.split_at(usize::from(members).min(servers.len()));
    for own in group {
        system.add(*own, EtcdServer::new(design.server(*own, group, options), election_timeout.clone()))?;
    }
    for own in spare {
        system.add(*own, EtcdServer::new(design.server(*own, &[], options), election_timeout.clone()))?;
    }
    for (address, workload) in clients {
        system.add_client(address, EtcdClient::new(design.client(&servers)), workload)?;
    }
    Ok(system)
}
