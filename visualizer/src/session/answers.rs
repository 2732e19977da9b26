//! Asks the lab's code, and makes steps and branches of the answers.

use trace::file::{Happening, Step, TraceFile};
use trace::model::{Model, pending};
use trace::question::{Ask, Job, Reply};

use super::action::Panel;
use super::live::{Live, Preview, Then};
use super::{Done, Session};
use crate::live::doubt::{DOUBT, doubt};
use crate::live::shows_failure;
use crate::live::{Performed, Splice, way};

impl Session {
    /// Begins to ask something about the first `at` steps and maybe one more.
    pub(super) fn begin(
        &mut self,
        at: usize,
        next: Option<&Happening>,
        ask: Ask,
        then: Then,
    ) -> Result<Done, String> {
        let (model, stage) = (&self.model, self.model.stage_start());
        // Only the last stage is minimized, and any two deliveries may race.
        let (file, from, first) = match ask {
            Ask::Minimize { .. } => (model.staged().file(), at - stage, stage),
            Ask::Orders { .. } => (model.file(), at, 0),
            Ask::Run | Ask::Search { .. } => (model.file(), at, at),
        };
        let (way, dropped) = way(file, &file.steps[..from], next, model.lost(at));
        let setup = self.live.as_ref().map(|live| self.setup(&live.setup, first, at));
        let live = Live::of(&mut self.live)?;
        let job = Job { setup: setup.unwrap_or_else(|| live.setup.clone()), way, from, dropped, ask };
        live.running = Some((live.engine.start(job), then));
        Ok(Done::default())
    }

    pub(super) fn finish(&mut self, performed: Performed) -> Option<Result<Done, String>> {
        let live = self.live.as_mut()?;
        let (_, then) = live.running.take()?;
        let warning = match &then {
            Then::Search { warning, .. } => warning.clone(),
            _ => None,
        };

        let mut answered = performed.and_then(|reply| self.answered(reply, then));
        if let (Ok(Done { message: Some(message), .. }), Some(warning)) = (&mut answered, warning) {
            *message = format!("{warning}; {message}");
        }
        Some(answered)
    }

    fn answered(&mut self, reply: Reply, then: Then) -> Result<Done, String> {
        match (then, reply) {
            (Then::Take { at } | Then::Preview { at, .. }, Reply::Ran { stuck: Some(stuck), .. }) => {
                // Either the event is impossible, or an earlier one that was possible before.
                Err(if stuck.step > at {
                    format!("that cannot happen: {}", stuck.why)
                } else {
                    format!("step {} cannot happen again: {}", self.model.number(stuck.step), stuck.why)
                })
            }
            (Then::Take { at }, Reply::Ran { trace, .. }) => self.adopt(at, &trace),
            (Then::Preview { at, event, label }, Reply::Ran { trace, .. }) => {
                self.check_same(at, &trace)?;
                let model = Model::new(TraceFile::clone(&trace));
                let mut steps = self.model.file().steps[..at].to_vec();
                steps.extend(self.spliced(&trace));
                let live = Live::of(&mut self.live)?;
                let is_doubtful =
                    shows_failure(&trace) && live.is_outside(live.tree.current(), &steps, self.model.file());
                live.preview = Some(Preview { step: at, label, event, trace, model });
                Ok(if is_doubtful { Done::message(DOUBT) } else { Done::default() })
            }
            (Then::Search { at, .. }, Reply::Found { trace, what }) => {
                self.check_same(at, &trace)?;
                if trace.steps.is_empty() {
                    return Ok(Done::message(format!("{what}: here already")));
                }
                let what = self.with_scope(at, &what);
                let branch = self.branch_from(at, &trace, None)?.message.unwrap_or_default();
                let warning = doubt(self.model.file()).map(|it| format!("{it}; ")).unwrap_or_default();
                Ok(Done::message(format!("{warning}{what}; {branch}")))
            }
            (Then::Minimize, Reply::Found { trace, what }) => {
                let name = format!("{}.min", self.model.branch());
                let done = self.branch_from(self.model.stage_start(), &trace, Some(name))?;
                Ok(Done::message(format!("{what}; {}", done.message.unwrap_or_default())))
            }
            (Then::Orders, Reply::Orders(orders)) => {
                let results = Vec::from_iter(orders.iter().map(|order| order.holds));
                Live::of(&mut self.live)?.orders = orders;
                self.cursor.panel = Panel::Why;
                let holds = self.why().holds;
                let name = &self.model.title(&self.model.predicates()[self.cursor.predicate]);
                Ok(Done::message(orders_summary(name, holds, &results)))
            }
            (then, Reply::Nothing(why)) => {
                let why = match then {
                    Then::Search { at, .. } => self.with_scope(at, &why),
                    Then::Minimize if self.model.stage_start() > 0 => format!("the last stage: {why}"),
                    _ => why,
                };
                let unchecked = self.unchecked().map(|caveat| format!("; {caveat}"));
                Ok(Done::message(why + &unchecked.unwrap_or_default()))
            }
            _ => Err("the process that runs the handlers answered another question".to_owned()),
        }
    }

    /// The result of a search from a step, which says so if it did not keep the trace's partition.
    fn with_scope(&self, at: usize, result: &str) -> String {
        let lifted = if self.keeps_partition(at, at) { "" } else { " (with all links and timers on)" };
        format!("{result}{lifted}")
    }

    /// A caveat if the branch has a saved failure that no invariant shows, such as a livelock.
    fn unchecked(&self) -> Option<String> {
        let is_saved = self.live.as_ref().is_some_and(|live| live.tree.has_saved_verdict());
        (is_saved && self.model.is_failure() && !shows_failure(self.model.file()))
            .then(|| "a branch is checked for invariants only, not for the saved failure".to_owned())
    }

    /// Adds an event that happened after the first `at` steps.
    pub(super) fn adopt(&mut self, at: usize, trace: &TraceFile) -> Result<Done, String> {
        self.check_same(at, trace)?;
        let live = Live::of(&mut self.live)?;
        let branch = live.tree.branch();
        let forks = at < branch.len() || branch.recorded || live.tree.has_saved_verdict();
        let unchecked = self.unchecked();
        self.remember_branch();
        if forks {
            Live::of(&mut self.live)?.tree.fork(at, None);
        }
        self.append(trace);
        self.jump_to(at + 1);
        let happened = self.model.step(at + 1);
        let crossed = happened.and_then(|step| pending::switched_off(&self.model, &step.event, at));
        let crossed = crossed.map(|why| format!("this leaves the test's settings: {why}"));
        let forked = forks.then(|| format!("branch {}; the other branch is kept", self.model.branch()));
        let said = match happened.and_then(|step| step.fault.clone()) {
            Some(fault) => vec![fault.to_string()],
            None => forked.into_iter().chain(crossed).chain(unchecked).collect(),
        };
        let said = said.into_iter().chain(doubt(self.model.file()).map(str::to_owned));
        Ok(Done { message: said.reduce(|all, more| format!("{all}; {more}")), quit: false })
    }

    /// Makes a branch of the first `at` steps and those of a trace, and goes to its end.
    pub(super) fn branch_from(
        &mut self,
        at: usize,
        trace: &TraceFile,
        name: Option<String>,
    ) -> Result<Done, String> {
        self.remember_branch();
        let live = Live::of(&mut self.live)?;
        let name = name.filter(|name| live.tree.named(name).is_none());
        live.tree.fork(at, name.as_deref());
        self.append(trace);
        self.jump_to(self.model.len());
        Ok(Done::message(format!("branch {}", self.model.branch())))
    }

    /// The steps of an answer, with the values and messages of the session's file.
    fn spliced(&mut self, trace: &TraceFile) -> Vec<Step> {
        let mut steps: Vec<Step> = Vec::new();
        self.model.change(|file| {
            let mut splice = Splice::new(trace, file);
            steps = trace.steps.iter().map(|step| splice.step(step)).collect();
        });
        steps
    }

    /// Puts the steps of an answer at the end of the branch.
    fn append(&mut self, trace: &TraceFile) {
        let steps = self.spliced(trace);
        if let Some(live) = &mut self.live {
            live.tree.append(steps);
            live.tree.locate(trace);
            live.tree.branch_mut().is_unsaved = true;
        }
        self.notebook.unsaved_steps = true;
        self.rebuild();
    }

    /// Checks that an answer begins at the state after the first `at` steps.
    fn check_same(&mut self, at: usize, trace: &TraceFile) -> Result<(), String> {
        let mut states = Vec::new();
        self.model.change(|file| {
            let mut splice = Splice::new(trace, file);
            states = trace.start.nodes.iter().map(|state| splice.state(state)).collect();
        });
        if trace.predicates != self.model.file().predicates || states.len() != self.model.nodes() {
            return Err("the lab has other predicates than before; start again".to_owned());
        }
        match (0..states.len()).find(|node| states[*node] != *self.model.state(*node, at)) {
            None => Ok(()),
            Some(node) => Err(format!(
                "the same events led {} to another state this time, so a handler is not deterministic, or the code has \
                 changed; look for randomness, the clock, statics",
                self.model.address(node)
            )),
        }
    }
}

/// The results of other orders for a predicate. `holds` is its truth in the order of the branch.
fn orders_summary(name: &str, holds: Option<bool>, results: &[Option<bool>]) -> String {
    let tried = trace::model::label::count(results.len(), "other order");
    let count = |truth| results.iter().filter(|result| **result == truth).count();
    match (holds, results.iter().position(|result| *result == Some(true)), count(None)) {
        (Some(false), None, 0) => format!("{tried} tried: `{name}` fails in each"),
        (Some(false), None, unknown) => format!("{tried} tried: `{name}` is not known in {unknown}"),
        (Some(false), Some(first), _) => {
            let (some, first) = (count(Some(true)), first + 1);
            format!("{tried} tried: `{name}` holds in {some}; `orders {first}` opens the first")
        }
        _ => format!("{tried} tried; `orders 1` opens the first"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_order_with_an_unknown_result_neither_fails_nor_holds() {
        let said = |results: &[Option<bool>]| orders_summary("p", Some(false), results);
        assert_eq!(said(&[Some(false)]), "1 other order tried: `p` fails in each");
        assert_eq!(said(&[Some(false), None]), "2 other orders tried: `p` is not known in 1");
        assert_eq!(
            said(&[None, Some(true)]),
            "2 other orders tried: `p` holds in 1; `orders 2` opens the first"
        );
    }
}
