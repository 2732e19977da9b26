//! One node of a replay: its events happen again, and its disk is compared with what it persists.

use std::collections::{BTreeMap, VecDeque};

use framework::Address;
use framework::model::{Environment, Refusal, enabled};
use framework::testing::guard;
use framework::testing::{
    DurableEncoder, EncodeError, Event, HandlerFault, Lab, LabOptions, Local, Payload, PendingTimer, Sent,
    Stimulus, Unsaved, Value,
};

use super::origin::{Origin, Recording};
use super::outcome::{Problem, ReplayError, Stop};
use super::tape::{Next, Tape};
use crate::change::Change;
use crate::{checkpoint, record};

/// A node and the rest of its log.
#[derive(Debug)]
pub(super) struct Player {
    pub(super) address: Address,
    pub(super) local: Local,
    /// The number of its present start.
    pub(super) start: u64,
    /// The number of messages that it has sent since.
    pub(super) sent: u64,
    /// The number of changes of its durable state in the logs up to each start.
    saved: BTreeMap<u64, u64>,
    tape: Tape,
    /// The events of the present batch that did not happen yet.
    batch: VecDeque<record::Event>,
    /// The time of this batch.
    pub(super) time: u64,
    /// The number of the next event of its log, from 1.
    number: u64,
    /// Whether it persisted something in this batch.
    persisted: bool,
    /// The changes of the disk in this batch.
    changes: Vec<Change>,
    encoder: DurableEncoder,
    /// The options from which the node was built.
    options: LabOptions,
}

/// The nodes of a run. It has no budget of faults, and its messages are checked by their numbers.
struct Players<'a>(&'a [Player]);

impl Environment for Players<'_> {
    fn locals(&self) -> impl Iterator<Item = &Local> {
        self.0.iter().map(|player| &player.local)
    }
}

impl Player {
    pub(super) fn new(
        address: Address,
        new: Local,
        options: LabOptions,
        recording: &Recording,
    ) -> Result<Self, ReplayError> {
        let tape = recording.tape()?;
        let (mut local, sent) = match &recording.origin {
            Origin::Beginning => (new, 0),
            Origin::Checkpoint(path, position) => {
                let rebuilt = new.rebuild(&checkpoint::read(path)?);
                (rebuilt.map_err(|error| ReplayError::Handler(error.to_string()))?, position.sent)
            }
            Origin::End => (Local::new_down(new.node), 0),
        };
        local.durable = tape.durable().map(Payload::raw);
        Ok(Self {
            address,
            local,
            start: tape.start(),
            sent,
            saved: BTreeMap::from([(tape.start(), tape.saved())]),
            tape,
            batch: VecDeque::new(),
            time: 0,
            number: 1,
            persisted: false,
            changes: Vec::new(),
            encoder: DurableEncoder::default(),
            options,
        })
    }

    /// The next event of its log.
    pub(super) fn next(&mut self) -> Result<Option<&record::Event>, Box<Stop>> {
        while self.batch.is_empty() {
            match self.tape.next()? {
                Next::End => return Ok(None),
                Next::File { start } => self.begin_file(start)?,
                Next::Batch(batch) => {
                    self.saved.insert(self.start, self.tape.saved());
                    self.changes.extend(batch.change);
                    self.time = batch.time;
                    self.batch = batch.events.into();
                }
            }
        }
        Ok(self.batch.front())
    }

    /// The next event has happened.
    pub(super) fn done(&mut self) {
        self.batch.pop_front();
        self.number += 1;
    }

    pub(super) fn is_between_batches(&self) -> bool {
        self.batch.is_empty()
    }

    /// A start needs what was on the disk before.
    fn begin_file(&mut self, start: u64) -> Result<(), Box<Stop>> {
        if self.start == 0 && start > 1 {
            let error = ReplayError::NoBeginning { node: self.address, start };
            return Err(Box::new(Stop::Error(error)));
        }
        if !self.is_on_disk() {
            let why =
                format!("its start number {start} found another state on the disk than it had persisted");
            return Err(self.differs(format!("{why}{}", self.difference())).into());
        }
        if start > self.start {
            (self.start, self.sent) = (start, 0);
            self.saved.insert(start, self.tape.saved());
        }
        Ok(())
    }

    /// Returns the node for the start that comes next, if that had options which build another one, as after a cluster got spares.
    pub(super) fn rebuilt(&mut self, lab: &dyn Lab) -> Result<Option<Local>, ReplayError> {
        let Some(options) = self.tape.options().filter(|options| **options != self.options) else {
            return Ok(None);
        };
        self.options = options.clone();
        let nodes = crate::nodes(lab, options).map_err(|error| ReplayError::Handler(error.to_string()))?;
        let own = nodes.into_iter().find(|(address, _)| *address == self.address);
        let Some((_, node)) = own.filter(|(_, node)| node.value() != self.local.node.value()) else {
            return Ok(None);
        };
        let mut local = Local::new(node);
        (local.up, local.durable) = (self.local.up, self.local.durable.clone());
        Ok(Some(local))
    }

    /// Starts for the first time.
    pub(super) fn init(&mut self) -> Result<Vec<Sent>, Problem> {
        self.run("init", |local, address| local.handle_unsaved(address, Stimulus::Init))
            .map(|handled| handled.sent)
    }

    /// Handles an event.
    pub(super) fn handle(&mut self, event: &Event) -> Result<Unsaved, Problem> {
        let handler = |local: &mut Local, address| local.handle_unsaved(address, event.transition());
        self.run(&event.handler(), handler)
    }

    fn run(
        &mut self,
        handler: &str,
        run: impl FnOnce(&mut Local, Address) -> Result<Unsaved, EncodeError>,
    ) -> Result<Unsaved, Problem> {
        let address = self.address;
        let problem = match guard::catch(|| run(&mut self.local, address)) {
            Ok(Ok(handled)) => {
                self.persisted |= handled.persisted.is_some();
                return Ok(handled);
            }
            Ok(Err(error)) => error.to_string(),
            Err(panic) => panic.text,
        };
        Err(Problem::Panicked(HandlerFault::new(address, self.local.node.type_name(), handler, problem)))
    }

    /// Checks that the model enables a recorded event.
    pub(super) fn check_enabled(&self, event: &Event, players: &[Self]) -> Result<(), Problem> {
        let why = match (enabled(&self.local, event.transition(), &Players(players)), event) {
            (Ok(()), _) => return Ok(()),
            (Err(Refusal::WaitsFor(first)), Event::Fire { timer, .. }) => {
                format!("its timer {timer:?} fired before {first:?}, which was set earlier and is shorter")
            }
            (Err(Refusal::OverBudget), Event::Fire { timer, .. }) => {
                format!("it performed {:?}, whose budget is spent", timer.timer)
            }
            (Err(Refusal::Choosing), Event::Deliver(_)) => {
                "it got a message while a handler waits for a choice".to_owned()
            }
            (Err(refusal), _) => format!("the model does not enable `{event}`: {refusal:?}"),
        };
        Err(self.differs(why))
    }

    /// The entry of its queue at a recorded place. The places after the timers are those of the options, or else of all its actions.
    pub(super) fn timer(&self, place: usize) -> Result<PendingTimer, String> {
        let (timers, offers) = (self.local.timers.timers(), self.local.timers.offers());
        let beyond = place.checked_sub(timers.len());
        if self.local.is_choosing() {
            let option = beyond.and_then(|option| offers.get(option)).cloned();
            return option.ok_or_else(|| "it chose none of its handler's options".to_owned());
        }
        if let Some(action) = beyond.and_then(|action| self.local.actions().get(action)) {
            let offer = offers.iter().find(|offer| offer.timer == *action.value()).cloned();
            return offer.ok_or_else(|| {
                format!("it performed {:?}, which its guard or budget forbids", action.value())
            });
        }
        let why = || format!("its timer at place {place} fired, but only {} are pending", timers.len());
        timers.get(place).cloned().ok_or_else(why)
    }

    /// Compares the disk with what the node persisted, at the end of a batch. Returns whether there was something to compare.
    pub(super) fn compare(&mut self) -> Result<bool, Box<Stop>> {
        let (persisted, changes) = (std::mem::take(&mut self.persisted), std::mem::take(&mut self.changes));
        let mut change = None;
        if let (true, Some(state)) = (persisted, &self.local.durable) {
            let pieces = self.encoder.encode(state).map_err(|error| {
                let node_type = self.local.node.type_name();
                Problem::Panicked(HandlerFault::new(self.address, node_type, "persist", error.to_string()))
            })?;
            change = (!pieces.is_empty()).then(|| Change::of(pieces));
        }
        // Equal changes of equal states need no closer look, which takes long for a large state.
        if !changes.iter().eq(&change) && !self.is_on_disk() {
            let why = "the disk has another state than the handlers persist";
            return Err(self.differs(format!("{why}{}", self.difference())).into());
        }
        Ok(persisted || !changes.is_empty())
    }

    /// Whether the disk has what it persisted.
    fn is_on_disk(&self) -> bool {
        self.tape.durable() == self.local.durable.as_ref().map(Payload::bytes)
    }

    /// The first field in which the disk differs from what the node persisted, if both can be read.
    fn difference(&self) -> String {
        let (Some(disk), Some(state)) = (self.tape.durable(), &self.local.durable) else {
            let has = |is_there: bool| if is_there { "something" } else { "nothing" };
            return format!(
                ": {} is there, and it persisted {}",
                has(self.tape.durable().is_some()),
                has(self.local.durable.is_some())
            );
        };
        let change = state.like(disk).ok().and_then(|disk| {
            let (persisted, disk): (Value, Value) = (state.value(), disk.value());
            persisted.changes(&disk).into_iter().next()
        });
        change.map_or_else(String::new, |change| format!(": `{change}`"))
    }

    /// The number of changes that its logs have up to the end of a start.
    pub(super) fn saved_by(&self, start: u64) -> u64 {
        self.saved.get(&start).copied().unwrap_or_default()
    }

    /// A difference between the log and the model.
    pub(super) fn differs(&self, why: impl Into<String>) -> Problem {
        Problem::NotAPath {
            node: self.address,
            why: format!("at event {} of {}: {}", self.number, self.address, why.into()),
        }
    }

    /// Reads the rest of the log, and returns the number of its events.
    pub(super) fn rest(&mut self, mut visit: impl FnMut(&record::Event)) -> Result<u64, Box<Stop>> {
        let mut events = self.batch.len() as u64;
        self.batch.iter().for_each(&mut visit);
        loop {
            match self.tape.next()? {
                Next::File { .. } => {}
                Next::Batch(batch) => {
                    events += batch.events.len() as u64;
                    batch.events.iter().for_each(&mut visit);
                }
                Next::End => return Ok(events),
            }
        }
    }
}
