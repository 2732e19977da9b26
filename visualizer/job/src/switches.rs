//! The options that switch links, nodes, timers and crashes off and on.

use framework::Address;
use search::Settings;

/// `server1=off`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NodeSwitch {
    /// The node.
    pub node: Address,
    /// Whether it is switched on.
    pub on: bool,
}

/// `server1:server2=off`: messages from the first to the second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LinkSwitch {
    from: Address,
    to: Address,
    on: bool,
}

/// `server1,server2|server3`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Partition {
    groups: Vec<Vec<Address>>,
}

/// The switches of a job.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Switches {
    pub(crate) partition: Option<Partition>,
    pub(crate) links: Vec<LinkSwitch>,
    pub(crate) senders: Vec<NodeSwitch>,
    pub(crate) receivers: Vec<NodeSwitch>,
    pub(crate) timers: Vec<NodeSwitch>,
    pub(crate) no_network: bool,
    pub(crate) no_timers: bool,
    pub(crate) crash: Vec<NodeSwitch>,
}

impl Switches {
    pub(crate) fn apply(&self, settings: &mut Settings) {
        let delivery = &mut settings.delivery;

        // The partition comes first, because it replaces the settings of links.
        if let Some(partition) = &self.partition {
            delivery.partition(partition.groups.iter().map(Vec::as_slice));
        }
        if self.no_network {
            delivery.network(false);
        }
        for receiver in &self.receivers {
            delivery.receiver(receiver.node, receiver.on);
        }
        for sender in &self.senders {
            delivery.sender(sender.node, sender.on);
        }
        for link in &self.links {
            delivery.link(link.from, link.to, link.on);
        }

        if self.no_timers {
            delivery.timers(false);
        }
        for timer in &self.timers {
            delivery.node_timers(timer.node, timer.on);
        }

        for crash in &self.crash {
            settings.faults.node(crash.node, crash.on);
        }
    }

    /// Names the nodes that a partition leaves out, if there are any.
    pub(crate) fn note_on_lone_nodes(&self, nodes: &[Address]) -> Option<String> {
        let members = self.partition.as_ref()?.groups.concat();
        let alone =
            Vec::from_iter(nodes.iter().filter(|node| !members.contains(node)).map(Address::to_string));
        (!alone.is_empty())
            .then(|| format!("in no group of the partition, so each is alone: {}", alone.join(", ")))
    }
}

/// Parses `server1=off`.
pub(crate) fn node_switch(text: &str) -> Result<NodeSwitch, String> {
    let (node, on) = switched(text, "server1=off")?;
    Ok(NodeSwitch { node: address(node)?, on })
}

/// Parses `server1:server2=off`.
pub(crate) fn link_switch(text: &str) -> Result<LinkSwitch, String> {
    let example = "server1:server2=off";
    let (link, on) = switched(text, example)?;
    let (from, to) = link.split_once(':').ok_or_else(|| {
        format!("`{link}` is not a link: expected sender and receiver with a colon, such as `{example}`")
    })?;
    Ok(LinkSwitch { from: address(from)?, to: address(to)?, on })
}

/// Parses `server1,server2|server3`.
pub(crate) fn partition(text: &str) -> Result<Partition, String> {
    let mut groups: Vec<Vec<Address>> = Vec::new();
    for group in text.split('|') {
        let mut members = Vec::new();
        for word in group.split(',').filter(|word| !word.trim().is_empty()) {
            let member = address(word)?;
            if groups.iter().flatten().chain(&members).any(|other| *other == member) {
                return Err(format!("`{member}` is named twice: a node is in one group of a partition"));
            }
            members.push(member);
        }
        if members.is_empty() {
            return Err(format!(
                "a group of `{text}` is empty: expected groups such as `server1,server2|server3`"
            ));
        }
        groups.push(members);
    }
    Ok(Partition { groups })
}

fn switched<'a>(text: &'a str, example: &str) -> Result<(&'a str, bool), String> {
    let error = || format!("expected `on` or `off` after an equals sign, such as `{example}`");
    let (what, switch) = text.split_once('=').ok_or_else(error)?;
    match switch.trim() {
        "on" => Ok((what, true)),
        "off" => Ok((what, false)),
        _ => Err(error()),
    }
}

fn address(word: &str) -> Result<Address, String> {
    word.trim().parse().map_err(|e: framework::testing::ParseAddressError| e.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    const S1: Address = Address::server(1);
    const S2: Address = Address::server(2);
    const S3: Address = Address::server(3);
    const C1: Address = Address::client(1);

    fn settings(switches: &Switches) -> Settings {
        let mut settings = Settings::default();
        switches.apply(&mut settings);
        settings
    }

    #[test]
    fn every_switch_reaches_the_delivery() {
        let switches = Switches {
            links: vec![link_switch("server1:server2=off").unwrap()],
            senders: vec![node_switch("server3=off").unwrap()],
            receivers: vec![node_switch("client1=off").unwrap()],
            timers: vec![node_switch("client1=on").unwrap()],
            no_timers: true,
            ..Switches::default()
        };
        let delivery = settings(&switches).delivery;
        let note = switches.note_on_lone_nodes(&[S1, S2, S3, C1]);
        assert!(!delivery.may_deliver(S1, S2) && delivery.may_deliver(S2, S1));
        assert!(!delivery.may_deliver(S3, S1) && !delivery.may_deliver(S1, C1));
        assert!(delivery.may_fire(C1) && !delivery.may_fire(S1));
        assert_eq!(note, None);
    }

    #[test]
    fn links_overrule_a_partition_and_lonely_nodes_are_named() {
        let switches = Switches {
            partition: Some(partition("server1, server2 | server3").unwrap()),
            links: vec![link_switch("server1:server3=on").unwrap()],
            ..Switches::default()
        };
        let delivery = settings(&switches).delivery;
        let note = switches.note_on_lone_nodes(&[S1, S2, S3, C1]);
        assert!(
            delivery.may_deliver(S1, S2) && delivery.may_deliver(S1, S3) && !delivery.may_deliver(S3, S1)
        );
        assert!(!delivery.may_deliver(C1, S1));
        assert_eq!(note.unwrap(), "in no group of the partition, so each is alone: client1");
    }

    #[test]
    fn says_what_was_expected() {
        let errors = [
            node_switch("server1").unwrap_err(),
            node_switch("server1=no").unwrap_err(),
            node_switch("1=off").unwrap_err(),
            link_switch("server1=off").unwrap_err(),
            link_switch("server1:server2").unwrap_err(),
            partition("server1|").unwrap_err(),
            partition("server1,server2|server1").unwrap_err(),
        ];
        insta::assert_snapshot!(errors.join("\n"));
    }
}
