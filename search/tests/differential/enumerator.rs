//! The steps of a random system, written from the manual on plain data. It calls no code of the engine or of `framework::model`.

use framework::testing::Links;

use super::clocks::Timings;
use super::generator::{Feature, Setup};
pub(super) use super::program::Message;
use super::program::{Body, Call, Effect, FIRST_CLIENT, Fields, Kind, NODES, Options, Shown, Timer};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Input {
    Init,
    Restart,
    Message(Message),
    Timer(Timer),
    Action(u8),
    /// A client begins its next command.
    Invoke,
    Choice(u8),
    Crash,
    Loss,
}

/// The effect before which a crash interrupts a handler.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cut {
    /// A call of `persist`, from 0.
    Persist(usize),
    /// A message, from 0.
    Send(usize),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Event {
    pub(super) node: u8,
    pub(super) input: Input,
    pub(super) cut: Option<Cut>,
}

impl Event {
    pub(super) fn new(node: u8, input: Input) -> Self {
        Self { node, input, cut: None }
    }

    pub(super) fn is_crash(self) -> bool {
        self.input == Input::Crash || self.cut.is_some()
    }
}

/// A handler that waits for a choice.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Open {
    pub(super) input: Input,
    picks: Vec<u8>,
    options: Vec<u8>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Local {
    /// `None` while the node is down or starting.
    pub(super) fields: Option<Fields>,
    pub(super) timers: Vec<Timer>,
    pub(super) durable: Option<u8>,
    /// The number of times that each action with a budget has happened.
    spent: [u8; 2],
    pub(super) open: Option<Box<Open>>,
    /// Whether some client knew that the flag is set when this one began its open command.
    must_see_flag: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct World {
    pub(super) nodes: [Local; NODES],
    /// Sorted; on ordered links only by sender and receiver.
    pub(super) network: Vec<Message>,
    pub(super) consumes: bool,
    /// For liveness on duplicating links, the messages that have not arrived since they were last sent. Sorted.
    owed: Vec<Message>,
    pub(super) timings: Timings,
    pub(super) crashes: u8,
    pub(super) restarts: u8,
    losses: u8,
    pub(super) history: u8,
    /// Whether a read has missed a flag that was known to be set. No flag is set before a write begins, so all other histories are
    /// linearizable.
    pub(super) has_stale_read: bool,
}

impl World {
    pub(super) fn local(&self, node: u8) -> &Local {
        &self.nodes[usize::from(node)]
    }

    fn local_mut(&mut self, node: u8) -> &mut Local {
        &mut self.nodes[usize::from(node)]
    }

    pub(super) fn queues(&self) -> [&[Timer]; NODES] {
        self.nodes.each_ref().map(|local| &local.timers[..])
    }

    /// Returns the world without the record of what duplicating links owe or have lost.
    pub(super) fn system(&self) -> Self {
        let losses = if self.consumes { self.losses } else { 0 };
        Self { owed: Vec::new(), losses, ..self.clone() }
    }

    /// Returns the world as the start of a search for liveness, which owes all its messages and has no history.
    pub(super) fn owing_all(&self) -> Self {
        let owed = if self.consumes { Vec::new() } else { self.network.clone() };
        Self { owed, history: 0, ..self.clone() }
    }

    pub(super) fn has_debts(&self) -> bool {
        !self.owed.is_empty()
    }

    /// Returns the nodes and the network, without the order of timers.
    pub(super) fn substance(&self) -> ([Local; NODES], &[Message]) {
        let mut nodes = self.nodes.clone();
        nodes.iter_mut().for_each(|local| local.timers.sort_unstable());
        (nodes, &self.network)
    }

    /// Returns whether some `init` waits for a choice.
    pub(super) fn is_starting(&self) -> bool {
        self.nodes.iter().flat_map(|local| &local.open).any(|open| open.input == Input::Init)
    }
}

/// An event, and what it does beside leading to another world.
#[derive(Clone, Debug)]
pub(super) struct Step {
    pub(super) event: Event,
    /// Whether it has a crash or a loss, and so never has to happen.
    pub(super) is_fault: bool,
    /// Whether it begins an optional action, which never has to happen either, but may do so forever.
    pub(super) is_optional: bool,
    /// Whether it delivers a message that is not owed, of which the same is true.
    pub(super) is_duplicate: bool,
    /// Whether it changes a node or the network.
    pub(super) changes: bool,
    /// Whether it changes more of them than the order of timers.
    pub(super) moves: bool,
    /// Whether its handler panics in the fragile variant of the system.
    pub(super) panics: bool,
    pub(super) sent: Vec<Message>,
    /// The pending timers that it cancels or resets.
    pub(super) cancelled: Vec<Timer>,
}

impl Step {
    pub(super) fn is_certain(&self) -> bool {
        !self.is_fault && !self.is_optional && !self.is_duplicate
    }
}

/// The steps that count for a property.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Semantics {
    /// A choice is an event, and a lost message is one that has not arrived.
    Events,
    /// The same without the crashes for which a loss stands in.
    Safety,
    /// A handler with all its choices is one step, and so is a loss. Every debt is kept until its message arrives or is lost.
    /// Histories play no part.
    Liveness { losses: Option<u8> },
}

/// The number of messages on a link in a system with endless retries. A lossy link loses the rest, and a reliable one delays their sender.
pub(super) const CAPACITY: usize = 3;

/// Returns the number of messages on the link of a message.
pub(super) fn load(network: &[Message], message: Message) -> usize {
    network.iter().filter(|other| (other.from, other.to) == (message.from, message.to)).count()
}

/// The timer rule.
fn blocks(earlier: &Timer, later: &Timer) -> bool {
    match (earlier.kind, later.kind) {
        (Kind::Wait, _) | (_, Kind::Lease) => false,
        (Kind::Lease, _) => earlier.max < later.min,
        (Kind::Plain, _) => earlier.max <= later.min,
    }
}

/// Adds a timer to those of one handler. They start together, so one that is certain to end first counts as the earlier.
fn add_timer(new: &mut Vec<Timer>, timer: Timer) {
    let is_longer = |other: &Timer| match (timer.kind, other.kind) {
        (Kind::Lease, Kind::Lease) => timer.max < other.max,
        _ => blocks(&timer, other) && !blocks(other, &timer),
    };
    new.insert(new.iter().position(is_longer).unwrap_or(new.len()), timer);
}

pub(super) struct Enumerator<'a> {
    setup: &'a Setup,
    semantics: Semantics,
    found: Vec<(Step, World)>,
}

impl<'a> Enumerator<'a> {
    pub(super) fn new(setup: &'a Setup, semantics: Semantics) -> Self {
        Self { setup, semantics, found: Vec::new() }
    }

    /// Returns the worlds after every `init`. The first has no crash.
    pub(super) fn starts(&mut self) -> Vec<World> {
        let Setup { program, links, asleep, .. } = *self.setup;
        let mut worlds = vec![World {
            nodes: Default::default(),
            network: Vec::new(),
            consumes: links != Links::Duplicating,
            owed: Vec::new(),
            timings: Timings::start(),
            crashes: 0,
            restarts: 0,
            losses: 0,
            history: 0,
            has_stale_read: false,
        }];
        // An `init` that chooses ends with its last choice, and time may pass before that.
        let is_liveness = self.is_of_liveness();
        let is_late = |node: u8| is_liveness && program.chooses_in_init(node);
        let mut nodes: Vec<u8> = program.nodes().filter(|node| Some(*node) != asleep).collect();
        nodes.sort_by_key(|node| is_late(*node));
        for node in nodes {
            worlds.iter_mut().filter(|_| is_late(node)).for_each(|world| self.elapse(world));
            worlds.into_iter().for_each(|world| self.begin(world, node, Input::Init, false));
            worlds = self.found.drain(..).map(|(_, world)| world).collect();
        }
        worlds.iter_mut().for_each(|world| self.elapse(world));
        worlds.sort_by_key(|world| world.crashes);
        worlds
    }

    /// Returns all steps from a world, even those that change nothing or that time rules out.
    pub(super) fn steps(&mut self, world: &World) -> Vec<(Step, World)> {
        for node in self.setup.program.nodes() {
            let local = world.local(node);
            if let Some(open) = &local.open {
                for option in &open.options {
                    let step = step(node, Input::Choice(*option), false);
                    self.run(step, world.clone(), open.input, &[&open.picks[..], &[*option]].concat());
                }
                self.crash(step(node, Input::Crash, true), world, Input::Crash);
            } else if let Some(fields) = local.fields {
                self.deliver(world, node);
                self.fire(world, node, fields);
                self.invoke(world, node, fields);
                self.crash(step(node, Input::Crash, true), world, Input::Crash);
            } else if world.restarts < self.setup.restarts {
                self.begin(
                    World { restarts: world.restarts + 1, ..world.clone() },
                    node,
                    Input::Restart,
                    false,
                );
            }
        }
        if self.losses().is_some_and(|losses| world.losses < losses) {
            let pending = if world.consumes { &world.network } else { &world.owed };
            for (place, message) in pending.iter().enumerate() {
                let mut next = World { losses: world.losses + 1, ..world.clone() };
                let pending = if world.consumes { &mut next.network } else { &mut next.owed };
                pending.remove(place);
                self.found.push((step(message.from, Input::Loss, true), next));
            }
        }
        let mut found = std::mem::take(&mut self.found);
        if self.setup.program.retries {
            found.retain(|(_, next)| next.network.iter().all(|it| load(&next.network, *it) <= CAPACITY));
        }
        for (step, next) in &mut found {
            step.changes = next.nodes != world.nodes || next.network != world.network;
            step.moves = step.changes && next.substance() != world.substance();
            self.elapse(next);
        }
        found
    }

    fn losses(&self) -> Option<u8> {
        let Semantics::Liveness { losses } = self.semantics else { return None };
        losses
    }

    fn is_of_liveness(&self) -> bool {
        matches!(self.semantics, Semantics::Liveness { .. })
    }

    fn keeps_debts(&self) -> bool {
        self.setup.links == Links::Duplicating && self.is_of_liveness()
    }

    fn elapse(&self, world: &mut World) {
        if self.setup.program.is_timed() {
            let queues = world.nodes.each_ref().map(|local| &local.timers[..]);
            world.timings.elapse(self.setup.program, queues);
        }
    }

    fn deliver(&mut self, world: &World, node: u8) {
        for (place, &message) in world.network.iter().enumerate().filter(|(_, message)| message.to == node) {
            let Message { from, to, .. } = message;
            let switches = [(Some(from), Some(to)), (Some(from), None), (None, Some(to)), (None, None)];
            let switch = switches.iter().find_map(|link| self.setup.link_switches.get(link));
            let head = world.network.partition_point(|other| (other.from, other.to) < (from, to));
            let is_copy = world.network[..place].contains(&message);
            let removed = match self.setup.links {
                _ if from != to && switch == Some(&false) => continue,
                // A later copy only drops more messages, which matters for liveness alone.
                Links::Fifo if !is_copy || self.is_of_liveness() => head..place + 1,
                Links::ReliableFifo if place == head => place..place + 1,
                Links::AtMostOnce if !is_copy => place..place + 1,
                Links::Duplicating => 0..0,
                _ => continue,
            };
            let mut next = world.clone();
            let is_loss = next.network.drain(removed).len() > 1;
            next.owed.retain(|owed| *owed != message);

            let input = Input::Message(message);
            let is_duplicate = self.keeps_debts() && !world.owed.contains(&message);
            self.run(Step { is_duplicate, ..step(node, input, is_loss) }, next, input, &[]);
        }
    }

    /// Takes the timers and actions of a node.
    fn fire(&mut self, world: &World, node: u8, fields: Fields) {
        let Self { setup, .. } = *self;
        if !setup.has_timers_on(node) {
            return;
        }
        let Local { timers, spent, .. } = world.local(node);
        for (place, timer) in timers.iter().enumerate() {
            if !timers[..place].iter().any(|earlier| earlier == timer || blocks(earlier, timer)) {
                self.begin(world.clone(), node, Input::Timer(*timer), false);
            }
        }
        for (number, action) in setup.actions.iter().enumerate() {
            let in_all: u8 = world.nodes.iter().map(|local| local.spent[number]).sum();
            let is_spent = action.budget_per_node == Some(spent[number]) || action.budget == Some(in_all);
            if setup.has_action(node, action) && fields.mode != action.unless && !is_spent {
                let mut next = world.clone();
                next.local_mut(node).spent[number] +=
                    u8::from(action.budget_per_node.or(action.budget).is_some());
                let input = Input::Action(action.value);
                self.run(
                    Step { is_optional: action.is_optional, ..step(node, input, false) },
                    next,
                    input,
                    &[],
                );
            }
        }
    }

    fn invoke(&mut self, world: &World, node: u8, fields: Fields) {
        let answered = fields.results.iter().flatten().count();
        let is_idle = node >= FIRST_CLIENT && answered == usize::from(fields.mode);
        if is_idle && answered < self.setup.program.workload(node).len() {
            self.begin(world.clone(), node, Input::Invoke, false);
        }
    }

    fn begin(&mut self, world: World, node: u8, input: Input, is_fault: bool) {
        self.run(step(node, input, is_fault), world, input, &[]);
    }

    /// Runs a handler with the options that are picked so far.
    fn run(&mut self, mut step: Step, mut world: World, input: Input, picks: &[u8]) {
        let program = self.setup.program;
        let node = step.event.node;
        let local = &world.nodes[usize::from(node)];
        let fired = local.timers.iter().position(|timer| input == Input::Timer(*timer));
        world.timings.require(program, node, &local.timers, fired);
        let call = match input {
            Input::Init => Call::Init,
            Input::Restart => Call::Recover(local.durable),
            Input::Message(message) => Call::Message(message.from, message.body),
            Input::Timer(Timer { value, .. }) | Input::Action(value) => Call::Timer(value),
            Input::Invoke => Call::Command,
            Input::Choice(_) | Input::Crash | Input::Loss => unreachable!("it has no handler"),
        };
        let mut fields = local.fields.unwrap_or_default();
        step.panics = program.panics(node, fields, call);
        let mut unused = picks.iter().copied();
        let mut options = Vec::new();
        let effects = program.handle(node, &mut fields, call, &mut |offered| {
            let (Options::Numbers(all) | Options::Nodes(all)) = offered;
            options = all;
            options.sort_unstable();
            options.dedup();
            if options.len() == 1 { Some(options[0]) } else { unused.next() }
        });
        if let Some(effects) = effects {
            self.apply(step, world, input, fields, effects);
        } else if !self.is_of_liveness() {
            world.local_mut(node).open = Some(Box::new(Open { input, picks: picks.to_vec(), options }));
            self.found.push((step, world));
        } else {
            self.crash(Step { event: Event::new(node, Input::Crash), ..step.clone() }, &world, input);
            for option in options {
                self.run(step.clone(), world.clone(), input, &[picks, &[option]].concat());
            }
        }
    }

    /// Applies the effects of a handler in order, and crashes between them.
    fn apply(
        &mut self,
        mut step: Step,
        mut world: World,
        input: Input,
        fields: Fields,
        effects: Vec<Effect>,
    ) {
        let node = step.event.node;
        let Local { timers: old, durable: saved, .. } = world.local(node).clone();
        let mut kept: Vec<usize> = (0..old.len()).collect();
        old.iter().position(|timer| input == Input::Timer(*timer)).map(|fired| kept.remove(fired));
        let mut new = Vec::new();
        let mut persists = 0;
        let mut has_saved = false;
        let cut = |step: &Step, cut| Step { event: Event { cut: Some(cut), ..step.event }, ..step.clone() };

        // "A node can crash inside any handler, just before a send or a call of `persist`."
        let is_anywhere = self.semantics != Semantics::Safety || self.setup.links == Links::ReliableFifo;
        for effect in effects {
            match effect {
                Effect::Set(timer) => new.push(timer),
                Effect::Cancel(value) => {
                    new.retain(|timer| timer.value != value);
                    step.cancelled
                        .extend(kept.extract_if(.., |at| old[*at].value == value).map(|at| old[at]));
                }
                Effect::Send(to, body) => {
                    if is_anywhere {
                        self.crash(cut(&step, Cut::Send(step.sent.len())), &world, input);
                    }
                    let body = match body {
                        Body::Note(value) if to != node => Body::Note(self.setup.program.decoded(value)),
                        _ => body,
                    };
                    let message = Message { from: node, to, body };
                    step.sent.push(message);
                    self.send(&mut world.network, message);

                    let has_receiver = self.setup.program.nodes().any(|node| node == to);
                    if self.keeps_debts()
                        && has_receiver
                        && let Err(place) = world.owed.binary_search(&message)
                    {
                        world.owed.insert(place, message);
                    }
                }
                Effect::Persist(value) => {
                    let durable = Some(self.setup.program.decoded(value));
                    let has_begun = has_saved || !step.sent.is_empty() || step.event.input == Input::Init;
                    if is_anywhere || has_begun && durable != world.local(node).durable {
                        self.crash(cut(&step, Cut::Persist(persists)), &world, input);
                    }
                    has_saved |= durable != saved;
                    persists += 1;
                    world.local_mut(node).durable = durable;
                }
            }
        }
        let mut ordered = Vec::new();
        new.into_iter().for_each(|timer| add_timer(&mut ordered, timer));
        world.timings.rearrange(node, &kept);
        world.local_mut(node).timers = kept.iter().map(|place| old[*place]).chain(ordered).collect();
        self.finish(step, world, input, Some(fields));
    }

    fn send(&self, network: &mut Vec<Message>, message: Message) {
        let Setup { links, program, .. } = self.setup;
        let is_void = match links {
            Links::Duplicating => network.contains(&message),
            Links::AtMostOnce | Links::Fifo if program.retries && load(network, message) >= CAPACITY => true,
            _ => !program.nodes().any(|node| node == message.to),
        };
        network.extend((!is_void).then_some(message));
        match links {
            Links::Duplicating | Links::AtMostOnce => network.sort_unstable(),
            _ => network.sort_by_key(|message| (message.from, message.to)),
        }
    }

    /// Crashes a node if it may, between handlers or in that of `input`.
    fn crash(&mut self, step: Step, world: &World, input: Input) {
        let node = step.event.node;
        if world.crashes < self.setup.crashes && node < FIRST_CLIENT && Some(node) != self.setup.immune {
            let mut next = World { crashes: world.crashes + 1, ..world.clone() };
            next.local_mut(node).timers.clear();
            next.timings.rearrange(node, &[]);
            self.finish(Step { is_fault: true, ..step }, next, input, None);
        }
    }

    /// Ends a handler, or a crash if there are no `fields`, and shows it to the history variable and the monitor.
    fn finish(&mut self, step: Step, mut world: World, input: Input, fields: Option<Fields>) {
        let program = self.setup.program;
        let node = step.event.node;
        let before = world.local(node).fields;
        let has = |feature| !self.is_of_liveness() && program.has(feature);
        if has(Feature::History) && node < FIRST_CLIENT && (input != Input::Init || fields.is_none()) {
            let (received, fired) = match input {
                Input::Message(message) => (Some(message), None),
                Input::Timer(Timer { value, .. }) | Input::Action(value) => (None, Some(value)),
                _ => (None, None),
            };
            let modes = fields.map(|after| (before.map(|before| before.mode), after.mode));
            world.history = program
                .remember(world.history, Shown { node, modes, received, fired, sent: step.sent.len() });
        }
        if let Some(after) =
            fields.filter(|after| has(Feature::Monitor) && node >= FIRST_CLIENT && after.mode > 0)
        {
            let knows = |local: &Local| local.fields.is_some_and(|it| it.results.contains(&Some(true)));
            let must_see = match input {
                Input::Invoke => world.nodes.iter().any(knows),
                _ => world.local(node).must_see_flag,
            };
            let result = after.results[usize::from(after.mode - 1)];
            world.has_stale_read |= must_see && result == Some(false);
            world.local_mut(node).must_see_flag = must_see && result.is_none();
        }
        world.local_mut(node).fields = fields;
        world.local_mut(node).open = None;
        self.found.push((step, world));
    }
}

fn step(node: u8, input: Input, is_fault: bool) -> Step {
    let event = Event::new(node, input);
    Step {
        event,
        is_fault,
        is_optional: false,
        is_duplicate: false,
        changes: false,
        moves: false,
        panics: false,
        sent: Vec::new(),
        cancelled: Vec::new(),
    }
}
