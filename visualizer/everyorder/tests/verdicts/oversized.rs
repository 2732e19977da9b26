//! Models that are too large for the memory get a report.

use std::time::Duration;

use everyorder::search::Conclusion::Passed;
use everyorder::{Address, Check, Context, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

use crate::proofs::concludes;

/// The work of a node at each tick.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Glutton {
    Doubles(String),
    Adds(String),
    Sends { count: u32, bytes: usize },
}

impl Node for Glutton {
    type Message = (u32, String);
    type Timer = ();

    fn init(&mut self, ctx: &mut Context<Self::Message, ()>) {
        ctx.set_timer((), Duration::from_millis(10));
    }

    fn on_message(&mut self, _: Address, _: Self::Message, _: &mut Context<Self::Message, ()>) {}

    fn on_timer(&mut self, (): (), ctx: &mut Context<Self::Message, ()>) {
        match self {
            Self::Doubles(log) => *log = log.repeat(2),
            Self::Adds(log) => log.push_str(&"x".repeat(10_000)),
            Self::Sends { count, bytes } => {
                (0..*count).for_each(|number| ctx.send(ctx.address(), (number, "x".repeat(*bytes))));
                return;
            }
        }
        self.init(ctx);
    }
}

#[test]
fn dives_do_not_follow_a_growing_node_far_beyond_the_limit() {
    let mut model = Model::new().ends_when(Predicate::never());
    for number in 1..=4 {
        model = model.node(Address::server(number), Glutton::Doubles("x".to_owned()));
    }
    concludes(Passed, Check::new(model).deadlock().max_states(2_000).accept_bound());
}

/// Only another process can have a lower limit on its address space.
#[cfg(target_os = "linux")]
#[test]
fn each_gets_a_report_under_a_limit_on_the_address_space() {
    use everyorder::search::Conclusion::{Failed, Undecided};

    const IS_LIMITED: &str = "VERDICTS_ARE_LIMITED";
    if std::env::var_os(IS_LIMITED).is_none() {
        let mut shell = std::process::Command::new("sh");
        shell.args(["-c", r#"ulimit -v 1000000; exec "$0" "$1""#]).env(IS_LIMITED, "1");
        shell.arg(std::env::current_exe().unwrap()).arg("oversized::each_gets_a_report");
        let output = shell.output().unwrap();
        assert!(String::from_utf8_lossy(&output.stdout).contains("ok. 1 passed"), "{output:?}");
        return;
    }

    let check = |glutton: Glutton| {
        Check::new(Model::new().node(Address::server(1), glutton)).configure(|it| it.threads = Some(1))
    };
    concludes(Passed, check(Glutton::Sends { count: 1, bytes: 32 << 20 }));

    let report = concludes(Failed, check(Glutton::Sends { count: 400_000, bytes: 0 }));
    assert!(report.contains("server1") && report.contains("it sends 400,000 messages"), "{report}");

    let report = concludes(Undecided, check(Glutton::Adds(String::new())));
    assert!(report.contains("memory"), "{report}");
}
