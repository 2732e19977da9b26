//! Finds rows of a roster by exact identifiers, and suggests rows by loose ones.

use std::collections::{BTreeMap, BTreeSet};

use unicode_normalization::UnicodeNormalization;

use super::table::{Role, Table, folded, numbers, words};

pub(crate) type Rows = BTreeSet<usize>;

/// The kind of a key by which rows are found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Key {
    Canvas,
    Moodle,
    GitHub,
    Id,
    /// The part of an e-mail address before the `@`.
    Mailbox,
    Name,
    /// A name in an earlier roster. It counts only if no student has it now.
    FormerName,
    Team,
    Group,
    /// The words of a team or a group, since platforms and file systems change punctuation.
    TeamWords,
    GroupWords,
    /// A team as Canvas writes it in the name of a file.
    CanvasTeam,
    /// The letters and numbers of a team. Only for noticing similar names.
    SimilarTeam,
    /// The letters and digits of any identifier. Only for suggestions.
    Loose,
}

/// Returns the letters and digits of a name in lower case, as Canvas writes them.
pub(crate) fn squeezed(text: &str) -> String {
    words(text).concat()
}

impl Key {
    pub(crate) fn normal(self, text: &str) -> String {
        match self {
            Self::Name | Self::FormerName | Self::CanvasTeam => squeezed(text),
            Self::Team | Self::Group => text.trim().nfkc().collect(),
            Self::TeamWords | Self::GroupWords => words(text).join(" "),
            Self::SimilarTeam => {
                let text = Self::Id.normal(text);
                format!("{}{}", folded(&text), numbers(&text).join(" "))
            }
            Self::Loose => folded(text),
            // Spreadsheets drop leading zeros, add decimals, or wrap a number to keep it a text. Brightspace puts `#` first.
            Self::Canvas | Self::Moodle | Self::GitHub | Self::Id | Self::Mailbox => {
                let id = text.trim().trim_matches(['=', '"', '\'']).trim_start_matches('#');
                let whole = id
                    .split_once(['.', ','])
                    .filter(|(_, zeros)| matches!(*zeros, "0" | "00"))
                    .map_or(id, |(whole, _)| whole);
                whole
                    .parse::<u64>()
                    .map_or_else(|_| id.to_lowercase().nfc().collect(), |number| number.to_string())
            }
        }
    }

    fn noun(self) -> &'static str {
        match self {
            Self::Canvas => "Canvas ID",
            Self::Moodle => "Moodle participant",
            Self::GitHub => "GitHub login",
            Self::Id => "ID",
            Self::Mailbox => "address",
            Self::Name | Self::Loose => "name",
            Self::FormerName => "former name",
            Self::Team | Self::TeamWords | Self::CanvasTeam | Self::SimilarTeam => "team",
            Self::Group | Self::GroupWords => "group",
        }
    }
}

/// The rows that an identifier fits.
#[derive(Clone, Debug)]
pub(crate) struct Hit {
    pub(crate) rows: Rows,
    /// Whether they are one team. Otherwise several rows are an ambiguity.
    pub(crate) is_team: bool,
    /// The identifier, in words.
    pub(crate) source: String,
}

impl Hit {
    /// Returns the rows that two identifiers share. If they contradict each other, it returns all of theirs, as an ambiguity.
    pub(crate) fn and(self, other: Self) -> Self {
        let source = if self.source == other.source {
            self.source
        } else {
            format!("{}, {}", self.source, other.source)
        };
        if self.rows.is_disjoint(&other.rows) {
            Self { rows: &self.rows | &other.rows, is_team: false, source }
        } else {
            Self { rows: &self.rows & &other.rows, is_team: self.is_team && other.is_team, source }
        }
    }

    /// Returns the rows of two meanings of one text. They are an ambiguity, unless one is a team that includes the other.
    pub(crate) fn or(self, other: Self) -> Self {
        match (self.rows.is_superset(&other.rows), other.rows.is_superset(&self.rows)) {
            (true, _) => self,
            (_, true) => other,
            _ => Self {
                rows: &self.rows | &other.rows,
                is_team: false,
                source: format!("{} or {}", self.source, other.source),
            },
        }
    }
}

/// See the module.
#[derive(Clone, Debug, Default)]
pub(crate) struct Index {
    rows: BTreeMap<(Key, String), Rows>,
    keys: BTreeSet<Key>,
    first_former: usize,
    /// The teams and groups of each row.
    teams: BTreeMap<(usize, Key), Vec<String>>,
}

/// Returns a name with its words in each rotation, since platforms differ on whether the family name comes first.
fn rotations(name: &str) -> impl Iterator<Item = String> {
    let words: Vec<&str> =
        name.split([' ', ',', '\u{a0}']).filter(|word| !word.is_empty()).take(12).collect();
    (0..words.len()).map(move |at| [&words[at..], &words[..at]].concat().concat())
}

/// Returns whether a cell says that a student has no team.
fn is_placeholder(cell: &str) -> bool {
    const WORDS: [&str; 13] = [
        "defaultgroup",
        "na",
        "no",
        "none",
        "null",
        "noteam",
        "nogroup",
        "solo",
        "alone",
        "individual",
        "tbd",
        "unassigned",
        "0",
    ];
    // Moodle has a sentence for it, which begins with one of these.
    ["notamemberofanygroup", "memberofmorethanonegroup"].iter().any(|start| folded(cell).starts_with(start))
        || WORDS.contains(&folded(cell).as_str())
        || cell.chars().all(|c| c.is_ascii_punctuation() || "–—".contains(c))
}

impl Index {
    pub(crate) fn new(table: &Table) -> Self {
        let mut index = Self { first_former: table.first_former, ..Self::default() };
        let canvas = table
            .column(if table.is_canvas() { "ID" } else { "Canvas ID" })
            .or_else(|| table.column("Canvas user ID"));
        let github = table.column("GitHub username").or_else(|| table.column("GitHub"));
        let group = if table.is_worksheet() { Key::Team } else { Key::Group };
        for row in table.students() {
            for (key, column) in [(Key::Canvas, canvas), (Key::GitHub, github)] {
                column.into_iter().for_each(|column| index.add(row, &[key], &table.rows[row][column]));
            }
            for id in table.cells(row, Role::Id) {
                index.add(row, &[Key::Id, Key::Loose], id);
                index.add(row, &[Key::Mailbox, Key::Loose], id.split_once('@').unwrap_or_default().0);
                index.add(row, &[Key::Moodle], id.strip_prefix("Participant").unwrap_or_default());
            }
            for name in table.name(row).iter().flat_map(|name| rotations(name)) {
                index.add(row, &[Key::Name, Key::Loose], &name);
            }
            for name in table.former_names.get(&row).into_iter().flatten().flat_map(|name| rotations(name)) {
                index.add(row, &[Key::FormerName], &name);
            }
            for (role, key) in [(Role::Team, Key::Team), (Role::Group, group)] {
                for name in table.cells(row, role) {
                    // `0` usually means no team, but teams may be numbered from it.
                    if key == Key::Team && (name == "0" || !is_placeholder(name)) {
                        index.add(row, &[Key::CanvasTeam, Key::SimilarTeam], name);
                    }
                    if !is_placeholder(name) {
                        let by_words = if key == Key::Team { Key::TeamWords } else { Key::GroupWords };
                        index.add(row, &[key, by_words, Key::Loose], name);
                        index.teams.entry((row, key)).or_default().push(key.normal(name));
                    }
                }
            }
        }
        index
    }

    fn add(&mut self, row: usize, keys: &[Key], text: &str) {
        for (key, text) in
            keys.iter().map(|key| (*key, key.normal(text))).filter(|(_, text)| !text.is_empty())
        {
            self.keys.insert(key);
            self.rows.entry((key, text)).or_default().insert(row);
        }
    }

    /// Returns whether the roster has identifiers of this kind.
    pub(crate) fn has(&self, key: Key) -> bool {
        self.keys.contains(&key)
    }

    pub(crate) fn get(&self, key: Key, text: &str) -> Option<Hit> {
        let mut rows = self.rows.get(&(key, key.normal(text)))?.clone();
        let is_team = matches!(key, Key::Team | Key::Group | Key::CanvasTeam);
        // A student who has left gives way to one who is enrolled.
        if !is_team && rows.first() < Some(&self.first_former) {
            rows.retain(|row| *row < self.first_former);
        }
        Some(Hit { rows, is_team, source: format!("{} {text}", key.noun()) })
    }

    /// Returns the names of a row's teams or groups.
    pub(crate) fn teams_of(&self, row: usize, key: Key) -> &[String] {
        self.teams.get(&(row, key)).map_or(&[], Vec::as_slice)
    }

    /// Returns the rows with their teammates.
    pub(crate) fn with_teams(&self, rows: &Rows) -> Rows {
        let teams = rows.iter().flat_map(|row| self.teams_of(*row, Key::Team));
        teams
            .filter_map(|team| self.get(Key::Team, team))
            .flat_map(|hit| hit.rows)
            .chain(rows.iter().copied())
            .collect()
    }

    /// Finds a team or a group by its name as it is spelled, or else by its words, if only one has these.
    pub(crate) fn team(&self, key: Key, text: &str) -> Option<Hit> {
        self.get(key, text).or_else(|| {
            let hit = self.get(if key == Key::Team { Key::TeamWords } else { Key::GroupWords }, text)?;
            let names: BTreeSet<_> = hit.rows.iter().map(|row| self.teams_of(*row, key)).collect();
            Some(Hit { is_team: names.len() == 1, ..hit })
        })
    }

    /// Finds a student by any identifier.
    pub(crate) fn student(&self, text: &str) -> Option<Hit> {
        let by_id = self.get(Key::Id, text).or_else(|| self.get(Key::Mailbox, text));
        by_id.into_iter().chain(self.get(Key::Name, text)).reduce(Hit::or)
    }

    /// Finds a student or a team. A group may be a tutorial group, so it is the last resort.
    pub(crate) fn any(&self, text: &str) -> Option<Hit> {
        let hits = self.student(text).into_iter().chain(self.team(Key::Team, text));
        hits.reduce(Hit::or)
            .or_else(|| self.team(Key::Group, text))
            .or_else(|| self.get(Key::FormerName, text))
    }

    /// Returns the rows that a name or its longest parts resemble, as in `lab1-ada-final`.
    pub(crate) fn suggest(&self, name: &str) -> Rows {
        let words = words(name);
        let of_length = |length: usize| {
            let hits = words.windows(length).filter_map(|part| self.get(Key::Loose, &part.concat()));
            Some(hits.flat_map(|hit| hit.rows).collect::<Rows>()).filter(|rows| !rows.is_empty())
        };
        (1..=words.len()).rev().find_map(of_length).unwrap_or_default()
    }
}
