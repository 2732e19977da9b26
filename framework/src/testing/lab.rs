//! The interface of a lab to the `lab` command: the systems it can build, and the properties to check in them.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::address::Address;
use crate::linearizability::Monitor;
use crate::model::any_node::AnyNode;
use crate::model::system::System;
use crate::payload::Payload;
use crate::testing::guidance::Guidance;
use crate::testing::predicate::{Outcome, Predicate, Rule, StepPredicate};
use crate::testing::tracker::Tracker;
use crate::value::Value;

/// An option of one lab, in addition to those that all labs have, such as `--pings`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LabOption {
    /// Its name, without the dashes.
    pub name: &'static str,
    /// The text in `--help`.
    pub help: &'static str,
    /// Its value if it is not given.
    pub default: &'static str,
}

/// An option that makes the state space of a lab finite, such as `--max-term N`.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Bound {
    /// Its name, without the dashes.
    pub name: &'static str,
    /// The word before the number in a verdict: "up to `term` 2".
    pub unit: &'static str,
    /// The text in `--help`.
    pub help: &'static str,
    /// Returns the prune for the states beyond a number.
    pub beyond: fn(u64) -> Predicate,
}

impl Bound {
    /// Creates a bound.
    pub fn new(
        name: &'static str,
        unit: &'static str,
        help: &'static str,
        beyond: fn(u64) -> Predicate,
    ) -> Self {
        Self { name, unit, help, beyond }
    }
}

/// The options that the user gave.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LabOptions {
    /// The number of servers, if given.
    pub servers: Option<u16>,
    /// The number of clients, if given.
    pub clients: Option<u16>,
    /// The commands of each client, if given: `PUT:k:v,GET:k`.
    pub workload: Option<String>,
    /// The seed of random workload templates.
    pub seed: u64,
    /// The lab's own options; each that the lab declares has an entry.
    pub own: BTreeMap<String, String>,
}

impl LabOptions {
    /// The key in [`own`](Self::own) that marks a cluster's recorded run. Anybody may have sent it any commands.
    #[doc(hidden)]
    pub const RECORDED: &str = "--recorded";

    /// Returns one of the lab's own options as a number or any other type that parses.
    ///
    /// # Errors
    ///
    /// When it does not parse; the message names the option and the text.
    pub fn own<T: std::str::FromStr>(&self, name: &str) -> Result<T, String> {
        let text = self.own.get(name).ok_or_else(|| format!("the lab has no option `--{name}`"))?;
        text.parse().map_err(|_| match crate::encoding::short_type_name::<T>() {
            "bool" => format!("`--{name} {text}` is neither `true` nor `false`"),
            "u8" | "u16" | "u32" | "u64" | "usize" => {
                format!("`--{name} {text}` is not a whole number, or is out of range")
            }
            other => format!("`--{name} {text}` is not a {other}"),
        })
    }

    /// The commands of the workload, split at commas. A comma that belongs to a command is written `\\,`.
    pub fn commands(&self) -> Option<Vec<String>> {
        let text = self.workload.as_ref()?.replace("\\,", "\0");
        let words = text.split(',').map(str::trim).filter(|word| !word.is_empty());
        Some(words.map(|word| word.replace('\0', ",")).collect())
    }

    /// A workload of this one command, whatever it contains.
    pub fn quoted(command: &str) -> String {
        command.replace('%', "%%").replace(',', "\\,")
    }
}

/// A system with the properties to check in it. End a literal with `..Scenario::default()`, for the properties that it lacks.
#[derive(Clone, Debug, Default)]
pub struct Scenario {
    /// The system.
    pub system: System,
    /// Properties of every state.
    pub invariants: Vec<Predicate>,
    /// Properties of every step.
    pub step_invariants: Vec<StepPredicate>,
    /// Properties of the results of the clients, checked at every step.
    pub monitors: Vec<Monitor>,
    /// Properties that some state should have.
    pub goals: Vec<Predicate>,
    /// Properties that the environment guarantees. A state that violates one is neither checked nor expanded.
    pub assumptions: Vec<Predicate>,
    /// In every fair run, whenever the first of a pair holds, the second holds then or later.
    pub leads_to: Vec<(Predicate, Predicate)>,
    /// In every fair run, each of these holds forever from some point on.
    pub eventually_always: Vec<Predicate>,
    /// The valid end states: a check of deadlock accepts an execution that stops in one. With `None`, they are those of any goal.
    pub end: Option<Predicate>,
}

/// The state of a node in a few words, for people who watch a running cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Summary {
    /// Names and values, the same names for all nodes of a type.
    pub fields: Vec<(String, String)>,
    /// Whether clients would get a response now, if the others run as well; `None` if the node does not show it. Of a group with a
    /// leader, only the leader is ready.
    pub ready: Option<bool>,
}

/// The length of the longest value in a summary of fields.
const SUMMARY_MAX: usize = 24;

impl Summary {
    /// The fields of a node whose values are short.
    pub fn of_fields(node: &dyn AnyNode) -> Self {
        let fields = match node.value() {
            Value::Record { fields, .. } => fields,
            _ => Vec::new(),
        };
        let is_short = |value: &Value| !matches!(value, Value::List(_) | Value::Map(_) | Value::Bytes(_));
        let fields = fields.into_iter().filter(|(_, value)| is_short(value));
        let fields = fields.map(|(name, value)| (name, value.to_string()));
        Self { fields: fields.filter(|(_, text)| text.len() <= SUMMARY_MAX).collect(), ready: None }
    }
}

/// A message between a client and a node in a recorded run, of which clients have no record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Exchange {
    /// The event in which the request arrived or the response was sent. Later events have greater numbers.
    pub at: u64,
    /// The client.
    pub client: Address,
    /// The message.
    pub message: Payload,
    /// Whether the client sent it.
    pub is_request: bool,
}

/// A lab, as its driver and the `lab` command see it.
pub trait Lab: Send + Sync {
    /// The name: that of the folder and of the crate.
    fn name(&self) -> &'static str;

    /// One sentence for `--help`.
    fn about(&self) -> &'static str;

    /// The lab's own options.
    fn options(&self) -> Vec<LabOption> {
        Vec::new()
    }

    /// The bounds that a search of this lab can be given.
    fn bounds(&self) -> Vec<Bound> {
        Vec::new()
    }

    /// The defaults of its own options for nodes that run as processes, where they are others: names and values.
    fn deployed_defaults(&self) -> &'static [(&'static str, &'static str)] {
        &[]
    }

    /// The values that some of these options imply for others, by name and without dashes: the lab's own, `clients` and `crashes`. If there
    /// are any, as with Raft's `--part`, the command looks for bugs with `auto` by default. [`vary`](Self::vary) must then draw all of them.
    #[doc(hidden)]
    fn preset(&self, given: &LabOptions) -> Vec<(&'static str, String)> {
        let _ = given;
        Vec::new()
    }

    /// The options and values of a search that `--strategy bfs` can finish, if the preset's system is too large for that to get anywhere.
    #[doc(hidden)]
    fn small_system(&self, given: &LabOptions) -> &'static [(&'static str, Option<&'static str>)] {
        let _ = given;
        &[]
    }

    /// A new tracker for a search with these options, if its report should say how far it got.
    #[doc(hidden)]
    fn tracker(&self, options: &LabOptions) -> Option<Arc<dyn Tracker>> {
        let _ = options;
        None
    }

    /// Refuses options of a search or a proof that ask for what cannot happen. Unlike [`scenario`](Self::scenario), it sees no generated
    /// system, stored trace or cluster.
    ///
    /// # Errors
    ///
    /// With what to give instead.
    #[doc(hidden)]
    fn check_request(&self, options: &LabOptions) -> Result<(), String> {
        let _ = options;
        Ok(())
    }

    /// The default of `--workload`, if the lab has commands. `cargo lab doctor` repeats it.
    fn default_workload(&self) -> Option<&'static str> {
        None
    }

    /// Whether searches also fail on a warning that they were weaker than asked, as with `--strict`.
    fn is_strict(&self) -> bool {
        false
    }

    /// Whether this is a lab of the course, which gives the same properties to every system.
    #[doc(hidden)]
    fn is_of_course(&self) -> bool {
        false
    }

    /// The function that replaces the former names of its properties in a text, so that an old checkpoint can be resumed.
    #[doc(hidden)]
    fn renamer(&self) -> Option<fn(&str) -> String> {
        None
    }

    /// Summarizes a node for people who watch a running cluster. By default, these are its short fields.
    fn summary(&self, own: Address, node: &dyn AnyNode) -> Summary {
        let _ = own;
        Summary::of_fields(node)
    }

    /// Judges the responses that clients got in a recorded run, from the messages in their order; `None` if nothing can be said
    /// about them.
    fn judge_clients(&self, exchanges: &[Exchange]) -> Option<Outcome> {
        let _ = exchanges;
        None
    }

    /// The hints for a guided search of the system that [`scenario`](Self::scenario) has built from these options.
    fn guidance(&self, options: &LabOptions, system: &System) -> Guidance {
        let _ = (options, system);
        Guidance::default()
    }

    /// Draws the options of one of the systems that `--strategy auto` searches, by name and without dashes: the lab's own, and common
    /// ones such as `servers` and `crashes`. `number` counts the systems, and `below(n)` returns a random number below `n`. Options
    /// that the user gave override these. By default there are none, and the user's system is the only one.
    /// [`Draw`](crate::testing::Draw) makes the first systems cover every pair of options.
    fn vary(
        &self,
        given: &LabOptions,
        number: usize,
        below: &mut dyn FnMut(usize) -> usize,
    ) -> Vec<(&'static str, String)> {
        let _ = (given, number, below);
        Vec::new()
    }

    /// The rules that name the first wrong step of a counterexample in that system.
    fn rules(&self, options: &LabOptions, system: &System) -> Vec<Rule> {
        let _ = (options, system);
        Vec::new()
    }

    /// Builds a system.
    ///
    /// # Errors
    ///
    /// When the options contradict each other; the message says what to give instead.
    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String>;
}
