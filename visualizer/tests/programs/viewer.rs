//! All commands of `cargo lab` with the viewer linked in, for this package's tests. The course's own is in `handout/viewer`.

fn main() -> std::process::ExitCode {
    lab::command(visualizer::run)
}
