//! The binary `handout`, run as `cargo handout`.

#[cfg(unix)]
fn main() -> std::process::ExitCode {
    handout::main()
}

#[cfg(not(unix))]
#[expect(clippy::print_stderr, reason = "the library, with its console, is empty here")]
fn main() -> std::process::ExitCode {
    eprintln!("error: {}", host::os::needs_wsl("`cargo handout`"));
    std::process::ExitCode::from(2)
}
