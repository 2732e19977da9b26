//! Tests of the suggestions.

use super::*;

fn answer(line: &str) -> String {
    let option =
        |name: &'static str| Arg::new(name).long(name).value_name("N").value_parser(clap::value_parser!(u8));
    let names =
        ["servers", "spare", "threads", "max-depth", "max-time", "max-term", "pre-vote", "crash", "crashes"];
    let strategy = Arg::new("strategy").long("strategy").value_parser(["bfs", "random"]);
    let search = Command::new("search").args(names.map(option)).arg(strategy);
    let mut command = Command::new("lab").no_binary_name(true).subcommands([search, Command::new("show")]);

    parse(&mut command, &Vec::from_iter(line.split(' ').map(OsString::from))).unwrap_err().to_string()
}

#[test]
fn each_kind_of_guess_gets_the_right_spelling() {
    for (guess, spelling) in [
        ("serach", "search"),
        ("view", "show"),
        ("help serach", "search"),
        ("show --bfs", "search --strategy bfs"),
        ("search --parallel", "--threads <N>"),
        ("search -j", "--threads <N>"),
        ("search --num_nodes=3", "--servers <N>"),
        ("search --time-limit", "--max-time <N>"),
        ("search --terms", "--max-term <N>"),
        ("search --maxDepth", "--max-depth <N>"),
        ("search --prevote", "--pre-vote <N>"),
        ("search --theads", "--threads <N>"),
        ("search --strat", "--strategy <strategy>"),
        ("search --crash", "--crashes <N>"),
        ("search --bfs", "--strategy bfs"),
        ("search random", "--strategy random"),
        ("search --exhaustive", "--strategy bfs"),
        ("search --strategy random-walks", "--strategy random"),
    ] {
        assert!(answer(guess).contains(&format!("did you mean '{spelling}'?")), "{guess}: {}", answer(guess));
    }
}

#[test]
fn a_word_that_resembles_nothing_gets_no_suggestion() {
    for guess in ["banana", "search --banana", "search --strategy é", "search --servers x"] {
        assert!(!answer(guess).contains("did you mean"), "{}", answer(guess));
    }
    assert!(answer("banana").contains("the commands are search, show"));
}
