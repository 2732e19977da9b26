//! Compares random systems whose servers are foreign nodes. Their adapters note each input, which must be one that the enumerator has.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use everyorder::foreign::{self, Foreign, Host, Identity, Outputs};
use framework::Address;
use framework::testing::System;
use search::{Query, Report, Strategy, Verdict};
use search_tests::dice::Dice;
use search_tests::sample::{Doing, systems};

use super::Tally;
use super::case::Case;
use super::enumerator::Input;
use super::generator::Feature::{self, *};
use super::nodes::{Machine, Wire, address, number};
use super::program::{Body, Call, Effect, Fields, Program, Timer};
use super::proofs::check_proof;
use super::safety::Question;
use super::searches::Comparison;

/// The features that the adapter lacks.
const UNSUPPORTED: &[Feature] =
    &[Choices, InitChoices, RecoverChoices, Clocks, Clients, Switches, TwoTypes, Attributes];

/// Handler calls: the server, its fields, and the arguments.
type Calls = BTreeSet<(u8, Fields, Call)>;

struct Adapter {
    program: Program,
    server: u8,
    calls: Arc<Mutex<Calls>>,
}

/// This text is part of the node's identity, so it leaves out the calls.
impl fmt::Debug for Adapter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.program.fmt(f)
    }
}

impl Adapter {
    fn handle(&self, fields: &mut Fields, call: Call, out: &mut Outputs<Self>) {
        if call != Call::Init {
            self.calls.lock().unwrap().insert((self.server, *fields, call));
        }

        let millis = |count: u8| Duration::from_millis(count.into());
        for effect in self.program.handle(self.server, fields, call, &mut |_| None).unwrap() {
            match effect {
                Effect::Send(to, body) => out.send(address(to), Wire::Plain(body)),
                Effect::Persist(value) => out.persist(&Wire::Plain(Body::Note(value))),
                Effect::Cancel(value) => out.cancel_timer(value),
                Effect::Set(Timer { value, min, max, .. }) => out.set_timer(value, millis(min)..=millis(max)),
            }
        }
    }
}

impl Foreign for Adapter {
    type Live = Fields;
    type View = Machine<0>;
    type Message = Wire;
    type Timer = u8;
    type Disk = Wire;

    fn start(&self, disk: Option<Wire>, out: &mut Outputs<Self>) -> Fields {
        let call = match disk.map(Wire::body) {
            Some(Body::Note(value)) => Call::Recover(Some(value)),
            _ => Call::Init,
        };
        let mut fields = Fields::default();
        self.handle(&mut fields, call, out);
        fields
    }

    fn on_message(&self, fields: &mut Fields, from: Address, wire: &Wire, out: &mut Outputs<Self>) {
        self.handle(fields, Call::Message(number(from), wire.body()), out);
    }

    fn on_timer(&self, fields: &mut Fields, value: &u8, out: &mut Outputs<Self>) {
        self.handle(fields, Call::Timer(*value), out);
    }

    fn view(&self, fields: &Fields) -> Machine<0> {
        let mut view = Machine::default();
        view.fields = *fields;
        view
    }

    fn wants_isolation(&self) -> bool {
        false
    }
}

/// Returns the calls of all executions. They may pass a prune, as the minimizer does.
fn possible_calls(case: &Case) -> Calls {
    let mut calls = Calls::new();
    for (world, edges) in case.graph.worlds.iter().zip(&case.graph.edges) {
        for (step, _) in edges {
            let local = world.local(step.event.node);
            let call = match step.event.input {
                Input::Restart => Call::Recover(local.durable),
                Input::Message(message) => Call::Message(message.from, message.body),
                Input::Timer(Timer { value, .. }) | Input::Action(value) => Call::Timer(value),
                _ => continue,
            };
            calls.insert((step.event.node, local.fields.unwrap_or_default(), call));
        }
    }
    calls
}

/// Runs a query, and checks that its verdict survives the audit, and that no node has had an impossible input.
fn run(case: &Case, identity: Identity, query: &Query) -> Report {
    let program = case.setup.program;
    let calls = Arc::default();
    let build = |host: &Host| {
        let mut system = System::new();
        system.set_links(case.setup.links);
        for server in 0..program.servers {
            host.add(&mut system, address(server), Adapter { program, server, calls: Arc::clone(&calls) })?;
        }
        case.setup.add_actions(&mut system);
        Ok(system)
    };

    let mut report = None;
    let checked = foreign::check(identity, build, &query.settings, |start, _| {
        report.insert(query.run(start).unwrap()).results.clone()
    });
    let report = report.unwrap();
    assert_eq!(checked.unwrap().results.verdict, report.results.verdict);

    let possible = possible_calls(case);
    assert_eq!(calls.lock().unwrap().difference(&possible).next(), None, "an impossible input");
    report
}

fn compare(case: &Case, question: &Question, identity: Identity, strategy: Strategy, tally: &mut Tally) {
    let _doing = Doing(&|| format!("{strategy} with {identity:?} of {question:?}"));
    let comparison = Comparison::new(case, question);
    let mut query = question.query(case);
    query.strategy = strategy;
    query.reduce = strategy == Strategy::Bfs;
    query.settings.minimize = false;
    // Most systems have infinitely many histories.
    query.settings.max_states = Some(if identity == Identity::View { 100_000 } else { 100 });
    if question.is_open {
        comparison.record_sights(&mut query.settings);
    }

    let report = run(case, identity, &query);
    match &report.results.trace {
        Some(trace) => {
            assert_ne!(comparison.answer.first(), None, "{report}");
            case.follow(trace);
        }
        None if report.results.verdict == Verdict::Exhausted => check_proof(question, &comparison),
        None => assert_eq!(identity, Identity::History, "{report}"),
    }
    if report.is_reduced() {
        tally.count(format!("{identity:?} on {}: {}", case.setup.links, report.results.verdict.word()));
    }
}

#[test]
fn foreign_nodes_have_the_verdicts_of_the_enumerator_and_get_only_its_inputs() {
    let mut tally = Tally::default();
    let is_sample = systems(300, 400, |seed| {
        let case = match seed % 100 {
            99 => Case::draw_large(seed, UNSUPPORTED),
            _ => Case::draw(seed, UNSUPPORTED),
        };
        // An adapter cannot tell such a restart from its first start.
        if possible_calls(&case).iter().any(|(.., call)| *call == Call::Recover(None)) {
            return tally.count("restarts without a disk");
        }

        let drawn = Question::draw(&case, &mut Dice::new(seed));
        let drawn = Question { ends: None, max_depth: None, is_fragile: false, ..drawn };
        for question in [Question::open(&case), drawn] {
            compare(&case, &question, Identity::View, Strategy::Bfs, &mut tally);
            if seed % 10 == 9 {
                compare(&case, &question, Identity::View, Strategy::Auto, &mut tally);
            }
            if !case.has(Duplicating) {
                compare(&case, &question, Identity::History, Strategy::Bfs, &mut tally);
            }
        }
    });
    eprintln!("{:#?}", tally.0);
    for links in ["duplicating", "at-most-once", "fifo"] {
        tally.require(
            is_sample,
            &[&format!("View on {links}: exhausted"), &format!("View on {links}: violated")],
        );
    }
    tally.require(is_sample, &["History on fifo: exhausted"]);
}
