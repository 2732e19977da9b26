//! The items for async nodes that commit 4e79fd66 added. This file must keep compiling unchanged.
#![expect(unused, reason = "compiling is the test")]

use std::time::Duration;

use everyorder::asynchronous::{Async, Event, Service};

fn options<S: Service>(node: Async<S>) -> Async<S> {
    node.with_idle_times([Duration::ZERO]).with_queueing(false).tolerating_panics().without_isolation()
}

fn events(time: Duration) -> [Event<()>; 4] {
    [Event::Blocking, Event::Poll, Event::Idle(time), Event::Elapse(time)]
}
