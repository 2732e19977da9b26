//! Counts the situations that the guidance describes. They do not affect where the search looks.

use framework::testing::{Guidance, Memory, Observation, Sighting};
use xxhash_rust::xxh3::xxh3_64;

use crate::strategy::walk::random::mix;
use crate::strategy::walk::table::Move;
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

    /// Adds an event of this node, and counts its situations.
    pub(super) fn advance(
        &mut self,
        walker: &mut Walker<'_>,
        guidance: &Guidance,
        step: Move,
        is_request: bool,
    ) {
        let (world, sender) = (&walker.world, walker.plan.rules.addresses[step.from()]);
        let mut sighting = Sighting::default();
        let observed = walker.ask("the observer of situations", |view| {
            let client = is_request.then(|| view.worker(sender)).flatten();
            let requester = client.filter(|client| client.sent_count() > client.result_count());
            let mut observation = Observation::new(view, &world.table[step].event, requester, &mut sighting);
            guidance.observe(&mut self.memory, &mut observation);
        });
        // An observer decides no verdict, so its panic is only reported.
        if observed.is_err() {
            walker.walked.survey.meet(0, || ("the observer", "panics".to_owned()));
            return;
        }

        for occurrence in &sighting.occurrences {
            for circumstance in &self.circumstances {
                let names = || (*circumstance, (*occurrence).to_owned());
                walker.walked.survey.meet(mix(hash(circumstance), hash(occurrence)), names);
            }
        }

        for (aspect, circumstance) in sighting.turns.into_iter().filter(|_| !world.rules.links.consume()) {
            self.turns.retain(|earlier| earlier.aspect != aspect);
            self.turns.push(Turn {
                aspect,
                circumstance,
                hash: hash(circumstance),
                messages: world.messages().len(),
            });
        }
        self.circumstances = sighting.circumstances;
    }
}
