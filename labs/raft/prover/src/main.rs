//! The prover of this lab: `cargo lab prove raft` runs it.

use allocator as _;

fn main() -> std::process::ExitCode {
    prove::main(&raft_prover::Proofs::<raft::Handout>::of(&raft::Raft))
}
