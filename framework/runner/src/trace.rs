//! The events of a run in a form that can be stepped through and replayed.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use framework::testing::{Envelope, Event, System};

/// An event with the time at which it happened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimedEvent {
    /// The time since the start of the run.
    pub at: Duration,
    /// The event.
    pub event: Event,
}

/// An action of the test, of the schedule, or of the run itself, in words.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// The time since the start of the run.
    pub at: Duration,
    /// The number of events before it.
    pub after_events: u64,
    /// The text.
    pub text: String,
}

/// A copy of a message that has left the network. Events are counted from 1, and 0 is the start.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Departure {
    /// The message.
    pub envelope: Envelope,
    /// The event that sent the copy.
    pub sent: u64,
    /// The number of events before its delivery; `None` if it was lost.
    pub arrives_after: Option<u64>,
}

/// A run as a sequence of events: a path of the model, which can be replayed step by step.
///
/// The initial state is that of [`system`](Self::system); each of [`events`](Self::events) may happen in the state that
/// those before it lead to. Cheap to clone.
#[derive(Clone)]
pub struct Trace {
    /// The seed of the run.
    pub seed: u64,
    /// All nodes. Those that were added after the start are down at first, until a restart starts them.
    pub system: System,
    /// The changes to the network and the nodes, and other notes.
    pub notes: Vec<Note>,
    /// The number of events at the end that were not kept, because there were more than
    /// [`Settings::trace_events_max`](crate::Settings::trace_events_max).
    pub left_out: u64,
    pub(crate) events: EventLog,
    pub(crate) departures: Arc<Vec<Departure>>,
}

impl Trace {
    /// An empty trace, for a run that is not known.
    pub(crate) fn unknown(seed: u64) -> Self {
        let (notes, events) = (Vec::new(), EventLog::default());
        Self { seed, system: System::new(), notes, left_out: 0, events, departures: Arc::default() }
    }

    /// The events that were kept, in the order in which they happened: all of them unless
    /// [`left_out`](Self::left_out) says otherwise.
    pub fn events(&self) -> impl Iterator<Item = &TimedEvent> {
        self.events.iter()
    }

    /// Returns whether the event at an index of [`events`](Self::events) is the first start of a node that was added during the run.
    /// The model has it as a restart.
    pub fn is_first_start(&self, index: usize) -> bool {
        let Some(Event::Restart { node }) = self.events().nth(index).map(|timed| &timed.event) else {
            return false;
        };
        !self
            .events()
            .take(index)
            .any(|timed| matches!(timed.event, Event::Crash { node: down, .. } if down == *node))
    }

    /// The copies that arrived or were lost during the first 85,000 events. Empty if links lose nothing.
    pub fn departures(&self) -> &[Departure] {
        &self.departures
    }

    /// The number of events that were kept.
    pub fn len(&self) -> usize {
        self.events.len()
    }

    /// Whether no events were kept.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl fmt::Debug for Trace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Trace({} events, seed {})", self.len() as u64 + self.left_out, self.seed)
    }
}

/// Prints one event a line, with notes in between. Two runs of one seed print the same text.
impl fmt::Display for Trace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut notes = self.notes.iter().peekable();
        for (index, (before, TimedEvent { at, event })) in (0..).zip(self.events()).enumerate() {
            while let Some(note) = notes.next_if(|note| note.after_events <= before) {
                writeln!(f, "{:>14}  -- {}", time(note.at), note.text)?;
            }
            if matches!(event, Event::Restart { .. }) && self.is_first_start(index) {
                writeln!(f, "{:>14}  {} starts", time(*at), event.node())?;
            } else {
                writeln!(f, "{:>14}  {event}", time(*at))?;
            }
        }
        if self.left_out > 0 {
            writeln!(f, "… and {} more events, which were not kept", self.left_out)?;
        }
        for note in notes {
            writeln!(f, "{:>14}  -- {}", time(note.at), note.text)?;
        }
        Ok(())
    }
}

/// A time of a run with a fixed number of digits: `1.250000000s`.
fn time(at: Duration) -> String {
    format!("{}.{:09}s", at.as_secs(), at.subsec_nanos())
}

/// The number of events that share one allocation.
const CHUNK: usize = 4096;

/// Events in chunks that copies of the log share.
#[derive(Clone, Debug, Default)]
pub(crate) struct EventLog {
    full: Vec<Arc<[TimedEvent]>>,
    // Invariant: shorter than CHUNK.
    open: Vec<TimedEvent>,
}

impl EventLog {
    pub(crate) fn push(&mut self, event: TimedEvent) {
        self.open.push(event);
        if self.open.len() == CHUNK {
            self.full.push(std::mem::take(&mut self.open).into());
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.full.len() * CHUNK + self.open.len()
    }

    fn iter(&self) -> impl Iterator<Item = &TimedEvent> {
        self.full.iter().flat_map(|chunk| chunk.iter()).chain(&self.open)
    }
}
