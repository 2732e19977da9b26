//! The sending side of a connection: the thread that has a message writes it to the socket. Only what the socket does not take at once
//! waits for the thread of the connection, which also encodes large messages. All frames keep their order.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::net::TcpStream;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};

use host::os::sockets::send_at_once;

use super::chunks;
use super::wire::{self, Frame, Letter};

/// The number of bytes that wait for a slow receiver; then further frames are lost.
const WAITING_MAX: usize = 64 << 20;

/// The number of large messages that wait or are being sent; then further ones are lost.
const STREAMED_MAX: usize = 4;

/// The way to the other side, while there is a connection.
#[derive(Debug, Default)]
pub(super) struct Outlet {
    state: Mutex<State>,
    /// Tells the thread of the connection that the socket is full, or that the connection has ended.
    news: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// `None` without a connection: then everything is lost, unless `is_connecting`.
    socket: Option<TcpStream>,
    /// Whether the first attempt to connect is still under way.
    is_connecting: bool,
    /// The bytes that are not sent yet.
    waiting: Vec<u8>,
    /// Whether the socket has not taken everything. The thread of the connection sends the rest.
    is_full: bool,
    /// The large messages that are not completely sent. While there are any, `is_full` is set.
    streamed: VecDeque<Streamed>,
}

#[derive(Clone, Debug)]
struct Streamed {
    /// Its offset among the bytes that wait.
    at: usize,
    fingerprint: u64,
    letter: Letter,
}

impl Outlet {
    /// Returns one that keeps frames until it is opened or closed, so that a client's first request needs no retry.
    pub(super) fn connecting() -> Self {
        Self { state: Mutex::new(State { is_connecting: true, ..State::default() }), ..Self::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Adds a frame to those that [`flush`](Self::flush) sends, or loses it.
    pub(super) fn add(&self, frame: &Frame) {
        let mut state = self.state();
        if (state.socket.is_some() || state.is_connecting) && state.waiting.len() < WAITING_MAX {
            let _too_large = wire::add(frame, &mut state.waiting);
        }
    }

    /// Leaves a large message to the thread of the connection, or loses it. A node may retransmit much faster than that thread
    /// sends, so a message is lost if it begins like one that is not completely sent.
    pub(super) fn stream(&self, letter: Letter) {
        let fingerprint = chunks::fingerprint(&letter.message);
        let mut state = self.state();
        let is_new = state.streamed.iter().all(|other| other.fingerprint != fingerprint);
        if state.socket.is_some() && is_new && state.streamed.len() < STREAMED_MAX {
            let at = state.waiting.len();
            state.streamed.push_back(Streamed { at, fingerprint, letter });
            state.is_full = true;
            self.news.notify_one();
        }
    }

    /// Sends what was added. It never waits for the other side.
    pub(super) fn flush(&self) {
        let mut state = self.state();
        let State { socket: Some(socket), waiting, is_full: false, .. } = &mut *state else { return };
        if waiting.is_empty() {
            return;
        }
        // The thread of the connection meets the same error.
        let sent = send_at_once(socket, waiting);
        waiting.drain(..sent);
        if !waiting.is_empty() {
            state.is_full = true;
            self.news.notify_one();
        }
    }

    /// Opens the way through a connection.
    pub(super) fn open(&self, stream: &TcpStream) -> io::Result<()> {
        let (socket, mut state) = (Some(stream.try_clone()?), self.state());
        let waiting = std::mem::take(&mut state.waiting);
        *state = State { socket, is_full: !waiting.is_empty(), waiting, ..State::default() };
        Ok(())
    }

    /// Closes the way, and ends [`serve`](Self::serve).
    pub(super) fn close(&self) {
        *self.state() = State::default();
        self.news.notify_one();
    }

    /// Sends what the socket has not taken at once, until the connection ends.
    pub(super) fn serve(&self, mut stream: &TcpStream) -> io::Result<()> {
        loop {
            let is_idle = |state: &mut State| state.socket.is_some() && !state.is_full;
            let state = self.news.wait_while(self.state(), is_idle);
            let mut state = state.unwrap_or_else(PoisonError::into_inner);
            if state.socket.is_none() {
                return Ok(());
            }
            let (waiting, streamed) = (std::mem::take(&mut state.waiting), state.streamed.clone());
            state.is_full = !waiting.is_empty() || !streamed.is_empty();
            drop(state);
            let mut sent = 0;
            for Streamed { at, letter, .. } in streamed {
                stream.write_all(&waiting[sent..at])?;
                sent = at;
                chunks::write(&mut stream, letter)?;
                // Freeing a snapshot may take long, so it outlives the lock.
                let _sent = self.state().streamed.pop_front();
            }
            stream.write_all(&waiting[sent..])?;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;
    use std::sync::Arc;
    use std::thread;
    use std::time::Duration;

    use framework::Address;
    use framework::testing::{Payload, encode};
    use serde::{Deserialize, Serialize, Serializer};

    use super::chunks::{Assembler, CHUNK};
    use super::*;

    fn letter(number: u64, message: Payload) -> Letter {
        let (from, to) = (Address::server(1), Address::server(2));
        Letter { from, to, start: 1, number, saved: 0, epoch: 0, message }
    }

    fn large(content: u64) -> Payload {
        Payload::late((content, "abc".repeat(CHUNK)))
    }

    /// Opens an outlet, and returns both ends of its connection.
    fn connect(outlet: &Outlet) -> (TcpStream, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let near = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let far = listener.accept().unwrap().0;
        far.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
        outlet.open(&near).unwrap();
        (near, far)
    }

    fn expect(mut far: &TcpStream, number: u64, message: &Payload) {
        let mut assembler = Assembler::default();
        loop {
            let frame: Frame = wire::read(&mut far).unwrap();
            assert!(encode(&frame).unwrap().len() < CHUNK + 100);
            if let Some(Frame::Message(letter)) = assembler.push(frame).unwrap() {
                assert_eq!(letter.number, number);
                assert!(letter.message.bytes() == message.bytes());
                return;
            }
        }
    }

    #[test]
    fn a_message_waits_for_the_first_connection() {
        let (outlet, message) = (Outlet::connecting(), Payload::raw([7]));
        outlet.add(&Frame::Message(letter(1, message.clone())));
        outlet.flush();
        let (near, far) = connect(&outlet);
        thread::spawn(move || outlet.serve(&near));
        expect(&far, 1, &message);
    }

    #[test]
    fn large_messages_arrive_in_order_in_bounded_frames_and_do_not_pile_up() {
        let (outlet, small, snapshot) = (Arc::<Outlet>::default(), Payload::raw([7]), large(0));
        // A transfer that ended with its connection does not count.
        connect(&outlet);
        outlet.stream(letter(0, snapshot.clone()));
        outlet.close();

        let (near, far) = connect(&outlet);
        outlet.add(&Frame::Message(letter(1, small.clone())));
        outlet.stream(letter(2, snapshot.clone()));
        outlet.add(&Frame::Message(letter(3, small.clone())));
        outlet.stream(letter(4, large(0)));
        (5..10).for_each(|number| outlet.stream(letter(number, large(number))));
        outlet.add(&Frame::Message(letter(10, small.clone())));
        outlet.flush();
        let serving = Arc::clone(&outlet);
        let thread = thread::spawn(move || serving.serve(&near));
        expect(&far, 1, &small);
        expect(&far, 2, &large(0));
        expect(&far, 3, &small);
        (5..8).for_each(|number| expect(&far, number, &large(number)));
        expect(&far, 10, &small);

        outlet.stream(letter(11, snapshot.clone()));
        expect(&far, 11, &large(0));
        assert!(!snapshot.is_encoded(), "the sender never holds all its bytes");
        outlet.close();
        thread.join().unwrap().unwrap();
    }

    #[test]
    fn a_large_message_that_cannot_be_encoded_is_reported() {
        #[derive(Clone, Debug, Serialize, Deserialize)]
        struct Fails(String, #[serde(serialize_with = "fail")] bool);
        fn fail<S: Serializer>(panics: &bool, _: S) -> Result<S::Ok, S::Error> {
            assert!(!panics, "on purpose");
            Err(serde::ser::Error::custom("on purpose"))
        }
        for (panics, text) in [(false, "cannot be turned into bytes"), (true, "panicked")] {
            let message = Payload::late(Fails("ab".repeat(CHUNK), panics));
            let error = chunks::write(&mut io::sink(), letter(1, message)).unwrap_err();
            assert!(error.to_string().contains(text), "{error}");
        }
    }
}
