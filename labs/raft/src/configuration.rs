//! The members of a group, as data. What a majority of them is, the servers decide.

use std::collections::BTreeSet;
use std::fmt;

use framework::Address;
use serde::{Deserialize, Serialize};

/// The members of a group, and their roles in it. (Section 6)
///
/// While the group changes from one set of voters to another, both are in force: `outgoing` is the old one, C<sub>old</sub>,
/// and the whole is C<sub>old,new</sub>, a *joint* configuration. Otherwise `outgoing` is empty.
///
/// Source: `ConfState` of etcd's raft library.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Configuration {
    /// The servers that are counted in elections and commits; in a joint configuration, the new voters.
    pub voters: BTreeSet<Address>,
    /// In a joint configuration, the old voters; empty otherwise.
    pub outgoing: BTreeSet<Address>,
    /// The servers that get the log, but are counted neither in elections nor in commits.
    pub learners: BTreeSet<Address>,
    /// In a joint configuration, those of `outgoing` that become learners when it ends.
    pub learners_next: BTreeSet<Address>,
}

impl Configuration {
    /// Creates a configuration of these voters alone.
    pub fn of(voters: impl IntoIterator<Item = Address>) -> Self {
        Self { voters: voters.into_iter().collect(), ..Self::default() }
    }

    /// Returns whether it is C<sub>old,new</sub>, a transition.
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }

    /// Returns all its servers, in the order of their addresses.
    pub fn members(&self) -> BTreeSet<Address> {
        [&self.voters, &self.outgoing, &self.learners, &self.learners_next]
            .into_iter()
            .flatten()
            .copied()
            .collect()
    }
}

/// `{1,2}`: a set of servers by their numbers.
pub(crate) fn numbers(servers: &BTreeSet<Address>) -> String {
    let names = servers.iter().map(|server| server.to_string().replace("server", ""));
    format!("{{{}}}", Vec::from_iter(names).join(","))
}

/// `{server1, server2}`, `{server1} → {server2}` for a joint one, and then ` with learners {server3}`.
impl fmt::Display for Configuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let set = |servers: &BTreeSet<Address>| {
            let names: Vec<String> = servers.iter().map(Address::to_string).collect();
            format!("{{{}}}", names.join(", "))
        };
        if self.is_joint() {
            write!(f, "{} → ", set(&self.outgoing))?;
        }
        write!(f, "{}", set(&self.voters))?;
        if !self.learners.is_empty() {
            write!(f, " with learners {}", set(&self.learners))?;
        }
        if !self.learners_next.is_empty() {
            write!(f, " ({} to become learners)", set(&self.learners_next))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn displays_on_one_line() {
        let server = Address::server;
        let simple = Configuration::of([server(2), server(1)]);
        assert_eq!(simple.to_string(), "{server1, server2}");
        let joint = Configuration {
            voters: [server(2), server(3)].into(),
            outgoing: [server(1), server(2)].into(),
            learners: [server(4)].into(),
            learners_next: [server(1)].into(),
        };
        assert!(joint.is_joint() && !simple.is_joint());
        assert_eq!(
            joint.to_string(),
            "{server1, server2} → {server2, server3} with learners {server4} ({server1} to become learners)"
        );
        assert_eq!(joint.members(), (1..=4).map(server).collect());
    }
}
