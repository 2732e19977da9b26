//! The explanation of a failure, in the form of a compiler's error: the cause in one sentence, its source line, a picture of the nodes,
//! and the consequence. Tests, searches, the viewer and the page all show this one.

use std::path::Path;

use super::{COLUMNS, Layout, clocks, one_line, sentence, verdict, wrapped};
use crate::code;
use crate::file::{Site, WrongStep};
use crate::model::culprit::{Culprit, Stall};
use crate::model::line::{Line, Role};
use crate::model::picture::Room;
use crate::model::{Model, label};

/// The largest number of source locations.
const PLACES_MAX: usize = 3;
/// The largest number of nodes in the picture.
const NODES_MAX: usize = 9;
/// The largest number of lines of the first sentence, and of any other.
const HEADING_LINES: usize = 12;
const SENTENCE_LINES: usize = 4;
/// The longest text of a message.
const MESSAGE_MAX: usize = 160;
/// The word before the first sentence.
const ERROR: &str = "error: ";

/// The reason why a trace fails.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Explanation {
    /// The mistake of the first wrong step, or else the verdict.
    pub sentence: String,
    /// The name of the rule that was broken, if one was. Failures with the same rule most likely have the same cause.
    pub rule: Option<String>,
    /// The number of the event to look at first.
    pub event: Option<usize>,
    /// The source lines to read, the likeliest first.
    pub places: Vec<Place>,
    /// Further sentences, such as the consequence of the wrong step.
    pub remarks: Vec<String>,
}

/// A source line of an [`Explanation`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Place {
    /// The location.
    pub site: Site,
    /// The number of the event that it belongs to.
    pub event: usize,
    /// The text of the line, if it was read.
    pub code: Option<String>,
}

impl Place {
    /// `--> labs/raft/src/server.rs:87, in on_vote`. It is never cut, so that the path stays a link.
    pub fn location(&self, arrow: &str) -> Line {
        let function = if self.site.function.is_empty() { "" } else { ", in " };
        let line = Line::of(Role::Node, arrow).with(Role::Plain, self.site.to_string());
        line.with(Role::Plain, format!("{function}{}", self.site.function))
    }

    /// `87 | the text of the line`, if it was read.
    pub fn quoted(&self) -> Option<Line> {
        Some(Line::of(Role::Node, format!("{} | ", self.site.line)).with(Role::Strong, self.code.as_ref()?))
    }

    /// `event 16 takes this branch`.
    fn deed(&self) -> String {
        format!("event {} {}", self.event, Site { function: String::new(), ..self.site.clone() }.action())
    }
}

impl Explanation {
    /// Explains a trace; `None` if it shows no failure.
    pub fn of(model: &Model) -> Option<Self> {
        let model = Some(model.staged()).filter(|model| model.is_failure())?;
        let (file, last) = (model.file(), model.number(model.first_violation()));
        let place = |(event, site): (usize, &Site)| Place { site: site.clone(), event, code: None };
        let mut own = Self {
            sentence: verdict(file),
            event: Some(last).filter(|last| *last > model.number(0) && !file.verdict.is_absence()),
            places: code::suspects(model).into_iter().take(PLACES_MAX).map(place).collect(),
            ..Self::default()
        };
        let only = format!("no rule names a wrong step: event {last} is only where the bug showed");
        match model.culprit() {
            Some(Culprit::Rule(wrong)) => {
                own.remarks = consequence(model, &wrong);
                (own.sentence, own.rule, own.event) = (wrong.reason, Some(wrong.rule), Some(wrong.event));
            }
            Some(Culprit::Stalled(stalls)) => {
                own.event = stalls.iter().find_map(|stall| stall.ignored);
                own.remarks = stalls.iter().map(|stall| stalled(model, stall)).collect();
            }
            Some(Culprit::Reply(sender)) if file.is_judged() => {
                own.event = Some(sender);
                own.remarks.push(format!("{only}, and event {sender} sent that reply"));
            }
            Some(Culprit::Last(_)) if file.is_judged() => {
                own.remarks.push(format!("{only}, and it may be in an earlier one"));
            }
            _ => {}
        }
        Some(own)
    }

    /// An explanation that has only a sentence, for a failure without a trace.
    pub fn saying(sentence: &str) -> Self {
        Self { sentence: sentence.to_owned(), ..Self::default() }
    }

    /// Adds the text of each source line whose file in the workspace `root` has not changed since the trace was recorded.
    #[must_use]
    pub fn with_source(mut self, root: &Path) -> Self {
        for Place { site, code, .. } in &mut self.places {
            let text = code::source(root, &site.file).filter(|text| code::digest(text) == site.digest);
            *code =
                text.and_then(|text| Some(text.lines().nth(site.line.checked_sub(1)?)?.trim().to_owned()));
        }
        self
    }

    /// The first sentence, in lines of at most `width` columns.
    pub fn heading(&self, width: usize) -> Vec<Line> {
        let lines = folded(&self.sentence, width.saturating_sub(ERROR.len()), HEADING_LINES).into_iter();
        let starts = [ERROR.to_owned()].into_iter().chain(std::iter::repeat(" ".repeat(ERROR.len())));
        starts.zip(lines).map(|(start, text)| Line::of(Role::Bad, start).with(Role::Strong, text)).collect()
    }

    /// All of it. `model` is the one that was explained, if there is one. Lines have at most 100 columns, except for long paths.
    pub fn lines(&self, model: Option<&Model>, width: usize) -> Vec<Line> {
        let width = width.min(COLUMNS);
        let inner = width.saturating_sub(2);
        let mut details = Vec::new();
        if let Some(model) = model {
            let event = self
                .event
                .and_then(|number| Some((number, model.file().events().nth(number.checked_sub(1)?)?)));
            if let Some((number, event)) = event {
                let text = sentence(model.file(), event).within(MESSAGE_MAX);
                details.extend(paragraph(&format!("event {number}: {text}"), inner));
            }
            let room = Room { width: inner, nodes: NODES_MAX };
            details.extend(match self.event.map(|number| model.step_called(number)) {
                Some(0) => Vec::new(),
                Some(step) => model.picture_before(step, room),
                None => model.picture(model.len(), room),
            });
        }
        details.extend(self.remarks.iter().flat_map(|remark| paragraph(remark, inner)));
        let times =
            model.map(|model| clocks::lines(model.staged(), &Layout { width: inner, ..Layout::default() }));
        details.extend(times.into_iter().flatten().map(Line::plain));
        let details = details.into_iter().map(|line| Line::plain("  ").joined(line));
        self.heading(width).into_iter().chain(self.source(width)).chain(details).collect()
    }

    /// The first location with its line in a frame, then the others.
    pub fn source(&self, width: usize) -> Vec<Line> {
        let margin =
            self.places.iter().map(|place| place.site.line.to_string().len()).max().unwrap_or_default();
        let bar = |text: &str| Line::of(Role::Node, format!("{:margin$} |", "")).with(Role::Dim, text);
        let mut lines = Vec::new();
        for (rank, place) in self.places.iter().enumerate() {
            lines.push(place.location(&format!("{:margin$}{} ", "", if rank == 0 { "-->" } else { " or" })));
            let indent = Line::plain(" ".repeat(margin - place.site.line.to_string().len()));
            let quoted = place.quoted().map(|quoted| indent.joined(quoted));
            let deed = bar(&format!(" {}{}", if quoted.is_some() { "^ " } else { "" }, place.deed()));
            let frame = match (rank, quoted) {
                (0, Some(quoted)) => vec![bar(""), quoted, deed],
                (_, Some(quoted)) if Some(place.event) == self.event => vec![quoted],
                (_, quoted) => quoted.into_iter().chain([deed]).collect(),
            };
            lines.extend(frame.iter().map(|line| line.fit(width, "…")));
        }
        lines
    }
}

/// The consequence of a wrong step, and the other event in which its bug may be.
fn consequence(model: &Model, wrong: &WrongStep) -> Vec<String> {
    let (file, last) = (model.file(), model.number(model.first_violation()));
    let (name, reason) = (&file.verdict.name, one_line(&file.verdict.reason));
    let result = match file.verdict.kind.as_str() {
        "violated" if reason == wrong.reason || reason.is_empty() => {
            format!("so event {last} violates `{name}`")
        }
        "violated" => format!("so at event {last} {reason} ({name})"),
        _ => format!("the result: {}", verdict(file)),
    };
    let sender = wrong.sender.map(|sender| {
        format!("the wrong step is event {}, or event {sender}, which sent its message", wrong.event)
    });
    sender.into_iter().chain([result]).collect()
}

fn stalled(model: &Model, stall: &Stall) -> String {
    let message = model.message(stall.message);
    let (text, from, to) =
        (label::abridged(model.pool(), message.value, MESSAGE_MAX), &message.from, &message.to);
    let sent = stall.sent.map_or("earlier".to_owned(), |event| format!("in event {event}"));
    match stall.ignored {
        Some(event) => format!("ignored: in event {event}, {to} ignores what {from} sent {sent}: {text}"),
        // An exhaustive search also leaves out a message that arrives without any effect.
        None if model.file().verdict.kind == "stuck" || model.file().search.strategy == "bfs" => {
            format!("lost or ignored: what {from} sent {to} {sent} never has an effect: {text}")
        }
        None => format!("lost: {to} never gets what {from} sent {sent}: {text}"),
    }
}

/// A sentence whose later lines are indented.
fn paragraph(text: &str, width: usize) -> Vec<Line> {
    let lines = folded(text, width.saturating_sub(2), SENTENCE_LINES).into_iter().enumerate();
    lines.map(|(place, line)| Line::plain(if place == 0 { line } else { format!("  {line}") })).collect()
}

/// A text in at most `max` lines. Of a longer one the middle is left out, since values come first and advice last.
fn folded(text: &str, width: usize, max: usize) -> Vec<String> {
    let mut lines = wrapped(text, width.max(1));
    if lines.len() > max {
        lines.splice(max / 2..=lines.len() - max / 2, ["…".to_owned()]);
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::file::SiteKind;
    use crate::{TraceFile, sample};

    fn said(trace: &TraceFile, root: &Path) -> String {
        let model = Model::whole(trace.clone());
        let lines = Explanation::of(&model).unwrap().with_source(root).lines(Some(&model), usize::MAX);
        assert!(lines.iter().all(|line| line.width() <= COLUMNS));
        lines.iter().map(Line::text).collect::<Vec<_>>().join("\n")
    }

    #[test]
    fn a_broken_rule_comes_first_with_its_line_and_its_consequence() {
        let (dir, source) =
            (tempfile::tempdir().unwrap(), format!("{}    self.text = text;\n", "//\n".repeat(9)));
        std::fs::write(dir.path().join("a.rs"), &source).unwrap();
        let site = |line| Site {
            function: "on_write".to_owned(),
            digest: code::digest(&source),
            ..Site::new(SiteKind::Suspect, "a.rs", line, "sets text".to_owned())
        };
        let mut trace = sample::explained();
        trace.set_sites(&[[].into(), [].into(), [site(10), site(2)].into()]);
        insta::assert_snapshot!(said(&trace, dir.path()));
        std::fs::write(dir.path().join("a.rs"), source.replace("text;", "other;")).unwrap();
        assert!(!said(&trace, dir.path()).contains("self.text"), "a file that has changed is not quoted");
    }

    #[test]
    fn silence_of_the_rules_is_said_and_a_file_may_claim_anything() {
        let (mut trace, root) = (sample::violated(), Path::new(""));
        assert!(!said(&trace, root).contains("no rule"));
        trace.set_wrong_step(Some(&WrongStep::new(99, "rule", "it broke")));
        assert!(
            said(&trace, root).contains("no rule names a wrong step: event 5 is only where the bug showed")
        );
        trace.set_wrong_step(Some(&WrongStep::new(2, "rule", &"it broke\x1b ".repeat(999))));
        let text = said(&trace, root);
        assert!(text.starts_with("error: it broke\u{fffd} ") && text.lines().count() < 25, "{text}");
    }

    #[test]
    fn a_goal_needs_no_explanation() {
        let mut trace = sample::violated();
        trace.verdict.kind = "goal-found".to_owned();
        assert_eq!(Explanation::of(&Model::new(trace)), None);
    }
}
