//! Keeps the records of components wide enough for the messages and the timers that a search has met.

use super::components::{FaultyEvents, Source};
use super::{EventId, Layout, Space};

/// Returns the words of a set with this many members: a power of two, so that records are not moved for every 64 messages.
fn words(count: usize) -> usize {
    if count == 0 { 0 } else { count.div_ceil(64).next_power_of_two() }
}

impl Space {
    /// Makes room in the records for the current messages and timers. It touches only the nodes that lack some, and their receivers.
    pub(super) fn widen(&mut self) {
        let lacks_events = |node: &usize| {
            let layout = &self.layouts[*node];
            layout.groups() != self.groups() * self.layers
                || layout.timers().len() != words(self.nodes[*node].own_events.len())
        };
        let mut narrow = Vec::from_iter((0..self.len()).filter(lacks_events));
        for (from, to) in std::mem::take(&mut self.messages.grown) {
            narrow.push(from);
            narrow.extend((to < self.len()).then_some(to));
        }
        narrow.sort_unstable();
        narrow.dedup();

        // The sources of a node also have places in the records of its senders.
        let mut moved = Vec::new();
        for node in narrow {
            let layout = self.make_layout(node);
            if layout != self.layouts[node] {
                self.relayout(node, layout);
                moved.extend((0..self.len()).filter(|to| *to == node || self.messages.count(node, *to) > 0));
            }
        }
        moved.sort_unstable();
        moved.dedup();

        for node in moved {
            self.sources[node] = self.make_sources(node);
        }
    }

    fn relayout(&mut self, node: usize, new: Layout) {
        let (tables, old) = (&mut self.nodes[node], &self.layouts[node]);
        tables.components.relayout(old, &new);

        let mut no_ops = vec![0; tables.locals.len() * new.masks()];
        if old.masks() > 0 {
            let masks = tables.no_ops.chunks_exact(old.masks());
            for (from, to) in masks.zip(no_ops.chunks_exact_mut(new.masks())) {
                new.widen_masks(old, from, to);
            }
        }
        tables.no_ops = no_ops;
        self.layouts[node] = new;
    }

    pub(super) fn make_layout(&self, node: usize) -> Layout {
        let out = (0..=self.len()).map(|to| words(self.messages.count(node, to))).collect();
        let mut incoming = Vec::from_iter((0..self.len()).map(|from| words(self.messages.count(from, node))));
        incoming.push(words(self.nodes[node].own_events.len()));
        Layout::new(out, incoming.repeat(self.layers), self.own_group())
    }

    pub(super) fn make_sources(&self, node: usize) -> Vec<Source> {
        let own = &self.layouts[node];
        let mut sources = Vec::new();
        for group in (0..self.groups() * self.layers).filter(|group| own.words(*group) > 0) {
            let (layer, base) = (group / self.groups(), group % self.groups());
            let is_own = base == self.own_group();
            if !(is_own || self.is_connected(base, node)) || (layer > 0 && !self.may_crash(node)) {
                continue;
            }

            let (sender, set) =
                if is_own { (node, own.timers()) } else { (base, self.layouts[base].out(node)) };
            sources.extend((0..own.words(group)).map(|word| Source {
                sender,
                first: EventId::new(group, word * 64),
                set: set.start + word,
                no_op: own.no_op(group) + word,
                known: own.known(group) + word,
                faults: match layer {
                    0 if is_own && word == 0 && self.faults.is_some() => FaultyEvents::CrashAndRestart,
                    0 => FaultyEvents::None,
                    _ if is_own && word == 0 => FaultyEvents::AllAndRestart,
                    _ => FaultyEvents::All,
                },
            }));
        }
        sources
    }
}
