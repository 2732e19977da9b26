//! The program of a model that can fail in every way, for comparing the command with `Check`.

#[path = "outside/register.rs"]
mod register;

fn main() -> std::process::ExitCode {
    everyorder::main(&register::Register)
}
