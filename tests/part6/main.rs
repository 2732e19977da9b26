//! Runs the tests of `tests/part6.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::Installed::install::<raft::Handout>();
    raftsuites::part6::main()
}
