//! Addresses the feedback: what each submission's students read first, and under which names their platform takes it back.

use std::collections::BTreeMap;

use super::class::Class;
use crate::grade::compute::Cohort;
use crate::grade::compute::grades::{Grade, LeftOut};
use crate::grade::intake::origin::{Origin, Person};
use crate::grade::store::grades::{Graded, cents};

/// The latest upload of a student or a group on the platform, which gets the feedback on the work that counts.
#[derive(Debug)]
pub(super) struct Address<'a> {
    pub(super) name: &'a str,
    pub(super) origin: &'a Origin,
    /// The submission that counts.
    pub(super) counted: &'a str,
    /// The names and participant numbers of its members, if Moodle has numbered it by a group.
    pub(super) group: Option<Vec<(String, u64)>>,
}

pub(super) fn addresses<'a>(cohort: &'a Cohort<'_>, grades: &'a BTreeMap<usize, Grade>) -> Vec<Address<'a>> {
    let students = &cohort.students;
    let mut latest = BTreeMap::new();
    for (at, origin) in
        students.origins.iter().enumerate().filter(|(at, _)| !students.discards.void.contains(at))
    {
        let Some(submitter) =
            origin.submitter().or(origin.attachment.map(|_| cohort.uploads.all[at].name.clone()))
        else {
            continue;
        };
        // In Moodle, the number of a group may be that of a participant too.
        let is_group = |person: &Person| {
            person.moodle.is_some() && cohort.roster.is_some_and(|roster| roster.people().is_team(person))
        };
        let known = latest.entry((submitter, origin.people.iter().any(is_group))).or_insert(at);
        if origin.attachment >= students.origins[*known].attachment {
            *known = at;
        }
    }

    let address = |at: usize| {
        // The platform shows it to the uploader, who may have changed teams since.
        let origin = &students.origins[at];
        let uploader = cohort
            .roster
            .zip(origin.people.first())
            .and_then(|(roster, person)| roster.people().find(person));
        let uploader =
            uploader.filter(|hit| !hit.is_team && hit.rows.len() == 1).map(|hit| students.in_rows(&hit.rows));
        let readers = uploader
            .as_ref()
            .unwrap_or(&students.sharers[at])
            .iter()
            .filter_map(|student| grades.get(student));
        let counted = readers
            .filter(|one| one.row.is_some() || cohort.roster.is_none())
            .find_map(|one| one.submission.as_deref())?;

        let in_moodle = cohort.roster.zip(origin.people.iter().find(|person| person.moodle.is_some()));
        let group = in_moodle
            .filter(|(roster, person)| roster.people().find(person).is_none_or(|hit| hit.is_team))
            .map(|(roster, _)| {
                let members = students.sharers[at].iter().filter_map(|student| grades.get(student));
                members
                    .filter_map(|one| Some((one.name.clone(), roster.table.participant(one.row?)?)))
                    .collect()
            });
        Some(Address { name: &cohort.uploads.all[at].name, origin, counted, group })
    };
    latest.into_values().filter_map(address).collect()
}

/// Returns the beginning of a submission's feedback and of its page. Teammates do not learn each other's grades from it.
pub(super) fn heading(graded: &Graded, class: &Class, readers: &[&Grade]) -> String {
    let (name, most) = (&graded.name, class.most());
    let earned = cents(graded.earned() * class.scale).to_string();
    let shown = |one: &&Grade| match &one.left_out {
        Some(LeftOut::OnPlatform(grade)) => grade.clone(),
        _ => one.grade.to_string(),
    };
    let mut grades = Vec::from_iter(readers.iter().map(shown));
    grades.dedup();

    let mut text = match &grades[..] {
        [grade] => format!("{name}: {grade} of {most} points\n"),
        _ => format!("{name}: the members have different grades; see the gradebook\n"),
    };
    if readers.iter().any(|one| one.left_out == Some(LeftOut::Flagged)) {
        text += "This grade is provisional: the course staff have yet to review it.\n";
    }
    if grades != [&*earned] {
        text += &format!("The work below earns {earned} of {most}; the course staff decide the grade.\n");
    }
    if class.scale != 1.0 {
        let (tested, all) = (graded.tested(), class.points());
        text += &format!(
            "The tests give {tested} of their {all} points, which is {} of {most}.\n",
            cents(tested * class.scale)
        );
    }
    text
}
