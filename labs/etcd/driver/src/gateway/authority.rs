//! Accepts HTTP/2 clients whose `:authority` is a whole URL, as that of `etcdctl` 3.4 is. The HTTP library would reset their streams.
//!
//! The first request of a connection decides. If it is well-formed, all later bytes pass untouched. Otherwise every header block is
//! decoded, and passed on without that field. Frames are those of RFC 9113, sections 4.1, 6.2 and 6.10.

use std::io::{self, IoSlice};
use std::mem;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use hyper::http::uri::Authority;
use loona_hpack::Decoder;
use loona_hpack::encoder::encode_integer;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const HEAD: usize = 9;
const HEADERS: u8 = 1;
const CONTINUATION: u8 = 9;
const END_STREAM: u8 = 0x01;
const END_HEADERS: u8 = 0x04;
const PADDED: u8 = 0x08;
const PRIORITY: u8 = 0x20;

/// The largest frame and the largest list of headers, as the server announces them.
const FRAME_MAX: usize = 16 << 10;

/// The size of HPACK's dynamic table, as the server announces it.
const TABLE: usize = 4096;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Mode {
    Preface,
    Undecided,
    Rewriting,
    Passing,
}

/// A connection whose incoming bytes are corrected.
pub(crate) struct Tolerant<S> {
    stream: S,
    mode: Mode,
    decoder: Decoder<'static>,
    /// The bytes of an incomplete frame.
    input: Vec<u8>,
    /// The frames of an incomplete header block, and their fragments of it.
    held: Vec<u8>,
    block: Vec<u8>,
    output: Vec<u8>,
}

impl<S> Tolerant<S> {
    pub(crate) fn new(stream: S) -> Self {
        let mut decoder = Decoder::new();
        decoder.set_max_allowed_table_size(TABLE);
        let [input, held, block, output] = Default::default();
        Self { stream, mode: Mode::Preface, decoder, input, held, block, output }
    }

    /// Takes bytes from the client; `None` if they are malformed.
    fn feed(&mut self, bytes: &[u8]) -> Option<()> {
        self.input.extend_from_slice(bytes);
        if self.mode == Mode::Preface {
            if self.input.starts_with(PREFACE) {
                self.output.extend(self.input.drain(..PREFACE.len()));
                self.mode = Mode::Undecided;
            } else if !PREFACE.starts_with(&self.input) {
                self.mode = Mode::Passing;
            }
        }
        while let (Mode::Undecided | Mode::Rewriting, &[high, middle, low, ..]) = (self.mode, &self.input[..])
        {
            let len = u32::from_be_bytes([0, high, middle, low]) as usize;
            if self.held.len() + len > FRAME_MAX {
                return None;
            }
            if self.input.len() < HEAD + len {
                break;
            }
            let frame: Vec<u8> = self.input.drain(..HEAD + len).collect();
            self.frame(&frame)?;
        }
        if self.mode == Mode::Passing {
            self.output.append(&mut self.input);
        }
        Some(())
    }

    fn frame(&mut self, frame: &[u8]) -> Option<()> {
        let (kind, flags, mut fragment) = (frame[3], frame[4], &frame[HEAD..]);
        match (kind, self.held.is_empty()) {
            (HEADERS, true) => {
                if flags & PADDED != 0 {
                    let (padding, rest) = fragment.split_first()?;
                    fragment = &rest[..rest.len().checked_sub(usize::from(*padding))?];
                }
                fragment = fragment.get(if flags & PRIORITY != 0 { 5 } else { 0 }..)?;
            }
            (CONTINUATION, false) => {}
            (_, false) => return None,
            (_, true) => {
                self.output.extend_from_slice(frame);
                return Some(());
            }
        }
        self.held.extend_from_slice(frame);
        self.block.extend_from_slice(fragment);
        if flags & END_HEADERS == 0 { Some(()) } else { self.end_block() }
    }

    fn end_block(&mut self) -> Option<()> {
        let (held, mut literals) = (mem::take(&mut self.held), Vec::new());
        let decoded = self.decoder.decode_with_cb(&mem::take(&mut self.block), |name, value| {
            if *name == *b":authority" && Authority::try_from(&*value).is_err() {
                self.mode = Mode::Rewriting;
            } else if literals.len() <= FRAME_MAX {
                // A literal field without indexing (RFC 7541, section 6.2.2).
                literals.push(0);
                for text in [&*name, &*value] {
                    literals.extend(encode_integer(text.len(), 7));
                    literals.extend_from_slice(text);
                }
            }
        });
        if self.mode == Mode::Undecided {
            self.mode = Mode::Passing;
            self.output.extend(held);
            return Some(());
        }
        decoded.ok()?;
        // The library refuses a frame that is too large, and with it a list that was cut above.
        self.output.extend(&u32::try_from(literals.len()).ok()?.to_be_bytes()[1..]);
        self.output.extend([HEADERS, held[4] & END_STREAM | END_HEADERS]);
        self.output.extend(&held[5..HEAD]);
        self.output.extend(literals);
        Some(())
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Tolerant<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        while self.output.is_empty() {
            let before = into.filled().len();
            ready!(Pin::new(&mut self.stream).poll_read(cx, into))?;
            if self.mode == Mode::Passing || into.filled().len() == before {
                return Poll::Ready(Ok(()));
            }
            let fed = self.feed(&into.filled()[before..]);
            into.set_filled(before);
            fed.ok_or(io::ErrorKind::InvalidData)?;
        }
        let len = self.output.len().min(into.remaining());
        into.put_slice(self.output.drain(..len).as_slice());
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Tolerant<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write_vectored(cx, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn frame(kind: u8, flags: u8, payload: &[u8]) -> Vec<u8> {
        [&[0, 0, u8::try_from(payload.len()).unwrap(), kind, flags, 0, 0, 0, 1], payload].concat()
    }

    /// Two requests, the first padded and continued, the second from the dynamic table; before and after, fed byte by byte.
    fn corrected(authority: &str) -> (Vec<u8>, Vec<u8>) {
        let mut encoder = loona_hpack::Encoder::new();
        let [first, second] =
            [(); 2].map(|()| encoder.encode([(&b":authority"[..], authority.as_bytes()), (b"a", b"b")]));
        let padded = frame(HEADERS, PADDED | END_STREAM, &[&[2], &first[..3], &[0, 0]].concat());
        let sent = [
            PREFACE,
            &padded,
            &frame(CONTINUATION, END_HEADERS, &first[3..]),
            &frame(HEADERS, END_HEADERS, &second),
        ]
        .concat();
        let mut connection = Tolerant::new(());
        sent.chunks(1).for_each(|byte| connection.feed(byte).unwrap());
        (sent, connection.output)
    }

    #[test]
    fn only_a_malformed_authority_is_dropped() {
        let (sent, passed) = corrected("127.0.0.1:2379");
        assert_eq!(sent, passed);
        let [first, second] = [END_STREAM, 0].map(|end| frame(HEADERS, END_HEADERS | end, b"\0\x01a\x01b"));
        assert_eq!(corrected("http://127.0.0.1:2379").1, [PREFACE, &first, &second].concat());
    }
}
