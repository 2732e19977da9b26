//! Gives every build of the workspace the same features; the manifest does all the work.
//!
//! Cargo unifies features over the selected packages, and counts dev-dependencies only when it builds tests or examples. Without
//! this default member, `cargo lab`, `cargo test` and `cargo test --workspace` would each compile the engine and the labs.
//! `tests/project/features/check` names the features that are missing here.
