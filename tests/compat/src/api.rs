//! The public names of commit cf03cfa, a literal of each struct whose fields are all public, and an exhaustive match on each enum.
//!
//! If this file stops compiling, so do users' programs: change the library, not this file.
#![expect(unused, reason = "compiling is the test")]

macro_rules! literals {
    ($($name:ty { $($field:ident),* })*) => {$(
        const _: () = {
            fn rebuild(value: $name) {
                type Literal = $name;
                let _literal = Literal { $($field: value.$field),* };
            }
        };
    )*};
}

macro_rules! exhaustive {
    ($($name:ty { $($variant:ident $(($($tuple:tt)*))? $({ $($field:ident),* })?),* })*) => {$(
        const _: () = {
            fn inspect(value: &$name) {
                type Enum = $name;
                match value { $(Enum::$variant $(($($tuple)*))? $({ $($field),* })? => {})* }
            }
        };
    )*};
}

const _: () = {
    use clientserver::{
        AmoApplication, AmoCommand, AmoResponse, Appends, CLIENT_RETRY, ClientServer, ClientTimer, Context,
        DEFAULT_WORKLOAD, KvCommand, KvParser, KvResponse, KvStore, KvWorkload, LabClients, Message, Said,
        SimpleClient, SimpleServer, append_append_get, append_different_key_workload,
        append_same_key_workload, appends_linearizable, different_keys_infinite_workload,
        put_append_get_workload, put_get_workload, put_workload, responses_linearizable, responses_match,
        simple_workload, store_linearizable, store_specification,
    };
};
const _: () = {
    use deploy::{
        Batch, Callers, Change, ClientError, Clients, Cluster, ClusterError, DiskError, Entrance, Event,
        Gateway, Header, LogError, LogReader, LogWriter, NewNodes, Observer, Plan, PlanError, ServerError,
        Status, enter, enter_with, logs, nodes, serve,
    };
};
const _: () = {
    use deploy::replay::{
        Cut, Finding, Problem, ReplayError, Replayed, Settings, Window, client, header, replay,
    };
};
const _: () = {
    use driver::{Demo, lab_main, lab_main_with, perform};
};
const _: () = {
    use format::{
        CHANGES, Edition, Handout, HandoutError, Header, Judgement, Kind, LastRun, Line, Parts, Results,
        Selection, StageRecord, SubmissionInfo, TestRecord, Update, UpdateError, VENDORED, VERSION, escaped,
        hash, hash_files, is_graded, is_vendored, sections, vendor_serves, without_vendored,
    };
};
const _: () = {
    use format::csv::{of_run, row};
};
const _: () = {
    use format::gradescope::{file, of_run, test};
};
const _: () = {
    use format::junit::{of_run, of_submission};
};
const _: () = {
    use framework::{Address, Application, Client, Context, Data, Durable, Node, Part, TimerLength};
};
const _: () = {
    use framework::linearizability::{
        ApplicationSpecification, COLUMNS, Consistency, End, Explanation, History, HistoryError, Monitor,
        MonitorError, MonitorStep, Operation, STEPS_MAX, Specification, Style, TimedStep, Verdict,
        WorkerStep, check, explain, judge,
    };
};
const _: () = {
    use framework::testing::{
        AnyEffect, AnyNode, AnyResult, AnyWorker, Blame, Change, ClientWorker, CommandParser, ContextOf,
        DecodeError, Delivery, DurableEncoder, DurablePiece, During, Effect, Effects, Embedding, EncodeError,
        Envelope, Event, Exchange, Expectation, HandlerFault, Interrupted, Lab, LabOption, LabOptions,
        LargePart, Local, Locals, NextCommand, Outcome, ParseAddressError, Parts, Payload, PendingTimer,
        Predicate, ReadSet, Renamings, Scenario, Sent, Source, Step, StepPredicate, Stimulus, Summary,
        System, SystemError, TimerQueue, Unsaved, Value, View, Worker, Workload, WorkloadError, WrongResult,
        decode, encode, encode_into, ignored_fields, variants,
    };
};
const _: () = {
    use framework::testing::guard::{Panic, catch};
};
const _: () = {
    use framework::testing::predicate::{
        Blame, Outcome, PROGRESS_MAX, Part, Parts, Predicate, Quantifier, Step, StepPredicate,
        all_results_match, all_results_same, any_results_match, client_done, client_has_results,
        clients_done, contains_envelope_matching, contains_message_matching, none_decided, result_predicate,
        results_have_kind, results_ok, results_predicate, sequentially_consistent,
    };
};
const _: () = {
    use paxos::{
        CLIENT_RETRY, Context, Design, HEARTBEAT_INTERVAL, Handout, Inspect, LEADER_TIMEOUT, MEMBERS, Paxos,
        PaxosClient, PaxosServer, Reconfigurable, SlotStatus, Timer, changing_system, members, summary,
        system,
    };
};
const _: () = {
    use paxos::predicates::{
        Group, chosen_by_majority, chosen_commands_never_change, chosen_somewhere, cleared_when_all_executed,
        decide_next, has_command, has_hole, has_status, knows_chosen, markers_in_order,
        members_are_those_of_the_store, members_of_a_slot_never_change, nothing_runs_ahead,
        one_command_a_slot, one_set_of_members_a_slot, results_are_chosen, slots_are_never_emptied,
    };
};
const _: () = {
    use paxos::synod::{
        Acceptor, Accepts, Context, Decides, Design, Handout, Message, Proposal, Proposer, RETRY, Timer,
        acceptor, agreement, decided, decided_by_majority, has_accepted, has_decided, invariants, proposer,
        someone_decided, system, validity,
    };
};
const _: () = {
    use paxos::{Ballot, Message, Slot, Slots, Snapshot, Value};
};
const _: () = {
    use pingpong::{
        Context, PING_TIMER, Ping, PingClient, PingMessage, PingParser, PingPong, PingServer, PingTimer, Pong,
    };
};
const _: () = {
    use primarybackup::{
        CLIENT_RETRY, Context, Design, Handout, InspectServer, InspectViewServer, Message, MessageOf,
        PING_CHECK_INTERVAL, PING_INTERVAL, PrimaryBackup, StoreClient, StoreServer, Timer, VIEW_SERVER,
        View, ViewServer, system,
    };
};
const _: () = {
    use primarybackup::predicates::{
        finished_appends_are_kept, has_started, has_value, is_in_view, view_above, views_follow_each_other,
    };
};
const _: () = {
    use raft::{
        AdminClient, AdminCommand, AdminParser, AdminReply, AdminRequest, AdminResponse, AdminWorkload,
        CLIENT_RETRY, Configuration, Context, Design, ELECTION_TIMEOUT, EntryKind, EntryView,
        HEARTBEAT_INTERVAL, Handout, Inspect, Options, Raft, RaftClient, RaftServer, Reconfigurable, Role,
        SnapshotView, Timer, add_servers, server_addresses, summary, system,
    };
};
const _: () = {
    use raft::predicates::{
        Group, commit_index_never_decreases, committed, committed_entries_never_change,
        committed_on_majority, configurations_are_well_formed, discarded, durable_state_is_current,
        durable_state_survives, earlier_configurations_are_committed, election_safety,
        entries_are_made_by_leaders, finished_changes_are_committed, has_command, has_role, in_term_after,
        indexes_in_order, last_applied_never_decreases, last_term_is, leader_append_only,
        leader_completeness, leader_has_majority, leaders_were_candidates, leads, leads_after, log_matching,
        logs_are_compacted, newest_configuration_is_used, one_active_leader, one_vote_a_term,
        only_own_term_is_counted, only_voters_campaign, reads_make_no_entries, results_are_committed,
        snapshot_in_order, snapshot_is_persisted, snapshots_agree, snapshots_never_get_older, some_leader,
        some_leader_after, state_machine_safety, store_has, store_matches_log, stores_agree, term_above,
        terms_grow_along_a_log, terms_never_decrease, voted,
    };
};
const _: () = {
    use raft::{
        AppendEntries, AppendEntriesReply, Entry, InstallSnapshot, Membership, Message, Payload, PreVote,
        PreVoteReply, RequestVote, RequestVoteReply, Snapshot, TimeoutNow,
    };
};
const _: () = {
    use runner::{
        Action, Chaos, ChaosFailure, Check, ClockRate, Count, End, Failure, FailureKind, Interactive,
        Latency, Mode, Nemesis, Network, Note, Observer, Operation, Operations, Rate, Run, RunError, Running,
        RunningHandler, Schedule, Scope, Seen, Settings, TimedEvent, Timers, Trace, Traffic, Wait,
    };
};
const _: () = {
    use search::{
        Budget, CanFinish, CancelToken, Coverage, Delivery, Disk, DiskError, Faults, FinishAnswer, Follower,
        GoalPart, HandlerCoverage, HandlerFault, Held, Lost, Missed, NODES_MAX, NearMiss, Obstacles,
        PROCESSES_MAX, Peers, Probe, Profile, ProfileItem, ProfileRow, Progress, ProgressCallback, RandomDfs,
        Repeat, ReplayError, Results, Settings, Share, State, Stats, StepError, Target, Trace, Trap, Verdict,
        bfs, bfs_from, bfs_on_disk, bfs_with, can_always_finish, can_always_finish_from, is_one_minimal,
        livelock, minimize, profile, random_dfs, replay, shorten,
    };
};
const _: () = {
    use search::record::{Asked, Recorder, fault, network, record, record_with_goals, snapshot};
};
const _: () = {
    use shell::{Answer, Console, ExitCode, Workspace, WorkspaceError, line, on_terminal, quoted};
};
const _: () = {
    use supervisor::{
        Activity, CancelToken, Cause, Child, Death, FatalInput, Journal, Note, Noted, Output, Progress,
        ProgressCallback, Supervised, Supervision, Supervisor, address_space, default_limit, digest_of_text,
        limit_memory,
    };
};
const _: () = {
    use testkit::{
        Aimless, Body, Covering, Explored, Failed, Header, Judgement, Kind, Part, Perhaps, Reached, RunTest,
        SearchTest, Stage, StageRecord, Starts, StillPossible, Test, TestRecord, ToGoal, UnitTest, VERSION,
        check, main,
    };
};
const _: () = {
    use trace::{Model, TraceFile, TraceFileError};
};
const _: () = {
    use trace::file::{
        BlamedField, EXPLORED, Encoded, Finding, Happening, Interrupted, Mark, Message, MessageId, Network,
        NodeInfo, NodeState, Note, Options, Origin, PredicateInfo, PredicateKind, Search, Start, Step, Timer,
        TraceFile, TraceFileError, Truth, View,
    };
};
const _: () = {
    use trace::model::{Model, People};
};
const _: () = {
    use trace::model::cause::{Cause, Link, Via};
};
const _: () = {
    use trace::model::diff::{
        FieldChange, Part, Sign, changes, parts, same_kind, size, smallest, timer_changes, timers,
    };
};
const _: () = {
    use trace::model::expression::{Datum, Expression};
};
const _: () = {
    use trace::model::field::{DURABLE, Field, Found, TIMERS, UP, at, find, shown};
};
const _: () = {
    use trace::model::label::{brief, count, full, nanoseconds, timer_length};
};
const _: () = {
    use trace::model::line::{Line, Role, Span, harmless};
};
const _: () = {
    use trace::model::pending::{PendingMessage, PendingTimer, messages, timers};
};
const _: () = {
    use trace::model::predicates::PredicateRow;
};
const _: () = {
    use trace::model::spacetime::{
        Column, Diagram, Form, Layout, Marks, Routes, abbreviations, is_duplicate, is_no_op, overview,
        sent_text,
    };
};
const _: () = {
    use trace::model::tree::{Fold, Folds, TreeRow, name_width, rows};
};
const _: () = {
    use trace::model::why::{Blamed, Meeting, Race, Why, narrowed, substitutes};
};
const _: () = {
    use trace::numbers::{bytes, count, counted, grouped, rough, seconds};
};
const _: () = {
    use trace::question::{Aim, Ask, Job, Order, Reply, Setup, Stuck};
};
const _: () = {
    use trace::sample::{
        Random, crashed, demo, different_entries, double_vote, named, panicked, random, staged, unevaluated,
        violated,
    };
};
const _: () = {
    use trace::text::{
        Layout, UNCUT, body, columns, event, fit, folded, lines, one_line, verdict, way, wrapped,
    };
};
const _: () = {
    use trace::values::{Entry, ValueId, Values, ValuesError};
};

literals! {
    clientserver::AmoCommand<()> { client, sequence, command }
    clientserver::AmoResponse<()> { sequence, response }
    clientserver::LabClients { workloads, invariants, monitors }
    clientserver::ClientTimer { sequence }
    deploy::Batch { time, events, change }
    deploy::Header { lab, options, node, program, start, saved, durable }
    deploy::Status { node, process, start, events, fields, ready, unreachable }
    deploy::replay::Cut { node, sender, events }
    deploy::replay::Finding { problem, window }
    deploy::replay::Replayed { events, restarts, compared, checks, skipped, unchecked, cut, finding }
    deploy::replay::Settings { max_time, steps }
    deploy::replay::Window { before, nodes, network, events }
    driver::Demo { name, command, introduction, system, settings, goals, next }
    format::Edition { version, hash, grading_hash }
    format::Handout { schema, edition, labs, suites, student_files, course_files, selection }
    format::Selection { labs, parts }
    format::Header { schema, run, part, lab, title, points, tests, hint, executable, handout }
    format::Results { header, tests }
    format::StageRecord { name, verdict, ended, goal, states, depth, seconds }
    format::TestRecord<()> { test, number, kind, claim, section, points, earned, verdict, cause, detector,
        message, stage, stages, seed, states, seconds, trace, steps, cluster, replayed, block, page,
        transcript, handout, before, waived, earned_in_run, comment }
    format::LastRun { suite, earned, points, passed, tests, stale }
    format::SubmissionInfo { schema, handout, content, runs }
    framework::linearizability::Operation<(), ()> { client, command, invoked_at, end }
    framework::linearizability::MonitorStep { residual, outcome }
    framework::testing::Envelope { from, to, message }
    framework::testing::Interrupted { event, before }
    framework::testing::HandlerFault { node, node_type, handler, problem }
    framework::testing::Exchange { at, client, message, is_request }
    framework::testing::LabOption { name, help, default }
    framework::testing::LabOptions { servers, clients, workload, seed, own }
    framework::testing::Scenario { system, invariants, step_invariants, monitors, goals }
    framework::testing::Summary { fields, ready }
    framework::testing::During<'static> { stimulus, before }
    framework::testing::Unsaved { sent, persisted }
    framework::testing::Blame { node, field }
    framework::testing::Step<'static> { before, event, after }
    framework::testing::WrongResult { index, command, response, expected }
    framework::testing::PendingTimer { timer, length }
    framework::testing::Change { path, before, after }
    framework::testing::guard::Panic { text }
    framework::testing::predicate::Part { name, outcome }
    paxos::synod::Proposal { number, value }
    paxos::Ballot { round, leader }
    paxos::Slot { ballot, value, chosen }
    paxos::Snapshot { executed, application, members }
    primarybackup::View { number, primary, backup }
    raft::AdminReply { sequence, response }
    raft::AdminRequest { sequence, command }
    raft::Configuration { voters, outgoing, learners, learners_next }
    raft::EntryView<'static> { term, kind }
    raft::SnapshotView<'static> { last_included_index, last_included_term, configuration }
    raft::Options { snapshot_every, noop, read_index, pre_vote, check_quorum, pipelining }
    raft::Entry { term, payload }
    raft::Membership { configuration, requests }
    raft::Snapshot { last_included_index, last_included_term, membership, application }
    runner::Operation { client, index, command, invoked_at, end }
    runner::Wait { client, command, since, until, answered, exchanged }
    runner::Note { at, after_events, text }
    runner::TimedEvent { at, event }
    runner::Count { sent, delivered, lost, duplicated, bytes }
    search::Disk { folder, resume, interval }
    search::CanFinish { answer, search }
    search::Probe { sampled, reached, at_rest, events_max }
    search::Trap { state, trace, traps, at_rest, goal_states, exhausted }
    search::GoalPart { name, nearest, asked, holds }
    search::Held { place, kinds }
    search::Missed { goals, obstacles }
    search::NearMiss { goal, trace, state, states, at_rest, parts }
    search::Obstacles { held_messages, held_timers, never_delivered, never_fired, without_effect, never_sent,
        never_set, prunes }
    search::Share { states, sent, waited, elapsed }
    search::Profile { states, rows, repeats, search }
    search::ProfileRow { item, distinct, without, bounds }
    search::Repeat { node_type, message, repeated, changed, example }
    search::RandomDfs { seed, probes }
    search::ReplayError { number, event, cause }
    search::Coverage { exhausted, complete_depth, commutation, symmetry, faults, handlers, never_delivered,
        prunes, ignored_fields, unknown_receivers, growth, most_varied, passed_over, vacuous_invariants }
    search::HandlerCoverage { node_type, handler, inputs, effective }
    search::Results { verdict, trace, goal_states, missed, stats, coverage }
    search::Stats { states, generated, depth, levels, represented, digests, handler_calls, memo_misses,
        components, locals, messages, bytes, probes, elapsed }
    search::Trace { start, events, found_len }
    search::Settings { invariants, step_invariants, monitors, goals, prunes, stuck, delivery, faults,
        max_depth, max_states, max_time, max_memory, threads, max_goal_states, handler_time, commutation,
        symmetry, minimize, explain_missed, progress, cancel, supervision }
    search::record::Asked { supervision, invariants, step_invariants, monitors, goals, prunes }
    shell::Answer { code, out, err }
    shell::Console<'static> { out, err, progress, terminal, width, here }
    shell::Workspace { root }
    supervisor::Death { cause, at }
    supervisor::Progress { states, depth, frontier, expanded, probes, bytes, max_bytes, elapsed }
    supervisor::FatalInput { digest, activity, problem, hangs }
    supervisor::Note { activity, node, text, digest, sequence }
    supervisor::Supervision { journal, fatal, pass_over_fatal, thorough, try_debug, keep_traces }
    supervisor::Supervised { result, deaths, unrepeated, stdout, stderr }
    supervisor::Supervisor { request, memory, time, handler_time, pass_over_fatal, max_runs, cancel, progress
        }
    trace::TraceFile { format, version, tool, origin, network, search, verdict, predicates, nodes, pool,
        messages, history, start, steps, notes, marks, view, unknown }
    trace::file::PredicateInfo { kind, name }
    trace::file::Truth { holds, reason, blame }
    trace::file::Note { step, text, by }
    trace::file::Mark { step, name }
    trace::file::View { watch }
    trace::file::Origin { lab, command, options }
    trace::file::Options { servers, clients, workload, seed, own }
    trace::file::Network { links_off, timers_off }
    trace::file::Search { strategy, states, depth, invariants, prunes, found_len }
    trace::file::Finding { kind, name, reason, blame, round }
    trace::file::BlamedField { node, field }
    trace::file::NodeInfo { address, type_name }
    trace::file::Message { from, to, value, kind }
    trace::file::Timer { value, kind, min_ns, max_ns }
    trace::file::NodeState { fields, timers, durable, up }
    trace::file::Start { nodes, network, lost, truth, encoded }
    trace::file::Encoded { nodes, network }
    trace::file::Interrupted { event, before }
    trace::file::Step { event, after, sent, lost, fault, log, truth }
    trace::model::People<'static> { notes, marks, view }
    trace::model::cause::Link { step, via }
    trace::model::diff::Part { label, key, before, after }
    trace::model::diff::FieldChange { field, sign, before, after }
    trace::model::field::Field { node, path }
    trace::model::line::Span { text, role }
    trace::model::pending::PendingMessage { id, sent, arrived, arrives, blocked }
    trace::model::pending::PendingTimer<'static> { timer, set, blocked }
    trace::model::predicates::PredicateRow { kind, name, truth, is_finding }
    trace::model::spacetime::Column { node, x, name }
    trace::model::spacetime::Layout { width, ascii, number_width, form, columns, hidden, names, spelled_width
        }
    trace::model::spacetime::Marks { selected, highlighted, blamed, walked, bookmarks, notes, found }
    trace::model::tree::TreeRow { field, depth, label, sign, before, after, size, fold }
    trace::model::why::Blamed { field, name, value, since, stands_for }
    trace::model::why::Meeting { node, first, first_for, second, second_for, changes }
    trace::model::why::Race { node, first, second, sent }
    trace::model::why::Why { predicate, step, holds, reason, since, changes, blamed, past, outside, meetings,
        races }
    trace::question::Job { setup, way, from, dropped, ask }
    trace::question::Stuck { step, why }
    trace::question::Order { first, second, trace, replaced, skipped, holds, differs }
    trace::text::Layout { width, max_lines, next }
}

exhaustive! {
    clientserver::KvCommand { Get { key }, Put { key, value }, Append { key, value } }
    clientserver::KvResponse { GetResult { value }, KeyNotFound, PutOk, AppendResult { value } }
    clientserver::Message { Request(_), Reply(_) }
    clientserver::Said<'static, (), ()> { Command(_), Response(_) }
    deploy::Event { Init, Restart, Deliver { from, start, number, saved }, Request { from, message }, Fire {
        place } }
    deploy::replay::Problem { Violated { invariant, outcome }, Panicked(_), PredicatePanicked { name, panic },
        CrashViolates { invariant, outcome }, NotAPath { node, why } }
    format::HandoutError { Missing(_), Damaged(_), Newer(_) }
    format::Judgement { Pass, Fail, Inconclusive }
    format::Kind { Unit, Run, Unreliable, Search }
    format::Line<()> { Run(_), Test(_) }
    format::UpdateError { Handout(_), Io { doing, path, error }, Altered(_), Itself, OtherDependencies }
    framework::linearizability::Consistency { Linearizable, SequentiallyConsistent }
    framework::linearizability::Verdict { Consistent { orders }, Inconsistent { part }, Undecided { steps } }
    framework::linearizability::Style { Unicode, Ascii }
    framework::linearizability::End<()> { Returned { at, response }, Pending, Crashed { at } }
    framework::linearizability::WorkerStep<'static> { Started { after }, Handled { before, after }, Crashed {
        before, during } }
    framework::testing::AnyEffect { Send { to, message }, SetTimer { timer, length }, Persist(_) }
    framework::testing::Event { Deliver(_), Fire { node, timer }, Crash { node, during }, Restart { node } }
    framework::testing::Stimulus<'static> { Init, Message { from, message }, Timer(_), Crash(_), Restart }
    framework::testing::Parts { Whole, EachNode(_), EachPair(_) }
    framework::testing::Effect<(), ()> { Send { to, message }, SetTimer { timer, length }, Persist(_) }
    framework::testing::DurablePiece { Old { from, len }, New(_), Saved { file, len } }
    framework::testing::Value { Unit, Bool(_), Int(_), Float(_), Text(_), Bytes(_), Address(_), None, Some(_),
        List(_), Tuple(_), Map(_), Record { name, fields } }
    framework::testing::predicate::Quantifier { Any, All }
    paxos::SlotStatus { Empty, Accepted, Chosen, Cleared }
    paxos::Timer { Retry { sequence }, Leader, Heartbeat { round } }
    paxos::synod::Message { Prepare { number }, Promise { number, accepted }, Accept(_), Accepted { number } }
    paxos::synod::Timer { Propose }
    pingpong::PingMessage { PingRequest(_), PongReply(_) }
    primarybackup::Timer { PingCheck, Ping, Retry { sequence } }
    raft::AdminCommand { TransferLeadership(_), AddLearner(_), RemoveLearner(_), ChangeMembership { voters,
        retain }, GetConfiguration }
    raft::AdminResponse { Ok, Refused, Configuration(_) }
    raft::EntryKind<'static> { Command(_), Noop, Configuration(_) }
    raft::Role { Follower, PreCandidate, Candidate, Leader }
    raft::Timer { Retry { sequence }, Election, Heartbeat { term }, Flush, Save }
    raft::Payload { Command(_), Noop, Membership(_) }
    runner::Scope { Network, Link(_, _), Sender(_), Receiver(_), Node(_) }
    runner::End { Returned { at, response }, Pending, Crashed { at } }
    runner::Check { EveryEvent, EveryEvents(_), Every(_), AtWaits }
    runner::Mode { Simulated, RealTime }
    search::ProfileItem { Field { node_type, path }, Timer { node_type, kind }, Message { kind } }
    search::Budget { Depth, States, Time, Memory, Probes }
    testkit::Body { Unit(_), Run(_), Search(_) }
    testkit::Covering { All, States(_), Depth(_), Probes(_) }
    trace::file::PredicateKind { Invariant, StepInvariant, Goal, Prune }
    trace::file::Happening { Deliver { message }, Timer { node, timer }, Crash { node, during }, Restart {
        node } }
    trace::model::cause::Cause { Sent(_), Timer, Fault, Start }
    trace::model::cause::Via { Message, Timer, Node }
    trace::model::diff::Sign { Same, Added, Removed, Changed }
    trace::model::expression::Datum { Absent, Bool(_), Int(_), Text(_), Many(_) }
    trace::model::field::Found<'static> { Value(_), Timers(_), Up(_), Absent }
    trace::model::line::Role { Plain, Dim, Strong, Node, Label, Added, Removed, Changed, Bad, Good, Key,
        Cause, Found }
    trace::model::spacetime::Form { Drawn { labels, spacing }, Spelled }
    trace::model::tree::Fold { Leaf, Open, Closed }
    trace::question::Setup { Arguments(_), Trace { options, network } }
    trace::question::Ask { Run, Search { aim, within }, Minimize { predicate }, Orders { races, predicate } }
    trace::question::Aim { Goal, Violation, Expression(_) }
    trace::question::Reply { Ran { trace, stuck }, Found { trace, what }, Orders(_), Nothing(_) }
    trace::values::Entry { Unit, Bool(_), Int(_), Float(_), Text(_), Bytes(_), Address(_), None, Some(_),
        List(_), Tuple(_), Map(_), Record(_, _) }
}
