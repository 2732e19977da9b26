//! Gives the tests of single packages the features of the whole workspace; the manifest does all the work.
//!
//! `cargo test-package NAME` selects this package beside the named one, so it reuses what other commands have compiled.
