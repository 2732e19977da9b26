//! The library and the commands, as a user outside the course sees them. The script `tests/install` tests installation.
#![cfg(test)]

mod agreement;
mod checks;
mod commands;
#[path = "../../template/protocol.rs"]
mod protocol;
mod register;
