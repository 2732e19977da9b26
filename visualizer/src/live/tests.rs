//! Live sessions in words: the labs, a system with a mistake, code that has changed, and long walks.

use std::collections::BTreeSet;
use std::sync::Arc;

use clientserver::ClientServer;
use framework::testing::predicate::{Breach, Rule};
use framework::testing::{Lab, LabOptions, Scenario, System};
use framework::{Address, Context, Durable, Node};
use host::supervisor::{CancelToken, Supervision};
use models::register::{self, Register};
use pingpong::PingPong;
use serde::{Deserialize, Serialize};
use trace::TraceFile;
use trace::file::VerdictKind;
use trace::model::Model;
use trace::question::{Ask, Job, Reply, Setup};
use trace::sample;

use super::{Inside, compact};
use crate::plain;
use crate::session::action::{TABLE, entry_of};
use crate::session::{Builder, Session, explore, replay};

fn live(lab: impl Lab + 'static, options: &str) -> Session {
    let arguments = options.split_whitespace().map(str::to_owned).collect();
    explore(Box::new(Inside(Arc::new(lab))), arguments).unwrap().session
}

fn said(session: &mut Session, commands: &str) -> (String, usize) {
    let mut out = Vec::new();
    let ended = plain::run(session, commands, &mut out).unwrap();
    (String::from_utf8(out).unwrap(), ended.errors)
}

fn errors(session: &mut Session, commands: &str) -> String {
    let (text, errors) = said(session, commands);
    assert_eq!(errors, commands.split(';').count(), "{text}");
    text
}

#[test]
fn pingpong_continues_step_by_step() {
    let mut session = live(PingPong, "--pings 1");
    let (text, errors) =
        said(&mut session, "pending; deliver 1; preview 2; fire 1; branch; search goal; why; tree");
    assert_eq!(errors, 0, "{text}");
    insta::assert_snapshot!(text);
}

#[test]
fn clientserver_continues_step_by_step() {
    let mut session = live(ClientServer, "--clients 2 --workload APPEND:k:%a,GET:k");
    let script = "deliver m2; deliver m1; pending; drop m1; pending; crash server1; restart server1; back 2; \
                  preview m1; deliver m1; difference main; switch main; tree";
    let (text, errors) = said(&mut session, script);
    assert_eq!(errors, 0, "{text}");
    insta::assert_snapshot!(text);
}

/// A monitor is part of the strip, and a search from here continues it.
#[test]
fn monitors_are_followed_along_branches() {
    let mut session = live(ClientServer, "--clients 2 --workload APPEND:k:%a,GET:k");
    let names: Vec<_> = session.model().predicates().iter().map(|row| row.name.clone()).collect();
    assert_eq!(names, ["results are linearizable", "all clients are done"]);
    let (text, errors) = said(&mut session, "search goal; search violation within 20000");
    assert_eq!(errors, 0, "{text}");
    let row = &session.model().predicates()[0];
    assert_eq!((row.name.as_str(), session.step()), ("all clients are done", session.model().len()));
    for row in session.model().predicates() {
        assert!(row.truth.iter().all(|truth| truth.holds.is_some()), "{row:?}");
    }
}

#[test]
fn a_mistake_is_found_minimized_reordered_and_saved() {
    let mut session = live(Register, "--clients 2");
    let script =
        "fire t1; fire t1; search violation; why; orders; orders 1; switch main.1; difference main; tree";
    let (text, errors) = said(&mut session, script);
    assert_eq!(errors, 0, "{text}");
    insta::assert_snapshot!(text);
    // A longer path to the same finding, shortened.
    let mut session = live(Register, "--clients 2");
    let (text, errors) = said(
        &mut session,
        "fire t1; fire t1; deliver m1; deliver m1; duplicate; show-delivered; search violation; minimize; trace; tree",
    );
    assert_eq!(errors, 0, "{text}");
    assert!(text.contains("branch main.1.min"), "{text}");
    let minimized = session.model().len();
    assert_eq!(minimized, 5);

    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("saved/branch.json");
    let (text, errors) = said(&mut session, &format!("note why; save {}", path.display()));
    assert_eq!(errors, 0, "{text}");
    let saved = TraceFile::load(&path).unwrap();
    assert_eq!((saved.steps.len(), saved.verdict.kind, saved.notes.len()), (5, VerdictKind::Violated, 1));
    assert_eq!(saved.origin.command, "cargo lab explore register --clients 2");
    assert_eq!(compact(&saved), saved, "nothing is in it that it does not need");
    let opened = replay(Box::new(Inside(Arc::new(Register))), &saved).unwrap();
    insta::assert_snapshot!(opened.said.join("\n"), @r"
    replayed all 5 steps with your current code
    every step does what was recorded
    the same result as in the saved trace: `texts are kept` is violated
    ");
    assert_eq!((opened.session.step(), opened.session.branches().len()), (5, 1));
}

#[test]
fn mistakes_are_explained() {
    let mut session = live(Register, "--clients 2");
    let text = errors(
        &mut session,
        "deliver 1; fire 9; fire; deliver nonsense; preview 7; crash server9; restart server1; duplicate; drop t1; \
         search; search ==; search goal within none; orders; minimize now; orders 3; switch; switch x; rename a b; \
         rename main; delete-branch; difference; stop; crash client1 t1 0; crash server1 t1",
    );
    insta::assert_snapshot!(text);
    let mut saved = Session::new(trace::model::Model::new(sample::violated()), Some("t.json".into()));
    insta::assert_snapshot!(errors(&mut saved, "deliver 1; branch"), @r"
    error: this is a saved trace; `cargo lab replay t.json` runs it again and can continue it
    error: this is a saved trace; `cargo lab replay t.json` runs it again and can continue it
    ");
}

#[test]
fn searches_for_expressions_and_reports_failures() {
    let mut session = live(Register, "--clients 2");
    let (text, errors) = said(
        &mut session,
        "search server1.text == \"from-2\"; first; search len(server1.writers) > 5 within 50; \
         search server1.text == None; search goal; search goal; search violation within 1",
    );
    assert_eq!(errors, 0, "{text}");
    let told: Vec<&str> = text.lines().filter(|line| !line.starts_with(' ')).collect();
    insta::assert_snapshot!(told.join("\n"));
}

#[test]
fn a_lost_message_is_lost_for_searches_too() {
    let mut session = live(Register, "--clients 1");
    let (text, errors) = said(&mut session, "fire 1; drop m1; search goal; drop x1; search goal");
    assert_eq!(errors, 0, "{text}");
    let told: Vec<&str> = text.lines().filter(|line| !line.starts_with(' ')).collect();
    insta::assert_snapshot!(told.join("\n"));
}

/// Dropped messages are part of a saved branch: they are shown, and cannot be delivered when the branch runs again.
#[test]
fn a_lost_message_stays_lost_in_a_saved_branch() {
    let mut session = live(Register, "--clients 2");
    let (text, errors) =
        said(&mut session, "fire t1; drop m1; fire t1; back; back; pending; go 2; pending; step");
    assert_eq!(errors, 0, "{text}");
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("lost.json");
    let (text, errors) = said(&mut session, &format!("save {}", path.display()));
    assert_eq!(errors, 0, "{text}");
    let saved = trace::TraceFile::load(&path).unwrap();
    assert_eq!(saved.steps.iter().map(|step| step.lost.len()).collect::<Vec<_>>(), [1, 0]);

    let mut seen = Session::new(Model::new(saved.clone()), None);
    let (shown, errors) = said(&mut seen, "go 1; step; go 2; pending; go 0; pending");
    assert_eq!(errors, 0, "{shown}");
    let mut again = replay(Box::new(Inside(Arc::new(Register))), &saved).unwrap().session;
    let (ran, errors) = said(&mut again, "go 2; pending; drop x1; pending");
    assert_eq!(errors, 0, "{ran}");
    insta::assert_snapshot!(format!("as saved:\n{shown}run again:\n{ran}"));
}

#[test]
fn a_single_step_is_replayed_in_the_singular() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("one.json");
    let mut session = live(Register, "--clients 2");
    let (text, errors) = said(&mut session, &format!("fire t1; save {}", path.display()));
    assert_eq!(errors, 0, "{text}");

    let saved = TraceFile::load(&path).unwrap();
    let opened = replay(Box::new(Inside(Arc::new(Register))), &saved).unwrap();
    assert_eq!(opened.said[0], "replayed the only step with your current code");
}

#[test]
fn a_handler_that_panics_is_a_step_and_the_end_of_its_branch() {
    let mut session = live(Register, "--clients 2 --mood touchy");
    let (text, errors) = said(
        &mut session,
        "fire t1; fire t1; deliver m1; preview m1; deliver m1; deliver m1; tree; deliver 1; back; pending",
    );
    assert_eq!(errors, 1, "{text}");
    let place = concat!(env!("CARGO_MANIFEST_DIR"), "/");
    let masked: String = text
        .lines()
        .map(|line| format!("{}\n", line.split(", at ").next().unwrap_or_default().replace(place, "")))
        .collect();
    insta::assert_snapshot!(masked);
}

/// A register whose code was changed.
struct Changed {
    says: &'static str,
    touchy: bool,
    forgets: bool,
}

/// A server that does not remember its writers, with the same fields.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename = "Server")]
struct Forgetful {
    text: Option<String>,
    writers: BTreeSet<Address>,
    touchy: bool,
}

impl Node for Forgetful {
    type Message = register::Message;
    type Timer = register::Retry;

    fn on_message(
        &mut self,
        from: Address,
        message: register::Message,
        ctx: &mut Context<register::Message, register::Retry>,
    ) {
        if let register::Message::Write { text } = message {
            self.text = Some(text);
            ctx.send(from, register::Message::Done);
        }
    }

    fn on_timer(&mut self, _: register::Retry, _: &mut Context<register::Message, register::Retry>) {}
}

impl Lab for Changed {
    fn name(&self) -> &'static str {
        "register"
    }
    fn about(&self) -> &'static str {
        "The register after a change"
    }
    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        let server = Address::server(1);
        let mut system = System::new();
        let (text, writers, touchy) = (None, BTreeSet::new(), self.touchy);
        if self.forgets {
            system.add(server, Forgetful { text, writers, touchy }).unwrap();
        } else {
            system.add(server, register::Server { text, writers, touchy }).unwrap();
        }
        for number in 1..=options.clients.unwrap_or(2) {
            let text = format!("{}-{number}", self.says);
            system.add(Address::client(number), register::Writer { server, text, done: false }).unwrap();
        }
        Ok(Scenario { system, invariants: vec![register::texts_are_kept()], ..Scenario::default() })
    }
    fn rules(&self, _: &LabOptions, _: &System) -> Vec<Rule> {
        vec![Rule::new("no client writes", |path, event| {
            path.received(event).map(|_| Breach::at(event, "it was written"))
        })]
    }
}

fn replayed(old: &TraceFile) -> crate::session::Opened {
    let mut old = old.clone();
    old.origin.options.own.clear();
    old.origin.options.clients = Some(2);
    replay(Box::new(Inside(Arc::new(Changed { says: "from", touchy: false, forgets: false }))), &old).unwrap()
}

#[test]
fn a_replay_applies_the_rules_to_its_own_branch_only() {
    let old = sample::violated();
    let first = old.steps.iter().position(|step| step.event.message().is_some()).map(|at| at + 1);
    let mut session = replayed(&old).session;
    assert_eq!((old.wrong_step(), session.wrong_step()), (None, first));
    assert_eq!(said(&mut session, "go 1; crash server1").1, 0);
    assert!(!session.model().file().is_judged());
    said(&mut session, "switch main");
    assert_eq!(session.wrong_step(), first);
}

#[test]
fn a_trace_with_other_names_for_its_messages_and_timers_still_replays() {
    let json = serde_json::to_string(&sample::violated()).unwrap();
    let renamed = json
        .replace(r#""kind":"Write""#, r#""kind":"Message""#)
        .replace(r#""kind":"Retry""#, r#""kind":"Timer""#);
    assert!(renamed.contains(r#""Message""#) && renamed.contains(r#""Timer""#));
    let said = replayed(&TraceFile::parse("t".as_ref(), renamed.as_bytes()).unwrap()).said;
    assert!(said.iter().any(|line| line == "every step does what was recorded"), "{said:?}");
}

#[test]
fn events_that_no_longer_apply_show_no_fix() {
    let mut old = sample::violated();
    old.origin.options.own.clear();
    old.origin.options.clients = Some(2);

    let lab = Changed { says: "with", touchy: false, forgets: false };
    let outcome = replay(Box::new(Inside(Arc::new(lab))), &old).unwrap().outcome.unwrap();
    assert_eq!(outcome.code, host::shell::ExitCode::BudgetSpent);
    assert_eq!(outcome.text, "inconclusive: these events no longer apply to your code; search again");
}

#[test]
fn a_trace_runs_again_as_far_as_it_fits_today() {
    let mut old = sample::violated();
    old.origin.options.own.clear();
    old.origin.options.clients = Some(2);
    let today = |says, touchy, forgets| {
        let lab = Changed { says, touchy, forgets };
        let opened = replay(Box::new(Inside(Arc::new(lab))), &old).unwrap();
        let mut session = opened.session;
        let (tree, _) = said(&mut session, "tree");
        format!("{}\n{tree}", opened.said.join("\n"))
    };
    let texts = [
        today("from", false, false),
        today("with", false, false),
        today("from", true, false),
        today("from", false, true),
    ];
    let place = concat!(env!("CARGO_MANIFEST_DIR"), "/");
    let masked = texts.join("\n").replace(place, "");
    let masked: Vec<&str> = masked.lines().map(|line| line.split(", at src").next().unwrap()).collect();
    insta::assert_snapshot!(masked.join("\n"));
    old.origin.options.clients = Some(3);
    old.origin.command = "cargo test --test part3".to_owned();
    let lab = Changed { says: "from", touchy: false, forgets: false };
    let refused = replay(Box::new(Inside(Arc::new(lab))), &old).err().unwrap();
    insta::assert_snapshot!(refused, @"the trace has the nodes server1, client1, client2, and with its options the lab builds server1, client1, client2, client3; it was saved by `cargo test --test part3`, which builds its own");
}

/// The earlier stages of a staged search are repeated too, with the messages dropped between them.
#[test]
fn staged_traces_run_again() {
    let staged = sample::staged();
    assert!(!staged.history.is_empty());
    let opened = replay(Box::new(Inside(Arc::new(Register))), &staged).unwrap();
    assert_eq!(opened.said[1], "every step does what was recorded", "{:?}", opened.said);
    let mut session = opened.session;
    let first = session.model().stage_start();
    assert_eq!((session.model().number(0), first), (0, staged.history.len()));
    session.move_to(first);
    let (text, errors) = said(&mut session, "show-delivered; pending; deliver m2; tree");
    assert_eq!(errors, 0, "{text}");
    assert!(text.contains(&format!("branch main.1: 4 steps, parts from main after step {first}")), "{text}");
}

/// A saved trace as `show` opens it.
fn shown(lab: impl Lab + 'static, file: TraceFile) -> Session {
    let lab = Arc::new(lab);
    let mut session = Session::new(Model::whole(file), None);
    session.builder = Some(Builder(Box::new(move || Ok(Box::new(Inside(lab.clone()))))));
    session
}

#[test]
fn a_saved_trace_branches_in_any_stage_and_across_its_partition() {
    let mut file = sample::staged();
    file.network.links_off.push(("client1".to_owned(), "server1".to_owned()));
    for (script, last) in [
        ("go 2; deliver m2", "server1 receives Write"),
        ("go 3; show-delivered; deliver m2", "from client1 again"),
        ("go 1; crash server1", "server1 crashes"),
    ] {
        let mut session = shown(Register, file.clone());
        let (text, errors) = said(&mut session, script);
        assert_eq!((errors, session.model().branch()), (0, "main.1"), "{text}");
        assert!(session.model().headline(session.step(), 200).contains(last), "{text}");
        // What is saved of the branch replays, without the partition that it has crossed.
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("branch.json");
        assert_eq!(said(&mut session, &format!("save {}", path.display())).1, 0);
        let again = replay(Box::new(Inside(Arc::new(Register))), &TraceFile::load(&path).unwrap()).unwrap();
        assert_eq!(again.said[1], "every step does what was recorded", "{script}: {:?}", again.said);
        assert_eq!(again.session.model().len(), session.step(), "{script}");
    }
}

#[test]
fn a_violation_outside_the_settings_of_a_test_decides_nothing() {
    let mut session = shown(Register, sample::staged());
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("branch.json");
    let (text, errors) =
        said(&mut session, &format!("go 2; deliver m2; search violation; tree; save {}", path.display()));
    assert!(errors == 0 && text.contains("perhaps no bug:") && text.contains(", perhaps no bug"), "{text}");
    let saved = TraceFile::load(&path).unwrap();
    for (_, format, _) in crate::export::Format::ALL {
        let export = crate::export::export(&Model::whole(saved.clone()), "t", format).unwrap();
        assert!(export.contains("perhaps"), "{format:?}");
    }
    let mut before = shown(Register, saved.clone());
    before.move_to(saved.steps.len() - 1);
    let last = &saved.steps[saved.steps.len() - 1].event;
    let choice = before.choices().into_iter().find(|it| it.message() == last.message()).unwrap();
    let preview = said(&mut before, &format!("preview {}", choice.label)).0;
    assert!(preview.contains("would become false") && preview.contains("perhaps no bug"), "{preview}");
    let by_hand = said(&mut shown(Register, saved.clone()), "step; why").0;
    assert!(by_hand.contains("\n  perhaps no bug") && by_hand.contains("\nperhaps no bug"), "{by_hand}");
    let outcome = replay(Box::new(Inside(Arc::new(Register))), &saved).unwrap().outcome.unwrap();
    assert_eq!(outcome.code, host::shell::ExitCode::BudgetSpent, "{}", outcome.text);
}

#[test]
fn a_branch_is_outside_unless_the_trace_shows_that_its_events_are_allowed() {
    let is_outside = |is_test: bool, script: &str| {
        let mut file = sample::staged();
        file.set_test(is_test.then(trace::file::TestOrigin::default));
        let mut session = shown(Register, file);
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("branch.json");
        let (text, errors) = said(&mut session, &format!("{script}; save {}", path.display()));
        assert_eq!(errors, 0, "{text}");
        TraceFile::load(&path).unwrap().is_outside()
    };
    for (script, expected) in [
        ("go 3; show-delivered; deliver m2", [false, true]),
        ("go 3; crash server1", [true, true]),
        ("go 3; crash server1; switch main", [false, false]),
        ("last; crash server1", [false, false]),
    ] {
        assert_eq!([false, true].map(|is_test| is_outside(is_test, script)), expected, "{script}");
    }
}

#[test]
fn a_step_past_a_prune_is_outside_a_test() {
    for (prunes, expected) in [(false, false), (true, true)] {
        let mut file = sample::violated();
        file.set_test(Some(trace::file::TestOrigin::default()));
        let kind = trace::file::PredicateKind::Prune;
        file.predicates.push(trace::file::PredicateInfo { kind, ..file.predicates[0].clone() });
        let truth = trace::file::Truth { holds: Some(prunes), ..Default::default() };
        file.steps.iter_mut().for_each(|step| step.truth.push(truth.clone()));
        let (tree, engine) = (super::tree::Tree::new("main", file.steps.clone()), Inside(Arc::new(Register)));
        let session = Session::live(file, tree, Box::new(engine), Setup::Arguments(Vec::new()), 0, None);
        assert_eq!(session.model().file().is_outside(), expected);
    }
}

#[test]
fn a_search_says_when_it_lifts_the_partition() {
    let mut file = sample::staged();
    file.network.links_off.push(("client1".to_owned(), "server1".to_owned()));
    let search = |script: &str| {
        said(&mut shown(Register, file.clone()), &format!("{script}; search pending(Write) > 9 within 50")).0
    };
    let (kept, lifted) = (search("go 3"), search("go 3; show-delivered; deliver m2"));
    assert!(kept.contains("some links or timers off") && !kept.contains("all links"), "{kept}");
    assert!(lifted.contains("(with all links and timers on)"), "{lifted}");
}

#[test]
fn an_expression_about_an_unknown_node_gets_a_warning() {
    for command in ["watch server9.term", "search server9.term > 1"] {
        let (text, errors) = said(&mut live(PingPong, "--pings 1"), command);
        assert!(errors == 0 && text.contains("warning: `server9` names no node"), "{text}");
    }
}

#[test]
fn a_search_names_its_crash_budget() {
    let text = said(&mut live(PingPong, "--crashes 2"), "search violation within 5").0;
    assert!(text.contains("with a crash budget of 2, none of the first"), "{text}");
}

#[test]
fn a_save_says_when_it_replaces_another_file() {
    let (mut session, folder) = (shown(Register, sample::violated()), tempfile::tempdir().unwrap());
    let save = format!("save {}", folder.path().join("t.json").display());
    let own = said(&mut session, &format!("go 2; crash server1; {save}; {save}")).0;
    let other = said(&mut session, &format!("switch main; {save}")).0;
    assert!(!own.contains("replacing") && other.contains("replacing that file"), "{own}{other}");
}

#[test]
fn a_drop_is_outside_the_settings_only_on_reliable_links() {
    for (links, expected) in [("at-most-once", false), ("reliable-fifo", true)] {
        let mut session = live(PingPong, &format!("--links {links}"));
        assert_eq!(said(&mut session, "drop m1").1, 0);
        assert_eq!(session.model().file().is_outside(), expected, "{links}");
    }
}

#[test]
fn a_handler_may_assume_the_settings_of_a_test_too() {
    let mut file = sample::panicked();
    file.set_outside(true);
    assert!(said(&mut Session::new(Model::whole(file), None), "step").0.contains("perhaps no bug"));
}

#[test]
fn a_message_that_is_dropped_at_the_start_can_be_put_back_after_a_replay() {
    let mut session = live(PingPong, "--clients 2");
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("branch.json");
    assert_eq!(said(&mut session, &format!("drop m1; deliver m1; save {}", path.display())).1, 0);
    let (text, errors) =
        said(&mut shown(PingPong, TraceFile::load(&path).unwrap()), "go 0; drop x1; deliver m1");
    assert!(errors == 0 && text.contains("from client1"), "{text}");
}

#[test]
fn events_after_the_saved_violation_are_not_those_of_the_test() {
    let mut file = sample::violated();
    let last = file.steps.len() - 1;
    let is_outside = |file: &TraceFile| {
        replay(Box::new(Inside(Arc::new(Register))), file).unwrap().session.model().file().is_outside()
    };
    assert!(!is_outside(&file));
    file.steps[last - 1].truth = file.steps[last].truth.clone();
    assert!(is_outside(&file), "your current code gets past the recorded violation");
}

#[test]
fn a_fault_that_was_saved_after_the_violation_does_not_allow_an_earlier_one() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("branch.json");
    let saved = |file: TraceFile, script: &str| {
        let (text, errors) = said(&mut shown(Register, file), &format!("{script}; save {}", path.display()));
        assert_eq!(errors, 0, "{text}");
        TraceFile::load(&path).unwrap()
    };
    let longer = saved(sample::violated(), "last; crash server1");
    assert!(!longer.is_outside());
    assert!(saved(longer, "go 1; crash server1").is_outside());
}

#[test]
fn a_step_says_that_it_has_more_effects_than_it_lists() {
    let mut file = sample::violated();
    file.steps[0].sent = vec![file.steps[0].sent[0]; 101];
    let text = said(&mut Session::new(Model::whole(file), None), "go 1").0;
    assert!(text.contains("and more than these 100"), "{text}");
}

#[test]
fn a_replayed_part_of_a_run_keeps_its_losses_and_says_which_it_lacks() {
    let mut file = sample::staged();
    file.set_earlier(None);
    file.search.strategy = "run".to_owned();
    file.steps.last_mut().unwrap().lost = vec![0];
    let opened = crate::session::replay_around(Box::new(Inside(Arc::new(Register))), &file, 1).unwrap();
    let today = opened.session.model().file();
    assert!(today.is_of_run() && today.steps.last().unwrap().lost.len() == 1);
    assert!(opened.said[1].starts_with("losses before step 3 are not recorded"), "{:?}", opened.said);
}

#[test]
fn earlier_stages_that_a_replay_computes_are_not_judged_by_the_last() {
    let mut file = sample::staged();
    file.set_earlier(None);
    let opened = crate::session::replay_around(Box::new(Inside(Arc::new(Register))), &file, 1).unwrap();
    assert_eq!(opened.session.model().stage_start(), file.history.len());
}

#[test]
fn a_drop_or_a_refused_restore_never_makes_later_steps_impossible() {
    for (links, script, refusals) in [
        ("at-most-once", "fire t1; deliver m1; deliver m2; go 0; drop m1; switch main; last; deliver m1", 0),
        ("reliable-fifo", "fire t1; deliver m1; deliver m1; drop m1; deliver m1; drop x1; deliver m1", 1),
    ] {
        let (text, errors) = said(&mut live(PingPong, &format!("--links {links}")), script);
        assert!(errors == refusals && !text.contains("cannot happen again"), "{text}");
    }
}

#[test]
fn a_failure_that_no_invariant_shows_stays_on_the_saved_events() {
    let mut file = sample::violated();
    file.steps.pop();
    (file.search.strategy, file.search.found_len) = ("run".to_owned(), 900);
    file.verdict.kind = VerdictKind::TimeUp;
    let mut session = shown(Register, file.clone());
    assert_eq!(session.model().verdict_place(), "some time after");
    let (text, errors) = said(&mut session, "last; crash server1; switch main; last; drop m1; switch main");
    assert!(errors == 0 && text.contains("not for the saved failure"), "{text}");
    let shows = Vec::from_iter(session.branches().into_iter().map(|branch| branch.shows));
    assert_eq!(shows, ["time up, as saved", "", ""]);
    let text = said(&mut session, "go 1; search violation within 1; last; minimize").0;
    assert_eq!(text.matches("not for the saved failure").count(), 2, "{text}");
    let folder = tempfile::tempdir().unwrap();
    let mut saved = |branch: &str| {
        let path = folder.path().join(branch);
        assert_eq!(said(&mut session, &format!("switch {branch}; save {}", path.display())).1, 0);
        TraceFile::load(&path).unwrap()
    };
    let (main, branch) = (saved("main"), saved("main.1"));
    assert_eq!((main.verdict, main.search), (file.verdict, file.search));
    assert!(branch.is_of_run() && branch.verdict.kind == VerdictKind::Explored);
}

#[test]
fn a_drop_takes_all_copies_of_a_message_also_in_a_run() {
    let mut explored = live(PingPong, "--pings 1");
    assert_eq!(said(&mut explored, "fire 1; fire 1").1, 0);
    for strategy in ["run", "bfs"] {
        let mut file = explored.model().file().clone();
        strategy.clone_into(&mut file.search.strategy);
        let mut session = shown(PingPong, file);
        let (text, _) = said(&mut session, "last; drop m1");
        assert!(text.contains("each of 3 copies") && text.contains("is lost from here on"), "{text}");
        assert!(session.model().copies().iter().all(trace::model::Flight::is_lost), "{strategy}");
    }
}

#[test]
fn a_drop_of_an_older_copy_in_a_run_is_listed_and_holds_for_searches() {
    let mut explored = live(PingPong, "--pings 1");
    assert_eq!(said(&mut explored, "fire 1; deliver m1").1, 0);
    let mut file = explored.model().file().clone();
    "run".clone_into(&mut file.search.strategy);
    let mut session = shown(PingPong, file);
    let (text, _) = said(&mut session, "last; drop m2");
    let request = session.model().copies()[0].id;
    assert_eq!((session.lost(), session.model().lost(2)), (vec![request], vec![request]), "{text}");
}

#[test]
fn a_default_save_overwrites_only_the_file_of_its_own_branch() {
    let folder = tempfile::tempdir().unwrap();
    for _ in 0..2 {
        let mut session = live(PingPong, "");
        session.notebook.folder = Some(folder.path().to_owned());
        assert_eq!(
            said(&mut session, "deliver m1; save; save; rename old; go 0; fire t1; rename main; save").1,
            0
        );
    }
    let files = std::fs::read_dir(folder.path()).unwrap().flatten();
    assert_eq!(files.filter(|file| !host::output::is_bookkeeping(&file.path())).count(), 4);
}

#[test]
fn a_save_neither_overwrites_another_session_nor_hides_an_unsaved_branch() {
    let folder = tempfile::tempdir().unwrap();
    for name in ["t-main.2.json", "t-main.2-2.json"] {
        let mut session = shown(Register, sample::violated());
        (session.notebook.path, session.notebook.folder) =
            (Some("t.json".into()), Some(folder.path().into()));
        let (text, _) = said(&mut session, "go 2; crash server1; go 1; crash server1; save; save");
        assert_eq!(text.matches(name).count(), 2, "{text}");
        assert!(session.notebook.unsaved().is_some());
    }
}

#[test]
fn notes_outlive_other_actions_and_a_save_names_those_that_it_leaves_out() {
    let (mut session, folder) = (shown(Register, sample::violated()), tempfile::tempdir().unwrap());
    let script = "go 2; crash server1; note one; rename other; note two; restart server1";
    assert_eq!((said(&mut session, script).1, session.model().file().notes.len()), (0, 2));
    let (text, _) = said(&mut session, &format!("switch main; save {}", folder.path().join("t").display()));
    assert!(
        text.contains("without the notes and bookmarks of branch other")
            && session.notebook.unsaved().is_some(),
        "{text}"
    );
}

#[test]
fn a_trace_stays_as_it_is_if_todays_code_cannot_reach_its_start() {
    let mut file = sample::staged();
    file.set_earlier(None);
    file.origin.options.own.clear();
    let mut session = shown(Changed { says: "with", touchy: false, forgets: false }, file.clone());
    let (text, errors) = said(&mut session, "note precious; crash server1");
    assert!(errors == 1 && text.contains("cannot continue the trace"), "{text}");
    assert_eq!((&session.model().file().steps, session.model().file().notes.len()), (&file.steps, 1));
}

#[test]
fn no_event_is_taken_in_a_state_that_todays_code_does_not_reach() {
    let mut file = sample::violated();
    file.origin.options.own.clear();
    file.origin.options.clients = Some(2);
    let mut session = shown(Changed { says: "from", touchy: false, forgets: true }, file);
    let (text, errors) = said(&mut session, "go 4; crash server1");
    assert!(errors == 1 && text.contains("does not lead to the state of step 4 as it was saved"), "{text}");
    assert!(!text.contains("server1 crashes"), "{text}");
}

/// Pings to a server without state: their order has no effect, which is reported.
#[test]
fn an_irrelevant_order_is_reported() {
    let mut session = live(PingPong, "--clients 2 --pings 1");
    assert_eq!(said(&mut session, "deliver m1; back; deliver m2; deliver m1; deliver m1").1, 0);
    let file = session.model().file();
    let (way, dropped) = super::way(file, &file.steps, None, []);
    let predicate = "every client gets the right results".to_owned();
    let ask = Ask::Orders { races: vec![(1, 3), (9, 12)], predicate };
    let arguments = ["--clients", "2", "--pings", "1"].map(str::to_owned).to_vec();
    let job = Job { setup: Setup::Arguments(arguments), way, from: 0, dropped, ask };
    let reply = driver::perform(&PingPong, &job, &CancelToken::default(), Supervision::none());
    let Ok(Reply::Orders(orders)) = reply else { panic!("orders: {reply:?}") };
    let text: Vec<String> =
        orders.iter().map(|order| crate::panels::order_text(session.model(), order)).collect();
    insta::assert_snapshot!(text.join("\n"), @"3 before 1: it holds; nothing differs");
}

/// Questions and answers survive serialization, which only the real engine uses.
#[test]
fn jobs_and_replies_are_json() {
    let mut session = live(ClientServer, "--clients 1");
    assert_eq!(said(&mut session, "deliver 1; drop 1; fire 1").1, 0);
    let file = session.model().file();
    let (way, dropped) = super::way(file, &file.steps, None, session.lost());
    let job = Job {
        setup: Setup::Arguments(vec!["--clients".to_owned(), "1".to_owned()]),
        way,
        from: 1,
        dropped,
        ask: Ask::Run,
    };
    let again: Job = serde_json::from_str(&serde_json::to_string(&job).unwrap()).unwrap();
    let answers = [&job, &again]
        .map(|job| driver::perform(&ClientServer, job, &CancelToken::default(), Supervision::none()));
    let texts = answers.map(|answer| serde_json::to_string(&answer).unwrap());
    assert_eq!(texts[0], texts[1]);
    let reply: Result<Reply, String> = serde_json::from_str(&texts[0]).unwrap();
    let Ok(Reply::Ran { trace, stuck: None, .. }) = reply else { panic!("it ran: {reply:?}") };
    assert_eq!(trace.steps.len(), 1);
}

/// A server that replies before it persists: a crash in its handler reveals the bug.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Hasty {
    votes: u32,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Vote {
    Ask,
    Granted(u32),
}

impl Node for Hasty {
    type Message = Vote;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<Vote, ()>) {
        ctx.send(ctx.address(), Vote::Ask);
    }

    fn on_message(&mut self, from: Address, message: Vote, ctx: &mut Context<Vote, ()>) {
        if let Vote::Ask = message {
            self.votes += 1;
            ctx.send(from, Vote::Granted(self.votes));
            ctx.persist(self.votes);
        }
    }

    fn on_timer(&mut self, (): (), _: &mut Context<Vote, ()>) {}

    fn recover(&mut self, durable: Option<Durable>, _: &mut Context<Vote, ()>) {
        self.votes = durable.map_or(0, |votes| votes.to().unwrap());
    }
}

struct Votes;

impl Lab for Votes {
    fn name(&self) -> &'static str {
        "votes"
    }
    fn about(&self) -> &'static str {
        "A vote that is lost"
    }
    fn scenario(&self, _: &LabOptions) -> Result<Scenario, String> {
        let mut system = System::new();
        system.add(Address::server(1), Hasty { votes: 0 }).unwrap();
        let (invariants, step_invariants, monitors, goals) = (vec![], vec![], vec![], vec![]);
        Ok(Scenario { system, invariants, step_invariants, monitors, goals, ..Scenario::default() })
    }
}

#[test]
fn a_crash_may_fall_into_a_handler() {
    let mut session = live(Votes, "");
    let (text, errors) = said(
        &mut session,
        "crash server1 m1; restart server1; show-delivered; deliver m1; crash s1 m1 2; tree",
    );
    assert_eq!(errors, 1, "{text}");
    insta::assert_snapshot!(text);
}

/// After 10,000 random actions every branch can be saved, and runs again to the same states.
#[test]
fn ten_thousand_random_actions_break_nothing() {
    let seed = 7;
    let mut random = sample::Random::new(seed);
    let mut session = live(Register, "--clients 2 --mood touchy");
    let entries: Vec<_> =
        TABLE.iter().filter(|entry| !matches!(entry.name, "save" | "quit" | "note")).collect();
    let mut taken = 0;
    for round in 0..10_000 {
        let (name, argument) = match random.below(12) {
            0..6 => {
                let choices = session.choices();
                if choices.is_empty() {
                    ("back", "3".to_owned())
                } else {
                    let label = choices[random.below(choices.len())].label.clone();
                    (if label.starts_with('m') { "deliver" } else { "fire" }, label)
                }
            }
            6 => ("go", random.below(session.model().len() + 1).to_string()),
            7 => (["crash", "restart"][random.below(2)], ["server1", "client1"][random.below(2)].to_owned()),
            8 => ("search", ["goal within 50", "violation within 50"][random.below(2)].to_owned()),
            9 => ("drop", "m1".to_owned()),
            _ => {
                let entry = entries[random.below(entries.len())];
                (entry.name, if random.below(3) == 0 { random.below(9).to_string() } else { String::new() })
            }
        };
        let before = session.branches().len();
        taken += said(&mut session, &format!("{name} {argument}")).1;
        // Enough to choose from, and few enough to finish.
        if session.branches().len() > 12 || session.model().len() > 40 {
            let oldest = session.branches()[0].name.clone();
            said(&mut session, &format!("delete-branch {oldest}"));
            if session.model().len() > 40 {
                said(&mut session, "go 3; branch");
            }
        }
        assert!(!session.branches().is_empty() && session.step() <= session.model().len());
        if round % 500 == 0 {
            let saved = compact(session.model().file());
            assert_eq!(saved.verify(), Ok(()), "seed {seed}, round {round}, {name} {argument}, {before}");
            let opened = replay(Box::new(Inside(Arc::new(Register))), &saved).unwrap();
            assert_eq!(opened.said[1], "every step does what was recorded", "seed {seed}, round {round}");
        }
    }
    assert!(taken < 7_000, "{taken} of the actions made no sense");
    assert!(entry_of(crate::session::action::Action::Deliver).live);
}
