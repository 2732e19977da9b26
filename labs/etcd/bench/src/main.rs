//! The program of `cargo lab bench`.

use std::process::ExitCode;

/// The less time the clients take, the more the servers have on the same machine.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    let args: Vec<_> = std::env::args_os().skip(1).collect();
    host::shell::on_terminal(|console| etcd_bench::run(&args, console)).into()
}
