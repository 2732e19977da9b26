//! Counts the votes of an election, or the acknowledgments of an entry, in each set of voters.

use super::Server;
use super::replies::Answer;
use crate::model::Model;

/// The count at one step.
pub(in crate::model) struct Tally {
    /// The words before the sums, such as `s3 counts acks of entry 4`.
    pub(in crate::model) subject: String,
    pub(in crate::model) kind: Counted,
    /// The candidate or leader.
    pub(in crate::model) counter: usize,
    /// The voters, or the old and the new ones.
    pub(in crate::model) sets: Vec<Voters>,
}

/// The kind of reply that a server counts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::model) enum Counted {
    Votes,
    Acks,
    /// Those of an entry of an older term, which no majority commits.
    OlderAcks,
}

/// One set of voters.
pub(in crate::model) struct Voters {
    /// Such as `old {1,2,3}`.
    pub(in crate::model) name: String,
    /// Each voter, and whether it counts. That is not known if a reply that might count could not be read.
    pub(in crate::model) members: Vec<(usize, Option<bool>)>,
}

impl Voters {
    /// The number of voters that count, and whether they are a majority, if that is known.
    pub(in crate::model) fn count(&self) -> (usize, Option<bool>) {
        let number = |wanted| self.members.iter().filter(|(_, counts)| *counts == wanted).count();
        let is_majority = |count: usize| 2 * count > self.members.len();

        let (count, unknown) = (number(Some(true)), number(None));
        (count, Some(is_majority(count)).filter(|known| *known == is_majority(count + unknown)))
    }
}

impl Model {
    /// The count after a step, if a server is being elected or has an entry to commit. `name` names a node.
    pub(in crate::model) fn tally(&self, step: usize, name: &dyn Fn(&str) -> String) -> Option<Tally> {
        let (node, now) = self.counter(step)?;
        let before = self.server(node, step.checked_sub(1)?).filter(|before| before.term == now.term);
        let own = name(self.address(node));

        let is_elected = now.is_candidate() || before.is_some_and(|before| before.is_candidate());
        let (index, deciding) = match before {
            _ if is_elected => (None, before.unwrap_or(now)),
            // The entry that ends a change is appended in the step that commits the joint one, which the joint configuration decides.
            Some(before) if now.commit > before.commit && before.last_index() > before.commit => {
                (Some(now.commit.min(before.last_index())), before)
            }
            _ => {
                let mut open = now.log.iter().filter(|cell| cell.number > now.commit);
                let cell = open.clone().find(|cell| cell.hue == Some(now.term)).or(open.next_back())?;
                (Some(cell.number), now)
            }
        };

        let is_older =
            |index| deciding.log.iter().any(|cell| cell.number == index && cell.hue != Some(now.term));
        let (kind, subject) = match index {
            None => (Counted::Votes, format!("{own} counts votes in term {}", now.term)),
            Some(index) if is_older(index) => {
                (Counted::OlderAcks, format!("entry {index} is of an older term"))
            }
            Some(index) => (Counted::Acks, format!("{own} counts acks of entry {index}")),
        };

        let set = |(name, members): (String, Vec<usize>)| Voters {
            name,
            members: members
                .into_iter()
                .map(|voter| (voter, self.counts(voter, node, step, index)))
                .collect(),
        };
        let sets = self.voter_sets(deciding.voters)?.into_iter().map(set).collect();
        Some(Tally { subject, kind, counter: node, sets })
    }

    /// Whether a node has a voter's acknowledgment of an index after a step, or without an index its vote.
    fn counts(&self, voter: usize, node: usize, step: usize, index: Option<u64>) -> Option<bool> {
        let now = self.server(node, step)?;
        let agreed = |at: usize| {
            self.server(voter, at).is_some_and(|state| match index {
                _ if state.term != now.term => false,
                Some(index) => state.shares(&now) >= index,
                None => state.vote == self.address(node),
            })
        };
        if voter == node {
            return Some(index.is_some() || agreed(step));
        }

        // A trace may begin after the reply has arrived.
        let mut is_known = !agreed(0);
        for earlier in self.steps_of(node).iter().copied().take_while(|earlier| *earlier <= step) {
            let message = self.step(earlier).and_then(|happened| happened.event.message());
            if message.is_none_or(|id| self.ends(id).0 != Some(voter)) {
                continue;
            }

            match self.reply(earlier).map(|reply| (reply.term == now.term, reply.answer, index)) {
                Some((true, Answer::Vote { is_granted: true }, None)) => return Some(true),
                Some((true, Answer::Accepted { up_to }, Some(index))) if up_to >= index => return Some(true),
                Some(_) => {}
                None => is_known &= !self.sending_step(earlier).is_some_and(agreed),
            }
        }
        is_known.then_some(false)
    }

    /// The candidate or leader that a step is about: the one that acts, else the sender of its message, else the latest.
    fn counter(&self, step: usize) -> Option<(usize, Server<'_>)> {
        let counts = |node: usize| {
            let now = self.server(node, step)?;
            // A leader that leaves the group steps down in the step that commits.
            let has_committed =
                |before: Server<'_>| before.leads() && before.term == now.term && now.commit > before.commit;
            let is_counting = now.leads()
                || now.is_candidate()
                || self.server(node, step.checked_sub(1)?).is_some_and(has_committed);
            is_counting.then_some((node, now))
        };

        let sender = self.step(step).and_then(|happened| self.ends(happened.event.message()?).0);
        let involved = self.acting(step).into_iter().chain(sender).find_map(counts);
        involved.or_else(|| {
            (0..self.nodes()).filter_map(counts).max_by_key(|(_, server)| (server.term, server.leads()))
        })
    }

    /// The sets of a server's column `voters`, each with its name. An older trace does not know those before the first configuration.
    pub(in crate::model) fn voter_sets(&self, voters: &str) -> Option<Vec<(String, Vec<usize>)>> {
        let voters = if voters.is_empty() { &self.pictures()?.voters } else { voters };
        let set = |word: &str, text: &str| {
            let numbers = text.strip_prefix('{')?.strip_suffix('}')?.split(',');
            let members =
                numbers.map(|number| self.file().node(&format!("server{number}"))).collect::<Option<_>>()?;
            Some((format!("{word} {text}"), members))
        };

        match voters.split_once('→') {
            Some((old, new)) => Some(vec![set("old", old)?, set("new", new)?]),
            None => Some(vec![set("voters", voters)?]),
        }
    }
}
