//! Puts the words of a command line into the expected order, and adds the lab if it can be inferred. A line that is in order stays as it is.

use std::ffi::OsString;
use std::path::Path;

use host::shell::Workspace;

/// The commands whose first argument is a lab.
const OF_LAB: [&str; 4] = ["search", "doctor", "explore", "prove"];
/// The other commands that may come after their options. None of them changes a user's work.
const OF_TRACE: [&str; 4] = ["show", "replay", "export", "locate"];
/// Options that users put before the name of a trace, or in its place. Those commands need none.
const BEFORE_NAME: [&str; 7] = ["--trace", "--file", "--lab", "--part", "--test", "--last", "--latest"];
/// The options whose value is any text, and so is never a command or a lab.
const WITH_TEXT: [&str; 9] =
    ["--trace", "--checkpoint", "--hosts", "--author", "--commands", "-c", "--output", "-o", "--dir"];

/// Returns the arguments as `COMMAND [LAB] [OPTIONS]`, as far as they can be understood.
pub(crate) fn arranged(args: &[OsString], workspace: &Workspace, here: &Path) -> Vec<OsString> {
    let labs = workspace.labs();
    let is_lab = |word: &str| labs.contains(&word.to_lowercase());
    let mut args = args.to_vec();

    let first = args.first().and_then(|word| word.to_str()).unwrap_or_default();
    let is_option = first.starts_with('-') && !["-h", "--help", "-V", "--version"].contains(&first);
    if (is_option || is_lab(first))
        && let Some(place) = position(&args, |word| OF_LAB.contains(&word) || OF_TRACE.contains(&word))
    {
        args[..=place].rotate_right(1);
    }

    if args.first().is_some_and(|verb| OF_TRACE.iter().any(|known| verb == known)) {
        return with_one_name(args, workspace);
    }
    if args.first().is_none_or(|verb| OF_LAB.iter().all(|known| verb != known)) {
        return args;
    }

    let mut options = args.split_off(1);
    let mut lab = None;
    if let Some(place) = position(&options, |word| is_lab(word) || labs.iter().any(|lab| lab == word)) {
        let word = options.remove(place);
        lab = Some(if labs.iter().any(|lab| word == **lab) { word } else { word.to_ascii_lowercase() });
        if place > 0 && options[place - 1] == "--lab" {
            options.remove(place - 1);
        }
    }

    // `part3` is the name of a suite, and a bare number can only mean a part.
    let suite = options.first().and_then(|word| word.to_str()?.trim_start_matches("part").parse::<u8>().ok());
    if let Some(part) = suite {
        options.splice(..1, ["--part".into(), part.to_string().into()]);
    }

    // Any other first word is an unknown lab, and gets that error.
    if lab.is_none() && options.first().is_none_or(|word| word.to_string_lossy().starts_with('-')) {
        lab = inferred_lab(&options, workspace, here).map(OsString::from);
    }
    args.into_iter().chain(lab).chain(options).collect()
}

/// Joins the words that name a trace as one would name its test: `show --part 3 --test t19` is `show 3-t19`.
fn with_one_name(mut args: Vec<OsString>, workspace: &Workspace) -> Vec<OsString> {
    // The replay of a cluster has an option `--trace`.
    if args.iter().any(|word| word.to_string_lossy().starts_with("--run")) {
        return args;
    }
    while let Some(place) = position(&args, |word| BEFORE_NAME.contains(&word)) {
        args.remove(place);
    }

    let labs = workspace.labs();
    let is_piece = |word: &&str| {
        let number = word.trim_start_matches("part").trim_start_matches('t');
        number.parse::<u16>().is_ok() || labs.iter().any(|lab| lab == word)
    };
    let mut pieces = Vec::from_iter(args[1..].iter().map_while(|word| word.to_str().filter(is_piece)));
    let count = pieces.len();
    if count > 1 {
        pieces.retain(|piece| !has_parts(piece, workspace));
        let name = pieces.join("-");
        args.splice(1..=count, [name.into()]);
    }
    args
}

/// Whether the suites of a lab are called `part1` and so on.
fn has_parts(lab: &str, workspace: &Workspace) -> bool {
    workspace.root.join("labs").join(lab).join("docs/part1.md").is_file()
}

fn position(args: &[OsString], is_wanted: impl Fn(&str) -> bool) -> Option<usize> {
    let is_value = |place: usize| place > 0 && WITH_TEXT.iter().any(|option| args[place - 1] == *option);
    (0..args.len()).find(|place| !is_value(*place) && args[*place].to_str().is_some_and(&is_wanted))
}

/// Returns the lab whose folder the user is in, or else the only one that the options fit.
fn inferred_lab(options: &[OsString], workspace: &Workspace, here: &Path) -> Option<String> {
    let folder = |lab: &String| workspace.root.join("labs").join(lab);
    let mut labs = workspace.labs();
    if let Some(lab) = labs.iter().find(|lab| here.starts_with(folder(lab))) {
        return Some(lab.clone());
    }

    if options.iter().any(|word| word.to_string_lossy().split('=').next() == Some("--part")) {
        labs.retain(|lab| has_parts(lab, workspace));
    }
    labs.pop().filter(|_| labs.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn understood(folder: &str, line: &str) -> String {
        let dir = tempfile::tempdir().unwrap();
        for file in ["raft/Cargo.toml", "raft/docs/part1.md", "paxos/Cargo.toml"] {
            let path = dir.path().join("labs").join(file);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, "").unwrap();
        }

        let args = Vec::from_iter(line.split(' ').map(OsString::from));
        let args = arranged(&args, &Workspace { root: dir.path().to_owned() }, &dir.path().join(folder));
        args.join(" ".as_ref()).into_string().unwrap()
    }

    #[test]
    fn the_command_and_the_lab_come_first() {
        for line in [
            "search --part 3 raft",
            "--part 3 search raft",
            "raft search --part 3",
            "search --lab Raft --part 3",
            "search --part 3",
            "search part3",
            "search raft 3",
            "search raft part3",
        ] {
            assert_eq!(understood("", line), "search raft --part 3", "{line}");
        }
        assert_eq!(understood("", "show part3 t19 --plain"), "show part3-t19 --plain");
        assert_eq!(understood("", "replay raft --part 3 --test t19 --step 4"), "replay 3-t19 --step 4");
        assert_eq!(understood("", "show --last"), "show");
        assert_eq!(understood("labs/paxos/src", "doctor --clients 2"), "doctor paxos --clients 2");
    }

    #[test]
    fn other_lines_stay() {
        for line in [
            "search",
            "search rafd --part 3",
            "search --trace raft",
            "search paxos --x raft",
            "--help search",
            "choose raft",
            "replay --run a --trace b",
            "--x submit",
        ] {
            assert_eq!(understood("", line), line);
        }
    }
}
