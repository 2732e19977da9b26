//! Follows the situations that the guidance describes: counts them, and names the features under which their states are archived.
//!
//! Shapes tell states apart by what the nodes hold, so a rare order of operations competes with thousands of other abstract states. There
//! are only a few hundred situations, and the least visited are drawn first.

use framework::testing::{Guidance, Memory, Observation, Sighting};
use xxhash_rust::xxh3::xxh3_64;

use super::archive::Level;
use crate::strategy::walk::random::mix;
use crate::strategy::walk::table::Move;
use crate::strategy::walk::walked::End;
use crate::strategy::walk::walker::Walker;

/// The observed past of one node.
#[derive(Default)]
pub(super) struct Past {
    memory: Option<Box<dyn Memory>>,
    circumstances: Vec<&'static str>,
    turns: Vec<Turn>,
}

impl Clone for Past {
    fn clone(&self) -> Self {
        let memory = self.memory.as_deref().map(Memory::copy);
        Self { memory, circumstances: self.circumstances.clone(), turns: self.turns.clone() }
    }
}

/// The latest change of an aspect.
#[derive(Clone, Copy)]
struct Turn {
    aspect: &'static str,
    circumstance: &'static str,
    hash: u64,
    /// The number of messages that were sent before. Links that duplicate keep all of them, in that order.
    messages: usize,
}

fn hash(name: &str) -> u64 {
    xxh3_64(name.as_bytes())
}

impl Past {
    /// Counts the situations of a message that reaches this node.
    pub(super) fn count_old(&self, walker: &mut Walker<'_>, message: Move) {
        let table = &walker.world.table;
        for turn in
            self.turns.iter().filter(|turn| message.is_message() && table[message].place < turn.messages)
        {
            let names = || (turn.circumstance, format!("gets {}", table.kinds[table[message].kind].0));
            walker.walked.survey.meet(mix(turn.hash, table.kind_hash(message)), names);
        }
    }

    /// Adds an event of this node, and returns the features of the state.
    pub(super) fn advance(
        &mut self,
        walker: &mut Walker<'_>,
        guidance: &Guidance,
        step: Move,
        is_request: bool,
    ) -> Result<Vec<(Level, u64)>, End> {
        let (world, sender) = (&walker.world, walker.plan.rules.addresses[step.from()]);
        let mut sighting = Sighting::default();
        walker.ask("the observer of situations", |view| {
            let client = is_request.then(|| view.worker(sender)).flatten();
            let requester = client.filter(|client| client.sent_count() > client.result_count());
            let mut observation = Observation::new(view, &world.table[step].event, requester, &mut sighting);
            guidance.observe(&mut self.memory, &mut observation);
        })?;

        let mut features = Vec::new();
        for occurrence in &sighting.occurrences {
            for circumstance in &self.circumstances {
                let feature = mix(hash(circumstance), hash(occurrence));
                walker.walked.survey.meet(feature, || (circumstance, (*occurrence).to_owned()));
                features.push((Level::Situation, feature));
            }
        }
        let entered = sighting.circumstances.iter().filter(|new| !self.circumstances.contains(new));
        features.extend(entered.map(|circumstance| (Level::Situation, hash(circumstance))));
        self.circumstances = sighting.circumstances;

        for (aspect, circumstance) in sighting.turns.into_iter().filter(|_| !world.rules.links.consume()) {
            let turn =
                Turn { aspect, circumstance, hash: hash(circumstance), messages: world.messages().len() };
            self.turns.retain(|earlier| earlier.aspect != aspect);
            self.turns.push(turn);
            for message in world.messages().iter().filter(|message| message.node() == step.node()) {
                let feature = (Level::OldMessage, mix(turn.hash, world.table.kind_hash(*message)));
                features.extend((!features.contains(&feature)).then_some(feature));
            }
        }
        Ok(features)
    }
}
