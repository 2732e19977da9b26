//! Stands in for `linux.rs` on other systems, where only the commands without a sandbox work.

use anyhow::{Result, bail};

use super::jail::View;

fn unsupported() -> Result<()> {
    bail!(
        "the sandbox for students' code needs Linux; run this command on a Linux machine or VM, or use `cargo handout gradescope`"
    )
}

/// Fails: this is the first step of every command with a sandbox.
pub(crate) fn close_memory() -> Result<()> {
    unsupported()
}

pub(super) fn enter(_: &View) -> Result<()> {
    unsupported()
}

pub(super) fn give_up_rights() -> Result<()> {
    unsupported()
}

pub(crate) fn processors() -> Vec<usize> {
    Vec::new()
}

pub(super) fn pin(_: &[usize]) -> Result<()> {
    unsupported()
}
