//! Resumes checkpoints of reduced searches, which the release wrote with an interval of zero and a limit on states.
//!
//! The number of states depends on how finely the reduction tells messages apart. The number of tuples of local states does not.

use std::collections::BTreeSet;

use everyorder::search::{Disk, Query, Reduction};
use everyorder::{HistoryVariable, Verdict};

use crate::third::protocols::requests;

pub(crate) fn resume() {
    assert_eq!(tuples("dominance", Query::default()), 125);

    let sent = HistoryVariable::new(BTreeSet::<u8>::new(), |sent, step| {
        sent.extend(step.sent::<u8>().into_iter().map(|(_, round)| round));
    });
    let mut query = Query::default();
    query.settings.monitors.push(sent.invariant("few rounds", |sent, _| (sent.len() <= 3).into()));
    assert_eq!(tuples("dominance-history", query), 396);
}

/// Continues a search until it is exhausted, and returns its number of tuples.
fn tuples(name: &str, mut query: Query) -> u64 {
    query.reduce = true;
    query.disk = Some(Disk { resume: true, ..Disk::new(format!("progress/{name}")) });
    let report = query.run(requests(3, 3).system()).expect("the checkpoint resumes");

    assert_eq!(report.results.verdict, Verdict::Exhausted, "{name}");
    match report.details.reduction {
        Some(Reduction::On { tuples, .. }) => tuples,
        other => panic!("{name} is not reduced: {other:?}"),
    }
}
