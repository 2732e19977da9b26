//! The service `Cluster`, by the administrator of the Raft lab.
//!
//! The servers of a cluster are those of its plan; some of them may wait to become members. A new member gets the log first, as a
//! learner, and becomes a voter by itself when it has caught up.

use std::time::Duration;

use etcd::members::{Change, Step};
use etcd_api::{self as api, ApiError, ResponseHeader};
use etcd_raft::{AdminCommand, AdminResponse, Configuration};
use framework::Address;
use tokio::time::timeout;
use tonic::Status;

use super::admission::Call;
use super::promotions;
use super::server::{Server, member};
use super::settings::advertised;
use crate::tls;

/// The time that a request waits for a new member to catch up. It goes on without the request.
const CATCH_UP: Duration = Duration::from_secs(5);

/// The time to wait for what the leader knows, if what this server knows will do.
const PATIENCE: Duration = Duration::from_secs(1);

impl Server {
    /// The members, as this server knows them.
    pub(crate) fn configuration(&self) -> Configuration {
        self.peek(|view| Configuration::clone(&view.configuration))
    }

    /// Returns the servers of the plan that could become members.
    fn spare(&self) -> Vec<Address> {
        let members = self.configuration().members();
        self.plan.active().into_iter().filter(|server| !members.contains(server)).collect()
    }

    fn members(&self, configuration: &Configuration) -> Vec<api::Member> {
        configuration.members().into_iter().map(|server| self.member(server, configuration)).collect()
    }

    fn member(&self, server: Address, configuration: &Configuration) -> api::Member {
        api::Member {
            id: member(server),
            name: server.to_string(),
            peer_urls: self.plan.nodes.get(&server).map(|host| url(host)).into_iter().collect(),
            client_urls: advertised(&self.plan, self.own, server)
                .map(|host| self.client_url(&host))
                .into_iter()
                .collect(),
            is_learner: !configuration.voters.contains(&server) && !configuration.outgoing.contains(&server),
        }
    }

    fn client_url(&self, host: &str) -> String {
        if tls::is_on(&self.plan.options) { format!("https://{host}") } else { url(host) }
    }

    /// The header of these responses, which have no revision.
    fn member_header(&self) -> Option<ResponseHeader> {
        self.header(0)
    }

    /// Returns the members that the leader knows.
    async fn latest_configuration(&self) -> Result<Configuration, Status> {
        match self.presence.group.administrate(AdminCommand::GetConfiguration).await? {
            AdminResponse::Configuration(configuration) if configuration != Configuration::default() => {
                Ok(configuration)
            }
            _ => Ok(self.configuration()),
        }
    }

    /// Returns the server with an id among the members.
    async fn find(&self, id: u64) -> Result<(Address, Configuration), Status> {
        let configuration = self.latest_configuration().await?;
        let found = configuration.members().into_iter().find(|server| member(*server) == id);
        Ok((found.ok_or(ApiError::MEMBER_NOT_FOUND)?, configuration))
    }

    /// Promotes or removes a member, and begins again whenever another change came first.
    pub(crate) async fn change(&self, change: Change) -> Result<(), Status> {
        let refusal = match change {
            Change::Promote(_) => ApiError::LEARNER_NOT_READY,
            Change::Remove(_) => ApiError::MEMBER_NOT_ENOUGH_STARTED,
        };
        let mut refused = None;
        loop {
            let known = self.latest_configuration().await?;
            let response = match change.step(&known) {
                Step::Done => return Ok(()),
                Step::NoMember => return Err(ApiError::MEMBER_NOT_FOUND.into()),
                _ if refused.as_ref() == Some(&known) => return Err(refusal.into()),
                Step::Command(command) => self.presence.group.administrate(command).await?,
                Step::Propose(joint) => self.propose(joint).await?,
            };
            if response == AdminResponse::Ok {
                return Ok(());
            }
            refused = Some(known);
        }
    }

    async fn propose(&self, joint: Configuration) -> Result<AdminResponse, Status> {
        // The leader would wait for a new voter, and hold up this gateway's other changes meanwhile.
        let new = &joint.voters - &joint.outgoing;
        if !new.is_empty() && !self.presence.has_quorum(&new).await {
            return Err(ApiError::LEARNER_NOT_READY.into());
        }
        // A joint configuration needs a majority of the new voters, and cannot be taken back without one.
        if !joint.voters.is_empty() && !self.presence.has_quorum(&joint.voters).await {
            return Err(ApiError::UNHEALTHY.into());
        }
        self.presence.group.propose(joint).await
    }
}

fn url(host: &str) -> String {
    format!("http://{host}")
}

pub(crate) async fn list(
    call: Call,
    request: api::MemberListRequest,
) -> Result<api::MemberListResponse, Status> {
    let server = call.server;
    let latest = server.latest_configuration();
    let configuration = if request.linearizable || call.is_forwarded {
        latest.await?
    } else {
        timeout(PATIENCE, latest).await.ok().and_then(Result::ok).unwrap_or_else(|| server.configuration())
    };
    Ok(api::MemberListResponse { header: server.member_header(), members: server.members(&configuration) })
}

pub(crate) async fn add(
    call: Call,
    request: api::MemberAddRequest,
) -> Result<api::MemberAddResponse, Status> {
    let server = call.server;
    let configuration = server.latest_configuration().await?;
    let new = new_server(&server, &request.peer_urls)?;
    if configuration.members().contains(&new) {
        return Err(ApiError::PEER_URL_EXIST.into());
    }
    if server.presence.group.administrate(AdminCommand::AddLearner(new)).await? == AdminResponse::Refused {
        return Err(ApiError::MEMBER_EXIST.into());
    }
    if request.is_learner {
        // It may have been added and removed a moment ago.
        promotions::cancel(&server, new);
    } else {
        promotions::begin(&server, new)?;
        let _goes_on = timeout(CATCH_UP, promotions::wait(&server, new)).await;
    }
    let configuration = server.latest_configuration().await?;
    let member =
        api::Member { name: String::new(), client_urls: Vec::new(), ..server.member(new, &configuration) };
    let members = server.members(&configuration);
    Ok(api::MemberAddResponse { header: server.member_header(), member: Some(member), members })
}

/// Returns the server of the plan with these URLs.
fn new_server(server: &Server, urls: &[String]) -> Result<Address, Status> {
    let host = |url: &String| {
        url.strip_prefix("http://")
            .or(url.strip_prefix("https://"))
            .map(|host| host.trim_end_matches('/').to_owned())
    };
    let hosts: Vec<String> = urls.iter().map(host).collect::<Option<_>>().ok_or(ApiError::MEMBER_BAD_URLS)?;
    let found = server.plan.nodes.iter().find(|(_, host)| hosts.contains(host)).map(|(server, _)| *server);
    found.ok_or_else(|| {
        let spare: Vec<String> =
            server.spare().iter().filter_map(|spare| server.plan.nodes.get(spare)).map(|host| url(host)).collect();
        let free = if spare.is_empty() { "none waits".to_owned() } else { format!("these wait: {}", spare.join(", ")) };
        Status::failed_precondition(format!(
            "etcdserver: only a server that was started with the cluster can become a member, and {free}; start one with \
             `cargo lab up etcd --spare 1 …`"
        ))
    })
}

pub(crate) async fn promote(
    call: Call,
    request: api::MemberPromoteRequest,
) -> Result<api::MemberPromoteResponse, Status> {
    let (learner, configuration) = call.server.find(request.id).await?;
    if !configuration.learners.contains(&learner) {
        return Err(ApiError::MEMBER_NOT_LEARNER.into());
    }
    call.server.change(Change::Promote(learner)).await?;
    let configuration = call.server.latest_configuration().await?;
    let members = call.server.members(&configuration);
    Ok(api::MemberPromoteResponse { header: call.server.member_header(), members })
}

pub(crate) async fn remove(
    call: Call,
    request: api::MemberRemoveRequest,
) -> Result<api::MemberRemoveResponse, Status> {
    let (leaver, _) = call.server.find(request.id).await?;
    call.server.change(Change::Remove(leaver)).await?;
    let configuration = call.server.latest_configuration().await?;
    let members = call.server.members(&configuration);
    Ok(api::MemberRemoveResponse { header: call.server.member_header(), members })
}

pub(crate) async fn update(
    call: Call,
    request: api::MemberUpdateRequest,
) -> Result<api::MemberUpdateResponse, Status> {
    let (server, configuration) = call.server.find(request.id).await?;
    let members = call.server.members(&configuration);
    if members.iter().any(|known| known.id == member(server) && known.peer_urls != request.peer_urls) {
        return Err(Status::failed_precondition(
            "etcdserver: the addresses of servers are fixed when their cluster is started, in its file `cluster.json`",
        ));
    }
    Ok(api::MemberUpdateResponse { header: call.server.member_header(), members })
}
