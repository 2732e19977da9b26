//! Which copy a delivery belongs to.

use crate::file::{Happening, Step};
use crate::model::expression::{Datum, Expression};
use crate::model::pending;
use crate::{Model, TraceFile, sample};

/// A trace of one message. In each step it is sent (`s`), sent and lost (`l`), delivered (`a`) or dropped (`x`).
fn trace(steps: &str) -> TraceFile {
    let mut file = sample::unevaluated();
    let timer = file.steps[0].clone();
    let id = timer.sent[0];
    let delivery = Step::of(Happening::Deliver { message: id });
    let step = |kind: char| Step {
        sent: if "sl".contains(kind) { vec![id] } else { vec![] },
        lost: if "lx".contains(kind) { vec![id] } else { vec![] },
        ..if kind == 'a' { delivery.clone() } else { timer.clone() }
    };
    file.steps = steps.chars().map(step).collect();
    file.start.network.clear();
    file
}

/// For each delivery the step of its send, with `d` if it is a duplicate; then the sends that are lost.
fn matched(file: TraceFile) -> String {
    let model = Model::new(file);
    let again = |step| if model.repeated_arrival(step).is_some() { "d" } else { "" };
    let sends =
        (1..=model.len()).filter_map(|step| Some(format!("{}{}", model.sending_step(step)?, again(step))));
    let lost = model.copies().iter().filter(|copy| copy.is_lost()).map(|copy| format!("x{}", copy.sent));
    sends.chain(lost).collect::<Vec<_>>().join(" ")
}

#[test]
fn a_delivery_belongs_to_its_own_send() {
    for (steps, expected) in
        [("sasa", "1 3"), ("ssaa", "1 2"), ("ssa", "2"), ("saa", "1 1d"), ("sasaa", "1 3 3d")]
    {
        assert_eq!(matched(trace(steps)), expected, "{steps}");
    }
}

#[test]
fn only_a_copy_that_never_arrives_is_lost() {
    for (steps, expected) in
        [("sax", "1"), ("sasx", "1 x3"), ("sxsa", "3 x1"), ("sxa", "1"), ("slx", "x1 x2")]
    {
        assert_eq!(matched(trace(steps)), expected, "{steps}");
    }
}

#[test]
fn a_run_loses_one_copy_and_may_duplicate_another() {
    for (steps, expected) in [("sla", "1 x2"), ("sala", "1 1d x3")] {
        let mut file = trace(steps);
        file.search.strategy = "run".to_owned();
        assert_eq!(matched(file), expected, "{steps}");
    }
}

#[test]
fn a_message_is_listed_as_lost_if_a_drop_takes_an_older_copy() {
    assert_eq!(
        ["ssax", "sax"].map(|steps| pending::lost(&Model::new(trace(steps)), steps.len()).len()),
        [1, 0]
    );
}

#[test]
fn an_expression_counts_no_lost_message_and_in_a_run_none_that_has_arrived() {
    let pending = |steps: &str, strategy: &str| {
        let mut file = trace(steps);
        strategy.clone_into(&mut file.search.strategy);
        let model = Model::new(file);
        let expression = Expression::parse(&format!("pending({})", model.message(model.copies()[0].id).kind));
        expression.unwrap().at(&model, steps.len())
    };
    let counts =
        [("sa", "bfs"), ("sax", "bfs"), ("ssl", "run"), ("sal", "run")].map(|(steps, it)| pending(steps, it));
    assert_eq!(counts, [1, 0, 2, 0].map(Datum::Int));
}

#[test]
fn a_message_is_pending_again_when_it_is_sent_again() {
    let model = Model::new(trace("sasx"));
    let receiver = model.ends(model.copies()[0].id).1.unwrap();
    let listed = |step| {
        Vec::from_iter(pending::messages(&model, receiver, step).into_iter().map(|it| (it.sent, it.arrived)))
    };
    assert_eq!([1, 2, 3, 4].map(listed), [vec![(1, vec![])], vec![(1, vec![2])], vec![(3, vec![])], vec![]]);
    assert_eq!([3, 4].map(|step| pending::lost(&model, step).len()), [0, 1]);
}
