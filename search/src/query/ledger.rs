//! The record of a query's obligations, from which its conclusion and its omissions follow.
//!
//! Entries are only ever added. The first for an obligation opens it, and a search adds one for each obligation that it has checked. So an
//! obligation that the code forgets stays open, and prevents a pass.

use std::any::TypeId;

use framework::sorted::{SortedMap, SortedSet};
use framework::testing::Links;
use framework::{Address, order};

use super::obligation::{Conclusion, Obligation, ObligationKind as Kind, Status};
use super::omission::Omission;
use super::vacuity::Usage;
use super::warnings::Warnings;
use super::{Liveness, Query, Strategy};

/// The number of the query's own system among drawn ones.
pub(super) const OWN: usize = usize::MAX;

/// The name of the obligation that the end states belong to.
pub(super) const NO_DEADLOCK: &str = "no deadlock";

/// The identity of an obligation. Names need not be unique.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub(super) is_lazy: bool,
    pub(super) kind: Kind,
    /// The place of the property in its list of the query.
    pub(super) number: usize,
    system: usize,
}

impl Key {
    pub(super) fn new(kind: Kind, number: usize, is_lazy: bool) -> Self {
        Self { is_lazy, kind, number, system: OWN }
    }
}

/// The result of one search for one obligation.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) status: Status,
    pub(super) usage: Usage,
    /// The bounds of the search, apart from the scope that the status states.
    pub(super) omissions: Vec<Omission>,
}

impl From<Status> for Entry {
    fn from(status: Status) -> Self {
        Self { status, usage: Usage::Unknown, omissions: Vec::new() }
    }
}

impl Entry {
    pub(super) fn left_out(omission: Omission) -> Self {
        Self { omissions: vec![omission], ..Status::LeftOut.into() }
    }

    /// Returns whether a goal was missed by a search that no limit on states or time has cut short.
    pub(super) fn is_unreachable(&self) -> bool {
        self.status == Status::Missed && self.omissions.is_empty()
    }

    /// Orders the entries of one obligation; the greatest stand. A finding outweighs every search that lacks it.
    fn weight(&self) -> (u8, (u8, u64)) {
        let tier = match self.status {
            Status::Failed => 8,
            Status::Reached if self.omissions.is_empty() => 7,
            Status::Reached if !self.omissions.iter().any(Omission::is_suspicious) => 6,
            Status::Reached => 5,
            Status::Missed if self.is_unreachable() => 4,
            Status::Missed | Status::Trapped => 3,
            Status::Undecided { .. } => 2,
            _ => 1,
        };
        (tier, self.status.rank())
    }
}

/// An obligation with its entries.
#[derive(Clone, Debug)]
struct Account {
    name: String,
    entries: Vec<Entry>,
}

impl Account {
    fn best(&self) -> &Entry {
        self.entries.iter().rev().max_by_key(|entry| entry.weight()).expect("it has the entry that opened it")
    }

    fn standing(&self) -> impl Iterator<Item = &Entry> {
        let weight = self.best().weight();
        self.entries.iter().filter(move |entry| entry.weight() == weight)
    }
}

/// The obligations of a query.
#[derive(Clone, Debug, Default)]
pub(super) struct Ledger {
    accounts: SortedMap<Key, Account>,
    /// For each action in words, whether it has happened in some search.
    actions: SortedMap<String, bool>,
    /// The types of each system's nodes.
    types: SortedMap<usize, SortedSet<TypeId>>,
    /// The kinds of links of all systems.
    pub(super) links: SortedSet<Links>,
    /// Whether a drawn system has a liveness property. Only those of the query's own are checked.
    pub(super) has_drawn_liveness: bool,
    /// The nodes of the query's own system that may crash, each with whether it has persisted anything.
    pub(super) persisting: Vec<(Address, bool)>,
    /// Whether a property of that system can tell crash points apart that were not all tried.
    pub(super) needs_all_crash_points: bool,
    pub(super) warnings: Warnings,
}

impl Ledger {
    /// Opens everything but the goals of a query, at one pace of the clients.
    pub(super) fn open_properties(&mut self, query: &Query, is_lazy: bool) {
        let mut open = |kind, number, name: &str, left_out: Option<Omission>| {
            let key = Key::new(kind, number, is_lazy);
            self.open(key, name);
            match left_out {
                // The obligation at the clients' own pace has the omission.
                Some(_) if is_lazy => self.settle(key, Status::LeftOut),
                Some(omission) => self.settle(key, Entry::left_out(omission)),
                None => {}
            }
        };
        open(Kind::Handlers, 0, "no handler fails", None);
        for (number, name) in query.settings.invariant_names().enumerate() {
            open(Kind::Invariant, number, name, None);
        }
        if query.settings.stuck.is_some() {
            open(Kind::Deadlock, 0, NO_DEADLOCK, None);
        }
        if let Some(name) = query.guidance.healing().map(|healing| healing.name()) {
            let heals = matches!(query.strategy, Strategy::Guided | Strategy::Auto);
            open(Kind::Healing, 0, name, (!heals).then(|| Omission::Healing(name.to_owned())));
        }
        self.open_liveness(query, is_lazy, !query.settings.goals.is_empty());
    }

    /// Opens the liveness properties of a query at one pace, or lists them as left out.
    pub(super) fn open_liveness(&mut self, query: &Query, is_lazy: bool, is_left_out: bool) {
        for (number, property) in query.liveness.iter().enumerate() {
            let key = Key::new(kind_of(property), number, is_lazy);
            self.open(key, &property.name());
            if is_left_out {
                // Another obligation has the omission of lazy clients.
                let omissions = Vec::from_iter((!is_lazy).then(|| Omission::Unchecked(property.name())));
                self.settle(key, Entry { omissions, ..Status::LeftOut.into() });
            }
        }
    }

    /// Opens the goals of a query. One that is reached at any pace is reached.
    pub(super) fn open_goals(&mut self, query: &Query) {
        for (number, goal) in query.goals().enumerate() {
            self.open(Key::new(Kind::Goal, number, false), goal.name());
        }
    }

    pub(super) fn open(&mut self, key: Key, name: &str) {
        let account = || Account { name: name.to_owned(), entries: vec![Status::Open.into()] };
        self.accounts.entry(key).or_insert_with(account);
    }

    /// Adds what a search says about an obligation.
    pub(super) fn settle(&mut self, key: Key, entry: impl Into<Entry>) {
        self.accounts.get_mut(&key).expect("it was opened").entries.push(entry.into());
    }

    /// Forgets the searches for deadlocks that have reached a limit, so that another follows.
    pub(super) fn reopen_deadlock(&mut self) {
        for is_lazy in [false, true] {
            if let Some(account) = self.accounts.get_mut(&Key::new(Kind::Deadlock, 0, is_lazy)) {
                account.entries.retain(|entry| !matches!(entry.status, Status::UpToStates { .. }));
            }
        }
    }

    pub(super) fn note_action(&mut self, action: String, has_happened: bool) {
        *self.actions.entry(action).or_default() |= has_happened;
    }

    pub(super) fn note_persisting(&mut self, nodes: &[(Address, bool)]) {
        for &(node, persists) in nodes {
            match self.persisting.iter_mut().find(|(known, _)| *known == node) {
                Some((_, known)) => *known |= persists,
                None => self.persisting.push((node, persists)),
            }
        }
    }

    pub(super) fn note_types(&mut self, types: SortedSet<TypeId>) {
        self.types.insert(OWN, types);
    }

    /// Adds the entries of a search of one of several systems, apart from its goals.
    pub(super) fn adopt(&mut self, system: usize, other: &Self) {
        for (key, account) in other.accounts.iter().filter(|(key, _)| key.kind != Kind::Goal) {
            let mut key = Key { system, ..*key };
            // A search that ignores failed invariants gives the others lower numbers.
            while self.accounts.get(&key).is_some_and(|known| known.name != account.name) {
                key.number += 1;
            }
            self.open(key, &account.name);
            account.entries.iter().for_each(|entry| self.settle(key, entry.clone()));
        }
        if system == OWN {
            self.note_persisting(&other.persisting);
            self.needs_all_crash_points |= other.needs_all_crash_points;
        }
        self.links.extend(other.links.iter().copied());
        self.warnings.merge(other.warnings.clone());
        self.types.extend(other.types.get(&OWN).map(|types| (system, types.clone())));
        other.actions.iter().for_each(|(action, happened)| self.note_action(action.clone(), *happened));
    }

    /// Returns the best result for an obligation, if it was opened.
    pub(super) fn status(&self, key: Key) -> Option<&Status> {
        self.accounts.get(&key).map(|account| &account.best().status)
    }

    /// Returns the obligations of the query's own system, each with its name and its best entry.
    pub(super) fn own(&self) -> impl Iterator<Item = (Key, &str, &Entry)> {
        let own = self.accounts.iter().filter(|(key, _)| key.system == OWN);
        own.map(|(key, account)| (*key, account.name.as_str(), account.best()))
    }

    /// Returns the obligations, with the weakest result of all systems for each.
    pub(super) fn obligations(&self) -> Vec<Obligation> {
        let mut all: Vec<Obligation> = Vec::new();
        for (key, account) in &self.accounts {
            let Key { kind, is_lazy, .. } = *key;
            let (status, vacuous) = (account.best().status.clone(), self.is_vacuous(*key, account));
            let is_same =
                |it: &&mut Obligation| (it.kind, &it.name, it.lazy_clients) == (kind, &account.name, is_lazy);
            match all.iter_mut().find(is_same) {
                Some(known) => {
                    known.vacuous |= vacuous;
                    if status.rank() < known.status.rank() {
                        known.status = status;
                    }
                }
                None => {
                    let name = account.name.clone();
                    all.push(Obligation { kind, name, lazy_clients: is_lazy, status, vacuous });
                }
            }
        }
        all
    }

    /// Returns whether a search found that a property applies to nothing, and no search of any system or pace refutes that. Only a system
    /// with further types of nodes can show that a question about a missing type makes sense.
    fn is_vacuous(&self, key: Key, account: &Account) -> bool {
        let says = |account: &Account, usage| account.entries.iter().any(|it| it.usage == usage);
        let is_same = |(other, its): &(&Key, &Account)| {
            (other.kind, &its.name) == (key.kind, &account.name)
                && (other.system != key.system || other.number == key.number)
        };
        let mut refuting = self
            .accounts
            .iter()
            .filter(is_same)
            .filter(|(_, its)| says(its, Usage::Applied) && !says(its, Usage::Foreign));
        if says(account, Usage::Foreign) {
            let types = |key: &Key| self.types.get(&key.system);
            !refuting
                .any(|(other, _)| types(other).zip(types(&key)).is_some_and(|(its, own)| !its.is_subset(own)))
        } else {
            says(account, Usage::Idle) && refuting.next().is_none()
        }
    }

    /// Returns all that the standing entries leave out, sorted.
    pub(super) fn omissions(&self) -> Vec<Omission> {
        let mut all = Vec::new();
        let mut crashes = Vec::new();
        for (key, account) in &self.accounts {
            all.extend(self.is_vacuous(*key, account).then(|| Omission::Vacuous(account.name.clone())));
            for Entry { status, omissions, .. } in account.standing() {
                let limit = match status {
                    Status::UpToStates { states } => Some(Omission::States(*states)),
                    Status::UpToDepth { depth } => Some(Omission::Depth(*depth)),
                    _ => None,
                };
                // Walks may stand for a breadth-first search that has reached its limit.
                let is_cut = |entry: &Entry| matches!(entry.status, Status::UpToStates { .. });
                let is_limited =
                    limit.is_some() || *status == Status::Sampled && account.entries.iter().any(is_cut);
                all.extend((key.is_lazy && is_limited).then_some(Omission::IdleClients));
                all.extend(limit.or((*status == Status::Sampled).then_some(Omission::Sampled)));
                for omission in omissions {
                    match omission {
                        Omission::Crashes(count) => crashes.push(*count),
                        _ => all.push(omission.clone()),
                    }
                }
            }
        }
        // Of several systems, the report states the most crashes that were sampled, or else the fewest that were exhausted.
        let is_sampled = |(key, account): (&Key, &Account)| {
            key.kind != Kind::Healing && account.best().status == Status::Sampled
        };
        let crashes = crashes.into_iter();
        all.extend(
            (if self.accounts.iter().any(is_sampled) { crashes.max() } else { crashes.min() })
                .map(Omission::Crashes),
        );
        let idle = self.actions.iter().filter(|(_, has_happened)| !**has_happened);
        all.extend(idle.map(|(action, _)| Omission::NeverHappened(action.clone())));
        // Each kind of links allows all that the later ones do.
        all.extend(self.links.last().copied().filter(|links| links.consume()).map(Omission::Links));
        if self.links.iter().all(|links| !links.may_lose()) {
            all.retain(|omission| !matches!(omission, Omission::Losses(_)));
        }
        all.extend(self.warnings.partial_ends().map(Omission::AmbiguousEnd));
        if self.has_drawn_liveness {
            all.push(Omission::DrawnLiveness);
        }
        order::sort_by(&mut all, Ord::cmp);
        all.dedup();
        all
    }

    /// Returns the worst conclusion of any obligation, before its omissions are judged.
    pub(super) fn conclusion(&self, accept_bound: bool) -> Conclusion {
        let of = |(key, account): (&Key, &Account)| match account.best().status {
            Status::Failed => Conclusion::Failed,
            Status::Missed => Conclusion::GoalNotFound,
            Status::Trapped => Conclusion::Trapped,
            Status::Undecided { .. } | Status::Open => Conclusion::Undecided,
            // No search can do more than sample it.
            Status::Sampled if key.kind == Kind::Healing => Conclusion::Passed,
            Status::UpToStates { .. } | Status::Sampled | Status::UpToDepth { .. } => {
                if accept_bound {
                    Conclusion::Passed
                } else {
                    Conclusion::Undecided
                }
            }
            Status::LeftOut | Status::Exhausted | Status::Reached => Conclusion::Passed,
        };
        self.accounts.iter().map(of).min_by_key(|it| *it as u8).unwrap_or(Conclusion::Undecided)
    }
}

/// Returns the kind of a liveness property's obligation.
pub(super) fn kind_of(property: &Liveness) -> Kind {
    match property {
        Liveness::CanFinish(_) => Kind::CanFinish,
        Liveness::Eventually(_) => Kind::Livelock,
        Liveness::LeadsTo(..) | Liveness::EventuallyAlways(_) => Kind::Liveness,
    }
}
