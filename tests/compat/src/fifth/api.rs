//! The items that commit 892dd6c7 added, with the types of their fields and the signatures of their functions.
//!
//! If this file stops compiling, so do users' programs: change the library, not this file.
#![expect(unused, reason = "compiling is the test")]

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::io;
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::time::Duration;

use framework::Address;
use framework::model::{Envelope, Event};
use framework::testing::predicate::Rule;
use framework::testing::{Observation, Predicate, StepPredicate};
use serde::Serialize;
use serde::de::DeserializeOwned;
use trace::text::{Explanation, Layout};
use trace::{Model, TraceFile};

type Name = &'static str;

/// Nodes, their model, and the hints for searches.
mod modelling {
    use framework::linearizability::Specification;
    use framework::model::{Action, Applied, Links, Local, PendingTimer};
    use framework::testing::{AnyHistory, Guidance, View, Worker};
    use isolation::Reads;
    use runner::Departure;

    use super::*;

    constants! {
        portable::TODO: &str;
    }

    typed_fields! {
        Departure { envelope: Envelope, sent: u64, arrives_after: Option<u64> }
        Observation<'static> { view: &View<'_>, event: &Event, requester: Option<Worker<'_>> }
        Reads { count: u64, date: bool, counter: bool, slow_wait: bool }
    }

    implements! {
        Departure: Clone, Debug, Eq;
        Observation<'static>: Debug;
        Reads: Copy, Debug, Default;
    }

    signatures! {
        portable::after_todo: (&str) -> Option<&str>;
        runner::Trace::departures: (&runner::Trace) -> &[Departure];
        Action::optional: (Action) -> Action;
        Action::is_optional: (&Action) -> bool;
        Action::nodes: (&Action) -> &[Address];
        Action::is_allowed_at: (&Action, &dyn Any) -> bool;
        Local::is_optional: (&Local, &PendingTimer) -> bool;
        Guidance::observing: (Guidance, fn(&mut u8, &mut Observation<'_>)) -> Guidance;

        isolation::pass: (Duration);
        isolation::set_follower: (fn(Duration));
        isolation::note_progress: ();
        isolation::reads_and_waits: () -> (u64, u64);
        isolation::take_reads: () -> Reads;
        isolation::add_reads: (Reads);
        isolation::in_real_time: (fn() -> u8) -> u8;
        isolation::watch_counter: ();
    }

    fn observe(observation: &mut Observation<'_>) {
        observation.occurs("a vote", true).turns("role", "leader").is("behind", false).is("down", false);
    }

    fn rules_out<S: Specification>() {
        let _method: fn(&S, &S::State, &S::Command, &S::Response) -> bool = S::rules_out;
    }

    fn history(history: &dyn AnyHistory, step: (&Local, &Event, &Local)) -> Result<Vec<u8>, String> {
        let _has_seen: bool = history.has_seen_messages();
        history.step(&[], step)
    }
}

/// Queries and their reports.
mod searching {
    use everyorder::Check;
    use search::{
        CancelToken, Details, Faults, Feature, Obligation, ObligationKind, Omission, Query, QueryError,
        Reach, Report, Settings, Situations, State, Status,
    };
    use trace::file::Origin;
    use trace::question::{Job, Reply};

    use super::*;

    typed_fields! {
        Query { falls_back: bool }
        Report { obligations: Vec<Obligation>, advice: Vec<Feature> }
        Details { has_fallen_back: bool }
        Obligation { kind: ObligationKind, name: String, lazy_clients: bool, status: Status, vacuous: bool }
        Reach { situations: BTreeMap<Name, BTreeMap<String, u64>> }
    }

    variants! {
        ObligationKind { Handlers, Invariant, Deadlock, CanFinish, Livelock, Liveness, Healing, Goal, Systems }
        Status { Failed, Missed, Trapped, Open, LeftOut, Sampled, Exhausted, Reached }
        Omission { Restarts(_), Spared(_), Budget(_), NeverHappened(_), Fair(_), Healing(_), NeedsCrash(_),
            SkipsNode(_), Systems(_), CrashesBetweenSends, PrunedDeadlocks, LostMessages(_) }
        QueryError { Unfit(_) }
    }

    implements! {
        Obligation: Clone, Debug, Eq, Serialize;
        ObligationKind: Copy, Debug, Ord, Serialize;
        Status: Clone, Debug, Eq, Serialize;
    }

    signatures! {
        Check::max_time: (Check, Duration) -> Check;
        Check::symmetry: (Check) -> Check;
        Check::auto: (Check) -> Check;
        everyorder::Report::obligations: (&everyorder::Report) -> &[Obligation];
        Report::established: (&Report) -> Vec<String>;
        Faults::only_servers: (&'static mut Faults, &[Address]) -> &'static mut Faults;
        Settings::check_addresses: (&Settings, &[Address]) -> Result<(), String>;
        State::end_stage: (&mut State, &str);
        State::drop_messages: (&mut State, fn(&Envelope) -> bool);
        supervisor::Cause::is_shortage: (&supervisor::Cause) -> bool;
        replayer::record_missed: (&Query, &Report, Origin, &[Rule], bool) -> Option<TraceFile>;
        replayer::perform_with_rules: (&replayer::Ground, &[Rule], &Job, &CancelToken) -> Result<Reply, String>;
        models::paxos::promises_are_kept: () -> Rule;
    }

    fn scope(status: Status) -> Option<String> {
        match status {
            Status::Undecided { reason, .. } => Some(reason),
            Status::UpToStates { states, .. } => Some(u64::to_string(&states)),
            Status::UpToDepth { depth, .. } => Some(u32::to_string(&depth)),
            _ => None,
        }
    }
}

/// The file of a trace, which has a crate of its own.
mod storing {
    use tracefile::file::{Disabled, Happening, PredicateInfo, Stage, Timer, Truth};
    use tracefile::{TraceFileError, numbers, values};

    use super::*;

    typed_fields! {
        Disabled { first: usize, last: usize, node: usize, timer: Option<usize>, reason: String }
        Stage { after: usize, name: String }
    }

    implements! {
        Disabled: Clone, Debug, Eq, Serialize, DeserializeOwned;
        Stage: Clone, Debug, Eq, Serialize, DeserializeOwned;
    }

    signatures! {
        tracefile::fit: (&str, usize) -> String;
        tracefile::one_line: (&str) -> String;
        tracefile::file::relative_path: (&str) -> Option<String>;
        Timer::verbs: (&Timer) -> (Name, Name);
        TraceFile::restarts_in: (&TraceFile, &Happening) -> Name;
        Disabled::new: (usize, usize, Option<usize>, String) -> trace::file::Disabled;
        Disabled::at: (&Disabled, usize) -> Option<Disabled>;
        Stage::new: (usize, &str) -> trace::file::Stage;
        PredicateInfo::in_earlier_stage: (&PredicateInfo, &Truth) -> Truth;
        TraceFile::disabled: (&tracefile::TraceFile) -> Vec<Disabled>;
        TraceFile::lacks_disabled: (&TraceFile) -> bool;
        TraceFile::set_disabled: (&mut TraceFile, Vec<Disabled>);
        TraceFile::stages: (&TraceFile) -> Vec<Stage>;
        TraceFile::set_stages: (&mut TraceFile, &[Stage]);
        TraceFile::is_outside: (&TraceFile) -> bool;
        TraceFile::set_outside: (&mut TraceFile, bool);
    }
}

/// The views of a trace.
mod explaining {
    use trace::file::{Happening, MessageId, Network, Site, Stage};
    use trace::model::culprit::Stall;
    use trace::model::diff::FieldChange;
    use trace::model::expression::Expression;
    use trace::model::line::Line;
    use trace::model::spacetime::{self, Diagram};
    use trace::model::{Flight, pending};
    use trace::text::Place;

    use super::*;

    const _: &[(char, char, &str)] = &spacetime::LEGEND;

    typed_fields! {
        Flight { id: MessageId, sent: usize, arrives: Option<usize>, dropped: Option<usize> }
        Stall { waiting: Option<usize> }
        Explanation { handler: Option<Place>, functions: Vec<String> }
        Place { has_run: bool }
    }

    implements! {
        Flight: Copy, Debug, Eq;
    }

    signatures! {
        Model::is_cut: (&Model) -> bool;
        Model::failing_step: (&Model) -> Option<usize>;
        Model::copies: (&Model) -> &[Flight];
        Model::copies_sent: (&Model, usize) -> &[Flight];
        Model::copy_delivered: (&Model, usize) -> Option<&Flight>;
        Model::repeated_arrival: (&Model, usize) -> Option<usize>;
        Model::brief_message: (&Model, MessageId, usize) -> String;
        Model::short_sentence: (&Model, usize, usize) -> String;
        Model::origin: (&Model, usize) -> String;
        Model::short_origin: (&Model, usize) -> String;
        Model::since: (&Model, usize) -> String;
        Model::flat: (&Model) -> TraceFile;
        Model::staged_at: (Model, usize) -> Model;
        Model::stages: (&Model) -> &[Stage];
        Model::chapter_after: (&Model, usize) -> Option<&str>;
        Model::chapter_of: (&Model, usize) -> Option<&str>;
        Flight::is_lost: (&Flight) -> bool;
        Flight::is_in_flight: (&Flight, usize) -> bool;
        FieldChange::item: (&FieldChange) -> Option<&str>;
        Expression::check: (&Expression, &Model, bool) -> Result<(), String>;

        pending::lost: (&Model, usize) -> Vec<MessageId>;
        pending::listings: (&Model) -> Vec<[Vec<usize>; 2]>;
        pending::caveat: (&Model) -> Option<Name>;
        pending::is_shown_lost: (&Model, &Flight) -> bool;
        pending::refuses_messages: (&Model, usize, usize) -> Option<String>;
        pending::switched_off: (&Model, &Happening, usize) -> Option<String>;
        pending::switched_off_in: (&TraceFile, &Network, &Happening) -> Option<String>;
        pending::turning_steps: (&Model, usize) -> BTreeSet<usize>;

        spacetime::Layout::around: (&Model, usize, bool, &BTreeSet<usize>, bool, usize) -> spacetime::Layout;
        spacetime::lost_text: (&Model, usize) -> Option<String>;
        Diagram::with_more_marks: (Diagram<'static>, usize) -> Diagram<'static>;
        Diagram::lines_after: (&Diagram<'static>, usize) -> Vec<Line>;

        trace::code::complete: (&mut TraceFile, &Path);
        trace::question::Job::needs_outcome: (&Happening) -> bool;
        trace::text::conclusion_of: (&Model, Option<&Explanation>, &Layout) -> Vec<String>;
        trace::text::effects: (&Model, usize, usize) -> String;
        Place::is_ranked: (&Place) -> bool;
        Place::lead: (&Place) -> Name;
    }

    fn lost(model: &Model) -> Option<&Flight> {
        model.copies_lost(1_usize).next()
    }
}

/// The libraries behind the commands.
mod programs {
    use std::process::Command;

    use explainer::counters::{self, Region, Scratch};
    use explainer::{Answer, Build, Explained, Found, Tools};
    use shell::Console;
    use tools::cargo::{self, Diagnostics};
    use tools::{ExitCode, Problem};

    use super::*;

    type Built = (PathBuf, PathBuf);
    type Run = fn(&child::Process, &mut Console<'_>, &mut Vec<Found>) -> ExitCode;

    constants! {
        counters::FOLDER: &str;
        counters::SLOWER: u32;
    }

    literals! {
        Answer<u8> { rest, found }
        Found { report, trace, saved }
        Region { pair, count, lines, file }
        Tools { program, reader, folder }
    }

    typed_fields! {
        Answer<u8> { rest: u8, found: Vec<Found> }
        Found { report: Vec<String>, trace: TraceFile, saved: Option<String> }
        Region { pair: usize, count: u64, lines: RangeInclusive<usize>, file: String }
        Tools { program: PathBuf, reader: PathBuf, folder: PathBuf }
        Explained { model: Model, explanation: Option<Explanation>, problem: Option<Problem> }
    }

    exhaustive! {
        Build { Never, Local, Sandboxed(_) }
        Diagnostics { Shown, Hidden }
    }

    signatures! {
        explainer::has_suspect: (&TraceFile) -> bool;
        explainer::explain: (TraceFile, Option<&Path>, &Path, &Build) -> Explained;
        explainer::target: (&TraceFile) -> Result<(Name, String), Problem>;
        explainer::build_command: (&Path, (&str, &str), fn(&str) -> Vec<String>) -> Command;
        Explained::conclusion: (&Explained, &Layout) -> Vec<String>;
        Explained::first_difference: (&Explained, &Path, &Path) -> Result<Option<usize>, Problem>;
        counters::build: (&Path, (&str, &str)) -> Result<Built, Problem>;
        counters::reader: (&Path) -> Result<PathBuf, Problem>;
        counters::read: (&Path, &Path, &str, &Path, &[PathBuf]) -> Result<Vec<Region>, Problem>;
        Scratch::within: (&Path) -> Result<Scratch, Problem>;

        cargo::command: (&Path) -> Command;
        cargo::metadata: (&Path) -> Result<String, Problem>;
        cargo::build: (&mut Command, &str, Diagnostics) -> Result<Built, Problem>;
        shell::cargo::built_program: (io::Empty, &str) -> Option<Built>;
        child::Demo::main_with_rules: (child::Demo, &[Rule]) -> std::process::ExitCode;
        child::answer_with_traces: (supervisor::Child, Run) -> io::Result<()>;
        lab::print_found: (Found, bool, &mut Console<'_>) -> io::Result<()>;
    }

    fn internal(error: io::Error) -> Problem {
        counters::internal("reading")(error)
    }
}

/// The labs and the helpers of their suites.
mod labs {
    use clientserver::MemberChange;
    use raft::predicates::Group;
    use testkit::{Failed, Part, Reached, SearchTest, Stage, ToGoal};

    use super::*;

    exhaustive! {
        MemberChange { Growth, Shrinking, Exchange, Replacement }
    }

    signatures! {
        clientserver::observe_request: (&mut Observation<'_>) -> bool;
        clientserver::delivers_snapshot: (&Observation<'_>) -> bool;
        MemberChange::of: (&BTreeSet<u8>, &BTreeSet<u8>) -> MemberChange;
        MemberChange::circumstance: (MemberChange) -> Name;
        paxos::predicates::promises_commute::<paxos::PaxosServer>: () -> Predicate;
        raft::predicates::thorough_properties::<raft::Handout>:
            (&Group<raft::RaftServer>, &raft::Options, Option<Vec<raft::AdminCommand>>, bool)
            -> (Vec<Predicate>, Vec<StepPredicate>);
        shardgroup_replica::is_behind: (&shardgroup_replica::Replica) -> bool;
        shardmaster_replica::is_behind: (&shardmaster_replica::Replica) -> bool;

        SearchTest::forget_properties: (&mut SearchTest) -> &mut SearchTest;
        Stage::breadth_first_to: (Stage<'static, ToGoal>, u32) -> Stage<'static, ToGoal>;
        designs::Case::situations: (Name, fn() -> Part) -> designs::Case;
        paxoskit::lead::<paxos::Handout>:
            (&mut SearchTest, &str, (&[Address], &[Address]), (Address, Address), &search::State)
            -> Result<Reached, Failed>;
        raftkit::guided::check_everything:
            (&mut SearchTest, &raft::drawn::Plan, &raftkit::Setup<raft::Handout>, bool) -> Result<(), Failed>;
    }

    fn is_behind(server: &impl shardedstore::Inspect) -> bool {
        server.is_behind()
    }
}
