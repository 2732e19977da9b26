//! Serves as cargo's `RUSTC_WRAPPER`; `host::counters` says why.

use std::ffi::OsStr;
use std::process::Command;
use std::{env, io};

/// Runs the compiler that the arguments name, with further flags if one of its arguments is the mark. Returns its exit code.
pub(crate) fn compile(mark: &OsStr, flags: &str) -> io::Result<i32> {
    let mut arguments = env::args_os().skip(1);
    let mut rustc = Command::new(arguments.next().unwrap_or_default());
    rustc.args(arguments);

    if rustc.get_args().any(|argument| argument == mark) {
        rustc.args(flags.split(' '));
    }
    Ok(rustc.status()?.code().unwrap_or(1))
}
