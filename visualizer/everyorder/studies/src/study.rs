//! Searches one scenario for its known findings and its goal.

use std::cell::RefCell;
use std::time::Duration;

use cpu_time::ProcessTime;
use everyorder::foreign::{Checked, Host, Hosted, Identity};
use framework::testing::{Links, System, SystemError};
use search::{Prepared, Query, QueryError, Results, Settings, Start, Verdict};

use crate::scenario::Scenario;

/// A scenario as the start of queries. It keeps the outcome of each search.
pub struct Study<'a> {
    scenario: &'a Scenario,
    links: Links,
    identity: Identity,
    began: ProcessTime,
    log: RefCell<Log>,
}

#[derive(Default)]
pub struct Log {
    /// The searches, each with the CPU time up to its end.
    pub searches: Vec<(Checked, Duration)>,
    /// The known findings that none of them has confirmed.
    pub missing: Vec<&'static str>,
    /// The settings of the last one, which leave out the panics that were found before.
    settings: Settings,
}

impl<'a> Study<'a> {
    pub fn new(scenario: &'a Scenario, links: Links, identity: Identity) -> Self {
        let log = Log { missing: scenario.findings.to_vec(), ..Log::default() };
        Self { scenario, links, identity, began: ProcessTime::now(), log: log.into() }
    }

    pub fn system(&self, host: &Host) -> Result<System, SystemError> {
        let mut system = (self.scenario.build)(host)?;
        system.set_links(self.links);
        Ok(system)
    }

    /// Searches past other failures until the known findings are found, and then for the goal. Also returns whether that was reached.
    pub fn run(self, query: &Query) -> Result<(Log, bool), QueryError> {
        let mut query = query.clone();
        query.keep_going = true;
        let _in_the_log = query.run(&self)?;
        let log = self.log.take();
        // A query looks for its own goals only after a pass.
        let Settings { max_depth, max_states, threads, faults, .. } = log.settings.clone();
        let settings = Settings { max_depth, max_states, threads, faults, ..Settings::default() };
        (query.keep_going, query.settings) = (false, settings.goal(self.scenario.goal.clone()));
        let verdict = query.run(&self)?.results.verdict;
        Ok((log, matches!(verdict, Verdict::GoalFound { .. })))
    }

    fn note(&self, checked: Checked) -> Results {
        let log = &mut *self.log.borrow_mut();
        let verdict = checked.results.verdict.to_string();
        // A liveness failure is replayed, but never counts as confirmed.
        let is_real = checked.confirmed || matches!(checked.results.verdict, Verdict::Livelock { .. });
        log.missing.retain(|finding| !(is_real && verdict.contains(finding)));
        log.searches.push((checked.clone(), self.began.elapsed()));
        checked.results
    }
}

const STARTS: &str = "every scenario starts";

impl Start for Study<'_> {
    fn prepare(&self, settings: &Settings) -> Result<Prepared<'_>, Box<Results>> {
        let log = &mut *self.log.borrow_mut();
        log.settings = settings.clone();
        if log.missing.is_empty() && !self.scenario.findings.is_empty() && !log.searches.is_empty() {
            return Err(Box::new(Verdict::Canceled.into()));
        }

        let hosted = Hosted::new(self.identity, |host: &Host| self.system(host), settings).expect(STARTS);
        let (states, max_memory) = (vec![hosted.start.clone()], Some(hosted.max_memory));
        let review = |results, _: &mut Vec<String>| self.note(hosted.review(results).expect(STARTS));
        Ok(Prepared { states, max_memory, review: Box::new(review) })
    }
}
