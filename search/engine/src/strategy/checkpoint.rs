//! Checkpoints of a search on disk.
//!
//! The folder has two files. `states` only grows. `checkpoint` says how much of it counts, and has everything else that is
//! needed; it is replaced as a whole, so there is a complete one at any moment. The tables of components are not saved:
//! they follow from the steps that were worked out, in this order, so these are worked out again.
//!
//! `checkpoint` is a sequence of postcard values: the [`Identity`]; since version 2 the [`Mode`] and the hash of all steps; the
//! difference that ended symmetry; the [`Tables`] and the progress of the search, if there is any. A checksum follows.
//! Since version 3, the hash of the steps covers shared budgets and the steps of monitors. Since version 4, the progress of a plain
//! search ends with a hash of the pruned states. Since version 5, a reduced search knows only the own events that some state has enabled.
//! Since version 6, links that consume messages have symmetry. Since version 7, a plain search finds its representatives by sorting.
//! Since version 8, a search has all step invariants of its lab, and checks the end states of its model.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, BufWriter, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use framework::model::CrashPoints;
use framework::testing::{Local, guard};
use postcard::SerializerError;
use postcard::ser_flavors::Flavor;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::{Xxh3, xxh3_64};

use crate::config::Config;
use crate::model::state::State;
use crate::settings::Settings;
use crate::storage::disk::{CHECKPOINT, Disk, DiskError, STATES};
use crate::storage::space::{Miss, Space};
use crate::storage::visited::{Section, Store};
use crate::strategy::engine::{Engine, Learned};
use crate::strategy::exhaustive::plan::{Mode, Plan};

/// The next checkpoint, while it is written. The folder may have files of the user, so the name is ours alone.
const UNFINISHED: &str = "checkpoint.everyorder-tmp";

/// Changes with the format of the files.
const VERSION: u32 = 8;

/// The end of the settings of a search with crashes that versions before 8 did not try.
const MORE_CRASHES: &str = ", more crashes";

/// More than the bytes of any identity.
const IDENTITY_BYTES: u64 = 1 << 20;

/// The files of a search.
pub(crate) struct Files {
    folder: PathBuf,
    pub(crate) store: Arc<Store>,
    _lock: Lock,
    identity: Identity,
    interval: Duration,
    saved: Instant,
    /// The size of the search when this process last saved it.
    saved_size: Size,
    /// The changes to the tables up to the last checkpoint.
    learned: Vec<Section>,
    /// The sum of the hashes of the states after the steps among them that monitors and outboxes have seen.
    shown: u64,
    /// The reductions that the search in the folder uses.
    pub(crate) plan: Plan,
    /// The checkpoint to resume from.
    last: Option<Checkpoint>,
    /// Whether the stored progress was given up, because it lacks crashes.
    pub(crate) lacked_crashes: bool,
}

/// The measures of a search whose limits end it within a round.
#[derive(Default)]
struct Size {
    states: u64,
    table_bytes: u64,
}

/// The lock on the file of states. Closing the file would not release it while a child that another thread has just forked has a copy.
struct Lock(File);

impl Drop for Lock {
    fn drop(&mut self) {
        let _released_at_exit = self.0.unlock();
    }
}

/// Everything on which the states, their order and the findings of a search depend.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Identity {
    version: u32,
    /// Unused; versions 1 and 2 have a hash of the program's file.
    program: u64,
    starts: u64,
    settings: String,
}

/// The recipe for the tables of components.
#[derive(Serialize, Deserialize)]
struct Tables {
    /// The end of the part of `states` that counts.
    end: u64,
    learned: Vec<Section>,
    /// The hash of the components that follow from them.
    components: u64,
}

/// A checkpoint that was read.
struct Checkpoint {
    tables: Tables,
    /// The hash of all known steps. Version 1 has none.
    steps: Option<u64>,
    version: u32,
    search: Vec<u8>,
}

/// The progress that a search has saved.
pub(crate) struct Resumed<T> {
    pub(crate) search: T,
    /// The hash of the pruned states, if the checkpoint has one.
    pub(crate) pruned: Option<u64>,
    /// The number of replayed steps whose handlers are faulty.
    pub(crate) faults: usize,
}

impl Files {
    /// Opens the folder of a search. `plan` is the one with which a new search begins.
    pub(crate) fn open(
        disk: &Disk,
        starts: &[State],
        settings: &Config,
        plan: Plan,
    ) -> Result<Self, DiskError> {
        let folder = disk.folder.clone();
        let io = |path: &Path| {
            let path = path.to_owned();
            move |error| DiskError::io(&path, error)
        };
        let (states, checkpoint) = (folder.join(STATES), folder.join(CHECKPOINT));
        if disk.resume && !checkpoint.exists() {
            return Err(DiskError::Missing(folder));
        }
        if !disk.resume {
            refuse_foreign(&states, &checkpoint)?;
        }
        fs::create_dir_all(&folder).map_err(io(&folder))?;
        let file = OpenOptions::new().read(true).write(true).create(true).truncate(false).open(&states);
        let file = file.map_err(io(&states))?;
        match file.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => return Err(DiskError::InUse(folder)),
            Err(TryLockError::Error(error)) => return Err(DiskError::io(&states, error)),
        }
        let lock = Lock(file.try_clone().map_err(io(&states))?);
        if !disk.resume && disk.has_progress() {
            return Err(DiskError::Occupied(folder));
        }
        let mut identity = Identity::of(starts, settings, plan.mode != Mode::Plain);
        let stored = disk.resume.then(|| read(&folder, &checkpoint, &mut identity, settings)).transpose()?;
        let lacked_crashes = matches!(stored, Some(None));
        let (plan, last) = stored.flatten().unwrap_or((plan, None));
        let end = last.as_ref().map_or(0, |last| last.tables.end);
        let len = file.metadata().map_err(io(&states))?.len();
        if len < end {
            return Err(DiskError::Damaged(states));
        }
        if len > end && last.is_some() {
            // Written after the checkpoint.
            file.set_len(end).map_err(io(&states))?;
        }
        let mut files = Self {
            folder,
            store: Arc::new(Store::new(states, file, end)),
            _lock: lock,
            identity,
            interval: disk.interval,
            saved: Instant::now(),
            saved_size: Size::default(),
            learned: Vec::new(),
            shown: 0,
            plan,
            last,
            lacked_crashes,
        };

        // Its states are stored by their representatives, so such a search has to keep them, and its version with them.
        if settings.symmetry && files.last.as_ref().is_some_and(|last| last.version < 7) {
            files.identity.version = 6;
        }
        let lacks_symmetry =
            files.last.as_ref().is_some_and(|last| last.version < 6) && starts[0].links().consume();
        if settings.symmetry && lacks_symmetry {
            files.plan.difference = Some("an earlier release began this search without it".to_owned());
        }

        // Such a search may have continued with impossible objects.
        let has_speculated = files.plan.mode == Mode::Reduced && starts[0].has_views();
        files.last.take_if(|last| has_speculated && last.version < 5);
        match files.last {
            None if len == 0 => files.write(None, 0, &())?,
            None => files.begin_again(files.plan.clone())?,
            Some(_) => {}
        }
        Ok(files)
    }

    /// Returns whether a search with symmetry may find its representatives by sorting.
    pub(crate) fn allows_sorting(&self) -> bool {
        self.identity.version >= 7
    }

    /// Empties the files, so that the search can begin again with another plan.
    pub(crate) fn begin_again(&mut self, plan: Plan) -> Result<(), DiskError> {
        (self.plan, self.learned, self.shown) = (plan, Vec::new(), 0);
        self.saved_size = Size::default();
        // In this order: a process that ends in between leaves a checkpoint that needs nothing of the other file.
        self.write(None, 0, &())?;
        self.store.clear()
    }

    /// Writes a checkpoint: the engine's tables, and the progress of a search with so many states.
    pub(crate) fn save(
        &mut self,
        engine: &mut Engine<'_>,
        states: u64,
        search: &impl Serialize,
    ) -> Result<(), DiskError> {
        self.saved_size = Size { states, table_bytes: engine.space.bytes() };
        let learned = engine.learned.replace(Vec::new()).unwrap_or_default();
        learned.iter().for_each(|learned| self.note(&engine.space, learned));
        let learned = postcard::to_vec(&learned).expect("numbers can be serialized");
        self.learned.push(self.store.append(&learned)?);
        self.store.sync()?;
        let tables = Tables {
            end: self.store.end(),
            learned: self.learned.clone(),
            components: hash_of_tables(&engine.space),
        };
        self.write(Some(tables), self.hash_of_rules(&engine.space), search)
    }

    fn note(&mut self, space: &Space, learned: &Learned) {
        if let Learned::Shown(ids, node, event, successor) = learned {
            let mut after = ids.clone();
            let panics = !space.advance(&mut after, *node, *event, *successor);
            let step = space.hash_of(ids).rotate_left(1) ^ space.hash_of(&after) ^ u64::from(panics);
            self.shown = self.shown.wrapping_add(xxh3_64(&step.to_le_bytes()));
        }
    }

    /// Returns a hash of all that decides which steps a state has, and where they lead.
    fn hash_of_rules(&self, space: &Space) -> u64 {
        let mut hash = Xxh3::with_seed(hash_of_steps(space) ^ self.shown);
        for action in space.nodes.iter().flat_map(|node| node.locals[0].local.actions()) {
            hash.update(&action.shared_budget().map_or(u64::MAX, u64::from).to_le_bytes());
        }
        hash.digest()
    }

    /// Rebuilds the engine's tables from the last checkpoint, if there is one. Every handler runs again on the same inputs, and
    /// must have the same effect.
    pub(crate) fn resume<T: DeserializeOwned>(
        &mut self,
        engine: &mut Engine<'_>,
    ) -> Result<Option<Resumed<T>>, DiskError> {
        engine.learned = Some(Vec::new());
        let Some(Checkpoint { tables, steps, version, search }) = self.last.take() else {
            return Ok(None);
        };
        let is_outdated = version < 3 && !engine.settings.monitors.is_empty();
        let changed = |files: &Self| if is_outdated { files.outdated() } else { files.other_handlers() };
        let (mut bytes, mut faults) = (Vec::new(), 0);
        for section in &tables.learned {
            self.store.read(*section, &mut bytes)?;
            let learned: Vec<Learned> =
                postcard::from_bytes(&bytes).map_err(|_| DiskError::Damaged(self.folder.join(STATES)))?;
            for learned in learned {
                faults += replay(engine, &learned).ok_or_else(|| changed(self))?;
                self.note(&engine.space, &learned);
            }
        }
        let space = &engine.space;
        let expected = if version < 3 { hash_of_steps(space) } else { self.hash_of_rules(space) };
        if hash_of_tables(space) != tables.components || steps.is_some_and(|steps| steps != expected) {
            return Err(changed(self));
        }
        self.learned = tables.learned;
        let (search, rest) = postcard::take_from_bytes(&search)
            .map_err(|_| DiskError::Damaged(self.folder.join(CHECKPOINT)))?;
        Ok(Some(Resumed { search, pruned: postcard::from_bytes(rest).ok(), faults }))
    }

    /// Returns the error for a checkpoint that the handlers contradict.
    pub(crate) fn other_handlers(&self) -> DiskError {
        let difference = "a handler does not do the same as before; it was changed, or it is not a function of the node and the event. Or a monitor or the budget of an action was changed";
        DiskError::Different { folder: self.folder.clone(), difference: difference.to_owned() }
    }

    /// Returns the error for a checkpoint that lacks states with clients that begin late.
    fn outdated(&self) -> DiskError {
        let difference = "an earlier release wrote it, whose monitors took all first commands for concurrent, so it lacks states; or a handler was changed. Start a new search in another folder";
        DiskError::Different { folder: self.folder.clone(), difference: difference.to_owned() }
    }

    /// Returns the error for a checkpoint that the predicates contradict.
    pub(crate) fn other_predicates(&self) -> DiskError {
        let difference = "an invariant, goal or prune judges a visited state differently than before";
        DiskError::Different { folder: self.folder.clone(), difference: difference.to_owned() }
    }

    /// Returns whether a search with so many states should be saved, now that it is between two rounds. `stops` says whether it ends here.
    pub(crate) fn is_due(&self, engine: &Engine<'_>, states: u64, stops: bool) -> bool {
        !engine.begins_again()
            && (stops || self.saved.elapsed() >= self.interval || self.nears_limit(engine, states))
    }

    /// Returns whether a checkpoint is due before the limit on states or on the tables. These end a search within a round, where it cannot
    /// be saved. So from a sixteenth of a limit on, it is saved whenever its size has doubled or the rest has halved.
    pub(crate) fn nears_limit(&self, engine: &Engine<'_>, states: u64) -> bool {
        let nears = |saved: u64, now: u64, limit: u64| {
            let rest = limit.saturating_sub(now);
            now >= limit / 16 && now > saved && now - saved >= saved.min(rest)
        };
        engine.settings.max_states.is_some_and(|max| nears(self.saved_size.states, states, max))
            || nears(self.saved_size.table_bytes, engine.space.bytes(), engine.max_tables())
    }

    /// Replaces the last checkpoint.
    fn write(
        &mut self,
        tables: Option<Tables>,
        steps: u64,
        search: &impl Serialize,
    ) -> Result<(), DiskError> {
        let checkpoint =
            (&self.identity, (&self.plan.mode, Some(steps)), (&self.plan.difference, tables), search);
        let (path, new) = (self.folder.join(CHECKPOINT), self.folder.join(UNFINISHED));
        // Streamed, because that of a reduced search has all states.
        let written = File::create(&new).and_then(|file| {
            let out = Written(BufWriter::new(Hashing { file, hash: Xxh3::new() }));
            let Hashing { mut file, hash } =
                postcard::serialize_with_flavor(&checkpoint, out).map_err(|error| match error {
                    SerializerError::PushError(error) | SerializerError::FinalizeError(error) => error,
                    other => io::Error::other(other),
                })?;
            file.write_all(&hash.digest().to_le_bytes())?;
            file.sync_data()
        });
        written.map_err(|error| DiskError::io(&new, error))?;
        host::os::files::replace(&new, &path).map_err(|error| DiskError::io(&path, error))?;
        self.saved = Instant::now();
        Ok(())
    }
}

/// Refuses files that have the names of ours, and that no search has written.
fn refuse_foreign(states: &Path, checkpoint: &Path) -> Result<(), DiskError> {
    let foreign = match fs::read(checkpoint) {
        Ok(bytes) => without_checksum(&bytes).is_none().then_some(checkpoint),
        // A search writes its first checkpoint before any state.
        Err(_) if !checkpoint.exists() => {
            fs::metadata(states).is_ok_and(|file| file.len() > 0).then_some(states)
        }
        Err(_) => Some(checkpoint),
    };
    foreign.map_or(Ok(()), |path| Err(DiskError::Foreign(path.to_owned())))
}

/// Returns the content of a checkpoint, if its checksum is right.
fn without_checksum(bytes: &[u8]) -> Option<&[u8]> {
    let (content, checksum) = bytes.split_last_chunk()?;
    (u64::from_le_bytes(*checksum) == xxh3_64(content)).then_some(content)
}

/// Removes the properties that a checkpoint of an earlier release lacks: its defaults had fewer.
pub fn keep_stored_properties(disk: &Disk, config: &mut Config) {
    // Any problem with the file is reported when the search opens it.
    let mut beginning = Vec::new();
    let file = File::open(disk.folder.join(CHECKPOINT)).ok().filter(|_| disk.resume);
    let read = file.and_then(|file| file.take(IDENTITY_BYTES).read_to_end(&mut beginning).ok());
    let stored = read.and_then(|_| postcard::from_bytes::<Identity>(&beginning).ok());
    let Some(stored) = stored.filter(|stored| stored.version < 8) else { return };
    let renamed = stored.clone().with_present_names(config);
    let is_stored = |name: String| stored.settings.contains(&name) || renamed.settings.contains(&name);

    let settings = &mut config.settings;
    settings.invariants.retain(|invariant| is_stored(format!("{invariant:?}")));
    settings.step_invariants.retain(|invariant| is_stored(format!("{invariant:?}")));
    if stored.settings.contains(", stuck: None, ") {
        settings.stuck = None;
    }
}

/// Reads a checkpoint of a search with this identity, and the plan of that search. Returns `None` if it lacks crashes.
fn read(
    folder: &Path,
    path: &Path,
    identity: &mut Identity,
    config: &Config,
) -> Result<Option<(Plan, Option<Checkpoint>)>, DiskError> {
    let bytes = fs::read(path).map_err(|error| DiskError::io(path, error))?;
    let damaged = || DiskError::Damaged(path.to_owned());
    let bytes = without_checksum(&bytes).ok_or_else(damaged)?;

    // Other versions may have other fields, but all begin with their identity.
    let (mut found, rest): (Identity, &[u8]) = postcard::take_from_bytes(bytes).map_err(|_| damaged())?;
    // A user's own property may have what was once the name of another.
    if found.settings != identity.settings {
        found = found.with_present_names(config);
    }
    let lacks_crashes =
        found.version < 8 && identity.settings.strip_suffix(MORE_CRASHES) == Some(&found.settings);
    if lacks_crashes {
        found.settings.push_str(MORE_CRASHES);
    }
    if let Some(difference) = found.difference(identity) {
        return Err(DiskError::Different { folder: folder.to_owned(), difference });
    }

    // The search keeps its properties, also after its next checkpoint.
    if found.version < 8 {
        identity.version = 7;
    }
    if lacks_crashes {
        return Ok(None);
    }

    let ((mode, steps), rest) = match found.version {
        1 => ((Mode::Plain, None), rest),
        _ => postcard::take_from_bytes(rest).map_err(|_| damaged())?,
    };
    let ((difference, tables), search): ((_, Option<Tables>), _) =
        postcard::take_from_bytes(rest).map_err(|_| damaged())?;
    let last =
        tables.map(|tables| Checkpoint { tables, steps, version: found.version, search: search.to_vec() });
    Ok(Some((Plan { mode, difference }, last)))
}

impl Identity {
    fn of(starts: &[State], settings: &Config, reduce: bool) -> Self {
        let mut hash = Xxh3::new();
        for start in starts {
            hash.update(&start.depth().to_le_bytes());
            // A state without canonical bytes has already ended the search.
            hash.update(&start.encode().unwrap_or_default());
        }
        let capacity = settings.capacity.map(|capacity| format!(", capacity {}", capacity.messages));
        let crashes = if has_more_crashes(&starts[0], settings) { MORE_CRASHES } else { "" };
        Self {
            version: VERSION,
            program: 0,
            starts: hash.digest(),
            settings: settings_text(settings, reduce) + &capacity.unwrap_or_default() + crashes,
        }
    }

    /// Replaces the former names of properties: the one of the framework, and those of a lab.
    fn with_present_names(self, config: &Config) -> Self {
        let settings = self
            .settings
            .replace("clients got the expected results", framework::testing::predicate::results_ok().name());
        Self { settings: config.renamer.map(|rename| rename(&settings)).unwrap_or(settings), ..self }
    }

    /// Returns the difference to the search that wants to continue this one.
    fn difference(&self, other: &Self) -> Option<String> {
        let difference = if self.version > other.version {
            "a later version of this program began it"
        } else if self.starts != other.starts {
            "it began in another state"
        } else if self.settings != other.settings {
            "its settings were different"
        } else {
            return None;
        };
        Some(difference.to_owned())
    }
}

/// Returns whether a search has crashes that versions before 8 lacked: before a send, before the first write of an `init`, or at an open
/// choice while it looks for deadlocks.
fn has_more_crashes(start: &State, settings: &Config) -> bool {
    let chooses = start.locals.iter().any(|local| local.node.may_choose());
    let is_in_init = start.depth() == 0 && !start.init_crashes(settings).is_empty();
    let is_at_choice = !settings.faults.is_off() && chooses && settings.stuck.is_some();
    is_at_choice
        || settings.faults.can_crash(start) && (settings.crash_points == CrashPoints::All || is_in_init)
}

/// Encodes the settings that must not change when a search is resumed. Stored checkpoints have these bytes, including the
/// placeholders for the budgets, which may change.
fn settings_text(settings: &Settings, reduce: bool) -> String {
    let Settings { invariants, step_invariants, monitors, goals, prunes, stuck, delivery, .. } = settings;
    let Settings { commutation, symmetry, max_goal_states, .. } = settings;
    let faults = settings.faults.checkpoint_text();
    let reduce = if reduce { ", reduce" } else { "" };
    format!(
        "Settings {{ invariants: {invariants:?}, step_invariants: {step_invariants:?}, monitors: {monitors:?}, \
         goals: {goals:?}, prunes: {prunes:?}, stuck: {stuck:?}, delivery: {delivery:?}, faults: {faults}, \
         max_depth: None, max_states: None, max_time: None, max_memory: None, threads: None, .. }}, \
         {commutation}, {symmetry}, {max_goal_states}{reduce}"
    )
}

/// Lets postcard write to a file.
struct Written(BufWriter<Hashing>);

impl Flavor for Written {
    type Output = Hashing;
    type PushError = io::Error;
    type FinalizeError = io::Error;

    fn try_extend(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.write_all(bytes)
    }

    fn try_push(&mut self, byte: u8) -> io::Result<()> {
        self.0.write_all(&[byte])
    }

    fn finalize(self) -> io::Result<Hashing> {
        Ok(self.0.into_inner()?)
    }
}

/// Hashes what is written to a file.
struct Hashing {
    file: File,
    hash: Xxh3,
}

impl Write for Hashing {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write_all(bytes)?;
        self.hash.update(bytes);
        Ok(bytes.len())
    }
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns a hash of all components in the order of their numbers.
fn hash_of_tables(space: &Space) -> u64 {
    let mut hash = Xxh3::new();
    for node in &space.nodes {
        for component in node.components.hashes() {
            hash.update(&component.to_le_bytes());
        }
        hash.update(&node.components.len().to_le_bytes());
    }
    hash.digest()
}

/// Returns a hash of all known steps. A changed handler may connect the same components differently.
fn hash_of_steps(space: &Space) -> u64 {
    let mut hash = Xxh3::new();
    for (node, layout) in space.nodes.iter().zip(&space.layouts) {
        for id in (0..).take(node.components.len()) {
            node.components.for_each_successor(layout, id, |event, successor| {
                hash.update([id, event.number(), successor].map(u32::to_le_bytes).as_flattened());
            });
        }
    }
    space.residual_hashes().chain(space.sends_hashes()).for_each(|part| hash.update(&part.to_le_bytes()));
    hash.digest()
}

/// Returns whether a crash in a handler has an effect. If a resumed search has not taken such a step, the handler was changed: the
/// replay compares only the steps that the checkpoint knows.
pub(crate) fn is_crash_point(space: &Space, Miss { node, component, event }: Miss) -> bool {
    let node = node as usize;
    let (before, event) =
        (&space.nodes[node].locals[space.local_of(node, component) as usize], space.event(node, event));
    let has_no_effect = || {
        let mut after = Local::clone(&before.local);
        let applied = after.apply_among(event.node(), event.transition(), space.crash_points);
        applied.is_ok_and(|applied| applied.sent.is_empty())
            && after.encode().is_ok_and(|bytes| *bytes == *before.bytes)
    };
    // A panic is that of the whole handler, which is a step of its own.
    guard::catch(has_no_effect) == Ok(false)
}

/// Repeats a change to the tables. Returns the number of faulty steps, or `None` if the change no longer fits.
fn replay(engine: &mut Engine<'_>, learned: &Learned) -> Option<usize> {
    let space = &mut engine.space;
    match *learned {
        Learned::Steps(ref misses) => {
            misses.iter().all(|miss| space.has_step(*miss)).then_some(())?;
            let faults = space.resolve(misses, &mut engine.pool, engine.settings.handler_time);
            let is_fatal = faults.iter().any(|fault| fault.kind.ends_at_once());
            (!is_fatal && space.difference().is_none()).then_some(faults.len())
        }
        Learned::Shown(ref ids, node, event, successor) => {
            let has = |component| space.has_step(Miss { node: node as u32, component, event });
            (has(ids[node])
                && has(successor)
                && space.has_residuals(ids)
                && space.has_outboxes(ids)
                && space.has_zone(ids))
            .then_some(())?;
            // The reduction also tries steps on which a monitor panics. Which ones do is part of the hash of the rules.
            _ = space.learn_step(ids, node, event, successor);
            Some(0)
        }
        Learned::Bare(node, component) => {
            ((component as usize) < space.nodes[node].components.len()).then_some(())?;
            space.bare(node, component);
            Some(0)
        }
    }
}

#[cfg(test)]
mod tests {
    use framework::Address;
    use framework::testing::{HistoryVariable, Outcome, Predicate, StepPredicate};

    use super::*;

    /// A change of these texts, even by the `Debug` of a part, makes stored checkpoints unusable.
    #[test]
    fn settings_have_the_bytes_of_stored_checkpoints() {
        let mut settings = Settings::default().max_states(7).threads(2);
        assert_eq!(
            settings_text(&settings, false),
            "Settings { invariants: [], step_invariants: [], monitors: [], goals: [], prunes: [], stuck: None, \
             delivery: Delivery { links: {}, senders: {}, receivers: {}, network: true, node_timers: {}, timers: true }, \
             faults: Faults { crashes: 0, restarts: 0, nodes: {} }, \
             max_depth: None, max_states: None, max_time: None, max_memory: None, threads: None, .. }, true, false, 1"
        );

        settings.invariants.push(Predicate::holds("safe", |_| true));
        settings.step_invariants.push(StepPredicate::new("steady", |_| Outcome::holds()));
        settings
            .monitors
            .push(HistoryVariable::new((), |(), _| {}).invariant("orderly", |(), _| Outcome::holds()));
        settings.stuck = Some(vec![Predicate::holds("done", |_| true)]);
        settings.delivery.link(Address::server(1), Address::client(1), false);
        settings.faults.crashes(2).restarts(1).only_servers(&[Address::server(3)]);
        assert_eq!(
            settings_text(&settings, true),
            "Settings { invariants: [Predicate(safe)], step_invariants: [StepPredicate(steady)], \
             monitors: [Monitor(orderly)], goals: [], prunes: [], stuck: Some([Predicate(done)]), \
             delivery: Delivery { links: {(server1, client1): false}, senders: {}, receivers: {}, network: true, \
             node_timers: {}, timers: true }, \
             faults: Faults { crashes: 2, restarts: 1, nodes: {server3: true}, spares_other_servers: true }, \
             max_depth: None, max_states: None, max_time: None, max_memory: None, threads: None, .. }, true, false, 1, reduce"
        );
    }
}
