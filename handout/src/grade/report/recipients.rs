//! Chooses the feedback for the authors of each submission: their grade in the gradebook, and the work that it is for.

use std::collections::{BTreeMap, BTreeSet};

use crate::console::listed;
use crate::grade::review::student::{self, Student};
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

/// Returns for each submission the students who get its points, or else its authors.
fn readers<'a>(class: &Class, students: &'a [Student], roster: Option<&Roster>) -> Vec<Vec<&'a Student>> {
    let by_submission = student::by_submission(students);
    let by_row = BTreeMap::from_iter(students.iter().filter_map(|one| Some((one.row?, one))));

    let of = |graded: &Graded| {
        let members = by_submission.get(&graded.name).into_iter().flatten().map(|at| &students[*at]);
        let members = Vec::from_iter(members.filter(|one| one.row.is_some() || roster.is_none()));
        match roster.filter(|_| members.is_empty()) {
            Some(roster) => roster.authors(graded).iter().map(|row| by_row[row]).collect(),
            None => members,
        }
    };
    class.graded.iter().map(of).collect()
}

/// `counted` is the submission that counts for the readers of this one.
fn heading(
    class: &Class,
    at: usize,
    counted: usize,
    readers: &[&Student],
    roster: Option<&Roster>,
) -> Heading {
    let own = &class.graded[at];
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
    if readers.iter().any(|one| one.is_provisional) {
        text += "This grade is provisional: the course staff have yet to review it.\n";
    }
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
        let positions = BTreeMap::from_iter(class.graded.iter().enumerate().map(|(at, one)| (&one.name, at)));
        let mut headings = Vec::new();
        for (at, readers) in readers(class, students, roster).iter().enumerate() {
            let names = BTreeSet::from_iter(readers.iter().map(|one| one.submission.as_ref()));
            let counted = match Vec::from_iter(names)[..] {
                [Some(name)] => positions[name],
                _ => at,
            };
            headings.push(heading(class, at, counted, readers, roster));
        }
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
