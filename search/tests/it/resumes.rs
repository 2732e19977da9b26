//! A resumed search has the verdict of a new one, or refuses, whatever was edited in between.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use framework::testing::{Action, HistoryVariable, Links, Predicate, StepPredicate, System, View};
use framework::{Address, Context, Node};
use search::{Disk, DiskError, Settings, State, Verdict};
use search_tests::queries;
use serde::{Deserialize, Serialize};

const FIRST: Address = Address::server(1);
const SECOND: Address = Address::server(2);

/// Stands for an edit of the handler.
static ANNOUNCES_FIRST: AtomicBool = AtomicBool::new(false);

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Epochs {
    is_editable: bool,
    own: u8,
    heard: u8,
}

impl Node for Epochs {
    type Message = u8;
    type Timer = ();

    fn on_timer(&mut self, (): (), ctx: &mut Context<u8, ()>) {
        self.own += 1;
        let is_early = self.is_editable && self.own == 1 && ANNOUNCES_FIRST.load(Ordering::Relaxed);
        if !is_early {
            ctx.persist(self.own);
        }
        ctx.send(SECOND, self.own);
        ctx.persist(self.own);
    }
    fn on_message(&mut self, _: Address, epoch: u8, _: &mut Context<u8, ()>) {
        self.heard = epoch;
    }
}

fn start(is_editable: bool, links: Links, action: Action) -> State {
    let mut system = System::new();
    system.set_links(links);
    [FIRST, SECOND]
        .into_iter()
        .for_each(|at| system.add(at, Epochs { is_editable, ..Epochs::default() }).unwrap());
    system.add_action(action).unwrap();
    State::initial(&system).unwrap()
}

fn twice() -> Action {
    Action::new(()).at([FIRST]).budget_per_node(2)
}

fn epochs(view: &View<'_>) -> u8 {
    view.nodes::<Epochs>().map(|(_, node)| node.own).sum()
}

/// Searches before an edit, and resumes both without the edit and after it. The edit must make a new search fail.
pub(crate) fn resume_after(name: &str, version: impl Fn(bool) -> (State, Settings)) {
    for reduce in [false, true] {
        let folder = tempfile::tempdir().unwrap();
        let disk = Disk { interval: Duration::ZERO, ..Disk::new(folder.path()) };
        let search = |is_edited: bool| {
            let (start, settings) = version(is_edited);
            let resumed = queries::run_on_disk(
                &settings,
                reduce,
                std::slice::from_ref(&start),
                &disk.clone().or_resume(),
            );
            let mut query = queries::query(&settings);
            query.reduce = reduce;
            (query.run(&start).unwrap().results.verdict, resumed.map(|searched| searched.results.verdict))
        };
        for _ in 0..2 {
            assert_eq!(search(false).1.unwrap(), Verdict::Exhausted, "{name}");
        }
        let (new, resumed) = search(true);
        assert!(new.is_failure(), "{name}: {new}");
        match resumed {
            Ok(verdict) => assert!(verdict.is_same_finding(&new), "{name}, reduce {reduce}: {verdict}"),
            Err(error) => assert!(matches!(error, DiskError::Different { .. }), "{name}: {error}"),
        }
    }
}

#[test]
fn a_new_crash_point_is_noticed() {
    let is_saved = Predicate::holds("saved", |view| {
        view.durable(FIRST).is_some() || view.node::<Epochs>(SECOND).is_none_or(|node| node.heard == 0)
    });
    resume_after("crash point", |is_edited| {
        ANNOUNCES_FIRST.store(is_edited, Ordering::Relaxed);
        (
            start(true, Links::Duplicating, twice()),
            Settings::default().crashes(1).restarts(1).invariant(is_saved.clone()),
        )
    });
}

#[test]
fn other_budgets_and_links_are_noticed() {
    let once = Settings::default().invariant(Predicate::holds("once", |view| epochs(view) <= 1));
    let with = |action| (start(false, Links::Duplicating, action), once.clone());
    let each = || Action::new(()).budget_per_node(1);
    resume_after("raised", |is_edited| with(each().budget(1 + u32::from(is_edited))));
    resume_after("removed", |is_edited| with(if is_edited { each() } else { each().budget(1) }));
    resume_after("per node", |is_edited| with(twice().budget_per_node(1 + u32::from(is_edited))));
    let rises =
        StepPredicate::for_each("rises", |_, old: &Epochs, new: &Epochs, _| (new.heard >= old.heard).into());
    resume_after("links", |is_edited| {
        let links = if is_edited { Links::AtMostOnce } else { Links::Fifo };
        (start(false, links, twice()), Settings::default().step_invariant(rises.clone()))
    });
}

#[test]
fn other_properties_with_the_same_name_are_noticed() {
    type Edit = fn(bool) -> Settings;
    let properties: [(&str, Edit); 5] = [
        ("invariant", |strict| {
            Settings::default().invariant(Predicate::holds("it", move |view| !strict || epochs(view) != 1))
        }),
        ("step invariant", |strict| {
            Settings::default().step_invariant(StepPredicate::new("it", move |step| {
                (!strict || epochs(step.before) > 0).into()
            }))
        }),
        ("deadlock", |strict| Settings::default().stuck_unless(Predicate::holds("it", move |_| !strict))),
        ("history's invariant", |strict| {
            let history = HistoryVariable::new(false, |moved, _| *moved = true);
            Settings::default().monitor(history.invariant("it", move |moved, _| (!strict || !moved).into()))
        }),
        ("history's fold", |strict| {
            let history = HistoryVariable::new(false, move |heard, step| {
                *heard = step.received::<u8>().is_some()
                    || (strict && step.after::<Epochs>().is_some_and(|it| it.own == 2));
            });
            let is_true = |heard: &bool, view: &View<'_>| {
                (!heard || view.nodes::<Epochs>().any(|(_, it)| it.heard > 0)).into()
            };
            Settings::default().monitor(history.invariant("it", is_true))
        }),
    ];
    for (name, settings) in properties {
        resume_after(name, |is_edited| (start(false, Links::Fifo, twice()), settings(is_edited)));
        if name != "deadlock" {
            resume_after(name, |is_edited| (start(false, Links::Duplicating, twice()), settings(is_edited)));
        }
    }
}
