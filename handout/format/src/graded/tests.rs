//! The graded tree of a course with two interchangeable labs, and a third that is built on either.

use super::{Files, GradedTree};
use crate::choice::Choice;
use crate::handout::Handout;
use crate::hash::hash;

const ROOT: &str = "//! A lab.\n\nmod server;\nmod timer;\n\npub use framework::safe;\n";
const LIB: &str = "labs/raft/src/lib.rs";
const SERVER: &str = "labs/raft/src/server.rs";
const UTIL: &str = "labs/raft/src/util.rs";
const REPLICA: &str = "labs/store/replica/Cargo.toml";
const MANIFEST: &str =
    "[lib]\n# Or \"../../paxos/src/replicated.rs\".\npath = \"../../raft/src/replicated.rs\"\n";

fn files(texts: &[(&str, &str)]) -> Files {
    texts.iter().map(|(path, text)| ((*path).to_owned(), text.as_bytes().to_vec())).collect()
}

/// Builds the tree, and checks that the grader gets the same one from the files that `submit` packs.
fn graded(copy: &[(&str, &str)]) -> GradedTree {
    let given = files(&[(LIB, ROOT), ("labs/raft/src/replicated.rs", ROOT), (REPLICA, MANIFEST)]);
    let skeletons =
        [SERVER, "labs/raft/src/timer/mod.rs", "labs/paxos/src/server.rs", "labs/store/src/server.rs"];
    let skeletons = files(&skeletons.map(|path| (path, "todo!()\n")));
    let hashes = |files: &Files| files.iter().map(|(path, bytes)| (path.clone(), hash(bytes))).collect();
    let handout = Handout {
        labs: ["paxos", "raft", "store"].map(str::to_owned).to_vec(),
        student_files: hashes(&skeletons),
        course_files: hashes(&given),
        ..Handout::default()
    };
    let course = given.into_iter().chain(skeletons).collect();
    let tree = GradedTree::new(&handout, &course, &files(copy));
    let again = GradedTree::new(&handout, &course, &tree.taken);
    assert_eq!((&again.written, &again.removed, again.hash()), (&tree.written, &tree.removed, tree.hash()));
    tree
}

fn text<'a>(tree: &'a GradedTree, path: &str) -> Option<&'a str> {
    tree.written.get(path).map(|bytes| str::from_utf8(bytes).unwrap())
}

#[test]
fn modules_move_in_both_directions_and_in_any_letter_case() {
    let tree = graded(&[
        ("labs/raft/src/Server/Mod.RS", "mod log;"),
        ("labs/raft/src/Server/Log.rs", ""),
        ("labs/raft/src/timer.rs", ""),
    ]);
    assert_eq!(Vec::from_iter(&tree.removed), [SERVER, "labs/raft/src/timer/mod.rs"]);
    let written = ["server/log.rs", "server/mod.rs", "timer.rs"].map(|file| format!("labs/raft/src/{file}"));
    assert_eq!(Vec::from_iter(tree.written.into_keys()), written);
    let tree = graded(&[(SERVER, "#[path = \"Log.rs\"]\nmod log;"), ("labs/raft/src/Log.rs", "")]);
    assert_eq!(text(&tree, "labs/raft/src/Log.rs"), Some(""));
}

#[test]
fn only_declarations_of_own_modules_are_taken_from_a_file_of_the_course() {
    let changed = "#[macro_use]\nmod util; // mine\nmod server;\nmod framework;\n#[cfg(test)]\nmod tests;\n\
                   pub use util::Helper;\npub use util::safe;\npub use util::*;\nfn other() {}\n";
    let tree = graded(&[
        (LIB, changed),
        (UTIL, ""),
        ("labs/raft/src/framework.rs", ""),
        ("labs/raft/src/tests.rs", ""),
    ]);
    let expected = ROOT.replacen("\n\n", "\n#[macro_use] mod util; pub(crate) use util::{Helper};\n", 1);
    assert_eq!(text(&tree, LIB), Some(&*expected));
    let tree = graded(&[(LIB, "fn safe() {}"), (SERVER, "")]);
    assert_eq!((text(&tree, LIB), &tree.ignored), (None, &vec![LIB.to_owned()]));
}

#[test]
fn a_module_is_declared_if_it_is_used_and_its_declaration_was_not_handed_in() {
    let tree = graded(&[
        (SERVER, "use crate::{Context, util::x}; // crate::old"),
        (UTIL, ""),
        ("labs/raft/src/old.rs", "not Rust"),
    ]);
    for root in [LIB, "labs/raft/src/replicated.rs"] {
        assert_eq!(text(&tree, root), Some(&*ROOT.replacen("\n\n", "\nmod util;\n", 1)));
    }
}

#[test]
fn a_choice_is_stated_or_inferred() {
    let on_paxos = MANIFEST.replace("raft", "paxos");
    let (raft, paxos, store) =
        ((SERVER, ""), ("labs/paxos/src/server.rs", ""), ("labs/store/src/server.rs", ""));
    let edited = "[package]\r\nbuild = 'x.rs'\r\n[lib]\r\n#path = '../../raft/src/replicated.rs'\r\n path='../../paxos/src/replicated.rs'\r\n";
    for (copy, expected, doubts) in [
        (&[raft, paxos, store, (REPLICA, edited)][..], Some(&*on_paxos), 0),
        (&[raft, paxos, store, (REPLICA, MANIFEST)], None, 0),
        (&[(SERVER, "// An older skeleton.\ntodo!()"), paxos, store], Some(&*on_paxos), 0),
        (&[raft, store], None, 0),
        (&[raft, store, (REPLICA, "[lib]\npath = \"/elsewhere/src/replicated.rs\"")], None, 0),
        (&[raft, paxos, store], None, 1),
    ] {
        let tree = graded(copy);
        assert_eq!((text(&tree, REPLICA), tree.doubts.len()), (expected, doubts), "{copy:?}");
    }
}

#[test]
fn the_course_decides_whether_the_stand_in_is_graded() {
    for earns in [false, true] {
        let offer =
            format!("other = \"../ideal/src/replicated.rs\"\nideal-earns-points = {earns}\n{MANIFEST}");
        let choice = Choice::of(REPLICA, offer.as_bytes()).unwrap();
        let on_ideal = choice.switched_to(Choice::IDEAL);
        let course = Files::from([(REPLICA.to_owned(), offer.into_bytes())]);
        // The student's own setting does not count.
        let copy = Files::from([(REPLICA.to_owned(), on_ideal.replace("false", "true").into_bytes())]);
        let mut tree = GradedTree { labs: ["store".to_owned()].into(), ..GradedTree::default() };
        let handout = Handout { labs: vec!["raft".to_owned(), "store".to_owned()], ..Handout::default() };
        tree.choose(&handout, &course, &copy);
        assert_eq!(text(&tree, REPLICA), earns.then_some(&*on_ideal));
        assert_eq!(tree.notes.iter().any(|note| note.contains("earns no points")), !earns);
    }
}

#[test]
fn a_handout_that_begins_on_the_stand_in_is_graded_like_one_that_does_not() {
    let paths = ["../../raft", "../../paxos", "../ideal"].map(|lab| format!("{lab}/src/replicated.rs"));
    let choice = |manifest: &str| Choice::of(REPLICA, manifest.as_bytes()).unwrap();
    let only = |manifest: &str| Files::from([(REPLICA.to_owned(), manifest.as_bytes().to_vec())]);
    let grade = |labs: &[&str], given: &str, copy: &Files| {
        let handout =
            Handout { labs: labs.iter().map(|lab| (*lab).to_owned()).collect(), ..Handout::default() };
        let mut tree = GradedTree { labs: ["store".to_owned()].into(), ..GradedTree::default() };
        tree.choose(&handout, &only(given), copy);
        (text(&tree, REPLICA).unwrap_or(given).to_owned(), tree.hash(), tree.notes, tree.doubts)
    };

    for (default, earns) in [("raft", false), ("paxos", false), ("raft", true)] {
        let offer = format!(
            "[package.metadata.lab]\nalternatives = {paths:?}\nideal-earns-points = {earns}\n{MANIFEST}"
        );
        let source = choice(&offer).switched_to(default);
        let given = choice(&source).handed_out();
        assert_eq!(choice(&given).current(), if earns { default } else { Choice::IDEAL });

        let stated = ["ideal", "raft", "paxos"].map(|lab| only(&choice(&given).switched_to(lab)));
        for copy in stated.iter().chain([&Files::new()]) {
            for labs in [&["raft", "paxos", "store"][..], &[default, "store"]] {
                assert_eq!(grade(labs, &given, copy), grade(labs, &source, copy), "{default}, {labs:?}");
            }
        }
    }
}

#[test]
fn line_ends_are_no_work() {
    let tree = graded(&[(SERVER, "\u{feff}todo!()\r\n"), (LIB, &ROOT.replace('\n', "\r\n"))]);
    assert_eq!((tree.labs.len(), tree.ignored.len(), tree.missing.len()), (0, 0, 3));
    assert_eq!(tree.untouched, [SERVER]);
}
