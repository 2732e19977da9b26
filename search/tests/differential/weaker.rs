//! Compares `auto` on systems that are large enough for it to search weaker links beside the real ones.

use std::cell::Cell;

use search::{Omission, Report, Strategy, Target, Verdict};
use search_tests::dice::Dice;
use search_tests::sample::{Doing, systems};

use super::Tally;
use super::case::Case;
use super::proofs::check_proof;
use super::safety::Question;
use super::searches::Comparison;

/// These systems are slow, so only one seed in so many has one.
const STRIDE: u64 = 20;

thread_local! {
    static HAS_BEGUN: Cell<bool> = const { Cell::new(false) };
}

/// Returns the open question, and a drawn one that leaves the reduction on.
fn questions(case: &Case, seed: u64) -> [Question; 2] {
    let drawn = Question::draw(case, &mut Dice::new(seed));
    [Question::open(case), Question { ends: None, max_depth: None, ..drawn }]
}

/// Runs `auto`, and checks that its proof is true, or that its trace is real.
fn check_auto(case: &Case, question: &Question, states: u64, tally: &mut Tally) -> Report {
    let _doing = Doing(&|| format!("{question:?}"));
    let comparison = Comparison::new(case, question);
    let mut query = question.query(case);
    query.strategy = Strategy::Auto;
    query.settings.max_states = Some(states);
    query.on_weaker_links = Some(|| HAS_BEGUN.set(true));
    if question.is_open {
        comparison.record_sights(&mut query.settings);
    }

    let report = query.run(&&comparison.starts[..]).unwrap();
    if let Some(trace) = &report.results.trace {
        let target = Target::new(&report.results.verdict, &query.settings);
        assert!(target.is_reached_by(&trace.start, &trace.events), "{report}: {:#?}", trace.events);
    } else if report.results.verdict == Verdict::Exhausted {
        check_proof(question, &comparison);
    }

    if HAS_BEGUN.take() {
        tally.count(if report.is_weakened() { "proved on weaker links" } else { "weaker links dropped" });
    }
    report
}

/// Returns the omissions that depend on what has happened in a search.
fn coverage(report: &Report) -> Vec<&Omission> {
    let is_coverage = |omission: &&Omission| match omission {
        Omission::Vacuous(name) => name != "noted",
        other => matches!(
            other,
            Omission::NeverHappened(_)
                | Omission::Budget(_)
                | Omission::Pruned(_)
                | Omission::UnknownReceiver(_)
        ),
    };
    report.omissions.iter().filter(is_coverage).collect()
}

#[test]
fn large_systems_have_the_verdict_and_the_coverage_of_their_real_links() {
    let mut tally = Tally::default();
    let is_sample = systems(500, 400, |seed| {
        if !seed.is_multiple_of(STRIDE) {
            return;
        }
        let case = Case::draw_large(seed, &[]);
        if case.cannot_start() {
            return tally.count("cannot start");
        }

        for question in questions(&case, seed) {
            let comparison = Comparison::new(&case, &question);
            let report = check_auto(&case, &question, 100_000, &mut tally);
            let is_proved = report.results.verdict == Verdict::Exhausted;
            assert_eq!(is_proved, comparison.answer.first().is_none(), "{report}");

            if is_proved {
                let plain = question.query(&case).run(&&comparison.starts[..]).unwrap();
                assert_eq!(coverage(&report), coverage(&plain), "{question:?}");

                // Weaker links get little time, unless the search on the real ones reaches its limit.
                let cut = check_auto(&case, &question, 1_400, &mut tally);
                let has_all = coverage(&plain).iter().all(|it| coverage(&cut).contains(it));
                assert!(has_all || !cut.is_weakened(), "{cut}");
            }
        }
    });
    eprintln!("{:#?}", tally.0);
    tally.require(is_sample, &["proved on weaker links", "weaker links dropped"]);
}

#[test]
fn endless_systems_have_true_proofs_and_real_traces() {
    let mut tally = Tally::default();
    let is_sample = systems(800, 400, |seed| {
        if !seed.is_multiple_of(STRIDE) {
            return;
        }
        let case = Case::draw_retrying(seed);
        if case.cannot_start() {
            return tally.count("cannot start");
        }

        for question in questions(&case, seed) {
            let report = check_auto(&case, &question, 12_000, &mut tally);
            tally.count(report.results.verdict.word());
        }
    });
    eprintln!("{:#?}", tally.0);
    tally.require(is_sample, &["proved on weaker links", "violated"]);
}
