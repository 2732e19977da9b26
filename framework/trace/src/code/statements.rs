//! Splits the body of a function into statements, and finds the conditions under which each runs.

use super::scan::{Token, block_of, next, word};

/// The keywords whose head decides whether a block runs.
const CONDITIONS: [&str; 4] = ["if", "while", "for", "match"];

/// A statement, the head of an `if`, a loop or a `match`, or the pattern of an arm.
#[derive(Debug, Default)]
pub(super) struct Statement<'a> {
    /// Its tokens, without those of the blocks in it.
    pub(super) tokens: Vec<Token<'a>>,
    /// The variables that it declares.
    pub(super) binds: Vec<&'a str>,
    /// The condition around it.
    pub(super) guard: Option<usize>,
    /// The earlier statements that leave the function or a loop.
    pub(super) exits: Vec<usize>,
    /// The statements that give it a value: the last ones of its blocks, or the head of the `match` of an arm.
    pub(super) parts: Vec<usize>,
    pub(super) is_condition: bool,
    /// Whether the function returns its value.
    pub(super) is_result: bool,
}

/// Returns the statements of a body in the order of the source. They refer to each other by index.
pub(super) fn statements<'a>(body: &[Token<'a>]) -> Vec<Statement<'a>> {
    let mut parser = Parser::default();
    if let Some(result) = parser.block(body, None) {
        parser.statements[result].is_result = true;
    }
    parser.statements
}

/// Whether a token may be the name of a variable, a field or a function.
pub(super) fn is_name(text: &str) -> bool {
    const KEYWORDS: [&str; 12] =
        ["_", "as", "else", "false", "if", "in", "let", "match", "mut", "ref", "self", "true"];
    text.starts_with(|c: char| c.is_lowercase() || c == '_') && !KEYWORDS.contains(&text)
}

#[derive(Default)]
struct Parser<'a> {
    statements: Vec<Statement<'a>>,
    /// The statements so far that leave the function or a loop.
    exits: Vec<usize>,
}

impl<'a> Parser<'a> {
    /// Adds the statements of a block. Returns the one that gives it its value, if any.
    fn block(&mut self, tokens: &[Token<'a>], guard: Option<usize>) -> Option<usize> {
        let (mut at, mut value) = (0, None);
        while at < tokens.len() {
            let end = end_of_statement(tokens, at, ";").max(at + 1);
            let statement = self.statement(&tokens[at..end], guard);
            value = (word(tokens, end) != ";").then_some(statement);
            at = end + usize::from(value.is_none());
        }
        value
    }

    fn statement(&mut self, tokens: &[Token<'a>], guard: Option<usize>) -> usize {
        let index = self.add(&[], guard);
        let (mut own, mut parts, mut at) = (Vec::new(), Vec::new(), 0);
        // An `else` belongs to the last `if`, or else to this statement's `let`.
        let mut last_condition = index;
        while at < tokens.len() {
            let (text, previous) = (tokens[at].text, word(tokens, at.wrapping_sub(1)));
            let guard = if previous == "else" { Some(last_condition) } else { guard };
            let open = match text {
                "{" if matches!(previous, "" | "|" | "=" | "else" | "loop") => Some(at),
                _ => block_of(tokens, at).filter(|_| CONDITIONS.contains(&text)),
            };
            let Some(open) = open else {
                own.extend((text != "else").then_some(tokens[at]));
                at += 1;
                continue;
            };
            let close = next(tokens, open + 1, &[]);
            let inside = &tokens[open + 1..close];
            if open == at {
                self.statements[index].is_condition |= guard == Some(index);
                parts.extend(self.block(inside, guard));
            } else {
                last_condition = self.add(&tokens[at..open], guard);
                self.statements[last_condition].is_condition = true;
                match text {
                    "match" => parts.extend(self.arms(inside, last_condition)),
                    _ => parts.extend(self.block(inside, Some(last_condition))),
                }
            }
            at = close + 1;
        }
        let has = |words: &[&str]| own.iter().any(|token| words.contains(&token.text));
        self.exits.extend(has(&["return", "continue", "break", "?"]).then_some(index));
        let statement = &mut self.statements[index];
        (statement.is_result, statement.binds) = (has(&["return"]), binds(&own));
        (statement.tokens, statement.parts) = (own, parts);
        index
    }

    /// Adds the arms of a `match`. Returns the statements that give it its value.
    fn arms(&mut self, tokens: &[Token<'a>], head: usize) -> Vec<usize> {
        let (mut at, mut values) = (0, Vec::new());
        while at < tokens.len() {
            let arrow = next(tokens, at, &["=>"]);
            let Some(rest) = tokens.get(arrow + 1..) else { break };
            let pattern = &tokens[at..arrow];
            let arm = self.add(pattern, Some(head));
            let condition = next(pattern, 0, &["if"]);
            let statement = &mut self.statements[arm];
            (statement.binds, statement.parts) = (names(&pattern[..condition]), vec![head]);
            statement.is_condition = condition < pattern.len();
            let end = end_of_statement(rest, 0, ",");
            values.push(self.statement(&rest[..end], Some(arm)));
            at = arrow + 1 + end + usize::from(word(rest, end) == ",");
        }
        values
    }

    fn add(&mut self, tokens: &[Token<'a>], guard: Option<usize>) -> usize {
        let (tokens, binds, exits) = (tokens.to_vec(), binds(tokens), self.exits.clone());
        self.statements.push(Statement { tokens, binds, guard, exits, ..Statement::default() });
        self.statements.len() - 1
    }
}

/// The index after the statement that begins at `at`. One that begins with a block, or with its keyword, needs no separator.
fn end_of_statement(tokens: &[Token<'_>], mut at: usize, separator: &str) -> usize {
    loop {
        let open = match word(tokens, at) {
            "{" => Some(at),
            text if text == "loop" || CONDITIONS.contains(&text) => block_of(tokens, at),
            _ => None,
        };
        let Some(open) = open else { return next(tokens, at, &[separator]) };
        let end = tokens.len().min(next(tokens, open + 1, &[]) + 1);
        if word(tokens, end) != "else" {
            return end;
        }
        at = end + 1;
    }
}

/// The variables in the patterns after `let` and `for`.
fn binds<'a>(tokens: &[Token<'a>]) -> Vec<&'a str> {
    let patterns = (0..tokens.len()).filter(|at| matches!(tokens[*at].text, "let" | "for"));
    patterns.flat_map(|at| names(&tokens[at + 1..next(tokens, at + 1, &["=", "in", ":"])])).collect()
}

fn names<'a>(tokens: &[Token<'a>]) -> Vec<&'a str> {
    tokens.iter().map(|token| token.text).filter(|text| is_name(text)).collect()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::code::scan::tokens;

    const BODY: &str = "let Some(a) = self.a else { return 0 };
        let b = if let Pair { c, .. } = a && { c > 1 } { c } else { 2 };
        match b { 1 if a.d => self.e = Pair { c: 1 }, f => { for g in f { h(g)?; } } }
        b";

    #[test]
    fn statements_know_their_conditions_and_their_values() {
        let describe = |(at, it): (usize, &Statement<'_>)| {
            let text: Vec<&str> = it.tokens.iter().map(|token| token.text).collect();
            let Statement { binds, guard, exits, parts, .. } = it;
            let kind = [(it.is_condition, " condition"), (it.is_result, " result")];
            let kind: String = kind.iter().filter(|(is, _)| *is).map(|(_, name)| *name).collect();
            format!(
                "{at} `{}`{kind}: binds {binds:?}, in {guard:?}, after {exits:?}, from {parts:?}\n",
                text.join(" ")
            )
        };
        insta::assert_snapshot!(
            statements(&tokens(BODY)).iter().enumerate().map(describe).collect::<String>()
        );
    }

    proptest! {
        #[test]
        fn broken_source_keeps_indexes_in_range(at in 0..BODY.len(), junk in "[{}();,|=>]{0,4}", rest in 0..BODY.len()) {
            let text = format!("{}{junk}{}", &BODY[..at], &BODY[rest..]);
            let all = statements(&tokens(&text));
            prop_assert!(all.iter().flat_map(|it| it.guard.iter().chain(&it.exits).chain(&it.parts)).all(|at| *at < all.len()));
        }
    }
}
