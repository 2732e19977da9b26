//! Splits downloads into submissions, one for each student or team. Every entry ends up in a submission or is named.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use format::Handout;
use unicode_normalization::UnicodeNormalization;

use super::label::{Label, Labels, is_number};
use super::layout::Course;
use super::node::{self, Entries, Node};
use super::submission::{Submission, Upload};
use super::unpack::{Kind, Unpacker};
use super::{gradescope, platform};
use crate::console::{listed, note};
use crate::grade::intake::origin::{Origin, Platform};

/// Endings of files that are meant as submissions, whatever is in them.
const ENDINGS: [&str; 13] = [
    ".zip", ".tar.gz", ".tgz", ".tar.xz", ".txz", ".tar.bz2", ".tbz2", ".tar.zst", ".tar", ".gz", ".7z",
    ".rar", ".rs",
];

/// Endings of documents that happen to be zip archives.
const DOCUMENTS: [&str; 5] = [".docx", ".xlsx", ".pptx", ".odt", ".ods"];

/// The contents of some downloads.
#[derive(Debug, Default)]
pub(crate) struct Intake {
    /// By download, and then by name.
    pub(crate) submissions: Vec<Submission>,
    /// The entries that belong to no submission.
    pub(crate) strays: Vec<String>,
    /// The platforms of the downloads, each with the number of entries that are read by its rules.
    pub(crate) platforms: BTreeMap<Platform, usize>,
}

/// Returns whether a path is a table of students, and not a download. Blackboard's receipts are text files too.
pub(crate) fn is_export(path: &Path) -> bool {
    let name = node::text(path.file_name().unwrap_or_default());
    let endings = [".csv", ".tsv", ".txt", ".xls", ".xlsx", ".ods"];
    !path.is_dir()
        && !platform::is_marked(&name)
        && endings.iter().any(|ending| name.to_lowercase().ends_with(ending))
}

/// Finds the submissions in some folders and archives. `except` are the grader's own files, which may lie among them. The platform
/// of each download is recognized, unless one is `chosen`.
///
/// # Errors
///
/// A path is missing, or there is no submission at all.
pub(crate) fn find(
    paths: &[PathBuf],
    except: &[&Path],
    chosen: Option<Platform>,
    course: &Course,
) -> Result<Intake> {
    let except = except.iter().filter_map(|path| path.canonicalize().ok()).collect();
    let mut finder = Finder { except, chosen, ..Finder::new(course) };
    let mut uploads = Vec::new();
    for path in paths {
        let (name, node) = finder.begin(path)?;
        match finder.class(&name, &node, paths.len() == 1) {
            Ok(Some((name, entries))) => finder.split(&name, entries, true),
            Ok(None) => {
                // A truncated download must not be taken for the damaged upload of one student.
                if paths.len() == 1 && Kind::of(&node).is_some() && !platform::is_marked(&name) {
                    let opened = Unpacker::new(node.open()?.len)?.open(&node).map(drop);
                    opened.with_context(|| format!("cannot unpack `{}`", path.display()))?;
                }
                uploads.push((path.canonicalize()?, name, node));
                continue;
            }
            Err(error) => note(format!("warning: {error:#}")),
        }
        finder.intake.strays.extend(finder.found.is_empty().then(|| path.display().to_string()));
        finder.end_download();
    }
    // Paths that are one upload each, as from `download/*`, are one download together.
    let around = uploads.first().and_then(|(path, ..)| path.parent()?.file_name()).map(node::text);
    let entries = uploads.iter().map(|(_, name, node)| (name.clone(), node.clone())).collect();
    let (platform, labels) = finder.recognize(&around.unwrap_or_default(), &entries);
    for (_, name, node) in uploads {
        finder.check_name(&name)?;
        finder.add(&name, node, labels.get(&name).map(|label| (platform, label.clone())));
    }
    finder.end_download();

    let all = listed(paths.iter().map(|path| path.display().to_string()));
    ensure!(
        !finder.intake.submissions.is_empty(),
        "`{all}` has no submissions in it: no folder, archive or .rs file"
    );
    Ok(finder.intake)
}

/// Takes each path as one submission, whatever is in it.
pub(crate) fn single(paths: &[PathBuf], course: &Course) -> Result<Intake> {
    let mut finder = Finder::new(course);
    for path in paths {
        let (name, node) = finder.begin(path)?;
        finder.check_name(&name)?;
        finder.add(&name, node, None);
    }
    finder.end_download();
    Ok(finder.intake)
}

struct Finder<'a> {
    course: &'a Course,
    except: Vec<PathBuf>,
    chosen: Option<Platform>,
    /// The entries of the download that is being read.
    found: Vec<Upload>,
    intake: Intake,
}

impl<'a> Finder<'a> {
    fn new(course: &'a Course) -> Self {
        Self { course, except: Vec::new(), chosen: None, found: Vec::new(), intake: Intake::default() }
    }

    fn begin(&self, path: &Path) -> Result<(String, Node)> {
        let node = Node::at(path).with_context(|| format!("there is no `{}`", path.display()))?;
        let real = path.canonicalize()?;
        Ok((node::text(path.file_name().or(real.file_name()).unwrap_or_default()), node))
    }

    /// Refuses a second path with the same name, which may be another student's.
    fn check_name(&self, name: &str) -> Result<()> {
        let is_new = self.found.iter().all(|upload| upload.entry != name);
        ensure!(
            is_new,
            "several paths are called `{name}`; name each after its student, or give the folder of the whole class"
        );
        Ok(())
    }

    /// Returns the name and the entries of a path that holds several submissions.
    fn class(&self, name: &str, node: &Node, is_alone: bool) -> Result<Option<(String, Entries)>> {
        let Node::Folder(folder) = node else {
            let is_class = |(inner, entries): &(String, Entries)| {
                self.is_download(inner, entries, is_alone)
                    || is_alone && !platform::is_marked(name) && self.is_plain_class(entries)
            };
            return Ok(self.unwrapped(name, node).filter(is_class));
        };
        let mut entries = node.entries().with_context(|| format!("cannot read `{}`", folder.display()))?;
        let has_labels = self.recognize(name, &entries).1.keys().any(|name| is_meant(name, &entries[name]));
        // A student's own copy may hold a backup.
        let backups = usize::from(!is_alone || entries.contains_key(Handout::FILE));
        // `grade class/*` names students' folders, also those with only an archive in them.
        let is_students = !is_alone && entries.keys().any(|name| name == "submission.zip");
        let is_one = is_students
            || platform::is_marked(name)
            || !is_alone
                && self.projects(&entries) <= 1
                && !self.recognize("", &[(name.to_owned(), node.clone())].into()).1.is_empty()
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
                    && !self.is_named_by_platform(name, &entries) =>
            {
                self.unwrapped(inner, node)
            }
            _ => Some((name.to_owned(), entries)),
        }
    }

    /// Returns whether a platform named the only folder among some entries. Canvas makes no folders.
    fn is_named_by_platform(&self, around: &str, entries: &Entries) -> bool {
        let (platform, labels) = self.recognize(around, entries);
        platform != Platform::Canvas && !labels.is_empty()
    }

    /// Decides the platform of a folder by the names in it, other than those of a project's own files.
    fn recognize(&self, name: &str, entries: &Entries) -> (Platform, Labels) {
        let mut entries = entries.clone();
        if self.is_project(&entries) {
            entries.retain(|name, node| !self.belongs_to_project(name, node));
        }
        let uploads = entries.iter().filter(|(name, node)| is_meant(name, node)).count();
        platform::recognize(name, &entries, uploads, self.chosen)
    }

    /// Returns whether a folder is laid out by a platform. Among other submissions, one student's name in it does not prove that.
    fn is_download(&self, name: &str, entries: &Entries, is_alone: bool) -> bool {
        let owners: BTreeSet<String> =
            self.recognize(name, entries).1.into_values().map(|label| label.owner).collect();
        !self.is_project(entries)
            && (entries.contains_key(gradescope::METADATA) || owners.len() > usize::from(!is_alone))
    }

    /// Returns whether a folder holds the uploads of several students, whatever their names are.
    fn is_plain_class(&self, entries: &Entries) -> bool {
        !self.is_project(entries) && self.projects(entries) > 1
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
            || name.ends_with(".rs") && !platform::is_marked(name) && !name.split('_').any(is_number)
            || self.course.files.keys().any(|path| path.split('/').next() == Some(name))
    }

    /// Counts, up to two, the entries that look like projects of their own.
    fn projects(&self, entries: &Entries) -> usize {
        // A project may keep any archives in its folders.
        let is_in_project = self.is_project(entries);
        let is_archive = |(name, node): (&String, &Node)| {
            name == "submission.zip" || !is_in_project && !node.is_folder() && is_meant(name, node)
        };
        let is_project = |(name, node): &(&String, &Node)| {
            let holds_one =
                |(_, inside): (String, Entries)| self.is_project(&inside) || inside.iter().any(is_archive);
            !self.belongs_to_project(name, node) && self.unwrapped(name, node).is_some_and(holds_one)
        };
        entries.iter().filter(is_project).take(2).count()
    }

    /// Adds the entries of a class. At the top, an entry may be a whole download itself.
    fn split(&mut self, class: &str, mut entries: Entries, is_top: bool) {
        let may_be_gradescope = self.chosen.is_none_or(|chosen| chosen == Platform::Gradescope);
        let metadata = may_be_gradescope.then(|| entries.remove(gradescope::METADATA)).flatten();
        let (platform, mut labels) = match metadata.map(|node| gradescope::labels(node.open()?)) {
            Some(Ok(labels)) => (Platform::Gradescope, labels),
            Some(Err(error)) => {
                self.intake
                    .strays
                    .push(format!("{} in {class} (unreadable: {error:#})", gradescope::METADATA));
                (Platform::Plain, Labels::new())
            }
            None => self.recognize(class, &entries),
        };
        for folder in labels.keys() {
            entries.entry(folder.clone()).or_insert_with(|| Node::listing([]));
        }
        entries.retain(|name, _| !platform::is_index(platform, name));
        if self.is_project(&entries) {
            let pieces: Vec<String> = entries
                .extract_if(.., |name, node| self.belongs_to_project(name, node))
                .map(|(name, _)| name)
                .collect();
            self.intake.strays.push(format!(
                "{} in {class} (an unpacked project; `--single` grades it)",
                pieces.join(", ")
            ));
        }
        let is_alone = entries.iter().filter(|(name, node)| is_meant(name, node)).take(2).count() == 1;
        for (name, node) in entries {
            let label = labels.remove(&name).map(|label| (platform, label));
            if label.is_none() && !is_meant(&name, &node) {
                self.intake.strays.push(if let Node::Hostile(why) = node { why } else { name });
                continue;
            }
            // Platforms pack zip archives only, and these are quick to open. A class named after a date resembles Canvas's uploads.
            let is_unproven = label.is_none() || is_alone && platform == Platform::Canvas;
            let may_be_download =
                is_top && is_unproven && (node.is_folder() || Kind::of(&node) == Some(Kind::Zip));
            let is_class = |(inner, entries): &(String, Entries)| {
                self.is_download(inner, entries, is_alone && label.is_none())
                    || is_alone && node.is_folder() && self.is_plain_class(entries)
            };
            match may_be_download.then(|| self.unwrapped(&name, &node)).flatten().filter(is_class) {
                Some((inner, entries)) => self.split(&inner, entries, false),
                None => self.add(&name, node, label),
            }
        }
    }

    /// Adds an upload. One that its platform did not name, such as a late one by e-mail, has a plain name.
    fn add(&mut self, name: &str, node: Node, label: Option<(Platform, Label)>) {
        let (platform, label) = label.unwrap_or_else(|| (Platform::Plain, unlabelled(name, &node)));
        *self.intake.platforms.entry(platform).or_default() += 1;
        self.found.push(Upload { entry: name.to_owned(), label, node });
    }

    fn by_owner(&mut self) -> BTreeMap<String, Vec<Upload>> {
        let mut by_owner: BTreeMap<String, Vec<Upload>> = BTreeMap::new();
        for upload in self.found.drain(..) {
            by_owner.entry(upload.label.owner.nfc().collect()).or_default().push(upload);
        }

        // A receipt is kept only to show that a student submitted nothing else.
        let is_receipt = |upload: &Upload| upload.label.file == platform::RECEIPT;
        for uploads in by_owner.values_mut().filter(|uploads| !uploads.iter().all(is_receipt)) {
            uploads.retain(|upload| !is_receipt(upload));
        }
        by_owner
    }

    /// Makes submissions of the entries that were found.
    fn end_download(&mut self) {
        let by_owner = self.by_owner();
        let mut submissions = Vec::new();
        let mut names: BTreeSet<String> = by_owner.keys().cloned().collect();
        for (owner, uploads) in by_owner {
            let mut name = plain(&owner);
            if name != owner && !names.insert(name.clone()) {
                name = format!("{name}_{:.8}", format::hash(owner.as_bytes()));
            }
            let aliases = uploads.iter().map(|upload| plain(stem(&upload.entry, &upload.node)));
            let aliases: BTreeSet<String> = aliases.filter(|alias| *alias != name).collect();
            submissions.push(Submission::new(name, aliases, uploads));
        }
        submissions.sort_by(|a, b| a.name.cmp(&b.name));
        self.intake.submissions.extend(submissions);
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
