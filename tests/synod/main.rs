//! Runs the tests of `tests/synod.rs` on the solution.

fn main() -> std::process::ExitCode {
    paxos::synod::Installed::install::<paxos::synod::Handout>();
    paxossuites::synod::main()
}
