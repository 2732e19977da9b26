//! The responses in a recorded run of processes, of which only the messages of servers are known.

use std::collections::BTreeMap;

use framework::linearizability::{Consistency, End, History, Operation, STEPS_MAX, Specification, judge};
use framework::order;
use framework::sorted::SortedMap;
use framework::testing::Outcome;
use framework::{Address, Data};

use crate::amo::{AmoCommand, AmoResponse};
use crate::kvstore::{KvCommand, KvResponse};
use crate::predicates::store_specification;

/// A message of a recorded run that says something about a command.
#[derive(Clone, Copy, Debug)]
pub enum Said<'a, C = KvCommand, R = KvResponse> {
    /// A client asks for it.
    Command(&'a AmoCommand<C>),
    /// A server answers.
    Response(&'a AmoResponse<R>),
}

/// Judges whether the responses that servers sent are linearizable, from the messages in their order, each with its time and
/// its client. A read that was answered twice counts as two reads: the client may take either response.
pub fn responses_linearizable<'a>(said: impl IntoIterator<Item = (u64, Address, Said<'a>)>) -> Outcome {
    responses_match(&store_specification(), said)
}

/// As [`responses_linearizable`], for any store.
pub fn responses_match<'a, S: Specification>(
    specification: &S,
    said: impl IntoIterator<Item = (u64, Address, Said<'a, S::Command, S::Response>)>,
) -> Outcome
where
    S::Command: Data,
    S::Response: Data + PartialEq,
{
    let mut asked: BTreeMap<(Address, u64), (u64, &S::Command)> = BTreeMap::new();
    let mut answers: BTreeMap<(Address, u64), Vec<&S::Response>> = BTreeMap::new();
    let mut busy_until: SortedMap<Address, u64> = SortedMap::new();
    let mut operations = Vec::new();
    // A client has one operation at a time, so one that overlaps another gets a client of its own.
    let mut client_of = |client: Address, begin: u64, end: u64| {
        let others = (0..u16::MAX).map(|number| Address::client(u16::MAX - number));
        let free = |client: &Address| busy_until.get(client).is_none_or(|until| *until < begin);
        let client = [client].into_iter().chain(others).find(free).unwrap_or(client);
        busy_until.insert(client, end);
        client
    };
    for (at, client, said) in said {
        match said {
            Said::Command(command) => {
                asked.entry((command.client, command.sequence)).or_insert((at, &command.command));
            }
            Said::Response(response) => {
                let key = (client, response.sequence);
                let Some((invoked_at, command)) = asked.get(&key).copied() else { continue };
                let known = answers.entry(key).or_default();
                let is_read = specification.only_reads(command);
                if known.contains(&&response.response) || (!known.is_empty() && !is_read) {
                    continue;
                }
                known.push(&response.response);
                let end = End::Returned { at, response: response.response.clone() };
                let client = client_of(client, invoked_at, at);
                operations.push(Operation { client, command: command.clone(), invoked_at, end });
            }
        }
    }
    for (key, (invoked_at, command)) in asked {
        if !answers.contains_key(&key) {
            let client = client_of(key.0, invoked_at, u64::MAX);
            operations.push(Operation { client, command: command.clone(), invoked_at, end: End::Pending });
        }
    }
    order::sort_by_key(&mut operations, |operation| operation.invoked_at);
    match History::from_operations(operations) {
        Ok(history) => judge(specification, &history, Consistency::Linearizable, 10 * STEPS_MAX),
        Err(error) => Outcome::fails(error.to_string()),
    }
}
