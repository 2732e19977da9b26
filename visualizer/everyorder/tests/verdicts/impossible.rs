//! Code that relies on its links and its budgets: an input that they rule out changes no verdict and no coverage.

use std::process::Command;
use std::time::Duration;

use everyorder::search::Conclusion::{Failed, Passed, Vacuous};
use everyorder::search::Omission;
use everyorder::{Action, Address, Check, Context, Durable, Links, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use crate::proofs::concludes;

const LEADER: Address = Address::server(1);
const FOLLOWER: Address = Address::server(9);
const REPAIRER: Address = Address::named("repairer");

type Ctx = Context<u8, ()>;

/// Sends its entries to the follower.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Stream {
    entries: u8,
    /// Whether it then repeats the last one forever.
    retries: bool,
}

impl Node for Stream {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Ctx) {
        (1..self.entries).for_each(|index| ctx.send(FOLLOWER, index));
        self.on_timer((), ctx);
    }

    fn on_message(&mut self, _: Address, _: u8, _: &mut Ctx) {}

    fn on_timer(&mut self, (): (), ctx: &mut Ctx) {
        ctx.send(FOLLOWER, self.entries);
        if self.retries {
            ctx.set_timer((), Duration::from_millis(10));
        }
    }
}

/// An input that a follower does not expect.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Surprise {
    OldEntry,
    Gap,
    Restart,
    Entry(u8),
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Reaction {
    /// It stands for filling the memory too, which no test should do.
    Abort,
    Hang,
    Report,
}

/// Follows the leader's stream. The other streams only make the search large.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Follower {
    surprise: Surprise,
    reaction: Reaction,
    last: u8,
    has_reported: bool,
}

impl Follower {
    fn notice(&mut self, surprise: Surprise, ctx: &mut Ctx) {
        match self.reaction {
            _ if surprise != self.surprise => {}
            Reaction::Abort => std::process::abort(),
            Reaction::Hang => loop {
                std::thread::park();
            },
            Reaction::Report => {
                self.has_reported = true;
                ctx.send(REPAIRER, 0);
            }
        }
    }
}

impl Node for Follower {
    type Message = u8;
    type Timer = ();

    fn on_message(&mut self, from: Address, index: u8, ctx: &mut Ctx) {
        if from != LEADER {
            return;
        }

        let surprise = match index.saturating_sub(self.last) {
            0 => Surprise::OldEntry,
            1 => Surprise::Entry(index),
            _ => Surprise::Gap,
        };
        self.notice(surprise, ctx);
        self.last = index;
    }

    fn on_timer(&mut self, (): (), _: &mut Ctx) {
        self.has_reported = false;
    }

    fn recover(&mut self, _: Option<Durable>, ctx: &mut Ctx) {
        self.notice(Surprise::Restart, ctx);
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Repairer {
    repairs: u8,
}

impl Node for Repairer {
    type Message = u8;
    type Timer = ();

    fn on_message(&mut self, _: Address, _: u8, _: &mut Ctx) {
        self.repairs = 1;
    }
}

fn streams(count: u16, surprise: Surprise, reaction: Reaction) -> Model {
    let follower = Follower { surprise, reaction, last: 0, has_reported: false };
    let stream = Stream { entries: 9, retries: false };
    let model = Model::new().node(FOLLOWER, follower).links(Links::ReliableFifo);
    (1..=count).fold(model, |model, number| model.node(Address::server(number), stream.clone()))
}

/// Returns a model whose invariant and action matter only after a surprise.
fn repaired(surprise: Surprise) -> Model {
    streams(4, surprise, Reaction::Report)
        .node(REPAIRER, Repairer::default())
        .action(Action::new(()).at([FOLLOWER]).when(|it: &Follower| it.has_reported))
        .invariant(Predicate::for_each("few repairs", |_, it: &Repairer| (it.repairs < 2).into()))
}

#[test]
fn ordered_links_deliver_no_old_entry() {
    for count in [1, 4] {
        let check = Check::new(streams(count, Surprise::OldEntry, Reaction::Abort)).links(Links::Fifo);
        assert!(concludes(Passed, check.clone().reduce()).contains("dominated states were dropped"));
        concludes(Passed, check.auto());
    }
}

#[test]
fn a_node_that_stays_down_does_not_recover() {
    let check = Check::new(streams(1, Surprise::Restart, Reaction::Abort)).links(Links::Fifo);
    concludes(Passed, check.crashes(1).restarts(0).reduce());
}

#[test]
fn weaker_links_can_be_turned_off() {
    concludes(Passed, Check::new(streams(4, Surprise::Gap, Reaction::Abort)).auto().no_weaker_links());
}

#[test]
fn a_process_that_dies_on_weaker_links_has_said_how_to_turn_them_off() {
    const IS_CHILD: &str = "DIES_ON_WEAKER_LINKS";
    if std::env::var_os(IS_CHILD).is_some() {
        return Check::new(streams(4, Surprise::Gap, Reaction::Abort)).auto().assert_ok();
    }

    // It may dump a core there.
    let folder = tempfile::tempdir().unwrap();
    let mut child = Command::new(std::env::current_exe().unwrap());
    child.args(["--exact", std::thread::current().name().unwrap()]).env(IS_CHILD, "1").current_dir(&folder);
    let output = child.output().unwrap();

    let text = String::from_utf8_lossy(&output.stderr);
    assert!(!output.status.success() && text.contains("add `.no_weaker_links()`"), "{text}");
}

/// Returns a check whose time is over once it has waited for a handler.
fn impatient(model: Model) -> Check {
    let time = Duration::from_secs(5);
    Check::new(model).max_time(time).configure(|settings| settings.handler_time = time)
}

#[test]
fn a_real_hang_is_reported_although_it_uses_up_the_time() {
    let check = impatient(streams(1, Surprise::Restart, Reaction::Hang)).links(Links::Fifo);
    let report = check.crashes(1).accept_bound().reduce().run();
    assert_eq!(report.results.verdict.word(), "handler-hung", "{report}");
}

#[test]
fn an_impossible_hang_takes_no_time_from_the_search() {
    concludes(Passed, impatient(streams(4, Surprise::Gap, Reaction::Hang)).auto());
}

/// Takes each entry from whichever stream has it first, and has room for five.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Merger {
    last: u8,
}

impl Node for Merger {
    type Message = u8;
    type Timer = ();

    fn on_message(&mut self, _: Address, index: u8, _: &mut Ctx) {
        self.last += u8::from(index == self.last + 1);
        assert!(self.last <= 5);
    }
}

#[test]
fn a_panic_in_the_last_round_is_reported() {
    let stream = Stream { entries: 6, retries: false };
    let model = Model::new()
        .node(FOLLOWER, Merger { last: 0 })
        .node(LEADER, stream.clone())
        .node(Address::server(2), stream);
    let check = Check::new(model).links(Links::AtMostOnce).reduce().accept_bound();
    for states in 1..12 {
        concludes(if states < 6 { Passed } else { Failed }, check.clone().max_states(states));
    }
}

#[test]
fn auto_has_the_coverage_of_the_plain_search() {
    let has_reported = Predicate::for_each("reported", |_, it: &Follower| it.has_reported.into());
    for surprise in [Surprise::Gap, Surprise::Entry(9)] {
        let stray = Check::new(streams(4, surprise, Reaction::Report));
        for check in [Check::new(repaired(surprise)), stray.clone(), stray.prune(has_reported.clone())] {
            assert_eq!(check.clone().auto().run().left_out(), check.run().left_out(), "{surprise:?}");
        }
    }
}

#[test]
fn auto_gives_a_strict_check_the_same_verdict() {
    for (surprise, conclusion) in [(Surprise::Gap, Vacuous), (Surprise::Entry(9), Passed)] {
        let check = Check::new(repaired(surprise)).strict();
        concludes(conclusion, check.clone());
        concludes(conclusion, check.auto());
    }
}

#[test]
fn a_premise_must_hold_on_the_real_links() {
    let has_reported = Predicate::for_each("reported", |_, it: &Follower| it.has_reported.into());
    let has_begun = Predicate::for_each("begun", |_, it: &Follower| (it.last > 0).into());
    let model = |surprise| streams(4, surprise, Reaction::Report).node(REPAIRER, Repairer::default());
    let check = |model: Model| Check::new(model.invariant(has_reported.implies(&has_begun))).auto();

    assert!(concludes(Vacuous, check(model(Surprise::Gap))).contains("`reported` holds in no checked state"));
    concludes(Passed, check(model(Surprise::Entry(9))));

    let endless = model(Surprise::Gap).node(Address::server(5), Stream { entries: 1, retries: true });
    assert!(concludes(Passed, check(endless).max_states(50_000)).contains("it applied only on weaker links"));
}

#[test]
fn an_endless_system_keeps_its_proof_with_a_doubt_about_what_only_weaker_links_show() {
    let model = repaired(Surprise::Gap).node(Address::server(5), Stream { entries: 1, retries: true });
    let check = Check::new(model).auto().max_states(50_000);

    let report = check.clone().run();
    assert_eq!(report.conclusion(), Passed, "{report}");
    assert!(report.left_out().iter().any(|it| matches!(it, Omission::Doubt(_))), "{report}");
    assert!(!report.left_out().iter().any(|it| matches!(it, Omission::Vacuous(_))), "{report}");
    assert!(concludes(Vacuous, check.strict()).contains("is proved, but it applied only on weaker links"));
}
