//! Turns a graded class, its marks and its roster into each student's points, with their grounds and the open questions.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::Result;

use crate::grade::intake::origin::Origin;
use crate::grade::marks::late::{Clues, Ruling};
use crate::grade::marks::names::{Names, Target};
use crate::grade::marks::{Applied, Marks, misfits};
use crate::grade::report::recipients::Recipients;
use crate::grade::review::enrollment::notice_returns;
use crate::grade::review::falls::{self, Baselines, Fall, Standings};
use crate::grade::review::paste;
use crate::grade::review::platform::{self, Deducted};
use crate::grade::review::questions::{self, Question, Questions};
use crate::grade::review::reason::{Reason, Stored};
use crate::grade::review::student::Student;
use crate::grade::review::ties::{Asked, Stale, Ties, Uploads};
use crate::grade::roster::{Entry, Gradebook, LeftOut, Matches, Roster};
use crate::grade::store::class::Class;
use crate::grade::store::grades::{Graded, cents, total};

/// See the module.
#[derive(Debug)]
pub(crate) struct Decided {
    pub(crate) students: Vec<Student>,
    pub(crate) marks: Applied,
    pub(crate) gradebook: Option<Gradebook>,
    pub(crate) recipients: Recipients,
    /// The things about submissions and students that need a person.
    pub(crate) attention: Vec<Question>,
    /// The doubts that a review can answer, or has answered.
    pub(crate) asked: Asked,
    standings: Standings,
}

/// Applies the marks to a class. Students without a submission get 0 only if the grading `is_complete`.
pub(crate) fn decide(
    class: &mut Class,
    marks: &Marks,
    roster: Option<&Roster>,
    ties: &mut Ties,
    is_complete: bool,
) -> Result<Decided> {
    let with_old_marks = with_old_marks(class, marks, roster, &ties.baselines)?;

    let mut applied = Applied::default();
    marks.replace(&mut class.graded, &mut applied);
    let teams = marks.teams(&class.graded, &mut applied);
    let matches = roster.map(|roster| roster.matches(&mut class.graded, &teams));
    let matched = roster.zip(matches.as_ref());
    let names = Names::of(&class.graded, matched);

    let Stale { reviews, doubts, times, repeated } =
        ties.update(Uploads { class: &class.graded, matched, is_complete }, marks, &names);
    applied.doubts = doubts;
    if let Some(matched) = matched {
        let named = teams.iter().map(|(at, members)| (&class.graded[*at], members.is_empty()));
        notice_returns(named, matched, &mut ties.authors, &mut applied);
    }

    marks.apply(class, &names, &reviews, &mut applied);
    let clues = matched.map(|(roster, matches)| roster.clues(matches)).unwrap_or_default();
    repeated.into_iter().for_each(|at| ties.times.add_first_upload(&mut class.graded[at]));
    let mut rulings = marks.adjust(class, &names, clues, &mut applied);
    for (at, ruling) in rulings.iter_mut().enumerate() {
        ruling.may_be_late |= times.contains(&Target::Submission(at));
    }
    ties.times.update(&class.graded, &rulings, &times);
    misfits::check_names(&class.graded, matched, &mut ties.meant, &mut applied);
    if let Some(matched) = matched {
        misfits::check_members(matched, &mut applied);
        ties.baselines.add_exported(matched, class.points());
    }
    let standings = Standings::of(class, matched, &applied, &rulings);
    let falls = ties.baselines.falls(&standings, with_old_marks.as_ref());

    let deducted = matched.filter(|_| marks.platform_deducts());
    let mut review = Review {
        deducted: deducted.map(|(roster, matches)| Deducted {
            class,
            roster,
            matches,
            applied: &applied,
            rulings: &rulings,
        }),
        class,
        marks,
        applied: &applied,
        rulings: &rulings,
        falls: &falls,
        is_complete,
        answered: BTreeMap::new(),
    };
    let asked = review.tie(matched, ties);
    let (mut students, mut gradebook) = (Vec::new(), None);
    let mut shown = BTreeSet::<usize>::new();
    let mut by_doubt = BTreeMap::<Reason, Vec<usize>>::new();
    if let Some((roster, matches)) = matched {
        for (row, entry) in &matches.entries {
            for doubt in review.open(entry.target(*row), review.doubts(roster, *row, entry)) {
                by_doubt.entry(doubt).or_default().push(students.len());
            }
            students.push(review.student(roster, *row, entry));
            shown.extend(&entry.candidates);
        }

        let points = students.iter().filter_map(|student| student.row.zip(student.points)).collect();
        let held_back = review.held_back(roster, &students);
        let book = roster.fill(&points, class.points(), &held_back, |problem| marks.settles(problem))?;
        for (at, row) in matches.entries.keys().enumerate() {
            students[at].grade = book.grades.get(row).cloned();
            students[at].is_provisional = book.left_out.get(row).is_some_and(LeftOut::is_in_doubt);
            if let Some(why) = book.skipped.get(row).filter(|why| !marks.settles(why)) {
                by_doubt.entry(Reason::Skipped(why)).or_default().push(at);
                students[at].doubts.push(Reason::Skipped(why));
            }
        }
        gradebook = Some(book);
    }

    for at in (0..class.graded.len()).filter(|at| !shown.contains(at)) {
        let mut student = review.submission(at);
        student.grade = student.points.filter(|_| roster.is_none()).map(|points| points.to_string());
        if applied.disowned.contains(&at) {
            (student.points, student.team) = (None, "no members, by `[[team]]`".to_owned());
        } else if roster.is_some() {
            student.doubts.push(Reason::inspect("matches no row of the roster"));
        }
        student.fallen_from = open_fall(&student, falls.get(&student.name));
        students.push(student);
    }
    ties.baselines.update(&standings, &students, roster, class);
    ties.baselines.marks.clone_from(&marks.text);
    let recipients = Recipients::of(class, &students, matched);

    let questions = Questions::new(&class.graded, &students, &names, marks);
    let mut attention = Vec::new();
    for at in 0..class.graded.len() {
        let concerns = review.open(Target::Submission(at), review.concerns(at));
        attention.extend((!concerns.is_empty()).then(|| questions.of_submission(at, &concerns)));
    }
    if let Some((roster, matches)) = matched {
        attention.extend(questions.of_matches(roster, matches, &teams));
        for (doubt, flagged) in by_doubt {
            attention.push(questions.of_students(roster, &doubt, flagged));
        }
    }
    let of_files = gradebook.iter().flat_map(|book| book.problems.clone());
    let of_files = of_files.chain(recipients.problem(class, &applied.disowned));
    attention.extend(of_files.filter(|problem| !marks.settles(problem)).map(Question::new));
    // The marks fit once all shards are merged.
    if class.grading.shard.is_none() {
        attention.extend(applied.problems.iter().map(|text| questions.of_mark(text, &Reason::inspect(text))));
        attention.extend(applied.unjudged.iter().map(|(error, all)| questions.of_times(error, all)));
    }
    Ok(Decided { students, marks: applied, gradebook, recipients, attention, asked, standings })
}

/// Returns the grades that the last run's marks would give, if the marks have changed.
fn with_old_marks(
    class: &Class,
    marks: &Marks,
    roster: Option<&Roster>,
    baselines: &Baselines,
) -> Result<Option<Standings>> {
    if baselines.marks == marks.text {
        return Ok(None);
    }

    let old = Marks::parse(baselines.marks.clone())?;
    let mut ties = Ties::default();
    ties.baselines.marks.clone_from(&old.text);
    Ok(Some(decide(&mut class.for_trial(), &old, roster, &mut ties, true)?.standings))
}

/// Returns the grade before a fall, unless the lower one is written without this flag.
fn open_fall(student: &Student, fall: Option<&Fall>) -> Option<f64> {
    fall.filter(|fall| student.points.is_none() || student.doubts.contains(&fall.reason()))
        .map(|fall| fall.from)
}

/// Everything that is known about a marked class.
struct Review<'a> {
    class: &'a Class,
    marks: &'a Marks,
    applied: &'a Applied,
    rulings: &'a [Ruling],
    falls: &'a BTreeMap<String, Fall>,
    deducted: Option<Deducted<'a>>,
    is_complete: bool,
    /// The doubts that reviews have answered.
    answered: BTreeMap<Target, BTreeSet<String>>,
}

impl Review<'_> {
    /// Finds the doubts that each review answers, and returns all doubts.
    fn tie(&mut self, matched: Option<(&Roster, &Matches)>, ties: &mut Ties) -> Asked {
        let subject = |target: &Target| match *target {
            Target::Submission(at) => self.class.graded[at].name.clone(),
            Target::Absent(row) => {
                format!("row: {}", matched.map(|(roster, _)| roster.key(row)).unwrap_or_default())
            }
        };
        let submissions = 0..self.class.graded.len();
        let mut all = Vec::from_iter(submissions.map(|at| (Target::Submission(at), self.concerns(at))));
        if let Some((roster, matches)) = matched {
            let rows = matches.entries.iter();
            all.extend(rows.map(|(row, entry)| (matches.target(*row), self.doubts(roster, *row, entry))));
        }

        let mut asked = Asked::new();
        let mut presumed = Asked::new();
        for (target, reasons) in all {
            for reason in reasons {
                asked.entry(subject(&target)).or_default().insert(reason.tied());
                // The others arise between two runs, so a review of unknown age is not about them.
                if !reason.needs_grading()
                    && reason.kept_grade().is_none()
                    && !matches!(reason, Reason::Fell { .. })
                {
                    presumed.entry(subject(&target)).or_default().insert(reason.tied());
                }
            }
        }

        for (name, targets) in &self.applied.reviewed {
            let subjects = Vec::from_iter(targets.iter().map(subject));
            let mut none = BTreeSet::new();
            let answers = ties.answers(name, &subjects, &presumed).unwrap_or(&mut none);
            // If a question about a cell comes back, a person has changed the cell again. The same goes for a fall.
            let is_asked = |doubt: &String| {
                subjects.iter().filter_map(|it| asked.get(it)).any(|all| all.contains(doubt))
            };
            answers.retain(|doubt| {
                !matches!(Stored::parse(doubt), Stored::Cell | Stored::Fell) || is_asked(doubt)
            });
            for target in targets {
                self.answered.entry(*target).or_default().extend(answers.iter().cloned());
            }
        }
        asked
    }

    /// Drops the doubts that a person has reviewed.
    fn open(&self, target: Target, mut doubts: Vec<Reason>) -> Vec<Reason> {
        let answered = self.answered.get(&target);
        let is_answered = |doubt: &Reason| {
            answered.is_some_and(|all| all.contains(&doubt.tied())) || self.marks.settles(&doubt.stored())
        };
        doubts.retain(|doubt| !is_answered(doubt));
        doubts
    }

    fn of_marks(&self, target: Target) -> impl Iterator<Item = Reason> {
        self.applied.doubts.get(&target).into_iter().flatten().map(Reason::inspect)
    }

    /// Returns the points of a student, before scaling.
    fn points(&self, row: usize, entry: &Entry) -> f64 {
        let awards = total(self.applied.awarded.get(&row).copied());
        entry.submission.map_or(awards, |at| self.class.graded[at].earned())
    }

    /// Returns whether the awards of a student without a submission would replace a grade.
    fn would_overwrite(&self, roster: &Roster, row: usize) -> bool {
        let is_other = |points: &f64| roster.has_other_grade(row, *points, self.class.points());
        let is_free =
            roster.own_grade(row).is_some() || self.overwrites(roster, row, roster.grade(row).as_deref());
        self.applied.awarded.get(&row).is_some_and(is_other) && !is_free
    }

    fn overwrites(&self, roster: &Roster, row: usize, grade: Option<&str>) -> bool {
        let mut marks = self.marks.overwrite.iter().filter(|mark| Some(&*mark.platform_grade) == grade);
        marks.any(|mark| roster.rows_named(&mark.student).0.contains(&row))
    }

    /// Returns the reasons to keep a grade that a person may have given, unless `[[overwrite]]` names it.
    fn kept_grades(&self, roster: &Roster, row: usize, entry: &Entry) -> Vec<Reason> {
        let all = self.class.points();
        let scaled = cents(self.points(row, entry) * roster.scale(all));
        let points = scaled.to_string();
        let cell = match (entry.submission, roster.own_grade(row), roster.changed_grade(row, scaled)) {
            (Some(_), None, Some(grade)) => Some(Reason::EditedGrade { grade, points }),
            (Some(_), Some(_), Some(grade)) => Some(Reason::OlderGrade { grade, points }),
            (None, Some(grade), _) if roster.has_other_grade(row, self.points(row, entry), all) => {
                Some(Reason::GradeWithoutWork { grade })
            }
            _ => None,
        };

        let undone = roster.undone_grade(row).cloned().map(|grade| Reason::UndoneGrade { grade });
        undone.into_iter().chain(cell).filter(|one| !self.overwrites(roster, row, one.kept_grade())).collect()
    }

    /// Returns the rows that have points, but must not be imported.
    fn held_back(&self, roster: &Roster, students: &[Student]) -> BTreeMap<usize, LeftOut> {
        let outdated = questions::other_tests(self.class).filter(|(text, _)| !self.marks.settles(text));
        let outdated = outdated.map(|(_, names)| names).unwrap_or_default();

        let reason = |student: &Student, row: usize| {
            let is_flagged = student.doubts.iter().any(|doubt| !doubt.needs_import())
                || student.submission.as_ref().is_some_and(|name| outdated.contains(name));
            if is_flagged {
                return Some(LeftOut::Flagged);
            }
            let lowered =
                roster.deducted_grade(row).filter(|grade| !self.overwrites(roster, row, Some(grade)));
            lowered.map(|grade| LeftOut::OnPlatform(grade.to_owned()))
        };
        students.iter().filter_map(|one| Some((one.row?, reason(one, one.row?)?))).collect()
    }

    fn concerns(&self, at: usize) -> Vec<Reason> {
        if self.applied.disowned.contains(&at) {
            return self.of_marks(Target::Submission(at)).collect();
        }
        let own = self.class.graded[at].concerns().into_iter().chain(self.of_marks(Target::Submission(at)));
        let fall = self.falls.get(&self.class.graded[at].name).map(Fall::reason);
        let mut concerns = Vec::from_iter(own.chain(self.rulings[at].doubts.iter().cloned()).chain(fall));

        // With a roster, this is asked about each student.
        if self.marks.platform_deducts() && self.deducted.is_none() {
            concerns.extend(platform::earlier_upload(&self.class.graded[at], &self.rulings[at], 1.0, None));
        }

        // A total overrides the points of any work. One for earlier work answers only the flags that offer it.
        let for_earlier_work = self.applied.earlier_totals.get(&at);
        if self.applied.totals.contains(&Target::Submission(at)) {
            concerns.retain(|concern| match concern {
                Reason::MayBeTooLow { remedy, .. } => for_earlier_work.is_some() && remedy.is_empty(),
                _ => true,
            });
        }
        concerns.extend(for_earlier_work.copied().flatten().map(|points| Reason::MayBeTooLow {
            text: format!(
                "its work now earns {points} test points, more than its `[[total]]` for earlier work"
            ),
            remedy: "# Or delete that table.\n".to_owned(),
        }));
        concerns
    }

    /// Returns the doubts about a student that are not those of the submission.
    fn doubts(&self, roster: &Roster, row: usize, entry: &Entry) -> Vec<Reason> {
        if entry.problem.is_some() || roster.is_excused(row) {
            return Vec::new();
        }
        let mut doubts = entry.doubts.clone();
        doubts.extend(roster.contradiction(row, entry));
        let mut doubts = Vec::from_iter(doubts.into_iter().map(Reason::Inspect));

        if let Some(at) = entry.submission {
            if let Some(better) = entry.candidates.iter().find(|other| self.would_earn_more(**other, at)) {
                let [latest, better] = [at, *better].map(|at| &self.class.graded[at]);
                doubts.push(Reason::MayBeTooLow {
                    text: format!(
                        "the latest submission counts, but earns less: {} after {}",
                        latest.name, better.name
                    ),
                    remedy: paste::alternative(&paste::team(&latest.name, latest.tested(), &[])),
                });
            }
            if let Some(deducted) = &self.deducted {
                let is_overwritten = self.overwrites(roster, row, roster.deducted_grade(row));
                doubts.extend(deducted.doubts(row, at));
                doubts.extend(deducted.new_points(row, at).filter(|_| !is_overwritten));
            }
        } else {
            if self.applied.extended.contains(&Target::Absent(row)) || roster.extension(row).is_some() {
                doubts.push(Reason::inspect("no submission, but an extension"));
            }
            if self.would_overwrite(roster, row) {
                let text = "no submission, but an award and a grade in the roster; the grade stays";
                doubts.push(Reason::inspect(text));
            }
        }

        let doubts = doubts.into_iter().chain(self.of_marks(Target::Absent(row)));
        doubts.chain(self.kept_grades(roster, row, entry)).chain(self.fall(roster, row, entry)).collect()
    }

    /// Returns a student's fall, unless a question about the platform's grade or an earlier upload covers it, or the submission may yet be graded.
    fn fall(&self, roster: &Roster, row: usize, entry: &Entry) -> Option<Reason> {
        let fall = self.falls.get(&falls::key(roster, row))?;
        let is_known = self.is_complete || entry.submission.is_some();
        let is_overwritten = (entry.submission.is_none() || fall.is_from_export())
            && self.overwrites(roster, row, roster.grade(row).as_deref());
        let deducted = self.deducted.as_ref().zip(entry.submission);
        let is_covered = !self.kept_grades(roster, row, entry).is_empty()
            || deducted.is_some_and(|(deducted, at)| deducted.earlier_upload(row, at).is_some());
        (is_known && !is_overwritten && !is_covered).then(|| fall.reason())
    }

    /// Compares an earlier submission of a team with the one that counts, which alone has got the marks that name the team.
    fn would_earn_more(&self, earlier: usize, counted: usize) -> bool {
        let graded = &self.class.graded;
        let waived = graded[counted].tests().filter(|(_, record)| record.waived.is_some());
        let gains = waived.filter_map(|(suite, record)| {
            let (_, other) =
                graded[earlier].tests().find(|(of, other)| (*of, &other.test) == (suite, &record.test))?;
            Some((record.earned - other.earned).max(0.0))
        });
        let [earlier_ruling, ruling] = [earlier, counted].map(|at| &self.rulings[at]);
        // An extension would cover the earlier upload too.
        let share = 1.0 - earlier_ruling.percent.min(ruling.percent) / 100.0;
        let tests = total(graded[earlier].tests().map(|(_, record)| record.earned).chain(gains));
        // The penalty itself is rounded.
        earlier_ruling.points.max(tests * share) > ruling.points + 0.01
    }

    fn submission(&self, at: usize) -> Student {
        let Ruling { time, deadline, error, .. } = self.rulings[at].clone();
        let mut doubts = self.open(Target::Submission(at), self.concerns(at));
        doubts.extend(error.into_iter().chain(self.applied.misnamed(Target::Submission(at))));

        let name = self.class.graded[at].name.clone();
        let submission = Some(name.clone());
        let points = Some(self.class.graded[at].earned());
        let identity = "its name in the download".to_owned();
        Student { name, submission, identity, points, time, deadline, doubts, ..Student::default() }
    }

    fn student(&self, roster: &Roster, row: usize, entry: &Entry) -> Student {
        let mut student = entry.submission.map(|at| self.submission(at)).unwrap_or_default();
        (student.name, student.team) = (roster.student(row), entry.team.clone());
        student.row = Some(row);
        student.is_late = roster.is_late(row, entry, &self.class.graded);
        student.computed = cents(self.points(row, entry) * roster.scale(self.class.points()));
        let doubts = self.open(entry.target(row), self.doubts(roster, row, entry));
        student.doubts.extend(doubts.into_iter().chain(entry.problem.clone().map(Reason::Inspect)));

        if let Some(at) = entry.submission {
            student.identity = entry.own.get(&at).map_or("a teammate's upload", String::as_str).to_owned();
        } else {
            student.doubts.extend(self.applied.misnamed(Target::Absent(row)));
            student.doubts.extend((!self.is_complete).then(|| Reason::inspect("the grading is incomplete")));
            let is_certain = student.doubts.iter().all(|doubt| matches!(doubt, Reason::Fell { .. }));
            student.is_absent = is_certain && !roster.is_excused(row);
            let awards = self.applied.awarded.get(&row);
            let is_free = roster.is_ungraded(row)
                || roster.own_grade(row).is_some()
                || awards.is_some() && !self.would_overwrite(roster, row);
            if student.is_absent && is_free {
                student.points = Some(total(awards.copied()));
            }
        }

        let stays = |reason: &Reason| !reason.review_overwrites() || student.doubts.contains(reason);
        if self.kept_grades(roster, row, entry).iter().any(stays) {
            student.points = None;
        }
        if roster.is_excused(row) {
            (student.points, student.deadline) = (None, "excused in the roster".to_owned());
        }
        student.fallen_from = open_fall(&student, self.falls.get(&falls::key(roster, row)));
        student
    }
}

/// Returns the roster without the platform's late penalties, and a line for each, if the marks say that it has some.
pub(crate) fn undo_deductions(
    class: &Class,
    marks: &Marks,
    roster: Option<&Roster>,
) -> Option<(Roster, Vec<String>)> {
    let roster = roster.filter(|_| marks.platform_deducts())?;

    // The marks' problems are reported with the grades.
    let mut graded = class.graded.clone();
    marks.replace(&mut graded, &mut Applied::default());
    let teams = marks.teams(&graded, &mut Applied::default());
    let matches = roster.matches(&mut graded, &teams);
    Some(roster.before_deductions(&matches, &graded))
}

/// Returns the extensions of each submission before it is graded, for choosing its commit.
pub(crate) fn extensions(
    class: &mut [Graded],
    marks: &Marks,
    roster: Option<&Roster>,
) -> BTreeMap<usize, Clues> {
    // The marks' problems are reported after grading.
    let mut applied = Applied::default();
    let teams = marks.teams(class, &mut applied);
    let matches = roster.map(|roster| roster.matches(class, &teams));
    let mut clues = BTreeMap::new();
    marks.extend(&Names::of(class, roster.zip(matches.as_ref())), &mut clues, &mut applied);
    clues
}

/// Returns whether an old and a new upload of one student may be those of different groups, whose points several students get.
pub(crate) fn may_be_groups(uploads: [&Origin; 2], marks: &Marks, roster: Option<&Roster>) -> bool {
    match roster {
        Some(roster) => roster.may_be_groups(uploads, marks.has_teams()),
        None => marks.has_teams() && uploads[0].attachment != uploads[1].attachment,
    }
}
