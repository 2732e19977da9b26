//! Moving through a trace: to a step, along causes, between the ends of a message, and back.

use trace::model::cause::Via;
use trace::model::field::{Field, Found};

use super::{Done, Session, number};

/// The most jumps that are remembered.
const JUMPS_MAX: usize = 100;

/// The steps that were left by jumps.
#[derive(Debug, Default)]
pub(super) struct Jumps {
    steps: Vec<usize>,
    /// The place in `steps` where one is; its length if one has not jumped back.
    place: usize,
}

impl Jumps {
    pub(super) fn can_go_back(&self) -> bool {
        self.place > 0
    }

    pub(super) fn can_go_forward(&self) -> bool {
        self.place + 1 < self.steps.len()
    }

    /// Remembers a step that is left.
    fn leave(&mut self, step: usize) {
        self.steps.truncate(self.place);
        if self.steps.len() >= JUMPS_MAX {
            self.steps.remove(0);
        }
        self.steps.push(step);
        self.place = self.steps.len();
    }

    /// The step before the last jump; `here` is where that one led.
    fn back(&mut self, here: usize) -> Option<usize> {
        if self.place == self.steps.len() {
            self.steps.push(here);
        }
        self.place = self.place.checked_sub(1)?;
        self.steps.get(self.place).copied()
    }

    fn forward(&mut self) -> Option<usize> {
        self.place += 1;
        self.steps.get(self.place).copied()
    }

    /// Adapts the steps to a trace of another length.
    pub(super) fn limit(&mut self, last: usize) {
        self.steps.iter_mut().for_each(|step| *step = (*step).min(last));
    }
}

impl Session {
    /// Moves to a step; the state follows the node that acts.
    pub fn move_to(&mut self, step: usize) {
        self.cursor.step = step.min(self.model.len());
        if let Some(node) = self.model.acting(self.step()) {
            self.look_at(node);
        }
    }

    /// Jumps to a step and remembers the one that is left.
    pub(crate) fn jump_to(&mut self, step: usize) {
        if step != self.step() {
            self.jumps.leave(self.step());
            self.move_to(step);
        }
    }

    pub(super) fn visit(&mut self, step: usize) -> Result<Done, String> {
        self.jump_to(step);
        Ok(Done::default())
    }

    pub(super) fn go(&mut self, argument: &str) -> Result<Done, String> {
        let number = number(argument, self.model.number(0))?;
        let step = self.model.step_called(number);
        self.jump_to(step);
        if self.model.number(step) == number {
            return Ok(Done::default());
        }
        let (first, last) = (self.model.number(0), self.model.number(self.model.len()));
        Ok(Done::message(format!("the trace has steps {first} to {last}, not {number}")))
    }

    /// Moves along the listed steps.
    pub(super) fn step_by(&mut self, forward: bool, argument: &str) -> Result<Done, String> {
        let count = number(argument, 1)?;
        let (here, listed) = (self.step(), self.listed());
        let step = if forward {
            let next = listed.partition_point(|step| *step <= here);
            listed.get(next.saturating_add(count.max(1) - 1)).or(listed.last())
        } else {
            let place = listed.partition_point(|step| *step < here);
            listed.get(place.saturating_sub(count)).or(listed.first())
        };
        let step = *step.unwrap_or(&here);
        // Where nothing is listed in that direction, one stays.
        if (step > here) == forward {
            self.move_to(step);
        }
        Ok(Done::default())
    }

    /// To the next step at which the predicate becomes true or false.
    pub(super) fn flip(&mut self, forward: bool) -> Result<Done, String> {
        let (here, row) = (self.step(), &self.model.predicates()[self.cursor.predicate]);
        let flips = row.flips();
        let found = if forward {
            flips.iter().find(|flip| **flip > here)
        } else {
            flips.iter().rev().find(|flip| **flip < here)
        };
        let which = if forward { "later" } else { "earlier" };
        let flip = *found
            .ok_or_else(|| format!("`{}` does not change at any {which} step", self.model.title(row)))?;
        let text = if row.holds(flip) == Some(true) { "true" } else { "false" };
        let message =
            format!("`{}` becomes {text} at step {}", self.model.title(row), self.model.number(flip));
        self.jump_to(flip);
        Ok(Done::message(message))
    }

    /// To the next step of the node that acts.
    pub(super) fn of_node(&mut self, forward: bool) -> Result<Done, String> {
        let (model, here) = (&self.model, self.step());
        let (other, which) = if forward {
            (model.next_of_node(here), "later")
        } else {
            (model.previous_of_node(here), "earlier")
        };
        let node = model.acting(here).unwrap_or_default();
        let step = other.ok_or_else(|| format!("{} has no {which} step", model.address(node)))?;
        self.visit(step)
    }

    /// From a delivery to the sending, and from there to the first delivery.
    pub(super) fn other_end(&mut self) -> Result<Done, String> {
        let here = self.step();
        if let Some(sent) = self.model.sending_step(here) {
            self.jump_to(sent);
            return Ok(Done::message("where it was sent"));
        }
        let next = self.model.copies_sent(here).iter().filter_map(|flight| flight.arrives).min();
        self.jump_to(next.ok_or("nothing that was sent here arrives in this trace")?);
        Ok(Done::message("where the first of the messages arrives"))
    }

    pub(super) fn jump_back(&mut self) -> Result<Done, String> {
        let step = self.jumps.back(self.step());
        self.move_to(step.unwrap_or(self.step()));
        Ok(Done::default())
    }

    pub(super) fn jump_forward(&mut self) -> Result<Done, String> {
        let step = self.jumps.forward();
        self.move_to(step.unwrap_or(self.step()));
        Ok(Done::default())
    }

    /// To the step that caused this one.
    pub(super) fn walk(&mut self) -> Result<Done, String> {
        let here = self.step();
        let link = self.model.walk_back(here).ok_or("no earlier step of this trace caused it")?;
        self.display.walked.extend([here, link.step]);
        self.jump_to(link.step);
        Ok(Done::message(match link.via {
            Some(Via::Message) => "here the message was sent",
            Some(Via::Timer) => "here the timer was set",
            _ => "the step before at the same node",
        }))
    }

    /// Shows the whole chain of causes.
    pub(super) fn chain(&mut self) -> Result<Done, String> {
        let model = &self.model;
        let chain = model.chain(self.step());
        let texts = chain.iter().map(|link| {
            let node = model.acting(link.step).map_or("", |node| model.address(node));
            format!("{} {} {node}", model.number(link.step), model.label(link.step, 30))
        });
        let message = texts.collect::<Vec<_>>().join(" < ");
        self.display.walked = chain.iter().map(|link| link.step).collect();
        Ok(Done::message(message))
    }

    /// To the next step that changes a field; without one that changes the selected field, or the node.
    pub(super) fn change(&mut self, forward: bool, argument: &str) -> Result<Done, String> {
        let field = match argument {
            "" => self.cursor.field.clone().unwrap_or(Field { node: self.node(), path: String::new() }),
            name => self.model.field_called(name).ok_or_else(|| format!("unknown field `{name}`"))?,
        };
        let (here, writes) = (self.step(), self.model.writes(&field));
        let found = if forward {
            writes.iter().find(|step| **step > here)
        } else {
            writes.iter().rev().find(|step| **step < here)
        };
        let name = self.model.field_name(&field);
        let which = if forward { "after" } else { "before" };
        let step = *found.ok_or_else(|| format!("no step {which} this one changes {name}"))?;
        self.jump_to(step);
        self.cursor.node = field.node;
        let absent = matches!(self.model.found(&field, step), Found::Absent);
        let value = if absent { "gone".to_owned() } else { self.model.field_text(&field, step, 60) };
        let message =
            if field.path.is_empty() { format!("{name} changes") } else { format!("{name} becomes {value}") };
        self.cursor.field = Some(field).filter(|field| !field.path.is_empty());
        Ok(Done::message(message))
    }

    /// To the next bookmark; after the last comes the first.
    pub(super) fn next_bookmark(&mut self) -> Result<Done, String> {
        let here = self.step();
        let marks = || self.model.file().marks.iter().map(|mark| mark.step);
        let next = marks().filter(|mark| *mark > here).min().or(marks().min());
        self.visit(next.unwrap_or(here))
    }
}
