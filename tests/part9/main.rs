//! Runs the tests of `tests/part9.rs` on the solution.

fn main() -> std::process::ExitCode {
    raft::InstalledLeases::install::<raft::Leased>();
    raftsuites::part9::main()
}
