//! The installed command `everyorder`.

fn main() -> std::process::ExitCode {
    everyorder::installed_main()
}
