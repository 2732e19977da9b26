//! Large messages, such as snapshots, as a sequence of bounded frames.

use std::io::{self, Write};

use framework::testing::{Payload, guard};
use xxhash_rust::xxh3::xxh3_64;

use super::wire::{self, Frame, Letter};

/// The content of one frame, in bytes.
pub(super) const CHUNK: usize = 1 << 20;

/// The largest message. Its receiver may log it and persist it in one record, which has less than 4 GiB.
const MESSAGE_MAX: usize = 2_000_000_000;

/// Hashes the first chunk, to recognize a retransmission without encoding all of it.
pub(super) fn fingerprint(message: &Payload) -> u64 {
    let mut hash = 0;
    let _write_reports_it = message.encode_chunks(CHUNK, |chunk| {
        hash = xxh3_64(chunk);
        false
    });
    hash
}

/// Encodes a message while writing it. After an error the connection must be closed, so that the receiver discards the chunks.
pub(super) fn write(out: &mut impl Write, letter: Letter) -> io::Result<()> {
    let (mut written, mut len) = (Ok(()), 0);
    let encoded = guard::catch(|| {
        letter.message.encode_chunks(CHUNK, |chunk| {
            len += chunk.len();
            written = wire::write(out, &Frame::Chunk(chunk.to_vec()));
            written.is_ok() && len <= MESSAGE_MAX
        })
    });
    written?;
    let problem = match encoded {
        Ok(Ok(Some(last))) => {
            return wire::write(out, &Frame::Message(Letter { message: Payload::raw(last), ..letter }));
        }
        Ok(Ok(None)) => format!("it has more than {MESSAGE_MAX} bytes"),
        Ok(Err(error)) => error.to_string(),
        Err(panic) => format!("encoding it panicked: {}", panic.text),
    };
    let problem = format!("a message to {} cannot be sent: {problem}", letter.to);
    tracing::warn!("{problem}");
    Err(io::Error::other(problem))
}

/// The chunks that a connection has received of its next message.
#[derive(Default)]
pub(super) struct Assembler(Vec<u8>);

impl Assembler {
    /// Keeps a chunk, and returns any other frame, complete.
    pub(super) fn push(&mut self, mut frame: Frame) -> io::Result<Option<Frame>> {
        match &mut frame {
            Frame::Chunk(_) if self.0.len() > MESSAGE_MAX => return Err(io::ErrorKind::InvalidData.into()),
            Frame::Chunk(chunk) => {
                self.0.append(chunk);
                return Ok(None);
            }
            Frame::Message(letter) if !self.0.is_empty() => {
                self.0.extend_from_slice(letter.message.bytes());
                letter.message = Payload::raw(std::mem::take(&mut self.0));
            }
            _ => {}
        }
        Ok(Some(frame))
    }
}
