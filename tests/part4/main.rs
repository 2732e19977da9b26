//! Runs the tests of `tests/part4.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::Installed::install::<raft::Handout>();
    raftsuites::part4::main()
}
