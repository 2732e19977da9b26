//! Four published protocols, each with a known bug and its fix.
//!
//! `cargo run --example protocols` shows the counterexamples, and `cargo test --example protocols` checks every verdict.

mod commit;
mod paxos;
mod register;
mod termination;

use everyorder::Address;

const SERVERS: [Address; 3] = [Address::server(1), Address::server(2), Address::server(3)];

#[expect(clippy::print_stdout, reason = "the example shows its results")]
fn main() {
    let bugs = [
        ("Two-phase commit that does not resend its decision", commit::check(commit::Retry::Never, 0)),
        ("Paxos whose acceptors do not raise their promise when they accept", paxos::check(false).auto()),
        ("The same, judged by the history of its votes", paxos::check_votes(false, 3).auto()),
        ("The ABD register without write-back", register::check(false)),
        ("Safra's termination detection without colors", termination::check(false)),
    ];
    for (title, check) in bugs {
        println!("# {title}\n\n{}\n", check.run());
    }
}
