//! Actions, choices, cancelled timers and kinds of links in runs.

use framework::testing::{Embedding, Event, Links, System, Workload};
use framework::{Address, Client, Context, Node};
use runner::{Action, Nemesis, Run, Settings};
use serde::{Deserialize, Serialize};

use crate::gossip::{NODES, gossip};
use crate::labs::{ms, secs};
use crate::model::{assert_is_path, unreliable};

fn count(run: &Run, text: &str) -> usize {
    run.trace().events().filter(|timed| timed.event.to_string().contains(text)).count()
}

#[test]
fn runs_with_faults_are_paths_under_all_links() {
    let mut interrupted = 0;
    for (seed, links) in (0..16).zip(Links::ALL.iter().cycle()) {
        let nemesis = Nemesis::new(NODES).splits().one_way_cuts().crashes(1).every(ms(10)..=ms(60));
        let settings = unreliable(seed).schedule(nemesis.schedule(seed, ms(300)));
        let mut run = Run::new(&gossip(*links, 4), settings).unwrap();
        for node in NODES {
            let in_handler = Action::CrashInHandler { node, persist: 0 };
            let (pause, restart) = (Action::Pause(node), Action::Restart(node));
            for action in
                [&pause, &Action::Resume(node), &pause, &Action::Crash(node), &restart, &in_handler, &restart]
            {
                run.act(action).unwrap();
                run.run_for(ms(20)).unwrap();
            }
        }
        assert!(assert_is_path(&run) > 300);
        assert_eq!((count(&run, "performs Shared"), count(&run, "performs Own")), (4, 6), "seed {seed}");
        assert!(NODES.iter().all(|node| count(&run, &format!("chooses {node}")) > 0));
        interrupted += count(&run, "crashes just before");
    }
    assert!(interrupted > 10, "{interrupted}");
}

#[test]
fn runs_in_real_time_are_paths() {
    for links in Links::ALL {
        let settings = Settings::real_time(1).network(|network| network.unreliable());
        let mut run = Run::new(&gossip(*links, 4), settings).unwrap();
        while run.trace().len() < 200 {
            run.run_for(ms(20)).unwrap();
        }
        assert_is_path(&run);
    }
}

/// Sends a hundred numbers to the second node.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Burst;

impl Node for Burst {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        if ctx.address() == NODES[0] {
            (0..100).for_each(|number| ctx.send(NODES[1], number));
        }
    }

    fn on_message(&mut self, _: Address, _: u8, _: &mut Context<u8, ()>) {}
}

fn arrivals(run: &mut Run) -> Vec<u8> {
    run.run_for(secs(10)).unwrap();
    let trace = run.trace();
    let numbers = trace.events().filter_map(|timed| match &timed.event {
        Event::Deliver(envelope) => envelope.message.get::<u8>().copied(),
        _ => None,
    });
    numbers.collect()
}

#[test]
fn each_kind_of_links_rules_out_one_more_fault() {
    for (strength, links) in Links::ALL.iter().enumerate() {
        let mut system = System::new();
        system.set_links(*links);
        NODES.into_iter().for_each(|node| system.add(node, Burst).unwrap());
        let got = arrivals(&mut Run::new(&system, unreliable(0)).unwrap());
        let different = (0..100).filter(|number| got.contains(number)).count();
        let kept = [different == got.len(), got.is_sorted(), different == 100];
        assert_eq!(kept, [strength > 0, strength > 1, strength > 2], "{links}");
    }
}

#[test]
fn reliable_links_wait_for_their_receiver() {
    let mut system = System::new();
    system.set_links(Links::ReliableFifo);
    system.add(NODES[0], Burst).unwrap();
    let mut run = Run::new(&system, unreliable(0)).unwrap();
    run.add(NODES[1], Burst).unwrap();
    for action in [Action::Pause, Action::Crash, Action::Isolate, Action::Restart] {
        run.act(&action(NODES[1])).unwrap();
        assert!(arrivals(&mut run).is_empty());
    }
    run.network(|network| network.heal());
    assert_eq!(arrivals(&mut run), Vec::from_iter(0..100));
    assert_is_path(&run);
}

/// A client that tosses a coin at a deadline, which an embedded node postpones once.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Tosser(Option<bool>);

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Toss {
    Postpone,
    Deadline,
}

impl Node for Tosser {
    type Message = ();
    type Timer = Toss;
    const CHOOSES: bool = true;

    fn on_message(&mut self, _: Address, (): (), _: &mut Context<(), Toss>) {}

    fn on_timer(&mut self, timer: Toss, ctx: &mut Context<(), Toss>) {
        let embedding = Embedding::new(|()| (), |()| Toss::Deadline).lengths(|_| ms(10).into());
        ctx.embed(embedding, |inner| match timer {
            Toss::Postpone => inner.reset_timer((), ms(1)),
            Toss::Deadline => self.0 = Some(inner.choose([false, true])),
        });
    }
}

impl Client for Tosser {
    type Command = ();
    type Response = bool;

    fn send_command(&mut self, (): (), ctx: &mut Context<(), Toss>) {
        self.0 = None;
        ctx.set_timer(Toss::Deadline, ms(10));
        ctx.set_timer(Toss::Postpone, ms(7));
    }

    fn response(&self) -> Option<bool> {
        self.0
    }
}

#[test]
fn clients_and_embedded_nodes_reset_and_choose() {
    let mut system = System::new();
    system.add_client(Address::client(1), Tosser(None), Workload::commands([(); 100])).unwrap();
    let mut run = Run::new(&system, Settings::simulated(0)).unwrap();
    run.wait_for_clients(secs(10)).unwrap();
    assert_eq!(run.now(), ms(1700));
    assert!(count(&run, "chooses true").abs_diff(50) < 20);
    let client = run.add_interactive(Address::client(2), Tosser(None)).unwrap();
    run.ask(&client, (), secs(1)).unwrap();
    assert_eq!((run.now(), count(&run, "chooses")), (ms(1717), 101));
    assert_is_path(&run);
}
