//! Runs the tests of `tests/part4.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::install();
    raftsuites::part4::main()
}
