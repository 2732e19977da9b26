//! The parts of a state's past that a trace shows beside its events.

use framework::testing::Envelope;
use framework::testing::picture::Picture;

use super::State;

#[doc(hidden)]
impl State {
    /// Returns the stages that have ended on the way here, each with the depth at its end.
    pub fn ended_stages(&self) -> &[(u32, String)] {
        &self.past.stages
    }

    /// Returns the messages that a test has dropped and not put back, each with the depth at that time.
    pub fn past_drops(&self) -> &[(u32, Envelope)] {
        &self.past.drops
    }

    /// Returns whether its history begins after an ordinary `init` of each node.
    pub fn has_plain_start(&self) -> bool {
        !self.is_recorded && self.interrupted_inits == 0
    }

    /// Returns the picture of its system.
    pub fn picture(&self) -> Option<&Picture> {
        self.picture.as_ref()
    }
}
