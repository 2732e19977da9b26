//! Keeps the uploads that a newer one replaces, as a repository keeps its commits: with their files, times and results.

use std::path::Path;

use anyhow::Result;

use crate::grade::review::ties::Times;
use crate::grade::run::sources;
use crate::grade::store::grades::{Graded, Grading, Version, earlier_folder};

/// The last record of a submission.
#[derive(Clone, Copy)]
pub(crate) struct Previous<'a> {
    pub(crate) graded: &'a Graded,
    /// The grading folder that has its files.
    pub(crate) out: &'a Path,
    /// Whether its results are those of the current tests.
    pub(crate) is_current: bool,
}

/// The grading folder that keeps the uploads.
#[derive(Clone, Copy)]
pub(crate) struct Uploads<'a> {
    pub(crate) out: &'a Path,
    /// The tests that count.
    pub(crate) grading: &'a Grading,
    pub(crate) times: &'a Times,
}

impl Uploads<'_> {
    /// Adds the uploads that only the previous record knows to the versions of a `new` one. This must come before the new files are
    /// graded, which overwrites the previous ones.
    pub(crate) fn keep(self, new: &mut Graded, previous: Previous<'_>) -> Result<()> {
        let old = previous.graded;
        let mut known = old.versions.clone();
        if old.refused.is_none() && (old.hash != new.hash || old.origin.order() != new.origin.order()) {
            known.push(Version {
                suites: Some(old.suites.clone()),
                times: self.times.of(old).to_vec(),
                ..Version::of(old.hash.clone(), &old.origin)
            });
        }

        let mut kept = Vec::new();
        for mut version in known {
            let in_download = new.versions.iter().position(|other| other.is_same(&version));
            // A repository has its own history, and lacks only the results.
            if new.origin.commit.is_some() && (in_download.is_none() || version.suites.is_none()) {
                continue;
            }

            version.counts = false;
            version.is_lost = !self.fetch_files(&version, &new.name, previous)?;
            let is_whole = |suites: &Vec<_>| self.grading.missing_in(suites).next().is_none();
            let is_valid = previous.is_current && !version.is_lost && version.suites.iter().all(is_whole);
            // What cannot be tested again keeps its results, for the flag.
            if !is_valid && (in_download.is_some() || !version.is_lost) {
                version.suites = None;
            }

            match in_download {
                Some(at) => new.versions[at].complete_from(version),
                None => kept.push(version),
            }
        }

        new.versions.splice(..0, kept);
        if new.origin.commit.is_none() {
            new.versions.sort_by_cached_key(Version::order);
        }
        Ok(())
    }

    /// Copies the files of a version to its own folder, unless they are there. Returns false if they are nowhere.
    fn fetch_files(self, version: &Version, name: &str, previous: Previous<'_>) -> Result<bool> {
        let [here, there] = [self.out, previous.out].map(|out| out.join("submissions"));
        let folder = here.join(earlier_folder(name, &version.id));
        if sources::exist(&folder) {
            return Ok(true);
        }

        let old_name = &previous.graded.name;
        let places =
            [there.join(earlier_folder(old_name, &version.id)), here.join(name), there.join(old_name)];
        let Some(from) = places.iter().find(|place| sources::have_hash(place, &version.id)) else {
            return Ok(false);
        };
        sources::set_aside(from, &folder)?;
        Ok(true)
    }
}
