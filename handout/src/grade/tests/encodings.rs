//! Names keep their letters, or the file is refused.

use std::fs;

use encoding_rs::{MACINTOSH, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252};
use portable::output::RECORD;

use super::folder::Folder;
use crate::grade::intake::tests::{folder, zip};
use crate::grade::mark;

fn utf_16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

fn graded() -> Folder {
    let mut out = Folder::new("id,name,Grade\na,Zoë,", "");
    out.grade(&[("a.zip", 30)]);
    out
}

#[test]
fn a_roster_is_unicode_or_is_refused() {
    let out = graded();
    let outcome = out.prepare().outcome;
    let mark_with = |bytes: &[u8]| {
        fs::write(out.path().join("export.csv"), bytes).unwrap();
        mark(out.path(), &outcome).map_err(|error| format!("{error:#}"))
    };

    for (encoding, name) in [
        (WINDOWS_1250, "Łukasz Dvořák"),
        (WINDOWS_1251, "Иван Петров"),
        (WINDOWS_1252, "Zoë Müller"),
        (MACINTOSH, "Zoë Müller"),
    ] {
        let roster = format!("id,name,Grade\r\na,{name},\r\n");
        let marked = format!("\u{feff}{roster}");
        for bytes in
            [roster.as_bytes(), marked.as_bytes(), &utf_16(&marked), roster.replace('\n', "").as_bytes()]
        {
            assert_eq!(mark_with(bytes), Ok(true));
            assert_eq!(out.read("gradebook.csv"), format!("\u{feff}id,name,Grade\na,{name},30\n"));
        }

        for bytes in [&*encoding.encode(&roster).0, &utf_16(&roster)] {
            let error = mark_with(bytes).unwrap_err();
            assert!(error.contains("export.csv`: it is not UTF-8; save it as UTF-8"), "{error}");
            assert!(!out.path().join("gradebook.csv").exists());
        }
    }
}

#[test]
fn marks_that_an_earlier_release_could_read_are_converted_once() {
    let marks = "[[deduct]]\nsubmissions = ['Zoë']\npoints = 5\nwhy = 'a € short'\n";
    for bytes in
        [WINDOWS_1252.encode(marks).0.into_owned(), utf_16(marks), marks.replace('\n', "\r").into_bytes()]
    {
        let out = graded();
        let outcome = out.prepare().outcome;
        let file = out.path().join("marks.toml");
        fs::write(&file, &bytes).unwrap();
        let error = format!("{:#}", mark(out.path(), &outcome).unwrap_err());
        assert!(error.contains("marks.toml"), "{error}");

        fs::remove_file(out.path().join(RECORD)).unwrap();
        assert!(mark(out.path(), &outcome).unwrap());
        assert_eq!(out.read("marks.toml"), marks);
        assert_eq!(fs::read(file.with_extension("original.toml")).unwrap(), bytes);
        assert_eq!(out.last_column("gradebook.csv"), ["25"]);
    }
}

#[test]
fn an_upload_that_an_earlier_release_decoded_otherwise_is_not_new() {
    let upload = |comment: &[u8]| {
        let files = [("server", comment), ("tally", b"// 30")];
        let files = files.map(|(name, bytes)| (format!("labs/echo/src/{name}.rs"), bytes.to_vec()));
        folder(&[("a.zip".to_owned(), zip(&files))])
    };

    for bytes in [b"// Zo\xeb".to_vec(), utf_16("// Zoë")] {
        let mut out = Folder::new("id,Grade\na,", "");
        out.grade_path(upload("// Zoë".as_bytes()).path());
        out.again("a", Some(40)).unwrap().gives("40", "");

        out.grade_path(upload(&bytes).path()).gives("40", "");
        out.grade_path(upload(b"// New, Zo\xeb").path()).gives("30?", "a new upload counts");
    }
}
