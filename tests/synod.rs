//! The graded tests of the first part of the Paxos lab: proposers and acceptors that agree on one value.
//!
//! Searches in stages name proposers, acceptors and links, never a message, so they are valid for every solution.

use std::process::ExitCode;
use std::time::Duration;

use framework::Address;
use framework::testing::{Predicate, System};
use paxos::synod::{
    Decides as _, Design, Installed, acceptor, decided, guidance, has_accepted, has_decided, invariants,
    promises_hide_nothing, proposer, rules, someone_decided, system,
};
use runner::{Network, Run};
use search::State;
use storekit::{LONG, WITHOUT_SCENARIO, counted, only};
use testkit::{Drawn, Failed, Part, Reached, RunTest, SearchTest, Starts, Test, check};

/// Runs the suite on the installed solution.
pub fn main() -> ExitCode {
    testkit::main(part::<Installed>())
}

/// The suite, for any design.
pub fn part<D: Design + Default>() -> Part {
    let part = Part::new("synod", "paxos", "Lab 3, part 1: agreement on one value")
        .hint("labs/paxos/docs/synod.md, and section 2.2 of Lamport, \"Paxos Made Simple\"");
    let claim = "Generated systems are safe under random faults, and proposers decide once the faults end";
    searches::<D>(runs::<D>(part))
        .section(WITHOUT_SCENARIO)
        .test(Test::search(10, "guided", claim, guided::<D>).points(4).states(50_000))
}

fn runs<D: Design + Default>(part: Part) -> Part {
    part.section("Runs")
        .test(
            Test::run(
                1,
                "one_proposer",
                "A single proposer decides the value that it wants",
                one_proposer::<D>,
            )
            .points(4),
        )
        .test(
            Test::run(2, "three_proposers", "Three proposers decide the same value", three_proposers::<D>)
                .points(4),
        )
        .test(
            Test::unreliable(
                3,
                "three_proposers",
                "Three proposers decide the same value, although messages are lost and duplicated",
                unreliable_proposers::<D>,
            )
            .points(6),
        )
        .test(
            Test::run(
                4,
                "majority_is_needed",
                "Two acceptors of five choose nothing, and three do",
                majority_is_needed::<D>,
            )
            .points(5),
        )
}

fn searches<D: Design + Default>(part: Part) -> Part {
    part.section("Searches")
        .test(
            Test::search(
                5,
                "agreement",
                "Two proposers never decide different values in a bounded search",
                all_near_the_start::<D>,
            )
            .points(9)
            .credit("a proposer decides", 2),
        )
        .test(
            Test::search(
                6,
                "later_proposer_adopts",
                "A proposer that comes later decides what an earlier one has decided",
                later_proposer::<D>,
            )
            .points(8)
            .credit("proposer1 decides with acceptors 1 and 2", 2),
        )
        .test(
            Test::search(
                7,
                "latest_proposal_wins",
                "A proposer that finds two values proposes the one with the higher number",
                two_values::<D>,
            )
            .points(8)
            .credit("proposer2 decides with acceptors 2 and 3", 2),
        )
        .test(
            Test::search(
                8,
                "promises_are_kept",
                "Proposals that arrive late change nothing that is decided",
                late_proposals::<D>,
            )
            .points(8)
            .credit("proposer2 decides with acceptors 2 and 3", 2),
        )
        .test(
            Test::search(
                9,
                "half_is_no_majority",
                "Half of the acceptors choose nothing in a bounded search",
                half::<D>,
            )
            .points(4)
            .credit("three acceptors of four are enough", 1),
        )
}

/// The values that `proposer1`, `proposer2` and so on want.
const VALUES: [&str; 3] = ["red", "green", "blue"];

fn build<D: Design + Default>(proposers: usize, acceptors: u16) -> Result<System, Failed> {
    Ok(system(&D::default(), &VALUES[..proposers], acceptors)?)
}

/// All of `count` proposers have decided.
fn all_decided<D: Design>(count: u16) -> Predicate {
    let others = (2..=count).map(|number| has_decided::<D>(proposer(number)));
    others.fold(has_decided::<D>(proposer(1)), |all, one| all.and(&one))
}

fn run<D: Design + Default>(
    test: &mut RunTest,
    proposers: u16,
    acceptors: u16,
    network: fn(&mut Network) -> &mut Network,
) -> Result<Run, Failed> {
    let settings = test.simulated().network(network).invariants(invariants::<D>(&VALUES));
    test.rules(rules::<D>()).start(&build::<D>(usize::from(proposers), acceptors)?, settings)
}

fn one_proposer<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut run = run::<D>(test, 1, 3, Network::reliable)?;
    run.wait_for(&decided::<D>(proposer(1), VALUES[0]), LONG)?;
    Ok(())
}

fn three_proposers<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    run::<D>(test, 3, 3, Network::reliable)?.wait_for(&all_decided::<D>(3), LONG)?;
    run::<D>(test, 3, 5, Network::reliable)?.wait_for(&all_decided::<D>(3), LONG)?;
    Ok(())
}

fn unreliable_proposers<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    run::<D>(test, 3, 5, Network::unreliable)?.wait_for(&all_decided::<D>(3), LONG)?;
    Ok(())
}

fn majority_is_needed<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut run = run::<D>(test, 2, 5, Network::reliable)?;
    let cut_off = [3, 4, 5].map(acceptor);
    run.network(|network| {
        for node in cut_off {
            network.node(node, false);
        }
        network
    });
    run.run_for(Duration::from_secs(20))?;
    let decision = run
        .inspect(|view| view.nodes::<D::Proposer>().find_map(|(_, node)| node.decision().map(str::to_owned)));
    check!(decision.is_none(), "three of five acceptors are cut off, but a proposer decided {decision:?}");
    run.network(|network| network.node(cut_off[0], true));
    run.wait_for(&all_decided::<D>(2), LONG)?;
    Ok(())
}

const P: [Address; 3] = [proposer(1), proposer(2), proposer(3)];
const A: [Address; 4] = [acceptor(1), acceptor(2), acceptor(3), acceptor(4)];

/// The initial state of a search whose stages check all properties.
fn start<D: Design + Default>(
    search: &mut SearchTest,
    proposers: usize,
    acceptors: u16,
) -> Result<State, Failed> {
    for invariant in invariants::<D>(&VALUES) {
        search.invariant(invariant);
    }
    storekit::decided(&search.rules(rules::<D>()).start(&build::<D>(proposers, acceptors)?)?)
}

/// The number of events in which every goal of these tests can be reached from the one before. A proposer that only counts would
/// otherwise keep a search busy for minutes.
const EVENTS: u32 = 30;

/// Looks for a goal while only `nodes` exchange messages; the first of them is a proposer, and only its timer fires.
fn reach<S: Starts + ?Sized>(
    search: &mut SearchTest,
    name: &str,
    nodes: &[Address],
    goal: Predicate,
    from: &S,
) -> Result<Reached, Failed> {
    let depth = from.states().iter().map(State::depth).max().unwrap_or(0) + EVENTS;
    search.stage(name).delivery(only(nodes, &nodes[..1])).goal(goal).breadth_first_to(depth).from(from)
}

fn all_near_the_start<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = start::<D>(search, 2, 3)?;
    let done = search
        .stage("a proposer decides")
        .goal(someone_decided::<D>())
        .breadth_first_to(EVENTS)
        .from(&start)?;
    search.stage("every state near the start").bounded(600_000).from(&start)?;
    search.stage("every state near the decision").bounded(200_000).from(&done)?;
    Ok(done)
}

fn later_proposer<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = start::<D>(search, 2, 3)?;
    let name = "proposer1 decides with acceptors 1 and 2";
    let first = reach(search, name, &[P[0], A[0], A[1]], has_decided::<D>(P[0]), &start)?;
    let net = only(&[P[1], A[1], A[2]], &P[1..2]);
    search
        .stage("explore whatever proposer2 does with acceptors 2 and 3")
        .delivery(net)
        .bounded(200_000)
        .from(&first)?;
    let name = "proposer2 decides the same with acceptors 2 and 3";
    reach(search, name, &[P[1], A[1], A[2]], decided::<D>(P[1], VALUES[0]), &first)
}

/// `acceptor1` alone has accepted the first value.
fn one_accepted<D: Design + Default>(search: &mut SearchTest, start: &State) -> Result<Reached, Failed> {
    let goal = has_accepted::<D>(A[0], VALUES[0]);
    reach(search, "acceptor1 accepts the value of proposer1", &[P[0], A[0], A[1]], goal, start)
}

/// And `acceptor2` alone the second one, with a greater number.
fn two_accepted<D: Design + Default>(search: &mut SearchTest, one: &Reached) -> Result<Reached, Failed> {
    let goal = has_accepted::<D>(A[1], VALUES[1]);
    reach(search, "acceptor2 accepts the value of proposer2", &[P[1], A[1], A[2]], goal, one)
}

/// And then `acceptor3`, too.
fn second_decided<D: Design + Default>(search: &mut SearchTest, two: &Reached) -> Result<Reached, Failed> {
    let name = "proposer2 decides with acceptors 2 and 3";
    reach(search, name, &[P[1], A[1], A[2]], decided::<D>(P[1], VALUES[1]), two)
}

fn two_values<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = start::<D>(search, 3, 3)?;
    let one = one_accepted::<D>(search, &start)?;
    let net = [P[1], A[0], A[1], A[2]];
    let stage = search.stage("explore whatever proposer2 does with all acceptors");
    stage.delivery(only(&net, &net[..1])).bounded(200_000).from(&one)?;
    let two = two_accepted::<D>(search, &one)?;
    let both = second_decided::<D>(search, &two)?;
    for (name, other) in [("acceptors 1 and 2", A[1]), ("acceptors 1 and 3", A[2])] {
        let net = [P[2], A[0], other];
        let stage = search.stage(&format!("explore whatever proposer3 does with {name}"));
        stage.delivery(only(&net, &net[..1])).bounded(100_000).from(&both)?;
    }
    let goal = decided::<D>(P[2], VALUES[1]);
    reach(search, "proposer3 decides the same with acceptors 1 and 2", &[P[2], A[0], A[1]], goal, &both)
}

fn late_proposals<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = start::<D>(search, 2, 3)?;
    let one = one_accepted::<D>(search, &start)?;
    let two = two_accepted::<D>(search, &one)?;
    let net = [P[0], A[0], A[1], A[2]];
    let stage = search.stage("proposer1 tries again before anything is decided");
    stage.delivery(only(&net, &net[..1])).bounded(300_000).from(&two)?;
    let both = second_decided::<D>(search, &two)?;
    let all = [P[0], P[1], A[0], A[1], A[2]];
    search
        .stage("everything that was sent arrives late")
        .delivery(only(&all, &[]))
        .bounded(300_000)
        .from(&both)?;
    search.stage("proposer1 tries again").delivery(only(&all, &P[..1])).bounded(300_000).from(&both)?;
    let goal = decided::<D>(P[0], VALUES[1]);
    let done = reach(search, "proposer1 decides the same", &net, goal, &both)?;
    unasked_acceptor::<D>(search)?;
    Ok(done)
}

/// `acceptor5` accepts a value without having promised anything, and then gets an older proposal.
fn unasked_acceptor<D: Design + Default>(search: &mut SearchTest) -> Result<(), Failed> {
    let start = storekit::decided(&search.rules(rules::<D>()).start(&build::<D>(2, 5)?)?)?;
    let last = acceptor(5);
    let one = has_accepted::<D>(A[0], VALUES[0]);
    let name = "acceptor1 of five accepts the value of proposer1";
    let one = reach(search, name, &[P[0], A[0], A[1], A[2]], one, &start)?;
    let two = has_accepted::<D>(A[2], VALUES[1]);
    let name = "acceptor3 accepts the value of proposer2";
    let two = reach(search, name, &[P[1], A[1], A[2], A[3]], two, &one)?;
    let both = decided::<D>(P[1], VALUES[1]);
    let name = "proposer2 decides with acceptors 3 to 5";
    let both = reach(search, name, &[P[1], A[2], A[3], last], both, &two)?;
    let late = [P[0], last];
    search
        .stage("the older proposal reaches acceptor5")
        .delivery(only(&late, &[]))
        .bounded(10_000)
        .from(&both)?;
    Ok(())
}

fn half<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let start = start::<D>(search, 2, 4)?;
    let three = [P[0], A[0], A[1], A[2]];
    let done = reach(search, "three acceptors of four are enough", &three, has_decided::<D>(P[0]), &start)?;
    let two = [P[0], P[1], A[0], A[1]];
    let none = someone_decided::<D>().not().named("two of four acceptors cannot choose a value");
    let stage = search.stage("two acceptors of four").delivery(only(&two, &P[..2]));
    stage.invariant(none).bounded(200_000).from(&start)?;
    Ok(done)
}

fn guided<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    search.covering(paxos::drawn::synod, |search, &(proposers, acceptors)| {
        let system = build::<D>(proposers.into(), acceptors)?;
        invariants::<D>(&VALUES).into_iter().fold(&mut *search, SearchTest::invariant);
        search.invariant(promises_hide_nothing());
        let start = search.rules(rules::<D>()).start(&system)?;
        let description = format!("{}, {}", counted(proposers, "proposer"), counted(acceptors, "acceptor"));
        Ok(Drawn::of(description, start, guidance::<D>(&system)))
    })
}
