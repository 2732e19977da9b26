//! Paths that were public at commit e4e0955 and are hidden aliases now.
#![expect(unused_imports, reason = "compiling is the test")]

use framework::{
    AnyEffect, AnyNode, AnyResult, AnyWorker, Blame, Change, ClientWorker, CommandParser, ContextOf,
    DecodeError, During, Effect, Effects, Embedding, EncodeError, Envelope, Event, Expectation, HandlerFault,
    Interrupted, Lab, LabOption, LabOptions, Local, NextCommand, Outcome, ParseAddressError, Parts, Payload,
    PendingTimer, Predicate, ReadSet, Scenario, Sent, Source, Step, StepPredicate, Stimulus, System,
    SystemError, TimerQueue, Value, View, Worker, Workload, WorkloadError, WrongResult, decode, encode,
    encode_into, guard, ignored_fields, predicate, variants,
};
use search::supervisor::{Cause, Child, Death, Output, Supervised, Supervisor, address_space};
use search::{Activity, FatalInput, Journal, Note};
use visualizer::{
    ExitCode, Model, Pool, PoolError, TraceFile, TraceFileError, ValueId, model, text, trace_file,
};
