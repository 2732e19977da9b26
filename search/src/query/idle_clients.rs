//! The executions in which a client handles an event between two commands, which only [lazy](Pace::Lazy) clients have.

use framework::testing::Pace;

use super::omission::Omission;
use super::report::{QueryError, Report};
use super::run::Run;
use crate::counterexample::record::system_of;
use crate::model::state::State;
use crate::results::Verdict;
use crate::settings::Settings;
use crate::storage::disk::Disk;

/// Returns the pace of a client whose commands a monitor observes, unless all of those are lazy.
pub(super) fn unchecked_pace(settings: &Settings, start: &State) -> Option<Pace> {
    let monitors = || settings.monitors.iter().filter(|monitor| monitor.history().is_none());
    let workers = start.locals.iter().filter_map(|local| local.node.as_worker());
    let observed = workers.filter(|worker| monitors().any(|monitor| monitor.observes(*worker)));
    observed.map(|worker| worker.pace()).find(|pace| *pace != Pace::Lazy)
}

impl Run<'_> {
    /// Repeats a search that found no failure with lazy clients, if their pace asks for that. It has the same limits, and decides
    /// nothing if it reaches one.
    pub(super) fn check_idle_clients(
        &self,
        report: &mut Report,
        pace: Option<Pace>,
    ) -> Result<(), QueryError> {
        let query = self.query;
        if !query.is_enough(&report.results.verdict) || pace != Some(Pace::AdaptiveThenLazy) {
            return Ok(());
        }
        let disk = query.disk.as_ref().map(|disk| Disk::new(disk.folder.join("lazy")).or_resume());
        let settings = Settings { goals: Vec::new(), ..self.settings.clone() };
        let found = self.search(&settings, &mut Vec::new(), &mut |starts, config| {
            // Only the initial state can be built again at another pace.
            let Some(start) = starts.first().filter(|start| starts.len() == 1 && start.depth() == 0) else {
                return Ok(Verdict::Canceled.into());
            };
            let mut system = system_of(start);
            system.set_pace(Pace::Lazy);
            match State::supervised(&system, config.supervision) {
                Ok(start) => Ok(query.search(&[start], &config, disk.as_ref())?.0),
                Err(error) => Ok(Verdict::from(error).into()),
            }
        })?;
        if found.verdict.is_failure() {
            report.results = found;
        } else if found.verdict == Verdict::Exhausted {
            report.omissions.retain(|omission| *omission != Omission::IdleClients);
        }
        Ok(())
    }
}
