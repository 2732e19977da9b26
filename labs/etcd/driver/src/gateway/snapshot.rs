//! `Maintenance/Snapshot`: the store as a file of etcd's database, from which a real etcd can start.
//!
//! Source: etcd 3.4, `mvcc/kvstore.go`, `lease/lessor.go` and `auth/store.go`, which write these buckets.

use std::collections::BTreeMap;

use etcd_api::{self as api, UserAddOptions};
use etcd_store::{Backup, KeyValue, KvStore};
use prost::Message;
use sha2::{Digest, Sha256};
use tonic::Status;

use super::admission::Call;
use super::auth::permission_of;
use super::bolt::{self, Bucket};
use super::convert::key_value;
use super::maintenance::alarm_member;
use super::server::blocking;
use super::streams::{Requests, Responses};

/// The size of a part.
const PART: usize = 32 << 10;

/// A lease on the disk of etcd.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct LeaseRecord {
    #[prost(int64, tag = "1")]
    pub(crate) id: i64,
    #[prost(int64, tag = "2")]
    pub(crate) ttl: i64,
}

/// A user on the disk of etcd.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct UserRecord {
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) name: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    pub(crate) password: Vec<u8>,
    #[prost(string, repeated, tag = "3")]
    pub(crate) roles: Vec<String>,
    #[prost(message, optional, tag = "4")]
    pub(crate) options: Option<UserAddOptions>,
}

/// A role on the disk of etcd.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct RoleRecord {
    #[prost(bytes = "vec", tag = "1")]
    pub(crate) name: Vec<u8>,
    #[prost(message, repeated, tag = "2")]
    pub(crate) permissions: Vec<api::Permission>,
}

pub(crate) async fn snapshot(
    call: Call,
    requests: Requests<api::SnapshotRequest>,
    out: Responses<api::SnapshotResponse>,
) -> Result<(), Status> {
    requests.only().await?;
    let view = call.server.caught_up().await;
    let header = call.server.header(view.store.revision());
    let (file, hash) = blocking(move || file(&view.store, view.last_applied)).await?;
    let mut left = file.len();
    for part in file.chunks(PART).chain([&hash[..]]) {
        left = left.saturating_sub(part.len());
        let (header, remaining_bytes, blob) = (header.clone(), left as u64, part.to_vec());
        out.send(api::SnapshotResponse { header, remaining_bytes, blob, version: String::new() }).await?;
    }
    Ok(())
}

/// Returns the database file of a store that has applied the log up to `index`, and the hash that follows it in a backup.
pub(crate) fn file(store: &KvStore, index: u64) -> (Vec<u8>, Vec<u8>) {
    let file = bolt::file(&buckets(&store.backup(), index));
    let hash = Sha256::digest(&file).to_vec();
    (file, hash)
}

/// Returns what etcd would have on its disk. Members are left out: a restored group has others.
fn buckets(backup: &Backup, index: u64) -> Vec<Bucket> {
    let auth = &backup.auth;
    let users = auth.users().filter_map(|name| Some((name, auth.user(name)?)));
    let users = users.map(|(name, user)| {
        let options = Some(UserAddOptions { no_password: user.password.is_none() });
        let password = user.password.clone().unwrap_or_default().into_bytes();
        let roles = user.roles.iter().cloned().collect();
        (name.into(), UserRecord { name: name.into(), password, roles, options }.encode_to_vec())
    });
    let roles = auth.roles().filter_map(|name| Some((name, auth.role(name)?)));
    let roles = roles.map(|(name, permissions)| {
        let permissions = permissions.iter().map(permission_of).collect();
        (name.into(), RoleRecord { name: name.into(), permissions }.encode_to_vec())
    });
    let is_enabled = vec![u8::from(auth.is_enabled())];
    // Etcd sorts them as numbers without a sign.
    let leases: BTreeMap<Vec<u8>, Vec<u8>> = backup
        .leases
        .iter()
        .map(|&(id, ttl)| (id.to_be_bytes().to_vec(), LeaseRecord { id, ttl }.encode_to_vec()))
        .collect();
    let alarms: BTreeMap<_, _> =
        backup.alarms.iter().map(|alarm| (alarm_member(*alarm).encode_to_vec(), Vec::new())).collect();
    let compacted = backup.compacted;
    let compaction = (compacted > 0).then(|| revision(compacted, 0));
    let compactions = [b"finishedCompactRev".to_vec(), b"scheduledCompactRev".to_vec()];
    let compactions = compactions.into_iter().filter_map(|name| Some((name, compaction.clone()?)));
    let index = (b"consistent_index".to_vec(), index.to_be_bytes().to_vec());
    vec![
        ("alarm", alarms.into_iter().collect()),
        (
            "auth",
            vec![
                (b"authEnabled".to_vec(), is_enabled),
                (b"authRevision".to_vec(), auth.revision().to_be_bytes().to_vec()),
            ],
        ),
        ("authRoles", roles.collect()),
        ("authUsers", users.collect()),
        ("cluster", Vec::new()),
        ("key", keys(&backup.versions)),
        ("lease", leases.into_iter().collect()),
        ("members", Vec::new()),
        ("members_removed", Vec::new()),
        ("meta", [index].into_iter().chain(compactions).collect()),
    ]
}

/// Returns all versions of all keys, by their revision and their place within it.
fn keys(versions: &[KeyValue]) -> Vec<(Vec<u8>, Vec<u8>)> {
    let (mut last, mut place) = (0, 0);
    let entry = |kv: &KeyValue| {
        place = if kv.mod_revision == last { place + 1 } else { 0 };
        last = kv.mod_revision;
        let key = revision(last, place);
        if kv.is_deleted() {
            let value = api::KeyValue { key: kv.key.to_vec(), ..Default::default() };
            ([key, b"t".to_vec()].concat(), value.encode_to_vec())
        } else {
            (key, key_value(kv).encode_to_vec())
        }
    };
    versions.iter().map(entry).collect()
}

fn revision(revision: i64, place: i64) -> Vec<u8> {
    [&revision.to_be_bytes()[..], b"_", &place.to_be_bytes()].concat()
}
