//! The program `viewer`, which `cargo lab` builds when it is first wanted: the trace viewer, with the course's former names.

mod old_names;

fn main() -> std::process::ExitCode {
    lab::command(|args, console| visualizer::run_migrating(args, old_names::replaced, console))
}
