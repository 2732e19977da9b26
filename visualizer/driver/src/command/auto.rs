//! The systems that a lab generates for `--strategy auto`. Each search is that of an ordinary command line, which a finding prints.

use framework::testing::Lab;
use host::supervisor::Activity;
use job::{Generated, Generator, Job, NoScenario};
use search::{Query, Turn, Unsearched};

use super::prepare::check_system;
use crate::options::{Argument, Request};

/// The options that the command line of one search does not take from the user's.
const NOT_REPEATED: [&str; 4] = ["strategy", "seed", "max-states", "max-time"];

pub(super) struct Systems<'a> {
    pub(super) lab: &'a dyn Lab,
    pub(super) request: &'a Request,
    pub(super) job: &'a Job,
}

impl Generator for Systems<'_> {
    fn generate(&self, turn: Turn) -> Result<Job, Unsearched<NoScenario>> {
        let _noted = self.job.query.settings.supervision.note_text(Activity::SetUp, "the set-up of the lab");
        let is_given = |name: &str| self.request.arguments.iter().any(|argument| argument.name == name);
        let given = self.request.before_preset.as_ref().unwrap_or(&self.request.lab);
        let generated = Generated::new(self.lab, given, &is_given, turn.system, turn.round)?;

        let mut job = self.job.for_system(generated)?;
        check_system(&job).map_err(Unsearched::Refused)?;

        // `--seed` selects both the workload and the walks, to whose seed the turn adds its round.
        job.query.seed = job.lab_options.seed.wrapping_sub(turn.round);
        Ok(job)
    }

    fn describe(&self, job: &mut Job, query: &Query) -> String {
        let mut arguments = self.request.arguments.clone();
        arguments
            .extend(job.generated_options().iter().map(|option| Argument::new(option.name, &option.value)));
        arguments.retain(|argument| !NOT_REPEATED.contains(&argument.name.as_str()));
        if !query.settings.symmetry {
            arguments.retain(|argument| argument.name != "symmetry");
        }

        arguments.push(Argument::new("strategy", query.strategy));
        arguments.push(Argument::new("seed", query.seed));
        arguments.extend(query.settings.max_states.map(|states| Argument::new("max-states", states)));
        if query.reduce {
            arguments.push(Argument { name: "reduce".to_owned(), value: None });
        }

        job.command =
            host::shell::line(&host::shell::command("search", job.lab), &Argument::words(&arguments));
        format!("found by: {}", job.command)
    }
}

#[cfg(test)]
mod tests {
    use framework::testing::{LabOption, LabOptions, Predicate, Scenario, StepPredicate};
    use host::supervisor::{FatalInput, Supervision};
    use job::process::Process;
    use models::register::Register;
    use search::CancelToken;

    use super::*;
    use crate::command::prepare::prepare;

    /// The register. It generates one system, which has a step invariant with two clients.
    struct Stepped {
        clients: u16,
    }

    impl Lab for Stepped {
        fn name(&self) -> &'static str {
            Register.name()
        }
        fn about(&self) -> &'static str {
            Register.about()
        }
        fn options(&self) -> Vec<LabOption> {
            Register.options()
        }
        fn vary(
            &self,
            _: &LabOptions,
            system: usize,
            _: &mut dyn FnMut(usize) -> usize,
        ) -> Vec<(&'static str, String)> {
            if system == 0 { vec![("clients", self.clients.to_string())] } else { Vec::new() }
        }
        fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
            let mut scenario = Register.scenario(options)?;
            scenario.invariants.clear();
            if options.clients == Some(2) {
                scenario.step_invariants.push(StepPredicate::new("any", |_| true.into()));
            }
            Ok(scenario)
        }
    }

    /// Makes the searches of generated systems fail if they have this strategy.
    struct Failing<'a>(Systems<'a>, search::Strategy);

    impl Generator for Failing<'_> {
        fn generate(&self, turn: Turn) -> Result<Job, Unsearched<NoScenario>> {
            let mut job = self.0.generate(turn)?;
            if turn.strategy == self.1 {
                job.query.settings.invariants.push(Predicate::never());
            }
            Ok(job)
        }

        fn describe(&self, job: &mut Job, query: &Query) -> String {
            self.0.describe(job, query)
        }
    }

    /// Returns the job of the first search of a generated system with this strategy.
    fn finder(clients: u16, option: &str, strategy: search::Strategy, deaths: usize) -> Job {
        let lab = &Stepped { clients };
        let request =
            &crate::options::parse(lab, "search", &["--strategy", "auto", option].map(Into::into)).unwrap();
        let input =
            FatalInput { digest: 0, activity: Activity::Handler, problem: String::new(), hangs: false };
        let supervision = Supervision { fatal: vec![input; deaths], ..Supervision::default() };
        let process = Process { cancel: CancelToken::default(), supervision: Box::leak(supervision.into()) };

        let job = &prepare(lab, request, &process).unwrap();
        let generator = Failing(Systems { lab, request, job }, strategy);
        job.run(&job.setup.scenario.system, &generator, true).unwrap().findings.remove(0).job
    }

    #[test]
    fn after_deaths_no_bound_is_accepted_and_no_drawn_system_is_reduced() {
        for (deaths, expected) in [(0, (true, true)), (1, (false, true)), (2, (false, false))] {
            let job = finder(1, "--accept-bound", search::Strategy::Bfs, deaths);
            assert_eq!((job.query.accept_bound, job.command.contains("--reduce")), expected);
        }
    }

    #[test]
    fn a_turn_and_its_command_reduce_and_use_symmetry_where_those_apply() {
        use search::Strategy::{Bfs, Guided};
        for (clients, strategy, options) in [
            (1, Guided, "--clients 1 --strategy guided --seed 0 --max-states 2000"),
            (1, Bfs, "--symmetry --clients 1 --strategy bfs --seed 1 --max-states 2000 --reduce"),
            (2, Bfs, "--symmetry --clients 2 --strategy bfs --seed 1 --max-states 2000 --reduce"),
        ] {
            assert_eq!(
                finder(clients, "--symmetry", strategy, 0).command,
                format!("cargo lab search register {options}")
            );
        }
    }
}
