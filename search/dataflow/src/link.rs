//! The sockets to the processes of this machine, and the early end of their search.
//!
//! All numbers have eight bytes. A process sends the number of its parcels (one if all get the same) and, for each, its length and its
//! bytes; 0 says that its search is over. The answer begins with the number of processes; 0 is followed by the reason why there are no
//! more answers.

use std::io::{self, BufReader, Read, Write};
use std::os::unix::net::UnixStream;
use std::process::Child;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The processes of this machine.
#[derive(Clone, Debug)]
pub struct Links {
    all: Arc<[Link]>,
    /// The number of processes whose search is not over.
    searching: Arc<AtomicUsize>,
}

#[derive(Debug)]
struct Link {
    /// Locked while an answer is written.
    stream: Mutex<UnixStream>,
    /// The process, if this one has started it.
    process: Mutex<Option<Child>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Links {
    /// Takes the sockets to some processes; those that this one has started come with them.
    pub fn new(processes: Vec<(UnixStream, Option<Child>)>) -> Self {
        let link = |(stream, process)| Link { stream: Mutex::new(stream), process: Mutex::new(process) };
        let all: Arc<[Link]> = processes.into_iter().map(link).collect();
        Self { searching: Arc::new(AtomicUsize::new(all.len())), all }
    }

    /// Returns the number of processes.
    pub(crate) fn len(&self) -> usize {
        self.all.len()
    }

    /// Returns whether the search is over in all processes.
    pub(crate) fn are_done(&self) -> bool {
        self.searching.load(Ordering::SeqCst) == 0
    }

    /// Waits until the processes have ended that this one has started.
    pub fn wait(&self) {
        for process in self.all.iter().filter_map(|link| lock(&link.process).take()) {
            let _has_ended = { process }.wait();
        }
    }

    /// Tells every process the reason why its search ends early, and ends this one.
    pub fn give_up(&self, reason: &str) -> ! {
        let mut answer = 0_u64.to_le_bytes().to_vec();
        answer.extend_from_slice(&(reason.len() as u64).to_le_bytes());
        answer.extend_from_slice(reason.as_bytes());
        // The locks are kept, so that nothing is written after this.
        let locked: Vec<_> = self.all.iter().map(|link| lock(&link.stream)).collect();
        for mut stream in locked {
            let _it_ended_too = stream.write_all(&answer);
        }
        std::process::exit(1);
    }

    /// Returns the connection of a process, which has this number among all.
    pub(crate) fn connection(&self, here: usize, number: usize) -> io::Result<Connection> {
        let reader = BufReader::new(lock(&self.all[here].stream).try_clone()?);
        Ok(Connection { links: self.clone(), here, number, reader })
    }
}

/// The connection of one process.
pub(crate) struct Connection {
    links: Links,
    here: usize,
    number: usize,
    reader: BufReader<UnixStream>,
}

impl Connection {
    /// Waits for the parcels of a step, one for each process or the same one for all. Returns `None` when the search is over. If the
    /// process ends before that, so does everything.
    pub(crate) fn parcels(&mut self) -> Option<Vec<Vec<u8>>> {
        match self.read() {
            Ok(parcels) if parcels.is_empty() => {
                self.links.searching.fetch_sub(1, Ordering::SeqCst);
                None
            }
            Ok(parcels) => Some(parcels),
            Err(_) => {
                let process = lock(&self.links.all[self.here].process).take();
                let how = process.and_then(|mut process| process.wait().ok());
                let how = how.map_or_else(String::new, |status| format!(" ({status})"));
                self.links.give_up(&format!("process {} ended before the search was over{how}", self.number))
            }
        }
    }

    fn read(&mut self) -> io::Result<Vec<Vec<u8>>> {
        let count = self.read_number()?;
        (0..count)
            .map(|_| {
                let mut parcel = vec![0; self.read_number()?];
                self.reader.read_exact(&mut parcel)?;
                Ok(parcel)
            })
            .collect()
    }

    fn read_number(&mut self) -> io::Result<usize> {
        let mut bytes = [0; 8];
        self.reader.read_exact(&mut bytes)?;
        usize::try_from(u64::from_le_bytes(bytes)).map_err(io::Error::other)
    }

    /// Ends the search of every process of this machine.
    pub(crate) fn give_up(&self, reason: &str) -> ! {
        self.links.give_up(reason)
    }

    /// Tells the process how many there are, and its own number.
    pub(crate) fn greet(&mut self, count: usize) {
        self.write(&[count as u64, self.number as u64].map(u64::to_le_bytes).concat());
    }

    /// Answers with a parcel of each process.
    pub(crate) fn answer<'p>(&mut self, parcels: impl ExactSizeIterator<Item = &'p [u8]>) {
        let mut answer = (parcels.len() as u64).to_le_bytes().to_vec();
        for parcel in parcels {
            answer.extend_from_slice(&(parcel.len() as u64).to_le_bytes());
            answer.extend_from_slice(parcel);
        }
        self.write(&answer);
    }

    fn write(&mut self, answer: &[u8]) {
        // A process that ended is noticed when its next parcels are read.
        let _noticed_soon = lock(&self.links.all[self.here].stream).write_all(answer);
    }
}
