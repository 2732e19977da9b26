//! The graded tests of step 1 of lab 2: the view server alone. The test is its network, its clock and its servers.
//!
//! Source: DSLabs `ViewServerTest`.

#[path = "viewserver/host.rs"]
mod host;
#[path = "viewserver/rules.rs"]
mod rules;
#[path = "viewserver/sequences.rs"]
mod sequences;

use std::process::ExitCode;

use framework::Address;
use primarybackup::{Design, Handout, InspectViewServer, MessageOf, View};
use storekit::{C1, S1, S2, S3};
use testkit::{Failed, Part, Test, UnitTest, check};

use self::host::Host;
use self::sequences::{t13, t14};

fn main() -> ExitCode {
    testkit::main(part::<Handout>())
}

/// The suite for any design.
pub(crate) fn part<D: Design>() -> Part {
    let unit = |number, name, claim, body, points| Test::unit(number, name, claim, body).points(points);
    Part::new("viewserver", "primarybackup", "Lab 2, step 1: the view server")
        .hint("\"The rules\" in labs/primarybackup/docs/viewserver.md")
        .section("The first views")
        .test(unit(1, "startup", "Until the first ping the view has no primary; GetView does not count as a ping", t01::<D>, 2))
        .test(unit(2, "first_primary", "The first server that pings becomes and remains primary", t02::<D>, 3))
        .test(unit(3, "first_backup", "The second server that pings becomes and remains backup", t03::<D>, 4))
        .test(unit(
            4,
            "backup_pings_first",
            "A server that pings before the primary has acknowledged its view becomes backup right after that",
            t04::<D>,
            4,
        ))
        .section("Servers fail")
        .test(unit(5, "backup_takes_over", "The backup takes over when the primary has not pinged between two checks", t05::<D>, 4))
        .test(unit(6, "old_primary_returns", "A primary that was replaced becomes backup when it is back", t06::<D>, 4))
        .test(unit(7, "idle_server_steps_in", "The view in which the backup takes over has an idle server as backup", t07::<D>, 4))
        .test(unit(
            8,
            "waits_for_the_primary",
            "No view ends before its primary has acknowledged it, even if the primary is dead",
            t08::<D>,
            7,
        ))
        .test(unit(9, "dead_backup", "A dead backup is removed", t09::<D>, 4))
        .test(unit(10, "new_backup_has_no_state", "A server that may not have the state does not take over", t10::<D>, 5))
        .test(unit(11, "dead_idle_server", "A dead server does not become backup", t11::<D>, 5))
        .test(unit(12, "views_differ", "A view is not followed by one with the same servers", t12::<D>, 4))
        .section("All rules at once")
        .test(unit(13, "short_sequences", "The rules hold in all sequences of up to seven pings and checks, with three servers", t13::<D>, 5))
        .test(unit(14, "long_sequences", "The rules hold in long random sequences, with four servers", t14::<D>, 5))
}

/// A view server, and what has happened to it.
struct Scenario<D: Design> {
    design: D,
    host: Host<D>,
    events: Vec<String>,
}

impl<D: Design> Scenario<D> {
    fn new() -> Self {
        Self { design: D::default(), host: Host::new(), events: Vec::new() }
    }

    fn so_far(&self) -> String {
        if self.events.is_empty() {
            "at first".to_owned()
        } else {
            format!("after: {}", self.events.join(", "))
        }
    }

    /// Sends a message, and returns the view in the reply.
    fn ask(&mut self, from: Address, message: MessageOf<D>, what: &str) -> Result<View, Failed> {
        let reply = self.host.ask(from, message);
        reply.map_err(|problem| Failed::because(format!("{}: {what}, and {problem}", self.so_far())))
    }

    /// A server pings; `view` is the latest view in which it is at work.
    fn ping(&mut self, from: Address, view: u64) -> Result<(), Failed> {
        let what = format!("{from} pings {view}");
        let ping = self.design.ping(view);
        self.ask(from, ping, &what)?;
        self.events.push(what);
        Ok(())
    }

    /// The time comes to check who has pinged.
    fn check_pings(&mut self) -> Result<(), Failed> {
        self.host
            .check_pings()
            .map_err(|problem| Failed::because(format!("{}: {problem}", self.so_far())))?;
        self.events.push("a check".to_owned());
        Ok(())
    }

    /// Two checks, and before each these servers ping with these views. All others are dead then.
    fn only_ping(&mut self, pings: &[(Address, u64)]) -> Result<(), Failed> {
        for _ in 0..2 {
            for (server, view) in pings {
                self.ping(*server, *view)?;
            }
            self.check_pings()?;
        }
        Ok(())
    }

    /// Checks the current view, in a reply and as tests of the next step will see it.
    fn expect(
        &mut self,
        number: u64,
        primary: Option<Address>,
        backup: Option<Address>,
        why: &str,
    ) -> Result<(), Failed> {
        let expected = View { number, primary, backup };
        let get_view = self.design.get_view();
        let current = self.ask(C1, get_view, "client1 asks for the view")?;
        check!(current == expected, "{}: the reply is {current}, expected {expected}: {why}", self.so_far());
        let told = self.host.server.view();
        check!(told == current, "{}: the reply is {current}, but `view()` returns {told}", self.so_far());
        Ok(())
    }

    /// The first two views: server1 is primary, then server2 becomes backup. The second view is not acknowledged.
    fn with_backup() -> Result<Self, Failed> {
        let mut scenario = Self::new();
        scenario.ping(S1, 0)?;
        scenario.ping(S1, 1)?;
        scenario.ping(S2, 0)?;
        scenario.expect(2, Some(S1), Some(S2), "there was no backup, and server2 was idle")?;
        Ok(scenario)
    }

    /// As [`with_backup`](Self::with_backup), and the second view is acknowledged.
    fn started() -> Result<Self, Failed> {
        let mut scenario = Self::with_backup()?;
        scenario.ping(S1, 2)?;
        Ok(scenario)
    }
}

fn t01<D: Design>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<D>::new();
    scenario.expect(0, None, None, "no server has pinged")?;
    let get_view = scenario.design.get_view();
    scenario.ask(S1, get_view, "server1 asks for the view")?;
    scenario.check_pings()?;
    scenario.expect(0, None, None, "server1 has asked for the view, but has not pinged")?;
    scenario.ping(S1, 0)?;
    scenario.expect(1, Some(S1), None, "any server may be the first primary")
}

fn t02<D: Design>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<D>::new();
    scenario.ping(S1, 0)?;
    scenario.ping(S1, 0)?;
    scenario.expect(1, Some(S1), None, "server1 is the first server that pings")?;
    scenario.only_ping(&[(S1, 0)])?;
    scenario.only_ping(&[(S1, 1)])?;
    scenario.expect(1, Some(S1), None, "server1 is alive, and the only server")
}

fn t03<D: Design>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<D>::new();
    scenario.ping(S2, 0)?;
    scenario.ping(S2, 1)?;
    scenario.ping(S3, 0)?;
    scenario.expect(2, Some(S2), Some(S3), "there was no backup, and server3 was idle")?;
    scenario.ping(S2, 2)?;
    scenario.ping(S1, 0)?;
    scenario.only_ping(&[(S1, 2), (S2, 2), (S3, 2)])?;
    scenario.expect(2, Some(S2), Some(S3), "both servers are alive, so that server1 remains idle")
}

fn t04<D: Design>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<D>::new();
    scenario.ping(S1, 0)?;
    scenario.ping(S2, 0)?;
    scenario.expect(1, Some(S1), None, "server1 has not acknowledged view 1")?;
    scenario.ping(S1, 1)?;
    scenario.expect(2, Some(S1), Some(S2), "server1 has acknowledged view 1, and server2 is idle")
}

fn t05<D: Design>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<D>::started()?;
    scenario.ping(S2, 2)?;
    scenario.check_pings()?;
    scenario.ping(S2, 2)?;
    scenario.expect(
        2,
        Some(S1),
        Some(S2),
        "server1 has pinged before the last check, and there was no other since",
    )?;
    scenario.check_pings()?;
    scenario.expect(3, Some(S2), None, "server1 has not pinged between the last two checks")
}

fn t06<D: Design>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<D>::started()?;
    scenario.only_ping(&[(S2, 2)])?;
    scenario.expect(3, Some(S2), None, "server1 is dead")?;
    scenario.ping(S2, 3)?;
    scenario.ping(S1, 2)?;
    scenario.expect(4, Some(S2), Some(S1), "there was no backup, and server1 is alive again")
}

fn t07<D: Design>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<D>::started()?;
    scenario.only_ping(&[(S2, 2), (S3, 0)])?;
    scenario.expect(3, Some(S2), Some(S3), "server1 is dead, and server3 is idle")
}

fn t08<D: Design>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<D>::new();
    scenario.ping(S1, 0)?;
    scenario.only_ping(&[(S2, 0)])?;
    scenario.expect(1, Some(S1), None, "server1 has not acknowledged view 1, so no view may follow")?;
    scenario.ping(S1, 1)?;
    scenario.expect(2, Some(S1), Some(S2), "server1 has acknowledged view 1, and server2 is idle")?;
    scenario.ping(S1, 1)?;
    scenario.only_ping(&[(S2, 1)])?;
    scenario.expect(
        2,
        Some(S1),
        Some(S2),
        "server1 is dead, but has not acknowledged view 2: server2 may lack the state",
    )
}

fn t09<D: Design>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<D>::started()?;
    scenario.only_ping(&[(S1, 2)])?;
    scenario.expect(3, Some(S1), None, "server2 is dead")
}

fn t10<D: Design>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<D>::started()?;
    scenario.only_ping(&[(S2, 2), (S3, 0)])?;
    scenario.expect(3, Some(S2), Some(S3), "server1 is dead, and server3 is idle")?;
    scenario.only_ping(&[(S3, 3)])?;
    scenario.expect(3, Some(S2), Some(S3), "only the primary acknowledges a view, and server2 is dead")?;
    let mut scenario = Scenario::<D>::started()?;
    scenario.only_ping(&[(S3, 0)])?;
    scenario.expect(2, Some(S1), Some(S2), "both are dead, and server3 has never had the state")
}

fn t11<D: Design>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<D>::new();
    scenario.ping(S1, 0)?;
    scenario.ping(S2, 0)?;
    scenario.only_ping(&[(S1, 0)])?;
    scenario.ping(S1, 1)?;
    scenario.expect(1, Some(S1), None, "server2 was idle, but is dead")?;
    scenario.ping(S2, 0)?;
    scenario.expect(2, Some(S1), Some(S2), "server2 is alive again")
}

fn t12<D: Design>(_: &mut UnitTest) -> Result<(), Failed> {
    let mut scenario = Scenario::<D>::new();
    scenario.ping(S1, 0)?;
    scenario.only_ping(&[(S1, 1)])?;
    scenario.only_ping(&[])?;
    scenario.expect(1, Some(S1), None, "server1 is dead, and no other server has the state")?;
    scenario.ping(S1, 1)?;
    scenario.only_ping(&[(S1, 1)])?;
    scenario.expect(1, Some(S1), None, "server1 is alive again")?;
    scenario.ping(S2, 0)?;
    scenario.expect(2, Some(S1), Some(S2), "there was no backup, and server2 is idle")?;
    scenario.ping(S1, 2)?;
    scenario.only_ping(&[(S1, 2), (S2, 2)])?;
    scenario.only_ping(&[])?;
    scenario.ping(S1, 2)?;
    scenario.ping(S2, 2)?;
    scenario.check_pings()?;
    let get_view = scenario.design.get_view();
    let current = scenario.ask(C1, get_view, "client1 asks for the view")?;
    let servers = [current.primary, current.backup];
    check!(
        servers != [Some(S1), Some(S2)] || current.number == 2,
        "{}: view 2 had primary server1 and backup server2, and so has {current}; a view follows only when its servers change",
        scenario.so_far()
    );
    Ok(())
}
