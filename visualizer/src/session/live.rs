//! Continuing a trace with the lab's code: events that happen, previews of events, searches from a step, other orders.

use trace::file::{CrashPoint, Happening, Interrupted, MessageId, TraceFile};
use trace::model::why::Why;
use trace::model::{Model, pending};
use trace::question::{Aim, Ask, Order, Setup, StageLimits};

use super::action::{Action, Panel};
use super::pending::Choice;
use super::stages::Stages;
use super::{Done, Session};
use crate::live::tree::Tree;
use crate::live::{Engine, Running, is_put_back};

/// The number of states after which a search is given up by default.
const WITHIN: u64 = 1_000_000;
/// The same for an expression, which takes longer to evaluate.
const WITHIN_EXPRESSION: u64 = 50_000;

/// The part of a session that continues the trace.
#[derive(Debug)]
pub(crate) struct Live {
    pub(super) engine: Box<dyn Engine>,
    pub(super) setup: Setup,
    pub(super) tree: Tree,
    pub(super) stages: Stages,
    pub(super) running: Option<(Running, Then)>,
    pub(super) preview: Option<Preview>,
    pub(super) orders: Vec<Order>,
    /// The branch that the current one is compared with.
    pub(super) compared: Option<usize>,
}

/// The effect that an event would have.
#[derive(Debug)]
pub struct Preview {
    /// The step that it would follow.
    pub step: usize,
    /// The label of the event, such as `m2` or `t1`.
    pub label: String,
    pub(super) event: Happening,
    pub(super) trace: Box<TraceFile>,
    /// The event as a trace of one step.
    pub model: Model,
}

/// The use of an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Then {
    Take {
        at: usize,
    },
    Preview {
        at: usize,
        event: Happening,
        label: String,
    },
    Search {
        at: usize,
        /// The warning about the expression that it looks for.
        warning: Option<String>,
    },
    Minimize,
    Orders,
}

impl Live {
    /// The live part of a session. Every live action needs it, and none is tried without it.
    pub(super) fn of(live: &mut Option<Self>) -> Result<&mut Self, String> {
        live.as_mut().ok_or_else(|| "the lab's code is not at hand".to_owned())
    }

    /// Forgets everything about the branch as it was.
    pub(super) fn forget(&mut self) {
        self.preview = None;
        self.orders.clear();
    }
}

impl Session {
    /// A session that can continue the current branch of the tree. The file has all values of all branches.
    /// Its last stage begins after step `stage`.
    pub(crate) fn live(
        file: TraceFile,
        mut tree: Tree,
        engine: Box<dyn Engine>,
        setup: Setup,
        stage: usize,
        limits: Option<StageLimits>,
    ) -> Self {
        tree.lose_at_start(&file.start.lost);
        let stages = Stages::of(&file, &tree, stage, limits);
        let mut session = Self::new(Model::along(file, String::new(), Vec::new()), None);
        let (running, preview, orders, compared) = Default::default();
        session.live = Some(Live { engine, setup, tree, stages, running, preview, orders, compared });
        session.rebuild();
        session.move_to(0);
        session
    }

    /// Whether the lab's code is at hand.
    pub(crate) fn is_live(&self) -> bool {
        self.live.is_some()
    }

    /// Whether an answer is still to come.
    pub(crate) fn is_busy(&self) -> bool {
        self.live.as_ref().is_some_and(|live| live.running.is_some())
    }

    /// Names the present work and its progress.
    pub(crate) fn busy(&self) -> Option<String> {
        let (running, then) = self.live.as_ref()?.running.as_ref()?;
        let what = match then {
            Then::Take { .. } | Then::Preview { .. } => "the handler runs",
            Then::Search { .. } => "searching",
            Then::Minimize => "leaving steps out",
            Then::Orders => "trying other orders",
        };
        Some(format!("{what}: {}; Esc cancels", running.progress()))
    }

    /// Takes an answer if it has come, and returns the result.
    pub(crate) fn poll(&mut self) -> Option<Result<Done, String>> {
        let (running, _) = self.live.as_ref()?.running.as_ref()?;
        let performed = running.poll()?;
        self.finish(performed)
    }

    /// Waits for the answer that is still to come, if there is one, and returns the result.
    pub(crate) fn wait(&mut self) -> Option<Result<Done, String>> {
        let (running, _) = self.live.as_ref()?.running.as_ref()?;
        let performed = running.wait();
        self.finish(performed)
    }

    /// The preview of an event at this step, if that was the last question.
    pub(crate) fn preview(&self) -> Option<&Preview> {
        self.live.as_ref()?.preview.as_ref().filter(|preview| preview.step == self.step())
    }

    /// The results of other orders, if they were tried.
    pub(crate) fn orders(&self) -> &[Order] {
        self.live.as_ref().map_or(&[], |live| &live.orders)
    }

    pub(super) fn can_live(&self, action: Action) -> Result<(), String> {
        let Some(live) = &self.live else {
            if self.can_go_live() {
                return if action == Action::Stop { Err("nothing is running".to_owned()) } else { Ok(()) };
            }
            let file = self.notebook.path.as_ref();
            let file = file.map_or_else(|| "FILE".to_owned(), |path| path.display().to_string());
            return Err(if self.model.file().is_of_a_lab() {
                format!(
                    "this is a saved trace; `{} replay {file}` runs it again and can continue it",
                    host::shell::program()
                )
            } else {
                format!(
                    "only a lab's traces can be branched; `{}` runs a lab one event at a time",
                    host::shell::command("explore", "LAB")
                )
            });
        };
        if action == Action::Stop {
            return if live.running.is_some() { Ok(()) } else { Err("nothing is running".to_owned()) };
        }
        if live.running.is_some() {
            return Err("the last question is still being answered; `stop` cancels it".to_owned());
        }
        let happens = matches!(
            action,
            Action::Deliver
                | Action::Fire
                | Action::Duplicate
                | Action::Crash
                | Action::Restart
                | Action::Preview
        );
        if happens && self.model.step(self.step()).is_some_and(|step| step.fault.is_some()) {
            return Err("a handler failed here, so no event can follow; go back a step".to_owned());
        }
        Ok(())
    }

    pub(super) fn deliver(&mut self, argument: &str) -> Result<Done, String> {
        self.take(self.chosen(argument, 'm')?.event(&self.model))
    }

    pub(super) fn fire(&mut self, argument: &str) -> Result<Done, String> {
        self.take(self.chosen(argument, 't')?.event(&self.model))
    }

    /// Delivers a message again; without a label the one that arrives in this step.
    pub(super) fn duplicate(&mut self, argument: &str) -> Result<Done, String> {
        let links = self.model.file().links();
        if links.consume() {
            return Err(format!("{links} links do not duplicate messages"));
        }
        let message = if argument.is_empty() {
            let arrived = self.model.step(self.step()).and_then(|step| step.event.message());
            arrived.ok_or("no message arrives in this step; say which: `duplicate m2`")?
        } else {
            self.chosen(argument, 'm')?.message().ok_or("a timer cannot be duplicated")?
        };
        self.take(Happening::Deliver { message })
    }

    pub(super) fn restart(&mut self, argument: &str) -> Result<Done, String> {
        let node = self.node_named(argument)?;
        self.take(Happening::Restart { node: self.model.address(node).to_owned() })
    }

    /// Asks for the effect that an event would have.
    pub(super) fn look_ahead(&mut self, argument: &str) -> Result<Done, String> {
        let choice = self.chosen(argument, 'a')?;
        let (at, event) = (self.step(), choice.event(&self.model));
        self.cursor.panel = Panel::Pending;
        let then = Then::Preview { at, event: event.clone(), label: choice.label };
        self.begin(at, Some(&event), Ask::Run, then)
    }

    /// Gives the present work up.
    pub(super) fn stop(&mut self) -> Result<Done, String> {
        if let Some((running, _)) = self.live.as_ref().and_then(|live| live.running.as_ref()) {
            running.cancel();
        }
        Ok(Done::message("stopping"))
    }

    /// Asks for a shorter way to the finding.
    pub(super) fn minimize(&mut self) -> Result<Done, String> {
        let predicate = self.model.predicates()[self.cursor.predicate].name.clone();
        self.begin(self.model.len(), None, Ask::Minimize { predicate }, Then::Minimize)
    }

    /// The choice with a label: `m2`, `t1`, or a number. A number alone counts the choices of a kind, or all for `a`.
    fn chosen(&self, argument: &str, kind: char) -> Result<Choice, String> {
        let choices = self.choices();
        let wanted = match choices.as_slice() {
            [only] if argument.is_empty() => only.label.clone(),
            _ => argument.to_owned(),
        };
        let known = || {
            let labels: Vec<&str> = choices.iter().map(|choice| choice.label.as_str()).collect();
            if labels.is_empty() {
                "nothing is pending here".to_owned()
            } else {
                format!("pending here are {}", labels.join(", "))
            }
        };
        if wanted.is_empty() {
            return Err(format!("say which; {}", known()));
        }
        let number = wanted.parse::<usize>().ok();
        let found = match number {
            Some(number) if kind == 'a' => number.checked_sub(1).and_then(|place| choices.get(place)),
            Some(number) => choices.iter().find(|choice| choice.label == format!("{kind}{number}")),
            None => choices.iter().find(|choice| choice.label == wanted),
        };
        let meant = match number {
            Some(number) if kind != 'a' => format!("{kind}{number}"),
            _ => wanted,
        };
        let choice = found.cloned().ok_or_else(|| format!("unknown event `{meant}`; {}", known()))?;
        match choice.blocked.as_ref().filter(|_| !self.would_cross(&choice)) {
            Some(why) => Err(format!("{} cannot happen now: {why}", choice.label)),
            None => Ok(choice),
        }
    }

    /// Lets an event happen after this step. If it has happened there before, goes to it.
    fn take(&mut self, event: Happening) -> Result<Done, String> {
        let at = self.step();
        let live = Live::of(&mut self.live)?;
        if let Some(branch) = live.tree.taken(at, &event) {
            let other = branch != live.tree.current();
            self.switch_to(branch);
            self.jump_to(at + 1);
            let where_to =
                if other { format!("; this is branch {}", self.model.branch()) } else { String::new() };
            return Ok(Done::message(format!("that has happened here before{where_to}")));
        }
        if let Some(preview) = live.preview.take_if(|preview| preview.step == at && preview.event == event) {
            return self.adopt(at, &preview.trace);
        }
        self.begin(at, Some(&event), Ask::Run, Then::Take { at })
    }

    /// Crashes a node. `NODE m2` crashes it while it handles the message, before its first or another call of `persist`.
    pub(super) fn crash(&mut self, argument: &str) -> Result<Done, String> {
        let mut words = argument.split_whitespace();
        let node = self.node_named(words.next().unwrap_or_default())?;
        let node = self.model.address(node).to_owned();
        let during = match words.next() {
            None => None,
            Some(label) => {
                let choice = self.chosen(label, 'm')?;
                let persist = match words.next() {
                    None => 0,
                    Some(word) => {
                        let number = word.parse::<u32>().ok().and_then(|number| number.checked_sub(1));
                        number.ok_or_else(|| {
                            format!("`{word}` is not the number of a call of `persist`, from 1")
                        })?
                    }
                };
                let event = choice.event(&self.model);
                if self.model.file().node_of(&event) != node {
                    return Err(format!("{label} is not for {node}"));
                }
                Some(Interrupted { event: Box::new(event), before: CrashPoint::Persist(persist) })
            }
        };
        self.take(Happening::Crash { node, during })
    }

    /// Loses a message, or finds a lost one again by its number among the lost.
    pub(super) fn lose(&mut self, argument: &str) -> Result<Done, String> {
        if let Some(number) = argument.strip_prefix('x').and_then(|number| number.parse::<usize>().ok()) {
            let lost = self.lost();
            let message = number.checked_sub(1).and_then(|place| lost.get(place));
            let unknown = || format!("unknown message `{argument}`; {} messages are lost here", lost.len());
            return self.find_again(*message.ok_or_else(unknown)?);
        }
        let message = self.chosen(argument, 'm')?.message();
        let message = message.ok_or("only messages can be lost; a timer need not fire")?;
        let (at, file) = (self.step(), self.model.file());
        let text = self.model.full(self.model.message(message).value, 60);
        // Where a delivery consumes its copy, any later one may depend on this copy.
        let arrives_later = file.links().consume() && self.model.arrivals(message).last() > Some(&at);
        let is_needed = arrives_later || is_put_back(message, &file.steps[at..], None);
        let flying = self.model.copies().iter().filter(|it| it.id == message && it.is_in_flight(at));
        let sends = Vec::from_iter(flying.map(|copy| copy.sent));
        // In a run, a loss at the step of a send takes only that copy.
        let places = if file.is_of_run() && sends.last() == Some(&at) { &sends[..] } else { &[at] };
        let branch =
            self.change_losses(is_needed, |tree| places.iter().for_each(|at| tree.lose(*at, message)))?;
        let lost = "is lost from here on, also for searches; a node may send it again";
        Ok(Done::message(match sends.len() {
            0 => format!("{branch}{text} is dropped, so it cannot arrive again"),
            1 => format!("{branch}{text} {lost}"),
            copies => format!("{branch}each of {copies} copies of {text} {lost}"),
        }))
    }

    fn find_again(&mut self, message: MessageId) -> Result<Done, String> {
        let (at, text) = (self.step(), self.model.full(self.model.message(message).value, 60));
        self.remember_branch();
        let unchanged = Live::of(&mut self.live)?.tree.clone();
        let branch = self.change_losses(false, |tree| tree.find_again(at, message))?;
        if self.lost().contains(&message) && self.model.file().links().keep_order() {
            Live::of(&mut self.live)?.tree = unchanged;
            self.rebuild();
            return Err(format!("{text} was lost when a later message of its link arrived"));
        }
        Ok(Done::message(format!("{branch}{text} is in the network again")))
    }

    /// Changes the losses, in a new branch if `forks` or if this one has a saved verdict. Returns the words that name a new branch.
    fn change_losses(&mut self, forks: bool, change: impl FnOnce(&mut Tree)) -> Result<String, String> {
        let at = self.step();
        self.remember_branch();
        let tree = &mut Live::of(&mut self.live)?.tree;
        let forks = forks || tree.has_saved_verdict();
        if forks {
            tree.fork(at, None);
        }
        change(tree);
        (tree.branch_mut().is_unsaved, self.notebook.unsaved_steps) = (true, true);
        self.rebuild();
        Ok(if forks { format!("branch {}: ", self.model.branch()) } else { String::new() })
    }

    /// The messages that are lost at this step, in the order of sending.
    pub(crate) fn lost(&self) -> Vec<MessageId> {
        pending::lost(&self.model, self.step())
    }

    /// Searches on from this step: for a goal, a violation or an expression.
    pub(super) fn search_from_here(&mut self, argument: &str) -> Result<Done, String> {
        let (text, within) = match argument.rsplit_once(" within ") {
            Some((text, number)) => (text.trim(), Some(trace::numbers::count(number.trim())?)),
            None => (argument, None),
        };
        let mut warning = None;
        let aim = match text {
            "goal" => Aim::Goal,
            "violation" => Aim::Violation,
            "" => {
                return Err(
                    "say what to look for: `goal`, `violation`, or an expression such as `s1.term > 2`"
                        .to_owned(),
                );
            }
            expression => {
                warning = trace::model::expression::Expression::parse(expression)?.warning(&self.model, true);
                Aim::Expression(expression.to_owned())
            }
        };
        let usual = if matches!(aim, Aim::Expression(_)) { WITHIN_EXPRESSION } else { WITHIN };
        let ask = Ask::Search { aim, within: within.unwrap_or(usual) };
        self.begin(self.step(), None, ask, Then::Search { at: self.step(), warning })
    }

    /// Tries racing messages in the other order; with a number opens one of those as a branch.
    pub(super) fn try_orders(&mut self, argument: &str) -> Result<Done, String> {
        if !argument.is_empty() {
            let orders = self.orders();
            let number = argument.parse::<usize>().ok().and_then(|number| number.checked_sub(1));
            let order = number.and_then(|place| orders.get(place)).cloned();
            let order = order
                .ok_or_else(|| format!("unknown order `{argument}`; `orders` has tried {}", orders.len()))?;
            return self.branch_from(order.first - 1, &order.trace, None);
        }
        let why = self.why().clone();
        let races: Vec<(usize, usize)> = why.races.iter().map(|race| (race.first, race.second)).collect();
        let Why { step, predicate, .. } = why;
        let name = self.model.predicates()[predicate].name.clone();
        if races.is_empty() {
            return Err(format!(
                "no messages race before step {}, so no other order is possible",
                self.model.number(step)
            ));
        }
        self.begin(step, None, Ask::Orders { races, predicate: name }, Then::Orders)
    }
}
