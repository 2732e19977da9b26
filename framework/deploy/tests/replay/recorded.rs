//! A run in this process that is recorded like one of real processes: batches, torn ends, crashes, and messages that are lost
//! or late. It draws everything from a seed.

use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, File};
use std::path::Path;

use deploy::{Batch, Change, Event, Header, LogReader, LogWriter};
use framework::Address;
use framework::testing::{Lab, LabOptions, Local, Payload, Sent, Stimulus};

/// A message on its way.
struct Parcel {
    event: Event,
    from: Address,
    message: Payload,
}

/// A node with its log.
struct Process {
    node: Address,
    made: Local,
    local: Local,
    log: LogWriter,
    start: u64,
    sent: u64,
    inbox: VecDeque<Parcel>,
    saved: Vec<u8>,
    /// The number of changes of `saved` so far, and the length of the log after the last of them.
    changes: u64,
    safe: u64,
}

/// A cluster whose nodes take turns.
pub(crate) struct Cluster {
    chance: u64,
    dir: std::path::PathBuf,
    header: Header,
    processes: BTreeMap<Address, Process>,
    /// The number of events so far.
    pub(crate) events: u64,
}

impl Cluster {
    /// Starts the nodes of a lab, without its clients.
    pub(crate) fn start(dir: &Path, lab: &dyn Lab, options: &LabOptions, seed: u64) -> Self {
        let mut options = options.clone();
        for own in lab.options() {
            options.own.entry(own.name.to_owned()).or_insert_with(|| own.default.to_owned());
        }
        let scenario = lab.scenario(&options).unwrap();
        let header = Header {
            lab: lab.name().to_owned(),
            options,
            node: Address::server(1),
            program: 0,
            start: 1,
            saved: 0,
            durable: None,
        };
        let servers = scenario.system.nodes().filter(|(_, node)| node.as_worker().is_none());
        let processes = servers.map(|(node, any)| {
            let folder = dir.join(node.to_string());
            fs::create_dir_all(&folder).unwrap();
            let log = LogWriter::create(&folder, &Header { node, ..header.clone() }).unwrap();
            let made = Local::new(any.boxed());
            let (local, inbox, saved, safe) = (made.clone(), VecDeque::new(), Vec::new(), log.len());
            let process =
                Process { node, made, local, log, start: 1, sent: 0, inbox, saved, changes: 0, safe };
            (node, process)
        });
        let processes = processes.collect();
        let mut cluster =
            Self { chance: seed.wrapping_mul(2) + 1, dir: dir.to_owned(), header, processes, events: 0 };
        for node in cluster.nodes() {
            cluster.batch(node, |process| vec![(Event::Init, process.handle(Stimulus::Init))]);
        }
        cluster
    }

    /// The addresses of the nodes.
    pub(crate) fn nodes(&self) -> Vec<Address> {
        self.processes.keys().copied().collect()
    }

    /// A number below `end`.
    pub(crate) fn draw(&mut self, end: u64) -> u64 {
        self.chance ^= self.chance << 13;
        self.chance ^= self.chance >> 7;
        self.chance ^= self.chance << 17;
        (self.chance >> 11) % end
    }

    /// Sends a message of a client to all nodes.
    pub(crate) fn request(&mut self, from: Address, message: &Payload) {
        for process in self.processes.values_mut() {
            let event = Event::Request { from, message: message.bytes().to_vec() };
            process.inbox.push_back(Parcel { event, from, message: message.clone() });
        }
    }

    /// Lets each node handle what has arrived, in batches; one that has nothing to do fires a timer.
    pub(crate) fn turn(&mut self) {
        for node in self.nodes() {
            let (most, which) = (usize::try_from(self.draw(8)).unwrap(), self.draw(100));
            self.batch(node, |process| {
                let mut handled = Vec::new();
                if process.inbox.is_empty() || which == 0 {
                    let fireable: Vec<_> = process.local.timers.fireable().into_iter().cloned().collect();
                    if let Some(timer) = fireable.get(usize::try_from(which).unwrap() % fireable.len().max(1))
                    {
                        let queue = process.local.timers.as_slice();
                        let place = queue.iter().position(|other| other == timer).unwrap();
                        let event = Event::Fire { place: u32::try_from(place).unwrap() };
                        handled.push((event, process.handle(Stimulus::from(timer))));
                    }
                }
                for _ in 0..most {
                    let Some(Parcel { event, from, message }) = process.inbox.pop_front() else { break };
                    handled.push((event, process.handle(Stimulus::Message { from, message: &message })));
                }
                handled
            });
        }
    }

    /// Kills a node after the end of its log is lost. `cut` chooses the new length: from the end of the last record that had to be
    /// saved to the present end, if the disk keeps its promise.
    pub(crate) fn cut(&mut self, node: Address, cut: impl FnOnce(u64, u64) -> u64) {
        let process = self.processes.get_mut(&node).unwrap();
        let path = process.log.path();
        File::options()
            .write(true)
            .open(path)
            .unwrap()
            .set_len(cut(process.safe, process.log.len()))
            .unwrap();
        let mut log = LogReader::open(path).unwrap();
        log.by_ref().for_each(|batch| drop(batch.unwrap()));
        (process.saved, process.changes) = (log.durable().unwrap_or_default().to_vec(), log.saved());
        self.kill(node);
    }

    /// Writes an event into the log of a node that it did not handle.
    pub(crate) fn forge(&mut self, node: Address, event: Event) {
        let log = &mut self.processes.get_mut(&node).unwrap().log;
        log.append(&Batch { time: self.events, events: vec![event], change: None }).unwrap();
    }

    /// Kills a node and starts it again.
    pub(crate) fn kill(&mut self, node: Address) {
        let process = self.processes.get_mut(&node).unwrap();
        process.start += 1;
        process.sent = 0;
        process.inbox.clear();
        let durable = (!process.saved.is_empty()).then(|| process.saved.clone());
        let (start, saved) = (process.start, process.changes);
        let header = Header { node, start, saved, durable: durable.clone(), ..self.header.clone() };
        process.log = LogWriter::create(&self.dir.join(node.to_string()), &header).unwrap();
        process.safe = process.log.len();
        process.local = process.made.clone();
        process.local.up = false;
        process.local.durable = durable.map(Payload::raw);
        self.batch(node, |process| vec![(Event::Restart, process.handle(Stimulus::Restart))]);
    }

    /// Handles events, writes the log, and then sends.
    fn batch(&mut self, node: Address, run: impl FnOnce(&mut Process) -> Vec<(Event, Vec<Sent>)>) {
        let process = self.processes.get_mut(&node).unwrap();
        let handled = run(process);
        self.events += handled.len() as u64;
        let new = process.local.durable.as_ref().map(|durable| durable.bytes().to_vec()).unwrap_or_default();
        let change = (new != process.saved).then(|| Change::between(&process.saved, &new));
        process.saved = new;
        let (events, sent): (Vec<_>, Vec<_>) = handled.into_iter().unzip();
        if events.is_empty() {
            return;
        }
        let is_changed = change.is_some();
        process.log.append(&Batch { time: self.events, events, change }).unwrap();
        if is_changed {
            (process.changes, process.safe) = (process.changes + 1, process.log.len());
        }
        let (start, saved) = (process.start, process.changes);
        let mut parcels = Vec::new();
        for (to, message) in sent.into_iter().flatten() {
            process.sent += 1;
            let event = Event::Deliver { from: node, start, number: process.sent, saved };
            parcels.push((to, Parcel { event, from: node, message }));
        }
        for (to, parcel) in parcels {
            let (lost, late) = (self.draw(50) == 0, self.draw(20) == 0);
            if let Some(receiver) = self.processes.get_mut(&to).filter(|_| !lost) {
                let end = receiver.inbox.len();
                receiver.inbox.insert(if late { end / 2 } else { end }, parcel);
            }
        }
    }
}

impl Process {
    fn handle(&mut self, stimulus: Stimulus<'_>) -> Vec<Sent> {
        self.local.handle_unsaved(self.node, stimulus).unwrap().sent
    }
}
