//! The service `Maintenance`: the state of this server, alarms, hashes and the change of leaders.

use etcd_api::{self as api, AlarmAction, AlarmType, ApiError};
use etcd_raft::{AdminCommand, AdminResponse};
use etcd_store::{
    Alarm, AlarmKind, Answer, Caller, KeyRange, KeyValue, KvCommand, KvStore, Query, Range, Update,
};
use tonic::Status;
use xxhash_rust::xxh3::Xxh3;

use super::admission::Call;
use super::convert::unexpected;
use super::health::{alarm_name, unready};
use super::server::{blocking, member};
use super::settings::VERSION;
use super::view::Standing;

pub(crate) async fn status(call: Call, _: api::StatusRequest) -> Result<api::StatusResponse, Status> {
    let server = call.server;
    let unready = unready(&server).await.map(|reason| format!("etcdserver: {reason}"));
    let (leader, view) = (server.presence.leader().await, server.view());
    let no_leader = leader.is_none().then(|| ApiError::NO_LEADER.text.to_owned());
    let size = server.size().await?.cast_signed();
    let raised = view
        .store
        .alarms()
        .map(|alarm| format!("memberID:{} alarm:{} ", alarm.member, alarm_name(alarm.kind)));
    Ok(api::StatusResponse {
        header: server.header(view.store.revision()),
        version: VERSION.to_owned(),
        db_size: size,
        leader: leader.map(member).unwrap_or_default(),
        raft_index: view.commit_index,
        raft_term: view.term,
        raft_applied_index: view.last_applied,
        errors: no_leader.into_iter().chain(unready).chain(raised).collect(),
        db_size_in_use: size,
        is_learner: view.standing == Standing::Learner,
        storage_version: String::new(),
        db_size_quota: server.settings.quota.try_into().unwrap_or(i64::MAX),
        downgrade_info: Some(api::DowngradeInfo::default()),
    })
}

pub(crate) fn alarm_member(Alarm { member, kind }: Alarm) -> api::AlarmMember {
    let alarm = match kind {
        AlarmKind::NoSpace => AlarmType::NoSpace,
        AlarmKind::Corrupt => AlarmType::Corrupt,
    };
    api::AlarmMember { member_id: member, alarm: alarm.into() }
}

pub(crate) fn alarm_kind(alarm: i32) -> Option<AlarmKind> {
    match AlarmType::try_from(alarm) {
        Ok(AlarmType::NoSpace) => Some(AlarmKind::NoSpace),
        Ok(AlarmType::Corrupt) => Some(AlarmKind::Corrupt),
        _ => None,
    }
}

pub(crate) async fn alarm(call: Call, request: api::AlarmRequest) -> Result<api::AlarmResponse, Status> {
    let kind = alarm_kind(request.alarm);
    let response = match (AlarmAction::try_from(request.action), kind) {
        (Ok(action @ (AlarmAction::Activate | AlarmAction::Deactivate)), Some(kind)) => {
            let call = call.as_root().await?;
            let alarm = Alarm { member: request.member_id, kind };
            call.update(Update::Alarm { alarm, active: action == AlarmAction::Activate }).await?
        }
        // Anyone may list them, as `/health` does.
        _ => call.server.execute(KvCommand::Get { query: Query::Alarms, caller: Caller::Server }).await?,
    };
    let Answer::Alarms(alarms) = response.answer else { return Err(unexpected()) };
    let asked = alarms.into_iter().filter(|alarm| kind.is_none_or(|kind| kind == alarm.kind));
    let alarms = asked.map(alarm_member).collect();
    Ok(api::AlarmResponse { header: call.server.header(response.revision), alarms })
}

/// Replaces the Raft log by a snapshot. The store itself has no free space to give back.
pub(crate) async fn defragment(
    call: Call,
    _: api::DefragmentRequest,
) -> Result<api::DefragmentResponse, Status> {
    call.server.take_snapshot().await;
    Ok(api::DefragmentResponse { header: None })
}

pub(crate) async fn hash(call: Call, _: api::HashRequest) -> Result<api::HashResponse, Status> {
    let store = call.server.caught_up().await.store;
    let header = call.server.header(store.revision());
    Ok(api::HashResponse { header, hash: blocking(move || hash_of(&store, store.revision())).await? })
}

pub(crate) async fn hash_kv(call: Call, request: api::HashKVRequest) -> Result<api::HashKVResponse, Status> {
    let store = call.server.caught_up().await.store;
    let revision = if request.revision == 0 { store.revision() } else { request.revision };
    if revision > store.revision() {
        return Err(ApiError::FUTURE_REV.into());
    }
    if revision < store.compacted() {
        return Err(ApiError::COMPACTED.into());
    }
    let compact_revision = store.compacted();
    let header = call.server.header(store.revision());
    let hash = blocking(move || hash_of(&store, revision)).await?;
    Ok(api::HashKVResponse { header, hash, compact_revision, hash_revision: revision })
}

/// Returns a hash of the keys with their history up to a revision. Members that agree on these have the same.
fn hash_of(store: &KvStore, revision: i64) -> u32 {
    let mut hash = Xxh3::new();
    let mut add = |kv: &KeyValue| {
        for number in [kv.create_revision, kv.mod_revision, kv.version, kv.lease, kv.key.len() as i64] {
            hash.update(&number.to_le_bytes());
        }
        hash.update(&kv.key);
        hash.update(&kv.value);
    };
    let first = store.compacted().max(1);
    let all = KeyRange { key: Default::default(), end: [0].as_slice().into() };
    let query = Query::Range(Range { range: all, revision: first, ..Range::default() });
    if let Answer::Range { kvs, .. } = store.query(&query, &Caller::Server).answer {
        kvs.iter().for_each(&mut add);
    }
    let later = store.changes(first + 1).take_while(|change| change.kv.mod_revision <= revision);
    later.for_each(|change| add(change.kv));
    // Its lower half.
    u32::try_from(hash.digest() & u64::from(u32::MAX)).expect("it has 32 bits")
}

pub(crate) async fn move_leader(
    call: Call,
    request: api::MoveLeaderRequest,
) -> Result<api::MoveLeaderResponse, Status> {
    let server = call.server;
    if !server.view().leads {
        return Err(ApiError::NOT_LEADER.into());
    }
    let target =
        server.view().configuration.voters.iter().copied().find(|voter| member(*voter) == request.target_id);
    let target = target.ok_or(ApiError::BAD_LEADER_TRANSFEREE)?;
    match server.presence.group.administrate(AdminCommand::TransferLeadership(target)).await? {
        AdminResponse::Refused => Err(ApiError::BAD_LEADER_TRANSFEREE.into()),
        _ => Ok(api::MoveLeaderResponse { header: None }),
    }
}
