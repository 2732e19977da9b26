//! Finds steps: by words, by what they are about, or by a regular expression.

use regex::{Regex, RegexBuilder};
use trace::Model;
use trace::model::{diff, field, label};

/// A query for steps. All of its words must match.
///
/// | Word | Matching steps |
/// |---|---|
/// | `promise` | whose sentence or changed fields contain it; case matters only if the word has capitals |
/// | `type:Accept` | whose message or timer is of this kind, or is wrapped in a struct or variant of this name |
/// | `node:server1`, `from:`, `to:` | at this node, or with a message from or to it |
/// | `field:log` | that change a field whose path contains this |
/// | `-type:Ping`, `-heartbeat` | that do not match the rest of the word |
/// | `/Accept.*B/` | whose sentence matches this regular expression |
#[derive(Clone, Debug)]
pub struct Query {
    text: String,
    terms: Vec<Term>,
}

#[derive(Clone, Debug)]
enum Term {
    Words(String),
    Kind(String),
    Node(String),
    From(String),
    To(String),
    Field(String),
    Pattern(Regex),
    Not(Box<Term>),
}

/// The largest compiled regular expression, in bytes.
const PATTERN_MAX: usize = 1 << 20;

impl Query {
    /// Parses a query.
    ///
    /// # Errors
    ///
    /// A regular expression is invalid, or the word before a colon is unknown; the message says which.
    pub fn parse(text: &str) -> Result<Self, String> {
        let text = text.trim();
        let pattern =
            text.strip_prefix('/').and_then(|rest| rest.strip_suffix('/')).filter(|p| !p.is_empty());
        let terms = match pattern {
            Some(pattern) => {
                let regex = RegexBuilder::new(pattern).size_limit(PATTERN_MAX).build();
                let regex = regex.map_err(|error| {
                    let reason = error.to_string();
                    let reason = reason.lines().last().unwrap_or_default().trim_start_matches("error: ");
                    format!("`/{pattern}/` is not a regular expression: {reason}")
                })?;
                vec![Term::Pattern(regex)]
            }
            None => text.split_whitespace().map(term).collect::<Result<_, _>>()?,
        };
        Ok(Self { text: text.to_owned(), terms })
    }

    /// The text of the query.
    pub(crate) fn text(&self) -> &str {
        &self.text
    }

    /// Whether the query is empty.
    pub(crate) fn is_empty(&self) -> bool {
        self.terms.is_empty()
    }

    /// Whether a step matches.
    pub(crate) fn fits(&self, model: &Model, step: usize) -> bool {
        let facts = Facts::of(model, step);
        self.terms.iter().all(|term| term.fits(model, &facts))
    }

    /// The matching steps, in order.
    pub fn steps(&self, model: &Model) -> Vec<usize> {
        (0..=model.len()).filter(|step| self.fits(model, *step)).collect()
    }
}

fn term(word: &str) -> Result<Term, String> {
    // A negative number is a word.
    if let Some(rest) =
        word.strip_prefix('-').filter(|rest| rest.starts_with(|c: char| c.is_ascii_alphabetic()))
    {
        return Ok(Term::Not(Box::new(term(rest)?)));
    }
    let Some((key, value)) = word.split_once(':').filter(|(_, value)| !value.starts_with(':')) else {
        return Ok(Term::Words(word.to_owned()));
    };
    let value = value.to_owned();
    Ok(match key {
        "type" => Term::Kind(value),
        "node" => Term::Node(value),
        "from" => Term::From(value),
        "to" => Term::To(value),
        "field" => Term::Field(value),
        _ => {
            return Err(format!(
                "`{key}:` is not known; possible: type: node: from: to: field: or /a pattern/"
            ));
        }
    })
}

/// The length up to which a sentence is searched, in characters.
const SENTENCE_MAX: usize = 2_000;
/// The largest number of changes of a step that are searched.
const CHANGES_MAX: usize = 100;
/// The longest name of an event that is neither a message nor a timer.
const LABEL_MAX: usize = 40;

/// The searchable texts of a step. An exported page contains them, and searches in the same way.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Facts {
    /// The sentence for the event.
    pub sentence: String,
    /// The failure of the handler.
    pub fault: Option<String>,
    /// The kind of the message or timer, or the name of another event. Missing at the start, like the rest.
    pub kind: Option<String>,
    /// The [other name](label::outer_name) of the message or timer.
    pub outer_name: Option<String>,
    /// The node at which it happens.
    pub node: Option<String>,
    /// The sender of the message that arrives.
    pub from: Option<String>,
    /// Its receiver.
    pub to: Option<String>,
    /// The paths of the fields that it changes.
    pub changed: Vec<String>,
}

impl Facts {
    /// The facts of a step.
    pub(crate) fn of(model: &Model, step: usize) -> Self {
        let changes = model
            .acting(step)
            .into_iter()
            .flat_map(|node| diff::changes(model, node, step - 1, step, CHANGES_MAX));
        let changed = changes.map(|change| field::shown(&change.field.path).to_owned()).collect();
        Self { changed, ..Self::of_event(model, step) }
    }

    /// Whether the path of a changed field contains a text.
    fn changes(&self, text: &str) -> bool {
        self.changed.iter().any(|path| contains(path, text))
    }

    /// The facts of a step without its changed fields.
    pub(crate) fn of_event(model: &Model, step: usize) -> Self {
        let sentence = model.headline(step, SENTENCE_MAX);
        let (Some(happened), Some(node)) = (model.step(step), model.acting(step)) else {
            return Self { sentence, ..Self::default() };
        };
        let message = happened.event.message().map(|id| model.message(id));
        let timer = happened.event.timer();
        let kind = message.map(|message| &message.kind).or(timer.map(|timer| &timer.kind));
        let value = message.map(|message| message.value).or(timer.map(|timer| timer.value));
        Self {
            sentence,
            fault: happened.fault.clone().map(String::from),
            kind: Some(kind.cloned().unwrap_or_else(|| model.label(step, LABEL_MAX))),
            outer_name: value.and_then(|value| label::outer_name(model.pool(), value)).map(str::to_owned),
            node: Some(model.address(node).to_owned()),
            from: message.map(|message| message.from.clone()),
            to: message.map(|message| message.to.clone()),
            changed: Vec::new(),
        }
    }
}

impl Term {
    fn fits(&self, model: &Model, facts: &Facts) -> bool {
        let is = |address: &Option<String>, name: &str| {
            address.as_ref().is_some_and(|address| {
                address == name || model.node_called(name).is_some_and(|node| model.address(node) == address)
            })
        };
        match self {
            Self::Words(word) => {
                let mut texts = [&facts.sentence].into_iter().chain(&facts.fault);
                texts.any(|text| contains(text, word)) || facts.changes(word)
            }
            Self::Kind(kind) => facts.kind.as_ref() == Some(kind) || facts.outer_name.as_ref() == Some(kind),
            Self::Node(name) => is(&facts.node, name),
            Self::From(name) => is(&facts.from, name),
            Self::To(name) => is(&facts.to, name),
            Self::Field(path) => facts.changes(path),
            Self::Not(term) => !term.fits(model, facts),
            // The start has no event.
            Self::Pattern(regex) => facts.kind.is_some() && regex.is_match(&facts.sentence),
        }
    }
}

/// Whether a text contains a word; a word without capitals is found in any case.
fn contains(text: &str, word: &str) -> bool {
    if word.chars().any(char::is_uppercase) {
        text.contains(word)
    } else {
        text.to_lowercase().contains(word)
    }
}

#[cfg(test)]
mod tests {
    use trace::sample;

    use super::*;

    #[test]
    fn finds_by_word_kind_node_field_and_pattern() {
        let model = Model::new(sample::demo());
        let find = |text: &str| Query::parse(text).unwrap().steps(&model);
        assert_eq!(find("type:Accept"), [6, 9, 15, 17]);
        assert_eq!(find("type:Accept node:a3"), [6, 17]);
        assert_eq!(find("to:acceptor2 from:p1"), [9]);
        assert_eq!(find("field:decision"), [11, 18]);
        assert_eq!(find("decision"), [11, 18]);
        assert_eq!(find("propose fires"), [1, 7]);
        assert_eq!(find("ACCEPT"), [0_usize; 0]);
        assert_eq!(find("/Accept .*\"B\"/"), [15, 17]);
        assert_eq!(find("initial"), [0]);
        assert_eq!(find("type:Accept -node:a3"), [9, 15]);
        assert_eq!(find("-receives"), [0, 1, 7]);
        assert_eq!(find("").len(), 19);
    }

    #[test]
    fn a_struct_around_an_enum_has_both_names() {
        #[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
        struct Vote {
            decision: Result<(), ()>,
        }

        let vote = framework::testing::Payload::new(Vote { decision: Ok(()) }).unwrap();
        let mut file = sample::demo();
        for message in file.messages.iter_mut().filter(|message| message.kind == "Accept") {
            message.kind = vote.kind();
            message.value = file.pool.add(&vote.value());
        }

        let model = Model::new(file);
        for name in ["Vote", "Ok"] {
            assert_eq!(Query::parse(&format!("type:{name}")).unwrap().steps(&model), [6, 9, 15, 17]);
            let pending = trace::model::expression::Expression::parse(&format!("pending({name})")).unwrap();
            assert_eq!(pending.at(&model, 5).to_string(), "3");
        }
    }

    #[test]
    fn says_what_is_possible() {
        let errors = ["color:red", "/(/"].map(|text| Query::parse(text).unwrap_err());
        insta::assert_snapshot!(errors.join("\n"));
    }
}
