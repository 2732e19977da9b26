//! Runs the tests of `tests/part8.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::install();
    raftsuites::part8::main()
}
