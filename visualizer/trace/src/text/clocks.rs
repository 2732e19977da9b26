//! The lines of a trace's text about its leases and waits.

use super::{Layout, folded, one_line};
use crate::file::{PredicateKind, Span};
use crate::model::Model;

/// The largest number of pending leases and of waits that fired that are listed, and that of pending waits.
const SPANS_MAX: usize = 6;
const WAITS_MAX: usize = 4;

/// The drift that the events need, the leases and waits that are pending at the end, and the latest waits that fired.
pub(super) fn lines(model: &Model, layout: &Layout) -> Vec<String> {
    let Some((clocks, needed)) = model.clocks().zip(model.drift_needed()) else { return Vec::new() };
    let (file, last) = (model.file(), model.len());
    let has_lasted = |span: &Span, ended: usize| clocks.times_ns[ended] > clocks.times_ns[span.set];
    let has_fired = |span: &Span, ended: usize| {
        let event = model.step(model.step_called(ended)).map(|step| &step.event);
        ended > model.number(0) && event.and_then(|it| it.timer()).is_some_and(|it| it.kind == span.kind)
    };
    let matters =
        |span: &&Span| span.ended.map_or(span.is_lease, |it| has_lasted(span, it) && has_fired(span, it));
    let spans: Vec<&Span> = clocks.spans.iter().filter(matters).collect();
    let waits = clocks.spans.iter().filter(|span| span.ended.is_none() && !span.is_lease);
    let mut shown: Vec<&Span> =
        waits.rev().take(WAITS_MAX).chain(spans.iter().rev().take(SPANS_MAX).copied()).collect();
    shown.reverse();
    shown.sort_by_key(|span| span.set);
    let mut lines = Vec::from_iter(shown.iter().map(|span| model.span_text(span, last)));

    let is_about = |span: &&Span| {
        let blame = &file.verdict.blame;
        blame.is_empty() || blame.iter().any(|field| field.node == model.address(span.node))
    };
    let is_of_states = file.search.invariants.contains(&file.verdict.name)
        && file
            .predicates
            .iter()
            .any(|it| it.name == file.verdict.name && it.kind == PredicateKind::Invariant);
    let paused =
        spans.iter().copied().filter(|span| span.ended.is_none() && span.overdue.is_some()).find(is_about);
    lines.extend(paused.filter(|_| is_of_states).map(|span| {
        let node = model.address(span.node);
        format!("{node} is paused, and cannot act on its fields; an invariant of what it believes needs `while_leases_hold()`")
    }));
    let lines = lines.into_iter().map(|line| format!("  {}", one_line(&line)));
    [format!("Clocks: {needed}")]
        .into_iter()
        .chain(lines)
        .flat_map(|line| folded(&line, layout.width))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn says_how_much_drift_is_needed_and_who_is_paused() {
        assert_eq!(
            lines(&Model::new(sample::timed()), &Layout { width: 200, ..Layout::default() }),
            [
                "Clocks: these events need a clock drift of 0.5%; the system allows 1%",
                "  server1's lease Expire (900ms), set in init, is overdue after 1s",
                "  server1 is paused, and cannot act on its fields; an invariant of what it believes needs `while_leases_hold()`",
            ]
        );
    }

    #[test]
    fn a_wait_that_has_not_ended_is_listed() {
        let mut file = sample::timed();
        let mut clocks = file.clocks().unwrap();
        clocks.spans[1].ended = None;
        file.set_clocks(Some(&clocks));
        let lines = lines(&Model::new(file), &Layout { width: 200, ..Layout::default() });
        assert!(lines[2].ends_with("set by event 1, still runs after 1s"), "{lines:?}");
    }
}
