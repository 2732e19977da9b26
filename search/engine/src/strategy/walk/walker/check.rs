//! Evaluates the properties of a search on the steps and states of a walk.

use std::rc::Rc;
use std::sync::atomic::Ordering;

use framework::linearizability::MonitorStep;
use framework::testing::{Local, Outcome, Step, View, guard};

use super::{Stop, Walker};
use crate::model::zone::Zone;
use crate::model::{deadlock, observe};
use crate::results::Verdict;
use crate::strategy::engine::predicate_failed;
use crate::strategy::properties::{Finding, Role, guarded};
use crate::strategy::walk::sampler::Care;
use crate::strategy::walk::table::Move;
use crate::strategy::walk::walked::{End, Found};
use crate::strategy::walk::world::Scene;

impl Walker<'_> {
    /// Checks and counts the state from which all walks start.
    pub(crate) fn check_start(&mut self) -> Result<(), End> {
        (self.walked.states, self.walked.depth) = (1, self.depth());
        self.counts.sent(self.world.messages(), &self.world.table);
        for node in 0..self.world.len() {
            self.counts.timers_set(&mut self.world, node, 0);
            self.world.mark_checked(node, false);
        }
        self.check_invariants()?;
        let finding = self.answers.goal_or_prune(self.plan, &self.world, Role::Start);
        finding.map_or(Ok(()), |finding| Err(self.found(finding)))
    }

    /// Checks the state after a step at `node`: goals and prunes always, and the invariants now and then.
    pub(super) fn check_state(&mut self, node: usize) -> Result<(), Stop> {
        self.answers.changed(node);
        let checks_all = self.care == Care::Full || self.plan.settings.supervision.thorough;
        if self.sampler.checks(1) || checks_all {
            self.check_invariants()?;
        }
        let Some(finding) = self.answers.goal_or_prune(self.plan, &self.world, Role::Reached) else {
            return Ok(());
        };
        self.check_invariants()?;
        let Finding::Pruned(prune) = finding else { return Err(self.found(finding).into()) };
        self.walked.pruned[prune] += 1;
        Err(Stop::Walk)
    }

    /// Checks the invariants that may have another answer than when they were last checked.
    pub(crate) fn check_invariants(&mut self) -> Result<(), End> {
        if self.world.is_checked() {
            return Ok(());
        }
        if let Some(finding) = self.answers.violation(self.plan, &self.world) {
            return Err(self.found(finding));
        }
        if self.plan.settings.tracker.is_some() {
            self.track();
        }
        (0..self.world.len()).for_each(|node| self.world.mark_checked(node, true));
        Ok(())
    }

    #[cold]
    fn track(&self) {
        let scene = Scene::now(&self.world);
        for node in (0..self.world.len()).filter(|node| !self.world.facts(*node).checked) {
            self.plan.settings.track(&View::new(&scene), self.world.rules.addresses[node]);
        }
    }

    /// Checks the step invariants. `messages` and `zone` are those before the step, and `network` says whether the messages have changed.
    pub(super) fn check_step(
        &self,
        step: Move,
        before: &Local,
        messages: &[Move],
        zone: Option<&Zone>,
        network: bool,
    ) -> Result<(), End> {
        let (world, settings) = (&self.world, &self.plan.settings);
        let was = Scene { world, before: Some((step.node(), before)), messages, zone };
        let is = Scene::now(world);
        let (before_view, after_view) = (View::new(&was), View::new(&is));
        let seen = Step { before: &before_view, event: &world.table[step].event, after: &after_view };
        let all_hold = || settings.step_invariants.iter().all(|invariant| invariant.check(&seen).is_ok());
        if !settings.supervision.thorough && guard::catch(all_hold) == Ok(true) {
            return Ok(());
        }
        // They say nothing about events that change nothing.
        if !network && before.encode() == world.local(step.node()).encode() {
            return Ok(());
        }
        for invariant in &settings.step_invariants {
            let states = || world.hash() ^ world.table[step].hash;
            match guarded(
                settings.supervision,
                invariant.name(),
                states,
                || {},
                || invariant.check(&seen).is_ok(),
            ) {
                Ok(true) => {}
                Ok(false) => return Err(self.violated(invariant.name())),
                Err((predicate, panic)) => return Err(self.panicked(predicate, panic)),
            }
        }
        Ok(())
    }

    /// Shows a step to the monitors. They need the node as it was only if they observe it.
    pub(super) fn show_monitors(&mut self, step: Move, before: Option<&Local>) -> Result<(), End> {
        for (number, monitor) in self.plan.settings.monitors.iter().enumerate() {
            let (event, after) = (&self.world.table[step].event, self.world.local(step.node()));
            let scene = Scene::now(&self.world);
            let seen = observe::step(
                monitor,
                &self.world.residuals[number],
                event.node(),
                (before.unwrap_or(after), event, after),
            );
            let judge = |seen: Option<MonitorStep>| {
                let Some(seen) = seen else { return Ok(None) };
                let holds = seen.outcome.is_ok()
                    && observe::check(monitor, &seen.residual, &View::new(&scene))?.is_ok();
                Ok(Some((holds, seen.residual)))
            };
            match seen.and_then(judge) {
                Ok(None) => {}
                Ok(Some((true, residual))) => Rc::make_mut(&mut self.world.residuals)[number] = residual,
                // The walk ends here, at the assumption's prune.
                _ if self.plan.settings.excluding(&View::new(&scene)).is_some() => break,
                Ok(Some(_)) => return Err(self.violated(monitor.name())),
                Err(reason) => return Err(self.panicked(monitor.name().to_owned(), reason)),
            }
        }
        Ok(())
    }

    /// Checks a state in which nothing but a crash can change anything.
    pub(crate) fn check_rest(&self) -> Result<(), End> {
        let Some(ends) = &self.plan.settings.stuck else { return Ok(()) };
        // An event that time has ruled out is not drawn again until its node changes.
        let state = self.world.zone.as_ref().map(|_| self.world.to_state(&self.plan.start));
        if state.is_some_and(|state| !deadlock::is_idle(&state, &self.plan.settings.delivery)) {
            return Ok(());
        }
        for end in ends {
            if self.ask(end.name(), |view| end.check(view).is_ok())? {
                return self.ask(end.name(), |view| self.plan.settings.partial_ends.note(ends, view));
            }
        }
        let outcome = deadlock::unmet_ends(ends, &View::new(&Scene::now(&self.world)));
        Err(self.end(Verdict::Stuck { outcome }))
    }

    /// Checks for a deadlock in which handlers still choose, but no option changes anything.
    pub(crate) fn check_behind_choices(&self) -> Result<(), End> {
        let settings = &self.plan.settings;
        if settings.stuck.is_none() || self.depth() >= self.plan.deepest {
            return Ok(());
        }
        let (state, events) = (self.world.to_state(&self.plan.start), self.world.events());
        self.running.store(self.call_number(), Ordering::Relaxed);
        let is_stuck = deadlock::is_stuck(&state, &events, settings);
        self.running.store(0, Ordering::Relaxed);
        if is_stuck { self.check_rest() } else { Ok(()) }
    }

    /// Evaluates a function of the present state like a predicate, since it calls the code under test.
    pub(crate) fn ask<R>(&self, name: &str, question: impl FnOnce(&View<'_>) -> R) -> Result<R, End> {
        let (scene, supervision) = (Scene::now(&self.world), self.plan.settings.supervision);
        guarded(supervision, name, || self.world.hash(), || {}, || question(&View::new(&scene)))
            .map_err(|(name, panic)| self.panicked(name, panic))
    }

    /// Returns the end of a walk with this verdict.
    #[cold]
    pub(crate) fn end(&self, verdict: Verdict) -> End {
        let is_goal = matches!(verdict, Verdict::GoalFound { .. });
        let state = is_goal.then(|| self.world.to_state(&self.plan.start));
        End::Found(Box::new(Found { verdict, events: self.world.events(), state }))
    }

    fn panicked(&self, predicate: String, panic: String) -> End {
        self.end(predicate_failed(&self.plan.settings, predicate, panic))
    }

    /// Returns the end of a walk that violates a step invariant or a monitor. The reason is found at the end of the trace.
    fn violated(&self, invariant: &str) -> End {
        self.end(Verdict::Violated { invariant: invariant.to_owned(), outcome: Outcome::default() })
    }

    #[cold]
    fn found(&self, finding: Finding) -> End {
        let settings = &self.plan.settings;
        self.end(match finding {
            Finding::Violates(number) => {
                let (scene, invariant) = (Scene::now(&self.world), &settings.invariants[number]);
                let outcome = guard::catch(|| invariant.explained(&View::new(&scene))).unwrap_or_default();
                Verdict::Violated { invariant: invariant.name().to_owned(), outcome }
            }
            Finding::Matches(goal) => Verdict::GoalFound { goal: settings.goals[goal].name().to_owned() },
            Finding::Panics(predicate, panic) => predicate_failed(settings, predicate, panic),
            Finding::Pruned(_) => unreachable!("a prune is not a finding of a search"),
        })
    }
}
