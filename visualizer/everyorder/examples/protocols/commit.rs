//! Two-phase commit (Gray, 1978) with a coordinator that may crash. It shows liveness under loss.

use std::collections::BTreeSet;
use std::time::Duration;

use everyorder::{Address, Check, Context, Durable, HistoryVariable, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

const COORDINATOR: Address = Address::named("coordinator");
const PARTICIPANTS: [Address; 2] = [Address::server(1), Address::server(2)];
const TIMEOUT: Duration = Duration::from_millis(100);

/// When the coordinator sends its decision again.
#[derive(Clone, Copy, Debug, PartialEq, PartialOrd, Serialize, Deserialize)]
pub(crate) enum Retry {
    Never,
    AfterRecovery,
    /// Also on a timer, which aborts if votes are missing.
    Periodically,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Message {
    Prepared,
    Refused,
    Decided { commit: bool },
}

type Ctx = Context<Message, ()>;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Coordinator {
    retry: Retry,
    prepared: BTreeSet<Address>,
    commit: Option<bool>,
}

impl Coordinator {
    /// Logs the decision and announces it. Without one so far, it is `proposal`.
    fn announce(&mut self, proposal: bool, ctx: &mut Ctx) {
        let commit = *self.commit.get_or_insert(proposal);
        ctx.persist(commit);
        ctx.broadcast(&PARTICIPANTS, &Message::Decided { commit });
    }
}

impl Node for Coordinator {
    type Message = Message;
    type Timer = ();

    fn init(&mut self, ctx: &mut Ctx) {
        if self.retry == Retry::Periodically {
            ctx.set_timer((), TIMEOUT);
        }
    }

    fn recover(&mut self, log: Option<Durable>, ctx: &mut Ctx) {
        self.commit = log.map(|log| log.to().expect("the log holds a decision"));
        if self.commit.is_none() || self.retry >= Retry::AfterRecovery {
            self.announce(false, ctx);
        }
        self.init(ctx);
    }

    fn on_timer(&mut self, (): (), ctx: &mut Ctx) {
        self.announce(false, ctx);
        ctx.set_timer((), TIMEOUT);
    }

    fn on_message(&mut self, from: Address, vote: Message, ctx: &mut Ctx) {
        match vote {
            _ if self.commit.is_some() => {}
            Message::Prepared => {
                self.prepared.insert(from);
                if self.prepared.len() == PARTICIPANTS.len() {
                    self.announce(true, ctx);
                }
            }
            _ => self.announce(false, ctx),
        }
    }
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Participant {
    committed: Option<bool>,
}

impl Node for Participant {
    type Message = Message;
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Ctx) {
        if ctx.choose([true, false]) {
            ctx.send(COORDINATOR, Message::Prepared);
        } else {
            self.committed = Some(false);
            ctx.send(COORDINATOR, Message::Refused);
        }
    }

    fn on_message(&mut self, _: Address, message: Message, _: &mut Ctx) {
        if let Message::Decided { commit } = message {
            self.committed = Some(commit);
        }
    }
}

/// One crash of the coordinator, and some lost messages.
pub(crate) fn check(retry: Retry, losses: u16) -> Check {
    let outcomes = HistoryVariable::new(BTreeSet::<bool>::new(), |outcomes, step| {
        outcomes.extend(step.before::<Participant>().and_then(|it| it.committed));
        outcomes.extend(step.after::<Participant>().and_then(|it| it.committed));
    });
    let decided = Predicate::holds("all participants know the outcome", |view| {
        PARTICIPANTS.iter().all(|at| view.node::<Participant>(*at).is_some_and(|it| it.committed.is_some()))
    });
    let model = Model::new()
        .node(COORDINATOR, Coordinator { retry, prepared: BTreeSet::new(), commit: None })
        .node(PARTICIPANTS[0], Participant::default())
        .node(PARTICIPANTS[1], Participant::default())
        .monitor(
            outcomes.invariant("there is only ever one outcome", |outcomes, _| (outcomes.len() <= 1).into()),
        )
        .goal(decided);
    Check::new(model).crashes(1).livelock().lose(losses).configure(|settings| {
        settings.faults.node(PARTICIPANTS[0], false).node(PARTICIPANTS[1], false);
    })
}

#[test]
fn each_fault_needs_its_retry() {
    let verdict = |check: Check| check.run().results.verdict.to_string();
    let blocked =
        verdict(check(Retry::AfterRecovery, 0).configure(|settings| _ = settings.faults.restarts(0)));
    assert!(blocked.starts_with("deadlock"), "{blocked}");

    let unsent = check(Retry::Never, 0).run().to_string();
    assert!(unsent.starts_with("deadlock") && unsent.contains("crashes before it sends"), "{unsent}");
    check(Retry::AfterRecovery, 0).can_finish().assert_ok();

    let lost = verdict(check(Retry::AfterRecovery, 1));
    assert!(lost.starts_with("deadlock") && lost.contains("is lost"), "{lost}");
    check(Retry::Periodically, 2).can_finish().eventually_always().assert_ok();
}
