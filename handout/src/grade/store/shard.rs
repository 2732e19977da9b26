//! A part of a class, for one of several machines.
//!
//! The name of a submission alone decides to which shard it belongs. So shards are disjoint and complete, even if submissions
//! arrive after some machines have begun.

use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;
use std::str::FromStr;

use anyhow::{Error, Result, ensure};
use format::hash;
use serde::{Deserialize, Serialize};

use crate::grade::store::stored;

/// The file with the names of the whole class as a machine saw it, in the folder of its results.
const CLASS: &str = "class.json";

/// One of a number of shards; the first is number 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Shard {
    pub(crate) number: u32,
    pub(crate) of: u32,
}

impl FromStr for Shard {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let parse = || text.split_once('/').map(|(number, of)| (number.parse().ok(), of.parse().ok()));
        let Some((Some(number), Some(of))) = parse() else { return Err(Error::msg(EXPECTED)) };
        ensure!((1..=of).contains(&number), EXPECTED);
        Ok(Self { number, of })
    }
}

const EXPECTED: &str = "the third of ten shards is `3/10`, the last `10/10`";

impl fmt::Display for Shard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.number, self.of)
    }
}

impl Shard {
    /// Returns the shard of a submission, of this number of shards.
    pub(crate) fn holding(name: &str, of: u32) -> Self {
        let hash = u64::from_str_radix(&hash(name.as_bytes())[..16], 16).expect("a hash is hexadecimal");
        let number = hash % u64::from(of.max(1)) + 1;
        Self { number: u32::try_from(number).expect("at most `of`"), of }
    }

    /// Returns whether a submission belongs to it.
    pub(crate) fn has(self, name: &str) -> bool {
        Self::holding(name, self.of) == self
    }
}

/// Keeps the names of the whole class in a folder of results, so that a submission without a result is noticed.
pub(crate) fn keep_class<'a>(names: impl Iterator<Item = &'a str>, out: &Path) -> Result<()> {
    stored::write(&out.join(CLASS), &BTreeSet::from_iter(names))
}

/// Reads the names that [`keep_class`] has kept.
pub(crate) fn read_class(out: &Path) -> Result<BTreeSet<String>> {
    stored::read(&out.join(CLASS), 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_submission_is_in_one_shard_and_shards_are_about_equal() {
        for of in [1, 2, 3, 10] {
            let mut sizes = vec![0; of as usize];
            for number in 0..1000 {
                let name = format!("student-{number}");
                let having: Vec<u32> =
                    (1..=of).filter(|number| Shard { number: *number, of }.has(&name)).collect();
                assert_eq!(having.len(), 1, "{name} of {of}");
                sizes[having[0] as usize - 1] += 1;
            }
            assert!(sizes.iter().all(|size| size * of > 700), "{sizes:?}");
        }
        // Machines with different versions of this program must agree.
        assert_eq!(["ada", "bob", "eve"].map(|name| Shard::holding(name, 10).number), [9, 1, 10]);
    }

    #[test]
    fn shards_are_counted_from_one() {
        let parse = |text: &str| text.parse::<Shard>().map(|shard| shard.to_string()).ok();
        assert_eq!(parse("10/10").as_deref(), Some("10/10"));
        for wrong in ["", "3", "0/3", "4/3", "1/0", "-1/3", "1/3/5", "a/b"] {
            assert_eq!(parse(wrong), None, "{wrong}");
        }
    }
}
