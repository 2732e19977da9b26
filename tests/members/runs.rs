//! Runs in simulated time: servers join, leave, and are replaced, while clients continue.

use std::time::Duration;

use clientserver::{KvCommand, KvResponse, append_different_key_workload};
use framework::Address;
use framework::testing::Predicate;
use framework::testing::predicate::results_ok;
use paxos::predicates::decide_next;
use paxos::{Inspect, MEMBERS, Reconfigurable};
use paxoskit::{Setup, agree};
use runner::{Check, Nemesis, Network};
use storekit::{C1, LONG, S1, S2, S3, S4, S5, S6, Talk};
use testkit::{Failed, RunTest, check};

/// A run of the first `members` of `count` servers, with `clients` clients that the test controls.
fn talk<D: Reconfigurable + Default>(
    test: &mut RunTest,
    [members, count]: [u16; 2],
    alpha: u64,
    clients: u16,
) -> Result<Talk<D::Client>, Failed> {
    let settings = test.simulated().network(Network::reliable);
    Setup::<D>::changing(members, count, alpha, [])?.with_clients(test, clients, settings)
}

/// The command that makes these servers the members.
fn change(members: &[Address]) -> KvCommand {
    let numbers = members.iter().filter_map(Address::number).map(|number| number.to_string());
    KvCommand::Put { key: MEMBERS.to_owned(), value: numbers.collect::<Vec<_>>().join("+") }
}

/// Lets client1 change the members, and waits until each of them knows that they decide about its next slot.
fn change_to<D: Reconfigurable>(talk: &mut Talk<D::Client>, members: &[Address]) -> Result<(), Failed> {
    let response = talk.ask(1, change(members))?;
    check!(response == KvResponse::PutOk, "client1 changed the members and got {response:?}");
    wait_for::<D>(talk, members)
}

/// Waits until each of these servers knows that they decide about its next slot.
fn wait_for<D: Reconfigurable>(talk: &mut Talk<D::Client>, members: &[Address]) -> Result<(), Failed> {
    let know = members.iter().map(|server| decide_next::<D::Server>(*server, members));
    let all = know.reduce(|all, one| all.and(&one)).unwrap_or_else(Predicate::always);
    let all = all.named("every new member has adopted the new membership");
    Ok(talk.run.wait_for(&all, Duration::from_secs(60)).map(drop)?)
}

pub(crate) fn one_joins<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = talk::<D>(test, [3, 4], 3, 1)?;
    for _ in 0..5 {
        talk.append(1, "a")?;
    }
    talk.pass(Duration::from_secs(1))?;
    change_to::<D>(&mut talk, &[S1, S2, S3, S4])?;
    talk.append(1, "b")?;
    talk.cut(&[S1]);
    talk.append(1, "c")?;
    talk.heal();
    talk.cut(&[S3, S4]);
    talk.append_without_answer(1, "d", "only two of four members reach each other")?;
    talk.heal();
    talk.run.wait_for_clients(LONG)?;
    talk.expect(1, "aaaaabcd")
}

pub(crate) fn crashed_is_replaced<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = talk::<D>(test, [3, 4], 3, 1)?;
    talk.append(1, "a")?;
    talk.crash(S3)?;
    talk.append(1, "b")?;
    change_to::<D>(&mut talk, &[S1, S2, S4])?;
    talk.append(1, "c")?;
    // Without the replacement, this would be one too many.
    talk.crash(S1)?;
    talk.append(1, "d")?;
    talk.expect(1, "abcd")
}

pub(crate) fn all_are_replaced<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = talk::<D>(test, [3, 6], 4, 1)?;
    talk.append(1, "a")?;
    let new = [S4, S5, S6];
    change_to::<D>(&mut talk, &new)?;
    talk.append(1, "b")?;
    agree::<D>(&mut talk, &new, 1)?;
    for old in [S1, S2, S3] {
        talk.crash(old)?;
    }
    talk.append(1, "c")?;
    talk.expect(1, "abc")
}

pub(crate) fn each_leaves_once<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = talk::<D>(test, [4, 4], 2, 1)?;
    let all = [S1, S2, S3, S4];
    let mut expected = String::new();
    for leaves in all {
        let rest: Vec<Address> = all.into_iter().filter(|server| *server != leaves).collect();
        for (members, value) in [(&rest[..], "a"), (&all[..], "b")] {
            change_to::<D>(&mut talk, members)?;
            talk.append(1, value)?;
            expected += value;
        }
    }
    talk.expect(1, &expected)
}

pub(crate) fn without_other_commands<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = talk::<D>(test, [3, 4], 10, 1)?;
    change_to::<D>(&mut talk, &[S2, S3, S4])?;
    talk.crash(S1)?;
    talk.append(1, "a")
}

pub(crate) fn several_changes<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = talk::<D>(test, [3, 5], 5, 3)?;
    talk.append(1, "a")?;
    talk.send(2, change(&[S1, S2, S4]))?;
    talk.send(3, change(&[S1, S3, S5]))?;
    talk.append(1, "b")?;
    talk.run.wait_for_clients(LONG)?;
    let KvResponse::GetResult { value } = talk.ask(2, KvCommand::Get { key: MEMBERS.to_owned() })? else {
        return Err(Failed::because("two clients have changed the members, but the store names none"));
    };
    let last = if value == "1+2+4" { [S1, S2, S4] } else { [S1, S3, S5] };
    wait_for::<D>(&mut talk, &last)?;
    change_to::<D>(&mut talk, &[S2, S4, S5])?;
    talk.ask(3, KvCommand::Put { key: MEMBERS.to_owned(), value: "nobody".to_owned() })?;
    for _ in 0..6 {
        talk.append(1, "c")?;
    }
    wait_for::<D>(&mut talk, &[S2, S4, S5])?;
    talk.expect(2, "abcccccc")?;
    fixed_group::<D>(test)
}

/// For a group of part 2, the members' key is a key like any other.
fn fixed_group<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = Setup::<D>::talk(test, 3, 1, Network::reliable)?;
    talk.ask(1, change(&[S1]))?;
    talk.cut(&[S1]);
    (0..10).try_for_each(|_| talk.append(1, "a"))
}

pub(crate) fn removed_are_quiet<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = talk::<D>(test, [5, 5], 3, 1)?;
    talk.append(1, "a")?;
    talk.cut(&[S4, S5]);
    change_to::<D>(&mut talk, &[S1, S2, S3])?;
    talk.append(1, "b")?;
    talk.heal();
    talk.pass(Duration::from_secs(20))?;
    let retry = D::default().client_retry();
    for _ in 0..50 {
        talk.pass(Duration::from_millis(100))?;
        let since = talk.run.now();
        talk.append(1, "c")?;
        let took = talk.run.now() - since;
        check!(
            took < retry,
            "a command took {took:?}, although server4 and server5 left the group over 20 s ago; its client should have the response before \
             `CLIENT_RETRY`, {retry:?}"
        );
    }
    late_ballots::<D>(test)
}

/// `server2` has tried to lead for long, and then meets `server5`, which has missed the change too. Then the leader fails.
fn late_ballots<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = talk::<D>(test, [3, 6], 2, 1)?;
    talk.run.network(|network| network.split([&[S2][..], &[S5], &[S1, S3, S4, S6, C1]]));
    talk.ask(1, change(&[S4, S5, S6]))?;
    talk.pass(Duration::from_secs(30))?;
    talk.append(1, "a")?;
    talk.run.network(|network| network.split([&[S1, S2, S5][..], &[S3, S4, S6, C1]]));
    talk.pass(Duration::from_secs(3))?;
    let fourth_leads = talk.run.inspect(|view| view.node::<D::Server>(S4).is_some_and(Inspect::leads));
    talk.crash(if fourth_leads { S4 } else { S6 })?;
    talk.heal();
    talk.append(1, "b")
}

pub(crate) fn come_and_go<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    // The value of a client's key has all that the client ever appended, so nothing of it may be lost.
    let workload = append_different_key_workload(40).every(Duration::from_millis(300));
    let setup = Setup::<D>::changing(3, 5, 4, [])?;
    let nemesis = Nemesis::new(setup.servers.iter().copied()).crashes(1);
    let nemesis = nemesis.every(Duration::from_millis(500)..=Duration::from_millis(1500));
    let schedule = nemesis.schedule(test.seed(), Duration::from_secs(20));
    let settings = test.simulated().network(Network::unreliable).schedule(schedule).invariant(results_ok());
    let settings = settings.check(Check::Every(Duration::from_millis(100)));
    let mut talk = setup.with_clients(test, 1, settings)?;
    for number in 2..=3 {
        let client = D::default().client(&talk.servers);
        talk.run.add_client(Address::client(number), client, workload.clone())?;
    }
    for members in [[S1, S2, S4], [S2, S4, S5], [S3, S4, S5], [S1, S3, S5], [S1, S2, S3]] {
        talk.ask(1, change(&members))?;
        talk.pass(Duration::from_secs(3))?;
    }
    talk.run.wait_for_clients(LONG)?;
    wait_for::<D>(&mut talk, &[S1, S2, S3])?;
    missed_a_change::<D>(test)
}

/// `server3` is down while the others are replaced. Their successors have the store, but not the slots that it lacks.
fn missed_a_change<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let (mut talk, new) = (talk::<D>(test, [3, 5], 2, 1)?, [S3, S4, S5]);
    talk.crash(S3)?;
    talk.ask(1, change(&new))?;
    for _ in 0..5 {
        talk.pass(Duration::from_secs(1))?;
        talk.append(1, "a")?;
    }
    talk.restart(S3)?;
    agree::<D>(&mut talk, &new, 1)
}

pub(crate) fn one_after_the_other<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let settings = test.simulated().network(Network::unreliable);
    let mut talk = Setup::<D>::changing(1, 3, 2, [])?.with_clients(test, 1, settings)?;
    let mut expected = String::new();
    for round in 0..30 {
        change_to::<D>(&mut talk, &[[S2, S3, S1][round % 3]])?;
        talk.append(1, "a")?;
        expected += "a";
    }
    talk.expect(1, &expected)
}
