// INSTRUCTOR ONLY
//! The design that this process tests, chosen by the environment.

use std::env;

use framework::Address;
use raft::{Design, Options, Reconfigurable};
use raft_variants::{Flaw, QUIRKS, Variant, WaitsOut, right};

use crate::nulls::Null;

/// The variable with the name of the design.
pub(crate) const DESIGN: &str = "RAFT_SUITES_DESIGN";

/// The parts to which the quirks belong.
const QUIRKY_PARTS: [&str; 4] = ["part1", "part2", "part3", "part4"];

/// The designs on which part 9 runs, with the leases of [`WaitsOut`].
const WITH_LEASES: [&str; 3] = ["naive", "etcd-like", "batching"];

/// The names of the correct designs on which the suite of a part runs.
pub(crate) fn right_in(part: &'static str) -> impl Iterator<Item = &'static str> {
    right().map(|(name, _)| name).filter(move |name| match *name {
        name if part == "part9" => WITH_LEASES.contains(&name),
        "curt" => part == "part8",
        name => !QUIRKS.contains(&name) || QUIRKY_PARTS.contains(&part),
    })
}

/// The solutions that are worthless in parts 1 to 8, by name.
const WORTHLESS: [&str; 7] =
    ["does-nothing", "always-grants", "never-grants", "panics", "one-server", "silent", "pretends"];

/// Solutions that are only worthless in these parts.
const WORTHLESS_HERE: [(&str, &[&str]); 4] = [
    // A correct solution of part 4, without anything for later parts.
    ("naive+IgnoresOptions", &["part5", "part6", "part7", "part8", "part9"]),
    ("naive+ReadsLocally", &["part6"]),
    ("etcd-like+SaysOk", &["part8"]),
    ("streaming+PretendsToChange", &["part8"]),
];

/// The names of the worthless solutions on which the suite of a part runs.
pub(crate) fn worthless_in(part: &'static str) -> impl Iterator<Item = &'static str> {
    let here = WORTHLESS_HERE.into_iter().filter(move |(_, parts)| parts.contains(&part));
    WORTHLESS.into_iter().filter(move |_| part != "part9").chain(here.map(|(name, _)| name))
}

/// Whether a design is one of those that are worthless in every part.
pub(crate) fn is_worthless(design: &str) -> bool {
    WORTHLESS.contains(&design)
}

fn name() -> String {
    env::var(DESIGN).expect("the process was started for a design")
}

/// The variant that the environment names: `naive`, or `naive+VotesAgain`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OtherDesign(Variant);

impl Default for OtherDesign {
    fn default() -> Self {
        let name = name();
        let (base, flaw) = name.split_once('+').unwrap_or((&name, "None"));
        let variant = right().find(|(name, _)| *name == base);
        let (_, variant) = variant.unwrap_or_else(|| panic!("unknown design `{base}`"));
        Self(Variant { flaw: flaw_named(flaw), ..variant })
    }
}

fn flaw_named(name: &str) -> Flaw {
    let flaw = serde_json::from_value(name.into());
    flaw.unwrap_or_else(|_| panic!("unknown flaw `{name}`"))
}

impl Design for OtherDesign {
    type Server = <Variant as Design>::Server;
    type Client = <Variant as Design>::Client;

    fn server(&self, own: Address, members: &[Address], options: &Options) -> Self::Server {
        self.0.server(own, members, options)
    }

    fn client(&self, servers: &[Address]) -> Self::Client {
        self.0.client(servers)
    }

    fn timeouts(&self) -> raft::Timeouts {
        self.0.timeouts()
    }
}

impl Reconfigurable for OtherDesign {
    type Admin = <Variant as Reconfigurable>::Admin;

    fn admin(&self, servers: &[Address]) -> Self::Admin {
        self.0.admin(servers)
    }
}

/// The variant that the environment names, with leases.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct OtherLeases(OtherDesign);

impl Design for OtherLeases {
    type Server = <WaitsOut as Design>::Server;
    type Client = <WaitsOut as Design>::Client;

    fn server(&self, own: Address, members: &[Address], options: &Options) -> Self::Server {
        WaitsOut(self.0.0).server(own, members, options)
    }

    fn client(&self, servers: &[Address]) -> Self::Client {
        self.0.client(servers)
    }

    fn timeouts(&self) -> raft::Timeouts {
        self.0.timeouts()
    }
}

impl Reconfigurable for OtherLeases {
    type Admin = <Variant as Reconfigurable>::Admin;

    fn admin(&self, servers: &[Address]) -> Self::Admin {
        self.0.admin(servers)
    }
}

/// The worthless solution named by the environment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Worthless(Null);

impl Default for Worthless {
    fn default() -> Self {
        Self(match name().as_str() {
            "does-nothing" => Null::DoesNothing,
            "always-grants" => Null::AlwaysGrants,
            "never-grants" => Null::NeverGrants,
            "panics" => Null::Panics,
            "one-server" => Null::OneServer,
            "silent" => Null::Silent,
            "pretends" => Null::Pretends,
            other => panic!("unknown worthless solution `{other}`"),
        })
    }
}

impl Design for Worthless {
    type Server = <Null as Design>::Server;
    type Client = <Null as Design>::Client;

    fn server(&self, own: Address, members: &[Address], options: &Options) -> Self::Server {
        self.0.server(own, members, options)
    }

    fn client(&self, servers: &[Address]) -> Self::Client {
        self.0.client(servers)
    }

    fn timeouts(&self) -> raft::Timeouts {
        self.0.timeouts()
    }
}

impl Reconfigurable for Worthless {
    type Admin = <Null as Reconfigurable>::Admin;

    fn admin(&self, servers: &[Address]) -> Self::Admin {
        self.0.admin(servers)
    }
}
