//! The answers to the [questions](trace::question) of a viewer: the effects of events, the states that can follow, the steps that
//! are needed. Drivers and test suites both answer them; each builds the [`Ground`] in its own way.
//!
//! | File | Responsibility |
//! |---|---|
//! | `ground.rs` | repeats the events of the path |
//! | `resolve.rs` | finds the event of the running system for an event of a file |
//! | `perform.rs`, `seek.rs`, `orders.rs` | the answers |
//! | `debug.rs` | runs one handler for a debugger |
//! | `count.rs` | saves the effects and the coverage counters of each event |
//! | `explain.rs` | adds the handlers to a recorded trace, and the first step that breaks an explaining rule |
//! | `survey.rs` | follows a stall to its end, and says what has blocked progress |

mod cause;
mod count;
mod debug;
mod explain;
mod ground;
mod orders;
mod path;
mod perform;
mod resolve;
mod seek;
mod survey;

pub use cause::{Breaches, Inquiry, symptom};
pub use debug::{debug, debug_job};
pub use explain::{first_wrong_step, record, record_missed, way_to_wrong_step};
pub use ground::{Ground, delivery_of};
pub use perform::{perform, perform_with_rules};
pub use survey::{Stall, Survey, is_embedded};
