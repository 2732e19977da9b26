//! Runs the tests of `tests/part5.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::Installed::install::<raft::Handout>();
    raftsuites::part5::main()
}
