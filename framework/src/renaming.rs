//! Gives the nodes of a system each other's addresses: a state as it would be if some servers had changed places.
//!
//! Addresses are found by their type. The [`Value`] of a node or message has them in the order in which they are
//! encoded; the bytes are decoded again, and each address is replaced as it is read. So maps and sets are in their order
//! afterwards, as if they had always had these addresses.

use std::collections::BTreeMap;

use crate::address::{self, Address};
use crate::encoding::{DecodeError, EncodeError};
use crate::model::any_node::AnyNode;
use crate::model::local::Local;
use crate::model::timers::{PendingTimer, TimerQueue};
use crate::payload::Payload;
use crate::sorted::{SortedMap, SortedSet};
use crate::value::Value;

/// Several ways to exchange the addresses of a system.
///
/// Many nodes hold the servers in a list whose order never changes: `servers: Vec<Address>`. If servers change places, such a
/// list stays sorted. A list of this kind is recognized by its field: the type that has it, and its name.
#[derive(Clone, Debug)]
pub struct Renamings {
    /// For each way the new address of every address that changes.
    ways: Vec<BTreeMap<Address, Address>>,
    /// The fields whose lists are sorted by address at first.
    sorted: SortedSet<Field>,
}

/// A field: the name of a struct or variant, and the name in it.
type Field = (String, String);

/// Addresses that are replaced together.
enum Place {
    /// One address.
    Single(Address),
    /// The addresses of a list in which only the order of addresses counts.
    InOrder(Vec<Address>),
}

impl Renamings {
    /// Ways to rename what the nodes of a system hold and send. `nodes` are the nodes at the beginning.
    pub fn new<'a>(
        ways: Vec<BTreeMap<Address, Address>>,
        nodes: impl IntoIterator<Item = &'a dyn AnyNode>,
    ) -> Self {
        let (mut sorted, mut unsorted) = (SortedSet::new(), SortedSet::new());
        for node in nodes {
            for_each_list(&node.value(), None, &mut |field, addresses| {
                if addresses.len() > 1 {
                    let fields =
                        if addresses.is_sorted_by(|a, b| a < b) { &mut sorted } else { &mut unsorted };
                    fields.insert((field.0.to_owned(), field.1.to_owned()));
                }
            });
        }
        Self { ways, sorted: sorted.difference(&unsorted).cloned().collect() }
    }

    /// A message, timer or durable state in each way.
    ///
    /// # Errors
    ///
    /// When it cannot be copied by its bytes.
    pub fn payloads(&self, payload: &Payload) -> Result<Vec<Payload>, DecodeError> {
        if payload.get::<Box<[u8]>>().is_some() {
            // There may be addresses in raw bytes, but only their reader finds them.
            payload.copied()?;
        }
        let copy = |replacements| match replacements {
            None => Ok(payload.clone()),
            Some(replacements) => address::replacing(replacements, || payload.copied()),
        };
        self.replacements(&payload.value()).into_iter().map(copy).collect()
    }

    /// A node with its timers and its durable state in each way. `places` are the nodes whose places it takes.
    ///
    /// # Errors
    ///
    /// When a part of it cannot be copied by its bytes.
    pub fn locals(&self, local: &Local, places: &[&Local]) -> Result<Vec<Local>, DecodeError> {
        let error = |error: EncodeError| DecodeError::new::<Local>(0, error.to_string());
        let mut bytes = Vec::new();
        local.node.encode_into(&mut bytes).map_err(error)?;
        let mut timers = vec![TimerQueue::default(); self.ways.len()];
        for PendingTimer { timer, length } in local.timers.as_slice() {
            for (timers, timer) in timers.iter_mut().zip(self.payloads(timer)?) {
                timers.set(PendingTimer { timer, length: *length });
            }
        }
        let durable = match &local.durable {
            None => vec![None; self.ways.len()],
            Some(durable) => self.payloads(durable)?.into_iter().map(Some).collect(),
        };
        let nodes =
            self.replacements(&local.node.value()).into_iter().map(|replacements| match replacements {
                None => Ok(local.node.clone()),
                Some(replacements) => address::replacing(replacements, || local.node.rebuild(&bytes)),
            });
        let parts = nodes.zip(timers).zip(durable).zip(places);
        let mut known: SortedMap<Payload, Vec<Payload>> = SortedMap::new();
        let mut images = Vec::with_capacity(places.len());
        for (way, (((node, timers), durable), place)) in parts.enumerate() {
            let mut image = place.replaced(node?, timers, durable, local.up);
            let address = |old| self.ways[way].get(&old).copied().unwrap_or(old);
            image.rename_offers(local, address, |payload| {
                if !known.contains_key(payload) {
                    known.insert(payload.clone(), self.payloads(payload)?);
                }
                Ok(known[payload][way].clone())
            })?;
            images.push(image);
        }
        Ok(images)
    }

    /// For each way all addresses of a value, in the order in which they are encoded, with those that take their places.
    /// `None` if nothing changes.
    fn replacements(&self, value: &Value) -> Vec<Option<Vec<(Address, Address)>>> {
        let mut places = Vec::new();
        self.collect(value, None, &mut places);
        let in_way = |way: &BTreeMap<Address, Address>| {
            let new = |address: &Address| way.get(address).copied().unwrap_or(*address);
            let mut replacements = Vec::new();
            for place in &places {
                match place {
                    Place::Single(address) => replacements.push((*address, new(address))),
                    Place::InOrder(addresses) => {
                        let old_order: SortedSet<Address> = addresses.iter().copied().collect();
                        let new_order: SortedSet<Address> = addresses.iter().map(new).collect();
                        let by_rank: BTreeMap<Address, Address> =
                            old_order.into_iter().zip(new_order).collect();
                        replacements.extend(addresses.iter().map(|address| (*address, by_rank[address])));
                    }
                }
            }
            replacements.iter().any(|(old, new)| old != new).then_some(replacements)
        };
        self.ways.iter().map(in_way).collect()
    }

    fn collect(&self, value: &Value, field: Option<FieldRef<'_>>, places: &mut Vec<Place>) {
        if let (Some((name, field)), Some(addresses)) = (field, addresses_of(value)) {
            let all_differ = addresses.iter().collect::<SortedSet<_>>().len() == addresses.len();
            if all_differ && self.sorted.contains(&(name.to_owned(), field.to_owned())) {
                places.push(Place::InOrder(addresses));
                return;
            }
        }
        match value {
            Value::Address(word) => places.extend(word.parse().map(Place::Single)),
            _ => for_each_part(value, field, &mut |part, field| self.collect(part, field, places)),
        }
    }
}

/// The names of a record and of its field.
type FieldRef<'v> = (&'v str, &'v str);

/// Calls `visit` with every list of addresses that is a field, and with the field.
fn for_each_list(
    value: &Value,
    field: Option<FieldRef<'_>>,
    visit: &mut dyn FnMut(FieldRef<'_>, Vec<Address>),
) {
    if let (Some(field), Some(addresses)) = (field, addresses_of(value)) {
        visit(field, addresses);
    }
    for_each_part(value, field, &mut |part, field| for_each_list(part, field, visit));
}

/// The addresses of a list that has nothing else.
fn addresses_of(value: &Value) -> Option<Vec<Address>> {
    let Value::List(items) = value else { return None };
    let address = |item: &Value| match item {
        Value::Address(word) => word.parse().ok(),
        _ => None,
    };
    items.iter().map(address).collect()
}

/// Calls `visit` with the parts of a value in the order in which they are encoded, and with the field that each is in.
fn for_each_part<'v>(
    value: &'v Value,
    field: Option<FieldRef<'v>>,
    visit: &mut dyn FnMut(&'v Value, Option<FieldRef<'v>>),
) {
    match value {
        Value::Some(inner) => visit(inner, field),
        Value::List(items) | Value::Tuple(items) => items.iter().for_each(|item| visit(item, None)),
        Value::Map(entries) => entries.iter().for_each(|(key, value)| {
            visit(key, None);
            visit(value, None);
        }),
        Value::Record { name, fields } => {
            fields.iter().for_each(|(field, value)| visit(value, Some((name, field))));
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde::{Deserialize, Serialize};

    use super::*;
    use crate::{Context, Node};

    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Server {
        /// In a fixed order.
        servers: Vec<Address>,
        name: String,
        voted_for: Option<Address>,
        /// In the order of their arrival.
        votes: Vec<Address>,
        next_index: BTreeMap<Address, u64>,
    }

    impl Node for Server {
        type Message = Vec<Address>;
        type Timer = (Address, u8);

        fn on_message(
            &mut self,
            _: Address,
            votes: Vec<Address>,
            ctx: &mut Context<Vec<Address>, (Address, u8)>,
        ) {
            ctx.set_timer((votes[0], 7), Duration::ZERO);
            ctx.persist((votes[0], 9_u64));
            self.votes = votes;
        }
    }

    const S1: Address = Address::server(1);
    const S2: Address = Address::server(2);
    const S3: Address = Address::server(3);

    fn first() -> Server {
        let servers = vec![S1, S2, S3];
        Server {
            servers,
            name: "server1".to_owned(),
            voted_for: None,
            votes: vec![],
            next_index: BTreeMap::new(),
        }
    }

    fn exchanged(a: Address, b: Address) -> BTreeMap<Address, Address> {
        [(a, b), (b, a)].into()
    }

    #[test]
    fn renames_addresses_and_nothing_else() {
        let ways = vec![BTreeMap::new(), exchanged(S1, S3)];
        let renamings = Renamings::new(ways, [&first() as &dyn AnyNode]);
        let node = Server { voted_for: Some(S3), next_index: [(S1, 4), (S2, 5)].into(), ..first() };
        let mut local = Local::new(Box::new(node));
        let message = Payload::new(vec![S3, S2, S1]).unwrap();
        local.handle(S2, crate::testing::Stimulus::Message { from: S1, message: &message }).unwrap();
        let renamed = renamings.locals(&local, &[&local, &local]).unwrap();
        assert_eq!(renamed[0].encode(), local.encode());
        insta::assert_snapshot!(renamed[1].node.value(), @r#"Server { servers: [server1, server2, server3], name: "server1", voted_for: Some(server1), votes: [server1, server2, server3], next_index: {server2: 5, server3: 4} }"#);
        insta::assert_snapshot!(format!("{:?} {:?}", renamed[1].timers, renamed[1].durable), @"[(server1, 7) after 0ns] Some((server1, 9))");
        // Back again.
        let again = renamings.locals(&renamed[1], &[&local, &local]).unwrap();
        assert_eq!(again[1].encode(), local.encode());
    }

    #[test]
    fn a_list_without_the_node_itself_stays_sorted() {
        let others = |servers: [Address; 2]| Server { servers: servers.into(), ..first() };
        let (first, third) = (others([S2, S3]), others([S1, S2]));
        let renamings = Renamings::new(vec![exchanged(S1, S3)], [&first as &dyn AnyNode, &third]);
        let [first, third] = [first, third].map(|node| Local::new(Box::new(node)));
        let renamed = renamings.locals(&first, &[&third]).unwrap();
        assert_eq!(renamed[0].encode(), third.encode());
    }

    #[test]
    fn what_is_only_known_as_bytes_cannot_be_renamed() {
        let renamings = Renamings::new(vec![exchanged(S1, S2)], []);
        renamings.payloads(&Payload::raw(vec![1, 2])).unwrap_err();
    }
}
