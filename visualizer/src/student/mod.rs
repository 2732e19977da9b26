//! The commands for a student's copy of the handout: `choose`, `submit`, `update` and `watch`.

pub(crate) mod choose;
mod hints;
pub(crate) mod old_names;
mod rehearsal;
pub(crate) mod submit;
pub(crate) mod update;
pub(crate) mod watch;
