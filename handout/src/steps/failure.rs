//! The first failure of a suite: as a step's header expects it, and as a student reads it.

use std::fmt;

use anyhow::{Result, bail};

use crate::patched::{Expectation, Header};
use crate::results::Record;

/// The word before the first sentence of an explanation.
const ERROR: &str = "error: ";

/// The first test of a suite that does not pass.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum FirstFailure {
    /// All tests pass: a page's last steps may be optional.
    None,
    /// The test, and the sentence of its error. A header has a piece of that.
    In { test: String, says: String },
}

impl Expectation for FirstFailure {
    const NOUN: &str = "step";
    const FOLDER: &str = "handout/steps";
    const KEYS: &[&str] = &["step", "part", "fails", "says"];
    const QUESTION: &str = "what is written so far?";

    fn parse(header: &Header<'_>) -> Result<Self> {
        let test = header.one("fails", "which test fails first, or `none`?")?;
        if test != "none" {
            return Ok(Self::In { test, says: header.one("says", "what does its error say?")? });
        }

        if let Some(says) = header.all("says").next() {
            bail!("line {}: with `# fails: none` there is no error; remove `says`", says.line);
        }
        Ok(Self::None)
    }
}

impl FirstFailure {
    pub(super) fn of(records: &[Record]) -> Self {
        let Some(record) = records.iter().find(|record| !record.passes()) else { return Self::None };
        Self::In { test: record.test.clone(), says: sentence(&record.block).unwrap_or_default() }
    }

    /// Returns how it differs from a header, in words.
    pub(super) fn misses(&self, expected: &Self) -> Option<String> {
        // A line may end within a long word.
        let unspaced = |text: &str| String::from_iter(text.split_whitespace());

        match (expected, self) {
            (Self::None, Self::None) => None,
            (Self::None, _) => Some("all tests should pass".to_owned()),
            (Self::In { test, says }, Self::In { test: found, says: sentence }) if test == found => {
                let is_said = unspaced(sentence).contains(&unspaced(says));
                (!is_said).then(|| format!("the error should say \"{says}\""))
            }
            (Self::In { test, .. }, _) => Some(format!("`{test}` should fail first")),
        }
    }
}

impl fmt::Display for FirstFailure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::None => write!(f, "all tests pass"),
            Self::In { test, says } => write!(f, "{test}: {says}"),
        }
    }
}

/// Returns the error in a test's block as one line. Its further lines are aligned with its first word, or begin with `expected:`.
fn sentence(block: &[String]) -> Option<String> {
    let mut lines = block.iter().skip_while(|line| !line.trim_start().starts_with(ERROR));
    let (margin, first) = lines.next()?.split_once(ERROR)?;

    let indent = " ".repeat(margin.len() + ERROR.len());
    let mut pieces = vec![first];
    let goes_on = |line: &&String| line.starts_with(&indent) || line.trim_start().starts_with("expected: ");
    pieces.extend(lines.take_while(goes_on).map(|line| line.trim_start()));
    Some(pieces.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::patched::Patched;

    #[test]
    fn the_sentence_ends_before_the_details() {
        let block = [
            "  No error: a claim.",
            "  error: nobody has",
            "         committed it",
            "    event 2",
            "          a table",
        ];
        assert_eq!(sentence(&block.map(str::to_owned)).unwrap(), "nobody has committed it");

        let block =
            ["  error: timed out", "    expected: a leader", "         but: none leads", "    event 2"];
        assert_eq!(
            sentence(&block.map(str::to_owned)).unwrap(),
            "timed out expected: a leader but: none leads"
        );
    }

    #[test]
    fn the_test_and_the_text_must_match() {
        let failure =
            |test: &str, says: &str| FirstFailure::In { test: test.to_owned(), says: says.to_owned() };
        let found = failure("t01", "nobody has commit ted it");

        assert_eq!(found.misses(&failure("t01", "has committed")), None);
        assert_eq!(FirstFailure::None.misses(&FirstFailure::None), None);
        for other in [failure("t01", "applied"), failure("t02", "nobody"), FirstFailure::None] {
            assert!(found.misses(&other).is_some() && other.misses(&found).is_some(), "{other}");
        }
    }

    #[test]
    fn errors_say_what_the_header_lacks() {
        let refusal = |rest: &str| {
            let text = format!("# step: x\n# part: x\n{rest}");
            Patched::<FirstFailure>::parse("a", "b", &text).unwrap_err().to_string()
        };
        insta::assert_snapshot!(refusal(""), @"no `# fails: …`: which test fails first, or `none`?");
        insta::assert_snapshot!(refusal("# fails: t01\n# says: \n"), @"no `# says: …`: what does its error say?");
        insta::assert_snapshot!(refusal("# fails: none\n# says: x\n"), @"line 4: with `# fails: none` there is no error; remove `says`");
    }
}
