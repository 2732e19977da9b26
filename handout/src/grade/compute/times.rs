//! Collects the times of each upload: from `[[submitted]]`, or else from the rosters and the download.
//!
//! A roster has one time for each student, which is about their latest upload. So each run notes that time beside that upload. An
//! outdated roster, or an outdated download, pairs one time with two uploads; it then belongs to the earlier one, unless
//! Moodle had already given that another. Staff may correct their own columns, so there a changed time stays in doubt.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use jiff::tz::TimeZone;

use super::students::{Set, Students};
use crate::console::listed;
use crate::grade::intake::dates::Written;
use crate::grade::intake::origin::Origin;
use crate::grade::marks::Marks;
use crate::grade::marks::late::Time;
use crate::grade::roster::Roster;
use crate::grade::store::uploads::{Dated, Uploads};

/// See the module.
pub(super) struct Times {
    pub(super) of_uploads: Vec<Vec<Time>>,
    /// The uploads for which Moodle's worksheet shows a later one that no download has.
    pub(super) outdated: Set,
}

/// Returns what is new in the roster's times. `given` are the uploads of this run's downloads.
pub(crate) fn observe(uploads: &Uploads, students: &Students, roster: &Roster, given: &Set) -> Vec<Dated> {
    let last =
        BTreeMap::from_iter(uploads.dates.iter().map(|dated| ((&dated.upload, &dated.student), dated)));
    let latest = |among: &Set| {
        let among = among
            .difference(&students.discards.void)
            .filter(|at| uploads.all[**at].mail.as_ref().is_none_or(|mail| mail.corrects.is_none()));
        among.copied().max_by_key(|at| {
            let origin = &uploads.all[*at].origin;
            (origin.order(), origin.commit.as_ref().map(|commit| commit.time), given.contains(at))
        })
    };

    let mut new = Vec::new();
    for student in students.all.iter().filter(|student| !student.has_left) {
        let times = student.row.map(|row| roster.times(row)).unwrap_or_default();
        let of_team = || latest(&student.uploads).filter(|_| times != [Time::Blank]);
        let Some(at) = latest(&student.own).or_else(of_team).filter(|_| !times.is_empty()) else { continue };

        // Moodle may have a copy of a group's upload for each member.
        let same =
            |at: usize| (uploads.all[at].hash(), uploads.all[at].origin.order(), &uploads.all[at].mail);
        let is_copy = |other: &usize| {
            *other != at && uploads.all[at].origin.commit.is_none() && same(*other) == same(at)
        };
        for at in student.own.iter().copied().filter(is_copy).chain([at]) {
            let dated = Dated {
                upload: uploads.all[at].id.clone(),
                student: student.key.clone(),
                times: times.clone(),
            };
            if last.get(&(&dated.upload, &dated.student)) != Some(&&dated) {
                new.push(dated);
            }
        }
    }
    new
}

/// Returns the times of all uploads.
pub(super) fn all(
    uploads: &Uploads,
    students: &Students,
    roster: Option<&Roster>,
    marks: &Marks,
    errors: &mut Vec<String>,
) -> Times {
    let mut times = in_rosters(uploads, students);
    for (own, upload) in times.of_uploads.iter_mut().zip(&uploads.all) {
        own.extend(in_download(&upload.origin));
    }

    let mut stated = Set::new();
    for mark in &marks.submitted {
        match named_upload(&mark.upload, uploads, students, roster) {
            Ok(at) => {
                times.of_uploads[at] = vec![Time::At(mark.at.to_string())];
                times.outdated.remove(&at);
                stated.insert(at);
            }
            Err(error) => errors.push(format!("`[[submitted]]`: {error}")),
        }
    }

    for (at, upload) in uploads.all.iter().enumerate().filter(|(at, _)| !stated.contains(at)) {
        let Some(mail) = &upload.mail else { continue };
        let meant = mail.corrects.iter().chain(&mail.rivals).filter_map(|id| uploads.position(id));
        let all = Vec::from_iter(meant.flat_map(|meant| times.of_uploads[meant].clone()));
        if mail.corrects.is_some() {
            times.of_uploads[at] = if mail.rivals.is_empty() { all } else { as_alternatives(&all) };
        }
    }
    times
}

fn named_upload(
    name: &str,
    uploads: &Uploads,
    students: &Students,
    roster: Option<&Roster>,
) -> Result<usize> {
    if let Some(at) = uploads.position(name.trim()) {
        return Ok(at);
    }
    let own = Set::from_iter(
        students.named(name, roster)?.into_iter().flat_map(|student| students.all[student].own.clone()),
    );
    match Vec::from_iter(&own)[..] {
        [only] => Ok(*only),
        [] => bail!("`{name}` has no upload"),
        _ => bail!(
            "`{name}` has several uploads; write the ID of one: {}",
            listed(own.iter().map(|at| &uploads.all[*at].id))
        ),
    }
}

fn in_download(origin: &Origin) -> impl Iterator<Item = Time> {
    let committed = origin.commit.as_ref().map(|commit| {
        Time::Committed((!commit.is_shallow).then_some(commit.authored.unwrap_or(commit.time)), commit.time)
    });
    // Canvas marks every late upload.
    let flag = if origin.late { Some(Time::Late) } else { origin.attachment.map(|_| Time::Punctual) };
    [origin.at.clone().map(Time::At), committed, flag].into_iter().flatten()
}

fn in_rosters(uploads: &Uploads, students: &Students) -> Times {
    let dates = Vec::from_iter(
        uploads
            .dates
            .iter()
            .filter_map(|dated| Some((uploads.position(&dated.upload)?, dated, moment(&dated.times))))
            .filter(|(at, ..)| !students.discards.void.contains(at)),
    );

    // A converted upload was read for the folder's first handout.
    let mut layouts = uploads.all.iter().filter_map(|upload| Some(&*upload.work.as_ref()?.layout));
    let first_layout = layouts.find(|layout| !layout.is_empty()).unwrap_or_default();

    // Two readings of one upload share its time: before and after staff have unpacked it, or for two handouts.
    let subject = |at: usize, dated: &Dated, moment: &String| {
        let upload = &uploads.all[at];
        let layout = upload.work.as_ref().map(|work| &*work.layout).filter(|layout| !layout.is_empty());
        (dated.student.clone(), moment.clone(), layout.unwrap_or(first_layout), upload.is_refused())
    };
    let is_moodles = |dated: &Dated| dated.times.iter().any(|time| matches!(time, Time::Modified(_)));
    // The owner of each time, and whether that is sure.
    let mut owners = BTreeMap::new();
    let mut first_moments = BTreeMap::new();
    for (at, dated, moment) in &dates {
        let owner = owners.entry(subject(*at, dated, moment)).or_insert((*at, false));
        if !owner.1 {
            let is_first = *first_moments.entry((at, &dated.student)).or_insert(moment) == moment;
            *owner = (*at, is_first || !is_moodles(dated));
        }
    }

    let last_moments = BTreeMap::from_iter(dates.iter().map(|(at, _, moment)| (*at, moment)));
    let fits_later_upload = |at: usize, moment: &String| {
        let of_team =
            students.sharers[at].iter().flat_map(|student| students.all[*student].uploads.range(at + 1..));
        of_team.filter_map(|later| last_moments.get(later)).any(|other| *other == moment)
    };

    // Moodle's time changes only with another upload. In a column of the staff's, the last value counts.
    let mut latest = BTreeMap::new();
    let mut outdated = Set::new();
    for (at, dated, moment) in &dates {
        let (owner, is_sure) = owners[&subject(*at, dated, moment)];
        let key = (*at, &dated.student, is_moodles(dated).then_some(moment));
        if uploads.all[owner].hash() != uploads.all[*at].hash() {
            latest.remove(&key);
            continue;
        }

        outdated.extend((!is_sure).then_some(*at));
        let before = latest.insert(key, dated.times.clone());
        if let Some(before) = before
            .filter(|before| !is_moodles(dated) && *before != dated.times && fits_later_upload(*at, moment))
        {
            latest.insert((*at, &dated.student, Some(moment)), as_alternatives(&before));
        }
    }

    let mut of_uploads = vec![Vec::new(); uploads.all.len()];
    for ((at, ..), times) in latest {
        for time in times {
            let own = &mut of_uploads[at];
            own.extend((!own.contains(&time)).then_some(time));
        }
    }
    Times { of_uploads, outdated }
}

/// Returns times that contradict others, whereas a blank cell gives way to them.
fn as_alternatives(times: &[Time]) -> Vec<Time> {
    times.iter().map(|time| if *time == Time::Blank { Time::Punctual } else { time.clone() }).collect()
}

/// Returns the same text for each spelling of a row's times, since spreadsheets change that.
fn moment(times: &[Time]) -> String {
    let instant = times.iter().find_map(|time| {
        let (Time::At(text) | Time::Modified(text)) = time else { return None };
        Written::parse(text).ok()?.range(&TimeZone::UTC).ok()
    });
    instant.map_or_else(|| format!("{times:?}"), |[first, _]| first.to_string())
}
