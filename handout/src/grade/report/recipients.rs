//! Chooses the feedback for the authors of each submission: their grade in the gradebook, and the work that it is for.

use std::collections::{BTreeMap, BTreeSet};

use crate::console::listed;
use crate::grade::review::student::Student;
use crate::grade::roster::{Matches, Roster};
use crate::grade::store::class::Class;
use crate::grade::store::grades::{Graded, cents};

/// See the module. Submissions are positions in the class.
#[derive(Debug, Default)]
pub(crate) struct Recipients {
    /// The gradebook's points for one point of the tests, unless that is 1.
    pub(crate) scale: Option<f64>,
    /// One for each submission.
    pub(crate) headings: Vec<Heading>,
    /// The uploads that Moodle has numbered by a group, each with the names and participant numbers of its members.
    pub(crate) groups: BTreeMap<usize, Vec<(String, u64)>>,
}

/// The beginning of a submission's feedback and of its page.
#[derive(Debug)]
pub(crate) struct Heading {
    pub(crate) text: String,
    /// The submission that counts for its authors.
    pub(crate) counted: usize,
}

/// Returns the students who get the points of a submission, or else its authors.
fn readers<'a>(graded: &Graded, students: &'a [Student], roster: Option<&Roster>) -> Vec<&'a Student> {
    let enrolled = || students.iter().filter(|student| student.row.is_some() || roster.is_none());
    let members = Vec::from_iter(enrolled().filter(|one| one.submission.as_ref() == Some(&graded.name)));
    let Some(roster) = roster.filter(|_| members.is_empty()) else { return members };

    let entries = roster.matches(&mut [graded.clone()], &BTreeMap::new()).entries;
    enrolled().filter(|one| one.row.is_some_and(|row| !entries[&row].own.is_empty())).collect()
}

fn heading(class: &Class, at: usize, students: &[Student], roster: Option<&Roster>) -> Heading {
    let own = &class.graded[at];
    let readers = readers(own, students, roster);
    let counts = |work: &Graded| readers.iter().all(|one| one.submission.as_ref() == Some(&work.name));
    let counted = class.graded.iter().position(counts).filter(|_| !readers.is_empty()).unwrap_or(at);

    let all = class.points();
    let earned = class.graded[counted].earned();
    let scaled = |points| roster.map_or(points, |roster| cents(points * roster.scale(all))).to_string();
    let [computed, most] = [earned, all].map(scaled);

    let grades = BTreeSet::from_iter(readers.iter().map(|one| one.grade.as_ref()));
    let mut text = match Vec::from_iter(&grades)[..] {
        [Some(grade)] => format!("{}: {grade} of {most} points\n", own.name),
        [] | [None] => format!("{}: no grade in the gradebook\n", own.name),
        _ => format!("{}: the members have different grades; see the gradebook\n", own.name),
    };
    if counted != at {
        text += &format!("Another upload counts instead of this one: {}\n", class.graded[counted].name);
    }
    if grades != [Some(&computed)].into() {
        text += &format!("The work below earns {computed} of {most}; the course staff decide the grade.\n");
    }
    if most != all.to_string() {
        text +=
            &format!("Unscaled, after any adjustments: {earned} of {all}. The points below are unscaled.\n");
    }
    Heading { text, counted }
}

impl Recipients {
    pub(crate) fn of(class: &Class, students: &[Student], matched: Option<(&Roster, &Matches)>) -> Self {
        let roster = matched.map(|(roster, _)| roster);
        let headings = (0..class.graded.len()).map(|at| heading(class, at, students, roster)).collect();
        let Some((roster, matches)) = matched else { return Self { headings, ..Self::default() } };

        let mut is_team = BTreeMap::new();
        for (at, graded) in class.graded.iter().enumerate() {
            let author = graded.origin.people.iter().find(|person| person.moodle.is_some());
            is_team.extend(author.map(|author| (at, roster.is_team(author))));
        }
        // An unknown author may be a group, unless the known ones show an assignment for individuals.
        let has = |kind| is_team.values().any(|other| *other == Some(kind));
        let may_have_teams = has(true) || !has(false);
        is_team.retain(|_, is_team| is_team.unwrap_or(may_have_teams));
        let numbered = |(row, _): (&usize, _)| Some((roster.student(*row), roster.participant(*row)?));
        let members = |at| (at, matches.members(at).filter_map(numbered).collect());
        let groups = is_team.into_keys().map(members).collect();
        let scale = Some(roster.scale(class.points())).filter(|scale| *scale != 1.0);
        Self { scale, headings, groups }
    }

    /// Names the submissions whose feedback has no recipient.
    pub(crate) fn problem(&self, class: &Class, disowned: &BTreeSet<usize>) -> Option<String> {
        let lost = self.groups.iter().filter(|(at, members)| members.is_empty() && !disowned.contains(at));
        let lost = listed(lost.map(|(at, _)| &class.graded[*at].name));
        (!lost.is_empty()).then(|| {
            format!(
                "feedback.zip lacks {lost}: it needs their students' rows from the assignment's worksheet"
            )
        })
    }
}
