//! Completes the recorded locations of each event with its handler and with the writes to the fields that it changed.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use super::scan::{self, Function, Token};
use super::{digest, normal, source};
use crate::file::{Happening, Site, SiteKind, Sites, TraceFile};
use crate::model::diff;
use crate::values::{Entry, ValueId, Values};

/// The largest number of source files that are read.
const FILES_MAX: usize = 300;
/// The largest number of changes of one event that are located.
const CHANGES_MAX: usize = 12;
/// The largest number of lines that are listed for one field.
const WRITES_MAX: usize = 2;

/// Stores the locations of all events in a trace. `effects` has the recorded ones of each step; `root` is the workspace.
pub fn locate(trace: &mut TraceFile, mut effects: Vec<Vec<Site>>, root: &Path) {
    for sites in &mut effects {
        // Absolute paths are those of the standard library and of dependencies, and may contain the user's name.
        sites.retain_mut(|site| normal(&site.file).map(|file| site.file = file).is_some());
    }
    let seen = effects.iter().flatten().map(|site| site.file.clone()).collect();
    let files = read(root, &trace.origin.lab, &seen);
    let index = Index::new(&files, &seen, &trace.origin.lab);
    let mut known: BTreeMap<Handling<'_>, Sites> = BTreeMap::new();
    let mut sites_of = |handling| known.entry(handling).or_insert_with_key(|key| index.sites(key)).clone();
    let mut all: Vec<Sites> =
        trace.history.iter().map(|event| sites_of(Handling::of(trace, event))).collect();
    let mut fields: Vec<_> = trace.start.nodes.iter().map(|state| state.fields).collect();
    for (step, effects) in trace.steps.iter().zip(effects) {
        let mut handling = Handling { effects, ..Handling::of(trace, &step.event) };
        if let (Some(node), Some(after)) = (trace.node(trace.node_of(&step.event)), &step.after) {
            let before = std::mem::replace(&mut fields[node], after.fields);
            let changes = diff::smallest(&trace.pool, Some(before), Some(after.fields), CHANGES_MAX);
            handling.changed = changes.iter().filter(|_| after.up).map(|part| names(part.path())).collect();
        }
        all.push(sites_of(handling));
    }
    // An invariant about durability runs `recover` itself, so no event shows that code.
    if let (Some(step), Some(last)) = (trace.steps.last(), all.last_mut())
        && trace.verdict.reason.contains("restart")
        && !matches!(step.event, Happening::Restart { .. })
    {
        let kind = "a restart, if one follows";
        let restart = Handling { handlers: &["recover"], kind, ..Handling::of(trace, &step.event) };
        *last = last.iter().chain(index.sites(&restart).iter()).cloned().collect();
    }
    trace.set_sites(&all);
}

/// Returns the first lines of the functions in today's source that may be the handler of an event, the likeliest first.
pub fn handlers(trace: &TraceFile, event: &Happening, root: &Path) -> Vec<Site> {
    let seen = trace.sites().iter().flat_map(|sites| sites.iter()).map(|site| site.file.clone()).collect();
    let files = read(root, &trace.origin.lab, &seen);
    let index = Index::new(&files, &seen, &trace.origin.lab);
    let found = index.handlers(&Handling::of(trace, event));
    found.iter().map(|f| Site::new(SiteKind::Handler, f.file, f.lines.start, String::new())).collect()
}

/// The field names in a path, without indexes and keys.
fn names(path: &str) -> Vec<String> {
    let outside: String = path.split('[').map(|part| part.rsplit(']').next().unwrap_or_default()).collect();
    outside.split('.').filter(|name| name.starts_with(char::is_alphabetic)).map(str::to_owned).collect()
}

/// Reads the sources of a lab, of the labs that it depends on, and of the crates and files that had effects.
pub(super) fn read(root: &Path, lab: &str, seen: &BTreeSet<String>) -> BTreeMap<String, String> {
    let list = |folder: &str| -> Vec<String> {
        let entries = fs::read_dir(root.join(folder)).into_iter().flatten().flatten();
        let entries = entries.filter(|entry| entry.file_type().is_ok_and(|kind| !kind.is_symlink()));
        entries.filter_map(|entry| entry.file_name().into_string().ok()).collect()
    };
    let labs = list("labs");
    let own = labs.iter().find(|name| *name == lab);
    let manifest = own.and_then(|lab| fs::read_to_string(root.join(format!("labs/{lab}/Cargo.toml"))).ok());
    let manifest = manifest.unwrap_or_default();
    let is_used = |name: &&String| *name == lab || manifest.contains(&format!("\n{name}."));
    let of_labs = labs.iter().filter(is_used).map(|lab| format!("labs/{lab}/src"));
    let of_effects =
        seen.iter().filter_map(|file| Some(format!("{}/src", normal(file)?.split_once("/src/")?.0)));
    let mut open =
        Vec::from_iter(of_labs.chain(of_effects).chain(["src".to_owned()]).collect::<BTreeSet<_>>());
    let mut paths = seen.clone();
    while let Some(path) = open.pop() {
        open.extend(list(&path).iter().map(|name| format!("{path}/{name}")));
        paths.insert(path);
    }
    let paths = paths.into_iter().filter(|path| !path.ends_with(".stub.rs"));
    paths.filter_map(|path| source(root, &path).map(|text| (path, text))).take(FILES_MAX).collect()
}

/// Everything about an event on which its locations depend.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Handling<'a> {
    node_type: &'a str,
    /// The name of the handler, and of the one that its default calls.
    handlers: &'static [&'static str],
    kind: &'a str,
    /// The names of the fields of that variant, if the event's value has it.
    fields: Option<Vec<&'a str>>,
    effects: Vec<Site>,
    changed: BTreeSet<Vec<String>>,
}

impl<'a> Handling<'a> {
    fn of(trace: &'a TraceFile, event: &'a Happening) -> Self {
        let (handlers, kind): (&[&str], &str) = match (event.message(), event.timer(), event) {
            (Some(id), ..) => (&["on_message"], &trace.messages[id as usize].kind),
            (_, Some(timer), _) if timer.kind == "NextCommand" => (&["send_command"], ""),
            (_, Some(timer), _) => (&["on_timer"], &timer.kind),
            (.., Happening::Restart { .. }) => (&["recover", "init"], ""),
            _ => (&[], ""),
        };
        let name = trace.node(trace.node_of(event)).map_or("", |node| &trace.nodes[node].type_name);
        let node_type = name.split('<').next().unwrap_or_default();
        let message = event.message().map(|id| trace.messages[id as usize].value);
        let value = message.or(event.timer().map(|timer| timer.value));
        let fields = value.and_then(|value| fields_of(&trace.pool, value, kind));
        Self { node_type, handlers, kind, fields, effects: Vec::new(), changed: BTreeSet::new() }
    }
}

/// The names of the fields of the outermost record with a name, in a value and its wrappers.
fn fields_of<'a>(pool: &'a Values, value: ValueId, kind: &str) -> Option<Vec<&'a str>> {
    let Entry::Record(name, fields) = pool.entry(value)? else { return None };
    if name == kind {
        return Some(fields.iter().map(|(name, _)| name.as_str()).collect());
    }
    fields.iter().find_map(|(_, inner)| fields_of(pool, *inner, kind))
}

/// A part of a function that an event may have executed.
type Reached<'i, 'a> = (&'i Function<'a>, &'i [Token<'a>]);

/// The receiver and the name of a call.
type Call<'a> = (&'a str, &'a str);

/// The functions of a lab by name; namesakes in files with effects come first, then those of the lab itself.
struct Index<'a> {
    files: &'a BTreeMap<String, String>,
    functions: BTreeMap<&'a str, Vec<Function<'a>>>,
    /// A cache, by the address and length of tokens in `functions`: most events reach the same code.
    calls: RefCell<BTreeMap<(usize, usize), Vec<Call<'a>>>>,
}

impl<'a> Index<'a> {
    fn new(files: &'a BTreeMap<String, String>, seen: &BTreeSet<String>, lab: &str) -> Self {
        let mut ordered: Vec<_> = files.iter().collect();
        ordered.sort_by_cached_key(|(file, _)| {
            (!seen.contains(*file), !file.starts_with(&format!("labs/{lab}/")))
        });
        let mut functions: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for function in ordered.into_iter().flat_map(|(file, text)| scan::functions(file, text)) {
            functions.entry(function.name).or_default().push(function);
        }
        Self { files, functions, calls: RefCell::default() }
    }

    fn named(&self, name: &str) -> &[Function<'a>] {
        self.functions.get(name).map_or(&[], Vec::as_slice)
    }

    fn handlers(&self, handling: &Handling<'_>) -> Vec<&Function<'a>> {
        let named = handling.handlers.iter().flat_map(|name| self.named(name));
        named.filter(|function| function.owner == handling.node_type).collect()
    }

    /// The distinct calls in some code that may be of a mutating function.
    fn calls(&self, body: &[Token<'a>]) -> Vec<Call<'a>> {
        let find = || {
            let (mut calls, mut known) = (scan::calls(body), BTreeSet::new());
            calls
                .retain(|call| self.named(call.1).iter().any(|callee| callee.mutates) && known.insert(*call));
            calls
        };
        self.calls.borrow_mut().entry((body.as_ptr().addr(), body.len())).or_insert_with(find).clone()
    }

    /// The code, and the mutating functions that it may call, breadth first. Calls are resolved by name.
    fn reach<'i>(&'i self, mut reached: Vec<Reached<'i, 'a>>) -> Vec<Reached<'i, 'a>> {
        let mut at = 0;
        while let Some(&(caller, body)) = reached.get(at) {
            for (receiver, name) in self.calls(body) {
                let named = self.named(name);
                let callees = || named.iter().filter(|callee| callee.mutates);
                let is_near = |callee: &Function<'_>| {
                    callee.file.split("/src/").next() == caller.file.split("/src/").next()
                };
                // A handler that is called by hand is that of an embedded node, from another lab.
                let near = !matches!(name, "on_message" | "on_timer" | "recover");
                let has_choice = callees().any(|callee| is_near(callee) == near);
                // The type of its field says which one, unless that is an alias.
                let is_embedded = |callee: &Function<'_>| {
                    !near && self.files[caller.file].contains(&format!(": {},", callee.owner))
                };
                let is_named = callees().any(is_embedded);
                for callee in callees() {
                    let fits = match receiver {
                        "self" | "Self" => callee.owner == caller.owner,
                        "" => callee.owner.is_empty(),
                        "ctx" => false,
                        _ if is_named => is_embedded(callee),
                        _ => !has_choice || is_near(callee) == near,
                    };
                    if fits && !reached.iter().any(|(known, _)| std::ptr::eq(*known, callee)) {
                        reached.push((callee, &callee.body));
                    }
                }
            }
            at += 1;
        }
        reached
    }

    fn sites(&self, handling: &Handling<'_>) -> Sites {
        let mut sites = Vec::new();
        if let Some(handler) = self.handlers(handling).first() {
            let reached = self.dispatch(handler, handling, &mut sites);
            for path in &handling.changed {
                sites.extend(self.writes(&reached, path));
            }
        }
        sites.extend(handling.effects.iter().cloned());
        let mut known = BTreeSet::new();
        sites.retain(|site| known.insert(site.clone()));
        for site in &mut sites {
            let around = self.functions.values().flatten().find(|function| encloses(function, site));
            site.function = around.map_or("", |function| function.name).to_owned();
            site.digest = self.files.get(&site.file).map(|text| digest(text)).unwrap_or_default();
        }
        sites.into()
    }

    /// Adds the match arm of an event and the function that it calls. Returns the code that may have run.
    fn dispatch<'i>(
        &'i self,
        handler: &'i Function<'a>,
        handling: &Handling<'_>,
        sites: &mut Vec<Site>,
    ) -> Vec<Reached<'i, 'a>> {
        let mut add = |kind, file, line| sites.push(Site::new(kind, file, line, handling.kind.to_owned()));
        let all = self.reach(vec![(handler, &handler.body)]);
        let arm = all.iter().find_map(|&(function, body)| {
            // Of several arms, the one that explains most effects; in doubt, the one without a guard.
            let mut arms = scan::arms(body, handling.kind);
            arms.retain(|arm| handling.fields.as_ref().is_none_or(|fields| arm.fits(fields)));
            let best = arms.into_iter().min_by_key(|arm| {
                let reached = self.reach(vec![(function, arm.body)]);
                let is_explained = |site: &Site| {
                    reached
                        .iter()
                        .any(|(f, body)| f.file == site.file && body.iter().any(|t| t.line == site.line))
                };
                (handling.effects.iter().filter(|site| !is_explained(site)).count(), arm.is_guarded)
            });
            Some((function, best?))
        });
        let Some((function, arm)) = arm else {
            add(SiteKind::Handler, handler.file, handler.lines.start);
            return all;
        };
        add(SiteKind::Handler, function.file, arm.line);
        let mut reached = self.reach(vec![(function, arm.body)]);
        // An arm of one statement only forwards the event.
        if let Some((callee, _)) = reached.get(1)
            && arm.body.iter().filter(|token| matches!(token.text, ";" | "if")).count() <= 1
        {
            add(SiteKind::Callee, callee.file, callee.lines.start);
        }
        let common = handler.body.iter().position(|token| token.text == "match").unwrap_or_default();
        reached.push((handler, &handler.body[..common]));
        self.reach(reached)
    }

    /// The first lines that write to the outermost field of a path, and to the innermost one that any line writes to.
    fn writes(&self, reached: &[Reached<'_, 'a>], path: &[String]) -> Vec<Site> {
        let mutates = |name: &str| scan::is_mutator(name) || self.named(name).iter().any(|f| f.mutates);
        let to = |depth: usize| -> Vec<Site> {
            let lines = reached.iter().flat_map(|(function, body)| {
                let lines = scan::writes(body, &path[depth], &mutates).into_iter();
                lines.map(move |line| {
                    Site::new(SiteKind::Write, function.file, line, path[..=depth].join("."))
                })
            });
            lines.take(WRITES_MAX).collect()
        };
        let mut found = (0..path.len()).map(to).filter(|sites| !sites.is_empty());
        found.next().into_iter().chain(found.next_back()).flatten().collect()
    }
}

fn encloses(function: &Function<'_>, site: &Site) -> bool {
    function.lines.contains(&site.line) && function.file == site.file
}

#[cfg(test)]
mod tests {
    use super::*;

    const STORE: &str =
        "impl Node for Simple { fn on_message(&mut self) { match m { M::Request(c) => {} } } }
impl Store { fn execute(&mut self) { match c { KvCommand::Append { key, value } => {} } } }";
    const RAFT: &str = "struct Leased { raft: Raft, }
impl Node for Leased { fn on_message(&mut self) { self.raft.on_message(); } }
impl Node for Raft { fn on_message(&mut self) { self.store.execute(); self.step(); } }
impl Raft { fn step(&mut self) { match m {
    Body::Append { entries, .. } => {}
    Body::Request(c) => {}
} } }";

    fn arm(node_type: &str, kind: &str, field: &str) -> String {
        let files = [("labs/kv/src/a.rs", STORE), ("labs/raft/src/a.rs", RAFT)];
        let files = files.map(|(path, text)| (path.to_owned(), text.to_owned())).into();
        let (fields, effects, changed) = (Some(vec![field]), Vec::new(), BTreeSet::new());
        let handling = Handling { node_type, handlers: &["on_message"], kind, fields, effects, changed };
        Index::new(&files, &BTreeSet::new(), "raft").sites(&handling)[0].to_string()
    }

    #[test]
    fn a_namesake_in_an_earlier_lab_is_not_the_arm_of_a_message() {
        assert_eq!(arm("Raft", "Append", "entries"), "labs/raft/src/a.rs:5");
        assert_eq!(arm("Leased", "Request", "0"), "labs/raft/src/a.rs:6");
    }
}
