//! The clients of a key-value store that the `lab` command's options describe, and the properties of their
//! results.

use framework::linearizability::Monitor;
use framework::sorted::SortedMap;
use framework::testing::predicate::results_ok;
use framework::testing::{LabOptions, Predicate, Workload};
use framework::{Address, Application};

use crate::kvstore::{KvCommand, KvStore};
use crate::predicates::{appends_linearizable, store_linearizable};
use crate::workload::{KvParser, KvWorkload};

/// The default of `--workload`. Each client has a key of its own, so its results are known for any number of
/// clients.
pub const DEFAULT_WORKLOAD: &str = "PUT:foo-%a:bar,APPEND:foo-%a:baz,GET:foo-%a";

/// The word in `--workload` after which the commands of the next client begin.
pub(crate) const NEXT_CLIENT: &str = "|";

/// The clients of a system that the `lab` command builds. Later labs, which replicate the store, use it too.
///
/// The properties to check depend on the commands. If no two clients use the same key, every client has to
/// get the results of a store of its own. Otherwise a monitor checks that the results are linearizable; if all commands
/// are appends to one key, it does not depend on the store.
#[derive(Clone, Debug)]
pub struct LabClients {
    /// The clients with their commands, and with the results if they are known.
    pub workloads: Vec<(Address, KvWorkload)>,
    /// The properties of their results.
    pub invariants: Vec<Predicate>,
    /// The properties that also depend on the times of the results.
    pub monitors: Vec<Monitor>,
}

impl LabClients {
    /// Makes `--clients` clients, by default one, with the commands of `--workload`.
    ///
    /// # Errors
    ///
    /// The options ask for zero clients or commands, or a command does not parse; the message says which values are valid.
    pub fn of(options: &LabOptions) -> Result<Self, String> {
        if options.clients == Some(0) {
            return Err("without clients nothing happens; give `--clients 1` or more".to_owned());
        }
        let mut clients = Vec::new();
        for (address, texts) in commands_by_client(options, DEFAULT_WORKLOAD)? {
            clients.push(ClientCommands::of(&workload(texts, options.seed)?, address));
        }
        let workloads = |with: &dyn Fn(&ClientCommands) -> KvWorkload| -> Vec<(Address, KvWorkload)> {
            clients.iter().map(|client| (client.address, with(client))).collect()
        };
        if have_separate_keys(&clients) {
            let workloads = workloads(&ClientCommands::expecting);
            return Ok(Self { workloads, invariants: vec![results_ok()], monitors: Vec::new() });
        }
        let workloads = workloads(&|client| client.workload.clone());
        let monitor = if append_to_one_key(&clients) { appends_linearizable() } else { store_linearizable() };
        Ok(Self { workloads, invariants: Vec::new(), monitors: vec![monitor] })
    }
}

/// Returns each client with its commands from `--workload`. If `|` separates several lists, the clients take them in turn, and by
/// default there is one client for each.
///
/// # Errors
///
/// When no client would get one of the lists.
pub fn commands_by_client(
    options: &LabOptions,
    default: &str,
) -> Result<Vec<(Address, Vec<String>)>, String> {
    let commands = options.commands().unwrap_or_else(|| default.split(',').map(str::to_owned).collect());
    let lists = command_lists(&commands);
    let count = options.clients.map_or(lists.len(), usize::from);
    if lists.len() > count.max(1) {
        return Err(format!(
            "`{NEXT_CLIENT}` divides the commands among {} clients, but the system has {count}",
            lists.len()
        ));
    }
    Ok((1..=u16::MAX).map(Address::client).zip(lists.into_iter().cycle()).take(count).collect())
}

pub(crate) fn command_lists(commands: &[String]) -> Vec<Vec<String>> {
    commands.split(|command| command == NEXT_CLIENT).map(<[String]>::to_vec).collect()
}

/// The commands of a client, with any results.
fn workload(texts: Vec<String>, seed: u64) -> Result<KvWorkload, String> {
    if texts.is_empty() {
        return Err(
            "`--workload` has no commands in it; give some, such as `--workload PUT:k:v,GET:k`".to_owned()
        );
    }
    let workload = Workload::parse(KvParser, texts).map_err(|error| error.to_string())?;
    Ok(workload.seeded(seed))
}

/// The commands of one client, with its templates filled in.
struct ClientCommands {
    address: Address,
    workload: KvWorkload,
    commands: Vec<KvCommand>,
}

impl ClientCommands {
    fn of(workload: &KvWorkload, address: Address) -> Self {
        let commands = (0..).map_while(|i| workload.command(address, i)).map(|(command, _)| command);
        Self { address, workload: workload.clone(), commands: commands.collect() }
    }

    /// The commands with the results of a store that no other client uses.
    fn expecting(&self) -> KvWorkload {
        let mut store = KvStore::default();
        Workload::expecting(self.commands.iter().map(|command| (command.clone(), store.execute(command))))
    }
}

/// Whether no two clients use the same key.
fn have_separate_keys(clients: &[ClientCommands]) -> bool {
    let mut owners: SortedMap<&str, Address> = SortedMap::new();
    clients.iter().all(|client| {
        client.commands.iter().all(|c| *owners.entry(c.key()).or_insert(client.address) == client.address)
    })
}

/// Whether all commands of all clients are appends to the same key.
fn append_to_one_key(clients: &[ClientCommands]) -> bool {
    let mut commands = clients.iter().flat_map(|client| &client.commands).peekable();
    let key = commands.peek().map(|command| command.key());
    commands.all(|command| matches!(command, KvCommand::Append { .. }) && Some(command.key()) == key)
}
// BEGIN INSTRUCTOR ONLY

// The expected results are those of the store, so this needs a finished one.
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_take_the_lists_of_a_workload_in_turn() {
        let commands = |clients| {
            let workload = Some("PUT:k:a|b,GET:k, | ,GET:l".to_owned());
            let clients = commands_by_client(&LabOptions { clients, workload, ..LabOptions::default() }, "")?;
            Ok::<_, String>(Vec::from_iter(clients.iter().map(|(_, commands)| commands.join(" "))))
        };
        assert_eq!(commands(None).unwrap(), ["PUT:k:a|b GET:k", "GET:l"]);
        assert_eq!(commands(Some(3)).unwrap(), ["PUT:k:a|b GET:k", "GET:l", "PUT:k:a|b GET:k"]);
        assert_eq!(
            commands(Some(1)).unwrap_err(),
            "`|` divides the commands among 2 clients, but the system has 1"
        );
    }

    #[test]
    fn expects_the_results_of_a_separate_store() {
        let clients = LabClients::of(&LabOptions { clients: Some(2), ..LabOptions::default() }).unwrap();
        let (_, client) = &clients.workloads[1];
        let steps: Vec<String> = (0..)
            .map_while(|i| client.command(Address::client(2), i))
            .map(|step| format!("{step:?}"))
            .collect();
        assert_eq!(
            steps,
            [
                r#"(Put { key: "foo-client2", value: "bar" }, Some(PutOk))"#,
                r#"(Append { key: "foo-client2", value: "baz" }, Some(AppendResult { value: "barbaz" }))"#,
                r#"(Get { key: "foo-client2" }, Some(GetResult { value: "barbaz" }))"#,
            ]
        );
    }
}
// END INSTRUCTOR ONLY
