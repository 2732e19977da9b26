//! Runs one alternative of `auto` by itself. The engine's tests do so, since their systems are too small for `auto` to try one.

use super::partial_order::PartialOrder;
use super::weaker::{Weakening, Weaker, WeakerSearches};
use crate::config::Config;
use crate::model::state::State;
use crate::results::Results;
use crate::settings::Settings;

/// Returns whether the settings' properties can be proved on these weaker links.
pub fn is_proved_on(weakening: Weakening, starts: &[State], settings: &Settings) -> bool {
    let config = &Config::new(settings, starts, &[]);
    let starts = &State::with_crashes_in_init(starts, config);
    let options = Weaker { weakenings: &[weakening], ..Weaker::default() };

    let mut weaker = WeakerSearches::new(starts, config, options, false);
    weaker.start_next();
    while weaker.alternatives().next().is_some() {
        weaker.advance(0);
    }
    weaker.proof.is_some()
}

/// Returns the results of the partial-order reduction, if it applies and has any.
pub fn with_persistent_sets(starts: &[State], settings: &Settings) -> Option<Results> {
    let config = &Config::new(settings, starts, &[]);

    let mut partial_order = PartialOrder::new(starts, config, true);
    partial_order.refine();
    partial_order.start();
    while partial_order.alternative().is_some() {
        partial_order.advance();
    }
    partial_order.take_result().map(|searched| searched.results)
}
