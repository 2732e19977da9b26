//! The gateway: in the process of each server, it translates the API of etcd into messages of the lab.
//!
//! A request goes from `http` through `grpc` or `json` to `routes`, passes `admission`, and reaches the file of its service.
//! It becomes a command of the replicated store, so the student's Raft executes it. Only what may be old,
//! such as serializable reads and watches, and what may be large (`reads`) comes from the [`View`](view::View) that the server publishes after each batch of events.

mod admission;
mod auth;
mod authority;
mod bolt;
mod bolt_reader;
mod connections;
mod convert;
mod group;
mod grpc;
mod health;
mod http;
mod journal;
mod json;
mod kv;
mod lease;
mod locks;
mod maintenance;
mod members;
mod metrics;
mod offline;
mod presence;
mod promotions;
mod reads;
mod restore;
mod routes;
mod server;
mod settings;
mod sizes;
mod snapshot;
mod streams;
mod tokens;
mod upkeep;
mod usage;
mod view;
mod watch;

use std::collections::BTreeMap;
use std::net::{SocketAddr, TcpListener, ToSocketAddrs};
use std::sync::Arc;
use std::thread;

use deploy::{Backup, Entrance, Gateway, Observer, Plan};
use framework::testing::{AnyNode, LabOption};
use tokio::runtime::Builder;

use crate::tls;
use routes::Routes;
use server::Server;
use settings::{Settings, advertised, host};

/// The gateway of etcd's API.
pub(crate) struct EtcdGateway;

impl Gateway for EtcdGateway {
    fn open(&self, entrance: Entrance) -> Result<Box<dyn Observer>, String> {
        let own = entrance.node;
        let host = host(&entrance.plan, own)?;
        let listener = listen(&host).map_err(|error| {
            format!(
                "{own} cannot listen for clients on {host}: {error}; give another port with `--client-port`, or another `--listen-client-urls`"
            )
        })?;
        let tls = tls::Clients::new(&entrance.plan.options).map_err(|error| error.to_string())?;
        // With one thread, all clients would wait while a response with a million keys is made.
        let runtime = Builder::new_multi_thread().worker_threads(2).enable_all().build();
        let runtime = runtime.map_err(|error| format!("{own} cannot start its gateway: {error}"))?;
        let (disk, limit) = (entrance.disk.clone(), entrance.descriptors());
        tracing::info!(connections = limit, "{own} listens for clients on {host}");
        let (server, publisher) = Server::connect(entrance)?;
        let routes = Arc::new(Routes::new(Arc::clone(&server)));
        let tls = tls.map(Arc::new);
        let serve = move |stream, used| http::converse(stream, used, tls.clone(), Arc::clone(&routes));
        thread::spawn(move || {
            let ended = runtime.block_on(async {
                tokio::select! {
                    ended = connections::accept(listener, limit, serve) => ended,
                    ended = upkeep::run(&server) => ended,
                    () = promotions::run(&server) => Ok(()),
                    () = server.presence.monitor() => Ok(()),
                    () = upkeep::evict_responses(&server) => Ok(()),
                }
            });
            // Without its gateway the server would look alive to others, and be useless to clients.
            if let Err(error) = ended {
                deploy::abort(&disk, &format!("the gateway of {own} failed: {error}"));
            }
        });
        Ok(Box::new(publisher))
    }

    fn settings(&self) -> Vec<LabOption> {
        settings::OPTIONS.into()
    }

    fn check_settings(&self, given: &BTreeMap<String, String>) -> Result<(), String> {
        Settings::of(given).map(drop)
    }

    fn check_backup(&self, backup: &[u8]) -> Result<(), String> {
        restore::read(backup).map(drop)
    }

    fn back_up(&self, node: &dyn AnyNode) -> Result<Backup, String> {
        offline::back_up(node)
    }

    fn own_options(&self) -> &'static [&'static str] {
        &["client-port", "cert-file", "key-file", "trusted-ca-file"]
    }

    fn usage(&self, plan: &Plan) -> (&'static str, String) {
        let hosts: Vec<String> =
            plan.active().iter().filter_map(|node| advertised(plan, *node, *node).ok()).collect();
        let endpoints = hosts.join(",");
        let how = if tls::is_on(&plan.options) { " --cacert=FILE" } else { "" };
        ("etcd", format!("etcdctl --endpoints={endpoints}{how} put a b"))
    }
}

fn listen(host: &str) -> std::io::Result<TcpListener> {
    let addresses: Vec<SocketAddr> = host.to_socket_addrs()?.collect();
    let listener = TcpListener::bind(&addresses[..])?;
    listener.set_nonblocking(true)?;
    Ok(listener)
}
