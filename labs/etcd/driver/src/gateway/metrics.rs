//! `/metrics`: the state of a server in Prometheus' text format, by etcd's names.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use etcd_api::rpc;
use etcd_store::{Answer, Caller, KeyRange, Query, Range};
use tonic::{Code, Status};

use super::routes::{Route, Routes};
use super::server::{blocking, member};
use super::settings::VERSION;
use super::view::Standing;

#[derive(Default)]
struct Page(String);

impl Page {
    /// Adds a metric with its samples, each with its labels.
    fn family(&mut self, name: &str, kind: &str, help: &str, samples: Vec<(String, u64)>) {
        self.0 += &format!("# HELP {name} {help}\n# TYPE {name} {kind}\n");
        self.0.extend(samples.iter().map(|(labels, value)| format!("{name}{labels} {value}\n")));
    }

    fn gauge(&mut self, name: &str, help: &str, value: impl TryInto<u64>) {
        self.family(name, "gauge", help, vec![(String::new(), value.try_into().unwrap_or(0))]);
    }

    fn counter(&mut self, name: &str, help: &str, value: u64) {
        self.family(name, "counter", help, vec![(String::new(), value)]);
    }

    fn label(&mut self, name: &str, help: &str, value: &str) {
        self.family(&format!("etcd_{name}"), "gauge", help, vec![(format!("{{{name}=\"{value}\"}}"), 1)]);
    }
}

fn labels(route: &Route) -> String {
    let (service, method) = route.path[1..].split_once('/').unwrap_or_default();
    let kind = match route.is_stream() {
        false => "unary",
        true if [rpc::WATCH.path, rpc::LEASE_KEEP_ALIVE.path].contains(&route.path) => "bidi_stream",
        true => "server_stream",
    };
    format!(r#"grpc_method="{method}",grpc_service="{service}",grpc_type="{kind}""#)
}

fn handled(route: &Route) -> impl Iterator<Item = (String, u64)> {
    let counts = (0..).map(Code::from_i32).zip(route.handled.iter().map(|count| count.load(Relaxed)));
    counts.filter(|(code, count)| *code == Code::Ok || *count > 0).map(|(code, count)| {
        let code = match code {
            Code::Ok => "OK".to_owned(),
            Code::Cancelled => "Canceled".to_owned(),
            code => format!("{code:?}"),
        };
        (format!("{{grpc_code=\"{code}\",{}}}", labels(route)), count)
    })
}

/// Returns the resident memory of this process, where the system says it.
fn resident() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    Some(status.split_once("VmRSS:")?.1.split_whitespace().next()?.parse::<u64>().ok()? << 10)
}

pub(crate) async fn page(routes: &Routes) -> Result<String, Status> {
    let (server, mut page) = (&routes.server, Page::default());
    let (leader, size, view) = (server.presence.leader().await, server.size().await?, server.view());
    page.label("server_version", "The version that is reported.", VERSION);
    page.label("cluster_version", "The version of the API.", "3.4");
    page.label("server_id", "The member's id.", &format!("{:x}", member(server.own)));
    page.gauge("etcd_server_has_leader", "1 if a leader answers.", leader.is_some());
    page.gauge("etcd_server_is_leader", "1 if this server leads.", view.leads);
    page.gauge("etcd_server_is_learner", "1 at a learner.", view.standing == Standing::Learner);
    page.counter("etcd_server_leader_changes_seen_total", "Leaders seen.", server.presence.leader_changes());
    page.gauge("etcd_server_proposals_committed_total", "The commit index.", view.commit_index);
    page.gauge("etcd_server_proposals_applied_total", "The last applied index.", view.last_applied);
    page.gauge("etcd_server_proposals_pending", "Commands in flight.", server.presence.group.pending());
    page.counter("etcd_server_proposals_failed_total", "Commands timed out.", server.presence.group.failed());
    page.gauge("etcd_server_quota_backend_bytes", "The quota.", server.settings.quota);
    page.gauge("etcd_mvcc_db_total_size_in_bytes", "The size that the quota limits.", size);
    page.gauge("etcd_mvcc_db_total_size_in_use_in_bytes", "The size that the quota limits.", size);
    page.gauge("etcd_debugging_mvcc_current_revision", "The revision.", view.store.revision());
    page.gauge("etcd_debugging_mvcc_compact_revision", "The last compaction.", view.store.compacted());
    page.gauge("etcd_debugging_mvcc_watcher_total", "Open watches.", Arc::strong_count(&server.watches) - 1);
    let range = KeyRange { key: vec![0].into(), end: vec![0].into() };
    let keys = Query::Range(Range { range, count_only: true, ..Range::default() });
    if let Answer::Range { count, .. } =
        blocking(move || view.store.query(&keys, &Caller::Server)).await?.answer
    {
        page.gauge("etcd_debugging_mvcc_keys_total", "The number of keys.", count);
    }
    let operations = [
        (rpc::RANGE.path, "range"),
        (rpc::PUT.path, "put"),
        (rpc::DELETE_RANGE.path, "delete"),
        (rpc::TXN.path, "txn"),
    ];
    for (path, name) in operations {
        let calls = routes
            .all
            .iter()
            .filter(|route| route.path == path)
            .map(|route| route.handled[Code::Ok as usize].load(Relaxed));
        page.counter(&format!("etcd_mvcc_{name}_total"), "Successful calls at this server.", calls.sum());
    }
    let started =
        routes.all.iter().map(|route| (format!("{{{}}}", labels(route)), route.started.load(Relaxed)));
    page.family("grpc_server_started_total", "counter", "Calls begun.", started.collect());
    page.family(
        "grpc_server_handled_total",
        "counter",
        "Calls ended.",
        routes.all.iter().flat_map(|route| handled(route)).collect(),
    );
    if let Some(bytes) = resident() {
        page.gauge("process_resident_memory_bytes", "The resident memory.", bytes);
    }
    Ok(page.0)
}
