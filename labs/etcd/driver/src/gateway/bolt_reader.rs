//! A reader of files in the format of bbolt. The file is untrusted: every offset is checked, and the work is linear in its size.

use std::collections::BTreeMap;

use super::bolt::{BRANCH, HEAD, LEAF, MAGIC, fnv};

/// Keys and values, in order.
pub(crate) type Entries<'a> = Vec<(&'a [u8], &'a [u8])>;

/// Reads a number of `N` bytes.
fn number<const N: usize>(bytes: &[u8], at: usize) -> Option<usize> {
    let mut word = [0; 8];
    word[..N].copy_from_slice(bytes.get(at..)?.get(..N)?);
    u64::from_le_bytes(word).try_into().ok()
}

/// Returns the transaction, the page size and the root bucket of a valid meta page.
fn meta(page: &[u8]) -> Option<(usize, usize, &[u8])> {
    let (meta, sum) = page.get(HEAD..HEAD + 64)?.split_at(56);
    let is_valid = meta.starts_with(&MAGIC.to_le_bytes())
        && number::<4>(meta, 4)? == 2
        && sum == fnv(meta).to_le_bytes();
    is_valid.then_some((number::<8>(meta, 48)?, number::<4>(meta, 8)?, &meta[16..32]))
}

/// Returns the top-level buckets by their names; `None` if the file is malformed.
pub(crate) fn buckets(file: &[u8]) -> Option<BTreeMap<&[u8], Entries<'_>>> {
    let first = meta(file)?;
    let (_, page_size, root) = meta(file.get(first.1..)?).map_or(first, |second| first.max(second));
    // The bytes of an inline bucket are read twice.
    let mut reader = Reader { file, page_size, budget: 2 * file.len() };
    reader.bucket(root)?.into_iter().map(|(name, bucket)| Some((name, reader.bucket(bucket)?))).collect()
}

struct Reader<'a> {
    file: &'a [u8],
    page_size: usize,
    /// The bytes that may still be read. Pages that form a cycle or overlap use it up.
    budget: usize,
}

impl<'a> Reader<'a> {
    fn page(&self, id: usize) -> Option<&'a [u8]> {
        self.file.get(id.checked_mul(self.page_size)?..).filter(|page| number::<8>(page, 0) == Some(id))
    }

    fn bucket(&mut self, bucket: &'a [u8]) -> Option<Entries<'a>> {
        let root = match number::<8>(bucket, 0)? {
            0 => bucket.get(HEAD..)?,
            id => self.page(id)?,
        };
        let (mut pages, mut entries) = (vec![root], Entries::new());
        while let Some(page) = pages.pop() {
            let (kind, count) = (u16::try_from(number::<2>(page, 8)?).ok()?, number::<2>(page, 10)?);
            self.budget = self.budget.checked_sub(HEAD * (count + 1))?;
            let elements = (1..=count).map(|place| page.get(place * HEAD..));
            match kind {
                BRANCH => {
                    for element in elements.rev() {
                        pages.push(self.page(number::<8>(element?, 8)?)?);
                    }
                }
                LEAF => {
                    for element in elements {
                        let [at, key, value] = [4, 8, 12].map(|at| number::<4>(element?, at));
                        let (key, rest) = element?.get(at?..)?.split_at_checked(key?)?;
                        let value = rest.get(..value?)?;
                        self.budget = self.budget.checked_sub(key.len() + value.len())?;
                        entries.push((key, value));
                    }
                }
                _ => return None,
            }
        }
        entries.is_sorted_by(|a, b| a.0 < b.0).then_some(entries)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gateway::bolt;

    #[test]
    fn a_file_reads_back_and_no_damage_panics() {
        let written: Vec<_> = (0..7).map(|i| (vec![i; 3000], vec![i; usize::from(i) * 900])).collect();
        let mut file = bolt::file(&[("empty", Vec::new()), ("long", written.clone())]);
        let expected = written.iter().map(|(key, value)| (&key[..], &value[..])).collect();
        assert_eq!(buckets(&file), Some([(&b"empty"[..], Vec::new()), (b"long", expected)].into()));
        let mut refused = 0;
        for at in (0..file.len()).filter(|at| at % 4096 < 80) {
            for bit in 0..8 {
                file[at] ^= 1 << bit;
                refused += usize::from(buckets(&file).is_none());
                file[at] ^= 1 << bit;
            }
        }
        assert!(refused > 1000, "{refused}");
    }
}
