//! Starts from a folder in which one file has a flipped bit or is cut, at every byte.

use std::ops::Range;

use framework::testing::LabOptions;
use host::os::files::FileExt;
use tempfile::TempDir;

use super::*;

const NODE: Address = Address::server(1);

/// The folder of a node that was killed, with the state that it had acknowledged.
struct Killed {
    run: TempDir,
    plan: Plan,
    state: Vec<u8>,
    /// The offset of each record of the log, and its end.
    records: Vec<u64>,
}

impl Killed {
    /// Saves values with a whole log in them, and with zeros that fill sectors. `shift` moves all later records.
    fn new(shift: usize) -> Self {
        let run = tempfile::tempdir().unwrap();
        let plan = serde_json::json!({
            "version": 3, "lab": "toy", "options": LabOptions::default(), "cluster": 1, "program": 1, "nodes": {}, "record": true,
        });
        let plan: Plan = serde_json::from_value(plan).unwrap();
        fs::create_dir(folder(run.path(), NODE)).unwrap();
        let (mut disk, _) = Disk::open(run.path(), &plan, NODE).unwrap();
        let (mut state, mut records) = (Vec::new(), vec![0, 8, disk.log.len()]);
        let log = fs::read(disk.log.path()).unwrap();
        for value in [vec![1; shift], log.clone(), vec![0; 1100], vec![7], [log, vec![0; 1100]].concat()] {
            let before = state.clone();
            state.extend(value);
            disk.save(0, vec![Event::Fire { place: 0 }], Some(Change::between(&before, &state))).unwrap();
            records.push(disk.log.len());
        }
        Self { run, plan, state, records }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.run.path().join(name)
    }

    /// Reads the log as a start does, without writing anything.
    fn durable(&self) -> Result<Vec<u8>, LogError> {
        let folder = folder(self.run.path(), NODE);
        let log = read(log::newest(&folder)?.unwrap(), &self.plan, &Witness::open(&folder, NODE)?)?;
        Ok(log.durable().unwrap_or_default().to_vec())
    }

    /// Checks that a start refuses the log, and names the record that has the byte `at`.
    fn is_refused(&self, at: usize) {
        let record = self.records.iter().rfind(|record| **record <= at as u64).unwrap();
        let error = self.durable().map(|state| state.len()).expect_err(&format!("byte {at}")).to_string();
        let offset = error.split_once("damaged at byte ").unwrap().1.split(':').next().unwrap();
        assert!(error.contains("000001.log") && offset == record.to_string(), "byte {at}: {error}");
    }

    /// Calls `check` with a bit flipped in each byte of a range of a file, and with the file cut there if `cuts`.
    fn each_fault(&self, name: &str, range: Range<usize>, cuts: bool, check: impl Fn(usize)) {
        let whole = fs::read(self.path(name)).unwrap();
        let file = File::options().write(true).open(self.path(name)).unwrap();
        for at in range.start..range.end.min(whole.len()) {
            file.write_all_at(&[whole[at] ^ (1 << (at % 8))], at as u64).unwrap();
            check(at);
            if cuts {
                file.set_len(at as u64).unwrap();
                check(at);
            }
            file.write_all_at(&whole[at..], at as u64).unwrap();
        }
    }
}

const LOG: &str = "server1/000001.log";
const MARK: &str = "server1/synced";
const ALL: Range<usize> = 0..usize::MAX;

#[test]
fn a_flipped_or_cut_log_is_refused() {
    let killed = Killed::new(1);
    killed.each_fault(LOG, ALL, true, |at| killed.is_refused(at));
    assert_eq!(killed.durable().unwrap(), killed.state);
}

/// Folders of earlier releases have the same logs, and no mark.
#[test]
fn without_a_mark_a_flipped_log_is_refused() {
    let killed = Killed::new(1);
    fs::remove_file(killed.path(MARK)).unwrap();
    killed.each_fault(LOG, ALL, false, |at| killed.is_refused(at));
    assert_eq!(killed.durable().unwrap(), killed.state);
}

#[test]
fn without_a_mark_a_lost_sector_before_an_intact_record_is_refused() {
    let killed = Killed::new(600);
    fs::remove_file(killed.path(MARK)).unwrap();
    let mut bytes = fs::read(killed.path(LOG)).unwrap();
    bytes[512..1024].fill(0);
    fs::write(killed.path(LOG), &bytes).unwrap();
    killed.is_refused(512);
    // The same where the zeros begin with a head.
    let killed = Killed::new(600);
    fs::remove_file(killed.path(MARK)).unwrap();
    let (mut bytes, head) =
        (fs::read(killed.path(LOG)).unwrap(), usize::try_from(killed.records[3]).unwrap());
    bytes[head..1024].fill(0);
    fs::write(killed.path(LOG), &bytes).unwrap();
    killed.is_refused(head);
}

#[test]
fn a_write_past_the_mark_may_be_torn_anywhere() {
    let killed = Killed::new(1);
    let whole = fs::read(killed.path(LOG)).unwrap();
    let [begin, end] = [3, 4].map(|record| usize::try_from(killed.records[record]).unwrap());
    for len in begin..end {
        fs::write(killed.path(LOG), [&whole[..], &whole[begin..len]].concat()).unwrap();
        assert_eq!(killed.durable().unwrap(), killed.state, "{len}");
    }
}

#[test]
fn a_damaged_mark_loses_nothing_and_a_missing_log_is_refused() {
    let killed = Killed::new(1);
    killed.each_fault(MARK, ALL, true, |_| assert_eq!(killed.durable().unwrap(), killed.state));
    Disk::open(killed.run.path(), &killed.plan, NODE).unwrap();
    fs::remove_file(killed.path("server1/000002.log")).unwrap();
    assert!(killed.durable().unwrap_err().to_string().contains("000002.log` is missing"));
}

#[test]
fn a_damaged_witness_is_refused_or_unchanged() {
    let killed = Killed::new(1);
    let open = || Witness::open(&folder(killed.run.path(), NODE), NODE);
    let intact = format!("{:?}", open().unwrap());
    let is_named =
        |error: LogError, name: &str| error.to_string().contains(&format!("{name}` is damaged at byte"));
    killed.each_fault("server1/witness.json", ALL, true, |at| match open() {
        Ok(witness) => assert_eq!(format!("{witness:?}"), intact, "byte {at}"),
        Err(error) => assert!(is_named(error, "witness.json"), "byte {at}"),
    });
    killed.each_fault("server1.progress", ALL, true, |at| match open().unwrap().begin(2, 5) {
        Ok(loss) => assert_eq!(loss, None, "byte {at}"),
        Err(error) => assert!(is_named(error, "server1.progress"), "byte {at}"),
    });
}

#[test]
fn a_damaged_part_is_refused() {
    let killed = Killed::new(1);
    let (mut disk, _) = Disk::open(killed.run.path(), &killed.plan, NODE).unwrap();
    let part = [&[0; 40][..], &xxhash_rust::xxh3::xxh3_64(&[0; 40]).to_le_bytes()].concat();
    fs::write(killed.path("server1/000001.part"), part).unwrap();
    disk.save(0, Vec::new(), Some(Change::of(vec![DurablePiece::Saved { file: 1, len: 40 }]))).unwrap();
    assert_eq!(killed.durable().unwrap(), [0; 40]);
    killed.each_fault("server1/000001.part", ALL, true, |_| {
        assert!(killed.durable().unwrap_err().to_string().contains("000001.part` is damaged at byte 0"));
    });
}
