//! Finds functions and branches in Rust source by its tokens. A full parser would lengthen every
//! student's first build, and a wrong guess only costs a hint.

use std::ops::{Range, RangeInclusive};

/// The tokens of more than one character that matter here.
const OPERATORS: [&str; 10] = ["::", "=>", "->", "==", "!=", "<=", ">=", "+=", "-=", "|="];

/// A word or an operator. Comments are dropped, and a literal is one token.
#[derive(Clone, Copy, Debug)]
pub(super) struct Token<'a> {
    pub(super) text: &'a str,
    pub(super) line: usize,
}

/// A function with a body.
#[derive(Debug)]
pub(super) struct Function<'a> {
    pub(super) file: &'a str,
    pub(super) name: &'a str,
    /// The type of its `impl` block; may be empty.
    pub(super) owner: &'a str,
    pub(super) lines: Range<usize>,
    /// Whether that block implements a trait.
    pub(super) is_of_trait: bool,
    pub(super) body: Vec<Token<'a>>,
}

pub(super) fn tokens(text: &str) -> Vec<Token<'_>> {
    let (mut tokens, mut rest, mut line) = (Vec::new(), text, 1);
    while !rest.is_empty() {
        let (token, after) = rest.split_at(rest.ceil_char_boundary(length(rest)));
        if !matches!(token.as_bytes(), [..=b' ', ..] | [b'/', b'/' | b'*', ..]) {
            tokens.push(Token { text: token, line });
        }
        line += token.bytes().filter(|byte| *byte == b'\n').count();
        rest = after;
    }
    tokens
}

/// The length of the first token, comment or white space in bytes; at least 1.
fn length(text: &str) -> usize {
    let bytes = text.as_bytes();
    let until = |from: usize, end: &str| {
        text.get(from..).and_then(|rest| rest.find(end)).map_or(text.len(), |at| from + at + end.len())
    };
    let run = |is: fn(u8) -> bool| bytes.iter().take_while(|byte| is(**byte)).count().max(1);
    match bytes {
        [..=b' ', ..] => run(|byte| byte <= b' '),
        [b'/', b'/', ..] => until(2, "\n"),
        [b'/', b'*', ..] => until(2, "*/"),
        [b'r', b'"', ..] => until(2, "\""),
        [b'r', b'#', b'"' | b'#', ..] => until(3, "\"#"),
        [b'\'', b'\\', ..] => until(3, "'"),
        [b'\'', _, b'\'', ..] => 3,
        [b'"', ..] => {
            let mut at = 1;
            while at < bytes.len() && bytes[at] != b'"' {
                at += if bytes[at] == b'\\' { 2 } else { 1 };
            }
            at + 1
        }
        [_, b':' | b'>' | b'=', ..] if OPERATORS.contains(&&text[..2]) => 2,
        _ => run(|byte| byte.is_ascii_alphanumeric() || byte == b'_' || byte > 127),
    }
}

/// The index of the first of some tokens outside brackets, or of the bracket that closes the enclosing group.
fn next(tokens: &[Token<'_>], from: usize, ends: &[&str]) -> usize {
    let mut depth = 0_usize;
    for (at, token) in tokens.iter().enumerate().skip(from) {
        match token.text.as_bytes() {
            _ if depth == 0 && ends.contains(&token.text) => return at,
            [b'(' | b'[' | b'{'] => depth += 1,
            [b')' | b']' | b'}'] if depth == 0 => return at,
            [b')' | b']' | b'}'] => depth -= 1,
            _ => {}
        }
    }
    tokens.len()
}

fn word<'a>(tokens: &[Token<'a>], at: usize) -> &'a str {
    tokens.get(at).map_or("", |token| token.text)
}

/// Returns the functions of a file. A nested function counts as part of the one around it.
pub(super) fn functions<'a>(file: &'a str, text: &'a str) -> Vec<Function<'a>> {
    let tokens = tokens(text);
    let (mut found, mut owner, mut at) = (Vec::new(), ("", 0, false), 0);
    while at < tokens.len() {
        if matches!(tokens[at].text, "impl" | "fn") {
            let open = next(&tokens, at, &["{", ";"]);
            if word(&tokens, open) == "{" {
                let (head, close) = (&tokens[at..open], next(&tokens, open + 1, &[]));
                if tokens[at].text == "impl" {
                    (owner, at) =
                        ((implemented(head), close, head.iter().any(|token| token.text == "for")), open);
                } else {
                    found.push(Function {
                        file,
                        name: word(head, 1),
                        owner: if at < owner.1 { owner.0 } else { "" },
                        is_of_trait: at < owner.1 && owner.2,
                        lines: tokens[at].line..tokens.get(close).map_or(usize::MAX, |end| end.line + 1),
                        body: tokens[open + 1..close].to_vec(),
                    });
                    at = close;
                }
            }
        }
        at += 1;
    }
    found
}

/// Returns the bodies of the match arms whose patterns name a variant.
pub(super) fn arms<'t, 'a>(tokens: &'t [Token<'a>], variant: &str) -> Vec<&'t [Token<'a>]> {
    let mentions = (0..tokens.len()).filter(|at| tokens[*at].text == variant);
    let arrows =
        mentions.map(|at| next(tokens, at, &["=>", ",", ";"])).filter(|at| word(tokens, *at) == "=>");
    let body = |arrow: usize| match word(tokens, arrow + 1) {
        "{" => &tokens[arrow + 2..next(tokens, arrow + 2, &[])],
        _ => &tokens[arrow + 1..next(tokens, arrow + 1, &[","])],
    };
    arrows.map(body).collect()
}

/// The index of the brace that opens the block of the keyword at an index. The `if` of a guard has none.
fn block_of(tokens: &[Token<'_>], keyword: usize) -> Option<usize> {
    let mut open = next(tokens, keyword + 1, &["{", "=>"]);
    // The braces of a pattern, as in `if let Reply { term } = message {`, and those of an operand.
    while word(tokens, open) == "{" {
        let after = next(tokens, open + 1, &[]) + 1;
        if !matches!(word(tokens, after), "=" | "in" | "|") && !matches!(word(tokens, open - 1), "&" | "|") {
            return Some(open);
        }
        open = next(tokens, after, &["{", "=>"]);
    }
    None
}

/// Returns each `if` and `while` whose body begins on a later line: the lines of its condition, and the first line of its body.
pub(super) fn branches(body: &[Token<'_>]) -> Vec<(RangeInclusive<usize>, usize)> {
    let branch = |at: usize| {
        let open = block_of(body, at)?;
        let (brace, first) = (&body[open], body.get(open + 1)?);
        (first.line > brace.line).then_some((body[at].line..=brace.line, first.line))
    };
    (0..body.len()).filter(|at| matches!(body[*at].text, "if" | "while")).filter_map(branch).collect()
}

/// The type in the header of an `impl`: the last word outside angle brackets.
fn implemented<'a>(head: &[Token<'a>]) -> &'a str {
    let (mut depth, mut name) = (0, "");
    for token in head.iter().take_while(|token| token.text != "where") {
        match token.text {
            "<" => depth += 1,
            ">" => depth -= 1,
            text if depth == 0 => name = text,
            _ => {}
        }
    }
    name
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const TEXT: &str = r#"impl<A: App<B>> Node for Server<A> where A: Clone {
    // fn commented() {
    fn on_message(&mut self, m: &'static [M; 1]) -> impl Sized {
        let term = ("}\"", '}', '\'');
        match m {
            M::Wrap(Rpc::Vote { a, b }) if a => self.vote(M::Ack(1)),
            M::Ack(_) => {
                if self.term == 1 { self.log.len(); }
                self.term += 1;
                self.log.push(2);
            }
        }
    }
}
fn free() {}"#;

    #[test]
    fn functions_are_found() {
        let all = functions("a.rs", TEXT);
        let found: Vec<_> = all.iter().map(|f| (f.owner, f.name, f.lines.clone())).collect();
        assert_eq!(found, [("Server", "on_message", 3..14), ("", "free", 15..16)]);
    }

    proptest! {
        #[test]
        fn broken_source_keeps_lines_in_range(at in 0..TEXT.len(), junk in "[\"'\\\\{}()\\[/*r#=>é]{0,4}", rest in 0..TEXT.len()) {
            let text = format!("{}{junk}{}", &TEXT[..at], &TEXT[rest..]);
            for function in functions("a.rs", &text) {
                for (_, line) in branches(&function.body) {
                    prop_assert!(function.lines.contains(&line));
                }
            }
        }
    }
}
