//! The statements of a design, with the functions that each calls and the fields that it reads and writes. All are matched by name.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::scan::{self, Function, Token, word};
use super::statements::{Statement, is_name, statements};

/// The number of nested calls through which a statement counts as reading a field.
pub(super) const CALLS_MAX: usize = 2;
/// Stands for the size of any collection, as if that were a field.
const SIZE: &str = "len";

/// A statement of any function, as an index into [`Program::nodes`].
pub(super) type Id = usize;
/// The names of some fields.
pub(super) type Fields<'a> = BTreeSet<&'a str>;

/// A statement in its function.
pub(super) struct Node<'a> {
    pub(super) function: &'a Function<'a>,
    pub(super) statement: Statement<'a>,
    /// All statements of the function.
    pub(super) body: Range<Id>,
}

/// The statements of all functions.
pub(super) struct Program<'a> {
    pub(super) nodes: Vec<Node<'a>>,
    bodies: BTreeMap<&'a str, Vec<(&'a Function<'a>, Range<Id>)>>,
}

impl<'a> Program<'a> {
    pub(super) fn new(functions: &'a [Function<'a>]) -> Self {
        let (mut nodes, mut bodies) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for function in functions {
            let statements = statements(&function.body);
            let body = nodes.len()..nodes.len() + statements.len();
            bodies.entry(function.name).or_default().push((function, body.clone()));
            nodes.extend(statements.into_iter().map(|statement| Node {
                function,
                statement,
                body: body.clone(),
            }));
        }
        Self { nodes, bodies }
    }

    /// The functions that some tokens of a function may call, each with its statements.
    pub(super) fn callees(
        &self,
        caller: &Function<'_>,
        tokens: &[Token<'a>],
    ) -> Vec<&(&'a Function<'a>, Range<Id>)> {
        let named = |(receiver, name): (&'a str, &'a str)| {
            self.bodies.get(name).into_iter().flatten().filter(move |(callee, _)| match receiver {
                "self" | "Self" => callee.owner == caller.owner,
                "" => callee.owner.is_empty(),
                "ctx" => false,
                _ => !std::ptr::eq(*callee, caller) && !callee.owner.is_empty(),
            })
        };
        scan::calls(tokens).into_iter().flat_map(named).collect()
    }

    /// The fields that a word stands for: those that a trait's method of that name reads, or else those with the word in their names.
    pub(super) fn fields_of(&self, word: &str, is_of_lab: &dyn Fn(&str) -> bool) -> Fields<'a> {
        if word == SIZE {
            return Fields::from([SIZE]);
        }
        let named = self.bodies.get(word).into_iter().flatten().map(|(function, _)| *function);
        let accessors = named.filter(|it| it.is_of_trait && !it.mutates && is_of_lab(it.file));
        let mut read: Fields<'a> = accessors.flat_map(|it| self.reads(it, &it.body, 1)).collect();
        read.remove(SIZE);
        if read.is_empty() {
            let all = self.nodes.iter().flat_map(|Node { statement, .. }| {
                fields(&statement.tokens).into_iter().chain(statement.binds.iter().copied())
            });
            read.extend(
                all.filter(|field| *field == word || field.split('_').any(|part| part.starts_with(word))),
            );
        }
        read
    }

    /// For each statement, whether it belongs to a getter: a function that the methods of traits call to read a node.
    pub(super) fn of_getters(&self) -> Vec<bool> {
        let mut is = vec![false; self.nodes.len()];
        let all = self.bodies.values().flatten();
        let mut open: Vec<_> =
            all.filter(|(function, _)| function.is_of_trait && !function.mutates).collect();
        while let Some((function, body)) = open.pop() {
            if is[body.clone()].contains(&false) && !function.mutates {
                is[body.clone()].fill(true);
                open.extend(self.callees(function, &function.body));
            }
        }
        is
    }

    /// The fields that some tokens of a function read, also in calls without effects up to a depth.
    pub(super) fn reads(&self, function: &Function<'_>, tokens: &[Token<'a>], depth: usize) -> Fields<'a> {
        let mut read = innermost_fields(tokens);
        read.extend(
            scan::calls(tokens).iter().filter(|(_, name)| matches!(*name, "len" | "count")).map(|_| SIZE),
        );
        let is_near =
            |callee: &Function<'_>| callee.file.split("/src/").next() == function.file.split("/src/").next();
        for (callee, _) in self.callees(function, tokens) {
            if depth > 0 && !callee.mutates && is_near(callee) {
                read.extend(self.reads(callee, &callee.body, depth - 1));
            }
        }
        read
    }

    /// The names along the places that a statement assigns to, or calls a mutating method on: `self.log.push(entry)` has `log`.
    pub(super) fn places(&self, id: Id) -> Vec<&'a str> {
        let Node { function, statement, .. } = &self.nodes[id];
        let tokens = &statement.tokens;
        let assignment = scan::next(tokens, 0, &scan::ASSIGNMENTS);
        let mut ends = Vec::from_iter(
            (assignment < tokens.len() && statement.binds.is_empty()).then_some(0..assignment),
        );
        for dot in (1..tokens.len()).filter(|at| tokens[*at].text == "." && word(tokens, at + 2) == "(") {
            let mut callees = self.callees(function, &tokens[dot - 1..dot + 3]).into_iter();
            if scan::is_mutator(word(tokens, dot + 1)) || callees.any(|(callee, _)| callee.mutates) {
                let is_path = |token: &&Token<'_>| matches!(token.text, "." | "self") || is_name(token.text);
                ends.push(dot - tokens[..dot].iter().rev().take_while(is_path).count()..dot);
            }
        }
        ends.into_iter()
            .flat_map(|place| &tokens[place])
            .map(|token| token.text)
            .filter(|text| is_name(text))
            .collect()
    }

    /// The fields that a statement writes. A lone variable stands for the fields in its declaration, of which it may be a borrow.
    pub(super) fn writes(&self, id: Id) -> Fields<'a> {
        let places = Fields::from_iter(self.places(id));
        let own = &fields(&self.nodes[id].statement.tokens) & &places;
        if !own.is_empty() {
            return own;
        }
        places
            .into_iter()
            .filter_map(|name| Some(self.borrows(self.declaration(id, name)?, name)))
            .flatten()
            .collect()
    }

    /// The fields that a variable may be a mutable borrow of. A pattern names a field by its variable.
    fn borrows(&self, declaration: Id, variable: &'a str) -> Fields<'a> {
        let Node { statement, body, .. } = &self.nodes[declaration];
        let parts = statement.parts.iter().map(|part| &self.nodes[body.start + part].statement);
        // One condition may have several `let`s.
        let own = statement
            .tokens
            .split(|token| token.text == "let")
            .find(|own| own.iter().any(|it| it.text == variable));
        let tokens: Vec<Token<'a>> =
            parts.flat_map(|part| &part.tokens).chain(own.unwrap_or_default()).copied().collect();
        let is_borrow = |at: usize| {
            let text = tokens[at].text;
            text.ends_with("_mut")
                || text == "entry"
                || text == "mut" && word(&tokens, at.wrapping_sub(1)) == "&"
        };
        if (0..tokens.len()).any(is_borrow) {
            fields(&tokens).into_iter().chain([variable]).collect()
        } else {
            Fields::new()
        }
    }

    pub(super) fn declaration(&self, id: Id, variable: &str) -> Option<Id> {
        (self.nodes[id].body.start..id)
            .rfind(|earlier| self.nodes[*earlier].statement.binds.contains(&variable))
    }

    /// For each statement, whether its function has one of some statements.
    pub(super) fn in_function_with(&self, some: &[bool]) -> Vec<bool> {
        self.nodes.iter().map(|node| some[node.body.clone()].contains(&true)).collect()
    }

    /// For each statement, whether it or a function that it calls, however indirectly, has a statement that `is` accepts.
    pub(super) fn leads_to(&self, is: impl Fn(Id) -> bool) -> Vec<bool> {
        let callees: Vec<_> =
            self.nodes.iter().map(|node| self.callees(node.function, &node.statement.tokens)).collect();
        let mut leads: Vec<bool> = (0..self.nodes.len()).map(is).collect();
        loop {
            let is_new = |id: &Id| {
                !leads[*id] && callees[*id].iter().any(|(_, body)| leads[body.clone()].contains(&true))
            };
            let new: Vec<Id> = (0..leads.len()).filter(is_new).collect();
            if new.is_empty() {
                return leads;
            }
            new.into_iter().for_each(|id| leads[id] = true);
        }
    }
}

fn is_field(tokens: &[Token<'_>], at: usize) -> bool {
    let before = |by: usize| word(tokens, at.wrapping_sub(by));
    before(1) == "."
        && before(2) != "."
        && is_name(word(tokens, at))
        && !matches!(word(tokens, at + 1), "(" | "::")
}

fn fields<'a>(tokens: &[Token<'a>]) -> Fields<'a> {
    (0..tokens.len()).filter(|at| is_field(tokens, *at)).map(|at| tokens[at].text).collect()
}

/// The last field of each path: `self.saved.term` reads the term, and not all that is saved.
pub(super) fn innermost_fields<'a>(tokens: &[Token<'a>]) -> Fields<'a> {
    (0..tokens.len())
        .filter(|at| is_field(tokens, *at) && !is_field(tokens, at + 2))
        .map(|at| tokens[at].text)
        .collect()
}
