//! Opens a live session: at the initial state, or at the end of a saved trace that ran again.

use trace::TraceFile;
use trace::question::{Ask, Job, Reply, Setup};

use super::Session;
use crate::live::tree::Tree;
use crate::live::{Engine, Outcome, RECORDED, compare, way};

/// The number of events before and after an earlier event that become steps.
const AROUND: usize = 250;

/// A session, and the messages with which it begins.
pub(crate) struct Opened {
    pub(crate) session: Session,
    pub(crate) said: Vec<String>,
    /// Whether today's code still fails, if that was asked.
    pub(crate) outcome: Option<Outcome>,
}

/// Opens a session at the initial state of the system that some arguments of `explore` describe.
pub(crate) fn explore(engine: Box<dyn Engine>, arguments: Vec<String>) -> Result<Opened, String> {
    let setup = Setup::Arguments(arguments);
    let way = TraceFile::default();
    let job = Job { setup: setup.clone(), way, from: 0, dropped: Vec::new(), ask: Ask::Run };
    let performed = engine.start(job).wait();
    match performed? {
        Reply::Ran { trace, .. } => {
            let tree = Tree::new("main", Vec::new());
            Ok(Opened {
                session: Session::live(*trace, tree, engine, setup),
                said: Vec::new(),
                outcome: None,
            })
        }
        _ => Err("the process that runs the handlers answered another question".to_owned()),
    }
}

/// Opens a session with the events of a saved trace, at the last one that is possible with today's code.
pub(crate) fn replay(engine: Box<dyn Engine>, old: &TraceFile) -> Result<Opened, String> {
    let setup = Setup::Trace { options: old.origin.options.clone(), network: old.network.clone() };
    let (way, _) = way(old, &old.steps, None, []);
    let job = Job { setup: setup.clone(), way, from: 0, dropped: Vec::new(), ask: Ask::Run };
    let performed = engine.start(job).wait();
    // An event of an earlier stage may have become impossible. Any other problem is reported by the second replay too.
    if performed.is_err() && !old.history.is_empty() {
        let outcome = Some(Outcome::of(old, None, &*engine));
        return Ok(Opened { outcome, ..replay_around(engine, old, old.events().count())? });
    }
    let Reply::Ran { trace, stuck } = performed? else {
        return Err("the process that runs the handlers answered another question".to_owned());
    };
    let compared = compare(old, *trace, stuck.as_ref());
    let mut tree = Tree::new("main", compared.file.steps.clone());
    tree.locate(&compared.file);
    tree.keep_judgement(&compared.file);
    tree.branch_mut().notes.clone_from(&old.notes);
    tree.branch_mut().marks.clone_from(&old.marks);
    let end = tree.branch().len();
    tree.branch_mut().notes.retain(|note| note.step <= end);
    tree.branch_mut().marks.retain(|mark| mark.step <= end);
    let mut said = compared.said;
    if let Some(steps) = compared.recorded {
        tree.fork(0, Some(RECORDED));
        tree.append(steps);
        tree.locate(old);
        let branch = tree.branch_mut();
        branch.recorded = true;
        branch.notes.clone_from(&old.notes);
        branch.marks.clone_from(&old.marks);
        tree.switch(0);
        said.push(format!("the branch `{RECORDED}` is as the file has it"));
    }
    let outcome = Some(Outcome::of(old, Some(&compared.file), &*engine));
    let mut session = Session::live(compared.file, tree, engine, setup);
    session.move_to(end);
    Ok(Opened { session, said, outcome })
}

/// Opens a session in which the events around one are steps, also if the file has them only as history.
pub(crate) fn replay_around(
    engine: Box<dyn Engine>,
    old: &TraceFile,
    number: usize,
) -> Result<Opened, String> {
    let job = Job::of_events(old, number.saturating_sub(AROUND)..number + AROUND);
    let setup = job.setup.clone();
    let Reply::Ran { mut trace, stuck } = engine.start(job).wait()? else {
        return Err("the process that runs the handlers answered another question".to_owned());
    };
    trace.set_test(old.test());
    let mut said = vec![format!(
        "replayed {} of {} events with today's code",
        trace.events().count(),
        old.events().count()
    )];
    said.extend(stuck.map(|stuck| format!("event {} cannot happen any more: {}", stuck.step, stuck.why)));
    let mut tree = Tree::new("main", trace.steps.clone());
    tree.locate(&trace);
    let mut session = Session::live(*trace, tree, engine, setup);
    session.move_to(session.model().step_called(number));
    Ok(Opened { session, said, outcome: None })
}
