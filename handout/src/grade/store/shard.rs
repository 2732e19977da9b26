//! A part of the work to test, for one of several machines. The hash of the work alone decides to which shard it belongs.

use std::str::FromStr;

use anyhow::{Context, Error, Result};

/// One of a number of shards; the first is number 1.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Shard {
    number: u32,
    of: u32,
}

impl FromStr for Shard {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self> {
        let shard = text
            .split_once('/')
            .and_then(|(number, of)| Some(Self { number: number.parse().ok()?, of: of.parse().ok()? }));
        shard
            .filter(|shard| (1..=shard.of).contains(&shard.number))
            .context("the third of ten shards is `3/10`, the last `10/10`")
    }
}

impl Shard {
    pub(crate) fn has(self, hash: &str) -> bool {
        u32::from_str_radix(&format!("{hash:.8}"), 16).unwrap_or(0) % self.of + 1 == self.number
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_work_is_in_exactly_one_shard() {
        let shards = ["1/3", "2/3", "3/3"].map(|text| text.parse::<Shard>().unwrap());
        for work in 0..100_u8 {
            assert_eq!(shards.iter().filter(|shard| shard.has(&format::hash(&[work]))).count(), 1);
        }
        assert!(["0/3", "4/3", "3", "1/0"].iter().all(|text| text.parse::<Shard>().is_err()));
    }
}
