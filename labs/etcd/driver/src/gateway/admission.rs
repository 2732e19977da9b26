//! The one point at which calls are admitted: may this server answer, who calls, and may they do this now?
//!
//! A handler gets a [`Call`] only from here. A call keeps its credentials, never a verdict, so each command and each local read is
//! judged by the users and roles of its own moment.

use std::sync::Arc;
use std::time::Duration;

use etcd_api::ApiError;
use etcd_store::{Answer, Auth, Caller, KeyRange, KvCommand, KvResponse, KvStore, Query, Refusal, Update};
use hyper::HeaderMap;
use tokio::time::sleep;
use tonic::Status;

use super::convert::refused;
use super::group::PATIENCE;
use super::server::{Server, Threads};
use super::sizes::may_be_large;
use super::view::Standing;

/// The largest number of operations in a transaction, as etcd has it.
pub(crate) const OPERATIONS: usize = 128;

/// The time between two reviews of an open call.
const REVIEW: Duration = Duration::from_millis(250);

/// The threads that read ranges.
static SCANS: Threads = Threads::new(8);

/// The origin of a procedure's answer.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Source {
    /// The process, in whatever condition. It reveals no data.
    Process,
    /// This server's store, which has to be current.
    Local,
    /// The group. While authentication is off, a spare or a removed server forwards these.
    Group,
}

/// The callers of a procedure while authentication is on. Permissions for keys are checked in addition.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Access {
    /// Credentials are ignored.
    Public,
    /// Credentials are optional: each request of the stream is refused by itself.
    PerRequest,
    User,
    Root,
}

/// The demands of a procedure.
#[derive(Clone, Copy)]
pub(crate) struct Rule {
    pub(crate) source: Source,
    pub(crate) access: Access,
    pub(crate) at_learners: bool,
}

/// The claims of a request.
#[derive(Clone)]
pub(crate) struct Credentials {
    token: Option<String>,
    /// The common name of a verified client certificate.
    certified: Option<Arc<str>>,
    needs_leader: bool,
}

impl Credentials {
    pub(crate) fn of(headers: &HeaderMap, certified: Option<Arc<str>>) -> Self {
        let mut found = Self { token: None, certified, needs_leader: false };
        for (name, value) in headers {
            let name = name.as_str().trim_start_matches("grpc-metadata-");
            if (name == "token" || name == "authorization" && found.token.is_none()) && !value.is_empty() {
                let text = value.to_str().unwrap_or_default();
                let bearer = text.split_once(' ').filter(|(scheme, _)| scheme.eq_ignore_ascii_case("bearer"));
                found.token = Some(bearer.map_or(text, |(_, token)| token).to_owned());
            }
            found.needs_leader |= name == "hasleader" && value == "true";
        }
        found
    }
}

/// An admitted call.
#[derive(Clone)]
pub(crate) struct Call {
    pub(crate) server: Arc<Server>,
    rule: Rule,
    credentials: Credentials,
    /// Whether the token had expired when the call began. An open call outlives its token's TTL.
    is_expired: bool,
    /// Whether this server is outside the group, so that its own store decides nothing.
    pub(crate) is_forwarded: bool,
}

/// Admits a call, or refuses it.
pub(crate) async fn admit(
    server: &Arc<Server>,
    rule: Rule,
    credentials: Credentials,
) -> Result<Call, Status> {
    let is_expired = credentials.token.as_ref().is_some_and(|token| !server.tokens.is_fresh(token));
    let is_forwarded = server.presence.standing() == Standing::Outsider;
    let call = Call { server: Arc::clone(server), rule, credentials, is_expired, is_forwarded };
    let is_routine = !is_forwarded && rule.access != Access::Root && !call.credentials.needs_leader;
    if !is_routine || call.review().is_err() {
        // Boxed, so that the future of a routine call stays small.
        Box::pin(call.consult_group()).await?;
        call.review()?;
    }
    if let Some(token) = &call.credentials.token
        && matches!(call.caller(), Ok(Caller::User { .. }))
    {
        server.tokens.renew(token);
    }
    Ok(call)
}

impl Call {
    /// Gets from the group what the decision needs.
    async fn consult_group(&self) -> Result<(), Status> {
        let (presence, Rule { source, access, .. }) = (&self.server.presence, self.rule);
        if self.credentials.needs_leader && !presence.wait_for_leader().await {
            return Err(ApiError::NO_LEADER.into());
        }
        if source == Source::Process {
            return Ok(());
        }
        if self.is_forwarded {
            let is_restoring = self.server.plan.restored && self.server.backup.exists();
            let anonymous = KvCommand::get(Query::Alarms);
            let is_open = source == Source::Group
                && !is_restoring
                && accepted(self.server.execute(anonymous).await?).is_ok();
            return if is_open { Ok(()) } else { Err(ApiError::STOPPED.into()) };
        }
        presence.wait(PATIENCE).await;
        self.check_server(source)?;
        // An administrator's rights are confirmed, and so is a refusal: this server may be a heartbeat behind. Without a leader, the
        // last known users decide about its own data, so that a survivor can be backed up.
        let is_allowed = self.check_caller(access).is_ok();
        let changes_group = is_allowed && access == Access::Root && source == Source::Group;
        if changes_group || (access == Access::Root || !is_allowed) && presence.leader_now().await.is_some() {
            presence.sync().await?;
        }
        Ok(())
    }

    /// Checks that the call may continue, by what this server knows now.
    fn review(&self) -> Result<(), Status> {
        if self.credentials.needs_leader && self.server.presence.is_election_overdue() {
            return Err(ApiError::NO_LEADER.into());
        }
        self.check_server(self.rule.source)?;
        self.check_caller(self.rule.access)
    }

    fn check_server(&self, source: Source) -> Result<(), Status> {
        let presence = &self.server.presence;
        Err(Status::from(match (source, presence.standing()) {
            (Source::Process, _) => return Ok(()),
            (Source::Group, _) if self.is_forwarded => return Ok(()),
            (_, Standing::Outsider) => ApiError::STOPPED,
            (_, Standing::Learner) if !self.rule.at_learners => ApiError::NOT_SUPPORTED_FOR_LEARNER,
            _ if presence.is_current() => return Ok(()),
            _ if presence.leaderless().is_zero() => ApiError::TIMEOUT_WAIT_APPLIED_INDEX,
            _ => ApiError::NO_LEADER,
        }))
    }

    fn check_caller(&self, access: Access) -> Result<(), Status> {
        let Some(auth) = self.auth().filter(|_| access != Access::Public) else { return Ok(()) };
        match (access, auth.allows_everything(&self.caller_in(&auth)?)) {
            (Access::Root, Err(refusal)) | (Access::User, Err(refusal @ Refusal::UserEmpty)) => {
                Err(refused(refusal))
            }
            _ => Ok(()),
        }
    }

    /// Admits the call again as that of an administrator, for a procedure whose request decides that.
    pub(crate) async fn as_root(&self) -> Result<Self, Status> {
        admit(&self.server, Rule { access: Access::Root, ..self.rule }, self.credentials.clone()).await
    }

    /// Waits until an open call may no longer continue, and returns the reason.
    pub(crate) async fn revoked(&self) -> Status {
        loop {
            sleep(REVIEW).await;
            if let Err(status) = self.review() {
                return status;
            }
        }
    }

    /// Returns the users and roles, if this server has to check them.
    fn auth(&self) -> Option<Auth> {
        self.server.peek(|view| {
            Some(view.store.auth()).filter(|auth| auth.is_enabled() && !self.is_forwarded).cloned()
        })
    }

    fn caller(&self) -> Result<Caller, Status> {
        self.auth().map_or(Ok(Caller::Anyone), |auth| self.caller_in(&auth))
    }

    fn caller_in(&self, auth: &Auth) -> Result<Caller, Status> {
        let name = match &self.credentials {
            _ if !auth.is_enabled() => return Ok(Caller::Anyone),
            Credentials { token: Some(token), .. } => self
                .server
                .tokens
                .user(token, auth)
                .filter(|_| !self.is_expired)
                .ok_or(ApiError::INVALID_AUTH_TOKEN)?,
            Credentials { certified: Some(name), .. } => {
                auth.user(name).map(|_| name.to_string()).ok_or(ApiError::PERMISSION_DENIED)?
            }
            _ => return Ok(Caller::Anyone),
        };
        Ok(Caller::User { name, revision: auth.revision() })
    }

    /// Checks that the caller may read a range of one of this server's stores.
    pub(crate) fn may_read(&self, store: &KvStore, range: &KeyRange) -> Result<(), Status> {
        store.auth().allows_reading(&self.caller_in(store.auth())?, range).map_err(refused)
    }

    /// Reads what this server knows, which may be old.
    pub(crate) async fn read_here(&self, query: Query) -> Result<KvResponse, Status> {
        self.check_server(Source::Local)?;
        KvCommand::get(query.clone()).check(OPERATIONS).map_err(refused)?;
        let store = self.server.caught_up().await.store;
        let (caller, is_large) = (self.caller_in(store.auth())?, may_be_large(&query));
        let read = move || store.query(&query, &caller);
        accepted(if is_large { Box::pin(SCANS.run(read)).await? } else { read() })
    }

    /// Reads what all members agree on.
    pub(crate) async fn read(&self, query: Query) -> Result<KvResponse, Status> {
        accepted(self.execute(KvCommand::get(query)).await?)
    }

    /// Changes the store of all members.
    pub(crate) async fn update(&self, update: Update) -> Result<KvResponse, Status> {
        accepted(self.execute(KvCommand::update(update)).await?)
    }

    /// Has the group execute a command in the caller's name. The answer may be a refusal.
    pub(crate) async fn execute(&self, mut command: KvCommand) -> Result<KvResponse, Status> {
        if self.rule.at_learners && !self.is_forwarded && self.server.presence.standing() == Standing::Learner
        {
            return Err(ApiError::NOT_SUPPORTED_FOR_LEARNER.into());
        }
        command.check(OPERATIONS).map_err(refused)?;
        let size = command.size() as u64;
        let room = (command.adds() && !self.is_forwarded).then(|| self.server.usage.reserve(size));
        if room.as_ref().is_some_and(|room| room.estimate > self.server.settings.quota) {
            Box::pin(self.check_quota(size)).await?;
        }
        if self.is_forwarded || self.credentials.token.is_none() && self.credentials.certified.is_none() {
            return self.server.execute(command).await;
        }
        loop {
            let used = self.caller()?;
            let (KvCommand::Get { caller, .. } | KvCommand::Update { caller, .. }) = &mut command;
            caller.clone_from(&used);
            let response = self.server.execute(command.clone()).await?;
            if !matches!(response.answer, Answer::Refused(Refusal::AuthOldRevision | Refusal::UserEmpty)) {
                return Ok(response);
            }
            // Users or roles have changed meanwhile. The command had no effect, so it is safe to give it again.
            Box::pin(self.server.presence.sync()).await?;
            if self.caller()? == used {
                return Ok(response);
            }
        }
    }

    async fn check_quota(&self, size: u64) -> Result<(), Status> {
        // A compaction may have made room.
        self.server.presence.sync().await?;
        if self.server.size().await? + size <= self.server.settings.quota {
            return Ok(());
        }
        self.server.run_out_of_space().await?;
        Err(ApiError::NO_SPACE.into())
    }
}

fn accepted(response: KvResponse) -> Result<KvResponse, Status> {
    match response.answer {
        Answer::Refused(refusal) => Err(refused(refusal)),
        _ => Ok(response),
    }
}
