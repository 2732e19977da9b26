//! A trace as plain text: the events, one by one in short lines, and the reason for the failure.

mod blame;
mod clocks;
mod effects;
mod events;
mod explanation;
mod headline;
mod remarks;
mod standstill;
mod wrap;

use std::path::Path;

use framework::testing::predicate::Unmet;

use crate::file::{TraceFile, VerdictKind};
use crate::model::Model;
use crate::model::line::Line;
use blame::why;
use events::{EventText, arrange, event_texts};
use headline::headline;
use wrap::COLUMNS;

pub(crate) use effects::ranges;
pub use explanation::{Explanation, Place};
pub use headline::event;
pub use host::formulas::in_words;
pub use tracefile::{fit, one_line};
pub use wrap::{columns, folded, wrapped};

/// The longest text of a message or a timer, and of a changed value, where lines are not cut.
const HEADLINE_MAX: usize = 400;
/// The width of a value in a changed field; doubled if it is blamed or the only one.
const VALUE_WIDTH: usize = 32;
/// The least number of lines for the events of earlier stages.
const PAST_MIN: usize = 6;
/// The width at which no line is cut.
pub const UNCUT: usize = usize::MAX;
/// The available room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Layout {
    /// The number of columns. Values are shortened until a line fits, but not the names of nodes. See [`columns`].
    pub width: usize,
    /// The intended number of lines. The first events of a long trace are left out. Prints and the explanation never displace
    /// an event, so they may exceed it.
    pub max_lines: usize,
    /// The commands listed at the end.
    pub next: Vec<String>,
}

impl Default for Layout {
    fn default() -> Self {
        Self { width: COLUMNS, max_lines: 40, next: Vec::new() }
    }
}

impl Layout {
    /// The width of the value of a changed field, which stands out if it is blamed or the only one.
    fn value_width(&self, stands_out: bool) -> usize {
        match (self.width, stands_out) {
            (UNCUT, _) => HEADLINE_MAX,
            (_, true) => 2 * VALUE_WIDTH,
            (_, false) => VALUE_WIDTH,
        }
    }
}

/// The whole trace: the verdict, then the `body`.
pub fn lines(trace: &TraceFile, layout: &Layout) -> Vec<String> {
    let mut lines = vec![fit(&verdict(trace), layout.width)];
    let rest = Layout { max_lines: layout.max_lines.saturating_sub(1), ..layout.clone() };
    lines.extend(body(trace, &rest));
    lines
}

/// The finding in one line: `violated invariant; expected: agreement; but: server1 decided a, and server2 b`.
pub fn verdict(trace: &TraceFile) -> String {
    let finding = &trace.verdict;
    // Such a reason is a whole sentence with the name in it.
    if finding.is_absence() && !finding.reason.is_empty() {
        return one_line(&in_words(&finding.reason));
    }

    let kind = finding.kind.in_words();
    let (name, reason) = (finding.subject(), finding.reason.as_str());
    let line = match finding.kind {
        VerdictKind::Violated => Unmet::violated(name, reason).to_string(),
        VerdictKind::Livelock => Unmet { verdict: &kind, expected: name, but: reason }.to_string(),
        _ if reason.is_empty() => format!("{kind}: {name}"),
        VerdictKind::GoalLost => format!("{kind}: {reason}"),
        _ => format!("{kind}: {name}: {reason}"),
    };
    one_line(&in_words(&line))
}

/// The [`account`] of a trace, then its [`conclusion`].
pub(crate) fn body(trace: &TraceFile, layout: &Layout) -> Vec<String> {
    body_with_source(trace, layout, None)
}

/// Like `body`; the explanation quotes its source lines from the workspace `root`.
pub fn body_with_source(trace: &TraceFile, layout: &Layout, root: Option<&Path>) -> Vec<String> {
    [account(trace, &Layout { next: Vec::new(), ..layout.clone() }), conclusion(trace, layout, root)].concat()
}

/// The events with their changes and messages, the blamed fields, and the next commands.
pub fn account(trace: &TraceFile, layout: &Layout) -> Vec<String> {
    let model = Model::new(trace.clone());
    let why = why(&model, layout);
    let heading = (!why.is_empty()).then(|| "Why:".to_owned());
    let tail = heading.into_iter().chain(why.into_iter().map(|line| format!("  {line}")));
    let tail: Vec<String> = tail.chain(next(layout)).collect();
    [story(trace, layout, Some(summary(&model)), tail.len()), tail].concat()
}

/// Only the events, those of earlier stages first: the way to a state that is not a finding.
pub fn way(trace: &TraceFile, layout: &Layout) -> Vec<String> {
    let has_stages = !trace.history.is_empty() && !trace.steps.is_empty();
    story(trace, layout, has_stages.then(|| "In this stage:".to_owned()), 0)
}

/// The end of a report: the [`Explanation`] of a failure, with source lines from the workspace `root`, and the next commands.
pub(crate) fn conclusion(trace: &TraceFile, layout: &Layout, root: Option<&Path>) -> Vec<String> {
    let model = Model::whole(trace.clone());
    let explanation = Explanation::of(&model).map(|own| root.into_iter().fold(own, Explanation::with_source));
    conclusion_of(&model, explanation.as_ref(), layout)
}

/// The `conclusion` with an explanation that is at hand.
pub fn conclusion_of(model: &Model, explanation: Option<&Explanation>, layout: &Layout) -> Vec<String> {
    let lines = match explanation.map(|explanation| explanation.lines(Some(model), layout.width)) {
        Some(lines) => [String::new()].into_iter().chain(lines.iter().map(Line::text)).collect(),
        None => clocks::lines(model, layout),
    };
    [lines, next(layout)].concat()
}

fn next(layout: &Layout) -> Vec<String> {
    let heading = (!layout.next.is_empty()).then(|| "Next:".to_owned());
    heading.into_iter().chain(layout.next.iter().map(|command| format!("  {command}"))).collect()
}

/// The events of earlier stages, a line between, and the events of the trace, in the lines that are left. Those of the trace have
/// the room that they need before the others.
fn story(trace: &TraceFile, layout: &Layout, between: Option<String>, taken: usize) -> Vec<String> {
    let room = layout.max_lines.saturating_sub(taken + usize::from(between.is_some()));
    let model = Model::whole(trace.clone());
    let events = event_texts(&model, layout);
    let wanted: usize = events.iter().map(EventText::lines).sum();
    let prints = events.iter().map(|event| event.prints.len()).sum::<usize>();
    let past = past(&model, layout, room.saturating_sub(wanted + prints).max(PAST_MIN));
    let earlier = if trace.is_of_run() { trace.history.len() } else { 0 };
    let room = room.saturating_sub(past.len());
    let room = room.saturating_sub(prints).max(events.len()).min(room);
    let events = arrange(events, earlier, room, layout.width);
    let folded = "  (Steps of the embedded protocol are left out. In the viewer, `F` shows them.)";
    let folded = (!model.staged().folded_steps().is_empty()).then(|| folded.to_owned());
    let lines = past.into_iter().chain(between).chain(events).chain(folded);
    lines.map(|line| fit(&line, layout.width)).collect()
}

/// The events of earlier stages in at most `room` lines: the wrong step and the last ones, if there are too many.
fn past(model: &Model, layout: &Layout, room: usize) -> Vec<String> {
    let trace = model.staged().file();
    let (count, wrong) = (trace.history.len(), trace.wrong_step().map(|wrong| wrong.event));
    let first = if trace.is_of_run() { count } else { (count + 1).saturating_sub(room).min(count) };
    let wrong = wrong.filter(|wrong| *wrong <= first);
    let shown = wrong.into_iter().chain(first + 1..=count);
    let shown = shown.map(|number| headline(model, number, &trace.history[number - 1]).within(layout.width));
    let which = match (first, wrong) {
        (0, _) => String::new(),
        (_, None) => format!(" (here are the last {})", count - first),
        (_, Some(_)) => format!(" (here are the wrong step and the last {})", count - first),
    };
    let head = if trace.is_of_run() {
        wrong.and(trace.wrong_step()).map(|wrong| format!("The {}:", wrong.title()))
    } else {
        (count > 0).then(|| format!("The test's earlier stages took {}{which}:", event_count(count)))
    };
    head.into_iter().chain(shown).collect()
}

fn summary(model: &Model) -> String {
    let trace = model.file();
    let (found, all) = (trace.search.found_len, trace.event_count());
    let shortened = if found > all { format!(" (minimized from {found})") } else { String::new() };
    if trace.verdict.kind == VerdictKind::Explored {
        return format!("{}:", event_count(trace.steps.len()));
    }
    if model.is_cut() {
        return format!("The first {} of a longer run:", event_count(all));
    }
    match trace.verdict.round {
        0 => {}
        round => {
            let first = (trace.history.len() + trace.steps.len() + 1).saturating_sub(round);
            return format!(
                "{}{shortened}, which repeat forever from event {first} on:",
                event_count(trace.steps.len())
            );
        }
    }
    // In a test, "there" would seem to mean the title of the stage.
    let end = if trace.test().is_some() && model.is_failure() { "to the failure" } else { "there" };
    match all {
        0 if !trace.history.is_empty() && trace.verdict.is_absence() => {
            "The search adds no event to these.".to_owned()
        }
        0 if trace.verdict.is_absence() => "No event comes before that.".to_owned(),
        0 => "This is already the case at the start, before any event.".to_owned(),
        1 => format!("1 event leads {end}{shortened}:"),
        count => format!("{} lead {end}{shortened}:", event_count(count)),
    }
}

fn event_count(count: usize) -> String {
    if count == 1 { "1 event".to_owned() } else { format!("{count} events") }
}

/// The indentation of details on their own line.
const INDENT: &str = "      ";

#[cfg(test)]
mod tests {
    use framework::testing::Value;

    use super::effects::{change_text, changed, first_of, kind_of};
    use super::*;
    use crate::file::{Message, NodeState};
    use crate::model::diff::Part;
    use crate::model::label;
    use crate::sample;
    use crate::values::Values;

    #[test]
    fn a_change_of_a_long_text_shows_where_it_differs() {
        let mut pool = Values::default();
        let [before, after] = ["ab", "abab"].map(|end| Some(pool.add(&Value::Text("é".repeat(30) + end))));
        let change = Part { label: String::new(), key: String::new(), before, after };
        assert_eq!(change_text(&pool, &change, 12), r#""…ééab" → "…ééabab""#);
    }

    #[test]
    fn two_blamed_values_that_differ_do_not_look_the_same() {
        let record = |name: &str, fields: Vec<(&str, Value)>| Value::Record {
            name: name.to_owned(),
            fields: Vec::from_iter(fields.into_iter().map(|(name, value)| (name.to_owned(), value))),
        };
        let mut trace = sample::violated();
        trace.steps.clear();
        trace.verdict.reason = "the logs differ at index 1".to_owned();
        trace.verdict.blame.clear();
        for (node, client) in [(0, "the first client"), (1, "the second client")] {
            let fields =
                vec![("key", Value::Text("k".repeat(60))), ("client", Value::Text(client.to_owned()))];
            let entry =
                record("Entry", vec![("term", Value::Int(1)), ("command", record("Command", fields))]);
            trace.start.nodes[node].fields =
                trace.pool.add(&record("Server", vec![("log", Value::List(vec![entry]))]));
            let blamed =
                crate::file::BlamedField { node: trace.nodes[node].address.clone(), field: "log".to_owned() };
            trace.verdict.blame.push(blamed);
        }

        let words = why(&Model::new(trace), &Layout::default()).concat().replace(' ', "");
        assert!(words.contains("thefirstclient") && words.contains("thesecondclient"), "{words}");
    }

    fn shown(trace: &TraceFile, layout: &Layout) -> String {
        let lines = lines(trace, layout);
        for line in &lines {
            assert!(line.chars().count() <= layout.width, "{line}");
        }
        lines.join("\n")
    }

    fn go_on() -> Layout {
        let next = vec!["cargo lab show target/traces/register-violated.json".to_owned()];
        Layout { next, ..Layout::default() }
    }

    #[test]
    fn lines_fit_and_have_no_control_characters() {
        assert_eq!(fit("abcdef", 4), "abc…");
        assert_eq!(fit("abcd", 4), "abcd");
        assert_eq!(fit("a\x1b[2Jb", 10), "a\u{fffd}[2Jb");
    }

    #[test]
    fn long_texts_are_broken_at_spaces() {
        assert_eq!(wrapped("one two three", 8), ["one two", "three"]);
        assert_eq!(wrapped("unbreakable", 5), ["unbr…"]);
        assert_eq!(wrapped("a\nb", 5), ["a", "b"]);
        assert_eq!(wrapped("e\u{301} e\u{301} end", 3), ["e\u{301} e\u{301}", "end"]);
    }

    #[test]
    fn a_long_run_of_one_timer_is_folded() {
        let mut trace = sample::invented(1, 40);
        let tick = trace.steps.iter().find(|step| step.event.timer().is_some()).unwrap().clone();
        trace.steps = vec![tick; 20];
        let text = way(&trace, &Layout::default()).join("\n");
        assert_eq!(text.matches("'s timer").count(), 2, "{text}");
        assert!(
            text.contains(" 2. … and so on\n      the same timer fires in all events up to 19\n20. "),
            "{text}"
        );
    }

    #[test]
    fn the_printed_events_include_the_wrong_step() {
        let whole = sample::invented(1, 60);
        for (earlier, strategy) in [(0, "bfs"), (30, "bfs"), (30, "run")] {
            for wrong in 1..=60 {
                let mut trace = whole.clone();
                trace.history = trace.steps.drain(..earlier).map(|step| step.event).collect();
                (trace.search.strategy, trace.verdict.kind) = (strategy.to_owned(), VerdictKind::Violated);
                trace.set_wrong_step(Some(&crate::file::WrongStep::new(wrong, "rule", "reason")));
                let lines = way(&trace, &Layout { max_lines: 16, ..Layout::default() });
                let count = lines.iter().filter(|line| line.starts_with(&format!("{wrong:>2}. "))).count();
                assert_eq!(count, 1, "event {wrong} in {lines:#?}");
            }
        }
    }

    #[test]
    fn a_step_that_may_only_show_the_harm_is_not_called_the_first_wrong_one() {
        let mut trace = sample::invented(1, 60);
        trace.history = trace.steps.drain(..30).map(|step| step.event).collect();
        (trace.search.strategy, trace.verdict.kind) = ("run".to_owned(), VerdictKind::Violated);

        for (is_harm, sender, is_first) in [(false, None, true), (true, None, false), (false, Some(2), false)]
        {
            let mut wrong = crate::file::WrongStep::new(5, "rule", "reason");
            (wrong.is_harm, wrong.sender) = (is_harm, sender);
            trace.set_wrong_step(Some(&wrong));
            let text = lines(&trace, &Layout::default()).join(" ");
            assert_eq!(text.contains("first wrong step"), is_first, "{text}");
            assert_eq!(text.contains("its cause may be earlier"), is_harm, "{text}");
        }
    }

    #[test]
    fn a_variant_without_fields_names_its_message_if_others_are_wrapped_too() {
        use framework::testing::Value;

        let mut trace = sample::violated();
        let mut add = |outer: &str, inner: &str, kind: &str| {
            let body = Value::Record { name: inner.to_owned(), fields: Vec::new() };
            let value = Value::Record { name: outer.to_owned(), fields: vec![("body".to_owned(), body)] };
            let message =
                Message { value: trace.pool.add(&value), kind: kind.to_owned(), ..trace.messages[0].clone() };
            trace.messages.push(message.clone());
            message
        };
        let [ack, vote, _] =
            [add("Peer", "Ack", "Peer"), add("Vote", "Yes", "Vote"), add("Peer", "Poll", "Poll")];
        assert_eq!([kind_of(&trace, &ack), kind_of(&trace, &vote)], ["Ack", "Vote"]);
    }

    #[test]
    fn only_a_delivery_without_a_copy_of_its_own_is_called_a_second_one() {
        let mut trace = sample::violated();
        let first = trace.steps.iter().position(|step| step.event.message().is_some()).unwrap();
        let delivery = trace.steps[first].clone();
        trace.steps = vec![delivery.clone(); 4];
        trace.start.network = Vec::from_iter(delivery.event.message());
        trace.steps[1].sent.extend(delivery.event.message());
        let model = Model::new(trace.clone());
        assert_eq!([1, 2, 3, 4].map(|step| model.repeated_arrival(step)), [None, Some(1), None, Some(3)]);
        assert_eq!(way(&trace, &Layout::default()).concat().matches(" again (first at event 1)").count(), 1);
        assert!(model.headline(4, 99).ends_with(" again (as at event 3)"));
    }

    #[test]
    fn a_violation() {
        insta::assert_snapshot!(shown(&sample::violated(), &go_on()));
    }

    #[test]
    fn events_that_repeat_are_said() {
        let mut trace = sample::violated();
        trace.verdict.round = 2;
        let story = shown(&trace, &go_on());
        assert!(
            story.contains("5 events (minimized from 7), which repeat forever from event 4 on:"),
            "{story}"
        );
    }

    #[test]
    fn a_violation_with_less_room() {
        insta::assert_snapshot!(shown(&sample::violated(), &Layout { max_lines: 18, ..go_on() }));
    }

    #[test]
    fn a_violation_with_hardly_any_room() {
        let layout = Layout { max_lines: 12, width: 60, ..go_on() };
        insta::assert_snapshot!(shown(&sample::violated(), &layout));
    }

    #[test]
    fn a_second_stage_shows_the_first() {
        insta::assert_snapshot!(shown(&sample::staged(), &go_on()));
    }

    #[test]
    fn fields_that_are_not_there() {
        insta::assert_snapshot!(shown(&sample::double_vote(), &go_on()));
    }

    #[test]
    fn receivers_with_numbers_in_a_row_are_a_range() {
        assert_eq!(ranges(&["s1", "s2", "s3", "s5", "t6", "t7"]), ["s1–3", "s5", "t6", "t7"]);
        assert_eq!(ranges(&["server", "a4294967295", "a0", "a1"]), ["server", "a4294967295", "a0", "a1"]);
    }

    #[test]
    fn whole_texts_are_left_out_before_one_is_cut() {
        let texts = ["term: 1 → 2", "vote: None"].map(str::to_owned);
        let within = |width| first_of(&texts, width);
        assert_eq!(
            [23, 22, 14, 10].map(within),
            ["term: 1 → 2, vote: None", "term: 1 → 2, …", "term: 1 → 2, …", "term: 1 →…"]
        );
    }

    #[test]
    fn only_the_field_that_was_saved_is_called_durable() {
        let mut trace = TraceFile::default();
        let record = |fields: Vec<(&str, Value)>| Value::Record {
            name: "R".to_owned(),
            fields: fields.into_iter().map(|(name, value)| (name.to_owned(), value)).collect(),
        };
        let mut state = |term: i128, has_own: bool| {
            let with_term = || record(vec![("term", Value::Int(term))]);
            let mut fields = vec![("log", Value::List(vec![with_term()])), ("leader", with_term())];
            fields.extend(has_own.then_some(("term", Value::Int(term))));
            fields.truncate(if has_own { 3 } else { 1 });
            let (fields, durable) = (trace.pool.add(&record(fields)), Some(trace.pool.add(&with_term())));
            NodeState { fields, durable, timers: Vec::new(), up: true }
        };
        let states = [true, false].map(|has_own| [state(1, has_own), state(2, has_own)]);
        let saved = states.map(|[before, after]| changed(&trace, "a", &before, &after).1);
        assert_eq!(saved, [vec!["term"], vec![]]);
    }

    #[test]
    fn the_durable_fields_include_one_that_changed_only_on_disk() {
        let mut trace = TraceFile::default();
        let mut record = |term: i128, snapshot: i128| {
            let fields =
                [("term", term), ("snapshot", snapshot)].map(|(name, it)| (name.to_owned(), Value::Int(it)));
            trace.pool.add(&Value::Record { name: "R".to_owned(), fields: fields.into() })
        };
        let state =
            |fields, durable| NodeState { fields, durable: Some(durable), timers: Vec::new(), up: true };
        let (before, after) = (state(record(1, 7), record(1, 7)), state(record(2, 7), record(2, 0)));
        assert_eq!(changed(&trace, "a", &before, &after).1, ["term", "snapshot"]);
    }

    #[test]
    fn a_panic() {
        insta::assert_snapshot!(shown(&sample::panicked(), &go_on()));
    }

    #[test]
    fn fifteen_events_fit_into_forty_lines() {
        let mut trace = sample::violated();
        while trace.steps.len() < 15 {
            trace.steps.push(trace.steps[2].clone());
        }
        let lines = account(&trace, &go_on());
        assert!(lines.len() <= 40, "{} lines:\n{}", lines.len(), lines.join("\n"));
    }

    #[test]
    fn long_texts_are_cut_and_control_characters_removed() {
        assert_eq!(fit("abcdef", 6), "abcdef");
        assert_eq!(fit("abcdefg", 6), "abcde…");
        assert_eq!(fit("a\u{1b}[2Jb\u{202e}", 20), "a\u{fffd}[2Jb\u{fffd}");
        let mut pool = Values::default();
        let list = pool.add(&Value::List((0..1000).map(Value::Int).collect()));
        assert_eq!(label::abridged(&pool, list, 12), "[0, 1, 2, 3…");
    }
}
