//! The limit on the size of messages.

use etcd::{EtcdServer, LIMIT_MESSAGES, Replica, Timer};
use etcd_raft::{
    AppendEntriesReply, ELECTION_TIMEOUT, Inspect, Message, Options, RaftServer, RequestVoteReply,
    server_addresses,
};
use etcd_store::{AmoCommand, KvCommand, Put, Update};
use framework::testing::{Effect, Local, Payload, Stimulus, decode, encode};
use framework::{Address, Context, Node};

use crate::support::{SERVER, client};

fn server() -> EtcdServer {
    EtcdServer::new(RaftServer::new(server_addresses(2), Options::default()), ELECTION_TIMEOUT)
}

fn put(sequence: u64, size: usize) -> Message {
    let put = Put { key: "k".into(), value: Some(vec![0; size].into()), lease: Some(0), prev_kv: false };
    RaftServer::request(AmoCommand {
        client: client(1),
        sequence,
        command: KvCommand::update(Update::Put(put)),
    })
}

#[test]
fn a_backlog_is_sent_in_bounded_messages() {
    let (mut leader, mut ctx) = (server(), Context::new(SERVER));
    let vote = Message::RequestVoteReply(RequestVoteReply { term: 1, vote_granted: true });
    leader.on_message(LIMIT_MESSAGES, vote.clone(), &mut ctx);
    leader.on_timer(Timer::Raft(etcd_raft::Timer::Election), &mut ctx);
    leader.on_message(Address::server(2), vote, &mut ctx);
    for sequence in 1..=5 {
        leader.on_message(client(1), put(sequence, 400_000), &mut ctx);
    }
    let sent = ctx.into_effects().into_iter().filter_map(|effect| match effect {
        Effect::Send { message: Message::AppendEntries(request), .. } => Some(request.entries.len()),
        _ => None,
    });
    assert_eq!((sent.collect(), leader.last_index()), (vec![0, 1, 2, 3, 3, 3], 5));
}

#[test]
fn a_leader_leaves_the_encoding_of_a_large_snapshot_to_the_transport() {
    let options = Options { snapshot_every: Some(1), ..Options::default() };
    let mut leader = EtcdServer::new(RaftServer::new(server_addresses(3), options), ELECTION_TIMEOUT);
    let (ctx, follower) = (&mut Context::new(SERVER), Address::server(2));
    let reply = |success, next_index| {
        Message::AppendEntriesReply(AppendEntriesReply { term: 1, success, next_index, reads: [].into() })
    };
    leader.on_timer(Timer::Raft(etcd_raft::Timer::Election), ctx);
    leader.on_message(
        follower,
        Message::RequestVoteReply(RequestVoteReply { term: 1, vote_granted: true }),
        ctx,
    );
    for sequence in 1..=5 {
        leader.on_message(client(1), put(sequence, 1_000_000), ctx);
        leader.on_message(follower, reply(true, sequence + 1), ctx);
        let message = &Payload::late(reply(false, 1));
        let rejection = Stimulus::Message { from: Address::server(3), message };
        let sent = Local::new(Box::new(leader.clone())).handle_unsaved(SERVER, rejection).unwrap().sent;
        let sent = Vec::from_iter(sent.iter().map(|(_, message)| (message.kind(), message.is_encoded())));
        assert_eq!(sent, [("InstallSnapshot".to_owned(), sequence < 5)]);
    }
}

#[test]
fn a_server_of_an_older_trace_has_no_limit() {
    let bytes = encode(&server()).unwrap();
    let older: EtcdServer = decode(&bytes[..bytes.len() - 1]).unwrap();
    assert_eq!(encode(&older).unwrap(), bytes);
}
