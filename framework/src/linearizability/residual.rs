//! The part of a history that still matters: the configurations that it allows.
//!
//! A configuration is a state of the object with, for each operation that waits, whether it has taken effect and with
//! which response. Source: the "just-in-time linearization" of Lowe, "Testing for linearizability" (CCPE 2017).

use std::collections::BTreeSet;

use crate::address::Address;
use crate::encoding::{DecodeError, EncodeError, decode, encode};
use crate::linearizability::object::{INITIAL, Object};
use crate::linearizability::specification::Specification;

/// The kinds of values that an object numbers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    State,
    Command,
    Response,
}

/// An [`Object`] of any specification.
pub(crate) trait AnyObject {
    fn number(&mut self, kind: Kind, bytes: &[u8]) -> Result<usize, ResidualError>;
    fn bytes(&self, kind: Kind, number: usize) -> Result<Vec<u8>, EncodeError>;
    fn only_reads(&self, command: usize) -> bool;
    fn apply(&mut self, state: usize, command: usize) -> Result<(usize, usize), EncodeError>;
}

impl<S: Specification> AnyObject for Object<'_, S> {
    fn number(&mut self, kind: Kind, bytes: &[u8]) -> Result<usize, ResidualError> {
        Ok(match kind {
            Kind::State => self.number_state(decode(bytes)?)?,
            Kind::Command => self.number_command(&decode(bytes)?)?,
            Kind::Response => self.number_response(&decode(bytes)?)?,
        })
    }

    fn bytes(&self, kind: Kind, number: usize) -> Result<Vec<u8>, EncodeError> {
        match kind {
            Kind::State => encode(self.state(number)),
            Kind::Command => encode(self.command(number)),
            Kind::Response => encode(self.response(number)),
        }
    }

    fn only_reads(&self, command: usize) -> bool {
        Object::only_reads(self, command)
    }

    fn apply(&mut self, state: usize, command: usize) -> Result<(usize, usize), EncodeError> {
        Object::apply(self, state, command)
    }
}

/// The configurations of one part of the object.
///
/// Of the possible configurations only the **earliest** are kept: those that do not result from another one when
/// waiting operations take effect. All others result from the earliest. So two histories have the same bytes if and
/// only if they have the same possible configurations.
#[derive(Debug)]
pub(crate) struct Residual {
    pub(crate) waiting: Vec<(Address, Option<usize>)>,
    pub(crate) earliest: BTreeSet<Configuration>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Configuration {
    pub(crate) state: usize,
    /// For each client that waits, the response if its command has taken effect.
    pub(crate) responses: Vec<Option<usize>>,
    /// The commands of crashed clients that may still take effect, sorted. Their responses will never be seen, so a
    /// command that has taken effect is forgotten, and its client does not matter.
    pub(crate) lost: Vec<usize>,
}

impl Configuration {
    /// Whether further effects might turn it into another one. They never change a response.
    fn may_lead_to(&self, other: &Self) -> bool {
        let mut responses = self.responses.iter().zip(&other.responses);
        responses.all(|(own, its)| own.is_none() || own == its)
            && (self.lost.len() > other.lost.len() || self.responses != other.responses)
    }
}

/// The reason why a residual cannot be continued.
#[derive(Debug)]
pub(crate) enum ResidualError {
    Encode(EncodeError),
    /// The monitor did not make it.
    Foreign,
    /// There are more than [`CONFIGURATIONS_MAX`] configurations while so many clients wait.
    TooMany {
        waiting: usize,
    },
}

impl From<EncodeError> for ResidualError {
    fn from(error: EncodeError) -> Self {
        Self::Encode(error)
    }
}

impl From<DecodeError> for ResidualError {
    fn from(_: DecodeError) -> Self {
        Self::Foreign
    }
}

/// The greatest number of configurations: about a second for one step.
pub(crate) const CONFIGURATIONS_MAX: usize = 1 << 16;

/// The number of configurations up to which it is faster to compare one with all of them than to compute its successors.
const COMPARED_MAX: usize = 256;

impl Residual {
    /// The residual of an empty history.
    pub(crate) fn new() -> Self {
        let configuration = Configuration { state: INITIAL, responses: Vec::new(), lost: Vec::new() };
        Self { waiting: Vec::new(), earliest: BTreeSet::from([configuration]) }
    }

    /// Whether no order explains the history.
    pub(crate) fn is_violated(&self) -> bool {
        self.earliest.is_empty()
    }

    /// Whether the object is in its initial state and no client waits.
    pub(crate) fn is_new(&self) -> bool {
        let only = self.earliest.iter().all(|c| c.state == INITIAL && c.lost.is_empty());
        self.waiting.is_empty() && self.earliest.len() == 1 && only
    }

    fn place(&self, client: Address) -> Result<usize, usize> {
        self.waiting.binary_search_by_key(&client, |(waiting, _)| *waiting)
    }

    /// Records that a client invokes a command.
    pub(crate) fn invoke(&mut self, client: Address, command: usize) {
        let (Ok(place) | Err(place)) = self.place(client);
        self.waiting.insert(place, (client, Some(command)));
        let earliest = std::mem::take(&mut self.earliest);
        self.earliest = earliest
            .into_iter()
            .map(|mut configuration| {
                configuration.responses.insert(place, None);
                configuration
            })
            .collect();
        // Without this command, none of the configurations results from another; so with it, too: all are still the
        // earliest.
    }

    /// Records the response of a client. Returns the possible responses if this is not one of them.
    pub(crate) fn returned(
        &mut self,
        object: &mut dyn AnyObject,
        client: Address,
        response: usize,
    ) -> Result<Option<BTreeSet<usize>>, ResidualError> {
        let place = self.place(client).map_err(|_| ResidualError::Foreign)?;
        let mut possible = BTreeSet::new();
        let mut with_it = BTreeSet::new();
        let mut seen = BTreeSet::new();
        let mut stack: Vec<Configuration> = std::mem::take(&mut self.earliest).into_iter().collect();
        while let Some(configuration) = stack.pop() {
            if let Some(got) = configuration.responses[place] {
                possible.insert(got);
                if got == response {
                    with_it.insert(configuration);
                }
                // The configurations that result from it by further effects are not among the earliest.
                continue;
            }
            for next in self.later(object, &configuration)? {
                if next.responses[place].is_some() || seen.insert(next.clone()) {
                    stack.push(next);
                }
            }
            if seen.len() + with_it.len() > CONFIGURATIONS_MAX {
                return Err(ResidualError::TooMany { waiting: self.waiting.len() });
            }
        }
        self.waiting.remove(place);
        let with_it = with_it.into_iter().map(|mut configuration| {
            configuration.responses.remove(place);
            configuration
        });
        self.earliest = with_it.collect();
        self.normalize(object)?;
        Ok(self.is_violated().then_some(possible))
    }

    /// Records that a client crashes while it waits.
    pub(crate) fn lose(&mut self, object: &mut dyn AnyObject, client: Address) -> Result<(), ResidualError> {
        let Ok(place) = self.place(client) else { return Ok(()) };
        let (_, command) = self.waiting.remove(place);
        // A lost read has no effect.
        let command = command.filter(|command| !object.only_reads(*command));
        let earliest = std::mem::take(&mut self.earliest);
        self.earliest = earliest
            .into_iter()
            .map(|mut configuration| {
                let has_taken_effect = configuration.responses.remove(place).is_some();
                if let (false, Some(command)) = (has_taken_effect, command) {
                    let (Ok(at) | Err(at)) = configuration.lost.binary_search(&command);
                    configuration.lost.insert(at, command);
                }
                configuration
            })
            .collect();
        self.normalize(object)
    }

    /// The configurations that result when one more operation takes effect.
    fn later(
        &self,
        object: &mut dyn AnyObject,
        configuration: &Configuration,
    ) -> Result<Vec<Configuration>, EncodeError> {
        let mut later = Vec::new();
        for (place, (_, command)) in self.waiting.iter().enumerate() {
            if let (None, Some(command)) = (configuration.responses[place], command) {
                let (state, response) = object.apply(configuration.state, *command)?;
                let mut next = Configuration { state, ..configuration.clone() };
                next.responses[place] = Some(response);
                later.push(next);
            }
        }
        for (at, command) in configuration.lost.iter().enumerate() {
            if at > 0 && configuration.lost[at - 1] == *command {
                continue;
            }
            let mut next = Configuration {
                state: object.apply(configuration.state, *command)?.0,
                ..configuration.clone()
            };
            next.lost.remove(at);
            later.push(next);
        }
        Ok(later)
    }

    /// Keeps only the earliest configurations, and only the commands that may still take effect.
    fn normalize(&mut self, object: &mut dyn AnyObject) -> Result<(), ResidualError> {
        if self.earliest.len() > 1 {
            let mut seen = BTreeSet::new();
            let mut stack: Vec<Configuration> = self.earliest.iter().cloned().collect();
            while let Some(configuration) = stack.pop() {
                for next in self.later(object, &configuration)? {
                    // An effect cannot be undone, so of two configurations at most one results from the other: never
                    // are both removed.
                    self.earliest.remove(&next);
                    let is_useful = self.earliest.len() > COMPARED_MAX
                        || self.earliest.iter().any(|other| next.may_lead_to(other));
                    if is_useful && seen.insert(next.clone()) {
                        stack.push(next);
                    }
                }
                if seen.len() > CONFIGURATIONS_MAX {
                    // The client that has just returned or crashed counts too.
                    return Err(ResidualError::TooMany { waiting: self.waiting.len() + 1 });
                }
            }
        }
        for (place, (_, command)) in self.waiting.iter_mut().enumerate() {
            if self.earliest.iter().all(|configuration| configuration.responses[place].is_some()) {
                *command = None;
            }
        }
        Ok(())
    }
}
