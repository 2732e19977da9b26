//! A graded suite whose first test finds the bug of the ledger in a second stage. The other tests pass.

use everyorder::Guidance;
use everyorder::testing::Healing;
use testkit::sequences::{Checked, Random, check_all, check_one};
use testkit::{Drawn, Failed, Part, Reached, SearchTest, Test, UnitTest};

use super::ledger::{all_done, at_most, family, one_done, rules, system};
use crate::third::protocols::{answered, requests};

pub(crate) fn part() -> Part {
    Part::new("ledger", "ledger", "Ledger")
        .test(Test::search(1, "stages", "A duplicate is not appended", stages).points(4).states(1_000))
        .test(Test::search(2, "drawn", "Retries get an answer", drawn).points(2).states(2_000))
        .test(Test::unit(3, "sequences", "Sums are checked", sequences).points(1))
}

fn stages(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = search.start(&system(2, false))?;
    search.rules(rules()).invariant(at_most(2));
    let first = search.stage("one writer").goal(one_done()).from(&start)?;
    search.stage("both writers").goal(all_done()).from(&first)
}

fn drawn(search: &mut SearchTest) -> Result<Reached, Failed> {
    search.leave_undecided("all are answered");
    let healing =
        Healing::new("all are answered").until(|view, _| answered().check(view)).unless(|_, _| false);
    search.covering(family, |search, &(clients, _)| {
        let start = search.start(requests(clients, 2).system())?;
        Ok(Drawn::of(format!("{clients} clients"), start, Guidance::default().with_healing(healing.clone())))
    })
}

/// A sum that must stay below 5.
#[derive(Clone)]
struct Sum(Vec<u8>);

impl Checked for Sum {
    type Input = u8;

    fn step(&mut self, input: u8) -> Result<(), Failed> {
        self.0.push(input);
        if self.0.iter().sum::<u8>() < 5 { Ok(()) } else { Err(Failed::because("the sum is too large")) }
    }

    fn history(&self) -> Vec<String> {
        self.0.iter().map(u8::to_string).collect()
    }

    fn state(&self) -> Result<Vec<u8>, Failed> {
        Ok(self.0.clone())
    }
}

fn sequences(test: &mut UnitTest) -> Result<(), Failed> {
    let empty = Sum(Vec::new());
    assert!(check_all(std::slice::from_ref(&empty), &[1, 2], 3).is_err());
    assert!(check_one(&empty, vec![Random::new(test.seed()).pick(&[1, 2]), 4]).is_err());
    check_one(&empty, vec![1, 3])?;
    check_all(&[empty], &[1, 2], 2)
}
