//! The health of a server: `/health`, and gRPC's service `Health`.

use std::time::Duration;

use etcd_api::{HealthCheckRequest, HealthCheckResponse, ServingStatus};
use etcd_store::{AlarmKind, Answer, Caller, KvCommand, KvResponse, Query};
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
    } else if server.presence.leader().await.is_some()
        && let read = server.execute(KvCommand::Get { query: Query::Alarms, caller: Caller::Server })
        && let Ok(Ok(KvResponse { answer: Answer::Alarms(alarms), .. })) = timeout(PATIENCE, read).await
    {
        alarms
    } else {
        return Some("RAFT NO LEADER".to_owned());
    };
    let mut names = alarms.iter().map(|alarm| alarm_name(alarm.kind));
    names.find(|name| !has(&format!("exclude={name}"))).map(|name| format!("ALARM {name}"))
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
