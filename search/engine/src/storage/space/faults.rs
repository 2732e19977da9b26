//! The crashes and restarts that a state still allows.

use framework::Address;

use super::events::{CRASH_BIT, RESTART_BIT};
use super::{ComponentId, EventId, FaultyEvents, Space};
use crate::model::faults::Used;

impl Space {
    /// Returns the faults that an event uses, in the form that is added to [`Used`].
    #[inline]
    pub(crate) fn faults_of(&self, event: EventId) -> u32 {
        let group = event.group();
        if group < self.own_group() || self.faults.is_none() {
            0
        } else if group > self.own_group() {
            let is_restart = event.bit() == RESTART_BIT && self.base_group(event) == self.own_group();
            Used::CRASH + if is_restart { Used::RESTART } else { 0 }
        } else {
            match event.bit() {
                CRASH_BIT => Used::CRASH,
                RESTART_BIT => Used::RESTART,
                _ => 0,
            }
        }
    }

    /// Returns those of 64 events that the budgets still allow after the faults used in a state.
    #[inline]
    pub(crate) fn within_budget(&self, events: FaultyEvents, ids: &[ComponentId]) -> u64 {
        let Some(rules) = &self.faults else { return u64::MAX };
        let used = Used::from_word(ids[self.len()]);
        let (crash, restart) = (used.crash_left(rules.budget), used.restart_left(rules.budget));
        match events {
            FaultyEvents::None => u64::MAX,
            FaultyEvents::CrashAndRestart => {
                let spent = u64::from(!crash) << CRASH_BIT | u64::from(!restart) << RESTART_BIT;
                !spent
            }
            FaultyEvents::All | FaultyEvents::AllAndRestart if !crash => 0,
            FaultyEvents::All => u64::MAX,
            FaultyEvents::AllAndRestart => !(u64::from(!restart) << RESTART_BIT),
        }
    }

    /// Returns whether an event ends with a crash.
    pub(crate) fn crashes(&self, event: EventId) -> bool {
        self.faults_of(event) >= Used::CRASH
    }

    /// Returns whether an event of the first layer is a crash.
    pub(crate) fn is_crash(&self, event: EventId) -> bool {
        self.faults.is_some() && event == EventId::new(self.own_group(), CRASH_BIT)
    }

    /// Describes in words which faults may happen; empty if nothing may crash or restart.
    pub(crate) fn faults_text(&self) -> String {
        self.faults.as_ref().map_or_else(String::new, |rules| {
            let nodes = self.addresses.iter().zip(&rules.may_crash);
            let may: Vec<Address> = nodes.filter(|(_, may)| **may).map(|(address, _)| *address).collect();
            rules.settings.text(&may)
        })
    }

    /// Returns whether a node may crash, if crashes are left.
    pub(crate) fn may_crash(&self, node: usize) -> bool {
        self.faults.as_ref().is_some_and(|rules| rules.may_crash[node])
    }

    /// Returns whether the budgets of faults allow an event in a state.
    #[inline]
    pub(crate) fn allows(&self, ids: &[ComponentId], event: EventId) -> bool {
        let needed = match self.faults_of(event) {
            0 => return true,
            Used::CRASH => 1 << CRASH_BIT,
            Used::RESTART => 1 << RESTART_BIT,
            _ => 1 << CRASH_BIT | 1 << RESTART_BIT,
        };
        self.within_budget(FaultyEvents::CrashAndRestart, ids) & needed == needed
    }
}
