//! Finds the function that handled an event: most handlers only pass each kind of message or timer on.

use std::path::Path;

use super::scan::{self, Token};
use super::source;
use crate::file::{Site, SiteKind};
use crate::model::Model;

/// The largest number of statements in a match arm that only passes its event on: a call, and the sending of its result.
const STATEMENTS_MAX: usize = 2;

/// Returns the function that handled an event, of some that `ran` in it. `root` is the workspace.
pub fn handling<'s>(model: &Model, event: usize, ran: &[&'s Site], root: &Path) -> Option<&'s Site> {
    let trace = model.file();
    let happening = trace.events().nth(event.checked_sub(1)?)?;
    let of_message = happening.message().and_then(|id| trace.messages.get(id as usize)).map(|it| &it.kind);
    let kind = of_message.or(happening.timer().map(|timer| &timer.kind));

    let handler = model.sites(event).iter().find(|site| site.kind == SiteKind::Handler);
    let is_handler =
        |site: &&Site| handler.is_some_and(|it| it.file == site.file && it.function == site.function);
    let handler = ran.iter().copied().find(is_handler);

    let by_kind = kind.and_then(|kind| match handler.and_then(|it| dispatched(it, kind, ran, root)) {
        Some(function) => Some(function),
        // The `match` is in a function that the handler calls.
        None => longest(ran.iter().filter_map(|site| dispatched(site, kind, ran, root))),
    });
    by_kind.or(handler).or_else(|| longest(ran.iter().copied()))
}

/// If a function has a match arm for a kind, returns the function to which that passed the event on, or else the function itself.
fn dispatched<'s>(site: &'s Site, kind: &str, ran: &[&'s Site], root: &Path) -> Option<&'s Site> {
    let text = source(root, &site.file)?;
    let function = scan::functions(&site.file, &text).into_iter().find(|it| it.lines.contains(&site.line))?;
    let arms = scan::arms(&function.body, kind);
    if arms.is_empty() {
        return None;
    }

    let is_short =
        |arm: &&[Token<'_>]| arm.iter().filter(|token| token.text == ";").count() <= STATEMENTS_MAX;
    let has_run = |token: &Token<'_>| site.executed().any(|lines| lines.contains(&token.line));
    let pairs = arms.into_iter().filter(is_short).flat_map(|arm| arm.windows(2));
    let called: Vec<&str> =
        pairs.filter(|pair| pair[1].text == "(" && has_run(&pair[0])).map(|pair| pair[0].text).collect();

    let callees = ran.iter().copied().filter(|callee| called.contains(&callee.function.as_str()));
    longest(callees).or(Some(site))
}

/// The function that ran the most lines.
fn longest<'s>(ran: impl Iterator<Item = &'s Site>) -> Option<&'s Site> {
    ran.max_by_key(|site| site.executed().flatten().count())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::code::{Executed, add_executed};

    /// The function that handles a message, given the body of `on_message`. Every line runs, unless it says `skipped`.
    fn handled_by(body: &str) -> String {
        let mut trace = crate::sample::violated();
        let (at, id) = trace.events().enumerate().find_map(|(at, it)| Some((at, it.message()?))).unwrap();
        let text = format!(
            "fn on_message() {{\n{body}\n}}
            fn route() {{ match m {{ M::KIND(m) => self.vote(m) }} }}
            fn vote() {{ a(); }}
            fn tidy() {{ a();\n b();\n c(); }}"
        );
        let text = text.replace("KIND", &trace.messages[id as usize].kind);
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("a.rs"), &text).unwrap();

        let mut sites = trace.sites();
        let handler = Site::new(SiteKind::Handler, "a.rs", 1, String::new());
        sites[at] = [Site { function: "on_message".to_owned(), ..handler }].into();
        trace.set_sites(&sites);
        let lines = (1..).zip(text.lines()).filter(|(_, line)| !line.contains("skipped"));
        let executed = Executed::from([("a.rs".to_owned(), lines.map(|(number, _)| number).collect())]);
        add_executed(&mut trace, &[(at + 1, executed)].into(), dir.path());

        let model = Model::new(trace);
        let ran = Vec::from_iter(model.sites(at + 1).iter().filter(|site| site.kind == SiteKind::Ran));
        handling(&model, at + 1, &ran, dir.path()).unwrap().function.clone()
    }

    #[test]
    fn an_event_is_followed_through_its_match_arm() {
        for body in [
            "self.tidy(); match m { M::KIND(m) => self.vote(m), M::Other => self.tidy() }",
            "match m { M::KIND { a, b } | M::Other if tidy() => { let r = vote(a, b); send(r); } _ => tidy() }",
            "match m {\n M::KIND(m) if old => tidy(), // skipped\n M::KIND(m) => vote(m) }",
            "self.route(m); self.tidy();",
        ] {
            assert_eq!(handled_by(body), "vote", "{body}");
        }
    }

    #[test]
    fn a_handler_that_does_the_work_or_drops_the_event_has_handled_it() {
        for body in [
            "match m { M::KIND(m) => { self.a = 1; self.b = 2; self.tidy(); } }",
            "if old { return; }\n match m { M::KIND(m) => vote(m) } // skipped",
        ] {
            assert_eq!(handled_by(body), "on_message", "{body}");
        }
    }
}
