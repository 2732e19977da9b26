//! The orders that a search tries within a node, and those that its pass names as left out.

use std::cell::Cell;

use everyorder::asynchronous::Event;
use framework::testing::{Outcome, Predicate};
use search::{Conclusion, Query, Settings};
use tokio::sync::oneshot;
use tokio::task::{spawn_blocking, spawn_local};
use tokio::time::{sleep, timeout};

use crate::script::{Stage, alone, left_out, ms, node, noted, pair, report, with_action};
use crate::{FIRST, SECOND, views};

async fn first_batch(mut stage: Stage) {
    stage.notes.add(stage.calls.recv_many(&mut Vec::new(), 8).await as u64);
}

#[test]
fn inputs_queue_with_the_default_seeds_or_on_request() {
    let batcher = || node(first_batch).with_idle_times([]);
    assert_eq!(noted(&alone(batcher().with_seeds(8), 3)), [1, 2, 3]);
    assert_eq!(noted(&alone(batcher().with_queueing(true), 2)), [1, 2]);
    assert_eq!(noted(&alone(batcher(), 2)), [1]);
    assert!(left_out(&alone(batcher(), 2)).contains("inputs that queue"));
    assert!(!left_out(&alone(batcher().with_seeds(8), 2)).contains("inputs that queue"));
}

#[test]
fn a_later_input_can_win_a_select() {
    let racer = node(async |mut stage| {
        let ((first, earlier), (second, later)) = (oneshot::channel(), oneshot::channel());
        spawn_local(
            async move { (first.send(stage.calls.recv().await), second.send(stage.calls.recv().await)) },
        );
        stage.notes.add(tokio::select! { _ = earlier => 1_u8, _ = later => 2 });
    });
    assert_eq!(noted(&alone(racer.with_seeds(8), 2)), [1, 2]);
}

#[test]
fn an_input_can_arrive_during_a_blocking_closure() {
    let counter = node(async |mut stage| {
        let count = Cell::new(0_u8);
        let increment = async || {
            let read = count.get();
            count.set(spawn_blocking(move || read + 1).await.unwrap());
        };
        tokio::join!(increment(), async { (stage.calls.recv().await, increment().await) });
        stage.notes.add(count.get());
    });
    let system = alone(counter.with_idle_times([]), 1);
    assert_eq!(noted(&system), [1, 2]);
    assert!(left_out(&system).contains("blocking closures"));
}

/// Returns what is on the disk after a crash.
fn recovered(write: impl AsyncFn(&Stage) + Copy + Send + Sync + 'static) -> Vec<u64> {
    let writer = node(move |stage| async move {
        match stage.disk {
            Some(disk) => stage.notes.add(disk),
            None => write(&stage).await,
        }
    });
    views(&alone(writer.with_idle_times([]), 0), Settings::default().crashes(1).restarts(1)).concat()
}

#[test]
fn an_abandoned_write_lands() {
    let abandon = async |stage: &Stage| tokio::select! { biased; () = stage.io.write(4) => unreachable!(), () = async {} => {} };
    assert_eq!(recovered(abandon), [4]);
    assert_eq!(
        recovered(async |stage| drop(stage.io.write(4))),
        [0; 0],
        "a future that is never polled does nothing"
    );
}

#[test]
fn concurrent_writes_finish_in_any_order() {
    let writer = node(async |stage| {
        let write = async |number| (stage.io.write(number).await, stage.notes.add(number));
        tokio::join!(write(1), write(2), write(3));
    });
    let orders = views(&alone(writer.with_idle_times([]), 0), Settings::default());
    assert_eq!(orders.iter().filter(|order| order.len() == 3).count(), 6);
}

#[test]
fn a_disconnect_drops_the_handlers_of_its_peer() {
    let caller = node(async |stage| _ = timeout(ms(10), stage.io.rpc(SECOND, true)).await);
    let system = pair(caller.with_idle_times([]), node(async |_| ()).with_idle_times([]));
    let named =
        |system| ["RPCs that fail", "handlers that are dropped"].map(|gap| left_out(system).contains(gap));
    assert_eq!((noted(&system), named(&system)), (vec![], [true, true]));
    let dropping = with_action(system.clone(), SECOND, Event::Disconnect(FIRST));
    assert_eq!((noted(&dropping), named(&dropping)), (vec![9], [true, false]));
    let both = with_action(dropping.clone(), FIRST, Event::Disconnect(SECOND));
    assert_eq!(named(&both), [false, false]);
}

#[test]
fn a_pass_names_the_order_of_tasks() {
    let twins = node(async |stage| {
        for (number, notes) in [(1_u8, stage.notes.clone()), (2, stage.notes)] {
            spawn_local(async move { (sleep(ms(10)).await, notes.add(number)) });
        }
    });
    let text = report(&alone(twins, 0), Settings::default()).to_string();
    assert!(
        text.contains("other orders of a node's tasks") && !text.contains("every reachable state"),
        "{text}"
    );
}

#[test]
fn a_pass_names_the_seeds_and_more_of_them_take_every_branch() {
    let dice = || {
        node(async |stage| {
            let throw = async || tokio::select! { () = async {} => 0_u8, () = async {} => 1, () = async {} => 2, () = async {} => 3 };
            stage.notes.add(4 * throw().await + throw().await);
        })
    };
    assert!(left_out(&alone(dice().with_seeds(8), 0)).contains("random choices beyond 8 seeds"));
    assert_eq!(noted(&alone(dice().with_seeds(128).with_idle_times([]), 0)), Vec::from_iter(0..16));
}

#[test]
fn a_strict_search_of_a_seeded_node_passes() {
    let invariant = Predicate::for_each("any", |_, _: &Vec<u64>| Outcome::holds());
    let mut query = Query::new(Settings::default().invariant(invariant).threads(2));
    query.strict = true;
    assert_eq!(query.run(&alone(node(first_batch).with_seeds(8), 1)).unwrap().conclusion, Conclusion::Passed);
}
