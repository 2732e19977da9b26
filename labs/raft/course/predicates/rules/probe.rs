//! Runs handlers on copies of servers, to learn what a message means or what a server will do later.

use std::time::Duration;

use framework::Address;
use framework::testing::predicate::trial::{deliver, fire};
use framework::testing::{Envelope, Payload, PendingTimer, TestNode, Value, View, guard};

use crate::inspect::Inspect;

/// The number of timeouts after which a server that has not done something is taken never to do it.
const TIMEOUTS_MAX: usize = 200;

/// The receivers of a handler's messages, and its timers.
type Effects = (Vec<Address>, Vec<PendingTimer>);

/// A server of any design.
pub(super) trait Server: Inspect + 'static {
    fn in_view<'v>(view: &View<'v>, server: Address) -> Option<&'v Self>
    where
        Self: Sized;

    fn copy(&self) -> Box<dyn Server>;

    fn fields(&self) -> Value;

    fn bytes(&self) -> Option<Vec<u8>>;

    /// Handles a message, or a timer if there is no sender. `None` if the payload is neither.
    fn step(
        &mut self,
        own: Address,
        from: Option<Address>,
        input: &Payload,
    ) -> Option<(Vec<Envelope>, Vec<PendingTimer>)>;

    /// The same, for a caller that needs only the receivers of its messages.
    fn handle(&mut self, own: Address, from: Option<Address>, input: &Payload) -> Option<Effects> {
        let (sent, timers) = self.step(own, from, input)?;
        Some((sent.iter().map(|envelope| envelope.to).collect(), timers))
    }

    /// Returns the fields of the first message with which it would answer one.
    fn reply(&self, request: &Envelope) -> Option<Value> {
        Some(self.receive(request)?.1.first()?.message.value())
    }

    /// Returns a copy that has got a message, and all its answers to the sender. `None` if it panics, which correct code may do on
    /// a message that it could not have got in this state.
    fn receive(&self, request: &Envelope) -> Option<(Box<dyn Server>, Vec<Envelope>)> {
        let mut copy = self.copy();
        let (mut sent, _) =
            guard::catch(|| copy.step(request.to, Some(request.from), &request.message)).ok()??;
        sent.retain(|sent| sent.to == request.from);
        Some((copy, sent))
    }
}

impl<N: TestNode + Inspect> Server for N {
    fn in_view<'v>(view: &View<'v>, server: Address) -> Option<&'v Self> {
        view.node(server)
    }

    fn copy(&self) -> Box<dyn Server> {
        Box::new(self.clone())
    }

    fn fields(&self) -> Value {
        self.value()
    }

    fn bytes(&self) -> Option<Vec<u8>> {
        let mut bytes = Vec::new();
        self.encode_into(&mut bytes).ok()?;
        Some(bytes)
    }

    fn step(
        &mut self,
        own: Address,
        from: Option<Address>,
        input: &Payload,
    ) -> Option<(Vec<Envelope>, Vec<PendingTimer>)> {
        let handled = match from {
            Some(from) => deliver(self, &Envelope { from, to: own, message: input.clone() })?,
            None => fire(self, own, input)?,
        };
        *self = handled.node;
        let have_bytes = handled.sent.iter().all(|sent| sent.message.encoded().is_ok());
        have_bytes.then_some((handled.sent, handled.timers))
    }
}

/// Returns the term in which a server would be after a message.
pub(super) fn term_after(server: &dyn Server, envelope: &Envelope) -> Option<u64> {
    let mut copy = server.copy();
    copy.handle(envelope.to, Some(envelope.from), &envelope.message)?;
    Some(copy.current_term())
}

/// Whether `done` holds neither now nor after any number of a server's timeouts, if no new message arrives. It also gets the servers to
/// which these have sent something. False if the timers cannot be simulated. Copies of `echoes` arrive after each timeout.
pub(super) fn never(
    (own, server): (Address, &dyn Server),
    timers: &[PendingTimer],
    echoes: &[&Envelope],
    done: &dyn Fn(&dyn Server, &[Address]) -> bool,
) -> bool {
    if done(server, &[]) || timers.iter().any(PendingTimer::is_choice) {
        return false;
    }
    let (mut copy, mut receivers) = (server.copy(), Vec::new());
    let mut queue: Vec<(Duration, Payload)> =
        timers.iter().map(|pending| (pending.length.at_least(), pending.timer.clone())).collect();
    for _ in 0..TIMEOUTS_MAX {
        let Some(next) = (0..queue.len()).min_by_key(|at| queue[*at].0) else { break };
        let (now, timer) = queue.remove(next);
        let mut set = Vec::new();
        let echoes = echoes.iter().map(|echo| (Some(echo.from), &echo.message));
        for (from, input) in [(None, &timer)].into_iter().chain(echoes) {
            let Some((sent, timers)) = copy.handle(own, from, input) else { return false };
            receivers.extend(sent);
            set.extend(timers);
        }
        // A server may also defer work by a message to itself.
        if receivers.contains(&own) || done(&*copy, &receivers) {
            return false;
        }
        for PendingTimer { timer, length } in set {
            if length.is_cancel() {
                queue.retain(|(_, other)| *other != timer);
            } else {
                queue.push((now.saturating_add(length.at_least()), timer));
            }
        }
    }
    true
}
