//! The graded tests of part 2 of the Raft lab: leader election.
//!
//! Nothing is replicated here, and clients send no commands. Stages name nodes, links and the timers of nodes, never a
//! message; terms are compared with the term before, never with a number, unless a prune bounds a search.
//!
//! Source: the 3A tests of MIT 6.5840, DSLabs `PaxosTest` 20, 21, 25, 26, and mistakes of published Raft implementations.

use std::process::ExitCode;
use std::time::Duration;

use framework::Address;
use framework::testing::{Outcome, Predicate, TestNode, View};
use raft::predicates::{leads, leads_after, some_leader, some_leader_after, term_above, voted};
use raft::{Design, Inspect, Installed, Role, server_addresses};
use raftkit::scene::terms;
use raftkit::{
    Elected, GUIDED_CLAIM, S1, S2, S3, S4, S5, Setup, WITHOUT_SCENARIO, alone, elect, electing, guided,
    leaders, only, undisturbed,
};
use runner::{Network, Run, Traffic};
use search::State;
use testkit::{Failed, Part, Reached, RunTest, SearchTest, Test, check};

/// Runs the suite on the installed solution.
pub fn main() -> ExitCode {
    testkit::main(part::<Installed>())
}

/// The suite for any design.
pub fn part<D: Design + Default>() -> Part {
    Part::new("part2", "raft", "Part 2: leader election")
        .hint("sections 5.1 and 5.2 of the Raft paper, Figure 2 (RequestVote RPC, Rules for Servers), and labs/raft/docs/part2.md")
        .section("In a simulated network")
        .test(
            Test::run(
                1,
                "initial_election",
                "Three servers elect a leader, and keep it while nothing happens",
                t01::<D>,
            )
            .points(4),
        )
        .test(
            Test::run(
                2,
                "reelection",
                "A new leader replaces one that is cut off, and the old one follows it when it is back",
                t02::<D>,
            )
            .points(5),
        )
        .test(
            Test::run(
                3,
                "many_elections",
                "Four connected servers of seven elect a leader, ten times in a row",
                t03::<D>,
            )
            .points(5),
        )
        .test(
            Test::run(
                4,
                "no_leader_in_minority",
                "Two connected servers of five elect no leader, and neither do five isolated ones",
                t04::<D>,
            )
            .points(3),
        )
        .test(
            Test::unreliable(
                5,
                "leader_within_bound",
                "With a fifth of all messages lost, five servers elect a leader within seconds, repeatedly",
                t05::<D>,
            )
            .points(6),
        )
        .test(
            Test::run(
                6,
                "heartbeat_message_budget",
                "A leader sends enough heartbeats, but not too many",
                t06::<D>,
            )
            .points(3),
        )
        .test(
            Test::run(
                7,
                "old_leader_is_not_followed",
                "Heartbeats of an earlier term do not prevent elections",
                t07::<D>,
            )
            .points(4),
        )
        .section("Searches")
        .test(
            Test::search(
                8,
                "leader_reachable",
                "Groups of one, three and five servers elect a leader; losing candidates follow it, and a new leader can replace it",
                t08::<D>,
            )
            .points(7)
            .credit("a server is leader", 2)
            .credit("another server is leader in a later term", 2)
            .states(300_000),
        )
        .test(
            Test::search(
                9,
                "everyone_votes_again",
                "In any role, a server adopts a later term, and can then vote and win again",
                t09::<D>,
            )
            .points(7)
            .credit("server1 is leader with all votes", 1)
            .credit("one of the others is leader in a later term", 2)
            .states(300_000),
        )
        .test(
            Test::search(
                10,
                "election_safety",
                "Three servers never have two leaders in one term, nor a leader without a majority",
                t10::<D>,
            )
            .points(10)
            .credit("a server is leader", 1)
            .states(3_000_000),
        )
        .test(
            Test::search(
                11,
                "votes_of_a_majority",
                "Four and five servers never have a leader without the votes of a majority",
                t11::<D>,
            )
            .points(8)
            .credit("server1 is leader of four", 1)
            .states(3_000_000),
        )
        .test(
            Test::search(
                12,
                "no_leader_in_minority",
                "Two connected servers of five elect no leader in a bounded search",
                t12::<D>,
            )
            .points(6)
            .states(1_000_000),
        )
        .test(
            Test::search(
                13,
                "stale_votes",
                "Late or duplicate votes of an earlier term do not elect a leader",
                t13::<D>,
            )
            .points(6)
            .credit("server2 and server3 voted for server1", 1)
            .states(300_000),
        )
        .test(
            Test::search(
                14,
                "random_elections",
                "Elections of three and five servers are correct on random walks",
                t14::<D>,
            )
            .points(3)
            .credit("a server is leader", 1)
            .states(1_000_000),
        )
    .section(WITHOUT_SCENARIO)
    .test(Test::search(15, "guided", GUIDED_CLAIM, guided::elections::<D>).points(3).states(40_000))
}

const fn secs(secs: u64) -> Duration {
    Duration::from_secs(secs)
}

/// A run of `servers` servers that checks their elections.
fn start<D: Design + Default>(test: &mut RunTest, servers: u16) -> Result<(Run, Vec<Address>), Failed> {
    start_with::<D>(test, servers, Network::reliable)
}

fn start_with<D: Design + Default>(
    test: &mut RunTest,
    servers: u16,
    network: fn(&mut Network) -> &mut Network,
) -> Result<(Run, Vec<Address>), Failed> {
    let setup = Setup::<D>::servers(servers)?;
    let settings = setup.watch_elections(test.simulated()).network(network);
    Ok((setup.run(test, settings)?, server_addresses(servers)))
}

/// All of `servers` but those in `cut`.
fn without(servers: &[Address], cut: &[Address]) -> Vec<Address> {
    servers.iter().copied().filter(|server| !cut.contains(server)).collect()
}

/// Lets time pass in which nothing should happen: the leader and its term must not change.
fn stays<N: TestNode + Inspect>(run: &mut Run, elected: Elected, time: Duration) -> Result<(), Failed> {
    run.run_for(time)?;
    let now = run.inspect(leaders::<N>);
    check!(
        now == [elected],
        "{} was leader in term {} and nothing disturbed it for {time:?}, but then {}",
        elected.leader,
        elected.term,
        describe(&now)
    );
    Ok(())
}

/// Describes leaders in words.
fn describe(leaders: &[Elected]) -> String {
    let each = leaders.iter().map(|elected| format!("{} leads in term {}", elected.leader, elected.term));
    match leaders {
        [] => "no server leads".to_owned(),
        _ => each.collect::<Vec<_>>().join(" and "),
    }
}

/// Checks that no server is leader in a term after `term`.
fn check_no_leader_after<N: TestNode + Inspect>(run: &Run, term: u64, what: &str) -> Result<(), Failed> {
    let later: Vec<_> = run.inspect(leaders::<N>).into_iter().filter(|elected| elected.term > term).collect();
    check!(later.is_empty(), "{what}, but {}", describe(&later));
    Ok(())
}

fn t01<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let (mut run, servers) = start::<D>(test, 3)?;
    let elected = undisturbed::<D::Server>(&mut run, &servers, 0)?;
    let before = run.traffic();
    stays::<D::Server>(&mut run, elected, secs(10))?;
    let after = run.traffic();
    for follower in without(&servers, &[elected.leader]) {
        let heard = |traffic: &Traffic| traffic.between(elected.leader, follower).delivered;
        check!(
            heard(&after) > heard(&before),
            "{} is leader, but in 10s {follower} got no message from it: a leader has to send heartbeats",
            elected.leader
        );
    }
    Ok(())
}

fn t02<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let (mut run, servers) = start::<D>(test, 3)?;
    let first = elect::<D::Server>(&mut run, &servers, 0)?;
    let rest = without(&servers, &[first.leader]);
    run.network(|network| network.split([&[first.leader][..], &rest[..]]));
    let second = elect::<D::Server>(&mut run, &rest, first.term)?;
    run.network(Network::heal);
    // A server that was cut off may have moved to later terms, and then there is one more election.
    let together = undisturbed::<D::Server>(&mut run, &servers, second.term - 1)?;
    stays::<D::Server>(&mut run, together, secs(5))?;
    run.network(|network| network.network(false));
    run.run_for(secs(5))?;
    check_no_leader_after::<D::Server>(&run, together.term, "all three servers are alone")?;
    run.network(Network::heal);
    elect::<D::Server>(&mut run, &servers, together.term - 1)?;
    Ok(())
}

fn t03<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut draw = test.seed();
    let (mut run, servers) = start::<D>(test, 7)?;
    let mut elected = elect::<D::Server>(&mut run, &servers, 0)?;
    for _ in 0..10 {
        // The leader, and two others that change from round to round.
        let mut rest = without(&servers, &[elected.leader]);
        for _ in 0..2 {
            // A simple generator with the constants of Knuth's MMIX.
            draw = draw.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            let count = u64::try_from(rest.len()).expect("a few servers");
            rest.remove(usize::try_from((draw >> 33) % count).expect("less than the number of servers"));
        }
        let cut = without(&servers, &rest);
        run.network(|network| network.split([&cut[..], &rest[..]]));
        let next = elect::<D::Server>(&mut run, &rest, elected.term)?;
        run.network(Network::heal);
        elected = elect::<D::Server>(&mut run, &servers, next.term - 1)?;
    }
    Ok(())
}

fn t04<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let (mut run, servers) = start::<D>(test, 5)?;
    let first = elect::<D::Server>(&mut run, &servers, 0)?;
    // The leader and another one are a minority.
    let others = without(&servers, &[first.leader]);
    let (minority, majority) = ([first.leader, others[0]], others[1..].to_vec());
    run.network(|network| network.split([&minority[..], &majority[..]]));
    let second = elect::<D::Server>(&mut run, &majority, first.term)?;
    run.run_for(secs(5))?;
    let of_minority = |found: &Elected| minority.contains(&found.leader) && found.term > first.term;
    let wrong: Vec<_> = run.inspect(leaders::<D::Server>).into_iter().filter(of_minority).collect();
    check!(wrong.is_empty(), "two servers of five are cut off, but {}", describe(&wrong));
    // Now every server is isolated.
    run.network(|network| network.network(false));
    let highest = run.inspect(leaders::<D::Server>).iter().map(|found| found.term).max();
    run.run_for(secs(5))?;
    let highest = highest.unwrap_or(second.term);
    check_no_leader_after::<D::Server>(&run, highest, "each of five servers is alone")?;
    run.network(Network::heal);
    elect::<D::Server>(&mut run, &servers, highest - 1)?;
    Ok(())
}

fn t05<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let (mut run, servers) = start_with::<D>(test, 5, Network::unreliable)?;
    // Dozens of election timeouts.
    let bound = secs(30);
    let mut elected = electing::<D::Server>(&mut run, &servers, 0, bound)?;
    for _ in 0..20 {
        let rest = without(&servers, &[elected.leader]);
        run.network(|network| network.split([&[elected.leader][..], &rest[..]]));
        let next = electing::<D::Server>(&mut run, &rest, elected.term, bound)?;
        run.network(Network::heal);
        elected = electing::<D::Server>(&mut run, &servers, next.term - 1, bound)?;
    }
    Ok(())
}

fn t06<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let (mut run, servers) = start::<D>(test, 5)?;
    let elected = undisturbed::<D::Server>(&mut run, &servers, 0)?;
    let before = run.traffic();
    stays::<D::Server>(&mut run, elected, secs(10))?;
    let after = run.traffic();
    // An election timeout is at least 150 ms: a server that gets fewer than two heartbeats a second starts elections.
    let least = 20;
    // Every HEARTBEAT_INTERVAL of 50 ms a heartbeat to each, and a reply; twice as many are allowed.
    let most = 2 * 2 * 4 * 200;
    let sent = after.total().sent - before.total().sent;
    check!(
        sent <= most,
        "for 10s there was nothing to do, but five servers sent {sent} messages; {} are enough: \
         one heartbeat to every follower each 50 ms, and a reply",
        most / 2
    );
    for follower in without(&servers, &[elected.leader]) {
        let heard = |traffic: &Traffic| traffic.between(elected.leader, follower).delivered;
        let heard = heard(&after) - heard(&before);
        check!(heard >= least, "in 10s {follower} got {heard} messages from its leader {}", elected.leader);
    }
    Ok(())
}

fn t07<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let (mut run, servers) = start::<D>(test, 5)?;
    let first = elect::<D::Server>(&mut run, &servers, 0)?;
    let rest = without(&servers, &[first.leader]);
    run.network(|network| network.split([&[first.leader][..], &rest[..]]));
    elect::<D::Server>(&mut run, &rest, first.term)?;

    // The first leader gets no messages and still sends heartbeats. They arrive for a while, so that no timeout from before is left.
    run.network(|network| {
        rest.iter().fold(network, |network, server| network.link(first.leader, *server, true))
    });
    let second = undisturbed::<D::Server>(&mut run, &rest, first.term)?;

    // The second leader is cut off.
    run.network(|network| {
        for server in &rest {
            network.link(second.leader, *server, false).link(*server, second.leader, false);
        }
        network
    });
    let three = without(&rest, &[second.leader]);
    elect::<D::Server>(&mut run, &three, second.term)?;
    Ok(())
}

/// The highest term of any server.
fn highest_term<N: TestNode + Inspect>(state: &State) -> u64 {
    state.view().nodes::<N>().map(|(_, node)| node.current_term()).max().unwrap_or_default()
}

/// Enough terms for the goals of a stage. Without a bound, a search of a solution that never reaches them would take
/// long.
const TERMS: u64 = 3;

fn t08<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    leaders_of::<D>(search, 3)?;
    leaders_of::<D>(search, 5)?;
    let done = leaders_of::<D>(search, 1)?;

    Setup::<D>::servers(3)?.elections(search);
    terms::heartbeats::<D>(search)?;
    Ok(done)
}

/// `count` servers can elect a leader, and another one when it is cut off.
fn leaders_of<D: Design + Default>(search: &mut SearchTest, count: u16) -> Result<Reached, Failed> {
    let setup = Setup::<D>::servers(count)?;
    let servers = server_addresses(count);
    let start = setup.start(search)?;
    // Only one server stands for election, otherwise the search with five takes long.
    let led = setup
        .election_stage(search, "a server is leader")
        .delivery(only(&servers, &[S1]))
        .prune(term_above::<D::Server>(TERMS))
        .goal(some_leader::<D::Server>())
        .from(&start)?;
    if count == 1 {
        return Ok(led);
    }
    // Its timer would repair this by another election, so it does not fire.
    let both = leads::<D::Server>(S1).and(&role_is::<D::Server>(S2, Role::Candidate));
    let both = setup
        .election_stage(search, "server1 is leader, and server2 was a candidate in the same term")
        .delivery(only(&without(&servers, &[S2]), &[S1, S2]))
        .prune(term_above::<D::Server>(1))
        .goal(both.named("server1 is leader, and server2 is candidate in its term"))
        .from(&start)?;
    setup
        .election_stage(search, "the other candidate hears of the leader, and follows")
        .delivery(only(&[S1, S2], &[S1]))
        .prune(term_above::<D::Server>(1))
        .goal(role_is::<D::Server>(S2, Role::Follower))
        .from(&both)?;
    let term = highest_term::<D::Server>(&led);
    let rest = without(&servers, &[S1]);
    let next = setup
        .election_stage(search, "another server is leader in a later term")
        .delivery(only(&rest, &[S2]))
        .prune(term_above::<D::Server>(term + TERMS))
        .goal(leads_after::<D::Server>(S2, term))
        .from(&led)?;
    setup
        .election_stage(search, "the first leader hears of the second, and follows")
        .delivery(only(&servers, &[S2]))
        .prune(term_above::<D::Server>(term + 2 * TERMS))
        .goal(role_is::<D::Server>(S1, Role::Follower))
        .from(&next)
}

fn t09<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let setup = Setup::<D>::servers(3)?;
    let start = setup.start(search)?;
    let votes = voted::<D::Server>(S2, S1).and(&voted::<D::Server>(S3, S1));
    let led = setup
        .election_stage(search, "server1 is leader with all votes")
        .delivery(only(&[S1, S2, S3], &[S1]))
        .prune(term_above::<D::Server>(TERMS))
        .goal(leads::<D::Server>(S1).and(&votes).named("server1 is leader with the votes of all"))
        .from(&start)?;
    let term = highest_term::<D::Server>(&led);
    let mut gone = led.state().clone();
    gone.drop_pending_messages();
    setup
        .election_stage(search, "one of the others is leader in a later term")
        .delivery(only(&[S2, S3], &[S2, S3]))
        .prune(term_above::<D::Server>(term + TERMS))
        .goal(some_leader_after::<D::Server>(term))
        .from(&gone)?;
    let [a, b, c] = [S1, S2, S3].map(|server| role_is::<D::Server>(server, Role::Candidate));
    let split = setup
        .election_stage(search, "all three servers start an election at once")
        .delivery(alone(&[S1, S2, S3]))
        .prune(term_above::<D::Server>(TERMS))
        .goal(a.and(&b).and(&c).named("all three servers are candidates"))
        .from(&start)?;
    let term = highest_term::<D::Server>(&split);
    let done = setup
        .election_stage(search, "another election follows, with a leader")
        .prune(term_above::<D::Server>(term + TERMS))
        .goal(some_leader_after::<D::Server>(term))
        .from(&split)?;

    setup.elections(search);
    terms::later_terms::<D>(search)?;
    Ok(done)
}

fn t10<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let setup = Setup::<D>::servers(3)?;
    let start = setup.start(search)?;
    let led = setup
        .election_stage(search, "a server is leader")
        .prune(term_above::<D::Server>(TERMS))
        .goal(some_leader::<D::Server>())
        .from(&start)?;
    setup
        .election_stage(search, "every order of up to 14 events in the first term")
        .prune(term_above::<D::Server>(1))
        .to_depth(14)
        .from(&start)?;
    setup
        .election_stage(search, "two terms with two candidates up to depth 12")
        .prune(term_above::<D::Server>(2))
        .delivery(only(&[S1, S2, S3], &[S1, S2]))
        .to_depth(12)
        .from(&start)?;
    setup.election_stage(search, "every order of up to 9 events").to_depth(9).from(&start)?;
    Ok(led)
}

fn t11<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let mut reached = None;
    for (count, goal, depth) in [(4, "server1 is leader of four", 8), (5, "server1 is leader of five", 8)] {
        let setup = Setup::<D>::servers(count)?;
        let servers = server_addresses(count);
        let start = setup.start(search)?;
        let led = setup
            .election_stage(search, goal)
            .delivery(only(&servers, &[S1]))
            .prune(term_above::<D::Server>(TERMS))
            .goal(leads::<D::Server>(S1))
            .from(&start)?;
        // Two candidates are enough to split the votes.
        setup
            .election_stage(search, &format!("every order of up to {depth} events"))
            .delivery(only(&servers, &[S1, S2]))
            .to_depth(depth)
            .from(&start)?;
        reached = Some(led);
    }
    reached.ok_or_else(|| Failed::because("there are two groups"))
}

/// No server is leader in a term after `term`.
fn no_leader_after<N: TestNode + Inspect>(term: u64) -> Predicate {
    Predicate::for_each("a minority elects no leader", move |server, node: &N| {
        if node.role() != Role::Leader || node.current_term() <= term {
            return Outcome::holds();
        }
        let reason = format!("{server} is leader in term {}, with two servers of five", node.current_term());
        Outcome::fails(reason).blaming(server, "role")
    })
}

fn t12<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let setup = Setup::<D>::servers(5)?;
    let start = setup.start(search)?;
    let led = setup
        .election_stage(search, "three servers of five elect a leader")
        .delivery(only(&[S1, S2, S3], &[S1]))
        .prune(term_above::<D::Server>(TERMS))
        .goal(leads::<D::Server>(S1))
        .from(&start)?;
    setup
        .election_stage(search, "two servers of five elect no leader")
        .invariant(no_leader_after::<D::Server>(0))
        .prune(term_above::<D::Server>(4))
        .delivery(only(&[S4, S5], &[S4, S5]))
        .exhaust()
        .from(&start)?;
    // One of them was leader, and still has the old votes.
    let term = highest_term::<D::Server>(&led);
    setup
        .election_stage(search, "two servers, one of which was leader, elect no leader")
        .invariant(no_leader_after::<D::Server>(term))
        .prune(term_above::<D::Server>(term + 3))
        .delivery(only(&[S1, S2], &[S1, S2]))
        .to_depth(led.depth() + 11)
        .from(&led)?;
    Ok(led)
}

fn t13<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let setup = Setup::<D>::servers(3)?;
    let start = setup.start(search)?;
    let votes = voted::<D::Server>(S2, S1).and(&voted::<D::Server>(S3, S1));
    let voted = setup
        .election_stage(search, "server2 and server3 voted for server1")
        .delivery(|delivery| {
            delivery.network(false).link(S1, S2, true).link(S1, S3, true);
            delivery.timers(false).node_timers(S1, true);
        })
        .prune(term_above::<D::Server>(TERMS))
        .goal(votes.named("server2 and server3 have voted for server1"))
        .from(&start)?;
    let term = highest_term::<D::Server>(&voted);
    // No answer reached server1, which starts another election.
    let again = setup
        .election_stage(search, "server1 starts another election")
        .delivery(alone(&[S1]))
        .prune(term_above::<D::Server>(term + TERMS))
        .goal(stands_after::<D::Server>(S1, term))
        .from(&voted)?;
    setup
        .election_stage(search, "the old votes arrive, and do not count")
        .invariant(no_leader_yet::<D::Server>())
        .delivery(|delivery| {
            delivery.network(false).link(S2, S1, true).link(S3, S1, true).timers(false);
        })
        .exhaust()
        .from(&again)?;
    // Or another server is leader meanwhile.
    let other = setup
        .election_stage(search, "server2 is leader in a later term")
        .delivery(only(&[S2, S3], &[S2]))
        .prune(term_above::<D::Server>(term + TERMS))
        .goal(leads_after::<D::Server>(S2, term))
        .from(&voted)?;
    setup
        .election_stage(search, "all old messages arrive, again and again")
        .delivery(|delivery| {
            delivery.timers(false);
        })
        .exhaust()
        .from(&other)?;
    let done = setup
        .election_stage(search, "server1 can still be elected")
        .delivery(only(&[S1, S2, S3], &[S1]))
        .prune(term_above::<D::Server>(term + TERMS))
        .goal(leads_after::<D::Server>(S1, term))
        .from(&again)?;

    setup.elections(search);
    terms::late_votes::<D>(search)?;
    Ok(done)
}

/// `server` is candidate in a term after `term`.
fn stands_after<N: TestNode + Inspect>(server: Address, term: u64) -> Predicate {
    let later = Predicate::holds(format!("{server} is in a term after {term}"), move |view: &View<'_>| {
        view.node::<N>(server).is_some_and(|node| node.current_term() > term)
    });
    let name = format!("{server} is Candidate in a term after {term}");
    role_is::<N>(server, Role::Candidate).and(&later).named(name)
}

/// No server is leader, because all votes are old.
fn no_leader_yet<N: TestNode + Inspect>() -> Predicate {
    Predicate::for_each("stale votes do not elect a leader", |server, node: &N| {
        if node.role() != Role::Leader {
            return Outcome::holds();
        }
        let reason = format!(
            "{server} is leader in term {}, but only votes of an earlier term arrived",
            node.current_term()
        );
        Outcome::fails(reason).blaming(server, "role")
    })
}

fn t14<D: Design + Default>(search: &mut SearchTest) -> Result<Reached, Failed> {
    let mut reached = None;
    for count in [3, 5] {
        let setup = Setup::<D>::servers(count)?;
        let start = setup.start(search)?;
        let led = setup
            .election_stage(search, "a server is leader")
            .delivery(only(&server_addresses(count), &[S1]))
            .prune(term_above::<D::Server>(TERMS))
            .goal(some_leader::<D::Server>())
            .from(&start)?;
        setup
            .election_stage(search, &format!("random walks of {count} servers"))
            .random(150)
            .max_depth(200)
            .from(&start)?;
        reached = Some(led);
    }
    reached.ok_or_else(|| Failed::because("there are two groups"))
}

/// A server has this role.
fn role_is<N: TestNode + Inspect>(server: Address, role: Role) -> Predicate {
    Predicate::new(format!("{server} is {role:?}"), move |view| match view.node::<N>(server) {
        Some(node) if node.role() == role => Outcome::holds(),
        Some(node) => {
            Outcome::fails(format!("{server} is {:?} in term {}", node.role(), node.current_term()))
        }
        None => Outcome::fails(format!("{server} is down")),
    })
}
