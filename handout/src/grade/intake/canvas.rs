//! Reads the names in a download of Canvas: `NAME[_LATE]_USER_ATTACHMENT_FILE`.
//!
//! Anonymous grading has `[LATE_]anon_CODE` for name and user, and a text or a link has no attachment. The name is a student's or a
//! group's. Canvas removes numbers between underscores from it, but it may begin or end with one, and so may the file. A name
//! therefore has up to two readings: in `team_1_9001_8001_x.zip` the user is 1 or 9001. The owner's other files usually decide. If
//! they do not, the origin keeps both readings, and the roster decides.

use std::collections::{BTreeMap, BTreeSet};

use super::label::{Label, Labels, is_number, without_counter};
use super::node::Entries;
use crate::grade::intake::origin::{Origin, Person};

/// The labels of a name if its first number is the user, and if it is the end of a group's name.
type Readings = [Option<Label>; 2];

/// Returns the labels of the entries that Canvas can have named.
pub(super) fn labels(entries: &Entries) -> Labels {
    // Both readings of a name agree up to its first number.
    let mut by_start: BTreeMap<String, Vec<(&String, Readings)>> = BTreeMap::new();
    for name in entries.keys() {
        let pieces: Vec<&str> = name.split('_').collect();
        let is_code = |at: usize| matches!(pieces[..at], ["anon"] | ["LATE", "anon"]);
        let Some(first) = (1..pieces.len()).find(|at| is_number(pieces[*at]) || is_code(*at)) else {
            continue;
        };
        let second = first + 1 + usize::from(pieces.get(first + 1) == Some(&"LATE"));
        let has_second = pieces[first - 1] != "LATE" && !is_code(first);
        let readings = [read(&pieces, first), read(&pieces, second).filter(|_| has_second)];
        if readings.iter().any(Option::is_some) {
            let start = pieces[..=first].iter().filter(|piece| **piece != "LATE").copied();
            by_start.entry(Vec::from_iter(start).join("_")).or_default().push((name, readings));
        }
    }
    let mut labels = Labels::new();
    for uploads in by_start.into_values() {
        let complete = |at: usize| {
            let all = uploads.iter().map(|(name, readings)| Some(((*name).clone(), readings[at].clone()?)));
            all.collect::<Option<Labels>>().filter(|all| conflicts(all).is_empty())
        };
        match [complete(0), complete(1)] {
            [Some(first), Some(second)] => {
                labels.extend(first.into_iter().zip(second.into_values()).map(both))
            }
            [Some(only), None] | [None, Some(only)] => labels.extend(only),
            [None, None] => labels.extend(
                uploads
                    .into_iter()
                    .filter_map(|(name, [first, second])| Some((name.clone(), first.or(second)?))),
            ),
        }
    }
    let conflicts = conflicts(&labels);
    labels.retain(|_, label| !conflicts.contains(&label.owner));
    // `hw_3_9001_final.zip` and its classmates are not attempts of the only user, 3: a download has the last attempt alone.
    let distinct: BTreeSet<_> = labels.values().map(|label| (&label.owner, &label.file)).collect();
    if distinct.len() == 1 && labels.len() > 2 {
        labels.clear();
    }
    labels
}

/// Prefers the reading with the longer numbers, and keeps the other.
fn both(((name, first), second): ((String, Label), Label)) -> (String, Label) {
    let numbers = |label: &Label| label.origin.people[0].canvas.zip(label.origin.attachment);
    let size = |label: &Label| numbers(label).map(|(user, attachment)| user.min(attachment).ilog10());
    let (mut label, other) = if size(&second) > size(&first) { (second, first) } else { (first, second) };
    label.origin.other_reading = numbers(&other);
    (name, label)
}

/// Reads a name with the user at this position.
fn read(pieces: &[&str], user: usize) -> Option<Label> {
    let id = |text: &str| text.parse::<u64>().ok().filter(|_| is_number(text) && !text.starts_with('0'));
    let (attachment, file) = match pieces.get(user + 1..)? {
        [file @ ("text.html" | "link.html")] => (None, (*file).to_owned()),
        [attachment, file @ ..] if !file.is_empty() => {
            (Some(id(attachment)?), without_counter(&file.join("_")))
        }
        _ => return None,
    };
    let words: Vec<&str> = pieces[..user].iter().filter(|piece| **piece != "LATE").copied().collect();
    let name = words.join("_");
    let canvas = if name == "anon" { None } else { Some(id(pieces[user])?) };
    let owner = format!("{name}_{}", pieces[user]);
    let person = Person { name, canvas, ..Person::default() };
    let origin = Origin { late: words.len() < user, attachment, file: file.clone(), ..Origin::of(person) };
    Some(Label { owner, file, origin })
}

/// Returns the owners of names that only resemble Canvas's, such as `lab_1_2026_ada.zip`. Canvas gives each user one name, and each
/// attachment one file, which the instructor may have unpacked beside it.
fn conflicts(labels: &Labels) -> BTreeSet<String> {
    let mut texts: BTreeMap<(Option<u64>, Option<u64>), BTreeSet<&str>> = BTreeMap::new();
    let keys = |label: &Label| {
        let user = label.origin.people[0].canvas;
        [(user, None), (user, label.origin.attachment)]
    };
    for label in labels.values().filter(|label| label.origin.people[0].canvas.is_some()) {
        let [user, attachment] = keys(label);
        texts.entry(user).or_default().insert(&label.owner);
        if attachment != user {
            texts.entry(attachment).or_default().insert(label.file.split('.').next().unwrap_or_default());
        }
    }
    let is_repeated =
        |label: &&Label| keys(label).iter().any(|key| texts.get(key).is_some_and(|texts| texts.len() > 1));
    labels.values().filter(is_repeated).map(|label| label.owner.clone()).collect()
}
