//! Servers that are alike: what a state becomes when they exchange their places, and the proof that nothing else changes.
//!
//! A **permutation** gives nodes each other's addresses, also inside of what they hold and send. The permutations that keep
//! the start as it is form a group. They take locals, messages, timers, components and outboxes to others, the **images**. These
//! are interned like all others, so an image is a number in a table.
//!
//! A state stands for all its images if they behave as it does. That is proven: whenever a handler has run, it also runs
//! for every image of its node and its event, and each outcome has to be the image of the first. At the first difference
//! the search ends, to begin again without symmetry.

mod representative;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use framework::Address;
use framework::model::Outbox;
use framework::order;
use framework::sorted::SortedMap;
use framework::testing::{Links, Local, Payload, PendingTimer, Renamings};

use self::representative::Sorting;
use super::components::for_each_bit;
use super::outboxes::{Message, OutboxId};
use super::resolve::WorkedOut;
use super::{ComponentId, EventId, LocalId, OwnEvent, Space, Transition};
use crate::model::pool::Pool;
use crate::model::state::State;
use crate::settings::Settings;
use framework::testing::guard;

/// The greatest number of permutations: all those of five servers.
const PERMUTATIONS_MAX: usize = 120;

/// The number of a permutation; 0 exchanges nothing.
pub(crate) type Permutation = usize;

/// A node of the system and the number of something that it has: a local, a component, an own event, a message, an outbox.
type Thing = (usize, u32);

/// The permutations of a system's nodes that keep the start as it is.
struct Group {
    /// For each permutation the new place of every node.
    places: Vec<Vec<usize>>,
    /// By two permutations the one that has the effect of the first and then the second.
    after: Vec<Vec<u8>>,
    /// The nodes that every permutation leaves in their places.
    fixed: Vec<usize>,
}

/// The images of things of one kind.
#[derive(Default)]
struct Images {
    /// The images of the first thing of each orbit, one for each permutation.
    images: Vec<u32>,
    /// By class and number, the orbit of each thing, and the permutation that leads to it from the first thing of the orbit.
    known: Vec<Vec<Option<(u32, u8)>>>,
    /// For components and outboxes, the hash of each of `images`.
    hashes: Vec<u64>,
    /// For those too, the [parts](Sorting::parts) of the first thing of each orbit.
    parts: Vec<u64>,
}

/// The symmetry of a search.
pub(crate) struct Symmetry {
    group: Group,
    renamings: Renamings,
    /// The nodes at the start.
    nodes: Vec<Arc<Local>>,
    locals: Images,
    own_events: Images,
    messages: Images,
    components: Images,
    outboxes: Images,
    /// `None` unless representatives are found by sorting.
    sorting: Option<Sorting>,
    /// The first difference between servers that looked alike.
    difference: OnceLock<String>,
}

impl Group {
    /// Returns `None` if the permutations do not form a group.
    fn new(places: Vec<Vec<usize>>) -> Option<Self> {
        let numbers: SortedMap<&[usize], u8> = places.iter().map(Vec::as_slice).zip(0..).collect();
        let after_one = |first: &Vec<usize>| -> Option<Vec<u8>> {
            let both = |second: &Vec<usize>| first.iter().map(|place| second[*place]).collect::<Vec<usize>>();
            places.iter().map(|second| numbers.get(&both(second)[..]).copied()).collect()
        };
        let after = places.iter().map(after_one).collect::<Option<_>>()?;
        let fixed = (0..places[0].len()).filter(|i| places.iter().all(|places| places[*i] == *i)).collect();
        Some(Self { places, after, fixed })
    }

    fn len(&self) -> usize {
        self.places.len()
    }
}

impl Images {
    fn has(&self, (class, number): Thing) -> bool {
        self.known.get(class).and_then(|known| known.get(number as usize)).is_some_and(Option::is_some)
    }

    /// Returns the images of the first thing in the orbit of a thing, and for each permutation the place in them of the thing's own
    /// image.
    #[inline(always)]
    fn orbit<'a>(&'a self, group: &'a Group, (class, number): Thing) -> (usize, &'a [u8]) {
        let (orbit, from_first) =
            self.known[class][number as usize].expect("everything in a state has images");
        (orbit as usize * group.len(), &group.after[from_first as usize])
    }

    #[inline(always)]
    fn image(&self, group: &Group, thing: Thing, permutation: Permutation) -> u32 {
        let (start, places) = self.orbit(group, thing);
        self.images[start + usize::from(places[permutation])]
    }

    /// Adds the hash of each image of a thing to the sum of its permutation.
    #[inline(always)]
    fn add_hashes(&self, group: &Group, thing: Thing, sums: &mut [u64]) {
        let (start, places) = self.orbit(group, thing);
        let of_thing = &self.hashes[start..start + sums.len()];
        let places = &places[..sums.len()];
        for (permutation, sum) in sums.iter_mut().enumerate() {
            *sum = sum.wrapping_add(of_thing[usize::from(places[permutation])]);
        }
    }

    /// Returns one of those hashes.
    #[inline(always)]
    fn hash(&self, group: &Group, thing: Thing, permutation: Permutation) -> u64 {
        let (start, places) = self.orbit(group, thing);
        self.hashes[start + usize::from(places[permutation])]
    }

    fn bytes(&self) -> usize {
        let hashes = self.hashes.capacity() + self.parts.capacity();
        self.images.capacity() * 4
            + hashes * 8
            + self.known.iter().map(|known| known.capacity() * 12).sum::<usize>()
    }

    /// Adds the hashes of the images of the latest orbit.
    fn add_orbit_hashes(
        &mut self,
        group: &Group,
        sorting: Option<&Sorting>,
        hashes: impl Iterator<Item = u64>,
    ) {
        let start = self.hashes.len();
        self.hashes.extend(hashes);
        if let Some(sorting) = sorting {
            self.parts.extend(sorting.parts(group, &self.hashes[start..]));
        }
    }

    /// Adds an orbit: the images of a thing. Returns `false` if the images of images are not those that they have to be, since
    /// something is not renamed completely.
    fn add(&mut self, group: &Group, images: &[Thing]) -> bool {
        let orbit = u32::try_from(self.images.len() / group.len()).expect("fewer than 2^32 orbits");
        self.images.extend(images.iter().map(|(_, number)| *number));
        for (permutation, thing) in images.iter().enumerate() {
            let (class, number) = (thing.0, thing.1 as usize);
            if self.known.len() <= class {
                self.known.resize(class + 1, Vec::new());
            }
            if self.known[class].len() <= number {
                self.known[class].resize(number + 1, None);
            }
            match self.known[class][number] {
                None => {
                    let permutation = u8::try_from(permutation).expect("at most 120 permutations");
                    self.known[class][number] = Some((orbit, permutation));
                }
                Some((other, _)) if other != orbit => return false,
                Some((_, first)) => {
                    let (a, b) = (&group.after[usize::from(first)], &group.after[permutation]);
                    let same = |(a, b): (&u8, &u8)| images[usize::from(*a)] == images[usize::from(*b)];
                    if !a.iter().zip(b).all(same) {
                        return false;
                    }
                }
            }
        }
        true
    }
}

/// The words for something that cannot have images.
fn not_renamed(node: Address, what: &str) -> String {
    format!(
        "{what} of {node} cannot be given other addresses: two of them become the same, or one becomes two"
    )
}

impl Symmetry {
    /// Returns the permutations that exchange something, with the new place of every node.
    pub(crate) fn exchanges(&self) -> impl Iterator<Item = (Permutation, &[usize])> {
        self.group.places.iter().map(Vec::as_slice).enumerate().skip(1)
    }

    /// Returns the approximate bytes of the tables.
    pub(super) fn bytes(&self) -> usize {
        let images = [&self.locals, &self.own_events, &self.messages, &self.components, &self.outboxes];
        images.into_iter().map(Images::bytes).sum()
    }

    /// Returns the image of an event at a node.
    fn event(&self, space: &Space, (node, event): (usize, EventId), permutation: Permutation) -> EventId {
        let places = &self.group.places[permutation];
        let (layer, base) = space.layer_of(event);
        let (group, bit) = (base.group(), base.bit() as u32);
        let (group, bit) = if group == space.own_group() {
            (group, self.own_events.image(&self.group, (node, bit), permutation))
        } else {
            (places[group], self.messages.image(&self.group, (space.link(group, node), bit), permutation))
        };
        EventId::new(layer * space.groups() + group, bit as usize)
    }

    /// Returns the image of messages that a node has sent, in their order.
    fn sent(
        &self,
        space: &Space,
        node: usize,
        sent: &[(u16, u32)],
        permutation: Permutation,
    ) -> Vec<(u16, u32)> {
        let places = &self.group.places[permutation];
        let image = |(to, bit): &(u16, u32)| {
            let receiver = usize::from(*to);
            let to = places.get(receiver).map_or(*to, |place| u16::try_from(*place).expect("it was one"));
            (to, self.messages.image(&self.group, (space.link(node, receiver), *bit), permutation))
        };
        sent.iter().map(image).collect()
    }

    /// Returns the image of an event's effect on a local of a node.
    fn transition(
        &self,
        space: &Space,
        node: usize,
        transition: Option<&Transition>,
        permutation: Permutation,
    ) -> Option<Transition> {
        transition.map(|transition| match transition {
            Transition::Fault => Transition::Fault,
            Transition::Change { local, sent } => Transition::Change {
                local: self.locals.image(&self.group, (node, *local), permutation),
                sent: self.sent(space, node, sent, permutation).into(),
            },
        })
    }
}

/// Returns whether two effects are the same, apart from an order of sends that the links forget.
fn is_same(links: Links, a: Option<&Transition>, b: Option<&Transition>) -> bool {
    match (a, b) {
        (
            Some(Transition::Change { local: a, sent: sent_a }),
            Some(Transition::Change { local: b, sent: sent_b }),
        ) => {
            let in_flight = |sent: &[Message]| {
                let mut outbox = Outbox::default();
                outbox.send(links, sent.iter().copied());
                outbox
            };
            a == b && (sent_a == sent_b || in_flight(sent_a) == in_flight(sent_b))
        }
        (Some(Transition::Fault), Some(Transition::Fault)) | (None, None) => true,
        _ => false,
    }
}

/// Returns the permutations of servers that may be alike: those of one type whose addresses differ in the number only.
fn candidates(start: &State) -> Vec<Vec<usize>> {
    let mut classes: SortedMap<(&str, &str, usize), Vec<usize>> = SortedMap::new();
    for (i, (address, local)) in start.addresses().iter().zip(&start.locals).enumerate() {
        if address.number().is_some() && local.node.as_worker().is_none() {
            // The first node of a type stands for it, because the order of `TypeId`s differs between builds.
            let first = start
                .locals
                .iter()
                .take_while(|other| other.node.node_type() != local.node.node_type())
                .count();
            classes.entry((address.label(), local.node.type_name(), first)).or_default().push(i);
        }
    }
    let mut permutations: Vec<Vec<usize>> = vec![(0..start.addresses().len()).collect()];
    for class in classes.values() {
        // Each member takes the place of itself or of one that comes before it.
        for (count, node) in class.iter().enumerate() {
            if permutations.len() * (count + 1) > PERMUTATIONS_MAX {
                break;
            }
            let exchanged = |permutation: &Vec<usize>, other: &usize| {
                let mut permutation = permutation.clone();
                permutation.swap(*node, *other);
                permutation
            };
            let others = class[..=count].iter().rev();
            permutations = others
                .flat_map(|other| permutations.iter().map(|p| exchanged(p, other)).collect::<Vec<_>>())
                .collect();
        }
    }
    permutations
}

/// Returns the new address of every node that a permutation moves.
fn renaming(addresses: &[Address], places: &[usize]) -> BTreeMap<Address, Address> {
    let moved = places.iter().enumerate().filter(|(from, to)| from != *to);
    order::inserted(moved.map(|(from, to)| (addresses[from], addresses[*to])))
}

/// Runs code that prints and decodes parts of nodes, which may be student code. A panic becomes an error.
fn guarded<T>(work: impl FnOnce() -> Result<T, String>) -> Result<T, String> {
    guard::catch(work).unwrap_or_else(|panic| Err(panic.text))
}

/// Returns the images of a message or a timer.
fn renamed(renamings: &Renamings, payload: &Payload) -> Result<Vec<Payload>, String> {
    guarded(|| renamings.payloads(payload).map_err(|error| error.to_string()))
}

/// Returns the first difference between a start and its image under each permutation.
fn differences(
    start: &State,
    permutations: &[Vec<usize>],
    renamings: &Renamings,
) -> Result<Vec<Option<String>>, String> {
    let text = |error: framework::testing::DecodeError| error.to_string();
    let addresses = start.addresses();
    let mut found = vec![None; permutations.len()];
    for (i, local) in start.locals.iter().enumerate() {
        let places: Vec<&Local> = permutations.iter().map(|places| start.local(places[i])).collect();
        let images = renamings.locals(local, &places).map_err(text)?;
        let mut sent = vec![Outbox::default(); permutations.len()];
        for (to, message) in start.in_flight(i) {
            for ((sent, message), places) in
                sent.iter_mut().zip(renamings.payloads(message).map_err(text)?).zip(permutations)
            {
                let renamed = addresses
                    .iter()
                    .position(|address| address == to)
                    .map_or(*to, |to| addresses[places[to]]);
                sent.send(start.links(), [(renamed, message)]);
            }
        }
        for (p, ((image, place), sent)) in images.iter().zip(places).zip(sent).enumerate() {
            let other = permutations[p][i];
            let encode = |local: &Local| local.encode().map_err(|error| error.to_string());
            let has_same_messages = sent.as_slice().iter().eq(start.in_flight(other));
            if found[p].is_some() || (encode(image)? == encode(place)? && has_same_messages) {
                continue;
            }
            let change = image.node.value().changes(&place.node.value()).into_iter().next();
            let what = change.map_or_else(
                || "timers, messages or durable states".to_owned(),
                |change| format!("`{}`", change.path),
            );
            found[p] = Some(format!(
                "{} and {} already differ at the start, in {what}",
                addresses[i], addresses[other]
            ));
        }
    }
    Ok(found)
}

impl Space {
    /// Returns the class of the messages from one node to another, or to an unknown address.
    fn link(&self, from: usize, to: usize) -> usize {
        from * self.groups() + to
    }

    /// Finds the servers that are alike at all states from which a search starts. An error says what tells them apart.
    pub(crate) fn find_symmetry(
        &mut self,
        starts: &[State],
        ids: &[Vec<ComponentId>],
        settings: &Settings,
    ) -> Result<(), String> {
        if let Some(reason) = starts[0].coupling_of_nodes() {
            return Err(reason.to_owned());
        }
        if settings.supervision.thorough || !settings.supervision.fatal.is_empty() {
            return Err("some code ends the process".to_owned());
        }
        let addresses = Arc::clone(&self.addresses);
        let (delivery, faults) =
            (self.delivery.clone(), self.faults.as_ref().map(|rules| rules.may_crash.clone()));
        let nodes = 0..self.len();
        let keeps_settings = |places: &Vec<usize>| {
            let may_deliver = |a: usize, b: usize| delivery.may_deliver(addresses[a], addresses[b]);
            let same_links =
                |a: usize| nodes.clone().all(|b| may_deliver(a, b) == may_deliver(places[a], places[b]));
            let same_timers =
                |a: usize| delivery.may_fire(addresses[a]) == delivery.may_fire(addresses[places[a]]);
            let same_crashes = |a: usize| faults.as_ref().is_none_or(|may| may[a] == may[places[a]]);
            nodes.clone().all(|a| same_links(a) && same_timers(a) && same_crashes(a))
        };
        let mut permutations = candidates(&starts[0]);
        if permutations.len() == 1 {
            return Err("the system has no two servers of one type".to_owned());
        }
        permutations.retain(keeps_settings);
        let mut reason = "the settings for messages, timers or crashes tell the servers apart".to_owned();
        let renamings = |permutations: &[Vec<usize>]| {
            let ways = permutations.iter().map(|places| renaming(&addresses, places)).collect();
            Renamings::new(ways, starts[0].initial_locals().iter().map(|local| local.node.as_ref()))
        };
        for start in starts {
            if permutations.len() == 1 {
                break;
            }
            let found = guarded(|| differences(start, &permutations, &renamings(&permutations)))?;
            let mut found = found.into_iter();
            permutations.retain(|_| {
                let difference = found.next().flatten();
                let keeps = difference.is_none();
                reason = difference.unwrap_or_else(|| std::mem::take(&mut reason));
                keeps
            });
        }
        if permutations.len() == 1 {
            return Err(reason);
        }
        let renamings = renamings(&permutations);
        let group =
            Group::new(permutations).ok_or("addresses cannot be exchanged in the nodes at the start")?;
        let mut symmetry = Symmetry {
            sorting: Sorting::new(&group),
            group,
            renamings,
            nodes: starts[0].locals.clone(),
            locals: Images::default(),
            own_events: Images::default(),
            messages: Images::default(),
            components: Images::default(),
            outboxes: Images::default(),
            difference: OnceLock::new(),
        };
        for ids in ids {
            for (i, component) in ids.iter().take(self.len()).enumerate() {
                self.include_local(&mut symmetry, (i, self.local_of(i, *component)))?;
                let sent = match self.links.consume() {
                    true => self.in_flight(ids, i).to_vec(),
                    false => self.sent_by(i, *component),
                };
                for message in sent {
                    self.include_message(&mut symmetry, i, message)?;
                }
            }
        }
        self.widen();
        for ids in ids {
            for (i, component) in ids.iter().take(self.len()).enumerate() {
                self.include_component(&mut symmetry, (i, *component))?;
            }
            for i in 0..self.outboxes.len() {
                self.include_outbox(&mut symmetry, (i, ids[self.outbox_word(i)]))?;
            }
        }
        self.symmetry = Some(Box::new(symmetry));
        Ok(())
    }

    /// Returns the messages of a component: receiver and number.
    pub(crate) fn sent_by(&self, i: usize, component: ComponentId) -> Vec<(u16, u32)> {
        let layout = &self.layouts[i];
        let record = self.nodes[i].components.record(layout, component);
        let mut sent = Vec::new();
        for receiver in 0..self.groups() {
            let to = u16::try_from(receiver).expect("at most 251 receivers");
            for_each_bit(&record[layout.out(receiver)], |bit| sent.push((to, bit as u32)));
        }
        sent
    }

    fn include_local(&mut self, symmetry: &mut Symmetry, thing: Thing) -> Result<(), String> {
        if symmetry.locals.has(thing) {
            return Ok(());
        }
        let (i, id) = thing;
        let local = Arc::clone(&self.nodes[i].locals[id as usize].local);
        let places: Vec<&Local> =
            symmetry.group.places.iter().map(|places| symmetry.nodes[places[i]].as_ref()).collect();
        let renamed = guarded(|| {
            let images = symmetry.renamings.locals(&local, &places).map_err(|error| error.to_string())?;
            let encoded =
                |image: Local| image.encode().map(|bytes| (image, bytes)).map_err(|error| error.to_string());
            images.into_iter().map(encoded).collect::<Result<Vec<_>, String>>()
        })?;
        let mut images = vec![thing];
        for (places, (image, bytes)) in symmetry.group.places.iter().zip(renamed).skip(1) {
            if self.is_observed(i) && !has_same_results(&local, &image) {
                return Err(format!(
                    "the results of {} name servers, and a monitor sees them",
                    self.addresses[i]
                ));
            }
            images.push((places[i], self.intern_local(places[i], &Arc::new(image), &bytes)));
        }
        let added = symmetry.locals.add(&symmetry.group, &images);
        added.then_some(()).ok_or_else(|| not_renamed(self.addresses[i], "the fields"))
    }

    fn include_message(
        &mut self,
        symmetry: &mut Symmetry,
        from: usize,
        (to, bit): (u16, u32),
    ) -> Result<(), String> {
        let receiver = usize::from(to);
        let thing = (self.link(from, receiver), bit);
        if symmetry.messages.has(thing) {
            return Ok(());
        }
        let envelope = self.messages.envelope(from, receiver, bit as usize).clone();
        let renamed = renamed(&symmetry.renamings, &envelope.message)?;
        let mut images = vec![thing];
        for (places, message) in symmetry.group.places.iter().zip(renamed).skip(1) {
            let (from, to) =
                (places[from], places.get(receiver).map_or(envelope.to, |to| self.addresses[*to]));
            let (receiver, bit) = self.intern_message(from, to, &message);
            images.push((self.link(from, usize::from(receiver)), bit));
        }
        let added = symmetry.messages.add(&symmetry.group, &images);
        added.then_some(()).ok_or_else(|| not_renamed(self.addresses[from], "the messages"))
    }

    fn include_own_event(&mut self, symmetry: &mut Symmetry, thing: Thing) -> Result<(), String> {
        if symmetry.own_events.has(thing) {
            return Ok(());
        }
        let (i, bit) = thing;
        let images: Vec<Thing> = match self.nodes[i].own_events[bit as usize].clone() {
            OwnEvent::Crash | OwnEvent::Restart => {
                symmetry.group.places.iter().map(|places| (places[i], bit)).collect()
            }
            OwnEvent::Timer(PendingTimer { timer, length }) => {
                let renamed = renamed(&symmetry.renamings, &timer)?;
                let images = symmetry.group.places.iter().zip(renamed);
                let image = |(places, timer): (&Vec<usize>, _)| {
                    (places[i], self.nodes[places[i]].intern_timer(&PendingTimer { timer, length }))
                };
                images.map(image).collect()
            }
        };
        let added = symmetry.own_events.add(&symmetry.group, &images);
        added.then_some(()).ok_or_else(|| not_renamed(self.addresses[i], "the timers"))
    }

    /// Adds the images of a component whose local and messages have images.
    fn include_component(&mut self, symmetry: &mut Symmetry, thing: Thing) -> Result<(), String> {
        if symmetry.components.has(thing) {
            return Ok(());
        }
        let (i, id) = thing;
        let (local, sent) = (self.local_of(i, id), self.sent_by(i, id));
        let mut images = vec![thing];
        for permutation in 1..symmetry.group.len() {
            let place = symmetry.group.places[permutation][i];
            let local = symmetry.locals.image(&symmetry.group, (i, local), permutation);
            let sent = symmetry.sent(self, i, &sent, permutation);
            let image = self.intern_component(place, local, None, &sent);
            images.push((place, image.expect("without a base there is always a component")));
        }
        let added = symmetry.components.add(&symmetry.group, &images);
        let hashes = images.iter().map(|(place, id)| self.nodes[*place].components.hash(*id));
        symmetry.components.add_orbit_hashes(&symmetry.group, symmetry.sorting.as_ref(), hashes);
        added.then_some(()).ok_or_else(|| not_renamed(self.addresses[i], "the messages"))
    }

    /// Adds the images of an outbox whose messages have images. Each link keeps its order.
    fn include_outbox(&mut self, symmetry: &mut Symmetry, thing: Thing) -> Result<(), String> {
        if symmetry.outboxes.has(thing) {
            return Ok(());
        }

        let (i, id) = thing;
        let mut images = vec![thing];
        for permutation in 1..symmetry.group.len() {
            let place = symmetry.group.places[permutation][i];
            let messages = symmetry.sent(self, i, self.outboxes[i].content(id).as_slice(), permutation);
            images.push((place, self.outbox_with(place, &messages)));
        }

        let added = symmetry.outboxes.add(&symmetry.group, &images);
        let hashes = images.iter().map(|(place, id)| self.outboxes[*place].hashes[*id as usize]);
        symmetry.outboxes.add_orbit_hashes(&symmetry.group, symmetry.sorting.as_ref(), hashes);
        added.then_some(()).ok_or_else(|| not_renamed(self.addresses[i], "the messages"))
    }

    /// Does something with the symmetry, if there is one and no difference was found. An error is the first difference.
    fn with_symmetry(&mut self, work: impl FnOnce(&mut Self, &mut Symmetry) -> Result<(), String>) {
        if let Some(mut symmetry) = self.symmetry.take() {
            if symmetry.difference.get().is_none()
                && let Err(difference) = work(self, &mut symmetry)
            {
                symmetry.difference = difference.into();
            }
            self.symmetry = Some(symmetry);
        }
    }

    /// Notes that servers which looked alike are not.
    pub(crate) fn note_difference(&self, difference: String) {
        if let Some(symmetry) = &self.symmetry {
            symmetry.difference.get_or_init(|| difference);
        }
    }

    /// Returns the first difference between servers that looked alike.
    pub(crate) fn difference(&self) -> Option<&str> {
        self.symmetry.as_ref()?.difference.get().map(String::as_str)
    }

    /// Proves that the effects of events on locals are the same, with other addresses, for all images of both. Runs the
    /// handlers that did not run for an image yet.
    pub(super) fn prove_symmetry(
        &mut self,
        worked_out: &[WorkedOut],
        pool: &mut Pool,
        handler_time: Duration,
    ) {
        self.with_symmetry(|space, symmetry| {
            for (node, local, event, transition) in worked_out {
                let i = *node as usize;
                space.include_local(symmetry, (i, *local))?;
                let (_, base) = space.layer_of(*event);
                if base.group() == space.own_group() {
                    space.include_own_event(symmetry, (i, base.bit() as u32))?;
                } else {
                    let to = u16::try_from(i).expect("at most 250 nodes");
                    space.include_message(symmetry, base.group(), (to, base.bit() as u32))?;
                }
                if let Some(Transition::Change { local, sent }) = transition {
                    space.include_local(symmetry, (i, *local))?;
                    for message in sent.iter() {
                        space.include_message(symmetry, i, *message)?;
                    }
                }
                if let Some(transition) = transition {
                    space.nodes[i].transitions.insert((*local, *event), transition.clone());
                }
            }
            space.widen();
            let image = |space: &Space, (node, local, event, _): &WorkedOut, permutation: Permutation| {
                let i = *node as usize;
                let place = symmetry.group.places[permutation][i];
                let local = symmetry.locals.image(&symmetry.group, (i, *local), permutation);
                (
                    u32::try_from(place).expect("at most 250 nodes"),
                    local,
                    symmetry.event(space, (i, *event), permutation),
                )
            };
            let permutations = 1..symmetry.group.len();
            let mut wanted: Vec<(u32, LocalId, EventId)> = worked_out
                .iter()
                .flat_map(|step| permutations.clone().map(move |permutation| (step, permutation)))
                .map(|(step, permutation)| image(space, step, permutation))
                .filter(|(node, local, event)| {
                    let i = *node as usize;
                    !space.is_no_op(i, *local, *event)
                        && !space.nodes[i].transitions.contains_key(&(*local, *event))
                })
                .collect();
            wanted.sort_unstable();
            wanted.dedup();
            let of_images =
                space.try_events(&wanted, pool, handler_time, &|| false).map_err(|(node, _, event)| {
                    let (node, event) = (node as usize, space.event(node as usize, event));
                    format!(
                        "{} of {} does not return, and does at another server",
                        event.handler(),
                        space.addresses[node]
                    )
                })?;
            for (node, local, event, transition) in of_images.expect("nothing stops the handlers") {
                if let Some(transition) = transition {
                    space.nodes[node as usize].transitions.insert((local, event), transition);
                }
            }
            for step in worked_out {
                for permutation in permutations.clone() {
                    let (node, local, event) = image(space, step, permutation);
                    let expected = symmetry.transition(space, step.0 as usize, step.3.as_ref(), permutation);
                    let found = space.nodes[node as usize].transitions.get(&(local, event));
                    if !is_same(space.links, expected.as_ref(), found) {
                        let nodes = (step.0 as usize, node as usize);
                        return Err(space.describe_difference(nodes, event, expected.as_ref(), found));
                    }
                }
            }
            Ok(())
        });
    }

    /// Describes how a handler treats servers differently: the expected effect on a node, and the one it has.
    fn describe_difference(
        &self,
        (first, node): (usize, usize),
        event: EventId,
        expected: Option<&Transition>,
        found: Option<&Transition>,
    ) -> String {
        let value = |transition: Option<&Transition>| match transition {
            Some(Transition::Change { local, .. }) => {
                Some(self.nodes[node].locals[*local as usize].local.node.value())
            }
            _ => None,
        };
        let change = value(expected).zip(value(found)).and_then(|(a, b)| a.changes(&b).into_iter().next());
        let what = change
            .map_or_else(|| "what it sends, sets or saves".to_owned(), |change| format!("`{}`", change.path));
        let handler = self.event(node, event).handler();
        let (first, node) = (self.addresses[first], self.addresses[node]);
        let servers = if first == node { "other servers".to_owned() } else { format!("{first} and {node}") };
        format!(
            "{handler} tells {servers} apart, in {what}; look for addresses that are compared, printed or taken by their place"
        )
    }

    /// Adds the images of a component that a step leads to.
    pub(super) fn include_successor(&mut self, i: usize, component: ComponentId) {
        self.with_symmetry(|space, symmetry| space.include_component(symmetry, (i, component)));
    }

    /// Adds the images of an outbox that a step leads to.
    pub(super) fn include_reached_outbox(&mut self, i: usize, outbox: OutboxId) {
        self.with_symmetry(|space, symmetry| space.include_outbox(symmetry, (i, outbox)));
    }

    /// Appends the image of a state to `out`.
    pub(crate) fn push_image(
        &self,
        symmetry: &Symmetry,
        ids: &[ComponentId],
        permutation: Permutation,
        out: &mut Vec<ComponentId>,
    ) {
        let start = out.len();
        out.extend_from_slice(ids);
        if permutation == 0 {
            return;
        }

        for (i, id) in ids.iter().take(self.len()).enumerate() {
            let place = symmetry.group.places[permutation][i];
            out[start + place] = symmetry.components.image(&symmetry.group, (i, *id), permutation);
        }
        for i in 0..self.outboxes.len() {
            let word = self.outbox_word(symmetry.group.places[permutation][i]);
            let outbox = (i, ids[self.outbox_word(i)]);
            out[start + word] = symmetry.outboxes.image(&symmetry.group, outbox, permutation);
        }
    }

    /// Returns the number of permutations: 1 without symmetry.
    pub(crate) fn permutations(&self) -> usize {
        self.symmetry.as_ref().map_or(1, |symmetry| symmetry.group.len())
    }

    /// Returns the image of a node and one of its components.
    pub(crate) fn component_image(&self, thing: Thing, permutation: Permutation) -> Thing {
        self.symmetry.as_deref().map_or(thing, |Symmetry { group, components, .. }| {
            (group.places[permutation][thing.0], components.image(group, thing, permutation))
        })
    }

    /// Returns the image of a node and an event there.
    pub(crate) fn event_image(&self, at: (usize, EventId), permutation: Permutation) -> (usize, EventId) {
        self.symmetry.as_ref().map_or(at, |symmetry| {
            (symmetry.group.places[permutation][at.0], symmetry.event(self, at, permutation))
        })
    }

    /// Returns the images of a state under all permutations that exchange something.
    pub(crate) fn images<'a>(
        &'a self,
        ids: &'a [ComponentId],
    ) -> impl Iterator<Item = Vec<ComponentId>> + 'a {
        self.symmetry.iter().flat_map(move |symmetry| {
            symmetry.exchanges().map(move |(permutation, _)| {
                let mut image = Vec::with_capacity(ids.len());
                self.push_image(symmetry, ids, permutation, &mut image);
                image
            })
        })
    }

    /// Returns the servers that are alike, in words.
    pub(crate) fn alike(&self) -> Option<String> {
        let places = &self.symmetry.as_ref()?.group.places;
        let mut groups: Vec<String> = Vec::new();
        for i in 0..self.len() {
            let mut members: Vec<usize> = places.iter().map(|places| places[i]).collect();
            order::sort_by(&mut members, Ord::cmp);
            members.dedup();
            if members.len() > 1 && members[0] == i {
                let names: Vec<String> =
                    members.iter().map(|member| self.addresses[*member].to_string()).collect();
                groups.push(names.join(", "));
            }
        }
        Some(groups.join("; "))
    }
}

/// Returns whether two client workers have the same results.
fn has_same_results(a: &Local, b: &Local) -> bool {
    let results = |local: &Local| -> Option<Vec<_>> {
        let worker = local.node.as_worker()?;
        (0..worker.result_count()).map(|i| worker.result(i).payload().ok()).collect()
    };
    results(a) == results(b)
}
