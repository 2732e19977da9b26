//! Tells the crate its optimization level, for which Rust has no `cfg`, and the version under which it is published.

use std::{env, fs};

/// The course's repository has this file, and publishes its crates with that version instead of their own.
const RELEASE: &str = "../../handout/VERSION";

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-env=OPT_LEVEL={}", env::var("OPT_LEVEL").unwrap_or_default());

    let release = fs::read_to_string(RELEASE).inspect(|_| println!("cargo::rerun-if-changed={RELEASE}"));
    let release = release.ok().filter(|text| text.trim().split('.').all(|part| part.parse::<u64>().is_ok()));
    let version = release.unwrap_or_else(|| env!("CARGO_PKG_VERSION").to_owned());
    println!("cargo::rustc-env=PUBLIC_VERSION={}", version.trim());
}
