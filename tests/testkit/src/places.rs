//! The folders of the workspace: results, traces, and files that are kept between runs.

use std::env;
use std::path::{Path, PathBuf};

use format::Handout;

/// The folders of one part.
#[derive(Clone, Debug)]
pub(crate) struct Places {
    /// The workspace, in which the commands of reports are meant to run.
    pub(crate) root: PathBuf,
    /// The folder of results.
    pub(crate) grades: PathBuf,
    /// The folder of traces, and its name in records.
    pub(crate) traces: PathBuf,
    pub(crate) traces_name: &'static str,
    /// The folder of failing traces for the next run, unless that is switched off.
    pub(crate) failures: Option<PathBuf>,
}

impl Places {
    /// Finds them by the environment and the folder in which cargo starts tests.
    pub(crate) fn find(part: &str) -> Self {
        let root = workspace();
        let keep = env::var_os("TESTKIT_FAILURES").is_none_or(|word| word != "off");
        let failures = keep.then(|| root.join("target/failures").join(part));
        match env::var_os("TESTKIT_OUT").map(PathBuf::from) {
            Some(out) => {
                let traces = out.join("traces");
                Self { root, grades: out, traces, traces_name: "traces", failures }
            }
            None => Self {
                grades: root.join("target/grades").join(part),
                traces: root.join("target/traces"),
                traces_name: "target/traces",
                failures,
                root,
            },
        }
    }

    /// A path for a command that runs in the workspace.
    pub(crate) fn shown(&self, path: &Path) -> String {
        host::os::files::shown(path.strip_prefix(&self.root).unwrap_or(path))
    }

    /// The path of the trace that a record names, for such a command.
    pub(crate) fn trace_shown(&self, name: &str) -> String {
        let file = Path::new(name).file_name().unwrap_or_default();
        self.shown(&self.traces.join(file))
    }

    /// Returns the version and hashes of the handout, if this workspace is a copy of one.
    pub(crate) fn handout(&self) -> Option<serde_json::Value> {
        serde_json::to_value(Handout::read(&self.root).ok()?.edition).ok()
    }
}

/// The nearest folder around the package with `Cargo.toml` and `labs/`, else the current folder.
fn workspace() -> PathBuf {
    let here = env::current_dir().unwrap_or_default();
    let package = env::var_os("CARGO_MANIFEST_DIR").map(PathBuf::from);
    let around = |dir: &Path| {
        let mut above = dir.ancestors();
        above.find(|dir| dir.join("Cargo.toml").is_file() && dir.join("labs").is_dir()).map(Path::to_owned)
    };
    package.as_deref().and_then(around).or_else(|| around(&here)).unwrap_or(here)
}
