//! Runs the tests of `tests/part7.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::install();
    raftsuites::part7::main()
}
