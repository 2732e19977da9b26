//! Opens a live session: at the initial state, at the end of a saved trace that ran again, or where a person stands in one.

use std::fmt;

use host::shell::ExitCode;
use trace::file::{PredicateKind, Truth};
use trace::question::{Ask, Job, Reply, Setup};
use trace::{Model, TraceFile};

use super::Session;
use super::stages::is_replay_outside;
use crate::live::tree::Tree;
use crate::live::{BRANCH_NOTE, Engine, Outcome, RECORDED, Splice, compare, shows_failure, way};

/// The number of events before and after an earlier event that become steps.
const AROUND: usize = 250;

/// A session, and the messages with which it begins.
pub(crate) struct Opened {
    pub(crate) session: Session,
    pub(crate) said: Vec<String>,
    /// Whether today's code still fails, if that was asked.
    pub(crate) outcome: Option<Outcome>,
    /// The number of the last event up to which today's code does what was recorded.
    same: Option<usize>,
}

/// Gets the lab's code for a saved trace, which may take a build.
pub(crate) struct Builder(pub(crate) Box<dyn Fn() -> Result<Box<dyn Engine>, String> + Send>);

impl fmt::Debug for Builder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Builder")
    }
}

impl Session {
    /// Whether this is a saved trace that can be continued, once the lab's code is built.
    pub(crate) fn can_go_live(&self) -> bool {
        self.builder.is_some()
    }

    /// Replays the saved trace with today's code, and stays at the same step. If today's code does not repeat the trace, the
    /// session is live anyway, but the error stops the action that asked for it.
    pub(crate) fn go_live(&mut self) -> Result<(), String> {
        let Some(Builder(build)) = &self.builder else { return Ok(()) };
        let (number, node) = (self.model.number(self.step()), self.node());
        let last = self.model.number(self.model.len());
        let opened = rerun(build()?, &self.model.saved(), false).map_err(|problem| {
            format!(
                "cannot continue the trace: {problem}; `{} replay` goes as far as it can",
                host::shell::program()
            )
        });
        let Opened { session, said, same, .. } = opened?;
        if let (None, Some(unsaved)) = (same, self.notebook.unsaved()) {
            return Err(format!(
                "your current code starts in another state, and {unsaved}; `save` them first"
            ));
        }
        let Self { model, live, .. } = session;
        (self.model, self.live, self.builder) = (model, live, None);
        self.rebuild();
        self.move_to(self.model.step_called(number));
        self.look_at(node);
        self.opening = said;
        let (said, here) = (self.opening.join("; "), self.model.number(self.step()));
        match same {
            Some(same) if same == last => Ok(()),
            Some(same) if same >= number => Err(format!(
                "your current code differs after step {same}; repeat the command to continue: {said}"
            )),
            _ => Err(format!(
                "your current code does not lead to the state of step {number} as it was saved, so look at step {here} and choose again: {said}"
            )),
        }
    }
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
                session: Session::live(*trace, tree, engine, setup, 0, None),
                said: Vec::new(),
                outcome: None,
                same: None,
            })
        }
        _ => Err("the process that runs the handlers answered another question".to_owned()),
    }
}

/// Opens a session with the events of a saved trace, at the last one that is possible with today's code.
pub(crate) fn replay(engine: Box<dyn Engine>, old: &TraceFile) -> Result<Opened, String> {
    rerun(engine, old, true)
}

/// Replays all stages of a trace as one path. With `judges`, it also decides whether the failure remains, which may run the whole test.
fn rerun(engine: Box<dyn Engine>, saved: &TraceFile, judges: bool) -> Result<Opened, String> {
    let whole = Model::whole(saved.clone());
    let (old, stage) = (&whole.flat(), whole.stage_start());
    let setup = Setup::Trace { options: old.origin.options.clone(), network: old.network.clone() };
    let (way, _) = way(old, &old.steps, None, []);
    let job = Job { setup: setup.clone(), way, from: 0, dropped: Vec::new(), ask: Ask::Run };
    let performed = engine.start(job).wait();
    // An event of the history may have become impossible. Any other problem is reported by the second replay too.
    if judges && performed.is_err() && !old.history.is_empty() {
        let outcome = Some(Outcome::of(old, None, &*engine));
        return Ok(Opened { outcome, ..replay_around(engine, saved, old.events().count())? });
    }
    let Reply::Ran { mut trace, stuck, limits } = performed? else {
        return Err("the process that runs the handlers answered another question".to_owned());
    };
    forget_earlier_truth(&mut trace, stage);
    let is_outside = is_replay_outside(old, &trace);
    let mut compared = compare(old, *trace, stuck.as_ref());
    compared.file.set_outside(is_outside);
    let mut tree = Tree::new("main", compared.file.steps.clone());
    tree.preferred.clone_from(&old.verdict.name);
    tree.locate(&compared.file);
    tree.keep_judgement(&compared.file);
    tree.branch_mut().notes.clone_from(&old.notes);
    tree.branch_mut().marks.clone_from(&old.marks);
    let end = tree.branch().len();
    tree.branch_mut().notes.retain(|note| note.step <= end);
    tree.branch_mut().marks.retain(|mark| mark.step <= end);
    let outcome = judges.then(|| Outcome::of(old, Some(&compared.file), &*engine));
    // Equal steps have the same livelock, timeout or results, which no invariant shows.
    let is_fixed = outcome.as_ref().is_some_and(|outcome| outcome.code == ExitCode::Success);
    if compared.same == Some(old.steps.len())
        && !is_fixed
        && !shows_failure(old)
        && !shows_failure(&compared.file)
    {
        tree.keep_verdict(old);
    }
    let mut said = compared.said;
    if let Some((mut steps, same)) = compared.recorded.zip(compared.same) {
        tree.fork(same, Some(RECORDED));
        tree.append(steps.split_off(same));
        tree.locate(old);
        tree.keep_verdict(old);
        let branch = tree.branch_mut();
        branch.recorded = true;
        branch.notes.clone_from(&old.notes);
        branch.marks.clone_from(&old.marks);
        tree.switch(0);
        said.push(BRANCH_NOTE.to_owned());
    }
    let mut session = Session::live(compared.file, tree, engine, setup, stage, limits);
    session.move_to(end);
    Ok(Opened { session, said, outcome, same: compared.same.map(|same| old.history.len() + same) })
}

/// Keeps of the truth before the last stage what [applies there](trace::file::PredicateInfo::in_earlier_stage). The stage begins with the
/// state after that many steps, and its invariants of steps only with the next.
fn forget_earlier_truth(trace: &mut TraceFile, stage: usize) {
    let truths =
        [&mut trace.start.truth].into_iter().chain(trace.steps.iter_mut().map(|step| &mut step.truth));
    for (step, truths) in truths.enumerate().take_while(|(step, _)| stage > 0 && *step <= stage) {
        let all = trace.predicates.iter().zip(truths.iter_mut());
        let earlier = all.filter(|(it, _)| step < stage || it.kind == PredicateKind::StepInvariant);
        earlier.for_each(|(predicate, truth): (_, &mut Truth)| *truth = predicate.in_earlier_stage(truth));
    }
}

/// Opens a session in which the events around one are steps, also if the file has them only as history.
pub(crate) fn replay_around(
    engine: Box<dyn Engine>,
    old: &TraceFile,
    number: usize,
) -> Result<Opened, String> {
    let job = Job::of_events(old, number.saturating_sub(AROUND)..number + AROUND);
    let setup = job.setup.clone();
    let Reply::Ran { mut trace, stuck, limits } = engine.start(job).wait()? else {
        return Err("the process that runs the handlers answered another question".to_owned());
    };
    trace.set_test(old.test());
    trace.set_stages(&old.stages());
    let mut said = vec![format!(
        "replayed {} of {} events with your current code",
        trace.events().count(),
        old.events().count()
    )];
    said.extend(stuck.map(|stuck| format!("event {} cannot happen any more: {}", stuck.step, stuck.why)));
    // The history of a search is its earlier stages.
    let stage = if old.is_of_run() { 0 } else { old.history.len().saturating_sub(trace.history.len()) };
    forget_earlier_truth(&mut trace, stage);
    trace.set_outside(is_replay_outside(old, &trace));
    trace.network.clone_from(&old.network);
    trace.search.strategy.clone_from(&old.search.strategy);
    copy_losses(old, &mut trace);
    if trace.history.len() < old.history.len() {
        let first = old.history.len();
        said.push(format!("losses before step {first} are not recorded, so pending messages, arrows and duplicates may be inexact"));
    }
    let mut tree = Tree::new("main", trace.steps.clone());
    tree.locate(&trace);
    let mut session = Session::live(*trace, tree, engine, setup, stage, limits);
    session.move_to(session.model().step_called(number));
    Ok(Opened { session, said, outcome: None, same: None })
}

/// Gives a replayed part of a trace the losses that the trace has in the same steps.
fn copy_losses(old: &TraceFile, part: &mut TraceFile) {
    let all = std::iter::once(&old.start.lost).chain(old.steps.iter().map(|step| &step.lost));
    let mut splice = Splice::new(old, part);
    let all = Vec::from_iter(all.map(|lost| Vec::from_iter(lost.iter().map(|id| splice.message(*id)))));
    let first = part.history.len();
    for (number, lost) in (old.history.len()..).zip(all) {
        let mut own =
            std::iter::once(&mut part.start.lost).chain(part.steps.iter_mut().map(|step| &mut step.lost));
        if let Some(own) = number.checked_sub(first).and_then(|step| own.nth(step)) {
            *own = lost;
        }
    }
}
