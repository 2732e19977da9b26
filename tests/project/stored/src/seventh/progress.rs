//! Resumes searches with a capacity, and with symmetry on FIFO links. The release stopped them after two thirds of their states.

use std::time::Duration;

use everyorder::search::{Disk, Query};
use everyorder::{Address, Context, Links, Model, Node, Verdict};
use serde::{Deserialize, Serialize};

use crate::third::protocols::requests;

/// Greets each other server twice, and counts the greetings that it gets.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Greeter<const SERVERS: u16> {
    greetings: u8,
}

impl<const SERVERS: u16> Node for Greeter<SERVERS> {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<u8, ()>) {
        let own = ctx.address();
        for peer in (1..=SERVERS).map(Address::server).filter(|peer| *peer != own) {
            ctx.send(peer, 1);
            ctx.send(peer, 2);
        }
    }

    fn on_message(&mut self, _: Address, _: u8, _: &mut Context<u8, ()>) {
        self.greetings += 1;
    }
}

fn greeters<const SERVERS: u16>() -> Model {
    let servers = (1..=SERVERS).map(Address::server);
    servers
        .fold(Model::new(), |model, server| model.node(server, Greeter::<SERVERS>::default()))
        .links(Links::Fifo)
}

pub(crate) fn resume() {
    let mut bounded = Query::default();
    bounded.capacity = Some(2);
    assert_resumes("capacity", bounded, &requests(2, 2).links(Links::Fifo));

    let mut symmetric = Query::default();
    symmetric.settings.symmetry = true;
    assert_resumes("symmetric-fifo", symmetric.clone(), &greeters::<3>());
    assert_resumes_twice(symmetric);
}

/// The release stopped this search at depth 4. A new one has other representatives, which a second checkpoint must not mix with its own.
fn assert_resumes_twice(mut query: Query) {
    let model = greeters::<4>();
    for depth in [5, 7] {
        query.settings.max_depth = Some(depth);
        query.disk = None;
        let expected = query.run(model.system()).expect("the options combine").results;

        query.disk =
            Some(Disk { resume: true, interval: Duration::ZERO, ..Disk::new("progress/symmetric-four") });
        let resumed = query.run(model.system()).expect("the checkpoint resumes").results;
        assert_eq!(resumed.stats.levels, expected.stats.levels);
    }
}

/// The search continues from its checkpoint, and visits the same states as without one.
fn assert_resumes(name: &str, mut query: Query, model: &Model) {
    let expected = query.run(model.system()).expect("the options combine").results;

    query.disk = Some(Disk { resume: true, ..Disk::new(format!("progress/{name}")) });
    let resumed = query.run(model.system()).expect("the checkpoint resumes").results;

    assert_eq!(resumed.verdict, Verdict::Exhausted, "{name}");
    assert_eq!(resumed.stats.digests, expected.stats.digests, "{name}");
}
