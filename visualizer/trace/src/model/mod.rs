//! The core model of a trace: everything that a viewer shows, as rows and facts, without a terminal.
//!
//! The terminal viewer, the plain text and every export ask the [`Model`] of a [`TraceFile`] the same questions, so they cannot
//! disagree:
//!
//! | Question | Answer |
//! |---|---|
//! | the events and their causes | [`Model::step`], [`Model::cause`], [`Model::past`], [`Model::future`] |
//! | the send, the delivery and the loss of each copy of a message | [`Model::copies`] |
//! | the state of a node at a step, and its changes | [`tree::rows`], [`diff::changes`] |
//! | the steps that set a field | [`Model::writes`], [`Model::last_write`] |
//! | the events that are possible next, and those that are not | [`pending::messages`], [`pending::timers`] |
//! | the truth of each predicate | [`Model::predicates`] |
//! | why a predicate is false | [`why::Why`] |
//! | where to look for the bug | `Model::culprit` |
//! | the times of steps, and their leases and waits | [`Model::time`], [`Model::spans`] |
//! | the nodes side by side | [`Model::picture`] |
//! | a drawing | [`spacetime`] |
//!
//! Steps are numbered from 1 within a trace; step 0 is its start. People see [`Model::number`]s, which also count the events of
//! earlier stages.
//!
//! A model has one sequence of steps. A viewer that executes handlers creates one for each branch, with [`Model::along`].

pub mod cause;
pub(crate) mod clocks;
mod consensus;
pub(crate) mod crash;
pub mod culprit;
pub mod diff;
pub mod expression;
pub mod field;
mod flights;
pub mod label;
mod layers;
pub mod line;
mod meaning;
pub mod pending;
pub mod picture;
pub mod predicates;
pub(crate) mod sentence;
pub mod spacetime;
pub mod tree;
mod whole;
pub mod why;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::OnceLock;

pub use flights::Flight;
use flights::Flights;
use predicates::PredicateRow;

use crate::file::{
    Clocks, Disabled, Happening, Layers, Mark, Message, MessageId, NodeState, Note, Pictures, Site, Sites,
    Stage, Step, TraceFile, View,
};
use crate::values::Values;

/// A trace with everything that is computed from it. See the [module](self).
#[derive(Clone, Debug)]
pub struct Model {
    file: TraceFile,
    branch: String,
    /// The nodes in the order of their lanes: clients first.
    lanes: Vec<usize>,
    /// For each step the node at which it happens.
    acting: Vec<usize>,
    /// For each node its steps.
    steps_of: Vec<Vec<usize>>,
    /// For each node the steps after which its state is known.
    states_of: Vec<Vec<usize>>,
    /// For each message the step that first sent it; 0 if it was there at the start.
    first_sent: Vec<Option<usize>>,
    /// For each message the steps that deliver it.
    arrivals: Vec<Vec<usize>>,
    /// For each message the numbers of its sender and its receiver, if they are nodes.
    ends: Vec<(Option<usize>, Option<usize>)>,
    flights: Flights,
    predicates: Vec<PredicateRow>,
    first_violation: usize,
    /// For each event, also of the history, its source locations.
    sites: OnceLock<Vec<Sites>>,
    /// For each step the steps that set the timers which are pending after it.
    timers_set: OnceLock<Vec<Vec<usize>>>,
    stages: OnceLock<Vec<Stage>>,
    disabled: OnceLock<Vec<Disabled>>,
    /// For each kind of message, the fields that tell its messages apart.
    telling: OnceLock<BTreeMap<String, label::Telling>>,
    /// For each step the reply that it delivers to a leader or a candidate.
    replies: OnceLock<Vec<Option<consensus::Reply>>>,
    is_of_consensus: OnceLock<bool>,
    measures: OnceLock<picture::Measures>,
    clocks: OnceLock<Option<Clocks>>,
    pictures: OnceLock<Option<Pictures>>,
    changing: OnceLock<picture::Changing>,
    layers: OnceLock<Option<Layers>>,
    folded: OnceLock<Vec<usize>>,
    /// The cells of the picture that the error names.
    named_cells: OnceLock<Vec<u64>>,
    /// The steps at whose nodes the picture shows the disk.
    disks: OnceLock<Vec<usize>>,
    /// The model of the last stage, if this one is [whole](Self::whole).
    staged: Option<Box<Self>>,
    /// The reverse, which is built on demand.
    whole: OnceLock<Option<Box<Self>>>,
}

impl Model {
    /// The model of the steps in a file.
    pub fn new(mut file: TraceFile) -> Self {
        let steps = std::mem::take(&mut file.steps);
        Self::along(file, "main".to_owned(), steps)
    }

    /// The model of other steps from the same start: a branch. The file's pool and messages contain everything that the steps
    /// refer to.
    pub fn along(mut file: TraceFile, branch: String, steps: Vec<Step>) -> Self {
        file.steps = steps;
        let nodes = file.nodes.len();
        let number = |address: &str| file.node(address);
        let mut lanes: Vec<usize> = (0..nodes).collect();
        lanes.sort_by_key(|node| !file.nodes[*node].address.starts_with("client"));
        // In a loaded file every step belongs to one of its nodes.
        let acting: Vec<usize> =
            file.steps.iter().map(|step| number(file.node_of(&step.event)).unwrap_or_default()).collect();
        let mut steps_of = vec![Vec::new(); nodes];
        let mut states_of = vec![Vec::new(); nodes];
        let mut first_sent = vec![None; file.messages.len()];
        let mut arrivals = vec![Vec::new(); file.messages.len()];
        for id in &file.start.network {
            first_sent[*id as usize] = Some(0);
        }
        for (i, step) in file.steps.iter().enumerate() {
            steps_of[acting[i]].push(i + 1);
            if step.after.is_some() {
                states_of[acting[i]].push(i + 1);
            }
            if let Some(message) = step.event.message() {
                arrivals[message as usize].push(i + 1);
            }
            for id in &step.sent {
                first_sent[*id as usize].get_or_insert(i + 1);
            }
        }
        let ends = file.messages.iter().map(|m| (number(&m.from), number(&m.to))).collect();
        let predicates = predicates::rows(&file);
        let first_violation =
            predicates.first().and_then(PredicateRow::first_finding).unwrap_or(file.steps.len());
        let (sites, timers_set, stages, disabled, telling, clocks, pictures, changing) = Default::default();
        Self {
            flights: Flights::of(&file),
            file,
            branch,
            lanes,
            acting,
            steps_of,
            states_of,
            first_sent,
            arrivals,
            ends,
            predicates,
            first_violation,
            sites,
            timers_set,
            stages,
            disabled,
            telling,
            replies: OnceLock::new(),
            is_of_consensus: OnceLock::new(),
            measures: OnceLock::new(),
            named_cells: OnceLock::new(),
            disks: OnceLock::new(),
            layers: OnceLock::new(),
            folded: OnceLock::new(),
            clocks,
            pictures,
            changing,
            staged: None,
            whole: OnceLock::new(),
        }
    }

    /// The source locations of the event with a [number](Self::number).
    pub fn sites(&self, number: usize) -> &[Site] {
        let all = self.sites.get_or_init(|| self.file.sites());
        all.get(number.wrapping_sub(1)).map_or(&[], |sites| sites)
    }

    /// Whether any event has a source location.
    pub fn has_sites(&self) -> bool {
        (1..=self.number(self.len())).any(|number| !self.sites(number).is_empty())
    }

    /// The file.
    pub fn file(&self) -> &TraceFile {
        &self.file
    }

    /// The values.
    pub fn pool(&self) -> &Values {
        &self.file.pool
    }

    /// The name of the branch.
    pub fn branch(&self) -> &str {
        &self.branch
    }

    /// The number of steps, which is also the number of the last step.
    #[expect(clippy::len_without_is_empty, reason = "a trace without steps still has its start")]
    pub fn len(&self) -> usize {
        self.file.steps.len()
    }

    /// The number of a step as people see it, counted from the initial state of the system.
    pub fn number(&self, step: usize) -> usize {
        self.file.history.len() + step
    }

    /// The number of the step from which something dates. Of step 0, a trace with earlier events knows only that it was no later.
    pub fn origin(&self, step: usize) -> String {
        format!("{}{}", self.number(step), if self.stands_for_history(step) { " or earlier" } else { "" })
    }

    /// The same in short: `7`, or `..7`.
    pub fn short_origin(&self, step: usize) -> String {
        format!("{}{}", if self.stands_for_history(step) { ".." } else { "" }, self.number(step))
    }

    fn stands_for_history(&self, step: usize) -> bool {
        step == 0 && !self.history().is_empty()
    }

    /// The words for something that has held from a step on.
    pub fn since(&self, step: usize) -> String {
        match self.number(step) {
            0 => "since the start".to_owned(),
            _ => format!("since step {}", self.origin(step)),
        }
    }

    /// The step with a number as people see it; the nearest if it does not exist.
    pub fn step_called(&self, number: usize) -> usize {
        number.saturating_sub(self.file.history.len()).min(self.len())
    }

    /// A step; `None` for step 0.
    pub fn step(&self, step: usize) -> Option<&Step> {
        step.checked_sub(1).and_then(|i| self.file.steps.get(i))
    }

    /// The events before the trace.
    pub fn history(&self) -> &[Happening] {
        &self.file.history
    }

    /// The node at which a step happens; `None` for step 0.
    pub fn acting(&self, step: usize) -> Option<usize> {
        step.checked_sub(1).and_then(|i| self.acting.get(i).copied())
    }

    /// The number of nodes.
    pub fn nodes(&self) -> usize {
        self.file.nodes.len()
    }

    /// The nodes in the order in which they are drawn: clients first.
    pub fn lanes(&self) -> &[usize] {
        &self.lanes
    }

    /// The nodes that a diagram draws. In a counterexample, a client that takes no part has no lane.
    pub fn busy_lanes(&self) -> Vec<usize> {
        let senders =
            BTreeSet::from_iter(self.file.steps.iter().filter_map(|step| self.ends(step.event.message()?).0));
        let is_idle = |node: &usize| {
            self.is_client(*node) && self.steps_of(*node).is_empty() && !senders.contains(node)
        };
        self.lanes.iter().copied().filter(|node| !self.is_failure() || !is_idle(node)).collect()
    }

    /// The address of a node.
    ///
    /// # Panics
    ///
    /// The node does not exist. The same applies to every method that takes the number of a node.
    pub fn address(&self, node: usize) -> &str {
        &self.file.nodes[node].address
    }

    /// The name of a node's type.
    pub fn type_name(&self, node: usize) -> &str {
        &self.file.nodes[node].type_name
    }

    /// The node with an address, or with an abbreviated one (`s1` for `server1`) if it is unambiguous.
    pub fn node_called(&self, name: &str) -> Option<usize> {
        if let Some(node) = self.file.node(name) {
            return Some(node);
        }
        let split = name.find(|c: char| c.is_ascii_digit()).unwrap_or(name.len());
        let (word, digits) = name.split_at(split);
        let mut called = (0..self.nodes()).filter(|node| {
            let address = self.address(*node);
            let split = address.find(|c: char| c.is_ascii_digit()).unwrap_or(address.len());
            let (whole, number) = address.split_at(split);
            !word.is_empty() && whole.starts_with(word) && number == digits
        });
        let first = called.next()?;
        called.next().is_none().then_some(first)
    }

    /// The state of a node after a step. If a handler failed, it is the state before.
    pub fn state(&self, node: usize, step: usize) -> &NodeState {
        let known = &self.states_of[node];
        let last = known.partition_point(|s| *s <= step).checked_sub(1).map(|i| known[i]);
        last.and_then(|step| self.file.steps[step - 1].after.as_ref()).unwrap_or(&self.file.start.nodes[node])
    }

    /// The steps of a node, in order.
    pub fn steps_of(&self, node: usize) -> &[usize] {
        &self.steps_of[node]
    }

    /// A message.
    pub fn message(&self, id: MessageId) -> &Message {
        &self.file.messages[id as usize]
    }

    /// The numbers of a message's sender and receiver; `None` for an address outside this system.
    pub fn ends(&self, id: MessageId) -> (Option<usize>, Option<usize>) {
        self.ends[id as usize]
    }

    /// The step that first sent a message: 0 if it was there at the start, `None` if it was never sent.
    pub(crate) fn first_sent(&self, id: MessageId) -> Option<usize> {
        self.first_sent[id as usize]
    }

    /// The steps that deliver a message.
    pub fn arrivals(&self, id: MessageId) -> &[usize] {
        &self.arrivals[id as usize]
    }

    /// The truth of the predicates at every step; the predicate that the trace is about comes first.
    pub fn predicates(&self) -> &[PredicateRow] {
        &self.predicates
    }

    /// Whether a step is one of those at the end that can repeat forever.
    pub fn repeats(&self, step: usize) -> bool {
        step > self.len().saturating_sub(self.file.verdict.round)
    }

    /// Whether the trace shows a failure, rather than a goal or no finding.
    pub fn is_failure(&self) -> bool {
        self.file.verdict.kind.is_failure()
    }

    /// Whether a step is the first that shows the failure. No step shows what did not happen.
    pub fn fails_at(&self, step: usize) -> bool {
        self.is_failure() && step == self.first_violation() && self.failing_step() == Some(step)
    }
}

/// The parts of a file that people write. Nothing that is computed depends on them.
pub struct People<'a> {
    /// The notes.
    pub notes: &'a mut Vec<Note>,
    /// The bookmarks.
    pub marks: &'a mut Vec<Mark>,
    /// The view.
    pub view: &'a mut View,
}

impl Model {
    /// Adds values and messages to the file, to which no step refers yet.
    pub fn change(&mut self, change: impl FnOnce(&mut TraceFile)) {
        change(&mut self.file);
        let number = |address: &str| self.file.node(address);
        let new = &self.file.messages[self.ends.len()..];
        let ends: Vec<_> = new.iter().map(|m| (number(&m.from), number(&m.to))).collect();
        self.ends.extend(ends);
        self.first_sent.resize(self.file.messages.len(), None);
        self.arrivals.resize(self.file.messages.len(), Vec::new());
    }

    /// Takes the file for another model, and leaves this one empty.
    pub fn take_file(&mut self) -> TraceFile {
        std::mem::replace(self, Self::new(TraceFile::default())).file
    }

    /// The parts that people write.
    pub fn people(&mut self) -> People<'_> {
        People { notes: &mut self.file.notes, marks: &mut self.file.marks, view: &mut self.file.view }
    }
}
