//! Runs the tests of `tests/members.rs` on the solution.

fn main() -> std::process::ExitCode {
    paxos::install();
    paxossuites::members::main()
}
