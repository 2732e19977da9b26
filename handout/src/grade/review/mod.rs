//! Computes each student's grade from the results, the marks and the roster, and flags the cases that need a review.

pub(super) mod enrollment;
pub(super) mod falls;
pub(super) mod machine;
pub(super) mod offers;
pub(super) mod paste;
mod platform;
pub(super) mod questions;
pub(super) mod reason;
pub(super) mod student;
pub(super) mod students;
pub(super) mod ties;
