//! Counts the parts of a goal that hold in a state, and remembers the answers by the data they depend on.

use ahash::AHashMap;
use framework::Address;
use framework::testing::predicate::{PROGRESS_MAX, Part};
use framework::testing::{Outcome, Parts, Predicate, View};
use serde::{Deserialize, Serialize};

use crate::storage::space::{ComponentId, LocalId, Space};
use crate::strategy::properties::WholeMemory;
use framework::testing::guard;

/// The distance of a state from a goal; a smaller one is nearer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Distance {
    /// The number of parts that do not hold.
    pub(crate) missing: u32,
    /// The sum of how far those parts are from holding, in millionths.
    pub(crate) left: u64,
}

/// A part of a goal: its conjunct, by number, and the nodes it is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PartOf {
    conjunct: usize,
    about: Vec<usize>,
}

/// The answer of a part in some state: [`ABSENT`], or its progress.
type Answer = u32;

/// The part belongs to a node that is down, or to which the predicate does not apply.
const ABSENT: Answer = u32::MAX;

/// The greatest number of remembered answers about two nodes. When it is reached, they are forgotten.
const PAIRS_MAX: usize = 1 << 20;

/// A goal, cut into its parts.
pub(crate) struct Goal {
    conjuncts: Vec<Predicate>,
    pub(crate) parts: Vec<PartOf>,
}

impl Goal {
    pub(crate) fn new(goal: &Predicate, nodes: usize) -> Self {
        let conjuncts = goal.conjuncts();
        let mut parts = Vec::new();
        for (conjunct, predicate) in conjuncts.iter().enumerate() {
            match predicate.parts() {
                Parts::Whole => parts.push(PartOf { conjunct, about: Vec::new() }),
                Parts::EachNode(_) => {
                    parts.extend((0..nodes).map(|i| PartOf { conjunct, about: vec![i] }));
                }
                Parts::EachPair(_) => {
                    let pairs = (0..nodes).flat_map(|i| (i + 1..nodes).map(move |j| vec![i, j]));
                    parts.extend(pairs.map(|about| PartOf { conjunct, about }));
                }
            }
        }
        Self { conjuncts, parts }
    }

    /// Returns the name of a part.
    pub(crate) fn name(&self, part: &PartOf, addresses: &[Address]) -> String {
        let about: Vec<Address> = part.about.iter().map(|i| addresses[*i]).collect();
        Part::name_of(self.conjuncts[part.conjunct].name(), &about)
    }

    /// Returns the outcome of a part in a state, or `None` if the part does not apply. A part that panics counts as
    /// failed: evaluated alone, it lacks the protection of the earlier parts of an `and`.
    pub(crate) fn outcome(&self, part: &PartOf, view: &View<'_>, addresses: &[Address]) -> Option<Outcome> {
        let predicate = &self.conjuncts[part.conjunct];
        let evaluated = guard::catch(|| match (predicate.parts(), &part.about[..]) {
            (Parts::EachNode(check), [i]) => check(view, addresses[*i]),
            (Parts::EachPair(check), [i, j]) => check(view, addresses[*i], addresses[*j]),
            _ => Some(predicate.explained(view)),
        });
        evaluated.unwrap_or_else(|panic| Some(Outcome::fails(format!("it panicked: {}", panic.text))))
    }
}

/// The remembered answers of one part.
enum Memory {
    Whole(WholeMemory<Answer>),
    Node(AHashMap<LocalId, Answer>),
    Pair(AHashMap<(LocalId, LocalId), Answer>),
}

/// Scores states for one thread.
pub(crate) struct Scorer<'g> {
    goal: &'g Goal,
    memories: Vec<Memory>,
    /// The number of states in which each part applied, and in which it held.
    pub(crate) counts: Vec<(u64, u64)>,
    key: Vec<LocalId>,
}

impl<'g> Scorer<'g> {
    pub(crate) fn new(goal: &'g Goal) -> Self {
        let memory = |part: &PartOf| match part.about.len() {
            0 => Memory::Whole(WholeMemory::default()),
            1 => Memory::Node(AHashMap::new()),
            _ => Memory::Pair(AHashMap::new()),
        };
        Self {
            goal,
            memories: goal.parts.iter().map(memory).collect(),
            counts: vec![(0, 0); goal.parts.len()],
            key: Vec::new(),
        }
    }

    /// Returns the distance of a state from the goal.
    pub(crate) fn distance(&mut self, space: &Space, ids: &[ComponentId]) -> Distance {
        let mut distance = Distance { missing: 0, left: 0 };
        for number in 0..self.goal.parts.len() {
            let answer = self.answer(number, space, ids);
            if answer == ABSENT {
                continue;
            }
            let counts = &mut self.counts[number];
            counts.0 += 1;
            if answer == PROGRESS_MAX {
                counts.1 += 1;
            } else {
                distance.missing += 1;
                distance.left += u64::from(PROGRESS_MAX - answer);
            }
        }
        distance
    }

    fn answer(&mut self, number: usize, space: &Space, ids: &[ComponentId]) -> Answer {
        let part = &self.goal.parts[number];
        let local = |place: usize| space.local_of(part.about[place], ids[part.about[place]]);
        let evaluate = |view: &View<'_>| {
            let outcome = self.goal.outcome(part, view, &space.addresses);
            outcome.map_or(ABSENT, |outcome| outcome.progress())
        };
        let state = space.state_ref(ids);
        match &mut self.memories[number] {
            Memory::Node(known) => *known.entry(local(0)).or_insert_with(|| evaluate(&View::new(&state))),
            Memory::Pair(known) => {
                if known.len() >= PAIRS_MAX {
                    known.clear();
                }
                *known.entry((local(0), local(1))).or_insert_with(|| evaluate(&View::new(&state)))
            }
            Memory::Whole(known) => known.answer_or(&mut self.key, space, ids, || {
                let view = View::new(&state);
                (evaluate(&view), view.read_set())
            }),
        }
    }
}
