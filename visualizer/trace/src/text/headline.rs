//! The sentence about an event, which is shortened to fit its line.

use framework::testing::Event;

use super::wrap::length;
use super::{HEADLINE_MAX, fit};
use crate::file::{Happening, Timer};
use crate::model::sentence::{Sentence, interruption};
use crate::model::{Model, label};
use crate::values::{ValueId, Values};

/// The sentence about an event. Only the message or the timer in it is ever shortened.
pub(super) struct Headline {
    start: String,
    /// The message or timer, ever more abridged.
    value: Vec<String>,
    end: String,
}

impl Headline {
    pub(super) fn of(pool: &Values, Sentence { start, value, end }: Sentence) -> Self {
        Self { start, value: value.map_or_else(Vec::new, |value| values(pool, value)), end }
    }

    pub(super) fn plain(text: String) -> Self {
        Self { start: text, value: Vec::new(), end: String::new() }
    }

    pub(super) fn followed_by(self, end: &str) -> Self {
        Self { end: format!("{}{end}", self.end), ..self }
    }

    /// The least width that keeps the name of the message, and that of the variant in it.
    pub(super) fn width_for_names(&self) -> usize {
        let shortest = self.value.last().map_or("", String::as_str);
        let name = shortest.chars().take_while(|c| c.is_alphanumeric()).count();
        let value = if shortest.contains("{ … ") { length(shortest) } else { name + length(" {…") };
        length(&self.start) + value + length(&self.end)
    }

    pub(super) fn within(&self, width: usize) -> String {
        let Self { start, value, end } = self;
        let Some(shortest) = value.last() else { return format!("{start}{end}") };
        let room = width.saturating_sub(length(start) + length(end)).max(12);
        let value =
            value.iter().find(|text| length(text) <= room).cloned().unwrap_or_else(|| fit(shortest, room));
        format!("{start}{value}{end}")
    }
}

/// The sentence about an event of a run, in at most `width` columns if possible.
pub fn event(event: &Event, width: usize) -> String {
    let mut pool = Values::default();
    let sentence = sentence_of_run(&mut pool, event);
    Headline::of(&pool, sentence).within(width)
}

fn sentence_of_run(pool: &mut Values, event: &Event) -> Sentence {
    match event {
        Event::Deliver(envelope) => {
            Sentence::received(pool.add(&envelope.message.value()), &envelope.from, &envelope.to)
        }
        Event::Fire { node, timer } => {
            Sentence::fired(&Timer::of(timer, pool.add(&timer.timer.value())), node)
        }
        Event::Crash { during: Some(during), .. } => {
            sentence_of_run(pool, &during.event).followed_by(&interruption(during.before.into()))
        }
        other => Sentence::plain(other.to_string()),
    }
}

/// `3. acceptor2 receives Accept { number: 1 } from proposer1`.
pub(super) fn headline(model: &Model, number: usize, event: &Happening) -> Headline {
    let sentence = numbered_sentence(model, number, event);
    Headline { start: format!("{number:>2}. {}", sentence.start), ..sentence }
}

/// The sentence for the event with a number, which says if its message is a duplicate.
pub(super) fn numbered_sentence(model: &Model, number: usize, event: &Happening) -> Headline {
    let again = model.again(model.step_called(number));
    Headline::of(model.pool(), Sentence::of(model, event, &again))
}

/// A message or timer in the lengths that a line may have room for, the longest first.
fn values(pool: &Values, value: ValueId) -> Vec<String> {
    let mut texts = vec![label::abridged(pool, value, HEADLINE_MAX)];
    // Until a text is cut, rather than abridged.
    while let Some(shorter) =
        texts.last().map(|last| label::abridged(pool, value, length(last).saturating_sub(1)))
        && !shorter.is_empty()
        && !shorter.ends_with('…')
    {
        texts.push(shorter);
    }
    texts
}
