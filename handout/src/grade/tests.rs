//! Random classes on each platform, from the download to the gradebook. Each student's true points are known.

mod columns;
mod encodings;
mod exports;
mod falls;
mod folder;
mod imports;
mod late_terms;
mod laws;
mod mistakes;
mod pasting;
mod policies;
mod regrades;
mod repositories;
mod reruns;
mod sources;
mod terms;
mod uploads;

use std::cell::Cell;
use std::fmt::Write;

use jiff::civil::{DateTime, date};
use jiff::{ToSpan, ZonedDateTime};

use self::folder::work;
use super::intake::Intake;
use super::intake::tests::{COURSE, folder, zip};
use super::review::questions::Question;
use super::review::students;
use super::review::ties::Ties;
use super::roster::GradebookOptions;
use super::*;

const FIRST_NAMES: [&str; 10] =
    [".", "Zoë", "Ann Marie", "李", "LATE", "Jo", "D'Arcy", "Total", "Jean-Luc", "Ömer"];
const LAST_NAMES: [&str; 12] = [
    "de Vries",
    "O'Neil",
    "Ng",
    "Núñez",
    "Lee Jr.",
    "王",
    "Null",
    "Smith-Roe",
    "Anon",
    "Åberg",
    "van der Berg",
    "Li",
];
const TEAMS: [&str; 9] = ["1-11", "11-1", "3", "team_1", "#1", "A 2", "Lab_2026", "Équipe 7", "1-1-1"];

/// Zones with a day in 2026 on which their clocks change.
const CHANGES: [(&str, i8, i8); 4] = [
    ("America/New_York", 11, 1),
    ("America/Los_Angeles", 3, 8),
    ("Europe/Berlin", 10, 25),
    ("Australia/Sydney", 10, 4),
];

struct Dice(String, Cell<u64>);

impl Dice {
    /// Returns dice that fall the same way in every download.
    fn about(&self, subject: &str) -> Self {
        Self(format!("{} {subject}", self.0), Cell::new(0))
    }

    fn below(&self, end: usize) -> usize {
        let text = format!("{} {}", self.0, self.1.replace(self.1.get() + 1));
        usize::from_str_radix(&format::hash(text.as_bytes())[..8], 16).unwrap() % end
    }

    fn one_in(&self, chances: usize) -> bool {
        self.below(chances) == 0
    }

    fn pick<T: Copy>(&self, all: &[T]) -> T {
        all[self.below(all.len())]
    }
}

#[derive(Clone, Debug)]
struct Member {
    first: &'static str,
    last: &'static str,
    id: usize,
}

impl Member {
    fn name(&self) -> String {
        format!("{} {}", self.first, self.last)
    }

    fn login(&self) -> String {
        format!("s_{}-x", self.id)
    }
}

/// A student or a team, with the upload that counts.
#[derive(Debug)]
struct Party {
    team: &'static str,
    members: Vec<Member>,
    upload: Option<(ZonedDateTime, u8)>,
    /// The deadline on the wall clock.
    deadline: DateTime,
    /// The points given by hand.
    award: u8,
}

struct Term {
    dice: Dice,
    platform: Platform,
    due: ZonedDateTime,
    parties: Vec<Party>,
    marks: String,
}

impl Term {
    fn new(platform: Platform, seed: usize) -> Self {
        Self::of(platform, seed, &[&TEAMS[..], &[""; 12]].concat())
    }

    /// Makes a class of some teams. An empty name stands for a single student.
    fn of(platform: Platform, seed: usize, teams: &[&'static str]) -> Self {
        let dice = Dice(format!("{platform:?} {seed}"), Cell::new(0));
        let (zone, month, day) = dice.pick(&CHANGES);
        let due =
            (date(2026, month, day).at(23, 0, 0, 0) - (1 + dice.below(2) as i64).days()).in_tz(zone).unwrap();
        let marks = match dice.below(16) {
            0 => format!("due = {}", due.strftime("%Y-%m-%dT%H:%M:%S%:z")),
            1..8 => format!("due = '{} {zone}'", due.strftime("%b %-d, %Y %-I:%M %p")),
            _ => format!("due = {}\nzone = '{zone}'", due.datetime()),
        };
        let marks = format!("[late]\n{marks}\npercent_per_day = 10\n");
        let mut term = Self { dice, platform, due, parties: Vec::new(), marks };
        let (mut id, start) = (9000, term.dice.below(120));
        for team in teams {
            let member = |_| {
                id += 1;
                // One student in a hundred has a namesake.
                let number = start + id - usize::from(term.dice.one_in(100));
                Member { first: FIRST_NAMES[number % 10], last: LAST_NAMES[number / 10 % 12], id }
            };
            let members = (0..if team.is_empty() { 1 } else { 2 }).map(member).collect();
            term.add(team, members);
        }
        term
    }

    fn add(&mut self, team: &'static str, members: Vec<Member>) {
        let (dice, due) = (&self.dice, self.due.datetime());
        let minutes = dice.pick(&[-300, -30, 0, 1, 30, 59]) + 24 * 60 * dice.pick(&[-1, 0, 0, 1, 2, 3]);
        let at = (due + minutes.minutes()).to_zoned_datetime(self.due.time_zone().clone()).unwrap();
        let upload = (!dice.one_in(12)).then(|| (at, dice.pick(&[10, 20, 30, 40])));
        let mut deadline = due;
        let extensions = usize::from(dice.one_in(4)) + usize::from(dice.one_in(12));
        for _ in (0..extensions).filter(|_| upload.is_some()) {
            let member = &members[dice.below(members.len())];
            let name = match dice.below(4) {
                // In Moodle, the student number is not that of the participant.
                0 => format!("{}{}", if self.platform == Platform::Moodle { "7" } else { "" }, member.id),
                1 => format!("{:?}", member.name()),
                2 if !team.is_empty() => format!("{team:?}"),
                _ => format!("'{}@Example.org'", member.login()),
            };
            let days = dice.pick(&[-2, 1, 2, 3]);
            let until = due + days.days();
            let end = if days > 0 && dice.one_in(2) {
                format!("days = {days}")
            } else {
                format!("until = {until}")
            };
            writeln!(self.marks, "[[extension]]\nsubmissions = [{name}]\n{end}").unwrap();
            deadline = deadline.max(until);
        }
        self.parties.push(Party { team, members, upload, deadline, award: 0 });
    }

    fn award_to_each_member(&mut self) {
        for party in self.parties.iter_mut().filter(|party| party.upload.is_some()) {
            party.award = 5;
            for login in party.members.iter().map(Member::login) {
                let why = self.dice.pick(&["design", &login]);
                writeln!(self.marks, "[[award]]\nsubmissions = ['{login}']\npoints = 5\nwhy = '{why}'")
                    .unwrap();
            }
        }
    }

    /// Returns the name of an entry of the download.
    fn entry(&self, party: &Party, by: &Member, at: &ZonedDateTime, number: usize, file: &str) -> String {
        let (id, name, login) = (by.id, by.name().replace('\'', ""), by.login());
        let dice = self.dice.about(&login);
        match self.platform {
            Platform::Canvas => {
                let name = if party.team.is_empty() {
                    format!("{}{}", by.last, by.first)
                } else {
                    party.team.to_owned()
                };
                let name = name.to_lowercase().replace(|c: char| !c.is_alphanumeric() && c != '_', "");
                format!("{name}{}_{id}_{}_{file}", if *at > self.due { "_LATE" } else { "" }, 500 + number)
            }
            Platform::Moodle if party.team.is_empty() => format!("{name}_{id}_assignsubmission_file/{file}"),
            // The numbers of groups collide with those of participants.
            Platform::Moodle => {
                format!("{}_{}_assignsubmission_file/{file}", party.team.replace('_', " "), id + 18)
            }
            Platform::Gradescope => format!("export/submission_{}/{file}", party.members[0].id),
            Platform::Brightspace => {
                let spelling = dice.pick(&["%b %-d, %Y %-I%M %p", "%-d %B %Y %H%M"]);
                format!("{}-77 - {name} - {}/{file}", id + 1, at.strftime(spelling))
            }
            Platform::Blackboard => {
                format!("Lab_1_{login}_attempt_{}_{file}", at.strftime("%Y-%m-%d-%H-%M-%S"))
            }
            Platform::Git => format!("cs-1_submissions_2026_10_11_T_12_00_00/cs-1-{login}/{file}"),
            Platform::Plain if dice.one_in(150) => format!("lab1_2026_11_12/lab1-{id}-final/{file}"),
            Platform::Plain => {
                format!("lab1_2026_11_12/{}/{file}", dice.pick(&[&id.to_string(), &login]))
            }
        }
    }

    fn download(&self) -> Vec<(String, Vec<u8>)> {
        let (mut entries, mut metadata) = (Vec::new(), String::from("---\n"));
        for party in &self.parties {
            let Some((at, points)) = &party.upload else { continue };
            let dice = self.dice.about(&party.members[0].name());
            let (by, file) =
                (&party.members[dice.below(party.members.len())], dice.pick(&["a.zip", "1_2_a.zip"]));
            let keeps_attempts =
                matches!(self.platform, Platform::Canvas | Platform::Brightspace | Platform::Blackboard);
            if keeps_attempts && dice.one_in(4) {
                entries.push((
                    self.entry(party, &party.members[0], &(at - 7.days()), entries.len(), file),
                    work(5),
                ));
            }
            entries.push((self.entry(party, by, at, entries.len(), file), work(*points)));
            writeln!(metadata, "submission_{}:\n  :submitters:", party.members[0].id).unwrap();
            for member in &party.members {
                writeln!(metadata, "  - :name: {:?}\n    :sid: '{}'", member.name(), member.id).unwrap();
            }
            writeln!(
                metadata,
                "  :created_at: {}\n  :history:\n  - :created_at: 2020-01-01 00:00:00 Z",
                at.timestamp()
            )
            .unwrap();
        }
        entries.extend(
            (self.platform == Platform::Gradescope)
                .then(|| ("export/submission_metadata.yml".to_owned(), metadata.into())),
        );
        entries
    }

    /// Asserts that each student has the true points or is listed, and returns the doubts of those who are listed.
    fn check(&self, decided: students::Decided) -> Vec<String> {
        let (book, mut listed) = (decided.gradebook.unwrap().csv, Vec::new());
        let truth =
            Vec::from_iter(self.parties.iter().flat_map(|party| party.members.iter().map(move |_| party)));
        let summary = Vec::from_iter(decided.attention.iter().map(Question::line)).join("\n");
        let mut rows = book.lines().skip(1);
        assert!(decided.students.len() >= truth.len());
        for (party, student) in truth.into_iter().zip(decided.students) {
            assert!(
                student.doubts.iter().all(|doubt| summary.contains(&doubt.to_string())),
                "{student:?}\n{summary}"
            );
            if !student.doubts.is_empty() {
                listed.push(review::reason::joined(&student.doubts));
                continue;
            }
            let points = rows.next().unwrap().rsplit(',').next().unwrap().parse().ok();
            assert_eq!(
                points,
                Some(true_points(party)),
                "{}\n{party:?}\n{student:?}\n{}",
                self.dice.0,
                self.marks
            );
            let sources = [student.identity, student.time, student.deadline];
            assert!(student.is_absent || sources.iter().all(|source| !source.is_empty()));
        }
        assert_eq!(rows.next(), None);
        listed
    }

    /// Returns Moodle's status, in which a delay has its two largest units.
    fn status(&self, at: &ZonedDateTime) -> String {
        let minutes = at.duration_since(&self.due).as_mins();
        match (minutes / (24 * 60), minutes / 60 % 24) {
            _ if minutes <= 0 => "Submitted for grading".to_owned(),
            (0, 0) => format!("Submitted for grading - {minutes} mins late"),
            (0, hours) => format!("Submitted for grading - {hours} hours {} mins late", minutes % 60),
            (days, 0) => format!("Submitted for grading - {days} days late"),
            (days, hours) => format!("Submitted for grading - {days} days {hours} hours late"),
        }
    }

    fn roster(&self) -> String {
        let mut text = match self.platform {
            Platform::Canvas => "Student,ID,SIS Login ID,Section,team,submitted,Late Days,Email,Grade\n",
            Platform::Moodle => "Full name,Identifier,ID number,Status,Group,Last modified (submission),Maximum Grade,Email address,Grade\n",
            Platform::Git | Platform::Plain => "name,id,username,Status,team,submitted,Late Days,email,Grade\n",
            _ => "Name,SID,Username,Status,team,Due,Late Days,Email,Grade\n",
        }
        .to_owned();
        for Party { team, members, upload, .. } in &self.parties {
            let at = upload.as_ref().map(|(at, _)| at);
            let spelling =
                self.dice.pick(&["%A, %-d %B %Y, %-I:%M %p", "%Y-%m-%d %H:%M", "%d.%m.%Y %H:%M:%S %z"]);
            let time = at.map_or("-".to_owned(), |at| at.strftime(spelling).to_string());
            let status = at.map_or("No submission".to_owned(), |at| self.status(at));
            for member in members {
                let (id, login) = (member.id, member.login());
                let ids = if self.platform == Platform::Moodle {
                    format!("Participant {id},7{id}")
                } else {
                    format!("{id},{login}")
                };
                writeln!(
                    text,
                    "\"{}\",{ids},{status},{team},\"{time}\",40,{login}@example.org,",
                    member.name()
                )
                .unwrap();
            }
        }
        text
    }
}

/// Counts the days on the wall clock, without any zone.
fn true_points(party: &Party) -> f64 {
    let Some((at, points)) = &party.upload else { return 0.0 };
    let days = (0..).find(|days: &i32| at.datetime() <= party.deadline + days.days()).unwrap();
    f64::from(i32::from(*points) * (10 - days) + 10 * i32::from(party.award)) / 10.0
}

/// Grades a download, with the points that each upload states in place of a run.
fn grade(
    entries: &[(String, Vec<u8>)],
    roster: &str,
    marks: &str,
    ties: &mut Ties,
) -> (Intake, students::Decided) {
    let packed = [("all.zip".to_owned(), zip(entries))];
    let (download, dir) = (
        folder(if entries.len() > 2 { &packed } else { entries }),
        folder(&[("roster.csv".to_owned(), roster.into())]),
    );
    let path = download.path().join(if entries.len() > 2 { "all.zip" } else { "" });
    let intake = intake::find(&[path], &[], None, &COURSE).unwrap();
    let mut class = folder::class_of(&intake.submissions);
    let mut options = GradebookOptions::default();
    options.roster = Some(dir.path().join("roster.csv"));
    let roster = Roster::read(&options, &[]).unwrap();
    (
        intake,
        students::decide(&mut class, &toml_edit::de::from_str(marks).unwrap(), roster.as_ref(), ties, true)
            .unwrap(),
    )
}

#[test]
fn every_student_gets_the_true_points_or_is_listed() {
    let seeds = std::env::var("CLASSES").map_or(12, |seeds| seeds.parse().unwrap());
    for platform in <Platform as clap::ValueEnum>::value_variants() {
        let (mut all, mut listed) = (0, Vec::new());
        for seed in 0..seeds {
            let term = Term::new(*platform, seed);
            let (intake, decided) =
                grade(&term.download(), &term.roster(), &term.marks, &mut Ties::default());
            assert_eq!(
                (Vec::from_iter(intake.platforms.keys()), intake.attention()),
                (vec![platform], vec![]),
                "seed {seed}"
            );
            all += term.parties.iter().map(|party| party.members.len()).sum::<usize>();
            listed.extend(term.check(decided));
        }
        assert!(listed.len() * 20 <= all, "{platform:?}: {} of {all} are listed: {listed:#?}", listed.len());
    }
}

#[test]
fn so_does_every_student_of_a_careless_instructor() {
    let seeds = std::env::var("CLASSES").map_or(12, |seeds| seeds.parse().unwrap());
    for platform in <Platform as clap::ValueEnum>::value_variants() {
        for seed in 0..seeds {
            let (mut term, mut ties) = (Term::new(*platform, seed), Ties::default());
            let mut roster = term.roster();
            match seed % 6 {
                0 => term.marks = term.marks.replacen("2026", "2025", 1),
                1 => term.marks = term.marks.replace("until = 2026", "until = 2025"),
                2 => roster = roster.replace(" 2026,", " 2062,").replace("\"2026-", "\"2025-"),
                // Only these downloads show teams.
                3 if matches!(platform, Platform::Canvas | Platform::Gradescope | Platform::Moodle)
                    && term.parties[..2].iter().all(|party| party.upload.is_some()) =>
                {
                    roster = roster.replace(",11-1,", ",1-11,");
                }
                4 => term.award_to_each_member(),
                _ => {
                    grade(&term.download(), &roster, &term.marks, &mut ties);
                    for (at, points) in term.parties.iter_mut().step_by(3).flat_map(|party| &mut party.upload)
                    {
                        (*at, *points) = (&*at + 2.days(), *points - 1);
                    }
                }
            }
            term.check(grade(&term.download(), &roster, &term.marks, &mut ties).1);
        }
    }
}

#[test]
fn sources_that_disagree_need_a_person() {
    let canvas = "Student,ID,SIS Login ID,Section,Grade";
    let worksheet = "Identifier,Full name,Status,Maximum Grade,Grade";
    let late = "[late]\ndue = '2026-03-01 23:00 Europe/Berlin'\npercent_per_day = 10\n";
    let extension =
        |name: &str, days: u8| format!("{late}[[extension]]\nsubmissions = ['{name}']\ndays = {days}\n");
    let twice = extension("1", 1) + &extension("Ann", 3)[late.len()..];
    let cases: [(&[&str], String, &str, &str, &str); 13] = [
        (&["ann_1_5_a.zip"], format!("days late,{canvas}\n2,Ann,1,a,A,"), late, "32", "its times disagree"),
        (
            &["1.zip"],
            "id,name,submitted\n1,Ann,2026-03-04 12:00".to_owned(),
            &twice,
            "40",
            "its extensions disagree",
        ),
        (
            &["1.zip"],
            "id,days late\n1,\n2,".to_owned(),
            &extension("2", 1),
            "40 ",
            "no submission, but an extension",
        ),
        (
            &["1.zip"],
            "id,submitted\n1,2026-11-01 22:30 -05".to_owned(),
            "[late]\ndue = 2026-10-31T23:00:00-04:00\npercent_per_day = 10",
            "36",
            "a change of the clocks",
        ),
        (
            &["red_1_5_a.zip"],
            format!("{canvas}\nAnn,1,a,A,\nBo,2,b,A,"),
            "",
            "40 ",
            "uploads are named after groups",
        ),
        (
            &["red_1_5_a.zip"],
            format!("team,{canvas}\nBlue,Ann,1,a,A,\nRed,Bo,2,b,A,"),
            "",
            "40 ",
            "a team without its uploader",
        ),
        (&["1.zip"], "id,team\n1,Red\n2,red".to_owned(), "", "40 ", "do not share a submission"),
        (&["1.zip"], "id,team\n1,2\n2,1".to_owned(), "", " ", "fits several rows"),
        (&["x_11_22_33_a.zip"], format!("{canvas}\nAnn,11,a,A,\nBo,22,b,A,"), "", " ", "fits several rows"),
        (
            &["bo_1_5_a.zip", "cy_3_6_a.zip"],
            "id,name\n1,Ann\n3,Cy".to_owned(),
            "",
            " 40",
            "not in the roster",
        ),
        (
            &["Ann_1_assignsubmission_file/a.zip"],
            format!("{worksheet}\nParticipant 1,Ann,Draft (not submitted),40,"),
            "",
            "40",
            "its status is `Draft",
        ),
        (
            &["Ann_9_assignsubmission_file/a.zip"],
            format!("{worksheet}\nParticipant 1,Ann,Submitted,40,"),
            "",
            "",
            "(perhaps Ann)",
        ),
        (&["1.zip"], "id,name\n#1,Ann\n2,Lee, Bo".to_owned(), "", "40", "more cells than the header"),
    ];
    for (uploads, roster, marks, points, reason) in cases {
        let entries = Vec::from_iter(uploads.iter().map(|name| ((*name).to_owned(), work(40))));
        let (_, decided) = grade(&entries, &roster, marks, &mut Ties::default());
        let in_roster = decided.students.iter().filter(|student| student.row.is_some());
        let got =
            Vec::from_iter(in_roster.map(|student| student.grade.as_deref().unwrap_or_default())).join(" ");
        let attention = Vec::from_iter(decided.attention.iter().map(Question::line)).join("\n");
        assert!(got == points && attention.contains(reason), "{roster}\n`{got}`\n{attention}");
    }
}
