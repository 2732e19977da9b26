//! The attempts that take turns with the long search, and would replace its result: weaker links, and the partial-order reduction.
//!
//! Either can be a thousand times as fast as that search, or hopeless. So their share of its time follows their [prospects](Prospect).

use crate::strategy::work::{Paused, Prospect, RIVALS, Work};

/// A rival that gains gets this many times the work of the long search.
const GAINING_SHARE: Work = 4;

/// The long search gets this many times the work of a doubtful rival.
const DOUBTFUL_PART: Work = 32;

/// The time that each rival may still use.
#[derive(Default)]
pub(in crate::query) struct Shares {
    /// Negative after a round that took more than was left.
    credits: [i64; RIVALS],
}

impl Shares {
    /// Gives the rivals of a paused search their turns. `spend` gets the work of that search and then of each turn, and may end them.
    /// Returns whether the search should continue.
    pub(in crate::query) fn serve(
        &mut self,
        paused: Paused<'_>,
        spend: &mut dyn FnMut(Work) -> bool,
    ) -> bool {
        let Paused { work, rivals, is_over } = paused;
        if !spend(work) {
            return false;
        }

        for (rival, credit) in rivals.into_iter().zip(&mut self.credits) {
            *credit += rival.prospect().map_or(0, |prospect| share(prospect, work)).cast_signed();
            while let Some(prospect) = rival.prospect()
                && (*credit > 0 || is_over && rival.runs_alone(prospect))
            {
                let work = rival.advance();
                *credit -= work.cast_signed();
                if !spend(work) {
                    return false;
                }
            }
        }
        true
    }
}

/// Returns the work that a rival gets for some work of the long search.
fn share(prospect: Prospect, work: Work) -> Work {
    match prospect {
        Prospect::Gains => work * GAINING_SHARE,
        Prospect::Doubtful => work / DOUBTFUL_PART,
    }
}
