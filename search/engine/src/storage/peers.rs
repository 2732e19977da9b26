//! The processes that share a search. Each has some shards of the visited set; all else, they do alike.
//!
//! Every process has the same tables of components and takes the same decisions, so a state is a vector of the same numbers
//! everywhere. At fixed points of a search each waits for what the others say: the steps that are to be worked out, the states that
//! were reached, the findings. A process that searches alone is answered by itself, at once.

use std::io::{self, BufReader, Read, Write};
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use host::os::sockets::LocalStream;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::results::Verdict;
use crate::storage::visited::SHARDS;

/// The greatest number of processes that share a search: each has at least one shard.
pub const PROCESSES_MAX: usize = SHARDS;

/// The other processes of a search, and the connection to them.
#[derive(Debug)]
pub struct Peers {
    /// The number of this process, from 0.
    me: usize,
    count: usize,
    /// `None` if it searches alone.
    link: Option<Mutex<Link>>,
}

static NONE: Peers = Peers::alone();

/// A connection to the program that passes messages on, and how much it was used.
#[derive(Debug)]
struct Link {
    stream: BufReader<LocalStream>,
    sent: u64,
    waited: Duration,
}

/// The part that one process had in a search.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Share {
    /// The number of its states.
    pub states: u64,
    /// The bytes that it sent to other processes.
    pub sent: u64,
    /// The time that it waited for them, or for its turn on a busy machine.
    pub waited: Duration,
    /// The time that the search took.
    pub elapsed: Duration,
}

/// The reason why a search of several processes ended early and has no result: one of them ended, or differs from the others.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Lost(String);

impl From<io::Error> for Lost {
    fn from(error: io::Error) -> Self {
        Self(format!("the program that connects the processes has ended ({error})"))
    }
}

impl Peers {
    /// Returns a group of one process. It can stand in for others while a query is validated.
    pub const fn alone() -> Self {
        Self { me: 0, count: 1, link: None }
    }

    /// Returns the peers of a process that searches alone.
    pub fn none() -> &'static Self {
        &NONE
    }

    /// Joins the other processes. `stream` leads to the program that connects them; this waits until all are there.
    ///
    /// # Errors
    ///
    /// When they cannot be reached.
    pub fn join(stream: LocalStream) -> Result<Self, Lost> {
        let mut link = Link { stream: BufReader::new(stream), sent: 0, waited: Duration::ZERO };
        let count = link.count()?;
        let me = link.number()?;
        Ok(Self { me, count, link: Some(Mutex::new(link)) })
    }

    /// Returns the number of this process, from 0.
    pub fn me(&self) -> usize {
        self.me
    }

    /// Returns the process that has a shard.
    fn owner(&self, shard: usize) -> usize {
        shard % self.count
    }

    /// Returns whether this process has a shard.
    pub(crate) fn has(&self, shard: usize) -> bool {
        self.owner(shard) == self.me
    }

    /// Returns what each process says, in the order of their numbers. Here, as in all methods below, each waits for all.
    pub(crate) fn all<T: Serialize + DeserializeOwned>(&self, own: T) -> Result<Vec<T>, Lost> {
        if self.is_alone() {
            return Ok(vec![own]);
        }
        self.exchange(&[encoded(&own)])?.iter().map(|said| decoded(said)).collect()
    }

    /// Returns the sum of what the processes say.
    pub(crate) fn sum(&self, own: u64) -> Result<u64, Lost> {
        Ok(self.all(own)?.into_iter().sum())
    }

    /// Returns the list that begins with what the first process says.
    pub(crate) fn concat<T: Serialize + DeserializeOwned>(&self, own: Vec<T>) -> Result<Vec<T>, Lost> {
        let mut lists = self.all(own)?.into_iter();
        let mut all = lists.next().unwrap_or_default();
        lists.for_each(|more| all.extend(more));
        Ok(all)
    }

    /// Returns the answer of the one process that has it.
    pub(crate) fn only<T: Serialize + DeserializeOwned>(&self, own: Option<T>) -> Result<T, Lost> {
        Ok(self.all(own)?.into_iter().flatten().next().expect("some process has it"))
    }

    /// Returns the verdict of the first process that has spent a budget or was canceled.
    pub(crate) fn first_spent(&self, own: Option<Verdict>) -> Result<Option<Verdict>, Lost> {
        let own = own.map(|verdict| match verdict {
            Verdict::BudgetSpent(budget) => Some(budget),
            _ => None,
        });
        let spent = self.all(own)?.into_iter().flatten().next();
        Ok(spent.map(|budget| budget.map_or(Verdict::Canceled, Verdict::BudgetSpent)))
    }

    /// Sends each item to the process that has its shard. Returns those for this process, in the order of their senders.
    pub(crate) fn route<T: Serialize + DeserializeOwned>(
        &self,
        items: Vec<T>,
        shard: impl Fn(&T) -> usize,
    ) -> Result<Vec<T>, Lost> {
        if self.is_alone() {
            return Ok(items);
        }
        let mut parcels: Vec<Vec<T>> = (0..self.count).map(|_| Vec::new()).collect();
        for item in items {
            parcels[self.owner(shard(&item))].push(item);
        }
        let mut own = Vec::new();
        for parcel in self.exchange(&parcels.iter().map(encoded).collect::<Vec<_>>())? {
            own.extend(decoded::<Vec<T>>(&parcel)?);
        }
        Ok(own)
    }

    /// Returns for each shard what the process that has it said. The list of each process has an element for every shard.
    pub(crate) fn by_shard<T>(&self, said: Vec<Vec<T>>) -> Vec<T> {
        let mut said: Vec<_> = said.into_iter().map(Vec::into_iter).collect();
        let of_shard = |shard| {
            let of_each: Vec<T> = said.iter_mut().filter_map(Iterator::next).collect();
            of_each.into_iter().nth(self.owner(shard)).expect("an element for every shard")
        };
        (0..SHARDS).map(of_shard).collect()
    }

    /// Moves reached states to the processes that have their shards. `reached` has the states of each block by shard.
    pub(crate) fn deliver(&self, reached: &mut [&mut [Vec<u32>; SHARDS]]) -> Result<(), Lost> {
        if self.is_alone() {
            return Ok(());
        }
        let mut foreign = Vec::new();
        for (block, shards) in reached.iter_mut().enumerate() {
            for (shard, states) in shards.iter_mut().enumerate() {
                if !self.has(shard) && !states.is_empty() {
                    foreign.push((block, shard, std::mem::take(states)));
                }
            }
        }
        for (block, shard, states) in self.route(foreign, |(_, shard, _)| *shard)? {
            reached[block][shard] = states;
        }
        Ok(())
    }

    /// Returns whether this process searches alone.
    pub(crate) fn is_alone(&self) -> bool {
        self.link.is_none()
    }

    /// Fails if the processes have not computed the same. `digests` has one of each.
    pub(crate) fn compare(&self, digests: &[u64]) -> Result<(), Lost> {
        if let Some(other) = digests.iter().position(|digest| *digest != digests[0]) {
            return Err(Lost(format!(
                "process {other} computes something else than process 0: they run different programs, or a handler depends on more \
                 than the node's fields and the event"
            )));
        }
        Ok(())
    }

    /// Returns the part that each process had in a search, or nothing if there is only one.
    pub(crate) fn shares(&self, states: u64, elapsed: Duration) -> Result<Vec<Share>, Lost> {
        let Some(link) = &self.link else { return Ok(Vec::new()) };
        let (sent, waited) = {
            let mut link = link.lock().unwrap_or_else(PoisonError::into_inner);
            (std::mem::take(&mut link.sent), std::mem::take(&mut link.waited))
        };
        self.all(Share { states, sent, waited, elapsed })
    }

    /// Sends a parcel to each process, or the same one to all. Returns theirs.
    fn exchange(&self, parcels: &[Vec<u8>]) -> Result<Vec<Vec<u8>>, Lost> {
        let link = self.link.as_ref().expect("a process alone answers itself");
        let mut link = link.lock().unwrap_or_else(PoisonError::into_inner);
        link.sent += match parcels {
            [parcel] => (parcel.len() * (self.count - 1)) as u64,
            parcels => parcels.iter().map(|parcel| parcel.len() as u64).sum(),
        };
        link.exchange(parcels)
    }
}

impl Drop for Link {
    /// Says that the search is over. Without that, the others end theirs, too.
    fn drop(&mut self) {
        if !thread::panicking() {
            let _they_ended_first = self.stream.get_ref().write_all(&0_u64.to_le_bytes());
        }
    }
}

impl Link {
    fn exchange(&mut self, parcels: &[Vec<u8>]) -> Result<Vec<Vec<u8>>, Lost> {
        let begun = Instant::now();
        let mut message = (parcels.len() as u64).to_le_bytes().to_vec();
        for parcel in parcels {
            message.extend_from_slice(&(parcel.len() as u64).to_le_bytes());
            message.extend_from_slice(parcel);
        }
        // If this is read no more, the reason can still be read.
        let _read_below = self.stream.get_ref().write_all(&message);
        let received = (0..self.count()?).map(|_| self.parcel()).collect();
        self.waited += begun.elapsed();
        received
    }

    fn number(&mut self) -> io::Result<usize> {
        let mut bytes = [0; 8];
        self.stream.read_exact(&mut bytes)?;
        usize::try_from(u64::from_le_bytes(bytes)).map_err(io::Error::other)
    }

    /// Reads the number of processes. In its place there may be the reason why the search ends early.
    fn count(&mut self) -> Result<usize, Lost> {
        match self.number()? {
            0 => Err(Lost(String::from_utf8_lossy(&self.parcel()?).into_owned())),
            count => Ok(count),
        }
    }

    fn parcel(&mut self) -> Result<Vec<u8>, Lost> {
        let mut parcel = vec![0; self.number()?];
        self.stream.read_exact(&mut parcel)?;
        Ok(parcel)
    }
}

fn encoded(said: &impl Serialize) -> Vec<u8> {
    postcard::to_vec(said).expect("numbers and text can always be encoded")
}

fn decoded<T: DeserializeOwned>(said: &[u8]) -> Result<T, Lost> {
    postcard::from_bytes(said).map_err(|_| Lost("another process runs a different program".to_owned()))
}
