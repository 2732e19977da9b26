//! Packs tables of numbers: in each column of a block, numbers are stored as their distance to the least one, with as few bits
//! as the greatest distance needs.

use bitpacking::{BitPacker, BitPacker4x};

/// The rows of a block.
const BLOCK: usize = BitPacker4x::BLOCK_LEN;

/// Packs a table, given row by row. It has a multiple of 128 rows.
pub(super) fn pack(table: &[u32], columns: usize) -> Vec<u8> {
    let packer = BitPacker4x::new();
    let mut packed = Vec::with_capacity(table.len() * 3);
    let (mut numbers, mut bytes) = ([0; BLOCK], [0; BLOCK * 4]);
    for block in table.chunks_exact(BLOCK * columns) {
        for column in 0..columns {
            for (number, row) in numbers.iter_mut().zip(block.chunks_exact(columns)) {
                *number = row[column];
            }
            let least = numbers.iter().copied().min().unwrap_or_default();
            numbers.iter_mut().for_each(|number| *number -= least);
            let bits = packer.num_bits(&numbers);
            let len = packer.compress(&numbers, &mut bytes, bits);
            packed.push(bits);
            packed.extend_from_slice(&least.to_le_bytes());
            packed.extend_from_slice(&bytes[..len]);
        }
    }
    packed
}

/// Unpacks a table with `columns` columns into the first ones of `table`, whose rows have `stride` numbers.
pub(super) fn unpack(mut packed: &[u8], columns: usize, table: &mut [u32], stride: usize) {
    let packer = BitPacker4x::new();
    let mut numbers = [0; BLOCK];
    for block in table.chunks_exact_mut(BLOCK * stride) {
        for column in 0..columns {
            let (head, rest) = packed.split_at(5);
            let least = u32::from_le_bytes([head[1], head[2], head[3], head[4]]);
            let len = packer.decompress(rest, &mut numbers, head[0]);
            packed = &rest[len..];
            for (number, row) in numbers.iter().zip(block.chunks_exact_mut(stride)) {
                row[column] = number + least;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn unpacks_the_same_table(
            columns in 1_usize..6,
            more in 0_usize..3,
            blocks in 0_usize..4,
            bits in proptest::collection::vec(0_u32..=32, 6),
            seed: u64,
        ) {
            let number = |place: usize| {
                let mixed = (place as u64 ^ seed).wrapping_mul(0x9e37_79b9_7f4a_7c15).rotate_left(29);
                ((mixed & 0xffff_ffff) >> (32 - bits[place % columns])) as u32
            };
            let table: Vec<u32> = (0..blocks * BLOCK * columns).map(number).collect();
            let stride = columns + more;
            let mut unpacked = vec![7; blocks * BLOCK * stride];
            unpack(&pack(&table, columns), columns, &mut unpacked, stride);
            for (row, unpacked) in table.chunks_exact(columns).zip(unpacked.chunks_exact(stride)) {
                prop_assert_eq!(row, &unpacked[..columns]);
                prop_assert!(unpacked[columns..].iter().all(|number| *number == 7));
            }
        }
    }
}
