//! Runs the tests of `tests/part8.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::Installed::install::<raft::Handout>();
    raftsuites::part8::main()
}
