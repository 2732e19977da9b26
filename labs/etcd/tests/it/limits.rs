//! The limit on the size of messages.

use etcd::{EtcdServer, LIMIT_MESSAGES, Replica, Timer};
use etcd_raft::{
    ELECTION_TIMEOUT, Inspect, Message, Options, RaftServer, RequestVoteReply, server_addresses,
};
use etcd_store::{AmoCommand, KvCommand, Put, Update};
use framework::testing::{Effect, decode, encode};
use framework::{Address, Context, Node};

use crate::support::{SERVER, client};

fn server() -> EtcdServer {
    EtcdServer::new(RaftServer::new(server_addresses(2), Options::default()), ELECTION_TIMEOUT)
}

#[test]
fn a_backlog_is_sent_in_bounded_messages() {
    let (mut leader, mut ctx) = (server(), Context::new(SERVER));
    let vote = Message::RequestVoteReply(RequestVoteReply { term: 1, vote_granted: true });
    leader.on_message(LIMIT_MESSAGES, vote.clone(), &mut ctx);
    leader.on_timer(Timer::Raft(etcd_raft::Timer::Election), &mut ctx);
    leader.on_message(Address::server(2), vote, &mut ctx);
    for sequence in 1..=5 {
        let put = Put { key: "k".into(), value: Some(vec![0; 400_000].into()), ..Put::default() };
        let command =
            AmoCommand { client: client(1), sequence, command: KvCommand::update(Update::Put(put)) };
        leader.on_message(client(1), RaftServer::request(command), &mut ctx);
    }
    let sent = ctx.into_effects().into_iter().filter_map(|effect| match effect {
        Effect::Send { message: Message::AppendEntries(request), .. } => Some(request.entries.len()),
        _ => None,
    });
    assert_eq!((sent.collect(), leader.last_index()), (vec![0, 1, 2, 3, 3, 3], 5));
}

#[test]
fn a_server_of_an_older_trace_has_no_limit() {
    let bytes = encode(&server()).unwrap();
    let older: EtcdServer = decode(&bytes[..bytes.len() - 1]).unwrap();
    assert_eq!(encode(&older).unwrap(), bytes);
}
