//! The one list of properties for guided tests and for `--steps true`, so that a rule of one part is checked in all later ones.

use framework::testing::{Predicate, StepPredicate};

use crate::admin::AdminCommand;
use crate::design::Design;
use crate::options::Options;
use crate::predicates::snapshot::logs_stay_compacted;
use crate::predicates::{self as p, Group};

/// Returns the properties that are too slow for every search: those of steps, and those that run copies of servers. They also hold for a
/// solution that ignores the options of a part which it has skipped.
///
/// `commands` are those of all administrators, or `None` if the system can have no administrator.
pub fn thorough_properties<D: Design + Default>(
    group: &Group<D::Server>,
    options: &Options,
    commands: Option<Vec<AdminCommand>>,
    has_leases: bool,
) -> (Vec<Predicate>, Vec<StepPredicate>) {
    let is_administered = commands.is_some();
    let mut steps = group.step_invariants();
    steps.extend([p::matching_entries_stay::<D::Server>(), p::pre_votes_keep_the_term::<D::Server>()]);
    steps.extend(group.cause_invariants(is_administered));
    steps.extend(is_administered.then(|| p::new_voters_have_caught_up(group)));

    let is_transfer = |command: &AdminCommand| matches!(command, AdminCommand::TransferLeadership(_));
    let (transfers, changes): (Vec<_>, Vec<_>) = commands.into_iter().flatten().partition(is_transfer);
    let mut states = Vec::from_iter((!changes.is_empty()).then(|| p::changes_happen_once(group, changes)));
    // A pipelining leader does part of its work after the handler.
    if !options.pipelining {
        steps.extend((!transfers.is_empty()).then(p::handover_stops_commands::<D::Server>));
        states.extend(options.snapshot_every.map(logs_stay_compacted::<D::Server>));
        // A lease answers reads without confirmations, and the copies do not keep its time.
        if !has_leases {
            states.extend(options.check_quorum.then(|| p::answers_keep_the_leader(group)));
            states.extend(options.read_index.then(|| p::reads_need_a_majority::<D>(group)));
        }
    }
    (states, steps)
}
