//! Random numbers with a fixed sequence for every seed.

/// The generator SplitMix64.
pub struct Dice(u64);

impl Dice {
    /// Starts the sequence of a seed.
    pub fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// Returns an independent generator for each key.
    pub fn keyed(seed: u64, key: &[u8]) -> Self {
        key.iter().fold(Self(seed), |mut dice, part| Self(dice.roll() ^ u64::from(*part)))
    }

    /// Returns the next number.
    pub fn roll(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    /// Returns a number below the limit.
    pub fn below(&mut self, limit: u8) -> u8 {
        u8::try_from(self.roll() % u64::from(limit)).unwrap()
    }

    /// Returns true once in so many times, on average.
    pub fn once_in(&mut self, times: u8) -> bool {
        self.below(times) == 0
    }

    /// Returns one of the options.
    pub fn pick<T: Copy>(&mut self, options: &[T]) -> T {
        options[self.roll() as usize % options.len()]
    }
}
