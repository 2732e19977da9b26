//! The names that course platforms give to uploads, and Gradescope's list of submitters.

use std::collections::BTreeMap;

use anyhow::Result;
use saphyr_parser::{Event, Parser};

use crate::grade::origin::{Origin, Person};

/// The file beside the folders of a Gradescope export.
pub(super) const GRADESCOPE: &str = "submission_metadata.yml";

/// The meaning of an entry's name in a download.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Label {
    /// The name of the submission: the same for all uploads of a student.
    pub(super) owner: String,
    /// The name that the student gave to the file.
    pub(super) file: String,
    pub(super) origin: Origin,
}

impl Label {
    /// Reads a name of Moodle or Canvas.
    pub(super) fn of(name: &str) -> Option<Self> {
        moodle(name).or_else(|| canvas(name))
    }
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Reads `NAME_ID_assignsubmission_PLUGIN`, with `_FILE` behind it in a download without folders. For a team, name and ID are the group's.
fn moodle(name: &str) -> Option<Label> {
    let (owner, rest) = name.split_once("_assignsubmission_")?;
    let (name, id) = owner.rsplit_once('_').unwrap_or((owner, ""));
    let person = Person { name: name.to_owned(), moodle: id.parse().ok(), ..Person::default() };
    let file = rest.split_once('_').map(|(_, file)| file).filter(|file| !file.is_empty()).unwrap_or(rest);
    Some(Label { owner: owner.to_owned(), file: file.to_owned(), origin: Origin::of(person) })
}

/// Reads `NAME[_LATE]_USER_ATTACHMENT_FILE`. Anonymous grading has `[LATE_]anon_CODE` for name and user, and a text or a link has no
/// attachment.
fn canvas(name: &str) -> Option<Label> {
    let mut pieces: Vec<&str> = name.split('_').collect();
    let late = pieces.iter().take_while(|piece| !is_number(piece)).position(|piece| *piece == "LATE");
    let late = late.map(|at| pieces.remove(at)).is_some();
    let user = (1..pieces.len()).find(|at| is_number(pieces[*at]) || pieces[..*at] == ["anon"])?;
    let (attachment, file) = match &pieces[user + 1..] {
        [file @ ("text.html" | "link.html")] => (None, (*file).to_owned()),
        [attachment, file @ ..] if is_number(attachment) && !file.is_empty() => {
            (attachment.parse().ok(), file.join("_"))
        }
        _ => return None,
    };
    let person =
        Person { name: pieces[..user].join("_"), canvas: pieces[user].parse().ok(), ..Person::default() };
    let origin = Origin { late, attachment, ..Origin::of(person) };
    Some(Label { owner: pieces[..=user].join("_"), file: without_counter(&file), origin })
}

/// Removes the counter that platforms and browsers add to a repeated name: `server-1.rs`, `server (1).rs`.
pub(super) fn without_counter(file: &str) -> String {
    let (stem, ending) = file.split_at(file.find('.').unwrap_or(file.len()));
    let counted =
        stem.strip_suffix(')').and_then(|stem| stem.rsplit_once('(')).or_else(|| stem.rsplit_once('-'));
    counted.filter(|(_, counter)| is_number(counter)).map_or(stem, |(stem, _)| stem.trim_end()).to_owned()
        + ending
}

/// Reads Gradescope's metadata: the submitters and the time of each folder.
pub(super) fn gradescope(yaml: &str) -> Result<BTreeMap<String, Origin>> {
    let mut origins: BTreeMap<String, Origin> = BTreeMap::new();
    // The open collections: whether each is a mapping, and the key whose value is being read.
    let mut open: Vec<(bool, Option<String>)> = Vec::new();
    for event in Parser::new_from_str(yaml) {
        let (event, _) = event?;
        if let (Event::Scalar(key, ..), Some((true, waiting @ None))) = (&event, open.last_mut()) {
            *waiting = Some(key.trim_start_matches(':').to_owned());
            continue;
        }
        let keys: Vec<&str> = open.iter().filter_map(|(_, key)| key.as_deref()).collect();
        if let [folder, keys @ ..] = keys.as_slice() {
            let origin = origins.entry((*folder).to_owned()).or_default();
            match (keys, &event, origin.people.last_mut()) {
                (["created_at"], Event::Scalar(time, ..), _) => origin.at = Some(time.to_string()),
                (["submitters"], Event::MappingStart(..), _) => origin.people.push(Person::default()),
                (["submitters", "name"], Event::Scalar(name, ..), Some(person)) => {
                    person.name = name.to_string()
                }
                (["submitters", "sid" | "email"], Event::Scalar(id, ..), Some(person))
                    if !matches!(&**id, "" | "~" | "null") =>
                {
                    person.ids.push(id.to_string());
                }
                _ => {}
            }
        }
        match event {
            Event::MappingStart(..) => open.push((true, None)),
            Event::SequenceStart(..) => open.push((false, None)),
            Event::MappingEnd | Event::SequenceEnd => drop(open.pop()),
            _ => {}
        }
        if let Some((_, key)) = open.last_mut() {
            *key = None;
        }
    }
    origins.retain(|_, origin| !origin.people.is_empty());
    Ok(origins)
}
