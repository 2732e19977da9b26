//! The facts in a grading folder: the uploads, their files and their results. No mark is applied to what is stored here.

pub(super) mod files;
pub(super) mod grades;
pub(super) mod results;
pub(super) mod shard;
pub(super) mod stored;
pub(super) mod uploads;
pub(super) mod work;
