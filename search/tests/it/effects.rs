//! Actions that are refused, and panics around choices.

use framework::testing::{Action, System};
use framework::{Address, Context, Node};
use search::{Settings, State, Verdict};
use search_tests::queries::bfs;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server;

impl Node for Server {
    type Message = ();
    type Timer = u8;

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), u8>) {}
}

#[test]
fn actions_that_do_not_fit_are_refused() {
    let mut system = System::new();
    system.add(Address::server(1), Server).unwrap();
    system.add_action(Action::new(1_u8)).unwrap();
    for (action, expected) in [
        (Action::new(true), "it is a `bool`, but the nodes' timer type is `u8`"),
        (Action::new(0_u8).at([Address::server(9)]), "there is no node `server9`"),
        (Action::new(0_u8).when(|_: &String| true), "it applies to no node"),
        (Action::new(0_u8).at([Address::server(1)]).when(|_: &String| true), "but `server1` is a `Server`"),
        (Action::new(1_u8), "`server1` already has an equal action"),
    ] {
        let error = system.add_action(action).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }
}

/// Chooses a number below its own, and panics at 2.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Picky<const DECLARED: bool>(u64);

impl<const DECLARED: bool> Node for Picky<DECLARED> {
    type Message = ();
    type Timer = ();
    const CHOOSES: bool = DECLARED;

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<(), ()>) {
        assert!(ctx.choose(0..self.0) != 2, "unlucky");
    }
}

#[test]
fn panics_around_choices_are_findings() {
    fn events_until(node: impl Node, expected: &str) -> String {
        let mut system = System::new();
        system.add(Address::server(1), node).unwrap();
        system.add_action(Action::new(())).unwrap();
        let results = bfs(&State::initial(&system).unwrap(), &Settings::default());
        let Verdict::HandlerPanicked(fault) = results.verdict else { panic!("{:?}", results.verdict) };
        assert!(fault.problem.contains(expected) && fault.problem.contains("effects.rs"), "{fault}");
        format!("{:?}", results.trace.unwrap().events)
    }
    assert_eq!(events_until(Picky::<true>(4), "unlucky"), "[server1 performs (), server1 chooses 2]");
    events_until(Picky::<true>(0), "at least one option");
    events_until(Picky::<true>(u64::MAX), "at most 1024 options");
    events_until(Picky::<false>(2), "const CHOOSES: bool = true;");
}
