//! The meaning of an entry's name in a download.

use std::collections::BTreeMap;

use crate::grade::intake::origin::Origin;

/// See the module.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Label {
    /// The name of the submission: the same for all uploads of a student.
    pub(super) owner: String,
    /// The name that the student gave to the file.
    pub(super) file: String,
    pub(super) origin: Origin,
}

/// Labels by the names of their entries.
pub(super) type Labels = BTreeMap<String, Label>;

pub(super) fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Removes what platforms and browsers add to a repeated name: `server-1.rs`, `server (1).rs`, or a UUID as Canvas does.
pub(super) fn without_counter(file: &str) -> String {
    let (stem, ending) = file.split_at(file.find('.').unwrap_or(file.len()));
    let is_uuid = |text: &str| {
        text.split('-').map(str::len).eq([0, 8, 4, 4, 4, 12])
            && text.chars().all(|c| c == '-' || c.is_ascii_hexdigit())
    };
    let unique = stem.split_at_checked(stem.len().saturating_sub(37)).filter(|(_, rest)| is_uuid(rest));
    let counted =
        stem.strip_suffix(')').and_then(|stem| stem.rsplit_once('(')).or_else(|| stem.rsplit_once('-'));
    let split = unique.or(counted.filter(|(_, counter)| is_number(counter)));
    split.map_or(stem, |(stem, _)| stem.trim_end()).to_owned() + ending
}
