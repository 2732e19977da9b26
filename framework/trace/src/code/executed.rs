//! Stores the lines that some events ran, and ranks those of the suspect events.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::rank::{Line, rank};
use super::scan::{self, Function};
use super::{digest, is_of_lab, locate, students_files};
use crate::file::{Site, SiteKind, Sites, TraceFile};
use crate::model::Model;
use crate::question::Counting;

/// The executed lines of each file, whose path is relative to the workspace.
pub type Executed = BTreeMap<String, BTreeSet<usize>>;

/// Stores the lines that some events executed, by the events' numbers. `root` is the workspace.
///
/// The lines under [`Counting::RESTART`] are those that a restart after the first suspect event would run. They are ranked with that
/// event's, but are not stored as executed.
pub fn add_executed(trace: &mut TraceFile, executed: &BTreeMap<usize, Executed>, root: &Path) {
    let model = Model::new(trace.clone());
    let lab = &model.file().origin.lab;
    // The course's adapters run in every event, and say nothing about any.
    let course = format!("labs/{lab}/course/");
    let files = executed.values().flat_map(Executed::keys);
    let paths: BTreeSet<String> = files.filter(|file| !file.starts_with(&course)).cloned().collect();
    let mut texts = locate::read(root, lab, &paths);
    let students = students_files(root, texts.keys().cloned());
    texts.retain(|path, _| paths.contains(path));
    let functions: Vec<Function<'_>> =
        texts.iter().flat_map(|(path, text)| scan::functions(path, text)).collect();
    let sources: BTreeMap<&str, Vec<&str>> =
        texts.iter().map(|(path, text)| (path.as_str(), text.lines().collect())).collect();
    let count = |count: usize| f64::from(u32::try_from(count).unwrap_or(u32::MAX));
    let (suspects, mut all) = (model.suspect_events(), trace.sites());
    let restart = executed.get(&Counting::RESTART);
    let of_suspects = suspects.iter().filter_map(|number| executed.get(number)).flat_map(Executed::keys);
    // Otherwise the design is not in the student's files, or is not marked as a solution.
    let is_students = of_suspects.into_iter().any(|file| students.contains(file) && is_of_lab(file, lab));
    // Counters assume that every branch is left at its end, so they are wrong after a choice has stopped a handler. That may also have
    // happened in a client's next command, if the worker tried it and rolled it back.
    let whole = Model::whole(trace.clone());
    let is_reliable = |(number, ran): &(&usize, &Executed)| {
        let mut commands = functions.iter().filter(|function| function.name == "send_command");
        let has_tried = commands.any(|it| it.body.iter().any(|token| has(ran, it.file, token.line)));
        model.completion(**number) == Some(**number) && !(has_tried && whole.invokes_nothing(**number))
    };
    let returned: Vec<_> = executed.iter().filter(is_reliable).collect();
    let events = || returned.iter().copied();
    for (number, ran) in events() {
        let Some(old) = all.get_mut(number.wrapping_sub(1)) else { continue };
        let has_run = |file: &str, line: usize| has(ran, file, line);
        let restart = restart.filter(|_| suspects.first() == Some(number));
        let would_run = |file: &str, line: usize| restart.is_some_and(|lines| has(lines, file, line));
        let mut sites: Vec<Site> = Vec::new();
        let mut lines = Vec::new();
        for function in &functions {
            let code: BTreeSet<usize> = function.body.iter().map(|token| token.line).collect();
            let own: Vec<usize> = code.iter().copied().filter(|line| has_run(function.file, *line)).collect();
            sites
                .extend(own.first().map(|first| site(function, SiteKind::Ran, *first, ranges(&own), &texts)));
            let code = code.into_iter().filter(|line| own.contains(line) || would_run(function.file, *line));
            lines.extend(code.map(|line| {
                let others =
                    events().filter(|(other, ran)| *other != number && has(ran, function.file, line));
                let share = count(others.count()) / count(events().count());
                Line {
                    function,
                    number: line,
                    text: sources[function.file].get(line - 1).unwrap_or(&""),
                    share,
                }
            }));
        }
        let mut kept: Sites = old.clone();
        if !sites.is_empty() {
            let is_true = |site: &&Site| match site.kind {
                SiteKind::Suspect | SiteKind::Ran | SiteKind::Write | SiteKind::Callee => false,
                SiteKind::Handler => {
                    site.subject.is_empty()
                        && sites.iter().any(|ran| (&ran.file, &ran.function) == (&site.file, &site.function))
                }
                _ => true,
            };
            kept = old.iter().filter(is_true).cloned().collect();
        }

        lines.retain(|line| !is_students || students.contains(line.function.file));
        // A client begins its next command only after it has recorded the result.
        if model.records_wrong_result(*number) {
            lines.retain(|line| line.function.name != "send_command");
        }
        let mut ranked =
            if suspects.contains(number) { rank(&lines, |file| is_of_lab(file, lab)) } else { Vec::new() };
        // What a restart loses was either not saved or not read back, so the first two lines include one of the restart.
        let of_restart = ranked.iter().position(|line| !has_run(line.function.file, line.number));
        if let Some(place @ 2..) = of_restart {
            ranked[1..=place].rotate_right(1);
        }
        let suspect = |line: &Line<'_>| {
            let deed = if has_run(line.function.file, line.number) {
                let mut effects = kept.iter().filter(|site| site.kind != SiteKind::Handler);
                let effect = effects.find(|site| site.file == line.function.file && site.line == line.number);
                describe(line, effect, &has_run)
            } else {
                "would run this line in a restart after it".to_owned()
            };
            site(line.function, SiteKind::Suspect, line.number, deed, &texts)
        };
        let ranked: Vec<Site> = ranked.into_iter().map(suspect).collect();
        let exact = kept.iter().cloned();
        *old = ranked.into_iter().chain(exact).chain(sites).collect();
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

/// The deed of a line, in the words of `Where`.
fn describe(line: &Line<'_>, effect: Option<&Site>, has_run: &dyn Fn(&str, usize) -> bool) -> String {
    let mut branches = scan::branches(&line.function.body).into_iter();
    match (branches.find(|(condition, _)| condition.contains(&line.number)), effect) {
        (Some((_, body)), _) if has_run(line.function.file, body) => "takes this branch".to_owned(),
        (Some(_), _) => "skips this branch".to_owned(),
        (None, Some(site)) => Site { function: String::new(), ..site.clone() }.action(),
        (None, None) => "runs this line".to_owned(),
    }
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

    /// The locations of a wrong event 2, given the lines of [`SOURCE`] that events 1 and 2 ran.
    fn ranked(first: &[usize], second: &[usize]) -> (Vec<(usize, String)>, Model) {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("a.rs"), SOURCE).unwrap();
        let mut trace = crate::sample::violated();
        trace.set_wrong_step(Some(&WrongStep::new(2, "rule", "reason")));

        let ran = |lines: &[usize]| Executed::from([("a.rs".to_owned(), lines.iter().copied().collect())]);
        add_executed(&mut trace, &BTreeMap::from([(1, ran(first)), (2, ran(second))]), dir.path());
        let model = Model::new(trace);
        (suspects(&model).iter().map(|(_, site)| (site.line, site.action())).collect(), model)
    }

    #[test]
    fn a_line_that_no_other_event_ran_comes_first() {
        let (listed, model) = ranked(&[2, 5], &[2, 5, 6]);
        assert_eq!(listed, [6, 2].map(|line| (line, "on_ask runs this line".to_owned())));
        let ran: Vec<_> = model.sites(2).iter().flat_map(Site::executed).collect();
        assert_eq!(ran, [2..=2, 5..=6]);

        assert_eq!(ranked(&[5, 6], &[2, 5, 6]).0[0].0, 2);
    }

    #[test]
    fn of_equally_rare_lines_a_comparison_comes_first_and_a_call_last() {
        assert_eq!(ranked(&[], &[5, 6]).0[0].0, 5);
        assert_eq!(ranked(&[], &[2, 3]).0[0].0, 2);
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

    #[test]
    fn a_condition_says_whether_its_branch_ran() {
        assert_eq!(ranked(&[2], &[2, 5]).0[0], (5, "on_ask skips this branch".to_owned()));
        assert_eq!(ranked(&[2, 6], &[2, 5, 6]).0[0], (5, "on_ask takes this branch".to_owned()));
    }

    /// The lines that are listed if event 2 is wrong. A file has its text, and the event under which all its lines ran.
    fn listed(files: &[(&str, &str, usize)]) -> (Vec<String>, Model) {
        let (dir, mut executed) = (tempfile::tempdir().unwrap(), BTreeMap::<usize, Executed>::new());
        for (path, text, event) in files {
            std::fs::create_dir_all(dir.path().join(path).parent().unwrap()).unwrap();
            std::fs::write(dir.path().join(path), text).unwrap();
            executed.entry(*event).or_default().insert((*path).to_owned(), (1..20).collect());
        }
        let mut trace = crate::sample::violated();
        trace.origin.lab = "store".to_owned();
        trace.set_wrong_step(Some(&WrongStep::new(2, "rule", "reason")));
        add_executed(&mut trace, &executed, dir.path());
        let model = Model::new(trace);
        (suspects(&model).iter().map(|(_, site)| format!("{site}: {}", site.action())).collect(), model)
    }

    #[test]
    fn the_lines_of_a_restart_are_not_the_events_own() {
        let files = [
            ("a.rs", "fn save(&mut self) {\n    self.saves += 1;\n}", 2),
            ("b.rs", "fn recover(&mut self) {\n    self.log = last;\n}", Counting::RESTART),
        ];
        let (listed, model) = listed(&files);
        assert_eq!(
            listed,
            ["b.rs:2: recover would run this line in a restart after it", "a.rs:2: save runs this line"]
        );
        let ran = model.sites(2).iter().filter(|site| site.kind == SiteKind::Ran);
        assert_eq!(ran.map(|site| &site.file).collect::<Vec<_>>(), ["a.rs"]);
    }

    #[test]
    fn a_line_of_the_restart_is_among_the_first_two() {
        let telling = |name: &str| format!("fn {name}(&mut self) {{\n    let ok = last == log;\n}}");
        let files = [
            ("a.rs", &*telling("a"), 2),
            ("b.rs", &*telling("b"), 2),
            ("c.rs", &*telling("c"), 2),
            ("d.rs", "fn recover(&mut self) {\n    load();\n}", Counting::RESTART),
        ];
        assert_eq!(listed(&files).0[1], "d.rs:2: recover would run this line in a restart after it");
    }

    #[test]
    fn a_brace_between_two_good_lines_is_not_listed() {
        let text = "fn f(&mut self) {\n    if a { if b {\n        last(log);\n    }\n    } else {\n    }\n    last(log);\n}";
        let mut lines = listed(&[("a.rs", text, 2)]).0;
        lines.sort();
        assert_eq!(lines, ["a.rs:3: f runs this line", "a.rs:7: f runs this line"]);
    }

    #[test]
    fn the_students_files_of_the_lab_come_first() {
        let telling = "fn f(&mut self) {\n    let ok = last == log;\n}";
        let files = [
            ("labs/raft/src/a.rs", &*format!("{telling} // SOLUTION"), 2),
            ("labs/store/src/given.rs", telling, 2),
            ("labs/store/src/own.rs", "fn g(&mut self) {\n    other();\n} // SOLUTION", 2),
        ];
        assert_eq!(
            listed(&files).0,
            ["labs/store/src/own.rs:2: g runs this line", "labs/raft/src/a.rs:2: f runs this line"]
        );
    }
}
