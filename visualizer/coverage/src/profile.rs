//! Reads the counters of each function from one of LLVM's raw profiles.
//!
//! `llvm_profparser` assumes that the counters follow one another without gaps, and on Windows they do not. So this module follows the
//! pointers itself in the format of the pinned compiler, and leaves other formats to the library.

use std::path::Path;
use std::{fs, io};

/// The first two words of that format: the mark of 64-bit programs, and the version.
const MAGIC: u64 = u64::from_be_bytes(*b"\xfflprofr\x81");
const VERSION: u64 = 11;

const HEADER_BYTES: usize = 152;
const RECORD_BYTES: usize = 72;

/// The counters of a function.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Function {
    /// The hashes of its name and of its body.
    pub(crate) key: (u64, u64),
    pub(crate) counts: Vec<u64>,
}

pub(crate) fn read(path: &Path) -> io::Result<Vec<Function>> {
    let bytes = fs::read(path)?;
    if word(&bytes, 0) == Some(MAGIC) && word(&bytes, 1) == Some(VERSION) {
        return parse(&bytes).ok_or_else(|| io::Error::other(format!("`{}` is damaged", path.display())));
    }
    read_contiguous(path)
}

fn read_contiguous(path: &Path) -> io::Result<Vec<Function>> {
    let profile = llvm_profparser::parse(path)?;
    let functions = profile.records().iter().filter_map(|record| {
        Some(Function { key: record.name_hash.zip(record.hash)?, counts: record.counts().to_vec() })
    });
    Ok(functions.collect())
}

/// The header is followed by the program's identity, a record for each function, padding, and the counters.
fn parse(bytes: &[u8]) -> Option<Vec<Function>> {
    let identity_bytes = word(bytes, 2)? as usize;
    let record_count = word(bytes, 3)? as usize;
    let padding_bytes = word(bytes, 4)? as usize;
    let records_to_counters = word(bytes, 13)?;

    let body = bytes.get(HEADER_BYTES..)?.get(identity_bytes..)?;
    let (records, rest) = body.split_at_checked(record_count.checked_mul(RECORD_BYTES)?)?;
    let counters = rest.get(padding_bytes..)?;

    let mut functions = Vec::new();
    for (record, place) in records.chunks(RECORD_BYTES).zip((0..).step_by(RECORD_BYTES)) {
        // The pointer is relative to its record in the program's memory. Windows keeps only its lower half.
        let offset = word(record, 2)?.wrapping_add(place).wrapping_sub(records_to_counters) as u32;
        let count = word(record, 7)? as u32;
        let counts = (0..count as usize).map(|index| word(counters.get(offset as usize..)?, index));
        functions.push(Function {
            key: (word(record, 0)?, word(record, 1)?),
            counts: counts.collect::<Option<_>>()?,
        });
    }
    Some(functions)
}

fn word(bytes: &[u8], index: usize) -> Option<u64> {
    bytes.as_chunks().0.get(index).copied().map(u64::from_le_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_are_found_behind_gaps_and_out_of_order() {
        let header = [MAGIC, VERSION, 0, 2, 0, 4, 0, 0, 0, 0, 0, 0, 0, 1001, 0, 0, 0, 0, 2];
        let first = [1, 2, 1016, 0, 0, 0, 0, 2, 0];
        let second = [3, 4, 1008 - 72, 0, 0, 0, 0, 1, 0];
        let mut bytes =
            Vec::from_iter([&header[..], &first, &second].concat().into_iter().flat_map(u64::to_le_bytes));
        bytes.extend([0; 7]);
        bytes.extend([30, 10, 20].into_iter().flat_map(u64::to_le_bytes));

        let expected =
            [Function { key: (1, 2), counts: vec![10, 20] }, Function { key: (3, 4), counts: vec![30] }];
        assert_eq!(parse(&bytes).unwrap(), expected);
        assert_eq!(parse(&bytes[..bytes.len() - 1]), None);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn it_knows_the_format_of_the_pinned_compiler() {
        use std::process::Command;

        let folder = tempfile::tempdir().unwrap();
        let [source, program, profile] =
            ["main.rs", "main", "main.profraw"].map(|name| folder.path().join(name));
        fs::write(&source, "fn step() {} fn main() { for _ in 0..7 { step() } }").unwrap();
        let compiled =
            Command::new("rustc").arg("-Cinstrument-coverage").arg(source).arg("-o").arg(&program).status();
        assert!(compiled.unwrap().success());
        assert!(Command::new(program).env("LLVM_PROFILE_FILE", &profile).status().unwrap().success());

        let bytes = fs::read(&profile).unwrap();
        assert_eq!(word(&bytes, 1), Some(VERSION));
        let functions = parse(&bytes).unwrap();
        assert!(functions.iter().any(|function| function.counts == [7]), "{functions:?}");
        assert_eq!(functions, read_contiguous(&profile).unwrap());
    }
}
