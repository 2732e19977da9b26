//! Runs the tests of `tests/part6.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::install();
    raftsuites::part6::main()
}
