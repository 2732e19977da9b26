//! Proofs of Raft: the prover against the engine, and the command on correct, flawed and fatal designs.
//!
//! With `PROOF_DESIGN=naive` or `PROOF_DESIGN=naive+VotesAgain`, this program is `cargo lab prove raft` for that design. `PROOF_DESIGN=reference`
//! selects the lab's own code. With `PROOF_FIGURE_3=1`, it checks only the invariants of the paper's Figure 3.

mod audit;
mod command;
mod figure3;
mod optional;
mod other;

use std::env;
use std::process::ExitCode;

use allocator as _;
use framework::testing::Lab;
use libtest_mimic::{Arguments, Trial};
use raft::Reconfigurable;
use raft_prover::Proofs;

fn main() -> ExitCode {
    match env::var(other::DESIGN).as_deref() {
        Ok("reference") => return prove_with::<raft::Handout>(&raft::Raft),
        Ok(_) => return prove_with::<other::Other>(&other::OtherLab),
        Err(_) => {}
    }

    let trials = audit::trials().into_iter().chain(command::trials());
    libtest_mimic::run(&Arguments::from_args(), trials.collect()).exit_code()
}

fn prove_with<D: Reconfigurable<Server: framework::Node> + Default>(lab: &dyn Lab) -> ExitCode {
    if env::var_os(figure3::SWITCH).is_some() {
        prove::main(&figure3::Only(Proofs::<D>::of(&figure3::Only(lab))))
    } else if env::var_os(optional::SWITCH).is_some() {
        prove::main(&optional::Shortened(Proofs::<D>::of(lab)))
    } else {
        prove::main(&Proofs::<D>::of(lab))
    }
}

fn trial(name: impl Into<String>, test: impl FnOnce() + Send + 'static) -> Trial {
    Trial::test(name, || {
        test();
        Ok(())
    })
}
