//! The solution as a [`Design`], with an administrator that sends its messages.

use framework::{Address, Client, Node};
use serde::{Deserialize, Serialize};

use crate::admin::{AdminCommand, AdminRequest, AdminResponse};
use crate::client::RaftClient;
use crate::message::Message;
use crate::options::Options;
use crate::server::RaftServer;
use crate::timer::{CLIENT_RETRY, ELECTION_TIMEOUT, Timer};
use crate::{Context, Design, Reconfigurable, Timeouts};

/// The solution in this crate.
#[derive(Clone, Copy, Debug, Default)]
pub struct Handout;

impl Design for Handout {
    type Server = RaftServer;
    type Client = RaftClient;

    fn server(&self, _: Address, members: &[Address], options: &Options) -> RaftServer {
        RaftServer::new(members.to_vec(), options.clone())
    }

    fn client(&self, servers: &[Address]) -> RaftClient {
        // Without a use of this macro, its import in `lib.rs` would warn in some solutions.
        debug_assert!(!servers.is_empty(), "a client needs a server");
        RaftClient::new(servers.to_vec())
    }

    fn timeouts(&self) -> Timeouts {
        Timeouts { client_retry: CLIENT_RETRY, election: *ELECTION_TIMEOUT.start() }
    }
}

impl Reconfigurable for Handout {
    type Admin = AdminClient;

    fn admin(&self, servers: &[Address]) -> AdminClient {
        AdminClient::new(servers.to_vec())
    }
}

/// The administrator: it asks all servers, and asks again until the leader answers.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AdminClient {
    servers: Vec<Address>,
    sequence: u64,
    outstanding: Option<AdminCommand>,
    response: Option<AdminResponse>,
}

impl AdminClient {
    /// Creates an administrator of these servers: all of the system, members or not.
    pub fn new(servers: Vec<Address>) -> Self {
        Self { servers, sequence: 0, outstanding: None, response: None }
    }

    fn ask(&self, ctx: &mut Context) {
        let Some(command) = self.outstanding.clone() else { return };
        let sequence = self.sequence;
        ctx.broadcast(&self.servers, &Message::AdminRequest(AdminRequest { sequence, command }));
        ctx.set_timer(Timer::Retry { sequence }, CLIENT_RETRY);
    }
}

impl Client for AdminClient {
    type Command = AdminCommand;
    type Response = AdminResponse;

    fn send_command(&mut self, command: AdminCommand, ctx: &mut Context) {
        self.sequence += 1;
        self.outstanding = Some(command);
        self.response = None;
        self.ask(ctx);
    }

    fn response(&self) -> Option<AdminResponse> {
        self.response.clone()
    }
}

impl Node for AdminClient {
    type Message = Message;
    type Timer = Timer;

    fn on_message(&mut self, _: Address, message: Message, _: &mut Context) {
        if let Message::AdminReply(reply) = message
            && self.outstanding.is_some()
            && reply.sequence == self.sequence
        {
            self.outstanding = None;
            self.response = Some(reply.response);
        }
    }

    fn on_timer(&mut self, timer: Timer, ctx: &mut Context) {
        if let Timer::Retry { sequence } = timer
            && sequence == self.sequence
        {
            self.ask(ctx);
        }
    }
}
