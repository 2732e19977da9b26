//! Tells a write that a power cut has torn from damage, where no [mark](super::mark) decides it.
//!
//! A power cut leaves zeros where sectors of the last writes did not arrive. Values may contain zeros too, so zeros alone prove nothing:
//! they must lie in the part that fails its checksum, no intact record may follow, and no single flipped bit may explain the failure.
//! In doubt it is damage, since a refusal loses nothing.

use super::frame::{HEAD, Head};

/// The unit in which disks write.
const SECTOR: usize = 512;

/// The largest record that is searched for a flipped bit. The search takes quadratic time.
const SEARCHED_MAX: usize = 16 << 10;

/// Returns whether `tail`, the rest of a file from a bad record at offset `at`, is a torn write. `is_past_mark` says that the record is
/// not known to have been fsynced, although the node keeps a mark.
pub(super) fn is_torn(at: u64, tail: &[u8], is_past_mark: bool) -> bool {
    let Some(head) = head(tail) else {
        return has_hole(at, tail, HEAD)
            && !is_one_bit_off(&mut tail.to_vec(), HEAD)
            && !(1..tail.len()).any(|from| is_intact(&tail[from..]));
    };
    let len = HEAD + head.len as usize;
    let is_flipped = || match len {
        ..=SEARCHED_MAX => is_one_bit_off(&mut tail[..len].to_vec(), len),
        _ => !is_past_mark && len == tail.len(),
    };
    is_zero(&tail[len..]) && has_hole(at, tail, len) && !is_flipped()
}

fn head(bytes: &[u8]) -> Option<Head> {
    Head::read(*bytes.first_chunk()?)
}

fn is_intact(bytes: &[u8]) -> bool {
    head(bytes)
        .is_some_and(|head| bytes[HEAD..].get(..head.len as usize).is_some_and(|body| head.matches(body)))
}

fn is_zero(bytes: &[u8]) -> bool {
    bytes.iter().all(|byte| *byte == 0)
}

/// Returns whether the first `len` bytes touch a sector of zeros, or end in zeros that continue to the end of the file.
fn has_hole(at: u64, tail: &[u8], len: usize) -> bool {
    let in_sector = usize::try_from(at % SECTOR as u64).expect("less than a sector");
    let touched = (in_sector + len).next_multiple_of(SECTOR) - in_sector;
    let (first, rest) = tail[..touched.min(tail.len())].split_at((SECTOR - in_sector).min(tail.len()));
    is_zero(first) || rest.chunks(SECTOR).any(is_zero) || len < tail.len() && is_zero(&tail[len - 1..])
}

/// Returns whether flipping one bit of the first `len` bytes gives an intact record.
fn is_one_bit_off(bytes: &mut [u8], len: usize) -> bool {
    (0..8 * len).any(|bit| {
        bytes[bit / 8] ^= 1 << (bit % 8);
        let is_repaired = is_intact(bytes);
        bytes[bit / 8] ^= 1 << (bit % 8);
        is_repaired
    })
}
