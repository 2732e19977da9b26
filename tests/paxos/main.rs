//! Runs the tests of `tests/paxos.rs` on the solution.

fn main() -> std::process::ExitCode {
    paxos::install();
    paxossuites::paxos::main()
}
