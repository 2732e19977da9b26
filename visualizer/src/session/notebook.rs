//! The notes, bookmarks and watches of a person, and saving them.

use std::fs;
use std::path::{Path, PathBuf};

use host::output;
use trace::file::{Mark, Note};
use trace::model::Model;
use trace::model::expression::Expression;

use super::action::Panel;
use super::{Done, Session, number};

/// The longest note, in characters.
const NOTE_MAX: usize = 2_000;
/// The most saved expressions that are watched.
const WATCHES_MAX: usize = 50;

/// The additions of a person to a trace, and the file that keeps them. Notes and bookmarks are in the trace itself.
#[derive(Debug, Default)]
pub struct Notebook {
    /// The file, if there is one.
    pub path: Option<PathBuf>,
    /// The folder in which branches are saved by default, and so are notes on a trace that `cargo clean` would delete.
    pub folder: Option<PathBuf>,
    /// The file that this session has saved last.
    saved: Option<PathBuf>,
    /// The digests of the files that it has opened or saved. Any other has something that the session lacks.
    seen: Vec<String>,
    /// The name under which notes are written.
    pub author: String,
    /// The watched expressions.
    pub watches: Vec<Expression>,
    /// Whether notes, bookmarks or watches have changed since it was saved.
    unsaved: bool,
    /// Whether something has happened since it was saved.
    pub(super) unsaved_steps: bool,
}

impl Notebook {
    /// The notebook of a trace, with the expressions that were saved in it.
    pub(super) fn new(model: &Model, path: Option<PathBuf>) -> Self {
        let saved = model.file().view.watch.iter().take(WATCHES_MAX);
        let watches = saved.filter_map(|text| Expression::parse(text).ok()).collect();
        let seen =
            Vec::from_iter(path.as_ref().and_then(|path| fs::read(path).ok()).map(|json| digest(&json)));
        Self { path, watches, seen, ..Self::default() }
    }

    /// Says what is not in a file; `None` if everything is.
    pub(crate) fn unsaved(&self) -> Option<&'static str> {
        match (self.unsaved_steps, self.unsaved) {
            (true, _) => Some("the last events are not saved"),
            (false, true) => Some("notes, bookmarks and watches are not saved"),
            (false, false) => None,
        }
    }
}

fn digest(json: &[u8]) -> String {
    trace::code::digest(&host::decode(json))
}

impl Session {
    /// Writes a note on this step; an empty text takes all of its notes away.
    pub(super) fn note(&mut self, text: &str) -> Result<Done, String> {
        let (step, number) = (self.step(), self.model.number(self.step()));
        let notes = self.model.people().notes;
        if text.is_empty() {
            let before = notes.len();
            notes.retain(|note| note.step != step);
            if before == notes.len() {
                return Err("a note needs a text; an empty one removes the notes of a step".to_owned());
            }
            self.notebook.unsaved = true;
            return Ok(Done::message(format!("the notes of step {number} are removed")));
        }
        let text = text.chars().take(NOTE_MAX).collect();
        notes.push(Note { step, text, by: self.notebook.author.clone() });
        notes.sort_by_key(|note| note.step);
        self.notebook.unsaved = true;
        Ok(Done::message(format!("noted at step {number}; `save` keeps it in the trace")))
    }

    /// Marks this step; without a name takes the mark away if there is one.
    pub(super) fn bookmark(&mut self, name: &str) -> Result<Done, String> {
        let (step, number) = (self.step(), self.model.number(self.step()));
        let marks = self.model.people().marks;
        let before = marks.len();
        marks.retain(|mark| mark.step != step);
        self.notebook.unsaved = true;
        if marks.len() < before && name.is_empty() {
            return Ok(Done::message(format!("step {number} is no longer marked")));
        }
        marks.push(Mark { step, name: name.chars().take(NOTE_MAX).collect() });
        marks.sort_by_key(|mark| mark.step);
        Ok(Done::message(format!("step {number} is marked; `'` goes from mark to mark")))
    }

    pub(super) fn watch(&mut self, expression: &str) -> Result<Done, String> {
        let expression = Expression::parse(expression)?;
        let warning = expression.warning(&self.model, self.is_live());
        self.notebook.watches.push(expression);
        self.notebook.unsaved = true;
        self.cursor.panel = Panel::Notes;
        Ok(warning.map_or_else(Done::default, Done::message))
    }

    /// Stops watching the last expression, or one by its number.
    pub(super) fn unwatch(&mut self, argument: &str) -> Result<Done, String> {
        let watches = &mut self.notebook.watches;
        let number = number(argument, watches.len())?;
        if number == 0 || number > watches.len() {
            return Err(format!("watch {number} does not exist; there are {}", watches.len()));
        }
        let watch = watches.remove(number - 1);
        self.notebook.unsaved = true;
        Ok(Done::message(format!("no longer watched: {}", watch.text())))
    }

    pub(super) fn save(&mut self, path: &str) -> Result<Done, String> {
        let path = if path.is_empty() { self.usual_path() } else { Some(PathBuf::from(path)) };
        let path = path.ok_or("say where to save it: `save FILE`")?;
        let watches = self.notebook.watches.iter().map(|watch| watch.text().to_owned());
        self.model.people().view.watch = watches.collect();
        let own = self.live.as_ref().map_or(&self.notebook.path, |live| &live.tree.branch().saved_as);
        let replaced =
            if path.exists() && own.as_ref() != Some(&path) { ", replacing that file" } else { "" };

        // With notes or bookmarks, the file is a person's work. It is not recorded as an output then, so no later command replaces it.
        let is_annotated = !(self.model.file().notes.is_empty() && self.model.file().marks.is_empty());
        let mut seen = self.notebook.seen.clone();
        let write = |path: &Path, json: &[u8]| {
            seen.push(digest(json));
            if !output::is_replaceable(path, |old| seen.contains(&digest(old)))? {
                output::check(path)?;
            }
            output::replace(path, json)?;
            if is_annotated { Ok(()) } else { output::adopt(path) }
        };
        let saved = if self.is_live() {
            self.branch_file().save_with(&path, write)
        } else {
            self.model.saved().save_with(&path, write)
        };
        saved.map_err(|error| error.to_string())?;
        self.notebook.seen = seen;
        self.notebook.saved = Some(path.clone());

        self.notebook.unsaved_steps = self.live.as_mut().is_some_and(|live| {
            live.tree.save_as(&path);
            live.tree.branches().iter().any(|branch| branch.is_unsaved)
        });
        let (notes, marks) = (&self.model.file().notes, &self.model.file().marks);
        let other = self.live.as_ref().filter(|_| self.notebook.unsaved).and_then(|live| {
            let mut others = live.tree.branches().iter().filter(|it| it.name != self.model.branch());
            others.find(|it| {
                it.notes.iter().any(|note| !notes.contains(note))
                    || it.marks.iter().any(|mark| !marks.contains(mark))
            })
        });
        let left = other.map(|other| format!(", without the notes and bookmarks of branch {}", other.name));
        self.notebook.unsaved = left.is_some();
        Ok(Done::message(format!("saved as {}{replaced}{}", path.display(), left.unwrap_or_default())))
    }

    /// The file of the trace, unless that is a build output. Otherwise a new one, with the name of any branch.
    fn usual_path(&self) -> Option<PathBuf> {
        let Notebook { path, folder, saved, .. } = &self.notebook;
        if !self.is_live() && !path.as_deref().is_some_and(output::is_in_target) {
            return path.clone();
        }

        let stem = path.as_ref().and_then(|path| path.file_stem()?.to_str());
        let mut stem = stem.unwrap_or(&self.model.file().origin.lab).to_owned();
        let mut own = saved.as_ref();
        if let Some(live) = &self.live {
            let harmless =
                |c: char| if c.is_alphanumeric() || matches!(c, '.' | '-' | '_') { c } else { '_' };
            stem.extend(['-'].into_iter().chain(self.model.branch().chars().map(harmless)));
            own = live.tree.branch().saved_as.as_ref();
        }

        // Every session has a branch `main`, and soon one called `main.1`.
        let folder = folder.as_ref()?;
        let suffixes = [String::new()].into_iter().chain((2..).map(|number: u32| format!("-{number}")));
        let mut paths = suffixes.map(|suffix| folder.join(format!("{stem}{suffix}.json")));
        paths.find(|path| own == Some(path) || !path.exists())
    }
}

#[cfg(test)]
mod tests {
    use trace::sample;

    use super::*;

    #[test]
    fn notes_are_saved_outside_target_and_over_nobody_elses() {
        let dir = tempfile::tempdir().unwrap();
        let (found, kept) = (dir.path().join("target/traces/t.json"), dir.path().join("saved-traces/t.json"));
        fs::write(dir.path().join("Cargo.toml"), "").unwrap();
        sample::violated().save(&found).unwrap();
        let annotated = |path: &Path, note: &str| {
            let mut session =
                Session::new(Model::new(trace::TraceFile::load(path).unwrap()), Some(path.to_owned()));
            session.notebook.folder = kept.parent().map(Path::to_owned);
            session.note(note).unwrap();
            session
        };

        annotated(&found, "first note").save("").unwrap();
        let (mut slow, mut fast) = (annotated(&kept, "slow note"), annotated(&kept, "fast note"));
        fast.save("").unwrap();
        assert!(slow.save("").unwrap_err().contains("changed since"));

        let [found, kept] = [&found, &kept].map(|path| fs::read_to_string(path).unwrap());
        assert!(!found.contains("first note") && kept.contains("first note") && kept.contains("fast note"));
    }
}
