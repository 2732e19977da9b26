//! Runs in simulated time: views begin, servers fail, and clients must not notice.

use std::time::Duration;

use clientserver::{
    KvCommand, KvResponse, KvStore, KvWorkload, append_different_key_workload, append_same_key_workload,
    different_keys_infinite_workload, simple_workload,
};
use framework::testing::predicate::{client_has_results, clients_done, results_ok};
use framework::testing::{Outcome, Predicate, Workload};
use framework::{Address, Application};
use primarybackup::predicates::{has_started, views_follow_each_other};
use primarybackup::{
    CLIENT_RETRY, Design, InspectServer, InspectViewServer, PING_CHECK_INTERVAL, PING_INTERVAL, VIEW_SERVER,
    View, around_difference, system, with_standstill,
};
use runner::{Check, Network, Run, Settings};
use storekit::{C1, LONG, S1, S2, S3, Talk, linearizable};
use testkit::{Failed, Part, RunTest, Test, check};

use super::{add, check_undecided, view};

pub(crate) fn tests<D: Design>(part: Part) -> Part {
    let part = add(
        part.section("Views begin"),
        [
            Test::run(
                1,
                "client_waits_for_its_response",
                "A client has no response before a server has sent it",
                t01::<D>,
            )
            .points(5),
            Test::run(
                2,
                "single_server",
                "One server gives a client the correct response to each command",
                t02::<D>,
            )
            .points(5),
            Test::run(
                3,
                "primary_is_chosen",
                "The first server becomes primary, acknowledges its view, and serves",
                t03::<D>,
            )
            .points(5),
            Test::run(
                4,
                "backup_is_chosen",
                "When a view with a backup is acknowledged, the backup has the state",
                t04::<D>,
            )
            .points(5),
            Test::run(
                5,
                "view_server_is_not_asked",
                "Clients and servers do not ask the view server for every command",
                t05::<D>,
            )
            .points(10),
        ],
    );
    add(
        part.section("Servers fail"),
        [
            Test::run(
                6,
                "backup_takes_over",
                "The backup answers with the whole state when the primary has failed",
                t06::<D>,
            )
            .points(10),
            Test::run(
                7,
                "all_servers_fail",
                "A server without the state never answers, even if it is the last one",
                t07::<D>,
            )
            .points(10),
            Test::unreliable(
                8,
                "appends",
                "Appends that arrive several times are executed once, on both servers",
                t08::<D>,
            )
            .points(15),
            Test::run(9, "new_backup", "An idle server replaces the backup, and later the primary", t09::<D>)
                .points(10),
            Test::run(
                10,
                "concurrent_puts",
                "Primary and backup execute the puts of three clients in one order",
                t10::<D>,
            )
            .points(15),
            Test::run(
                11,
                "concurrent_appends",
                "Primary and backup execute the appends of three clients in one order",
                t11::<D>,
            )
            .points(15),
            Test::unreliable(
                12,
                "concurrent_puts",
                "Both execute the puts in one order, although messages are lost and duplicated",
                t12::<D>,
            )
            .points(20),
            Test::unreliable(
                13,
                "concurrent_appends",
                "Both execute the appends in one order, although messages are lost and duplicated",
                t13::<D>,
            )
            .points(20),
            Test::run(
                14,
                "servers_are_replaced",
                "One server after another fails, and no client waits long",
                t14::<D>,
            )
            .points(15),
            Test::unreliable(
                15,
                "servers_are_replaced",
                "One server after another fails while messages are lost, and no client waits long",
                t15::<D>,
            )
            .points(20),
        ],
    )
}

const fn secs(secs: u64) -> Duration {
    Duration::from_secs(secs)
}

/// Simulated time in which a view must begin: dozens of checks.
const VIEW: Duration = secs(5);

/// The settings of every run. A new backup can get the state in one message, so no server has a backlog.
fn simulated(test: &RunTest) -> Settings {
    test.simulated().give_up_when_stalled(|_| 0)
}

/// A run in which views come and go.
pub(crate) struct Group<D: Design> {
    /// The run, with clients that the test controls.
    pub(crate) talk: Talk<D::Client>,
}

impl<D: Design> Group<D> {
    /// `server1` alone, and clients that the test controls.
    fn alone(test: &mut RunTest, clients: u16) -> Result<Self, Failed> {
        let settings = simulated(test).invariant(results_ok()).check(Check::Every(Duration::from_millis(50)));
        let settings = settings.step_invariant(views_follow_each_other::<D::ViewServer>());
        test.rules(primarybackup::rules::<D::ViewServer, D::Server>());
        let run = test.start(&system(&D::default(), 1, [])?, settings)?;
        let mut group = Self { talk: Talk::new(run, &[S1], clients, || D::default().client())? };
        group.wait(view(1, S1, None))?;
        Ok(group)
    }

    /// As [`alone`](Self::alone), and `server2` has become its backup.
    pub(crate) fn with_backup(test: &mut RunTest, clients: u16) -> Result<Self, Failed> {
        let mut group = Self::alone(test, clients)?;
        group.add(S2)?;
        group.wait(view(2, S1, Some(S2)))?;
        Ok(group)
    }

    fn wait(&mut self, view: View) -> Result<(), Failed> {
        self.talk.run.wait_for(&has_started::<D::ViewServer>(view), VIEW)?;
        Ok(())
    }

    fn add(&mut self, server: Address) -> Result<(), Failed> {
        self.talk.servers.push(server);
        Ok(self.talk.run.add(server, D::default().server())?)
    }

    /// A server fails, and never returns.
    fn remove(&mut self, server: Address) -> Result<(), Failed> {
        self.talk.servers.retain(|other| *other != server);
        Ok(self.talk.run.remove(server)?)
    }

    /// Waits for a view with a backup; returns it. Where messages are lost, servers are taken for dead that are alive, so views
    /// may change at any time.
    pub(crate) fn complete_view(&mut self) -> Result<View, Failed> {
        let complete =
            Predicate::for_each("a view with a backup has started", |address, server: &D::ViewServer| {
                let view = server.view();
                match (view.backup, server.is_acknowledged()) {
                    (Some(_), true) => Outcome::holds(),
                    (None, _) => {
                        Outcome::fails(format!("the current view is {view}")).blaming(address, "view")
                    }
                    _ => Outcome::fails(format!("{view} is not acknowledged")).blaming(address, "view"),
                }
            });
        self.talk.run.wait_for(&complete, LONG)?;
        Ok(self.view())
    }

    fn view(&self) -> View {
        let view = self
            .talk
            .run
            .inspect(|view| view.node::<D::ViewServer>(VIEW_SERVER).map(InspectViewServer::view));
        view.unwrap_or_default()
    }

    /// The value of a key in the store of a server, whatever its role is.
    fn value_at(&self, server: Address, key: &str) -> Option<String> {
        let store =
            self.talk.run.inspect(|view| view.node::<D::Server>(server).map(|node| node.store().clone()));
        value(store?, key)
    }

    /// Makes the network reliable, and the primary fail when the view has a backup: only that backup has the state then.
    fn fail_over(&mut self) -> Result<(), Failed> {
        self.talk.run.network(Network::reliable);
        // Servers that were taken for dead come back.
        self.talk.run.run_for(secs(1))?;
        let primary = self.complete_view()?.primary;
        primary.map_or(Ok(()), |primary| self.remove(primary))
    }

    /// Adds a client for each workload; the numbers of the first clients belong to the test.
    pub(crate) fn add_clients(
        &mut self,
        workloads: impl IntoIterator<Item = KvWorkload>,
    ) -> Result<(), Failed> {
        for (number, workload) in (WORKERS..).zip(workloads) {
            self.talk.run.add_client(Address::client(number), D::default().client(), workload)?;
        }
        Ok(())
    }
}

/// The number of the first client with a workload.
const WORKERS: u16 = 5;

fn value(mut store: KvStore, key: &str) -> Option<String> {
    match store.execute(&get(key)) {
        KvResponse::GetResult { value } => Some(value),
        _ => None,
    }
}

fn get(key: &str) -> KvCommand {
    KvCommand::Get { key: key.to_owned() }
}

/// Waits for a goal of the only client that sends commands.
fn wait_for_client<D: Design>(run: &mut Run, goal: Predicate) -> Result<(), Failed> {
    run.wait_for(&with_standstill::<D::ViewServer, D::Server>(goal), LONG)?;
    Ok(())
}

fn t01<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let cut_off = simulated(test).network(|network| network.network(false));
    let run = test.start(&system(&D::default(), 1, [])?, cut_off)?;
    let mut talk = Talk::new(run, &[S1], 1, || D::default().client())?;
    talk.append_without_answer(1, "a", "no message arrives")?;

    let run = test.start(&system(&D::default(), 1, [])?, simulated(test))?;
    let mut talk = Talk::new(run, &[S1], 1, || D::default().client())?;
    let append = KvCommand::Append { key: "k".to_owned(), value: "a".to_owned() };
    let answered = client_has_results(C1, 1).named(format!("client1 has the response to {append:?}"));
    talk.send(1, append)?;
    wait_for_client::<D>(&mut talk.run, answered)?;

    let response = talk.response(1);
    let ends_well = matches!(&response, Some(KvResponse::AppendResult { value }) if value.ends_with('a'));
    check!(ends_well, "client1 appended `a` and got {response:?}");
    Ok(())
}

fn t02<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let clients = [(Address::client(1), simple_workload())];
    let mut run = test.start(&system(&D::default(), 1, clients)?, simulated(test).invariant(results_ok()))?;
    // The client invokes its first command, and no message can arrive yet.
    run.run_for(Duration::ZERO)?;
    run.inspect(check_undecided)?;
    wait_for_client::<D>(&mut run, clients_done())
}

fn t03<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut group = Group::<D>::alone(test, 2)?;
    group.talk.append(1, "a")?;
    group.talk.pass(secs(2))?;
    let now = group.view();
    check!(
        now == view(1, S1, None),
        "nothing has happened to server1, but after two seconds the current view is {now}"
    );
    group.talk.expect(2, "a")
}

fn t04<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut group = Group::<D>::alone(test, 1)?;
    group.talk.append(1, "a")?;
    group.add(S2)?;
    group.wait(view(2, S1, Some(S2)))?;
    let copy = group.value_at(S2, "k");
    check!(
        copy.as_deref() == Some("a"),
        "server1 has acknowledged view 2, so that its backup may take over at any time; but in the store of server2 the value of \
         `k` is {copy:?}, expected `a`"
    );
    Ok(())
}

/// The number of commands in [`t05`].
const COMMANDS: u64 = 500;

fn t05<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut group = Group::<D>::with_backup(test, 2)?;
    let (before, begin) = (group.talk.run.traffic().sent_to(VIEW_SERVER).sent, group.talk.run.now());
    for i in 0..COMMANDS {
        group.talk.ask(1, KvCommand::Put { key: "k".to_owned(), value: i.to_string() })?;
    }
    let (sent, time) =
        (group.talk.run.traffic().sent_to(VIEW_SERVER).sent - before, group.talk.run.now() - begin);
    // Twice the pings of two servers, and some questions.
    let allowed = 4 * (time.as_nanos() / PING_INTERVAL.as_nanos()) + 20;
    check!(
        u128::from(sent) <= allowed,
        "while a client gave {COMMANDS} commands in {time:?}, the view server got {sent} messages; the pings of two servers are half \
         of {allowed}, and nothing else is needed as long as no server fails"
    );
    let asked = group.talk.run.traffic().between(Address::client(1), VIEW_SERVER).sent;
    check!(asked <= COMMANDS / 2, "client1 asked the view server {asked} times for {COMMANDS} commands");
    group.talk.run.run_for(2 * CLIENT_RETRY)?;
    let before = group.talk.run.traffic().sent_by(Address::client(1)).sent;
    group.talk.run.run_for(10 * CLIENT_RETRY)?;
    let sent = group.talk.run.traffic().sent_by(Address::client(1)).sent - before;
    check!(sent == 0, "client1 has the response to its last command, but has sent {sent} more messages");

    let is_copied = group.value_at(S2, "k").is_some();
    group.fail_over()?;
    let response = group.talk.ask(2, get("k"))?;
    let expected = KvResponse::GetResult { value: (COMMANDS - 1).to_string() };
    check!(
        is_copied || response == expected,
        "server1 answered {COMMANDS} puts, and its backup server2 executed none of them; after server1 has failed, client2 gets \
         {response:?}"
    );
    check!(response == expected, "client2 got {response:?} for a get, expected {expected:?}");
    Ok(())
}

fn t06<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut group = Group::<D>::alone(test, 2)?;
    group.talk.append(1, "a")?;
    group.add(S2)?;
    group.wait(view(2, S1, Some(S2)))?;
    group.talk.append(1, "b")?;
    group.remove(S1)?;
    group.talk.expect(2, "ab")?;
    group.wait(view(3, S2, None))?;
    group.talk.append(1, "c")?;
    group.talk.expect(2, "abc")?;
    // There is no other backup, so the primary goes on alone.
    group.add(S3)?;
    group.wait(view(4, S2, Some(S3)))?;
    group.remove(S3)?;
    group.talk.append(1, "d")?;
    group.talk.expect(2, "abcd")
}

fn t07<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut group = Group::<D>::with_backup(test, 2)?;
    group.talk.append(1, "a")?;
    group.remove(S1)?;
    group.talk.expect(2, "a")?;
    group.wait(view(3, S2, None))?;
    group.remove(S2)?;
    group.add(S3)?;
    group.talk.append_without_answer(
        1,
        "b",
        "server1 and server2 have failed, and server3 has never had the state",
    )
}

fn t08<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let rounds = 100;
    let mut group = Group::<D>::with_backup(test, 1)?;
    group.talk.run.network(Network::unreliable);
    group.add_clients([append_different_key_workload(rounds)])?;
    wait_for_client::<D>(&mut group.talk.run, clients_done())?;
    group.fail_over()?;
    let expected: String = (0..rounds).map(|round| round.to_string()).collect();
    let key = format!("KEY-client{WORKERS}");
    let response = group.talk.ask(1, get(&key))?;
    check!(
        response == KvResponse::GetResult { value: expected.clone() },
        "after the primary has failed, client1 gets {response:?} for `{key}`, expected `{expected}`"
    );
    Ok(())
}

fn t09<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    let mut group = Group::<D>::with_backup(test, 2)?;
    group.add(S3)?;
    group.talk.append(1, "a")?;
    group.remove(S2)?;
    group.talk.append(1, "b")?;
    group.wait(view(3, S1, Some(S3)))?;
    group.talk.expect(2, "ab")?;
    group.remove(S1)?;
    group.talk.append(1, "c")?;
    group.wait(view(4, S3, None))?;
    group.talk.expect(2, "abc")
}

/// Three clients with these workloads change the same keys; then the backup has to have the values that the primary had.
fn concurrent<D: Design>(
    test: &mut RunTest,
    network: fn(&mut Network) -> &mut Network,
    workloads: [KvWorkload; 3],
    keys: &[&str],
) -> Result<(), Failed> {
    let mut group = Group::<D>::with_backup(test, 1)?;
    group.talk.run.network(network);
    group.add_clients(workloads)?;
    group.talk.run.wait_for_clients(LONG)?;
    let read = |group: &mut Group<D>| -> Result<Vec<KvResponse>, Failed> {
        keys.iter().map(|key| group.talk.ask(1, get(key))).collect()
    };
    let before = read(&mut group)?;
    group.fail_over()?;
    let after = read(&mut group)?;
    for ((key, before), after) in keys.iter().zip(&before).zip(&after) {
        let [old, new] = match (before, after) {
            (KvResponse::GetResult { value: old }, KvResponse::GetResult { value: new }) => {
                around_difference([old, new])
            }
            _ => [format!("{before:?}"), format!("{after:?}")],
        };
        check!(
            before == after,
            "the primary answered `{old}` for `{key}`; after it has failed, its backup answers `{new}`"
        );
    }
    linearizable(&group.talk.run)
}

/// The puts of one client: new values for two keys, the same one twice in a row now and then.
fn puts(client: usize) -> KvWorkload {
    let put = |i: usize| KvCommand::Put {
        key: (i * (client + 1) / 2 % 2).to_string(),
        value: format!("{client}-{i}"),
    };
    Workload::commands((0..100).map(put).collect::<Vec<_>>())
}

fn t10<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    concurrent::<D>(test, Network::reliable, [0, 1, 2].map(puts), &["0", "1"])
}

fn t11<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    concurrent::<D>(test, Network::reliable, [(); 3].map(|()| append_same_key_workload(100)), &["foo"])
}

fn t12<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    concurrent::<D>(test, Network::unreliable, [0, 1, 2].map(puts), &["0", "1"])
}

fn t13<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    concurrent::<D>(test, Network::unreliable, [(); 3].map(|()| append_same_key_workload(50)), &["foo"])
}

/// Thirty times, a new server comes and another one fails: the primary, the backup, or an idle one.
fn replaced<D: Design>(test: &mut RunTest, network: fn(&mut Network) -> &mut Network) -> Result<(), Failed> {
    let mut draw = test.seed();
    let mut random = move |below: usize| {
        // A simple generator with the constants of Knuth's MMIX.
        draw = draw.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(draw >> 33).unwrap_or_default() % below
    };

    // A backup that gets no commands yet shows here after dozens of events. Below it takes thousands, which are slow to minimize.
    let mut brief = Group::<D>::with_backup(test, 2)?;
    brief.talk.append(1, "a")?;
    brief.remove(S1)?;
    brief.wait(view(3, S2, None))?;
    brief.talk.expect(2, "a")?;
    drop(brief);

    let mut group = Group::<D>::with_backup(test, 1)?;
    group.add(S3)?;
    group.talk.run.network(network);
    group.add_clients(vec![different_keys_infinite_workload(Some(Duration::from_millis(10))); 3])?;
    for number in 4..34 {
        group.add(Address::server(number))?;
        group.talk.run.run_for(secs(1))?;
        // A primary that fails before it has acknowledged its view stops the service for good. So no other server is taken for dead
        // at the moment when one fails.
        let checks = 4 * PING_CHECK_INTERVAL;
        group.talk.run.network(Network::reliable);
        group.talk.run.run_for(checks)?;
        group.complete_view()?;
        let fails = group.talk.servers[random(group.talk.servers.len())];
        group.remove(fails)?;
        group.talk.run.run_for(checks)?;
        group.talk.run.network(network);
    }
    group.talk.run.run_for(secs(1))?;
    group.talk.run.check_waits(secs(5))?;
    let least = group.talk.run.inspect(|view| {
        let workers = view.workers().filter(|worker| worker.address().number() >= Some(WORKERS));
        workers.map(|worker| worker.result_count()).min().unwrap_or_default()
    });
    check!(least > 100, "in half a minute a client got {least} responses, expected more than 100");
    let key = format!("client{WORKERS}-1");
    let response = group.talk.ask(1, get(&key))?;
    check!(
        matches!(response, KvResponse::GetResult { .. }),
        "client{WORKERS} has put `{key}`, but client1 gets {response:?}"
    );
    Ok(())
}

fn t14<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    replaced::<D>(test, Network::reliable)
}

fn t15<D: Design>(test: &mut RunTest) -> Result<(), Failed> {
    replaced::<D>(test, Network::unreliable)
}
