//! Asks the questions that are new in the release, and panics unless they have the answers that it gave.

use std::collections::BTreeSet;

use everyorder::search::{
    Conclusion, Liveness, Query, QueryError, Settings, State, Strategy, Unsearched, Variation,
};
use everyorder::testing::Draw;
use everyorder::{Address, Check, HistoryVariable, Options, Predicate, Verdict};

use super::Fallible;
use super::ledger::{KEEPER, Ledger, at_most, family, system};
use crate::third::protocols::{answered, before_round, requests};

pub(super) fn ask() -> Fallible {
    variations()?;
    drawn_systems()?;
    bounded_liveness()?;
    checks();
    Ok(())
}

fn options(is_careful: bool) -> Options {
    Options { own: [("careful".to_owned(), is_careful.to_string())].into(), ..Options::default() }
}

fn variations() -> Fallible {
    let first: BTreeSet<_> =
        (0..Draw::covering(&family)).map(|number| Draw::nth(&family, number, &mut |_| 0)).collect();
    assert!(first.is_superset(&[(1, true), (1, false), (2, true), (2, false)].into()));
    assert!(first.iter().any(|(writers, _)| *writers == 3));

    let drawn = Variation::draw(&Ledger, &options(false), &|_| false, 0)?;
    assert_eq!((drawn.options.clients, drawn.options.own("careful")?), (Some(1), true));
    assert_eq!(Vec::from_iter(drawn.of_system.iter().map(|option| option.name)), ["clients", "careful"]);
    assert_eq!((drawn.of_search[0].name, drawn.of_search[0].parse()?), ("crashes", 0));
    assert!(drawn.of_search[0].bound(&[]).is_err());

    let given = Variation::draw(&Ledger, &options(false), &|_| true, 1)?;
    assert!(given.is_empty() && !given.options.own::<bool>("careful")?);
    assert_eq!(given.options.seed, Variation::seed(0, 1));
    Ok(())
}

/// A user's error, which `run_drawn` must hand back.
#[derive(Debug, PartialEq)]
enum Error {
    Query,
    Own,
}

impl From<QueryError> for Error {
    fn from(_: QueryError) -> Self {
        Self::Query
    }
}

fn drawn_systems() -> Fallible {
    let mut query = Query::new(Settings::default().invariant(at_most(2)).max_states(40_000));
    query.strategy = Strategy::Auto;
    let own = system(2, true);
    // The first system is refused, and the second is correct. The third has the bug, unless there is a reason not to search it.
    let run = |query: &Query, mut reason: Option<Unsearched<Error>>| {
        query.run_drawn(Some(&own), &mut |turn, adapt| {
            let is_careful = match turn.system {
                0 => return Err(Unsearched::Refused("it has no keeper".to_owned())),
                1 => true,
                2 => reason.take().map_or(Ok(false), Err)?,
                _ => return Err(Unsearched::Absent),
            };
            let mut query = query.clone();
            adapt(&mut query);
            query.run(&system(2, is_careful)).map_err(|error| Unsearched::Error(error.into()))
        })
    };

    let failed = run(&query, None).expect("the options combine");
    assert_eq!(failed.conclusion, Conclusion::Failed);
    assert_eq!(
        Vec::from_iter(failed.details.found_in.iter().map(|turn| Some(turn.as_ref()?.system))),
        [Some(2)]
    );
    let passed = run(&query, Some(Unsearched::Absent)).expect("the options combine");
    assert!(passed.conclusion != Conclusion::Failed && passed.details.found_in.is_empty());
    assert!(passed.to_string().contains("it has no keeper"), "{passed}");
    assert_eq!(run(&query, Some(Unsearched::Error(Error::Own))).err(), Some(Error::Own));
    query.reduce = true;
    assert_eq!(run(&query, None).err(), Some(Error::Query));
    Ok(())
}

fn bounded_liveness() -> Fallible {
    let run = |rounds, last| {
        let mut query = Query::new(Settings::default());
        query.settings.prunes.push(before_round(last).not());
        query.liveness.push(Liveness::Eventually(answered()));
        query.run(requests(1, rounds).system()).map(|report| (report.conclusion, report.undecided.len()))
    };
    assert_eq!(run(1, 2)?, (Conclusion::Passed, 0));
    assert_eq!(run(2, 2)?, (Conclusion::Failed, 0));
    assert_eq!(run(3, 2)?, (Conclusion::Undecided, 1));

    let start = State::initial(requests(1, 3).system())?;
    let mut query = Query::new(Settings::default());
    let all = query.profile(&start);
    query.assumptions.push(before_round(2));
    assert!(all.search.verdict == Verdict::Exhausted && query.profile(&start).states < all.states);
    Ok(())
}

fn checks() {
    let crashing = || Check::of(&Ledger, Options::default()).crashes(1);
    crashing().assert_violates("entries are kept");
    crashing().restarts(0).assert_ok();
    crashing().sparing(KEEPER).assert_ok();
    crashing().crashing([Address::client(1)]).assert_ok();

    let auto = |options| Check::of(&Ledger, options).strategy(Strategy::Auto, 1).max_states(40_000);
    auto(Options::default()).assert_violates("few entries");
    auto(options(true)).accept_bound().assert_ok();

    let sent = HistoryVariable::new(BTreeSet::<u8>::new(), |sent, step| {
        sent.extend(step.sent::<u8>().into_iter().map(|(_, round)| round));
    });
    let conclusion = |round: u8| {
        let was_sent = sent.predicate("it was sent", move |sent, _| sent.contains(&round).into());
        Check::new(requests(1, 1).leads_to(Predicate::always(), was_sent)).lose(0).run().conclusion()
    };
    assert_eq!([conclusion(0), conclusion(1)], [Conclusion::Passed, Conclusion::Failed]);
}
