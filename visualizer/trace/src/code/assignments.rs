//! Finds the statements that assign a field, among the lines that an event ran.

use super::scan::{self, Function, Token};

/// The largest number of lines that are shown. More assignments than that say nothing.
const LINES_MAX: usize = 3;

/// A line that assigns the field, or calls a function that does.
pub(super) struct Assignment<'f, 'a> {
    pub(super) function: &'f Function<'a>,
    pub(super) line: usize,
    /// `assigns vote`.
    pub(super) deed: String,
}

/// Returns the executed lines that assign `field`. If a method of a trait has that name, it stands for the field that it reads.
pub(super) fn assignments<'f, 'a>(
    functions: &'f [Function<'a>],
    field: &str,
    has_run: impl Fn(&str, usize) -> bool,
) -> Vec<Assignment<'f, 'a>> {
    let is_running =
        |function: &&Function<'_>| function.body.iter().any(|token| has_run(function.file, token.line));
    let owners = Vec::from_iter(functions.iter().filter(is_running).map(|function| function.owner));
    let getter = functions.iter().find(|it| it.is_of_trait && it.name == field && owners.contains(&it.owner));
    let path = getter.map_or_else(|| vec![field], |getter| scan::first_field(&getter.body));

    let (mut found, mut setters) = (Vec::new(), Vec::new());
    for function in functions {
        let statements = scan::changes(&function.body).into_iter();
        for change in statements.filter(|it| path.contains(&it.field) && has_run(function.file, it.line)) {
            found.push(Assignment {
                function,
                line: change.line,
                deed: format!("changes `{}`", change.field),
            });
            setters.extend(change.is_unconditional.then_some(function.name));
        }
    }
    if found.len() > LINES_MAX {
        return Vec::new();
    }

    // A function that always assigns the field leaves the decision to its caller.
    let is_call = |pair: &&[Token<'_>]| setters.contains(&pair[0].text) && pair[1].text == "(";
    for function in functions {
        for call in function.body.windows(2).filter(is_call).map(|pair| pair[0]) {
            let is_known = found.iter().any(|it| it.function.file == function.file && it.line == call.line);
            if has_run(function.file, call.line) && !is_known {
                found.push(Assignment { function, line: call.line, deed: format!("calls `{}`", call.text) });
            }
        }
    }
    found.truncate(LINES_MAX);
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "impl Server {
    fn on_append(&mut self, commit: u64) {
        let vote = self.hard.vote;
        if self.hard.vote == vote {
            self.hard.vote = None;
            self.hard.log.cut(3);
            self.hard.term += 1;
        }
        self.raise(commit);
    }
    fn raise(&mut self, index: u64) {
        self.known = self.known.max(index);
    }
}
impl Inspect for Server {
    fn voted_for(&self) -> Option<Address> { self.hard.vote }
    fn commit_index(&self) -> u64 { self.known }
    fn entry(&self, index: u64) -> Option<Entry> { self.hard.log.get(index) }
}";

    fn lines(field: &str, skipped: usize) -> Vec<(usize, String)> {
        let functions = scan::functions("a.rs", SOURCE);
        let found = assignments(&functions, field, |_, line| line < 15 && line != skipped);
        found.into_iter().map(|it| (it.line, it.deed)).collect()
    }

    #[test]
    fn a_getter_stands_for_the_field_that_it_reads() {
        assert_eq!(lines("voted_for", 0), [(5, "changes `vote`".to_owned())]);
        assert_eq!(lines("entry", 0), [(6, "changes `log`".to_owned())]);
        assert_eq!(lines("term", 0), [(7, "changes `term`".to_owned())]);
    }

    #[test]
    fn only_lines_that_ran_are_shown() {
        assert_eq!(lines("voted_for", 5), []);
    }

    #[test]
    fn the_caller_of_a_setter_is_shown_after_it() {
        assert_eq!(
            lines("commit_index", 0),
            [(12, "changes `known`".to_owned()), (9, "calls `raise`".to_owned())]
        );
    }
}
