//! The canonical bytes of a [`Local`], which are its identity in a search and its form in files.

use std::time::Duration;

use super::{Local, offers};
use crate::encoding::{DecodeError, EncodeError};
use crate::model::any_node::AnyNode;
use crate::model::timers::{PendingTimer, TimerQueue};
use crate::payload::Payload;
use crate::testing::workload::NextCommand;
use crate::timer::TimerLength;

impl Local {
    /// The bytes that are the identity of this node, its timers and its durable state.
    ///
    /// # Errors
    ///
    /// When the node has no canonical bytes.
    pub fn encode(&self) -> Result<Vec<u8>, EncodeError> {
        let mut out = Vec::with_capacity(64);
        self.encode_into(&mut out)?;
        Ok(out)
    }

    /// As [`encode`](Self::encode), into an empty vector whose memory is reused.
    ///
    /// # Errors
    ///
    /// When the node has no canonical bytes.
    pub fn encode_into(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        assert!(out.is_empty(), "the length of the node's own bytes is counted from the beginning");
        self.node.encode_into(out)?;
        self.encode_rest(out)
    }

    /// A node with its timers and its durable state, from the bytes that [`encode`](Self::encode) made of it; `self` is the
    /// node as it was first made. The type of a durable state is known only to the node that reads it.
    ///
    /// # Errors
    ///
    /// When the bytes are not those of such a node.
    pub fn rebuild(&self, bytes: &[u8]) -> Result<Self, DecodeError> {
        let error = || DecodeError::new::<Self>(bytes.len(), "they end too early, or too late");
        let (parts, node_len) = bytes.split_last_chunk().ok_or_else(error)?;
        let node_len = u32::from_le_bytes(*node_len) as usize;
        let (node, rest) = parts.split_at_checked(node_len).ok_or_else(error)?;
        let mut rest = Reader(rest);
        let mut local = self.replaced(self.made.rebuild(node)?, TimerQueue::default(), None, true);
        for _ in 0..rest.number().ok_or_else(error)? {
            local.timers.set(rest.timer(local.node.as_ref()).ok_or_else(error)??);
        }
        let offers =
            (rest.0.first() == Some(&offers::MARK)).then(|| rest.part().ok_or_else(error)).transpose()?;
        local.up = rest.0.first() != Some(&3);
        rest.0 = &rest.0[usize::from(!local.up)..];
        if rest.0 != [0] {
            let (_, durable) = rest.part().filter(|_| rest.0.is_empty()).ok_or_else(error)?;
            local.durable = Some(Payload::raw(durable.to_vec()));
        }
        if let Some((_, section)) = offers {
            let error = || DecodeError::new::<Self>(bytes.len(), "the node has other actions or choices");
            local.rebuild_offers(Reader(section)).ok_or_else(error)?;
        }
        Ok(local)
    }

    /// The part of [`encode`](Self::encode)'s bytes that is the node's own, from which
    /// [`AnyNode::rebuild`] makes a copy.
    pub fn node_bytes(local_bytes: &[u8]) -> &[u8] {
        let (rest, len) = local_bytes.split_at(local_bytes.len() - 4);
        let len = u32::from_le_bytes(len.try_into().expect("four bytes were split off"));
        &rest[..len as usize]
    }

    /// Appends the bytes of the timers and the durable state. Every part is preceded by its length, and the length of
    /// the node's own bytes comes last, so that different locals never have equal bytes.
    fn encode_rest(&self, out: &mut Vec<u8>) -> Result<(), EncodeError> {
        let node_len = out.len();
        let timers = self.timers.timers();
        number(out, timers.len());
        timers.iter().for_each(|pending| timer(out, pending));
        if !self.timers.offers().is_empty() || !self.spent.is_empty() {
            self.encode_offers(out)?;
        }
        if !self.up {
            // No part, and no missing part, begins like this.
            out.push(3);
        }
        match &self.durable {
            Some(durable) => {
                part_with(out, durable, durable.undecodable().and_then(|_| durable.beyond_bytes()))
            }
            None => out.push(0),
        }
        number(out, node_len);
        Ok(())
    }
}

pub(super) fn number(out: &mut Vec<u8>, number: usize) {
    out.extend_from_slice(&u32::try_from(number).expect("a node is smaller than 4 GiB").to_le_bytes());
}

pub(super) fn timer(out: &mut Vec<u8>, pending: &PendingTimer) {
    for length in [pending.length.at_least(), pending.length.at_most()] {
        // Anything longer than 584 years counts as never.
        let nanos = u64::try_from(length.as_nanos()).unwrap_or(u64::MAX);
        out.extend_from_slice(&nanos.to_le_bytes());
    }
    let mark = out.len();
    part(out, &pending.timer);
    out[mark] |=
        (IS_LEASE * u8::from(pending.length.is_lease())) | (IS_WAIT * u8::from(pending.length.is_wait()));
}

/// The flags in the mark of a timer's payload that tell leases and waits from other timers.
const IS_LEASE: u8 = 16;
const IS_WAIT: u8 = 32;

/// The flag in the mark of a payload whose bytes are followed by [a text](Payload::beyond_bytes).
const HAS_TEXT: u8 = 8;

/// Appends a payload; a mark keeps a worker's own timers apart from its client's.
pub(super) fn part(out: &mut Vec<u8>, payload: &Payload) {
    part_with(out, payload, payload.beyond_bytes());
}

fn part_with(out: &mut Vec<u8>, payload: &Payload, text: Option<&str>) {
    let mark = if payload.get::<NextCommand>().is_some() { 2 } else { 1 };
    out.push(if text.is_some() { mark | HAS_TEXT } else { mark });
    for bytes in [payload.bytes()].into_iter().chain(text.map(str::as_bytes)) {
        number(out, bytes.len());
        out.extend_from_slice(bytes);
    }
}

/// Reads the bytes that [`Local::encode`] appends to those of a node. They may come from a file of a stranger.
pub(super) struct Reader<'a>(pub(super) &'a [u8]);

impl<'a> Reader<'a> {
    pub(super) fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (first, rest) = self.0.split_first_chunk()?;
        self.0 = rest;
        Some(*first)
    }

    pub(super) fn number(&mut self) -> Option<usize> {
        self.take().map(|bytes| u32::from_le_bytes(bytes) as usize)
    }

    fn duration(&mut self) -> Option<Duration> {
        let nanos = self.take().map(u64::from_le_bytes)?;
        Some(if nanos == u64::MAX { Duration::MAX } else { Duration::from_nanos(nanos) })
    }

    pub(super) fn timer(&mut self, node: &dyn AnyNode) -> Option<Result<PendingTimer, DecodeError>> {
        let (min, max) = self.duration().zip(self.duration()).filter(|(min, max)| min <= max)?;
        let (mark, timer) = self.part()?;
        let timer = if mark == 2 { Payload::decoded::<NextCommand>(timer) } else { node.timer(timer) };
        let length = match mark & (IS_LEASE | IS_WAIT) {
            IS_LEASE => TimerLength::lease(max),
            IS_WAIT => TimerLength::wait(min),
            _ => (min..=max).into(),
        };
        Some(timer.map(|timer| PendingTimer { timer, length }))
    }

    /// A list of payloads of unknown types.
    pub(super) fn raw_parts(&mut self) -> Option<Vec<Payload>> {
        (0..self.number()?).map(|_| Some(Payload::raw(self.part()?.1))).collect()
    }

    /// The mark of a payload and its bytes.
    pub(super) fn part(&mut self) -> Option<(u8, &'a [u8])> {
        let ([mark], part) = (self.take()?, self.counted()?);
        if mark & HAS_TEXT != 0 {
            self.counted()?;
        }
        Some((mark & !HAS_TEXT, part))
    }

    fn counted(&mut self) -> Option<&'a [u8]> {
        let len = self.number()?;
        let (bytes, rest) = self.0.split_at_checked(len)?;
        self.0 = rest;
        Some(bytes)
    }
}
