//! Ranks the lines that a suspect event executed.
//!
//! A wrong step has a wrong effect, such as a write to the commit index, or lacks one, and the bug lies on the way to that effect. So the
//! ranking starts at the statements that have it, or would have had it, and takes their [slice](super::flow). Within the slice, a line
//! scores for deciding something and for reading the state that the broken rule is about, and scores less the more other events ran it.
//!
//! A rule names effects and state by the methods through which tests inspect a node. Their bodies say which fields a design uses.

use std::collections::BTreeMap;

use super::flow::{self, SKIPPED};
use super::program::{CALLS_MAX, Fields, Id, Node, Program};
use super::scan::{self, Function, Token};
use crate::about::{About, Effect};

/// The number of ranked lines of one event.
const RANKED_MAX: usize = 5;
/// The distance up to which a reader sees a line beside a listed one.
const NEAR: usize = 2;
/// The operators that compare and those that compute, in formatted code.
const COMPARISONS: [&str; 6] = [" == ", " != ", " < ", " > ", " <= ", " >= "];
const ARITHMETIC: [&str; 6] = [" + ", " - ", " * ", " / ", ".min(", ".max("];
/// The relevance of each effect of a rule as a share of the previous one's, that of any other write or condition, and the least.
const NEXT_EFFECT: f64 = 0.6;
const UNRELATED: f64 = 0.15;
const LEAST: f64 = 0.1;
/// The methods of a context that change a timer.
const TIMER_CALLS: [&str; 7] =
    ["set_timer", "reset_timer", "set_lease", "reset_lease", "set_wait", "reset_wait", "cancel_timer"];

/// An executed line.
pub(super) struct Line<'a> {
    pub(super) function: &'a Function<'a>,
    pub(super) number: usize,
    pub(super) text: &'a str,
    /// The share of the other recorded events that ran it.
    pub(super) share: f64,
    /// Whether it runs in a restart: the event itself, or one that would follow it.
    pub(super) is_of_restart: bool,
}

impl Line<'_> {
    fn code(&self) -> &str {
        self.text.split("//").next().unwrap_or_default().trim()
    }

    /// Whether it only closes or opens a block.
    fn is_brace(&self) -> bool {
        !self.code().replace("else", "").contains(char::is_alphanumeric)
    }

    fn is_near(&self, other: &Self) -> bool {
        std::ptr::eq(self.function, other.function) && self.number.abs_diff(other.number) <= NEAR
    }
}

/// The facts about one event.
pub(super) struct Evidence<'a> {
    pub(super) program: &'a Program<'a>,
    pub(super) lines: Vec<Line<'a>>,
    pub(super) about: About<'a>,
    /// `None` for a file that is not listed, and `true` for one that comes before all others.
    pub(super) priority: &'a dyn Fn(&str) -> Option<bool>,
}

impl<'a> Evidence<'a> {
    fn fields_of(&self, word: &str) -> Fields<'a> {
        self.program.fields_of(word, &|file| (self.priority)(file) == Some(true))
    }

    /// For each statement, whether it has an effect.
    fn having(&self, effect: Effect<'_>) -> Vec<bool> {
        let fields = if let Effect::Write(word) = effect { self.fields_of(word) } else { Fields::new() };
        let has = |(id, Node { function, statement, .. }): (Id, &Node<'a>)| {
            let tokens = &statement.tokens;
            let calls = |methods: &[&str]| scan::calls(tokens).iter().any(|(_, name)| methods.contains(name));
            match effect {
                Effect::Send => calls(&["send", "broadcast"]),
                Effect::Persist => calls(&["persist"]),
                Effect::SetTimer => calls(&TIMER_CALLS),
                Effect::Recover => {
                    let is_restored = |line: &Line<'_>| {
                        line.is_of_restart
                            && line.function.file == function.file
                            && tokens.iter().any(|token| token.line == line.number)
                    };
                    self.lines.iter().any(is_restored) && !self.program.writes(id).is_empty()
                }
                Effect::Message(variant) => {
                    let is_pattern = !statement.binds.is_empty() && !statement.parts.is_empty();
                    !is_pattern && tokens.iter().any(|token| token.text == variant)
                }
                Effect::Write(_) => !self.program.writes(id).is_disjoint(&fields),
            }
        };
        self.program.nodes.iter().enumerate().map(has).collect()
    }

    /// The statements at which the slice begins, with their relevance.
    fn anchors(&self, ran: &[bool]) -> Vec<(Id, f64)> {
        let nodes = &self.program.nodes;
        let entered = self.program.in_function_with(ran);
        let (mut anchors, mut weight) = (Vec::new(), 1.0);
        for effect in &self.about.effects {
            let has = self.having(*effect);
            // An effect may also be missing: these would have led to it.
            let leads = self.program.leads_to(|id| has[id]);
            let found =
                (0..ran.len()).filter(|id| if ran[*id] { has[*id] } else { leads[*id] && entered[*id] });
            let before = anchors.len();
            anchors.extend(found.map(|id| (id, weight * if ran[id] { 1.0 } else { SKIPPED })));
            weight *= if anchors.len() == before { 1.0 } else { NEXT_EFFECT };
        }
        // Any other write or condition may be to blame if the rule does not know the design's effect.
        let acts =
            |id: &Id| ran[*id] && (nodes[*id].statement.is_condition || !self.program.writes(*id).is_empty());
        anchors.extend((0..ran.len()).filter(acts).map(|id| (id, UNRELATED)));
        anchors
    }

    fn scores(&self) -> Vec<f64> {
        let nodes = &self.program.nodes;
        let lines: BTreeMap<(&str, usize), usize> =
            self.lines.iter().enumerate().map(|(at, line)| ((line.function.file, line.number), at)).collect();
        let line_of = |id: Id, token: &Token<'_>| lines.get(&(nodes[id].function.file, token.line)).copied();
        let first = |id: Id| nodes[id].statement.tokens.first();
        let counted: Vec<bool> =
            (0..nodes.len()).map(|id| first(id).is_some_and(|it| line_of(id, it).is_some())).collect();
        let entered = self.program.in_function_with(&counted);
        // A statement without tokens only holds the values of its blocks.
        let ran: Vec<bool> =
            (0..nodes.len()).map(|id| counted[id] || entered[id] && first(id).is_none()).collect();
        let anchors = self.anchors(&ran);
        let anchored_above = |least: f64| {
            let mut is = vec![false; nodes.len()];
            anchors.iter().filter(|(_, weight)| *weight > least).for_each(|(id, _)| is[*id] = true);
            is
        };
        let (anchored, beside_anchor) =
            (anchored_above(SKIPPED), self.program.in_function_with(&anchored_above(UNRELATED)));
        let relevance = flow::slice(self.program, &ran, &anchors);
        let state: Fields<'a> = self.about.state.iter().flat_map(|word| self.fields_of(word)).collect();
        let (influenced, of_getters) =
            (flow::influenced(self.program, &ran, &state), self.program.of_getters());
        let mut scores = vec![0.0; self.lines.len()];
        for (id, Node { function, statement, .. }) in nodes.iter().enumerate().filter(|(id, _)| ran[*id]) {
            for tokens in statement.tokens.chunk_by(|a, b| a.line == b.line) {
                let Some(at) = line_of(id, &tokens[0]) else { continue };
                let line = &self.lines[at];
                let has = |signs: &[&str]| signs.iter().any(|sign| line.code().contains(sign));
                // The factors are fitted to seeded bugs, and rounded. If the rule names no state that should have decided the effect, the
                // effect itself is likelier to be wrong than a comparison is.
                let factors = [
                    (has(&COMPARISONS), if state.is_empty() { 1.5 } else { 4.0 }),
                    (anchored[id], if state.is_empty() { 2.0 } else { 0.5 }),
                    (has(&ARITHMETIC), 1.5),
                    (statement.is_result, 1.5),
                    (beside_anchor[id], 1.5),
                    (!self.program.writes(id).is_empty(), 2.5),
                    (!self.program.reads(function, tokens, CALLS_MAX).is_disjoint(&state), 2.5),
                    (influenced[id], 2.5),
                    (line.is_of_restart, 4.0),
                    (of_getters[id], 0.3),
                    (function.mutates && function.body[0].line == line.number, 0.6),
                    (has(&["=>"]), 0.7),
                    (line.code().starts_with("assert"), 0.1),
                ];
                let factor: f64 =
                    factors.iter().filter(|(holds, _)| *holds).map(|(_, factor)| factor).product();
                let rarity = (1.0 + 4.0 * line.share).powi(-2);
                scores[at] = f64::max(scores[at], factor * rarity * relevance[id].max(LEAST).powf(1.25));
            }
        }
        scores
    }

    /// The best lines, no two of them near each other. A line gains from its neighbors, which the reader sees with it.
    pub(super) fn rank(&self) -> Vec<&Line<'a>> {
        let mut open: Vec<(&Line<'a>, f64)> = self.lines.iter().zip(self.scores()).collect();
        let mut ranked = Vec::new();
        while ranked.len() < RANKED_MAX {
            let around = |own: &Line<'a>| {
                open.iter().filter(|(other, _)| own.is_near(other)).map(|(_, score)| score).sum::<f64>()
            };
            let totals = open.iter().filter(|(line, _)| !line.is_brace()).filter_map(|(line, score)| {
                Some((*line, (self.priority)(line.function.file)?, score + around(line)))
            });
            let Some((best, ..)) = totals.max_by(|a, b| a.1.cmp(&b.1).then(a.2.total_cmp(&b.2))) else {
                break;
            };
            open.retain(|(other, _)| !best.is_near(other));
            ranked.push(best);
        }
        ranked
    }
}
