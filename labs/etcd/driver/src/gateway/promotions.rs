//! Makes added servers voters once they have caught up. That may be long after `member add` has returned, so each pending promotion is
//! an empty file on the disk of the server that was asked.

use std::fs::{self, File};
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use etcd::members::Change;
use etcd_api::ApiError;
use framework::Address;
use tokio::time::sleep;

use super::server::Server;

/// The time between two attempts.
const RETRY: Duration = Duration::from_millis(250);

fn file(server: &Server, learner: Address) -> PathBuf {
    server.disk.join(format!("promote-{learner}"))
}

/// Records durably that a learner shall become a voter.
pub(crate) fn begin(server: &Server, learner: Address) -> io::Result<()> {
    File::create(file(server, learner))?.sync_all()?;
    File::open(&server.disk)?.sync_all()
}

/// Forgets a promotion, if one is pending.
pub(crate) fn cancel(server: &Server, learner: Address) {
    let file = file(server, learner);
    if let Err(error) = fs::remove_file(&file)
        && error.kind() != io::ErrorKind::NotFound
    {
        tracing::warn!("cannot delete `{}`: {error}", file.display());
    }
}

/// Waits until a promotion is no longer pending.
pub(crate) async fn wait(server: &Server, learner: Address) {
    while file(server, learner).exists() {
        sleep(RETRY / 10).await;
    }
}

/// Works as long as the process lives.
pub(crate) async fn run(server: &Server) {
    loop {
        sleep(RETRY).await;
        for &learner in server.plan.nodes.keys() {
            if file(server, learner).exists() && promote(server, learner).await {
                cancel(server, learner);
            }
        }
    }
}

/// Returns whether the learner is now a voter, or has been removed.
async fn promote(server: &Server, learner: Address) -> bool {
    match server.change(Change::Promote(learner)).await {
        Ok(()) => true,
        // A deposed leader may not know the learner yet. The current one says so only after a removal.
        Err(status) if ApiError::MEMBER_NOT_FOUND == status => {
            server.presence.sync().await.is_ok() && !server.configuration().members().contains(&learner)
        }
        Err(_) => false,
    }
}
