//! The programs that tests of the commands start.

use std::path::{Path, PathBuf};

/// The driver of a lab whose server misbehaves on request. Cargo builds it with the tests of this package.
pub(crate) fn hostile_lab() -> PathBuf {
    Path::new(env!("CARGO_BIN_EXE_viewer-for-tests")).with_file_name("examples").join("hostile")
}
