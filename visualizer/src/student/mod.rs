//! The commands for a student's copy of the handout: `choose`, `submit`, `update` and `watch`.

pub(crate) mod choose;
mod hints;
mod rehearsal;
pub(crate) mod submit;
pub(crate) mod update;
pub(crate) mod watch;
