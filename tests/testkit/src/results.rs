//! The files of results: `results.jsonl`, a line as soon as a test ends, and the files made from it.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use format::{Header, Line, Results, TestRecord, VERSION, csv, gradescope, junit, newer_schema};

/// The results of one part in one folder. Several processes may add to them at the same time (`cargo nextest` starts one
/// for each test).
#[derive(Debug)]
pub(crate) struct Store {
    folder: PathBuf,
    header: Header,
}

impl Store {
    /// Opens the results of a run. What is there stays if it is of the same run, or of the same executable and `resume` is set.
    pub(crate) fn open(folder: &Path, mut header: Header, resume: bool) -> io::Result<Self> {
        fs::create_dir_all(folder)?;
        let mut file = Self::locked(folder)?;
        match read(&mut file)?.map(|there| there.header) {
            Some(there) if there.run == header.run => {}
            Some(there) if resume && is_same_suite(&there, &header) => header.run = there.run,
            _ => {
                file.set_len(0)?;
                file.seek(SeekFrom::Start(0))?;
                write_line(&mut file, Line::Run(header.clone()))?;
            }
        }
        Ok(Self { folder: folder.to_owned(), header })
    }

    fn locked(folder: &Path) -> io::Result<File> {
        let file = OpenOptions::new()
            .create(true)
            .truncate(false)
            .read(true)
            .write(true)
            .open(folder.join(Results::FILE))?;
        file.lock()?;
        Ok(file)
    }

    /// Returns version and hashes of the handout, if the tests run in one.
    pub(crate) fn handout(&self) -> Option<&serde_json::Value> {
        self.header.handout.as_ref()
    }

    /// Returns the records that are written already.
    pub(crate) fn records(&self) -> Vec<TestRecord> {
        let results = Self::locked(&self.folder).and_then(|mut file| read(&mut file));
        results.ok().flatten().unwrap_or_default().tests
    }

    /// Adds a record, and makes the other files again, so that a run that is killed loses nothing.
    pub(crate) fn append(&self, record: &TestRecord) -> io::Result<()> {
        let mut file = Self::locked(&self.folder)?;
        let mut records = read(&mut file)?.unwrap_or_default().tests;
        write_line(&mut file, Line::Test(Box::new(record.clone())))?;
        records.push(record.clone());
        records.sort_by_key(|record| record.number);
        for (name, text) in [
            ("results.json", gradescope::of_run(&self.header, &records)?),
            ("results.csv", csv::of_run(&self.header, &records)),
            ("junit.xml", junit::of_run(&self.header, &records)),
        ] {
            let temporary = self.folder.join(format!(".{name}"));
            fs::write(&temporary, text)?;
            host::os::files::replace(&temporary, &self.folder.join(name))?;
        }
        Ok(())
    }
}

fn is_same_suite(a: &Header, b: &Header) -> bool {
    (a.schema, &a.part, &a.executable) == (b.schema, &b.part, &b.executable)
}

/// Reads the file, and moves to the end of its last whole line. A line that a killed process left unfinished is cut off.
fn read(file: &mut File) -> io::Result<Option<Results>> {
    let mut bytes = Vec::new();
    file.seek(SeekFrom::Start(0))?;
    file.read_to_end(&mut bytes)?;
    let text = String::from_utf8_lossy(&bytes);
    if let Some(schema) = text.lines().next().and_then(|header| newer_schema(header, VERSION)) {
        return Err(io::Error::other(format!(
            "it has format {schema}, and these tests know {VERSION}; update the handout, or delete the file"
        )));
    }
    let whole = bytes.iter().rposition(|byte| *byte == b'\n').map_or(0, |last| last + 1);
    if whole < bytes.len() {
        file.set_len(whole as u64)?;
        file.seek(SeekFrom::End(0))?;
    }
    Ok(Results::parse(&String::from_utf8_lossy(&bytes[..whole])))
}

fn write_line(file: &mut File, what: Line) -> io::Result<()> {
    let mut line = serde_json::to_vec(&what)?;
    line.push(b'\n');
    file.write_all(&line)?;
    file.sync_data()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(run: &str) -> Header {
        Header { run: run.to_owned(), executable: "e1".to_owned(), ..Header::default() }
    }

    fn record(test: &str, number: u32) -> TestRecord {
        TestRecord { test: test.to_owned(), number: Some(number), ..TestRecord::default() }
    }

    fn names(store: &Store) -> Vec<String> {
        store.records().into_iter().map(|record| record.test).collect()
    }

    #[test]
    fn results_of_a_newer_version_are_refused_and_kept() {
        let dir = tempfile::tempdir().unwrap();
        let (file, text) = (dir.path().join(Results::FILE), "{\"schema\":99}\nno final newline");
        fs::write(&file, text).unwrap();
        let error = Store::open(dir.path(), header("a"), false).unwrap_err().to_string();
        assert!(error.contains("format 99"), "{error}");
        assert_eq!(fs::read_to_string(file).unwrap(), text);
    }

    #[test]
    fn a_run_begins_afresh_unless_it_continues() {
        let dir = tempfile::tempdir().unwrap();
        let folder = dir.path();
        let store = Store::open(folder, header("a"), false).unwrap();
        store.append(&record("t01", 1)).unwrap();
        assert_eq!(names(&Store::open(folder, header("a"), false).unwrap()), ["t01"]);
        assert_eq!(names(&Store::open(folder, header("b"), true).unwrap()), ["t01"]);
        let other = Header { executable: "e2".to_owned(), ..header("b") };
        assert!(names(&Store::open(folder, other, true).unwrap()).is_empty());
        store.append(&record("t01", 1)).unwrap();
        assert!(names(&Store::open(folder, header("c"), false).unwrap()).is_empty());
    }

    #[test]
    fn results_written_before_a_kill_survive() {
        let dir = tempfile::tempdir().unwrap();
        let folder = dir.path();
        let store = Store::open(folder, header("a"), false).unwrap();
        store.append(&record("t01", 1)).unwrap();
        let path = folder.join("results.jsonl");
        let mut bytes = fs::read(&path).unwrap();
        bytes.extend(b"{\"record\":\"test\",\"test\":\"t02_sea");
        fs::write(&path, bytes).unwrap();
        let store = Store::open(folder, header("b"), true).unwrap();
        store.append(&record("t02", 2)).unwrap();
        assert_eq!(store.records(), [record("t01", 1), record("t02", 2)]);
        for line in fs::read_to_string(&path).unwrap().lines() {
            serde_json::from_str::<serde_json::Value>(line).unwrap();
        }
    }

    #[test]
    fn several_processes_add_to_one_file() {
        let dir = tempfile::tempdir().unwrap();
        let folder = dir.path();
        std::thread::scope(|scope| {
            for number in 0..8 {
                let folder = &folder;
                scope.spawn(move || {
                    let store = Store::open(folder, header("a"), false).unwrap();
                    store.append(&record("t01", number)).unwrap();
                });
            }
        });
        let mut numbers: Vec<u32> = Store::open(folder, header("a"), false)
            .unwrap()
            .records()
            .iter()
            .filter_map(|r| r.number)
            .collect();
        numbers.sort_unstable();
        assert_eq!(numbers, [0, 1, 2, 3, 4, 5, 6, 7]);
    }
}
