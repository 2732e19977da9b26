//! Resumes checkpoints that the release wrote in the middle of a search, one for each kind of table that they can hold.
//!
//! A command saves its progress only every 30 seconds. So the release ran these queries with an interval of zero and a limit on states.

use std::collections::BTreeSet;

use clientserver::ClientServer;
use everyorder::search::{Disk, Query};
use everyorder::{HistoryVariable, Lab, Links, Options, System, Verdict};

use super::Fallible;
use super::ledger::Ledger;
use crate::third::protocols::{LEASES, answered, before_round, requests};

pub(crate) fn resume() -> Fallible {
    for (name, mut query, system) in searches()? {
        let expected = query.run(&system)?.results;
        query.disk = Some(Disk { resume: true, ..Disk::new(format!("progress/{name}")) });
        let resumed = query.run(&system)?.results;
        assert_eq!((name, &resumed.verdict), (name, &Verdict::Exhausted));
        assert_eq!((name, resumed.stats.digests), (name, expected.stats.digests));
    }
    Ok(())
}

type Search = (&'static str, Query, System);

fn of_lab(name: &'static str, lab: &dyn Lab, clients: u16) -> Result<Search, String> {
    let own =
        lab.options().iter().map(|option| (option.name.to_owned(), option.default.to_owned())).collect();
    let scenario = lab.scenario(&Options { clients: Some(clients), own, ..Options::default() })?;
    let mut query = Query::of(&scenario);
    query.reachable.clear();
    Ok((name, query, scenario.system))
}

fn searches() -> Result<Vec<Search>, String> {
    let retries = |name| (name, Query::default(), requests(2, 3).system().clone());
    let (mut history, mut assumption, mut fifo) =
        (retries("history"), retries("assumption"), of_lab("fifo", &Ledger, 3)?);
    let sent = HistoryVariable::new(BTreeSet::<u8>::new(), |sent, step| {
        sent.extend(step.sent::<u8>().into_iter().map(|(_, round)| round));
    });
    history.1.settings.monitors.push(sent.invariant("few rounds", |sent, _| (sent.len() <= 3).into()));
    assumption.1.assumptions.push(before_round(2));
    fifo.2.set_links(Links::Fifo);
    fifo.1.settings.faults.crashes(1).restarts(0);
    let mut deadlock = retries("deadlock");
    deadlock.1.settings.stuck = Some(vec![answered()]);
    Ok(vec![
        history,
        assumption,
        fifo,
        deadlock,
        of_lab("zones", &LEASES, 3)?,
        of_lab("monitor", &ClientServer, 2)?,
    ])
}
