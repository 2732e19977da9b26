//! The choices that make up a system: a pairwise covering array for the first systems, and random ones after it.

use std::fmt;

use xxhash_rust::xxh3::xxh3_64_with_seed;

/// The number of candidates for each row of a covering array. More of them give fewer rows.
const CANDIDATES: usize = 64;

/// Two factors by their positions, each with one of its values.
type Pair = [(usize, usize); 2];

/// The source of the choices in a function that describes a family of systems.
///
/// The first systems of a family do not depend on the seed. Together they have every pair of values of any two
/// [`cover`](Self::cover) calls, so a bug that needs two features meets them. Later systems are random.
///
/// ```
/// use framework::testing::Draw;
///
/// let family = |draw: &mut Draw<'_>| (draw.size(&[3], &[1]), draw.flag(), draw.cover(&["lossy", "fifo"]));
/// let first: Vec<_> = (0..Draw::covering(&family)).map(|number| Draw::nth(&family, number, &mut |_| 0)).collect();
/// assert!(first.len() == 5 && first.contains(&(3, true, "fifo")));
/// ```
pub struct Draw<'a> {
    below: &'a mut dyn FnMut(usize) -> usize,
    /// The values of a covering system; `None` for a random one.
    row: Option<Row>,
    /// The number of values of each factor so far.
    widths: Vec<usize>,
    /// The number of unusual sizes.
    unusual: usize,
}

#[derive(Clone)]
struct Row {
    /// For each factor, the position of its value.
    values: Vec<usize>,
    /// The position of its size among the unusual ones.
    unusual: Option<usize>,
}

impl<'a> Draw<'a> {
    /// Returns a source of random choices. `below(n)` returns a random number below `n`.
    pub fn random(below: &'a mut dyn FnMut(usize) -> usize) -> Self {
        Self { below, row: None, widths: Vec::new(), unusual: 0 }
    }

    /// Returns the system of a family with this number, from 0.
    ///
    /// # Panics
    ///
    /// If the family's calls of [`cover`](Self::cover) depend on its choices.
    pub fn nth<T>(
        family: &dyn Fn(&mut Draw<'_>) -> T,
        number: usize,
        below: &mut dyn FnMut(usize) -> usize,
    ) -> T {
        let (widths, rows) = survey(family);
        let mut fixed = fixed_sequence(number);
        let mut draw = match rows.into_iter().nth(number) {
            None => Draw::random(below),
            row => Draw { row, ..Draw::random(&mut fixed) },
        };
        let system = family(&mut draw);
        assert_eq!(draw.widths, widths, "all systems of a family must cover the same factors");
        system
    }

    /// Returns the number of systems that cover a family.
    pub fn covering<T>(family: &dyn Fn(&mut Draw<'_>) -> T) -> usize {
        survey(family).1.len()
    }

    /// Chooses the value of a factor. The first system has the first value of each, and gets the longest searches.
    pub fn cover<T: Copy>(&mut self, values: &[T]) -> T {
        let covered = self.row.as_ref().and_then(|row| values.get(*row.values.get(self.widths.len())?));
        self.widths.push(values.len());
        covered.copied().unwrap_or_else(|| self.pick(values))
    }

    /// Covers a feature that is off or on.
    pub fn flag(&mut self) -> bool {
        self.cover(&[false, true])
    }

    /// Chooses the size, once for a system. Pairs are covered at the `usual` sizes, since most features do nothing in a tiny system
    /// and are slow to reach in a large one. Each `unusual` size gets one further system.
    pub fn size<T: Copy>(&mut self, usual: &[T], unusual: &[T]) -> T {
        self.unusual = unusual.len();
        let size = self.cover(usual);
        let position = match &self.row {
            Some(row) => row.unusual,
            None => (!unusual.is_empty() && self.percent(40)).then(|| self.below(unusual.len())),
        };
        position.map_or(size, |position| unusual[position])
    }

    /// Chooses a detail, which is not covered: a number below `limit`.
    pub fn below(&mut self, limit: usize) -> usize {
        (self.below)(limit)
    }

    /// Chooses a detail among some values.
    pub fn pick<T: Copy>(&mut self, values: &[T]) -> T {
        values[self.below(values.len())]
    }

    /// Chooses a detail that holds with this chance.
    pub fn percent(&mut self, chance: usize) -> bool {
        self.below(100) < chance
    }
}

impl fmt::Debug for Draw<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Draw").field("widths", &self.widths).finish_non_exhaustive()
    }
}

/// Runs a family once to learn its factors. Returns their widths, and the rows that cover them.
fn survey<T>(family: &dyn Fn(&mut Draw<'_>) -> T) -> (Vec<usize>, Vec<Row>) {
    let mut fixed = fixed_sequence(0);
    let mut draw = Draw::random(&mut fixed);
    family(&mut draw);
    let rows = rows(&draw.widths, draw.unusual);
    (draw.widths, rows)
}

/// Lets usual and unusual sizes alternate, so that both are among the first systems.
fn rows(widths: &[usize], unusual: usize) -> Vec<Row> {
    let array = covering_array(widths);
    let mut rows = Vec::new();
    for position in 0..array.len().max(unusual) {
        let values = &array[position % array.len()];
        if position < array.len() {
            rows.push(Row { values: values.clone(), unusual: None });
        }
        if position < unusual {
            rows.push(Row { values: values.clone(), unusual: Some(position) });
        }
    }
    rows
}

/// Adds rows greedily, so the first ones differ most. Every candidate has a pair that is still missing, so the loop ends.
fn covering_array(widths: &[usize]) -> Vec<Vec<usize>> {
    let values =
        widths.iter().enumerate().flat_map(|(factor, width)| (0..*width).map(move |at| (factor, at)));
    let mut missing: Vec<Pair> = Vec::new();
    for one in values.clone() {
        // A value is also paired with itself, in case there is no other factor.
        missing.extend(
            values.clone().filter(|other| one.0 < other.0 || one == *other).map(|other| [one, other]),
        );
    }
    let has = |row: &[usize], pair: &Pair| pair.iter().all(|(factor, value)| row[*factor] == *value);
    let mut below = fixed_sequence(0);
    let mut array = vec![vec![0; widths.len()]];
    loop {
        missing.retain(|pair| !array.iter().any(|row| has(row, pair)));
        if missing.is_empty() {
            return array;
        }
        let candidates = (0..CANDIDATES).map(|_| {
            let mut row: Vec<usize> = widths.iter().map(|width| below(*width)).collect();
            missing[below(missing.len())].iter().for_each(|(factor, value)| row[*factor] = *value);
            row
        });
        array.extend(candidates.max_by_key(|row| missing.iter().filter(|pair| has(row, pair)).count()));
    }
}

/// Returns arbitrary numbers that depend only on `number`.
fn fixed_sequence(number: usize) -> impl FnMut(usize) -> usize {
    let mut calls = 0_u64;
    move |limit| {
        calls += 1;
        (xxh3_64_with_seed(&calls.to_le_bytes(), number as u64) % limit.max(1) as u64) as usize
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_first_systems_have_every_pair_at_a_usual_size_and_use_no_seed() {
        for widths in [&[3][..], &[2, 2], &[2; 8], &[4, 1, 3, 2, 3, 2]] {
            let family = |draw: &mut Draw<'_>| {
                let size = draw.size(&[3], &[1, 5]);
                let values = Vec::from_iter(widths.iter().map(|width| draw.cover(&[0, 1, 2, 3][..*width])));
                (size, values, draw.below(100))
            };
            let first = 0..Draw::covering(&family);
            let first = Vec::from_iter(first.map(|number| Draw::nth(&family, number, &mut |_| panic!())));
            assert!(first.len() <= 16, "{first:?}");
            assert_eq!(BTreeSet::from_iter(first.iter().map(|system| system.0)), [1, 3, 5].into());
            for a in 0..widths.len() {
                for b in a..widths.len() {
                    let usual = first.iter().filter(|system| system.0 == 3);
                    let pairs = BTreeSet::from_iter(usual.map(|(_, values, _)| (values[a], values[b])));
                    assert_eq!(pairs.len(), if a == b { widths[a] } else { widths[a] * widths[b] });
                }
            }
        }
    }

    #[test]
    fn later_systems_follow_the_seed() {
        let family = |draw: &mut Draw<'_>| (draw.size(&[3], &[5]), draw.flag());
        assert_eq!(Draw::nth(&family, 3, &mut |_| 0), (5, false));
        assert_eq!(Draw::nth(&family, 3, &mut |limit| limit - 1), (3, true));
    }

    #[test]
    #[should_panic(expected = "the same factors")]
    fn a_factor_that_depends_on_another_is_refused() {
        for number in 0..4 {
            Draw::nth(&|draw| draw.flag() && draw.flag(), number, &mut |_| 0);
        }
    }
}
