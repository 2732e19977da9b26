//! Watch expressions: a small language over recorded values, evaluated at any step without the lab's code.
//!
//! ```text
//! server2.slots[1].accepted.ballot >= server2.promised     fields of nodes, compared
//! max(server*.current_term)                                over all nodes whose address fits
//! count(server*.role == "Leader") <= 1                     how many nodes fit
//! len(s1.log) > 3 && up(s1)                                sizes, whether a node runs
//! pending(Accept) > 0                                      messages of a kind that are in the network
//! ```

use std::cmp::Ordering;
use std::fmt;

use super::field::{Field, Found};
use super::{Model, diff, label};
use crate::file::MessageId;
use crate::values::Entry;

/// A watch expression.
#[derive(Clone, Debug)]
pub struct Expression {
    text: String,
    expression: Term,
}

/// The value of an expression.
#[derive(Clone, Debug, PartialEq)]
pub enum Datum {
    /// `None`, or missing at this step.
    Absent,
    /// True or false.
    Bool(bool),
    /// A number.
    Int(i128),
    /// Any other value, as text.
    Text(String),
    /// One value for each node.
    Many(Vec<Datum>),
}

impl fmt::Display for Datum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Absent => f.write_str("None"),
            Self::Bool(value) => write!(f, "{value}"),
            Self::Int(value) => write!(f, "{value}"),
            Self::Text(text) => f.write_str(text),
            Self::Many(items) => {
                let items: Vec<String> = items.iter().map(Self::to_string).collect();
                write!(f, "[{}]", items.join(", "))
            }
        }
    }
}

#[derive(Clone, Debug)]
enum Term {
    Constant(Datum),
    Path(String),
    Not(Box<Term>),
    Compare(Box<Term>, &'static str, Box<Term>),
    All(Vec<Term>),
    Any(Vec<Term>),
    Call(&'static str, Box<Term>),
    Up(String),
    Pending(String),
}

const FUNCTIONS: [&str; 6] = ["max", "min", "count", "len", "all", "any"];
const COMPARISONS: [&str; 6] = ["==", "!=", "<=", ">=", "<", ">"];
/// The largest nesting depth of parentheses.
const DEPTH_MAX: usize = 50;

impl Expression {
    /// Parses an expression.
    ///
    /// # Errors
    ///
    /// The message says what was expected, and where.
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut parser = Parser { text, place: 0, depth: 0 };
        let expression = parser.any()?;
        parser.skip();
        match parser.rest() {
            "" => Ok(Self { text: text.trim().to_owned(), expression }),
            rest => Err(format!("`{rest}` is left over; expected `&&`, `||`, a comparison or the end")),
        }
    }

    /// The text.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Checks that its nodes exist, and that each of its fields has a value at some step.
    ///
    /// # Errors
    ///
    /// Names the first that does not. With `may_come`, for a trace that can continue, a field is only refused if one has a similar name.
    pub(crate) fn check(&self, model: &Model, may_come: bool) -> Result<(), String> {
        check(&self.expression, model, may_come)
    }

    /// The result of that check as a warning. It is not an error, since one list of expressions may serve many traces.
    pub fn warning(&self, model: &Model, may_come: bool) -> Option<String> {
        let problem = self.check(model, may_come).err()?;
        Some(crate::text::one_line(&format!("warning: {problem}")))
    }

    /// The value after a step.
    pub fn at(&self, model: &Model, step: usize) -> Datum {
        evaluate(&self.expression, model, step)
    }

    /// The first step since which the value is that after `step`; 0 if since the start.
    pub fn since(&self, model: &Model, step: usize) -> usize {
        let now = self.at(model, step);
        (0..step).rev().find(|s| self.at(model, *s) != now).map_or(0, |s| s + 1)
    }
}

fn check(term: &Term, model: &Model, may_come: bool) -> Result<(), String> {
    let whole = match term {
        Term::Constant(_) | Term::Pending(_) => return Ok(()),
        Term::Not(inner) | Term::Call(_, inner) => return check(inner, model, may_come),
        Term::Compare(a, _, b) => return check(a, model, may_come).and_then(|()| check(b, model, may_come)),
        Term::All(parts) | Term::Any(parts) => {
            return parts.iter().try_for_each(|it| check(it, model, may_come));
        }
        Term::Path(whole) | Term::Up(whole) => whole,
    };
    let (name, path) = whole.split_once('.').unwrap_or((whole, ""));
    let nodes = nodes(model, name);
    let Some(first) = nodes.first() else {
        return Err(match path {
            "" => format!(
                "`{name}` names no node; a field needs its node, and a text needs quotes, as in `\"{name}\"`"
            ),
            _ => format!("`{name}` names no node"),
        });
    };
    let has_field = |node: &usize| model.is_path(*node, &model.full_path(*node, path));
    if nodes.iter().any(has_field) {
        return Ok(());
    }
    match model.similar_path(*first, path) {
        Some(similar) => Err(format!("`{name}` has no field `{path}`; did you mean `{similar}`?")),
        None if may_come => Ok(()),
        None => Err(format!("`{name}` has no field `{path}` at any step of this trace")),
    }
}

fn evaluate(expression: &Term, model: &Model, step: usize) -> Datum {
    match expression {
        Term::Constant(datum) => datum.clone(),
        Term::Path(path) => fields(model, path, step),
        Term::Not(inner) => match evaluate(inner, model, step) {
            Datum::Bool(value) => Datum::Bool(!value),
            Datum::Many(items) => Datum::Many(
                items
                    .into_iter()
                    .map(|item| if let Datum::Bool(b) = item { Datum::Bool(!b) } else { item })
                    .collect(),
            ),
            _ => Datum::Absent,
        },
        Term::Compare(a, how, b) => compare(evaluate(a, model, step), how, evaluate(b, model, step)),
        Term::All(parts) => Datum::Bool(parts.iter().all(|part| is_true(&evaluate(part, model, step)))),
        Term::Any(parts) => Datum::Bool(parts.iter().any(|part| is_true(&evaluate(part, model, step)))),
        Term::Call("len", inner) => match &**inner {
            Term::Path(path) => sizes(model, path, step),
            _ => Datum::Absent,
        },
        Term::Call(function, inner) => call(function, evaluate(inner, model, step)),
        Term::Up(name) => {
            let up = nodes(model, name).into_iter().map(|node| Datum::Bool(model.state(node, step).up));
            one_or_many(name, up.collect())
        }
        Term::Pending(kind) if model.flights.links.consume() || model.file().is_of_run() => {
            let copies =
                model.copies().iter().filter(|it| it.is_in_flight(step) && is_of_kind(model, it.id, kind));
            Datum::Int(i128::try_from(copies.count()).unwrap_or(i128::MAX))
        }
        Term::Pending(kind) => {
            // A message that has arrived can arrive again, until it is dropped.
            let network = model.current_copies(step).into_values();
            let network =
                network.filter(|it| is_of_kind(model, it.id, kind) && it.dropped.is_none_or(|at| at > step));
            Datum::Int(i128::try_from(network.count()).unwrap_or(i128::MAX))
        }
    }
}

fn is_of_kind(model: &Model, id: MessageId, kind: &str) -> bool {
    let message = model.message(id);
    message.kind == kind || label::outer_name(model.pool(), message.value) == Some(kind)
}

fn is_true(datum: &Datum) -> bool {
    match datum {
        Datum::Bool(value) => *value,
        Datum::Many(items) => items.iter().all(is_true),
        _ => false,
    }
}

fn call(function: &str, datum: Datum) -> Datum {
    let items = match datum {
        Datum::Many(items) => items,
        one => vec![one],
    };
    let present = || items.iter().filter(|item| **item != Datum::Absent);
    match function {
        "all" => Datum::Bool(items.iter().all(is_true)),
        "any" => Datum::Bool(items.iter().any(is_true)),
        "count" => {
            // Conditions are counted where they hold, values where they are present.
            let is_condition = present().all(|item| matches!(item, Datum::Bool(_)));
            let count =
                if is_condition { present().filter(|i| is_true(i)).count() } else { present().count() };
            Datum::Int(i128::try_from(count).unwrap_or(i128::MAX))
        }
        _ => {
            let wanted = if function == "max" { Ordering::Greater } else { Ordering::Less };
            let best = present()
                .cloned()
                .reduce(|best, item| if order(&item, &best) == Some(wanted) { item } else { best });
            best.unwrap_or(Datum::Absent)
        }
    }
}

fn order(a: &Datum, b: &Datum) -> Option<Ordering> {
    match (a, b) {
        (Datum::Int(a), Datum::Int(b)) => Some(a.cmp(b)),
        (Datum::Bool(a), Datum::Bool(b)) => Some(a.cmp(b)),
        (Datum::Text(a), Datum::Text(b)) => Some(a.cmp(b)),
        _ => None,
    }
}

fn compare(a: Datum, how: &str, b: Datum) -> Datum {
    match (a, b) {
        (Datum::Many(items), Datum::Many(others)) if items.len() == others.len() => {
            Datum::Many(items.into_iter().zip(others).map(|(a, b)| compare(a, how, b)).collect())
        }
        (Datum::Many(items), b) => {
            Datum::Many(items.into_iter().map(|a| compare(a, how, b.clone())).collect())
        }
        (a, Datum::Many(items)) => {
            Datum::Many(items.into_iter().map(|b| compare(a.clone(), how, b)).collect())
        }
        (a, b) => {
            let order = order(&a, &b);
            match how {
                "==" => Datum::Bool(a == b),
                "!=" => Datum::Bool(a != b),
                "<" => order.map_or(Datum::Absent, |order| Datum::Bool(order.is_lt())),
                "<=" => order.map_or(Datum::Absent, |order| Datum::Bool(order.is_le())),
                ">" => order.map_or(Datum::Absent, |order| Datum::Bool(order.is_gt())),
                _ => order.map_or(Datum::Absent, |order| Datum::Bool(order.is_ge())),
            }
        }
    }
}

/// The nodes that match a name with a star, such as `server*`, or the one with that name.
fn nodes(model: &Model, name: &str) -> Vec<usize> {
    match name.strip_suffix('*') {
        Some(beginning) => {
            (0..model.nodes()).filter(|node| model.address(*node).starts_with(beginning)).collect()
        }
        None => model.node_called(name).into_iter().collect(),
    }
}

fn one_or_many(name: &str, mut all: Vec<Datum>) -> Datum {
    if name.contains('*') { Datum::Many(all) } else { all.pop().unwrap_or(Datum::Absent) }
}

fn fields(model: &Model, path: &str, step: usize) -> Datum {
    each(model, path, |field| datum(model, &field, step))
}

fn sizes(model: &Model, path: &str, step: usize) -> Datum {
    each(model, path, |field| match model.found(&field, step) {
        Found::Value(id) => size(diff::size(model.pool(), id)),
        Found::Timers(timers) => size(Some(timers.len())),
        Found::Up(_) | Found::Absent => Datum::Absent,
    })
}

fn size(size: Option<usize>) -> Datum {
    size.and_then(|size| i128::try_from(size).ok()).map_or(Datum::Absent, Datum::Int)
}

fn each(model: &Model, path: &str, of: impl Fn(Field) -> Datum) -> Datum {
    let (name, path) = path.split_once('.').unwrap_or((path, ""));
    let all =
        nodes(model, name).into_iter().map(|node| of(Field { node, path: model.full_path(node, path) }));
    one_or_many(name, all.collect())
}

fn datum(model: &Model, field: &Field, step: usize) -> Datum {
    let pool = model.pool();
    match model.found(field, step) {
        Found::Up(up) => Datum::Bool(up),
        Found::Absent => Datum::Absent,
        Found::Timers(_) => Datum::Text(model.field_text(field, step, 200)),
        Found::Value(id) => match pool.entry(super::field::peeled(pool, id)) {
            Some(Entry::Bool(value)) => Datum::Bool(*value),
            Some(Entry::Int(value)) => Datum::Int(*value),
            Some(Entry::Text(text) | Entry::Address(text)) => Datum::Text(text.chars().take(1_000).collect()),
            Some(Entry::None) => Datum::Absent,
            _ => Datum::Text(label::full(pool, super::field::peeled(pool, id), 1_000)),
        },
    }
}

struct Parser<'a> {
    text: &'a str,
    place: usize,
    depth: usize,
}

impl<'a> Parser<'a> {
    fn rest(&self) -> &'a str {
        &self.text[self.place..]
    }

    fn skip(&mut self) {
        self.place += self.rest().len() - self.rest().trim_start().len();
    }

    fn eat(&mut self, token: &str) -> bool {
        self.skip();
        let found = self.rest().starts_with(token);
        if found {
            self.place += token.len();
        }
        found
    }

    fn any(&mut self) -> Result<Term, String> {
        let mut parts = vec![self.all()?];
        while self.eat("||") {
            parts.push(self.all()?);
        }
        Ok(if parts.len() == 1 { parts.remove(0) } else { Term::Any(parts) })
    }

    fn all(&mut self) -> Result<Term, String> {
        let mut parts = vec![self.comparison()?];
        while self.eat("&&") {
            parts.push(self.comparison()?);
        }
        Ok(if parts.len() == 1 { parts.remove(0) } else { Term::All(parts) })
    }

    fn comparison(&mut self) -> Result<Term, String> {
        let left = self.term()?;
        match COMPARISONS.iter().find(|how| self.eat(how)) {
            Some(how) => Ok(Term::Compare(Box::new(left), how, Box::new(self.term()?))),
            None => Ok(left),
        }
    }

    fn term(&mut self) -> Result<Term, String> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err("too many parentheses".to_owned());
        }
        let term = self.simple();
        self.depth -= 1;
        term
    }

    fn simple(&mut self) -> Result<Term, String> {
        if self.eat("(") {
            let inner = self.any()?;
            return if self.eat(")") { Ok(inner) } else { Err("a `)` is missing".to_owned()) };
        }
        if self.eat("!") {
            return Ok(Term::Not(Box::new(self.term()?)));
        }
        self.skip();
        if let Some(rest) = self.rest().strip_prefix('"') {
            let end = rest.find('"').ok_or("a closing `\"` is missing")?;
            self.place += end + 2;
            return Ok(Term::Constant(Datum::Text(rest[..end].to_owned())));
        }
        let word = self.word();
        if word.is_empty() {
            let rest = self.rest();
            let found = if rest.is_empty() { "the end".to_owned() } else { format!("`{rest}`") };
            return Err(format!("expected a field such as `server1.log`, a number or a text, not {found}"));
        }
        if let Ok(number) = word.parse() {
            return Ok(Term::Constant(Datum::Int(number)));
        }
        if self.eat("(") {
            return self.call(word);
        }
        Ok(match word {
            "true" | "false" => Term::Constant(Datum::Bool(word == "true")),
            "None" => Term::Constant(Datum::Absent),
            path => Term::Path(path.to_owned()),
        })
    }

    fn call(&mut self, function: &str) -> Result<Term, String> {
        let inner = if function == "up" || function == "pending" {
            self.skip();
            let name = self.word().to_owned();
            if function == "up" { Term::Up(name) } else { Term::Pending(name) }
        } else {
            let known = FUNCTIONS.iter().find(|known| **known == function);
            let known = known.ok_or_else(|| {
                format!("unknown function `{function}`; known are {}, up, pending", FUNCTIONS.join(", "))
            })?;
            Term::Call(known, Box::new(self.any()?))
        };
        if self.eat(")") { Ok(inner) } else { Err(format!("a `)` is missing after `{function}(…`")) }
    }

    /// A number or a path; brackets may contain anything.
    fn word(&mut self) -> &'a str {
        let rest = self.rest();
        let mut depth = 0_usize;
        let end = rest.char_indices().find(|(_, c)| {
            match c {
                '[' => depth += 1,
                ']' => depth = depth.saturating_sub(1),
                _ => {}
            }
            depth == 0 && !(c.is_alphanumeric() || matches!(c, '.' | '_' | '*' | ']' | '-' | '@'))
        });
        let end = end.map_or(rest.len(), |(place, _)| place);
        self.place += end;
        &rest[..end]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn expressions_are_evaluated_at_any_step() {
        let model = Model::new(sample::demo());
        let at = |text: &str, step| Expression::parse(text).unwrap().at(&model, step).to_string();
        assert_eq!(at("acceptor2.prepared", 8), "2");
        assert_eq!(at("a2.accepted.number >= a2.prepared", 8), "None");
        assert_eq!(at("a2.accepted.number >= a2.prepared", 9), "false");
        assert_eq!(at("max(acceptor*.prepared)", 6), "1");
        assert_eq!(at("max(acceptor*.prepared)", 8), "2");
        assert_eq!(at("count(proposer*.decision != None)", 10), "0");
        assert_eq!(at("count(proposer*.decision != None) <= 1 && p1.decision == \"A\"", 12), "true");
        assert_eq!(at("proposer*.decision", 18), "[A, B]");
        assert_eq!(at("len(p1.accept_acks) == 2 || p1.quorum < 1", 11), "true");
        assert_eq!(at("len(p1.accept_acks)", 10), "1");
        assert_eq!(at("pending(Accept)", 4), "0");
        assert_eq!(at("pending(Accept) > 0", 5), "true");
        assert_eq!(at("all(up(acceptor*)) && !(1 == 2)", 5), "true");
        assert_eq!(at("any(acceptor*.prepared > 1)", 8), "true");
        assert_eq!(at("server9.field", 8), "None");
        assert_eq!(at("-3 < 0", 8), "true");
        let watch = Expression::parse("max(acceptor*.prepared)").unwrap();
        assert_eq!(watch.since(&model, 18), 8);
        assert_eq!(watch.since(&model, 1), 0);
    }

    #[test]
    fn mistakes_are_explained() {
        let deep = "(".repeat(100);
        let errors = ["", "a.b ==", "(a.b", "sum(a.b)", "a.b c.d", "\"x", "up(a", deep.as_str()]
            .map(|text| Expression::parse(text).unwrap_err());
        insta::assert_snapshot!(errors.join("\n"));
    }

    #[test]
    fn an_unknown_node_or_field_is_refused() {
        let model = Model::new(sample::demo());
        let check = |text: &str, may_come| Expression::parse(text).unwrap().check(&model, may_come).err();
        assert_eq!(check("max(acceptor*.prepared) > 1 && up(a1) && a2.accepted.value == \"A\"", false), None);
        let similar = "`acceptor*` has no field `prepare`; did you mean `prepared`?";
        assert_eq!(check("max(acceptor*.prepare)", true).as_deref(), Some(similar));
        assert!(check("a1.prepared == Leader", true).unwrap().contains("a text needs quotes"));
        assert_eq!([true, false].map(|may_come| check("a1.zzz", may_come).is_some()), [false, true]);
    }
}
