//! The driver of this lab: `cargo lab up etcd` runs servers that speak etcd's API.

mod gateway;
mod tls;

/// Each request makes some hundred small allocations, and often another thread frees them.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> std::process::ExitCode {
    deploy::install_tls(&tls::Peers);
    driver::lab_main_with(&etcd::Etcd, Some(&gateway::EtcdGateway))
}
