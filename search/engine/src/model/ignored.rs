//! The failures that a search which keeps going has already reported.

use framework::sorted::SortedSet;

/// The locations of panics whose steps are not taken, and whether liveness is no longer checked.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ignored {
    panics: SortedSet<String>,
    /// Whether liveness is no longer checked.
    pub liveness: bool,
}

impl Ignored {
    /// Adds a panic by its text. Returns whether its location is new.
    pub fn add_panic(&mut self, text: &str) -> bool {
        self.panics.insert(Self::location(text).to_owned())
    }

    /// Returns whether any panic is ignored.
    pub fn has_panics(&self) -> bool {
        !self.panics.is_empty()
    }

    pub(crate) fn has_panic(&self, text: &str) -> bool {
        self.panics.contains(Self::location(text))
    }

    fn location(text: &str) -> &str {
        text.rsplit_once(", at ").map_or(text, |(_, location)| location)
    }
}
