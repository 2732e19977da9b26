//! Ranks the lines that a suspect event executed.
//!
//! A wrong step has a wrong effect, such as a write to `commit_index`, and the bug lies on the way to that effect. So the ranking starts
//! at the lines that have the effect, and spreads backwards: to the earlier lines of their functions, into the functions that those call
//! to decide something, and up to the callers. This approximates a dynamic backward slice from names alone. Within the slice, a line
//! scores for being a condition and for naming what the broken rule is about, and scores less the more other events ran it, too.

use std::collections::{BTreeMap, BTreeSet};

use super::scan::{self, Function};
use crate::file::{Site, SiteKind};

/// The number of ranked lines of one event.
const RANKED_MAX: usize = 5;
/// The distance up to which a reader sees a line beside a listed one.
const NEAR: usize = 2;
/// The tokens that make a line a branch, in formatted code.
const DECISIONS: [&str; 16] = [
    " == ",
    " != ",
    " < ",
    " > ",
    " <= ",
    " >= ",
    "&& ",
    "|| ",
    ".min(",
    ".max(",
    ".filter(",
    ".any(",
    ".all(",
    ".contains(",
    "matches!(",
    "if ",
];
/// The tokens that make a line change something.
const WRITES: [&str; 9] =
    [" = ", " += ", " -= ", ".push", ".insert(", ".append(", ".truncate(", ".clear(", ".remove("];

/// The relevance of a line outside the slice, where that of the wrong effect is 1.
const OUTSIDE: f64 = 0.1;
/// The share of a line's relevance that passes to later lines of its function, to its callers, and to a function with effects that it
/// calls. A function without effects gets all of it, since the line's decision is made there.
const LATER: f64 = 0.4;
const CALLER: f64 = 0.5;
const CALLEE: f64 = 0.6;
/// The number of nested calls that relevance follows.
const DEPTH: usize = 3;

/// An executed line.
pub(super) struct Line<'a> {
    pub(super) function: &'a Function<'a>,
    pub(super) number: usize,
    /// The source of its file.
    pub(super) source: &'a [&'a str],
    /// The share of the other recorded events that ran it.
    pub(super) share: f64,
}

impl Line<'_> {
    fn text_at(&self, number: usize) -> &str {
        let text = self.source.get(number.wrapping_sub(1)).copied().unwrap_or_default();
        text.split("//").next().unwrap_or_default().trim()
    }

    fn text(&self) -> &str {
        self.text_at(self.number)
    }

    /// Whether it only closes or opens a block.
    fn is_brace(&self) -> bool {
        !self.text().replace("else", "").contains(char::is_alphanumeric)
    }

    fn is_beside(&self, other: &Self) -> bool {
        std::ptr::eq(self.function, other.function)
    }

    fn calls(&self, callee: &Function<'_>) -> bool {
        let body = &self.function.body;
        let own = &body[body.partition_point(|token| token.line < self.number)..];
        let own = &own[..own.partition_point(|token| token.line == self.number)];
        !std::ptr::eq(self.function, callee) && scan::calls(own).iter().any(|(_, name)| *name == callee.name)
    }
}

/// The words of a text or of its identifiers, in lower case.
fn words(text: &str) -> BTreeSet<String> {
    let mut spaced = String::new();
    for c in text.replace("matches!", "").replace("match ", "").chars() {
        spaced.extend(c.is_ascii_uppercase().then_some(' '));
        spaced.push(c.to_ascii_lowercase());
    }
    spaced
        .split(|c: char| !c.is_ascii_alphabetic())
        .filter(|word| word.len() > 2)
        .map(str::to_owned)
        .collect()
}

/// Whether a text has a word, or another form of it: `voted` is about `vote`.
fn has(text: &BTreeSet<String>, keyword: &str) -> bool {
    let extends =
        |long: &str, short: &str| short.len() > 3 && long.len() <= short.len() + 3 && long.starts_with(short);
    text.iter().any(|word| word == keyword || extends(word, keyword) || extends(keyword, word))
}

/// The facts about one event.
pub(super) struct Evidence<'a> {
    pub(super) lines: Vec<Line<'a>>,
    /// The writes to changed fields, sends and so on.
    pub(super) effects: &'a [Site],
    /// The function that handles the event, at whose first line a missing check would stand.
    pub(super) handler: Option<&'a Site>,
    /// The words for the wrong effect, the likeliest first, then a colon, then those for the code that decides it.
    pub(super) keywords: &'a str,
}

impl<'a> Evidence<'a> {
    pub(super) fn effect(&self, line: &Line<'_>) -> Option<&Site> {
        self.effects.iter().find(|site| site.file == line.function.file && site.line == line.number)
    }

    fn acts(&self, line: &Line<'_>) -> bool {
        let text = line.text();
        self.effect(line).is_some() || !text.contains("let ") && WRITES.iter().any(|sign| text.contains(sign))
    }

    /// The indexes of the lines that have the wrong effect; none if the step is wrong for what it did not do.
    fn anchors(&self) -> Vec<usize> {
        let effects = self.keywords.split_once(':').map_or("", |(effects, _)| effects);
        let with = |keyword: &str| -> Vec<usize> {
            let has_it = |line: &Line<'_>| match self.effect(line) {
                Some(site) if site.kind == SiteKind::Send => keyword == "send",
                _ => {
                    self.acts(line)
                        && has(&words(line.text().split(" = ").next().unwrap_or_default()), keyword)
                }
            };
            (0..self.lines.len()).filter(|at| has_it(&self.lines[*at])).collect()
        };
        effects.split_whitespace().map(with).find(|lines| !lines.is_empty()).unwrap_or_default()
    }

    /// The relevance of each line to the wrong effect, up to 1.
    fn slice(&self) -> Vec<f64> {
        let lines = &self.lines;
        let mut relevance = vec![OUTSIDE; lines.len()];
        // A point is a line that the wrong effect happens in or below.
        let mut points: Vec<(usize, f64)> = self.anchors().into_iter().map(|at| (at, 1.0)).collect();
        if points.is_empty() {
            lines
                .iter()
                .zip(&mut relevance)
                .filter(|(line, _)| line.function.mutates)
                .for_each(|(_, own)| *own = 1.0);
        }
        let mut known: BTreeSet<usize> = points.iter().map(|(at, _)| *at).collect();
        let mut next = 0;
        while let Some(&(at, weight)) = points.get(next) {
            for (other, line) in lines.iter().enumerate() {
                if line.is_beside(&lines[at]) {
                    // The arguments of a call may continue on later lines.
                    let is_before = line.number <= lines[at].number + NEAR;
                    relevance[other] = relevance[other].max(if is_before { weight } else { weight * LATER });
                } else if line.calls(lines[at].function) && known.insert(other) {
                    points.push((other, weight * CALLER));
                }
            }
            next += 1;
        }
        let mut callers: BTreeMap<(&str, usize), Vec<usize>> = BTreeMap::new();
        let key = |line: &Line<'a>| (line.function.file, line.function.lines.start);
        for line in lines {
            let all = || (0..lines.len()).filter(|at| lines[*at].calls(line.function)).collect();
            callers.entry(key(line)).or_insert_with(all);
        }
        let in_chain: BTreeSet<_> = known.iter().map(|at| key(&lines[*at])).collect();
        for _depth in 0..DEPTH {
            for (at, line) in lines.iter().enumerate().filter(|(_, line)| !in_chain.contains(&key(line))) {
                let best = callers[&key(line)].iter().map(|caller| relevance[*caller]).fold(0.0, f64::max);
                relevance[at] = relevance[at].max(best * if line.function.mutates { CALLEE } else { 1.0 });
            }
        }
        relevance
    }

    fn scores(&self) -> Vec<f64> {
        let count = |count: usize| f64::from(u32::try_from(count).unwrap_or(u32::MAX));
        let texts: Vec<_> = self.lines.iter().map(|line| words(line.text())).collect();
        // A keyword that many lines have says little about each.
        let weight =
            |keyword: &str| count(texts.iter().filter(|text| has(text, keyword)).count() + 1).sqrt().recip();
        let keywords = words(self.keywords.rsplit(':').next().unwrap_or_default());
        let keywords: Vec<(&str, f64)> =
            keywords.iter().map(|keyword| (&**keyword, weight(keyword))).collect();
        let about = |text: &BTreeSet<String>| -> f64 {
            keywords.iter().filter(|(keyword, _)| has(text, keyword)).map(|(_, weight)| weight).sum()
        };
        let score = |(at, line): (usize, &Line<'_>)| {
            let function = line.function;
            let previous = at.checked_sub(1).map(|at| &self.lines[at]).filter(|other| other.is_beside(line));
            let is_entry = previous.is_none()
                && self
                    .handler
                    .is_some_and(|site| site.file == function.file && site.line == function.lines.start);
            let decides =
                !line.text().starts_with("assert") && DECISIONS.iter().any(|sign| line.text().contains(sign));
            // What did not run after a condition tells what that condition is about.
            let goes_on = self
                .lines
                .get(at + 1)
                .is_some_and(|next| next.is_beside(line) && next.number == line.number + 1);
            let skipped = if goes_on { 0.0 } else { about(&words(line.text_at(line.number + 1))) };
            let kind = [(true, 1.0), (decides, 1.0), (is_entry, 2.0), (self.acts(line), 0.3)];
            let kind: f64 = kind.iter().filter(|(is, _)| *is).map(|(_, weight)| weight).sum();
            let topic = 1.0 + 3.0 * about(&texts[at]) + 3.0 * about(&words(function.name)) + skipped;
            kind * topic / (1.0 + 4.0 * line.share)
        };
        self.lines
            .iter()
            .enumerate()
            .map(score)
            .zip(self.slice())
            .map(|(score, slice)| score * slice)
            .collect()
    }

    /// The best lines, no two of them near each other. A line gains from its neighbors, which the reader sees with it.
    /// `priority` is `None` for a file that is not listed, and `true` for one that comes before all others.
    pub(super) fn rank(&self, priority: &dyn Fn(&str) -> Option<bool>) -> Vec<&Line<'a>> {
        let mut open: Vec<(&Line<'a>, f64)> = self.lines.iter().zip(self.scores()).collect();
        let near = |a: &Line<'_>, b: &Line<'_>| a.is_beside(b) && a.number.abs_diff(b.number) <= NEAR;
        let mut ranked = Vec::new();
        while ranked.len() < RANKED_MAX {
            let around =
                |own| open.iter().filter(|(other, _)| near(own, other)).map(|(_, score)| score).sum::<f64>();
            let totals = open.iter().filter(|(line, _)| !line.is_brace()).filter_map(|(line, score)| {
                Some((*line, priority(line.function.file)?, score + around(line)))
            });
            let Some((best, ..)) = totals.max_by(|a, b| a.1.cmp(&b.1).then(a.2.total_cmp(&b.2))) else {
                break;
            };
            open.retain(|(other, _)| !near(best, other));
            ranked.push(best);
        }
        ranked
    }
}
