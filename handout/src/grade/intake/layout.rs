//! Finds the project in an upload, by its files, and gives them their paths in the handout.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail, ensure};
use format::{Edition, Files, Handout, SubmissionInfo, declared_modules, lab_of, other_layout};

use super::label::without_counter;
use super::node::{Node, is_clutter};
use super::unpack::{Kind, Unpacker};
use crate::console::listed;

/// The most bytes in the changed sources of an upload.
pub(super) const MOST_BYTES: usize = 4 << 20;
/// The most source files in an upload.
pub(super) const MOST_SOURCES: usize = 20_000;
/// The most archives around a source file.
pub(super) const MOST_NESTED: usize = 4;

/// The modules of the course that older handouts had in the `src` of lab 3. A student's own module may have the name of one.
const MOVED_MODULES: [&str; 3] = ["design", "lab", "predicates"];

/// The clean handout that uploads are compared with.
#[derive(Debug)]
pub(crate) struct Course {
    pub(crate) handout: Handout,
    pub(crate) files: Files,
    /// The labs whose suites are graded.
    pub(crate) graded: BTreeSet<String>,
    /// These and the labs that they build on.
    pub(crate) needed: BTreeSet<String>,
    /// The skeletons that only ungraded optional parts fill in.
    pub(crate) optional: BTreeSet<String>,
}

impl Course {
    /// Returns whether the points depend on a file.
    pub(super) fn counts(&self, path: &str) -> bool {
        lab_of(path).is_some_and(|lab| self.needed.contains(lab)) && !self.optional.contains(path)
    }

    /// Returns whether students write a file of this name, in any folder.
    pub(super) fn students_write(&self, name: &str) -> bool {
        self.handout.student_files.keys().any(|path| file_name(path) == name)
    }
}

/// The project in an upload.
#[derive(Debug, Default)]
pub(super) struct Project {
    /// Its files, by their paths in the handout.
    pub(super) files: Files,
    /// The labs in which the student has changed something.
    pub(super) labs: BTreeSet<String>,
    pub(super) about: Option<SubmissionInfo>,
    /// The handout that the student had.
    pub(super) edition: Option<Edition>,
    pub(super) notes: Vec<String>,
    pub(super) doubts: Vec<String>,
    /// Whether it was found in a lab's folder, rather than pieced together from loose files.
    pub(super) is_rooted: bool,
}

impl Project {
    /// Adds the `earlier` files that it lacks, except in a lab whose folder it has in full.
    pub(super) fn complete_from(&mut self, earlier: &Files, course: &Course) {
        let lacks =
            |path: &String| !self.files.contains_key(path) && !self.files.contains_key(&other_layout(path));
        let missing = course.handout.student_files.keys().filter(|path| lacks(path) && course.counts(path));
        let incomplete = BTreeSet::from_iter(missing.map(|path| lab_of(path)));

        let mut kept = earlier.clone();
        kept.retain(|path, _| lacks(path) && (!self.is_rooted || incomplete.contains(&lab_of(path))));
        if kept.is_empty() {
            return;
        }

        let is_known = |path: &String| earlier.contains_key(path) || course.files.contains_key(path);
        let new = listed(self.files.keys().filter(|path| !is_known(path) && !is_known(&other_layout(path))));
        if !new.is_empty() {
            self.doubts.push(format!("replaces no file of the earlier upload, so check its name: {new}"));
        }
        self.notes.push(format!("taken from the earlier upload: {}", listed(kept.keys())));
        self.files.extend(kept);
    }
}

/// The files of an upload, by their paths in it. An opened archive counts as a folder.
type Listing = BTreeMap<String, Node>;

/// Finds the project in a folder. Archives in it are opened only until one is found: a copy often holds an outdated `submission.zip`.
///
/// # Errors
///
/// The upload is hostile, too large, ambiguous or unreadable, in words for its author.
pub(super) fn locate(upload: &Node, course: &Course) -> Result<Project> {
    let (mut listing, mut failures) = (Listing::new(), Vec::new());
    list(upload, "", &mut listing)?;
    let mut project = Reader { course, listing: &listing, bytes: 0 }.project()?;
    let mut unpacker = None;
    for _ in 0..MOST_NESTED {
        let archives: Listing =
            listing.extract_if(.., |_, node| !project.is_rooted && Kind::of(node).is_some()).collect();
        if archives.is_empty() {
            break;
        }
        let size = archives.values().filter_map(|archive| archive.open().ok()).map(|slice| slice.len).sum();
        let unpacker = match &mut unpacker {
            Some(unpacker) => unpacker,
            none => none.insert(Unpacker::new(size)?),
        };
        for (path, archive) in archives {
            match unpacker.open(&archive) {
                Ok(folder) => list(&folder, &format!("{path}/"), &mut listing)?,
                Err(error) => failures.push(format!("`{path}`: {error:#}")),
            }
        }
        project = Reader { course, listing: &listing, bytes: 0 }.project()?;
    }
    if project.labs.is_empty() {
        failures.extend(listing.iter().filter_map(|(path, node)| {
            match node {
                Node::Unreadable(why) => Some(format!("`{path}`: {why}")),
                _ if Kind::of(node).is_some() => Some(format!("`{path}`: archives are nested too deeply")),
                _ => [".zip", ".tar", "gz"]
                    .iter()
                    .any(|ending| path.ends_with(ending))
                    .then(|| format!("`{path}`: no archive, or a damaged one")),
            }
        }));
    }
    if !failures.is_empty() {
        let failures = format!("cannot read {}", listed(&failures));
        ensure!(!project.files.is_empty(), failures);
        project.doubts.push(failures);
    }
    if project.files.is_empty() && !listing.is_empty() {
        project.notes = vec![format!("not graded: {}", listed(listing.keys()))];
    }
    Ok(project)
}

fn list(folder: &Node, prefix: &str, listing: &mut Listing) -> Result<()> {
    let entries = match folder.entries() {
        Ok(entries) => entries,
        Err(error) => [("*".to_owned(), Node::Unreadable(error.to_string()))].into(),
    };
    for (name, node) in entries {
        // Unpacking a Windows archive on Linux leaves its backslashes in the names.
        let path = format!("{prefix}{}", name.replace('\\', "/"));
        match node {
            Node::Hostile(why) => bail!(why),
            _ if is_clutter(&path) => {}
            _ if node.is_folder() => list(&node, &format!("{path}/"), listing)?,
            _ => drop(listing.insert(path, node)),
        }
    }
    Ok(())
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// Returns the path of a source file without what editors and browsers add to its name; `None` for other files.
fn as_source(path: &str) -> Option<String> {
    let name = file_name(path);
    let plain = without_counter(name.strip_suffix(".txt").unwrap_or(name));
    plain
        .to_ascii_lowercase()
        .ends_with(".rs")
        .then(|| format!("{}{plain}", &path[..path.len() - name.len()]))
}

/// Returns the number of lines that a file shares with a skeleton.
fn resemblance(file: &[u8], skeleton: &[u8]) -> usize {
    let [file, skeleton] = [file, skeleton].map(host::decode);
    let lines: BTreeSet<&str> = file.lines().map(str::trim).collect();
    skeleton.lines().map(str::trim).filter(|line| line.len() > 8 && lines.contains(line)).count()
}

/// The versions of each lab in an upload: the lab, the folder around it, and the student's files.
type Versions<'a> = BTreeMap<&'a str, BTreeMap<String, Files>>;

struct Reader<'a> {
    course: &'a Course,
    listing: &'a Listing,
    /// The bytes of changed sources that were read.
    bytes: usize,
}

impl<'a> Reader<'a> {
    fn project(mut self) -> Result<Project> {
        let (course, handout) = (self.course, &self.course.handout);
        let is_source = |path: &&String| path.contains("/src/") || as_source(path).is_some();
        ensure!(
            self.listing.keys().filter(is_source).count() <= MOST_SOURCES,
            "more than {MOST_SOURCES} files; submit `labs/*/src` only"
        );
        let old_copies = self.old_copies();
        let (mut versions, mut loose) = (Versions::new(), Vec::new());
        for path in self.listing.keys() {
            let Some(plain) = as_source(path) else { continue };
            // `server (1).rs` stands in only for a missing `server.rs`.
            let plain = if self.listing.contains_key(&plain) || !course.students_write(file_name(&plain)) {
                path
            } else {
                &plain
            };
            match self.in_a_lab(plain) {
                Some((_, _, inside)) if handout.course_files.contains_key(&inside) => {}
                Some((lab, around, inside))
                    if handout.has_moved(&inside) && old_copies.contains(&(lab, around)) => {}
                Some((lab, around, inside)) => {
                    let bytes = self.read(path, &inside)?;
                    versions
                        .entry(lab)
                        .or_default()
                        .entry(around.to_owned())
                        .or_default()
                        .insert(inside, bytes);
                }
                None if self.is_loose(path) => loose.push(path.as_str()),
                None => {}
            }
        }
        let mut project = Project {
            is_rooted: versions.values().flat_map(BTreeMap::values).any(|files| self.has_work(files)),
            ..Project::default()
        };
        if !project.is_rooted {
            self.place_loose(&mut loose, &mut versions, &mut project)?;
        }
        if !loose.is_empty() {
            let may_matter = loose
                .iter()
                .any(|path| course.students_write(&without_counter(file_name(path)).to_lowercase()));
            let remarks = if may_matter { &mut project.doubts } else { &mut project.notes };
            remarks.push(format!("not graded, as it is outside labs/<lab>/src: {}", listed(loose)));
        }
        let mut roots = BTreeSet::new();
        for (lab, versions) in versions {
            let (around, files) = self.choose(lab, versions, &mut project.doubts)?;
            project.labs.extend(self.has_work(&files).then(|| lab.to_owned()));
            roots.insert((self.has_work(&files), around));
            project.files.extend(files);
        }
        let any_work = !project.labs.is_empty();
        for (_, around) in roots.iter().filter(|(has_work, _)| *has_work == any_work) {
            self.read_root(around, &mut project)?;
        }
        Ok(project)
    }

    /// Splits a path with `LAB/src/` in it: the lab, the folder around the lab, and the path in the handout.
    fn in_a_lab<'p>(&self, path: &'p str) -> Option<(&'a str, &'p str, String)> {
        let lower = format!("/{}", path.to_ascii_lowercase());
        let places = self
            .course
            .handout
            .labs
            .iter()
            .filter_map(|lab| Some((lower.rfind(&format!("/{}/src/", lab.to_ascii_lowercase()))?, lab)));
        let (at, lab) = places.max()?;
        Some((lab, &path[..at], format!("labs/{lab}/src/{}", &path[at + lab.len() + "/src/".len()..])))
    }

    /// Returns the copies of labs that have all [`MOVED_MODULES`], each with the folder around it.
    fn old_copies(&self) -> BTreeSet<(&'a str, &'a str)> {
        let mut found: BTreeMap<_, BTreeSet<&str>> = BTreeMap::new();
        for (lab, around, inside) in self.listing.keys().filter_map(|path| self.in_a_lab(path)) {
            let module = inside.split(['/', '.']).nth(3);
            let moved = MOVED_MODULES.into_iter().find(|name| module == Some(name));
            found.entry((lab, around)).or_default().extend(moved);
        }
        found.retain(|_, modules| modules.len() == MOVED_MODULES.len());
        found.into_keys().collect()
    }

    /// Returns whether a source file belongs neither to the course's crates nor to some lab's folder.
    fn is_loose(&self, path: &str) -> bool {
        let pieces: Vec<&str> = path.split('/').collect();
        let is_lab = |name: &str| self.course.handout.labs.iter().any(|lab| lab == name);
        let in_labs =
            pieces.windows(3).any(|three| three[0] == "labs" && (three[2] == "src" || is_lab(three[1])));
        // A copy of any handout, so not only the folders of this one.
        let in_tools = pieces
            .iter()
            .any(|piece| ["framework", "search", "visualizer", "tests", "format"].contains(piece))
            || pieces.windows(2).any(|two| matches!(two, ["handout", "student" | "viewer"]));
        !in_labs && !in_tools
    }

    fn read(&mut self, path: &str, inside: &str) -> Result<Vec<u8>> {
        let bytes = self.listing[path].source(path)?;
        if self.course.files.get(inside) != Some(&bytes) {
            self.bytes += bytes.len();
            ensure!(self.bytes <= MOST_BYTES, "more than {} MiB of sources", MOST_BYTES >> 20);
        }
        Ok(bytes)
    }

    fn has_work(&self, files: &Files) -> bool {
        let handout = &self.course.handout;
        files.iter().any(|(path, bytes)| {
            !handout.is_skeleton(path, bytes) && !handout.course_files.contains_key(path)
        })
    }

    /// Chooses among the versions of a lab: the one with work in it that lies least deep.
    fn choose(
        &self,
        lab: &str,
        versions: BTreeMap<String, Files>,
        doubts: &mut Vec<String>,
    ) -> Result<(String, Files)> {
        let depth = |around: &str| around.matches('/').count();
        let mut versions = Vec::from_iter(versions);
        versions.sort_by_cached_key(|(around, files)| (!self.has_work(files), depth(around)));
        let (around, files) = versions.remove(0);
        if let Some((other, _)) = versions.iter().find(|(_, other)| *other != files && self.has_work(other)) {
            let twice = format!("it has two versions of {lab}, in `./{around}` and in `./{other}`");
            ensure!(depth(&around) < depth(other), "{twice}; submit one");
            doubts.push(format!("{twice}; the first is graded"));
        }
        Ok((around, files))
    }

    /// Treats folders with files that students write as the sources of the lab whose skeletons these resemble most.
    fn place_loose(
        &mut self,
        loose: &mut Vec<&'a str>,
        versions: &mut Versions<'a>,
        project: &mut Project,
    ) -> Result<()> {
        let course = self.course;
        let mut scores: BTreeMap<(&str, &str), usize> = BTreeMap::new();
        for path in loose.iter().copied() {
            let lower = format!("/{}", as_source(path).unwrap_or_default().to_ascii_lowercase());
            let mut bytes = None;
            for skeleton in course.handout.student_files.keys() {
                let Some((lab, (_, inside))) = lab_of(skeleton).zip(skeleton.split_once("/src")) else {
                    continue;
                };
                let endings = [inside.to_owned(), other_layout(inside), format!("/{}", file_name(inside))];
                if let Some(folder) = endings.iter().find_map(|ending| lower.strip_suffix(ending)) {
                    let bytes = match &mut bytes {
                        Some(bytes) => bytes,
                        none => none.insert(self.read(path, "")?),
                    };
                    *scores.entry((&path[..folder.len()], lab)).or_default() +=
                        1 + resemblance(bytes, &course.files[skeleton]);
                }
            }
        }
        self.bytes = 0;
        let mut ranking: Vec<_> = scores
            .iter()
            .map(|((folder, lab), score)| (*score, course.graded.contains(*lab), *folder, *lab))
            .collect();
        // Outer folders first: the files below one are its modules.
        ranking.sort_by_key(|(score, is_graded, folder, _)| {
            (folder.len(), std::cmp::Reverse((*score, *is_graded)))
        });
        for (score, _, folder, lab) in ranking {
            let paths: Vec<&str> = loose.extract_if(.., |path| path.starts_with(folder)).collect();
            if paths.is_empty() {
                continue;
            }
            let is_tie = course
                .handout
                .labs
                .iter()
                .any(|other| other != lab && scores.get(&(folder, other)) == Some(&score));
            let remarks = if is_tie { &mut project.doubts } else { &mut project.notes };
            remarks.push(format!("graded as files of labs/{lab}/src: {}", listed(&paths)));
            let files = self.arrange(lab, folder, &paths)?;
            versions.entry(lab).or_default().insert(folder.to_owned(), files);
        }
        Ok(())
    }

    /// Gives the files of a folder their paths in a lab. Uploaded one by one, they have lost their subfolders.
    fn arrange(&mut self, lab: &str, folder: &str, paths: &[&str]) -> Result<Files> {
        let course = self.course;
        let (mut files, mut new) = (Files::new(), Files::new());
        for path in paths {
            let name = as_source(&path[folder.len()..]).unwrap_or_default();
            let (bytes, lower) = (self.read(path, "")?, name.to_ascii_lowercase());
            let namesakes = course.files.iter().filter(|(known, _)| {
                known.starts_with(&format!("labs/{lab}/src/")) && file_name(known) == lower
            });
            let (scored, direct) = (
                namesakes.map(|(known, text)| (resemblance(&bytes, text), known)),
                format!("labs/{lab}/src/{name}"),
            );
            // A student's module may be named like a file of the course elsewhere in the lab.
            let known = scored
                .filter(|(_, known)| course.handout.student_files.contains_key(*known) || **known == direct)
                .max();
            let (to, place) = match known {
                Some((_, known)) => (&mut files, known.clone()),
                None if name.contains('/') => (&mut files, direct),
                None => (&mut new, direct),
            };
            ensure!(
                to.get(&place).is_none_or(|other| *other == bytes),
                "it has two versions of `{name}`; submit one"
            );
            to.insert(place, bytes);
        }
        let mut parents: Vec<String> = files.keys().chain(new.keys()).rev().cloned().collect();
        while let Some(parent) = parents.pop() {
            let below =
                parent.trim_end_matches("/mod.rs").trim_end_matches("/lib.rs").trim_end_matches(".rs");
            let source = files.get(&parent).or_else(|| new.get(&parent));
            for module in source.map(|source| declared_modules(source)).unwrap_or_default() {
                let place = format!("{below}/{module}.rs");
                if !files.contains_key(&place)
                    && let Some(bytes) = new.remove(&format!("labs/{lab}/src/{module}.rs"))
                {
                    files.insert(place.clone(), bytes);
                    parents.push(place);
                }
            }
        }
        files.extend(new);
        Ok(files)
    }

    /// Reads the descriptions and the files of the course around the labs in a folder.
    fn read_root(&mut self, around: &str, project: &mut Project) -> Result<()> {
        let has_root = format!("/{around}").to_ascii_lowercase().ends_with("/labs/");
        let root = if has_root { &around[..around.len() - "labs/".len()] } else { around };
        let text = |name: &str| {
            Some(host::decode(&self.listing.get(&format!("{root}{name}"))?.source(name).ok()?).into_owned())
        };
        let own: Option<Handout> = text(Handout::FILE).and_then(|text| serde_json::from_str(&text).ok());
        if let Some(text) = text(SubmissionInfo::FILE) {
            if let Some(schema) = format::newer_schema(&text, SubmissionInfo::SCHEMA) {
                bail!(
                    "its `{}` has the newer format {schema}; grade it with a newer version of this program",
                    SubmissionInfo::FILE
                );
            }
            project.about = serde_json::from_str(&text).ok();
        }
        project.edition = project
            .about
            .as_ref()
            .map(|about| &about.handout)
            .or(own.as_ref().map(|own| &own.edition))
            .cloned();
        let handout = &self.course.handout;
        for (path, node) in self.listing {
            let in_labs = path.strip_prefix(around).map(|rest| format!("labs/{rest}"));
            let Some(inside) = in_labs.or_else(|| path.strip_prefix(root).map(str::to_owned)) else {
                continue;
            };
            if !handout.course_files.contains_key(&inside) {
                if has_root
                    && inside.starts_with("labs/")
                    && inside.ends_with(".rs")
                    && handout.is_graded(&inside)
                    && self.in_a_lab(&inside).is_none()
                {
                    project.files.insert(inside, Vec::new());
                }
            } else if handout.is_graded(&inside)
                && inside != "Cargo.lock"
                && let Ok(bytes) = node.source(path)
            {
                let is_unchanged = [Some(handout), own.as_ref()]
                    .into_iter()
                    .flatten()
                    .any(|of| of.is_unchanged(&inside, &bytes));
                if !is_unchanged || format::Choice::of(&inside, &self.course.files[&inside]).is_some() {
                    // Beyond the limit, only the name is reported.
                    self.bytes += bytes.len();
                    project.files.insert(inside, if self.bytes <= MOST_BYTES { bytes } else { Vec::new() });
                }
            }
        }
        // Files that an older handout had are not the student's work.
        if let Some(own) = own {
            project
                .files
                .retain(|path, bytes| self.course.files.contains_key(path) || !own.is_unchanged(path, bytes));
        }
        Ok(())
    }
}
