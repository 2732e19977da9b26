//! Explains and replays the traces that the release stored. It panics unless the release's causes are found.

use everyorder::search::record::Asked;
use everyorder::search::{CancelToken, Settings, State};
use everyorder::trace::file::Row;
use everyorder::trace::model::picture::Room;
use everyorder::trace::question::{Job, Reply};
use everyorder::trace::text::Explanation;
use everyorder::trace::{Model, TraceFile};
use job::replay::Ground;

use super::Fallible;
use super::ledger::{at_most, system};

pub(crate) fn open() -> Fallible {
    stored_stages()?;
    stored_cause("ledger.json", "no entry twice", 2)?;
    stored_cause("restart.json", "entries are kept", 4)?;
    replay()
}

fn cause(model: &Model) -> Option<(String, usize)> {
    let explanation = Explanation::of(model)?;
    explanation.rule.zip(explanation.event)
}

fn cells(row: &Row) -> Vec<(u64, &str, Option<u64>, bool)> {
    row[0].cells.iter().map(|cell| (cell.number, &*cell.text, cell.hue, cell.ticked)).collect()
}

fn stored_stages() -> Fallible {
    let file = TraceFile::load("target/traces/ledger-t01.json".as_ref())?;
    let earlier = file.earlier().ok_or("the trace has no earlier stage")?;
    assert_eq!((earlier.steps.len(), file.history.len(), file.steps.len()), (2, 2, 2));
    let before = earlier.pictures().ok_or("the earlier stage has no picture")?;
    assert_eq!(cells(&before.steps[0]), [(1, "2", Some(2), true)]);
    assert_eq!((&*before.steps[1][0].name, &*before.steps[1][0].text), ("done", "true"));
    let pictures = file.pictures().ok_or("the trace has no picture")?;
    assert_eq!((&*pictures.legend, pictures.start.len()), ("writers", 3));
    assert_eq!(cells(&pictures.steps[0]), [(1, "2", Some(2), true), (2, "1", Some(1), false)]);

    let model = Model::whole(file);
    assert_eq!((model.len(), model.stage_start(), model.staged().len()), (4, 2, 2));
    assert_eq!(cause(&model), Some(("no entry twice".to_owned(), 4)));
    assert!(
        model.picture(1, Room { width: 80, nodes: 3 }).iter().any(|line| line.text().contains("entries"))
    );
    let mut saved = model.saved();
    assert!(saved.earlier().is_some() && saved.pictures() == Some(pictures));
    saved.forget_diagnosis();
    assert_eq!(cause(&Model::whole(saved)), None);
    Ok(())
}

fn stored_cause(path: &str, rule: &str, event: usize) -> Fallible {
    let model = Model::whole(TraceFile::load(path.as_ref())?);
    assert_eq!(cause(&model), Some((rule.to_owned(), event)));
    Ok(())
}

/// The stored events violate the invariant again, unless the bug is fixed.
fn replay() -> Fallible {
    let file = TraceFile::load("ledger.json".as_ref())?;
    let job = Job::of_events(&file, 0..file.steps.len());
    let settings = Settings::default().invariant(at_most(2));
    for is_careful in [false, true] {
        let ground = Ground {
            asked: Asked::of(&settings, &[]),
            delivery: job::replay::delivery_of(&file.network),
            faults: settings.faults.clone(),
            start: State::initial(&system(2, is_careful))?,
            origin: file.origin.clone(),
        };
        let Reply::Ran { trace, stuck: None, .. } =
            job::replay::perform(&ground, &job, &CancelToken::default())?
        else {
            panic!("the events did not happen again")
        };
        let model = Model::new(*trace);
        assert_eq!(model.len(), file.steps.len());
        assert_eq!(model.broken(model.len()).is_empty(), is_careful);
    }
    Ok(())
}
