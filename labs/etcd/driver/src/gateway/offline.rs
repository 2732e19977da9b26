//! A backup from the disk of one stopped server.
//!
//! A disk does not say which entries are committed. All are applied: that may add writes that no client saw succeed, and drops none that
//! this server has acknowledged.

use deploy::Backup;
use etcd::EtcdServer;
use etcd_raft::Inspect;
use framework::testing::AnyNode;

use super::snapshot;

pub(crate) fn back_up(node: &dyn AnyNode) -> Result<Backup, String> {
    let server = node.as_any().downcast_ref::<EtcdServer>().ok_or("it is not a server of the store")?;
    let (store, index) = (server.store_with_log(), server.last_index());
    let revision = store.revision();
    if index == 0 {
        return Err("its log is empty; use the folder of a member".to_owned());
    }
    if revision < 1 {
        return Err("it had not finished restoring a backup; use that backup".to_owned());
    }
    let last_term = server.entry(index).map(|entry| entry.term);
    let term =
        last_term.or(server.snapshot().map(|snapshot| snapshot.last_included_term)).unwrap_or_default();
    let auth = if store.auth().is_enabled() { "on" } else { "off" };
    let report = [
        format!(
            "backup:  revision {revision}, from the log up to term {term}, index {index}; authentication is {auth}"
        ),
        format!(
            "missing: any write after revision {revision} that the other servers acknowledged without this one"
        ),
        "         (of several disks, use the one with the highest term, then the highest index)".to_owned(),
        "extra:   the last writes may include some that were never acknowledged".to_owned(),
    ];
    let (mut bytes, hash) = snapshot::file(&store, index);
    bytes.extend(hash);
    Ok(Backup { bytes, report: report.into() })
}
