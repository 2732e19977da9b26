//! Completes the recorded locations of each event with its handler, and with the function around each.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use host::os::files::shown;
use walkdir::WalkDir;

use super::scan::{self, Function};
use super::{digest, is_of_lab, source};
use crate::file::{Happening, Site, SiteKind, Sites, Timer, TraceFile, relative_path};

/// The largest number of source files that are read.
const FILES_MAX: usize = 300;

/// Adds the handler of each event to a newly recorded trace, if exactly one function in the workspace `root` matches.
pub fn complete(trace: &mut TraceFile, root: &Path) {
    let (recorded, files) = (trace.sites(), sources(trace, root));
    let functions = functions(&files);
    let digests: BTreeMap<&str, String> = files.iter().map(|(file, text)| (&**file, digest(text))).collect();
    let with_function = |site: &Site| {
        let around = functions.iter().find(|it| it.file == site.file && it.lines.contains(&site.line));
        let function = around.map_or("", |function| function.name).to_owned();
        Site { function, digest: digests.get(&*site.file).cloned().unwrap_or_default(), ..site.clone() }
    };
    let (mut known, mut all) = (BTreeMap::new(), Vec::new());
    let after = trace.history.iter().map(|_| None).chain(trace.steps.iter().map(|step| step.after.as_ref()));
    let (earlier, none) = (trace.earlier().unwrap_or_default().steps, Sites::default());
    let after = earlier.iter().map(|step| step.after.as_ref()).chain(after.skip(earlier.len()));
    for ((event, effects), after) in trace.events().zip(&recorded).zip(after) {
        // A handler that stops at a choice has its effects only when it runs again.
        let is_undone = after.is_some_and(|after| after.timers.iter().any(Timer::is_choice));
        let effects = if is_undone { &none } else { effects };
        let call = Call::of(trace, event);
        let completed = known.entry((call, effects)).or_insert_with(|| {
            let handler = match call.candidates(&functions, trace, &recorded)[..] {
                [only] if call.is_certain => Some(first_line(only)),
                _ => None,
            };
            let effects = effects.iter().filter(|site| site.kind != SiteKind::Handler);
            let mut distinct = BTreeSet::new();
            handler.iter().chain(effects).filter(|site| distinct.insert(*site)).map(with_function).collect()
        });
        all.push(Sites::clone(completed));
    }
    trace.set_sites(&all);
}

/// Returns the first lines of the functions in today's source that may be the handler of an event.
pub fn handlers(trace: &TraceFile, event: &Happening, root: &Path) -> Vec<Site> {
    let files = sources(trace, root);
    let functions = functions(&files);
    Call::of(trace, event).candidates(&functions, trace, &trace.sites()).into_iter().map(first_line).collect()
}

fn first_line(function: &Function<'_>) -> Site {
    Site::new(SiteKind::Handler, function.file, function.lines.start, String::new())
}

fn functions(files: &BTreeMap<String, String>) -> Vec<Function<'_>> {
    files.iter().flat_map(|(file, text)| scan::functions(file, text)).collect()
}

/// The files that had effects, and those that may have a handler.
fn sources(trace: &TraceFile, root: &Path) -> BTreeMap<String, String> {
    let seen = trace.sites().iter().flat_map(|sites| sites.iter()).map(|site| site.file.clone()).collect();
    let mut files = read(root, &trace.origin.lab, &seen);
    files.retain(|file, text| {
        seen.contains(file) || (0..trace.nodes.len()).any(|node| text.contains(type_of(trace, node)))
    });
    files
}

/// The type of a node, without its parameters.
fn type_of(trace: &TraceFile, node: usize) -> &str {
    trace.nodes[node].type_name.split('<').next().unwrap_or_default()
}

/// Reads the sources of a lab, of the labs that it depends on, and of the crates and files that had effects.
pub(super) fn read(root: &Path, lab: &str, seen: &BTreeSet<String>) -> BTreeMap<String, String> {
    let labs = fs::read_dir(root.join("labs")).into_iter().flatten().flatten();
    let labs = labs.filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink()));
    let labs = Vec::from_iter(labs.filter_map(|entry| entry.file_name().into_string().ok()));
    let own = labs.iter().find(|name| *name == lab);
    let manifest = own.and_then(|lab| fs::read_to_string(root.join(format!("labs/{lab}/Cargo.toml"))).ok());
    let manifest = manifest.unwrap_or_default();
    let is_used = |name: &&String| *name == lab || manifest.contains(&format!("\n{name}."));
    let of_labs = labs.iter().filter(is_used).map(|lab| format!("labs/{lab}/src"));
    let of_effects =
        seen.iter().filter_map(|file| Some(format!("{}/src", relative_path(file)?.split_once("/src/")?.0)));
    let folders = BTreeSet::from_iter(of_labs.chain(of_effects).chain(["src".to_owned()]));

    let entries = folders.iter().flat_map(|folder| WalkDir::new(root.join(folder))).flatten();
    let files = entries.filter(|entry| entry.file_type().is_file());
    let mut paths = seen.clone();
    paths.extend(files.filter_map(|entry| entry.path().strip_prefix(root).ok().map(shown)));
    let paths = paths.into_iter().filter(|path| !path.ends_with(".stub.rs"));
    paths.filter_map(|path| source(root, &path).map(|text| (path, text))).take(FILES_MAX).collect()
}

/// The method that an event calls.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Call<'a> {
    node_type: &'a str,
    /// Its name, and that of the method which its default calls.
    names: &'static [&'static str],
    is_certain: bool,
}

impl<'a> Call<'a> {
    fn of(trace: &'a TraceFile, event: &Happening) -> Self {
        let (names, is_certain): (&[&str], _) = match (event.message(), event.timer(), event) {
            (Some(_), ..) => (&["on_message"], true),
            (_, Some(timer), _) if timer.kind == "NextCommand" => (&["send_command"], true),
            // A choice continues whichever handler reached it.
            (_, Some(timer), _) => (&["on_timer"], !timer.is_choice()),
            (.., Happening::Restart { .. }) => (&["recover", "init"], trace.restarts_in(event) == "restarts"),
            _ => (&[], false),
        };
        let node_type = trace.node(trace.node_of(event)).map_or("", |node| type_of(trace, node));
        Self { node_type, names, is_certain }
    }

    /// The functions that may be the method. Of types with one name, those count in whose file such a node had effects, or else those
    /// of the lab itself.
    fn candidates<'f, 's>(
        self,
        functions: &'f [Function<'s>],
        trace: &TraceFile,
        sites: &[Sites],
    ) -> Vec<&'f Function<'s>> {
        let mut methods: Vec<_> =
            functions.iter().filter(|it| it.is_of_trait && it.owner == self.node_type).collect();
        let is_of_type = |event| {
            trace.node(trace.node_of(event)).is_some_and(|node| type_of(trace, node) == self.node_type)
        };
        let own = trace.events().zip(sites).filter(|(event, _)| is_of_type(*event));
        let seen: BTreeSet<&str> = own.flat_map(|(_, sites)| sites.iter()).map(|site| &*site.file).collect();
        let preferences: [&dyn Fn(&str) -> bool; 2] =
            [&|file| seen.contains(file), &|file| is_of_lab(file, &trace.origin.lab)];
        let is_named = |function: &Function<'_>| self.names.contains(&function.name);
        for is_preferred in preferences {
            if methods.iter().any(|it| is_named(it) && is_preferred(it.file)) {
                methods.retain(|it| is_preferred(it.file));
            }
        }
        let name = self.names.iter().find(|name| methods.iter().any(|it| it.name == **name));
        methods.retain(|it| name == Some(&it.name));
        methods
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Stores the locations of each step's effects in a trace, and [completes](complete) them.
    fn locate(trace: &mut TraceFile, effects: Vec<Vec<Site>>, root: &Path) {
        let relative = |site: Site| Some(Site { file: relative_path(&site.file)?, ..site });
        let of_steps = effects.into_iter().map(|sites| sites.into_iter().filter_map(relative).collect());
        let all: Vec<Sites> = trace.history.iter().map(|_| Sites::default()).chain(of_steps).collect();
        trace.set_sites(&all);
        complete(trace, root);
    }

    /// The locations of the last event of a trace in which `Server` had an effect in the file `active`.
    fn located(files: &[(&str, &str)], active: Option<&str>) -> Vec<String> {
        let dir = tempfile::tempdir().unwrap();
        fs::create_dir(dir.path().join("src")).unwrap();
        files.iter().for_each(|(file, text)| fs::write(dir.path().join(file), text).unwrap());
        let mut trace = crate::sample::violated();
        trace.nodes.iter_mut().for_each(|node| node.type_name = "Server<u8>".to_owned());
        let mut effects = vec![Vec::new(); trace.steps.len()];
        effects[0].extend(active.map(|file| Site::new(SiteKind::Send, file, 2, String::new())));
        locate(&mut trace, effects, dir.path());
        trace.sites().last().unwrap().iter().map(|site| format!("{site} {}", site.function)).collect()
    }

    #[test]
    fn a_handler_that_stops_at_a_choice_has_no_effects_yet() {
        let mut trace = crate::sample::violated();
        let choice = Timer { value: 0, kind: "Choice".to_owned(), min_ns: 0, max_ns: u64::MAX - 2 };
        trace.steps[0].after.as_mut().unwrap().timers.push(choice);
        let send = vec![Site::new(SiteKind::Send, "src/a.rs", 2, String::new())];
        locate(&mut trace, vec![send; 2], tempfile::tempdir().unwrap().path());
        assert_eq!([trace.sites()[0].len(), trace.sites()[1].len()], [0, 1]);
    }

    #[test]
    fn a_handler_is_named_only_if_no_other_function_could_be_it() {
        let server = "impl<A> Node for Server<A> {\n    fn on_message(&mut self) {}\n}";
        let other = "impl Server { fn on_message() {} }\nimpl Node for Other { fn on_message() {} }";
        assert_eq!(located(&[("src/a.rs", other), ("src/b.rs", server)], None), ["src/b.rs:2 on_message"]);
        let namesakes = [("src/a.rs", server), ("src/b.rs", server)];
        assert_eq!(located(&namesakes, None), [""; 0]);
        assert_eq!(located(&namesakes, Some("src/b.rs")), ["src/b.rs:2 on_message"]);
    }
}
