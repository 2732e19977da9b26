//! `--restore`: reads a file of `etcdctl snapshot save`, from this store or from etcd, and gives it to a new group.

use std::collections::BTreeMap;
use std::time::Duration;
use std::{fs, io};

use etcd_api as api;
use etcd_store::{Alarm, Auth, Backup, KeyValue, User};
use prost::Message;
use sha2::{Digest, Sha256};
use tokio::time::sleep;

use super::auth::permission;
use super::bolt_reader::{Entries, buckets};
use super::maintenance::alarm_kind;
use super::server::{Server, blocking};
use super::snapshot::{LeaseRecord, RoleRecord, UserRecord};

type Buckets<'a> = BTreeMap<&'a [u8], Entries<'a>>;

/// Checks and decodes a backup.
pub(crate) fn read(file: &[u8]) -> Result<Backup, String> {
    let checked = file.split_last_chunk::<32>().filter(|(file, hash)| Sha256::digest(file)[..] == hash[..]);
    let (file, _) = checked.ok_or(
        "its checksum is wrong or missing: it is damaged, incomplete, or not from `etcdctl snapshot save`",
    )?;
    let all = buckets(file)
        .filter(|all| all.contains_key(&b"key"[..]))
        .ok_or("it is not a valid database of etcd")?;
    let setting = |bucket: &str, name: &str| {
        all.get(bucket.as_bytes())?.iter().find(|(key, _)| *key == name.as_bytes()).map(|(_, value)| *value)
    };
    let number = |bucket, name| {
        setting(bucket, name)
            .map(|value| revision(value).ok_or_else(|| format!("its `{name}` is damaged")))
            .transpose()
    };
    let is_enabled = setting("auth", "authEnabled").is_some_and(|value| value != [0]);
    let auth_revision = number("auth", "authRevision")?.unwrap_or(1).unsigned_abs();
    Ok(Backup {
        // etcd completes a scheduled compaction when it starts.
        compacted: number("meta", "finishedCompactRev")?
            .max(number("meta", "scheduledCompactRev")?)
            .unwrap_or(-1),
        versions: records(&all, "key", version)?,
        leases: records(&all, "lease", |_, value| {
            LeaseRecord::decode(value).ok().map(|lease| (lease.id, lease.ttl))
        })?,
        alarms: records(&all, "alarm", alarm)?,
        auth: Auth::restored(
            is_enabled,
            auth_revision,
            records(&all, "authUsers", user)?,
            records(&all, "authRoles", role)?,
        ),
    })
}

fn records<T>(
    all: &Buckets<'_>,
    bucket: &str,
    read: fn(&[u8], &[u8]) -> Option<T>,
) -> Result<Vec<T>, String> {
    let records: Option<_> =
        all.get(bucket.as_bytes()).into_iter().flatten().map(|(key, value)| read(key, value)).collect();
    records.ok_or_else(|| format!("a record of its bucket `{bucket}` is damaged"))
}

/// Reads a revision that leaves room for later ones.
fn revision(bytes: &[u8]) -> Option<i64> {
    Some(i64::from_be_bytes(*bytes.first_chunk()?)).filter(|revision| (0..i64::MAX / 2).contains(revision))
}

fn version(place: &[u8], record: &[u8]) -> Option<KeyValue> {
    let api::KeyValue { key, create_revision, mod_revision, version, value, lease } =
        Message::decode(record).ok()?;
    let at = revision(place).filter(|at| *at > 0 && !key.is_empty())?;
    match place.get(17..)? {
        b"t" => Some(KeyValue { key: key.into(), mod_revision: at, ..KeyValue::default() }),
        [] if mod_revision == at && version > 0 => Some(KeyValue {
            key: key.into(),
            create_revision,
            mod_revision,
            version,
            value: value.into(),
            lease,
        }),
        _ => None,
    }
}

fn alarm(record: &[u8], _: &[u8]) -> Option<Alarm> {
    let record = api::AlarmMember::decode(record).ok()?;
    Some(Alarm { member: record.member_id, kind: alarm_kind(record.alarm)? })
}

fn user(_: &[u8], record: &[u8]) -> Option<(String, User)> {
    let UserRecord { name, password, roles, options } = Message::decode(record).ok()?;
    let has_password = !password.is_empty() && options.is_none_or(|options| !options.no_password);
    let password = has_password.then_some(String::from_utf8(password).ok()?);
    Some((String::from_utf8(name).ok()?, User { password, roles: roles.into_iter().collect() }))
}

fn role(_: &[u8], record: &[u8]) -> Option<(String, Vec<etcd_store::Permission>)> {
    let RoleRecord { name, permissions } = Message::decode(record).ok()?;
    Some((String::from_utf8(name).ok()?, permissions.into_iter().map(permission).collect::<Option<_>>()?))
}

/// Returns when this server's store has the whole backup. Each leader continues where the last one stopped.
pub(crate) async fn run(server: &Server) -> io::Result<()> {
    let progress = || server.peek(|view| view.store.restoring());
    while progress().is_some() {
        if server.peek(|view| view.leads)
            && server.presence.sync().await.is_ok()
            && let Some(done) = progress()
        {
            let path = server.backup.clone();
            let backup = blocking(move || read(&fs::read(path).map_err(|error| error.to_string())?))
                .await
                .map_err(io::Error::other)?;
            let backup = match backup {
                Ok(backup) => backup,
                // An earlier leader has given the last piece meanwhile.
                Err(_) if server.presence.sync().await.is_err() || progress().is_none() => continue,
                Err(why) => {
                    return Err(io::Error::other(format!(
                        "cannot restore `{}`: {why}",
                        server.backup.display()
                    )));
                }
            };
            for command in backup.commands().skip(done) {
                if server.execute(command).await.is_err() {
                    break;
                }
            }
        }
        sleep(Duration::from_millis(50)).await;
    }
    match fs::remove_file(&server.backup) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
