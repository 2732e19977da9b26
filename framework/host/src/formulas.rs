//! Puts the names of combined predicates into words: `(A ∧ ¬(B))` becomes `A, and it is false that B`.

const AND: &str = " ∧ ";
const OR: &str = " ∨ ";
const NOT: char = '¬';
/// The greatest nesting of parentheses. Texts come from traces, which may have any.
const DEPTH_MAX: usize = 50;

/// Returns a text with words for its formulas. Other parentheses stay.
pub fn in_words(text: &str) -> String {
    if text.contains(['∧', '∨', NOT]) { nested(text, None, DEPTH_MAX) } else { text.to_owned() }
}

/// `within` is the operator of which the text is an operand.
fn nested(text: &str, within: Option<&str>, depth: usize) -> String {
    let mut words = String::new();
    let mut rest = text;
    while let Some((before, inner, after)) = group(rest).filter(|_| depth > 0) {
        // After a name or within quotes, the parentheses are a part of some value.
        let is_quoted = (words.matches('"').count() + before.matches('"').count()) % 2 == 1;
        if is_quoted || before.ends_with(char::is_alphanumeric) {
            words += &format!("{before}({inner})");
        } else if let Some(before) = before.strip_suffix(NOT) {
            words += &format!("{before}it is false that {}", nested(inner, Some("¬"), depth - 1));
        } else {
            words += before;
            words += &joined(inner, within, depth - 1);
        }
        rest = after;
    }
    words + rest
}

/// The words for the text inside a pair of parentheses. Those stay where they are needed.
fn joined(inner: &str, within: Option<&str>, depth: usize) -> String {
    for (operator, word) in [(AND, ", and "), (OR, ", or ")] {
        let is_outermost =
            |at: &usize| inner[..*at].matches('(').count() == inner[..*at].matches(')').count();
        let Some(at) = inner.match_indices(operator).map(|(at, _)| at).find(is_outermost) else { continue };

        let operands = [&inner[..at], &inner[at + operator.len()..]];
        let words = operands.map(|operand| nested(operand, Some(operator), depth)).join(word);
        return if within.is_none_or(|outer| outer == operator) { words } else { format!("({words})") };
    }
    format!("({})", nested(inner, Some("→"), depth))
}

/// Splits a text at its first parenthesis, and at the one that closes it.
fn group(text: &str) -> Option<(&str, &str, &str)> {
    let (before, rest) = text.split_once('(')?;
    let mut open = 1;
    let end = rest.find(|sign| {
        open += i32::from(sign == '(') - i32::from(sign == ')');
        open == 0
    })?;
    Some((before, &rest[..end], &rest[end + 1..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn operators_become_words_and_only_needed_parentheses_stay() {
        let cases = [
            ("((a ∧ b) ∧ ¬(c))", "a, and b, and it is false that c"),
            ("(a ∧ (b ∨ c))", "a, and (b, or c)"),
            ("¬((a ∧ b))", "it is false that (a, and b)"),
            ("x (wanted: `(f(1) ∨ b)`, §5)", "x (wanted: `(f(1), or b)`, §5)"),
            ("(a ∧ b", "(a ∧ b"),
            ("((a ∨ b) → c)", "((a, or b) → c)"),
            (r#"got f(a ∧ b) and "(a ∨ b)""#, r#"got f(a ∧ b) and "(a ∨ b)""#),
        ];
        for (formula, words) in cases {
            assert_eq!(in_words(formula), words);
        }
    }
}
