//! The former names of the labs' properties, rules and stages, which stored traces, results and checkpoints contain.
//!
//! Each function returns today's name. Any other text stays as it is.

mod table;

pub use table::{PROPERTIES, STAGES};

/// Returns the name of a property, a goal or a rule.
pub fn property(old: &str) -> String {
    look_up(PROPERTIES, old)
}

/// Returns the name of a stage or of a suite's section. Some stages are named after their goal.
pub fn stage(old: &str) -> String {
    property(&look_up(STAGES, old))
}

/// Replaces the names of properties in a sentence: those in backticks, after a colon as in `expected: NAME; but: reason`, and in formulas.
pub fn in_sentence(sentence: &str) -> String {
    between(&["`", ": ", "; ", "(", ")", " ∧ ", " ∨ ", " → "], sentence)
}

fn between(separators: &[&str], text: &str) -> String {
    match separators.split_first() {
        Some((first, others)) => {
            Vec::from_iter(text.split(first).map(|part| between(others, part))).join(first)
        }
        None => property(text),
    }
}

/// A row without `{}` comes before any pattern that also fits.
fn look_up(table: &[(&str, &str)], name: &str) -> String {
    let exact = table.iter().find(|(old, _)| *old == name).map(|(_, new)| (*new).to_owned());
    let by_pattern = || table.iter().find_map(|(old, new)| filled(old, new, name));
    exact.or_else(by_pattern).unwrap_or_else(|| name.to_owned())
}

/// Returns the `new` pattern with the texts that stand for the `{}` of the `old` one in a name, in their order.
fn filled(old: &str, new: &str, name: &str) -> Option<String> {
    let (start, inner) = old.split_once("{}")?;
    let (inner, end) = inner.rsplit_once("{}").map_or((None, inner), |(inner, end)| (Some(inner), end));
    let mut rest = name.strip_prefix(start)?.strip_suffix(end)?;

    let mut new = new.to_owned();
    for separator in inner.into_iter().flat_map(|inner| inner.split("{}")) {
        let (text, after) = rest.split_once(separator)?;
        new = new.replacen("{}", text, 1);
        rest = after;
    }
    Some(new.replace("{}", rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_name_is_replaced_and_any_other_stays() {
        assert_eq!(property("one vote a term"), "at most one vote per term");
        assert_eq!(property("a log ends after index 3"), "a log is longer than 3 entries");
        assert_eq!(stage("server2 wins, perhaps"), "server2 wins (optional)");
        assert_eq!(property("server1 is in no term after 2"), "the term of server1 does not rise above 2");
        assert_eq!(
            property("server1 knows {server2} to be committed"),
            "server1 knows that the configuration {server2} is committed"
        );
        assert_eq!(stage("server5 hears that its term is over"), "server5 learns of a higher term");
        assert_eq!(stage("what can follow, also later"), "explore what can follow, also later");
        assert_eq!(property("my lamp stands"), "my lamp stands");
    }

    #[test]
    fn only_whole_names_in_a_sentence_are_replaced() {
        assert_eq!(
            in_sentence("expected: one vote a term; but: not one vote a term, see `learners stay`"),
            "expected: at most one vote per term; but: not one vote a term, see `changing the voters keeps the learners`"
        );
        assert_eq!(in_sentence("(done ∧ ¬(server3 has all))"), "(done ∧ ¬(server3 has all entries))");
    }

    #[test]
    fn a_present_name_stays() {
        for (_, known) in STAGES {
            assert_eq!(stage(known), *known);
        }
        for (_, known) in PROPERTIES {
            assert_eq!(property(known), *known);
        }
    }
}
