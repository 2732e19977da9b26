//! A class that several machines grade: the commands in the instructors' pages make the results of one machine.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output};

use crate::submissions::{Class, text};

/// The number of shards in the pages, and here.
const SHARDS: [&str; 2] = ["10", "3"];

/// Stands in for Slurm: runs the command of `--wrap` once for each number of `--array`, with the number in its environment.
const SBATCH: &str = r#"#!/bin/sh
set -eu
while [ $# -gt 0 ]; do
    case "$1" in
        --array=1-*) last=${1#--array=1-} ;;
        --wrap) command=$2; shift ;;
    esac
    shift
done
for number in $(seq "$last"); do
    SLURM_ARRAY_TASK_ID=$number sh -c "$command"
done
"#;

/// Returns the commands of the first example in a section of the pages.
fn example(section: &str) -> String {
    let page = include_str!("../../../docs/grading-reference.md");
    let section = page.split_once(&format!("## {section}\n")).expect("the section is there").1;
    let example = section.split("```").nth(1).expect("it has an example");
    example.lines().skip(1).collect::<Vec<_>>().join("\n").replace(SHARDS[0], SHARDS[1])
}

/// The files of a grading folder, apart from `.work`, without numbers that differ from run to run.
fn results(folder: &Path) -> BTreeMap<String, String> {
    let mut files = BTreeMap::new();
    let mut folders = vec![folder.to_owned()];
    while let Some(next) = folders.pop() {
        for entry in fs::read_dir(&next).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                folders.extend((!path.ends_with(".work")).then_some(path));
            } else {
                let name = path.strip_prefix(folder).unwrap().display().to_string();
                files.insert(
                    name,
                    masked(&host::read_lossy(&path).unwrap().replace(folder.to_str().unwrap(), "")),
                );
            }
        }
    }
    files
}

/// Masks times, the only numbers with digits after a point, as points in this course are whole, and the numbers of threads in panics.
fn masked(text: &str) -> String {
    let mut parts = text.split("' (");
    let first = parts.next().unwrap_or_default().to_owned();
    let text =
        parts.fold(first, |text, part| text + "' (" + part.trim_start_matches(|c: char| c.is_ascii_digit()));
    let pieces = text.split_inclusive(|c: char| !c.is_ascii_digit() && c != '.');
    let masked = pieces.map(|piece| {
        let number = piece.trim_end_matches(|c: char| !c.is_ascii_digit());
        match number.split_once('.') {
            Some((whole, _)) if !whole.is_empty() => piece.replacen(number, "#", 1),
            _ => piece.to_owned(),
        }
    });
    masked.collect()
}

/// Compares the results of one machine with those of several.
fn assert_same(one: &Path, several: &Path) {
    let [one, several] = [one, several].map(results);
    assert_eq!(one.keys().collect::<Vec<_>>(), several.keys().collect::<Vec<_>>());
    for (name, one) in &one {
        // It has the hashes of the unmasked files, and of those that were written on the way.
        if !name.ends_with(".everyorder-written") {
            assert_eq!(*one, several[name], "{name}");
        }
    }
}

#[test]
fn the_commands_of_the_pages_make_the_results_of_one_machine() {
    let class = Class::new();
    for name in ["ada", "bob", "eve", "joe"] {
        class.reference(name);
    }
    class.asked("kim", "panic!(\"no\");");
    class.asked("zoe", "this is not rust");
    fs::create_dir(class.path("class/nothing")).unwrap();
    fs::rename(class.path("class"), class.path("submissions")).unwrap();

    // The repository of a course has these commands; this folder stands in for one.
    let bin = class.path("bin");
    fs::create_dir(&bin).unwrap();
    let path = std::env::var("PATH").unwrap();
    let program = env!("CARGO_BIN_EXE_handout");
    let cargo = format!("#!/bin/sh\nexport PATH='{path}'\nshift\nexec '{program}' \"$@\"\n");
    fs::rename(class.path("handout"), class.path("lab3")).unwrap();
    for (name, script) in [("cargo", &*cargo), ("sbatch", SBATCH)] {
        fs::write(bin.join(name), script).unwrap();
        fs::set_permissions(bin.join(name), fs::Permissions::from_mode(0o755)).unwrap();
    }
    let run = |commands: &str| -> Output {
        let script = format!("set -u\n{commands}");
        let path = format!("{}:{path}", bin.display());
        Command::new("sh")
            .args(["-c", &script])
            .env("PATH", path)
            .current_dir(class.dir.path())
            .output()
            .unwrap()
    };
    let example = example("A class on several machines");
    let (shards, merge) = example.rsplit_once('\n').unwrap();
    let output = run(shards);
    assert!(output.status.success(), "{shards}\n{}", text(&output));
    let merged = text(&run(merge));
    assert!(
        merged.contains("7 submissions; 4 with all 41 points") && !merged.contains("isolation: "),
        "{merged}"
    );

    run("cargo handout grade whole submissions --handout lab3 --jobs 2");
    assert_same(&class.path("whole"), &class.path("class"));
}
