//! Random terms against the model: uploads, teams, drops, extensions, marks, fixed tests, interruptions, mailed work and a
//! wrong download.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::ToSpan;
use jiff::civil::{DateTime, date};

use super::Dice;
use super::folder::{FIX, Folder, LATE, Machine, work};
use super::model::{MAXIMUM, Model, Student, Upload};
use super::repositories::commit;
use crate::grade::intake::origin::Platform;
use crate::grade::intake::tests::zip;

const STUDENTS: usize = 7;

/// The points of the work in another assignment's download, and of mailed work. No other upload has them.
const FOREIGN: u8 = 41;
const MAILED: u8 = 42;

/// The files of one run, as they were at its time.
#[derive(Clone)]
struct Run {
    download: Vec<(String, Vec<u8>)>,
    /// For repositories, the number of uploads so far.
    uploads: usize,
    export: String,
    marks: String,
    handout: &'static str,
    fails_after: Option<usize>,
}

struct Term {
    platform: Platform,
    model: Model,
    marks: String,
    runs: Vec<Run>,
}

fn time(upload: &Upload) -> DateTime {
    date(2026, 2, 10).at(18, 0, 0, 0) + upload.hour.hours()
}

impl Term {
    fn random(platform: Platform, dice: &Dice) -> Self {
        let student = |at: usize| Student { team: (at < 4).then_some(at / 2), ..Student::default() };
        let model = Model {
            students: (0..STUDENTS).map(student).collect(),
            are_commits: platform == Platform::Git,
            ..Model::default()
        };
        let mut term = Self { platform, model, marks: LATE.to_owned(), runs: Vec::new() };

        for hour in (-60..90).step_by(5) {
            let at = dice.below(STUDENTS);
            let student = &mut term.model.students[at];
            match dice.below(if hour == -60 { 1 } else { 16 }) {
                0..8 if !student.has_left => {
                    let points = 6 + term.model.uploads.len() as u8 + dice.pick(&[0, 8]);
                    let points = if dice.one_in(2) { 46 - points } else { points };
                    let is_new = term.model.uploads.iter().all(|other| other.points != points);
                    term.model.uploads.extend(is_new.then_some(Upload {
                        student: at,
                        hour,
                        points,
                        is_seen: false,
                        is_discarded: false,
                        is_mailed: false,
                    }));
                }
                8 if at != term.model.uploads[0].student => student.has_left = true,
                9 => {
                    let days = dice.pick(&[1, 2]);
                    student.extension_days = student.extension_days.max(days);
                    term.marks += &format!("[[extension]]\nstudents = ['s{at}']\ndays = {days}\n");
                }
                10 => {
                    let score = dice.pick(&[-30.0, -2.5, 4.0]);
                    student.adjustments.push(score);
                    term.marks +=
                        &format!("[[adjust]]\nstudents = ['s{at}']\nscore = {score}\nwhy = '{hour}'\n");
                }
                11 if dice.one_in(2) => {
                    student.total = Some(dice.pick(&[0.0, 80.0]));
                    term.marks += &format!(
                        "[[total]]\nstudents = ['s{at}']\nscore = {}\nwhy = ''\n",
                        student.total.unwrap()
                    );
                }
                12 => term.model.bonus = FIX - term.model.bonus,
                _ => {}
            }
            if hour == -60 || hour == 85 || dice.one_in(6) {
                term.add_run(dice.one_in(4).then(|| dice.below(3)));
            }
        }

        // It is in no download, so it comes after the runs.
        let (student, hour) = (dice.below(STUDENTS), dice.pick(&[-1, 49, 99]));
        let mailed =
            Upload { student, hour, points: MAILED, is_seen: true, is_discarded: false, is_mailed: true };
        term.model.uploads.extend(dice.one_in(2).then_some(mailed));
        term
    }

    fn add_run(&mut self, fails_after: Option<usize>) {
        let shown = self.shown();
        shown.iter().for_each(|at| self.model.uploads[*at].is_seen = true);
        self.runs.push(Run {
            download: self.download(shown.iter().map(|at| (*at, &self.model.uploads[*at]))),
            uploads: self.model.uploads.len(),
            export: self.export(),
            marks: self.marks.clone(),
            handout: if self.model.bonus == 0 { "old" } else { "fixed" },
            fails_after,
        });
    }

    /// Returns the uploads in the platform's download. Most have only the latest, and none of a student who has left.
    fn shown(&self) -> Vec<usize> {
        let Model { students, uploads, .. } = &self.model;
        let owners = |student: usize| match self.platform {
            Platform::Moodle | Platform::Gradescope | Platform::Git => self.model.team(student),
            _ => vec![student],
        };
        let is_shown = |at: &usize| {
            let owners = owners(uploads[*at].student);
            let is_latest = uploads[at + 1..].iter().all(|later| !owners.contains(&later.student));
            let has_history = matches!(self.platform, Platform::Blackboard | Platform::Git);
            self.platform == Platform::Git
                || (is_latest || has_history) && owners.iter().any(|owner| !students[*owner].has_left)
        };
        (0..uploads.len()).filter(is_shown).collect()
    }

    fn team_name(&self, student: usize) -> String {
        self.model.students[student].team.map(|team| ["Red", "Blue"][team].to_owned()).unwrap_or_default()
    }

    /// Returns the download of some uploads, each with its number on the platform.
    fn download<'a>(&self, shown: impl Iterator<Item = (usize, &'a Upload)>) -> Vec<(String, Vec<u8>)> {
        let (mut entries, mut metadata) = (Vec::new(), String::new());
        for (at, upload) in shown {
            let (id, team) = (upload.student, self.team_name(upload.student));
            let name = match self.platform {
                Platform::Canvas => format!(
                    "name{id}x{}_10{id}_{}_a.zip",
                    if upload.hour > 0 { "_LATE" } else { "" },
                    9000 + at
                ),
                Platform::Moodle if team.is_empty() => {
                    format!("Name{id}x_70{id}_assignsubmission_file/a.zip")
                }
                Platform::Moodle => format!("{team}_3{}_assignsubmission_file/a.zip", id / 2),
                Platform::Gradescope => format!("export/submission_{at}/a.zip"),
                _ => format!("Lab_s{id}_attempt_{}_a.zip", time(upload).strftime("%Y-%m-%d-%H-%M-%S")),
            };
            entries.push((name, work(upload.points)));

            let submitters = self
                .model
                .team(id)
                .into_iter()
                .map(|id| format!("  - :name: Name{id}x\n    :sid: '10{id}'\n"));
            metadata += &format!(
                "submission_{at}:\n  :created_at: {} +01:00\n  :submitters:\n{}",
                time(upload),
                String::from_iter(submitters)
            );
        }
        entries.extend(
            (self.platform == Platform::Gradescope)
                .then(|| ("export/submission_metadata.yml".to_owned(), metadata.into())),
        );
        entries
    }

    fn export(&self) -> String {
        let mut text = match self.platform {
            Platform::Canvas => format!("Student,ID,SIS Login ID,Section,Team number,Lab (7)\nPoints Possible,,,,,{MAXIMUM}\n"),
            Platform::Moodle => "Full name,Identifier,Email address,Status,Last modified (submission),Group,Maximum Grade,Grade\n".to_owned(),
            _ => "Name,SID,Username,team,max points,Grade\n".to_owned(),
        };
        for id in (0..STUDENTS).filter(|id| !self.model.students[*id].has_left) {
            let team = self.team_name(id);
            let latest =
                self.model.uploads.iter().rfind(|upload| self.model.team(id).contains(&upload.student));
            let status = match latest.map(|upload| upload.hour) {
                None => "No submission".to_owned(),
                Some(..=0) => "Submitted for grading".to_owned(),
                Some(hour) => format!("Submitted for grading - {} days {} hours late", hour / 24, hour % 24),
            };
            let modified = latest.map_or("-".to_owned(), |upload| {
                time(upload).strftime("%A, %-d %B %Y, %-I:%M %p").to_string()
            });
            text += &match self.platform {
                Platform::Canvas => format!("Name{id}x,10{id},s{id},A,{team},\n"),
                Platform::Moodle => format!(
                    "Name{id}x,Participant 70{id},s{id}@x,{status},\"{modified}\",{team},{MAXIMUM},\n"
                ),
                _ => format!("Name{id}x,10{id},s{id},{team},{MAXIMUM},\n"),
            };
        }
        text
    }

    /// Gives the download of another assignment, in which each student has later and better work.
    fn give_wrong_download(&self, out: &mut Folder) {
        let last = |student| Upload { student, hour: 95, points: FOREIGN, ..self.model.uploads[0].clone() };
        let uploads = [0, 2, 4, 5, 6].map(last);
        out.write("wrong.zip", zip(&self.download((500..).zip(&uploads))));
        if let Err(error) = out.try_run(&["wrong.zip"]) {
            assert!(error.contains("no student is called"), "{error}");
        }
    }

    /// Gives some runs in this order, and a wrong download after one of them. A run may fail on a name in the marks that only a later
    /// one brings.
    fn play(&self, runs: &[Run], mistake: usize) -> Folder {
        let (mut out, mut discard) = (Folder::new("", ""), String::new());
        for (number, run) in runs.iter().enumerate() {
            (out.roster, out.marks) = (run.export.clone(), run.marks.clone());
            out.machine = Arc::new(Machine { fails_after: run.fails_after, ..Machine::default() });
            out.write("in.zip", zip(&run.download));
            let download = if self.platform == Platform::Git {
                self.clones(&out, run.uploads)
            } else {
                "in.zip".to_owned()
            };
            if let Err(error) = out.try_run(&[&download, "export.csv", "--handout", run.handout]) {
                assert!(error.contains("no student is called"), "{error}");
            }

            if number == mistake && self.platform != Platform::Git {
                self.give_wrong_download(&mut out);
                let downloads = out.stored("uploads.json")["downloads"].as_array().unwrap().len();
                discard = format!("[[discard]]\nuploads = ['download {downloads}']\n");
            }
        }
        out.marks = discard;
        out.machine = Arc::default();
        out
    }

    /// Makes the repositories with the first uploads, and returns their folder.
    fn clones(&self, out: &Folder, uploads: usize) -> String {
        let folder = format!("{uploads}/lab-submissions");
        for upload in
            self.model.uploads[..uploads].iter().filter(|_| !out.path(&format!("{uploads}/done")).exists())
        {
            let owner = Some(self.team_name(upload.student))
                .filter(|team| !team.is_empty())
                .unwrap_or(format!("s{}", upload.student));
            commit(out, &format!("{folder}/lab-{owner}"), upload.points, &time(upload).to_string());
        }
        out.write(&format!("{uploads}/done"), "");
        folder
    }

    /// Writes the last marks, and gives the last export alone. Returns the grades by name.
    fn finish(&mut self, out: &mut Folder) -> BTreeMap<String, f64> {
        let last = self.runs.last().unwrap();
        out.roster.clone_from(&last.export);
        out.marks.insert_str(0, &last.marks);
        for stored in out.uploads() {
            let (id, Some(number)) = (&stored["id"], stored["origin"]["attachment"].as_u64()) else {
                continue;
            };
            let Some(upload) = self.model.uploads.get_mut(number as usize - 9000) else { continue };
            out.marks += &format!("[[submitted]]\nupload = {id}\nat = {}\n", time(upload));
            upload.is_discarded = upload.points.is_multiple_of(7);
            out.marks.extend(upload.is_discarded.then(|| format!("[[discard]]\nuploads = [{id}]\n")));
        }

        out.run(&["export.csv", "--handout", last.handout]);
        if let Some(mailed) = self.model.uploads.iter().find(|upload| upload.is_mailed) {
            out.write(&format!("g/mailed/s{}/work.zip", mailed.student), work(mailed.points));
            let last = out.run(&[]).uploads().len() - 1;
            let id = out.id(last);
            out.mark(&format!("[[submitted]]\nupload = '{id}'\nat = {}", time(mailed)));
        }

        let flags = out.flags();
        assert!(
            flags
                .lines()
                .filter(|line| line.starts_with("<li>"))
                .all(|line| line.contains("no submission, but an extension")
                    || line.contains("above the maximum")),
            "{flags}"
        );
        out.table("students.csv")
            .iter()
            .map(|row| (row["student"].clone(), row["grade"].parse().unwrap()))
            .collect()
    }
}

fn check(platform: Platform, usual_terms: usize) {
    for seed in 0..std::env::var("TERMS").map_or(usual_terms, |terms| terms.parse().unwrap()) {
        let dice = Dice::new(format!("{platform:?} {seed}"));
        let mut term = Term::random(platform, &dice);
        let mut shuffled = term.runs.clone();
        shuffled.sort_by_cached_key(|_| dice.below(1000));

        for runs in [term.runs.clone(), shuffled] {
            let mut out = term.play(&runs, dice.below(2 * runs.len()));
            let grades = term.finish(&mut out);
            let enrolled = (0..STUDENTS).filter(|at| !term.model.students[*at].has_left);
            let expected =
                BTreeMap::from_iter(enrolled.map(|at| (format!("Name{at}x"), term.model.grade(at))));
            assert_eq!(
                grades,
                expected,
                "{platform:?} {seed}: {:#?}\n{}",
                term.model,
                out.read("students.csv")
            );

            let reports = |out: &Folder| {
                ["gradebook.csv", "students.csv", "results.jsonl", "index.html"].map(|file| out.read(file))
            };
            let (before, _) = (reports(&out), out.runs());
            assert_eq!((reports(out.run(&[])), out.runs()), (before, 0), "{platform:?} {seed}");
        }
    }
}

#[test]
fn on_canvas() {
    check(Platform::Canvas, 8);
}

#[test]
fn on_moodle() {
    check(Platform::Moodle, 8);
}

#[test]
fn on_gradescope() {
    check(Platform::Gradescope, 4);
}

#[test]
fn on_blackboard() {
    check(Platform::Blackboard, 4);
}

#[test]
fn with_repositories() {
    check(Platform::Git, 3);
}
