//! The client worker: a node that feeds a workload to a client, one command at a time.

use std::any::{Any, TypeId};
use std::fmt;
use std::fmt::Write as _;
use std::sync::atomic::{AtomicUsize, Ordering};

use serde::{Deserialize, Serialize};

use crate::address::Address;
use crate::calls;
use crate::context::{Durable, with_picks};
use crate::encoding::{self, DecodeError, EncodeError};
use crate::model::any_node::{AnyEffect, AnyNode, Effects};
use crate::node::Data;
use crate::payload::Payload;
use crate::testing::test_node::TestClient;
use crate::testing::workload::Workload;
use crate::timer::TimerLength;
use crate::value::Value;

/// A client with its workload. After every event it records the client's result, if there is one. Its [`Pace`] says
/// whether the next command follows in the same step.
///
/// Its identity is the client, the results, and how many commands were sent; the workload itself is fixed.
///
/// Source: DSLabs `ClientWorker`.
#[derive(Clone, Debug)]
pub struct ClientWorker<C: TestClient> {
    client: C,
    workload: Workload<C::Command, C::Response>,
    /// `None` until it joins a system. A program that calls the handlers itself fires no [`NextCommand`], so the worker is then eager.
    pace: Option<Pace>,
    results: Vec<C::Response>,
    // Invariant: sent is results.len(), or one more while the client has an outstanding command.
    sent: usize,
    /// The number of results, from the first, that are known to be the expected ones. Results are only appended, so
    /// these need not be compared again: a run checks them after every event, and has thousands.
    right: Known,
}

/// A remembered number that does not belong to anything's identity.
#[derive(Debug, Default)]
struct Known(AtomicUsize);

impl Clone for Known {
    fn clone(&self) -> Self {
        Self(AtomicUsize::new(self.0.load(Ordering::Relaxed)))
    }
}

/// When a client invokes a command: in the step that ends the previous one or starts the client, or in an event of its own.
///
/// That event is the timer [`NextCommand`]. A search lets it happen at any time, even while timers are off, and a run at once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Pace {
    /// Always in the same step. Searches then miss violations of linearizability; it serves to replay older traces. It is also the
    /// pace of a worker outside of a system.
    Eager,
    /// In its own event if the command is answered at once or chooses, or if the step sets a lease or a wait. Other commands cost no
    /// event, but the client never handles a message or a timer before them.
    #[default]
    Adaptive,
    /// As `Adaptive`. If a query finds no failure, it checks every property again as with `Lazy`.
    AdaptiveThenLazy,
    /// Always in its own event.
    Lazy,
}

/// The timer after which a worker invokes its next command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NextCommand;

impl<C: TestClient> ClientWorker<C> {
    /// A worker that has not started.
    pub fn new(client: C, workload: Workload<C::Command, C::Response>) -> Self {
        Self { client, workload, pace: None, results: Vec::new(), sent: 0, right: Known::default() }
    }

    /// The client.
    pub fn client(&self) -> &C {
        &self.client
    }

    /// Records the result of the outstanding command, if it has one, and continues with the workload.
    fn work(&mut self, address: Address, mut effects: Vec<AnyEffect>) -> Effects {
        while self.sent > self.results.len()
            && let Some(response) = self.client.last_response()
        {
            self.results.push(response);
            match self.workload.interval() {
                None => self.begin_next(address, &mut effects)?,
                Some(length) if self.workload.command(address, self.sent).is_some() => {
                    effects.push(next_command(length.into())?);
                }
                Some(_) => {}
            }
        }
        Ok(effects)
    }

    /// Invokes the next command, if there is one, or leaves it to an event of its own.
    fn begin_next(&mut self, address: Address, effects: &mut Vec<AnyEffect>) -> Result<(), EncodeError> {
        let Some((command, _)) = self.workload.command(address, self.sent) else { return Ok(()) };
        let invoked = match self.pace() {
            Pace::Eager => Some(self.invoke(address, command)?),
            Pace::Lazy => None,
            Pace::Adaptive | Pace::AdaptiveThenLazy if starts_clock(effects) => None,
            Pace::Adaptive | Pace::AdaptiveThenLazy => self.invoke_if_timeless(address, command)?,
        };
        match invoked {
            Some(invoked) => effects.extend(invoked),
            None => effects.push(next_command(TimerLength::ANY)?),
        }
        Ok(())
    }

    fn invoke(&mut self, address: Address, command: C::Command) -> Effects {
        self.sent += 1;
        self.client.invoke(address, command)
    }

    /// Invokes a command, and rolls it back if the time of its invocation can matter. A choice is not tried, since the options that
    /// are rolled back would be offered twice.
    fn invoke_if_timeless(
        &mut self,
        address: Address,
        command: C::Command,
    ) -> Result<Option<Vec<AnyEffect>>, EncodeError> {
        let client = self.client.clone();
        let calls = calls::count();
        let invoke = || self.invoke(address, command);
        let effects = if client.may_choose() { with_picks(Vec::new(), invoke).ok() } else { Some(invoke()) };
        let effects = effects
            .transpose()?
            .filter(|effects| !starts_clock(effects) && self.client.last_response().is_none());
        if effects.is_none() {
            self.client = client;
            self.sent -= 1;
            calls::truncate(calls);
        }
        Ok(effects)
    }

    /// Begins the workload after the client's `init` or `recover`.
    fn start(&mut self, address: Address, mut effects: Vec<AnyEffect>) -> Effects {
        if self.sent == 0 {
            self.begin_next(address, &mut effects)?;
        }
        self.work(address, effects)
    }
}

fn next_command(length: TimerLength) -> Result<AnyEffect, EncodeError> {
    Ok(AnyEffect::SetTimer { timer: Payload::new(NextCommand)?, length })
}

fn starts_clock(effects: &[AnyEffect]) -> bool {
    effects
        .iter()
        .any(|effect| matches!(effect, AnyEffect::SetTimer { length, .. } if length.timed().is_some()))
}

impl<C: TestClient> AnyNode for ClientWorker<C> {
    fn boxed(&self) -> Box<dyn AnyNode> {
        Box::new(self.clone())
    }
    fn rebuild(&self, bytes: &[u8]) -> Result<Box<dyn AnyNode>, DecodeError> {
        let mut rest = bytes;
        let client = self.client.decode_next(&mut rest)?;
        let (results, sent) = encoding::decode(rest)?;
        let right = Known::default();
        Ok(Box::new(Self { client, workload: self.workload.clone(), pace: self.pace, results, sent, right }))
    }
    fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        self.client.encode_into(out)?;
        encoding::encode_into(&(&self.results, self.sent), out)
    }
    fn value(&self) -> Value {
        Value::Record {
            name: "ClientWorker".to_owned(),
            fields: vec![
                ("client".to_owned(), self.client.value()),
                ("results".to_owned(), Value::of(&self.results)),
                ("sent".to_owned(), Value::of(&self.sent)),
            ],
        }
    }
    fn debug(&self) -> String {
        let mut text = String::new();
        // The workload is left out: it never changes.
        let _infallible = write!(
            text,
            "{:#?}",
            fmt::from_fn(|f| {
                f.debug_struct("ClientWorker")
                    .field("client", &self.client)
                    .field("results", &self.results)
                    .field("sent", &self.sent)
                    .finish()
            })
        );
        text
    }
    fn type_name(&self) -> &'static str {
        self.client.type_name()
    }
    fn speaks(&self) -> [(TypeId, &'static str); 2] {
        self.client.speaks()
    }
    fn kinds(&self) -> [&'static [&'static str]; 2] {
        self.client.kinds()
    }
    fn message(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        self.client.message(bytes)
    }
    fn timer(&self, bytes: &[u8]) -> Result<Payload, DecodeError> {
        self.client.timer(bytes)
    }
    fn as_any(&self) -> &dyn Any {
        self.client.as_any()
    }
    fn as_added(&self) -> &dyn Any {
        &self.client
    }
    fn as_worker(&self) -> Option<&dyn AnyWorker> {
        Some(self)
    }
    fn set_pace(&mut self, pace: Pace) {
        self.pace = Some(pace);
    }
    fn join_system(&mut self) {
        self.pace.get_or_insert_default();
    }
    fn harmless_fields(&self) -> &'static [&'static str] {
        self.client.harmless_fields()
    }
    fn may_choose(&self) -> bool {
        self.client.may_choose()
    }
    fn init(&mut self, address: Address) -> Effects {
        let effects = self.client.init(address)?;
        self.start(address, effects)
    }
    fn on_message(&mut self, address: Address, from: Address, message: &Payload) -> Effects {
        let effects = self.client.on_message(address, from, message)?;
        self.work(address, effects)
    }
    fn on_timer(&mut self, address: Address, timer: &Payload) -> Effects {
        let effects = if timer.get::<NextCommand>().is_none() {
            self.client.on_timer(address, timer)?
        } else if let Some((command, _)) = self.workload.command(address, self.sent) {
            self.invoke(address, command)?
        } else {
            Vec::new()
        };
        self.work(address, effects)
    }
    fn recover(&mut self, address: Address, durable: Option<Durable>) -> Effects {
        let effects = self.client.recover(address, durable)?;
        self.start(address, effects)
    }
}

/// A result that is not the expected one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrongResult {
    /// The place of the command in the workload, from 0.
    pub index: usize,
    /// The command.
    pub command: String,
    /// The result that the client got.
    pub response: String,
    /// The result that the workload expects.
    pub expected: String,
}

/// A client worker of any client type; [`Worker`] is what predicates use.
pub trait AnyWorker {
    /// The number of results so far.
    fn result_count(&self) -> usize;
    /// Result `i`.
    fn result(&self, i: usize) -> &dyn AnyResult;
    /// The list of results, a `Vec` of the client's response type.
    fn results(&self) -> &dyn Any;
    /// The number of commands sent so far.
    fn sent_count(&self) -> usize;
    /// The number of commands of the workload; `None` if it is endless.
    fn command_count(&self) -> Option<u64>;
    /// The first result that is not the expected one.
    fn wrong_result(&self, address: Address) -> Option<WrongResult>;
    /// Command `i` of the workload, as `Debug` prints it.
    fn command_text(&self, address: Address, i: usize) -> Option<String>;
    /// Command `i` of the workload, of the client's command type.
    fn command(&self, address: Address, i: usize) -> Option<Box<dyn Any>>;
    /// The types of the client's commands and responses.
    fn types(&self) -> [(TypeId, &'static str); 2];
    /// When it invokes its commands.
    fn pace(&self) -> Pace {
        Pace::default()
    }
}

/// A result of any type.
pub trait AnyResult {
    /// As `Debug` prints it.
    fn text(&self) -> String;
    /// The result as a payload: its bytes and its kind.
    ///
    /// # Errors
    ///
    /// When it has no canonical bytes.
    fn payload(&self) -> Result<Payload, EncodeError>;
}

impl<R: Data> AnyResult for R {
    fn text(&self) -> String {
        format!("{self:?}")
    }
    fn payload(&self) -> Result<Payload, EncodeError> {
        Payload::new(self.clone())
    }
}

impl<C: TestClient> AnyWorker for ClientWorker<C> {
    fn result_count(&self) -> usize {
        self.results.len()
    }
    fn result(&self, i: usize) -> &dyn AnyResult {
        &self.results[i]
    }
    fn results(&self) -> &dyn Any {
        &self.results
    }
    fn sent_count(&self) -> usize {
        self.sent
    }
    fn command_count(&self) -> Option<u64> {
        self.workload.len()
    }
    fn wrong_result(&self, address: Address) -> Option<WrongResult> {
        let known = self.right.0.load(Ordering::Relaxed);
        for (index, response) in self.results.iter().enumerate().skip(known) {
            if let Some((command, Some(expected))) = self.workload.command(address, index)
                // Compared by bytes, because a student's PartialEq may be wrong.
                && let (Ok(found), Ok(wanted)) = (encoding::encode(response), encoding::encode(&expected))
                && found != wanted
            {
                return Some(WrongResult {
                    index,
                    command: format!("{command:?}"),
                    response: response.text(),
                    expected: expected.text(),
                });
            }
            self.right.0.store(index + 1, Ordering::Relaxed);
        }
        None
    }
    fn command_text(&self, address: Address, i: usize) -> Option<String> {
        self.workload.command(address, i).map(|(command, _)| format!("{command:?}"))
    }
    fn command(&self, address: Address, i: usize) -> Option<Box<dyn Any>> {
        self.workload.command(address, i).map(|(command, _)| Box::new(command) as Box<dyn Any>)
    }
    fn pace(&self) -> Pace {
        self.pace.unwrap_or(Pace::Eager)
    }
    fn types(&self) -> [(TypeId, &'static str); 2] {
        [
            (TypeId::of::<C::Command>(), encoding::short_type_name::<C::Command>()),
            (TypeId::of::<C::Response>(), encoding::short_type_name::<C::Response>()),
        ]
    }
}

/// A client worker as predicates see it.
#[derive(Clone, Copy)]
pub struct Worker<'a> {
    address: Address,
    worker: &'a dyn AnyWorker,
}

impl<'a> Worker<'a> {
    pub(crate) fn new(address: Address, worker: &'a dyn AnyWorker) -> Self {
        Self { address, worker }
    }

    /// Its address.
    pub fn address(&self) -> Address {
        self.address
    }

    /// The number of results so far.
    pub fn result_count(&self) -> usize {
        self.worker.result_count()
    }

    /// The results so far, if the client's response type is `R`.
    pub fn results<R: Data>(&self) -> Option<&'a [R]> {
        self.worker.results().downcast_ref::<Vec<R>>().map(Vec::as_slice)
    }

    /// Result `i` as `Debug` prints it.
    ///
    /// # Panics
    ///
    /// Panics when there are fewer results.
    pub fn result_text(&self, i: usize) -> String {
        self.worker.result(i).text()
    }

    /// All results as `Debug` prints them.
    pub fn results_text(&self) -> String {
        let results: Vec<String> = (0..self.result_count()).map(|i| self.result_text(i)).collect();
        format!("[{}]", results.join(", "))
    }

    /// The kind of result `i`: the variant of an enum, or the name of the type.
    ///
    /// # Panics
    ///
    /// Panics when there are fewer results.
    pub fn result_kind(&self, i: usize) -> String {
        let Ok(payload) = self.worker.result(i).payload() else { return String::new() };
        // Unlike a message, a struct keeps its own name.
        match payload.value() {
            Value::Record { name, .. } if payload.type_name().split('<').next() == Some(&name) => name,
            _ => payload.kind(),
        }
    }

    /// Whether result `i` has the bytes of `expected`.
    ///
    /// # Panics
    ///
    /// Panics when there are fewer results.
    pub fn result_is<R: Data>(&self, i: usize, expected: &R) -> bool {
        let bytes = |payload: Result<Payload, EncodeError>| payload.ok().map(|p| p.bytes().to_vec());
        bytes(self.worker.result(i).payload()) == bytes(Payload::new(expected.clone()))
    }

    /// Whether both have the same list of results.
    pub fn same_results(&self, other: &Self) -> bool {
        self.result_count() == other.result_count()
            && (0..self.result_count())
                .all(|i| self.worker.result(i).payload() == other.worker.result(i).payload())
    }

    /// The number of commands of the workload; `None` if it is endless.
    pub fn command_count(&self) -> Option<u64> {
        self.worker.command_count()
    }

    /// The number of commands sent so far: as many as there are results, or one more.
    pub fn sent_count(&self) -> usize {
        self.worker.sent_count()
    }

    /// Command `i` of the workload (from 0), as `Debug` prints it.
    pub fn command_text(&self, i: usize) -> Option<String> {
        self.worker.command_text(self.address, i)
    }

    /// Command `i` of the workload (from 0), if there is one and the client's command type is `C`.
    pub fn command<C: Data>(&self, i: usize) -> Option<C> {
        self.worker.command(self.address, i)?.downcast().ok().map(|command| *command)
    }

    /// The names of the types of the client's commands and responses.
    pub fn type_names(&self) -> [&'static str; 2] {
        self.worker.types().map(|(_, name)| name)
    }

    /// Whether every command of the workload has its result.
    pub fn is_done(&self) -> bool {
        self.command_count() == Some(self.result_count() as u64)
    }

    /// The first result that is not the expected one.
    pub fn wrong_result(&self) -> Option<WrongResult> {
        self.worker.wrong_result(self.address)
    }
}

impl fmt::Debug for Worker<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.address, self.results_text())
    }
}
