//! Updates of small handouts: what happens to each file, to dependencies, and when nothing can be done.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use super::{Update, UpdateError};
use crate::handout::{Edition, Handout};
use crate::hash::hash;
use crate::vendor::{VENDORED, vendor_serves};

fn update(copy: &Path, new: &Path, dry_run: bool) -> Result<Vec<String>, UpdateError> {
    Update::of(copy)?.bring_to(new, dry_run)
}

/// The files of a version of the handout: the course's, and those of the students.
type Texts = BTreeMap<&'static str, String>;

fn texts(version: u32) -> Texts {
    let mut texts: Texts = [
        ("Cargo.toml", "[workspace]"),
        ("Cargo.lock", "version = 4\n"),
        (".cargo/config.toml", "[alias]\n"),
        ("README.md", "the labs\n"),
        ("tests/a.rs", "tests\n"),
        ("labs/a/src/client.rs", "skeleton of the client\n"),
        ("labs/a/src/server.rs", "skeleton of the server\n"),
    ]
    .map(|(path, text)| (path, text.to_owned()))
    .into();
    if version > 1 {
        for path in ["README.md", "tests/a.rs", "labs/a/src/client.rs", "labs/a/src/server.rs"] {
            texts.entry(path).or_default().push_str("changed\n");
        }
    }
    texts
}

fn put(root: &Path, path: &str, text: &str) {
    fs::create_dir_all(root.join(path).parent().unwrap()).unwrap();
    fs::write(root.join(path), text).unwrap();
}

/// Writes a version of the handout.
fn handout(root: &Path, version: &str, texts: &Texts) {
    let hashes = |students: bool| -> BTreeMap<String, String> {
        let of = texts
            .iter()
            .filter(|(path, _)| (path.contains("/src/") && !path.ends_with("/lib.rs")) == students);
        of.map(|(path, text)| ((*path).to_owned(), hash(text.as_bytes()))).collect()
    };
    let all =
        |paths: &[&str]| hash(paths.iter().map(|path| texts[path].as_str()).collect::<String>().as_bytes());
    let edition = Edition {
        version: version.to_owned(),
        hash: all(&["README.md", "tests/a.rs", "Cargo.lock"]),
        grading_hash: all(&["tests/a.rs"]),
    };
    let handout = Handout {
        labs: vec!["a".to_owned()],
        student_files: hashes(true),
        course_files: hashes(false),
        ..Handout::new(edition)
    };
    for (path, text) in texts {
        put(root, path, text);
    }
    put(root, Handout::FILE, &handout.to_json().unwrap());
}

fn said(copy: &Path, new: &Path) -> Result<String, String> {
    let said = update(copy, new, false).map(|lines| lines[1..].join("\n"));
    said.map_err(|error| error.to_string().replace(&*copy.parent().unwrap().to_string_lossy(), "HOME"))
}

#[test]
fn the_courses_files_change_and_the_students_stay() {
    let dir = tempfile::tempdir().unwrap();
    let home = dir.path();
    let (copy, new) = (home.join("copy"), home.join("new"));
    handout(&copy, "1", &texts(1));
    handout(&new, "2", &texts(2));
    put(&copy, "labs/a/src/server.rs", "mine\n");
    put(&copy, "labs/a/src/server/log.rs", "mine as well\n");
    put(&copy, "README.md", "my notes\n");
    let before = fs::read(copy.join("HANDOUT.json")).unwrap();
    assert!(update(&copy, &new, true).unwrap()[1].starts_with("2 files would be written"));
    assert_eq!(fs::read(copy.join("HANDOUT.json")).unwrap(), before);
    insta::assert_snapshot!(said(&copy, &new).unwrap(), @"
    2 files written, 0 removed
    still as it was handed out, so renewed: labs/a/src/client.rs
    replaced although you changed it: README.md (your versions are in .set-aside/yours)
    yours, and it stays: labs/a/src/server.rs; the course changed its skeleton, the new one is .set-aside/skeletons/labs/a/src/server.rs
    GRADING CHANGES: tests/a.rs
    ");
    let read = |path: &str| fs::read_to_string(copy.join(path)).unwrap();
    assert_eq!(read("labs/a/src/server.rs"), "mine\n");
    assert_eq!(read("labs/a/src/server/log.rs"), "mine as well\n");
    assert_eq!(read(".set-aside/skeletons/labs/a/src/server.rs"), texts(2)["labs/a/src/server.rs"]);
    assert_eq!(read(".set-aside/yours/README.md"), "my notes\n");
    assert_eq!(read("tests/a.rs"), texts(2)["tests/a.rs"]);
    assert_eq!(Handout::read(&copy).unwrap(), Handout::read(&new).unwrap());
    insta::assert_snapshot!(said(&copy, &new).unwrap(), @"
    0 files written, 0 removed
    grading does not change
    ");
    // A second version keeps what was kept aside of the first.
    let mut third = texts(2);
    third.insert("README.md", "again\n".to_owned());
    handout(&new, "3", &third);
    put(&copy, "README.md", "my other notes\n");
    insta::assert_snapshot!(said(&copy, &new).unwrap(), @"
    0 files written, 0 removed
    replaced although you changed it: README.md (your versions are in .set-aside/yours)
    grading does not change
    ");
    assert_eq!(read(".set-aside/yours/README.md"), "my notes\n");
    assert_eq!(read(".set-aside/yours/README.md.2"), "my other notes\n");
}

#[test]
fn a_design_page_and_notes_on_an_unchanged_page_stay() {
    let dir = tempfile::tempdir().unwrap();
    let (copy, new) = (dir.path().join("copy"), dir.path().join("new"));
    let design = "labs/a/docs/design.md";
    let mut files = texts(1);
    files.insert(design, "questions\n".to_owned());
    handout(&copy, "1", &files);
    put(&copy, design, "my answers\n");
    put(&copy, "README.md", "my notes\n");

    files.insert(design, "more questions\n".to_owned());
    handout(&new, "2", &files);
    insta::assert_snapshot!(said(&copy, &new).unwrap(), @"
    0 files written, 0 removed
    yours, and it stays: labs/a/docs/design.md; the course changed its skeleton, the new one is .set-aside/skeletons/labs/a/docs/design.md
    grading does not change
    ");
    let read = |path: &str| fs::read_to_string(copy.join(path)).unwrap();
    assert_eq!([read(design), read("README.md")], ["my answers\n", "my notes\n"]);
}

#[test]
fn dependencies_in_the_copy_are_never_missing() {
    let dir = tempfile::tempdir().unwrap();
    let home = dir.path();
    let (copy, new) = (home.join("copy"), home.join("new"));
    let mut first = texts(1);
    let package = |name: &str| {
        format!(
            "\n[[package]]\nname = \"{name}\"\nversion = \"1.0.0\"\nsource = \"registry\"\nchecksum = \"sum of {name}\"\n"
        )
    };
    first.entry("Cargo.lock").or_default().push_str(&package("one"));
    let vendor = |root: &Path, names: &[&str]| {
        for name in names {
            let sums = format!("{{\"files\":{{}},\"package\":\"sum of {name}\"}}");
            put(root, &format!("vendor/{name}-1.0.0/.cargo-checksum.json"), &sums);
        }
        let config = fs::read_to_string(root.join(".cargo/config.toml")).unwrap();
        put(root, ".cargo/config.toml", &(config + VENDORED + "[source.crates-io]\n"));
    };
    handout(&copy, "1", &first);
    vendor(&copy, &["one"]);
    let settings = || fs::read_to_string(copy.join(".cargo/config.toml")).unwrap();

    // The same dependencies: they stay, and cargo is still told of them.
    let mut second = texts(2);
    second.insert("Cargo.lock", first["Cargo.lock"].clone());
    second.insert(".cargo/config.toml", "[alias]\nlab = \"run\"\n".to_owned());
    handout(&new, "2", &second);
    said(&copy, &new).unwrap();
    assert_eq!(settings(), second[".cargo/config.toml"].clone() + VENDORED + "[source.crates-io]\n");

    // Others, which the new handout does not bring along.
    second.entry("Cargo.lock").or_default().push_str(&package("two"));
    handout(&new, "3", &second);
    let before = Handout::read(&copy).unwrap();
    let error = said(&copy, &new).unwrap_err();
    assert!(error.contains("Nothing was changed. Ask the course"), "{error}");
    assert_eq!(Handout::read(&copy).unwrap(), before);
    assert_eq!(fs::read_to_string(copy.join("Cargo.lock")).unwrap(), first["Cargo.lock"]);
    assert!(copy.join("vendor/one-1.0.0").exists());

    vendor(&new, &["one", "two"]);
    said(&copy, &new).unwrap();
    assert!(copy.join("vendor/one-1.0.0").exists() && copy.join("vendor/two-1.0.0").exists());
    assert_eq!(settings(), fs::read_to_string(new.join(".cargo/config.toml")).unwrap());
    assert!(vendor_serves(&copy, &second["Cargo.lock"]));
}

#[test]
fn refusals_say_what_to_do() {
    let dir = tempfile::tempdir().unwrap();
    let home = dir.path();
    let (copy, new) = (home.join("copy"), home.join("new"));
    handout(&copy, "1", &texts(1));
    insta::assert_snapshot!(said(&copy, &copy).unwrap_err(), @"that is your copy itself; unpack the new handout beside it, and name that folder");
    fs::create_dir(&new).unwrap();
    insta::assert_snapshot!(said(&copy, &new).unwrap_err(), @"`HOME/new` is not a copy of a handout: it has no `HANDOUT.json`; the folder that the course gave you has one");
    handout(&new, "2", &texts(2));
    put(&new, "tests/a.rs", "easier tests\n");
    insta::assert_snapshot!(said(&copy, &new).unwrap_err(), @"`HOME/new/tests/a.rs` is not as the course made it; get the new handout again, and do not work in it before");
    let mut outside = texts(2);
    outside.insert("../outside.md", String::new());
    handout(&new, "2", &outside);
    insta::assert_snapshot!(said(&copy, &new).unwrap_err(), @"`HOME/new/../outside.md` is not as the course made it; get the new handout again, and do not work in it before");
    let before = texts(1);
    assert!(before.iter().all(|(path, text)| fs::read_to_string(copy.join(path)).unwrap() == **text));
}

#[test]
fn a_choice_and_own_tests_stay_and_line_ends_are_no_change() {
    let dir = tempfile::tempdir().unwrap();
    let (copy, new) = (dir.path().join("copy"), dir.path().join("new"));
    let (replica, own) = ("labs/c/replica/Cargo.toml", "labs/a/examples/my_a.rs");
    let manifest = |version: u32, lab: &str| {
        format!(
            "# {version}: \"../../a/src/x.rs\", \"../../b/src/x.rs\"\n[lib]\npath = \"../../{lab}/src/x.rs\"\n"
        )
    };
    for (root, version) in [(&copy, 1), (&new, 2)] {
        let mut texts = texts(version);
        texts.extend([(replica, manifest(version, "b")), (own, "given".to_owned())]);
        handout(root, &version.to_string(), &texts);
        for (path, text) in texts {
            put(root, path, &text.replace('\n', "\r\n"));
        }
    }
    put(&copy, replica, &manifest(1, "a"));
    put(&copy, own, "mine");
    let report = update(&copy, &new, false).unwrap().join("\n");
    assert!(report.contains("5 files written") && !report.contains("you"), "{report}");
    let read = |path: &str| fs::read_to_string(copy.join(path)).unwrap();
    assert_eq!([read(replica), read(own)], [&*manifest(2, "a"), "mine"]);
}

#[test]
fn declarations_of_modules_stay_and_empty_folders_go() {
    const LIB: &str = "labs/a/src/lib.rs";
    let dir = tempfile::tempdir().unwrap();
    let [copy, new] = ["copy", "new"].map(|name| dir.path().join(name));
    let mut old_texts = texts(1);
    old_texts.insert(LIB, "//! Old.\n\nmod client;\nmod server;\n".to_owned());
    for path in ["tools/old/deep/a.rs", "tools/used/b.rs"] {
        old_texts.insert(path, String::new());
    }
    let mut new_texts = texts(1);
    new_texts.insert(LIB, "//! New.\n\nmod client;\nmod server;\n".to_owned());
    handout(&copy, "1", &old_texts);
    handout(&new, "2", &new_texts);
    put(&copy, LIB, "//! Old.\r\n\r\nmod client;\r\nmod gone;\r\nmod server;\r\npub mod util;\r\n");
    put(&copy, "labs/a/src/util/mod.rs", "mine\n");
    put(&copy, "tools/used/notes.txt", "mine\n");

    insta::assert_snapshot!(said(&copy, &new).unwrap(), @"
    0 files written, 2 removed
    replaced, except for `pub mod util;`: labs/a/src/lib.rs (your versions are in .set-aside/yours)
    grading does not change
    ");
    let updated = "//! New.\npub mod util;\nmod client;\nmod server;\n";
    assert_eq!(fs::read_to_string(copy.join(LIB)).unwrap(), updated);
    assert!(!copy.join("tools/old").exists());
    assert!(copy.join("tools/used/notes.txt").exists());

    assert_eq!(said(&copy, &new).unwrap(), "0 files written, 0 removed\ngrading does not change");
    assert_eq!(fs::read_to_string(copy.join(LIB)).unwrap(), updated);
}
