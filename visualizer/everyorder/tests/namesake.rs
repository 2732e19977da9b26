//! The program of a protocol that shares its names with a lab.

#[path = "outside/namesake.rs"]
mod namesake;

fn main() -> std::process::ExitCode {
    everyorder::main(&namesake::PROTOCOL)
}
