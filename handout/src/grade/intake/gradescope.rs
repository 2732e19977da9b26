//! Reads the list of submitters in an export of Gradescope.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, BufReader, Read};

use anyhow::{Result, ensure};
use saphyr_parser::{Event, Parser};

use super::label::{Label, Labels};
use crate::grade::intake::origin::{Origin, Person};

/// The file beside the folders of an export.
pub(crate) const METADATA: &str = "submission_metadata.yml";

/// The largest metadata, not counting results and earlier attempts.
const MOST_BYTES: usize = 32 << 20;

/// Reads the metadata without the `results` and the `history` of each submission, which can take hundreds of megabytes.
pub(super) fn abridge(stream: impl Read) -> Result<Vec<u8>> {
    let (mut stream, mut kept, mut piece) = (BufReader::new(stream), Vec::new(), Vec::new());
    let (mut is_skipping, mut begins_line) = (false, true);
    while stream.by_ref().take(1 << 16).read_until(b'\n', &mut piece)? > 0 {
        let is_nested =
            piece.starts_with(b"   ") || piece.starts_with(b"  -") || piece.trim_ascii().is_empty();
        if begins_line && !is_nested {
            is_skipping = [&b"  :results:"[..], b"  :history:"].iter().any(|key| piece.starts_with(key));
        }
        begins_line = piece.ends_with(b"\n");
        if !is_skipping {
            kept.extend(&piece);
            ensure!(kept.len() <= MOST_BYTES, "it has more than {} MiB besides results", MOST_BYTES >> 20);
        }
        piece.clear();
    }
    Ok(kept)
}

/// Labels each folder by its submitters. Its own number changes with each resubmission.
pub(super) fn labels(metadata: impl Read) -> Result<Labels> {
    let label = |(folder, origin): (String, Origin)| {
        let name = |person: &Person| format!("{}_{}", person.name, person.ids.first().unwrap_or(&folder));
        let names: BTreeSet<String> = origin.people.iter().map(name).collect();
        (folder.clone(), Label { owner: Vec::from_iter(names).join(" + "), file: folder, origin })
    };
    Ok(origins(&host::text(&abridge(metadata)?)?)?.into_iter().map(label).collect())
}

/// Returns the submitters and the time of each folder.
fn origins(yaml: &str) -> Result<BTreeMap<String, Origin>> {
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
