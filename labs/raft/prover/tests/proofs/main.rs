//! Proofs of Raft: the prover against the engine, and the command on correct, flawed and fatal designs.
//!
//! With `PROOF_DESIGN=naive` or `PROOF_DESIGN=naive+VotesAgain`, this program is `cargo lab prove raft` for that design.

mod audit;
mod command;
mod other;

use std::process::ExitCode;

use allocator as _;
use libtest_mimic::{Arguments, Trial};
use raft_prover::Proofs;

fn main() -> ExitCode {
    if std::env::var_os(other::DESIGN).is_some() {
        return prove::main(&Proofs::<other::Other>::of(&other::OtherLab));
    }

    let trials = audit::trials().into_iter().chain(command::trials());
    libtest_mimic::run(&Arguments::from_args(), trials.collect()).exit_code()
}

fn trial(name: impl Into<String>, test: impl FnOnce() + Send + 'static) -> Trial {
    Trial::test(name, || {
        test();
        Ok(())
    })
}
