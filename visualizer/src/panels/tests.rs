//! The panels of the sample traces.

use trace::TraceFile;
use trace::file::{PredicateKind, VerdictKind};
use trace::model::Model;
use trace::sample;

use super::*;
use crate::session::action::Action;
use crate::session::action::entry_of;

fn text(session: &mut Session, panel: Panel, width: usize) -> String {
    let style = RowStyle::new(width);
    let rows = rows(session, panel, style);
    for row in &rows {
        assert!(row.line.width() <= width, "{}", row.line.text());
    }
    rows.into_iter().map(|row| format!("{}\n", row.line.text().trim_end())).collect()
}

fn session(file: TraceFile) -> Session {
    Session::new(Model::new(file), Some("demo.json".into()))
}

fn act(session: &mut Session, action: Action, argument: &str) {
    session.act(entry_of(action), argument).unwrap();
}

#[test]
fn pending_lists_possible_events() {
    let mut session = session(sample::demo());
    act(&mut session, Action::Go, "8");
    insta::assert_snapshot!(text(&mut session, Panel::Pending, 60));
}

#[test]
fn a_step_in_full() {
    let mut session = session(sample::demo());
    act(&mut session, Action::Go, "9");
    insta::assert_snapshot!(text(&mut session, Panel::Step, 60));
}

#[test]
fn the_states_of_the_selected_and_a_pinned_node() {
    let mut session = session(sample::demo());
    act(&mut session, Action::Pin, "acceptor3");
    act(&mut session, Action::Go, "9");
    insta::assert_snapshot!(text(&mut session, Panel::State, 70));
}

#[test]
fn watches_and_notes() {
    let mut session = session(sample::demo());
    act(&mut session, Action::Watch, "max(acceptor*.prepared)");
    act(&mut session, Action::Go, "9");
    act(&mut session, Action::Note, "it promised 2 one step ago");
    act(&mut session, Action::Bookmark, "");
    insta::assert_snapshot!(text(&mut session, Panel::Notes, 60));
}

#[test]
fn the_lines_on_top() {
    let mut session = session(sample::demo());
    let style = RowStyle::new(78);
    let mut lines = vec![title(&session, style)];
    act(&mut session, Action::Go, "9");
    lines.push(title(&session, style));
    let lines: Vec<String> = lines.iter().map(|line| line.text().trim_end().to_owned()).collect();
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn the_title_says_which_steps_repeat() {
    let mut file = sample::staged();
    (file.verdict.kind, file.verdict.round) = (VerdictKind::Livelock, 2);
    file.predicates.clear();
    let title = title(&session(file), RowStyle::new(100)).text();
    assert!(title.contains("steps 4 to 5 repeat forever"), "{title}");
}

#[test]
fn the_title_calls_a_deadlock_by_that_name() {
    let mut file = sample::staged();
    file.verdict.kind = VerdictKind::Stuck;
    file.predicates.clear();

    let title = title(&session(file), RowStyle::new(100)).text();
    assert!(title.contains("✗ deadlock"), "{title}");
}

/// The other lines show no broken invariant then.
#[test]
fn the_title_says_that_a_goal_was_not_found() {
    let mut file = sample::demo();
    let goal = file.predicates.iter().find(|predicate| predicate.kind == PredicateKind::Goal).unwrap();
    (file.verdict.kind, file.verdict.name) = (VerdictKind::GoalNotFound, goal.name.clone());
    file.steps.truncate(10);
    let title = title(&session(file), RowStyle::new(100)).text();
    assert!(title.contains("✗ goal not found"), "{title}");
}

#[test]
fn every_sample_fits_every_width() {
    for file in [sample::demo(), sample::violated(), sample::staged(), sample::panicked(), sample::crashed()]
    {
        let mut session = session(file);
        for step in 0..=session.model().len() {
            session.move_to(step);
            for panel in Panel::ALL {
                for width in [0, 1, 7, 20, 45, 80, 200] {
                    let _asserts = text(&mut session, panel, width);
                }
            }
        }
    }
}
