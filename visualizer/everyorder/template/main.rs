//! The protocol's commands: try `cargo run -- search`.

mod protocol;

fn main() -> std::process::ExitCode {
    everyorder::main(&protocol::PROTOCOL)
}
