//! Runs in which servers are cut off and return, in one direction or both, and leaders transfer their leadership.

use std::time::Duration;

use clientserver::{Appends, KvCommand, append_same_key_workload};
use framework::Address;
use framework::testing::TestNode;
use raft::{AdminCommand, AdminResponse, Design, Inspect, Options, Reconfigurable, server_addresses};
use raftkit::{Elected, LONG, Setup, Talk, leaders, logs_agree, without};
use runner::{Check, Interactive, Network, Run};
use testkit::{Failed, RunTest, check};

use super::options;

/// The address of the administrator.
const ADMIN: Address = Address::named("admin");

fn talk<D: Design + Default>(
    test: &mut RunTest,
    servers: u16,
    clients: u16,
    options: &Options,
) -> Result<Talk<D>, Failed> {
    let setup = Setup::<D>::with_options(servers, options, [])?;
    let settings = setup.watch_everything(test.simulated());
    Talk::new(test, &setup, settings, clients)
}

/// The present leader, in the latest term.
fn leader_of<N: TestNode + Inspect>(run: &Run) -> Result<Elected, Failed> {
    let newest = run.inspect(leaders::<N>).into_iter().max_by_key(|found| found.term);
    newest.ok_or_else(|| Failed::because("no server is leader"))
}

pub(crate) fn rejoining_server<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    for servers in [3, 5] {
        let mut talk = talk::<D>(test, servers, 1, &options())?;
        let all = talk.servers.clone();
        let elected = talk.elect(&all, 0)?;
        for (round, away) in without(&all, &[elected.leader]).into_iter().enumerate() {
            talk.cut(&[away]);
            talk.append(1, &format!("{round},"))?;
            talk.pass(Duration::from_secs(5))?;
            talk.heal();
            talk.agree()?;
            talk.pass(Duration::from_secs(5))?;
            let now = leader_of::<D::Server>(&talk.run)?;
            let terms: Vec<u64> = talk
                .run
                .inspect(|view| view.nodes::<D::Server>().map(|(_, node)| node.current_term()).collect());
            check!(
                now == elected && terms.iter().all(|term| *term == elected.term),
                "{away} was cut off for 5s and returned; {} was leader in term {} and reached all others all the time, \
                 but now {} leads in term {}, and the terms are {terms:?}",
                elected.leader,
                elected.term,
                now.leader,
                now.term
            );
        }
    }
    Ok(())
}

pub(crate) fn one_way_cut<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = talk::<D>(test, 5, 1, &options())?;
    let all = talk.servers.clone();
    let mut elected = talk.elect(&all, 0)?;
    for round in 0..3 {
        talk.append(1, &format!("{round},"))?;
        let rest = without(&all, &[elected.leader]);
        let deaf = elected.leader;
        // All other nodes get its messages, also the client.
        talk.run.network(|network| {
            for from in rest.iter().chain([&Address::client(1)]) {
                network.link(*from, deaf, false);
            }
            network
        });
        talk.elect(&rest, elected.term)?;
        talk.append(1, "new,")?;
        let old = talk.run.inspect(|view| {
            view.node::<D::Server>(deaf).is_some_and(|node| node.role() == raft::Role::Leader)
        });
        check!(!old, "{deaf} has got no messages for a long time, and is still leader");
        talk.heal();
        elected = talk.elect(&all, elected.term)?;
        talk.agree()?;
    }
    half_is_not_enough::<D>(test)
}

/// A leader and one follower are cut off from the two others.
fn half_is_not_enough<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = talk::<D>(test, 4, 0, &options())?;
    let all = talk.servers.clone();
    let elected = talk.elect(&all, 0)?;
    talk.cut(&without(&all, &[elected.leader])[..2]);
    talk.pass(Duration::from_secs(3))?;
    let leading = talk.run.inspect(leaders::<D::Server>);
    check!(
        leading.is_empty(),
        "{} has got answers from one of three other servers for 3s, which is half of the group and no majority, and is still \
         leader",
        elected.leader
    );
    talk.heal();
    talk.elect(&all, elected.term).map(drop)
}

/// Without pre-vote a server that is cut off moves to later terms. Servers that hear from their leader ignore it when
/// it returns; but the leader must not, or the server would never rejoin.
pub(crate) fn later_term<D: Design + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let options = Options { pre_vote: false, ..options() };
    let mut talk = talk::<D>(test, 3, 1, &options)?;
    let all = talk.servers.clone();
    let elected = talk.elect(&all, 0)?;
    let away = without(&all, &[elected.leader])[0];
    talk.cut(&[away]);
    talk.append(1, "a")?;
    talk.pass(Duration::from_secs(5))?;
    talk.heal();
    talk.append(1, "b")?;
    let together = talk.elect(&all, elected.term)?;
    talk.agree()?;
    // From now on nothing disturbs the group.
    talk.pass(Duration::from_secs(5))?;
    let now = leader_of::<D::Server>(&talk.run)?;
    check!(
        now == together,
        "{} led all servers in term {}, and nothing disturbed it for 5s; but now {} leads in term {}",
        together.leader,
        together.term,
        now.leader,
        now.term
    );
    Ok(())
}

/// Adds an administrator to a run.
fn administrator<D: Reconfigurable + Default>(talk: &mut Talk<D>) -> Result<Interactive<D::Admin>, Failed> {
    let admin = D::default().admin(&talk.servers);
    Ok(talk.run.add_interactive(ADMIN, admin)?)
}

pub(crate) fn transfer_completes<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = talk::<D>(test, 3, 1, &options())?;
    let admin = administrator(&mut talk)?;
    let all = talk.servers.clone();
    let mut elected = talk.elect(&all, 0)?;
    let mut whole = String::new();
    for round in 0..6 {
        let value = format!("{round},");
        talk.append(1, &value)?;
        whole += &value;
        let target = without(&all, &[elected.leader])[round % 2];
        // Election timers of followers do not fire, so they cannot make a leader.
        talk.run.network(|network| {
            for server in &all {
                network.node_timers(*server, *server == elected.leader);
            }
            network
        });
        let response = talk.run.ask(&admin, AdminCommand::TransferLeadership(target), LONG)?;
        check!(
            response == AdminResponse::Ok,
            "the administrator asked {} to transfer leadership to {target}, which is reachable, and got {response:?}",
            elected.leader
        );
        let now = leader_of::<D::Server>(&talk.run)?;
        check!(
            now.leader == target && now.term == elected.term + 1,
            "{} led in term {} and was to hand over to {target}, which takes one election; the administrator was told that it \
             is done, and {} leads in term {}",
            elected.leader,
            elected.term,
            now.leader,
            now.term
        );
        talk.run.network(|network| {
            for server in &all {
                network.node_timers(*server, true);
            }
            network
        });
        elected = talk.elect(&all, elected.term)?;
        talk.expect(1, &whole)?;
    }
    let own = talk.run.ask(&admin, AdminCommand::TransferLeadership(elected.leader), LONG)?;
    check!(own == AdminResponse::Ok, "{} leads already, but the administrator got {own:?}", elected.leader);
    let unknown = talk.run.ask(&admin, AdminCommand::TransferLeadership(Address::server(9)), LONG)?;
    check!(
        unknown == AdminResponse::Refused,
        "server9 is not in the group, but the administrator got {unknown:?}"
    );
    Ok(())
}

pub(crate) fn transfer_aborts<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let mut talk = talk::<D>(test, 3, 1, &options())?;
    let admin = administrator(&mut talk)?;
    let all = talk.servers.clone();
    let elected = talk.elect(&all, 0)?;
    let target = without(&all, &[elected.leader])[0];
    talk.append(1, "0,")?;
    talk.cut(&[target]);
    talk.run.network(|network| network.link(ADMIN, target, false));
    talk.run.send(&admin, AdminCommand::TransferLeadership(target))?;
    let mut whole = "0,".to_owned();
    for round in 1..10 {
        // While the administrator repeats its request, a leader may try again and again, and a client whose requests
        // arrive just after the administrator's never finds it idle. So the administrator is only connected for a
        // while, and then the leader has to end the transfer.
        reachable::<D>(&mut talk, true);
        talk.run.network(|network| network.link(ADMIN, target, false));
        talk.pass(Duration::from_millis(70 * round))?;
        reachable::<D>(&mut talk, false);
        let value = format!("{round},");
        let before = talk.run.now();
        talk.append(1, &value)?;
        let waited = talk.run.now() - before;
        check!(
            waited < Duration::from_secs(10),
            "{} should transfer leadership to {target}, which is cut off; client1 waited {waited:?} for its append",
            elected.leader
        );
        whole += &value;
    }
    let early = talk.run.response(&admin);
    check!(early.is_none(), "{target} is cut off and cannot be leader, but the administrator got {early:?}");
    // The target is reachable again, and lags behind; the administrator repeats its request.
    talk.heal();
    talk.pass(Duration::from_secs(10))?;
    let response = talk.run.response(&admin);
    check!(
        response == Some(AdminResponse::Ok),
        "{target} is reachable again, and the administrator has asked for the transfer for 10s, but got {response:?}"
    );
    talk.expect(1, &whole)?;
    talk.run.wait_for(&logs_agree::<D::Server>(&all), LONG)?;

    // The new leader loses its majority while the administrator and a client keep it busy.
    let leader = talk.elect(&all, 0)?.leader;
    let others = without(&all, &[leader]);
    talk.run.network(|network| network.split([&others[..], &[leader, ADMIN, Address::client(1)]]));
    talk.run.send(&admin, AdminCommand::TransferLeadership(others[0]))?;
    talk.send(1, KvCommand::Get { key: "k".to_owned() })?;
    talk.pass(Duration::from_secs(5))?;
    check!(
        talk.run.inspect(leaders::<D::Server>).iter().all(|found| found.leader != leader),
        "no other server has answered {leader} for 5s, in which it was asked to transfer its leadership, and it is still leader"
    );
    Ok(())
}

/// Whether the administrator reaches the servers.
fn reachable<D: Reconfigurable + Default>(talk: &mut Talk<D>, on: bool) {
    let servers = talk.servers.clone();
    talk.run.network(|network| {
        for server in servers {
            network.link(ADMIN, server, on);
        }
        network
    });
}

pub(crate) fn transfer_under_load<D: Reconfigurable + Default>(test: &mut RunTest) -> Result<(), Failed> {
    let setup = Setup::<D>::with_options(5, &options(), vec![append_same_key_workload(60); 3])?;
    let settings = setup.watch_everything(test.simulated()).network(Network::unreliable);
    let mut run = setup.run(test, settings.check(Check::Every(Duration::from_millis(50))))?;
    let servers = server_addresses(5);
    let admin = run.add_interactive(ADMIN, D::default().admin(&servers))?;
    for round in 0..25 {
        let target = servers[(3 * round) % servers.len()];
        let response = run.ask(&admin, AdminCommand::TransferLeadership(target), LONG)?;
        check!(
            response == AdminResponse::Ok,
            "{target} is reachable, but the administrator got {response:?}"
        );
        run.run_for(Duration::from_millis(200))?;
    }
    run.wait_for_clients(LONG)?;
    Ok(run.check_linearizable(&Appends)?)
}
