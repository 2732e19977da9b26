//! The commands of the administrator: a client that changes the members of the group, and its leader. (Parts 7 and 8)

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::{CommandParser, Workload};
use serde::{Deserialize, Serialize};

use crate::configuration::Configuration;

/// A command of an administrator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AdminCommand {
    /// Part 7: hand over leadership to this server, a voter.
    TransferLeadership(Address),
    /// Part 8: send the log to this server, a new one.
    AddLearner(Address),
    /// Part 8: stop sending it to this server, a learner.
    RemoveLearner(Address),
    /// Part 8: make these servers the voters. Each is a voter or a learner already.
    ChangeMembership {
        /// All new voters, including those that stay.
        voters: BTreeSet<Address>,
        /// Whether voters that are not among them become learners. If not, they leave.
        retain: bool,
    },
    /// Part 8: return the configuration in force.
    GetConfiguration,
}

/// The answer of the leader. As long as the command is in progress, or the leader does not know its outcome, it does not
/// answer, and the administrator asks again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AdminResponse {
    /// The command is done: its effect is in force, and no crash can undo it. After a change of voters, C<sub>new</sub> is
    /// committed.
    Ok,
    /// The command makes no sense in the configuration in force, and has no effect. A late copy of it is judged anew.
    Refused,
    /// Answers [`AdminCommand::GetConfiguration`]: a committed configuration that is not joint.
    Configuration(Configuration),
}

/// A command with its place among the commands of its administrator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdminRequest {
    /// The number of the command: 1 for the administrator's first one, then 2. An older one must not be executed again.
    pub sequence: u64,
    /// The command.
    pub command: AdminCommand,
}

/// A response with the number of the command that it answers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdminReply {
    /// The number of the command.
    pub sequence: u64,
    /// The response.
    pub response: AdminResponse,
}

/// A workload of an administrator.
pub type AdminWorkload = Workload<AdminCommand, AdminResponse>;

/// Reads commands and responses from text: `TRANSFER:2`, `LEARN:4`, `FORGET:4`, `CHANGE:1,2,4`, `RETAIN:1` (a change that
/// keeps old voters as learners), `CONFIG`; `Ok`, `Refused`. The numbers are those of servers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdminParser;

impl AdminParser {
    /// Returns all servers that these commands name.
    ///
    /// # Errors
    ///
    /// When a command does not parse.
    pub fn servers(commands: &[&str]) -> Result<BTreeSet<Address>, String> {
        let mut servers = BTreeSet::new();
        for text in commands {
            match AdminParser.command(text)? {
                AdminCommand::TransferLeadership(server)
                | AdminCommand::AddLearner(server)
                | AdminCommand::RemoveLearner(server) => {
                    servers.insert(server);
                }
                AdminCommand::ChangeMembership { voters, .. } => servers.extend(voters),
                AdminCommand::GetConfiguration => {}
            }
        }
        Ok(servers)
    }

    /// Returns the workload that `--admin` describes for an administrator of `count` servers; `None` if it is empty. Commands are
    /// separated by semicolons, since they contain commas.
    ///
    /// # Errors
    ///
    /// When a command does not parse, or names another server.
    pub fn workload(text: &str, count: u16) -> Result<Option<AdminWorkload>, String> {
        let commands: Vec<&str> =
            text.split(';').map(str::trim).filter(|command| !command.is_empty()).collect();
        if commands.is_empty() {
            return Ok(None);
        }
        let all = Self::servers(&commands)?;
        if let Some(unknown) = all.iter().find(|server| server.number().is_none_or(|number| number > count)) {
            return Err(format!(
                "`--admin {text}` names {unknown}, but there are {count} servers; add it with `--spare`, and with `LEARN` before it becomes a voter"
            ));
        }
        Workload::parse(Self, commands).map(Some).map_err(|error| error.to_string())
    }
}

impl CommandParser<AdminCommand, AdminResponse> for AdminParser {
    fn command(&self, text: &str) -> Result<AdminCommand, String> {
        let (name, argument) = text.split_once(':').unwrap_or((text, ""));
        if argument.contains(':') && argument.contains([',', ' ']) {
            return Err(format!(
                "`{text}` is more than one command; separate them with `;`, as in `LEARN:4;CHANGE:1,2,4`"
            ));
        }

        let name = name.to_uppercase();
        Ok(match name.as_str() {
            "TRANSFER" => AdminCommand::TransferLeadership(server(argument)?),
            "LEARN" => AdminCommand::AddLearner(server(argument)?),
            "FORGET" => AdminCommand::RemoveLearner(server(argument)?),
            "CHANGE" | "RETAIN" => {
                let numbers = argument.split(',').filter(|number| !number.is_empty());
                let voters = numbers.map(server).collect::<Result<_, _>>()?;
                AdminCommand::ChangeMembership { voters, retain: name == "RETAIN" }
            }
            "CONFIG" if argument.is_empty() => AdminCommand::GetConfiguration,
            _ => {
                return Err(format!(
                    "`{text}` is not a command of an administrator; write `TRANSFER:2`, `LEARN:4`, `FORGET:4`, `CHANGE:1,2,4`, \
                     `RETAIN:1` or `CONFIG`"
                ));
            }
        })
    }

    fn response(&self, _: &AdminCommand, text: &str) -> Result<AdminResponse, String> {
        match text {
            "Ok" => Ok(AdminResponse::Ok),
            "Refused" => Ok(AdminResponse::Refused),
            _ => Err(format!("`{text}` is not a response to an administrator; write `Ok` or `Refused`")),
        }
    }
}

fn server(number: &str) -> Result<Address, String> {
    match number.trim().trim_start_matches("server").parse() {
        Ok(number @ 1..) => Ok(Address::server(number)),
        _ => Err(format!("`{number}` is not the number of a server, such as 4")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_read_from_text() {
        let read = |text: &str| AdminParser.command(text);
        let voters = [1, 2, 4].map(Address::server).into();
        assert_eq!(read("CHANGE:1,2,4"), Ok(AdminCommand::ChangeMembership { voters, retain: false }));
        let voters = [Address::server(1)].into();
        assert_eq!(read("RETAIN:1"), Ok(AdminCommand::ChangeMembership { voters, retain: true }));
        assert_eq!(
            read("CHANGE:"),
            Ok(AdminCommand::ChangeMembership { voters: BTreeSet::new(), retain: false })
        );
        assert_eq!(read("LEARN:4"), Ok(AdminCommand::AddLearner(Address::server(4))));
        assert_eq!(read("CONFIG"), Ok(AdminCommand::GetConfiguration));
        assert_eq!(read("LEARN:x").unwrap_err(), "`x` is not the number of a server, such as 4");
        assert!(
            read("PUT:k:v").unwrap_err().starts_with("`PUT:k:v` is not a command of an administrator; write")
        );
    }
}
