//! Finds functions and assignments in Rust source by its tokens. A full parser would lengthen every
//! student's first build, and a wrong guess only costs a hint.

use std::ops::Range;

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

/// A statement that assigns a field, or calls a method of it and drops the result.
pub(super) struct Change<'a> {
    /// The last field in its path.
    pub(super) field: &'a str,
    pub(super) line: usize,
    /// Whether it is outside every inner block of its function.
    pub(super) is_unconditional: bool,
}

/// The fields in the path that begins with the variable at an index, such as `self.log[3].term`, and the index after them.
fn path<'a>(tokens: &[Token<'a>], start: usize) -> (Vec<&'a str>, usize) {
    let (mut fields, mut at) = (Vec::new(), start + 1);
    loop {
        match word(tokens, at) {
            "[" => at = next(tokens, at + 1, &[]) + 1,
            "." if word(tokens, at + 2) != "(" => {
                fields.push(word(tokens, at + 1));
                at += 2;
            }
            _ => return (fields, at),
        }
    }
}

/// Returns the path of the first field of `self` that a body reads.
pub(super) fn first_field<'a>(body: &[Token<'a>]) -> Vec<&'a str> {
    let paths = (0..body.len()).filter(|at| body[*at].text == "self").map(|at| path(body, at).0);
    paths.into_iter().find(|fields| !fields.is_empty()).unwrap_or_default()
}

/// Returns the statements of a body that may change a field.
pub(super) fn changes<'a>(body: &[Token<'a>]) -> Vec<Change<'a>> {
    let (mut changes, mut depth) = (Vec::new(), 0_usize);
    for (at, token) in body.iter().enumerate() {
        match token.text {
            "{" => depth += 1,
            "}" => depth = depth.saturating_sub(1),
            _ if at == 0 || matches!(body[at - 1].text, "{" | "}" | ";" | "=>") => {
                let (fields, end) = path(body, at + usize::from(token.text == "*"));
                let is_change = match word(body, end) {
                    "=" | "+=" | "-=" | "|=" => true,
                    "." => word(body, next(body, end, &[";", ","])) == ";",
                    _ => false,
                };
                let change = |field| Change { field, line: token.line, is_unconditional: depth == 0 };
                changes.extend(fields.last().copied().filter(|_| is_change).map(change));
            }
            _ => {}
        }
    }
    changes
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
                for change in changes(&function.body) {
                    prop_assert!(function.lines.contains(&change.line));
                }
            }
        }
    }
}
