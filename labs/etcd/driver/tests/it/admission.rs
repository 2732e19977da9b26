//! Every procedure, at a server in every condition, for every kind of caller, with authentication on.

use etcd_api::{ApiError, WatchCreateRequest, WatchResponse, rpc};
use prost::Message;
use tokio::task::JoinSet;
use tonic::client::Grpc;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};
use tonic_prost::ProstCodec;

use crate::{Group, LONG, Open, http, login, post, secure, until};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Condition {
    Member,
    Learner,
    Spare,
    Removed,
    CutOff,
    Starting,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Caller {
    Anonymous,
    Forged,
    User,
    Root,
    RootRequiringLeader,
}

#[derive(Debug, PartialEq)]
enum Verdict {
    /// The handler answered, if only that the request makes no sense.
    Answered,
    Unavailable,
    Refused(ApiError),
}

/// The procedures whose first field is a key or a name. They get one that the user has no permission for.
const OF_KEYS: &str = "Range Put DeleteRange Lock Unlock Campaign Leader Observe";
const OF_USERS: &str =
    "Txn Compact Proclaim Resign LeaseGrant LeaseRevoke LeaseKeepAlive LeaseTimeToLive LeaseLeases";
/// The procedures that need no other server; the last three only because their requests are empty here.
const WITHOUT_QUORUM: &str =
    "Watch Defragment Hash HashKV Snapshot MoveLeader MemberList AuthStatus Txn Proclaim Resign";

fn is_among(path: &str, names: &str) -> bool {
    names.split(' ').any(|name| path.rsplit('/').next() == Some(name))
}

/// A procedure that is named nowhere is for administrators at a member with a quorum.
fn expected(path: &str, condition: Condition, caller: Caller) -> Verdict {
    use Condition::*;
    let is = |names| is_among(path, names);
    let refusal = match caller {
        _ if is("MemberList Authenticate Alarm") => None,
        Caller::Anonymous => Some(ApiError::USER_EMPTY),
        Caller::Forged => Some(ApiError::INVALID_AUTH_TOKEN),
        Caller::User if !is(OF_USERS) => Some(ApiError::PERMISSION_DENIED),
        _ => None,
    };
    // The group checks these permissions when it executes the command.
    let asks_group = refusal.is_none() || caller == Caller::User && (is(OF_KEYS) || is("UserGet RoleGet"));
    match condition {
        CutOff | Starting if caller == Caller::RootRequiringLeader => Verdict::Unavailable,
        _ if is("Status") || path.contains("Health") => Verdict::Answered,
        Spare | Removed | Starting => Verdict::Unavailable,
        Learner if !is("Range Snapshot") || is("Range") && asks_group => {
            Verdict::Refused(ApiError::NOT_SUPPORTED_FOR_LEARNER)
        }
        CutOff if asks_group && !is(WITHOUT_QUORUM) => Verdict::Unavailable,
        _ => refusal.map_or(Verdict::Answered, Verdict::Refused),
    }
}

async fn call(channel: Channel, path: &'static str, caller: Caller, token: String) -> Result<(), Status> {
    // As a message, a vector of bytes is one field with the number 1.
    let field: Vec<u8> = match path {
        _ if path == rpc::WATCH.path => {
            WatchCreateRequest { key: "k".into(), ..Default::default() }.encode_to_vec()
        }
        _ if is_among(path, "Observe") => "led".into(),
        _ if is_among(path, OF_KEYS) => format!("{path}{caller:?}").into(),
        _ => Vec::new(),
    };
    let mut request = Request::new(field);
    request.metadata_mut().insert("token", token.parse().unwrap());
    request
        .metadata_mut()
        .insert("hasleader", (caller == Caller::RootRequiringLeader).to_string().parse().unwrap());
    let mut grpc = Grpc::new(channel);
    grpc.ready().await.unwrap();
    if path == rpc::WATCH.path {
        let mut stream = grpc.server_streaming(request, path.parse().unwrap(), ProstCodec::default()).await?;
        let response: WatchResponse = stream.get_mut().message().await?.unwrap();
        return if response.canceled { Err(Status::unknown(response.cancel_reason)) } else { Ok(()) };
    }
    let mut stream = grpc.server_streaming(request, path.parse().unwrap(), ProstCodec::default()).await?;
    stream.get_mut().message().await.map(Option::unwrap)
}

async fn check(group: &Group, [root, user]: &[String; 2], servers: &[(u16, Condition)]) {
    let forged = format!("{}.{}", root.rsplit_once('.').unwrap().0, user.rsplit_once('.').unwrap().1);
    let callers = [
        (Caller::Anonymous, ""),
        (Caller::Forged, &forged),
        (Caller::User, user),
        (Caller::Root, root),
        (Caller::RootRequiringLeader, root),
    ];
    let refusals = [
        ApiError::USER_EMPTY,
        ApiError::INVALID_AUTH_TOKEN,
        ApiError::PERMISSION_DENIED,
        ApiError::NOT_SUPPORTED_FOR_LEARNER,
    ];
    let mut calls = JoinSet::new();
    for &(server, condition) in servers {
        let channel = Channel::from_shared(format!("http://{}", group.host(server))).unwrap().connect_lazy();
        for &path in rpc::PATHS.iter().filter(|path| **path != rpc::DOWNGRADE.path) {
            for (caller, token) in callers {
                let expected = expected(path, condition, caller);
                // These would change the users under the other calls. Other tests have them succeed.
                if expected == Verdict::Answered && is_among(path, "AuthDisable UserAdd UserChangePassword") {
                    continue;
                }
                let answer = call(channel.clone(), path, caller, token.to_owned());
                calls.spawn(async move {
                    let answer = tokio::time::timeout(LONG, answer).await.unwrap();
                    let found = match &answer {
                        Ok(()) => Verdict::Answered,
                        Err(status) if status.code() == Code::Unavailable => Verdict::Unavailable,
                        Err(status) => {
                            assert!(
                                !matches!(status.code(), Code::Internal | Code::Unimplemented),
                                "{path}: {status}"
                            );
                            let refusal =
                                refusals.into_iter().find(|refusal| status.message().ends_with(refusal.text));
                            refusal.map_or(Verdict::Answered, Verdict::Refused)
                        }
                    };
                    (found != expected)
                        .then(|| format!("{path}, {condition:?}, {caller:?}: {answer:?}, not {expected:?}\n"))
                });
            }
        }
    }
    let wrong: String = calls.join_all().await.into_iter().flatten().collect();
    assert!(wrong.is_empty(), "{wrong}");
}

#[tokio::test]
async fn every_call_is_admitted_by_the_table() {
    use Condition::*;
    let group = Group::up("--servers 5 --spare 2 --election-timeout 600-1200");
    crate::put(&group.client(1), "led/1", "v").await.unwrap();
    // The server that leaves has a store in which authentication is off.
    group.run(&["ask", "--timeout", "60s", "--admin", "LEARN:6;CHANGE:1,2,3,4"]);
    let tokens = secure(&group.host(1));
    until("the learner has the users", async || {
        http(&group.host(6), "POST /v3/kv/range", "", "").1.contains("user name")
    })
    .await;
    check(&group, &tokens, &[(1, Member), (5, Removed), (6, Learner), (7, Spare)]).await;

    let client = group.client(1).with_token(&tokens[0]).unwrap().requiring_leader();
    let mut watch = Open::new(&client, rpc::WATCH).await;
    (2..=7).for_each(|server| group.kill(server));

    until("the leader is missed", async || group.status(1).await.leader == 0).await;
    assert_eq!(group.status(1).await.errors, [ApiError::NO_LEADER.text]);
    group.start(2).await;
    check(&group, &tokens, &[(1, CutOff), (2, Starting)]).await;
    assert_eq!(ApiError::NO_LEADER, watch.next().await.unwrap_err());
    let health = |server, query| http(&group.host(server), &format!("GET /health{query}"), "", "").0;
    assert_eq!(
        [health(1, ""), health(1, "?serializable=true"), health(2, "?serializable=true")],
        [503, 200, 503]
    );
    let probe = |page| http(&group.host(1), &format!("GET {page}"), "", "").0;
    assert_eq!(["/livez", "/readyz", "/readyz?exclude=linearizable_read"].map(probe), [200, 503, 200]);
}

#[tokio::test]
async fn tokens_end_when_authentication_is_disabled() {
    let group = Group::up("");
    let [leader, follower, absent] = group.roles().await;
    let (host, [old, _]) = (group.host(leader), secure(&group.host(leader)));
    let code = |server, token: &str| {
        let header = format!("Authorization: {token}\r\n");
        http(&group.host(server), "POST /v3/kv/range", &header, r#"{"key":"YQ==","range_end":"Yg=="}"#).0
    };
    post(&host, &old, "auth/role/add", r#"{"name":"unrelated"}"#);
    assert_eq!([leader, follower, absent].map(|server| code(server, &old)), [200; 3]);
    group.kill(absent);
    post(&host, &old, "auth/disable", "");
    post(&host, "", "auth/enable", "");
    let new = login(&host, "root");
    post(&host, &new, "maintenance/defragment", "");
    group.start(absent).await;
    for server in [leader, follower, absent] {
        assert_eq!([code(server, &new), code(server, &old)], [200, 401], "server{server}");
    }
}
