//! Rewrites an old `marks.toml` in today's tables, with its comments. Each mark keeps its effect.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::Result;
use encoding_rs::{UTF_16BE, UTF_16LE, WINDOWS_1252};
use jiff::tz::{Offset, TimeZone};
use jiff::{SignedDuration, Timestamp};
use serde::Deserialize;
use toml_edit::{Array, ArrayOfTables, DocumentMut, Item, Table, Value, value};

use super::log::Log;
use super::reports::Reports;
use super::roster::Scales;
use super::uploads::Converted;
use crate::console::{listed, note};
use crate::grade::compute::Cohort;
use crate::grade::compute::grades::Grades;
use crate::grade::compute::students::{Set, Students};
use crate::grade::intake::dates::Written;
use crate::grade::marks::late::{FIXED_ZONES, TERM};
use crate::grade::marks::typed::Typed;
use crate::grade::roster::Roster;
use crate::grade::store::grades::{CARRIED, total};

/// The abbreviations of zones that the releases knew, with their hours ahead of UTC.
const ABBREVIATIONS: [(&str, i8); 16] = [
    ("gmt", 0),
    ("aoe", -12),
    ("pst", -8),
    ("pdt", -7),
    ("mst", -7),
    ("mdt", -6),
    ("est", -5),
    ("edt", -4),
    ("cet", 1),
    ("cest", 2),
    ("eet", 2),
    ("eest", 3),
    ("jst", 9),
    ("kst", 9),
    ("aest", 10),
    ("aedt", 11),
];

#[derive(Deserialize)]
pub(super) struct Replace {
    pub(super) submission: Typed,
    pub(super) with: Typed,
    /// The beginning of the hash of the upload.
    pub(super) upload: Option<String>,
}

/// The reviews that can be converted only once the students are known.
pub(super) struct Pending {
    /// The names in `[[reviewed]]` and `[[zero_if_absent]]`.
    reviewed: Vec<String>,
}

/// Reads the file, with each kind of mark as an array of tables.
pub(super) fn read(path: &Path) -> Result<DocumentMut> {
    let bytes = if path.symlink_metadata().is_ok() { std::fs::read(path)? } else { Vec::new() };
    let mut document: DocumentMut = as_released(&bytes).parse()?;
    for (_, item) in document.iter_mut() {
        *item = match std::mem::take(item).into_array_of_tables() {
            Ok(tables) => Item::ArrayOfTables(tables),
            Err(other) => other.into_table().map_or_else(|other| other, Item::Table),
        };
    }
    Ok(document)
}

/// Decodes as the releases did. They guessed UTF-16, took invalid bytes for Windows-1252, and accepted CR as a line end.
fn as_released(bytes: &[u8]) -> String {
    let text = match bytes {
        [0xff, 0xfe, ..] | [1..=255, 0, 1..=255, 0, ..] => UTF_16LE.decode(bytes).0.into_owned(),
        [0xfe, 0xff, ..] | [0, 1..=255, 0, 1..=255, ..] => UTF_16BE.decode(bytes).0.into_owned(),
        _ => {
            let pieces = bytes.utf8_chunks().flat_map(|chunk| {
                [chunk.valid().into(), WINDOWS_1252.decode_without_bom_handling(chunk.invalid()).0]
            });
            String::from_iter(pieces).trim_start_matches('\u{feff}').to_owned()
        }
    };
    text.replace(if text.contains('\n') { "\r\n" } else { "\r" }, "\n")
}

pub(super) fn text(document: &DocumentMut) -> String {
    format!(
        "# Converted from an earlier release; the original is in {}. docs/gradebooks.md lists today's tables.\n{document}",
        super::BACKUP
    )
}

fn tables<'a>(document: &'a mut DocumentMut, kind: &str) -> impl Iterator<Item = &'a mut Table> + use<'a> {
    document
        .get_mut(kind)
        .and_then(Item::as_array_of_tables_mut)
        .into_iter()
        .flat_map(ArrayOfTables::iter_mut)
}

fn take(document: &mut DocumentMut, kind: &str) -> Vec<Table> {
    document.remove(kind).and_then(|item| item.into_array_of_tables().ok()).into_iter().flatten().collect()
}

fn push(document: &mut DocumentMut, kind: &str, table: Table) {
    let item = document.entry(kind).or_insert(Item::ArrayOfTables(ArrayOfTables::new()));
    item.as_array_of_tables_mut().into_iter().for_each(|tables| tables.push(table.clone()));
}

/// Returns a name or a time, with or without quotes.
fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.clone().decorated("", "").to_string(), str::to_owned)
}

/// Returns the texts under a key, which has one or a list.
fn texts(table: &Table, key: &str) -> Vec<String> {
    match table.get(key).and_then(Item::as_value) {
        Some(Value::Array(all)) => all.iter().map(plain).collect(),
        one => one.map(plain).into_iter().collect(),
    }
}

fn list(texts: impl IntoIterator<Item = String>) -> Item {
    value(Array::from_iter(texts))
}

pub(super) fn reasons(document: &DocumentMut) -> impl Iterator<Item = String> {
    let reviews = ["reviewed", "zero_if_absent"]
        .into_iter()
        .filter_map(|kind| document.get(kind)?.as_array_of_tables());
    reviews.flatten().flat_map(|table| texts(table, "reasons"))
}

pub(super) fn take_replacements(document: &mut DocumentMut) -> Result<Vec<Replace>> {
    take(document, "replace")
        .into_iter()
        .map(|table| Ok(toml_edit::de::from_document(DocumentMut::from(table))?))
        .collect()
}

/// Changes the names of tables and keys, the scale of hand marks, and the spelling of times.
pub(super) fn respell(document: &mut DocumentMut, log: &Log, scales: &Scales) -> Result<Pending> {
    respell_hand_marks(document, scales);
    respell_times(document, log.header.deadline.as_deref())?;
    if let Some(most) = scales.out_of {
        document["out_of"] = value(most);
    }

    let reasons = Vec::from_iter(reasons(document));
    let reviews = ["reviewed", "zero_if_absent"].into_iter().flat_map(|kind| take(document, kind));
    let reviewed = Vec::from_iter(reviews.flat_map(|table| texts(&table, "submissions")));
    if !reasons.is_empty() {
        let reasons = reasons.into_iter().map(|reason| match reason {
            _ if reason.starts_with("made with") => "made with".to_owned(),
            _ if reason.starts_with("still graded on the earlier tests") => CARRIED.to_owned(),
            _ => reason,
        });
        push(document, "reviewed", Table::from_iter([("reasons", list(reasons))]));
    }

    for table in take(document, "team") {
        match texts(&table, "members").is_empty() {
            true => {
                push(document, "discard", Table::from_iter([("uploads", list(texts(&table, "submission")))]))
            }
            false => push(document, "team", table),
        }
    }
    for kind in ["extension", "waive", "adjust", "total", "comment", "overwrite", "team"] {
        for table in tables(document, kind) {
            let old_keys: &[&str] =
                if kind == "team" { &["members"] } else { &["submissions", "submission", "student"] };
            old_keys.iter().for_each(|key| rename(table, key, "students", list));
        }
    }
    tables(document, "submitted")
        .for_each(|table| rename(table, "submission", "upload", |names| value(names.concat())));
    Ok(Pending { reviewed })
}

/// Gives a key another name and value, and puts it first.
fn rename(table: &mut Table, old: &str, new: &str, convert: fn(Vec<String>) -> Item) {
    let names = texts(table, old);
    if table.remove(old).is_some() {
        table[new] = convert(names);
        table.sort_values_by(|a, _, b, _| (b.get() == new).cmp(&(a.get() == new)));
    }
}

fn respell_hand_marks(document: &mut DocumentMut, scales: &Scales) {
    let number = |item: &Item| item.as_float().or(item.as_integer().map(|whole| whole as f64));
    for (old, new, sign) in [("award", "adjust", 1.0), ("deduct", "adjust", -1.0), ("total", "total", 1.0)] {
        for mut table in take(document, old) {
            if let Some(points) = table.get("points").and_then(number) {
                table.remove("points");
                table["score"] = value(total([sign * points * scales.new]));
                table.extend(scales.of.map(|all| ("of", value(all))));
            }
            if let Some(percent) = table.get("percent").and_then(number) {
                table["percent"] = value(sign * percent);
            }
            push(document, new, table);
        }
    }
}

/// `deadline` is the value of `--deadline`, which becomes the end of the late period.
fn respell_times(document: &mut DocumentMut, deadline: Option<&str>) -> Result<()> {
    if let Some(deadline) = deadline {
        document.entry("late").or_insert(toml_edit::table())["until"] = value(deadline);
    }
    for (kind, key) in [("extension", "until"), ("submitted", "at")] {
        tables(document, kind).for_each(|table| without_abbreviation(table, key));
    }
    let Some(late) = document.get_mut("late").and_then(Item::as_table_mut) else { return Ok(()) };
    without_abbreviation(late, "due");

    let written = ["due", "until"].iter().find_map(|key| Written::parse(texts(late, key).first()?).ok());
    let zone = match texts(late, "zone").pop() {
        Some(zone) if FIXED_ZONES.iter().any(|fixed| fixed.eq_ignore_ascii_case(zone.trim())) => {
            let now = Timestamp::now();
            zone_with(TimeZone::get(zone.trim())?.to_offset(now), now, SignedDuration::ZERO)
        }
        Some(_) => None,
        None => written.and_then(|written| {
            let offset = written.zone.as_ref()?.to_fixed_offset().ok()?;
            zone_with(offset, written.range(&TimeZone::UTC).ok()?[0], TERM)
        }),
    };
    if let Some(zone) = zone {
        late["zone"] =
            value(Value::from(zone).decorated(" ", " # chosen to keep the late days; name your own"));
    }

    // `--deadline` before `due` was flagged, and left out all later commits.
    let instant = |key: &str| {
        let zone =
            texts(late, "zone").pop().and_then(|zone| TimeZone::get(&zone).ok()).unwrap_or(TimeZone::UTC);
        Written::parse(texts(late, key).first()?).ok()?.deadline(&zone).ok()
    };
    if instant("until").is_some_and(|until| Some(until) < instant("due")) {
        late["until"] = late["due"].clone();
    }
    Ok(())
}

/// Returns the name of a zone that has this offset at an instant. The releases gave the least penalty among all such zones, so one
/// whose clocks go back `within` some time comes first, and then one whose clocks never change.
fn zone_with(offset: Offset, at: Timestamp, within: SignedDuration) -> Option<String> {
    let database = jiff::tz::db();
    let rank = |name: String| {
        let zone = database.get(&name).ok().filter(|zone| zone.to_offset(at) == offset)?;
        let change = zone.following(at).next().filter(|change| change.offset() < offset);
        let goes_back =
            change.map(|change| change.timestamp()).filter(|when| when.duration_since(at) < within);
        Some((goes_back.unwrap_or(Timestamp::MAX), !name.starts_with("Etc/"), name))
    };
    database.available().filter_map(|name| rank(name.to_string())).min().map(|(.., name)| name)
}

fn without_abbreviation(table: &mut Table, key: &str) {
    let Some((time, word)) =
        table.get(key).and_then(Item::as_str).and_then(|text| text.trim().rsplit_once(' '))
    else {
        return;
    };
    if let Some((_, hours)) = ABBREVIATIONS.iter().find(|(name, _)| name.eq_ignore_ascii_case(word)) {
        table[key] = value(format!("{time} {hours:+03}:00"));
    }
}

impl Pending {
    /// Names every student that a mark reached, and the uploads that it was about.
    pub(super) fn resolve(
        &mut self,
        document: &mut DocumentMut,
        converted: &Converted,
        students: &Students,
        roster: Option<&Roster>,
    ) {
        let named = |name: &String| students.named(name, roster).unwrap_or_default();
        let all = &converted.uploads.all;

        // A mark for one member reached the team.
        for kind in ["waive", "adjust", "total"] {
            for table in tables(document, kind).filter(|table| table.contains_key("students")) {
                let names = texts(table, "students");
                let own = Set::from_iter(names.iter().flat_map(named));
                let uploads = own
                    .iter()
                    .flat_map(|at| &students.all[*at].uploads)
                    .filter(|at| !converted.withdrawn.contains(at));
                let others = Set::from_iter(
                    uploads.flat_map(|at| &students.sharers[*at]).copied().filter(|at| !own.contains(at)),
                );
                let others = Vec::from_iter(
                    others.iter().filter_map(|at| Some(roster?.identifier(students.all[*at].row?))),
                );
                if !others.is_empty() {
                    note(format!(
                        "a `[[{kind}]]` for {} reached the whole team, so it now names {} too",
                        listed(&names),
                        listed(&others)
                    ));
                    table["students"] = list(names.into_iter().chain(others));
                }
            }
        }

        for table in tables(document, "submitted") {
            let name = texts(table, "upload").concat();
            let of_team = named(&name).into_iter().flat_map(|at| students.all[at].uploads.clone());
            let of_team = of_team
                .filter_map(|at| converted.latest.get(&all[at].name))
                .max_by_key(|at| all[**at].origin.order());
            if let Some(at) = converted.latest.get(&name).or(of_team) {
                table["upload"] =
                    value(Value::from(&all[*at].id).decorated(" ", format!(" # {}", listed([&name]))));
            }
        }

        for why in BTreeSet::from_iter(converted.discarded.values()) {
            let ids =
                converted.discarded.iter().filter(|(_, own)| *own == why).map(|(at, _)| all[*at].id.clone());
            push(document, "discard", Table::from_iter([("uploads", list(ids)), ("why", value(*why))]));
        }
    }

    /// Reviews today's flags for the students that an old review had cleared.
    pub(super) fn review(
        &self,
        document: &mut DocumentMut,
        cohort: &Cohort<'_>,
        grades: &Grades,
        reports: &Reports,
    ) {
        let students = &cohort.students;
        let named =
            self.reviewed.iter().flat_map(|name| students.named(name, cohort.roster).unwrap_or_default());
        let teams = Set::from_iter(named.flat_map(|at| students.all[at].team.clone()));
        let is_cleared = |at: &usize| {
            teams.contains(at) && reports.of(students, *at).is_none_or(|line| line.flags.is_empty())
        };

        let cleared = grades
            .flags
            .iter()
            .filter(|flag| !flag.students.is_empty() && flag.students.iter().all(is_cleared));
        let ids = Vec::from_iter(cleared.filter_map(|flag| flag.id.clone()));
        if !ids.is_empty() {
            push(document, "reviewed", Table::from_iter([("flags", list(ids))]));
        }
    }
}
