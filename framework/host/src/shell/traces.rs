//! Finds the trace that a user means by a short name, or by none.

use std::fs;
use std::path::{Path, PathBuf};

use crate::shell::{Console, ExitCode, Problem, Workspace};

/// The most traces that an error lists.
const LISTED_MAX: usize = 8;

impl Console<'_> {
    /// Returns the path of a trace as the user would type it. `part3-t19` and `t19` stand for a file in the folder of traces, and nothing or
    /// `last` for its newest one. A note names the file.
    ///
    /// # Errors
    ///
    /// When no trace fits, or several do.
    pub fn choose_trace(&mut self, given: Option<&PathBuf>) -> Result<PathBuf, Problem> {
        if let Some(path) = given.filter(|path| !is_name(path) || self.here.join(path).exists()) {
            return Ok(path.clone());
        }

        let folder =
            Workspace::find(&self.here).unwrap_or_else(|_| Workspace::of_project(&self.here)).traces();
        let mut traces = newest_first(&folder);
        match given.map(|path| path.to_string_lossy()).as_deref() {
            None | Some("last" | "latest") => traces.truncate(1),
            Some(name)
                if let exact = folder.join(format!("{name}.json"))
                    && traces.contains(&exact) =>
            {
                traces = vec![exact]
            }
            Some(name) => traces.retain(|trace| is_called(trace, name)),
        }

        match (&traces[..], given) {
            ([], Some(path)) if path.extension().is_some() => Ok(path.clone()),
            ([], Some(name)) => {
                let folder = self.relative(&folder);
                Err((
                    ExitCode::BadFile,
                    format!("`{}` is neither a file nor the name of a trace in `{folder}`", name.display()),
                ))
            }
            ([], None) => {
                let folder = self.relative(&folder);
                Err((ExitCode::Usage, format!("name a trace: no test or search has saved one in `{folder}`")))
            }
            ([trace], _) => {
                let path = self.relative(trace);
                let _nobody_reads = writeln!(self.err, "note: using {}", crate::printable(&path));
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

/// Whether it may be a short name. A missing `old/x.json` is never replaced by another file.
fn is_name(path: &Path) -> bool {
    path.components().count() == 1 || path.is_relative() && path.extension().is_none()
}

/// Whether each word of a name is in that of the file: `t19`, `part3::t19`, `3-19` and `t19_search_x` all fit `part3-t19.json`.
fn is_called(trace: &Path, name: &str) -> bool {
    let stem = trace.file_stem().unwrap_or_default().to_string_lossy();
    if name.contains('.') {
        return stem == name.trim_end_matches(".json");
    }

    let number = |word: &str, prefix: &str| word.strip_prefix(prefix).unwrap_or(word).parse::<u16>().ok();
    let fits = |word: &str, own: &str| {
        word == own
            || ["part", "t"]
                .iter()
                .any(|it| number(word, it).is_some() && number(word, it) == number(own, it))
    };

    let mut words =
        Vec::from_iter(name.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()));
    if let Some(test) = words.iter().position(|word| word.starts_with('t') && number(word, "t").is_some()) {
        words.truncate(test + 1);
    }
    let mut own = stem.split('-');
    !words.is_empty() && words.iter().all(|word| own.any(|own| fits(word, own)))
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
        for unknown in ["t1", "part8_t99"] {
            assert_eq!(console.choose_trace(Some(&unknown.into())).unwrap_err().0, ExitCode::BadFile);
        }
        for (name, path) in [
            ("part3-t19", traces[0].as_str()),
            ("part8", &traces[1]),
            ("part8::t19", &traces[1]),
            ("3/4", &traces[3]),
            ("t04_run_x", &traces[3]),
            ("demo.json", "demo.json"),
            ("old/part3-t19.json", "old/part3-t19.json"),
        ] {
            assert_eq!(console.choose_trace(Some(&name.into())).unwrap(), Path::new(path));
        }
        assert!(err.starts_with(b"note: using target/traces/part3-t04.json"));
    }
}
