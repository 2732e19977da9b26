//! The words for a step of such a server: what its message carries, and what it changes.

use super::Server;
use crate::file::{Cell, MessageId};
use crate::model::Model;
use crate::values::Entry;

/// The words for a step.
#[derive(Default)]
pub(in crate::model) struct Told {
    /// The meaning of its message, if the table shows that.
    pub(in crate::model) input: Option<String>,
    /// Whether the input says something that the changes do not repeat: a reply, or the entries that were stored.
    pub(in crate::model) needs_input: bool,
    /// The changes of its node's row.
    pub(in crate::model) changes: Vec<String>,
}

impl Model {
    /// Returns `None` unless a server handles the step. `name` names a node.
    pub(in crate::model) fn told_of_server(
        &self,
        step: usize,
        name: &dyn Fn(&str) -> String,
    ) -> Option<Told> {
        let node = self.acting(step)?;
        let (before, after) = (self.server(node, step - 1)?, self.server(node, step)?);
        // The table has only the last entries, so an earlier one may be out of sight, before the step or after it.
        let known = before.log.first().map_or(before.snapshot + 1, |cell| cell.number);
        let stored =
            Vec::from_iter(after.log.iter().filter(|cell| cell.number >= known && !before.has(cell)));
        let first = after.log.first().map_or(after.snapshot + 1, |cell| cell.number);
        let stored_range = match stored.last() {
            Some(last) if first > before.last_index().max(after.snapshot) + 1 => {
                Some(format!("up to {}", last.number))
            }
            _ => range(&stored),
        };
        let mut entries = stored_range.map(|range| range + &configuration(&stored, &before, &after));

        let mut input = self.reply(step).map(|reply| reply.text(Some(before)));
        if let Some(id) = self.step(step)?.event.message().filter(|_| input.is_none()) {
            let kind = &self.message(id).kind;
            input = match self.entries_in(step, id) {
                Some(0) => Some(format!("{kind}, empty")),
                Some(carried) if carried == stored.len() => entries.take().map(|it| format!("{kind} {it}")),
                Some(1) => Some(format!("{kind}, 1 entry")),
                Some(carried) => Some(format!("{kind}, {carried} entries")),
                None => None,
            };
        }

        let needs_input = self.reply(step).is_some() || entries.is_none() && !stored.is_empty();

        let mut changes = Vec::from_iter(election(&before, &after, name));
        let dropped =
            Vec::from_iter(before.log.iter().filter(|cell| cell.number >= first && !after.has(cell)));
        let verb = if before.last_index() <= after.last_index() { "replaces" } else { "drops" };
        changes.extend(range(&dropped).map(|range| format!("{verb} {range}")));

        let verb = if after.leads() { "appends" } else { "stores" };
        let entries = entries.map(|entries| format!("{verb} {entries}"));
        let commit = (after.commit > before.commit).then(|| format!("commits {}", after.commit));
        let commits_first = after.leads() && after.commit <= before.last_index();
        changes
            .extend(if commits_first { [commit, entries] } else { [entries, commit] }.into_iter().flatten());
        changes
            .extend((after.snapshot > before.snapshot).then(|| format!("has snapshot {}", after.snapshot)));
        Some(Told { input, needs_input, changes })
    }

    /// The number of entries in a message of a leader: the length of the list with that name.
    fn entries_in(&self, step: usize, id: MessageId) -> Option<usize> {
        self.server(self.ends(id).0?, self.sending_step(step)?).filter(Server::leads)?;

        let fields = self.fields_of_message(id);
        let mut lists = fields.iter().filter_map(|(name, value)| match self.pool().entry(*value)? {
            Entry::List(items) => Some((name, items.len())),
            _ => None,
        });
        lists.find(|(name, _)| name.contains("entries") || name == &"log").map(|(_, length)| length)
    }
}

/// A change of role, term or vote.
fn election(before: &Server<'_>, after: &Server<'_>, name: &dyn Fn(&str) -> String) -> Option<String> {
    let term = after.term;
    let is_new_term = term != before.term;
    let has_voted = !after.vote.is_empty() && (is_new_term || after.vote != before.vote);

    Some(match after.role {
        "leader" if !before.leads() || is_new_term => format!("leads term {term}"),
        "candidate" if !before.is_candidate() || is_new_term => format!("stands in term {term}"),
        "pre-candidate" if before.role != after.role => "asks for pre-votes".to_owned(),
        _ if has_voted => format!("votes for {} in term {term}", name(after.vote)),
        _ if before.leads() && !after.leads() => format!("steps down in term {term}"),
        _ if is_new_term => format!("enters term {term}"),
        "follower" if before.role != after.role => "follows".to_owned(),
        _ => return None,
    })
}

/// `4` or `1–3`.
fn range(cells: &[&Cell]) -> Option<String> {
    let (first, last) = (cells.first()?.number, cells.last()?.number);
    Some(if first == last { first.to_string() } else { format!("{first}–{last}") })
}

/// The configuration that new entries bring, after a colon; empty if they bring none.
fn configuration(stored: &[&Cell], before: &Server<'_>, after: &Server<'_>) -> String {
    let newest = stored.iter().rfind(|cell| cell.text.ends_with(['L', 'J', 'C']));
    let Some(newest) = newest else { return String::new() };

    // The columns have the configuration that the server is in, which in a flawed one is not that of its newest entry.
    let is_adopted = (before.voters, before.learners) != (after.voters, after.learners)
        && newest.text.ends_with('J') == after.voters.contains('→');
    match newest.text.ends_with('L') {
        _ if !is_adopted => String::new(),
        false => format!(": {}", after.voters),
        true if after.learners.is_empty() => ": no learners".to_owned(),
        true => format!(": learners {}", after.learners),
    }
}
