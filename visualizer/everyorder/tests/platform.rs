//! The parts of `Check` that use the operating system. CI also runs this for Windows.
#![cfg(test)]

use std::time::Duration;

use everyorder::search::Conclusion;
use everyorder::{Address, Check, Context, Model, Node, Predicate};

/// Counts its messages up to 9.
#[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
struct Counter {
    count: u8,
    hangs: bool,
}

impl Node for Counter {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.send(ctx.address(), ());
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {
        if self.hangs {
            std::thread::sleep(Duration::MAX);
        }
        self.count = 9.min(self.count + 1);
    }
}

fn counters(hangs: bool) -> Model {
    (1..=5)
        .fold(Model::new(), |model, number| model.node(Address::server(number), Counter { count: 0, hangs }))
}

#[test]
fn a_violation_is_saved_where_its_command_says() {
    let low = Predicate::for_each("low", |_, counter: &Counter| (counter.count < 3).into());
    let report = Check::new(counters(false).invariant(low)).auto().run().to_string();

    let path = report.split_once("everyorder show ").unwrap().1.lines().next().unwrap().trim_matches('\'');
    assert_eq!(trace::TraceFile::load(path.as_ref()).unwrap().steps.len(), 3, "{report}");
}

#[test]
fn a_handler_that_blocks_is_reported_although_it_outlasts_the_search() {
    let check =
        Check::new(counters(true)).configure(|settings| settings.handler_time = Duration::from_secs(4));
    let report = check.max_time(Duration::from_secs(3)).accept_bound().run();
    assert_eq!(report.results.verdict.word(), "handler-hung", "{report}");
}

#[test]
fn a_search_spills_to_disk_and_is_resumed() {
    let folder = tempfile::tempdir().unwrap();
    let check = || {
        Check::new(counters(false))
            .checkpoint(folder.path().join("search"))
            .configure(|settings| settings.max_memory = Some(1 << 20))
    };

    assert_eq!(check().max_states(50_000).run().conclusion(), Conclusion::Undecided);
    let report = check().run();
    assert_eq!((report.conclusion(), report.results.stats.states), (Conclusion::Passed, 100_000));
}
