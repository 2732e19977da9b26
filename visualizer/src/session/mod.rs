//! A session: a trace, what a person looks at in it, and what their actions do. It knows of no screen; the terminal viewer
//! and plain mode share it.
//!
//! It never changes a saved trace; notes and bookmarks are kept beside it until they are saved. Where the lab's code is at
//! hand a session can continue the trace: every event makes or extends a branch, and nothing that has happened is lost.
//!
//! | File | Responsibility |
//! |---|---|
//! | `action.rs` | the table of all actions |
//! | `moves.rs`, `find.rs`, `display.rs`, `notebook.rs` | moving, searching, choosing what is shown, writing notes |
//! | `open.rs`, `live.rs`, `answers.rs`, `branches.rs` | sessions that continue a trace |
//! | `stages.rs` | the stages and the partition of a test along a branch |
//! | `pending.rs` | the events that are possible at a step |
//! | `source.rs` | the source location that is looked at |

pub mod action;
mod answers;
mod branches;
mod display;
mod find;
mod live;
mod moves;
mod notebook;
mod open;
mod pending;
mod source;
mod stages;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::OnceLock;

use action::{Action, Entry, Panel};
use find::Search;
use live::Live;
use moves::Jumps;
use trace::model::Model;
use trace::model::field::Field;
use trace::model::spacetime::Marks;
use trace::model::why::Why;
use trace::text::Explanation;

pub use branches::BranchRow;
pub use display::{Display, Drawing, Highlight};
pub use live::Preview;
pub use notebook::Notebook;
pub(crate) use open::{Builder, Opened, explore, replay, replay_around};
pub use pending::Choice;
pub(crate) use source::Source;

/// A trace and how a person looks at it.
#[derive(Debug)]
pub struct Session {
    model: Model,
    /// The messages with which it began.
    pub opening: Vec<String>,
    /// The place that is looked at.
    pub cursor: Cursor,
    /// The choice of what is shown.
    pub display: Display,
    /// The notes of the person, and their file.
    pub notebook: Notebook,
    search: Search,
    jumps: Jumps,
    /// The explanations so far, by predicate and step.
    why: BTreeMap<(usize, usize), Why>,
    explanation: OnceLock<Option<Explanation>>,
    live: Option<Live>,
    /// For a saved trace, the way to make it live.
    pub(crate) builder: Option<Builder>,
    pub(crate) source: Source,
}

/// The place in a trace that a person looks at.
#[derive(Debug)]
pub struct Cursor {
    step: usize,
    node: usize,
    /// The selected field, if it is one of the node.
    pub field: Option<Field>,
    /// The panel that is looked at.
    pub panel: Panel,
    /// The predicate whose changes `{` and `}` visit.
    pub predicate: usize,
}

/// The result of an action.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Done {
    /// The message for the person.
    pub message: Option<String>,
    /// Whether to end.
    pub quit: bool,
}

impl Done {
    fn message(message: impl Into<String>) -> Self {
        Self { message: Some(message.into()), quit: false }
    }
}

impl Session {
    /// Begins at the event that the explanation names, or else at the violation.
    pub fn new(model: Model, path: Option<PathBuf>) -> Self {
        let named = Explanation::of(&model).and_then(|explanation| explanation.event);
        let step = named
            .map(|event| model.step_called(event))
            .filter(|step| *step > 0)
            .unwrap_or_else(|| model.opening_step());
        let node = model.acting(step).or_else(|| model.lanes().first().copied()).unwrap_or_default();
        Self {
            notebook: Notebook::new(&model, path),
            model,
            opening: Vec::new(),
            cursor: Cursor { step, node, field: None, panel: Panel::Trace, predicate: 0 },
            display: Display::default(),
            search: Search::default(),
            jumps: Jumps::default(),
            why: BTreeMap::new(),
            explanation: OnceLock::new(),
            live: None,
            builder: None,
            source: Source::default(),
        }
    }

    /// The trace.
    pub fn model(&self) -> &Model {
        &self.model
    }

    /// The step that is looked at.
    pub(crate) fn step(&self) -> usize {
        self.cursor.step
    }

    /// The node whose state is looked at.
    pub fn node(&self) -> usize {
        self.cursor.node
    }

    /// The step that states are compared with.
    pub(crate) fn base_step(&self) -> usize {
        self.display.base.unwrap_or_else(|| self.step().saturating_sub(1))
    }

    /// The explanation of the failure, if the trace shows one.
    pub(crate) fn explanation(&self) -> Option<&Explanation> {
        let explain = || {
            let own = Explanation::of(&self.model)?;
            Some(self.source.root.iter().fold(own, |all, root| all.with_source(root)))
        };
        self.explanation.get_or_init(explain).as_ref()
    }

    /// The first step that broke a rule, if the trace has its effects.
    pub(crate) fn wrong_step(&self) -> Option<usize> {
        let named = self.explanation().filter(|explanation| explanation.rule.is_some());
        Some(self.model.step_called(named?.event?)).filter(|step| *step > 0)
    }

    /// Explains the predicate at this step, or if it is broken later, there.
    pub(crate) fn why(&mut self) -> &Why {
        let (predicate, here) = (self.cursor.predicate, self.step());
        let row = &self.model.predicates()[predicate];
        let step = match row.holds(here) {
            Some(false) if row.is_broken(here) => here,
            Some(_) => row.first_finding().unwrap_or(here),
            None => row
                .first_finding()
                .or_else(|| (here..=self.model.len()).find(|at| row.holds(*at).is_some()))
                .unwrap_or(here),
        };
        let model = &self.model;
        self.why.entry((predicate, step)).or_insert_with(|| Why::new(model, predicate, step))
    }

    /// The steps that stand out in the drawing of the trace.
    pub(crate) fn marks(&mut self) -> Marks {
        let file = self.model.file();
        let named = self.explanation().and_then(|explanation| explanation.event);
        let breaches = file.other_breaches().into_iter().map(|breach| breach.event);
        let blamed = breaches
            .chain(named)
            .map(|event| self.model.step_called(event))
            .filter(|step| *step > 0)
            .collect();
        Marks {
            selected: self.step(),
            highlighted: self.display.highlight.map(|highlight| match highlight {
                Highlight::Past(step) => self.model.past(&[step]),
                Highlight::Future(step) => self.model.future(step),
            }),
            blamed,
            walked: self.display.walked.clone(),
            bookmarks: file.marks.iter().map(|mark| mark.step).collect(),
            notes: file.notes.iter().map(|note| note.step).collect(),
            found: self.query().map(|(_, steps)| steps.clone()).unwrap_or_default(),
        }
    }

    /// Checks whether something can be done now.
    ///
    /// # Errors
    ///
    /// Says why not.
    pub(crate) fn can(&self, entry: &Entry) -> Result<(), String> {
        if entry.live {
            return self.can_live(entry.action);
        }
        let (model, step) = (&self.model, self.step());
        let needs = |ok: bool, why: &str| if ok { Ok(()) } else { Err(why.to_owned()) };
        match entry.action {
            Action::Next => needs(step < model.len(), "this is the last step"),
            Action::Previous => needs(step > 0, "this is the start"),
            Action::NextFlip | Action::PreviousFlip => {
                let row = &model.predicates()[self.cursor.predicate];
                needs(!row.flips().is_empty(), "the predicate is the same at every step")
            }
            Action::NextOfNode | Action::PreviousOfNode => {
                needs(step > 0, "no node acts at the start; `j` and `k` move by rows")
            }
            Action::Walk => needs(model.walk_back(step).is_some(), "no earlier step of this trace caused it"),
            Action::OtherEnd => needs(step > 0, "nothing is sent or delivered at the start"),
            Action::SearchNext | Action::SearchPrevious => {
                needs(self.query().is_some(), "nothing was looked for; `/` looks for something")
            }
            Action::Unfilter => needs(
                self.filter().is_some() || !model.folded_steps().is_empty(),
                "all steps are shown already",
            ),
            Action::JumpBack => needs(self.jumps.can_go_back(), "this was the first jump"),
            Action::JumpForward => needs(self.jumps.can_go_forward(), "this was the last jump"),
            Action::Unwatch => {
                needs(!self.notebook.watches.is_empty(), "nothing is watched; `+` watches something")
            }
            Action::ToBookmark => needs(!model.file().marks.is_empty(), "no step is marked; `M` marks one"),
            Action::NextPredicate => needs(model.predicates().len() > 1, "there is only one predicate"),
            Action::Toggle | Action::Open | Action::Close | Action::OpenAll | Action::SameName => needs(
                self.cursor.field.is_some(),
                "no field is selected; `j` and `k` in the state panel select one",
            ),
            _ => Ok(()),
        }
    }

    /// Does something. Actions on the screen are left to it. Questions to the lab's code are only begun, see
    /// [`poll`](Self::poll).
    ///
    /// # Errors
    ///
    /// Says why it cannot be done.
    pub(crate) fn act(&mut self, entry: &Entry, argument: &str) -> Result<Done, String> {
        self.can(entry)?;
        if entry.live && self.can_go_live() {
            self.go_live()?;
            self.can(entry)?;
        }
        (entry.run)(self, argument.trim())
    }

    /// The node with a name; without a name the one that is looked at.
    fn node_named(&self, name: &str) -> Result<usize, String> {
        if name.is_empty() {
            return Ok(self.node());
        }
        self.model.node_called(name).ok_or_else(|| {
            let names: Vec<&str> = self.model.lanes().iter().map(|node| self.model.address(*node)).collect();
            format!("unknown node `{name}`; the nodes are {}", names.join(", "))
        })
    }
}

/// The number in an argument; `otherwise` if it is empty.
fn number(argument: &str, otherwise: usize) -> Result<usize, String> {
    match argument {
        "" => Ok(otherwise),
        text => text.parse().map_err(|_| format!("expected a number, not `{text}`")),
    }
}
