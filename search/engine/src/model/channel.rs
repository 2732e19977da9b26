//! Channels for rare messages, such as the result of a thread.
//!
//! Crossbeam's channel is compiled again for each type of message, to about 30 KB of code. These box their messages, and so share one.

use std::any::Any;
use std::marker::PhantomData;
use std::time::{Duration, Instant};

pub(crate) use crossbeam::channel::RecvTimeoutError;
use crossbeam::channel::{self, RecvError, SendError};

type Boxed = Box<dyn Any + Send>;

pub(crate) struct Sender<T>(channel::Sender<Boxed>, PhantomData<fn(T)>);

pub(crate) struct Receiver<T>(channel::Receiver<Boxed>, PhantomData<fn() -> T>);

pub(crate) fn unbounded<T>() -> (Sender<T>, Receiver<T>) {
    let (sender, receiver) = channel::unbounded();
    (Sender(sender, PhantomData), Receiver(receiver, PhantomData))
}

impl<T: Send + 'static> Sender<T> {
    pub(crate) fn send(&self, message: T) -> Result<(), SendError<Boxed>> {
        self.0.send(Box::new(message))
    }
}

impl<T> Clone for Sender<T> {
    fn clone(&self) -> Self {
        Self(self.0.clone(), PhantomData)
    }
}

impl<T: 'static> Receiver<T> {
    pub(crate) fn recv(&self) -> Result<T, RecvError> {
        self.0.recv().map(unboxed)
    }

    pub(crate) fn recv_timeout(&self, timeout: Duration) -> Result<T, RecvTimeoutError> {
        self.0.recv_timeout(timeout).map(unboxed)
    }

    pub(crate) fn recv_deadline(&self, deadline: Instant) -> Result<T, RecvTimeoutError> {
        self.0.recv_deadline(deadline).map(unboxed)
    }
}

fn unboxed<T: 'static>(message: Boxed) -> T {
    *message.downcast().expect("the sender has the receiver's type")
}
