//! Runs the tests of `tests/part1.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::install();
    raftsuites::part1::main()
}
