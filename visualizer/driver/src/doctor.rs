//! `cargo lab doctor`: finds faults of nodes that do not depend on what they compute: nondeterministic handlers, fields that the
//! search cannot see, growth, repeated messages that are treated as new ones, and the parts that multiply the states.

use search::{Coverage, Profile, ProfileItem, ProfileRow, Repeat, Verdict};
use serde::Serialize;
use trace::numbers::{counted, grouped};
use trace::text::one_line;

use crate::fault::Fault;
use crate::growth::Growth;
use crate::profile::{self, saving};

/// The largest number of listed parts that multiply the states.
const ROWS_MAX: usize = 5;

/// A finding of the doctor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct Finding {
    /// The kind in one word, for programs.
    kind: &'static str,
    /// The observation.
    what: String,
    /// The advice for the student.
    advice: String,
    /// The states in which it was observed, if only in later ones.
    #[serde(skip_serializing_if = "Option::is_none")]
    when: Option<&'static str>,
    /// The subject: a second finding of the same kind about it is redundant.
    #[serde(skip)]
    subject: String,
    /// The command that shows the events, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    command: Option<String>,
}

impl Finding {
    fn new(kind: &'static str, what: impl Into<String>, advice: impl Into<String>) -> Self {
        let what = what.into();
        Self { kind, subject: what.clone(), what, advice: advice.into(), when: None, command: None }
    }

    fn about(self, subject: String) -> Self {
        Self { subject, ..self }
    }
}

/// The data that the doctor examines.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Examined<'a> {
    /// The profile of the first states.
    pub(crate) profile: &'a Profile,
    /// The profile of later states, if the first states are not enough.
    pub(crate) later: Option<&'a Later>,
    /// The result of longer runs, if there were any.
    pub(crate) growth: Option<&'a Growth>,
}

/// The result of a search for a state in which a client has its first result, and of the search from there.
#[derive(Debug)]
pub(crate) struct Later {
    /// The profile of the states from there on, or, if a handler failed on the way, up to that.
    pub(crate) profile: Profile,
    /// Whether such a state was found.
    pub(crate) from_a_result: bool,
}

impl Later {
    /// The fault of a handler there, or on the way.
    pub(crate) fn fault(&self) -> Option<Fault> {
        Fault::of(&self.profile.search.verdict)
    }

    /// The description of these states.
    fn when(&self) -> &'static str {
        if self.from_a_result { "once a client has a result" } else { "before a client has a result" }
    }
}

/// The doctor's report on a system.
#[derive(Debug, Serialize)]
pub(crate) struct Diagnosis<'a> {
    lab: &'a str,
    command: &'a str,
    /// The verdict of the search that visited the states.
    verdict: &'a str,
    states: u64,
    /// The factor by which the last levels grow, in tenths; `None` if there are too few levels.
    growth_tenths: Option<u64>,
    findings: Vec<Finding>,
    #[serde(skip)]
    healthy: Vec<String>,
    /// The questions without an answer, with the reasons.
    unknown: Vec<String>,
    /// The profile, with the largest saving first.
    profile: Vec<profile::Row>,
}

impl<'a> Diagnosis<'a> {
    /// Evaluates the profile of a system's states. `search` is the command that shows the events that lead to a fault.
    pub(crate) fn of(lab: &'a str, command: &'a str, search: &str, examined: Examined<'a>) -> Self {
        let Examined { profile, later, growth } = examined;
        let coverage = &profile.search.coverage;
        let events = |finding| Finding { command: Some(search.to_owned()), ..finding };
        let mut findings: Vec<Finding> = fault(&profile.search.verdict).map(events).into_iter().collect();
        if let Some(Growth::Faulty(fault, what)) = growth {
            let finding = Finding::new(fault.word(), one_line(what), fault.advice());
            findings.push(Finding { when: Some("in longer runs"), ..finding });
        }
        let faulty = !findings.is_empty() || later.is_some_and(|later| later.fault().is_some());
        findings.extend(blind_spots(coverage));
        let runs = match growth {
            Some(Growth::Seen(found)) => &found[..],
            _ => &[],
        };
        findings.extend(coverage.growth.iter().chain(runs).map(|what| growing(what)));
        findings.extend(profile.repeats.iter().map(repeat));
        // A handler without any effect so far may have one later.
        if later.is_none() {
            findings.extend(idle(coverage));
        }
        // They only matter where there are too many states.
        if profile.search.verdict != Verdict::Exhausted {
            findings.extend(multipliers(profile));
        }
        if let Some(later) = later {
            findings.extend(seen_later(later, &findings));
        }
        let states = profile.states;
        let searches = || std::iter::once(profile).chain(later.map(|later| &later.profile));
        let all_covered = || searches().map(|profile| &profile.search.coverage);
        let repeats: usize = searches().map(|profile| profile.repeats.len()).sum();
        let handler_calls = searches().map(|profile| profile.search.stats.handler_calls).sum();
        let (mut healthy, mut unknown) = (Vec::new(), Vec::new());
        if !faulty {
            let calls = counted(handler_calls, "handler call");
            healthy
                .push(format!("{calls} repeated on a deserialized copy of the node, with the same results"));
        }
        if all_covered().all(|coverage| coverage.ignored_fields.is_empty()) {
            healthy.push("no field is skipped by serde".to_owned());
        }
        if repeats == 0 && !faulty {
            healthy.push("every message is idempotent when it is delivered twice in a row".to_owned());
        }
        match growth {
            Some(Growth::Unknown(why)) => unknown.push(format!("growth in longer runs: {}", one_line(why))),
            _ if !runs.is_empty() || all_covered().any(|coverage| !coverage.growth.is_empty()) => {}
            Some(Growth::Seen(_)) => {
                healthy.push("nothing grows when clients repeat their commands, up to 40 times".to_owned());
            }
            Some(Growth::Faulty(..)) => {}
            None if faulty => {}
            None => healthy.push("no node's state is unusually large".to_owned()),
        }
        Self {
            lab,
            command,
            verdict: profile.search.verdict.word(),
            states,
            growth_tenths: growth_tenths(&profile.search.stats.levels),
            findings,
            healthy,
            unknown,
            profile: profile::Row::all(profile),
        }
    }

    /// The report for people: the examined states, the findings with advice, and the successful checks.
    pub(crate) fn lines(&self, examined: Examined<'_>, notes: &[String]) -> Vec<String> {
        let Examined { profile, later, .. } = examined;
        let cut =
            if profile.search.verdict == Verdict::Exhausted { "all of them" } else { "not all of them" };
        let depth = profile.search.stats.depth;
        let mut lines =
            vec![format!("examined {} up to depth {depth}, {cut}", counted(self.states, "state"))];
        if let Some(later) = later {
            let states = counted(later.profile.states, "state");
            let from = if later.from_a_result { "from one" } else { "on the way to one" };
            lines.push(format!("examined {states} more {from} in which a client has its first result"));
        }
        if let Some(tenths) = self.growth_tenths {
            lines.push(format!(
                "each level of the search multiplies the states by about {}.{}",
                tenths / 10,
                tenths % 10
            ));
        }
        lines.extend(notes.iter().map(|note| format!("note: {note}")));
        for Finding { kind, what, advice, when, command, .. } in &self.findings {
            let when = when.map(|when| format!(", {when}")).unwrap_or_default();
            lines.push(String::new());
            lines.push(format!("{kind}{when}: {what}"));
            lines.push(format!("  {advice}"));
            // Commands are never cut.
            lines.extend(command.as_ref().map(|command| format!("  the events that lead there: {command}")));
        }
        lines.push(String::new());
        lines.extend(self.healthy.iter().map(|what| format!("ok: {what}")));
        lines.extend(self.unknown.iter().map(|what| format!("unknown: {what}")));
        let found = match self.findings.len() {
            0 => "no findings".to_owned(),
            count => counted(count as u64, "finding"),
        };
        lines.push(found);
        lines.push(String::new());
        lines.push("Causes of state explosion:".to_owned());
        lines.extend(profile::table(profile));
        lines
    }
}

/// The fault of a handler that ended the search, if any.
fn fault(verdict: &Verdict) -> Option<Finding> {
    let fault = Fault::of(verdict)?;
    Some(Finding::new(fault.word(), one_line(&verdict.to_string()), fault.advice()))
}

/// The parts of the system that the search does not see.
fn blind_spots(coverage: &Coverage) -> Vec<Finding> {
    let field = |field: &String| {
        Finding::new(
            "not seen",
            format!(
                "`{field}` is skipped by serde: nodes that differ only in it are one state to the search"
            ),
            "remove `#[serde(skip)]`, or the field if no handler needs it; it is also lost in a crash",
        )
    };
    let lost = |message: &String| {
        Finding::new("lost", format!("{message}: no node has this address"), "send only to nodes that exist")
    };
    let passed_over = |handler: &String| {
        Finding::new("passed over", handler.clone(), "no state after this input was examined")
    };
    coverage
        .ignored_fields
        .iter()
        .map(field)
        .chain(coverage.unknown_receivers.iter().map(lost))
        .chain(coverage.passed_over.iter().map(passed_over))
        .collect()
}

fn growing(what: &str) -> Finding {
    let advice = "discard data that is never needed again; otherwise the state space is infinite. This is fine only for data that must be kept, such as a log without snapshots";
    // The number of entries depends on the states that were visited.
    let subject = what.split(" has ").next().unwrap_or(what).to_owned();
    Finding::new("growing", what, advice).about(subject)
}

/// A message whose copy was treated as a new message.
fn repeat(repeat: &Repeat) -> Finding {
    let Repeat { node_type, message, repeated, changed, example } = repeat;
    let what = format!(
        "{message} at {node_type}: {} of {} delivered twice in a row changed the node twice, such as {}",
        grouped(*changed),
        grouped(*repeated),
        one_line(example)
    );
    Finding::new(
        "not idempotent",
        what,
        "the network duplicates messages: detect a duplicate by its number or from the node's state. This is fine only if a duplicate should count as a new message, which adds states",
    )
    .about(format!("{message} at {node_type}"))
}

/// The findings that only the later states show. They have no command that shows the events, because no search of this size from
/// the initial state finds them.
fn seen_later(later: &Later, before: &[Finding]) -> Vec<Finding> {
    let Later { profile, .. } = later;
    let coverage = &profile.search.coverage;
    let all = fault(&profile.search.verdict)
        .into_iter()
        .chain(blind_spots(coverage))
        .chain(coverage.growth.iter().map(|what| growing(what)))
        .chain(profile.repeats.iter().map(repeat))
        .chain(multipliers(profile));
    let is_new = |finding: &Finding| {
        !before.iter().any(|old| (old.kind, &old.subject) == (finding.kind, &finding.subject))
    };
    all.filter(is_new).map(|finding| Finding { when: Some(later.when()), ..finding }).collect()
}

/// The parts that multiply the states most.
fn multipliers(profile: &Profile) -> Vec<Finding> {
    let finding = |row: &ProfileRow| {
        let mut finding = multiplier(row, profile.states)?;
        // A struct, such as a wrapped server, has the states of all its fields; removing it is not a remedy.
        let parts: Vec<_> = profile.rows.iter().filter(|part| contains(&row.item, &part.item)).collect();
        if parts.iter().any(|part| part.advice(profile.states).is_some()) {
            return None;
        } else if !parts.is_empty() {
            "its fields do this together, and no single one doubles the states"
                .clone_into(&mut finding.advice);
        }
        Some(finding)
    };
    profile.rows.iter().filter_map(finding).take(ROWS_MAX).collect()
}

/// Whether one field is inside another.
fn contains(outer: &ProfileItem, inner: &ProfileItem) -> bool {
    matches!(outer, ProfileItem::Field { .. }) && inner.to_string().starts_with(&format!("{outer}."))
}

/// Handlers without any effect, and messages that were never delivered.
fn idle(coverage: &Coverage) -> Vec<Finding> {
    let handlers = coverage.handlers.iter().filter(|handler| handler.effective == 0).map(|handler| {
        let what = format!("{} of {}", handler.handler, handler.node_type);
        let what = format!("{what} ran on {} without any effect", counted(handler.inputs, "input"));
        Finding::new(
            "idle",
            what,
            "fine if there is nothing to do; otherwise it is unimplemented, or its condition never holds",
        )
    });
    let messages = coverage.never_delivered.iter().map(|message| {
        Finding::new(
            "never delivered",
            message.clone(),
            "its links are disabled, or the search ended too early",
        )
    });
    handlers.chain(messages).collect()
}

/// A field, timer or message that at least doubles the number of states.
fn multiplier(row: &ProfileRow, states: u64) -> Option<Finding> {
    let advice = row.advice(states)?;
    // Its value differs in almost every state: an identifier, a counter of all events, a time.
    let unique = row.distinct.saturating_mul(2) > states && states > 100;
    let kind = if unique { "differs in most states" } else { "multiplies the states" };
    let what = format!(
        "{} by {}: {} without it, {} different values",
        row.item,
        saving(row, states),
        counted(row.without, "state"),
        grouped(row.distinct)
    );
    Some(Finding::new(kind, what, advice).about(row.item.to_string()))
}

/// The growth of the last complete levels, in tenths.
fn growth_tenths(levels: &[u64]) -> Option<u64> {
    // The last level is incomplete if a budget ended the search.
    let full = levels.len().checked_sub(1)?;
    let [before, .., last] = levels.get(full.checked_sub(4)?..full)? else { return None };
    if *before < 10 || last <= before {
        return None;
    }
    // Three steps lie between them, so this is the cube root, found by trying.
    let tenths = (10..1000).take_while(|tenths| tenths * tenths * tenths * before <= last * 1000).last();
    tenths.filter(|tenths| *tenths > 10)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU32, Ordering};
    use std::time::Duration;

    use framework::testing::System;
    use framework::{Address, Context, Node};
    use search::{Query, Settings, State};
    use serde::{Deserialize, Serialize};

    use super::*;

    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    struct Sick {
        #[serde(skip)]
        cache: u8,
        ticks: u32,
        draws: bool,
        history: Vec<u64>,
    }

    #[derive(Clone, Debug, Serialize, Deserialize)]
    struct Tick;

    static DRAWN: AtomicU32 = AtomicU32::new(0);

    impl Node for Sick {
        type Message = u8;
        type Timer = Tick;

        fn init(&mut self, ctx: &mut Context<u8, Tick>) {
            ctx.set_timer(Tick, Duration::from_millis(10));
        }

        fn on_message(&mut self, _: Address, _: u8, _: &mut Context<u8, Tick>) {}

        fn on_timer(&mut self, _: Tick, ctx: &mut Context<u8, Tick>) {
            self.cache = self.cache.wrapping_add(1);
            self.ticks += if self.draws { DRAWN.fetch_add(1, Ordering::Relaxed) } else { 1 };
            ctx.send(Address::server(1), 0);
            ctx.send(Address::server(9), 0);
            ctx.set_timer(Tick, Duration::from_millis(10));
        }
    }

    fn diagnosis(node: &Sick) -> String {
        let mut system = System::new();
        for number in 1..=2 {
            system.add(Address::server(number), node.clone()).unwrap();
        }
        let settings = Settings { max_states: Some(2000), ..Settings::default() };
        let profile = Query::new(settings).profile(&State::initial(&system).unwrap());
        let examined = Examined { profile: &profile, later: None, growth: None };
        let diagnosis = Diagnosis::of("sick", "cargo lab doctor sick", "cargo lab search sick", examined);
        diagnosis.lines(examined, &[]).join("\n")
    }

    #[test]
    fn findings_come_with_advice() {
        let text = diagnosis(&Sick::default());
        for expected in [
            "not all of them",
            "not seen: `Sick.cache` is skipped by serde",
            "remove `#[serde(skip)]`",
            "lost: u8 to server9: no node has this address",
            "without any effect",
            "multiplies the states: Sick.ticks by ",
            "ok: no node's state is unusually large",
        ] {
            assert!(text.contains(expected), "`{expected}` is not in\n{text}");
        }
        let text = diagnosis(&Sick { history: vec![7; 5000], ..Sick::default() });
        assert!(text.contains("growing: server1.history has 5000 entries"), "{text}");
    }

    /// Counts every message, including copies; its neighbour sends each message once.
    #[derive(Clone, Debug, Default, Serialize, Deserialize)]
    struct Counter {
        heard: u8,
        known: Vec<u8>,
        careful: bool,
    }

    impl Node for Counter {
        type Message = u8;
        type Timer = Tick;

        fn init(&mut self, ctx: &mut Context<u8, Tick>) {
            ctx.send(Address::server(1), 7);
        }

        fn on_message(&mut self, _: Address, message: u8, _: &mut Context<u8, Tick>) {
            if self.careful && self.known.contains(&message) {
                return;
            }
            self.heard = (self.heard + 1).min(3);
            self.known = vec![message];
        }

        fn on_timer(&mut self, _: Tick, _: &mut Context<u8, Tick>) {}
    }

    #[test]
    fn copies_treated_as_new_messages_are_reported() {
        let text = |careful: bool| {
            let mut system = System::new();
            system.add(Address::server(1), Counter { careful, ..Counter::default() }).unwrap();
            system.add(Address::server(2), Counter::default()).unwrap();
            let profile = Query::default().profile(&State::initial(&system).unwrap());
            let examined = Examined { profile: &profile, later: None, growth: None };
            Diagnosis::of("count", "cargo lab doctor count", "cargo lab search count", examined)
                .lines(examined, &[])
                .join("\n")
        };
        insta::assert_snapshot!(
            text(false).lines().find(|line| line.starts_with("not idempotent")).unwrap_or("nothing"),
            @"not idempotent: u8 at Counter: 4 of 6 delivered twice in a row changed the node twice, such as server1 receives 7 from server1: heard: 1 → 2; once more: heard: 2 → 3"
        );
        let careful = text(true);
        assert!(!careful.contains("not idempotent"), "{careful}");
        assert!(careful.contains("ok: every message is idempotent"), "{careful}");
    }

    #[test]
    fn findings_in_later_states_are_marked() {
        let profile = |careful: bool| {
            let mut system = System::new();
            system.add(Address::server(1), Counter { careful, ..Counter::default() }).unwrap();
            Query::default().profile(&State::initial(&system).unwrap())
        };
        let later = |careful| Later { profile: profile(careful), from_a_result: true };
        let (well, ill) = (later(true), later(false));
        let text = |first: &Later, later| {
            let examined = Examined { profile: &first.profile, later: Some(later), growth: None };
            Diagnosis::of("count", "cargo lab doctor count", "cargo lab search count", examined)
                .lines(examined, &[])
                .join("\n")
        };
        let later = "not idempotent, once a client has a result: u8 at Counter";
        assert!(text(&well, &ill).contains(later), "{}", text(&well, &ill));
        assert!(!text(&well, &ill).contains("ok: every message is idempotent"));
        // Once is enough.
        assert_eq!(text(&ill, &ill).matches("not idempotent").count(), 1);
        assert!(!text(&well, &well).contains("not idempotent"));
    }

    #[test]
    fn a_nondeterministic_handler_comes_first() {
        let text = diagnosis(&Sick { draws: true, ..Sick::default() });
        let first = text.lines().find(|line| line.starts_with("nondeterministic: "));
        assert!(first.is_some_and(|line| line.contains("ticks")), "{text}");
        assert!(text.contains("  the events that lead there: cargo lab search sick"), "{text}");
        assert!(!text.contains("with the same results"), "{text}");
    }

    fn sick(node: Sick, max_states: u64) -> Profile {
        let mut system = System::new();
        system.add(Address::server(1), node).unwrap();
        let settings = Settings { max_states: Some(max_states), ..Settings::default() };
        Query::new(settings).profile(&State::initial(&system).unwrap())
    }

    fn told(first: &Profile, later: Option<&Later>, growth: Option<&Growth>) -> String {
        let examined = Examined { profile: first, later, growth };
        Diagnosis::of("sick", "cargo lab doctor sick", "cargo lab search sick", examined)
            .lines(examined, &[])
            .join("\n")
    }

    #[test]
    fn a_later_fault_is_reported() {
        let profile = |draws: bool| sick(Sick { draws, ..Sick::default() }, 200);
        let well = profile(false);
        let text = |from_a_result: bool| {
            let later = Later { profile: profile(true), from_a_result };
            assert_eq!(later.fault(), Some(Fault::Nondeterministic));
            told(&well, Some(&later), None)
        };
        let after = text(true);
        assert!(after.contains("nondeterministic, once a client has a result: "), "{after}");
        assert!(after.contains("more from one in which a client has its first result"), "{after}");
        assert!(!after.contains("with the same results"), "{after}");
        let before = text(false);
        assert!(before.contains("nondeterministic, before a client has a result: "), "{before}");
        assert!(before.contains("more on the way to one in which a client has its first result"), "{before}");
    }

    #[test]
    fn a_fault_in_longer_runs_is_reported() {
        let growth = Growth::Faulty(Fault::Panics, "on_message(Add) of server1: no more".to_owned());
        let text = told(&sick(Sick::default(), 200), None, Some(&growth));
        assert!(
            text.contains(
                "panics, in longer runs: on_message(Add) of server1: no more\n  a handler must accept"
            ),
            "{text}"
        );
        assert!(!text.contains("with the same results") && !text.contains("nothing grows"), "{text}");
        assert!(!text.contains("unknown"), "{text}");
    }

    /// A node that has a field which serde skips, and growing data, from some state on.
    #[derive(Clone, Debug, Serialize, Deserialize)]
    enum Role {
        Follower,
        Leader {
            #[serde(skip)]
            scratch: u8,
            log: Vec<u8>,
        },
    }

    impl Node for Role {
        type Message = u8;
        type Timer = Tick;

        fn init(&mut self, _: &mut Context<u8, Tick>) {}

        fn on_message(&mut self, _: Address, _: u8, _: &mut Context<u8, Tick>) {}

        fn on_timer(&mut self, _: Tick, _: &mut Context<u8, Tick>) {}
    }

    #[test]
    fn fields_hidden_later_are_reported() {
        let profile = |role: Role| {
            let mut system = System::new();
            system.add(Address::server(1), role).unwrap();
            Query::default().profile(&State::initial(&system).unwrap())
        };
        let first = profile(Role::Follower);
        assert!(told(&first, None, None).contains("ok: no field is skipped by serde"));
        let leader = Role::Leader { scratch: 1, log: vec![7; 5000] };
        let later = Later { profile: profile(leader), from_a_result: true };
        let text = told(&first, Some(&later), None);
        for expected in [
            "not seen, once a client has a result: `",
            "scratch` is skipped by serde",
            "growing, once a client has a result: server1",
        ] {
            assert!(text.contains(expected), "`{expected}` is not in\n{text}");
        }
        assert!(!text.contains("ok: no field is skipped") && !text.contains("unusually large"), "{text}");
    }

    #[test]
    fn a_wrapped_node_is_never_to_be_removed() {
        let mut system = System::new();
        system.add(Address::server(1), Role::Follower).unwrap();
        let mut profile = Query::default().profile(&State::initial(&system).unwrap());
        let row = |(path, without): (&str, u64)| ProfileRow {
            item: ProfileItem::Field { node_type: "Wrapper".to_owned(), path: path.to_owned() },
            distinct: 5,
            without,
            bounds: Vec::new(),
        };
        let rows = [("raft", 5), ("raft.term", 20), ("pair", 30), ("pair.left", 90)];
        (profile.states, profile.rows) = (100, rows.map(row).into());
        let findings = multipliers(&profile);
        let advice: Vec<_> = findings.iter().map(|it| (&*it.subject, it.advice.contains("remove"))).collect();
        assert_eq!(advice, [("Wrapper.raft.term", true), ("Wrapper.pair", false)]);
    }

    #[test]
    fn growth_is_computed_from_complete_levels() {
        assert_eq!(growth_tenths(&[1, 10, 20, 40, 80, 7]), Some(20));
        assert_eq!(growth_tenths(&[1, 100, 300, 900, 2700, 8100, 8101]), Some(30));
        assert_eq!(growth_tenths(&[1, 5, 6]), None);
        assert_eq!(growth_tenths(&[50, 50, 50, 50, 50, 50]), None);
        assert_eq!(growth_tenths(&[]), None);
    }
}
