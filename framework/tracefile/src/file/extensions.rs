//! The optional top-level fields `test`, `outside`, `links`, `wrong`, `also` and `code`.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::RangeInclusive;
use std::path::{Component, Path};
use std::sync::Arc;

use framework::testing::Links;
use serde::{Deserialize, Serialize};

use super::{TraceFile, within};

/// The largest size of `code` in bytes, below the limit that readers have for all unknown fields.
const CODE_MAX: usize = 280 << 10;
/// The largest number of locations of one event.
const SITES_MAX: usize = 100;

/// The test that saved a trace. Running it up to this stage or run builds the system again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct TestOrigin {
    /// The cargo target of the suite.
    pub suite: String,
    /// The full name of the test.
    pub name: String,
    /// Its seed.
    pub seed: u64,
    /// The name of the stage; missing for a run.
    pub stage: Option<String>,
    /// The number of the run, or of the stage among those with this name, from 1.
    pub number: usize,
}

impl TestOrigin {
    /// Whether a suite is a student's own: an example target, not a graded test target.
    pub fn is_own(suite: &str) -> bool {
        suite.starts_with("my_")
    }
}

/// The first event of a trace that broke an explaining rule. Events are numbered from 1, those of the history first.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[non_exhaustive]
pub struct WrongStep {
    /// The event.
    pub event: usize,
    /// The name of the rule.
    pub rule: String,
    /// The violation.
    pub reason: String,
    /// The event that sent its message, if the bug may be in either handler.
    pub sender: Option<usize>,
    /// The wrong effects and, after a colon, the state that should have decided them, separated by spaces.
    pub keywords: String,
    /// Whether the event may only show the harm of an earlier mistake.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_harm: bool,
    /// The field that the event has set wrongly, or the method of a trait that returns it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
}

impl WrongStep {
    /// A breach without a sender and without keywords.
    pub fn new(event: usize, rule: &str, reason: &str) -> Self {
        Self {
            event,
            rule: rule.to_owned(),
            reason: reason.to_owned(),
            sender: None,
            keywords: String::new(),
            is_harm: false,
            field: None,
        }
    }

    /// The name of the step in reports. It is the first wrong one only if no other event is as suspect.
    pub fn title(&self) -> &'static str {
        if self.is_harm || self.sender.is_some() { "step that shows the mistake" } else { "first wrong step" }
    }

    /// Parses the keywords.
    pub fn durability(&self) -> Durability {
        let has = |keyword: &str| self.keywords.split([' ', ':']).any(|word| word == keyword);
        Durability { persist: has("persist"), recover: has("recover") }
    }
}

/// The parts of durability that a broken rule is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Durability {
    /// Whether it is about the state that a node saves.
    pub persist: bool,
    /// Whether it is about the state that a restart restores.
    pub recover: bool,
}

/// The relation of a source line to an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum SiteKind {
    /// The handler panicked here.
    Panic,
    /// A write to a field that changed; inferred from the source text. Only older traces have it.
    Write,
    /// A send.
    Send,
    /// A call of `persist`.
    Persist,
    /// The function to which the handler passes the event; inferred from the source text. Only older traces have it.
    Callee,
    /// The first line of the handler. With a subject, as in older traces, a match arm that was inferred from the source text.
    Handler,
    /// A call of `set_timer`.
    Timer,
    /// A line that ran and is worth reading first; the subject says what it did. Those of an event are in order of suspicion.
    Suspect,
    /// A function that ran; the subject lists its executed lines, as in `12-15,17`.
    Ran,
}

/// A source location of an event.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Site {
    /// The relation to the event.
    pub kind: SiteKind,
    /// The path, relative to the workspace.
    pub file: String,
    /// The line, from 1.
    pub line: usize,
    /// The enclosing function; may be empty.
    pub function: String,
    /// The message, timer or field; may be empty.
    pub subject: String,
    /// The digest of the file when the trace was recorded; empty if it could not be read.
    pub digest: String,
}

impl Site {
    /// A location whose file has not been read.
    pub fn new(kind: SiteKind, file: &str, line: usize, subject: String) -> Self {
        let file = host::os::files::shown(Path::new(file));
        Self { kind, file, line, function: String::new(), subject, digest: String::new() }
    }

    /// The ranges of lines that ran, if this is a function that [ran](SiteKind::Ran).
    pub fn executed(&self) -> impl Iterator<Item = RangeInclusive<usize>> {
        self.subject.split(',').filter(|_| self.kind == SiteKind::Ran).filter_map(|range| {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            Some(first.parse().ok()?..=last.parse().ok()?)
        })
    }

    /// Describes the line: `on_request sends Reply`.
    pub fn action(&self) -> String {
        let verb = match self.kind {
            SiteKind::Panic => "panics",
            SiteKind::Write => "may set",
            SiteKind::Send => "sends",
            SiteKind::Persist => "persists",
            SiteKind::Callee | SiteKind::Handler if self.subject.is_empty() => "begins",
            SiteKind::Callee | SiteKind::Handler => "may handle",
            SiteKind::Timer => "sets timer",
            SiteKind::Suspect => return format!("{} {}", self.function, self.subject).trim().to_owned(),
            SiteKind::Ran => "runs lines",
        };
        format!("{} {verb} {}", self.function, self.subject).trim().to_owned()
    }
}

/// Resolves the `..` in a relative path; `None` if the path is absolute or leaves its root.
pub fn relative_path(file: &str) -> Option<String> {
    let mut parts = Vec::new();
    for part in Path::new(file).components() {
        match part {
            Component::Normal(name) => parts.push(name.to_str()?),
            Component::ParentDir => parts.truncate(parts.len().checked_sub(1)?),
            Component::CurDir => {}
            Component::RootDir | Component::Prefix(_) => return None,
        }
    }
    Some(parts.join("/"))
}

/// Prints `file:line`, which editors and terminals link.
impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// The source locations of one event.
pub type Sites = Arc<[Site]>;

/// The source locations of all events. A trace never contains source text.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Code {
    /// The distinct lists of locations.
    sites: Vec<Vec<Site>>,
    /// An index into `sites` for each event of `history`, then for each step.
    events: Vec<usize>,
}

impl TraceFile {
    /// The guarantees of the system's links.
    pub fn links(&self) -> Links {
        self.optional.links.as_ref().and_then(|links| links.parse().ok()).unwrap_or_default()
    }

    /// Records the guarantees of the system's links.
    pub fn set_links(&mut self, links: Links) {
        self.optional.links = (links != Links::Duplicating).then(|| links.name().to_owned());
    }

    /// The test that saved the trace, if one did.
    pub fn test(&self) -> Option<TestOrigin> {
        self.optional.test.clone()
    }

    /// Records the test that saves the trace.
    pub fn set_test(&mut self, test: Option<TestOrigin>) {
        self.optional.test = test;
    }

    /// Whether the events are not known to be possible under the settings of the search, which its invariants may assume.
    pub fn is_outside(&self) -> bool {
        self.optional.outside == Some(true)
    }

    /// Records whether the trace is [outside](Self::is_outside) those settings.
    pub fn set_outside(&mut self, outside: bool) {
        self.optional.outside = outside.then_some(true);
    }

    /// The first event that broke an explaining rule, if the trace has that event.
    pub fn wrong_step(&self) -> Option<WrongStep> {
        let events = 1..=self.history.len() + self.steps.len();
        let mut wrong = self.optional.wrong.clone().flatten()?;
        wrong.sender = wrong.sender.filter(|sender| events.contains(sender));
        (events.contains(&wrong.event) && self.verdict.kind != super::VerdictKind::Explored).then_some(wrong)
    }

    /// Whether explaining rules have judged the trace, whether or not one was broken.
    pub fn is_judged(&self) -> bool {
        self.optional.wrong.is_some()
    }

    /// Records that explaining rules have judged the trace, and the first event that broke one.
    pub fn set_wrong_step(&mut self, wrong: Option<&WrongStep>) {
        self.optional.wrong = Some(wrong.cloned());
    }

    /// The breaches of rules that are less likely to have caused the failure than the [wrong step](Self::wrong_step), or cannot have.
    pub fn other_breaches(&self) -> Vec<WrongStep> {
        let mut breaches = self.optional.also.clone().unwrap_or_default();
        breaches.retain(|breach| (1..=self.history.len() + self.steps.len()).contains(&breach.event));
        breaches
    }

    /// Replaces the [other breaches](Self::other_breaches).
    pub fn set_other_breaches(&mut self, breaches: &[WrongStep]) {
        self.optional.also = (!breaches.is_empty()).then(|| breaches.to_vec());
    }

    /// Removes the first wrong step and the ranking of lines, which give the answer to an exercise away.
    pub fn forget_diagnosis(&mut self) {
        self.optional.wrong = None;
        self.optional.also = None;
        let unranked =
            |sites: &Sites| sites.iter().filter(|site| site.kind != SiteKind::Suspect).cloned().collect();
        self.set_sites(&self.sites().iter().map(unranked).collect::<Vec<_>>());
    }

    /// The source locations of each event of the history, then of each step.
    pub fn sites(&self) -> Vec<Sites> {
        let none = Code::default();
        let code = self.optional.code.as_ref().unwrap_or(&none);
        let lists: Vec<Sites> =
            code.sites.iter().map(|sites| sites.iter().take(SITES_MAX).cloned().collect()).collect();
        let of = |event: usize| lists.get(*code.events.get(event)?).cloned();
        (0..self.history.len() + self.steps.len()).map(|event| of(event).unwrap_or_default()).collect()
    }

    /// Replaces the [source locations](Self::sites).
    pub fn set_sites(&mut self, events: &[Sites]) {
        let (mut code, mut known) = (Code::default(), BTreeMap::new());
        for sites in events {
            code.events.push(*known.entry(sites).or_insert_with(|| {
                code.sites.push(sites.iter().take(SITES_MAX).cloned().collect());
                code.sites.len() - 1
            }));
        }
        self.optional.code = within(CODE_MAX, events.iter().any(|sites| !sites.is_empty()).then_some(code));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_keywords_are_about_durability() {
        let of = |keywords: &str| {
            WrongStep { keywords: keywords.to_owned(), ..WrongStep::new(1, "", "") }.durability()
        };
        assert_eq!(of("store persist: recovered"), Durability { persist: true, recover: false });
        assert_eq!(of("recover persisted"), Durability { persist: false, recover: true });
    }
}
