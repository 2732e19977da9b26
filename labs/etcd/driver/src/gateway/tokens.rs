//! The tokens of users who have logged in: `NAME.TIME.SIGNATURE`.
//!
//! Every server can verify a token, also after a restart, until the user's password changes. As in etcd, a token expires at a server
//! that has not seen it for its TTL.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use etcd_store::Auth;
use ring::hmac;

pub(crate) struct Tokens {
    key: hmac::Key,
    ttl: Duration,
    /// The last use of each valid token.
    used: Mutex<BTreeMap<String, Instant>>,
}

fn now() -> Duration {
    UNIX_EPOCH.elapsed().unwrap_or_default()
}

impl Tokens {
    pub(crate) fn new(key: &[u8], ttl: Duration) -> Self {
        Self { key: hmac::Key::new(hmac::HMAC_SHA256, key), ttl, used: Mutex::default() }
    }

    fn used(&self) -> MutexGuard<'_, BTreeMap<String, Instant>> {
        self.used.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Makes a token for a user whose password has this hash.
    pub(crate) fn issue(&self, name: &str, hash: &str) -> String {
        let claim = format!("{}.{}", BASE64.encode(name), now().as_micros());
        format!("{claim}.{}", BASE64.encode(hmac::sign(&self.key, format!("{claim}.{hash}").as_bytes())))
    }

    /// Returns the user of a genuine token, however old it is.
    pub(crate) fn user(&self, token: &str, auth: &Auth) -> Option<String> {
        let (claim, signature) = token.rsplit_once('.')?;
        let name = String::from_utf8(BASE64.decode(claim.split_once('.')?.0).ok()?).ok()?;
        let hash = auth.user(&name)?.password.as_ref()?;
        hmac::verify(&self.key, format!("{claim}.{hash}").as_bytes(), &BASE64.decode(signature).ok()?)
            .ok()?;
        Some(name)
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
