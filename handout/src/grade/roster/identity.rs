//! Identifies the authors of a submission in a roster, by the exact identifiers of its platform.

use super::index::{Hit, Index, Key, squeezed};
use super::table::{Role, Table, words};
use crate::grade::intake::origin::{Origin, Person};

/// A roster, for finding people in it.
#[derive(Clone, Copy)]
pub(crate) struct People<'a> {
    pub(crate) table: &'a Table,
    pub(crate) index: &'a Index,
}

impl People<'_> {
    /// Returns the rows of a person, or of a team that the platform treats as one.
    pub(crate) fn find(self, person: &Person) -> Option<Hit> {
        let index = self.index;
        let team = || index.team(Key::Team, &person.name).or_else(|| index.team(Key::Group, &person.name));
        let renamed = || {
            person
                .names()
                .find_map(|name| index.get(Key::Name, name).or_else(|| index.get(Key::FormerName, name)))
        };
        let by_name =
            || index.get(Key::Name, &person.name).into_iter().chain(team()).reduce(Hit::or).or_else(renamed);
        // A number from another system may be somebody else's, so the name must not contradict it.
        let confirmed = |key, number: u64| {
            let hit = index.get(key, &number.to_string())?;
            hit.rows.iter().all(|row| self.may_be(*row, person)).then_some(hit)
        };
        match (person.canvas, person.moodle) {
            // A student who is missing from the platform's own export must not get the row of a namesake.
            (Some(user), _) if index.has(Key::Canvas) => index.get(Key::Canvas, &user.to_string()),
            (Some(user), _) => confirmed(Key::Id, user).or_else(by_name),
            // The number of a group may be that of a participant too.
            (_, Some(number)) if index.has(Key::Moodle) => {
                let participant = confirmed(Key::Moodle, number);
                participant.into_iter().chain(team()).reduce(Hit::or)
            }
            _ if person.ids.is_empty() => by_name(),
            _ if person.ids.contains(&person.name) => self.by_login(person),
            _ => self.by_ids(person),
        }
    }

    /// Returns whether a platform's name for an upload is that of a team.
    pub(crate) fn is_team(self, person: &Person) -> bool {
        [Key::Team, Key::Group].into_iter().any(|key| self.index.team(key, &person.name).is_some())
    }

    /// Finds the owner of a repository or of an attempt. Its IDs are the possible readings of one login.
    fn by_login(self, person: &Person) -> Option<Hit> {
        let index = self.index;
        let key = if index.has(Key::GitHub) { Key::GitHub } else { Key::Id };
        let team = |id: &str| index.team(Key::Team, id).or_else(|| index.team(Key::Group, id));
        person.ids.iter().flat_map(|id| [index.get(key, id), team(id)]).flatten().reduce(Hit::or)
    }

    /// Finds a submitter of Gradescope by student number and address. The name counts only for a row that has neither.
    fn by_ids(self, person: &Person) -> Option<Hit> {
        let index = self.index;
        let login = |id: &str| index.get(Key::Id, id.split_once('@')?.0).filter(|_| !index.has(Key::Mailbox));
        let by_id =
            person.ids.iter().filter_map(|id| index.get(Key::Id, id).or_else(|| login(id))).reduce(Hit::and);
        match (by_id, index.get(Key::Name, &person.name)) {
            (Some(by_id), Some(by_name)) => Some(by_id.and(by_name)),
            (Some(by_id), None) => Some(by_id),
            (None, by_name) => by_name
                .filter(|hit| hit.rows.iter().all(|row| self.table.cells(*row, Role::Id).next().is_none())),
        }
    }

    /// Returns whether a platform's name for an upload fits a row: the row's name in any order or with additions, one of its teams,
    /// or Moodle's name under anonymous marking. Former names count on both sides.
    pub(crate) fn may_be(self, row: usize, person: &Person) -> bool {
        self.table.name(row).is_none()
            || self.is_called(row, person)
            || squeezed(&person.name) == "participant"
            || !self.index.has(Key::Moodle) && self.team_called(row, &person.name).is_some()
    }

    /// Returns the team that an upload is named after. Canvas names a group's upload so, and files it under one member. Moodle may put
    /// the group before each member's name.
    pub(crate) fn named_team(self, person: &Person, uploader: Option<usize>) -> Option<Hit> {
        let name = &person.name;
        if person.moodle.is_some() {
            let groups = name.rmatch_indices('-').map(|(end, _)| &name[..end]);
            let is_own_name =
                uploader.is_some_and(|row| self.table.names(row).any(|own| squeezed(&own) == squeezed(name)));
            return groups.filter(|_| !is_own_name).find_map(|group| self.index.team(Key::Team, group));
        }
        if person.canvas.is_none() || uploader.is_some_and(|row| self.is_called(row, person)) {
            return None;
        }

        // Canvas drops punctuation, so `1-11` and `11-1` have the same name.
        let is_one_team =
            |hit: &Hit| hit.rows.first().is_some_and(|row| self.index.with_teams(&[*row].into()) == hit.rows);
        let own = uploader.and_then(|row| self.team_called(row, name));
        own.or_else(|| self.index.get(Key::CanvasTeam, name).filter(is_one_team))
    }

    fn is_called(self, row: usize, person: &Person) -> bool {
        self.table.names(row).any(|own| person.names().any(|name| fits(&own, name)))
    }

    /// Returns the team or group of a row that Canvas would give this name.
    fn team_called(self, row: usize, name: &str) -> Option<Hit> {
        [Key::Team, Key::Group].into_iter().find_map(|key| {
            let own = self.index.teams_of(row, key).iter().find(|team| squeezed(team) == squeezed(name))?;
            self.index.get(key, own)
        })
    }

    /// Decides between two readings of a name of Canvas, if only one has a user in the roster.
    pub(crate) fn choose_reading(self, origin: &mut Origin) {
        let (Some((other, attachment)), [person]) = (origin.other_reading, &mut origin.people[..]) else {
            return;
        };
        let key = if self.index.has(Key::Canvas) { Key::Canvas } else { Key::Id };
        let rows = |user: u64| self.index.get(key, &user.to_string()).map(|hit| hit.rows).unwrap_or_default();
        let (own, others) = (person.canvas.map(rows).unwrap_or_default(), rows(other));
        let is_named = own.iter().any(|row| self.table.name(*row).is_some() && self.may_be(*row, person));
        if own.is_empty() && !others.is_empty() {
            // The first number is the end of the name, or it is the user.
            person.name = match (origin.attachment == Some(other), person.canvas) {
                (true, Some(number)) => format!("{}_{number}", person.name),
                _ => person.name.rsplit_once('_').map_or(&*person.name, |(name, _)| name).to_owned(),
            };
            (person.canvas, origin.attachment, origin.other_reading) = (Some(other), Some(attachment), None);
        } else if others.is_empty() || is_named {
            origin.other_reading = None;
        }
    }
}

/// Returns whether a platform's name has the words of a student's `own`, in any order or with additions.
fn fits(own: &str, name: &str) -> bool {
    let (all, parts) = (squeezed(name), words(name));
    let own = words(own);
    let is_reordered = own.concat().len() == all.len() && own.iter().all(|word| all.contains(word));
    is_reordered || !own.is_empty() && own.iter().all(|word| parts.contains(word))
}
