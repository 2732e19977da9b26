//! The explanation of a failure, in the form of a compiler's error: the cause in one sentence, its source line, a picture of the nodes,
//! and the consequence. Tests, searches, the viewer and the page all show this one.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::path::Path;

use framework::testing::predicate::Unmet;

use super::headline::numbered_sentence;
use super::remarks::{
    at_the_end, consequence, crashed, crashed_earlier, cut_off, executed, futile_timers, other_breaches,
    saved, stalled,
};
use super::wrap::COLUMNS;
use super::{Layout, clocks, standstill, verdict, wrapped};
use crate::code;
use crate::file::{Site, SiteKind, VerdictKind};
use crate::model::Model;
use crate::model::culprit::Culprit;
use crate::model::line::{Line, Role};
use crate::model::picture::Room;
use crate::text::in_words;

/// The largest number of source locations.
const PLACES_MAX: usize = 3;
/// The largest number of nodes in the picture.
const NODES_MAX: usize = 9;
/// The largest number of lines of the first sentence, and of any other.
const HEADING_LINES: usize = 12;
const SENTENCE_LINES: usize = 6;
/// The longest text of a message.
pub(super) const MESSAGE_MAX: usize = 160;
/// The largest number of functions that are named beside a handler.
const FUNCTIONS_MAX: usize = 5;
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
    /// The handler of the most suspect event, if it is known.
    pub handler: Option<Place>,
    /// The other functions that ran in that event, those with the most lines first. Empty without coverage counters.
    pub functions: Vec<String>,
    /// The source lines to read: the one that panicked, or those that assign the wrong field.
    pub places: Vec<Place>,
    /// Further sentences, such as the consequence of the wrong step.
    pub remarks: Vec<String>,
    /// The number of the first remarks that are read before the event.
    leading_remarks: usize,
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
    /// Whether the line is known to have run in that event.
    pub has_run: bool,
}

impl Place {
    fn of(model: &Model, event: usize, site: &Site) -> Self {
        let mut ran = model.sites(event).iter().filter(|ran| ran.file == site.file).flat_map(Site::executed);
        let has_run = site.kind != SiteKind::Suspect || ran.any(|lines| lines.contains(&site.line));
        Self { site: site.clone(), event, code: None, has_run }
    }

    fn of_handler(model: &Model, event: usize) -> Option<Self> {
        // With a subject, it is a match arm that an older release inferred.
        let is_handler = |site: &&Site| site.kind == SiteKind::Handler && site.subject.is_empty();
        model.sites(event).iter().find(is_handler).map(|site| Self::of(model, event, site))
    }

    /// Whether the line is only a guess.
    pub(crate) fn is_ranked(&self) -> bool {
        self.site.kind == SiteKind::Suspect
    }

    /// The words before the [location](Self::location) where it is the only one shown. Only a line that ran gets an arrow.
    pub fn lead(&self) -> &'static str {
        match (self.is_ranked(), self.has_run) {
            (false, _) if self.site.kind == SiteKind::Handler => "handler: ",
            (false, _) => "--> ",
            (true, true) => "look first --> ",
            (true, false) => "look first at ",
        }
    }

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
        let (whole, model) = (model, Some(model.staged()).filter(|model| model.is_failure())?);
        let (file, last) = (model.file(), model.failing_step().map(|step| model.number(step)));
        let places = code::suspects(model).into_iter().take(PLACES_MAX);
        let mut own = Self {
            sentence: verdict(file),
            event: last.filter(|last| *last > model.number(0)),
            places: places.map(|(event, site)| Place::of(model, event, site)).collect(),
            ..Self::default()
        };
        if let Some(event) = code::first_event(model) {
            own.add_functions(model, event);
        }
        let shown_in = last.unwrap_or_default();
        let mut has_stalled =
            file.is_of_run() && matches!(file.verdict.kind, VerdictKind::TimeUp | VerdictKind::Waited);
        match model.culprit() {
            Some(Culprit::Rule(wrong)) => {
                has_stalled = false;
                own.remarks = consequence(model, &wrong);
                own.remarks.extend(saved(whole, &wrong));
                (own.sentence, own.rule, own.event) = (wrong.reason, Some(wrong.rule), Some(wrong.event));
            }
            Some(Culprit::Stalled(stalls)) => {
                has_stalled = true;
                let retry = model.last_retry();
                own.event =
                    retry.or(stalls.first().and_then(|stall| stall.ignored)).or(model.blocking_event());
                own.remarks = stalls.iter().map(|stall| stalled(whole, stall)).collect();
                own.remarks.extend(retry.map(|event| {
                    format!("event {event} is the waiting client's last timeout; it has no timer left")
                }));
                own.remarks.extend(match own.event.or(code::first_event(model)) {
                    Some(event) => {
                        Some(format!("the faulty step is not known; event {event} is only a guess"))
                    }
                    None => file.is_judged().then(|| "the faulty step is not known".to_owned()),
                });
            }
            Some(Culprit::Reply(sender)) => {
                own.event = Some(sender);
                own.remarks.push(format!(
                    "event {sender} sent the reply that the client receives in event {shown_in}"
                ));
            }
            Some(Culprit::Last(_)) if file.is_judged() => {
                own.remarks.push(format!("the failure shows in event {shown_in}; its cause may be earlier"));
            }
            None if model.is_liveness_failure() => {
                has_stalled = true;
                // Only the last event of a trap is known to be a wrong one.
                own.event = own.event.filter(|_| file.verdict.kind == VerdictKind::GoalLost);
                own.remarks = [futile_timers(model), at_the_end(model)].concat();
            }
            None if file.verdict.kind == VerdictKind::GoalNotFound => {
                own.remarks = model.stalls().iter().map(|stall| stalled(whole, stall)).collect();
            }
            None if model.is_cut() => {}
            None if last.is_some() && model.blames_many_results() => {
                own.event = None;
                own.remarks.push(format!(
                    "the conflicting results have all arrived by event {}; any of them may be the wrong one",
                    last.unwrap_or_default()
                ));
            }
            None if last.is_none() && !file.verdict.is_absence() => {
                own.remarks.push("none of the saved steps shows where this happened".to_owned());
            }
            _ => {}
        }
        if let Some((event, end)) = own.event.and_then(|event| Some((event, model.completion(event)?)))
            && event != end
        {
            own.handler = own.handler.or_else(|| Place::of_handler(model, event));
            own.remarks
                .push(format!("event {event} reaches a choice, and its handler returns in event {end}"));
        }
        if file.verdict.kind == VerdictKind::Livelock && file.search.found_len > file.event_count() {
            own.remarks.push(
                "the trace is minimized: it leaves out messages and timeouts that change nothing in the end"
                    .to_owned(),
            );
        }
        own.remarks.splice(..0, own.event.and_then(|event| executed(whole, event)));
        own.remarks.extend(cut_off(model));
        let losses = whole.losses(last.map_or(whole.len(), |last| whole.step_called(last)));
        own.remarks.extend(own.event.and_then(|event| crashed_earlier(whole, event)));
        own.remarks.extend(losses.iter().filter_map(|loss| crashed(whole, loss)));
        own.remarks.extend(other_breaches(model));

        if has_stalled {
            let mut first = standstill::sentences(whole);
            first.extend(file.ending().into_iter().flat_map(|ending| ending.remarks));
            own.leading_remarks = first.len();
            own.remarks.splice(..0, first);
        }
        for text in own.remarks.iter_mut().chain([&mut own.sentence]) {
            *text = in_words(text);
        }
        Some(own)
    }

    fn add_functions(&mut self, model: &Model, event: usize) {
        let sites = model.sites(event);
        self.handler = Place::of_handler(model, event);
        let handler = self.handler.as_ref().map(|place| &place.site);
        let is_handler =
            |site: &Site| handler.is_some_and(|it| (&it.file, &it.function) == (&site.file, &site.function));
        let mut ran: Vec<&Site> =
            sites.iter().filter(|site| site.kind == SiteKind::Ran && !is_handler(site)).collect();
        ran.retain(|site| !code::is_embedded(model, &site.file));
        ran.sort_by_key(|site| {
            let lines: usize = site
                .executed()
                .map(|lines| lines.end().saturating_sub(*lines.start()).min(1 << 20) + 1)
                .sum();
            (!code::is_of_lab(&site.file, &model.file().origin.lab), Reverse(lines))
        });
        let mut known = BTreeSet::new();
        self.functions =
            ran.iter().map(|site| site.function.clone()).filter(|name| known.insert(name.clone())).collect();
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

    /// The first sentence for a small screen: `expected: agreement; but: …`.
    pub fn brief(&self) -> &str {
        self.sentence.strip_prefix(&format!("{}; ", Unmet::VIOLATED)).unwrap_or(&self.sentence)
    }

    /// The first sentence, in lines of at most `width` columns.
    pub(crate) fn heading(&self, width: usize) -> Vec<Line> {
        labelled(ERROR, &self.sentence, width)
    }

    /// The same with more room: what was expected, and what happened instead, each begin a line.
    fn tall_heading(&self, width: usize) -> Vec<Line> {
        let Some(Unmet { verdict, expected, but }) = Unmet::parse(&self.sentence) else {
            return self.heading(width);
        };
        [
            labelled(ERROR, verdict, width),
            labelled("  expected: ", expected, width),
            labelled("       but: ", but, width),
        ]
        .concat()
    }

    /// All of it. `model` is the one that was explained, if there is one. Lines have at most 100 columns, except for long paths.
    pub fn lines(&self, model: Option<&Model>, width: usize) -> Vec<Line> {
        let width = width.min(COLUMNS);
        let inner = width.saturating_sub(2);
        let (leading, remarks) = self.remarks.split_at(self.leading_remarks.min(self.remarks.len()));
        let mut event_lines = Vec::from_iter(leading.iter().flat_map(|remark| paragraph(remark, inner)));
        let mut details = Vec::new();
        if let Some(model) = model {
            let event = self
                .event
                .or(self.handler.as_ref().map(|handler| handler.event))
                .and_then(|number| Some((number, model.file().events().nth(number.checked_sub(1)?)?)));
            if let Some((number, event)) = event {
                let text = numbered_sentence(model, number, event).within(MESSAGE_MAX);
                event_lines.extend(paragraph(&format!("event {number}: {text}"), inner));
            }
            details.extend(self.pictures(model, Room { width: inner, nodes: NODES_MAX }));
        }
        details.extend(remarks.iter().flat_map(|remark| paragraph(remark, inner)));
        let times =
            model.map(|model| clocks::lines(model.staged(), &Layout { width: inner, ..Layout::default() }));
        details.extend(times.into_iter().flatten().map(Line::plain));
        [self.tall_heading(width), indented(event_lines), self.source(width), indented(details)].concat()
    }

    /// The nodes before the event, and at the end of a stall.
    fn pictures(&self, model: &Model, room: Room) -> Vec<Line> {
        let step = self.event.map(|number| model.step_called(number));
        let ending = model.staged().file().ending();

        let is_final = |step: usize| ending.as_ref().is_some_and(|ending| model.is_final(step, ending));
        let mut lines = match step {
            Some(0) => Vec::new(),
            Some(step) if self.rule.is_none() && is_final(step - 1) && is_final(step) => Vec::new(),
            Some(step) if is_final(step) && !model.staged().is_cut() => {
                return model.picture_before(step, room);
            }
            Some(step) => model.picture_before(step, room),
            None if model.staged().is_cut() => Vec::new(),
            None => return model.picture_after(model.len(), room),
        };

        let at_end = ending.map(|ending| model.picture_at_end(&ending, room)).unwrap_or_default();
        // One key does for both tables.
        lines.pop_if(|line| line.text().starts_with("  key:") && Some(&*line) == at_end.last());
        [lines, at_end].concat()
    }

    /// The handler and the functions that it ran, then the first location with its line in a frame, then the others.
    pub fn source(&self, width: usize) -> Vec<Line> {
        let mut lines = Vec::new();
        if let Some(handler) = &self.handler {
            lines.push(handler.location(&format!("  handler of event {}: ", handler.event)));
            let (named, more) = self.functions.split_at(self.functions.len().min(FUNCTIONS_MAX));
            let more = if more.is_empty() { String::new() } else { format!(" and {} more", more.len()) };
            let called = Line::plain(format!("  the event also ran {}{more}", named.join(", ")));
            lines.extend((!named.is_empty()).then(|| called.fit(width, "…")));
        }
        if self.places.first().is_some_and(Place::is_ranked) {
            lines.push(Line::of(Role::Dim, "  places to look first, which are a guess:").fit(width, "…"));
        }
        let margin =
            self.places.iter().map(|place| place.site.line.to_string().len()).max().unwrap_or_default();
        let bar = |text: &str| Line::of(Role::Node, format!("{:margin$} |", "")).with(Role::Dim, text);
        for (rank, place) in self.places.iter().enumerate() {
            let arrow = match rank {
                0 if !place.has_run => " at",
                1.. if place.is_ranked() => " or",
                _ => "-->",
            };
            lines.push(place.location(&format!("{:margin$}{arrow} ", "")));
            let indent = Line::plain(" ".repeat(margin - place.site.line.to_string().len()));
            let quoted = place.quoted().map(|quoted| indent.joined(quoted));
            let deed = bar(&format!(" {}{}", if quoted.is_some() { "^ " } else { "" }, place.deed()));
            let frame = match (rank, quoted) {
                (0, Some(quoted)) => vec![bar(""), quoted, deed],
                (_, Some(quoted)) if Some(place.event) == self.event && place.has_run => vec![quoted],
                (_, quoted) => quoted.into_iter().chain([deed]).collect(),
            };
            lines.extend(frame.iter().map(|line| line.fit(width, "…")));
        }
        lines
    }
}

/// A text after a label, with its later lines below its first.
fn labelled(label: &str, text: &str, width: usize) -> Vec<Line> {
    let lines = folded(text, width.saturating_sub(label.len()), HEADING_LINES);
    let starts = [label.to_owned()].into_iter().chain(std::iter::repeat(" ".repeat(label.len())));
    starts.zip(lines).map(|(start, text)| Line::of(Role::Bad, start).with(Role::Strong, text)).collect()
}

fn indented(lines: Vec<Line>) -> Vec<Line> {
    lines.into_iter().map(|line| Line::plain("  ").joined(line)).collect()
}

/// A sentence whose later lines are indented.
fn paragraph(text: &str, width: usize) -> Vec<Line> {
    let lines = folded(text, width.saturating_sub(2), SENTENCE_LINES).into_iter().enumerate();
    lines.map(|(place, line)| Line::plain(if place == 0 { line } else { format!("  {line}") })).collect()
}

/// A text in as much room as `max` lines of the full width have. Of a longer one the middle is left out, since values come first and advice last.
fn folded(text: &str, width: usize, max: usize) -> Vec<String> {
    let max = max * (COLUMNS / width.max(1)).max(1);
    let mut lines = wrapped(text, width.max(1));
    if lines.len() > max {
        lines.splice(max / 2..=lines.len() - max / 2, ["…".to_owned()]);
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::file::{Happening, Timer, WrongStep};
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
        let of = |kind, function: &str, subject: &str| Site {
            kind,
            function: function.to_owned(),
            subject: subject.to_owned(),
            ..site(1)
        };
        let facts = [of(SiteKind::Handler, "on_message", ""), of(SiteKind::Ran, "on_write", "2,10")];
        trace.set_sites(&[[].into(), [].into(), [site(10), site(2)].into_iter().chain(facts).collect()]);
        insta::assert_snapshot!(said(&trace, dir.path()));
        std::fs::write(dir.path().join("a.rs"), source.replace("text;", "other;")).unwrap();
        assert!(!said(&trace, dir.path()).contains("self.text"), "a file that has changed is not quoted");
    }

    #[test]
    fn a_line_that_is_not_known_to_have_run_gets_no_arrow() {
        for kind in [SiteKind::Suspect, SiteKind::Handler, SiteKind::Callee, SiteKind::Write] {
            let mut trace = sample::explained();
            trace.set_sites(&[[].into(), [].into(), [Site::new(kind, "a.rs", 7, "Write".to_owned())].into()]);
            let own = Explanation::of(&Model::whole(trace.clone())).unwrap();
            assert!(own.places.iter().all(|place| !place.lead().contains("-->")));
            let text = said(&trace, Path::new(""));
            assert!(!text.contains("-->") && !text.contains("handler of"), "{text}");
            assert_eq!(text.contains(" at a.rs:7"), kind == SiteKind::Suspect, "{text}");
        }
    }

    #[test]
    fn a_handler_gets_no_arrow() {
        let mut trace = sample::explained();
        trace.set_sites(&[
            [].into(),
            [].into(),
            [Site::new(SiteKind::Handler, "a.rs", 7, String::new())].into(),
        ]);
        assert_eq!(Explanation::of(&Model::whole(trace)).unwrap().handler.unwrap().lead(), "handler: ");
    }

    #[test]
    fn a_run_that_was_judged_afterwards_does_not_blame_its_last_event() {
        let mut trace = sample::unevaluated();
        trace.search.strategy = "run".to_owned();
        trace.set_wrong_step(None);
        trace.verdict.blame.retain(|blame| blame.node == "server1");
        let model = Model::new(trace.clone());
        let since = model.why().blamed[0].since;
        assert!(since < model.len());
        assert_eq!(Explanation::of(&model).unwrap().event, Some(since));
        trace.verdict.blame = vec![trace.verdict.blame[0].clone(); 3];
        assert_eq!(Explanation::of(&Model::new(trace.clone())).unwrap().event, None);
        assert!(said(&trace, Path::new("")).contains("any of them may be the wrong one"));
        trace.verdict.blame.clear();
        assert!(said(&trace, Path::new("")).contains("the trace has only the first 5 events"));
        trace.search.found_len = 5;
        let text = said(&trace, Path::new(""));
        assert!(text.contains("none of the saved steps shows") && !text.contains("event 5:"), "{text}");
    }

    #[test]
    fn a_shortened_livelock_says_that_it_leaves_events_out() {
        let mut trace = sample::violated();
        (trace.verdict.kind, trace.verdict.round) = (VerdictKind::Livelock, 2);
        assert!(said(&trace, Path::new("")).contains("the trace is minimized"));
        trace.search.found_len = trace.steps.len();
        assert!(!said(&trace, Path::new("")).contains("the trace is minimized"));
    }

    #[test]
    fn a_crash_says_what_the_node_lost() {
        insta::assert_snapshot!(said(&sample::named("crashed"), Path::new("")));
    }

    #[test]
    fn silence_of_the_rules_is_said_and_a_file_may_claim_anything() {
        let (mut trace, root) = (sample::violated(), Path::new(""));
        assert!(!said(&trace, root).contains("its cause may be earlier"));
        trace.set_wrong_step(Some(&WrongStep::new(99, "rule", "it broke")));
        assert!(said(&trace, root).contains("the failure shows in event 5; its cause may be earlier"));
        trace.set_wrong_step(Some(&WrongStep::new(2, "rule", &"it broke\x1b ".repeat(999))));
        let text = said(&trace, root);
        assert!(text.starts_with("error: it broke\u{fffd} ") && text.lines().count() < 25, "{text}");
    }

    #[test]
    fn other_breaches_follow_the_cause_and_are_forgotten_with_it() {
        let mut trace = sample::explained();
        trace
            .set_other_breaches(&[WrongStep::new(1, "rule", "it broke"), WrongStep::new(99, "rule", "late")]);
        let text = said(&trace, Path::new(""));
        assert!(
            text.starts_with("error: server1 took") && text.ends_with("also, in event 1: it broke"),
            "{text}"
        );
        trace.forget_diagnosis();
        assert!(!said(&trace, Path::new("")).contains("it broke"));
    }

    #[test]
    fn a_goal_needs_no_explanation() {
        let mut trace = sample::violated();
        trace.verdict.kind = VerdictKind::GoalFound;
        assert_eq!(Explanation::of(&Model::new(trace)), None);
    }

    #[test]
    fn a_handler_that_reaches_a_choice_is_shown_with_the_event_that_completes_it() {
        let mut trace = sample::violated();
        let mut after = trace.steps[2].after.clone().unwrap();
        let choice = Timer { value: after.fields, kind: "Coin".to_owned(), min_ns: 0, max_ns: u64::MAX - 2 };
        let node = trace.node_of(&trace.steps[2].event).to_owned();
        trace.steps[3].event = Happening::Timer { node, timer: choice.clone() };
        after.timers.push(choice);
        trace.steps[2].after = Some(after);
        trace.set_wrong_step(Some(&WrongStep::new(3, "rule", "it broke")));
        let handler = Site::new(SiteKind::Handler, "a.rs", 7, String::new());
        trace.set_sites(&[[].into(), [].into(), [handler].into()]);
        let text = said(&trace, Path::new(""));
        assert!(text.contains("handler of event 3: a.rs:7"), "{text}");
        assert!(text.contains("event 3 reaches a choice, and its handler returns in event 4"), "{text}");
    }

    #[test]
    fn a_sender_is_said_to_have_sent_the_message_only_if_it_has() {
        let mut trace = sample::demo();
        let mut wrong = WrongStep::new(9, "rule", "reason");
        for (sender, expected) in
            [(5, "event 5, which sent the message of event 9, or"), (7, "event 7, at proposer2, or")]
        {
            wrong.sender = Some(sender);
            trace.set_wrong_step(Some(&wrong));
            assert!(said(&trace, Path::new("")).contains(expected), "{}", said(&trace, Path::new("")));
        }
    }

    #[test]
    fn what_precedes_the_saved_steps_is_not_taken_for_the_start() {
        let mut trace = sample::violated();
        let node = || "server1".to_owned();
        let restart = || Happening::Restart { node: node() };
        trace.history = vec![restart(), Happening::Crash { node: node(), during: None }, restart()];
        trace.set_wrong_step(Some(&WrongStep::new(3, "rule", "reason")));
        let said = said(&trace, Path::new(""));
        assert!(said.contains("crash: server1 crashes in event 2; the trace lacks its effects"), "{said}");
        assert_eq!([0, 2].map(|at| trace.restarts_in(&trace.history[at])), ["starts", "restarts"]);
        assert_eq!(Model::new(trace).since(0), "since step 3 or earlier");
    }
}
