//! Tells the crate its optimization level, for which Rust has no `cfg`, and whether it is built from a package.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-env=OPT_LEVEL={}", std::env::var("OPT_LEVEL").unwrap_or_default());
    println!("cargo::rustc-env=IS_PACKAGE={}", std::path::Path::new("Cargo.toml.orig").exists());
}
