//! Builds the system of a viewer's [question](trace::question) from a lab and its options.

use std::ffi::OsString;

use framework::Address;
use framework::testing::predicate::Rule;
use framework::testing::{Envelope, Lab, Local, Scenario};
use host::supervisor::{Activity, Supervision};
use job::replay::{Ground, delivery_of};
use search::record::Asked;
use search::{CancelToken, State};
use trace::file::{Encoded, TraceFile};
use trace::question::{Job, Reply, Setup};

use crate::{options, set_up};

/// Answers a job. An error concerns the job as a whole, such as a lab that cannot build its system.
pub fn perform(
    lab: &dyn Lab,
    job: &Job,
    cancel: &CancelToken,
    supervision: &'static Supervision,
) -> Result<Reply, String> {
    let (ground, rules) = ground(lab, job, supervision)?;
    job::replay::perform_with_rules(&ground, &rules, job, cancel)
}

/// Returns the system of a job, and its explaining rules.
pub(crate) fn ground(
    lab: &dyn Lab,
    Job { setup, way, .. }: &Job,
    supervision: &'static Supervision,
) -> Result<(Ground, Vec<Rule>), String> {
    let _noted = supervision.note_text(Activity::SetUp, "the set-up of the lab");
    let (mut options, command, given) = match setup {
        Setup::Arguments(args) => {
            let args: Vec<OsString> = args.iter().map(OsString::from).collect();
            let request = options::parse(lab, "explore", &args).map_err(|error| error.to_string())?;
            (request.lab, request.command, request.options)
        }
        Setup::Trace { options, .. } => (options.clone().into(), String::new(), Vec::new()),
    };
    for own in lab.options() {
        options.own.entry(own.name.to_owned()).or_insert_with(|| own.default.to_owned());
    }

    let scenario = set_up::scenario(lab, &options).map_err(|error| error.to_string())?;
    let nodes = scenario.system.len();
    if nodes > search::NODES_MAX {
        return Err(format!("{nodes} nodes are too many: at most {} can be run", search::NODES_MAX));
    }

    let mut search = job::Job::of(lab, options, scenario.into());
    search.command = command;
    for option in given {
        search.set(option);
    }
    let mut settings = search.complete_query()?.settings;
    if let Setup::Trace { network, .. } = setup {
        settings.delivery = delivery_of(network);
    }

    let scenario = &search.setup.scenario;
    let start = match &way.start.encoded {
        Some(encoded) => in_a_run(way, encoded, scenario, supervision)?,
        None => State::supervised(&scenario.system, supervision).map_err(|error| error.to_string())?,
    };
    let mut goals = scenario.goals.clone();
    if let Some(end) = &search.setup.scenario.end
        && goals.iter().all(|goal| goal.name() != end.name())
        && way.predicates.iter().any(|recorded| recorded.name == end.name())
    {
        goals.push(end.clone());
    }
    let asked = Asked {
        supervision,
        invariants: scenario.invariants.clone(),
        step_invariants: scenario.step_invariants.clone(),
        monitors: scenario.monitors.clone(),
        goals,
        prunes: Vec::new(),
    };
    let rules = lab.rules(&search.lab_options, &scenario.system);
    Ok((
        Ground {
            asked,
            delivery: settings.delivery,
            faults: settings.faults,
            start,
            origin: search.origin(),
        },
        rules,
    ))
}

/// Builds a state in the middle of a recorded run from its bytes.
fn in_a_run(
    way: &TraceFile,
    encoded: &Encoded,
    scenario: &Scenario,
    supervision: &'static Supervision,
) -> Result<State, String> {
    let made: Vec<_> = scenario.system.nodes().filter(|(_, node)| node.as_worker().is_none()).collect();
    let (_, like) = made.first().ok_or("the lab builds no nodes but clients")?;
    let bytes = |digits: &str| Encoded::bytes(digits).ok_or("its start is not written in hexadecimal digits");
    let address = |text: &str| text.parse::<Address>().map_err(|error| error.to_string());
    let mut nodes = Vec::new();
    for (node, digits) in way.nodes.iter().zip(&encoded.nodes) {
        let address = address(&node.address)?;
        let known = made.iter().find(|(other, _)| *other == address);
        let new = known.map_or_else(|| runner::recorded_client(*like), |(_, node)| node.boxed());
        let local = Local::new(new).rebuild(&bytes(digits)?);
        nodes.push((address, local.map_err(|error| format!("{address} has other fields now: {error}"))?));
    }
    let mut network = Vec::new();
    for (id, digits) in way.start.network.iter().zip(&encoded.network) {
        let message = way.messages.get(*id as usize).ok_or("it has a message without a number")?;
        let (from, to) = (address(&message.from)?, address(&message.to)?);
        let message = like
            .message(&bytes(digits)?)
            .map_err(|error| format!("a message is another one now: {error}"))?;
        network.push(Envelope { from, to, message });
    }
    Ok(State::of_run(scenario.system.links(), nodes, network, supervision))
}
