//! The omissions of a search that found no failure.

use std::fmt;
use std::sync::Arc;

use framework::Address;
use framework::testing::{Delivery, Links, Local};
use tracefile::numbers::counted;

use super::{Query, budgets};
use engine::model::observe;
use engine::model::state::State;
use engine::results::{Coverage, Results};
use engine::settings::Settings;
use engine::strategy::engine::actions::ActionUse;
use engine::strategy::exhaustive::Remarks;

/// Something about which a pass says nothing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Omission {
    /// Walks sampled the executions, and the checks of state invariants and handlers in them.
    Sampled,
    /// The states after this many.
    States(u64),
    /// The states beyond this depth.
    Depth(u32),
    /// The successors of the states that the prune with this name cut.
    Pruned(String),
    /// The events of links or timers that are switched off.
    SwitchedOff,
    /// The executions with more crashes than this, or with a write that a crash loses or tears.
    Crashes(u16),
    /// A field that serde skips, so that states which differ in it count as one.
    SkippedField(String),
    /// A sentence on a type that cannot be decoded. Its values are searched as they are, and cannot be deployed.
    Undecodable(String),
    /// A property that applied to no node; an invariant that applied to none that ever changed; a property that asks for a type
    /// which the system lacks; a leads-to whose trigger never holds; a healing property for which no run had anything to do.
    Vacuous(String),
    /// The states that violate the assumption with this name.
    Assumed(String),
    /// In the checks of deadlock and liveness, the executions that lose more messages than this.
    Losses(u16),
    /// A required liveness property that a prune or the limit of its search leaves undecided, or a goal that ends the query.
    Unchecked(String),
    /// The executions in which a client handles an event between two commands; see [`Pace`](framework::testing::Pace).
    IdleClients,
    /// A behavior of existing code that its adapter does not model, such as other orders of async tasks.
    Unmodeled(String),
    /// The executions with more restarts than this, which is too few for every node that is down.
    Restarts(u16),
    /// The crashes of this node, which is not a client with a workload.
    Spared(String),
    /// The executions that the budget of an action rules out, in words.
    Budget(String),
    /// An action, with its nodes, that happened in no execution.
    NeverHappened(String),
    /// In the checks of deadlock and liveness, the runs that neglect this action; see [`Action::optional`](framework::testing::Action::optional).
    Fair(String),
    /// The healing property with this name, which only guided walks check, and only with all links and timers on.
    Healing(String),
    /// A goal that was reached only after a crash.
    NeedsCrash(String),
    /// A goal or a liveness property that was established only in states in which it skips a node that is down.
    SkipsNode(String),
    /// This many drawn systems, which do not fit the options.
    Systems(u64),
    /// The crashes between two sends of a handler that saves nothing new between them, which a property could tell from a lost message.
    CrashesBetweenSends,
    /// The deadlocks in the states that prunes cut.
    PrunedDeadlocks,
    /// The states in which the network has lost a message, for the invariant with this name, which reads the network.
    LostMessages(String),
    /// The faults of the network that these links rule out.
    Links(Links),
    /// The delivery of a kind of message to an address that no node has: `Ping to server9`.
    UnknownReceiver(String),
    /// The liveness properties of drawn systems.
    DrawnLiveness,
    /// The executions in which a link holds more messages than this; see [`Query::capacity`].
    Capacity(u16),
    /// The steps that send these messages, for which the capacity never leaves room: `Receipt from server1 to server2`.
    NeverFits(String),
    /// The runs that stop at one goal without another, which may or may not be deadlocks: ``at `a` without `b` ``.
    AmbiguousEnd(String),
    /// The invariant or step invariant with this name, which the search could not check.
    Dropped(String),
    /// A doubt that a warning explains, in a few words.
    Doubt(String),
}

impl Omission {
    /// Returns whether it points to a mistake in the model, and so prevents a [rigorous](Query::is_rigorous) query from passing.
    pub fn is_suspicious(&self) -> bool {
        matches!(
            self,
            Self::SkippedField(_)
                | Self::Vacuous(_)
                | Self::SkipsNode(_)
                | Self::NeverFits(_)
                | Self::UnknownReceiver(_)
                | Self::AmbiguousEnd(_)
        )
    }

    /// Returns whether it makes the check weaker than asked, and so prevents a [strict](Query::strict) query from passing.
    pub(crate) fn is_weakening(&self) -> bool {
        matches!(self, Self::Unchecked(_) | Self::Dropped(_) | Self::Doubt(_))
    }

    /// Returns some omissions as one line that begins with `left out:`, unless there are none.
    pub fn line<'a>(omissions: impl IntoIterator<Item = &'a Self>) -> Option<String> {
        let parts = Self::phrases(omissions);
        (!parts.is_empty()).then(|| format!("left out: {}", parts.join("; ")))
    }

    /// Returns the parts of that line.
    pub fn phrases<'a>(omissions: impl IntoIterator<Item = &'a Self>) -> Vec<String> {
        let mut parts = Vec::new();
        let mut omissions: Vec<&Self> = omissions.into_iter().collect();
        // The lowest limit of a kind implies the others.
        omissions.dedup_by(|later, first| match (later, first) {
            (Self::States(later), Self::States(first)) => later >= first,
            (Self::Depth(later), Self::Depth(first)) => later >= first,
            _ => false,
        });
        for group in omissions.chunk_by(|a, b| a.listed().zip(b.listed()).is_some_and(|(a, b)| a.0 == b.0)) {
            let names: Vec<String> = group.iter().filter_map(|omission| Some(omission.listed()?.1)).collect();
            parts.push(match group[0].listed() {
                Some((heading, _)) if group.len() > 1 => format!("{heading}{}", names.join(", ")),
                _ => group[0].to_string(),
            });
        }
        parts
    }

    /// Returns the heading under which several of its kind are listed, and its entry in that list.
    fn listed(&self) -> Option<(&'static str, String)> {
        Some(match self {
            Self::Pruned(name) => ("states after ", format!("`{name}`")),
            Self::Spared(node) => ("crashes of ", format!("`{node}`")),
            Self::Vacuous(name) => ("properties that applied to nothing: ", format!("`{name}`")),
            Self::LostMessages(name) => {
                ("lost messages, which stay in the network for ", format!("`{name}`"))
            }
            Self::Dropped(name) => ("the invariants ", format!("`{name}`")),
            Self::NeverHappened(action) => ("actions that never happened: ", action.clone()),
            Self::Fair(action) => {
                ("for liveness, runs in which one of these stays enabled and never happens: ", action.clone())
            }
            _ => return None,
        })
    }
}

impl fmt::Display for Omission {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sampled => f.write_str("executions that were not sampled"),
            Self::States(states) => write!(f, "all but the first {}", counted(*states, "state")),
            Self::Depth(depth) => write!(f, "states beyond depth {depth}"),
            Self::Pruned(prune) => write!(f, "states after `{prune}`"),
            Self::SwitchedOff => f.write_str("links and timers that are switched off"),
            Self::Crashes(0) => f.write_str("crashes"),
            Self::Crashes(count) => {
                write!(f, "crashes beyond {count}, and any inside `persist`, which is atomic and immediate")
            }
            Self::SkippedField(field) => write!(f, "the field `{field}`, which serde skips"),
            Self::Undecodable(sentence) => write!(f, "decoding ({sentence})"),
            Self::Vacuous(name) => write!(f, "the property `{name}`, which applied to nothing"),
            Self::Assumed(name) => write!(f, "states that violate the assumption `{name}`"),
            Self::Losses(0) => f.write_str("lost messages, for liveness"),
            Self::Losses(count) => write!(f, "lost messages beyond {count}, for liveness"),
            Self::IdleClients => f.write_str("events of a client between its commands"),
            Self::Unmodeled(text) | Self::Budget(text) | Self::Doubt(text) => f.write_str(text),
            Self::Restarts(0) => f.write_str("restarts, so predicates skip a node that stays down"),
            Self::Restarts(count) => {
                write!(f, "restarts beyond {count}, so predicates skip a node that stays down")
            }
            Self::Spared(node) => write!(f, "crashes of `{node}`"),
            Self::NeverHappened(action) => write!(f, "{action}, which never happened"),
            Self::Fair(action) => {
                write!(f, "runs in which {action} stays enabled and never happens, for liveness")
            }
            Self::Healing(name) => {
                write!(
                    f,
                    "progress after healing (`{name}`), which needs guided walks with all links and timers on"
                )
            }
            Self::NeedsCrash(goal) => write!(f, "reaching `{goal}` without a crash, which no search did"),
            Self::SkipsNode(name) => {
                write!(f, "`{name}` at a node that is down, which it skips")
            }
            Self::CrashesBetweenSends => {
                f.write_str("crashes between two sends with nothing new persisted between them")
            }
            Self::LostMessages(name) => write!(f, "lost messages, which stay in the network for `{name}`"),
            Self::PrunedDeadlocks => f.write_str("deadlocks in pruned states"),
            Self::Systems(count) => {
                write!(f, "{} that could not be searched", counted(*count, "generated system"))
            }
            Self::Unchecked(name) => write!(f, "the property `{name}`, whose check was inconclusive"),
            Self::Links(links) => {
                let faults = match (links.keep_order(), links.may_lose()) {
                    (false, _) => "duplicated",
                    (true, true) => "duplicated or reordered",
                    (true, false) => "duplicated, reordered or lost",
                };
                write!(f, "{faults} messages, which {links} links rule out")
            }
            Self::UnknownReceiver(message) => write!(f, "{message}, an address that no node has"),
            Self::DrawnLiveness => f.write_str("liveness in the generated systems"),
            Self::Capacity(count) => write!(f, "more than {} on a link", counted((*count).into(), "message")),
            Self::NeverFits(sends) => write!(f, "the step that sends {sends}, which never finds room"),
            Self::AmbiguousEnd(ends) => write!(f, "whether a run may stop {ends}"),
            Self::Dropped(name) => write!(f, "the invariant `{name}`"),
        }
    }
}

/// Lists what a query and its system keep out of every search, given the one for violations.
pub(super) fn of_system(
    query: &Query,
    starts: &[State],
    results: &Results,
    remarks: &Remarks,
) -> Vec<Omission> {
    let start = &starts[0];
    let mut omissions = of_faults(query, starts);
    omissions.extend(query.assumptions.iter().map(|it| Omission::Assumed(it.name().to_owned())));
    omissions.extend((query.settings.delivery != Delivery::default()).then_some(Omission::SwitchedOff));
    for entry in &results.coverage.ignored_fields {
        if remarks.undecodable.contains(entry) {
            omissions.push(Omission::Undecodable(entry.clone()));
        } else if !is_harmless(entry, start) {
            omissions.push(Omission::SkippedField(entry.clone()));
        }
    }
    omissions
        .extend(start.locals.iter().flat_map(|local| local.node.unmodeled(&[])).map(Omission::Unmodeled));
    omissions.extend(results.coverage.unknown_receivers.iter().cloned().map(Omission::UnknownReceiver));
    omissions.extend(of_messages(query, start));
    if !results.coverage.passed_over.is_empty() {
        omissions.push(Omission::Doubt("handlers that end the process".to_owned()));
    }
    if remarks.has_trusted_prunes {
        omissions.push(Omission::Doubt("whether a prune was edited since the checkpoint".to_owned()));
    }
    omissions.extend(of_budgets(&remarks.actions));
    omissions.extend(of_capacity(query, remarks.crowding.has_cut));
    let has_cut_a_walk = |max: &u32| query.strategy.samples() && results.stats.depth >= *max;
    omissions.extend(query.settings.max_depth.filter(has_cut_a_walk).map(Omission::Depth));
    omissions
}

/// Returns whether a skipped field, such as `Server.cache`, is [harmless](framework::Node::HARMLESS). Any node can say so of a payload's.
fn is_harmless(entry: &str, start: &State) -> bool {
    let owner = entry.split('.').next();
    let nodes = || start.locals.iter().map(|local| &local.node);
    let is_of_node = nodes().any(|node| Some(node.type_name()) == owner);

    let owners = nodes().filter(|node| !is_of_node || Some(node.type_name()) == owner);
    let mut fields = owners.flat_map(|node| node.harmless_fields());
    fields.any(|field| entry.strip_suffix(field).is_some_and(|path| path.ends_with('.')))
}

/// Returns the names of the invariants and monitors that have read the network.
fn network_readers(settings: &Settings) -> Vec<&str> {
    let of_states = settings.invariants.iter().filter(|it| it.has_seen_messages()).map(|it| it.name());
    let of_steps = settings.step_invariants.iter().filter(|it| it.has_seen_messages()).map(|it| it.name());
    let monitors =
        settings.monitors.iter().filter(|it| it.history().is_some_and(|it| it.has_seen_messages()));
    of_states.chain(of_steps).chain(monitors.map(|it| it.name())).collect()
}

/// Returns whether a property can tell a crash inside a handler from a lost message.
pub(super) fn sees_sends(settings: &Settings) -> bool {
    !network_readers(settings).is_empty() || observe::has_history(&settings.monitors)
}

/// A search for violations treats a message that is lost, or that a crash prevents, as one that never arrives. This lists where that
/// makes a difference.
fn of_messages(query: &Query, start: &State) -> Vec<Omission> {
    let settings = &query.settings;
    if !start.links().may_lose() {
        return Vec::new();
    }

    let readers = network_readers(settings).into_iter();
    let mut omissions = Vec::from_iter(readers.map(|name| Omission::LostMessages(name.to_owned())));
    if !query.has_all_crash_points && settings.faults.can_crash(start) && sees_sends(settings) {
        omissions.push(Omission::CrashesBetweenSends);
    }
    omissions
}

/// Lists the capacity, as a prune, only if it has cut something.
pub(super) fn of_capacity(query: &Query, has_cut: bool) -> Option<Omission> {
    query.capacity.filter(|_| has_cut).map(Omission::Capacity)
}

pub(super) fn of_budgets(actions: &[ActionUse]) -> impl Iterator<Item = Omission> {
    actions.iter().filter(|it| it.is_cut).map(|it| Omission::Budget(budgets::beyond(&it.action)))
}

fn of_faults(query: &Query, starts: &[State]) -> Vec<Omission> {
    let faults = &query.settings.faults;
    let nodes = || starts[0].addresses().iter().copied().zip(&starts[0].locals);
    let may_crash =
        |(address, local): &(Address, &Arc<Local>)| faults.may_crash(*address, local.node.as_ref());
    let crashes = if faults.can_crash(&starts[0]) { faults.max_crashes() } else { 0 };
    let mut omissions = vec![Omission::Crashes(crashes)];
    let spared = nodes().filter(|node| crashes > 0 && !may_crash(node) && node.1.node.as_worker().is_none());
    omissions.extend(spared.map(|(address, _)| Omission::Spared(address.to_string())));
    let down = starts.iter().map(|start| start.locals.iter().filter(|local| !local.up).count()).max();
    let needed = usize::from(crashes) + down.unwrap_or(0);
    omissions.extend(
        (usize::from(faults.max_restarts()) < needed).then(|| Omission::Restarts(faults.max_restarts())),
    );
    omissions
}

/// Lists the prunes of a query, except those that are known to have cut nothing in a search.
pub(super) fn of_prunes(query: &Query, coverage: &Coverage) -> Vec<Omission> {
    let prunes = (query.assumptions.len()..).zip(&query.settings.prunes);
    let cutting =
        prunes.filter(|(place, _)| coverage.prunes.get(*place).is_none_or(|(_, states)| *states > 0));
    cutting.map(|(_, prune)| Omission::Pruned(prune.name().to_owned())).collect()
}

/// Lists what checks of deadlock and liveness take for granted.
pub(super) fn of_fairness(query: &Query, actions: &[ActionUse], coverage: &Coverage) -> Vec<Omission> {
    let fair = actions.iter().filter(|it| it.has_happened && !it.action.is_optional());
    let mut omissions = Vec::from_iter(fair.map(|it| Omission::Fair(budgets::described(&it.action))));
    omissions.push(Omission::Losses(query.losses.unwrap_or(0)));
    let is_pruned = query.settings.stuck.is_some() && !of_prunes(query, coverage).is_empty();
    omissions.extend(is_pruned.then_some(Omission::PrunedDeadlocks));
    omissions
}
