//! Reads and writes trace files. A file may come from a stranger: its size is bounded, its references are checked, and nothing in it
//! is executed.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use host::output;
use serde::Deserialize;
use serde_json::value::RawValue;

use super::{
    FORMAT, Happening, Mark, MessageId, NodeState, Note, Optional, Start, Step, Timer, TraceFile, Truth,
    VERSION,
};
use crate::values::{ValueId, ValuesError};

/// The size of the largest file that is read, in bytes.
const SIZE_MAX: u64 = 32 << 20;
/// The largest size of the optional and the unknown fields of a file, in bytes without white space. The limits of the former add up to less.
const UNKNOWN_MAX: usize = 1 << 20;
/// The fields of a file that are not [`Optional`].
const KNOWN: [&str; 17] = [
    "format",
    "version",
    "tool",
    "origin",
    "network",
    "search",
    "verdict",
    "predicates",
    "nodes",
    "pool",
    "messages",
    "history",
    "start",
    "steps",
    "notes",
    "marks",
    "view",
];
/// The largest number of steps.
const STEPS_MAX: usize = 100_000;
/// The largest number of nodes.
const NODES_MAX: usize = 1_000;
/// The largest number of predicates.
const PREDICATES_MAX: usize = 1_000;

/// The reason why a file cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum TraceFileError {
    /// The file cannot be read.
    #[error("cannot read `{}`: {source}", path.display())]
    Read {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The file cannot be written.
    #[error("cannot write `{}`: {source}", path.display())]
    Write {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: io::Error,
    },
    /// The file is larger than any trace.
    #[error("`{}` has more than {} MiB, the limit for a trace", path.display(), SIZE_MAX >> 20)]
    TooLarge {
        /// The file.
        path: PathBuf,
        /// The number of bytes that were read.
        size: u64,
    },
    /// The file is not a trace file.
    #[error("`{}` is not a trace file: {problem}", path.display())]
    NotATrace {
        /// The file.
        path: PathBuf,
        /// The problem.
        problem: String,
    },
    /// The file was written by a later version.
    #[error(
        "`{}` has version {version} of the trace format, this program reads up to {VERSION}; update it, or run the \
         search again",
        path.display()
    )]
    Version {
        /// The file.
        path: PathBuf,
        /// Its version.
        version: u32,
    },
}

/// The fields that a file of any version has.
#[derive(Deserialize)]
struct Header {
    format: String,
    version: u32,
}

/// A problem inside a file.
#[derive(Debug, thiserror::Error)]
pub(super) enum Inconsistent {
    #[error(transparent)]
    Values(#[from] ValuesError),
    #[error("it refers to value {0}, but has {1} values")]
    Value(ValueId, usize),
    #[error("it refers to message {0}, but has {1} messages")]
    Message(MessageId, usize),
    #[error("it has {0} nodes, but the states of {1}")]
    Nodes(usize, usize),
    #[error("it refers to a node `{0}`, which it does not have")]
    Node(String),
    #[error("it refers to step {0}, but has {1} steps")]
    Step(usize, usize),
    #[error("it has {0} {1}, more than the {2} that are read")]
    TooMany(usize, &'static str, usize),
    #[error("it has {0} predicates, but says of {1} whether they hold in a state")]
    Truth(usize, usize),
    #[error("`{0}` crashes during a crash")]
    CrashDuring(String),
    #[error("`{0}` crashes while another node is at work")]
    CrashElsewhere(String),
    #[error("a timer of at least {0} ns and at most {1} ns is impossible")]
    TimerLength(u64, u64),
}

impl TraceFile {
    /// Reads a file and checks that it is consistent. Nothing in it is executed, and its size is bounded.
    ///
    /// # Errors
    ///
    /// The file cannot be read, is not a trace, or has a later version; the message says which.
    pub fn load(path: &Path) -> Result<Self, TraceFileError> {
        let read_error = |source| TraceFileError::Read { path: path.to_owned(), source };
        let file = File::open(path).map_err(read_error)?;
        let mut json = Vec::new();
        file.take(SIZE_MAX + 1).read_to_end(&mut json).map_err(read_error)?;
        let size = json.len() as u64;
        if size > SIZE_MAX {
            return Err(TraceFileError::TooLarge { path: path.to_owned(), size });
        }
        Self::parse(path, &json)
    }

    /// Like [`load`](Self::load), but from bytes; error messages call them `path`.
    ///
    /// # Errors
    ///
    /// The bytes are not a trace, or have a later version; the message says which.
    pub fn parse(path: &Path, json: &[u8]) -> Result<Self, TraceFileError> {
        let not_a_trace = |problem: String| TraceFileError::NotATrace { path: path.to_owned(), problem };
        let text = host::decode(json);
        let json = text.as_bytes();
        let header: Header = serde_json::from_slice(json).map_err(|error| not_a_trace(error.to_string()))?;
        if header.format != FORMAT {
            return Err(not_a_trace(format!(
                "its format is `{}`, not `{FORMAT}`",
                header.format.escape_debug()
            )));
        }
        if header.version > VERSION {
            return Err(TraceFileError::Version { path: path.to_owned(), version: header.version });
        }
        let mut trace: Self = serde_json::from_slice(json).map_err(|error| not_a_trace(error.to_string()))?;
        trace.optional = optional(json).map_err(not_a_trace)?;
        trace.check().map_err(|error| not_a_trace(error.to_string()))?;
        Ok(trace)
    }

    /// Writes the file as a whole or not at all, and creates missing folders. It replaces only an unchanged file that it has written:
    /// any other, such as a trace with notes, is renamed from `NAME.json` to `NAME.kept.json`.
    ///
    /// # Errors
    ///
    /// The file cannot be written, or is larger than [`load`](Self::load) would read.
    pub fn save(&self, path: &Path) -> Result<(), TraceFileError> {
        self.save_with(path, |path, json| output::write_over(path, json).map(drop))
    }

    /// Like [`save`](Self::save), but with another function of `host::output`.
    pub fn save_with(
        &self,
        path: &Path,
        write: impl FnOnce(&Path, &[u8]) -> io::Result<()>,
    ) -> Result<(), TraceFileError> {
        let write_error = |source| TraceFileError::Write { path: path.to_owned(), source };
        self.check().map_err(|error| write_error(io::Error::other(error)))?;
        let mut json = serde_json::to_vec(self).map_err(|error| write_error(error.into()))?;
        json.push(b'\n');
        if json.len() as u64 > SIZE_MAX {
            return Err(TraceFileError::TooLarge { path: path.to_owned(), size: json.len() as u64 });
        }
        write(path, &json).map_err(write_error)
    }

    /// Refuses a path that the user has named for a trace, unless it is free or has a trace without notes and bookmarks.
    pub fn check_destination(path: &Path) -> Result<(), TraceFileError> {
        let is_plain = || Self::load(path).is_ok_and(|old| old.notes.is_empty() && old.marks.is_empty());
        match output::check(path) {
            Err(source) if source.kind() == io::ErrorKind::AlreadyExists && !is_plain() => {
                Err(TraceFileError::Write { path: path.to_owned(), source })
            }
            _ => Ok(()),
        }
    }

    /// Checks that the file is consistent; the error names the problem.
    pub fn verify(&self) -> Result<(), String> {
        self.check().map_err(|error| error.to_string())
    }

    /// Checks that every reference is valid.
    fn check(&self) -> Result<(), Inconsistent> {
        self.pool.check()?;
        let counts = [
            (self.steps.len(), "steps", STEPS_MAX),
            (self.history.len(), "events of earlier stages", STEPS_MAX),
            (self.nodes.len(), "nodes", NODES_MAX),
            (self.predicates.len(), "predicates", PREDICATES_MAX),
        ];
        if let Some((count, what, max)) = counts.into_iter().find(|(count, _, max)| count > max) {
            return Err(Inconsistent::TooMany(count, what, max));
        }
        self.messages.iter().try_for_each(|message| self.check_value(message.value))?;
        self.history.iter().try_for_each(|event| self.check_event(event))?;
        self.check_path(&self.start, &self.steps, &self.notes, &self.marks)
    }

    /// Checks the references of some steps, of their start, and of what people added to them.
    pub(super) fn check_path(
        &self,
        start: &Start,
        steps: &[Step],
        notes: &[Note],
        marks: &[Mark],
    ) -> Result<(), Inconsistent> {
        if start.nodes.len() != self.nodes.len() {
            return Err(Inconsistent::Nodes(self.nodes.len(), start.nodes.len()));
        }
        start.nodes.iter().try_for_each(|state| self.check_state(state))?;
        start.network.iter().chain(&start.lost).try_for_each(|id| self.check_message(*id))?;
        for step in steps {
            self.check_event(&step.event)?;
            step.after.iter().try_for_each(|state| self.check_state(state))?;
            step.sent.iter().chain(&step.lost).try_for_each(|id| self.check_message(*id))?;
            self.check_truth(&step.truth)?;
        }
        self.check_truth(&start.truth)?;
        match notes.iter().map(|note| note.step).chain(marks.iter().map(|mark| mark.step)).max() {
            Some(step) if step > steps.len() => Err(Inconsistent::Step(step, steps.len())),
            _ => Ok(()),
        }
    }

    fn check_truth(&self, truth: &[Truth]) -> Result<(), Inconsistent> {
        if truth.is_empty() || truth.len() == self.predicates.len() {
            Ok(())
        } else {
            Err(Inconsistent::Truth(self.predicates.len(), truth.len()))
        }
    }

    fn check_event(&self, event: &Happening) -> Result<(), Inconsistent> {
        match event {
            Happening::Deliver { message } => self.check_message(*message)?,
            Happening::Timer { timer, .. } => self.check_timer(timer)?,
            Happening::Crash { node, during: Some(interrupted) } => {
                let event = &*interrupted.event;
                if matches!(event, Happening::Crash { .. }) {
                    return Err(Inconsistent::CrashDuring(node.escape_debug().to_string()));
                }
                self.check_event(event)?;
                if self.node_of(event) != node {
                    return Err(Inconsistent::CrashElsewhere(node.escape_debug().to_string()));
                }
            }
            Happening::Crash { during: None, .. } | Happening::Restart { .. } => {}
        }
        let node = self.node_of(event);
        self.node(node).map(|_| ()).ok_or_else(|| Inconsistent::Node(node.escape_debug().to_string()))
    }

    fn check_state(&self, state: &NodeState) -> Result<(), Inconsistent> {
        state.timers.iter().try_for_each(|timer| self.check_timer(timer))?;
        [state.fields].into_iter().chain(state.durable).try_for_each(|id| self.check_value(id))
    }

    fn check_timer(&self, timer: &Timer) -> Result<(), Inconsistent> {
        if timer.min_ns > timer.max_ns {
            return Err(Inconsistent::TimerLength(timer.min_ns, timer.max_ns));
        }
        self.check_value(timer.value)
    }

    fn check_value(&self, id: ValueId) -> Result<(), Inconsistent> {
        if (id as usize) < self.pool.len() { Ok(()) } else { Err(Inconsistent::Value(id, self.pool.len())) }
    }

    fn check_message(&self, id: MessageId) -> Result<(), Inconsistent> {
        if (id as usize) < self.messages.len() {
            Ok(())
        } else {
            Err(Inconsistent::Message(id, self.messages.len()))
        }
    }
}

/// Returns the optional and the unknown fields of a file. They are parsed only if they are few: as values they take thirty times their bytes.
fn optional(json: &[u8]) -> Result<Optional, String> {
    let mut fields: BTreeMap<String, &RawValue> =
        serde_json::from_slice(json).map_err(|error| error.to_string())?;
    fields.retain(|name, _| !KNOWN.contains(&name.as_str()));
    let size = |value: &RawValue| value.get().bytes().filter(|byte| !byte.is_ascii_whitespace()).count();
    let bytes: usize = fields.iter().map(|(name, value)| name.len() + size(value)).sum();
    if bytes > UNKNOWN_MAX {
        return Err(format!(
            "it has {bytes} bytes of fields that this program does not know; at most {UNKNOWN_MAX} are read"
        ));
    }
    let value = |(name, value): (String, &RawValue)| Some((name, serde_json::from_str(value.get()).ok()?));
    Ok(Optional::read(fields.into_iter().filter_map(value).collect()))
}

/// Deserializes a trace inside another JSON value, with its optional fields.
pub fn embedded<'de, D: serde::Deserializer<'de>, T: From<TraceFile>>(from: D) -> Result<T, D::Error> {
    use serde::de::Error as _;
    let json = Box::<RawValue>::deserialize(from)?;
    let mut trace: TraceFile = serde_json::from_str(json.get()).map_err(D::Error::custom)?;
    trace.optional = optional(json.get().as_bytes()).map_err(D::Error::custom)?;
    Ok(trace.into())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    fn violated() -> TraceFile {
        TraceFile::load(
            &Path::new(env!("CARGO_MANIFEST_DIR")).join("../../visualizer/trace/samples/violated.json"),
        )
        .unwrap()
    }

    fn refusal(json: &str) -> String {
        TraceFile::parse(Path::new("t.json"), json.as_bytes()).unwrap_err().to_string()
    }

    #[test]
    fn a_saved_trace_comes_back() {
        let trace = violated();
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("round/trip.json");
        trace.save(&path).unwrap();
        assert_eq!(TraceFile::load(&path).unwrap(), trace);
        let left: Vec<_> = fs::read_dir(path.parent().unwrap()).unwrap().collect();
        assert!(path.with_file_name(output::RECORD).exists());
        assert_eq!(left.len(), 2, "no temporary file stays: {left:?}");
    }

    #[test]
    fn the_format_is_stable() {
        let trace = TraceFile { tool: "lab [version]".to_owned(), ..violated() };
        insta::assert_snapshot!(serde_json::to_string_pretty(&trace).unwrap());
    }

    #[test]
    fn says_why_a_file_is_refused() {
        let json = serde_json::to_string(&violated()).unwrap();
        let changed = |from: &str, to: &str| {
            assert!(json.contains(from), "{from}");
            refusal(&json.replacen(from, to, 1))
        };
        let refusals = [
            refusal(""),
            refusal("not json"),
            refusal("{}"),
            refusal("[1]"),
            refusal(r#"{"format":"png","version":1}"#),
            refusal(r#"{"format":"dstrace","version":3}"#),
            refusal(r#"{"format":"dstrace","version":1}"#),
            changed(r#""message":0"#, r#""message":99"#),
            changed(r#""fields":"#, r#""fields":9"#),
            changed(r#""address":"server1""#, r#""address":"server7""#),
            refusal(&json[..json.len() / 2]),
        ];
        insta::assert_snapshot!(refusals.join("\n"));
        let missing = TraceFile::load(Path::new("nowhere.json")).unwrap_err().to_string();
        assert!(missing.contains("nowhere.json`: No such file"), "{missing}");
    }

    #[test]
    fn known_fields_are_those_of_the_format() {
        let schema: serde_json::Value = serde_json::from_str(TraceFile::SCHEMA).unwrap();
        let mut has: Vec<&str> =
            schema["properties"].as_object().unwrap().keys().map(String::as_str).collect();
        has.sort_unstable();
        let mut known = [
            &KNOWN[..],
            &["clocks", "picture", "earlier", "code", "links", "test", "wrong", "stages", "disabled"],
            &["outside", "titles", "also", "layers", "ending"],
        ]
        .concat();
        known.sort_unstable();
        assert_eq!(known, has);
    }

    #[test]
    fn unknown_fields_are_bounded() {
        let json = serde_json::to_string(&violated()).unwrap();
        let large = |items: usize| json.replacen('{', &format!("{{\"mood\":[{}0],", "0,".repeat(items)), 1);
        assert!(TraceFile::parse(Path::new("t.json"), large(1_000).as_bytes()).is_ok());
        insta::assert_snapshot!(refusal(&large(600_000)), @"`t.json` is not a trace file: it has 1200018 bytes of fields that this program does not know; at most 1048576 are read");
    }

    #[test]
    fn a_malformed_optional_field_counts_as_missing() {
        let json = serde_json::to_string(&violated()).unwrap();
        let malformed = json.replacen('{', r#"{"clocks":7,"stages":{"a":1},"links":"fifo","#, 1);
        let trace = TraceFile::parse(Path::new("t.json"), malformed.as_bytes()).unwrap();
        assert_eq!((trace.clocks(), trace.stages(), trace.links().name()), (None, Vec::new(), "fifo"));
    }

    #[test]
    fn unknown_fields_are_kept() {
        let json = serde_json::to_string(&violated()).unwrap();
        let later = json.replacen('{', r#"{"mood":[{"of":"ta"}],"#, 1);
        let trace = TraceFile::parse(Path::new("t.json"), later.as_bytes()).unwrap();
        assert_eq!(serde_json::to_value(&trace).unwrap()["mood"][0]["of"], "ta");
    }
}
