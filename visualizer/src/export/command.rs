//! `cargo lab export`: writes a saved trace in another format, to a file or to the standard output.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use clap::builder::PossibleValue;
use clap::{Arg, ArgAction, ArgMatches, Command, value_parser};
use host::output;
use host::shell::Console;
use host::shell::ExitCode;
use trace::model::Model;
use trace::model::expression::Expression;
use trace::model::label::count;

use super::html::source;
use super::{Cut, Format, cut_text, export_with};
use crate::show::{self, Migration};

/// The command line of `export`.
pub(crate) fn definition() -> Command {
    let formats = Format::ALL.map(|(name, _, what)| PossibleValue::new(name).help(what));
    let file = |name: &'static str| Arg::new(name).value_name("FILE").value_parser(value_parser!(PathBuf));
    Command::new("export")
        .about(lab::about("export"))
        .after_help(
            "The page (`html`) is one file that works offline: `page.html#step=12` opens it at step 12, and `#lecture` for a projector.\n\
             It can watch fields, and find, filter and compare steps. Add expressions with --watch.",
        )
        .arg(file("file").help(lab::TRACE_HELP))
        .arg(
            Arg::new("to")
                .long("to")
                .value_name("FORMAT")
                .value_parser(formats)
                .help("The format; by default the one that the ending of `--output` names"),
        )
        .arg(
            Arg::new("watch")
                .long("watch")
                .value_name("EXPRESSION")
                .action(ArgAction::Append)
                .help("An expression that the page shows at every step: 'max(server*.current_term)'; may be given more than once"),
        )
        .arg(
            Arg::new("until")
                .long("until")
                .value_name("STEP")
                .value_parser(value_parser!(usize))
                .help("Omit the steps after this one, for example to set an exercise"),
        )
        .arg(
            Arg::new("hide-reason")
                .long("hide-reason")
                .action(ArgAction::SetTrue)
                .help("Omit reasons and blamed fields"),
        )
        .arg(
            Arg::new("anonymous")
                .long("anonymous")
                .action(ArgAction::SetTrue)
                .help("Omit the authors of notes, the search command, and source files"),
        )
        .arg(
            file("source")
                .long("source")
                .value_name("DIR")
                .help("Put the source files that the steps ran into the page, from this workspace: `--source .`"),
        )
        .arg(
            Arg::new("solutions")
                .long("solutions")
                .action(ArgAction::SetTrue)
                .requires("source")
                .help("Also those that are marked as solutions"),
        )
        .arg(
            file("output")
                .short('o')
                .long("output")
                .help("The file to write, instead of the standard output"),
        )
}

/// Exports a trace.
pub(crate) fn run(matches: &ArgMatches, migrate: Migration, console: &mut Console<'_>) -> ExitCode {
    let Some(format) = format(matches) else {
        let names = Format::ALL.map(|(name, ..)| name).join(", ");
        console.error(format_args!(
            "choose a format, as in `--to html` or `-o page.html`; the formats are {names}"
        ));
        return ExitCode::Usage;
    };

    let (path, trace) = match show::open(matches, migrate, console) {
        Ok(opened) => opened,
        Err(code) => return code,
    };
    let from = console.trace_file(&path);
    let name =
        path.file_name().map_or_else(|| "trace".to_owned(), |name| name.to_string_lossy().into_owned());
    let cut = Cut {
        until: matches.get_one::<usize>("until").copied(),
        hide_reason: matches.get_flag("hide-reason"),
        anonymous: matches.get_flag("anonymous"),
    };
    let trace = match cut.apply(trace) {
        Ok(trace) => trace,
        Err(error) => {
            console.error(format_args!("cannot export `{}`: {error}", path.display()));
            return ExitCode::Usage;
        }
    };
    let saved = trace
        .view
        .watch
        .iter()
        .filter_map(|text| Expression::parse(text).ok().filter(|_| format == Format::Html));
    let mut watches: Vec<Expression> = saved.collect();
    // The file itself keeps its stages apart, so that it can be replayed.
    let model = if format == Format::Json { Model::new(trace) } else { Model::whole(trace) };
    for text in matches.get_many::<String>("watch").into_iter().flatten() {
        match Expression::parse(text) {
            Ok(watch) => {
                if let Some(warning) = watch.warning(&model, cut.until.is_some()) {
                    let _nobody_reads = writeln!(console.err, "{warning}");
                }
                watches.push(watch);
            }
            Err(error) => {
                console.error(format_args!("cannot watch `{text}`: {error}"));
                return ExitCode::Usage;
            }
        }
    }
    let files = match matches.get_one::<PathBuf>("source") {
        Some(root) if !console.here.join(root).is_dir() => {
            console.error(format_args!("`{}` is not a folder", root.display()));
            return ExitCode::Usage;
        }
        Some(root) if format == Format::Html && !cut.anonymous => {
            source::files(&model, &console.here.join(root), matches.get_flag("solutions"))
        }
        _ => source::Files::new(),
    };
    let text = match export_with(&model, &name, format, &watches, &files) {
        Ok(text) => text,
        Err(error) => {
            console.error(format_args!("cannot export `{}`: {error}", path.display()));
            return ExitCode::BadFile;
        }
    };
    if format != Format::Json && !model.history().is_empty() {
        let earlier = count(model.history().len(), "event");
        let _nobody_reads = writeln!(
            console.err,
            "warning: the export begins after {earlier}, whose effects the trace does not have"
        );
    }
    if let Some(cut) = cut_text(&model).filter(|_| format != Format::Json) {
        let _nobody_reads = writeln!(console.err, "warning: {cut}");
    }
    let Some(output) = matches.get_one::<PathBuf>("output") else {
        let written = console.out.write_all(text.as_bytes()).and_then(|()| console.out.flush());
        return console.written(written, ExitCode::Success);
    };
    let to = console.here.join(output);
    if is_same_file(&from, &to) {
        console
            .error(format_args!("`{}` is the trace itself; give another file after `-o`", output.display()));
        return ExitCode::Usage;
    }
    if let Err(error) = output::write(&to, text.as_bytes()) {
        console.error(format_args!("cannot write `{}`: {error}", output.display()));
        return if error.kind() == ErrorKind::AlreadyExists { ExitCode::BadFile } else { ExitCode::Internal };
    }
    let code = if files.is_empty() { "" } else { ", with source code" };
    let written = console.print(&[format!("wrote {}{code}", output.display())]);
    console.written(written, ExitCode::Success)
}

fn format(matches: &ArgMatches) -> Option<Format> {
    if let Some(name) = matches.get_one::<String>("to") {
        return Format::named(name);
    }

    let output = matches.get_one::<PathBuf>("output")?.to_string_lossy().to_lowercase();
    Format::named(match output.rsplit_once('.')?.1 {
        _ if output.ends_with(".itf.json") => "itf",
        "txt" => "text",
        "mmd" => "mermaid",
        ending => ending,
    })
}

fn is_same_file(one: &Path, other: &Path) -> bool {
    matches!((one.canonicalize(), other.canonicalize()), (Ok(one), Ok(other)) if one == other)
}
