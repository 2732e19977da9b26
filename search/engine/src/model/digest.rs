//! Digests of a piece of code with its input, the same in every process. A supervised search notes them before it runs
//! the code.

use std::fmt;

use framework::Address;
use framework::model::{CrashPoint, Stimulus, Transition};
use host::supervisor::Activity;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Identifies a predicate and the state it looks at.
pub(crate) fn of_predicate(name: &str, state: u64) -> u64 {
    xxh3_64_with_seed(name.as_bytes(), state ^ Activity::Predicate as u64)
}

/// Identifies a node in a state of its own; [`of_input`] adds the event.
pub(crate) fn of_local(address: Address, local_bytes: &[u8]) -> u64 {
    xxh3_64_with_seed(local_bytes, xxh3_64_with_seed(address.to_string().as_bytes(), 0))
}

/// Identifies a handler's whole input.
pub(crate) fn of_input(local: u64, transition: Transition<'_>) -> u64 {
    let stimulus = match transition {
        Transition::Handle(stimulus) => stimulus,
        Transition::Crash => return xxh3_64_with_seed(b"crash", local),
        Transition::Stutter => return xxh3_64_with_seed(b"stutter", local),
        Transition::CrashIn { input, before } => {
            let point = match before {
                CrashPoint::Persist(number) => number,
                CrashPoint::Send(number) => !number,
            };
            return xxh3_64_with_seed(&point.to_le_bytes(), of_input(local, input.into()));
        }
    };

    match stimulus {
        Stimulus::Init => xxh3_64_with_seed(b"init", local),
        Stimulus::Restart => xxh3_64_with_seed(b"restart", local),
        Stimulus::Message { from, message } => {
            let from = xxh3_64_with_seed(from.to_string().as_bytes(), 1);
            xxh3_64_with_seed(message.bytes(), local ^ from)
        }
        Stimulus::Timer(timer) => {
            let mut lengths = [0; 32];
            lengths[..16].copy_from_slice(&timer.length.at_least().as_nanos().to_le_bytes());
            lengths[16..].copy_from_slice(&timer.length.at_most().as_nanos().to_le_bytes());
            xxh3_64_with_seed(timer.timer.bytes(), local ^ xxh3_64_with_seed(&lengths, 2))
        }
        Stimulus::Action(value) => xxh3_64_with_seed(value.bytes(), xxh3_64_with_seed(b"action", local)),
        Stimulus::Choice(value) => xxh3_64_with_seed(value.bytes(), xxh3_64_with_seed(b"option", local)),
    }
}

/// A handler as the journal names it: `on_message(Message)`. The type stands for the message, whose `Debug` is code that
/// may not return.
pub(crate) struct HandlerName(&'static str, &'static str);

impl HandlerName {
    pub(crate) fn of(transition: Transition<'_>) -> Self {
        match transition.input() {
            None => Self("crash", ""),
            Some(Stimulus::Init) => Self("init", ""),
            Some(Stimulus::Restart) => Self("recover", ""),
            Some(Stimulus::Message { message, .. }) => Self("on_message", message.type_name()),
            Some(Stimulus::Timer(timer)) => Self("on_timer", timer.timer.type_name()),
            Some(Stimulus::Action(value) | Stimulus::Choice(value)) => Self("on_timer", value.type_name()),
        }
    }
}

impl fmt::Display for HandlerName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self(handler, of) = self;
        if of.is_empty() { f.write_str(handler) } else { write!(f, "{handler}({of})") }
    }
}
