//! Writes all reports of a folder of results. They are a function of its log, its earlier grading, its marks and its roster.

use std::fs;
use std::path::Path;
use std::time::Instant;

use anyhow::{Context, Result};

use crate::console::{count, listed, say};
use crate::grade::class::Class;
use crate::grade::marks::{self, Applied, Marks};
use crate::grade::roster::{GRADEBOOK, Gradebook, Roster};
use crate::grade::{report, shard};

/// A class whose reports are written.
#[derive(Debug)]
pub(super) struct Published<'a> {
    out: &'a Path,
    pub(super) class: Class,
    pub(super) marks: Applied,
    gradebook: Option<Gradebook>,
    /// The things that need a person, one a line.
    attention: Vec<String>,
}

/// Writes the reports. `strays` are the entries of the download that belong to no submission.
pub(super) fn publish<'a>(
    out: &'a Path,
    roster: Option<&Roster>,
    strays: &[String],
) -> Result<Published<'a>> {
    let mut class = Class::read(out)?;
    let decisions = Marks::read(out)?.unwrap_or_default();
    let mut marks = decisions.apply(&mut class);
    roster.map(|roster| roster.keep(out)).transpose()?;
    // The roster and the marks fit once all shards are merged.
    let is_whole = class.grading.shard.is_none();
    let teams = decisions.teams(&class, &mut marks);
    let mut matched = roster.filter(|_| is_whole).map(|roster| (roster, roster.matches(&class, &teams)));
    let times = matched.as_mut().map(|(roster, matches)| roster.times(matches));
    decisions.deduct(&mut class, times.unwrap_or_default(), &mut marks);

    // Older folders do not list their class. A regrade may cover only some students.
    let mut waiting = shard::read_class(out).unwrap_or_default();
    waiting.extend(
        class.earlier.iter().filter(|_| roster.is_some()).flat_map(|earlier| earlier.graded.keys().cloned()),
    );
    for name in class.graded.iter().flat_map(|graded| graded.origin.uploads.iter().chain([&graded.name])) {
        waiting.remove(name);
    }
    let gradebook =
        matched.map(|(roster, matches)| roster.fill(&class, matches, waiting.is_empty())).transpose()?;

    let open = class.graded.iter().enumerate().filter(|(at, _)| !marks.reviewed.contains(at));
    let concerns = open
        .map(|(_, graded)| {
            (
                &graded.name,
                Vec::from_iter(graded.concerns().into_iter().filter(|concern| !decisions.settles(concern))),
            )
        })
        .filter(|(_, concerns)| !concerns.is_empty());
    let mut attention: Vec<String> =
        concerns.map(|(name, concerns)| format!("{name}: {}", concerns.join("; "))).collect();
    attention.extend(strays.iter().map(|name| format!("{name}: not graded, as it belongs to no submission")));
    if is_whole {
        attention
            .extend(waiting.iter().map(|name| format!("{name}: has no result here; grade it with --resume")));
        attention.extend(marks.problems.iter().map(|problem| format!("{}: {problem}", marks::FILE)));
    }
    if let Some(book) = &gradebook {
        attention.extend(book.matches.problems.iter().cloned());
        fs::write(out.join(GRADEBOOK), &book.csv).with_context(|| format!("cannot write `{GRADEBOOK}`"))?;
    }
    report::write(&class, gradebook.as_ref().map_or(&[], |book| &book.absent), &attention, out)?;
    Ok(Published { out, class, marks, gradebook, attention })
}

impl Published<'_> {
    /// Prints the end of a grading, and returns like [`conclude`](Self::conclude).
    pub(super) fn summarize(&self, started: Instant, strict: bool) -> bool {
        say(report::summary(&self.class, started.elapsed().as_secs()).trim_end());
        self.conclude(strict)
    }

    /// Prints the things that need a person, and the places of the reports. Returns false if there are some and `strict` is set.
    pub(super) fn conclude(&self, strict: bool) -> bool {
        say(format!("needs a person: {}", self.attention.len()));
        for line in &self.attention {
            say(format!("  {}", line.replace('\n', "\\n")));
        }
        if let Some(Gradebook { column, absent, matches, .. }) = &self.gradebook {
            if !matches.partial.is_empty() {
                say(format!("matched by a part of the name: {}", matches.partial.join(", ")));
            }
            if !absent.is_empty() {
                say(format!("{} without a submission: {}", count(absent.len(), "student"), listed(absent)));
            }
            say(format!("the gradebook: {} ({column})", self.out.join(GRADEBOOK).display()));
        }
        say(format!("the class: {}", self.out.join("index.html").display()));
        !strict || self.attention.is_empty()
    }
}
