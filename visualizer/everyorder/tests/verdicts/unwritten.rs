//! Generated systems that stop at a `todo!`.

use everyorder::testing::Scenario;
use everyorder::{Address, Check, Context, Lab, LabOption, Node, Options, System};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Server {
    is_written: bool,
}

#[expect(clippy::todo, reason = "it stands for a user's unfinished code")]
fn unwritten() {
    todo!("spare servers")
}

impl Node for Server {
    type Message = u8;
    type Timer = ();

    fn init(&mut self, _: &mut Context<u8, ()>) {
        if !self.is_written {
            unwritten();
        }
    }

    fn on_message(&mut self, _: Address, _: u8, _: &mut Context<u8, ()>) {}
}

/// A lab whose one generated system reaches a `todo!` at this place.
struct HalfDone(&'static str);

impl Lab for HalfDone {
    fn name(&self) -> &'static str {
        "half-done"
    }

    fn about(&self) -> &'static str {
        "A lab with an unwritten part"
    }

    fn options(&self) -> Vec<LabOption> {
        vec![LabOption { name: "stop", help: "The place of the `todo!`", default: "nowhere" }]
    }

    fn vary(
        &self,
        _: &Options,
        system: usize,
        _: &mut dyn FnMut(usize) -> usize,
    ) -> Vec<(&'static str, String)> {
        Vec::from_iter((system == 0).then(|| ("stop", self.0.to_owned())))
    }

    fn scenario(&self, options: &Options) -> Result<Scenario, String> {
        let stop: String = options.own("stop")?;
        if stop == "set-up" {
            unwritten();
        }

        let mut system = System::new();
        system.add(Address::server(1), Server { is_written: stop != "init" }).unwrap();
        Ok(Scenario { system, ..Scenario::default() })
    }
}

#[test]
fn a_check_skips_no_system_at_a_todo() {
    for place in ["set-up", "init"] {
        let check = || Check::of(&HalfDone(place), Options::default()).auto();
        let panic = std::panic::catch_unwind(|| check().assert_ok()).unwrap_err();
        assert!(panic.downcast_ref::<String>().unwrap().contains("spare servers"), "{place}");
    }
}
