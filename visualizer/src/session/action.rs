//! The one table of everything a person can do: keys, help, the palette, hints, commands of plain mode and the
//! documentation are made from it, so they cannot disagree. Each entry has the function that does it.

use super::{Done, Highlight, Session};

/// A part of the screen, and of the output of plain mode.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Panel {
    /// The steps.
    Trace,
    /// The states of the nodes.
    State,
    /// The possible events.
    Pending,
    /// The explanation of the failure.
    Why,
    /// Everything about one step.
    Step,
    /// Watches, notes and bookmarks.
    Notes,
    /// The branches that were explored.
    Tree,
}

impl Panel {
    /// All, in the order of their numbers.
    pub(crate) const ALL: [Self; 7] =
        [Self::Trace, Self::State, Self::Pending, Self::Why, Self::Step, Self::Notes, Self::Tree];

    /// Its number, from 1.
    pub(crate) fn number(self) -> usize {
        Self::ALL.iter().position(|panel| *panel == self).map_or(1, |place| place + 1)
    }

    /// Its name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Trace => "Trace",
            Self::State => "State",
            Self::Pending => "Pending",
            Self::Why => "Explanation",
            Self::Step => "Step",
            Self::Notes => "Notes",
            Self::Tree => "Tree",
        }
    }
}

/// An action of a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Action {
    /// Moves to the next step.
    Next,
    /// Moves to the previous step.
    Previous,
    /// Moves to a step by its number.
    Go,
    /// Moves to the start.
    First,
    /// Moves to the end.
    Last,
    /// Moves to the first violation.
    Violation,
    /// Moves to the next step at which the predicate becomes true or false.
    NextFlip,
    /// Moves to the previous one.
    PreviousFlip,
    /// Moves to the next step of the same node.
    NextOfNode,
    /// Moves to the previous one.
    PreviousOfNode,
    /// Moves from a delivery to the sending, and back.
    OtherEnd,
    /// Moves back to the step before the last jump.
    JumpBack,
    /// Moves forward again.
    JumpForward,
    /// Moves to the cause of this step.
    Walk,
    /// Shows the whole chain of causes.
    Chain,
    /// Lights up the causes of this step.
    Past,
    /// Lights up the effects of this step.
    Future,
    /// Finds steps.
    Search,
    /// Moves to the next step that was found.
    SearchNext,
    /// Moves to the previous one.
    SearchPrevious,
    /// Shows only some steps.
    Filter,
    /// Shows all steps again.
    Unfilter,
    /// Moves to the next step that changes the field.
    NextChange,
    /// Moves to the previous one.
    PreviousChange,
    /// Selects the same field of the next node.
    SameName,
    /// Hides fields that did not change.
    HideUnchanged,
    /// Keeps a node in sight.
    Pin,
    /// Watches an expression.
    Watch,
    /// Stops watching.
    Unwatch,
    /// Shows the next node.
    NextNode,
    /// Shows the previous one.
    PreviousNode,
    /// Opens or closes a field.
    Toggle,
    /// Opens a field, or goes into it.
    Open,
    /// Closes a field, or goes out of it.
    Close,
    /// Opens everything below.
    OpenAll,
    /// Closes everything of the node.
    CloseAll,
    /// Compares with another step.
    Compare,
    /// Selects the next predicate.
    NextPredicate,
    /// Draws the trace in another way.
    View,
    /// Takes a node's lane away, or gives it back.
    HideNode,
    /// Writes a note.
    Note,
    /// Marks the step.
    Bookmark,
    /// Moves to the next bookmark.
    ToBookmark,
    /// Writes notes and bookmarks into the file.
    Save,
    /// Shows messages that have arrived too.
    ShowDelivered,
    /// Shows a panel.
    Show(Panel),
    /// Shows the next panel.
    NextPanel,
    /// Shows the previous one.
    PreviousPanel,
    /// Shows one panel on the whole screen.
    Zoom,
    /// Moves one row down.
    Down,
    /// Moves one row up.
    Up,
    /// Moves many rows down.
    PageDown,
    /// Moves many rows up.
    PageUp,
    /// Goes to the destination of the row.
    Enter,
    /// Copies the value.
    CopyValue,
    /// Copies the path.
    CopyPath,
    /// Copies the step as text.
    CopyStep,
    /// Copies the command that opens the trace here.
    CopyCommand,
    /// Prints the step when the program ends.
    Print,
    /// Delivers a message.
    Deliver,
    /// Fires a timer.
    Fire,
    /// Loses a message, or finds it again.
    Drop,
    /// Delivers a message again.
    Duplicate,
    /// Crashes a node.
    Crash,
    /// Restarts a node.
    Restart,
    /// Shows the effect that an event would have.
    Preview,
    /// Makes a branch that ends here.
    Branch,
    /// Gives the branch another name.
    Rename,
    /// Switches to another branch.
    Switch,
    /// Deletes a branch.
    Delete,
    /// Compares with another branch.
    Difference,
    /// Searches on from here.
    Resume,
    /// Tries the other order of racing messages.
    Orders,
    /// Leaves out steps that the finding does not need.
    Minimize,
    /// Stops the present work.
    Stop,
    /// Asks for a command.
    Command,
    /// Lists the actions.
    Help,
    /// Changes the colours.
    Theme,
    /// Takes or leaves the mouse.
    Mouse,
    /// Draws everything again.
    Redraw,
    /// Returns to the shell for a while.
    Suspend,
    /// Leaves a mode.
    Back,
    /// Ends the viewer.
    Quit,
}

/// The argument of an action.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Argument {
    /// No argument.
    None,
    /// A number.
    Number(&'static str),
    /// A text; asked for if it is not given.
    Text(&'static str),
    /// A text that may be left out.
    Optional(&'static str),
}

/// The place in which an action is possible.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    /// Everywhere.
    Anywhere,
    /// In one panel.
    In(Panel),
    /// Only on a screen, not in plain mode.
    Screen,
}

/// A row of the table.
#[derive(Clone, Copy, Debug)]
pub struct Entry {
    /// The action.
    pub action: Action,
    /// The command.
    pub name: &'static str,
    /// The keys.
    pub keys: &'static [&'static str],
    /// The description, in a few words.
    pub title: &'static str,
    /// The place in which it is possible.
    pub scope: Scope,
    /// The argument.
    pub argument: Argument,
    /// Whether the lab's code has to be at hand.
    pub live: bool,
    /// Performs the action with an argument. Actions on the screen do nothing here.
    pub(super) run: Run,
}

/// The function that performs an action.
type Run = fn(&mut Session, &str) -> Result<Done, String>;

const fn entry(
    action: Action,
    name: &'static str,
    keys: &'static [&'static str],
    title: &'static str,
    argument: Argument,
    run: Run,
) -> Entry {
    Entry { action, name, keys, title, scope: Anywhere, argument, live: false, run }
}

const fn live(
    action: Action,
    name: &'static str,
    keys: &'static [&'static str],
    title: &'static str,
    argument: Argument,
    run: Run,
) -> Entry {
    Entry { live: true, ..entry(action, name, keys, title, argument, run) }
}

const fn in_state(
    action: Action,
    name: &'static str,
    keys: &'static [&'static str],
    title: &'static str,
    run: Run,
) -> Entry {
    Entry { scope: In(Panel::State), ..entry(action, name, keys, title, None, run) }
}

const fn screen(
    action: Action,
    name: &'static str,
    keys: &'static [&'static str],
    title: &'static str,
    argument: Argument,
) -> Entry {
    Entry { scope: Screen, ..entry(action, name, keys, title, argument, nothing) }
}

fn nothing(_: &mut Session, _: &str) -> Result<Done, String> {
    Ok(Done::default())
}

use Action as A;
use Argument::{None, Number, Optional, Text};
use Scope::{Anywhere, In, Screen};
use Session as S;

/// The commands of the source pane. It is a mode of the step panel, so they share that action and differ by name.
pub(crate) const SOURCE: &str = "source";
pub(crate) const EDIT: &str = "edit";

/// The table. The keys of a panel come before those for everywhere.
pub(crate) const TABLE: &[Entry] = &[
    entry(A::Next, "next", &["Right", "Space", "."], "next step", Number("COUNT"), |s, n| s.step_by(true, n)),
    entry(A::Previous, "back", &["Left", ","], "previous step", Number("COUNT"), |s, n| s.step_by(false, n)),
    entry(A::Go, "go", &["g"], "go to a step by its number", Number("STEP"), S::go),
    entry(A::Last, "last", &["G", "End"], "last step", None, |s, _| s.visit(s.model.len())),
    entry(A::First, "first", &["Home"], "first step", None, |s, _| s.visit(0)),
    entry(A::Violation, "violation", &["v"], "first violation", None, |s, _| {
        s.visit(s.model.first_violation())
    }),
    entry(A::Walk, "walk", &["w"], "go to the cause of this step", None, |s, _| s.walk()),
    entry(A::Chain, "chain", &["W"], "the whole chain of causes", None, |s, _| s.chain()),
    entry(A::Show(Panel::Why), "why", &["4"], "the explanation of the failure", None, |s, _| {
        s.show(Panel::Why, "")
    }),
    entry(A::Show(Panel::State), "state", &["2"], "state of the nodes", Optional("NODE"), |s, node| {
        s.show(Panel::State, node)
    }),
    entry(A::Show(Panel::Trace), "trace", &["1"], "the steps", None, |s, _| s.show(Panel::Trace, "")),
    entry(A::Show(Panel::Pending), "pending", &["3"], "possible events", Optional("NODE"), |s, node| {
        s.show(Panel::Pending, node)
    }),
    entry(A::Show(Panel::Step), "step", &["5"], "everything about this step", None, |s, _| {
        s.show(Panel::Step, "")
    }),
    entry(A::Show(Panel::Notes), "notes", &["6"], "watches, notes and bookmarks", None, |s, _| {
        s.show(Panel::Notes, "")
    }),
    entry(A::Show(Panel::Tree), "tree", &["7"], "branches that were explored", None, |s, _| {
        s.show(Panel::Tree, "")
    }),
    entry(
        A::Show(Panel::Step),
        SOURCE,
        &["8"],
        "show this step's source; repeat for further lines",
        Optional("NUMBER"),
        S::show_source,
    ),
    screen(A::Show(Panel::Step), EDIT, &["O"], "open $EDITOR at the source of this step", None),
    live(A::Deliver, "deliver", &["d"], "deliver the selected message", Optional("MESSAGE"), S::deliver),
    live(A::Fire, "fire", &["t"], "fire the selected timer", Optional("TIMER"), S::fire),
    live(
        A::Preview,
        "preview",
        &["e"],
        "preview the effects of the selected event",
        Optional("WHICH"),
        S::look_ahead,
    ),
    live(A::Duplicate, "duplicate", &["u"], "deliver a message again", Optional("MESSAGE"), S::duplicate),
    live(
        A::Drop,
        "drop",
        &["x"],
        "lose the selected message, or undo its loss",
        Optional("MESSAGE"),
        S::lose,
    ),
    live(
        A::Crash,
        "crash",
        &["D"],
        "crash a node, optionally inside a handler",
        Optional("NODE [m2 [N]]"),
        S::crash,
    ),
    live(A::Restart, "restart", &["U"], "restart a crashed node", Optional("NODE"), S::restart),
    live(A::Branch, "branch", &["b"], "start a new branch from this step", Optional("NAME"), S::branch),
    live(A::Switch, "switch", &["B"], "switch to another branch", Optional("NAME"), S::switch),
    live(A::Rename, "rename", &["r"], "name this branch", Text("NAME"), S::rename),
    live(A::Delete, "delete-branch", &["Delete"], "delete this branch", Optional("NAME"), S::delete),
    live(
        A::Difference,
        "difference",
        &["|"],
        "compare this branch with another",
        Optional("NAME"),
        S::compare_branch,
    ),
    live(
        A::Resume,
        "search",
        &["S"],
        "search from here for a goal, violation or expression",
        Text("TARGET [within STATES]"),
        S::search_from_here,
    ),
    live(
        A::Orders,
        "orders",
        &["o"],
        "try racing messages in the other order; by number: as a branch",
        Optional("NUMBER"),
        S::try_orders,
    ),
    live(A::Minimize, "minimize", &["s"], "leave out steps that the finding does not need", None, |s, _| {
        s.minimize()
    }),
    live(A::Stop, "stop", &["Ctrl-x"], "stop the present work", None, |s, _| s.stop()),
    entry(A::NextFlip, "next-flip", &["}"], "next step where the predicate flips", None, |s, _| s.flip(true)),
    entry(A::PreviousFlip, "previous-flip", &["{"], "previous step where it flips", None, |s, _| {
        s.flip(false)
    }),
    entry(
        A::NextPredicate,
        "predicate",
        &["i"],
        "select the next property",
        Optional("NAME"),
        S::next_predicate,
    ),
    entry(A::NextOfNode, "next-of-node", &["J"], "next step of the same node", None, |s, _| s.of_node(true)),
    entry(A::PreviousOfNode, "previous-of-node", &["K"], "previous step of the same node", None, |s, _| {
        s.of_node(false)
    }),
    entry(A::OtherEnd, "other-end", &["m"], "jump between a message's sending and delivery", None, |s, _| {
        s.other_end()
    }),
    entry(
        A::NextChange,
        "next-change",
        &["]"],
        "next step that changes the field",
        Optional("FIELD"),
        |s, field| s.change(true, field),
    ),
    entry(
        A::PreviousChange,
        "previous-change",
        &["["],
        "previous step that changes it",
        Optional("FIELD"),
        |s, field| s.change(false, field),
    ),
    entry(A::Past, "past", &["c"], "light up the causes of this step", None, |s, _| {
        s.light(Highlight::Past(s.step()))
    }),
    entry(A::Future, "future", &["C"], "light up the effects of this step", None, |s, _| {
        s.light(Highlight::Future(s.step()))
    }),
    entry(
        A::Search,
        "find",
        &["/"],
        "find steps: words, type:, node:, field:, -type:, /regex/",
        Text("WHAT"),
        S::find,
    ),
    entry(A::SearchNext, "find-next", &["n"], "next step found", None, |s, _| s.find_next(true)),
    entry(A::SearchPrevious, "find-previous", &["N"], "previous step found", None, |s, _| s.find_next(false)),
    entry(A::Filter, "filter", &["f"], "show only the steps that match a filter", Text("WHAT"), S::filter_by),
    entry(A::Unfilter, "unfilter", &["F"], "end the filter, or fold and unfold steps", None, |s, _| {
        Ok(s.unfilter())
    }),
    entry(
        A::Compare,
        "compare",
        &["="],
        "compare with another step; by default the previous",
        Optional("STEP"),
        S::compare,
    ),
    entry(A::JumpBack, "jump-back", &["Ctrl-o"], "jump back to where you were", None, |s, _| s.jump_back()),
    entry(A::JumpForward, "jump-forward", &["Ctrl-n"], "jump forward again", None, |s, _| s.jump_forward()),
    entry(
        A::Watch,
        "watch",
        &["+"],
        "watch an expression: max(server*.current_term)",
        Text("EXPRESSION"),
        S::watch,
    ),
    entry(A::Unwatch, "unwatch", &["-"], "remove a watched expression", Optional("NUMBER"), S::unwatch),
    entry(A::Note, "note", &["a"], "write a note on this step", Text("TEXT"), S::note),
    entry(
        A::Bookmark,
        "bookmark",
        &["M"],
        "mark this step, or take the mark away",
        Optional("NAME"),
        S::bookmark,
    ),
    entry(A::ToBookmark, "to-bookmark", &["'"], "next bookmark", None, |s, _| s.next_bookmark()),
    entry(
        A::Save,
        "save",
        &["Ctrl-s"],
        "save notes and bookmarks, or the branch as a trace",
        Optional("FILE"),
        S::save,
    ),
    entry(A::PreviousNode, "previous-node", &["<"], "state of the previous node", None, |s, _| {
        s.next_node(false)
    }),
    entry(A::NextNode, "next-node", &[">"], "state of the next node", None, |s, _| s.next_node(true)),
    entry(A::Pin, "pin", &["P"], "pin or unpin this node's state", Optional("NODE"), S::pin),
    entry(A::HideUnchanged, "hide-unchanged", &["H"], "hide or show unchanged fields", None, |s, _| {
        s.hide_unchanged()
    }),
    entry(A::HideNode, "hide-node", &["X"], "hide this node's lane, or show all", Optional("NODE"), S::hide),
    entry(A::View, "view", &["Z"], "rows, lanes or overview", None, |s, _| s.next_drawing()),
    entry(A::ShowDelivered, "show-delivered", &["A"], "show or hide delivered messages", None, |s, _| {
        s.show_delivered()
    }),
    in_state(A::Toggle, "toggle", &["Ctrl-Space"], "open or close", |s, _| s.toggle()),
    in_state(A::Open, "open", &["l"], "open, or go in", |s, _| s.open()),
    in_state(A::Close, "close", &["h"], "close, or go out", |s, _| s.close()),
    in_state(A::OpenAll, "open-all", &["E"], "open everything below", |s, _| s.open_all()),
    in_state(A::CloseAll, "close-all", &["Ctrl-e"], "close everything again", |s, _| s.close_all()),
    in_state(A::SameName, "same-field", &["*"], "the same field of the next node", |s, _| s.same_field()),
    screen(A::Down, "down", &["j", "Down"], "row down", Number("COUNT")),
    screen(A::Up, "up", &["k", "Up"], "row up", Number("COUNT")),
    screen(A::PageDown, "page-down", &["Ctrl-d", "PageDown"], "half a page down", None),
    screen(A::PageUp, "page-up", &["Ctrl-u", "PageUp"], "half a page up", None),
    screen(A::Enter, "enter", &["Enter"], "go to the step or field of the row", None),
    screen(A::NextPanel, "next-panel", &["Tab"], "next pane", None),
    screen(A::PreviousPanel, "previous-panel", &["Shift-Tab"], "previous pane", None),
    screen(A::Zoom, "zoom", &["z"], "the diagram or the pane on the whole screen, or not", None),
    screen(A::CopyStep, "copy-step", &["y"], "copy this step as text", None),
    screen(A::CopyValue, "copy-value", &["V"], "copy the value of the row", None),
    screen(A::CopyPath, "copy-path", &["p"], "copy the name of the field", None),
    screen(A::CopyCommand, "copy-command", &["L"], "copy the command that opens this step", None),
    screen(A::Print, "print", &["Y"], "print this step in the shell on leaving", None),
    screen(A::Command, "command", &[":"], "run a command by name", None),
    entry(A::Help, "help", &["?", "F1"], "the actions that are possible here", None, nothing),
    screen(A::Theme, "theme", &["T"], "other colours", Optional("NAME")),
    screen(A::Mouse, "mouse", &["F2"], "leave the mouse to the terminal, or take it", None),
    screen(A::Redraw, "redraw", &["Ctrl-l"], "draw everything again", None),
    screen(A::Suspend, "suspend", &["Ctrl-z"], "back to the shell for a while", None),
    screen(A::Back, "escape", &["Esc"], "close the pane; leave a mode, a search, a highlight", None),
    entry(A::Quit, "quit", &["q", "Ctrl-c"], "quit", None, |_, _| Ok(Done { quit: true, ..Done::default() })),
];

/// The entry of an action.
///
/// # Panics
///
/// The action is not in the table, which a test forbids.
pub(crate) fn entry_of(action: Action) -> &'static Entry {
    TABLE.iter().find(|entry| entry.action == action).expect("every action is in the table")
}

/// The entry of a key in a panel.
pub(crate) fn of_key(key: &str, panel: Panel) -> Option<&'static Entry> {
    let here = |entry: &&Entry| entry.keys.contains(&key);
    let inside = TABLE.iter().filter(|entry| entry.scope == In(panel)).find(here);
    inside.or_else(|| TABLE.iter().filter(|entry| !matches!(entry.scope, In(_))).find(here))
}

/// The entry of a command, by its name or by a beginning that only one name has.
///
/// # Errors
///
/// The name is unknown, or begins several commands.
pub(crate) fn of_name(name: &str) -> Result<&'static Entry, String> {
    if let Some(entry) = TABLE.iter().find(|entry| entry.name == name) {
        return Ok(entry);
    }
    let begin: Vec<&Entry> = TABLE.iter().filter(|entry| entry.name.starts_with(name)).collect();
    match begin.as_slice() {
        [only] if !name.is_empty() => Ok(only),
        [] => Err(format!("unknown command `{name}`; `help` lists the commands")),
        several => {
            let names: Vec<&str> = several.iter().map(|entry| entry.name).collect();
            Err(format!("`{name}` could be {}", names.join(", ")))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn keys_and_names_are_unique() {
        let mut names = BTreeSet::new();
        for entry in TABLE {
            assert!(names.insert(entry.name), "{} is there twice", entry.name);
            assert!(!entry.keys.is_empty(), "{} has no key", entry.name);
        }
        for panel in Panel::ALL {
            let mut keys = BTreeSet::new();
            let here = TABLE.iter().filter(|entry| !matches!(entry.scope, In(other) if other != panel));
            for key in here.flat_map(|entry| entry.keys) {
                assert!(keys.insert(key), "`{key}` means two things in {}", panel.name());
            }
        }
    }

    #[test]
    fn commands_may_be_shortened() {
        assert_eq!(of_name("pend").unwrap().action, Action::Show(Panel::Pending));
        assert_eq!(of_name("go").unwrap().action, Action::Go);
        insta::assert_snapshot!(of_name("jump").unwrap_err(), @"`jump` could be jump-back, jump-forward");
        insta::assert_snapshot!(of_name("explode").unwrap_err(), @"unknown command `explode`; `help` lists the commands");
    }

    #[test]
    fn every_panel_has_a_number_and_a_key() {
        for panel in Panel::ALL {
            assert_eq!(entry_of(Action::Show(panel)).keys, [panel.number().to_string()]);
        }
    }
}
