//! The entries of a node's queue that are not timers: enabled actions, and the options of an open choice.
//!
//! A handler that reaches an undecided [`choose`](crate::Context::choose) is rolled back. When an option fires, the handler runs
//! again from its beginning with that pick, so all its effects still happen in one event.

use std::sync::Arc;

use super::Local;
use super::bytes::{Reader, number, part, timer};
use crate::address::Address;
use crate::context::{Undecided, with_picks};
use crate::encoding::{DecodeError, EncodeError, decode, encode};
use crate::model::action::Action;
use crate::model::any_node::Effects;
use crate::model::guard;
use crate::model::timers::PendingTimer;
use crate::model::transition::Stimulus;
use crate::model::with_actions::actions_of;
use crate::order;
use crate::payload::Payload;

/// The first byte of the section that [`Local::encode_offers`] appends.
pub(super) const MARK: u8 = 4;

/// A handler that waits for a choice.
#[derive(Clone)]
pub(super) struct Choosing {
    address: Address,
    input: Suspended,
    /// The results of its earlier choices.
    picks: Vec<Payload>,
}

/// The [`Stimulus`] of a handler that waits for a choice, owned.
#[derive(Clone)]
enum Suspended {
    Init,
    Restart,
    Message(Address, Payload),
    Timer(PendingTimer),
}

impl Suspended {
    fn of(input: Stimulus<'_>) -> Self {
        match input {
            Stimulus::Init => Self::Init,
            Stimulus::Restart => Self::Restart,
            Stimulus::Message { from, message } => Self::Message(from, message.clone()),
            Stimulus::Timer(timer) => Self::Timer(timer.clone()),
            Stimulus::Action(value) => Self::Timer(PendingTimer::action(value.clone())),
            Stimulus::Choice(_) => unreachable!("an option has no handler"),
        }
    }

    fn input(&self) -> Stimulus<'_> {
        match self {
            Self::Init => Stimulus::Init,
            Self::Restart => Stimulus::Restart,
            Self::Message(from, message) => Stimulus::Message { from: *from, message },
            Self::Timer(entry) => entry.into(),
        }
    }
}

/// Whether a fireable entry respects the [budget](Action::budget) of the whole system, whose nodes are `locals`. True for anything
/// but an action.
pub fn within_budget<'a>(timer: &PendingTimer, locals: impl Iterator<Item = &'a Local>) -> bool {
    let Stimulus::Action(action) = timer.into() else { return true };
    let (mut budget, mut spent) = (None, 0);
    for local in locals {
        budget = budget.or_else(|| local.action(action)?.shared_budget());
        spent += u64::from(local.spent(action));
    }
    budget.is_none_or(|budget| spent < u64::from(budget))
}

impl Local {
    /// Whether a handler waits for a choice. Until an option fires, the node ignores every other event but a crash.
    pub fn is_choosing(&self) -> bool {
        self.choosing.is_some()
    }

    /// The event whose handler waits for a choice.
    #[inline]
    pub fn suspended(&self) -> Option<Stimulus<'_>> {
        self.choosing.as_ref().map(|choosing| choosing.input.input())
    }

    /// All its actions, enabled or not, in the order in which they were added.
    pub fn actions(&self) -> &[Action] {
        // Not those of `node`, which may be the renamed copy of another.
        actions_of(self.made.as_ref())
    }

    /// Its action with this value.
    pub fn action(&self, value: &Payload) -> Option<&Action> {
        self.actions().iter().find(|action| action.value() == value)
    }

    /// Whether an entry of its queue is an [optional](Action::optional) action.
    pub fn is_optional(&self, entry: &PendingTimer) -> bool {
        entry.is_action() && self.action(&entry.timer).is_some_and(Action::is_optional)
    }

    /// Whether it shares the budget of an action with other nodes, so that [`within_budget`] has to be checked.
    pub fn shares_budget(&self) -> bool {
        self.actions().iter().any(|action| action.shared_budget().is_some())
    }

    /// The number of times that an action has happened here. Only actions with a budget are counted.
    pub fn spent(&self, action: &Payload) -> u32 {
        self.spent.iter().find(|(value, _)| value == action).map_or(0, |(_, times)| *times)
    }

    /// Runs a handler of a node that has actions or may choose.
    pub(super) fn run_with_offers(&mut self, address: Address, input: Stimulus<'_>) -> Effects {
        match (input, &self.choosing) {
            (Stimulus::Action(_) | Stimulus::Choice(_), _) if self.admits(input).is_err() => Ok(Vec::new()),
            (Stimulus::Choice(option), Some(choosing)) => {
                let Choosing { input: suspended, mut picks, .. } = Choosing::clone(choosing);
                picks.push(option.clone());
                self.attempt(address, suspended.input(), picks)
            }
            (_, Some(_)) => Ok(Vec::new()),
            (_, None) => {
                if let Stimulus::Action(action) = input {
                    self.spend(action);
                }
                self.attempt(address, input, Vec::new())
            }
        }
    }

    fn spend(&mut self, action: &Payload) {
        if self.action(action).and_then(Action::limit).is_some() {
            match self.spent.binary_search_by(|(value, _)| value.cmp(action)) {
                Ok(place) => self.spent[place].1 += 1,
                Err(place) => self.spent.insert(place, (action.clone(), 1)),
            }
        }
    }

    /// Runs a handler to its end, or rolls it back at the first choice after `picks`.
    fn attempt(&mut self, address: Address, input: Stimulus<'_>, picks: Vec<Payload>) -> Effects {
        self.choosing = None;
        self.timers.clear_offers();
        let effects = if self.node.may_choose() {
            let before = self.node.boxed();
            match with_picks(picks, || self.call(address, input)) {
                Ok(effects) => effects,
                Err(Undecided { picks, options }) => {
                    self.node = before;
                    self.choosing = Some(Arc::new(Choosing { address, input: Suspended::of(input), picks }));
                    for option in options {
                        self.timers.set(PendingTimer::option(option));
                    }
                    return Ok(Vec::new());
                }
            }
        } else {
            self.call(address, input)
        };
        for action in actions_of(self.made.as_ref()) {
            if action.is_enabled(self.node.as_any(), self.spent(action.value())) {
                self.timers.set(PendingTimer::action(action.value().clone()));
            }
        }
        effects
    }

    /// Takes over the spent budgets and the open choice of `original`, with other addresses.
    pub(crate) fn rename_offers(
        &mut self,
        original: &Self,
        address: impl Fn(Address) -> Address,
        mut payload: impl FnMut(&Payload) -> Result<Payload, DecodeError>,
    ) -> Result<(), DecodeError> {
        for (action, times) in &original.spent {
            self.spent.push((payload(action)?, *times));
        }
        order::sort(&mut self.spent);
        if let Some(choosing) = &original.choosing {
            let mut input = choosing.input.clone();
            match &mut input {
                Suspended::Init | Suspended::Restart => {}
                Suspended::Message(from, message) => (*from, *message) = (address(*from), payload(message)?),
                Suspended::Timer(pending) => pending.timer = payload(&pending.timer)?,
            }
            let picks = choosing.picks.iter().map(payload).collect::<Result<_, _>>()?;
            self.choosing = Some(Arc::new(Choosing { address: address(choosing.address), input, picks }));
        }
        Ok(())
    }

    /// Appends the offers, the spent budgets and the open choice. The offers follow from the rest, but with them in the bytes, the
    /// checks of determinism and symmetry also cover guards and options.
    pub(super) fn encode_offers(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        let mut section = Vec::new();
        number(&mut section, self.timers.offers().len());
        self.timers.offers().iter().for_each(|offer| part(&mut section, &offer.timer));
        number(&mut section, self.spent.len());
        for (action, times) in &self.spent {
            part(&mut section, action);
            section.extend(times.to_le_bytes());
        }
        if let Some(choosing) = &self.choosing {
            choosing.encode(&mut section)?;
        }
        out.push(MARK);
        number(out, section.len());
        out.extend(section);
        Ok(())
    }

    /// Restores what [`encode_offers`](Self::encode_offers) wrote, after all else.
    pub(super) fn rebuild_offers(&mut self, mut section: Reader<'_>) -> Option<()> {
        let offers = section.raw_parts()?;
        for _ in 0..section.number()? {
            self.spent
                .push((self.action_from(section.part()?.1)?.timer, u32::from_le_bytes(section.take()?)));
        }
        if section.0.is_empty() {
            for offer in offers {
                self.timers.set(self.action_from(offer.bytes())?);
            }
            return Some(());
        }
        // Only the handler knows the types of its options.
        let Choosing { address, input, picks } = Choosing::decode(section, self)?;
        guard::catch(|| self.attempt(address, input.input(), picks)).ok()?.ok()?;
        let again = self.timers.offers().iter().map(|offer| offer.timer.bytes());
        (self.is_choosing() && again.eq(offers.iter().map(Payload::bytes))).then_some(())
    }

    fn action_from(&self, bytes: &[u8]) -> Option<PendingTimer> {
        let value = self.actions().iter().map(Action::value).find(|value| value.bytes() == bytes)?;
        Some(PendingTimer::action(value.clone()))
    }
}

impl Choosing {
    fn encode(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        part(out, &Payload::raw(encode(&self.address)?));
        number(out, self.picks.len());
        self.picks.iter().for_each(|pick| part(out, pick));
        match &self.input {
            Suspended::Init => out.push(b'i'),
            Suspended::Restart => out.push(b'r'),
            Suspended::Message(from, message) => {
                out.push(b'm');
                part(out, &Payload::raw(encode(from)?));
                part(out, message);
            }
            Suspended::Timer(pending) if pending.is_action() => {
                out.push(b'a');
                part(out, &pending.timer);
            }
            Suspended::Timer(pending) => {
                out.push(b't');
                timer(out, pending);
            }
        }
        Ok(())
    }

    fn decode(mut bytes: Reader<'_>, local: &Local) -> Option<Self> {
        let (address, picks) = (decode(bytes.part()?.1).ok()?, bytes.raw_parts()?);
        let input = match &bytes.take()? {
            b"i" => Suspended::Init,
            b"r" => Suspended::Restart,
            b"m" => {
                Suspended::Message(decode(bytes.part()?.1).ok()?, local.node.message(bytes.part()?.1).ok()?)
            }
            b"a" => Suspended::Timer(local.action_from(bytes.part()?.1)?),
            b"t" => Suspended::Timer(bytes.timer(local.node.as_ref())?.ok()?),
            _ => return None,
        };
        bytes.0.is_empty().then_some(Self { address, input, picks })
    }
}
