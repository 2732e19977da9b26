//! The commands for the manual's example, a register on majority quorums: try `cargo run --example quorum -- search`.

fn main() -> std::process::ExitCode {
    everyorder::main(&models::quorum::Quorum)
}
