//! Resumes reduced searches on links that consume messages, and of foreign nodes. The release stopped them at a limit on states.
//!
//! States and digests depend on the reduction, so only verdicts are compared, and for ordinary nodes the number of tuples.

use everyorder::foreign::{self, Host, Identity};
use everyorder::search::{Disk, Query, Reduction, Report, Results, Settings, Start};
use everyorder::{HistoryVariable, Links, Verdict};

use super::transfer::{ITEMS, Message, hosted, in_order, ordinary};

pub(crate) fn resume_lossy() {
    assert_tuples("fifo", Links::Fifo, 2, settings(), 529);
    assert_tuples("at-most-once", Links::AtMostOnce, ITEMS, settings(), 529);
    assert_tuples("fifo-history", Links::Fifo, 2, with_history(), 769);
    assert_tuples("at-most-once-history", Links::AtMostOnce, ITEMS, with_history(), 1139);

    // The counterexample needs a retry of the first item, which the second overtakes.
    let model = ordinary(ITEMS - 1).links(Links::AtMostOnce);
    assert_misled(&resume("at-most-once-violation", model.system(), settings()).results);
}

pub(crate) fn resume_foreign() {
    assert_eq!(resume_views("view", Links::Duplicating, ITEMS).verdict, Verdict::Exhausted);
    assert_eq!(resume_views("view-fifo", Links::Fifo, 2).verdict, Verdict::Exhausted);
    assert_misled(&resume_views("view-violation", Links::AtMostOnce, ITEMS - 1));
}

fn settings() -> Settings {
    Settings::default().invariant(in_order())
}

/// Adds the last item that has arrived, which also changes when the receiver ignores a retry.
fn with_history() -> Settings {
    let last = HistoryVariable::new(0_u8, |last, step| {
        if let Some((_, &Message::Item(item))) = step.received::<Message>() {
            *last = item;
        }
    });

    let mut settings = settings();
    settings.monitors.push(last.invariant("the item exists", |last, _| (*last < ITEMS).into()));
    settings
}

fn resume(name: &str, start: &dyn Start, settings: Settings) -> Report {
    let mut query = Query::new(settings);
    query.reduce = true;
    query.disk = Some(Disk { resume: true, ..Disk::new(format!("reductions/{name}")) });
    query.run(start).unwrap_or_else(|error| panic!("{name} does not resume: {error}"))
}

fn resume_views(name: &str, links: Links, tags: u8) -> Results {
    let build = |host: &Host| Ok(hosted(host, tags).links(links).system().clone());
    let checked = foreign::check(Identity::View, build, &settings(), |start, settings| {
        resume(name, start, settings.clone()).results
    });
    checked.expect("the nodes start").results
}

fn assert_tuples(name: &str, links: Links, tags: u8, settings: Settings, expected: u64) {
    let report = resume(name, ordinary(tags).links(links).system(), settings);

    assert_eq!(report.results.verdict, Verdict::Exhausted, "{name}");
    match report.details.reduction {
        Some(Reduction::On { tuples, .. }) => assert_eq!(tuples, expected, "{name}"),
        other => panic!("{name} is not reduced: {other:?}"),
    }
}

#[track_caller]
fn assert_misled(Results { verdict, trace, .. }: &Results) {
    assert!(matches!(verdict, Verdict::Violated { invariant, .. } if invariant == "in order"), "{verdict:?}");
    assert!(trace.is_some(), "the violation has no trace");
}
