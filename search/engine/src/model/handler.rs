//! Runs one handler once for the search and once more to check it: deterministic, copy rebuilt from bytes, input
//! untouched, panics caught.

use std::sync::Arc;

use framework::Address;
use framework::testing::{EncodeError, Event, Local, Payload, Value};
use host::supervisor::{Activity, Supervision};

use crate::model::digest::{self, HandlerName};
use crate::model::unserialized::undecodable_node;
use framework::model::CrashPoints;
use framework::testing::guard::{self, Panic, UNREPEATABLE, UNSUPPORTED};

/// The effect of an event on a node.
#[derive(Clone, Debug)]
pub enum Effect {
    /// Nothing: the node is as before, and nothing was sent.
    None,
    /// A change.
    Change {
        /// The node afterwards with its bytes, unless they are unchanged and it has [ended](Local::ended) no lease or wait.
        local: Option<(Arc<Local>, Arc<[u8]>)>,
        /// The messages that were sent, in order.
        sent: Vec<(Address, Payload)>,
        /// See [`Applied::crash_points`](framework::model::Applied::crash_points).
        interruptions: usize,
    },
    /// The handler panicked.
    Panicked(String),
    /// The handler fails a check.
    Unsound(String),
}

/// The number of trials of a sampled handler call. Two runs that iterate a `HashSet` of two elements agree half the time; the 20 runs of
/// so many trials practically never do.
pub(crate) const REPEATS: usize = 10;

impl Effect {
    /// Combines the effects of two trials of one event.
    pub(crate) fn and(self, again: Self) -> Self {
        let bytes =
            |local: &Option<(Arc<Local>, Arc<[u8]>)>| local.as_ref().map(|(_, bytes)| Arc::clone(bytes));
        let is_same = match (&self, &again) {
            (Self::Panicked(text), _) if text.starts_with(UNSUPPORTED) => true,
            (_, Self::Panicked(text)) if text.starts_with(UNSUPPORTED) => return again,
            (Self::Unsound(_), _) | (Self::None, Self::None) | (Self::Panicked(_), Self::Panicked(_)) => true,
            (_, Self::Unsound(_)) => return again,
            (Self::Change { local: a, sent: sent_a, .. }, Self::Change { local: b, sent: sent_b, .. }) => {
                bytes(a) == bytes(b) && are_same_sends(sent_a, sent_b)
            }
            _ => false,
        };
        let causes = match (&self, &again) {
            _ if is_same => return self,
            (Self::Change { local: Some((local, _)), .. }, _)
            | (_, Self::Change { local: Some((local, _)), .. }) => causes(local),
            _ => CAUSES,
        };
        Self::Unsound(format!("two runs on the same input differ; {causes}"))
    }
}

/// Gets the number of an event, the node's bytes after it if they have changed, and the messages that were sent.
type IsFamiliar<'a> = &'a mut dyn FnMut(usize, Option<&[u8]>, &[(Address, Payload)]) -> bool;

/// A node on which events are tried.
#[derive(Clone)]
pub struct Subject {
    /// Its address.
    pub address: Address,
    /// Its state.
    pub local: Arc<Local>,
    /// The bytes of that state.
    pub bytes: Arc<[u8]>,
    /// The points at which its handlers can crash.
    pub crash_points: CrashPoints,
}

/// The outcome of one run of a handler. The trials of one node reuse it, since moving it takes longer than a small handler.
#[derive(Default)]
struct Run {
    /// The node afterwards. A run starts from the node that is left here, and from a new copy otherwise.
    local: Option<Local>,
    bytes: Vec<u8>,
    sent: Vec<(Address, Payload)>,
    interruptions: usize,
    is_interrupted: bool,
}

impl Run {
    fn local(&self) -> &Local {
        self.local.as_ref().expect("the run has ended")
    }
}

impl Subject {
    /// Runs the handler, on a node that `copy` makes if `run` has none. A run that fails leaves no node.
    fn run(
        &self,
        run: &mut Run,
        copy: impl FnOnce() -> Result<Local, String>,
        event: &Event,
    ) -> Result<Result<(), Panic>, String> {
        // Cloning and encoding may run student code as well.
        let outcome = guard::catch(|| -> Result<(), String> {
            let text = |error: EncodeError| error.to_string();
            let local = match &mut run.local {
                Some(local) => local,
                none => none.insert(copy()?),
            };
            let applied =
                local.apply_among(self.address, event.transition(), self.crash_points).map_err(text)?;
            run.interruptions = applied.crash_points;
            run.is_interrupted = applied.is_interrupted;
            run.sent = applied.sent;
            run.bytes.clear();
            local.encode_into(&mut run.bytes).map_err(text)
        });
        if !matches!(outcome, Ok(Ok(()))) {
            run.local = None;
        }
        outcome.map_or_else(|panic| Ok(Err(panic)), |ended| ended.map(Ok))
    }

    /// Tries every event on the node. Asks `begins` with the number of each event just before its handler runs, and leaves
    /// the rest out if that refuses. It notes each handler. Preparing the node is noted as part of the first handler.
    ///
    /// Every handler runs twice, the second time on a copy rebuilt from the node's bytes: a field that serde skips, the
    /// order of a hash map, a shared or static variable, a clock or a random number shows as a difference.
    pub(crate) fn try_all(
        &self,
        events: &[Event],
        supervision: &Supervision,
        begins: impl Fn(usize) -> bool,
    ) -> Vec<Effect> {
        let digest =
            if supervision.journal.is_some() { digest::of_local(self.address, &self.bytes) } else { 0 };
        let named = |i: usize| {
            let transition = events[i].transition();
            (HandlerName::of(transition), digest::of_input(digest, transition))
        };
        let noted = supervision.journal.as_ref().filter(|_| !events.is_empty()).map(|journal| {
            let (text, digest) = named(0);
            journal.begin(Activity::Handler, &self.address, &text, digest)
        });
        let copy = match self.rebuild() {
            Ok(copy) => copy,
            Err(problem) => return vec![Effect::Unsound(problem); events.len()],
        };
        let mut runs = Default::default();
        let mut effects: Vec<Effect> = events
            .iter()
            .enumerate()
            .take_while(|(i, _)| begins(*i))
            .map(|(i, event)| {
                if let Some(noted) = noted.as_ref().filter(|_| i > 0) {
                    let (text, digest) = named(i);
                    noted.next(Activity::Handler, &self.address, &text, digest);
                }
                let effect = self.compare(|| Ok(copy.clone()), event, &mut runs);
                let effect = effect.unwrap_or_else(Effect::Unsound);
                if let (true, Effect::Change { local, sent, .. }) = (supervision.try_debug, &effect) {
                    try_debug(local.as_ref().map_or(&self.local, |(local, _)| local), sent);
                }
                effect
            })
            .collect();
        if let Some(problem) = self.touched() {
            effects.fill(Effect::Unsound(problem));
        }
        effects
    }

    /// As `try_all`, but without notes, and a handler runs only once if `is_familiar` accepts its result.
    pub fn try_sparingly(&self, events: &[Event], is_familiar: IsFamiliar<'_>) -> Vec<Effect> {
        let [mut first, mut second] = <[Run; 2]>::default();
        let mut copy = None;
        let mut effects = Vec::with_capacity(events.len());

        for (number, event) in events.iter().enumerate() {
            let effect = self.run(&mut first, || Ok(Local::clone(&self.local)), event).and_then(|outcome| {
                let changed = Some(&first.bytes[..]).filter(|bytes| *bytes != &self.bytes[..]);
                if outcome.is_ok() && is_familiar(number, changed, &first.sent) {
                    return Ok(self.change(&mut first));
                }

                second.local = None;
                let again =
                    self.run(&mut second, || copy.get_or_insert_with(|| self.rebuild()).clone(), event)?;
                self.effect([outcome, again], &mut first, &second)
            });
            if effect.is_err() {
                first.local = None;
            }
            effects.push(effect.unwrap_or_else(Effect::Unsound));
        }

        if let Some(problem) = self.touched() {
            effects.fill(Effect::Unsound(problem));
        }
        effects
    }

    /// Tries a single event on the node, with the same checks as [`try_all`](Self::try_all), but without notes.
    ///
    /// A copy that differs from the node makes the two runs differ, unless the handler overwrites the difference. So the
    /// copy itself is only compared to find the reason: that would be one more encoding for each event.
    pub(crate) fn try_alone(&self, event: &Event) -> Effect {
        let effect =
            self.compare(|| self.decoded(), event, &mut Default::default()).unwrap_or_else(Effect::Unsound);
        if matches!(effect, Effect::Unsound(_) | Effect::Panicked(_))
            && let Err(problem) = self.rebuild()
        {
            return Effect::Unsound(problem);
        }
        match effect {
            // If the node shared memory with the copy, and that had changed, the copy would have other bytes now.
            Effect::None | Effect::Change { local: None, .. } => effect,
            effect => self.touched().map_or(effect, Effect::Unsound),
        }
    }

    /// Runs the handler twice and compares the results. `copy` makes the node of the second run.
    ///
    /// A node that the first run has not changed stays for the next first run, which saves a copy. The second run always has a new one,
    /// so hidden state that is not in the bytes makes the two runs differ.
    fn compare(
        &self,
        copy: impl FnOnce() -> Result<Local, String>,
        event: &Event,
        [first, second]: &mut [Run; 2],
    ) -> Result<Effect, String> {
        let outcome = self.run(first, || Ok(Local::clone(&self.local)), event)?;
        let effect =
            self.run(second, copy, event).and_then(|again| self.effect([outcome, again], first, second));
        second.local = None;
        if !matches!(effect, Ok(Effect::None | Effect::Change { .. })) {
            first.local = None;
        }
        effect
    }

    /// Returns the effect on which two runs agree, and takes the node from the first if it has changed.
    fn effect(
        &self,
        outcomes: [Result<(), Panic>; 2],
        first: &mut Run,
        second: &Run,
    ) -> Result<Effect, String> {
        match outcomes.into() {
            (Ok(()), Ok(())) => {
                if first.bytes != second.bytes || !are_same_sends(&first.sent, &second.sent) {
                    return Err(difference(first, second));
                }
                Ok(self.change(first))
            }
            // A limit of the machine need not show in both runs, nor a node's own report of a difference.
            (Err(panic), _) | (_, Err(panic))
                if panic.text.starts_with(UNSUPPORTED) || panic.text.starts_with(UNREPEATABLE) =>
            {
                Ok(Effect::Panicked(panic.text))
            }
            (Err(first), Err(second)) if first == second => Ok(Effect::Panicked(first.text)),
            (Err(first), Err(second)) => Err(format!(
                "it panicked in two ways on the same input: `{}`, then `{}`; {}",
                first.text,
                second.text,
                causes(&self.local)
            )),
            (Ok(()), Err(panic)) | (Err(panic), Ok(())) => Err(format!(
                "it panicked in one of two runs on the same input: `{}`; {}",
                panic.text,
                causes(&self.local)
            )),
        }
    }

    /// Returns the effect of a run that has ended, and takes its node if that has changed.
    #[inline]
    fn change(&self, first: &mut Run) -> Effect {
        // A reset may leave the bytes as they are, but it moves a deadline.
        let is_changed = first.bytes[..] != self.bytes[..] || first.local().ended() != 0;
        // A handler that saves two values and ends with the one saved before can be interrupted in between.
        let is_idle =
            first.sent.is_empty() && first.interruptions == 0 && first.local().cancelled().is_empty();
        // A crash at the very start of `recover` changes no node, but uses up a restart.
        if is_idle && !is_changed && !first.is_interrupted {
            return Effect::None;
        }
        let local =
            first.local.take_if(|_| is_changed).map(|local| (Arc::new(local), first.bytes[..].into()));
        Effect::Change { local, sent: std::mem::take(&mut first.sent), interruptions: first.interruptions }
    }

    /// Returns a copy of the node made from its bytes, or the problem with it.
    fn rebuild(&self) -> Result<Local, String> {
        guard::catch(|| self.compared_copy())
            .unwrap_or_else(|panic| Err(format!("the node cannot be copied: {}", panic.text)))
    }

    /// Returns the node as its bytes say.
    fn decoded(&self) -> Result<Local, String> {
        let node = self.local.node.rebuild(Local::node_bytes(&self.bytes));
        let node = node.map_err(|error| undecodable_node(&self.local, &error))?;
        Ok(self.local.with_node(node))
    }

    fn compared_copy(&self) -> Result<Local, String> {
        let copy = self.decoded()?;
        let bytes = copy.encode().map_err(|error| error.to_string())?;
        if bytes[..] == self.bytes[..] {
            return Ok(copy);
        }
        let changes = self.local.node.value().changes(&copy.node.value());
        let field = changes.first().map_or_else(String::new, |change| format!(" in `{change}`"));
        Err(format!(
            "a copy of the node differs from it{field}; use BTreeMap and BTreeSet (or im::OrdMap), whose order is the same in every copy, and derive Serialize and Deserialize"
        ))
    }

    /// Returns the problem if the node changed although handlers ran on copies of it only.
    fn touched(&self) -> Option<String> {
        guard::catch(|| self.compared_self()).ok().flatten()
    }

    fn compared_self(&self) -> Option<String> {
        let mut bytes = Vec::with_capacity(self.bytes.len());
        self.local.encode_into(&mut bytes).ok()?;
        (bytes[..] != self.bytes[..]).then(|| {
            let after = self.local.node.value();
            let before = self.local.node.rebuild(Local::node_bytes(&self.bytes)).map(|node| node.value());
            let change = before.ok().and_then(|before| before.changes(&after).into_iter().next());
            let field = change.map_or_else(String::new, |change| format!(" (`{change}`)"));
            format!(
                "it changed a node that it did not run on{field}: two copies of a node share memory; remove Rc, Arc, Cell and the like from its fields"
            )
        })
    }
}

/// Compares the messages of two runs. Large ones are compared by their bytes alone: printing them to find skipped fields would count
/// as the handler's time.
fn are_same_sends(first: &[(Address, Payload)], second: &[(Address, Payload)]) -> bool {
    const PRINTED_MAX: usize = 1 << 20;
    let is_same = |((to, message), (again_to, again)): (&(Address, Payload), &(Address, Payload))| {
        let is_large = message.bytes().len() > PRINTED_MAX;
        to == again_to && if is_large { message.bytes() == again.bytes() } else { message == again }
    };
    first.len() == second.len() && first.iter().zip(second).all(is_same)
}

/// Formats a node and its messages as reports do. Reports catch panics themselves; this finds failures that cannot be
/// caught.
pub(crate) fn try_debug(local: &Local, sent: &[(Address, Payload)]) {
    // The text does not matter, only that this returns.
    let _text = guard::catch(|| {
        for (_, message) in sent {
            let _text = (format!("{message:?}"), message.value());
        }
        (format!("{:?}", local.timers), local.node.debug(), local.node.value())
    });
}

/// The usual causes of a difference between two runs of a handler.
pub(crate) const CAUSES: &str = "look for a static or shared variable, a field that is not serialized, HashMap or HashSet order, the clock, or randomness";

pub(crate) fn causes(local: &Local) -> &'static str {
    local.node.causes_of_difference().unwrap_or(CAUSES)
}

/// Describes the difference between two runs of a handler on the same input.
fn difference(first: &Run, second: &Run) -> String {
    let local = |local: &Local| Value::Record {
        name: String::new(),
        fields: vec![
            ("node".to_owned(), local.node.value()),
            (
                "timers".to_owned(),
                Value::List(
                    local.timers.as_slice().iter().map(|timer| Value::Text(format!("{timer:?}"))).collect(),
                ),
            ),
            ("durable".to_owned(), local.durable.as_ref().map_or(Value::None, Payload::value)),
        ],
    };
    let sent = |sent: &[(Address, Payload)]| -> Vec<String> {
        sent.iter().map(|(to, message)| format!("{message:?} to {to}")).collect()
    };
    let what = match local(first.local()).changes(&local(second.local())).first() {
        Some(change) => {
            let path = change.path.strip_prefix("node.").unwrap_or(&change.path);
            let side = |value: &Option<Value>| value.as_ref().map_or("nothing".to_owned(), Value::to_string);
            format!(
                "`{path}` became {} in one run and {} in the other",
                side(&change.before),
                side(&change.after)
            )
        }
        None => {
            let (a, b) = (sent(&first.sent), sent(&second.sent));
            let at = a.iter().zip(&b).take_while(|(a, b)| a == b).count();
            let side = |list: &[String]| list.get(at).map_or("nothing more".to_owned(), |m| format!("`{m}`"));
            format!("it sent {} in one run and {} in the other", side(&a), side(&b))
        }
    };
    format!("two runs on the same input differ: {what}; {}", causes(first.local()))
}
