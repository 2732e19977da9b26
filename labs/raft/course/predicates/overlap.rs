//! Explains a commit during an earlier leader's lease, by the leases and waits of the path. It decides no points.

use framework::Address;
use framework::testing::predicate::trial::{deliver, fire};
use framework::testing::predicate::{Breach, Execution};
use framework::testing::{Event, PendingTimer, TestNode};

use crate::inspect::{Inspect, Role};

/// Whether a server would answer a read without a round trip.
pub(super) type ReadsAlone<N> = fn(Address, &N) -> bool;

/// A commit of a later leader while a lease holds. Numbers are those of events.
struct Overlap<'p, 'a, N> {
    path: &'p Execution<'a>,
    reads_alone: ReadsAlone<N>,
    holder: Address,
    /// The event that set the lease.
    lease: usize,
    leader: Address,
    term: u64,
    commit: usize,
}

/// Returns the step to blame if a server reads alone after an event, although a later leader has committed more than it knows.
pub(super) fn explain<N: TestNode + Inspect>(
    path: &Execution<'_>,
    number: usize,
    reads_alone: ReadsAlone<N>,
) -> Option<Breach> {
    let view = path.after(number);
    let latest = view.nodes::<N>().map(|(_, node)| node.commit_index()).max()?;
    let (holder, node) =
        view.nodes::<N>().find(|(own, node)| node.commit_index() < latest && reads_alone(*own, node))?;
    let (commit, leader, term) = (1..=number).find_map(|at| {
        let server = path.event(at).node();
        let other = path.after(at).node::<N>(server).filter(|it| it.commit_index() > node.commit_index())?;
        Some((at, server, other.current_term()))
    })?;
    // The lease that it relies on is the one whose expiry ends its reads.
    let mut copy = node.clone();
    let timer = view.timers(holder).iter().filter(|pending| pending.length.is_lease()).find(|pending| {
        let event = Event::Fire { node: holder, timer: (*pending).clone() };
        run(&mut copy, &event).is_some() && !reads_alone(holder, &copy)
    })?;
    let lease = path.events_at(holder, number).rfind(|at| sets::<N>(path, *at, timer))?;
    let overlap = Overlap { path, reads_alone, holder, lease, leader, term, commit };
    (term > node.current_term()).then(|| overlap.blame(number))
}

/// Runs the handler of a message or a timer on a copy of a server. Returns the timers that it sets.
fn run<N: TestNode>(copy: &mut N, event: &Event) -> Option<Vec<PendingTimer>> {
    let handled = match event {
        Event::Deliver(envelope) => deliver(copy, envelope)?,
        Event::Fire { node, timer } => fire(copy, *node, &timer.timer)?,
        _ => return None,
    };
    *copy = handled.node;
    Some(handled.timers)
}

/// Whether an event sets a timer. One that replaces an equal timer shows only in the effects of the handler.
fn sets<N: TestNode>(path: &Execution<'_>, number: usize, timer: &PendingTimer) -> bool {
    let (event, before) = (path.event(number), path.after(number - 1));
    let again = || run(&mut before.node::<N>(event.node())?.clone(), event);
    path.after(number).timers(event.node()).contains(timer)
        && (!before.timers(event.node()).contains(timer) || again().is_some_and(|set| set.contains(timer)))
}

impl<'a, N: TestNode + Inspect> Overlap<'_, 'a, N> {
    fn at(&self, number: usize, server: Address) -> Option<&'a N> {
        self.path.after(number).node(server)
    }

    /// Blames an earlier step if the path shows which one failed to keep lease and commit apart, and otherwise the last.
    fn blame(&self, number: usize) -> Breach {
        let Self { holder, lease, leader, term, commit, .. } = *self;
        let late = || {
            let what = format!(
                "{holder} came to read alone after {leader} had committed in term {term}, in event {commit}"
            );
            Breach::at(number, what)
        };
        if lease > commit {
            return late();
        }
        let held = format!("while the lease that {holder} set in event {lease} held");
        let own = self.latest_wait(leader, commit).filter(|(set, _)| {
            self.at(*set, leader)
                .is_some_and(|node| (node.role(), node.current_term()) == (Role::Leader, term))
        });
        let cause = self.unsupported_lease(number).or_else(|| match own {
            Some(_) => self.failed_wait(leader, commit),
            None => self.handover(number).or_else(|| self.failed_voter()),
        });
        if let Some((at, what)) = cause {
            return Breach::at(at, format!("{what}, and {leader} committed in event {commit} {held}"));
        }
        if number > commit {
            return late();
        }
        let wait = match self.latest_wait(leader, commit) {
            None => "it had set no wait".to_owned(),
            Some((set, wait)) if self.path.after(commit).timers(leader).contains(wait) => {
                format!("its own wait, set in event {set}, had not ended")
            }
            Some((set, _)) => format!("its last wait, set in event {set}, was over"),
        };
        Breach::at(commit, format!("{leader} committed in term {term} {held}; {wait}"))
    }

    /// The last wait that a server set up to an event, with the event that set it.
    fn latest_wait(&self, server: Address, number: usize) -> Option<(usize, &'a PendingTimer)> {
        self.path.events_at(server, number).rev().find_map(|at| {
            let waits = self.path.after(at).timers(server).iter().filter(|pending| pending.length.is_wait());
            let set = waits.filter(|wait| sets::<N>(self.path, at, wait));
            Some((at, set.max_by_key(|wait| wait.length.at_least())?))
        })
    }

    /// A lease that a message began, and on which no later step of another server has had an effect.
    fn unsupported_lease(&self, number: usize) -> Option<(usize, String)> {
        let Self { path, holder, lease, .. } = *self;
        let (message, sent) = path.received(lease)?;
        let is_news = |at: usize| path.received(at).is_some_and(|(_, sent)| sent > lease) && path.changed(at);
        let what =
            format!("{holder} set a lease on a message that {} had sent back in event {sent}", message.from);
        (!path.events_at(holder, number).any(is_news)).then_some((lease, what))
    }

    /// The holder's first step with a lease after it had asked for the election, in a design whose followers wait.
    fn handover(&self, number: usize) -> Option<(usize, String)> {
        let Self { path, holder, leader, term, .. } = *self;
        let follower_waits = |at: usize| {
            let server = path.event(at).node();
            self.at(at, server).is_some_and(|node| node.role() == Role::Follower)
                && path.after(at).timers(server).iter().any(|pending| pending.length.is_wait())
        };
        let in_term = |at: &usize| self.at(*at, leader).is_some_and(|node| node.current_term() == term);
        let (request, asked) = path.received(path.events_at(leader, number).find(in_term)?)?;
        if request.from != holder || !(1..=number).any(follower_waits) {
            return None;
        }
        let reads = |at: &usize| self.at(*at, holder).is_some_and(|node| (self.reads_alone)(holder, node));
        let at = path.events_at(holder, number).filter(|at| *at >= asked).find(reads)?;
        Some((at, format!("{holder} reads alone although it told {leader} to take over in event {asked}")))
    }

    /// A voter of the new leader that began to wait during the lease.
    fn failed_voter(&self) -> Option<(usize, String)> {
        let Self { path, lease, leader, term, commit, .. } = *self;
        path.after(0).addresses().find_map(|voter| {
            let has_voted = |node: &N| (node.current_term(), node.voted_for()) == (term, Some(leader));
            let vote = path.events_at(voter, commit).find(|at| self.at(*at, voter).is_some_and(has_voted))?;
            let (set, _) = self.latest_wait(voter, vote).filter(|(set, _)| (lease..vote).contains(set))?;
            let what =
                format!("{voter} voted in term {term} before the end of the wait that it set in event {set}");
            self.failed_wait(voter, vote).or(Some((vote, what)))
        })
    }

    /// The last wait of a server before an event, if it began during the lease and is gone by then.
    fn failed_wait(&self, server: Address, number: usize) -> Option<(usize, String)> {
        let path = self.path;
        let (set, wait) = self.latest_wait(server, number).filter(|(set, _)| *set > self.lease)?;
        let mut later = path.events_at(server, number).filter(|at| *at > set);
        let end = later.find(|at| !path.after(*at).timers(server).contains(wait))?;
        Some(match path.event(end) {
            Event::Fire { timer, .. } if timer == wait => {
                let length = wait.length.at_least();
                (set, format!("{server} set a wait of {length:?} that ended before an earlier lease"))
            }
            Event::Crash { .. } => {
                (later.next()?, format!("{server} restarted after a crash had ended its wait of event {set}"))
            }
            _ => (end, format!("{server} cancelled the wait that it set in event {set}")),
        })
    }
}
