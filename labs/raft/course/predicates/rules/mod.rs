//! The rules that name the first wrong step of a counterexample. They decide no points.
//!
//! Messages are a solution's own, so a rule judges a step by what the sender of its message knew when it sent it. Where
//! that leaves the sender and the receiver as suspects, the message's fields decide between them (`values`).

mod acknowledgments;
mod campaigns;
mod catch_up;
mod clients;
mod commits;
mod dialogue;
mod elections;
mod kinds;
mod logs;
mod membership;
mod probe;
mod progress;
mod requests;
mod restarts;
mod snapshots;
mod terms;
mod unwritten;
mod values;

use std::marker::PhantomData;

use framework::Address;
use framework::sorted::SortedSet;
use framework::testing::predicate::{Breach, Execution, Rule};
use framework::testing::{Envelope, Payload, TestNode, Value, View};

use crate::admin::AdminCommand;
use crate::configuration::Configuration;
use crate::inspect::{Inspect, Role};
use crate::predicates::{self as p, Group, term_at};
use kinds::Kind::{Campaign, Delay, Duty, Safety};
use kinds::Layer::{Commit, Disk, Election, Log, Reply, Restriction, Store};
use probe::Server;

/// A path, whose servers have the type `S`. The rules see them through [`Inspect`] alone. They are generic only so that they are compiled
/// with the suites, and not with the solution.
struct Servers<'p, 'a, S> {
    path: &'p Execution<'a>,
    server_type: PhantomData<S>,
    addresses: &'p [Address],
    bootstrap: &'p Configuration,
}

/// One event at a server that is up before and after it.
#[derive(Clone, Copy)]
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
    envelope: &'a Envelope,
}

impl Sender<'_> {
    /// Whether the message says yes, as far as its fields show.
    fn grants(&self) -> Option<bool> {
        values::grants(&self.envelope.message.value())
    }
}

impl<'a, S: Server> Servers<'_, 'a, S> {
    /// A server in a state, if it is up.
    fn look<'v>(&self, view: &View<'v>, server: Address) -> Option<&'v dyn Server> {
        Some(S::in_view(view, server)?)
    }

    /// A server after an event, if it is up.
    fn at(&self, number: usize, server: Address) -> Option<&'a dyn Inspect> {
        Some(self.look(self.path.after(number), server)?)
    }

    /// Whether the system has clients. Without any, it may be one of part 2, whose solutions need not have working logs.
    fn has_clients(&self) -> bool {
        self.path.after(self.path.last()).workers().next().is_some()
    }

    /// The states that all servers have had up to an event, the latest first.
    fn past(&self, number: usize) -> impl Iterator<Item = &'a dyn Inspect> {
        (1..=number).rev().filter_map(|number| self.at(number, self.path.event(number).node()))
    }

    fn change(&self, number: usize) -> Option<Change<'a>> {
        let server = (number > 0).then(|| self.path.event(number).node())?;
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
            envelope,
        })
    }

    /// The mistake of the event that sent a message, if that names another term than its sender was in. The receiver cannot know better.
    fn false_term(&self, sender: &Sender<'a>) -> Option<Breach> {
        let term = sender.state?.current_term();
        let message = &sender.envelope.message;
        let said = values::term(&message.value()).filter(|said| *said != term)?;

        // A pre-vote and its answer may name the term that they are about.
        let asker = self.sender(sender.number).and_then(|asker| asker.state);
        if sender.state.into_iter().chain(asker).any(|state| state.role() == Role::PreCandidate) {
            return None;
        }

        let reason = format!(
            "{} is in term {term}, but its {} to {} says term {said} (§5.1)",
            sender.address,
            message.kind(),
            sender.envelope.to
        );
        (sender.number > 0).then(|| Breach::at(sender.number, reason))
    }

    /// Blames a step that was wrong for the term of its message's sender, unless the message has a [false term](Self::false_term).
    fn by_term(&self, number: usize, reason: String) -> Breach {
        let of_sender = self.sender(number).and_then(|sender| self.false_term(&sender));
        of_sender.unwrap_or_else(|| Breach::at(number, reason))
    }

    /// The events in which a server got a message from another, since it entered its present term.
    fn heard(&self, change: &Change<'a>) -> impl DoubleEndedIterator<Item = (usize, Sender<'a>)> {
        let server = change.server;
        let term = change.after.current_term();
        let in_term =
            move |number: &usize| self.at(*number, server).is_some_and(|own| own.current_term() == term);
        let events = self.path.events_at(change.server, change.number).filter(in_term);
        events.filter_map(|number| Some((number, self.sender(number)?)))
    }

    /// The messages that an event sent for the first time.
    fn sent(&self, number: usize) -> Vec<Envelope> {
        let node = self.path.event(number).node();
        let own = |number: usize| {
            self.path.after(number).envelopes().into_iter().filter(move |sent| sent.from == node)
        };
        let old: SortedSet<Envelope> = own(number - 1).collect();
        own(number).filter(|sent| !old.contains(sent)).collect()
    }

    /// The fields of an event's node after it.
    fn fields(&self, number: usize) -> Option<Value> {
        Some(self.path.after(number).any_node(self.path.event(number).node())?.value())
    }

    /// The same, if the event has changed a server. Most events of a run do not, and bytes are cheaper than fields.
    fn new_fields(&self, number: usize) -> Option<Value> {
        let bytes = |at: usize| self.look(self.path.after(at), self.path.event(number).node())?.bytes();
        (bytes(number - 1) != bytes(number)).then(|| self.fields(number))?
    }

    /// The sender's term, if an event's message is a request of a leader: one that would bring a new server into that term.
    fn leader_term(&self, number: usize) -> Option<u64> {
        let sender = self.sender(number)?;
        let term = sender.state.filter(|state| state.role() == Role::Leader)?.current_term();
        // A leader also answers candidates.
        let asker = self.sender(sender.number).filter(|asker| asker.address == sender.envelope.to);
        let answers = asker.is_some_and(|asker| asker.state.is_none_or(|state| is_campaigning(state.role())));
        let new = self.look(self.path.after(0), sender.envelope.to).filter(|_| !answers)?;
        (probe::term_after(new, sender.envelope)? == term).then_some(term)
    }

    /// A timer that an event's message makes its server set, if the server has started with the same one.
    fn restarted_timer(&self, number: usize) -> Option<Payload> {
        let (envelope, _) = self.path.received(number)?;
        let mut copy = self.look(self.path.after(number - 1), envelope.to)?.copy();
        let (_, set) = copy.handle(envelope.to, Some(envelope.from), &envelope.message)?;
        let first = self.path.after(0).timers(envelope.to);
        let mut set = set.into_iter().filter(|set| !set.length.is_cancel()).map(|set| set.timer);
        set.find(|timer| first.iter().any(|pending| pending.timer == *timer))
    }

    /// Whether the server of an event will [never](probe::never) do something by itself.
    fn never(&self, number: usize, done: &dyn Fn(&dyn Server, &[Address]) -> bool) -> bool {
        self.never_hearing(number, &[], done)
    }

    /// The same while some messages arrive again and again.
    fn never_hearing(
        &self,
        number: usize,
        echoes: &[&Envelope],
        done: &dyn Fn(&dyn Server, &[Address]) -> bool,
    ) -> bool {
        let (view, own) = (self.path.after(number), self.path.event(number).node());
        self.look(view, own).is_some_and(|server| probe::never((own, server), view.timers(own), echoes, done))
            && !view.any_envelope(|sent| (sent.from, sent.to) == (own, own))
    }

    /// Whether an option of part 7 binds the server of an event. It does not where members change: part 8 can be solved without.
    fn has_option(&self, number: usize, option: &str) -> bool {
        let is_change = |command| {
            !matches!(command, AdminCommand::TransferLeadership(_) | AdminCommand::GetConfiguration)
        };
        let mut admins = self.path.after(number).workers();
        self.fields(number).is_some_and(|fields| values::has_option(&fields, option))
            && !admins.any(|admin| admin.command(0).is_some_and(is_change))
            && self.past(self.path.last()).all(|server| server.configuration().is_none())
    }

    /// The configuration in force at a server.
    fn configuration<'s>(&'s self, server: &'s dyn Inspect) -> &'s Configuration {
        server.configuration().unwrap_or(self.bootstrap)
    }
}

/// The term and the index of the last entry, in the order in which votes compare them.
fn log_end(server: &dyn Inspect) -> Option<(u64, u64)> {
    Some((term_at(server, server.last_index())?, server.last_index()))
}

fn is_campaigning(role: Role) -> bool {
    matches!(role, Role::PreCandidate | Role::Candidate)
}

fn is_voter(configuration: &Configuration, server: Address) -> bool {
    configuration.voters.contains(&server) || configuration.outgoing.contains(&server)
}

/// Lists servers in a sentence.
fn names(servers: impl IntoIterator<Item = Address>) -> String {
    let names: Vec<String> = servers.into_iter().map(|server| server.to_string()).collect();
    if names.is_empty() { "no server".to_owned() } else { names.join(", ") }
}

impl<N: TestNode + Inspect> Group<N> {
    /// Returns the rules that name the first wrong step of a counterexample. Of those that one step breaks, the first is reported.
    pub fn rules(&self) -> Vec<Rule> {
        let rule = |name: &str, check: fn(&Servers<'_, '_, N>, usize) -> Option<Breach>| {
            let (addresses, bootstrap): (Vec<_>, _) = (self.addresses().collect(), self.bootstrap.clone());
            Rule::new(name, move |path, number| {
                check(
                    &Servers { path, server_type: PhantomData, addresses: &addresses, bootstrap: &bootstrap },
                    number,
                )
            })
        };
        let (steps, states) = (Rule::of_steps, Rule::of_states);
        // Only for the rules whose bugs are mostly at the assignment; docs/benchmarks.md has the counts.
        let of = |method: &'static str| move |breach: Breach| breach.assigning(method);
        let of_protocol = [
            (Safety(Election), steps(p::terms_never_decrease::<N>())),
            (Campaign, steps(p::pre_votes_keep_the_term::<N>())),
            (
                Campaign,
                rule(
                    "a term increases only by an election or a message with a higher term",
                    terms::term_has_cause,
                ),
            ),
            (Delay, rule("the vote is cleared when the term increases", terms::vote_ends_with_term)),
            (Safety(Log), rule("later terms are adopted", terms::later_terms_win)),
            (Campaign, rule("the later term of a reply is adopted", terms::later_replies_win)),
            (Safety(Election), rule("a later term makes a follower", terms::later_terms_demote)),
            (Campaign, rule("a candidate follows the leader of its term", terms::candidates_give_way)),
            (Campaign, rule("stale leaders change nothing", terms::stale_leaders_are_ignored)),
            (
                Safety(Election),
                rule("votes go only to candidates in the voter's term", elections::vote_is_of_term),
            ),
            (Safety(Restriction), rule("election restriction", elections::vote_is_up_to_date)),
            (
                Delay,
                rule(
                    "a server that has not voted grants its vote to an up-to-date candidate",
                    elections::vote_is_given,
                ),
            ),
            (Safety(Election), steps(p::leaders_were_candidates(self))),
            (
                Safety(Election),
                rule("candidates vote for themselves", campaigns::candidates_vote_for_themselves),
            ),
            (Campaign, rule("a pre-vote comes first", campaigns::pre_vote_comes_first)),
            (
                Campaign,
                rule(
                    "an election starts only after a timeout, a won pre-vote or a transfer",
                    campaigns::election_has_cause,
                ),
            ),
            (Campaign, rule("the transfer target has caught up", campaigns::successor_has_the_log)),
            (Campaign, rule("an election requires a majority of pre-votes", campaigns::pre_vote_was_won)),
            (Delay, rule("an up-to-date server gets a pre-vote", campaigns::pre_vote_is_given)),
            (Delay, rule("a pre-vote request is answered", campaigns::pre_vote_is_answered)),
            (Delay, rule("a message from the leader postpones the election", campaigns::leader_postpones)),
            (Duty, rule("a replaced timer starts no election", campaigns::old_timers_are_ignored)),
            (Safety(Election), rule("only votes are counted", elections::counts_only_votes)),
            (Safety(Election), rule("a leader received a majority of votes", elections::leader_was_elected)),
            (Safety(Election), elections::votes_once::<N>()),
            (Safety(Disk), restarts::persists_before_sending(self).about("persist")),
            (
                Safety(Disk),
                rule("term and vote are persisted together", restarts::term_and_vote_are_saved_together)
                    .about("persist"),
            ),
            (Safety(Disk), restarts::crash_loses_nothing(self).about("persist recover")),
            // The following rules trust the term of a snapshot.
            (
                Safety(Disk),
                rule(
                    "a snapshot's metadata matches the entries that it replaces",
                    snapshots::describes_its_entries,
                ),
            ),
            (Safety(Disk), rule("a snapshot's index fits its store", snapshots::index_fits_store)),
            (Safety(Disk), rule("a late snapshot undoes nothing", snapshots::late_snapshot_undoes_nothing)),
            (Safety(Log), rule("entries come from the leader", logs::entries_are_current)),
            (Safety(Log), rule("only conflicts are removed", logs::removes_only_conflicts).map(of("entry"))),
            (Safety(Log), rule("a follower's log matches the leader's", logs::follows_leader)),
            (Safety(Disk), rule("a conflicting tail is removed", snapshots::conflicting_tail_goes)),
            (Safety(Log), steps(p::leader_append_only::<N>())),
            (Safety(Log), steps(p::entries_are_made_by_leaders::<N>())),
            (Safety(Commit), steps(p::commit_index_never_decreases::<N>())),
            (Safety(Log), steps(p::committed_entries_never_change::<N>())),
            (Safety(Commit), steps(p::only_own_term_is_counted::<N>())),
            (Safety(Commit), rule("matchIndex was acknowledged", commits::match_index_is_known)),
            (
                Safety(Commit),
                rule("only acknowledgments from the current term are counted", commits::counts_own_term),
            ),
            (
                Safety(Commit),
                rule("a follower acknowledges only entries that it has", commits::acknowledges_what_it_has),
            ),
            (Safety(Commit), rule("a commit has a majority", commits::commit_has_majority)),
            (
                Safety(Commit),
                rule("a follower commits only what a leader has committed", commits::follower_commits)
                    .map(of("commit_index")),
            ),
            (
                Safety(Disk),
                rule("a restart commits nothing", commits::restart_commits_nothing).about("recover"),
            ),
            (Safety(Commit), states(p::indexes_in_order::<N>())),
            (Safety(Store), steps(p::last_applied_never_decreases::<N>())),
            (Safety(Disk), steps(p::snapshots_never_get_older::<N>())),
            (Safety(Disk), states(p::snapshot_in_order::<N>())),
            (Safety(Log), states(p::terms_grow_along_a_log::<N>())),
            (Safety(Store), rule("sessions are kept", snapshots::sessions_stay)),
            (Safety(Store), states(p::store_matches_log::<N>())),
            (
                Safety(Store),
                rule("the store matches the applied log entries", snapshots::store_matches_entries),
            ),
            (Safety(Store), states(p::stores_agree::<N>()).map(Breach::or_earlier)),
            (Safety(Commit), states(p::newest_configuration_is_used::<N>())),
            (Safety(Commit), rule("one change at a time", membership::one_change_at_a_time)),
            (Safety(Commit), states(p::configurations_are_well_formed(self))),
            (Safety(Commit), states(p::earlier_configurations_are_committed(self))),
            (Safety(Commit), rule("changing the voters keeps the learners", membership::learners_stay)),
            (Safety(Commit), steps(p::new_voters_have_caught_up(self))),
            (
                Campaign,
                rule("a removed leader steps down only after C_new commits", membership::leader_leaves_last),
            ),
            (Campaign, states(p::only_voters_campaign(self))),
            (
                Safety(Reply),
                rule(
                    "a membership change is acknowledged only after it commits",
                    membership::answers_are_committed,
                ),
            ),
            (Safety(Reply), rule("a reply answers its request", clients::reply_is_fresh)),
            (Safety(Reply), rule("writes are answered when committed", clients::write_is_committed)),
            (Safety(Reply), rule("reads see earlier commits", clients::read_is_current)),
            (Delay, rule("a stale leader gets a reply with the higher term", terms::stale_leaders_are_told)),
            (Duty, rule("a request for a vote is handled", progress::vote_requests_are_handled)),
            (Duty, rule("a candidate with a majority of votes becomes leader", progress::majority_elects)),
            (Duty, rule("a current-term entry on a majority is committed", progress::majority_commits)),
            (Duty, rule("commits are applied", progress::commits_are_applied)),
            (Duty, rule("every voter keeps an election timer", progress::voters_time_out)),
            (Duty, rule("a voter without a leader starts an election", progress::voters_stand)),
            (Duty, rule("leaders reach all members", progress::leaders_reach_members)),
            (Duty, rule("a follower acts on its leader's entries", catch_up::deliveries_take_effect)),
            (Duty, rule("followers get the leader's entries", catch_up::logs_are_repaired)),
            (Duty, rule("followers learn of commits", catch_up::commits_are_learned)),
            (Duty, rule("a leader appends client commands", requests::leaders_take_commands)),
            (Duty, rule("a leader answers retries", requests::retries_are_answered)),
            (Duty, rule("a leader that loses its quorum steps down", progress::lonely_leaders_step_down)),
            (Duty, rule("changes are finished", progress::changes_are_finished)),
        ];

        let mut rules = vec![rule("the methods of Inspect are written", unwritten::inspect_is_written)];
        let is_alone = self.is_alone;
        for (kind, rule) in of_protocol {
            rules.push(rule.leading_to(move |symptom| kind.bearing(symptom, is_alone)));
        }
        rules.extend([
            Rule::of_verdict("term, vote and log are persisted").about("persist recover"),
            Rule::of_verdict("snapshots are persisted").about("persist recover"),
            Rule::of_verdict("reads are not appended to the log"),
            Rule::of_verdict("a server with a live leader ignores vote requests"),
        ]);
        rules
    }
}
