//! Random classes with awkward names on each platform, from the download to the gradebook. Each student's true points are known.

use std::fmt::Write;

use jiff::civil::{DateTime, date};
use jiff::{ToSpan, ZonedDateTime};

use super::Dice;
use super::folder::{Folder, work};
use crate::grade::intake::origin::Platform;
use crate::grade::intake::tests::zip;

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
        let dice = Dice::new(format!("{platform:?} {seed}"));
        let (zone, month, day) = dice.pick(&CHANGES);
        let due =
            (date(2026, month, day).at(23, 0, 0, 0) - (1 + dice.below(2) as i64).days()).in_tz(zone).unwrap();
        let marks = match dice.below(16) {
            0..8 => format!("due = '{} {zone}'", due.strftime("%b %-d, %Y %-I:%M %p")),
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
            writeln!(self.marks, "[[extension]]\nstudents = [{name}]\n{end}").unwrap();
            deadline = deadline.max(until);
        }
        self.parties.push(Party { team, members, upload, deadline });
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
            // Canvas numbers its files in the order of their times.
            let number = (at.timestamp().as_second() % 100_000_000) as usize + entries.len();
            entries.push((self.entry(party, by, at, number, file), work(*points)));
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

    /// Grades it, and asserts that each student has the true points or is flagged. Returns the flags.
    fn check(&self, out: &mut Folder, roster: &str) -> Vec<String> {
        (out.roster, out.marks) = (roster.to_owned(), self.marks.clone());
        out.write("all.zip", zip(&self.download()));
        if let Err(error) = out.try_run(&["all.zip", "export.csv"]) {
            // Such marks are refused.
            assert!(
                error.contains("fits several students") || error.contains("more than 120 days"),
                "{}: {error}",
                self.dice.0
            );
            return Vec::new();
        }

        let truth = self.parties.iter().flat_map(|party| party.members.iter().map(move |_| party));
        let (mut flags, mut book) = (Vec::new(), out.table("gradebook.csv").into_iter());
        for (party, student) in truth.zip(out.table("students.csv")) {
            if !student["needs a person"].is_empty() {
                flags.push(student["needs a person"].clone());
                continue;
            }
            let grade: f64 = book.next().unwrap()["Grade"].parse().unwrap();
            assert_eq!(grade, true_points(party), "{}\n{party:?}\n{student:?}\n{}", self.dice.0, self.marks);
        }
        assert_eq!(book.next(), None);
        flags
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
    f64::from(i32::from(*points) * (10 - days)) / 10.0
}

fn seeds() -> usize {
    std::env::var("CLASSES").map_or(5, |seeds| seeds.parse().unwrap())
}

#[test]
fn every_student_gets_the_true_points_or_is_flagged() {
    for platform in <Platform as clap::ValueEnum>::value_variants() {
        let (mut all, mut flagged) = (0, Vec::new());
        for seed in 0..seeds() {
            let term = Term::new(*platform, seed);
            all += term.parties.iter().map(|party| party.members.len()).sum::<usize>();
            flagged.extend(term.check(&mut Folder::new("", ""), &term.roster()));
        }
        assert!(
            flagged.len() * 20 <= all,
            "{platform:?}: {} of {all} are flagged: {flagged:#?}",
            flagged.len()
        );
    }
}

#[test]
fn so_does_every_student_of_a_careless_instructor() {
    for platform in <Platform as clap::ValueEnum>::value_variants() {
        for seed in 0..seeds() {
            let (mut term, mut out) = (Term::new(*platform, seed), Folder::new("", ""));
            let mut roster = term.roster();
            match seed % 4 {
                0 => term.marks = term.marks.replacen("2026", "2025", 1),
                1 => roster = roster.replace(" 2026,", " 2062,").replace("\"2026-", "\"2025-"),
                2 => term.marks = term.marks.replace("until = 2026", "until = 2025"),
                // The roster is not exported again.
                _ => {
                    term.check(&mut out, &roster);
                    for party in term
                        .parties
                        .iter_mut()
                        .step_by(3)
                        .filter(|party| party.upload.as_ref().is_some_and(|(_, points)| *points == 10))
                    {
                        party.upload = party.upload.take().map(|(at, _)| (at + 2.days(), 40));
                    }
                }
            }
            term.check(&mut out, &roster);
        }
    }
}
