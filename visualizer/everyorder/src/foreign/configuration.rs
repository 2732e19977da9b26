//! The values that an adapter has before its node starts. Isolation covers them only if the model is built under it.

use std::backtrace::Backtrace;
use std::fmt::{self, Debug, Write};
use std::time::{SystemTime, UNIX_EPOCH};

use crate::isolation::Environment;
use framework::testing::guard;

/// The stack of a program's main thread, on which a builder would otherwise run.
const STACK_BYTES: usize = 8 << 20;

/// The most collections of one configuration whose type is looked up.
const COLLECTIONS_MAX: usize = 256;

/// The beginnings of the `Debug` of instants and of dates.
const INSTANT: &str = "Instant { tv_sec";
const DATE: &str = "SystemTime { tv_sec: ";

const REAL_TIME: &str = "a node's configuration has an `Instant` or a `SystemTime` of the real clock. If the node uses it, the verdict may differ \
                         from run to run; read the clock in `start`, or build the model in a `Protocol` and use `Check::of`";
const HASH_TABLE: &str = "a node's configuration has a `HashMap` or a `HashSet`. If the node iterates over it, the verdict may differ from run to run; \
                          use a `BTreeMap` or a `BTreeSet`, or build the model in a `Protocol` and use `Check::of`";
const AHEAD: &str = "a node's configuration may have a time after its start, since the builder has slept or has read the clock 1,000 times; \
                     read it once, or in `start`";
const ISOLATED_TIME: &str = "a node is exempt from isolation, but its configuration has a time that was read under isolation; read the clock in `start`";

/// Calls the builder of a model. With the feature `isolation`, it gets the same hash keys and random numbers each time, and the time at which nodes start.
#[doc(hidden)]
pub fn build_isolated<R: Send>(build: impl Fn() -> R + Sync) -> R {
    if !crate::isolation::IS_ACTIVE {
        return build();
    }
    let once = |seed| {
        std::thread::scope(|scope| {
            let thread = std::thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, || {
                Environment::new(seed).enter();
                guard::catch(&build)
            });
            let built = thread.expect("the system starts a thread").join().expect("its panics are caught");
            built.unwrap_or_else(|panic| guard::resume(panic))
        })
    };
    // The first call initializes the lazy statics, which would shift its hash keys. With the same seed, the second would repeat their numbers.
    once(1);
    once(0)
}

/// The facts that the `Debug` of an adapter shows.
#[derive(Default)]
pub(crate) struct Configuration {
    is_isolated: bool,
    /// Whether the node can measure the time since before a crash without reading the date.
    pub(crate) has_instant: bool,
    /// The reason why the verdict may be wrong, or differ from one run to the next.
    pub(crate) warning: Option<&'static str>,
}

impl Configuration {
    /// Examines the adapter of an isolated node, which this thread has built.
    pub(crate) fn of(adapter: &dyn Debug) -> Self {
        let (text, is_isolated) = (format!("{adapter:?}"), Environment::current().is_some());
        let has_instant = text.contains(INSTANT);
        let is_ahead = Environment::current().is_some_and(|it| !it.now().is_zero())
            && (has_instant || text.contains(DATE));

        let warning = if is_isolated {
            is_ahead.then_some(AHEAD)
        } else if has_instant || has_real_date(&text) {
            Some(REAL_TIME)
        } else {
            has_hash_table(adapter).then_some(HASH_TABLE)
        };
        Self { is_isolated, has_instant, warning }
    }

    /// The same for a node that reads the real clock.
    pub(crate) fn of_exempt(adapter: &dyn Debug) -> Self {
        let text = Environment::current().map(|_| format!("{adapter:?}")).unwrap_or_default();
        let has_time = text.contains(INSTANT) || text.contains(&format!("{:?}", SystemTime::now()));
        Self { warning: has_time.then_some(ISOLATED_TIME), ..Self::default() }
    }

    /// Names what a pass leaves out.
    pub(crate) fn gap(&self) -> &'static str {
        if self.is_isolated {
            "other hash orders and random numbers in a configuration"
        } else {
            "any hash order, random number or `std::time` in a configuration, which was built outside isolation"
        }
    }
}

/// A constant date has whole milliseconds, or is more than a month ago.
fn has_real_date(text: &str) -> bool {
    let recently = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs().saturating_sub(31 * 24 * 3_600);
    let parse = |date: &str| {
        let (seconds, rest) = date.split_once(", tv_nsec: ")?;
        seconds.parse::<u64>().ok().zip(rest.split_once(' ')?.0.parse::<u32>().ok())
    };
    text.split(DATE)
        .skip(1)
        .filter_map(parse)
        .any(|(seconds, nanos)| seconds > recently && !nanos.is_multiple_of(1_000_000))
}

/// The call stacks that print the sets and maps of a value.
#[derive(Default)]
struct Stacks {
    /// One for each open bracket, until its first comma.
    open: Vec<Option<Backtrace>>,
    of_several_entries: Vec<Backtrace>,
}

impl Write for Stacks {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let is_wanted = text == "{" && self.of_several_entries.len() < COLLECTIONS_MAX;
        for character in text.chars() {
            match character {
                '{' | '[' | '(' => self.open.push(is_wanted.then(Backtrace::force_capture)),
                '}' | ']' | ')' => drop(self.open.pop()),
                ',' if text == ", " => {
                    self.of_several_entries.extend(self.open.last_mut().and_then(Option::take))
                }
                _ => {}
            }
        }
        Ok(())
    }
}

/// Returns whether a value has a hash table with several entries. Hashed and ordered collections print alike, so only the stack shows which one
/// is printing. An optimized program without line tables may hide that.
fn has_hash_table(value: &dyn Debug) -> bool {
    let mut stacks = Stacks::default();
    let _partial = write!(stacks, "{value:?}");
    stacks.of_several_entries.iter().map(Backtrace::to_string).any(|stack| {
        // The outer frames are those of the caller, which may be iterating over a table of its own.
        let (printing, _) = stack.rsplit_once("core::fmt::write").unwrap_or_default();
        // A symbol also names its type arguments, so only its beginning counts.
        let is_collection = |line: &&str| {
            [": <std::collections::", ": <alloc::collections::", "src/collections/"]
                .iter()
                .any(|it| line.contains(it))
        };
        let innermost = printing.lines().find(is_collection);
        innermost.is_some_and(|line| {
            line.contains(": <std::collections::hash::") || line.contains("collections/hash/")
        })
    })
}
