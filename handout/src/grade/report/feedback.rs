//! Feedback for students: a text for each submission, and the zip that Canvas and Moodle take back. Of hidden tests it has the sum only.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::io::{Cursor, Write as _};
use std::path::Path;

use anyhow::Result;

use super::gradescope;
use crate::archive;
use crate::grade::folder::{FEEDBACK, GROUP_FEEDBACK};
use crate::grade::intake::origin::Origin;
use crate::grade::report::class::Class;
use crate::grade::report::recipients::Address;
use crate::grade::store::files::{discard, save};
use crate::grade::store::grades::{Graded, Visibility};
use crate::tree::{File, Tree};

pub(super) const TEXT: &str = "feedback.txt";

/// Writes the text of each submission, and the zip if the class came from a platform that takes one. Returns the submissions that it lacks.
pub(super) fn write(
    class: &Class,
    headings: &BTreeMap<&str, String>,
    addresses: &[Address<'_>],
    out: &Path,
) -> Result<Vec<String>> {
    let by_name = BTreeMap::from_iter(class.graded.iter().map(|graded| (&*graded.name, graded)));
    let folder = |name: &str| out.join("submissions").join(name);
    let feedback = |name: &str, is_bare| files(by_name[name], class, &headings[name], &folder(name), is_bare);
    for name in by_name.keys() {
        save(&folder(name).join(TEXT), &feedback(name, false).0[TEXT].bytes)?;
    }

    let (mut all, mut by_group) = (Tree::default(), Tree::default());
    let mut undelivered = BTreeSet::from_iter(by_name.keys().copied());
    for address in addresses {
        let Address { origin, counted, group, .. } = address;
        let files = feedback(counted, origin.attachment.is_some() && canvas_ending(origin) == "txt");
        let before = all.0.len();
        for (name, number) in group.iter().flatten() {
            all.0.extend(for_moodle(origin, name, *number, &files).0);
        }
        let zip = if group.is_some() { &mut by_group } else { &mut all };
        zip.0.extend(for_platform(address, &files)?.0);
        if all.0.len() > before {
            undelivered.remove(counted);
        }
    }

    for (path, files) in [(out.join(FEEDBACK), all), (out.join(GROUP_FEEDBACK), by_group)] {
        if files.0.is_empty() {
            discard(&path)?;
        } else {
            save(&path, zip(&files)?)?;
        }
    }
    Ok(undelivered.into_iter().map(str::to_owned).collect())
}

/// Returns the text about a submission, and the traces of the tests in it. A text that `is_bare` comes without them, and has their steps.
fn files(graded: &Graded, class: &Class, heading: &str, folder: &Path, is_bare: bool) -> Tree {
    let grading = &class.grading;
    let mut text = heading.to_owned();
    if grading.hides() {
        let (earned, points) = (graded.earned_in(grading, true), grading.points_in(true));
        let _never_fails = writeln!(text, "Hidden tests: {earned} of {points} points");
    }
    for line in graded.remarks(class.scale).into_iter().chain(graded.comments.iter().cloned()) {
        let _never_fails = writeln!(text, "{line}");
    }
    let mut files = Tree::default();
    for suite in graded.suites.iter().filter(|_| grading.shown.of(false) != Visibility::Hidden) {
        let hidden = gradescope::hidden_tests(suite, grading);
        let public =
            Vec::from_iter(suite.tests.iter().filter(|record| !hidden.contains(record.test.as_str())));
        if let Some(problem) = gradescope::problem(suite, grading).filter(|_| !public.is_empty()) {
            let _never_fails = writeln!(text, "\n{}: {problem}", suite.suite);
        }
        for record in public {
            let output = gradescope::output(suite, record, grading, is_bare.then_some(folder));
            let (name, earned, points) = (&record.test, record.earned, record.points);
            text +=
                &format!("\n== {} {name}: {earned} of {points} points\n{}\n", suite.suite, output.trim_end());
            // Results of an older grading may lack the file.
            if let Some(trace) =
                record.trace.as_ref().filter(|trace| !is_bare && files.read_file(folder, trace).is_ok())
            {
                let _never_fails = writeln!(text, "Replay it: cargo lab replay {trace}");
            }
        }
    }
    files.add_text(TEXT, host::printable(&text));
    files
}

/// Returns the format of feedback on Canvas. That offers it under the name of the student's upload, so the formats have to match.
fn canvas_ending(origin: &Origin) -> &'static str {
    let file = origin.file.to_lowercase();
    let formats = [(".zip", "zip"), (".tar.gz", "tar.gz"), (".tgz", "tar.gz")];
    formats.into_iter().find(|(ending, _)| file.ends_with(ending)).map_or("txt", |(_, format)| format)
}

fn for_moodle(origin: &Origin, name: &str, number: u64, files: &Tree) -> Tree {
    // Before Moodle 4.1, folders ended with an underscore.
    let is_old = origin.uploads.iter().any(|name| name.contains("_assignsubmission_file_"));
    let name = name.replace(['_', '/', '\\'], " ");
    let folder = format!("{name}_{number}_assignsubmission_file{}", if is_old { "_" } else { "" });
    Tree(files.0.iter().map(|(path, file)| (format!("{folder}/{path}"), file.clone())).collect())
}

/// Names the files of a submission as its platform's download does; none for other platforms.
fn for_platform(address: &Address<'_>, files: &Tree) -> Result<Tree> {
    let (origin, mut named) = (address.origin, Tree::default());
    let [person] = &origin.people[..] else { return Ok(named) };
    if let Some(number) = person.moodle {
        named = for_moodle(origin, &person.name, number, files);
    } else if let Some(attachment) = origin.attachment {
        // Canvas takes the first two numbers as user and attachment, so the name must not hold one.
        let owner = person.canvas.map_or(address.name.to_owned(), |user| {
            let name = person.name.replace('_', "");
            format!("{}{name}_{user}", if name.chars().all(char::is_numeric) { "group" } else { "" })
        });
        let ending = canvas_ending(origin);
        let bytes = match ending {
            "zip" => zip(files)?,
            "tar.gz" => archive::tar_gz(files, "feedback")?,
            _ => files.0[TEXT].bytes.clone(),
        };
        named.0.insert(format!("{owner}_{attachment}_feedback.{ending}"), File { bytes, executable: false });
    }
    Ok(named)
}

fn zip(files: &Tree) -> Result<Vec<u8>> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (path, file) in &files.0 {
        archive.start_file(path, zip::write::SimpleFileOptions::default())?;
        archive.write_all(&file.bytes)?;
    }
    Ok(archive.finish()?.into_inner())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::grade::intake::origin::Person;
    use crate::grade::report::class::tests::class;

    #[test]
    fn the_zip_is_named_like_the_download_and_lacks_hidden_tests() {
        let tests = [("t01_open", "fail", 0.0), ("t02_secret", "fail", 0.0)];
        let mut class = class(&["3_11", "team_1_12", "Zoë Roe_7", "plain"].map(|name| (name, &tests[..])));
        class.grading.suites.get_mut("part2").unwrap()[1].hidden = true;
        let person = |name: &str, canvas, moodle| {
            Origin::of(Person { name: name.to_owned(), canvas, moodle, ..Person::default() })
        };
        class.graded[0].origin =
            Origin { attachment: Some(80), file: "a.ZIP".to_owned(), ..person("3", Some(11), None) };
        class.graded[1].origin =
            Origin { attachment: Some(81), file: "a.rs".to_owned(), ..person("team_1", Some(12), None) };
        class.graded[2].origin = person("Zoë Roe", None, Some(7));
        let dir = tempfile::tempdir().unwrap();
        for graded in &mut class.graded[1..3] {
            let folder = dir.path().join("submissions").join(&graded.name);
            fs::create_dir_all(folder.join("traces")).unwrap();
            for record in &mut graded.suites[0].tests {
                let trace = record.trace.insert(format!("traces/{}.json", record.test));
                fs::write(folder.join(trace), "{}").unwrap();
            }
        }
        let headings = BTreeMap::from_iter(
            class.graded.iter().map(|one| (&*one.name, format!("{}: 0 of 10 points\n", one.name))),
        );
        let addresses = class.graded.iter().map(|one| Address {
            name: &one.name,
            origin: &one.origin,
            counted: &one.name,
            group: None,
        });
        assert_eq!(write(&class, &headings, &Vec::from_iter(addresses), dir.path()).unwrap(), ["plain"]);

        let text = |name| fs::read_to_string(dir.path().join("submissions").join(name).join(TEXT)).unwrap();
        let mut archive = zip::ZipArchive::new(fs::File::open(dir.path().join(FEEDBACK)).unwrap()).unwrap();
        let bare = std::io::read_to_string(archive.by_name("team1_12_81_feedback.txt").unwrap()).unwrap();
        assert!(!bare.contains("Replay"), "a bare text comes without traces");
        let names =
            (0..archive.len()).map(|at| host::decode(archive.by_index(at).unwrap().name_raw()).into_owned());
        insta::assert_snapshot!(Vec::from_iter(names).join("\n"), @"
        Zoë Roe_7_assignsubmission_file/feedback.txt
        Zoë Roe_7_assignsubmission_file/traces/t01_open.json
        group3_11_80_feedback.zip
        team1_12_81_feedback.txt
        ");
        insta::assert_snapshot!(text("Zoë Roe_7"), @"
        Zoë Roe_7: 0 of 10 points
        Hidden tests: 0 of 5 points

        == part2 t01_open: 0 of 5 points
        violated: t01_open
        Replay it: cargo lab replay traces/t01_open.json
        ");
    }
}
