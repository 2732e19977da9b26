//! An empty crate that cargo compiles again, with all its dependents, when the workspace has been copied or moved.
//!
//! Cargo records absolute paths for sources outside a package's folder. In a copy that includes `target/`, it therefore watches
//! the original's files and ignores edits of the copy's. `env!("CARGO_MANIFEST_DIR")` keeps naming the original, too.
//! A package avoids both by depending on this crate, directly or indirectly. The engine does not, so a copy reuses its build.
