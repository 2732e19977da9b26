//! Confirms the finding of a walk by a replay with all checks. The replay stops at the first bad state, which the walk may not
//! have checked, and drops the events that change nothing.

use framework::testing::{Event, guard};

use super::{Stop, Walker};
use crate::model::handler::CAUSES;
use crate::results::Verdict;
use crate::storage::space::FaultKind;
use crate::strategy::walk::sampler::Care;
use crate::strategy::walk::walked::{End, Found, Walked};

impl Walker<'_> {
    /// Runs walks, and returns their results.
    pub(crate) fn run(mut self, walks: &dyn Fn(&mut Self) -> Result<(), End>) -> Walked {
        let end = self.guarded(walks).err();
        self.walked.bytes = self.walked.bytes.max(self.world.bytes());
        self.walked.end = end.map(|end| match end {
            End::Found(found) => self.confirmed(found),
            end @ End::Verdict(_) => end,
        });
        self.into_walked()
    }

    /// Handlers and predicates are guarded one by one; this catches the rest.
    fn guarded(&mut self, walks: &dyn Fn(&mut Self) -> Result<(), End>) -> Result<(), End> {
        guard::catch(|| walks(self)).unwrap_or_else(|panic| {
            let problem = format!("its Debug, Clone or Drop panicked: {}", panic.text);
            Err(self.fault(FaultKind::Unsound, problem))
        })
    }

    fn confirmed(&mut self, found: Box<Found>) -> End {
        let replayed = self.guarded(&|walker| walker.replay(&found.events));
        match (&found.verdict, replayed) {
            // An audit has seen the difference, which need not show again. Nor need a limit of the machine.
            (Verdict::Nondeterministic(_) | Verdict::Refused { .. }, _) => End::Found(found),
            (verdict, Err(mut end)) => {
                if let End::Found(other) = &mut end
                    && let Verdict::Nondeterministic(fault) = &mut other.verdict
                {
                    fault.problem += &format!("; the walk had found `{verdict}`, which may be real");
                }
                end
            }
            // A replay does not look for these: they need a state's other events, a healing run or a function of the guidance.
            (
                Verdict::Stuck { .. }
                | Verdict::Livelock { .. }
                | Verdict::PredicateDied { .. }
                | Verdict::PredicatePanicked { .. },
                Ok(()),
            ) => End::Found(found),
            (verdict, Ok(())) => {
                self.unrepeatable(&found.events, &format!("`{verdict}` did not occur again"))
            }
        }
    }

    /// Takes events from the start with all checks. They do not count as steps of the search.
    pub(crate) fn replay(&mut self, events: &[Event]) -> Result<(), End> {
        let (care, states) = (std::mem::replace(&mut self.care, Care::Full), self.walked.states);
        self.jump_to_start();
        let replayed = events.iter().enumerate().try_for_each(|(at, event)| {
            let step = self.world.table.of_event(event, &self.plan.rules);
            let is_enabled = match event {
                Event::Fire { timer, .. } => self.world.fireable(step.node()).any(|other| other == timer),
                _ => true,
            };
            match is_enabled.then(|| self.take(step, false)) {
                Some(Ok(effects)) if effects.happened => Ok(()),
                Some(Err(Stop::Search(end))) => Err(end),
                Some(Err(Stop::Walk)) if at + 1 == events.len() => Ok(()),
                _ => Err(self.unrepeatable(&events[..=at], &format!("`{event}` could not happen again"))),
            }
        });
        (self.care, self.walked.states) = (care, states);
        replayed
    }

    /// Returns the end of a replay that differs from its walk although no audit has failed.
    fn unrepeatable(&self, events: &[Event], what: &str) -> End {
        let causes = self
            .plan
            .start
            .locals
            .iter()
            .find_map(|local| local.node.causes_of_difference())
            .unwrap_or(CAUSES);
        let problem = format!(
            "in a replay of the walk, {what}, so this handler or an earlier one is at fault; {causes}"
        );
        let taken = self.world.events();
        let events = if taken.is_empty() { events.to_vec() } else { taken };
        End::Found(Box::new(Found::fault(&self.plan.start, events, FaultKind::Unsound, problem)))
    }
}
