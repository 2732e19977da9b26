//! Scripted scenarios: a test chooses the events one by one.

use format::{Judgement, StageRecord};
use framework::Address;
use framework::testing::{Envelope, Event, Lab, LabOptions, Payload, Predicate, View};
use search::{Budget, PathCursor, Settings, State, Stats, StepOutcome, Trace, Verdict};
use trace::file::VerdictKind;
use trace::text::fit;

use crate::context::{Context, StageContext};
use crate::corpus::results;
use crate::failed::{Failed, Failure};
use crate::search_test::{Reached, SearchTest};
use crate::{failure_trace, replay, stage_failure};

/// The name of a script among the stages of its test.
const STAGE: &str = "the scripted events";

/// A sequence of chosen events. The test's invariants and monitors are checked after each, and every failure saves a trace.
///
/// Nodes are named by their addresses. A message or a timer is named by its kind (`"Ping"`); if none has that kind, by any part of
/// its `Debug` text (`"term: 2"`). The empty text matches all.
#[derive(Debug)]
pub struct Script {
    context: Context,
    settings: Settings,
    start: State,
    cursor: PathCursor,
    events: Vec<Event>,
    /// The messages in the order in which they were first sent.
    sent: Vec<Envelope>,
}

impl SearchTest {
    /// Returns the initial state of a lab's system, and adds the lab's invariants to the test. The options are those with which
    /// `cargo lab explore` builds a system: `"--servers 3 --clients 1 --workload PUT:k:v"`. The lab's rules explain a failure, unless
    /// the test sets [its own](Self::rules).
    ///
    /// # Errors
    ///
    /// When an option is invalid, or an `init` fails.
    pub fn lab(&mut self, lab: &dyn Lab, options: &str) -> Result<State, Failed> {
        let options = parse(lab, options).map_err(Failed::because)?;
        let scenario = lab.scenario(&options).map_err(Failed::because)?;

        if !self.has_own_rules {
            self.context.rules = lab.rules(&options, &scenario.system);
        }
        self.common.invariants.extend(scenario.invariants);
        self.common.step_invariants.extend(scenario.step_invariants);
        self.common.monitors.extend(scenario.monitors);
        self.start(&scenario.system)
    }

    /// Begins a script at a state.
    pub fn script(&mut self, start: &State) -> Script {
        self.context.begin_stage(STAGE, None);
        let mut settings = self.common.clone();
        self.fit_group(&mut settings, std::slice::from_ref(start));

        let script = Script {
            context: self.context.clone(),
            cursor: PathCursor::new(settings.clone(), start),
            settings,
            start: start.clone(),
            events: Vec::new(),
            sent: start.network(),
        };
        replay::at_script(&script.stage());
        script
    }
}

fn parse(lab: &dyn Lab, text: &str) -> Result<LabOptions, String> {
    let own = lab.options().iter().map(|own| (own.name.to_owned(), own.default.to_owned())).collect();
    let mut options = LabOptions { own, ..LabOptions::default() };
    let mut words = text.split_whitespace();
    while let Some(word) = words.next() {
        let pair = word.split_once('=').or_else(|| Some((word, words.next()?)));
        let (name, value) = pair.ok_or_else(|| format!("`{word}` needs a value"))?;
        let invalid = |_| format!("`{name} {value}` is not a number");
        match name.strip_prefix("--").unwrap_or_default() {
            "servers" => options.servers = Some(value.parse().map_err(invalid)?),
            "clients" => options.clients = Some(value.parse().map_err(invalid)?),
            "seed" => options.seed = value.parse().map_err(invalid)?,
            "workload" => options.workload = Some(value.to_owned()),
            "crashes" | "restarts" => {
                return Err(format!(
                    "`{name}` is an option of a search, not of a system; use `script.crash`, `script.restart` or a stage's `.crashes(N)`"
                ));
            }
            own if options.own.contains_key(own) => _ = options.own.insert(own.to_owned(), value.to_owned()),
            _ => {
                let own = String::from_iter(options.own.keys().map(|own| format!(", `--{own}`")));
                return Err(format!(
                    "`{name}` is not an option of the system of `{}`; it has `--servers`, `--clients`, `--workload`, `--seed`{own}",
                    lab.name()
                ));
            }
        }
    }
    Ok(options)
}

impl Script {
    /// The present state.
    pub fn state(&self) -> &State {
        self.cursor.state()
    }

    /// Delivers the oldest matching message that this script has not delivered yet; after all of them, the newest again.
    ///
    /// # Errors
    ///
    /// When no message matches, the handler fails, or an invariant is violated. The same holds for the other events.
    pub fn deliver(&mut self, from: &str, to: &str, message: &str) -> Result<(), Failed> {
        let link = (self.address(from)?, self.address(to)?);
        let sent = self.sent.iter().filter(|envelope| (envelope.from, envelope.to) == link);
        let sent = sent.map(|envelope| (&envelope.message, Event::Deliver(envelope.clone())));
        let events = self.matching(sent.collect(), message, &format!("message from {from} to {to}"))?;
        let new = events.iter().position(|event| !self.events.contains(event));
        self.step(events[new.unwrap_or(events.len() - 1)].clone())
    }

    /// Fires the first matching timer of a node.
    pub fn fire(&mut self, node: &str, timer: &str) -> Result<(), Failed> {
        let (node, view) = (self.address(node)?, self.state().view());
        let timers =
            view.timers(node).iter().map(|timer| (&timer.timer, Event::Fire { node, timer: timer.clone() }));
        let mut events = self.matching(timers.collect(), timer, &format!("timer of {node}"))?;
        self.step(events.remove(0))
    }

    /// Crashes a node.
    pub fn crash(&mut self, node: &str) -> Result<(), Failed> {
        self.step(Event::Crash { node: self.address(node)?, during: None })
    }

    /// Restarts a node with what it persisted.
    pub fn restart(&mut self, node: &str) -> Result<(), Failed> {
        self.step(Event::Restart { node: self.address(node)? })
    }

    /// Performs any event, such as one of [`State::events`].
    pub fn step(&mut self, event: Event) -> Result<(), Failed> {
        let before = self.cursor.clone();
        let checked = self.cursor.step(&event);
        if let StepOutcome::Impossible(error) = checked {
            return Err(self.fail(format!("the next event cannot happen: {error}")));
        }

        let from = event.node();
        let new = search::record::new_messages(before.state(), self.state(), from).into_iter();
        self.sent.extend(new.map(|(to, message)| Envelope { from, to, message }));
        self.events.push(event);

        let (StepOutcome::HandlerFailed(verdict) | StepOutcome::Failed(verdict)) = checked else {
            return Ok(());
        };
        Err(stage_failure::failing(&self.stage(), &results(verdict, self.trace()), None).into())
    }

    /// Asserts a condition on the present state.
    ///
    /// # Errors
    ///
    /// When it does not hold.
    pub fn check(&self, claim: &str, holds: impl FnOnce(&View<'_>) -> bool) -> Result<(), Failed> {
        if holds(&self.state().view()) { Ok(()) } else { Err(self.fail(format!("`{claim}` does not hold"))) }
    }

    /// Asserts a predicate and ends the script. A [`Stage`](crate::Stage) can search on from the result.
    ///
    /// # Errors
    ///
    /// When it does not hold.
    pub fn reaches(self, goal: &Predicate) -> Result<Reached, Failed> {
        let outcome = goal.explained(&self.state().view());
        if !outcome.is_ok() {
            return Err(self.fail(format!("`{}` does not hold: {}", goal.name(), outcome.reason())));
        }
        self.context.end_stage(StageRecord {
            name: STAGE.to_owned(),
            verdict: Judgement::Pass,
            ended: "goal-found".to_owned(),
            goal: true,
            states: self.events.len() as u64 + 1,
            depth: self.state().depth(),
            seconds: 0.0,
        });
        Ok(Reached {
            goal: goal.name().to_owned(),
            states: vec![self.state().clone()],
            stats: Stats::default(),
        })
    }

    fn address(&self, name: &str) -> Result<Address, Failed> {
        let names: Vec<String> = self.state().addresses().iter().map(Address::to_string).collect();
        match names.iter().position(|known| known == name) {
            Some(node) => Ok(self.state().addresses()[node]),
            None => Err(self.fail(format!("unknown node `{name}`; the nodes are {}", names.join(", ")))),
        }
    }

    /// The events whose message or timer matches a text; at least one.
    fn matching(&self, all: Vec<(&Payload, Event)>, text: &str, what: &str) -> Result<Vec<Event>, Failed> {
        let is_kind = all.iter().any(|(payload, _)| payload.kind() == text);
        let fits = |payload: &Payload| {
            if is_kind { payload.kind() == text } else { format!("{payload:?}").contains(text) }
        };
        let (found, others): (Vec<_>, Vec<_>) = all.into_iter().partition(|(payload, _)| fits(payload));
        if found.is_empty() {
            let others: Vec<String> =
                others.iter().map(|(payload, _)| fit(&format!("{payload:?}"), 120)).collect();
            let others = if others.is_empty() { "none".to_owned() } else { others.join(", ") };
            return Err(self.fail(format!("no {what} matches `{text}`; pending: {others}")));
        }
        Ok(found.into_iter().map(|(_, event)| event).collect())
    }

    fn stage(&self) -> StageContext<'_> {
        StageContext {
            context: &self.context,
            name: STAGE,
            settings: &self.settings,
            starts: std::slice::from_ref(&self.start),
        }
    }

    fn trace(&self) -> Trace {
        Trace { start: self.start.clone(), events: self.events.clone(), found_len: self.events.len() }
    }

    fn fail(&self, message: String) -> Failed {
        let mut failure = Failure::fail(VerdictKind::CheckFailed, message);
        let results = results(Verdict::BudgetSpent(Budget::Depth), self.trace());
        let file = failure_trace::save_trace(&mut failure, &self.context, &self.settings, &results, "script");
        failure.events.extend(file.iter().flat_map(|file| failure_trace::events_of(&self.context, file)));
        failure.into()
    }
}

#[cfg(test)]
mod tests {
    use framework::testing::predicate::Rule;
    use framework::testing::{Lab, LabOptions, Scenario, System};

    use crate::request::Request;
    use crate::{Part, SearchTest, Test, child};

    /// Has no nodes, and a rule that is named after the seed.
    struct Ruled;

    impl Lab for Ruled {
        fn name(&self) -> &'static str {
            "ruled"
        }

        fn about(&self) -> &'static str {
            ""
        }

        fn rules(&self, options: &LabOptions, _: &System) -> Vec<Rule> {
            vec![Rule::new(options.seed.to_string(), |_, _| None)]
        }

        fn scenario(&self, _: &LabOptions) -> Result<Scenario, String> {
            Ok(Scenario { system: System::new(), ..Scenario::default() })
        }
    }

    #[test]
    fn a_test_has_the_rules_of_its_latest_lab_unless_it_sets_its_own() {
        let any = Test::unit(1, "any", "", |_| Ok(()));
        let mut test =
            SearchTest::new(child::context(&Part::new("", "", ""), &any, Request::default(), None));
        let rules_after = |test: &mut SearchTest, options: &str| {
            assert!(test.lab(&Ruled, options).is_ok());
            Vec::from_iter(test.context.rules.iter().map(|rule| rule.name().to_owned()))
        };

        assert_eq!(rules_after(&mut test, "--seed 1"), ["1"]);
        assert_eq!(rules_after(&mut test, "--seed 2"), ["2"]);

        test.rules(vec![Rule::new("own", |_, _| None)]);
        assert_eq!(rules_after(&mut test, "--seed 3"), ["own"]);
    }
}
