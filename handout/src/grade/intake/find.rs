//! Splits downloads into submissions, one for each student or team. Every entry ends up in a submission or is named.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use format::Handout;
use unicode_normalization::UnicodeNormalization;

use super::layout::Course;
use super::node::{self, Entries, Node};
use super::platform::{self, GRADESCOPE, Label};
use super::submission::{Submission, Upload};
use super::unpack::{Kind, Unpacker};
use crate::grade::origin::{Origin, Person};

/// Endings of files that are meant as submissions, whatever is in them.
const ENDINGS: [&str; 13] = [
    ".zip", ".tar.gz", ".tgz", ".tar.xz", ".txz", ".tar.bz2", ".tbz2", ".tar.zst", ".tar", ".gz", ".7z",
    ".rar", ".rs",
];

/// Endings of documents that happen to be zip archives.
const DOCUMENTS: [&str; 5] = [".docx", ".xlsx", ".pptx", ".odt", ".ods"];

/// The ending of the folder that `gh classroom clone student-repos` makes, after the assignment's slug.
const CLASSROOM: &str = "-submissions";

/// The contents of some downloads.
#[derive(Debug, Default)]
pub(crate) struct Intake {
    /// By name.
    pub(crate) submissions: Vec<Submission>,
    /// The entries that belong to no submission.
    pub(crate) strays: Vec<String>,
    /// The downloads, as [`Origin::download`] names them.
    pub(crate) downloads: BTreeSet<String>,
}

/// Finds the submissions in some folders and archives. `except` are the grader's own files, which may lie among them.
///
/// # Errors
///
/// A path is missing or has no submissions, or two paths have submissions of one name that may be of different students.
pub(crate) fn find(paths: &[PathBuf], except: &[&Path], course: &Course) -> Result<Intake> {
    let except = except.iter().filter_map(|path| path.canonicalize().ok()).collect();
    let mut finder =
        Finder { course, except, download: String::new(), found: Vec::new(), strays: Vec::new() };
    for path in paths {
        let (name, node) = finder.begin(path)?;
        let before = finder.found.len();
        match finder.class(&name, &node, paths.len() == 1)? {
            Some((name, entries)) => finder.split(&name, entries, true)?,
            None => finder.add(&name, node, Label::of(&name)),
        }
        ensure!(
            finder.found.len() > before,
            "`{}` has no submissions in it: no folder, archive or .rs file",
            path.display()
        );
    }
    finder.finish()
}

/// Takes each path as one submission, whatever is in it.
pub(crate) fn single(paths: &[PathBuf], course: &Course) -> Result<Intake> {
    let mut finder =
        Finder { course, except: Vec::new(), download: String::new(), found: Vec::new(), strays: Vec::new() };
    for path in paths {
        let (name, node) = finder.begin(path)?;
        finder.add(&name, node, None);
    }
    finder.finish()
}

struct Finder<'a> {
    course: &'a Course,
    except: Vec<PathBuf>,
    /// The download that is being read.
    download: String,
    found: Vec<Upload>,
    strays: Vec<String>,
}

impl Finder<'_> {
    fn begin(&mut self, path: &Path) -> Result<(String, Node)> {
        let node = Node::at(path).with_context(|| format!("there is no `{}`", path.display()))?;
        let real = path.canonicalize()?;
        self.download = real.display().to_string();
        Ok((node::text(path.file_name().or(real.file_name()).unwrap_or_default()), node))
    }

    /// Returns the name and the entries of a path that holds several submissions.
    fn class(&self, name: &str, node: &Node, is_alone: bool) -> Result<Option<(String, Entries)>> {
        let Node::Folder(folder) = node else {
            let is_class = |(inner, entries): &(String, Entries)| {
                let is_plain_class = || self.projects(entries) > 1 && !self.is_project(entries);
                self.is_download(inner, entries, is_alone)
                    || is_alone && Label::of(name).is_none() && is_plain_class()
            };
            return Ok(self.unwrapped(name, node).filter(is_class));
        };
        let mut entries = node.entries().with_context(|| format!("cannot read `{}`", folder.display()))?;
        let has_labels = entries.iter().any(|(name, node)| Label::of(name).is_some() && is_meant(name, node));
        // A student's own copy may hold a backup.
        let backups = usize::from(!is_alone || entries.contains_key(Handout::FILE));
        // `grade class/*` names students' folders, also those with only an archive in them.
        let is_students = !is_alone && entries.keys().any(|name| name == "submission.zip");
        let is_one = is_students
            || Label::of(name).is_some()
            || self.is_project(&entries) && self.projects(&entries) <= backups;
        if is_one && !has_labels {
            return Ok(None);
        }
        entries.retain(|name, _| {
            !folder.join(name).canonicalize().is_ok_and(|path| {
                self.except.iter().any(|own| *own == path || name == "target" && own.starts_with(&path))
            })
        });
        // Links in the folder of a class are the instructor's; those in a project are not.
        if !self.is_project(&entries) {
            for (name, node) in entries.iter_mut().filter(|(_, node)| matches!(node, Node::Special)) {
                *node = Node::at(&folder.join(name)).unwrap_or(Node::Special);
            }
        }
        Ok(Some((name.to_owned(), entries)))
    }

    /// Opens a folder or an archive, and descends while there is only one folder in it.
    fn unwrapped(&self, name: &str, node: &Node) -> Option<(String, Entries)> {
        let opened = if node.is_folder() {
            node.clone()
        } else {
            Unpacker::new(node.open().ok()?.len).ok()?.open(node).ok()?
        };
        let (name, entries) = (stem(name, node), opened.entries().ok()?);
        match entries.first_key_value() {
            Some((inner, node))
                if entries.len() == 1
                    && node.is_folder()
                    && !self.is_project(&entries)
                    && !self.is_download(name, &entries, true) =>
            {
                self.unwrapped(inner, node)
            }
            _ => Some((name.to_owned(), entries)),
        }
    }

    /// Returns whether a folder is laid out by a platform. Among other submissions, one student's name in it does not prove that.
    fn is_download(&self, name: &str, entries: &Entries, is_alone: bool) -> bool {
        let owners: BTreeSet<String> = entries
            .keys()
            .filter_map(|entry| Label::of(entry).or_else(|| classroom(name, entry)))
            .map(|label| label.owner)
            .collect();
        !self.is_project(entries)
            && (entries.contains_key(GRADESCOPE) || owners.len() > usize::from(!is_alone))
    }

    /// Returns whether an entry shows that the folder around it is a project.
    fn is_piece(&self, name: &str, node: &Node) -> bool {
        let name = name.to_lowercase();
        match name.as_str() {
            "labs" | "src" => node.is_folder(),
            "handout.json" | "submission.json" => true,
            _ if self.course.handout.labs.contains(&name) => {
                node.entries().is_ok_and(|inside| inside.contains_key("src"))
            }
            _ => self.course.students_write(&name),
        }
    }

    fn is_project(&self, entries: &Entries) -> bool {
        entries.iter().any(|(name, node)| self.is_piece(name, node))
    }

    /// Returns whether an entry of a project's root is part of the project.
    fn belongs_to_project(&self, name: &str, node: &Node) -> bool {
        self.is_piece(name, node)
            || ["submission.zip", "target", "vendor"].contains(&name)
            || name.starts_with("handout")
            || name.ends_with(".rs") && Label::of(name).is_none()
            || self.course.files.keys().any(|path| path.split('/').next() == Some(name))
    }

    /// Counts, up to two, the entries that look like projects of their own.
    fn projects(&self, entries: &Entries) -> usize {
        let is_project = |(name, node): &(&String, &Node)| {
            let holds_one = |(_, inside): (String, Entries)| {
                self.is_project(&inside) || inside.contains_key("submission.zip")
            };
            !self.belongs_to_project(name, node) && self.unwrapped(name, node).is_some_and(holds_one)
        };
        entries.iter().filter(is_project).take(2).count()
    }

    /// Adds the entries of a class. At the top, an entry may be a whole download itself.
    fn split(&mut self, class: &str, mut entries: Entries, is_top: bool) -> Result<()> {
        let metadata =
            entries.remove(GRADESCOPE).map(|node| platform::gradescope(&portable::read_all(node.open()?)?));
        let metadata = metadata
            .transpose()
            .with_context(|| format!("cannot read `{GRADESCOPE}` in `{class}`"))?
            .unwrap_or_default();
        for folder in metadata.keys() {
            entries.entry(folder.clone()).or_insert_with(|| Node::listing([]));
        }
        if self.is_project(&entries) {
            let pieces: Vec<String> = entries
                .extract_if(.., |name, node| self.belongs_to_project(name, node))
                .map(|(name, _)| name)
                .collect();
            self.strays.push(format!(
                "{} in {class} (an unpacked project; `--single` grades it)",
                pieces.join(", ")
            ));
        }
        let is_alone = entries.iter().filter(|(name, node)| is_meant(name, node)).take(2).count() == 1;
        for (name, node) in entries {
            let label = metadata.get(&name).map(|origin| submitters(&name, origin));
            let label = label
                .or_else(|| classroom(class, &name).filter(|_| node.is_folder()))
                .or_else(|| Label::of(&name));
            if label.is_none() && !is_meant(&name, &node) {
                self.strays.push(if let Node::Hostile(why) = node { why } else { name });
                continue;
            }
            // Platforms pack zip archives only, and these are quick to open.
            let may_be_download =
                is_top && label.is_none() && (node.is_folder() || Kind::of(&node) == Some(Kind::Zip));
            match may_be_download.then(|| self.unwrapped(&name, &node)).flatten() {
                Some((inner, entries)) if self.is_download(&inner, &entries, is_alone) => {
                    if let Err(error) = self.split(&inner, entries, false) {
                        self.strays.push(format!("{name} ({error:#})"));
                    }
                }
                _ => self.add(&name, node, label),
            }
        }
        Ok(())
    }

    fn add(&mut self, name: &str, node: Node, label: Option<Label>) {
        let mut label = label.unwrap_or_else(|| unlabelled(name, &node));
        label.origin.download.clone_from(&self.download);
        self.found.push(Upload { entry: name.to_owned(), label, node });
    }

    /// Drops the labels of names that only resemble Canvas's, such as `lab_1_2026_ada.zip`: Canvas numbers each file once.
    fn drop_false_labels(&mut self) {
        let mut files: BTreeMap<(String, u64), BTreeSet<String>> = BTreeMap::new();
        for Upload { label, node, .. } in self.found.iter().filter(|upload| !upload.is_loose()) {
            if let Some(attachment) = label.origin.attachment {
                files
                    .entry((label.owner.clone(), attachment))
                    .or_default()
                    .insert(stem(&label.file, node).to_owned());
            }
        }
        let owners: BTreeSet<String> =
            files.into_iter().filter(|(_, files)| files.len() > 1).map(|((owner, _), _)| owner).collect();
        for upload in self.found.iter_mut().filter(|upload| owners.contains(&upload.label.owner)) {
            let origin = Origin { download: upload.label.origin.download.clone(), ..Origin::default() };
            upload.label = Label { origin, ..unlabelled(&upload.entry, &upload.node) };
        }
    }

    fn finish(mut self) -> Result<Intake> {
        self.drop_false_labels();
        let mut intake = Intake { strays: self.strays, ..Intake::default() };
        let mut by_owner: BTreeMap<String, Vec<Upload>> = BTreeMap::new();
        for upload in self.found {
            let Label { owner, origin, .. } = &upload.label;
            intake.downloads.insert(origin.download.clone());
            let uploads = by_owner.entry(owner.nfc().collect()).or_default();
            let other = uploads.first().map(|other| &other.label.origin.download);
            if let Some(other) = other.filter(|other| origin.people.is_empty() && **other != origin.download)
            {
                bail!(
                    "two submissions are called `{owner}`: in `{other}` and in `{}`; rename one",
                    origin.download
                );
            }
            uploads.push(upload);
        }
        let mut names: BTreeSet<String> = by_owner.keys().cloned().collect();
        for (owner, uploads) in by_owner {
            let mut name = plain(&owner);
            if name != owner && !names.insert(name.clone()) {
                name = format!("{name}_{:.8}", format::hash(owner.as_bytes()));
            }
            let aliases = uploads.iter().map(|upload| plain(stem(&upload.entry, &upload.node)));
            let aliases: BTreeSet<String> = aliases.filter(|alias| *alias != name).collect();
            intake.submissions.push(Submission::new(name, aliases, uploads));
        }
        intake.submissions.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(intake)
    }
}

/// Returns whether an entry is meant as a submission.
fn is_meant(name: &str, node: &Node) -> bool {
    let is_document = DOCUMENTS.iter().any(|ending| name.to_lowercase().ends_with(ending));
    node.is_folder() || stem(name, node) != name || !is_document && Kind::of(node).is_some()
}

fn unlabelled(name: &str, node: &Node) -> Label {
    Label { owner: stem(name, node).to_owned(), file: name.to_owned(), origin: Origin::default() }
}

/// Labels a repository `SLUG-LOGIN` in the folder `SLUG-submissions`. For a team, the login is its name.
fn classroom(folder: &str, name: &str) -> Option<Label> {
    let login = name.strip_prefix(folder.strip_suffix(CLASSROOM)?)?.strip_prefix('-')?;
    let person = Person { name: login.to_owned(), ids: vec![login.to_owned()], ..Person::default() };
    (name != folder).then(|| Label {
        owner: name.to_owned(),
        file: name.to_owned(),
        origin: Origin::of(person),
    })
}

/// Labels a folder of Gradescope by its submitters. Its own number changes with each resubmission.
fn submitters(folder: &str, origin: &Origin) -> Label {
    let name =
        |person: &Person| format!("{}_{}", person.name, person.ids.first().map_or(folder, String::as_str));
    let names: BTreeSet<String> = origin.people.iter().map(name).collect();
    Label { owner: Vec::from_iter(names).join(" + "), file: folder.to_owned(), origin: origin.clone() }
}

/// Returns the name of a file without the ending of an archive.
fn stem<'a>(name: &'a str, node: &Node) -> &'a str {
    let lower = name.to_ascii_lowercase();
    let ending = ENDINGS.into_iter().find(|ending| !node.is_folder() && lower.ends_with(ending));
    &name[..name.len() - ending.map_or(0, str::len)]
}

/// Returns a name that is safe as the name of a folder.
fn plain(name: &str) -> String {
    let safe = |c: char| if c.is_alphanumeric() || "-_.@+ ".contains(c) { c } else { '_' };
    let name: String = name[..name.floor_char_boundary(200)].chars().map(safe).collect();
    if name.is_empty() || name.starts_with('.') { format!("_{name}") } else { name }
}
