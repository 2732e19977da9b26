//! Finds the trace that a user means by a short name, or by none.

use std::fs;
use std::path::{Path, PathBuf};

use crate::{Console, ExitCode, Problem, Workspace};

/// The most traces that an error lists.
const LISTED_MAX: usize = 8;

impl Console<'_> {
    /// Returns the path of a trace as the user would type it. `part3-t19` and `t19` stand for a file in the folder of traces, and nothing or
    /// `last` for its newest one. A note names the file.
    ///
    /// # Errors
    ///
    /// When no name is given and there is no trace, or a name fits several.
    #[doc(hidden)]
    pub fn choose_trace(&mut self, given: Option<&PathBuf>) -> Result<PathBuf, Problem> {
        if let Some(path) =
            given.filter(|path| path.components().count() != 1 || self.here.join(path).exists())
        {
            return Ok(path.clone());
        }

        let folder =
            Workspace::find(&self.here).unwrap_or_else(|_| Workspace::of_project(&self.here)).traces();
        let mut traces = newest_first(&folder);
        match given.map(|path| path.to_string_lossy()).as_deref() {
            None | Some("last" | "latest") => traces.truncate(1),
            Some(name) => traces.retain(|trace| is_called(trace, name)),
        }

        match (&traces[..], given) {
            ([], Some(path)) => Ok(path.clone()),
            ([], None) => {
                let folder = self.relative(&folder);
                Err((ExitCode::Usage, format!("name a trace: no test or search has saved one in `{folder}`")))
            }
            ([trace], _) => {
                let path = self.relative(trace);
                let _nobody_reads = writeln!(self.err, "note: using {}", portable::printable(&path));
                Ok(path.into())
            }
            _ => {
                let paths = Vec::from_iter(traces.iter().take(LISTED_MAX).map(|trace| self.relative(trace)));
                Err((
                    ExitCode::BadFile,
                    format!("that name fits {} traces, such as {}", traces.len(), paths.join(", ")),
                ))
            }
        }
    }
}

fn newest_first(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut traces = Vec::from_iter(entries.filter(|path| path.extension().is_some_and(|it| it == "json")));
    traces.sort_by_cached_key(|path| (path.metadata().and_then(|it| it.modified()).ok(), path.clone()));
    traces.reverse();
    traces
}

/// Whether a name is that of the file, or one of its parts. A test's whole name, such as `t19_search_x`, stands for its number.
fn is_called(trace: &Path, name: &str) -> bool {
    let stem = trace.file_stem().unwrap_or_default().to_string_lossy();
    match name.strip_suffix(".json") {
        Some(name) => stem == name,
        None => stem == name || stem.split('-').any(|part| Some(part) == name.split('_').next()),
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, UNIX_EPOCH};

    use super::*;

    #[test]
    fn a_short_name_must_fit_one_trace_and_never_hides_a_file() {
        let dir = tempfile::tempdir().unwrap();
        let traces =
            ["part3-t19", "part8-t19", "demo", "part3-t04"].map(|name| format!("target/traces/{name}.json"));
        let files =
            ["Cargo.toml", "labs/x", "demo.json"].into_iter().chain(traces.iter().map(String::as_str));
        for (second, file) in (1..).zip(files) {
            let path = dir.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::File::create(path).unwrap().set_modified(UNIX_EPOCH + Duration::from_secs(second)).unwrap();
        }

        let mut out = Vec::new();
        let mut err = Vec::new();
        let mut console = Console::buffered(&mut out, &mut err, dir.path().to_owned());
        assert_eq!(console.choose_trace(None).unwrap(), Path::new(&traces[3]));
        assert!(console.choose_trace(Some(&"t19".into())).unwrap_err().1.contains("fits 2 traces"));
        for (name, path) in [
            ("part3-t19", traces[0].as_str()),
            ("part8", &traces[1]),
            ("t04_run_x", &traces[3]),
            ("demo.json", "demo.json"),
            ("old/part3-t19.json", "old/part3-t19.json"),
            ("t1", "t1"),
        ] {
            assert_eq!(console.choose_trace(Some(&name.into())).unwrap(), Path::new(path));
        }
        assert!(err.starts_with(b"note: using target/traces/part3-t04.json"));
    }
}
