//! The items that commit bea1229 added to [`api`](crate::api), and every method without type parameters at that commit.
//!
//! If this file stops compiling, so do users' programs: change the library, not this file.
#![expect(unused, reason = "compiling is the test")]

macro_rules! methods {
    ($($name:ty { $($method:ident),* })*) => {$(
        const _: () = {
            type Owner = $name;
            $(let _method = Owner::$method;)*
        };
    )*};
}

const _: () = {
    use deploy::{PeerCertificates, Tls, install_tls};
};
const _: () = {
    use deploy::replay::is_complete;
};
const _: () = {
    use driver::{definitions, enter};
};
const _: () = {
    use everyorder::{
        Action, Address, Application, Bound, Check, Client, Context, Data, Durable, Guidance, Lab, LabOption,
        Links, Model, Node, Options, Outcome, Part, Predicate, Protocol, Report, StepPredicate, System,
        TimerLength, Verdict, View, Workload, foreign, linearizability, main, predicate, runner, search,
        testing, trace,
    };
};
const _: () = {
    use foreign::{Audit, CheckError, Checked, Codec, Foreign, Host, Identity, Opaque, Outputs, check};
};
const _: () = {
    use format::{Choice, Files, GradedTree, declared_modules, lab_of, newer_schema, other_layout, stubs};
};
const _: () = {
    use framework::testing::{
        Action, Bound, Call, Calls, Guidance, Healing, Links, Shape, collect_calls, within_budget,
    };
};
const _: () = {
    use paxos::predicates::proposes;
};
const _: () = {
    use primarybackup::predicates::guidance;
};
const _: () = {
    use raft::predicates::{
        changes_happen_once, describe_shape, handover_stops_commands, matching_entries_stay,
        new_voters_have_caught_up, pre_votes_keep_the_term,
    };
};
const _: () = {
    use runner::Ending;
};
const _: () = {
    use search::{
        BreadthFirst, Findings, GUIDED_STEPS, Guided, Random, Reach, Reduction, Searched,
        can_always_finish_within, guided, keep_going,
    };
};
const _: () = {
    use search::record::{new_messages, system_of};
};
const _: () = {
    use shell::{LINKS_OPTION, Standalone, check_workload, command, program};
};
const _: () = {
    use supervisor::Capture;
};
const _: () = {
    use testkit::{Drawn, Script};
};
const _: () = {
    use trace::code::{digest, handlers, locate, source, source_path, suspects};
};
const _: () = {
    use trace::file::{Site, SiteKind, Sites, TestOrigin};
};
const _: () = {
    use trace::question::{BREAKPOINT, DEBUG, RERUN};
};

literals! {
    deploy::PeerCertificates { certificate, key, authority }
    framework::testing::predicate::Blame { node, field }
    framework::testing::predicate::Step<'static> { before, event, after }
    trace::file::Site { kind, file, line, function, subject, digest }
    trace::file::TestOrigin { suite, name, seed, stage, number }
    trace::file::TraceFile { format, version, tool, origin, network, search, verdict, predicates, nodes, pool,
        messages, history, start, steps, notes, marks, view, unknown }
}

exhaustive! {
    framework::testing::predicate::Parts { Whole, EachNode(_), EachPair(_) }
    primarybackup::Message { Ping { view }, GetView, ViewReply(_), Request(_), Reply(_), Transfer { view,
        application }, Transferred { view }, Forward { view, command }, Executed { view, client, sequence } }
}

methods! {
    clientserver::SimpleClient { new }
    clientserver::LabClients { of }
    clientserver::KvCommand { key }
    clientserver::SimpleServer { new }
    deploy::Change { apply, between }
    deploy::Clients { are_done, names, operations, response_count, results, unreachable }
    deploy::Cluster { act, clients, create, grow, join, kill, open, plan, play, process, renew, restore, run,
        start, status, stop, wait_until_ready, without_durable_state }
    deploy::PeerCertificates { check }
    deploy::Callers { question, status }
    deploy::LogError { is_full }
    deploy::LogReader { durable, header, open, saved, torn }
    deploy::LogWriter { append, create, is_empty, len, path, sync }
    deploy::Plan { active, backup, is_protected, key, load, save }
    driver::Demo { find, main, print }
    everyorder::Check { accept_bound, assert_ok, assert_violates, crashes, guided, keep_going, links,
        max_depth, max_states, new, of, prune, random, reduce, run }
    everyorder::Model { action, goal, guidance, invariant, links, monitor, new, step_invariant, system }
    everyorder::Protocol { new, with_bounds, with_options, with_workload }
    everyorder::Report { is_ok }
    format::Choice { current, labs, of, stated_in, switched_to }
    format::GradedTree { hash, new }
    format::Edition { name }
    format::Handout { changed_course_files, changed_student_files, is_skeleton, is_unchanged, may_be_students,
        new, read, to_json }
    format::Judgement { word }
    format::Results { earned, failing, parse, passed, read }
    format::Update { bring_to, of, scratch }
    framework::linearizability::Verdict { is_consistent, is_inconsistent }
    framework::linearizability::Explanation { consistency, consistent_until, core, is_minimal, part, sentence,
        text }
    framework::linearizability::Monitor { explain, initial, name, observes, step }
    framework::testing::predicate::Part { name_of }
    framework::testing::predicate::Outcome { blame, holds, is_ok, progress, reason, so_far }
    framework::testing::predicate::Predicate { always, and, check, conjuncts, each_part, explained, implies,
        name, never, not, or, parts }
    framework::testing::predicate::StepPredicate { check, explained, is_of_node, name }
    framework::testing::Action { budget, budget_per_node, delay, limit, shared_budget, value }
    framework::testing::Delivery { addresses, heal, link, may_deliver, may_fire, network, node, node_timers,
        receiver, reconnect, sender, timers }
    framework::testing::Event { handler, node }
    framework::testing::Guidance { healing, shape, with_healing }
    framework::testing::Healing { applies, check, name, patience, within }
    framework::testing::Shape { counter, counters, facts, value }
    framework::testing::Bound { new }
    framework::testing::LabOptions { commands, quoted }
    framework::testing::Summary { of_fields }
    framework::testing::Links { consume, keep_order, name }
    framework::testing::Local { action, actions, cancelled, encode, encode_into, handle,
        handle_unsaved, is_choosing, new, new_down, node_bytes, rebuild, shares_budget, spent, suspended,
        with_node }
    framework::testing::System { add_action, add_any, add_down, is_down, is_empty, len, links, new, nodes,
        set_links }
    framework::testing::ReadSet { depends_on, network, nodes, union }
    framework::testing::View<'static> { addresses, any_node, durable, envelopes, is_up, new, read_set, timers,
        worker, workers }
    framework::testing::Worker<'static> { address, command_count, command_text, is_done, result_count,
        result_kind, result_text, results_text, same_results, sent_count, type_names, wrong_result }
    framework::testing::DurableEncoder { encode }
    framework::testing::LargePart { all, bytes, is_saved_in }
    framework::testing::Payload { bytes, encoded, is_encoded, kind, like, type_name, value }
    framework::testing::Renamings { locals, payloads }
    framework::testing::PendingTimer { is_action, is_choice, is_offer }
    framework::testing::TimerQueue { as_slice, clear, fireable, offers, remove, set, timers }
    framework::testing::Value { at, changes, collections, longest_collection }
    framework::Address { client, label, named, number, numbered, server }
    framework::TimerLength { at_least, at_most, is_cancel }
    paxos::synod::Proposer { new }
    paxos::PaxosClient { new }
    paxos::PaxosServer { changing, new }
    pingpong::PingClient { new }
    primarybackup::StoreClient { new }
    primarybackup::StoreServer { new }
    raft::AdminClient { new }
    raft::AdminParser { servers, workload }
    raft::RaftClient { new }
    raft::Configuration { is_joint, members }
    raft::RaftServer { limit_message_size, new, snapshot_on_demand }
    runner::Chaos { seeds, threads }
    runner::ChaosFailure { failure, schedule, seed, shrunk }
    runner::Ending { failure, trace }
    runner::Failure { at, kind, seed, timerless, trace, waits }
    runner::FailureKind { is_final, is_same_finding, word }
    runner::Latency { between, fixed, long_tail }
    runner::Nemesis { clock_rates, crashes, every, isolations, one_way_cuts, pauses, schedule, splits }
    runner::Network { copies, heal, latency, link, may_deliver, may_fire, network, node, node_timers,
        receiver, reconnect, reliable, sender, timers, unreliable }
    runner::Operation { returned_at }
    runner::Operations { list, observe }
    runner::Wait { length }
    runner::Run { act, add_any, check, check_invariants, check_waits, crash, crash_in_handler, ending,
        events_handled, max_wait, new, now, operations, remove, restart, run_for, running, state_size, trace,
        traffic, wait_for, wait_for_clients }
    runner::Running { handlers, stop }
    runner::RunningHandler { elapsed, handler }
    runner::Action { addresses, apply }
    runner::Schedule { and, at, entries, is_empty, len, new }
    runner::Settings { check, invariant, real_time, schedule, simulated, step_invariant }
    runner::Timers { choose, clear, fire, new, next, retire, set, set_rate, update }
    runner::Trace { events, is_empty, len }
    runner::Traffic { between, entries, of_kind, sent_by, sent_to, total }
    search::record::Asked { of }
    search::record::Recorder<'static> { encode_start, fail, finish, new, panic, start, step, steps }
    search::BreadthFirst<'static> { max_handler_calls, new, reduce, run, run_on_disk, run_with }
    search::Disk { or_resume }
    search::Faults { addresses, crashes, is_off, may_crash, node, restarts }
    search::Target<'static> { is_reached_by, new, within }
    search::GoalPart { is_missing }
    search::Missed { lines }
    search::NearMiss { history, missing }
    search::Follower<'static> { at, name, outcome, see_states }
    search::Peers { join, me }
    search::ProfileRow { advice }
    search::Random { below, new, percent }
    search::Results { goal_state }
    search::Stats { bytes_per_state, memo_hit_rate, states_per_second }
    search::Verdict { is_same_finding, word }
    search::Settings { crashes, goal, invariant, max_depth, max_states, monitor, prune, restarts,
        step_invariant, stuck_unless, threads }
    search::State { addresses, depth, drop_pending_messages, encode, events, fault_events, history, initial,
        is_same_state, links, local, network, step, supervised, undrop_messages, undrop_messages_from,
        undrop_messages_to, view }
    shell::Console<'static> { buffered, clap, relative, written }
    shell::ExitCode { from_number, meaning, number, table }
    shell::Standalone { declare, get, lab }
    shell::Workspace { about, check, find, labs, of_project, of_this_program, trace_path }
    supervisor::Capture { finish, start }
    supervisor::Child { enter, finish }
    supervisor::Cause { problem }
    supervisor::Journal { begin, create, join, last_progress, notes }
    supervisor::Noted<'static> { next }
    supervisor::CancelToken { cancel, is_canceled }
    supervisor::Supervision { fate, fate_of, is_off, none, note, note_text, progress, still_works }
    supervisor::Supervisor { run }
    testkit::Failed { message }
    testkit::Drawn { crashes, sparing }
    testkit::Part { hint, new, points, section, table, test }
    testkit::Test { backstop_secs, credit, memory_mib, points, run, search, states, unit, unreliable }
    testkit::RunTest { real_time, seed, simulated, start }
    testkit::Script { crash, deliver, fire, reaches, restart, state, step }
    testkit::Explored { stats }
    testkit::Reached { all, goal, state, stats }
    testkit::SearchTest { invariant, lab, monitor, script, seed, stage, start, step_invariant }
    testkit::UnitTest { seed }
    trace::file::Site { action, new }
    trace::file::TestOrigin { is_own }
    trace::file::TraceFile { event_count, events, is_of_a_lab, is_of_run, links, load, node, node_of, parse,
        restarts, save, set_links, set_sites, set_test, sites, test, verify }
    trace::file::Finding { is_absence }
    trace::file::Timer { is_action, is_choice, of }
    trace::file::Encoded { bytes, digits }
    trace::file::Happening { message, timer }
    trace::file::Step { of }
    trace::model::diff::Sign { character }
    trace::model::diff::Part { path, sign }
    trace::model::expression::Expression { at, next_change, parse, since, text }
    trace::model::line::Line { all, append, fit, fits, is_empty, joined, new, pad_to, spans, text, trim_end,
        width }
    trace::model::predicates::PredicateRow { first_finding, flips, holds, is_broken }
    trace::model::spacetime::Layout { apart, gutter, new, x }
    trace::model::spacetime::Routes { all }
    trace::model::spacetime::Diagram<'static> { header, lanes, mark, row, rows }
    trace::model::tree::TreeRow { line, whole }
    trace::model::tree::Folds { all_open, forget_below, set }
    trace::model::why::Blamed { all, text }
    trace::model::why::Why { last_otherwise, new, substitutes }
    trace::model::Model { acting, address, along, arrivals, branch, brief_event, broken, cause, chain, ends,
        fails_at, field_called, field_name, field_text, file, finding, first_sent, first_violation, flights,
        found, full, full_path, future, has_sites, headline, history, is_empty, is_failure, label, lanes,
        last_write, len, lost, message, new, next_arrival, next_of_node, node_called, nodes, number, past,
        people, pool, predicates, previous_of_node, repeats, sending_step, sentence, setting_step, sites,
        state, step, step_called, steps_of, take_file, timers_with_steps, type_name, walk_back, why, writes }
    trace::question::Job { of_events }
    trace::sample::Random { below, new }
    trace::values::Values { add, add_entry, check, entry, find, is_empty, len, value }
}

/// An adapter with only the required items, checked as users do. It covers the generic methods.
#[derive(Debug)]
struct Library;

impl foreign::Foreign for Library {
    type Live = u8;
    type View = u8;
    type Message = ();
    type Timer = ();
    type Disk = ();

    fn start(&self, _: Option<()>, _: &mut foreign::Outputs<Self>) -> u8 {
        0
    }
    fn on_message(&self, _: &mut u8, from: everyorder::Address, (): &(), out: &mut foreign::Outputs<Self>) {
        out.send(from, ());
    }
    fn on_timer(&self, _: &mut u8, (): &(), _: &mut foreign::Outputs<Self>) {}
    fn view(&self, live: &u8) -> u8 {
        *live
    }
}

fn check(node: impl everyorder::Node) {
    use everyorder::{Action, Address, Check, Links, Model};
    let library = |host: &foreign::Host| Model::new().foreign(host, Address::server(1), Library);
    Check::foreign(foreign::Identity::View, library).guided(1).accept_bound().assert_ok();
    let model = Model::new().node(Address::server(1), node).action(Action::new(()).budget(1));
    Check::new(model).links(Links::Fifo).configure(|settings| settings.symmetry = true).assert_ok();
}
