//! The warnings of a query: likely mistakes in its model or its options.

use framework::sorted::SortedSet;

use super::ledger::NO_DEADLOCK;
use super::omission::Omission;
use super::{Query, vacuity};
use engine::config::Config;
use engine::model::deadlock::PartialEnd;
use engine::model::state::State;

/// The warnings of some searches.
#[derive(Clone, Debug, Default)]
pub(super) struct Warnings {
    setup: SortedSet<String>,
    /// The reason for an omission. It is shown only if no other search makes up for that.
    reasons: SortedSet<(Omission, String)>,
    partial_ends: SortedSet<PartialEnd>,
}

impl Warnings {
    pub(super) fn add(&mut self, sentence: String) {
        self.setup.insert(sentence);
    }

    pub(super) fn explain(&mut self, omission: Omission, reason: String) {
        self.reasons.insert((omission, reason));
    }

    pub(super) fn explains(&self, omission: &Omission) -> bool {
        self.reasons.iter().any(|(explained, _)| explained == omission)
    }

    pub(super) fn merge(&mut self, other: Self) {
        self.setup.extend(other.setup);
        self.reasons.extend(other.reasons);
        self.partial_ends.extend(other.partial_ends);
    }

    /// Adds what the options, the nodes and the properties show after a search from `start`.
    pub(super) fn collect(&mut self, query: &Query, start: &State, config: &Config) {
        self.setup.extend(start.locals.iter().flat_map(|local| local.node.warnings()).map(str::to_owned));
        if query.capacity.is_some() && !start.links().consume() {
            self.add(
                "`capacity` has no effect on duplicating links, which keep one copy of each message"
                    .to_owned(),
            );
        }
        self.partial_ends.extend(config.partial_ends.to_vec());
        if let Some(flaw) = config.flaw.get() {
            self.add(format!(
                "a reduced search failed its final check, so its result was discarded. Please report this bug in the checker: {flaw}"
            ));
        }

        for (name, mismatch) in vacuity::mismatches(query, start) {
            let subject = if name == NO_DEADLOCK { "an end state".to_owned() } else { format!("`{name}`") };
            let reason = format!("{subject} asks for {mismatch}");
            self.explain(Omission::Vacuous(name), reason);
        }
    }

    /// Describes the ends of runs that satisfy only some goals, if there are any.
    pub(super) fn partial_ends(&self) -> Option<String> {
        let mut ends = Vec::from_iter(&self.partial_ends);
        ends.dedup_by_key(|end| &end.unmet);
        let ends = Vec::from_iter(ends.iter().map(|end| format!("at `{}` without `{}`", end.met, end.unmet)));
        (!ends.is_empty()).then(|| ends.join(", or "))
    }

    /// Returns the warnings about the options and the nodes, which also bear on a counterexample.
    pub(super) fn on_setup(&self) -> Vec<String> {
        self.setup.iter().cloned().collect()
    }

    /// Returns the warnings of a report without a counterexample, which has these omissions and missed goals.
    pub(super) fn of_report(&self, omissions: &[Omission], missed: &[String]) -> Vec<String> {
        let mut warnings = self.on_setup();
        let is_missed =
            |omission: &Omission| matches!(omission, Omission::Vacuous(name) if missed.contains(name));
        let reasons =
            self.reasons.iter().filter(|(omission, _)| omissions.contains(omission) || is_missed(omission));
        warnings.extend(reasons.map(|(_, reason)| reason.clone()));

        let strays = Vec::from_iter(omissions.iter().filter_map(|omission| match omission {
            Omission::UnknownReceiver(message) => Some(message.as_str()),
            _ => None,
        }));
        if !strays.is_empty() {
            warnings.push(format!("sent to an address that no node has: {}", strays.join(", ")));
        }

        if let Some(ends) = self.partial_ends() {
            warnings.push(format!(
                "some runs come to rest {ends}. Say where a run may end with `Model::ends_when`; if both are needed, check `livelock`"
            ));
        }
        if omissions.iter().any(|omission| matches!(omission, Omission::SkippedField(_))) {
            warnings.push(
                "states that differ only in a skipped field count as one. Serialize the field, or name it in `Node::HARMLESS` if no property depends on it"
                    .to_owned(),
            );
        }
        warnings
    }
}
