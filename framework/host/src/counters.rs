//! The settings under which cargo builds some packages with coverage counters, for `cargo lab` and for the grader.
//!
//! `RUSTFLAGS` would compile the engine again. So these packages get a profile setting of their own, under which cargo keeps their builds
//! apart, and a wrapper of `rustc`, which cargo does not fingerprint, instruments the crates that have that setting.

/// The profile setting that marks a crate.
const MARK: &str = "codegen-units=251";
/// The flags of LLVM's continuous mode, in which the counters are a mapped file: current at any time, and after a kill.
const CONTINUOUS: &str = if cfg!(target_os = "macos") {
    "-Clink-arg=-Wl,-sectalign,__DATA,__llvm_prf_cnts,0x4000,-sectalign,__DATA,__llvm_prf_bits,0x4000,-sectalign,__DATA,__llvm_prf_data,0x4000"
} else {
    "-Cllvm-args=-runtime-counter-relocation"
};

/// Returns the environment in which the program `coverage` is that wrapper.
pub fn wrapper_variables() -> [(&'static str, String); 2] {
    [("COVERAGE_MARK", MARK.to_owned()), ("COVERAGE_FLAGS", format!("-Cinstrument-coverage {CONTINUOUS}"))]
}

/// Returns the wrapper as a script for Unix. The grader needs it for earlier handouts, whose `coverage` cannot act as one.
pub fn wrapper() -> String {
    format!(
        "#!/bin/sh\ncase \" $* \" in *\" {MARK} \"*) exec \"$@\" -Cinstrument-coverage {CONTINUOUS};; esac\nexec \"$@\"\n"
    )
}

/// Returns the arguments of cargo that give a package counters.
pub fn arguments(package: &str) -> [String; 3] {
    [MARK, "opt-level=0", "debug=false"]
        .map(|setting| format!("--config=profile.dev.package.{package}.{setting}"))
}
