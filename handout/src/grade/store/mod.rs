//! The test results in a grading folder. No mark is applied to what is stored here.

pub(super) mod class;
pub(super) mod downloads;
pub(super) mod earlier;
pub(super) mod files;
pub(super) mod grades;
pub(super) mod log;
pub(super) mod shard;
pub(super) mod stored;
