//! The reduction takes two messages to be interchangeable until it learns otherwise. In these protocols it learns that late.

use std::time::Duration;

use everyorder::{Address, Check, Context, HistoryVariable, Model, Node, Predicate};
use serde::{Deserialize, Serialize};

const SERVERS: [Address; 2] = [Address::server(1), Address::server(2)];
const TICK: Duration = Duration::from_millis(10);

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Message {
    /// Only adds states that the reduction drops.
    Ping(u8),
    Ignored(u8),
    Close,
    Closed,
    Complaint,
    Favor(Address),
    Ready,
    Vote(Address),
    Joker,
}

type Ctx = Context<Message, ()>;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Office {
    is_closed: bool,
    favorite: Option<Address>,
    has_winner: bool,
}

impl Node for Office {
    type Message = Message;
    type Timer = ();

    fn on_message(&mut self, from: Address, message: Message, ctx: &mut Ctx) {
        match message {
            Message::Ping(number) => ctx.send(from, Message::Ignored(number)),
            Message::Close => {
                self.is_closed = true;
                ctx.send(from, Message::Closed);
            }
            Message::Favor(server) if self.favorite.is_none() => {
                self.favorite = Some(server);
                ctx.send(from, Message::Ready);
            }
            Message::Vote(_) | Message::Joker if !self.is_closed => self.is_closed = true,
            Message::Vote(server) => self.has_winner |= self.favorite == Some(server),
            Message::Joker => self.has_winner = true,
            _ => {}
        }
    }
}

fn office() -> Address {
    Address::named("office")
}

/// May complain, and forgets whether it did. It then closes the office, and leaves after some ticks.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Visitor {
    pings: u8,
    patience: u8,
    ticks: u8,
    is_leaving: bool,
}

impl Node for Visitor {
    type Message = Message;
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Ctx) {
        (0..self.pings).for_each(|number| ctx.send(office(), Message::Ping(number)));
        ctx.set_timer((), TICK);
    }

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Ctx) {
        if message == Message::Closed && !self.is_leaving {
            self.is_leaving = true;
            ctx.set_timer((), TICK);
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Ctx) {
        if self.is_leaving {
            self.ticks = self.ticks.saturating_sub(1);
            ctx.set_timer((), TICK);
        } else if self.patience == 0 {
            ctx.send(office(), Message::Complaint);
            ctx.send(office(), Message::Close);
        } else if ctx.choose([false, true]) {
            self.patience -= 1;
            ctx.set_timer((), TICK);
        } else {
            self.patience = 0;
            ctx.send(office(), Message::Close);
        }
    }
}

const PUNCTUAL: &str = "no complaint arrives after the visitor has left";

fn visit(pings: u8, patience: u8, ticks: u8) -> Check {
    let history = HistoryVariable::new((false, false), |(has_left, is_late), step| {
        *has_left |= step.after::<Visitor>().is_some_and(|visitor| visitor.ticks == 0);
        *is_late |= *has_left && matches!(step.received(), Some((_, Message::Complaint)));
    });
    let model = Model::new()
        .node(office(), Office::default())
        .node(Address::named("visitor"), Visitor { pings, patience, ticks, is_leaving: false })
        .monitor(history.invariant(PUNCTUAL, |(_, is_late), _| (!is_late).into()));
    Check::new(model)
}

/// The reduction must stay on, or its final check would hide a fault of the refinement.
#[track_caller]
fn assert_violated_while_reduced(check: Check) {
    let report = check.verbose().run();
    assert_eq!(report.results.verdict.word(), "violated", "{report}");
    assert!(report.to_string().contains("dominated states were dropped"), "{report}");
}

#[test]
fn a_late_value_of_a_history_variable_revives_a_message() {
    for ticks in 1..20 {
        visit(1, 1, ticks).assert_violates(PUNCTUAL);
        assert_violated_while_reduced(visit(1, 1, ticks).reduce().strict());
    }
}

#[test]
fn auto_and_the_fallback_see_such_a_message() {
    let check = visit(40, 40, 250);
    assert_violated_while_reduced(check.clone().auto());
    assert_violated_while_reduced(check.default_states(30_000));
}

/// Votes for both servers at once. Or it votes against its favorite, waits, and may play a joker in the end.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
enum Voter {
    New { ticks: u8 },
    Registering { rival: Address, ticks: u8 },
    Waiting { ticks: u8, total: u8 },
    Joking { total: u8 },
    Done { total: Option<u8> },
}

impl Node for Voter {
    type Message = Message;
    type Timer = ();
    const CHOOSES: bool = true;

    fn init(&mut self, ctx: &mut Ctx) {
        ctx.send(office(), Message::Ping(0));
        ctx.set_timer((), TICK);
    }

    fn on_message(&mut self, _: Address, message: Message, ctx: &mut Ctx) {
        let (&mut Self::Registering { rival, ticks }, Message::Ready) = (&mut *self, message) else { return };
        if ctx.choose([false, true]) {
            SERVERS.iter().for_each(|server| ctx.send(office(), Message::Vote(*server)));
            *self = Self::Done { total: None };
        } else {
            ctx.send(office(), Message::Vote(rival));
            ctx.set_timer((), TICK);
            *self = Self::Waiting { ticks, total: ticks };
        }
    }

    fn on_timer(&mut self, (): (), ctx: &mut Ctx) {
        *self = match *self {
            Self::New { ticks } => {
                let favorite = ctx.choose(SERVERS);
                ctx.send(office(), Message::Favor(favorite));
                Self::Registering { rival: SERVERS[usize::from(favorite == SERVERS[0])], ticks }
            }
            Self::Waiting { ticks: 0, total } if ctx.choose([false, true]) => {
                Self::Done { total: Some(total) }
            }
            Self::Waiting { ticks: 0, total } => Self::Joking { total },
            Self::Waiting { ticks, total } => Self::Waiting { ticks: ticks - 1, total },
            Self::Joking { total } => {
                ctx.send(office(), Message::Joker);
                Self::Done { total: Some(total) }
            }
            _ => unreachable!("it has no timer"),
        };
        if matches!(self, Self::Waiting { .. } | Self::Joking { .. }) {
            ctx.set_timer((), TICK);
        }
    }
}

/// The joker is first taken for a vote for server 1, which is right for one favorite and wrong for its image. The number of ticks changes the
/// hashes, and so the image that stands for each state.
#[test]
fn a_guess_that_is_wrong_only_in_a_symmetric_image_is_corrected() {
    let both = |name, holds: fn(&Office, &Voter) -> bool| {
        Predicate::holds(name, move |view| {
            view.nodes().all(|(_, voter)| holds(view.node(office()).unwrap(), voter))
        })
    };
    let fair =
        both("no joker wins", |office, voter| !office.has_winner || *voter == Voter::Done { total: None });
    let early =
        both("closed early", |office, voter| office.is_closed && !matches!(voter, Voter::Done { .. }));

    for ticks in 20..60 {
        let model = SERVERS.iter().fold(Model::new(), |model, server| model.node(*server, Office::default()));
        let model =
            model.node(office(), Office::default()).node(Address::named("voter"), Voter::New { ticks });
        assert_violated_while_reduced(
            Check::new(model.invariant(fair.clone())).prune(early.clone()).reduce().symmetry(),
        );
    }
}
