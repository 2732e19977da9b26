//! Ranks the lines that a suspect event executed by their rarity: the fewer other events ran a line, the likelier it is the wrong one.
//! A line that compares, computes or assigns counts more.

use super::scan::Function;

/// The number of ranked lines of one event.
const RANKED_MAX: usize = 5;
/// The distance up to which a reader sees a line beside a listed one.
const NEAR: usize = 2;

/// Operators, as in formatted code.
const COMPARISONS: [&str; 6] = [" == ", " != ", " < ", " > ", " <= ", " >= "];
const ARITHMETIC: [&str; 6] = [" + ", " - ", " * ", " / ", ".min(", ".max("];
const ASSIGNMENTS: [&str; 3] = [" = ", " += ", " -= "];

/// An executed line.
pub(super) struct Line<'a> {
    pub(super) function: &'a Function<'a>,
    pub(super) number: usize,
    pub(super) text: &'a str,
    /// The share of the other recorded events that ran it.
    pub(super) share: f64,
}

impl Line<'_> {
    fn code(&self) -> &str {
        self.text.split("//").next().unwrap_or_default()
    }

    /// Whether it only closes or opens a block.
    fn is_brace(&self) -> bool {
        !self.code().replace("else", "").contains(char::is_alphanumeric)
    }

    fn is_near(&self, other: &Self) -> bool {
        std::ptr::eq(self.function, other.function) && self.number.abs_diff(other.number) <= NEAR
    }

    fn suspicion(&self) -> f64 {
        let has = |signs: &[&str]| signs.iter().any(|sign| self.code().contains(sign));
        // The factors are fitted to seeded bugs, and rounded.
        let factors = [
            (has(&COMPARISONS), 4.0),
            (has(&ASSIGNMENTS) && !has(&["let "]), 2.5),
            (has(&ARITHMETIC), 1.5),
            (has(&["=>"]), 0.7),
            (self.code().trim_start().starts_with("assert"), 0.1),
        ];

        let weight: f64 = factors.iter().filter(|(applies, _)| *applies).map(|(_, factor)| factor).product();
        let rarity = (1.0 + 4.0 * self.share).powi(-2);
        weight * rarity
    }

    /// Its suspicion with that of the lines around it, which the reader sees with it.
    fn score(&self, open: &[&Self]) -> f64 {
        let around: f64 =
            open.iter().filter(|other| self.is_near(other)).map(|other| other.suspicion()).sum();
        self.suspicion() + around
    }
}

/// Returns the best lines, no two of them near each other. Those of preferred files come before all others.
pub(super) fn rank<'l, 'a>(lines: &'l [Line<'a>], is_preferred: impl Fn(&str) -> bool) -> Vec<&'l Line<'a>> {
    let mut open: Vec<&Line<'a>> = lines.iter().filter(|line| !line.is_brace()).collect();
    let mut ranked = Vec::new();
    while ranked.len() < RANKED_MAX {
        let best = open.iter().copied().max_by(|a, b| {
            let by_file = is_preferred(a.function.file).cmp(&is_preferred(b.function.file));
            by_file.then(a.score(&open).total_cmp(&b.score(&open)))
        });
        let Some(best) = best else { break };
        open.retain(|other| !best.is_near(other));
        ranked.push(best);
    }
    ranked
}
