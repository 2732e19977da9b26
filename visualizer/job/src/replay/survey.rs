//! Follows a stalled path to its end: its final state, its last change, and what has blocked progress since which event.
//!
//! It keeps one state at a time, so it reaches the end of a run of which a trace can hold only a part.

mod leaders;
mod repeats;

use std::collections::{BTreeMap, BTreeSet};

use framework::Address;
use framework::testing::picture::{Obstacle, Picture};
use framework::testing::{AnyNode, Event, Value, guard};
use host::supervisor::{Activity, Supervision};
use search::State;
use search::record::system_of;
use trace::file::{Column, Ending};
use trace::text::fit;

use leaders::Leaders;
use repeats::Repeats;
pub use repeats::is_embedded;

/// The description of a survey for a supervisor.
const SURVEY: &str = "the state table";
/// The largest number of obstacles that are named.
const OBSTACLES_MAX: usize = 4;
/// The longest text of a field, in a system without a picture.
const FIELD_MAX: usize = 100;

/// The origin of a stall, with the number of events before its last part. Whatever holds throughout that part counts as lasting.
#[derive(Clone, Copy, Debug)]
pub enum Stall {
    /// A run, in which every timer has fired when it was due.
    Run(usize),
    /// The path of a search, which may leave out events that have no effect.
    Searched(usize),
}

/// The findings about a stall.
#[derive(Clone, Debug)]
pub struct Survey {
    /// Those that a trace keeps.
    pub ending: Ending,
    /// The events that have raised the lasting obstacles, in order.
    pub onsets: Vec<usize>,
}

/// An obstacle, with the event since which it holds.
struct Standing {
    obstacle: Obstacle,
    since: usize,
}

impl Survey {
    /// Follows `events` from an initial state. Returns `None` if they cannot be repeated.
    ///
    /// `losses` has for each node the events that sent a message from or to it which was lost.
    pub fn of(
        mut state: State,
        events: &[Event],
        stall: Stall,
        losses: &BTreeMap<Address, BTreeSet<usize>>,
        supervision: &'static Supervision,
    ) -> Option<Self> {
        if supervision.fate_of(Activity::Predicate, SURVEY).is_some() {
            return None;
        }
        let (Stall::Run(lasting) | Stall::Searched(lasting)) = stall;
        let picture = system_of(&state).picture().cloned();
        let layers = picture.as_ref().and_then(Picture::layers);
        let row_of = |state: &State, node: usize| {
            let _noted = supervision.note_text(Activity::Predicate, SURVEY);
            let local = state.local(node);
            // Drawing may call a method that the student has not written yet.
            local.up.then(|| guard::catch(|| row(picture.as_ref(), local.node.as_ref())).unwrap_or_default())
        };

        let mut rows = Vec::from_iter((0..state.addresses().len()).map(|node| row_of(&state, node)));
        let mut last_change = 0;
        let mut standing = Vec::new();
        let mut repeats = layers.map(|layers| Repeats::new(layers, lasting));
        // In a search, a timer may fire however soon.
        let mut leaders = (layers.is_none() && matches!(stall, Stall::Run(_))).then(|| Leaders::new(losses));
        for (number, event) in (1..).zip(events) {
            let sent = state.repeat(event)?;
            let node = state.addresses().iter().position(|address| *address == event.node())?;

            let row = row_of(&state, node);
            let is_shown = [&row, &rows[node]].into_iter().flatten().any(|row| !row.is_empty());
            if is_shown && row != rows[node] {
                last_change = number;
            }
            if let Some(leaders) = leaders.as_mut().filter(|_| last_change == number) {
                leaders.note(number, event, row.as_deref().unwrap_or_default());
            }
            rows[node] = row;

            // Most events of a stall are heartbeats, and looking at all nodes after each would take most of the time.
            let may_matter = last_change == number
                || number == events.len()
                || state.local(node).node.as_worker().is_some();
            if let Some(layers) = layers.filter(|_| may_matter) {
                let _noted = supervision.note_text(Activity::Predicate, SURVEY);
                let obstacles = guard::catch(|| (layers.obstacles)(&state.view())).unwrap_or_default();
                standing = continued(&standing, obstacles, number);
            }
            if let Some(repeats) = &mut repeats {
                repeats.note(number, event, sent, rows[node].as_deref().unwrap_or_default());
            }
        }

        standing.retain(|it| it.since <= lasting);
        standing.sort_by_key(|it| it.since);
        let onsets = Vec::from_iter(standing.iter().map(|it| it.since));
        let repeated =
            repeats.map(|it| it.findings(&state.view(), stall, !standing.is_empty())).unwrap_or_default();
        let (timeout, of_leaders): (Option<_>, Option<_>) =
            leaders.and_then(|it| it.finding(lasting)).map(|it| (it.event, it.sentence)).unzip();
        let ending = Ending {
            event: events.len(),
            rows,
            settled: (last_change <= lasting).then_some(last_change),
            remarks: [Vec::from_iter(of_leaders), sentences(&standing), repeated.sentences].concat(),
            suspect: timeout.or(repeated.between_groups).or(onsets.first().copied()).or(repeated.of_client),
        };
        Some(Self { ending, onsets })
    }
}

/// The row of a node in the picture. Without a picture it has the fields of a server.
fn row(picture: Option<&Picture>, node: &dyn AnyNode) -> Vec<Column> {
    if let Some(picture) = picture {
        return picture.row(node).map(|row| Column::all_of(&row).to_vec()).unwrap_or_default();
    }
    let Some(Value::Record { fields, .. }) = node.as_worker().is_none().then(|| node.value()) else {
        return Vec::new();
    };

    let column = |(name, value): (String, Value)| {
        let mut column = Column::default();
        column.name = name;
        column.text = fit(&value.to_string(), FIELD_MAX);
        column
    };
    fields.into_iter().map(column).collect()
}

/// Dates the obstacles after an event.
fn continued(before: &[Standing], obstacles: Vec<Obstacle>, event: usize) -> Vec<Standing> {
    let dated = |obstacle: Obstacle| {
        let is_same =
            |other: &Obstacle| other.condition == obstacle.condition && other.object == obstacle.object;
        let known = before.iter().find(|it| is_same(&it.obstacle));
        Standing { since: known.map_or(event, |it| it.since), obstacle }
    };
    obstacles.into_iter().map(dated).collect()
}

/// The oldest obstacles. Later ones mostly follow from them.
fn sentences(standing: &[Standing]) -> Vec<String> {
    let is_alike = |a: &Standing, b: &Standing| {
        a.since == b.since
            && a.obstacle.condition == b.obstacle.condition
            && a.obstacle.details == b.obstacle.details
    };
    let sentence = |alike: &[Standing]| {
        let Standing { obstacle: Obstacle { condition, details, .. }, since } = &alike[0];
        let objects = Vec::from_iter(alike.iter().map(|it| it.obstacle.object.as_str())).join(", ");
        let details = if details.is_empty() { String::new() } else { format!("; at the end, {details}") };
        format!("from event {since} on, {condition} {objects}{details}")
    };
    standing.chunk_by(is_alike).take(OBSTACLES_MAX).map(sentence).collect()
}
