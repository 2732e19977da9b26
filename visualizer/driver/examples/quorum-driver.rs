//! The driver of the manual's example: `cargo lab search quorum` runs it.

fn main() -> std::process::ExitCode {
    driver::lab_main(&models::quorum::Quorum)
}
