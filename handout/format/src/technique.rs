//! The technique of a test, as its name tells it. Stored results and the headers of seeded bugs have only names.

/// The way in which a test looks for failures, where its [`Kind`](crate::Kind) does not say enough.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Technique {
    /// A guided search of generated systems.
    Guided,
    /// A run on threads and the wall clock, which depends on the machine.
    RealTime,
    /// Any other.
    Scripted,
}

impl Technique {
    /// The argument that selects the guided tests of a suite.
    pub const GUIDED_FILTER: &str = "_guided";

    /// Returns the technique of the test with this name.
    pub fn of(test: &str) -> Self {
        if test.contains(Self::GUIDED_FILTER) {
            Self::Guided
        } else if test.ends_with("real_time") {
            Self::RealTime
        } else {
            Self::Scripted
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_tell_the_technique() {
        assert_eq!(Technique::of("t06_search_guided_clocks"), Technique::Guided);
        assert_eq!(Technique::of("t18_run_real_time"), Technique::RealTime);
        assert_eq!(Technique::of("t03_search_real_time_order"), Technique::Scripted);
    }
}
