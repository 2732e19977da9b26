//! The context of a test without a system.

/// The context of a unit test.
#[derive(Debug)]
pub struct UnitTest {
    pub(crate) seed: u64,
}

impl UnitTest {
    /// The seed of all random choices in the test; printed when it fails.
    pub fn seed(&self) -> u64 {
        self.seed
    }
}
