//! `cargo lab locate`: stores the lines that ran in a trace, and lists those of its wrong step.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use host::shell::{Console, ExitCode, Problem, Workspace};
use serde_json::json;
use trace::explainer::{Build, Tools};
use trace::file::{Site, SiteKind};
use trace::numbers::counted;
use trace::text::Place;
use trace::{Model, TraceFile, code, text};

/// The columns of a line in the block of a graded test.
const BLOCK_WIDTH: usize = 98;
/// The lines of the short listing. With the command and the next prompt, they fill a terminal of 24.
const SCREEN_LINES: usize = 22;

pub(crate) fn options(command: Command) -> Command {
    let file = Arg::new("file").value_name("FILE").value_parser(value_parser!(PathBuf));
    let against =
        Arg::new("against").long("against").value_name("PROGRAM").value_parser(value_parser!(PathBuf));
    command
        .arg(file.help(crate::TRACE_HELP))
        .arg(Arg::new("all").long("all").action(ArgAction::SetTrue).help("List every function that ran"))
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
    let path = console.choose_trace(matches.get_one("file"))?;
    let path = console.trace_file(&path);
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
        _ => Build::AllLabs,
    };
    let mut explained = trace::explainer::explain(trace, Some(&path), &root, &build);
    explained.problem.take().map_or(Ok(()), Err)?;

    let model = explained.model.staged();
    let event = model.suspect_events()[0];
    let ran = functions(model, event, &root);
    let against = matches.get_one::<PathBuf>("against");
    let first = match against {
        Some(other) => explained.first_difference(&console.here.join(other), &root)?,
        None => None,
    };

    let places = explained.explanation.as_ref().map_or(&[][..], |it| &it.places);
    let mut lines = Vec::new();
    if matches.get_flag("json") {
        let places: Vec<&Site> = places.iter().map(|place| &place.site).collect();
        let answer = json!({"event": event, "first_difference": first, "functions": ran, "places": places});
        lines.push(answer.to_string());
    } else {
        let listing = Listing { event, ran: &ran, root: &root, width: console.width };
        let block =
            explained.explanation.iter().flat_map(|it| it.source(BLOCK_WIDTH)).map(|line| line.text());
        lines = match (&build, code::handling(model, event, &ran, &root)) {
            // The grader puts the output into a block of its feedback.
            (Build::Sandboxed(_), _) => block.collect(),
            (_, Some(handling)) if !matches.get_flag("all") => listing.short(handling, places),
            _ => listing.long().into_iter().chain(block).collect(),
        };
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

/// The functions that ran in an event, for a reader.
struct Listing<'a> {
    event: usize,
    ran: &'a [&'a Site],
    root: &'a Path,
    width: usize,
}

impl Listing<'_> {
    /// The lines of all functions.
    fn long(&self) -> Vec<String> {
        let known = if self.ran.is_empty() { " are not known." } else { ":" };
        let mut lines = vec![format!("The lines that ran in event {}{known}", self.event)];
        for site in self.ran {
            lines.push(heading(site));
            lines.extend(self.executed(site));
        }
        lines.push(String::new());
        lines
    }

    /// One screen. It ends with the function that handled the event, since the eye begins above the prompt.
    fn short(&self, handling: &Site, places: &[Place]) -> Vec<String> {
        let mut lines = Vec::new();
        if !places.is_empty() {
            lines.push("Places to look at, which are a guess:".to_owned());
            lines.extend(places.iter().map(|place| self.place(place)));
            lines.push(String::new());
        }

        let others = match self.ran.len() as u64 - 1 {
            0 => String::new(),
            count => format!(" (`--all` adds {})", counted(count, "other function")),
        };
        lines.push(format!("The lines that ran in event {}{others}:", self.event));
        lines.push(heading(handling));

        // A function begins with its checks, and ends with its outcome.
        let mut executed = self.executed(handling);
        let room = SCREEN_LINES - lines.len();
        if executed.len() > room {
            let hidden = executed.len() - room + 1;
            let gap = format!("{:>5} | (`--all` adds {hidden} lines)", "…");
            executed.splice(room / 2..room / 2 + hidden, [gap]);
        }
        lines.extend(executed);
        lines
    }

    /// `  labs/raft/src/server.rs:87  the text of the line`. The path is never cut, so that it stays a link.
    fn place(&self, place: &Place) -> String {
        let location = format!("  {}", place.site);
        let code = place.code.as_ref().unwrap_or(&place.site.function);
        text::fit(&format!("{location}  {code}"), self.width.max(location.len() + 2))
    }

    /// The lines that one function ran, with their numbers.
    fn executed(&self, site: &Site) -> Vec<String> {
        let source = code::source(self.root, &site.file).unwrap_or_default();
        let own = (1..)
            .zip(source.lines())
            .filter(|(number, _)| site.executed().any(|lines| lines.contains(number)));
        own.map(|(number, line)| {
            text::fit(&format!("{number:>5} | {}", line.replace('\t', "    ")), self.width)
        })
        .collect()
    }
}

fn heading(site: &Site) -> String {
    text::one_line(&format!("{site}, in {}", site.function))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_short_listing_fits_a_screen_and_ends_with_the_handling_function() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("a.rs"), "work();\n".repeat(99)).unwrap();
        let site = |kind, line, function: &str, subject: &str| Site {
            function: function.to_owned(),
            ..Site::new(kind, "a.rs", line, subject.to_owned())
        };
        let vote = site(SiteKind::Ran, 1, "on_vote", "1-40");
        let tidy = site(SiteKind::Ran, 50, "tidy", "50-99");
        let guesses = [site(SiteKind::Suspect, 60, "tidy", ""), site(SiteKind::Suspect, 12, "on_vote", "")];

        let mut trace = trace::sample::explained();
        trace.set_sites(&[[].into(), [].into(), guesses.into_iter().chain([tidy.clone()]).collect()]);
        let places = text::Explanation::of(&Model::whole(trace)).unwrap().places;

        let listing = Listing { event: 3, ran: &[&vote, &tidy], root: dir.path(), width: 80 };
        let short = listing.short(&vote, &places);
        assert_eq!(short.len(), SCREEN_LINES);
        insta::assert_snapshot!(short.join("\n"));
        assert_eq!(listing.long().iter().filter(|line| line.ends_with("work();")).count(), 90);
    }
}
