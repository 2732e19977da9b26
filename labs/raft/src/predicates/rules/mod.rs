//! The rules that name the first wrong step of a counterexample. They decide no points.
//!
//! Messages are a solution's own, so a rule judges a step by what the sender of its message knew when it sent it.

mod clients;
mod elections;
mod logs;
mod restarts;

use framework::testing::View;
use framework::testing::predicate::{Breach, Execution, Rule};
use framework::{Address, Node};

use crate::configuration::Configuration;
use crate::inspect::Inspect;
use crate::predicates::{self as p, Group};

/// A path, whose servers are seen through [`Inspect`] alone: the rules are compiled once for all designs.
struct Servers<'p, 'a> {
    path: &'p Execution<'a>,
    look: for<'v> fn(&View<'v>, Address) -> Option<&'v dyn Inspect>,
    addresses: &'p [Address],
    bootstrap: &'p Configuration,
}

/// One event at a server that is up before and after it.
struct Change<'a> {
    number: usize,
    server: Address,
    before: &'a dyn Inspect,
    after: &'a dyn Inspect,
}

/// The server that sent a message, as it was at the end of the event that first sent it.
struct Sender<'a> {
    number: usize,
    address: Address,
    /// `None` if it crashed in that event.
    state: Option<&'a dyn Inspect>,
}

impl<'a> Servers<'_, 'a> {
    /// A server after an event, if it is up.
    fn at(&self, number: usize, server: Address) -> Option<&'a dyn Inspect> {
        (self.look)(self.path.after(number), server)
    }

    /// The states that all servers have had up to an event, the latest first.
    fn past(&self, number: usize) -> impl Iterator<Item = &'a dyn Inspect> {
        (1..=number).rev().filter_map(|number| self.at(number, self.path.event(number).node()))
    }

    fn change(&self, number: usize) -> Option<Change<'a>> {
        let server = self.path.event(number).node();
        Some(Change { number, server, before: self.at(number - 1, server)?, after: self.at(number, server)? })
    }

    /// The sender of an event's message, if that is another server.
    fn sender(&self, number: usize) -> Option<Sender<'a>> {
        let (envelope, number) = self.path.received(number)?;
        let address = envelope.from;
        (address != envelope.to && self.addresses.contains(&address)).then(|| Sender {
            number,
            address,
            state: self.at(number, address),
        })
    }

    /// The events in which a server got a message from another, since it entered its present term.
    fn heard(&self, change: &Change<'a>) -> Vec<(usize, Sender<'a>)> {
        let term = change.after.current_term();
        let in_term =
            |number: &usize| self.at(*number, change.server).is_some_and(|own| own.current_term() == term);
        let events = self.path.events_at(change.server, change.number).filter(in_term);
        events.filter_map(|number| Some((number, self.sender(number)?))).collect()
    }

    /// The configuration in force at a server.
    fn configuration<'s>(&'s self, server: &'s dyn Inspect) -> &'s Configuration {
        server.configuration().unwrap_or(self.bootstrap)
    }
}

/// Lists servers in a sentence.
fn names(servers: impl IntoIterator<Item = Address>) -> String {
    let names: Vec<String> = servers.into_iter().map(|server| server.to_string()).collect();
    if names.is_empty() { "no server".to_owned() } else { names.join(", ") }
}

fn look<'v, N: Node + Inspect>(view: &View<'v>, server: Address) -> Option<&'v dyn Inspect> {
    Some(view.node::<N>(server)?)
}

impl<N: Node + Inspect> Group<N> {
    /// Returns the rules that name the first wrong step of a counterexample. Of those that one step breaks, the first is reported.
    pub fn rules(&self) -> Vec<Rule> {
        // One server alone may answer without elections and without a log: part 1.
        if self.addresses().count() < 2 {
            return Vec::new();
        }
        let rule = |name: &str, check: fn(&Servers<'_, '_>, usize) -> Option<Breach>| {
            let (addresses, bootstrap): (Vec<_>, _) = (self.addresses().collect(), self.bootstrap.clone());
            Rule::new(name, move |path, number| {
                check(
                    &Servers { path, look: look::<N>, addresses: &addresses, bootstrap: &bootstrap },
                    number,
                )
            })
        };
        let (steps, states) = (Rule::of_steps, Rule::of_states);
        vec![
            steps(p::terms_never_decrease::<N>()).about("term later"),
            rule("a term has a cause", elections::term_has_cause).about("term later pre"),
            steps(p::one_vote_a_term::<N>()).about("voted free vote"),
            rule("a vote is for a candidate of its term", elections::vote_is_of_term)
                .about("vote granted term"),
            rule("election restriction", elections::vote_is_up_to_date).about("last date log"),
            steps(p::leaders_were_candidates(self)).about("role follower leader later"),
            rule("votes are of the term", elections::counts_own_term).about("vote granted term reply"),
            rule("a leader was elected", elections::leader_was_elected).about("votes majority quorum voters"),
            restarts::persists_before_replying(self).about("persist save reply"),
            restarts::crash_loses_nothing(self).about("persist save restore recover"),
            rule("entries come from the leader", logs::entries_are_current).about("term request current"),
            rule("only conflicts are removed", logs::removes_only_conflicts)
                .about("truncate remove entries clear"),
            rule("a log follows the leader's", logs::follows_leader).about("prev matches term entry"),
            steps(p::leader_append_only::<N>()).about("truncate remove log"),
            steps(p::commit_index_never_decreases::<N>()).about("commit max"),
            steps(p::only_own_term_is_counted::<N>()).about("commit term uncommitted highest"),
            rule("acknowledgments are of the term", logs::counts_own_term).about("reply term success"),
            rule("acknowledgments are true", logs::acknowledges_what_it_has)
                .about("reply index last next matches"),
            rule("a commit has a majority", logs::commit_has_majority).about("majority quorum voters match"),
            rule("followers commit what leaders did", logs::follower_commits).about("commit min last"),
            states(p::indexes_in_order::<N>()).about("commit applied index"),
            steps(p::last_applied_never_decreases::<N>()).about("applied"),
            steps(p::snapshots_never_get_older::<N>()).about("snapshot included commit"),
            states(p::snapshot_in_order::<N>()).about("snapshot included compact"),
            states(p::terms_grow_along_a_log::<N>()).about("snapshot included term"),
            states(p::store_matches_log::<N>()).about("applied execute application"),
            states(p::stores_agree::<N>()).about("applied application snapshot"),
            states(p::newest_configuration_is_used::<N>()).about("configuration membership"),
            states(p::configurations_are_well_formed(self)).about("voters outgoing learners joint"),
            states(p::earlier_configurations_are_committed(self)).about("joint settled commit"),
            states(p::only_voters_campaign(self)).about("campaign voters"),
            rule("a reply answers its request", clients::reply_is_fresh).about("sequence reply response"),
            rule("writes are answered when committed", clients::write_is_committed)
                .about("reply execute commit"),
            rule("reads see earlier commits", clients::read_is_current).about("read reads confirmed commit"),
        ]
    }
}
