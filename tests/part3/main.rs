//! Runs the tests of `tests/part3.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::install();
    raftsuites::part3::main()
}
