//! The meaning of a server's message to a leader or a candidate.

use super::Server;
use crate::model::Model;
use crate::values::{Entry, ValueId, Values};

/// The beginnings of words in the usual names of fields and variants. `_` is the end of a word.
const YES: [&str; 4] = ["success", "grant", "accept", "ok"];
const NO: [&str; 10] =
    ["reject", "refus", "fail", "denied", "nack", "mismatch", "conflict", "not_", "unsuccess", "err"];
/// These mean yes only in the name of a flag: a message `AppendAck` may also reject.
const FLAGS: [&str; 4] = ["ack", "match", "appended", "vote"];
const INDEX: [&str; 5] = ["index", "match", "next", "last", "len"];
const OTHER_NUMBERS: [&str; 13] = [
    "term", "prev", "conflict", "hint", "commit", "offset", "chunk", "read", "round", "seq", "entries",
    "count", "num",
];

/// A field of a message, by its name.
type Field<'a> = (&'a str, &'a Entry);

/// A reply that has arrived.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::model) struct Reply {
    /// The term that it names, or else its sender's.
    pub(super) term: u64,
    pub(super) answer: Answer,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Answer {
    PreVote { is_granted: bool },
    Vote { is_granted: bool },
    Accepted { up_to: u64 },
    Rejected,
}

impl Model {
    /// The reply that a step delivers, if it delivers one.
    pub(in crate::model) fn reply(&self, step: usize) -> Option<Reply> {
        let all = self.replies.get_or_init(|| (0..=self.len()).map(|step| self.read_reply(step)).collect());
        *all.get(step)?
    }

    fn read_reply(&self, step: usize) -> Option<Reply> {
        let id = self.step(step)?.event.message()?;
        let (sender, receiver) = (self.ends(id).0?, self.ends(id).1?);
        let sent = self.sending_step(step).filter(|sent| *sent > 0 && sender != receiver)?;
        let before = self.server(sender, sent - 1)?;

        // A server may also reply later, at a timer or at a message to itself.
        let prompter = self.step(sent)?.event.message().and_then(|request| self.ends(request).0);
        let is_prompt = prompter == Some(receiver);
        if !is_prompt && prompter.is_some_and(|prompter| prompter != sender) {
            return None;
        }
        let asker = self.server(receiver, if is_prompt { self.sending_step(sent)? } else { sent })?;

        // A server that crashes in its handler leaves no row, so only its message tells what it has done.
        let crashed = is_prompt.then_some(Server { role: "follower", vote: "", ..asker });
        let state = self.server(sender, sent).or(crashed)?;
        // A new candidate or leader answers nothing: it makes requests of its own.
        if state.role != "follower" && (!is_prompt || (before.role, before.term) != (state.role, state.term))
        {
            return None;
        }

        let fields = flat(self.pool(), &self.fields_of_message(id));
        let outcome = outcome(&self.message(id).kind, &fields);
        let has_flag = fields.iter().any(|(_, value)| matches!(value, Entry::Bool(_)));
        let has_voted = !has_flag && state.term == asker.term && state.vote == self.address(receiver);
        let answer = match asker.role {
            "pre-candidate" => Answer::PreVote { is_granted: outcome? },
            "candidate" => Answer::Vote { is_granted: outcome.or(has_voted.then_some(true))? },
            "leader" if outcome == Some(false) => Answer::Rejected,
            "leader" if state.term == asker.term => {
                let shared = state.shares(&asker);
                let has_stored = shared > before.shares(&asker) && state.last_index() == shared;
                let is_accepted = has_stored || outcome.is_some();
                let up_to = match named_index(&fields) {
                    // The end of a log may lie beyond what it shares, and only the leader's code says how that is read.
                    Some((name, index)) if index > shared && mentions(name, &["last", "len"]) => return None,
                    // Either the design counts from 0, or this is a mistake.
                    Some((_, index)) if has_stored && index + 1 == shared => return None,
                    Some((_, index)) if is_accepted || !has_flag && index <= shared => index,
                    None if is_accepted => shared,
                    _ => return None,
                };
                Answer::Accepted { up_to }
            }
            _ => return None,
        };
        let term = fields.iter().find(|(name, _)| *name == "term").and_then(|(_, value)| number(value));
        Some(Reply { term: term.unwrap_or(state.term), answer })
    }
}

impl Reply {
    /// The reply in a few words, to a receiver in this state.
    pub(super) fn text(&self, receiver: Option<Server<'_>>) -> String {
        let verdict = |is_granted| if is_granted { "granted" } else { "refused" };
        let text = match self.answer {
            Answer::PreVote { is_granted } => return format!("pre-vote {}", verdict(is_granted)),
            Answer::Vote { is_granted } => format!("vote {}", verdict(is_granted)),
            Answer::Accepted { up_to: 0 } => "accepted".to_owned(),
            Answer::Accepted { up_to } => format!("accepted up to {up_to}"),
            Answer::Rejected => "rejected".to_owned(),
        };

        let is_current = receiver.is_some_and(|receiver| receiver.term == self.term);
        if is_current { text } else { format!("{text} in term {}", self.term) }
    }
}

/// Whether a word of a name in camel or snake case has one of these beginnings.
fn mentions(name: &str, beginnings: &[&str]) -> bool {
    let words = format!("_{}_", heck::ToSnakeCase::to_snake_case(name));
    beginnings.iter().any(|beginning| words.contains(&format!("_{beginning}")))
}

/// The fields of a message without their `Some`, each followed by those of its variant. The one value of `Accepted(5)` is an index.
fn flat<'a>(pool: &'a Values, fields: &[&'a (String, ValueId)]) -> Vec<Field<'a>> {
    let plain = |value: ValueId| match pool.entry(value)? {
        Entry::Some(inner) => pool.entry(*inner),
        value => Some(value),
    };

    let mut all = Vec::new();
    for (name, value) in fields.iter().filter_map(|(name, value)| Some((name.as_str(), plain(*value)?))) {
        all.push((name, value));
        let Entry::Record(variant, inner) = value else { continue };
        for (name, value) in inner.iter().filter(|_| mentions(variant, &YES)) {
            let name = if name == "0" && inner.len() == 1 { "index" } else { name };
            all.extend(plain(*value).map(|value| (name, value)));
        }
    }
    all
}

/// Whether a message says yes: by a flag or a variant, else by its kind, else by a field with a vaguer name.
fn outcome(kind: &str, fields: &[Field<'_>]) -> Option<bool> {
    let of_name = |name: &str| match (mentions(name, &NO), mentions(name, &YES)) {
        (true, _) => Some(false),
        (false, true) => Some(true),
        (false, false) => None,
    };
    let clear = |(name, value): &Field<'_>| match value {
        Entry::Bool(flag) => of_name(name).map(|means_yes| means_yes == *flag),
        Entry::Record(variant, _) => of_name(variant),
        Entry::None if name.starts_with("match") => Some(false),
        _ => None,
    };
    let vague = |(name, value): &Field<'_>| match value {
        Entry::Bool(flag) if mentions(name, &FLAGS) && !mentions(name, &["pre_", "read"]) => Some(*flag),
        _ => None,
    };
    fields.iter().find_map(clear).or_else(|| of_name(kind)).or_else(|| fields.iter().find_map(vague))
}

fn number(value: &Entry) -> Option<u64> {
    let Entry::Int(number) = value else { return None };
    u64::try_from(*number).ok()
}

/// The last acknowledged index, with the name of its field, if exactly one number looks like one.
fn named_index<'a>(fields: &[Field<'a>]) -> Option<(&'a str, u64)> {
    let indexes = fields.iter().filter(|(name, _)| mentions(name, &INDEX) && !mentions(name, &OTHER_NUMBERS));
    let mut named = indexes.filter_map(|(name, value)| Some((*name, number(value)?)));

    let (name, index) = named.next().filter(|_| named.next().is_none())?;
    Some((name, index.checked_sub(u64::from(mentions(name, &["next"])))?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_read_word_by_word() {
        for (kind, says) in [
            ("ReplicationAck", None),
            ("Booked", None),
            ("Notice", None),
            ("AppendNack", Some(false)),
            ("NotGranted", Some(false)),
            ("Unsuccessful", Some(false)),
            ("AppendOk", Some(true)),
            ("vote_granted", Some(true)),
        ] {
            assert_eq!(outcome(kind, &[]), says, "{kind}");
        }
    }

    #[test]
    fn a_number_of_entries_is_no_index_and_a_kind_of_vote_no_outcome() {
        let (one, two) = (Entry::Int(1), Entry::Int(2));
        assert_eq!(named_index(&[("prev_log_index", &two), ("entries_len", &one)]), None);
        assert_eq!(named_index(&[("term", &one), ("next_index", &two)]), Some(("next_index", 1)));

        let (yes, no) = (Entry::Bool(true), Entry::Bool(false));
        assert_eq!(outcome("Ballot", &[("pre_vote", &no), ("vote", &yes)]), Some(true));
        assert_eq!(outcome("Reply", &[("is_ack", &yes), ("success", &no)]), Some(false));
    }
}
