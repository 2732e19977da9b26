//! Puts a class together from its shards, as if one machine had graded it.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Context, Result, bail};

use crate::grade::intake::names::KnownNames;
use crate::grade::intake::origin::Origin;
use crate::grade::marks::{self, Marks};
use crate::grade::options::Outcome;
use crate::grade::report::publish::{publish, tie_before_grading};
use crate::grade::review::students;
use crate::grade::review::ties::Ties;
use crate::grade::roster::Roster;
use crate::grade::run::sources;
use crate::grade::run::uploads::{Previous, Uploads};
use crate::grade::store::downloads::Downloads;
use crate::grade::store::earlier::{self, Earlier};
use crate::grade::store::grades::{Graded, Grading};
use crate::grade::store::log::{self, Log};
use crate::grade::store::shard::{self, Shard};
use crate::grade::{folder, migration};

/// The results of a shard.
#[derive(Debug)]
struct Part {
    folder: PathBuf,
    shard: Shard,
    /// The same for all shards.
    grading: Grading,
    graded: BTreeMap<String, Graded>,
}

/// Merges folders of results, one of each shard, into a new one; returns true if all submissions have results.
pub(crate) fn run(folders: &[PathBuf], out: &Path, resume: bool, outcome: &Outcome) -> Result<bool> {
    folder::claim(out)?;
    let done = merge(folders, out, resume, outcome);
    if resume { super::or_withdraw_grades(out, done) } else { done }
}

fn merge(folders: &[PathBuf], out: &Path, resume: bool, outcome: &Outcome) -> Result<bool> {
    let started = Instant::now();
    let parts: Vec<Part> = folders.iter().map(|folder| Part::read(folder)).collect::<Result<_>>()?;
    let grading = check(&parts)?;
    let roster = Roster::read(&outcome.gradebook, &[out, &parts[0].folder])?;
    fs::create_dir_all(out).with_context(|| format!("cannot make `{}`", out.display()))?;
    tie_before_grading(out, Some(&parts[0].folder))?;
    let mut log = Log::open(out, grading, resume)?;
    folder::withdraw_grades(out)?;
    // Both are the same for all shards.
    let first = &parts[0].folder;
    Earlier::keep(Earlier::kept(first)?.as_ref(), out)?;
    marks::take_along(first, out)?;
    // The marks' problems are reported with the grades.
    let marks = Marks::read(out).ok().flatten().unwrap_or_default();
    let graded = under_known_names(&parts, &log, &marks, roster.as_ref())?;
    let mut downloads = Downloads::read(&[out])?;
    downloads.merge(parts.iter().map(|part| Downloads::read(&[&part.folder])).collect::<Result<_>>()?);
    // The shards know nothing of the files that `regrade` has added, which are from no download.
    downloads
        .withdraw(&mut log, out, |old| !graded.contains_key(&old.name) && !old.origin.download.is_empty())?;
    shard::keep_class(graded.keys().map(String::as_str), out)?;
    let times = Ties::read(out)?.times;
    for (name, (files, mut one)) in graded {
        if let Some(own) = log.latest(&name).filter(|_| one.carried.is_none()) {
            let previous = Previous { graded: own, out, is_current: own.carried.is_none() };
            Uploads { out, grading, times: &times }.keep(&mut one, previous)?;
        }
        if log.get(&name).is_none_or(|own| *own != one && one.carried.is_none()) {
            let place = out.join("submissions").join(name);
            sources::copy_all(&files, &place)?;
            log.add(one)?;
        }
    }
    Ok(publish(out, roster.as_ref())?.summarize(started, outcome.strict))
}

/// Returns the records of all shards with their folders, under the names that the merged class has for their authors.
fn under_known_names(
    parts: &[Part],
    log: &Log,
    marks: &Marks,
    roster: Option<&Roster>,
) -> Result<BTreeMap<String, (PathBuf, Graded)>> {
    let all = || parts.iter().flat_map(|part| part.graded.values().map(move |one| (part, one)));
    let logged = &BTreeMap::from_iter(log.all().map(|one| (one.name.clone(), one.clone())));
    let may_be_groups = &|old: &Origin, new: &Origin| students::may_be_groups([old, new], marks, roster);

    // A shard keeps what a download under another name lacks, and so may have the old name too.
    let current = shard::read_class(&parts[0].folder)?;
    let class = all().filter(|(_, one)| current.contains(&one.name) || !logged.contains_key(&one.name));
    let changed =
        KnownNames { logged, may_be_groups }.changed(class.map(|(_, one)| (&one.name, &one.origin)));

    let record = |(part, one): (&Part, &Graded)| {
        (one.name.clone(), (part.folder.join("submissions").join(&one.name), one.clone()))
    };
    let mut records = BTreeMap::from_iter(all().map(record));
    for (name, old) in changed {
        let (files, mut one) = records.remove(&name).expect("the name is that of a record");
        one.name.clone_from(&old.name);
        one.origin.follow(&old.origin);
        records.insert(old.name.clone(), (files, one));
    }
    Ok(records)
}

impl Part {
    fn read(folder: &Path) -> Result<Self> {
        let (mut grading, graded) = log::read(&folder.join(log::FILE))?;
        migration::convert_marks(folder)?;
        let Some(shard) = grading.shard.take() else {
            bail!("`{}` has the results of a whole class, not of a shard", folder.display())
        };
        Ok(Self { folder: folder.to_owned(), shard, grading, graded })
    }
}

/// Returns the grading that all parts share.
///
/// # Errors
///
/// They are not one whole class, graded in one way.
fn check(parts: &[Part]) -> Result<&Grading> {
    let first = parts.first().context("no shard is given")?;
    let mut by_number: BTreeMap<u32, &Part> = BTreeMap::new();
    for part in parts {
        let (folder, other) = (part.folder.display(), first.folder.display());
        if part.shard.of != first.shard.of {
            bail!("`{folder}` is shard {}, and `{other}` is shard {}", part.shard, first.shard);
        }
        if let Some(twice) = by_number.insert(part.shard.number, part) {
            bail!("`{}` and `{folder}` are both shard {}", twice.folder.display(), part.shard);
        }
        if part.grading != first.grading {
            let what =
                part.grading.differences(&first.grading).next().unwrap_or("the handouts differ".into());
            bail!("`{folder}` was graded in another way than `{other}`: {what}");
        }
        for file in [earlier::FILE, marks::FILE] {
            let [this, that] = [part, first].map(|part| fs::read(part.folder.join(file)).ok());
            if this != that {
                bail!("`{folder}` and `{other}` differ in `{file}`");
            }
        }
    }
    let of = first.shard.of;
    let missing: Vec<String> = (1..=of)
        .filter(|number| !by_number.contains_key(number))
        .map(|number| Shard { number, of }.to_string())
        .collect();
    if !missing.is_empty() {
        bail!("without a folder of results: shard {}", missing.join(", "));
    }
    // A shard may have ended early, or before a submission arrived that another one has seen.
    let mut class = Vec::new();
    for part in parts {
        class.extend(shard::read_class(&part.folder)?);
    }
    for name in class {
        let shard = Shard::holding(&name, of);
        if !by_number[&shard.number].graded.contains_key(&name) {
            bail!("shard {shard} has no result of `{name}`; run it again with --resume");
        }
    }
    Ok(&first.grading)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CLASS: [&str; 6] = ["ada", "bob", "eve", "joe", "kim", "zoe"];

    /// Folders of results of a class, as if each of three machines had graded a shard. `change` makes the second one differ.
    fn shards(change: impl Fn(&mut Grading)) -> (tempfile::TempDir, Vec<PathBuf>) {
        let dir = tempfile::tempdir().unwrap();
        let folders = (1..=3).map(|number| {
            let out = dir.path().join(number.to_string());
            let shard = Shard { number, of: 3 };
            let mut grading = Grading { shard: Some(shard), ..Grading::example([]) };
            if number == 2 {
                change(&mut grading);
            }
            fs::create_dir(&out).unwrap();
            let mut log = Log::open(&out, &grading, false).unwrap();
            for name in CLASS.into_iter().filter(|name| shard.has(name)) {
                log.add(Graded::example(name, Vec::new())).unwrap();
                fs::create_dir_all(out.join("submissions").join(name)).unwrap();
                fs::write(out.join("submissions").join(name).join("echo-output.txt"), name).unwrap();
            }
            shard::keep_class(CLASS.into_iter(), &out).unwrap();
            out
        });
        let folders = folders.collect();
        (dir, folders)
    }

    fn merged(folders: &[PathBuf], dir: &Path) -> Result<Vec<String>> {
        let out = dir.join("class");
        run(folders, &out, true, &Outcome::default())?;
        let (_, graded) = log::read(&out.join(log::FILE))?;
        for name in graded.keys() {
            let output = fs::read_to_string(out.join("submissions").join(name).join("echo-output.txt"))?;
            assert_eq!(output, *name);
        }
        Ok(graded.into_keys().collect())
    }

    #[test]
    fn a_class_is_whole_again_in_any_order_and_grows() {
        let (dir, mut folders) = shards(|_| ());
        folders.rotate_left(1);
        assert_eq!(merged(&folders, dir.path()).unwrap(), CLASS);
        // Somebody was late, and one machine has seen it.
        let late = folders.iter().position(|folder| folder.ends_with("1")).unwrap();
        shard::keep_class(CLASS.into_iter().chain(["late"]), &folders[late]).unwrap();
        let missing = merged(&folders, dir.path()).unwrap_err().to_string();
        let shard = Shard::holding("late", 3);
        assert_eq!(missing, format!("shard {shard} has no result of `late`; run it again with --resume"));
        let out = dir.path().join(shard.number.to_string());
        let grading = Grading { shard: Some(shard), ..Grading::example([]) };
        Log::open(&out, &grading, true).unwrap().add(Graded::example("late", Vec::new())).unwrap();
        fs::create_dir_all(out.join("submissions/late")).unwrap();
        fs::write(out.join("submissions/late/echo-output.txt"), "late").unwrap();
        assert_eq!(merged(&folders, dir.path()).unwrap().len(), 7);
    }

    #[test]
    fn what_is_not_one_whole_class_is_named_and_refused() {
        let refusal = |folders: &[PathBuf], dir: &Path| {
            let error = merged(folders, dir).unwrap_err().to_string();
            assert!(!dir.join("class").exists(), "{error}");
            error.replace(&format!("{}/", dir.display()), "")
        };
        let differs = |change: fn(&mut Grading)| {
            let (dir, folders) = shards(change);
            refusal(&folders, dir.path())
        };
        insta::assert_snapshot!(differs(|grading| grading.grading_hash = "c".to_owned()), @"`2` was graded in another way than `1`: the handout's grading hash was `b` and is `c`");
        insta::assert_snapshot!(differs(|grading| grading.version = "2".to_owned()), @"`2` was graded in another way than `1`: the handouts differ");
        insta::assert_snapshot!(differs(|grading| grading.only = vec!["t12".to_owned()]), @"`2` was graded in another way than `1`: `--tests` was `` and is `t12`");
        insta::assert_snapshot!(differs(|grading| grading.shard = None), @"`2` has the results of a whole class, not of a shard");
        insta::assert_snapshot!(differs(|grading| grading.shard = Some(Shard { number: 3, of: 3 })), @"`2` and `3` are both shard 3/3");
        insta::assert_snapshot!(differs(|grading| grading.shard = Some(Shard { number: 2, of: 4 })), @"`2` is shard 2/4, and `1` is shard 1/3");

        let (dir, folders) = shards(|_| ());
        insta::assert_snapshot!(refusal(&folders[..1], dir.path()), @"without a folder of results: shard 2/3, 3/3");
        fs::write(folders[1].join(marks::FILE), "").unwrap();
        insta::assert_snapshot!(refusal(&folders, dir.path()), @"`2` and `1` differ in `marks.toml`");
        fs::remove_file(folders[1].join(marks::FILE)).unwrap();
        // The machine was stopped while it wrote its last result.
        let name = CLASS.into_iter().rfind(|name| Shard::holding(name, 3).number == 3).unwrap();
        let log = fs::read(folders[2].join(log::FILE)).unwrap();
        fs::write(folders[2].join(log::FILE), &log[..log.len() - 1]).unwrap();
        assert_eq!(
            refusal(&folders, dir.path()),
            format!("shard 3/3 has no result of `{name}`; run it again with --resume")
        );
    }
}
