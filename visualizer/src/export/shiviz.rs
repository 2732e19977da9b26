//! ShiViz: a log with vector clocks. Its first two lines are for ShiViz: the expression that parses the rest
//! and the one that separates executions (none). Then each event has two lines: the sentence; the node and the clock.
//!
//! A step is one event: messages leave with the clock of the step that sends them.

use std::collections::BTreeMap;
use std::fmt::Write;

use trace::model::Model;
use trace::model::line::harmless;

use super::{ExportError, Object, Output, words};

/// The expression that parses the log.
pub(super) const PARSER: &str = r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})";
/// The longest sentence of an event, in characters.
const LABEL_MAX: usize = 200;
/// The most entries of all clocks together.
const ENTRIES_MAX: usize = 20_000_000;

/// The clock of each step, from 1: the number of events of each node that it knows of, with itself.
fn clocks(model: &Model) -> Result<Vec<BTreeMap<usize, usize>>, ExportError> {
    let mut clocks: Vec<BTreeMap<usize, usize>> = vec![BTreeMap::new()];
    let mut entries = 0;
    for step in 1..=model.len() {
        let node = model.acting(step).unwrap_or_default();
        let mut clock = BTreeMap::new();
        for cause in [model.previous_of_node(step), model.sending_step(step)].into_iter().flatten() {
            for (node, time) in &clocks[cause] {
                let known: &mut usize = clock.entry(*node).or_default();
                *known = (*known).max(*time);
            }
        }
        *clock.entry(node).or_default() += 1;
        entries += clock.len();
        if entries > ENTRIES_MAX {
            return Err(ExportError::TooLarge);
        }
        clocks.push(clock);
    }
    Ok(clocks)
}

pub(super) fn write(model: &Model, out: &mut Output) -> Result<(), ExportError> {
    let names = words(model, &[]);
    let clocks = clocks(model)?;
    writeln!(out, "{PARSER}\n")?;
    for (step, clock) in clocks.iter().enumerate().skip(1) {
        let node = model.acting(step).unwrap_or_default();
        let sentence = harmless(&model.headline(step, LABEL_MAX));
        let broken =
            if model.fails_at(step) { format!(" ({})", super::svg::verdict(model)) } else { String::new() };
        // Without the word in front, a sentence that begins with a brace would be parsed as a clock.
        let stage = model.title_after(step - 1).map(|name| format!(" (stage: {name})")).unwrap_or_default();
        writeln!(out, "step {}: {sentence}{}", model.number(step), harmless(&(stage + &broken)))?;
        write!(out, "{} ", names[node])?;
        out.json(&Object(clock.iter().map(|(node, time)| (&names[*node], time)).collect()))?;
    }
    Ok(())
}
