//! The run-time switch between mutants. A copy of this file becomes a module of every mutated file.

use std::cmp::Ordering;
use std::io::Write;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

/// The active mutant; 0 for the reference.
static ACTIVE: LazyLock<usize> = LazyLock::new(|| {
    std::env::var("MUTANT").map_or(0, |number| number.parse().expect("`MUTANT` is a number"))
});

/// Returns whether a mutant is active. It is called only where that makes a difference, and the reference logs the first such call.
pub(super) fn on(mutant: usize) -> bool {
    if *ACTIVE == 0 {
        log(mutant, "differs");
    }
    *ACTIVE == mutant
}

fn log(mutant: usize, what: &str) {
    static LOGGED: [AtomicBool; 1 << 16] = [const { AtomicBool::new(false) }; 1 << 16];
    if !LOGGED[mutant].load(Relaxed) {
        LOGGED[mutant].store(true, Relaxed);
        let path = std::env::var_os("MUTANT_LOG").expect("`MUTANT_LOG` names a file");
        let mut file = std::fs::OpenOptions::new().append(true).open(path).expect("the log exists");
        file.write_all(format!("{what} {mutant}\n").as_bytes()).expect("the log is writable");
    }
}

/// Evaluates an order comparison. The mutant has the opposite result for equal operands.
pub(super) fn bound<A: PartialOrd<B> + ?Sized, B: ?Sized>(
    mutant: usize,
    compare: fn(&A, &B) -> bool,
    left: &A,
    right: &B,
) -> bool {
    compare(left, right) != (left == right && on(mutant))
}

/// Evaluates `min` or `max`. The first mutant always returns the left operand, and the second the right one.
pub(super) fn pick<T: Ord + Clone>(first: usize, choose: fn(T, T) -> T, left: T, right: T) -> T {
    let chosen = choose(left.clone(), right.clone());
    if chosen != left && on(first) {
        left
    } else if chosen != right && on(first + 1) {
        right
    } else {
        chosen
    }
}

/// Evaluates a quantity. The mutant has another one in its place.
pub(super) fn confuse<T: PartialEq>(mutant: usize, right: T, wrong: impl FnOnce() -> T) -> T {
    if *ACTIVE != 0 && *ACTIVE != mutant {
        return right;
    }
    let wrong = wrong();
    if wrong != right && on(mutant) { wrong } else { right }
}

/// The operands of `==`. The first mutant makes it `<=`, and the second `>=`.
///
/// The source text does not show whether they are ordered. `(&Pair(..)).equal(..)` resolves to [`Ordered`] if they are, and otherwise,
/// with one more reference, to [`Unordered`].
pub(super) struct Pair<'a, A: ?Sized, B: ?Sized>(pub(super) &'a A, pub(super) &'a B);

pub(super) trait Ordered {
    fn equal(&self, first: usize) -> bool;
}

impl<A: PartialOrd<B> + ?Sized, B: ?Sized> Ordered for Pair<'_, A, B> {
    fn equal(&self, first: usize) -> bool {
        let is_concerned = [0, first, first + 1].contains(&*ACTIVE);
        // The order of addresses has no meaning.
        let name = std::any::type_name::<A>();
        if is_concerned && name.contains("Address") && !name.contains("u64") {
            return Unordered::equal(&self, first);
        }
        match self.0.partial_cmp(self.1) {
            Some(Ordering::Equal) => true,
            Some(Ordering::Less) => on(first),
            Some(Ordering::Greater) => on(first + 1),
            None => false,
        }
    }
}

pub(super) trait Unordered {
    fn equal(&self, first: usize) -> bool;
}

impl<A: PartialEq<B> + ?Sized, B: ?Sized> Unordered for &Pair<'_, A, B> {
    fn equal(&self, first: usize) -> bool {
        if *ACTIVE == 0 {
            log(first, "void");
            log(first + 1, "void");
        }
        self.0 == self.1
    }
}
