//! The command `grade`, without compiling: each upload states the points that it earns.

mod exports;
mod flags;
mod folder;
mod marks;
mod model;
mod platforms;
mod repositories;
mod terms;
mod uploads;

use std::cell::Cell;

/// Random choices that follow from a text.
struct Dice(String, Cell<u64>);

impl Dice {
    fn new(seed: String) -> Self {
        Self(seed, Cell::new(0))
    }

    /// Returns dice that fall the same way in every download.
    fn about(&self, subject: &str) -> Self {
        Self(format!("{} {subject}", self.0), Cell::new(0))
    }

    fn below(&self, end: usize) -> usize {
        let text = format!("{} {}", self.0, self.1.replace(self.1.get() + 1));
        usize::from_str_radix(&format::hash(text.as_bytes())[..8], 16).unwrap() % end
    }

    fn one_in(&self, chances: usize) -> bool {
        self.below(chances) == 0
    }

    fn pick<T: Copy>(&self, all: &[T]) -> T {
        all[self.below(all.len())]
    }
}
