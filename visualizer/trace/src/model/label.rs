//! Words for values and events: complete as Rust would print them, or brief for the label of an arrow.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Write};

use super::Model;
use super::line::Line;
use super::sentence::Sentence;
use crate::file::{Happening, MessageId, Timer};
use crate::values::{Entry, ValueId, Values};

/// The form of the text of a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Style {
    /// `Accept { number: 1, value: "A" }`
    Full,
    /// `Accept number=1 value=A`
    Brief,
    /// `Accept { number: 1, values: […] }`: full, down to so many levels.
    Levels(usize),
    /// `Request { client: client1, … Put }`: so many first fields, and the name of the variant in the last one.
    Core(usize),
    /// `Reply { … GetResult { value: "x" } }`: only the response in the last field, since that is what a property of clients blames.
    Response,
}

/// The endings of the usual names of replies.
const REPLIES: [&str; 5] = ["Reply", "Response", "Result", "Answer", "Ack"];

/// The most levels that an abridged value shows.
const LEVELS_MAX: usize = 4;

/// The text of a value in at most `max` characters, with the names of its fields: inner levels are left out before it is cut.
pub fn abridged(pool: &Values, id: ValueId, max: usize) -> String {
    let styled = |style, max| text(max, |out| Writer { pool, style, out }.value(id, true));
    let deep = [usize::MAX].into_iter().chain((2..=LEVELS_MAX).rev()).map(Style::Levels);
    let shallow = [Style::Response, Style::Levels(1), Style::Core(2), Style::Core(1), Style::Core(0)];
    let mut texts = deep.chain(shallow).map(|style| styled(style, max.saturating_add(1)));
    texts.find(|text| text.chars().count() <= max).unwrap_or_else(|| styled(Style::Levels(1), max))
}

/// Two values, [`abridged`]. Strings that would look alike begin shortly before their first difference.
pub(crate) fn contrasted(pool: &Values, ids: [ValueId; 2], max: usize) -> [String; 2] {
    let texts = ids.map(|id| abridged(pool, id, max));
    match ids.map(|id| pool.entry(id)) {
        [Some(Entry::Text(old)), Some(Entry::Text(new))] if texts[0] == texts[1] => {
            let common = old.chars().zip(new.chars()).take_while(|(old, new)| old == new).count();
            [old, new].map(|whole| {
                let rest = whole.chars().skip(common.saturating_sub(max / 3)).take(max);
                let shown = format!("…{}", String::from_iter(rest));
                text(max, |out| write!(out, "{shown:?}"))
            })
        }
        _ => texts,
    }
}

/// The text of a value, at most `max` characters. Only the part of the value that is shown is visited.
pub fn full(pool: &Values, id: ValueId, max: usize) -> String {
    text(max, |out| Writer { pool, style: Style::Full, out }.value(id, true))
}

/// As [`full`], but with one name for a variant and the struct that it wraps, if they are the same.
pub fn shown(pool: &Values, id: ValueId, max: usize) -> String {
    text(max, |out| Writer { pool, style: Style::Levels(usize::MAX), out }.value(id, true))
}

/// The name of the outermost struct or variant of a message or a timer. Filters accept it beside the kind, which names the innermost.
pub fn outer_name(pool: &Values, id: ValueId) -> Option<&str> {
    match pool.entry(id)? {
        Entry::Record(name, _) => Some(name),
        _ => None,
    }
}

/// A short text of a message or a timer: its kind alone, or with as many named fields as fit. What wraps a message of this kind
/// is shown as further fields: `RequestVote term=2 last=1` for `Server { term: 2, rpc: RequestVote { last: 1 } }`.
pub fn brief(pool: &Values, id: ValueId, kind: &str, max: usize) -> String {
    brief_with(pool, id, kind, None, &|_| true, max)
}

/// A message with only the fields in which the messages of its kind differ; with all if no field differs.
pub(super) fn distinctive(model: &Model, id: MessageId, max: usize) -> String {
    let message = model.message(id);
    let Telling { outcome, differing } = model.telling(&message.kind);
    let is_shown =
        |name: &str| differing.is_empty() || differing.contains(name) || outcome.as_deref() == Some(name);
    brief_with(model.pool(), message.value, &message.kind, outcome.as_deref(), &is_shown, max)
}

/// As [`brief`], with only some fields, and one of them first. To keep that in sight, the kind is abbreviated, and then the field's name is left out.
fn brief_with(
    pool: &Values,
    id: ValueId,
    kind: &str,
    first: Option<&str>,
    is_shown: &dyn Fn(&str) -> bool,
    max: usize,
) -> String {
    let styled =
        |id: ValueId, max: usize| text(max, |out| Writer { pool, style: Style::Brief, out }.value(id, true));
    let Some(mut fields) = unwrapped(pool, id, kind, &mut { WRAPPERS_MAX }) else { return styled(id, max) };
    fields.retain(|(name, _)| is_shown(name));
    let mut starts = vec![kind.to_owned(), abbreviated(kind)];
    if let Some(place) = fields.iter().position(|(name, _)| Some(name.as_str()) == first)
        && let Some(outcome) = outcome(pool, fields[place].1)
    {
        let (name, short) = (&fields.remove(place).0, &starts[1]);
        let told = [
            format!("{kind} {name}={outcome}"),
            format!("{short} {name}={outcome}"),
            format!("{short} {outcome}"),
        ];
        starts.splice(..0, told);
    }
    let start = starts.iter().find(|start| start.chars().count() <= max).map_or(kind, String::as_str);
    let mut label = text(max, |out| out.write_str(start));
    for (place, (name, value)) in fields.iter().enumerate() {
        // Unless this is the last field, the dots must still fit after it.
        let room = max.saturating_sub(label.chars().count() + if place + 1 < fields.len() { 2 } else { 0 });
        let field =
            text(room.saturating_add(1), |out| Writer { pool, style: Style::Brief, out }.field(name, *value));
        if field.chars().count() >= room {
            let variant = fields.last().and_then(|field| variant(pool, field));
            let mut named =
                variant.iter().flat_map(|name| [format!("{label} {name} …"), format!("{start} {name}")]);
            let named = named.find(|text| text.chars().count() <= max);
            return named.unwrap_or_else(|| if place == 0 { label } else { label + " …" });
        }
        label = format!("{label} {field}");
    }
    label
}

/// The name of the record in a field, unless that only repeats the field's. A trace does not tell variants from structs.
fn variant<'a>(pool: &'a Values, (field, value): &(String, ValueId)) -> Option<&'a str> {
    outer_name(pool, *value).filter(|name| !name.eq_ignore_ascii_case(&field.replace('_', "")))
}

/// The record within a variant that only wraps it.
fn wrapped(pool: &Values, fields: &[(String, ValueId)]) -> Option<ValueId> {
    let [(field, inner)] = fields else { return None };
    let has_fields = matches!(pool.entry(*inner), Some(Entry::Record(_, fields)) if !fields.is_empty());
    (field == "0" && has_fields).then_some(*inner)
}

/// `AEReply` for `AppendEntriesReply`: the capitals of all words but the last, and that word.
fn abbreviated(kind: &str) -> String {
    let (first, last) = kind.split_at(kind.rfind(char::is_uppercase).unwrap_or_default());
    first.chars().filter(|c| c.is_uppercase()).chain(last.chars()).collect()
}

/// The word for a value that may say whether a request has succeeded: a boolean, or the name of a variant.
fn outcome(pool: &Values, value: ValueId) -> Option<&str> {
    match pool.entry(value)? {
        Entry::Bool(value) => Some(if *value { "true" } else { "false" }),
        Entry::Record(name, _) => Some(name),
        _ => None,
    }
}

/// The fields that tell the messages of one kind apart.
#[derive(Clone, Debug, Default)]
pub(super) struct Telling {
    /// The one that tells success from refusal: a boolean or a variant that differs between the messages of the trace, or else the first
    /// boolean of a reply. The variants of a request only say what is asked.
    outcome: Option<String>,
    /// Those that have several values.
    differing: BTreeSet<String>,
}

fn telling(model: &Model) -> BTreeMap<String, Telling> {
    let mut seen: BTreeMap<&str, Vec<(&str, BTreeSet<ValueId>)>> = BTreeMap::new();
    for (id, message) in (0..).zip(&model.file().messages) {
        let known = seen.entry(&message.kind).or_default();
        for (name, value) in model.fields_of_message(id).into_iter().take(WRAPPERS_MAX) {
            match known.iter().position(|(other, _)| other == name) {
                Some(place) => known[place].1.extend([*value]),
                None if known.len() < WRAPPERS_MAX => known.push((name, [*value].into())),
                None => {}
            }
        }
    }

    let pool = model.pool();
    let of_kind = |(kind, fields): (&str, Vec<(&str, BTreeSet<ValueId>)>)| {
        let is_reply = REPLIES.iter().any(|end| kind.ends_with(end));
        let is_bool = |values: &BTreeSet<ValueId>| {
            values.iter().any(|it| matches!(pool.entry(*it), Some(Entry::Bool(_))))
        };
        let words = |values: &BTreeSet<ValueId>| {
            BTreeSet::from_iter(values.iter().filter_map(|it| outcome(pool, *it))).len()
        };

        let varying = fields.iter().find(|(_, values)| words(values) > 1 && (is_bool(values) || is_reply));
        let outcome = varying.or_else(|| fields.iter().find(|(_, values)| is_bool(values) && is_reply));
        let differing =
            fields.iter().filter(|(_, values)| values.len() > 1).map(|(name, _)| (*name).to_owned());
        (
            kind.to_owned(),
            Telling { outcome: outcome.map(|(name, _)| (*name).to_owned()), differing: differing.collect() },
        )
    };
    seen.into_iter().map(of_kind).collect()
}

fn text(max: usize, write: impl FnOnce(&mut Capped) -> fmt::Result) -> String {
    // One character more, to detect a longer text.
    let mut out = Capped { text: String::new(), left: max.saturating_add(1) };
    let complete = write(&mut out).is_ok();
    if complete && out.left > 0 {
        return out.text;
    }
    let keep = max.saturating_sub(1);
    let mut text: String = out.text.chars().take(keep).collect();
    if max > 0 {
        text.push('…');
    }
    text
}

/// Keeps the first characters of a text, up to a limit.
struct Capped {
    text: String,
    left: usize,
}

impl Write for Capped {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        for c in text.chars() {
            self.left = self.left.checked_sub(1).ok_or(fmt::Error)?;
            self.text.push(c);
        }
        if self.left == 0 { Err(fmt::Error) } else { Ok(()) }
    }
}

struct Writer<'a> {
    pool: &'a Values,
    style: Style,
    out: &'a mut Capped,
}

/// The largest number of records that are searched for a wrapped one. A file may contain anything.
const WRAPPERS_MAX: usize = 100;

/// The fields of the record of this kind within a value, with those of the records around it, in order. A variant that only wraps a
/// record has the fields of that.
fn unwrapped<'a>(
    pool: &'a Values,
    id: ValueId,
    kind: &str,
    left: &mut usize,
) -> Option<Vec<&'a (String, ValueId)>> {
    let Some(Entry::Record(name, fields)) = pool.entry(id) else { return None };
    if name == kind {
        return Some(match (&fields[..], fields.first().and_then(|(_, inner)| pool.entry(*inner))) {
            ([(only, _)], Some(Entry::Record(_, inner))) if only == "0" && !inner.is_empty() => {
                inner.iter().collect()
            }
            _ => fields.iter().collect(),
        });
    }
    *left = left.checked_sub(1)?;
    let mut places = fields.iter().enumerate();
    let (place, within) =
        places.find_map(|(place, (_, value))| Some((place, unwrapped(pool, *value, kind, left)?)))?;
    Some(fields[..place].iter().chain(within).chain(&fields[place + 1..]).collect())
}

impl Writer<'_> {
    /// Writes a field of a label. One without a name is in parentheses, so that no number stands bare.
    fn field(&mut self, name: &str, value: ValueId) -> fmt::Result {
        if name.starts_with(|c: char| c.is_ascii_digit()) {
            return self.list("(", &[value], ")");
        }
        write!(self.out, "{name}=")?;
        self.value(value, false)
    }

    fn value(&mut self, id: ValueId, outermost: bool) -> fmt::Result {
        // Of `Vote(Vote { .. })`, one name is enough.
        if self.style != Style::Full
            && let Some(Entry::Record(name, fields)) = self.pool.entry(id)
            && let [(field, inner)] = &fields[..]
            && field == "0"
            && outer_name(self.pool, *inner) == Some(name)
        {
            return self.value(*inner, outermost);
        }

        match self.style {
            Style::Full | Style::Brief => self.whole(id, outermost),
            Style::Levels(levels) => self.down_to(levels, id, outermost),
            Style::Core(_) | Style::Response => self.core(id),
        }
    }

    fn down_to(&mut self, levels: usize, id: ValueId, outermost: bool) -> fmt::Result {
        self.style = Style::Levels(levels);
        let (name, elided) = match self.pool.entry(id) {
            Some(Entry::Record(name, fields)) => match &fields[..] {
                _ if levels == 0 && wrapped(self.pool, fields).is_some() => (name.as_str(), "(…)"),
                // A variant that wraps a value adds no level.
                [(field, _)] if field == "0" => return self.whole(id, outermost),
                [] => return self.whole(id, outermost),
                _ => (name.as_str(), " {…}"),
            },
            Some(Entry::List(items)) if !items.is_empty() => ("", "[…]"),
            Some(Entry::Map(entries)) if !entries.is_empty() => ("", "{…}"),
            _ => return self.whole(id, outermost),
        };
        let Some(below) = levels.checked_sub(1) else { return write!(self.out, "{name}{elided}") };
        self.style = Style::Levels(below);
        let written = self.whole(id, outermost);
        self.style = Style::Levels(levels);
        written
    }

    fn core(&mut self, id: ValueId) -> fmt::Result {
        let Some(Entry::Record(name, fields)) = self.pool.entry(id) else { return self.down_to(1, id, true) };
        if wrapped(self.pool, fields).is_some() {
            return self.record(name, fields);
        }

        match (self.style, &fields[..]) {
            (Style::Response, [_, .., (field, response)]) if field == "response" || field == "result" => {
                write!(self.out, "{name} {{ … ")?;
                self.down_to(1, *response, false)?;
                self.out.write_str(" }")
            }
            (Style::Core(kept), [first @ .., last])
                if let Some(variant) = variant(self.pool, last)
                    && !last.0.starts_with(char::is_numeric) =>
            {
                write!(self.out, "{name} {{ ")?;
                for (field, value) in first.iter().take(kept) {
                    write!(self.out, "{field}: ")?;
                    self.down_to(0, *value, false)?;
                    self.out.write_str(", ")?;
                }
                write!(self.out, "… {variant} }}")
            }
            _ => self.down_to(1, id, true),
        }
    }

    fn whole(&mut self, id: ValueId, outermost: bool) -> fmt::Result {
        let brief = self.style == Style::Brief;
        match self.pool.entry(id) {
            None => self.out.write_str("?"),
            Some(Entry::Unit) => self.out.write_str("()"),
            Some(Entry::Bool(value)) => write!(self.out, "{value}"),
            Some(Entry::Int(value)) => write!(self.out, "{value}"),
            Some(Entry::Float(text) | Entry::Address(text)) => self.out.write_str(text),
            Some(Entry::Text(text)) if brief && !text.is_empty() => self.out.write_str(text),
            Some(Entry::Text(text)) => write!(self.out, "{text:?}"),
            Some(Entry::Bytes(bytes)) => write!(self.out, "<{} bytes>", bytes.len()),
            Some(Entry::None) => self.out.write_str(if brief { "-" } else { "None" }),
            Some(Entry::Some(inner)) if brief => self.value(*inner, outermost),
            Some(Entry::Some(inner)) => {
                self.out.write_str("Some(")?;
                self.value(*inner, false)?;
                self.out.write_str(")")
            }
            Some(Entry::List(items)) => self.list("[", items, "]"),
            Some(Entry::Tuple(items)) => self.list("(", items, ")"),
            Some(Entry::Map(entries)) => {
                self.out.write_str("{")?;
                for (i, (key, value)) in entries.iter().enumerate() {
                    self.out.write_str(if i == 0 { "" } else { ", " })?;
                    self.value(*key, false)?;
                    self.out.write_str(if brief { ":" } else { ": " })?;
                    self.value(*value, false)?;
                }
                self.out.write_str("}")
            }
            Some(Entry::Record(name, fields)) if brief => self.brief_record(name, fields, outermost),
            Some(Entry::Record(name, fields)) => self.record(name, fields),
        }
    }

    fn list(&mut self, open: &str, items: &[ValueId], close: &str) -> fmt::Result {
        self.out.write_str(open)?;
        for (i, item) in items.iter().enumerate() {
            self.out.write_str(if i == 0 { "" } else { ", " })?;
            self.value(*item, false)?;
        }
        self.out.write_str(close)
    }

    fn record(&mut self, name: &str, fields: &[(String, ValueId)]) -> fmt::Result {
        self.out.write_str(name)?;
        let Some((first, _)) = fields.first() else { return Ok(()) };
        let tuple = first == "0";
        self.out.write_str(if tuple { "(" } else { " { " })?;
        for (i, (field, value)) in fields.iter().enumerate() {
            self.out.write_str(if i == 0 { "" } else { ", " })?;
            if !tuple {
                write!(self.out, "{field}: ")?;
            }
            self.value(*value, false)?;
        }
        self.out.write_str(if tuple { ")" } else { " }" })
    }

    /// Writes a record within a label. One with a single nameless field, as `Request(AmoCommand { .. })`, is only a name for its content.
    fn brief_record(&mut self, name: &str, fields: &[(String, ValueId)], outermost: bool) -> fmt::Result {
        // In `AddLearner(server4)`, the name says what happens to the node.
        let is_address = |id: &ValueId| matches!(self.pool.entry(*id), Some(Entry::Address(_)));
        match fields {
            [] => return self.out.write_str(name),
            [(field, content)] if field == "0" && !outermost && !is_address(content) => {
                return self.value(*content, false);
            }
            _ => write!(self.out, "{name}(")?,
        }
        for (i, (field, value)) in fields.iter().enumerate() {
            self.out.write_str(if i == 0 { "" } else { " " })?;
            if !field.starts_with(|c: char| c.is_ascii_digit()) {
                write!(self.out, "{field}=")?;
            }
            self.value(*value, false)?;
        }
        self.out.write_str(")")
    }
}

/// A duration as people write it: `25ms`.
pub(crate) fn nanoseconds(ns: u64) -> String {
    format!("{:?}", std::time::Duration::from_nanos(ns))
}

/// The duration of a timer: `150ms` or `10ms–20ms`; `at any time` if it has no limits, as before the next command of a client.
pub fn timer_length(timer: &Timer) -> String {
    if timer.is_action() {
        "(action)".to_owned()
    } else if timer.is_choice() {
        "(option)".to_owned()
    } else if let Some(length) = timer.timed() {
        length.to_string()
    } else if (timer.min_ns, timer.max_ns) == (0, u64::MAX) {
        "at any time".to_owned()
    } else if timer.min_ns == timer.max_ns {
        nanoseconds(timer.min_ns)
    } else {
        format!("{}–{}", nanoseconds(timer.min_ns), nanoseconds(timer.max_ns))
    }
}

/// `1 effect`, `2 effects`.
pub fn count(number: usize, thing: &str) -> String {
    if number == 1 { format!("1 {thing}") } else { format!("{number} {thing}s") }
}

impl Model {
    /// The complete text of a value, cut to `max` characters.
    pub fn full(&self, id: ValueId, max: usize) -> String {
        shown(self.pool(), id, max)
    }

    /// A message in a few words. A field that tells success from refusal comes first.
    pub fn brief_message(&self, id: MessageId, max: usize) -> String {
        let message = self.message(id);
        let first = self.telling(&message.kind).outcome.as_deref();
        brief_with(self.pool(), message.value, &message.kind, first, &|_| true, max)
    }

    fn telling(&self, kind: &str) -> &Telling {
        // A live session adds messages of new kinds.
        static NONE: Telling = Telling { outcome: None, differing: BTreeSet::new() };
        self.telling.get_or_init(|| telling(self)).get(kind).unwrap_or(&NONE)
    }

    /// The fields of a message, with those of the records that wrap it.
    pub(super) fn fields_of_message(&self, id: MessageId) -> Vec<&(String, ValueId)> {
        let message = self.message(id);
        unwrapped(self.pool(), message.value, &message.kind, &mut { WRAPPERS_MAX }).unwrap_or_default()
    }

    /// The message or timer of a step in a few words: `Accept number=1 value=A`, `Propose`, `crash`.
    pub(crate) fn brief_event(&self, event: &Happening, max: usize) -> String {
        match event {
            Happening::Deliver { message } => self.brief_message(*message, max),
            Happening::Timer { timer, .. } => brief(self.pool(), timer.value, &timer.kind, max),
            Happening::Crash { during: None, .. } => "crash".to_owned(),
            Happening::Crash { during: Some(interrupted), .. } => {
                format!("crash in {}", self.brief_event(&interrupted.event, max.saturating_sub(9)))
            }
            Happening::Restart { .. } => "restart".to_owned(),
        }
    }

    /// The sentence for an event: `acceptor2 receives Accept { number: 1 } from proposer1`. The message or timer is cut to `max`
    /// characters.
    pub fn sentence(&self, event: &Happening, max: usize) -> String {
        Sentence::of(self, event, "").text(|value| self.full(value, max))
    }

    /// The sentence for a step, or for the start if `step` is 0.
    pub fn headline(&self, step: usize, max: usize) -> String {
        match self.step(step) {
            Some(happened) => {
                Sentence::of(self, &happened.event, &self.again(step)).text(|value| self.full(value, max))
            }
            None if self.history().is_empty() => "the initial state".to_owned(),
            None => format!("the state after {}", count(self.history().len(), "earlier event")),
        }
    }

    /// The end of the sentence for a step that delivers a duplicate; empty for any other.
    pub(crate) fn again(&self, step: usize) -> String {
        let Some(earlier) = self.repeated_arrival(step) else { return String::new() };
        let message = self.step(step).and_then(|step| step.event.message());
        let is_first = self.file().events().position(|event| event.message() == message) == Some(earlier - 1);
        format!(" again ({} at event {earlier})", if is_first { "first" } else { "as" })
    }
}

/// A short name for every node: the shortest unambiguous beginning of its kind, and the number, such as `s1` for `server1`.
pub fn abbreviations(model: &Model) -> Vec<String> {
    let split = |node: usize| {
        let address = model.address(node);
        let digits = address.find(|c: char| c.is_ascii_digit()).unwrap_or(address.len());
        address.split_at(digits)
    };
    let words: BTreeSet<&str> = (0..model.nodes()).map(|node| split(node).0).collect();
    let short = |word: &str| {
        let ends = word.char_indices().map(|(place, c)| place + c.len_utf8());
        let unique = |end: &usize| words.iter().filter(|other| other.starts_with(&word[..*end])).count() == 1;
        ends.into_iter().find(unique).map_or(word.to_owned(), |end| word[..end].to_owned())
    };
    (0..model.nodes())
        .map(|node| {
            let (word, number) = split(node);
            // Without a number, only the name distinguishes nodes of one kind.
            let name = if number.is_empty() { word.to_owned() } else { format!("{}{number}", short(word)) };
            Line::plain(name).text()
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use framework::testing::Value;
    use proptest::prelude::*;

    use super::*;

    fn values() -> impl Strategy<Value = Value> {
        let leaf = prop_oneof![
            Just(Value::Unit),
            Just(Value::None),
            any::<bool>().prop_map(Value::Bool),
            any::<i64>().prop_map(|n| Value::Int(n.into())),
            any::<f64>().prop_map(Value::Float),
            ".{0,5}".prop_map(Value::Text),
            Just(Value::Address("server1".to_owned())),
        ];
        leaf.prop_recursive(4, 30, 4, |inner| {
            let items = proptest::collection::vec(inner.clone(), 0..4);
            let field = prop_oneof![Just("0".to_owned()), Just("term".to_owned())];
            prop_oneof![
                inner.clone().prop_map(|v| Value::Some(Box::new(v))),
                items.clone().prop_map(Value::List),
                items.prop_map(Value::Tuple),
                proptest::collection::vec((inner.clone(), inner.clone()), 0..3).prop_map(Value::Map),
                proptest::collection::vec((field, inner), 0..3)
                    .prop_map(|fields| Value::Record { name: "Entry".to_owned(), fields }),
            ]
        })
    }

    #[test]
    fn abbreviating_keeps_the_variant_and_doubles_no_name() {
        let record = |name: &str, fields: &[(&str, Value)]| Value::Record {
            name: name.to_owned(),
            fields: fields.iter().map(|(field, value)| ((*field).to_owned(), value.clone())).collect(),
        };
        let change = record("Change", &[("voters", Value::List((1..5).map(Value::Int).collect()))]);
        let request = record("Request", &[("sequence", Value::Int(3)), ("command", change)]);
        let mut pool = Values::default();
        let id = pool.add(&record("Request", &[("0", request)]));

        let result = record("Found", &[("value", Value::Int(7))]);
        let reply = pool.add(&record("Reply", &[("sequence", Value::Int(3)), ("response", result)]));
        assert_eq!(abridged(&pool, reply, 45), "Reply { … Found { value: 7 } }");

        for max in 22..80 {
            for text in [abridged(&pool, id, max), brief(&pool, id, "Request", max), shown(&pool, id, 80)] {
                assert!(text.contains("Change") && text.matches("Request").count() == 1, "{text}");
            }
        }
    }

    proptest! {
        /// The text without a limit equals the framework's output, and a limit only cuts it.
        #[test]
        fn full_text_is_that_of_the_framework(value in values(), max in 0_usize..40) {
            let mut pool = Values::default();
            let id = pool.add(&value);
            let expected = value.to_string();
            prop_assert_eq!(full(&pool, id, usize::MAX), expected.clone());
            let cut = full(&pool, id, max);
            if expected.chars().count() <= max {
                prop_assert_eq!(cut, expected);
            } else {
                prop_assert_eq!(cut.chars().count(), max);
                let kept: String = expected.chars().take(max.saturating_sub(1)).collect();
                prop_assert!(cut.starts_with(&kept));
            }
        }
    }

    #[test]
    fn a_label_has_whole_fields_with_their_names() {
        let mut pool = Values::default();
        let text = |text: &str| Value::Text(text.to_owned());
        let proposal = Value::Record {
            name: "Proposal".to_owned(),
            fields: vec![("number".to_owned(), Value::Int(1)), ("value".to_owned(), text("A"))],
        };
        let ack = Value::Record {
            name: "PrepareAck".to_owned(),
            fields: vec![
                ("number".to_owned(), Value::Int(2)),
                ("accepted".to_owned(), Value::Some(Box::new(proposal))),
                ("other".to_owned(), Value::None),
                ("key".to_owned(), text("")),
            ],
        };
        let id = pool.add(&ack);
        assert_eq!(
            brief(&pool, id, "PrepareAck", 80),
            "PrepareAck number=2 accepted=Proposal(number=1 value=A) other=- key=\"\""
        );
        assert_eq!(brief(&pool, id, "PrepareAck", 30), "PrepareAck number=2 …");
        assert_eq!(brief(&pool, id, "PrepareAck", 12), "PrepareAck");
        let fields =
            vec![("term".to_owned(), Value::Int(7)), ("rpc".to_owned(), ack), ("to".to_owned(), Value::Unit)];
        let wrapped = pool.add(&Value::Record { name: "Server".to_owned(), fields });
        assert_eq!(brief(&pool, wrapped, "PrepareAck", 40), "PrepareAck term=7 number=2 …");
        let fields = vec![("0".to_owned(), Value::Int(3))];
        let tick = pool.add(&Value::Record { name: "Tick".to_owned(), fields });
        assert_eq!(brief(&pool, tick, "Tick", 8), "Tick (3)");
    }

    #[test]
    fn a_narrow_label_still_tells_success_from_refusal() {
        let mut pool = Values::default();
        let fields = vec![("term".to_owned(), Value::Int(3)), ("success".to_owned(), Value::Bool(false))];
        let id = pool.add(&Value::Record { name: "AppendEntriesReply".to_owned(), fields });
        let labels = [50, 32, 22, 13, 8]
            .map(|max| brief_with(&pool, id, "AppendEntriesReply", Some("success"), &|_| true, max));
        let expected = [
            "AppendEntriesReply success=false term=3",
            "AppendEntriesReply success=false",
            "AEReply success=false",
            "AEReply false",
            "AEReply",
        ];
        assert_eq!(labels, expected);
    }
}
