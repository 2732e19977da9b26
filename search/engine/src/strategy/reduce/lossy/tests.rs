//! Compares all short networks of one link with the sequences of messages that they can deliver.

use std::collections::BTreeMap;

use super::inclusion::{Inclusion, Placed};
use super::*;
use crate::storage::space::EventId;
use crate::strategy::reduce::effects::Row;
use crate::strategy::reduce::network::Bits;

const SENDS_MAX: u32 = 4;

/// The length of the sequences, which suffices to tell those networks apart.
const LENGTH: usize = 10;

/// The ways to send, each with whether it is repeated.
const SENDS: [(&[MessageId], bool); 5] =
    [(&[0], false), (&[1], false), (&[0], true), (&[1], true), (&[0, 1], true)];

/// Returns whether each sequence of the two messages passes a test.
fn language(passes: impl Fn(&[MessageId]) -> bool) -> Vec<bool> {
    let word = |number: u16| Vec::from_iter((0..number.ilog2()).map(|place| number >> place & 1));
    (1..2 << LENGTH).map(|number| passes(&word(number))).collect()
}

fn can_deliver(links: Links, sent: &[MessageId], word: &[MessageId]) -> bool {
    let copies = |messages: &[MessageId], id| messages.iter().filter(|it| **it == id).count();
    let mut rest = sent.iter();
    match links {
        Links::Fifo => word.iter().all(|id| rest.any(|it| it == id)),
        Links::AtMostOnce => word.iter().all(|id| copies(word, *id) <= copies(sent, *id)),
        _ => word.iter().all(|id| sent.contains(id)),
    }
}

/// Returns every network with its language, which is checked against that of the plain list of what was sent.
fn networks(lossy: Lossy<'_>, links: Links) -> BTreeMap<Vec<Entry>, Vec<bool>> {
    let mut networks = BTreeMap::new();
    let ways = SENDS.len() + 1;
    for number in 0..ways.pow(SENDS_MAX) {
        let mut network = Vec::new();
        let mut sent = Vec::new();
        for &(ids, repeats) in (0..SENDS_MAX).filter_map(|place| SENDS.get(number / ways.pow(place) % ways)) {
            if repeats {
                lossy.send_unlimited(&mut network, ids);
            } else {
                lossy.send(&mut network, ids);
            }
            sent.extend(ids.repeat(if repeats { LENGTH } else { 1 }));
        }

        let delivered = networks.entry(network.clone()).or_insert_with(|| {
            language(|word| {
                let mut network = network.clone();
                word.iter().all(|id| lossy.deliver(&mut network, *id))
            })
        });
        assert!(*delivered == language(|word| can_deliver(links, &sent, word)), "{links}: {network:x?}");
    }
    networks
}

#[test]
fn a_network_includes_another_exactly_if_it_can_deliver_as_much() {
    let mut effects = Effects::default();
    effects.messages =
        Vec::from([0, 1].map(|slot| Message { to: 0, slot, event: EventId::new(0, slot.into()) }));
    effects.rows = vec![vec![Row { class_of: vec![1, 2], ..Row::default() }]];

    for links in [Links::Duplicating, Links::AtMostOnce, Links::Fifo] {
        let lossy = Lossy { kinds: &LinkKinds::new(1, |_, _| links), effects: &effects };
        let networks = networks(lossy, links);
        for (small, its_words) in &networks {
            for place in (0..small.len()).filter(|place| lossy.is_inexhaustible(small, *place)) {
                let mut after = small.clone();
                assert!(lossy.deliver(&mut after, message_of(small[place])) && after == *small);
            }

            for (large, words) in &networks {
                let expected = its_words.iter().zip(words).all(|(small, large)| small <= large);
                let placed = |network| Placed { lossy, ids: &[0], network };
                let mut inclusion = Inclusion::default();
                let [mut key, mut its_key] = [Bits::default(), Bits::default()];

                inclusion.load(placed(large), &mut key);
                assert_eq!(inclusion.includes(placed(large), small), expected, "{small:x?} in {large:x?}");

                inclusion.load(placed(small), &mut its_key);
                let has_key = (0..4).all(|bit| its_key.contains(bit) <= key.contains(bit));
                assert_eq!(has_key && inclusion.is_within(placed(small), || large), expected);
            }
        }
    }
}
