//! The build script, whose output is out of date in any other folder.

fn main() {
    // The path must be absolute. Cargo's fingerprint has it relative to the package if it is inside, and in a copy it no longer is.
    let folder = std::env::var("CARGO_MANIFEST_DIR").expect("cargo sets it for build scripts");
    println!("cargo::rerun-if-changed={folder}/src/build.rs");
}
