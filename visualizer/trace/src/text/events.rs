//! Lays out the events of a trace in a given number of lines.

use super::effects::{change_texts, changed, first_of, own_changes, prints, sent, timers_set};
use super::headline::{Headline, headline};
use super::wrap::{folded, length};
use super::{INDENT, Layout, UNCUT, event_count, fit, one_line};
use crate::file::{NodeState, Step, TraceFile};
use crate::model::Model;
use crate::model::clocks::time;

/// The least number of events that are shown of a long trace.
const EVENTS_MIN: usize = 5;

/// The least number of consecutive firings of one timer of which only the first and the last are shown.
const FOLDED_MIN: usize = 6;

/// One event: its line and its effects.
pub(super) struct EventText {
    headline: Headline,
    /// The changed fields.
    changes: Vec<String>,
    /// The sent messages, and the failure.
    rest: Vec<String>,
    /// The timers that were set: omitted first.
    timers: Option<String>,
    /// Whether the event changed a blamed field: shortened last.
    blamed: bool,
    /// Whether it is the first wrong step: never left out.
    is_wrong: bool,
    /// The lines that the handler printed.
    pub(super) prints: Vec<String>,
    /// The number of events that it stands for: its own, and those folded into it.
    count: usize,
}

impl EventText {
    /// The number of lines that it would like to have.
    pub(super) fn lines(&self) -> usize {
        1 + self.details().len().max(1)
    }

    /// The changed fields together, and each of the rest.
    fn details(&self) -> Vec<String> {
        let changes = (!self.changes.is_empty()).then(|| self.changes.join(", "));
        changes.into_iter().chain(self.rest.iter().cloned()).collect()
    }

    /// Uses as many lines as needed: the changed fields on one line, the rest on another.
    fn tall(self, width: usize) -> Vec<String> {
        let is_telling = self.is_telling();
        let mut details = self.details();
        match self.timers {
            Some(timers) if details.len() > 1 => details[1] = format!("{}; {timers}", details[1]),
            timers => details.extend(timers),
        }
        let mut details = Vec::from_iter(details.into_iter().map(|detail| format!("{INDENT}{detail}")));
        if is_telling && length(&details[0]) > width {
            let room = width.saturating_sub(INDENT.len()).max(length(&self.changes[0]) + length(", …"));
            let changes = folded(&format!("{INDENT}{}", first_of(&self.changes, room)), width);
            details.splice(..1, changes);
        }
        std::iter::once(self.headline.within(width)).chain(details).chain(self.prints).collect()
    }

    /// Whether its first change is what the reader looks for, and must not be cut.
    fn is_telling(&self) -> bool {
        (self.blamed || self.is_wrong) && !self.changes.is_empty()
    }

    /// Uses two lines, unless that would cut a telling change.
    fn medium(self, width: usize) -> Vec<String> {
        let details = self.details_within(width.saturating_sub(INDENT.len()));
        if self.is_telling() && !details.starts_with(&self.changes[0]) {
            return self.tall(width);
        }
        [self.headline.within(width), format!("{INDENT}{details}")].into_iter().chain(self.prints).collect()
    }

    /// Uses one line.
    fn inline(&self, width: usize) -> String {
        // Messages are shortened before changed fields, but not to less than two thirds of the line.
        let details = self.details_within(width / 3);
        let least = self.headline.width_for_names().min(width);
        let headline = self.headline.within(width.saturating_sub(length(&details) + 3).max(least));
        let room = width.saturating_sub(length(&headline) + 3);
        if room == 0 {
            return headline;
        }
        format!("{headline} — {}", self.details_within(room))
    }

    /// Whether the first detail fits on the line of the event.
    fn fits_inline(&self, width: usize) -> bool {
        let details = self.details();
        let first = details.first().map_or(0, |detail| length(detail));
        let more = if details.len() > 1 { length("; …") } else { 0 };
        length(&self.headline.within(width)) + 3 + first + more <= width
    }

    /// The details on one line: timers are left out first, then changed fields, and last what was sent.
    fn details_within(&self, room: usize) -> String {
        let all = self.details().join("; ");
        let with_timers = self.timers.iter().map(|timers| format!("{all}; {timers}"));
        let mut candidates = with_timers.chain([all.clone()]);
        if let Some(text) = candidates.find(|text| length(text) <= room) {
            return text;
        }
        let rest = self.rest.join("; ");
        match &self.changes[..] {
            [] => fit(&rest, room),
            changes if rest.is_empty() => first_of(changes, room),
            changes if length(&rest) + 12 <= room => {
                format!("{}; {rest}", first_of(changes, room - length(&rest) - 2))
            }
            changes => first_of(&[changes, &[rest]].concat(), room),
        }
    }

    pub(super) fn len(&self) -> usize {
        length(&self.headline.within(UNCUT))
            + self.details().iter().map(|detail| length(detail)).sum::<usize>()
    }
}

/// Fits events into a number of lines. If they need more, details share a line; then the shortest events have theirs on the line
/// of the event; and of more events than lines, only the last ones are shown. `earlier` events of a run precede them all.
pub(super) fn arrange(mut events: Vec<EventText>, earlier: usize, room: usize, width: usize) -> Vec<String> {
    if events.iter().map(EventText::lines).sum::<usize>() <= room {
        return events.into_iter().flat_map(|event| event.tall(width)).collect();
    }
    if events.len() > room.max(EVENTS_MIN) {
        let left_out = events.len() - (room / 2).max(EVENTS_MIN);
        let last = events.split_off(left_out).into_iter().flat_map(|event| event.medium(width));
        let (mut lines, mut skipped) = (Vec::new(), earlier);
        for event in events {
            if event.is_wrong {
                lines.extend((skipped > 0).then(|| format!("  … {} not shown …", event_count(skipped))));
                skipped = event.count - 1;
                lines.extend(event.medium(width));
            } else {
                skipped += event.count;
            }
        }
        let gap = (skipped > 0)
            .then(|| format!("  … {} not shown, but in the saved trace …", event_count(skipped)));
        return lines.into_iter().chain(gap).chain(last).collect();
    }
    let mut shortest: Vec<usize> = (0..events.len()).collect();
    shortest.sort_by_key(|i| {
        (events[*i].is_wrong, events[*i].blamed, !events[*i].fits_inline(width), events[*i].len())
    });
    shortest.truncate((2 * events.len()).saturating_sub(room));
    let mut lines = Vec::with_capacity(room);
    for (i, event) in events.into_iter().enumerate() {
        let inline = shortest.contains(&i).then(|| event.inline(width));
        if let Some(line) = inline.filter(|line| !event.is_telling() || line.contains(&event.changes[0])) {
            lines.push(line);
            lines.extend(event.prints);
        } else {
            lines.extend(event.medium(width));
        }
    }
    lines
}

pub(super) fn event_texts(model: &Model, layout: &Layout) -> Vec<EventText> {
    let trace = model.staged().file();
    let wrong = trace.wrong_step().map(|wrong| wrong.event);
    let mut states: Vec<&NodeState> = trace.start.nodes.iter().collect();
    let (mut texts, clocks) = (Vec::with_capacity(trace.steps.len()), trace.clocks());
    for (i, step) in trace.steps.iter().enumerate() {
        let number = trace.history.len() + i + 1;
        let time = clocks.as_ref().map(|clocks| format!(" at {}", time(clocks.times_ns[number])));
        let headline = headline(model, number, &step.event).followed_by(&time.unwrap_or_default());
        let spans = clocks.iter().flat_map(|clocks| &clocks.spans).filter(|span| span.set == number);
        let mut text = EventText {
            headline,
            changes: Vec::new(),
            rest: Vec::new(),
            timers: None,
            blamed: false,
            is_wrong: wrong == Some(number),
            prints: prints(step),
            count: 1,
        };
        let address = trace.node_of(&step.event);
        if let Some(node) = trace.node(address)
            && let Some(after) = &step.after
        {
            let crashed = states[node].up && !after.up;
            let (changes, persisted) =
                if crashed { Default::default() } else { changed(trace, address, states[node], after) };
            if crashed {
                text.rest.push("loses its fields and its timers".to_owned());
            }
            text.blamed = changes.iter().any(|(blamed, _)| *blamed);
            text.changes = change_texts(&trace.pool, &own_changes(model.staged(), i + 1, changes), layout);
            // Whether that was before or after the messages is not recorded.
            let durable = (!persisted.is_empty()).then(|| format!("durable: {}", persisted.join(", ")));
            let effects: Vec<String> = durable
                .into_iter()
                .chain(sent(trace, step))
                .chain(spans.map(|span| format!("sets {}", span.name())))
                .collect();
            text.rest.extend((!effects.is_empty()).then(|| effects.join("; ")));
            text.timers = timers_set(states[node], step, after, clocks.is_some());
            states[node] = after;
        }
        text.rest.extend(step.fault.as_ref().map(|fault| one_line(&fault.to_string())));
        if text.details().is_empty() {
            text.rest.push(text.timers.take().unwrap_or_else(|| "nothing changes".to_owned()));
        }
        texts.push(text);
    }
    match model.staged().folded_steps() {
        [] => fold_timers(trace, texts),
        folded => fold_embedded(folded, texts),
    }
}

/// Leaves the folded steps out. The event before them stands for them.
fn fold_embedded(folded: &[usize], texts: Vec<EventText>) -> Vec<EventText> {
    let mut shown: Vec<EventText> = Vec::new();
    for (step, text) in (1..).zip(texts) {
        match shown.last_mut().filter(|_| folded.binary_search(&step).is_ok()) {
            Some(earlier) => earlier.count += 1,
            None => shown.push(text),
        }
    }
    shown
}

/// Replaces the middle of each long run of one timer by a line. An event that prints, or is the first wrong step, ends a run.
fn fold_timers(trace: &TraceFile, texts: Vec<EventText>) -> Vec<EventText> {
    let wrong = trace.wrong_step().map(|wrong| wrong.event);
    let timer = |(number, step): &(usize, &Step)| {
        let timer = step.event.timer().filter(|_| step.log.is_empty() && wrong != Some(*number))?;
        Some((trace.node_of(&step.event).to_owned(), timer.kind.clone()))
    };
    let steps: Vec<(usize, &Step)> = (trace.history.len() + 1..).zip(&trace.steps).collect();
    let (mut texts, mut folded) = (texts.into_iter(), Vec::new());
    for run in steps.chunk_by(|a, b| timer(a).is_some() && timer(a) == timer(b)) {
        let mut own: Vec<EventText> = texts.by_ref().take(run.len()).collect();
        if let [_, (first, _), .., (last, _), _] = run
            && run.len() >= FOLDED_MIN
        {
            own.drain(2..run.len() - 1);
            let headline = Headline::plain(format!("{first:>2}. … and so on"));
            let rest = vec![format!("the same timer fires in all events up to {last}")];
            own[1] = EventText {
                headline,
                changes: Vec::new(),
                rest,
                timers: None,
                blamed: false,
                is_wrong: false,
                prints: Vec::new(),
                count: run.len() - 2,
            };
        }
        folded.extend(own);
    }
    folded
}
