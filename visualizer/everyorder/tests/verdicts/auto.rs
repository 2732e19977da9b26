//! `Strategy::Auto` spends its budget or exhausts its systems, and its report covers all searches.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use everyorder::search::{Budget, Conclusion, Omission, Status, Strategy};
use everyorder::testing::Scenario;
use everyorder::testing::predicate::{Breach, Rule};
use everyorder::trace::TraceFile;
use everyorder::{
    Address, Check, Context, Guidance, Lab, LabOption, Model, Node, Options, Predicate, System, Verdict,
};
use serde::{Deserialize, Serialize};

/// Remembers the last digits that arrived, as a number below `size`.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Dial {
    number: u32,
    size: u32,
}

impl Node for Dial {
    type Message = u32;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u32, ()>) {
        (0..10).for_each(|digit| ctx.send(ctx.address(), digit));
    }

    fn on_message(&mut self, _: Address, digit: u32, _: &mut Context<u32, ()>) {
        self.number = (self.number * 10 + digit) % self.size;
    }
}

fn dial(size: u32) -> Model {
    Model::new().node(Address::server(1), Dial { number: 0, size })
}

fn number(name: &'static str, holds: fn(u32) -> bool) -> Predicate {
    Predicate::holds(name, move |view| view.nodes::<Dial>().all(|(_, dial)| holds(dial.number)))
}

fn auto(model: Model, budget: u64) -> Check {
    Check::new(model).strategy(Strategy::Auto, 1).max_states(budget)
}

#[test]
fn a_system_is_exhausted_although_its_abstract_states_stop_growing() {
    let report = auto(dial(10_000).goal(number("open", |it| it == 4711)), 1_000_000).verbose().run();
    assert!(report.is_ok(), "{report}");
    assert_eq!((&report.results.verdict, report.results.stats.states), (&Verdict::Exhausted, 10_000));
    assert_eq!(report.left_out(), [Omission::Crashes(0)]);
    assert!(report.to_string().contains("goal reached: open, first at depth 4"), "{report}");
}

#[test]
fn a_larger_system_gets_the_whole_budget() {
    let fine = Guidance::default().abstracting(|dial: &Dial, shape| _ = shape.fact(dial.number));
    for model in [dial(100_000_000), dial(100_000_000).guidance(fine)] {
        for budget in [100, 4_500, 50_000] {
            let report = auto(model.clone(), budget).run();
            assert_eq!(report.results.verdict, Verdict::BudgetSpent(Budget::States));
            // A breadth-first search finishes the successors of its last states.
            assert!((budget..budget + budget / 10).contains(&report.results.stats.states), "{report}");
            assert_eq!(report.left_out(), [Omission::Sampled, Omission::Crashes(0)]);
            assert!(!report.is_ok() && !report.results.coverage.exhausted, "{report}");
        }
    }
}

#[test]
fn a_goal_within_the_budget_is_found() {
    let model = dial(100_000).goal(number("open", |it| it % 10_000 == 4711));
    for strategy in Strategy::ALL {
        Check::new(model.clone()).strategy(*strategy, 1).max_states(60_000).accept_bound().assert_ok();
    }
}

#[test]
fn an_unreachable_goal_is_missed() {
    for size in [100, 100_000_000] {
        let model = dial(size).goal(number("zero", |it| it == 0)).goal(Predicate::never());
        let report = auto(model, 10_000).accept_bound().run();
        assert_eq!(report.conclusion(), Conclusion::GoalNotFound, "{report}");
        assert_eq!(report.to_string().matches("goal reached: zero").count(), 1, "{report}");
    }
}

#[test]
fn the_limit_that_ended_the_searches_is_named() {
    let report = auto(dial(100_000_000), 1_000_000).max_depth(3).accept_bound().run();
    assert!(report.is_ok(), "{report}");
    assert_eq!(report.left_out(), [Omission::Depth(3), Omission::Crashes(0)]);
    assert_eq!(report.results.stats.states, 1_000);

    let timed =
        auto(dial(100_000_000), u64::MAX).configure(|it| it.max_time = Some(Duration::from_millis(200)));
    assert_eq!(timed.run().results.verdict, Verdict::BudgetSpent(Budget::Time));

    let report = auto(dial(100_000_000), 50_000).configure(|it| it.max_memory = Some(1)).accept_bound().run();
    assert_eq!(report.results.verdict, Verdict::BudgetSpent(Budget::Memory));
    assert!(!report.is_ok());
}

#[test]
fn assumptions_apply_to_every_search() {
    let model =
        dial(100_000_000).invariant(number("small", |it| it < 7_000)).assume(number("low", |it| it < 700));
    let report = auto(model, 100_000).run();
    assert!(report.is_ok() && report.left_out().contains(&Omission::Assumed("low".to_owned())), "{report}");
}

#[test]
fn keep_going_continues_with_later_searches() {
    let model =
        dial(10_000).invariant(number("easy", |it| it != 1)).invariant(number("hard", |it| it != 9_998));
    let check = auto(model, 100_000).keep_going();
    assert_eq!(check.clone().max_states(4_000).run().failures.len(), 1);
    let report = check.run();
    assert_eq!((report.failures.len(), &report.results.verdict), (2, &Verdict::Exhausted), "{report}");
}

#[test]
fn a_finding_of_the_walks_keeps_those_of_the_exhaustive_search() {
    // The walks see the second failure only once the exhaustive search has seen the first.
    static IS_SEEN: AtomicBool = AtomicBool::new(false);
    let rare = number("rare", |it| {
        IS_SEEN.fetch_or(it == 9_998, Relaxed);
        it != 9_998
    });
    let deep = number("deep", |it| it < 10_000_000 || !IS_SEEN.load(Relaxed));
    let report = auto(dial(100_000_000).invariant(rare).invariant(deep), 100_000).keep_going().run();
    let failed = report.obligations().iter().filter(|it| it.status == Status::Failed);
    assert_eq!(Vec::from_iter(failed.map(|it| it.name.as_str())), ["rare", "deep"], "{report}");
    assert_eq!(report.failures.len(), 2);
}

#[test]
fn a_failure_is_not_booked_on_the_next_invariant() {
    let model = dial(10_000).invariant(number("easy", |it| it != 1)).invariant(number("true", |_| true));
    let report = auto(model.invariant(number("hard", |it| it != 9_998)), 100_000).keep_going().run();
    let failed = report.obligations().iter().filter(|it| it.status == Status::Failed);
    assert_eq!(Vec::from_iter(failed.map(|it| it.name.as_str())), ["easy", "hard"]);
}

#[test]
fn a_short_turn_does_not_excuse_a_wrong_type() {
    let wrong =
        number("rare", |it| it == 9_998).implies(&Predicate::for_each::<u8>("never", |_, _| false.into()));
    assert_eq!(auto(dial(10_000).invariant(wrong), 200_000).strict().run().conclusion(), Conclusion::Vacuous);
}

/// Draws dials of several sizes. Its own has the size 1, and a vacuous invariant.
struct Dials(&'static [&'static str]);

impl Lab for Dials {
    fn name(&self) -> &'static str {
        "dials"
    }

    fn about(&self) -> &'static str {
        "Dials of several sizes"
    }

    fn options(&self) -> Vec<LabOption> {
        vec![LabOption { name: "size", help: "The count of numbers", default: "1" }]
    }

    fn vary(
        &self,
        _: &Options,
        system: usize,
        _: &mut dyn FnMut(usize) -> usize,
    ) -> Vec<(&'static str, String)> {
        let drawn = |size: &&str| vec![("size", (*size).to_owned()), ("crashes", "1".to_owned())];
        self.0.get(system).map(drawn).unwrap_or_default()
    }

    fn scenario(&self, options: &Options) -> Result<Scenario, String> {
        let size = options.own("size")?;
        assert!(size > 0, "a dial has no numbers");
        let mut system = System::new();
        system.add(Address::server(1), Dial { number: 0, size }).unwrap();
        let invariants = match size {
            1 => vec![Predicate::always().named("below 20")],
            _ => vec![number("below 20", |it| it < 20), number("below 50", |it| it < 50)],
        };
        Ok(Scenario { system, invariants, ..Scenario::default() })
    }

    fn rules(&self, _: &Options, _: &System) -> Vec<Rule> {
        vec![Rule::new("the dial rests", |_, event| Some(Breach::at(event, "the dial was turned")))]
    }
}

#[test]
fn a_check_applies_the_rules_of_its_protocol() {
    let report = dials(&["100"]).run();
    let wrong = TraceFile::load(&report.traces[0]).unwrap().wrong_step().unwrap();
    assert_eq!((wrong.event, &*wrong.rule), (1, "the dial rests"));
    assert!(report.to_string().contains("error: the dial was turned"), "{report}");
}

fn dials(sizes: &'static [&'static str]) -> Check {
    Check::of(&Dials(sizes), Options::default()).strategy(Strategy::Auto, 0).max_states(100_000)
}

#[test]
fn each_failure_has_the_trace_of_its_drawn_system() {
    let report = dials(&["10", "30", "40", "60"]).keep_going().run();
    let traces = report.traces.iter().map(|path| TraceFile::load(path).unwrap());
    let found: Vec<_> =
        traces.map(|it| format!("{}: {}", it.verdict.name, it.origin.options.own["size"])).collect();
    assert_eq!(found, ["below 20: 30", "below 50: 60"]);
    assert!(report.to_string().contains("found in the system with size: 30, crashes: 1"), "{report}");
}

#[test]
fn given_options_stay_fixed() {
    let size = Options { own: [("size".to_owned(), "10".to_owned())].into(), ..Options::default() };
    let report = Check::of(&Dials(&["30"]), size).strategy(Strategy::Auto, 0).crashes(0).verbose().run();
    assert!(report.is_ok() && report.to_string().contains("\nsystem: "), "{report}");
}

#[test]
fn changed_properties_apply_to_drawn_systems() {
    dials(&["10"]).configure(|it| it.invariants.push(number("added", |it| it < 5))).assert_violates("added");
    let namesake = number("below 20", |it| it < 5);
    dials(&["10"]).configure(|it| it.invariants.push(namesake)).assert_violates("below 20");
    dials(&["30"]).configure(|it| it.invariants.retain(|it| it.name() != "below 20")).assert_ok();
}

#[test]
fn the_report_covers_all_systems() {
    let report = dials(&["10", "many", "20"]).verbose().run();
    let text = report.to_string();
    assert!(report.is_ok() && text.contains("and exhausted 3"), "{text}");
    assert!(
        text.contains("skipped 1 generated system; the first: `--size many` is not a whole number"),
        "{text}"
    );

    assert_eq!(dials(&[]).strict().run().conclusion(), Conclusion::Vacuous);
    let report = dials(&["10", "20"]).max_states(4_000).accept_bound().strict().run();
    assert!(report.is_ok(), "{report}");
    assert_eq!(report.left_out(), [Omission::Sampled, Omission::Crashes(1)]);
}

#[test]
#[should_panic = "in the system with size: 0, crashes: 1"]
fn a_panic_in_a_drawn_system_is_reported() {
    dials(&["10", "0"]).assert_ok();
}

/// Two small dials. The one generated system has this option of the search, with this value.
struct Varied(&'static str, &'static str);

impl Lab for Varied {
    fn name(&self) -> &'static str {
        "varied"
    }

    fn about(&self) -> &'static str {
        "Two dials"
    }

    fn options(&self) -> Vec<LabOption> {
        Vec::new()
    }

    fn vary(
        &self,
        _: &Options,
        system: usize,
        _: &mut dyn FnMut(usize) -> usize,
    ) -> Vec<(&'static str, String)> {
        if system == 0 { vec![(self.0, self.1.to_owned())] } else { Vec::new() }
    }

    fn scenario(&self, _: &Options) -> Result<Scenario, String> {
        let mut system = System::new();
        for server in [1, 2] {
            system.add(Address::server(server), Dial { number: 0, size: 3 }).unwrap();
        }
        Ok(Scenario { system, ..Scenario::default() })
    }
}

#[test]
fn a_check_takes_every_generated_option_that_the_command_takes() {
    let switched_off = Omission::SwitchedOff;
    for (name, value, omission) in [
        ("partition", "server1|server2", &switched_off),
        ("link", "server1:server2=off", &switched_off),
        ("sender", "server1=off", &switched_off),
        ("receiver", "server1=off", &switched_off),
        ("timers", "server1=off", &switched_off),
        ("max-depth", "1", &Omission::Depth(1)),
    ] {
        let report = Check::of(&Varied(name, value), Options::default()).auto().accept_bound().run();
        assert!(report.is_ok() && report.to_string().contains(" states of 2 systems"), "{name}: {report}");
        assert!(report.left_out().contains(omission), "{name}: {report}");
    }
    for (name, value) in
        [("crash", "server1=off"), ("links", "Duplicating"), ("drift", "1%"), ("restarts", "0")]
    {
        let report = Check::of(&Varied(name, value), Options::default()).auto().crashes(1).run();
        assert!(report.is_ok() && report.to_string().contains(" states of 2 systems"), "{name}: {report}");
    }
}

#[test]
fn a_generated_partition_does_not_replace_configured_links() {
    let check = Check::of(&Varied("partition", "server1,server2"), Options::default()).auto();
    let report = check
        .configure(|it| _ = it.delivery.link(Address::server(1), Address::server(2), false))
        .verbose()
        .run();
    assert!(report.is_ok() && report.to_string().contains("\nsystem: "), "{report}");
}

#[test]
#[should_panic = "the generated option `--threads 2` is invalid: no such option can be generated here"]
fn an_option_that_does_not_describe_a_system_cannot_be_generated() {
    Check::of(&Varied("threads", "2"), Options::default()).auto().assert_ok();
}
