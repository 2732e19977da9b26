//! The rules that name the first wrong step of a counterexample. They decide no points.
//!
//! The messages of this part are given, so a rule compares those of a step with all earlier ones.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::predicate::{Breach, Execution, Rule};
use framework::testing::{Envelope, View};

use crate::synod::{Accepts, Decides, Design, Message, Proposal};

/// One event, with the messages up to it.
struct Step<'p, 'a> {
    path: &'p Execution<'a>,
    number: usize,
    node: Address,
    /// All messages so far, with their senders.
    all: Vec<(Address, Message)>,
    /// Those that the event sent for the first time.
    new: Vec<Message>,
    acceptors: usize,
    /// The value that the node has accepted or decided after the event.
    value: Option<&'a str>,
}

/// Returns the rules that name the first wrong step of a counterexample. They are silent for a design with messages of its own, and
/// for links that do not keep every message.
pub fn rules<D: Design>() -> Vec<Rule> {
    let rule = |name: &str, check: fn(&Step<'_, '_>) -> Option<Breach>| {
        Rule::new(name, move |path, number| check(&Step::of::<D>(path, number)?))
    };
    vec![
        rule("each proposal number is used for one value", number_is_unique),
        rule("a promise is kept", promise_is_kept),
        rule("an acceptor records each proposal that it accepts", acceptor_has_its_proposal),
        rule("a promise reports the accepted proposal", promise_is_true),
        rule("a proposal follows promises from a majority", proposal_has_promises),
        rule("a chosen value is the only one proposed", chosen_value_stays),
        rule("a decided value is chosen", decision_is_chosen),
    ]
}

impl<'p, 'a> Step<'p, 'a> {
    fn of<D: Design>(path: &'p Execution<'a>, number: usize) -> Option<Self> {
        let (view, node) = (path.after(number), path.event(number).node());
        let first = (1..=number).find_map(|at| Some((at, path.received(at)?.0)));
        if first.is_some_and(|(at, message)| !path.after(at).any_envelope(|other| other == message)) {
            return None;
        }
        let read = |sent: &Envelope| Some((sent.from, sent.message.get::<Message>()?.clone()));
        let (old, now) = (BTreeSet::from_iter(path.after(number - 1).envelopes()), view.envelopes());
        let all = now.iter().map(read).collect::<Option<_>>()?;
        let new =
            now.iter().filter(|sent| !old.contains(sent)).filter_map(|sent| Some(read(sent)?.1)).collect();
        let accepted = view.node::<D::Acceptor>(node).and_then(Accepts::accepted);
        let value = accepted.or_else(|| view.node::<D::Proposer>(node)?.decision());
        Some(Self { path, number, node, all, new, acceptors: view.nodes::<D::Acceptor>().count(), value })
    }

    fn blame(&self, reason: &str) -> Breach {
        Breach::at(self.number, format!("{} {reason}", self.node))
    }

    fn is_majority(&self, acceptors: impl Iterator<Item = Address>) -> bool {
        2 * acceptors.collect::<BTreeSet<_>>().len() > self.acceptors
    }

    fn proposals(&self) -> impl Iterator<Item = (Address, &Proposal)> {
        self.all.iter().filter_map(|(from, message)| Some((*from, proposal_of(message)?)))
    }

    /// The acceptors that have acknowledged a proposal.
    fn acceptors_of(&self, proposal: &Proposal) -> impl Iterator<Item = Address> {
        let accepts =
            |message: &Message| matches!(message, Message::Accepted { number } if *number == proposal.number);
        self.all.iter().filter(move |(_, message)| accepts(message)).map(|(from, _)| *from)
    }

    /// The proposals that the node has acknowledged.
    fn own(&self) -> impl Iterator<Item = &Proposal> {
        self.proposals().map(|(_, it)| it).filter(|it| self.acceptors_of(it).any(|other| other == self.node))
    }

    fn chosen(&self) -> impl Iterator<Item = &Proposal> {
        self.proposals().map(|(_, it)| it).filter(|it| self.is_majority(self.acceptors_of(it)))
    }

    /// The number that the event acknowledges.
    fn acknowledged(&self) -> Option<u64> {
        self.new
            .iter()
            .find_map(|message| if let Message::Accepted { number } = message { Some(*number) } else { None })
    }
}

fn proposal_of(message: &Message) -> Option<&Proposal> {
    if let Message::Accept(proposal) = message { Some(proposal) } else { None }
}

fn number_is_unique(step: &Step<'_, '_>) -> Option<Breach> {
    let Proposal { number, value } = step.new.iter().find_map(proposal_of)?;
    let (_, old) = step.proposals().find(|(_, old)| old.number == *number && old.value != *value)?;
    Some(step.blame(&format!(
        "proposed {value} under number {number}, which already stands for {} (§2.2)",
        old.value
    )))
}

fn promise_is_kept(step: &Step<'_, '_>) -> Option<Breach> {
    let accepted = step.acknowledged()?;
    step.all.iter().find_map(|(from, message)| match message {
        Message::Promise { number, .. } if *from == step.node && *number > accepted => Some(
            step.blame(&format!("accepted proposal {accepted} after its promise for number {number} (P1a)")),
        ),
        _ => None,
    })
}

fn acceptor_has_its_proposal(step: &Step<'_, '_>) -> Option<Breach> {
    step.path.after(step.number).is_up(step.node).then_some(())?;
    let Proposal { number, value } = step.own().max_by_key(|proposal| proposal.number)?;
    let has = step.value.unwrap_or("nothing");
    (step.value != Some(value)).then(|| {
        step.blame(&format!("has acknowledged {value} in proposal {number}, but now holds {has} (§2.2)"))
    })
}

fn promise_is_true(step: &Step<'_, '_>) -> Option<Breach> {
    step.new.iter().find_map(|message| {
        let Message::Promise { number, accepted } = message else { return None };
        if let Some(told) =
            accepted.as_ref().filter(|told| !step.proposals().any(|(_, other)| other == *told))
        {
            return Some(step.blame(&format!(
                "reported {} under number {}, which no proposer proposed (§2.2)",
                told.value, told.number
            )));
        }
        let told = accepted.as_ref().map(|told| told.number);
        let hidden = step.own().find(|own| own.number < *number && told < Some(own.number))?;
        Some(step.blame(&format!(
            "promised number {number} without reporting proposal {}, which it had accepted (§2.2)",
            hidden.number
        )))
    })
}

fn proposal_has_promises(step: &Step<'_, '_>) -> Option<Breach> {
    // The lowest number may do without phase 1, and a chosen value may be proposed under any.
    let skips = !step.all.iter().any(|(_, sent)| matches!(sent, Message::Prepare { number: ..=1 }));
    let proposal = step
        .new
        .iter()
        .find_map(proposal_of)
        .filter(|it| (it.number > 1 || !skips) && step.value.is_none())?;
    let received =
        step.path.events_at(step.node, step.number).filter_map(|at| Some(step.path.received(at)?.0));
    let promises = received.filter(|envelope| {
        matches!(envelope.message.get(), Some(Message::Promise { number, .. }) if *number == proposal.number)
    });
    let reason = format!(
        "proposed under number {} before a majority had promised that number (§2.2)",
        proposal.number
    );
    (!step.is_majority(promises.map(|envelope| envelope.from))).then(|| step.blame(&reason))
}

fn chosen_value_stays(step: &Step<'_, '_>) -> Option<Breach> {
    // A broken promise may get an old value chosen, through no fault of a later proposer.
    step.new.first().filter(|_| promise_is_kept(step).is_none())?;
    let (chosen, (proposer, later)) = step.chosen().find_map(|chosen| {
        Some((
            chosen,
            step.proposals().find(|(_, it)| it.number > chosen.number && it.value != chosen.value)?,
        ))
    })?;
    let has_it =
        |view: &View<'_>| view.any_message(|_, _, message: &Message| proposal_of(message) == Some(later));
    let reason = format!(
        "{proposer} proposed {} under number {}, but {} is chosen under number {} (P2b)",
        later.value, later.number, chosen.value, chosen.number
    );
    Some(Breach::at((1..=step.number).find(|at| has_it(step.path.after(*at)))?, reason))
}

fn decision_is_chosen(step: &Step<'_, '_>) -> Option<Breach> {
    let is_proposer =
        step.all.iter().any(|(from, sent)| *from == step.node && matches!(sent, Message::Prepare { .. }));
    let value =
        step.value.filter(|value| is_proposer && !step.chosen().any(|chosen| chosen.value == *value))?;
    Some(
        step.blame(&format!(
            "decided {value}, but no majority has accepted one proposal with that value (§2.2)"
        )),
    )
}
