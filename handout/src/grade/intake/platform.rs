//! Decides which platform a download is from, and reads the names of its entries by that platform's rules alone.

use std::collections::{BTreeMap, BTreeSet};

use super::label::{Label, Labels, is_number};
use super::node::{Entries, MOODLE};
use super::{canvas, git};
use crate::grade::intake::dates::Written;
use crate::grade::intake::origin::{Origin, Person, Platform};

/// Returns the platform of the entries in a folder, with the labels of those that it named. `uploads` counts the entries that are
/// meant as submissions. Gradescope is recognized by its metadata instead.
pub(super) fn recognize(
    folder: &str,
    entries: &Entries,
    uploads: usize,
    chosen: Option<Platform>,
) -> (Platform, Labels) {
    let read = |platform| match platform {
        Platform::Canvas => canvas::labels(entries),
        Platform::Moodle => each(entries, moodle),
        Platform::Brightspace => each(entries, brightspace),
        Platform::Blackboard => blackboard(entries),
        Platform::Git => repositories(folder, entries, chosen.is_some()),
        Platform::Gradescope | Platform::Plain => Labels::new(),
    };
    if let Some(platform) = chosen {
        return (platform, read(platform));
    }
    // Any name with two numbers in it resembles Canvas's, so Canvas needs half of the uploads, and loses a tie.
    let all =
        [Platform::Canvas, Platform::Git, Platform::Blackboard, Platform::Brightspace, Platform::Moodle];
    all.into_iter()
        .map(|platform| (platform, read(platform)))
        .filter(|(platform, labels)| {
            !labels.is_empty() && (*platform != Platform::Canvas || 2 * labels.len() >= uploads)
        })
        .max_by_key(|(_, labels)| labels.len())
        .unwrap_or((Platform::Plain, Labels::new()))
}

/// Returns whether a platform wrote a file beside the uploads for its own purposes.
pub(super) fn is_index(platform: Platform, name: &str) -> bool {
    matches!((platform, name), (Platform::Brightspace, "index.html") | (Platform::Git, "scores.csv"))
}

/// Returns whether a name has a marker that only a platform writes, so that it is one student's upload even on its own.
pub(super) fn is_marked(name: &str) -> bool {
    moodle(name).is_some() || brightspace(name).is_some() || attempt(name).is_some()
}

fn each(entries: &Entries, read: fn(&str) -> Option<Label>) -> Labels {
    entries.keys().filter_map(|name| Some((name.clone(), read(name)?))).collect()
}

/// Reads `NAME_ID_assignsubmission_PLUGIN`, with `_FILE` behind it in a download without folders. For a team, name and ID are the group's.
fn moodle(name: &str) -> Option<Label> {
    let (owner, rest) = name.split_once(MOODLE)?;
    let (name, id) = owner.rsplit_once('_').unwrap_or((owner, ""));
    let person = Person { name: name.to_owned(), moodle: id.parse().ok(), ..Person::default() };
    let file = rest.split_once('_').map(|(_, file)| file).filter(|file| !file.is_empty()).unwrap_or(rest);
    Some(Label { owner: owner.to_owned(), file: file.to_owned(), origin: Origin::of(person) })
}

/// Reads `USER-ASSIGNMENT - NAME - Mar 1, 2026 800 PM`, with ` - FILE` behind it in a download without folders. Some universities
/// put the student number before the name, and no space after it.
fn brightspace(entry: &str) -> Option<Label> {
    let (numbers, rest) = entry.split_once(" - ")?;
    let (user, _) =
        numbers.split_once('-').filter(|(user, assignment)| is_number(user) && is_number(assignment))?;
    let pieces: Vec<&str> = rest.split("- ").collect();
    let (end, at) = (1..pieces.len()).find_map(|end| Some((end, with_colon(pieces[end].trim_end())?)))?;
    let whole = pieces[..end].join("- ");
    let is_id =
        |id: &str| !id.contains(' ') && (!whole.ends_with(' ') || id.matches(char::is_numeric).count() > 4);
    let (ids, name) = match whole.trim_end().split_once(" - ") {
        Some((id, name)) if is_id(id) => (vec![id.to_owned()], name),
        _ => (Vec::new(), whole.trim_end()),
    };
    let person = Person { name: name.to_owned(), ids, brightspace: user.parse().ok(), ..Person::default() };
    Some(Label {
        owner: format!("{}_{user}", whole.trim_end()),
        file: pieces[end + 1..].join("- "),
        origin: Origin { at: Some(at), ..Origin::of(person) },
    })
}

/// Returns a time with the colon that a file name cannot have. The time of day is the last number, on either kind of clock.
fn with_colon(text: &str) -> Option<String> {
    let end = text.rfind(|c: char| c.is_ascii_digit())?;
    let (before, minutes) = text.split_at_checked(end.checked_sub(1)?)?;
    [format!("{before}:{minutes}"), text.to_owned()].into_iter().find(|time| Written::parse(time).is_ok())
}

/// Splits Blackboard's `TITLE_LOGIN_attempt_2026-03-01-20-00-00_FILE` into the part up to the login, the time and the file. The
/// receipt of an attempt has `.txt` in place of `_FILE`.
fn attempt(name: &str) -> Option<(&str, String, &str)> {
    let (before, rest) = name.split_once("_attempt_")?;
    let (time, file) = rest.split_at_checked(19)?;
    let (date, clock) = time.split_at_checked(10)?;
    let time = format!("{date} {}", clock.strip_prefix('-')?.replace('-', ":"));
    (before.contains('_') && Written::parse(&time).is_ok()).then_some((before, time, file))
}

fn blackboard(entries: &Entries) -> Labels {
    let attempts: BTreeMap<&String, _> =
        entries.keys().filter_map(|name| Some((name, attempt(name)?))).collect();
    let shared = shared_prefix(attempts.values().map(|(before, ..)| *before), '_');
    let label = |(name, (before, at, file)): (&String, (&str, String, &str))| {
        let person = login(before, shared, '_');
        let (owner, file) = (person.name.clone(), file.strip_prefix('_').unwrap_or(RECEIPT).to_owned());
        (name.clone(), Label { owner, file, origin: Origin { at: Some(at), ..Origin::of(person) } })
    };
    attempts.into_iter().map(label).collect()
}

/// The file in the label of Blackboard's receipt.
pub(super) const RECEIPT: &str = "the receipt";

/// Labels repositories `SLUG-LOGIN`, where the login may be a team's name. The slug is in the name of the folder that GitHub
/// Classroom or Classroom 50 makes; in any other folder, it is a beginning that all clones share. RepoBee puts it at the end.
fn repositories(folder: &str, entries: &Entries, is_chosen: bool) -> Labels {
    let slug = folder.strip_suffix("-submissions").or_else(|| Some(folder.split_once("_submissions_")?.0));
    let folders = || entries.iter().filter(|(name, node)| node.is_folder() && *name != folder);
    let label = |name: &String, person| {
        (name.clone(), Label { owner: name.clone(), file: name.clone(), origin: Origin::of(person) })
    };
    let by_slug =
        folders().filter_map(|(name, _)| Some((name, name.strip_prefix(slug?)?.strip_prefix('-')?)));
    let by_slug: Labels = by_slug.map(|(name, own)| label(name, login(own, 0, '-'))).collect();
    let clones: BTreeSet<&String> = folders()
        .filter(|(_, node)| is_chosen || git::folder(node).is_some())
        .map(|(name, _)| name)
        .collect();
    let shared = shared_prefix(clones.iter().map(|name| name.as_str()), '-');
    let reversed = Vec::from_iter(clones.iter().map(|name| String::from_iter(name[shared..].chars().rev())));
    let ending = shared_prefix(reversed.iter().map(String::as_str), '-');
    if !by_slug.is_empty() || shared + ending == 0 || clones.len() < 2 && !is_chosen {
        return by_slug;
    }
    let owner = |name: &str| {
        let mut person = login(name, shared, '-');
        person.ids.extend((ending > 0).then(|| name[shared..name.len() - ending].to_owned()));
        person
    };
    clones.into_iter().map(|name| label(name, owner(name))).collect()
}

/// Returns the length of the longest beginning that all names share and that ends with a separator.
fn shared_prefix<'a>(mut names: impl Iterator<Item = &'a str> + Clone, separator: char) -> usize {
    let first = names.next().unwrap_or_default();
    let mut ends = first.rmatch_indices(separator).map(|(at, _)| at + 1);
    ends.find(|end| names.clone().all(|name| name.starts_with(&first[..*end]))).unwrap_or(0)
}

/// Returns the person whose login follows a shared beginning. The logins may share a beginning too, so each place where this one
/// can start gives an ID, and the roster decides.
fn login(name: &str, shared: usize, separator: char) -> Person {
    let starts = name[..shared].match_indices(separator).map(|(at, _)| at + 1);
    let ids = [0].into_iter().chain(starts).map(|start| name[start..].to_owned()).collect();
    Person { name: name[shared..].to_owned(), ids, ..Person::default() }
}
