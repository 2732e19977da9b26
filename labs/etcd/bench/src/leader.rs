//! Polls a group for its leader and its members.

use std::time::Duration;

use etcd_api::{Client, Member, MemberListRequest, StatusRequest, rpc};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;
use tonic::Status;

/// The time between two looks for the leader.
const ROUND: Duration = Duration::from_millis(100);

/// The time that a server has to say whether it leads.
const PATIENCE: Duration = Duration::from_secs(1);

/// A client of these endpoints.
pub(crate) fn client(endpoints: &[String], patience: Duration) -> Result<Client, Status> {
    let client = Client::new(endpoints).map_err(|error| Status::invalid_argument(error.to_string()))?;
    Ok(client.with_timeout(patience))
}

/// The servers that are known. Endpoints are only added, so an index stays valid.
#[derive(Clone, Debug)]
pub(crate) struct Servers {
    pub(crate) endpoints: Vec<String>,
    /// The index of the last leader that was seen.
    pub(crate) leader: Option<usize>,
}

/// Finds the leader, and keeps it and the members up to date until the tasks are dropped.
///
/// # Errors
///
/// When no server answers.
pub(crate) async fn follow(endpoints: &[String]) -> Result<(watch::Receiver<Servers>, JoinSet<()>), Status> {
    let client = client(endpoints, PATIENCE)?;
    let (sender, receiver) =
        watch::channel(Servers { endpoints: endpoints.to_vec(), leader: look(&client).await? });
    let mut tasks = JoinSet::new();
    // Apart, because a leader does not list its members during a change.
    tasks.spawn(follow_members(client.clone(), sender.clone()));
    tasks.spawn(follow_leader(client, sender));
    Ok((receiver, tasks))
}

/// Replaces a client that does not know all servers.
pub(crate) fn update(client: &mut Client, servers: &Servers, patience: Duration) {
    if client.endpoints().count() < servers.endpoints.len() {
        *client = self::client(&servers.endpoints, patience).expect("only valid endpoints are added");
    }
}

async fn follow_leader(mut client: Client, servers: watch::Sender<Servers>) {
    loop {
        sleep(ROUND).await;
        update(&mut client, &servers.borrow(), PATIENCE);
        // While no server answers, the last leader is as good a guess as any.
        if let Ok(Some(leader)) = look(&client).await {
            servers.send_if_modified(|servers| servers.leader.replace(leader) != Some(leader));
        }
    }
}

/// Asks the last leader for the members, or else the others in turn. It has to be frequent: the old members may be stopped right after a
/// change.
async fn follow_members(mut client: Client, servers: watch::Sender<Servers>) {
    let mut failures = 0;
    loop {
        sleep(ROUND).await;
        update(&mut client, &servers.borrow(), PATIENCE);
        let server = (servers.borrow().leader.unwrap_or(0) + failures) % client.endpoints().count();
        match client.call_at(server, rpc::MEMBER_LIST, MemberListRequest::default()).await {
            Ok(list) => {
                failures = 0;
                servers.send_if_modified(|servers| add(&mut servers.endpoints, list.members));
            }
            Err(_) => failures += 1,
        }
    }
}

/// Adds the endpoints of members. Returns whether one was new.
fn add(endpoints: &mut Vec<String>, members: Vec<Member>) -> bool {
    let known = endpoints.len();
    for url in members.into_iter().flat_map(|member| member.client_urls) {
        let endpoint = url.trim_start_matches("http://").trim_end_matches('/').to_owned();
        if !endpoints.contains(&endpoint) && Client::new(&[&endpoint]).is_ok() {
            endpoints.push(endpoint);
        }
    }
    endpoints.len() > known
}

/// Asks all servers at once, and believes the first that says that it leads: one that stands still is not waited for.
async fn look(client: &Client) -> Result<Option<usize>, Status> {
    let mut asked = JoinSet::new();
    for server in 0..client.endpoints().count() {
        let client = client.clone();
        asked.spawn(async move { (server, client.call_at(server, rpc::STATUS, StatusRequest {}).await) });
    }
    let mut answer = Err(Status::unavailable("no server can be reached"));
    while let Some(Ok((server, status))) = asked.join_next().await {
        match status {
            Ok(status) if status.header.as_ref().is_some_and(|header| header.member_id == status.leader) => {
                return Ok(Some(server));
            }
            Ok(_) => answer = Ok(None),
            Err(problem) if answer.is_err() => answer = Err(problem),
            Err(_) => {}
        }
    }
    answer
}

/// Completes a list of endpoints by those of the other members of the group, so that a new leader is found wherever it is.
///
/// # Errors
///
/// When no server answers.
pub(crate) async fn with_members(endpoints: &[String]) -> Result<Vec<String>, Status> {
    let client = client(endpoints, PATIENCE)?;
    let members = client.call(rpc::MEMBER_LIST, MemberListRequest::default()).await?.members;
    let mut all = endpoints.to_vec();
    add(&mut all, members);
    Ok(all)
}
