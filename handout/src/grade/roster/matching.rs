//! Decides which submission counts for each student of a roster. An ambiguity or a conflict is reported, never settled in silence.

use std::collections::{BTreeMap, BTreeSet};

use super::identity::People;
use super::index::{Hit, Key, Rows};
use super::table::Role;
use crate::console::listed;
use crate::grade::intake::origin::Person;
use crate::grade::marks::names::Target;
use crate::grade::marks::typed::Typed;
use crate::grade::store::grades::Graded;

/// The submissions of the students in a roster.
#[derive(Debug, Default)]
pub(crate) struct Matches {
    /// An entry for each student, by row.
    pub(crate) entries: BTreeMap<usize, Entry>,
    /// The rows that have each submission among their candidates.
    rows: BTreeMap<usize, Vec<usize>>,
    pub(crate) has_teams: bool,
    /// The submission that counts in place of another.
    pub(crate) superseded: BTreeMap<usize, usize>,
    /// The things that only a change of the roster or of `[[team]]` resolves.
    pub(crate) problems: Vec<Problem>,
    /// The members in `[[team]]` who fit no row, or several.
    pub(crate) unknown_members: Vec<String>,
}

/// A match that is missing or ambiguous.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Problem {
    pub(crate) text: String,
    /// The submission without a match, or those of one student, the latest last.
    pub(crate) submissions: Vec<usize>,
    /// The rows that may be meant.
    pub(crate) rows: BTreeSet<usize>,
}

/// The submission of one student, with the grounds.
#[derive(Clone, Debug, Default)]
pub(crate) struct Entry {
    /// The submission that counts.
    pub(crate) submission: Option<usize>,
    /// The submissions that name this student, each with the identifier.
    pub(crate) own: BTreeMap<usize, String>,
    /// These and the submissions of teammates.
    pub(crate) candidates: BTreeSet<usize>,
    /// The team and its source.
    pub(crate) team: String,
    /// The conflicts that a person has to review.
    pub(crate) doubts: Vec<String>,
    /// One of [`Matches::problems`], because of which the row stays unchanged.
    pub(crate) problem: Option<String>,
}

impl Matches {
    /// Returns the students who get the points of a submission, by row.
    pub(crate) fn members(&self, at: usize) -> impl Iterator<Item = (&usize, &Entry)> {
        self.authors(at).filter(move |(_, entry)| entry.submission == Some(at))
    }

    /// Returns the students who have a submission among their candidates, by row.
    pub(crate) fn authors(&self, at: usize) -> impl Iterator<Item = (&usize, &Entry)> {
        self.rows.get(&at).into_iter().flatten().map(|row| (row, &self.entries[row]))
    }

    pub(crate) fn target(&self, row: usize) -> Target {
        self.entries.get(&row).map_or(Target::Absent(row), |entry| entry.target(row))
    }
}

impl Entry {
    pub(crate) fn target(&self, row: usize) -> Target {
        self.submission.map_or(Target::Absent(row), Target::Submission)
    }
}

struct Matcher<'a> {
    people: People<'a>,
    class: &'a [Graded],
    matches: Matches,
    /// The rows that `[[team]]` names.
    named: BTreeMap<usize, BTreeMap<usize, String>>,
    /// Doubts for all students of a submission.
    disputed: BTreeMap<usize, String>,
    /// The submissions that the download shows as those of a whole team.
    of_teams: BTreeSet<usize>,
    /// A reason to doubt that the students without a submission have none.
    absence: Option<&'static str>,
}

/// Matches a class with a roster. `teams` has the students that instructors have named for some submissions.
pub(super) fn matches(people: People<'_>, class: &[Graded], teams: &BTreeMap<usize, &[Typed]>) -> Matches {
    let entries = people.table.students().map(|row| (row, Entry::default())).collect();
    let problems =
        people.table.problems.iter().map(|text| Problem { text: text.clone(), ..Problem::default() });
    let matches = Matches { entries, problems: problems.collect(), ..Matches::default() };
    let mut matcher = Matcher::new(people, class, matches);
    for at in 0..class.len() {
        match teams.get(&at) {
            Some(members) => matcher.add_named(at, members),
            None => matcher.add_authors(at),
        }
    }
    matcher.share_in_teams();
    for row in people.table.students() {
        matcher.choose(row);
    }
    matcher.check_teams();
    let Matcher { mut matches, absence, .. } = matcher;
    for entry in
        matches.entries.values_mut().filter(|entry| entry.submission.is_none() && entry.problem.is_none())
    {
        entry.doubts.extend(absence.map(str::to_owned));
    }
    let counted: BTreeSet<usize> = matches.entries.values().filter_map(|entry| entry.submission).collect();
    matches.superseded.retain(|old, _| !counted.contains(old));

    matches.has_teams = matches.entries.values().any(|entry| !entry.team.is_empty());
    for (row, entry) in &matches.entries {
        entry.candidates.iter().for_each(|at| matches.rows.entry(*at).or_default().push(*row));
    }
    matches
}

/// Returns the rows that a submission names by itself, without looking at any other.
pub(super) fn authors(people: People<'_>, graded: &Graded) -> Rows {
    let mut matcher = Matcher::new(people, std::slice::from_ref(graded), Matches::default());
    matcher.add_authors(0);
    matcher
        .matches
        .entries
        .into_iter()
        .filter(|(_, entry)| !entry.own.is_empty())
        .map(|(row, _)| row)
        .collect()
}

impl<'a> Matcher<'a> {
    fn new(people: People<'a>, class: &'a [Graded], matches: Matches) -> Self {
        Self {
            people,
            class,
            matches,
            named: BTreeMap::new(),
            disputed: BTreeMap::new(),
            of_teams: BTreeSet::new(),
            absence: None,
        }
    }

    fn entry(&mut self, row: usize) -> &mut Entry {
        self.matches.entries.entry(row).or_default()
    }

    fn names(&self, rows: &Rows) -> String {
        listed(rows.iter().map(|row| self.people.table.student(*row)))
    }

    fn report(&mut self, at: usize, rows: &Rows, problem: String) {
        for row in self.people.index.with_teams(rows) {
            self.entry(row).problem.get_or_insert_with(|| problem.clone());
        }
        let problem = Problem { text: problem, submissions: vec![at], rows: rows.clone() };
        let mut own = self.matches.problems.iter().rev().take_while(|other| other.submissions == [at]);
        if !own.any(|other| *other == problem) {
            self.matches.problems.push(problem);
        }
    }

    /// Returns a match, unless it is missing or ambiguous. A missing one may come with a suggestion, unless the roster `is_complete`.
    fn accept(&mut self, at: usize, what: &str, hit: Option<Hit>, is_complete: bool) -> Option<Hit> {
        const ADVICE: &str = "name its students with `[[team]]` in marks.toml";
        match hit {
            Some(hit) if hit.is_team || hit.rows.len() == 1 => return Some(hit),
            Some(hit) => {
                let problem =
                    format!("{what}: fits several rows of the roster ({}); {ADVICE}", self.names(&hit.rows));
                self.report(at, &hit.rows, problem);
            }
            None => {
                let rows = if is_complete { Rows::new() } else { self.people.index.suggest(what) };
                let perhaps =
                    if rows.is_empty() { String::new() } else { format!(" (perhaps {})", self.names(&rows)) };
                self.report(at, &rows, format!("{what}: not in the roster{perhaps}; {ADVICE}"));
                if !is_complete {
                    self.absence = Some("no submission, but one is not in the roster");
                }
            }
        }
        None
    }

    fn add_named(&mut self, at: usize, members: &[Typed]) {
        let index = self.people.index;
        for member in members {
            let hit = index.student(member).or_else(|| index.any(member));
            if let Some(hit) = self.accept(at, &format!("{}, {}", self.class[at].name, &**member), hit, false)
            {
                for row in hit.rows {
                    self.named.entry(row).or_default().insert(at, format!("{} in `[[team]]`", hit.source));
                }
            } else {
                self.matches.unknown_members.push(member.to_string());
            }
        }
    }

    fn add_authors(&mut self, at: usize) {
        let (people, Graded { name, origin, .. }) = (self.people, &self.class[at]);
        let whole =
            if origin.people.is_empty() { people.index.any(name) } else { people.index.get(Key::Id, name) };
        let mut hits: Vec<Hit> = Vec::new();
        if whole.is_some() || origin.people.is_empty() {
            hits.extend(self.accept(at, name, whole, false));
        } else {
            for person in &origin.people {
                let what =
                    if origin.people.len() > 1 { format!("{name}, {}", person.name) } else { name.clone() };
                let other = origin.other_reading.and_then(|(user, _)| {
                    let user = user.to_string();
                    people.index.get(Key::Canvas, &user).or_else(|| people.index.get(Key::Id, &user))
                });
                let hit = people.find(person).into_iter().chain(other).reduce(Hit::or);
                // A Canvas user who is not in Canvas's export has left the course, but may have uploaded for a team.
                let is_complete = person.canvas.is_some()
                    && people.index.has(Key::Canvas)
                    && people.table.is_canvas()
                    && !people.index.has(Key::Team);
                let hit = self.accept(at, &what, hit, is_complete);
                hits.extend(
                    hit.map(|hit| if person.canvas.is_some() { self.group_of(at, person, hit) } else { hit }),
                );
            }
        }
        let teams: BTreeSet<_> =
            hits.iter().flat_map(|hit| &hit.rows).map(|row| people.index.teams_of(*row, Key::Team)).collect();
        if teams.len() > 1 {
            self.disputed.insert(at, format!("the teams disagree: the roster splits the authors of {name}"));
        }
        let is_shared = hits.len() > 1;
        let authors: Rows = hits.iter().flat_map(|hit| &hit.rows).copied().collect();
        if is_shared && self.people.index.with_teams(&authors) != authors {
            let doubt = format!("the teams disagree: the roster adds members to the authors of {name}");
            self.disputed.entry(at).or_insert(doubt);
        }
        self.of_teams.extend(hits.iter().any(|hit| hit.is_team).then_some(at));
        for hit in hits {
            for row in hit.rows {
                let entry = self.entry(row);
                entry.own.insert(at, hit.source.clone());
                if is_shared || hit.is_team {
                    entry.team = format!("the authors of {name}");
                }
            }
        }
    }

    /// Checks the name of a Canvas upload, which is the group's in a group assignment. The download lacks the other members.
    fn group_of(&mut self, at: usize, person: &Person, hit: Hit) -> Hit {
        let name = &person.name;
        let (people, Some(&row)) = (self.people, hit.rows.first()) else { return hit };
        if let Some(team) = people.team_called(row, name) {
            self.of_teams.insert(at);
            return if people.index.teams_of(row, Key::Team).is_empty() {
                Hit { is_team: true, ..hit.or(team) }
            } else {
                hit
            };
        }
        if people.may_be(row, person) {
            return hit;
        }
        self.of_teams.insert(at);
        if let Some(other) = people.index.get(Key::CanvasTeam, name) {
            let doubt = format!(
                "the teams disagree: {} is named after a team without its uploader",
                self.class[at].name
            );
            other.rows.iter().for_each(|row| self.entry(*row).doubts.push(doubt.clone()));
            self.disputed.insert(at, doubt);
        } else if people.index.teams_of(row, Key::Team).is_empty() {
            self.absence.get_or_insert(
                "no submission, but uploads are named after groups; add a column `team` to the roster",
            );
        }
        hit
    }

    fn share_in_teams(&mut self) {
        let index = self.people.index;
        for team in index.all(Key::Team) {
            let shared: BTreeSet<usize> =
                team.iter().flat_map(|row| self.matches.entries[row].own.keys()).copied().collect();
            team.iter().for_each(|row| self.entry(*row).candidates.extend(&shared));
        }
        for (row, entry) in &mut self.matches.entries {
            entry.candidates.extend(entry.own.keys());
            if let teams @ [_, ..] = index.teams_of(*row, Key::Team) {
                entry.team = format!("{} in the roster", teams.join(", "));
            }
            if let Some(named) = self.named.get(row) {
                let (candidates, team) = (named.keys().copied().collect(), "`[[team]]`".to_owned());
                *entry = Entry { own: named.clone(), candidates, team, ..Entry::default() };
            }
        }
    }

    /// Chooses the latest submission of a student and the teammates.
    fn choose(&mut self, row: usize) {
        let (class, table) = (self.class, self.people.table);
        let mut candidates = Vec::from_iter(self.entry(row).candidates.clone());
        let mut doubts: Vec<String> =
            candidates.iter().filter_map(|at| self.disputed.get(at).cloned()).collect();
        if candidates.iter().any(|at| class[*at].refused.is_none()) {
            let refused = candidates.extract_if(.., |at| class[*at].refused.is_some());
            doubts.extend(refused.map(|at| format!("another submission is refused: {}", class[at].name)));
        }
        if candidates.len() > 2 {
            doubts.push("the team has more than two submissions, so it may not be a team".to_owned());
        }
        if self.seem_of_two_teams(row, &candidates) {
            let names = listed(candidates.iter().map(|at| &class[*at].name));
            doubts.push(format!("the teams disagree: the roster joins the authors of {names}"));
        }
        self.entry(row).doubts.extend(doubts);
        candidates.sort_by_key(|at| class[*at].origin.order());
        let Some((latest, others)) = candidates.split_last() else { return };
        // Equal names prove nothing: two of the platform's users in a row of no team are namesakes.
        let is_team = !self.people.index.teams_of(row, Key::Team).is_empty();
        let is_superseded = |at: &usize| {
            let (old, new) = (&class[*at], &class[*latest]);
            let is_older = old.origin.order() != (None, None) && old.origin.order() < new.origin.order();
            let is_author = |person: &Person| {
                let has_id = |other: &Person| person.id().is_some() && other.id() == person.id();
                new.origin.people.iter().any(|other| other == person || has_id(other))
            };
            old.hash == new.hash || is_older && (is_team || old.origin.people.iter().any(is_author))
        };
        if !others.iter().all(is_superseded) {
            let names = listed(candidates.iter().map(|at| &class[*at].name));
            let problem = format!(
                "{}: has several submissions ({names}); choose one in marks.toml",
                table.student(row)
            );
            self.entry(row).problem = Some(problem.clone());
            self.matches.problems.push(Problem {
                text: problem,
                submissions: candidates,
                rows: [row].into(),
            });
        } else if self.entry(row).problem.is_none() {
            self.entry(row).submission = Some(*latest);
            self.matches.superseded.extend(others.iter().map(|old| (*old, *latest)));
        }
    }

    /// Returns whether two submissions of a row's team may be those of two teams. A download has one entry for each of the
    /// platform's teams, and sections may number their teams alike.
    fn seem_of_two_teams(&self, row: usize, candidates: &[usize]) -> bool {
        let &[a, b] = candidates else { return false };
        let (table, team) = (self.people.table, self.people.index.with_teams(&[row].into()));
        if self.named.contains_key(&row) || self.class[a].hash == self.class[b].hash {
            return false;
        }
        let section = table.column("Section").or_else(|| table.column("Sections"));
        let uploaders = team.iter().filter(|row| !self.matches.entries[row].own.is_empty());
        let sections: BTreeSet<&str> =
            uploaders.filter_map(|row| Some(table.rows[*row][section?].trim())).collect();
        let name = |at: usize| self.class[at].origin.people.first().map(|person| &person.name);
        let is_one_pair = team.len() <= 2 && name(a) == name(b);
        sections.len() > 1 || !is_one_pair && candidates.iter().any(|at| self.of_teams.contains(at))
    }

    /// Notices teams that the roster may have split by accident.
    fn check_teams(&mut self) {
        let People { table, index } = self.people;
        for rows in index.all(Key::SimilarTeam) {
            let cells = || rows.iter().flat_map(|row| table.cells(*row, Role::Team));
            let spellings: BTreeSet<&str> = cells().collect();
            let plain: BTreeSet<String> =
                cells().map(|name| name.to_lowercase().replace(char::is_whitespace, "")).collect();
            let chosen: BTreeSet<Option<usize>> =
                rows.iter().map(|row| self.matches.entries[row].submission).collect();
            let doubt = format!(
                "the teams disagree: the members of {} do not share a submission",
                listed(&spellings)
            );
            for row in rows
                .iter()
                .filter(|row| chosen.len() > 1 && !self.named.contains_key(row))
                .collect::<Vec<_>>()
            {
                let entry = self.entry(*row);
                if entry.submission.is_none() || plain.len() < spellings.len() {
                    entry.doubts.push(doubt.clone());
                }
            }
        }
        for row in table.students().filter(|row| !self.named.contains_key(row)).collect::<Vec<_>>() {
            let members = index
                .teams_of(row, Key::Team)
                .iter()
                .filter_map(|team| Some(index.get(Key::Team, team)?.rows));
            if members.collect::<BTreeSet<_>>().len() > 1 {
                self.entry(row).doubts.push(
                    "the teams disagree: two columns of the roster give different teammates".to_owned(),
                );
            }
        }
    }
}
