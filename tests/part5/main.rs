//! Runs the tests of `tests/part5.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::install();
    raftsuites::part5::main()
}
