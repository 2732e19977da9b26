//! Situations of a guided search: how they are counted and reported.

use std::time::Duration;

use framework::testing::{Guidance, Observation, System};
use framework::{Address, Context, Node};
use search::{Budget, Query, Report, Settings, State, Strategy, Verdict};
use serde::{Deserialize, Serialize};
use serde_json::json;

const COUNTER: Address = Address::server(1);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Counter(u64);

impl Node for Counter {
    type Message = ();
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<(), ()>) {
        ctx.set_timer((), Duration::from_millis(10));
    }

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        self.0 += 1;
        self.init(ctx);
    }
}

fn search(observe: fn(u64, &mut Observation<'_>)) -> Report {
    let mut system = System::new();
    system.add(COUNTER, Counter(0)).unwrap();
    let mut query = Query::new(Settings::default().max_states(2_000));
    query.strategy = Strategy::Guided;
    query.guidance = Guidance::default().observing(move |(): &mut (), observation| {
        observe(observation.view.node::<Counter>(COUNTER).unwrap().0, observation);
    });
    query.run(&State::initial(&system).unwrap()).unwrap()
}

fn parity(count: u64, observation: &mut Observation<'_>) {
    let is_even = count.is_multiple_of(2);
    observation.occurs("turns even", is_even).occurs("turns odd", !is_even);
    observation.is("while even", is_even).is("while odd", !is_even);
}

#[test]
fn an_occurrence_is_paired_with_the_circumstances_before_it() {
    let reach = search(parity).details.reach.unwrap();
    let count = |circumstance, occurrence: &str| reach.situations[circumstance][occurrence];
    let (up, down) = (count("while even", "turns odd"), count("while odd", "turns even"));
    assert!(up > 0 && down > 0);
    let expected = json!({"while even": {"turns odd": up}, "while odd": {"turns even": down}});
    assert_eq!(serde_json::to_value(&reach).unwrap()["situations"], expected);
    assert!(reach.to_string().contains("situations: 2\n"), "{reach}");
}

#[test]
fn situations_do_not_change_the_walks() {
    let walks = |report: Report| (report.results.stats.probes, report.results.stats.generated);
    assert_eq!(walks(search(parity)), walks(search(|_, _| {})));
}

#[test]
fn a_panic_of_the_observer_is_reported_and_changes_no_verdict() {
    let report = search(|count, observation| {
        assert_ne!(count, 3);
        parity(count, observation);
    });
    assert_eq!(report.results.verdict, Verdict::BudgetSpent(Budget::States));
    let text = report.details.reach.unwrap().to_string();
    assert!(text.contains("the observer of situations has panicked"), "{text}");
}
