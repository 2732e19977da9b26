//! A value that lives on an isolated thread.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread::{Builder, JoinHandle};

use crate::isolation::environment::Environment;

type Job<T> = Box<dyn FnOnce(&mut Option<T>) + Send>;

/// An isolated thread with a place for a `T`, which need not be `Send`. It runs only while its owner waits for it.
pub(crate) struct Thread<T> {
    /// `None` ends the thread.
    jobs: Arc<Mailbox<Option<Job<T>>>>,
    handle: Option<JoinHandle<()>>,
}

impl<T: 'static> Thread<T> {
    /// Starts a thread whose place is empty.
    ///
    /// # Errors
    ///
    /// When the operating system refuses another thread.
    pub(crate) fn spawn(environment: Environment) -> io::Result<Self> {
        let jobs = Mailbox::<Option<Job<T>>>::new();
        let inbox = Arc::clone(&jobs);
        let handle = Builder::new().spawn(move || {
            environment.enter();
            let mut place = None;
            while let Some(job) = inbox.take() {
                job(&mut place);
            }
        })?;
        Ok(Self { jobs, handle: Some(handle) })
    }

    /// Runs a function on the thread, and waits for it. Its panic continues in the caller.
    pub(crate) fn call<R: Send + 'static>(
        &mut self,
        job: impl FnOnce(&mut Option<T>) -> R + Send + 'static,
    ) -> R {
        let result = Mailbox::new();
        let outbox = Arc::clone(&result);
        self.jobs.put(Some(Box::new(move |place| outbox.put(catch_unwind(AssertUnwindSafe(|| job(place)))))));
        result.take().unwrap_or_else(|panic| resume_unwind(panic))
    }
}

impl<T> Drop for Thread<T> {
    fn drop(&mut self) {
        self.jobs.put(None);
        // The panic of a destructor has been printed.
        let _ended = self.handle.take().map(JoinHandle::join);
    }
}

/// A channel for one value at a time. std's channels spin before they block, which only costs CPU time here.
struct Mailbox<V> {
    value: Mutex<Option<V>>,
    filled: Condvar,
}

impl<V> Mailbox<V> {
    fn new() -> Arc<Self> {
        Arc::new(Self { value: Mutex::new(None), filled: Condvar::new() })
    }

    fn put(&self, value: V) {
        *self.value.lock().unwrap_or_else(PoisonError::into_inner) = Some(value);
        self.filled.notify_one();
    }

    fn take(&self) -> V {
        let mut value = self.value.lock().unwrap_or_else(PoisonError::into_inner);
        loop {
            match value.take() {
                Some(value) => return value,
                None => value = self.filled.wait(value).unwrap_or_else(PoisonError::into_inner),
            }
        }
    }
}
