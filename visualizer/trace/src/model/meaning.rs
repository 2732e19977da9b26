//! The label of a step: what its message carries, and what it changes in the table of nodes.

use super::Model;
use super::consensus::Told;
use super::label;
use super::line::Line;
use crate::file::{Column, Happening, MessageId};
use crate::values::{Entry, ValueId};

/// The number of fields through which a request may hold its command.
const DEPTH_MAX: usize = 6;
/// The longest new value that a label repeats from the table.
const VALUE_MAX: usize = 24;

impl Model {
    /// The label of a step in at most `max` characters, with its time if that has advanced: `accepted up to 4; s3 commits 4`.
    pub fn label(&self, step: usize, max: usize) -> String {
        let (Some(happened), Some(node)) = (self.step(step), self.acting(step)) else {
            return if self.history().is_empty() { "start" } else { "earlier" }.to_owned();
        };
        let time = self.time(step).filter(|time| self.time(step - 1).as_ref() != Some(time));
        let time = time.map(|time| format!("{time}: ")).unwrap_or_default();
        let room = max.saturating_sub(time.len());

        let of_server = self.told_of_server(step, &|address| self.short_name(address));
        let subject = if of_server.is_some() {
            format!("{} ", self.short_name(self.address(node)))
        } else {
            String::new()
        };
        let Told { input, needs_input, changes } = of_server
            .unwrap_or_else(|| Told { changes: self.changed_columns(node, step), ..Told::default() });
        let told =
            if changes.is_empty() { String::new() } else { format!("{subject}{}", changes.join(", ")) };

        // The changes say more than the fields of the message.
        let kind = self.kind_of(&happened.event).chars().count();
        let for_fields = match told.chars().count() {
            0 => room,
            _ if self.is_of_consensus() => kind,
            length => room.saturating_sub(length + 2).max(kind),
        };
        let input = input.or_else(|| self.client_label(&happened.event));
        let input = input.unwrap_or_else(|| self.told_apart(&happened.event, for_fields));

        let label = match format!("{input}; {told}") {
            _ if told.is_empty() => input,
            whole if whole.chars().count() <= room => whole,
            _ if needs_input => {
                let short = |text: &str| text.split(':').next().unwrap_or_default().to_owned();
                let changes = Vec::from_iter(changes.iter().map(|change| short(change)));
                format!("{}; {subject}{}", short(&input), changes.join(", "))
            }
            _ => told,
        };
        Line::plain(time + &label).fit(max, "…").text()
    }

    fn kind_of<'a>(&'a self, event: &'a Happening) -> &'a str {
        match event {
            Happening::Deliver { message } => &self.message(*message).kind,
            Happening::Timer { timer, .. } => &timer.kind,
            Happening::Crash { .. } => "crash",
            Happening::Restart { .. } => "restart",
        }
    }

    /// The new values in the supplied row of the node that acts.
    fn changed_columns(&self, node: usize, step: usize) -> Vec<String> {
        let rows = self.supplied_row(node, step - 1).zip(self.supplied_row(node, step));
        let Some((before, after)) = rows.filter(|_| !self.is_of_consensus()) else { return Vec::new() };
        before.iter().zip(after.iter()).filter_map(|(old, new)| change(old, new)).collect()
    }

    /// The kind of a message between a client and a server with a log, and the name of its command or result.
    fn client_label(&self, event: &Happening) -> Option<String> {
        let id = event.message().filter(|_| self.is_of_consensus())?;
        let (from, to) = self.ends(id);
        let has_client = from.into_iter().chain(to).any(|node| self.is_client(node));
        Some(format!("{} {}", self.message(id).kind, self.innermost(id).filter(|_| has_client)?))
    }

    /// The name of the innermost record along the last fields of a message that are records.
    fn innermost(&self, id: MessageId) -> Option<&str> {
        let last_record = |fields: Vec<&(String, ValueId)>| {
            fields.into_iter().rev().find_map(|(_, value)| match self.pool().entry(*value)? {
                Entry::Record(name, fields) => Some((name, fields)),
                _ => None,
            })
        };
        let first = last_record(self.fields_of_message(id));
        let records = std::iter::successors(first, |(_, fields)| last_record(fields.iter().collect()));
        records.take(DEPTH_MAX).last().map(|(name, _)| name.as_str())
    }

    /// A message with the fields in which those of its kind differ, or any other event in a few words.
    fn told_apart(&self, event: &Happening, max: usize) -> String {
        match event {
            Happening::Deliver { message } => label::distinctive(self, *message, max),
            Happening::Crash { during: Some(_), .. } => self.brief_event(event, max.max(24)),
            _ => self.brief_event(event, max),
        }
    }
}

/// `promised: 2`, or for cells `slots 3: c1.2 ✓`.
fn change(old: &Column, new: &Column) -> Option<String> {
    if old.text != new.text && new.text.chars().count() > VALUE_MAX {
        return Some(format!("changes {}", new.name));
    }
    if old.text != new.text {
        return Some(format!("{}: {}", new.name, if new.text.is_empty() { "none" } else { &new.text }));
    }

    let changed = Vec::from_iter(new.cells.iter().filter(|cell| !old.cells.contains(cell)));
    match changed[..] {
        [] => None,
        [cell] => {
            let text = if cell.text.trim().is_empty() { "none" } else { &cell.text };
            Some(format!("{} {}: {text}{}", new.name, cell.number, if cell.ticked { " ✓" } else { "" }))
        }
        [first, .., last] if last.number.abs_diff(first.number) == changed.len() as u64 - 1 => {
            Some(format!("changes {} {}–{}", new.name, first.number, last.number))
        }
        [first, last] => Some(format!("changes {} {}, {}", new.name, first.number, last.number)),
        _ => Some(format!("changes {} of the {}", changed.len(), new.name)),
    }
}
