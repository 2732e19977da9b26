//! Uploads as students and platforms make them, and hostile ones.

use std::ffi::OsStr;
use std::fs;
use std::io::{Cursor, Write};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use std::sync::LazyLock;

use format::{Files, Selection};
use proptest::prelude::*;
use proptest::sample::select;
use proptest::test_runner::RngSeed;
use tar::EntryType;

use super::node::MOST_FILE;
use super::{Content, Course, find};
use crate::grade::intake::origin::Platform;
use crate::{fixture, generate};

type Entry = (String, Vec<u8>);

const SERVER: &str = "labs/echo/src/server.rs";
const TALLY: &str = "labs/echo/src/tally.rs";

pub(in crate::grade) static COURSE: LazyLock<Course> = LazyLock::new(|| {
    let made = generate::build(fixture::course().path(), &Selection::default()).unwrap();
    let files = made.tree.0.into_iter().map(|(path, file)| (path, file.bytes)).collect();
    Course {
        handout: made.description,
        files,
        graded: ["echo".to_owned()].into(),
        needed: ["echo".to_owned()].into(),
        optional: [].into(),
    }
});

fn file(path: &str, bytes: impl AsRef<[u8]>) -> Entry {
    (path.to_owned(), bytes.as_ref().to_vec())
}

fn solution() -> Vec<Entry> {
    vec![
        file("labs/echo/src/lib.rs", &COURSE.files["labs/echo/src/lib.rs"]),
        file(SERVER, "// Zoë\nmod log;\n"),
        file("labs/echo/src/server/log.rs", "struct Log;\n"),
        file(TALLY, "struct Tally;\n"),
    ]
}

fn below(prefix: &str, entries: &[Entry]) -> Vec<Entry> {
    entries.iter().map(|(path, bytes)| file(&format!("{prefix}{path}"), bytes)).collect()
}

fn with(more: &[Entry]) -> Vec<Entry> {
    Files::from_iter([&solution(), more].concat()).into_iter().collect()
}

pub(in crate::grade) fn zip(entries: &[Entry]) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (path, bytes) in entries {
        let method =
            if bytes.is_empty() { zip::CompressionMethod::Stored } else { zip::CompressionMethod::Deflated };
        archive
            .start_file(path, zip::write::SimpleFileOptions::default().compression_method(method))
            .unwrap();
        archive.write_all(bytes).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

/// Writes the header of a tar entry without any check.
fn header(path: &[u8], kind: EntryType, size: u64) -> Vec<u8> {
    let mut header = tar::Header::new_gnu();
    header.as_old_mut().name[..path.len()].copy_from_slice(path);
    header.set_entry_type(kind);
    header.set_size(size);
    header.set_cksum();
    header.as_bytes().to_vec()
}

fn tar(entries: &[Entry]) -> Vec<u8> {
    let mut archive = Vec::new();
    for (path, bytes) in entries {
        archive.extend(header(path.as_bytes(), EntryType::Regular, bytes.len() as u64));
        archive.extend(bytes);
        archive.resize(archive.len().next_multiple_of(512), 0);
    }
    archive
}

fn packed(kind: &str, entries: &[Entry]) -> Vec<u8> {
    let (plain, mut bytes) = (tar(entries), Vec::new());
    match kind {
        "zip" => return zip(entries),
        "tar" => return plain,
        "tar.gz" => {
            flate2::write::GzEncoder::new(&mut bytes, flate2::Compression::fast()).write_all(&plain).unwrap()
        }
        "tar.bz2" => {
            bzip2::write::BzEncoder::new(&mut bytes, bzip2::Compression::fast()).write_all(&plain).unwrap()
        }
        _ => ruzstd::encoding::compress(
            &plain[..],
            &mut bytes,
            ruzstd::encoding::CompressionLevel::Uncompressed,
        ),
    }
    bytes
}

pub(in crate::grade) fn folder(entries: &[Entry]) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    for (path, bytes) in entries {
        fs::create_dir_all(dir.path().join(path).parent().unwrap()).unwrap();
        fs::write(dir.path().join(path), bytes).unwrap();
    }
    dir
}

/// Reads a class of one submission.
fn read(entries: &[Entry]) -> Result<Content, String> {
    let dir = folder(entries);
    let intake = find(&[dir.path().to_owned()], &[], None, &COURSE).unwrap();
    assert_eq!((intake.submissions.len(), intake.strays.len()), (1, 0), "{intake:?}");
    intake.submissions[0].read(&COURSE).map_err(|error| format!("{error:#}"))
}

/// Returns the names of the submissions and of the strays at a path.
fn names(dir: &tempfile::TempDir, path: &str) -> String {
    let intake = find(&[dir.path().join(path)], &[], None, &COURSE).unwrap();
    let names = intake.submissions.into_iter().map(|one| one.name);
    names.chain(intake.strays.iter().map(|stray| format!("stray {stray}"))).collect::<Vec<_>>().join(" | ")
}

const METADATA: &str = "---\nsubmission_7:\n  :submitters:\n  - :name: \"Zo\\xEB A\"\n    :sid: '01'\n    :email: z@example.org\n  \
    - :name: Bob\n    :sid:\n    :email: b@example.org\n  :created_at: &1 2026-03-02 08:00:00.5 Z\n  :history:\n  \
    - :submitters:\n    - :name: Former\n    :created_at: *1\n";

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, rng_seed: RngSeed::Fixed(31), failure_persistence: None, ..ProptestConfig::default() })]

    /// Equal trees get equal points; `tests/class/downloads.rs` compiles some.
    #[test]
    fn ordinary_ways_of_packing_give_the_same_tree(
        cut in select(&["whole", "", "labs/", "labs/echo/", "labs/echo/src/", "flat"][..]),
        top in select(&["", "labs/", "my work/", "src/Zoë/echo/", "./"][..]),
        encoding in 0..4,
        [capitals, backslashes, clutter, misnamed, bulk] in any::<[bool; 5]>(),
        archives in prop::collection::vec(select(&["zip", "zip", "tar", "tar.gz", "tar.bz2", "tar.zst"][..]), 0..3),
        platform in 0..5,
    ) {
        let mut files = if cut == "whole" { COURSE.files.clone() } else { Files::new() };
        for (path, bytes) in solution() {
            let text = String::from_utf8(bytes).unwrap();
            files.remove(&path);
            let path = if cut == "flat" { path.rsplit('/').next().unwrap() } else { path.trim_start_matches(cut) };
            files.insert(if capitals { path.replace("server", "Server") } else { path.to_owned() }, match encoding {
                0 => text.into_bytes(),
                1 => format!("\u{feff}{}", text.replace('\n', "\r\n")).into_bytes(),
                2 => format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
                _ => text.chars().map(|c| c as u8).collect(),
            });
        }
        if clutter {
            files.extend(["design.pdf", "target/labs/echo/src/server.rs", "__MACOSX/._server.rs", ".git/tally.rs"].map(|path| file(path, b"\0\xff")));
            files.insert("report.docx".to_owned(), zip(&[file("word/document.xml", "")]));
        }
        let mut entries = below(top, &Vec::from_iter(files));
        if backslashes && !archives.is_empty() {
            entries.iter_mut().for_each(|(path, _)| *path = path.replace('/', "\\"));
        }
        for kind in &archives {
            entries = vec![file(&format!("work.{}", if misnamed { "zip" } else { kind }), packed(kind, &entries))];
        }
        let class = match platform {
            0 if entries.iter().all(|(path, _)| !path.contains('/')) => {
                entries.iter().zip(50..).map(|((path, bytes), id)| file(&format!("ada_LATE_7_{id}_{path}"), bytes)).collect()
            }
            0 | 1 => below("Ada L_7_assignsubmission_file/", &entries),
            2 => below("assignment_1_export/", &[below("submission_7/", &entries), vec![file("submission_metadata.yml", METADATA)]].concat()),
            3 => below("lab-1-submissions/lab-1-ada/", &entries),
            _ => below("ada/", &entries),
        };
        let content = read(&if bulk { vec![file("download.zip", zip(&class))] } else { class }).unwrap();
        let graded: Vec<Entry> = content.tree.written.iter().map(|(path, bytes)| file(path, &*host::decode(bytes))).collect();
        let in_latin_1 = |(path, bytes): Entry| (path, String::from_utf8(bytes).unwrap().replace(|c: char| !c.is_ascii(), "\u{fffd}").into_bytes());
        let expected = if encoding == 3 { solution().into_iter().map(in_latin_1).collect() } else { solution() };
        prop_assert_eq!((graded, content.doubts), (expected, vec![]));
    }
}

/// Tools that write UTF-8 names into a zip file often do not say so. Otherwise the format's own encoding is CP437.
#[test]
fn names_are_read_without_a_guess() {
    let names = |class: &Path| {
        Vec::from_iter(
            find(&[class.to_owned()], &[], None, &COURSE)
                .unwrap()
                .submissions
                .into_iter()
                .map(|one| one.name),
        )
    };
    let work = zip(&solution());

    for (placeholder, name) in
        [("M?ller.zip", &b"M\x81ller.zip"[..]), ("M??ller.zip", "Müller.zip".as_bytes())]
    {
        let mut download = zip(&[file(placeholder, &work), file("ada.zip", &work)]);
        while let Some(at) = download.windows(name.len()).position(|bytes| bytes == placeholder.as_bytes()) {
            download[at..][..name.len()].copy_from_slice(name);
        }
        assert_eq!(names(&folder(&[file("all.zip", download)]).path().join("all.zip")), ["Müller", "ada"]);
    }

    let class = folder(&[]);
    for name in [b"M\xfcller.zip", b"M\xf6ller.zip"] {
        fs::write(class.path().join(OsStr::from_bytes(name)), &work).unwrap();
    }
    assert_eq!(names(class.path()), ["M_F6ller", "M_FCller"]);
}

#[test]
fn every_entry_of_a_class_is_a_submission_or_is_named() {
    let packed = zip(&solution());
    let uploads = [
        "ada.zip",
        "bob",
        "Zoe\u{308}.ZIP",
        "a&b.zip",
        "a_b.zip",
        "lab_1_2026_kim.zip",
        "lab_1_2026_lee.zip",
        "LATE_anon_x7Yz_9_a.zip",
        "de_vries_12_5_a.zip",
        "de_vries_LATE_12_6_a-1.zip",
        "3_LATE_13_7_a.zip",
        "team_1_900_800_a.zip",
        "zoe_14_801_2_final.zip",
        "anon_15_802_a.zip",
        "ida_16_803_a.zip",
        "__MACOSX/x",
        "grades.xlsx",
    ];
    let mut class = Vec::from(uploads.map(|name| file(name, &packed)));
    class.extend(["eve.pdf", "joe.rar", "max_3_text.html"].map(|name| file(name, "")));
    class.extend(below("ada/", &solution()));
    let expected = "3_13 | Zoë | a_b | a_b_4e012385 | ada | anon_15 | anon_x7Yz | bob | de_vries_12 | ida_16 | joe | lab_1_2026_kim | lab_1_2026_lee | max_3 | team_1_900 | zoe_14";
    let dir = folder(
        &[below("class/", &class), below("messy/", &with(&class)), vec![file("all.zip", zip(&class))]]
            .concat(),
    );
    for path in ["class", "all.zip"] {
        assert_eq!(names(&dir, path), format!("{expected} | stray eve.pdf | stray grades.xlsx"));
    }
    assert!(names(&dir, "messy").starts_with(&format!("{expected} | stray labs in messy")));
    assert_eq!([names(&dir, "class/ada"), names(&dir, "class/ada.zip")], ["ada", "ada"]);
    let twice = find(&["class", "messy"].map(|path| dir.path().join(path)), &[], None, &COURSE).unwrap();
    assert_eq!(twice.submissions.iter().filter(|one| one.name.starts_with("ada")).count(), 2);
}

#[test]
fn the_platform_is_decided_for_the_whole_download() {
    let decided = |names: &[&str], path: &str, chosen| {
        let class = Vec::from_iter(names.iter().map(|name| file(name, zip(&solution()))));
        let dir = folder(&[below("dir/", &class), vec![file("all.zip", zip(&class))]].concat());
        let intake = find(&[dir.path().join(path)], &[], chosen, &COURSE).unwrap();
        let names = Vec::from_iter(intake.submissions.into_iter().map(|one| one.name));
        format!("{:?}: {}", Vec::from_iter(intake.platforms.keys()), names.join(" "))
    };
    for (names, chosen, expected) in [
        (&["a_2026_11_12/1.zip", "a_2026_11_12/2.zip"][..], None, "[Plain]: 1 2"),
        (&["ada.zip", "bob.zip", "cy_1_2_v.zip"], None, "[Plain]: ada bob cy_1_2_v"),
        (&["ada.zip", "bob.zip", "cy_1_2_v.zip"], Some(Platform::Canvas), "[Canvas, Plain]: ada bob cy_1"),
        (&["ada_1_2_v.zip", "bob_3_4_v.zip"], Some(Platform::Plain), "[Plain]: ada_1_2_v bob_3_4_v"),
        (&["ada_2026_11_12.zip", "bob_2026_11_13.zip"], None, "[Plain]: ada_2026_11_12 bob_2026_11_13"),
        (&["hw_3_7_v.zip", "hw_3_8_v.zip", "hw_3_9_v.zip"], None, "[Plain]: hw_3_7_v hw_3_8_v hw_3_9_v"),
        (&["cs-submissions/cs-ada/a.zip", "cs-submissions/cs-b/a.zip"], None, "[Git]: cs-ada cs-b"),
    ] {
        assert_eq!(["dir", "all.zip"].map(|path| decided(names, path, chosen)), [expected; 2]);
    }
}

#[test]
fn a_link_in_the_class_is_followed_and_a_link_in_a_submission_is_not() {
    let dir = folder(
        &[below("ada/v2/", &solution()), below("bob/v2/", &solution()), vec![file("class/.keep", "")]]
            .concat(),
    );
    for (target, link) in [
        ("ada/v2", "class/ada"),
        ("bob/v2", "class/bob"),
        ("bob", "ada/v2/labs/bob"),
        ("class/.keep", "bob/v2/labs/echo/src/x.rs"),
    ] {
        std::os::unix::fs::symlink(dir.path().join(target), dir.path().join(link)).unwrap();
    }
    assert_eq!(names(&dir, "class"), "ada | bob");
    let class = find(&[dir.path().join("class")], &[], None, &COURSE).unwrap().submissions;
    assert_eq!(class[0].read(&COURSE).unwrap().notes, [""; 0]);
    assert!(class[1].read(&COURSE).unwrap_err().to_string().contains("x.rs` is a link"));
}

#[test]
fn gradescope_names_submitters_and_time() {
    let class =
        [below("submission_7/", &solution()), vec![file("submission_metadata.yml", METADATA)]].concat();
    assert_eq!(names(&folder(&class), ""), "Bob_b@example.org + Zoë A_01");
    assert_eq!(read(&class).unwrap().origin.order().0, Some(1_772_438_400));
    let results = "  :results:\n    output: |-\n      :history:\n\n      x\n  :score: 1\n";
    let abridged = super::gradescope::abridge(format!("{METADATA}{results}").as_bytes()).unwrap();
    assert!(abridged.ends_with(b"08:00:00.5 Z\n  :score: 1\n"));
}

#[test]
fn the_latest_upload_counts() {
    let first = file("ada_1_9_work.zip", zip(&solution()));
    for (second, tally, late, doubts) in [
        (file("ada_LATE_1_10_work-1.zip", zip(&with(&[file(TALLY, "new")]))), "new", true, 0),
        (file("ada_LATE_1_10_tally-2.rs", "new"), "new", true, 0),
        (file("ada_1_10_tally-0a1b2c3d-1111-4222-8333-444444444444.rs", "new"), "new", false, 0),
        (file("ada_1_10_backup.zip", zip(&with(&[file(TALLY, "new")]))), "new", false, 1),
        (file("ada_LATE_1_10_design.pdf", ""), "struct Tally;\n", false, 0),
        (file("ada_LATE_1_10_work-1.zip", "cut"), "struct Tally;\n", false, 1),
    ] {
        let content = read(&[first.clone(), second]).unwrap();
        let files = &content.tree.written;
        assert_eq!(
            (&*files[TALLY], files.len(), content.origin.late, content.doubts.len()),
            (tally.as_bytes(), 4, late, doubts)
        );
    }
}

#[test]
fn files_that_are_not_graded_spoil_nothing() {
    let built: Vec<Entry> = (0..20_001).map(|number| file(&format!("target/{number}.rs"), "")).collect();
    for upload in [
        zip(&with(&built)),
        zip(&with(&[
            file("submission.zip", zip(&[file(SERVER, "outdated")])),
            file("data.zip", "PK\x03\x04"),
        ])),
        zip(&with(&[file("notes/huge.rs", vec![b' '; 2 << 20])])),
        [
            header(b"r\xe9sum\xe9.pdf", EntryType::Regular, 0),
            header(b"labs/echo/src/.#server.rs", EntryType::Symlink, 0),
            tar(&solution()),
        ]
        .concat(),
    ] {
        let content = read(&[file("ada.zip", upload)]).unwrap();
        assert_eq!((Vec::from_iter(content.tree.written), content.doubts), (solution(), vec![]));
    }
}

#[test]
fn files_of_the_course_that_an_older_handout_had_in_src_are_not_the_students() {
    let mut handout = COURSE.handout.clone();
    for path in ["design.rs", "lab/mod.rs", "predicates/votes.rs"] {
        handout.course_files.insert(format!("labs/echo/course/{path}"), String::new());
    }
    let course = Course {
        handout,
        files: COURSE.files.clone(),
        graded: COURSE.graded.clone(),
        needed: COURSE.needed.clone(),
        optional: [].into(),
    };

    let read = |files: &[&str]| {
        let files =
            Vec::from_iter(files.iter().map(|name| file(&format!("labs/echo/src/{name}"), "// Text.")));
        let dir = folder(&below("ada/", &with(&files)));
        let intake = find(&[dir.path().to_owned()], &[], None, &course).unwrap();
        intake.submissions[0].read(&course).unwrap()
    };

    let old = read(&["design.rs", "lab.rs", "predicates/votes.rs"]);
    assert_eq!((Vec::from_iter(old.tree.written), old.notes), (solution(), vec![]));

    // A student's own module may have one of these names.
    assert!(read(&["design.rs"]).tree.written.contains_key("labs/echo/src/design.rs"));
}

#[test]
fn gaps_and_ignored_files_are_reported() {
    let about =
        r#"{"schema":1,"handout":{"version":"2025.9"},"content":"","runs":[{"suite":"echo","earned":41}]}"#;
    let mut files = vec![file(TALLY, &COURSE.files[TALLY]), file("SUBMISSION.json", about)];
    files.extend(
        [
            "labs/echo/src/lib.rs",
            "labs/echo/build.rs",
            "labs/echo/Cargo.toml",
            "tests/echo.rs",
            "labs/echo/src/\x1b[2J.rs",
            "old/labs/echo/src/lib.rs",
        ]
        .map(|path| file(path, path)),
    );
    let content = read(&below("ada/", &files)).unwrap();
    insta::assert_snapshot!(content.notes.join("\n"), @r"
    it has two versions of echo, in `./labs/` and in `./old/labs/`; the first is graded
    missing, so the skeleton is graded: labs/echo/src/server.rs
    untouched, as handed out: labs/echo/src/tally.rs
    not graded, as it is the course's: labs/echo/Cargo.toml, tests/echo.rs (no dependency can be added, whatever the compiler advises)
    not graded, as it is not a module of this handout's labs: labs/echo/build.rs, labs/echo/src/\u{1b}[2J.rs
    changed after `cargo lab submit`
    ");
    assert_eq!((content.doubts.len(), content.claimed.len(), content.tree.written.len()), (2, 1, 2));
}

#[test]
fn hostile_and_unusable_uploads_are_refused_with_reasons() {
    let sources = |count: usize, size: u64| {
        let files =
            (0..count).map(|number| file(&format!("labs/echo/src/m{number}.rs"), vec![b' '; size as usize]));
        zip(&files.collect::<Vec<_>>())
    };
    let mut linked = zip::ZipWriter::new(Cursor::new(Vec::new()));
    linked.add_symlink(SERVER, "elsewhere", zip::write::SimpleFileOptions::default()).unwrap();
    let mut uploads = vec![
        (sources(1, MOST_FILE + 1), "is larger than 1024 KiB"),
        (sources(5, MOST_FILE), "more than 4 MiB of sources"),
        (sources(20_001, 0), "more than 20000 files"),
        (header(b"target/x", EntryType::Regular, 5 << 30), "unpacks to too much"),
        (
            [header(b"x", EntryType::GNULongName, 1 << 30), vec![b'a'; 4 << 20]].concat(),
            "unpacks to too much",
        ),
        (header(SERVER.as_bytes(), EntryType::Symlink, 0), "is a link"),
        (linked.finish().unwrap().into_inner(), "is a link"),
        ((0..4).fold(zip(&solution()), |inner, _| zip(&[file("a.zip", inner)])), "nested too deeply"),
        (b"PK\x03\x04 cut".to_vec(), "a damaged zip archive"),
        (Vec::new(), "no archive"),
        (b"Rar!\x1a\x07".to_vec(), "RAR archives are not read"),
        (zip(&[file("labs/other/src/server.rs", "")]), "none of the files that students write"),
        (
            zip(&[file("a/echo/src/server.rs", "1"), file("b/echo/src/server.rs", "2")]),
            "two versions of echo",
        ),
        (zip(&with(&[file("SUBMISSION.json", r#"{"schema":9}"#)])), "newer format 9"),
    ];
    for path in
        ["../../x.rs", "/x.rs", "..\\x.pdf", "C:\\x.rs", "target/../../x", "labs/echo/src/../../../../x.rs"]
    {
        uploads.extend(
            ["zip", "tar.gz"]
                .map(|kind| (packed(kind, &with(&[file(path, "")])), "leads out of the archive")),
        );
    }
    for (upload, reason) in uploads {
        let refusal = read(&[file("eve_1_2_work.zip", upload)]).unwrap_err();
        assert!(refusal.contains(reason), "{refusal} lacks {reason}");
    }
}
