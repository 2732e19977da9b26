//! Clients that a test controls: it sends a command and waits for the response.

use std::any::{Any, TypeId};
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use framework::testing::{
    AnyEffect, AnyNode, AnyResult, AnyWorker, ClientWorker, DecodeError, Effects, EncodeError, NextCommand,
    Payload, TestClient, Value, Workload, WrongResult, decode, encode_into,
};
use framework::{Address, Durable, TimerLength};

/// A client that a test controls; [`Run::add_interactive`](crate::Run::add_interactive) makes it.
pub struct Interactive<C: TestClient> {
    address: Address,
    commands: Commands<C>,
}

impl<C: TestClient> Interactive<C> {
    pub(crate) fn new(address: Address) -> Self {
        Self { address, commands: Commands(Arc::default()) }
    }

    /// Its address.
    pub fn address(&self) -> Address {
        self.address
    }

    /// The node that the run drives.
    pub(crate) fn node(&self, client: C) -> Box<dyn AnyNode> {
        Box::new(InteractiveWorker { client, commands: self.commands.clone(), results: Vec::new(), sent: 0 })
    }

    /// Adds a command; the node sends it when its timer fires.
    pub(crate) fn push(&self, command: C::Command) {
        self.commands.lock().push(command);
    }
}

impl<C: TestClient> fmt::Debug for Interactive<C> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Interactive({})", self.address)
    }
}

/// The commands that the test has sent so far. The list only grows, so command `i` never changes, and a replay finds it
/// at the same place.
struct Commands<C: TestClient>(Arc<Mutex<Vec<C::Command>>>);

impl<C: TestClient> Commands<C> {
    fn lock(&self) -> std::sync::MutexGuard<'_, Vec<C::Command>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn get(&self, i: usize) -> Option<C::Command> {
        self.lock().get(i).cloned()
    }
}

impl<C: TestClient> Clone for Commands<C> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

/// A worker that sends its next command when the test says so. In the model it is a worker that may pause for any time
/// before each command.
struct InteractiveWorker<C: TestClient> {
    client: C,
    commands: Commands<C>,
    results: Vec<C::Response>,
    // Invariant: sent is results.len(), or one more while the client has an outstanding command.
    sent: usize,
}

/// The timer before the next command. It has neither minimum nor maximum, so no other timer waits for it.
fn pause() -> Result<AnyEffect, EncodeError> {
    let length = TimerLength::from(Duration::ZERO..=Duration::MAX);
    Ok(AnyEffect::SetTimer { timer: Payload::new(NextCommand)?, length })
}

impl<C: TestClient> InteractiveWorker<C> {
    /// Records the response to the outstanding command, if it is there.
    fn record(&mut self, effects: Effects) -> Effects {
        let mut effects = effects?;
        if self.sent > self.results.len()
            && let Some(response) = self.client.last_response()
        {
            self.results.push(response);
            effects.push(pause()?);
        }
        Ok(effects)
    }

    fn send_next(&mut self, address: Address) -> Effects {
        let Some(command) = self.commands.get(self.sent) else { return Ok(vec![pause()?]) };
        self.sent += 1;
        self.client.invoke(address, command)
    }
}

impl<C: TestClient> AnyNode for InteractiveWorker<C> {
    fn boxed(&self) -> Box<dyn AnyNode> {
        Box::new(Self {
            client: self.client.clone(),
            commands: self.commands.clone(),
            results: self.results.clone(),
            sent: self.sent,
        })
    }
    fn rebuild(&self, bytes: &[u8]) -> Result<Box<dyn AnyNode>, DecodeError> {
        let mut rest = bytes;
        let client = self.client.decode_next(&mut rest)?;
        let (results, sent) = decode(rest)?;
        Ok(Box::new(Self { client, commands: self.commands.clone(), results, sent }))
    }
    fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        self.client.encode_into(out)?;
        encode_into(&(&self.results, self.sent), out)
    }
    fn value(&self) -> Value {
        Value::Record {
            name: "InteractiveClient".to_owned(),
            fields: vec![
                ("client".to_owned(), self.client.value()),
                ("results".to_owned(), Value::of(&self.results)),
                ("sent".to_owned(), Value::of(&self.sent)),
            ],
        }
    }
    fn debug(&self) -> String {
        format!("{:#?}", self.client)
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
    fn may_choose(&self) -> bool {
        self.client.may_choose()
    }
    fn init(&mut self, address: Address) -> Effects {
        let mut effects = self.client.init(address)?;
        effects.push(pause()?);
        Ok(effects)
    }
    fn on_message(&mut self, address: Address, from: Address, message: &Payload) -> Effects {
        let effects = self.client.on_message(address, from, message);
        self.record(effects)
    }
    fn on_timer(&mut self, address: Address, timer: &Payload) -> Effects {
        let effects = if timer.get::<NextCommand>().is_some() {
            self.send_next(address)
        } else {
            self.client.on_timer(address, timer)
        };
        self.record(effects)
    }
    fn recover(&mut self, address: Address, durable: Option<Durable>) -> Effects {
        let mut effects = self.client.recover(address, durable)?;
        effects.push(pause()?);
        Ok(effects)
    }
}

impl<C: TestClient> AnyWorker for InteractiveWorker<C> {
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
        Some(self.commands.lock().len() as u64)
    }
    fn wrong_result(&self, _: Address) -> Option<WrongResult> {
        None
    }
    fn command_text(&self, _: Address, i: usize) -> Option<String> {
        self.commands.get(i).map(|command| format!("{command:?}"))
    }
    fn command(&self, _: Address, i: usize) -> Option<Box<dyn Any>> {
        self.commands.get(i).map(|command| Box::new(command) as Box<dyn Any>)
    }
    fn types(&self) -> [(TypeId, &'static str); 2] {
        ClientWorker::new(self.client.clone(), Workload::empty()).types()
    }
}
