//! Tests a view: histories that it merges must react alike to every input that the search tried on it.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use framework::testing::{AnyEffect, HandlerFault, Payload, guard};

use crate::foreign::adapter::Foreign;
use crate::foreign::history::{History, Input};
use crate::foreign::object;
use crate::foreign::shared::Shared;

/// The outcome of the audit of all views. It looks one input ahead, so it is a test and not a proof.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Audit {
    /// The number of times that two merged histories got the same input.
    pub comparisons: u64,
    /// Whether comparisons were left out for lack of memory or time.
    pub sampled: bool,
    /// Two histories with the same view, and an input that distinguishes them.
    pub difference: Option<HandlerFault>,
}

/// The estimated bytes of a row, of a map entry, and of one input in a history.
const ROW_BYTES: usize = 1024;
const ENTRY_BYTES: usize = 96;
const LINK_BYTES: usize = size_of::<History>() + 16;

/// A prime above any number of pairs that fits into a ledger, so that its multiples permute them.
const STRIDE: u128 = (1 << 61) - 1;

/// The histories and the inputs of one view. Keys depend only on content, and so does the audit's order.
#[derive(Default)]
struct Row {
    histories: BTreeMap<(usize, u64), Arc<History>>,
    inputs: BTreeMap<u64, Input>,
    bytes: usize,
}

impl Row {
    fn add(&mut self, history: Arc<History>) {
        // Charged in full, since the ledger may become the last owner of its prefixes.
        let bytes = ENTRY_BYTES + history.len * LINK_BYTES;
        if self.histories.insert((history.len, history.digest), history).is_none() {
            self.bytes += bytes;
        }
    }
}

#[derive(Default)]
struct Rows {
    by_view: BTreeMap<u128, Row>,
    bytes: usize,
}

/// The merges of one node. When it is full it halves the range of hashes that it keeps, which leaves the same sample in
/// whatever order threads arrive.
pub(crate) struct Ledger {
    rows: Mutex<Rows>,
    /// The leading zeros that the hash of a view needs.
    zeros: AtomicU32,
    max_bytes: usize,
}

impl Ledger {
    pub(crate) fn new(max_bytes: usize) -> Self {
        Self { rows: Mutex::default(), zeros: AtomicU32::new(0), max_bytes }
    }

    fn lock(&self) -> MutexGuard<'_, Rows> {
        self.rows.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn keeps(&self, view: u128) -> bool {
        view.leading_zeros() >= self.zeros.load(Ordering::Relaxed)
    }

    fn update(&self, view: u128, change: impl FnOnce(&mut Row)) {
        // Asked again under the lock, since the range may have shrunk.
        let Some(mut rows) = self.keeps(view).then(|| self.lock()).filter(|_| self.keeps(view)) else {
            return;
        };
        let row = rows.by_view.entry(view).or_default();
        let before = row.bytes;
        row.bytes = before.max(ROW_BYTES);
        change(row);
        rows.bytes += row.bytes - before;
        while rows.bytes > self.max_bytes {
            self.zeros.fetch_add(1, Ordering::Relaxed);
            rows.by_view.retain(|view, _| self.keeps(*view));
            rows.bytes = rows.by_view.values().map(|row| row.bytes).sum();
        }
    }

    pub(crate) fn reached(&self, view: u128, history: impl FnOnce() -> Arc<History>) {
        self.update(view, |row| row.add(history()));
    }

    pub(crate) fn tried(&self, after: &History, input: &Input) {
        self.update(after.identity, |row| {
            if row.inputs.insert(input.digest(0), input.clone()).is_none() {
                row.bytes += ENTRY_BYTES + input.content().len();
            }
        });
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.lock().bytes as u64
    }

    /// Empties the ledger, and compares until `budget` inputs are replayed. Returns the first difference.
    pub(crate) fn audit<F: Foreign>(
        &self,
        shared: &Arc<Shared<F>>,
        mut budget: u64,
        audit: &mut Audit,
    ) -> Option<(Input, String)> {
        let rows = std::mem::take(&mut *self.lock()).by_view.into_values();
        audit.sampled |= self.zeros.load(Ordering::Relaxed) > 0;
        let mut open: Vec<(Vec<Arc<History>>, Vec<Input>)> = rows
            .filter(|row| row.histories.len() > 1)
            .map(|row| (row.histories.into_values().collect(), row.inputs.into_values().collect()))
            .collect();
        // Short histories explain a difference best.
        open.sort_by_key(|(histories, _)| histories[0].len);
        // Each round takes one pair from every view, which spreads a small budget over all of them.
        let mut round = 0;
        while !open.is_empty() {
            open.retain(|(histories, inputs)| round < (histories.len() - 1) * inputs.len());
            for (histories, inputs) in &open {
                let (first, others) = (&histories[0], &histories[1..]);
                let pair = ((round as u128 + 1) * STRIDE % (others.len() * inputs.len()) as u128) as usize;
                let (other, input) = (&others[pair % others.len()], &inputs[pair / others.len()]);
                if budget == 0 {
                    audit.sampled = true;
                    return None;
                }
                budget = budget.saturating_sub((first.len + other.len + 2) as u64);
                audit.comparisons += 1;
                let (a, b) = (react(shared, first, input), react(shared, other, input));
                if a != b {
                    let difference = describe(&a, &b);
                    let text = format!(
                        "the view is too coarse: it merges [{first}] with [{other}], but after {input} they differ: {difference}"
                    );
                    return Some((input.clone(), text));
                }
            }
            round += 1;
        }
        None
    }
}

/// The next view and the outputs.
type Reaction = Result<(Payload, Vec<AnyEffect>), guard::Panic>;

fn react<F: Foreign>(shared: &Arc<Shared<F>>, history: &Arc<History>, input: &Input) -> Reaction {
    guard::catch(|| {
        let (out, view) = object::react(shared, Some(history), input);
        let (view, effects) = (Payload::late(view.unwrap_or_default()), out.into_effects());
        // Encoding runs the user's code too, and must not panic later in the comparison.
        view.bytes();
        for effect in &effects {
            let (AnyEffect::Send { message: value, .. }
            | AnyEffect::SetTimer { timer: value, .. }
            | AnyEffect::Persist(value)) = effect;
            value.bytes();
        }
        (view, effects)
    })
}

fn describe(a: &Reaction, b: &Reaction) -> String {
    match (a, b) {
        (Ok(a), Ok(b)) => match a.0.value().changes(&b.0.value()).first() {
            Some(change) => change.to_string(),
            None => format!("the outputs are {:?} and {:?}", a.1, b.1),
        },
        (Err(panic), _) => format!("only the first panics with `{}`", panic.text),
        (_, Err(panic)) => format!("only the second panics with `{}`", panic.text),
    }
}
