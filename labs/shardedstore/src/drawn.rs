//! The systems of this lab for `--strategy auto` and the guided tests.

use clientserver::client_options;
use framework::testing::{Draw, LabOptions};

use crate::design::Layout;

/// The shards in use. Balancing usually puts the first and the last in different groups.
pub(crate) const SHARDS: [u16; 3] = [1, 10, 5];

/// The systems of one guided test.
#[derive(Clone, Copy, Debug)]
pub struct Family {
    /// Whether clients send transactions.
    pub transactions: bool,
    /// Whether each group survives the failure of a server.
    pub replicated: bool,
}

/// The parameters of one system.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Plan {
    /// The numbers of groups and of their servers.
    pub layout: Layout,
    /// The commands of the operator.
    pub orders: Vec<String>,
    /// The commands of each client.
    pub clients: Vec<Vec<String>>,
    /// The number of crashes in a walk. The shard master is spared: after a restart, it may commit its log only with the operator's next
    /// command.
    pub crashes: u16,
}

impl Plan {
    /// Draws a system in which clients work on a few keys while shards move. It has `groups` groups, if that is given.
    pub fn draw(draw: &mut Draw<'_>, family: Family, groups: Option<u16>) -> Self {
        let Family { transactions, replicated } = family;
        let (drawn, servers) =
            if replicated { draw.size(&[(2, 3)], &[]) } else { draw.size(&[(3, 1), (2, 1)], &[(2, 2)]) };
        // The stand-in for lab 3 cannot replace a leader that is cut off.
        let layout =
            Layout { groups: groups.unwrap_or(drawn), servers: if crate::IS_IDEAL { 1 } else { servers } };
        let shards = &SHARDS[..draw.cover(if transactions { &[2, 3] } else { &[1, 2] })];
        let orders = drawn_orders(draw, layout.groups, shards);
        let values = draw.cover::<&[&str]>(&[&["abcd", "wxyz"], &["ab", "mn", "yz"]]);
        let single_percent = draw.cover::<usize>(if transactions { &[40, 0] } else { &[100] });
        let clients = values.iter().map(|values| {
            // A read mostly follows a write, where a stale result would show.
            let mut reads = draw.percent(70);
            let commands = values.chars().map(|value| {
                reads = !reads && draw.percent(70);
                drawn_command(draw, shards, (!reads).then_some(value), single_percent)
            });
            commands.collect()
        });
        Self { layout, orders, clients: clients.collect(), crashes: draw.cover(&[0, 2]) }
    }

    /// Returns the options of `cargo lab search` for this system.
    pub fn options(&self, given: &LabOptions) -> Vec<(&'static str, String)> {
        let layout = Layout { servers: given.servers.unwrap_or(self.layout.servers), ..self.layout };
        let mut options =
            vec![("groups", layout.groups.to_string()), ("servers", layout.servers.to_string())];
        options.extend(client_options(given, &self.clients));
        options.push(("operator", self.orders.join(";")));
        if self.crashes > 0 {
            options.push(("crashes", self.crashes.to_string()));
            options.extend(layout.masters().iter().map(|master| ("crash", format!("{master}=off"))));
        }
        options
    }
}

/// Returns the key that clients use in a shard.
pub(crate) fn key(shard: u16) -> String {
    format!("k-{shard}")
}

/// Draws a write of `value`, or a read. `single_percent` is the chance that it has a single key.
fn drawn_command(draw: &mut Draw<'_>, shards: &[u16], value: Option<char>, single_percent: usize) -> String {
    let mut keys: Vec<String> = shards.iter().map(|shard| key(*shard)).collect();
    (1..keys.len()).for_each(|last| keys.swap(last, draw.below(last + 1)));
    let is_single = draw.percent(single_percent);
    keys.truncate(if is_single { 1 } else { draw.pick(&[2, 3]) });
    match (value, &keys[..]) {
        (None, [key]) => format!("GET:{key}"),
        (None, _) => format!("MULTIGET:{}", keys.join(":")),
        (Some(value), [key]) => format!("APPEND:{key}:{value}"),
        (Some(_), [first, second]) if draw.percent(35) => format!("SWAP:{first}:{second}"),
        (Some(value), _) => {
            let pairs: Vec<String> =
                keys.iter().zip(1..).map(|(key, number)| format!("{key}:{value}{number}")).collect();
            format!("MULTIPUT:{}", pairs.join(":"))
        }
    }
}

/// Two or all groups join; then groups join and leave, and shards move.
fn drawn_orders(draw: &mut Draw<'_>, groups: u16, shards: &[u16]) -> Vec<String> {
    // With three, a group that leaves gives shards to two others at once.
    let mut joined: Vec<u16> = (1..=draw.pick(&[groups.min(2), groups, groups])).collect();
    let mut orders: Vec<String> = joined.iter().map(|group| format!("JOIN:{group}")).collect();
    let (count, leave_percent) = draw.cover(&[(2, 100), (3, 0), (4, 50), (0, 0)]);
    for _ in (0..count).filter(|_| groups > 1) {
        let group = draw.pick(&Vec::from_iter((1..=groups).filter(|group| joined != [*group])));
        orders.push(if !joined.contains(&group) {
            joined.push(group);
            format!("JOIN:{group}")
        } else if draw.percent(leave_percent) {
            joined.retain(|other| *other != group);
            format!("LEAVE:{group}")
        } else {
            format!("MOVE:{}:{group}", draw.pick(shards))
        });
    }
    orders
}
