//! The sentence for a property that does not hold.

use std::fmt;

const EXPECTED: &str = "; expected: ";
const BUT: &str = "; but: ";

/// `violated invariant; expected: one leader; but: server1 and server2 both lead`.
///
/// The name of a property often is a sentence, which by itself would read as a fact.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unmet<'a> {
    /// The kind of failure.
    pub verdict: &'a str,
    /// The name of the property.
    pub expected: &'a str,
    /// The reason why it does not hold; may be empty.
    pub but: &'a str,
}

impl<'a> Unmet<'a> {
    /// The verdict of an invariant.
    pub const VIOLATED: &'static str = "violated invariant";

    /// The sentence for an invariant.
    pub fn violated(invariant: &'a str, reason: &'a str) -> Self {
        Self { verdict: Self::VIOLATED, expected: invariant, but: reason }
    }

    /// Splits such a sentence.
    pub fn parse(sentence: &'a str) -> Option<Self> {
        let (verdict, rest) = sentence.split_once(EXPECTED)?;
        let (expected, but) = rest.split_once(BUT)?;
        Some(Self { verdict, expected, but })
    }
}

impl fmt::Display for Unmet<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { verdict, expected, but } = self;
        write!(f, "{verdict}{EXPECTED}{expected}{BUT}")?;

        // A predicate without reasons only repeats its name.
        match but.strip_prefix(&format!("`{expected}` does not hold")) {
            Some(rest) => write!(f, "it does not hold{rest}"),
            None if but.is_empty() => f.write_str("it does not hold"),
            None => f.write_str(but),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sentence_has_its_parts_and_names_the_property_once() {
        let unmet = Unmet::violated("one leader", "two lead; but: why");
        assert_eq!(unmet.to_string(), "violated invariant; expected: one leader; but: two lead; but: why");
        assert_eq!(Unmet::parse(&unmet.to_string()), Some(unmet));

        for reason in ["", "`safe` does not hold"] {
            let sentence = Unmet::violated("safe", reason).to_string();
            assert_eq!(sentence, "violated invariant; expected: safe; but: it does not hold");
        }
    }
}
