//! The facts of a report's coverage that weaker links could change.
//!
//! A proof on weaker links has seen all that can happen on the real ones, and perhaps more. The search on the real links has seen only
//! what does happen, and perhaps less. Once it has every fact of the proof, the coverage is therefore exact.

use framework::sorted::SortedSet;

use crate::model::state::State;
use crate::results::Coverage;
use crate::strategy::engine::actions::ActionUse;
use crate::strategy::engine::tally::Tally;
use crate::strategy::engine::{Engine, reported};

/// Something that has happened in a search. Invariants, actions and prunes are numbered.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum CoverageFact {
    InvariantApplies(usize),
    ActionHappens(usize),
    BudgetCuts(usize),
    PruneCuts(usize),
    UnknownReceiver(String),
    IgnoredField(String),
}

pub(super) type CoverageFacts = SortedSet<CoverageFact>;

/// Returns the facts of a search so far.
pub(super) fn of(engine: &Engine<'_>, start: &State) -> CoverageFacts {
    let Engine { settings, space, properties, pruned, starts, .. } = engine;
    let mut all = CoverageFacts::new();

    let unmet = settings.premises.unmet();
    let applies = |number: &usize| {
        let name = settings.invariants[*number].name();
        !properties.is_vacuous(*number, space, &starts[0]) && unmet.iter().all(|(other, _)| other != name)
    };
    all.extend((0..settings.invariants.len()).filter(applies).map(CoverageFact::InvariantApplies));
    all.extend((0..pruned.len()).filter(|number| pruned[*number] > 0).map(CoverageFact::PruneCuts));

    for (number, action) in ActionUse::of_tables(start, space).iter().enumerate() {
        all.extend(action.has_happened.then_some(CoverageFact::ActionHappens(number)));
        all.extend(action.is_cut.then_some(CoverageFact::BudgetCuts(number)));
    }

    let coverage = reported(settings, || Coverage {
        ignored_fields: space.unserialized(start).list(),
        ..Tally::of(space).coverage(start)
    });
    all.extend(coverage.unknown_receivers.into_iter().map(CoverageFact::UnknownReceiver));
    all.extend(coverage.ignored_fields.into_iter().map(CoverageFact::IgnoredField));
    all
}
