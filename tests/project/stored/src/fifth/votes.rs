//! A protocol whose message is a struct around one enum. The release has stored a trace in which its kind is the variant's name.

use everyorder::{Address, Context, Model, Node, Options, Predicate, Protocol};
use serde::{Deserialize, Serialize};

const COORDINATOR: Address = Address::server(1);

pub(crate) const VOTES: Protocol = Protocol::new("votes", votes);

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Decision {
    Commit,
    Abort,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Vote {
    transaction: u8,
    decision: Decision,
}

/// The bug: the coordinator takes each vote for a decision.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Member {
    Voter(Decision),
    Coordinator(Vec<Decision>),
}

impl Node for Member {
    type Message = Vote;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<Vote, ()>) {
        if let Self::Voter(decision) = *self {
            ctx.send(COORDINATOR, Vote { transaction: 1, decision });
        }
    }

    fn on_message(&mut self, _: Address, vote: Vote, _: &mut Context<Vote, ()>) {
        if let Self::Coordinator(decisions) = self
            && !decisions.contains(&vote.decision)
        {
            decisions.push(vote.decision);
        }
    }
}

fn votes(options: &Options) -> Result<Model, String> {
    if options.clients.is_some() {
        return Err("there are always two voters".to_owned());
    }

    let one_decision = Predicate::for_each("one decision", |_, member: &Member| {
        (!matches!(member, Member::Coordinator(decisions) if decisions.len() > 1)).into()
    });
    Ok(Model::new()
        .node(COORDINATOR, Member::Coordinator(Vec::new()))
        .node(Address::client(1), Member::Voter(Decision::Commit))
        .node(Address::client(2), Member::Voter(Decision::Abort))
        .invariant(one_decision))
}
