//! Finds the students of each submission in a roster. An ambiguous match is reported, never guessed.

use std::collections::{BTreeMap, BTreeSet};

use super::table::{Role, Table, folded};
use crate::console::listed;
use crate::grade::grades::Graded;
use crate::grade::origin::Person;

type Rows = BTreeSet<usize>;

/// The submissions of the students in a roster.
#[derive(Debug, Default)]
pub(crate) struct Matches {
    /// The submission that counts, by row.
    pub(super) chosen: BTreeMap<usize, usize>,
    /// The rows that a person has to decide.
    pub(super) unclear: Rows,
    pub(crate) problems: Vec<String>,
    /// The matches that rest on a part of a file's name.
    pub(crate) partial: Vec<String>,
}

/// The kind of a key by which rows are found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Key {
    Canvas,
    Moodle,
    Id,
    /// The part of an e-mail address before the `@`.
    Mailbox,
    Name,
    Team,
    Group,
}

impl Key {
    fn normal(self, text: &str) -> String {
        match self {
            Self::Name | Self::Team | Self::Group => folded(text),
            // Spreadsheets drop leading zeros, add decimals, or wrap a number to keep it a text.
            _ => {
                let id = text.trim().trim_matches(['=', '"', '\'']);
                let whole = id
                    .split_once(['.', ','])
                    .filter(|(_, zeros)| matches!(*zeros, "0" | "00"))
                    .map_or(id, |(whole, _)| whole);
                whole.parse::<u64>().map_or_else(|_| id.to_lowercase(), |number| number.to_string())
            }
        }
    }
}

struct Index<'a> {
    table: &'a Table,
    is_canvas: bool,
    rows: BTreeMap<(Key, String), Rows>,
}

/// Returns a name with its words in each rotation, since platforms differ on whether the family name comes first.
fn rotations(name: &str) -> impl Iterator<Item = String> {
    let words: Vec<&str> =
        name.split([' ', ',', '\u{a0}']).filter(|word| !word.is_empty()).take(12).collect();
    (0..words.len()).map(move |at| [&words[at..], &words[..at]].concat().concat())
}

impl<'a> Index<'a> {
    fn new(table: &'a Table) -> Self {
        let mut index = Self { table, is_canvas: table.is_canvas(), rows: BTreeMap::new() };
        let canvas = table.column(if index.is_canvas { "ID" } else { "Canvas ID" });
        let group = if table.is_worksheet() { Key::Team } else { Key::Group };
        for row in table.students() {
            let mut add = |key: Key, text: &str| {
                index.rows.entry((key, key.normal(text))).or_default().insert(row);
            };
            canvas.into_iter().for_each(|column| add(Key::Canvas, &table.rows[row][column]));
            for id in table.cells(row, Role::Id) {
                add(Key::Id, id);
                add(Key::Mailbox, id.split_once('@').unwrap_or_default().0);
                add(Key::Moodle, id.strip_prefix("Participant").unwrap_or_default());
            }
            rotations(&table.student(row)).for_each(|name| add(Key::Name, &name));
            let is_team =
                |name: &&str| !["defaultgroup", "na", "none", "null", "0"].contains(&folded(name).as_str());
            table.cells(row, Role::Team).filter(is_team).for_each(|name| add(Key::Team, name));
            table.cells(row, Role::Group).filter(is_team).for_each(|name| add(group, name));
        }
        index.rows.retain(|(_, text), _| !text.is_empty());
        index
    }

    /// Returns the rows of the first key that has some, and whether they are a team.
    fn first(&self, keys: &[Key], text: &str) -> Option<(Rows, bool)> {
        keys.iter().find_map(|key| {
            Some((self.rows.get(&(*key, key.normal(text)))?.clone(), matches!(key, Key::Team | Key::Group)))
        })
    }

    fn any(&self, text: &str) -> Option<(Rows, bool)> {
        self.first(&[Key::Id, Key::Mailbox, Key::Team, Key::Group, Key::Name], text)
    }

    fn person(&self, person: &Person) -> Option<(Rows, bool)> {
        let numbered = |keys: &[Key], number: Option<u64>| self.first(keys, &number?.to_string());
        // A student who is missing in Canvas's own export must not get the row of a namesake.
        if self.is_canvas && person.canvas.is_some() {
            return numbered(&[Key::Canvas], person.canvas);
        }
        let ids = person.ids.iter().filter_map(|id| self.first(&[Key::Id, Key::Mailbox], id));
        let by_id = numbered(&[Key::Canvas], person.canvas).or_else(|| ids.reduce(agreed));
        by_id.or_else(|| {
            // The number may be that of a group, or of another system, so the name has a say.
            let by_number = numbered(&[Key::Moodle, Key::Id], person.moodle)
                .or_else(|| numbered(&[Key::Id], person.canvas));
            match self.any(&person.name) {
                team @ Some((_, true)) => team,
                by_name => by_number.into_iter().chain(by_name).reduce(agreed),
            }
        })
    }

    /// Returns the rows that parts of a name stand for, the longest parts first: `lab1-ada-final`.
    fn within(&self, name: &str) -> Option<(Rows, bool)> {
        let is_gap = |c: char| "-_ +".contains(c);
        let words: Vec<&str> = name.split_inclusive(is_gap).collect();
        (1..words.len()).rev().find_map(|length| {
            let parts = words.windows(length).map(|part| part.concat().trim_end_matches(is_gap).to_owned());
            parts.filter(|part| part.len() > 2).filter_map(|part| self.any(&part)).reduce(agreed)
        })
    }

    fn names(&self, rows: &Rows) -> String {
        listed(rows.iter().map(|row| self.table.student(*row)))
    }

    /// Returns the rows of a match, unless it is missing or ambiguous.
    fn settle(&self, what: &str, found: Option<(Rows, bool)>, matches: &mut Matches) -> Rows {
        const ADVICE: &str = "name its students with `[[team]]` in marks.toml";
        match found {
            Some((rows, is_team)) if is_team || rows.len() == 1 => return rows,
            Some((rows, _)) => {
                matches.problems.push(format!(
                    "{what}: fits several rows of the roster ({}); {ADVICE}",
                    self.names(&rows)
                ));
                matches.unclear.extend(rows);
            }
            None => matches.problems.push(format!("{what}: not in the roster; {ADVICE}")),
        }
        Rows::new()
    }

    fn authors(&self, graded: &Graded, matches: &mut Matches) -> Rows {
        let (name, people) = (&graded.name, &graded.origin.people);
        let whole = if people.is_empty() { self.any(name) } else { self.first(&[Key::Id], name) };
        if whole.is_some() {
            return self.settle(name, whole, matches);
        }
        if people.is_empty() {
            let rows = self.settle(name, self.within(name), matches);
            matches.partial.extend((!rows.is_empty()).then(|| format!("{name} → {}", self.names(&rows))));
            return rows;
        }
        let what = |person: &Person| {
            if people.len() > 1 { format!("{name}, {}", person.name) } else { name.clone() }
        };
        people.iter().flat_map(|person| self.settle(&what(person), self.person(person), matches)).collect()
    }
}

/// Returns the rows that two clues share. If they contradict each other, it returns all of theirs, as an ambiguous match.
fn agreed((a, is_team): (Rows, bool), (b, _): (Rows, bool)) -> (Rows, bool) {
    if a.is_disjoint(&b) { (&a | &b, false) } else { (&a & &b, is_team) }
}

/// Matches a class with a roster. `teams` has the students that instructors have named for some submissions.
pub(super) fn matches(table: &Table, class: &[Graded], teams: &BTreeMap<usize, &[String]>) -> Matches {
    let (index, mut matches) = (Index::new(table), Matches::default());
    let (mut found, mut named) = (BTreeMap::<usize, BTreeSet<usize>>::new(), BTreeMap::new());
    for (at, graded) in class.iter().enumerate() {
        let (to, rows) = match teams.get(&at) {
            Some(members) => {
                let rows = members.iter().flat_map(|member| {
                    index.settle(&format!("{}, {member}", graded.name), index.any(member), &mut matches)
                });
                (&mut named, rows.collect())
            }
            None => (&mut found, index.authors(graded, &mut matches)),
        };
        for row in rows {
            to.entry(row).or_default().insert(at);
        }
    }
    for (_, team) in index.rows.iter().filter(|((key, _), _)| *key == Key::Team) {
        let shared: BTreeSet<usize> =
            team.iter().filter_map(|row| found.get(row)).flatten().copied().collect();
        found.extend(team.iter().filter(|_| !shared.is_empty()).map(|row| (*row, shared.clone())));
    }
    found.extend(named);
    for (row, candidates) in found {
        let mut candidates = Vec::from_iter(candidates);
        if candidates.iter().any(|at| class[*at].refused.is_none()) {
            candidates.retain(|at| class[*at].refused.is_none());
        }
        candidates.sort_by_key(|at| class[*at].origin.order());
        let Some((latest, others)) = candidates.split_last() else { continue };
        // Equal names prove nothing: two of the platform's users in a row of no team are namesakes.
        let is_team =
            [Role::Team, Role::Group].into_iter().any(|role| table.cells(row, role).next().is_some());
        let is_superseded = |at: &usize| {
            let (old, new) = (&class[*at], &class[*latest]);
            let is_older = old.origin.order() != (None, None) && old.origin.order() < new.origin.order();
            old.hash == new.hash
                || is_older
                    && (is_team || old.origin.people.iter().any(|person| new.origin.people.contains(person)))
        };
        if others.iter().all(is_superseded) {
            matches.chosen.insert(row, *latest);
        } else {
            let names = listed(candidates.iter().map(|at| &class[*at].name));
            matches.problems.push(format!(
                "{}: has several submissions ({names}); choose one with `[[team]]` in marks.toml",
                table.student(row)
            ));
            matches.unclear.insert(row);
        }
    }
    matches
}
