//! Runs the tests of `tests/part2.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::Installed::install::<raft::Handout>();
    raftsuites::part2::main()
}
