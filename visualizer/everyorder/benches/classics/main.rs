//! Checks one classic protocol on one thread, and prints the conclusion and the number of states.
//!
//! The script `compare` beside it measures that against Spin. The arguments are `MODEL SIZE STRATEGY [SWITCH...]`, where the strategy
//! is `bfs` or `default`.
//!
//! - `live`, `bug`, `stall` and `periodic` choose a [`Variant`] of the model.
//! - `deadlock`, `symmetry`, `lose=N` and `capacity=N` are the options of [`Check`].
//! - `verbose` first prints the whole report.

#![expect(clippy::print_stdout, reason = "a benchmark prints its results")]

mod protocols;

use std::error::Error;
use std::sync::Arc;

use everyorder::{Check, Strategy};
use protocols::Variant;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments = Vec::from_iter(std::env::args().skip(1).filter(|argument| argument != "--bench"));
    let [name, size, strategy, switches @ ..] = &arguments[..] else {
        println!("to compare with Spin, run visualizer/everyorder/benches/classics/compare");
        return Ok(());
    };

    let has = |switch: &str| switches.iter().any(|given| given == switch);
    let variant =
        Variant { live: has("live"), bug: has("bug"), stall: has("stall"), periodic: has("periodic") };
    let model = protocols::model(name, size.parse()?, variant).ok_or("unknown model or variant")?;

    let mut check = Check::new(model).configure(|settings| {
        settings.threads = Some(1);
        settings.progress = Some(Arc::new(|_| {}));
    });
    for switch in switches {
        check = apply(switch, check)?;
    }

    let report = match strategy.as_str() {
        "bfs" => check.strategy(Strategy::Bfs, 0).run(),
        "default" => check.run(),
        _ => return Err("unknown strategy".into()),
    };

    if has("verbose") {
        println!("{report}");
    }
    println!("{:?} {}", report.conclusion(), report.results.stats.states);
    Ok(())
}

fn apply(switch: &str, check: Check) -> Result<Check, Box<dyn Error>> {
    Ok(match Vec::from_iter(switch.split('='))[..] {
        // These change only the model.
        ["bug" | "stall" | "periodic" | "live"] => check,
        ["deadlock"] => check.deadlock(),
        ["symmetry"] => check.symmetry(),
        ["verbose"] => check.verbose(),
        ["lose", messages] => check.lose(messages.parse()?),
        ["capacity", messages] => check.capacity(messages.parse()?),
        _ => return Err(format!("unknown switch {switch}").into()),
    })
}
