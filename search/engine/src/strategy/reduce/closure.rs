//! The final check of a reduced search: the kept states must cover the starts, and each of their own successors.
//!
//! The search drops states by classes that change later, and relies on worklists to make up for that. This check uses none of them. Together
//! with [stable](super::stability) classes, it is the induction behind "exhausted". It shares the steps and the comparison of networks
//! with the search; the project's tests check those with a [certificate](super::certificate).

use super::antichain::shard_for;
use super::lossy::Lossy;
use super::lossy::inclusion::{Inclusion, Placed};
use super::network::Network;
use super::round::{Candidate, Worker};
use super::stop::Stop;
use super::{BLOCK, Reduced, SMALL, Visited};
use crate::model::audit;
use crate::results::Verdict;
use crate::storage::visited::state_index;

impl Reduced<'_> {
    /// Turns the reduction off unless the kept states are a proof.
    pub(super) fn check_proof(&mut self) -> Result<(), Stop> {
        let flaw = self.find_flaw()?;
        if audit::certifies() {
            assert_eq!(flaw, None, "the final check rejects a proof");
            if self.peers.is_alone() {
                assert_eq!(self.certify(), Ok(()), "the certificate rejects a proof");
            }
        }

        let Some(flaw) = flaw else { return Ok(()) };
        self.engine.settings.flaw.get_or_init(|| flaw);
        Err(Stop::Unsound("it failed its final check, which is a bug in the checker".to_owned()))
    }

    fn find_flaw(&mut self) -> Result<Option<&'static str>, Stop> {
        if !self.is_stable()? {
            return Ok(Some("its classes of messages are not stable"));
        }

        let own_starts = self.visited.starts.iter().filter(|start| self.peers.has(shard_for(start.hash)));
        if self.peers.all(self.covers(&Vec::from_iter(own_starts.cloned())))?.contains(&false) {
            return Ok(Some("it has dropped an initial state"));
        }

        let longest = self.visited.shards.iter().map(|shard| shard.records.len()).max();
        let longest = self.peers.all(longest)?.into_iter().flatten().max().unwrap_or(0);
        for first in (0..longest).step_by(BLOCK) {
            if !self.covers_successors(first)? {
                return Ok(Some("it has dropped a successor"));
            }

            let settings = self.engine.settings;
            settings.supervision.still_works();
            if self.peers.all(settings.cancel.is_canceled())?.contains(&true) {
                self.save(true)?;
                return Err(Verdict::Canceled.into());
            }
        }
        Ok(None)
    }

    /// Expands one block of each shard, from the record `first` on. Returns whether that yields nothing new in any process.
    fn covers_successors(&self, first: usize) -> Result<bool, Stop> {
        let engine = &self.engine;
        let Visited { effects, shards, states, .. } = &self.visited;
        let kinds = self.kinds.as_ref();
        let blocks = engine.pool.map(*states < SMALL as u64, shards.iter().enumerate(), |(number, shard)| {
            let records = first..shard.records.len().min(first + BLOCK);
            let states = Vec::from_iter(records.map(|record| state_index(number, record as u32)));
            engine.properties.with_evaluator(|evaluator| {
                Worker::new(engine, effects, kinds, evaluator).expand(shards, &states)
            })
        });
        let are_steps_checked = blocks.iter().all(|block| block.hits.is_empty() && block.unseen.is_empty());

        // The expansion cannot judge the successors that belong to other processes.
        let left = blocks.into_iter().flat_map(|block| block.candidates).collect();
        let left = self.peers.route(left, |candidate: &Candidate| shard_for(candidate.hash))?;
        Ok(!self.peers.all(are_steps_checked && self.covers(&left))?.contains(&false))
    }

    /// Returns whether each candidate is pruned, or is dominated by classes that account for its step.
    fn covers(&self, candidates: &[Candidate]) -> bool {
        let Visited { effects, shards, .. } = &self.visited;
        let mut network = Network::default();
        let mut inclusion = Inclusion::default();

        candidates.iter().all(|Candidate { hash, ids, messages, edge, .. }| {
            let shard = &shards[shard_for(*hash)];
            let Some(tuple) = shard.find(*hash, ids) else { return false };
            let antichain = &shard.tuples[tuple as usize];
            match &self.kinds {
                _ if antichain.is_closed => true,
                _ if edge.is_some() => false,
                None => network.classify(effects, ids, messages) && antichain.covers(&network.key.0),
                Some(kinds) => {
                    let own = Placed { lossy: Lossy { kinds, effects }, ids, network: messages };
                    inclusion.load(own, &mut network.key)
                        && shard.includes(tuple, &network.key.0, &mut inclusion, own)
                }
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use framework::testing::Links;

    use super::*;
    use crate::config::Config;
    use crate::model::state::State;
    use crate::settings::Settings;
    use crate::storage::peers::Peers;
    use crate::strategy::engine::Engine;

    /// Exhausts a system, forgets the states at one depth, and returns the flaw that the final check reports.
    fn flaw_without_depth(links: Links, depth: u32) -> Option<&'static str> {
        let mut system = models::two_phase_commit::system(2);
        system.set_links(links);
        let starts = [State::initial(&system).expect("it starts")];
        let config = Config::new(&Settings::default(), &starts, &[]);
        let engine = Engine::new(&starts, &config).expect("it can be searched");
        let mut search = Reduced::new(engine, Peers::none(), None);
        while search.advance(&starts).is_ok() {}

        for shard in &mut search.visited.shards {
            for record in shard.records.iter_mut().filter(|record| record.depth == depth) {
                record.messages = None;
                shard.tuples[record.tuple as usize] = Default::default();
            }
        }

        let falls_back = matches!(search.check_proof(), Err(Stop::Unsound(_)));
        assert_eq!(falls_back, config.flaw.get().is_some());
        assert_eq!(falls_back, search.certify().is_err());
        config.flaw.get().copied()
    }

    #[test]
    fn a_proof_that_lacks_a_state_is_rejected() {
        for links in [Links::Duplicating, Links::AtMostOnce, Links::Fifo] {
            assert_eq!(flaw_without_depth(links, u32::MAX), None);
            assert_eq!(flaw_without_depth(links, 0), Some("it has dropped an initial state"));
            assert_eq!(flaw_without_depth(links, 2), Some("it has dropped a successor"));
        }
    }
}
