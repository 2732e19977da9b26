//! The health of a server: `/health`, `/livez`, `/readyz`, and gRPC's service `Health`.

use std::time::Duration;

use etcd_api::{HealthCheckRequest, HealthCheckResponse, ServingStatus};
use etcd_store::{Alarm, AlarmKind, Answer, Caller, KvCommand, KvResponse, Query};
use tokio::time::{sleep, timeout};
use tonic::Status;

use super::admission::Call;
use super::server::Server;
use super::streams::{Requests, Responses};
use super::view::Standing;

/// The longest wait for the group.
const PATIENCE: Duration = Duration::from_secs(2);

/// Returns why the server does not answer from its store. One that is about to gets a moment.
pub(crate) async fn unready(server: &Server) -> Option<&'static str> {
    let presence = &server.presence;
    if presence.standing() == Standing::Outsider {
        return Some("not a member of the cluster");
    }
    if !presence.is_current() && presence.leader().await.is_some() {
        presence.wait(PATIENCE).await;
    }
    (!presence.is_current()).then_some("the store has not caught up")
}

pub(crate) fn alarm_name(kind: AlarmKind) -> &'static str {
    match kind {
        AlarmKind::NoSpace => "NOSPACE",
        AlarmKind::Corrupt => "CORRUPT",
    }
}

/// Returns why `/health` with this query fails.
pub(crate) async fn problem(server: &Server, query: &str) -> Option<String> {
    let has = |parameter: &str| query.split('&').any(|given| given == parameter);
    if let Some(reason) = unready(server).await {
        return Some(reason.to_owned());
    }
    let alarms = if has("serializable=true") {
        server.peek(|view| view.store.alarms().collect())
    } else if let Some(alarms) = linearizable_alarms(server).await {
        alarms
    } else {
        return Some("RAFT NO LEADER".to_owned());
    };
    let mut names = alarms.iter().map(|alarm| alarm_name(alarm.kind));
    names.find(|name| !has(&format!("exclude={name}"))).map(|name| format!("ALARM {name}"))
}

async fn linearizable_alarms(server: &Server) -> Option<Vec<Alarm>> {
    server.presence.leader().await?;
    let read = server.execute(KvCommand::Get { query: Query::Alarms, caller: Caller::Server });
    match timeout(PATIENCE, read).await {
        Ok(Ok(KvResponse { answer: Answer::Alarms(alarms), .. })) => Some(alarms),
        _ => None,
    }
}

/// Returns the checks of `/livez` or `/readyz`, or the one that a path below them names.
pub(crate) fn checks(path: &str) -> Option<&'static [&'static str]> {
    const CHECKS: &[&str] = &["serializable_read", "data_corruption", "linearizable_read"];
    let live = path.strip_prefix("/livez").map(|rest| (&CHECKS[..1], rest));
    match live.or(path.strip_prefix("/readyz").map(|rest| (CHECKS, rest)))? {
        (all, "") => Some(all),
        (all, rest) => all.chunks(1).find(|check| rest.strip_prefix('/') == Some(check[0])),
    }
}

/// Runs the checks that the query does not exclude. Returns whether they passed, and the page.
pub(crate) async fn probe(server: &Server, checks: &[&str], query: &str) -> (bool, String) {
    let parameters = || query.split('&').map(|given| given.split_once('=').unwrap_or((given, "")));
    let (mut passed, mut page) = (true, String::new());
    for &check in checks.iter().filter(|check| !parameters().any(|given| given == ("exclude", check))) {
        let problem = match check {
            "data_corruption" => server
                .peek(|view| view.store.alarms().any(|alarm| alarm.kind == AlarmKind::Corrupt))
                .then_some("alarm activated: CORRUPT"),
            "linearizable_read" => match unready(server).await {
                None => linearizable_alarms(server).await.is_none().then_some("etcdserver: no leader"),
                reason => reason,
            },
            // The store is in memory, so a process that answers can read it.
            _ => None,
        };
        passed &= problem.is_none();
        page +=
            &problem.map_or_else(|| format!("[+]{check} ok\n"), |why| format!("[-]{check} failed: {why}\n"));
    }
    match (passed, parameters().any(|(name, _)| name == "verbose")) {
        (true, false) => (true, "ok\n".to_owned()),
        (true, true) => (true, page + "ok\n"),
        (false, _) => (false, page),
    }
}

async fn status(call: &Call, request: &HealthCheckRequest) -> ServingStatus {
    match unready(&call.server).await {
        _ if !request.service.is_empty() => ServingStatus::ServiceUnknown,
        Some(_) => ServingStatus::NotServing,
        None => ServingStatus::Serving,
    }
}

pub(crate) async fn check(call: Call, request: HealthCheckRequest) -> Result<HealthCheckResponse, Status> {
    match status(&call, &request).await {
        ServingStatus::ServiceUnknown => Err(Status::not_found("unknown service")),
        status => Ok(HealthCheckResponse { status: status.into() }),
    }
}

pub(crate) async fn watch(
    call: Call,
    requests: Requests<HealthCheckRequest>,
    out: Responses<HealthCheckResponse>,
) -> Result<(), Status> {
    let (request, mut sent) = (requests.only().await?, None);
    loop {
        let status = status(&call, &request).await;
        if sent.replace(status) != Some(status) {
            out.send(HealthCheckResponse { status: status.into() }).await?;
        }
        sleep(PATIENCE / 4).await;
    }
}
