//! The driver of this lab: `cargo lab search pingpong` runs it.

use allocator as _;

fn main() -> std::process::ExitCode {
    driver::lab_main(&pingpong::PingPong)
}
