//! Stores the lines that some events ran, and those of the wrong step that assign the wrong field.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::assignments::assignments;
use super::scan::{self, Function};
use super::{digest, locate};
use crate::file::{Site, SiteKind, Sites, TraceFile};
use crate::model::Model;

/// The executed lines of each file, whose path is relative to the workspace.
pub type Executed = BTreeMap<String, BTreeSet<usize>>;

/// Stores the lines that some events executed, by the events' numbers. `root` is the workspace.
pub fn add_executed(trace: &mut TraceFile, executed: &BTreeMap<usize, Executed>, root: &Path) {
    let model = Model::new(trace.clone());
    let lab = &model.file().origin.lab;

    // The course's adapters run in every event, and say nothing about any.
    let course = format!("labs/{lab}/course/");
    let files = executed.values().flat_map(Executed::keys);
    let paths: BTreeSet<String> = files.filter(|file| !file.starts_with(&course)).cloned().collect();
    let texts = locate::read(root, lab, &paths);
    let sources = texts.iter().filter(|(path, _)| !path.starts_with(&course));
    let functions: Vec<Function<'_>> = sources.flat_map(|(path, text)| scan::functions(path, text)).collect();

    // Counters assume that every branch is left at its end, so they are wrong after a choice has stopped a handler. That may also have
    // happened in a client's next command, if the worker tried it and rolled it back.
    let whole = Model::whole(trace.clone());
    let is_reliable = |(number, ran): &(&usize, &Executed)| {
        let mut commands = functions.iter().filter(|function| function.name == "send_command");
        let has_tried = commands.any(|it| it.body.iter().any(|token| has(ran, it.file, token.line)));
        model.completion(**number) == Some(**number) && !(has_tried && whole.invokes_nothing(**number))
    };

    let (wrong, mut all) = (trace.wrong_step(), trace.sites());
    for (number, ran) in executed.iter().filter(is_reliable) {
        let Some(old) = all.get_mut(number.wrapping_sub(1)) else { continue };
        let sites = Vec::from_iter(functions.iter().filter_map(|function| {
            let code: BTreeSet<usize> = function.body.iter().map(|token| token.line).collect();
            let own = Vec::from_iter(code.into_iter().filter(|line| has(ran, function.file, *line)));
            Some(site(function, SiteKind::Ran, *own.first()?, ranges(&own), &texts))
        }));
        if sites.is_empty() {
            continue;
        }

        let is_true = |site: &&Site| match site.kind {
            SiteKind::Suspect | SiteKind::Ran | SiteKind::Write | SiteKind::Callee => false,
            SiteKind::Handler => {
                site.subject.is_empty()
                    && sites.iter().any(|ran| (&ran.file, &ran.function) == (&site.file, &site.function))
            }
            _ => true,
        };
        let exact: Sites = old.iter().filter(is_true).cloned().collect();

        let of_event = wrong.as_ref().filter(|wrong| model.completion(wrong.event) == Some(*number));
        let field = of_event.and_then(|wrong| wrong.field.as_deref());
        let found = field.map(|field| assignments(&functions, field, |file, line| has(ran, file, line)));
        let suspects = found
            .into_iter()
            .flatten()
            .map(|it| site(it.function, SiteKind::Suspect, it.line, it.deed, &texts));
        *old = suspects.chain(exact.iter().cloned()).chain(sites).collect();
    }
    trace.set_sites(&all);
}

fn has(executed: &Executed, file: &str, line: usize) -> bool {
    executed.get(file).is_some_and(|lines| lines.contains(&line))
}

fn site(
    function: &Function<'_>,
    kind: SiteKind,
    line: usize,
    subject: String,
    texts: &BTreeMap<String, String>,
) -> Site {
    let (name, digest) = (function.name.to_owned(), digest(&texts[function.file]));
    Site { function: name, digest, ..Site::new(kind, function.file, line, subject) }
}

/// `12-15,17`.
fn ranges(lines: &[usize]) -> String {
    let runs = lines.chunk_by(|a, b| a + 1 == *b).map(|run| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => run[0].to_string(),
    });
    runs.collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::code::suspects;
    use crate::file::WrongStep;

    const SOURCE: &str = "fn on_ask(&mut self, theirs: u64) {
    self.calls += 1;
    self.tidy();
    self.rest();
    if theirs >= self.tail {
        self.pick = 1;
    }
}
";

    /// The locations of a wrong event 2, given the lines of [`SOURCE`] that it ran.
    fn listed(field: Option<&str>, lines: &[usize]) -> (Vec<(usize, String)>, Model) {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("a.rs"), SOURCE).unwrap();
        let (mut trace, mut wrong) = (crate::sample::violated(), WrongStep::new(2, "rule", "reason"));
        wrong.field = field.map(str::to_owned);
        trace.set_wrong_step(Some(&wrong));

        let ran = Executed::from([("a.rs".to_owned(), lines.iter().copied().collect())]);
        add_executed(&mut trace, &BTreeMap::from([(1, ran.clone()), (2, ran)]), dir.path());
        let model = Model::new(trace);
        (suspects(&model).iter().map(|(_, site)| (site.line, site.action())).collect(), model)
    }

    #[test]
    fn the_line_that_assigns_the_wrong_field_is_listed() {
        let (lines, model) = listed(Some("pick"), &[2, 5, 6]);
        assert_eq!(lines, [(6, "on_ask changes `pick`".to_owned())]);
        assert!(model.sites(1).iter().all(|site| site.kind == SiteKind::Ran));
    }

    #[test]
    fn without_a_wrong_field_the_lines_are_stored_and_none_is_guessed() {
        let (lines, model) = listed(None, &[2, 5, 6]);
        assert_eq!(lines, []);
        let ran: Vec<_> = model.sites(2).iter().flat_map(Site::executed).collect();
        assert_eq!(ran, [2..=2, 5..=6]);
    }

    #[test]
    fn a_command_that_was_rolled_back_leaves_no_lines() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("a.rs"), "fn send_command() {\n    choose();\n}\n").unwrap();
        let has_lines = |name: &str| {
            let mut trace = crate::sample::violated();
            let client = trace.node(trace.node_of(&trace.steps[1].event)).unwrap();
            let fields = framework::testing::Value::Record { name: name.to_owned(), fields: Vec::new() };
            trace.start.nodes[client].fields = trace.pool.add(&fields);
            let ran = Executed::from([("a.rs".to_owned(), [2].into())]);
            add_executed(&mut trace, &BTreeMap::from([(2, ran)]), dir.path());
            !trace.sites()[1].is_empty()
        };
        assert_eq!([has_lines("Server"), has_lines("ClientWorker")], [true, false]);
    }
}
