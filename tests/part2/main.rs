//! Runs the tests of `tests/part2.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::install();
    raftsuites::part2::main()
}
