//! Replaces the locations that were inferred from the source text by the lines that ran, and ranks those of the suspect events.
//!
//! A wrong step usually comes from a wrong decision. So a line scores for being a condition, for writing a field that the step
//! changed, and for naming what the broken rule is about; and it scores less the more other events ran it, too.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use super::scan::{self, Function};
use super::{digest, source};
use crate::file::{Site, SiteKind, Sites, TraceFile};
use crate::model::Model;
use crate::model::culprit::Culprit;

/// The executed lines of each file, whose path is relative to the workspace.
pub type Executed = BTreeMap<String, BTreeSet<usize>>;

/// The number of ranked lines of one event.
const RANKED_MAX: usize = 5;
/// The distance up to which a reader sees a line beside a listed one.
const NEAR: usize = 2;
/// The number of letters in which a word must agree with a keyword: `voted` is about `votes`.
const STEM: usize = 4;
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

/// Stores the lines that some events executed, by the events' numbers. `root` is the workspace.
pub fn add_executed(trace: &mut TraceFile, executed: &BTreeMap<usize, Executed>, root: &Path) {
    let model = Model::new(trace.clone());
    let paths: BTreeSet<&String> = executed.values().flat_map(Executed::keys).collect();
    let texts: BTreeMap<&str, String> =
        paths.into_iter().filter_map(|path| Some((path.as_str(), source(root, path)?))).collect();
    let functions: Vec<Function<'_>> =
        texts.iter().flat_map(|(path, text)| scan::functions(path, text)).collect();
    let (suspects, mut all) = (model.suspect_events(), trace.sites());
    for (number, ran) in executed {
        let Some(old) = all.get_mut(number.wrapping_sub(1)) else { continue };
        let has_run = |file: &str, line: usize| ran.get(file).is_some_and(|lines| lines.contains(&line));
        let mut sites: Vec<Site> = Vec::new();
        let mut lines = Vec::new();
        for function in &functions {
            let code: BTreeSet<usize> = function.body.iter().map(|token| token.line).collect();
            let own: Vec<usize> = code.iter().copied().filter(|line| has_run(function.file, *line)).collect();
            let Some(first) = own.first() else { continue };
            sites.push(site(function, SiteKind::Ran, *first, ranges(&own), &texts));
            lines.extend(own.into_iter().map(|line| (function, line)));
        }
        let mut kept: Sites = old.clone();
        if !sites.is_empty() {
            let is_true = |site: &&Site| match site.kind {
                SiteKind::Suspect | SiteKind::Ran => false,
                SiteKind::Write => has_run(&site.file, site.line),
                // The functions that ran say it exactly.
                SiteKind::Handler | SiteKind::Callee => false,
                _ => true,
            };
            kept = old.iter().filter(is_true).cloned().collect();
        }
        let callee = old.iter().find(|site| site.kind == SiteKind::Callee);
        let entry = lines.iter().find(|(function, _)| {
            callee.is_some_and(|callee| callee.file == function.file && callee.line == function.lines.start)
        });
        let entry = entry.map(|(function, line)| (function.file, *line));
        let evidence = Evidence {
            number: *number,
            executed,
            texts: &texts,
            effects: &kept,
            entry,
            keywords: keywords(&model),
        };
        let ranked = if suspects.contains(number) { evidence.rank(lines) } else { Vec::new() };
        let exact = kept.iter().filter(|site| site.kind != SiteKind::Write).cloned();
        *old = ranked.into_iter().chain(exact).chain(sites).collect();
    }
    trace.set_sites(&all);
}

fn site(
    function: &Function<'_>,
    kind: SiteKind,
    line: usize,
    subject: String,
    texts: &BTreeMap<&str, String>,
) -> Site {
    let (name, digest) = (function.name.to_owned(), digest(&texts[function.file]));
    Site { function: name, digest, ..Site::new(kind, function.file, line, subject) }
}

/// `12-15,17`.
fn ranges(lines: &[usize]) -> String {
    let runs = lines.chunk_by(|a, b| a + 1 == *b).map(|run| match run {
        [first, .., last] => format!("{first}-{last}"),
        _ => run[0].to_string(),
    });
    runs.collect::<Vec<_>>().join(",")
}

/// The stems of the words in a text or in identifiers.
fn stems(text: &str) -> BTreeSet<String> {
    let words = text.split(|c: char| !c.is_ascii_alphabetic()).filter(|word| word.len() > 2);
    words.map(|word| word[..word.len().min(STEM)].to_ascii_lowercase()).collect()
}

/// The words of the broken rule, or else of the verdict and the fields that it blames.
fn keywords(model: &Model) -> BTreeSet<String> {
    let verdict = &model.file().verdict;
    match model.culprit() {
        Some(Culprit::Rule(wrong)) if !wrong.keywords.is_empty() => stems(&wrong.keywords),
        _ => verdict
            .blame
            .iter()
            .map(|blame| &blame.field)
            .chain([&verdict.name])
            .flat_map(|text| stems(text))
            .collect(),
    }
}

/// The facts about one event.
struct Evidence<'a> {
    number: usize,
    executed: &'a BTreeMap<usize, Executed>,
    texts: &'a BTreeMap<&'a str, String>,
    /// The writes to changed fields, sends and so on.
    effects: &'a [Site],
    /// The first line of the function that handles the event, where a missing check would stand.
    entry: Option<(&'a str, usize)>,
    keywords: BTreeSet<String>,
}

impl Evidence<'_> {
    fn has_run(&self, number: usize, file: &str, line: usize) -> bool {
        self.executed[&number].get(file).is_some_and(|lines| lines.contains(&line))
    }

    fn effect(&self, function: &Function<'_>, line: usize) -> Option<&Site> {
        self.effects.iter().find(|site| site.file == function.file && site.line == line)
    }

    fn score(&self, function: &Function<'_>, line: usize) -> f64 {
        let count = |count: usize| f64::from(u32::try_from(count).unwrap_or(u32::MAX));
        let text = self.texts[function.file].lines().nth(line - 1).unwrap_or_default();
        let text = text.split("//").next().unwrap_or_default();
        let matching = |text: &str| count(stems(text).intersection(&self.keywords).count().min(3));
        let decides = f64::from(u8::from(
            self.entry == Some((function.file, line)) || DECISIONS.iter().any(|sign| text.contains(sign)),
        ));
        let writes = text.trim_start().starts_with("self.") && text.contains("= ");
        let acts = f64::from(u8::from(writes || self.effect(function, line).is_some()));
        let others = self.executed.keys().filter(|other| self.has_run(**other, function.file, line));
        let share = count(others.count() - 1) / count(self.executed.len());
        // An accessor names a field, but decides nothing.
        let is_accessor = function.lines.len() <= 3 && decides == 0.0;
        let own = (0.5 + 1.5 * decides + acts) * (1.0 + matching(text) + 0.7 * matching(function.name));
        own / (1.0 + 2.0 * share) * if is_accessor { 0.3 } else { 1.0 }
    }

    /// The best lines, no two of them near each other. A line gains from its neighbors, which the reader sees with it.
    fn rank(&self, lines: Vec<(&Function<'_>, usize)>) -> Vec<Site> {
        let mut open: Vec<_> =
            lines.into_iter().map(|(function, line)| (function, line, self.score(function, line))).collect();
        let mut ranked = Vec::new();
        while ranked.len() < RANKED_MAX {
            let near = |a: &(&Function<'_>, usize, f64), b: &(&Function<'_>, usize, f64)| {
                std::ptr::eq(a.0, b.0) && a.1.abs_diff(b.1) <= NEAR
            };
            let total = |own| {
                open.iter().filter(|other| near(own, other)).map(|other| 0.3 * other.2).sum::<f64>() + own.2
            };
            let Some((best, _)) =
                open.iter().map(|own| (*own, total(own))).max_by(|a, b| a.1.total_cmp(&b.1))
            else {
                break;
            };
            open.retain(|other| !near(&best, other));
            let (function, line, _) = best;
            ranked.push(site(function, SiteKind::Suspect, line, self.describe(function, line), self.texts));
        }
        ranked
    }

    fn describe(&self, function: &Function<'_>, line: usize) -> String {
        let branch =
            scan::branches(&function.body).into_iter().find(|(condition, _)| condition.contains(&line));
        match (branch, self.effect(function, line)) {
            (Some((_, body)), _) if self.has_run(self.number, function.file, body) => {
                "takes this branch".to_owned()
            }
            (Some(_), _) => "skips this branch".to_owned(),
            (None, Some(site)) if site.kind == SiteKind::Write => format!("sets {}", site.subject),
            (None, Some(site)) => Site { function: String::new(), ..site.clone() }.action(),
            (None, None) => "runs this line".to_owned(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::code::suspects;
    use crate::file::WrongStep;

    const SOURCE: &str = "fn on_vote(&mut self) {
    self.count += 1;
    self.other();
    self.more();
    if last_index >= self.last_index {
        self.grant();
    }
    self.tidy();
    self.rest();
    if self.is_busy {
        self.wait();
    }
}
";

    #[test]
    fn the_branch_that_the_rule_is_about_comes_first() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("a.rs"), SOURCE).unwrap();
        let mut trace = crate::sample::violated();
        let wrong = WrongStep { keywords: "last log".to_owned(), ..WrongStep::new(2, "rule", "reason") };
        trace.set_wrong_step(Some(&wrong));
        let ran = Executed::from([("a.rs".to_owned(), BTreeSet::from([1, 2, 3, 4, 5, 6, 8, 9, 10]))]);
        add_executed(&mut trace, &BTreeMap::from([(2, ran)]), dir.path());
        let model = Model::new(trace);
        let listed: Vec<_> =
            suspects(&model).iter().map(|(event, site)| (*event, site.line, site.action())).collect();
        assert_eq!(
            listed[..2],
            [(2, 5, "on_vote takes this branch".to_owned()), (2, 10, "on_vote skips this branch".to_owned())]
        );
        let ran: Vec<_> = model.sites(2).iter().flat_map(Site::executed).collect();
        assert_eq!(ran, [2..=6, 8..=10]);
    }
}
