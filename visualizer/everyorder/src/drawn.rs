//! The systems that a protocol generates for [`Strategy::Auto`](search::Strategy::Auto).

use framework::testing::{Lab, LabOptions};
use job::{Generated, Generator, Job, NoScenario};
use search::{Query, Turn, Unsearched, Variation};

/// A check only borrows its protocol, so it generates this many systems in advance. The default budget reaches about as many.
const SYSTEMS: usize = 256;

/// A system, or the error that waits until a search needs it.
pub(crate) type Prepared = Result<Generated, Unsearched<NoScenario>>;

/// Generates systems from the options that are not `given`. `options` also has the defaults.
pub(crate) fn prepare(protocol: &dyn Lab, given: &LabOptions, options: &LabOptions) -> Vec<Prepared> {
    let is_given = |name: &str| match name {
        "servers" => given.servers.is_some(),
        "clients" => given.clients.is_some(),
        "workload" => given.workload.is_some(),
        _ => given.own.contains_key(name),
    };
    (0..SYSTEMS).map(|system| Generated::new(protocol, options, &is_given, system, 0)).collect()
}

/// The generated systems of a check. After the last they repeat, with other walks.
pub(crate) struct Systems<'a> {
    pub(crate) prepared: &'a [Prepared],
    pub(crate) job: &'a Job,
}

impl Generator for Systems<'_> {
    fn generate(&self, turn: Turn) -> Result<Job, Unsearched<NoScenario>> {
        let prepared = self.prepared.get(turn.system % SYSTEMS).ok_or(Unsearched::Absent)?;
        let mut job = self.job.for_system(prepared.clone()?)?;
        job.query.seed = Variation::seed(self.job.query.seed, turn.system);
        Ok(job)
    }

    fn skips_unwritten(&self) -> bool {
        false
    }

    fn describe(&self, job: &mut Job, _: &Query) -> String {
        let options =
            job.generated_options().iter().map(|option| format!("{}: {}", option.name, option.value));
        format!("found in the system with {}", Vec::from_iter(options).join(", "))
    }
}
