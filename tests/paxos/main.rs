//! Runs the tests of `tests/paxos.rs` on the solution.

fn main() -> std::process::ExitCode {
    paxos::Installed::install::<paxos::Handout>();
    paxossuites::paxos::main()
}
