//! `cargo lab locate`: stores the lines that ran in a trace, and lists those of its wrong step.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use explainer::{Build, Tools};
use serde_json::json;
use shell::{Console, ExitCode, Problem, Workspace};
use trace::file::{Site, SiteKind};
use trace::{Model, TraceFile, code, text};

/// The columns of a line in the block of a graded test.
const BLOCK_WIDTH: usize = 98;

pub(crate) fn definition() -> Command {
    let file = Arg::new("file").value_name("FILE").value_parser(value_parser!(PathBuf)).required(true);
    let against =
        Arg::new("against").long("against").value_name("PROGRAM").value_parser(value_parser!(PathBuf));
    Command::new("locate")
        .about("List the lines that ran in the wrong step of a saved trace, and store them in it")
        .arg(file.help("A trace that a test or a search saved"))
        .arg(against.help(
            "Also find the first event at which another build of its suite or driver behaves differently",
        ))
        // The grader compiles in one sandbox and replays in another, where only the trace's folder is writable.
        .arg(Arg::new("built").long("built").num_args(2).value_parser(value_parser!(PathBuf)).hide(true))
        // For `cargo handout bugs --locate`.
        .arg(Arg::new("json").long("json").action(ArgAction::SetTrue).hide(true))
}

pub(crate) fn run(matches: &ArgMatches, console: &mut Console<'_>) -> Result<ExitCode, Problem> {
    let usage = |problem: &str| (ExitCode::Usage, problem.to_owned());
    let path = console.here.join(matches.get_one::<PathBuf>("file").cloned().unwrap_or_default());
    let trace = TraceFile::load(&path).map_err(|error| (ExitCode::BadFile, error.to_string()))?;
    if !trace.is_of_a_lab() {
        return Err(usage("the trace is not of a lab's system, so it cannot be run again"));
    }
    let root = Workspace::find(&console.here).map_err(|error| usage(&error.to_string()))?.root;
    let build = match Vec::from_iter(matches.get_many::<PathBuf>("built").into_iter().flatten())[..] {
        [program, reader] => Build::Sandboxed(Tools {
            program: program.clone(),
            reader: reader.clone(),
            folder: path.with_file_name(""),
        }),
        _ => Build::Local,
    };
    let mut explained = explainer::explain(trace, Some(&path), &root, &build);
    explained.problem.take().map_or(Ok(()), Err)?;

    let model = explained.model.staged();
    let event = model.suspect_events()[0];
    let ran = functions(model, event, &root);
    let against = matches.get_one::<PathBuf>("against");
    let first = match against {
        Some(other) => explained.first_difference(&console.here.join(other), &root)?,
        None => None,
    };

    let mut lines = Vec::new();
    if matches.get_flag("json") {
        let places = explained.explanation.iter().flat_map(|it| &it.places);
        let places: Vec<&Site> = places.map(|place| &place.site).collect();
        let answer = json!({"event": event, "first_difference": first, "functions": ran, "places": places});
        lines.push(answer.to_string());
    } else {
        // The grader puts the output into a block of its feedback.
        if matches!(build, Build::Local) {
            lines = executed(event, &ran, &root, console.width);
        }
        lines.extend(
            explained.explanation.iter().flat_map(|it| it.source(BLOCK_WIDTH)).map(|line| line.text()),
        );
        if against.is_some() {
            lines.push(format!("named event: {event}"));
            lines.push(format!(
                "first difference: {}",
                first.map_or("none".to_owned(), |event| event.to_string())
            ));
        }
    }
    let written = console.print(&lines);
    Ok(console.written(written, ExitCode::Success))
}

/// The student's functions that ran in an event. Where no file is marked as the student's, all functions.
fn functions<'m>(model: &'m Model, event: usize, root: &Path) -> Vec<&'m Site> {
    let mut ran: Vec<&Site> = model.sites(event).iter().filter(|site| site.kind == SiteKind::Ran).collect();
    let own: BTreeSet<String> = code::students_files(root, ran.iter().map(|site| site.file.clone()));
    ran.retain(|site| own.is_empty() || own.contains(&site.file));
    ran
}

/// The lines that some functions ran in an event.
fn executed(event: usize, ran: &[&Site], root: &Path, width: usize) -> Vec<String> {
    let known = if ran.is_empty() { " are not known." } else { ":" };
    let mut lines = vec![format!("The lines that ran in event {event}{known}")];
    for site in ran {
        lines.push(text::one_line(&format!("{site}, in {}", site.function)));
        let source = code::source(root, &site.file).unwrap_or_default();
        let own = (1..)
            .zip(source.lines())
            .filter(|(number, _)| site.executed().any(|lines| lines.contains(number)));
        lines.extend(own.map(|(number, line)| {
            text::fit(&format!("{number:>5} | {}", line.replace('\t', "    ")), width)
        }));
    }
    lines.push(String::new());
    lines
}
