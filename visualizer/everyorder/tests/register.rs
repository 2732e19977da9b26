//! The program of a model that can fail in every way, for comparing the command with `Check`.

fn main() -> std::process::ExitCode {
    everyorder::main(&models::register::Register)
}
