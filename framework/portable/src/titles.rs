//! Plain titles for the released names of the labs' properties, rules and stages.
//!
//! Those names are identifiers: traces, results and users' tests contain them. So files and JSON keep them, and text for people has the
//! titles. Any other name is its own title. Code that may see a user's names asks `trace::titles::Names` instead.

mod formulas;
mod table;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::LazyLock;

pub use table::{PROPERTIES, STAGES};

/// Returns the title of a property, a goal or a rule.
pub fn title(name: &str) -> Cow<'_, str> {
    static INDEX: LazyLock<Index> = LazyLock::new(|| Index::of(PROPERTIES));
    INDEX.title(name)
}

/// Returns the title of a stage or of a suite's section.
pub fn stage_title(name: &str) -> Cow<'_, str> {
    static INDEX: LazyLock<Index> = LazyLock::new(|| Index::of(STAGES));
    INDEX.title(name)
}

/// Returns whether a user means the property with this name, by that name or by its title.
pub fn means(given: &str, name: &str) -> bool {
    given == name || given == title(name)
}

/// Returns a sentence with titles for the names in it: those in backticks, after a colon as in `expected: NAME; but: reason`, and in
/// formulas, which it puts into words.
pub fn with_titles(sentence: &str) -> String {
    formulas::in_words(&between(&["`", ": ", "; ", "(", ")", " ∧ ", " ∨ ", " → "], sentence))
}

fn between(separators: &[&str], text: &str) -> String {
    match separators.split_first() {
        Some((first, others)) => {
            Vec::from_iter(text.split(first).map(|part| between(others, part))).join(first)
        }
        None => title(text).into_owned(),
    }
}

/// A table, prepared for the many look-ups of a viewer.
#[derive(Default)]
struct Index {
    exact: BTreeMap<&'static str, &'static str>,
    patterns: Vec<Pattern>,
}

/// A row whose name has one or more `{}`.
struct Pattern {
    name: &'static str,
    title: &'static str,
}

impl Pattern {
    /// The title with the texts that stand for the `{}` of the name, in their order.
    fn title(&self, name: &str) -> Option<String> {
        let (start, inner) = self.name.split_once("{}")?;
        let (inner, end) = inner.rsplit_once("{}").map_or((None, inner), |(inner, end)| (Some(inner), end));
        let mut rest = name.strip_prefix(start)?.strip_suffix(end)?;

        let mut title = self.title.to_owned();
        for separator in inner.into_iter().flat_map(|inner| inner.split("{}")) {
            let (text, after) = rest.split_once(separator)?;
            title = title.replacen("{}", text, 1);
            rest = after;
        }
        Some(title.replace("{}", rest))
    }
}

impl Index {
    fn of(table: &[(&'static str, &'static str)]) -> Self {
        let mut index = Self::default();
        for &(name, title) in table {
            if name.contains("{}") {
                index.patterns.push(Pattern { name, title });
            } else {
                index.exact.insert(name, title);
            }
        }
        index
    }

    fn title<'n>(&self, name: &'n str) -> Cow<'n, str> {
        if let Some(title) = self.exact.get(name) {
            return Cow::Borrowed(title);
        }
        self.patterns.iter().find_map(|pattern| pattern.title(name)).map_or(Cow::Borrowed(name), Cow::Owned)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_released_name_has_a_title_and_any_other_is_its_own() {
        assert_eq!(title("one vote a term"), "at most one vote per term");
        assert_eq!(title("a log ends after index 3"), "a log is longer than 3 entries");
        assert_eq!(stage_title("server2 wins, perhaps"), "server2 wins (optional)");
        assert_eq!(title("server1 is in no term after 2"), "the term of server1 does not rise above 2");
        assert_eq!(
            title("server1 knows {server2} to be committed"),
            "server1 knows that the configuration {server2} is committed"
        );
        assert_eq!(title("my lamp stands"), "my lamp stands");
    }

    #[test]
    fn both_spellings_mean_a_property() {
        assert!(means("one vote a term", "one vote a term"));
        assert!(means("at most one vote per term", "one vote a term"));
        assert!(!means("at most one leader per term", "one vote a term"));
    }

    #[test]
    fn only_whole_names_in_a_sentence_are_replaced() {
        assert_eq!(
            with_titles("expected: one vote a term; but: not one vote a term, see `learners stay`"),
            "expected: at most one vote per term; but: not one vote a term, see `changing the voters keeps the learners`"
        );
        assert_eq!(
            with_titles("(done ∧ ¬(server3 has all))"),
            "done, and it is false that server3 has all entries"
        );
    }

    #[test]
    fn a_title_is_its_own_title() {
        for (_, known) in PROPERTIES {
            assert_eq!(title(known), *known);
        }
    }
}
