//! A measurement that prints each second as it ends.

use std::time::Instant;

use host::shell::Console;
use tonic::Status;

use crate::leader;
use crate::load::{self, Load, Measured};
use crate::report::{self, Second};
use crate::setup::{Failure, runtime};

/// Measures the group of these endpoints, and prints the seconds and the summary. `begin` gets the time at which the load begins.
pub(crate) fn measure(
    given: &[String],
    load: &Load,
    console: &mut Console<'_>,
    begin: impl FnOnce(Instant),
) -> Result<Measured, Failure> {
    let measured = runtime()?.block_on(async {
        let endpoints = leader::with_members(given).await.map_err(|status| unreachable(given, &status))?;
        let Load { clients, seconds, reads, .. } = load;
        let title = format!(
            "{clients} clients for {seconds} s, {reads} % reads; servers at {}",
            endpoints.join(", ")
        );
        console.print(&[title, String::new(), report::TITLES.to_owned()])?;
        let (mut written, mut last) = (Ok(()), None);
        let each = |second: &Second| {
            let mut line = report::row(&second.second.to_string(), &second.latency, second.errors);
            if second.leader != last {
                line +=
                    &second.leader.as_ref().map_or_else(String::new, |leader| format!("  leader: {leader}"));
                last.clone_from(&second.leader);
            }
            if written.is_ok() {
                written = console.print(&[line]);
            }
        };
        let measured =
            load::run(&endpoints, load, begin, each).await.map_err(|status| unreachable(given, &status))?;
        written?;
        Ok::<_, Failure>(measured)
    })?;
    console.print(&measured.report.summary())?;
    Ok(measured)
}

fn unreachable(endpoints: &[String], status: &Status) -> Failure {
    if etcd_api::ApiError::NOT_SUPPORTED_FOR_LEARNER == *status {
        return Failure::Servers("a learner serves no clients; name voters with `--endpoints`".to_owned());
    }
    Failure::Servers(format!(
        "no server answers at {} ({}); start some with `cargo lab up etcd --client-port 2379 --dir DIR \
         --detach`, or name others with `--endpoints`",
        endpoints.join(", "),
        status.message()
    ))
}
