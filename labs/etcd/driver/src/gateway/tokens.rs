//! The tokens of users who have logged in: `NAME.TIME.REVISION.SIGNATURE`, with the revision of users and roles at the login.
//!
//! Every server can verify a token, also after a restart, until the user's password changes or authentication is disabled. As in
//! etcd, a token expires at a server that has not seen it for its TTL.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use etcd::EtcdServer;
use etcd_raft::{EntryKind, Inspect};
use etcd_store::{Auth, AuthUpdate, KvCommand, Update};
use ring::hmac;

pub(crate) struct Tokens {
    key: hmac::Key,
    ttl: Duration,
    /// The last use of each valid token.
    used: Mutex<BTreeMap<String, Instant>>,
    /// The oldest revision of a valid token.
    oldest: Arc<AtomicU64>,
}

/// Revokes all tokens when authentication is disabled.
///
/// The store does not record when that last happened, so this looks at the entries that the server applies. Where users changed within a
/// snapshot it cannot tell, and revokes the older tokens: their clients log in again.
pub(crate) struct Revoker {
    oldest: Arc<AtomicU64>,
    /// The last applied index that was seen, and the revision of users and roles there.
    applied: u64,
    revision: u64,
}

impl Revoker {
    pub(crate) fn observe(&mut self, server: &EtcdServer) {
        let may_disable = |index| match server.entry(index).map(|entry| entry.kind) {
            Some(EntryKind::Command(command)) => {
                matches!(command.command, KvCommand::Update { update: Update::Auth(AuthUpdate::Disable), .. })
            }
            other => other.is_none(),
        };
        let (applied, revision) = (server.last_applied(), server.store().auth().revision());
        if revision != self.revision && (self.applied + 1..=applied).any(may_disable) {
            self.oldest.store(revision, Ordering::SeqCst);
        }
        (self.applied, self.revision) = (applied, revision);
    }
}

fn now() -> Duration {
    UNIX_EPOCH.elapsed().unwrap_or_default()
}

impl Tokens {
    pub(crate) fn new(key: &[u8], ttl: Duration) -> Self {
        Self {
            key: hmac::Key::new(hmac::HMAC_SHA256, key),
            ttl,
            used: Mutex::default(),
            oldest: Arc::default(),
        }
    }

    pub(crate) fn revoker(&self) -> Revoker {
        Revoker { oldest: Arc::clone(&self.oldest), applied: 0, revision: 0 }
    }

    fn used(&self) -> MutexGuard<'_, BTreeMap<String, Instant>> {
        self.used.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes a token for a user whose password has this hash.
    pub(crate) fn issue(&self, name: &str, hash: &str, revision: u64) -> String {
        let claim = format!("{}.{}.{revision}", BASE64.encode(name), now().as_micros());
        format!("{claim}.{}", BASE64.encode(hmac::sign(&self.key, format!("{claim}.{hash}").as_bytes())))
    }

    /// Returns the user of a genuine token that is not revoked, however old it is.
    pub(crate) fn user(&self, token: &str, auth: &Auth) -> Option<String> {
        let (claim, signature) = token.rsplit_once('.')?;
        let name = String::from_utf8(BASE64.decode(claim.split_once('.')?.0).ok()?).ok()?;
        let hash = auth.user(&name)?.password.as_ref()?;
        hmac::verify(&self.key, format!("{claim}.{hash}").as_bytes(), &BASE64.decode(signature).ok()?)
            .ok()?;
        let revision: u64 = claim.split('.').nth(2)?.parse().ok()?;
        (revision >= self.oldest.load(Ordering::SeqCst)).then_some(name)
    }

    /// Returns whether a token was issued or used within its TTL.
    pub(crate) fn is_fresh(&self, token: &str) -> bool {
        let issued = token.split('.').nth(1).and_then(|time| time.parse().ok()).map(Duration::from_micros);
        issued.is_some_and(|issued| now().abs_diff(issued) < self.ttl)
            || self.used().get(token).is_some_and(|used| used.elapsed() < self.ttl)
    }

    /// Notes the use of a valid token.
    pub(crate) fn renew(&self, token: &str) {
        self.used().insert(token.to_owned(), Instant::now());
    }

    pub(crate) fn forget_expired(&self) {
        self.used().retain(|_, used| used.elapsed() < self.ttl);
    }
}
