//! Choosing what is shown: panels, nodes, predicates, open fields, and the way the trace is drawn.

use std::collections::BTreeSet;

use trace::model::field::{Field, Found};
use trace::model::tree::{self, Fold, Folds, TreeRow};

use super::action::Panel;
use super::{Done, Session, number};

/// A way to draw the trace.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Drawing {
    /// Every arrow in the row in which it arrives.
    #[default]
    Rows,
    /// The arrows of the causal past go all the way.
    Lanes,
    /// The whole trace at once, without labels.
    Overview,
}

/// The steps that are lit up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Highlight {
    /// The causes of a step.
    Past(usize),
    /// The effects of a step.
    Future(usize),
}

/// The choice of what is shown.
#[derive(Debug, Default)]
pub struct Display {
    /// The step to compare with; `None` for the one before.
    pub base: Option<usize>,
    /// The fields that are open.
    pub folds: Folds,
    /// The nodes that stay in sight.
    pub pinned: BTreeSet<usize>,
    /// The nodes without lanes.
    pub hidden: BTreeSet<usize>,
    /// The way the trace is drawn.
    pub drawing: Drawing,
    /// The steps that are lit up.
    pub highlight: Option<Highlight>,
    /// Whether messages that have arrived are shown among the pending ones.
    pub delivered: bool,
    /// The steps that the causes led through.
    pub walked: BTreeSet<usize>,
}

impl Session {
    /// Looks at a panel, and at a node if one is named.
    pub(super) fn show(&mut self, panel: Panel, node: &str) -> Result<Done, String> {
        self.cursor.panel = panel;
        self.source.shown &= panel != Panel::Step;
        self.look_at(self.node_named(node)?);
        Ok(Done::default())
    }

    /// Looks at the state of another node.
    pub(crate) fn look_at(&mut self, node: usize) {
        if node < self.model.nodes() && node != self.node() {
            self.cursor.node = node;
            self.cursor.field = None;
        }
    }

    pub(super) fn next_node(&mut self, forward: bool) -> Result<Done, String> {
        let lanes = self.model.lanes();
        if let Some(place) = lanes.iter().position(|node| *node == self.node()) {
            let next = if forward { place + 1 } else { place + lanes.len() - 1 };
            self.look_at(lanes[next % lanes.len()]);
        }
        Ok(Done::default())
    }

    pub(super) fn next_predicate(&mut self, argument: &str) -> Result<Done, String> {
        let rows = self.model.predicates();
        let next = if argument.is_empty() {
            (self.cursor.predicate + 1) % rows.len()
        } else {
            let wanted = argument.to_lowercase();
            let fits = |text: &str| text.to_lowercase().contains(&wanted);
            let by_name = rows.iter().position(|row| fits(&row.name));
            by_name.or_else(|| rows.iter().position(|row| fits(&self.model.title(row)))).ok_or_else(|| {
                let names: Vec<String> =
                    rows.iter().map(|row| format!("`{}`", self.model.title(row))).collect();
                format!("unknown predicate `{argument}`; the predicates are {}", names.join(", "))
            })?
        };
        let truth = rows[next].holds(self.step()).map_or("not known".to_owned(), |holds| holds.to_string());
        let message = format!("`{}` is {truth} here", self.model.title(&rows[next]));
        self.cursor.predicate = next;
        Ok(Done::message(message))
    }

    /// Compares with a step; without a number again with the one before.
    pub(super) fn compare(&mut self, argument: &str) -> Result<Done, String> {
        if argument.is_empty() {
            self.display.base = None;
            return Ok(Done::message("every step is compared with the one before"));
        }
        let base = self.model.step_called(number(argument, 0)?);
        self.display.base = Some(base);
        Ok(Done::message(format!("every step is compared with step {}", self.model.number(base))))
    }

    /// Lights steps up, or no longer.
    pub(super) fn light(&mut self, highlight: Highlight) -> Result<Done, String> {
        if self.display.highlight == Some(highlight) {
            self.display.highlight = None;
            return Ok(Done::message("no steps are lit up"));
        }
        self.display.highlight = Some(highlight);
        let (steps, what) = match highlight {
            Highlight::Past(step) => (self.model.past(&[step]), "this one depends on"),
            Highlight::Future(step) => (self.model.future(step), "depend on this one"),
        };
        let count = steps.iter().skip(1).filter(|on| **on).count().saturating_sub(1);
        let others = self.model.len().saturating_sub(1);
        Ok(Done::message(format!("{count} of {others} other steps {what}")))
    }

    /// Keeps a node in sight, or no longer.
    pub(super) fn pin(&mut self, argument: &str) -> Result<Done, String> {
        let node = self.node_named(argument)?;
        let pinned = &mut self.display.pinned;
        let what =
            if pinned.insert(node) || !pinned.remove(&node) { "is pinned" } else { "is no longer pinned" };
        Ok(Done::message(format!("{} {what}", self.model.address(node))))
    }

    /// Takes a node's lane away, or gives it back; without a name all are given back.
    pub(super) fn hide(&mut self, argument: &str) -> Result<Done, String> {
        let node = self.node_named(argument)?;
        let hidden = &mut self.display.hidden;
        if argument.is_empty() && !hidden.is_empty() {
            hidden.clear();
            return Ok(Done::message("all nodes have their lanes"));
        }
        if hidden.len() + 2 > self.model.nodes() && !hidden.contains(&node) {
            return Err("at least one node must keep its lane".to_owned());
        }
        let what = if hidden.insert(node) || !hidden.remove(&node) {
            "has no lane now; `X` again shows all"
        } else {
            "has its lane again"
        };
        Ok(Done::message(format!("{} {what}", self.model.address(node))))
    }

    pub(super) fn hide_unchanged(&mut self) -> Result<Done, String> {
        let hidden = &mut self.display.folds.hide_unchanged;
        *hidden = !*hidden;
        Ok(Done::message(if *hidden { "only changed fields are shown" } else { "all fields are shown" }))
    }

    pub(super) fn show_delivered(&mut self) -> Result<Done, String> {
        let delivered = &mut self.display.delivered;
        *delivered = !*delivered;
        Ok(Done::message(if *delivered {
            "all messages are shown"
        } else {
            "messages that have not arrived are shown"
        }))
    }

    /// Draws the trace in the next way.
    pub(super) fn next_drawing(&mut self) -> Result<Done, String> {
        let (next, what) = match self.display.drawing {
            Drawing::Rows => (Drawing::Lanes, "lanes: the arrows that this step depends on go all the way"),
            Drawing::Lanes => (Drawing::Overview, "overview: the whole trace, time goes down"),
            Drawing::Overview => (Drawing::Rows, "rows: every arrow in the row in which it arrives"),
        };
        self.display.drawing = next;
        Ok(Done::message(what))
    }

    /// The rows of a node's tree.
    fn tree(&self, node: usize) -> Vec<TreeRow> {
        tree::rows(&self.model, node, self.base_step(), self.step(), &self.display.folds)
    }

    /// The selected field, the rows of its node, and its place among them.
    fn selected(&self) -> Option<(Field, Vec<TreeRow>, usize)> {
        let field = self.cursor.field.clone()?;
        let rows = self.tree(field.node);
        let place = rows.iter().position(|row| row.field == field)?;
        Some((field, rows, place))
    }

    /// Opens or closes the selected field.
    pub(super) fn toggle(&mut self) -> Result<Done, String> {
        if let Some((field, rows, place)) = self.selected()
            && rows[place].fold != Fold::Leaf
        {
            self.display.folds.set(&field, rows[place].fold == Fold::Closed);
        }
        Ok(Done::default())
    }

    /// Opens the selected field; selects its first part if it is open.
    pub(super) fn open(&mut self) -> Result<Done, String> {
        if let Some((field, rows, place)) = self.selected() {
            match rows[place].fold {
                Fold::Closed => self.display.folds.set(&field, true),
                Fold::Open => self.cursor.field = rows.get(place + 1).map(|row| row.field.clone()),
                Fold::Leaf => {}
            }
        }
        Ok(Done::default())
    }

    /// Closes the selected field; selects the one around it if it is not open.
    pub(super) fn close(&mut self) -> Result<Done, String> {
        if let Some((field, rows, place)) = self.selected() {
            // The nearest row above that is less deep is the one around it.
            let outer = rows[..place].iter().rev().find(|row| row.depth < rows[place].depth);
            if rows[place].fold == Fold::Open {
                self.display.folds.set(&field, false);
            } else if let Some(outer) = outer {
                self.cursor.field = Some(outer.field.clone());
            }
        }
        Ok(Done::default())
    }

    /// Opens the selected field and everything below it, level by level.
    pub(super) fn open_all(&mut self) -> Result<Done, String> {
        const LEVELS_MAX: usize = 20;
        for _ in 0..=LEVELS_MAX {
            let Some((_, rows, place)) = self.selected() else { break };
            let depth = rows[place].depth;
            let below = rows[place + 1..].iter().take_while(|row| row.depth > depth);
            let closed = rows[place..=place].iter().chain(below).filter(|row| row.fold == Fold::Closed);
            let closed: Vec<&Field> = closed.map(|row| &row.field).collect();
            if closed.is_empty() {
                break;
            }
            closed.into_iter().for_each(|field| self.display.folds.set(field, true));
        }
        Ok(Done::default())
    }

    /// Closes everything of the node that was opened.
    pub(super) fn close_all(&mut self) -> Result<Done, String> {
        self.display.folds.forget_below(&Field { node: self.node(), path: String::new() });
        Ok(Done::default())
    }

    /// Selects the same field of the next node that has it.
    pub(super) fn same_field(&mut self) -> Result<Done, String> {
        let field = self.cursor.field.clone().ok_or("no field is selected")?;
        let lanes = self.model.lanes();
        let place = lanes.iter().position(|node| *node == field.node).unwrap_or_default();
        let others = (1..lanes.len()).map(|i| lanes[(place + i) % lanes.len()]);
        let other = others
            .map(|node| Field { node, path: field.path.clone() })
            .find(|other| self.model.found(other, self.step()) != Found::Absent);
        let other = other.ok_or_else(|| format!("no other node has a field `{}`", field.path))?;
        let message = self.model.field_name(&other);
        self.cursor.node = other.node;
        self.cursor.field = Some(other);
        Ok(Done::message(message))
    }
}
