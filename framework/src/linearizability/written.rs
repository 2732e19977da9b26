//! The bytes of a monitor's residual, and one step on them.
//!
//! Nothing here is generic, so it is optimized with this crate, whatever the profile of the crate that has the specification.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::address::Address;
use crate::encoding::{EncodeError, encode};
use crate::linearizability::residual::{AnyObject, Configuration, Kind, Residual, ResidualError};
use crate::order;

/// The parts of the object that differ from their initial state.
pub(crate) type Parts<'a> = BTreeMap<&'a str, Written<'a>>;

/// A [`Residual`] in which numbers are replaced by the bytes they stand for. Numbers depend on earlier steps, and bytes do not.
#[derive(Serialize, Deserialize)]
pub(crate) struct Written<'a> {
    /// The clients that wait, sorted; each with its command, unless that has taken effect in all configurations.
    #[serde(borrow)]
    waiting: Vec<(Address, Option<&'a [u8]>)>,
    /// Sorted.
    configurations: Vec<WrittenConfiguration<'a>>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct WrittenConfiguration<'a> {
    state: &'a [u8],
    responses: Vec<Option<&'a [u8]>>,
    /// Sorted.
    lost: Vec<&'a [u8]>,
}

/// An action of a client, with the object's number for its command or its response.
#[derive(Clone, Copy)]
pub(crate) enum Change {
    Invoke(usize),
    Return(usize),
    Lose,
}

/// The result of a [`Change`].
pub(crate) enum Changed {
    Explained {
        bytes: Vec<u8>,
    },
    /// The response is not one of the possible ones.
    Violated {
        bytes: Vec<u8>,
        possible: BTreeSet<usize>,
    },
    ViolatedBefore,
}

/// Applies a client's action on one part of the object to the bytes of a residual.
pub(crate) fn change(
    bytes: &[u8],
    part: &str,
    object: &mut dyn AnyObject,
    client: Address,
    change: Change,
) -> Result<Changed, ResidualError> {
    let Ok((mut parts, [])) = postcard::take_from_bytes::<Parts<'_>>(bytes) else {
        return Err(ResidualError::Foreign);
    };
    if parts.values().any(|written| written.configurations.is_empty()) {
        return Ok(Changed::ViolatedBefore);
    }

    let mut residual = match parts.remove(part) {
        Some(written) => written.read(object)?,
        None => Residual::new(),
    };
    let mut possible = None;
    match change {
        Change::Invoke(command) => residual.invoke(client, command),
        Change::Return(response) => possible = residual.returned(object, client, response)?,
        Change::Lose => residual.lose(object, client)?,
    }

    let values = values_in(&residual, object)?;
    if !residual.is_new() {
        parts.insert(part, Written::of(&residual, &values));
    }
    let bytes = encode(&parts)?;
    Ok(match possible {
        Some(possible) => Changed::Violated { bytes, possible },
        None => Changed::Explained { bytes },
    })
}

/// The bytes of states, commands and responses, by their numbers.
type Values = BTreeMap<(Kind, usize), Vec<u8>>;

/// Encodes each value of a residual once.
fn values_in(residual: &Residual, object: &dyn AnyObject) -> Result<Values, EncodeError> {
    let mut values = Values::new();
    let mut add = |kind, number| {
        if let Entry::Vacant(entry) = values.entry((kind, number)) {
            entry.insert(object.bytes(kind, number)?);
        }
        Ok(())
    };

    for command in residual.waiting.iter().filter_map(|(_, command)| *command) {
        add(Kind::Command, command)?;
    }
    for Configuration { state, responses, lost } in &residual.earliest {
        add(Kind::State, *state)?;
        responses.iter().flatten().try_for_each(|response| add(Kind::Response, *response))?;
        lost.iter().try_for_each(|command| add(Kind::Command, *command))?;
    }
    Ok(values)
}

impl<'a> Written<'a> {
    fn of(residual: &Residual, values: &'a Values) -> Self {
        let bytes = |kind, number| &values[&(kind, number)][..];

        let mut configurations = Vec::with_capacity(residual.earliest.len());
        for Configuration { state, responses, lost } in &residual.earliest {
            let responses = responses.iter().map(|it| it.map(|it| bytes(Kind::Response, it))).collect();
            let mut lost = Vec::from_iter(lost.iter().map(|command| bytes(Kind::Command, *command)));
            order::sort(&mut lost);
            configurations.push(WrittenConfiguration { state: bytes(Kind::State, *state), responses, lost });
        }
        order::sort(&mut configurations);

        let waiting = residual.waiting.iter();
        let waiting = waiting.map(|(client, command)| (*client, command.map(|it| bytes(Kind::Command, it))));
        Self { waiting: waiting.collect(), configurations }
    }

    fn read(&self, object: &mut dyn AnyObject) -> Result<Residual, ResidualError> {
        let mut numbers = BTreeMap::new();
        let mut number = |kind, bytes| match numbers.entry((kind, bytes)) {
            Entry::Occupied(entry) => Ok(*entry.get()),
            Entry::Vacant(entry) => object.number(kind, bytes).map(|number| *entry.insert(number)),
        };

        let mut waiting = Vec::with_capacity(self.waiting.len() + 1);
        for &(client, command) in &self.waiting {
            waiting.push((client, command.map(|bytes| number(Kind::Command, bytes)).transpose()?));
        }

        let mut earliest = BTreeSet::new();
        for written in &self.configurations {
            let mut responses = Vec::with_capacity(waiting.len() + 1);
            for response in &written.responses {
                responses.push(response.map(|bytes| number(Kind::Response, bytes)).transpose()?);
            }
            let mut lost = Vec::new();
            for command in &written.lost {
                lost.push(number(Kind::Command, command)?);
            }
            order::sort(&mut lost);
            earliest.insert(Configuration { state: number(Kind::State, written.state)?, responses, lost });
        }
        Ok(Residual { waiting, earliest })
    }
}
