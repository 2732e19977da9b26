//! Counts the votes of an election, or the acknowledgments of an entry, in each set of voters.

use super::Server;
use super::replies::Answer;
use crate::model::Model;

/// The count at one step.
pub(in crate::model) struct Tally {
    /// What is counted, such as `s3 counts acks of entry 4`.
    pub(in crate::model) subject: String,
    /// The voters, or the old and the new ones.
    pub(in crate::model) sets: Vec<Voters>,
}

/// One set of voters.
pub(in crate::model) struct Voters {
    /// Such as `old {1,2,3}`.
    pub(in crate::model) name: String,
    /// Each voter, and whether it counts.
    pub(in crate::model) members: Vec<(usize, bool)>,
}

impl Voters {
    /// The number of voters that count, and whether they are a majority.
    pub(in crate::model) fn count(&self) -> (usize, bool) {
        let count = self.members.iter().filter(|(_, counts)| *counts).count();
        (count, 2 * count > self.members.len())
    }
}

impl Model {
    /// The count after a step, if a server is being elected or has an entry to commit. `name` names a node.
    pub(in crate::model) fn tally(&self, step: usize, name: &dyn Fn(&str) -> String) -> Option<Tally> {
        let (node, now) = self.counter(step)?;
        let before = self.server(node, step.checked_sub(1)?).filter(|before| before.term == now.term);
        let own = name(self.address(node));

        let is_elected = now.is_candidate() || before.is_some_and(|before| before.is_candidate());
        let (subject, index, deciding) = match before {
            _ if is_elected => {
                (format!("{own} counts votes in term {}", now.term), None, before.unwrap_or(now))
            }
            // The entry that ends a change is appended in the step that commits the joint one, which the joint configuration decides.
            Some(before) if now.commit > before.commit && before.last_index() > before.commit => {
                let index = now.commit.min(before.last_index());
                (format!("{own} counts acks of entry {index}"), Some(index), before)
            }
            _ => {
                let mut open = now.log.iter().filter(|cell| cell.number > now.commit);
                let cell = open.clone().find(|cell| cell.hue == Some(now.term)).or(open.next_back())?;
                let remark = if cell.hue == Some(now.term) { "" } else { " (older term)" };
                (format!("{own} counts acks of entry {}{remark}", cell.number), Some(cell.number), now)
            }
        };

        let steps = self.steps_of(node).iter().take_while(|earlier| **earlier <= step);
        let replies = steps.filter_map(|earlier| self.reply(*earlier)).filter(|reply| reply.term == now.term);
        let agreeing = replies.filter(|reply| match (reply.answer, index) {
            (Answer::Vote { is_granted }, None) => is_granted,
            (Answer::Accepted { up_to }, Some(index)) => up_to >= index,
            _ => false,
        });
        let mut counted = Vec::from_iter(agreeing.map(|reply| reply.sender));
        counted.extend((index.is_some() || now.vote == self.address(node)).then_some(node));

        let set = |(name, members): (String, Vec<usize>)| Voters {
            name,
            members: members.into_iter().map(|member| (member, counted.contains(&member))).collect(),
        };
        Some(Tally { subject, sets: self.voter_sets(deciding.voters)?.into_iter().map(set).collect() })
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
