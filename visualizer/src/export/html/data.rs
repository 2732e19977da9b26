//! The data for the script of the page. Its size is linear in that of the trace.

use std::collections::BTreeMap;

use serde::Serialize;
use trace::model::Model;
use trace::model::cause::Via;
use trace::model::expression::Expression;
use trace::model::field::{TIMERS, shown};
use trace::model::line::{Role, harmless};
use trace::model::spacetime::{LEGEND, abbreviations};

use super::super::{ExportError, SIZE_MAX};
use super::answer::{self, Pictures};
use super::lecture::{self, Lecture};
use super::source::{self, Code, Files};
use super::system::{self, System};
use super::watched;
use crate::find::Facts;
use crate::panels::{self, Row, RowStyle, Target};
use crate::session::Session;
use crate::session::action::{Action, EDIT, Panel, TABLE};

/// Everything that the script gets.
#[derive(Serialize)]
pub(super) struct Data<'a> {
    /// The number by which people call step 0.
    first: usize,
    violation: usize,
    /// The step at which the page opens.
    opening: usize,
    /// The steps of an embedded protocol.
    folded: &'a [usize],
    /// The step from which links were off.
    stage: usize,
    /// Whether it is one, rather than a goal.
    bad: bool,
    nodes: Vec<Node>,
    steps: Vec<Step>,
    #[serde(flatten)]
    system: System<'a>,
    code: Code<'a>,
    pictures: Pictures,
    lecture: Lecture,
    /// The signs of the diagram, with their meanings.
    legend: Vec<(char, &'static str)>,
    predicates: Vec<Predicate>,
    notes: Vec<PanelRow>,
    /// The watched expressions, each with its values.
    watches: Vec<(String, Vec<(usize, String)>)>,
    /// The actions of the page: the command, its keys, and a description.
    actions: Vec<(&'static str, &'static [&'static str], &'static str)>,
}

#[derive(Debug, Serialize)]
struct Node {
    name: String,
    #[serde(rename = "type")]
    type_name: String,
    short: String,
}

#[derive(Debug, Serialize)]
struct Step {
    facts: SearchedFacts,
    /// The lane of the node that acts.
    node: Option<usize>,
    causes: Vec<usize>,
    /// The step that sent the message which arrives.
    sent: Option<usize>,
    /// The step in which the first of the sent messages arrives.
    arrives: Option<usize>,
    walk: Option<usize>,
    /// The kind of edge to `walk`.
    via: &'static str,
    /// The origin and the effects.
    step: Vec<PanelRow>,
}

/// The texts in which steps are searched: the sentence, the fault, the kind, the names of node, sender and receiver,
/// the changed fields, and the outer name.
#[derive(Debug, Serialize)]
struct SearchedFacts(
    String,
    Option<String>,
    Option<String>,
    Option<String>,
    Option<String>,
    Option<String>,
    Vec<String>,
    Option<String>,
);

#[derive(Debug, Serialize)]
struct Predicate {
    name: String,
    /// A letter for each step: `t`, `f`, `?` if it failed, or a space if it was not evaluated.
    truth: String,
    flips: Vec<usize>,
}

/// A row of a panel: the indentation, pieces of text with their roles, and the step that it leads to.
#[derive(Debug, Serialize)]
struct PanelRow(usize, Vec<(&'static str, String)>, Option<usize>);

/// The actions of the viewer that the page has, too.
const ACTIONS: &[Action] = &[
    Action::Next,
    Action::Previous,
    Action::Go,
    Action::Last,
    Action::First,
    Action::Violation,
    Action::Walk,
    Action::Chain,
    Action::Past,
    Action::Future,
    Action::OtherEnd,
    Action::NextOfNode,
    Action::PreviousOfNode,
    Action::NextFlip,
    Action::PreviousFlip,
    Action::NextPredicate,
    Action::NextChange,
    Action::PreviousChange,
    Action::NextNode,
    Action::PreviousNode,
    Action::HideUnchanged,
    Action::Search,
    Action::SearchNext,
    Action::SearchPrevious,
    Action::Filter,
    Action::Unfilter,
    Action::Compare,
    Action::Watch,
    Action::Unwatch,
    Action::Show(Panel::State),
    Action::Show(Panel::Pending),
    Action::Show(Panel::Why),
    Action::Show(Panel::Step),
    Action::Show(Panel::Notes),
    Action::Help,
    Action::Back,
];

pub(super) fn of<'a>(
    model: &'a Model,
    session: &mut Session,
    effects: &[Vec<Row>],
    watches: &[Expression],
    files: &'a Files,
) -> Data<'a> {
    let notes = PanelRow::all(&panels::rows(session, Panel::Notes, RowStyle::PAGE));
    let mut predicates = Vec::new();
    for row in model.predicates() {
        let truth: String = row
            .truth
            .iter()
            .map(|truth| match truth.holds {
                Some(true) => 't',
                Some(false) => 'f',
                None if truth.reason.is_empty() => ' ',
                None => '?',
            })
            .collect();
        predicates.push(Predicate { name: harmless(&model.title(row)), truth, flips: row.flips() });
    }
    let short = abbreviations(model);
    let node = |node: &usize| Node {
        name: harmless(model.address(*node)),
        type_name: harmless(model.type_name(*node)),
        short: short[*node].clone(),
    };
    Data {
        first: model.number(0),
        violation: model.first_violation(),
        opening: session.step(),
        folded: model.folded_steps(),
        stage: model.stage_start(),
        bad: model.is_failure(),
        nodes: model.lanes().iter().map(node).collect(),
        steps: steps(model, effects),
        system: system::of(model),
        code: source::of(model, files),
        pictures: answer::pictures(model, session.step()),
        lecture: lecture::of(model),
        // A page draws leases as bars, and has no marks for the chain of causes and for bookmarks.
        legend: LEGEND
            .iter()
            .filter(|(sign, ..)| !"█░║*◆".contains(*sign))
            .map(|(sign, _, text)| (*sign, *text))
            .collect(),
        predicates,
        notes,
        watches: watched::of(model, watches),
        actions: actions(),
    }
}

/// The origin and the effects of every step, for the script and for the table.
pub(super) fn effects(model: &Model) -> Result<Vec<Vec<Row>>, ExportError> {
    let mut left = SIZE_MAX;
    let of = |step| {
        let mut rows = panels::origin(model, step, RowStyle::PAGE);
        rows.extend(panels::effects(model, step, false, RowStyle::PAGE));
        let size = rows.iter().flat_map(|row| row.line.spans()).map(|span| span.text.len()).sum();
        left = left.checked_sub(size).ok_or(ExportError::TooLarge)?;
        Ok(rows)
    };
    (0..=model.len()).map(of).collect()
}

fn steps(model: &Model, effects: &[Vec<Row>]) -> Vec<Step> {
    let lane_of: BTreeMap<usize, usize> =
        model.lanes().iter().enumerate().map(|(lane, node)| (*node, lane)).collect();
    let of = |(step, rows): (usize, &Vec<Row>)| {
        let link = model.walk_back(step);
        Step {
            facts: SearchedFacts::of(model, step, rows),
            node: model.acting(step).and_then(|node| lane_of.get(&node).copied()),
            causes: [model.sending_step(step), model.previous_of_node(step)].into_iter().flatten().collect(),
            sent: model.sending_step(step),
            arrives: model
                .copies_sent(step)
                .iter()
                .filter_map(|flight| flight.arrives)
                .filter(|at| *at > step)
                .min(),
            walk: link.map(|link| link.step),
            via: match link.and_then(|link| link.via) {
                Some(Via::Message) => "sent",
                Some(Via::Timer) => "timer set",
                _ => "before",
            },
            step: PanelRow::all(rows),
        }
    };
    effects.iter().enumerate().map(of).collect()
}

impl SearchedFacts {
    fn of(model: &Model, step: usize, effects: &[Row]) -> Self {
        let Facts { sentence, fault, kind, node, from, to, outer_name, .. } = Facts::of_event(model, step);
        let changed = effects.iter().filter_map(|row| match &row.target {
            Some(Target::Field(field)) if field.path != TIMERS => Some(harmless(shown(&field.path))),
            _ => None,
        });
        let [fault, kind, node, from, to, outer_name] =
            [fault, kind, node, from, to, outer_name].map(|text| text.map(|text| harmless(&text)));
        Self(harmless(&sentence), fault, kind, node, from, to, changed.collect(), outer_name)
    }
}

impl PanelRow {
    fn all(rows: &[Row]) -> Vec<Self> {
        rows.iter().map(Self::of).collect()
    }

    fn of(row: &Row) -> Self {
        let mut spans: Vec<(&str, String)> = Vec::new();
        let mut indent = 0;
        for span in row.line.spans() {
            let mut text = span.text.as_str();
            if spans.is_empty() {
                let rest = text.trim_start_matches(' ');
                indent += text.len() - rest.len();
                text = rest;
            }
            if !text.is_empty() {
                spans.push((role(span.role), text.to_owned()));
            }
        }
        let target = match &row.target {
            Some(Target::Step(step) | Target::Written(_, step)) => Some(*step),
            // A page has one line of steps, and runs nothing.
            Some(Target::Field(_) | Target::Choice(_) | Target::Branch(_)) | None => None,
        };
        Self(indent, spans, target)
    }
}

pub(super) fn role(role: Role) -> &'static str {
    match role {
        Role::Plain => "",
        Role::Dim => "dim",
        Role::Strong => "strong",
        Role::Node => "node",
        Role::Label => "label",
        Role::Added => "added",
        Role::Removed => "removed",
        Role::Changed => "changed",
        Role::Bad => "bad",
        Role::Good => "good",
        Role::Key => "key",
        Role::Cause => "cause",
        Role::Found => "found",
    }
}

/// The entries of those actions, with the keys that they have everywhere.
fn actions() -> Vec<(&'static str, &'static [&'static str], &'static str)> {
    let rows = TABLE.iter().filter(|entry| ACTIONS.contains(&entry.action) && entry.name != EDIT);
    let lecture = ("lecture", &["L"][..], "the lecture view, or not; PageDown and PageUp step, too");
    rows.map(|entry| (entry.name, entry.keys, entry.title)).chain([lecture]).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_action_of_the_page_is_one_of_the_viewer() {
        // `source` shares its action with `step`, and only a page has `lecture`.
        assert_eq!(actions().len(), ACTIONS.len() + 2);
        // The script has a function for each.
        for (name, ..) in actions() {
            assert!(super::super::SCRIPT.contains(&format!("'{name}': ")), "`{name}` is not in the script");
        }
    }
}
