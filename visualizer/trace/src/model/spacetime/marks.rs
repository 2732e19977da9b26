//! The signs beside the number of a step, and the legend of all signs in a diagram.

use super::{Marks, is_duplicate, is_no_op};
use crate::model::Model;
use crate::model::line::Role;

/// The signs of a diagram: each with its ASCII form and its meaning.
pub const LEGEND: [(char, char, &str); 12] = [
    ('✗', 'x', "failure"),
    ('!', '!', "wrong or suspect step"),
    ('↻', '@', "repeats forever"),
    ('d', 'd', "duplicate"),
    ('o', 'o', "no effect"),
    ('╳', 'x', "lost message"),
    ('█', 'L', "lease"),
    ('░', '!', "overdue lease"),
    ('║', 'W', "wait"),
    ('*', '*', "changed, or on the chain of causes"),
    ('"', '"', "note"),
    ('◆', '#', "bookmark"),
];

impl Marks {
    /// All marks of a step, the most notable first.
    pub fn of(&self, model: &Model, step: usize, ascii: bool) -> Vec<(char, Role)> {
        let Some(happened) = model.step(step) else { return Vec::new() };
        let fails = happened.fault.is_some() || model.fails_at(step) && !model.repeats(step);
        let all = [
            (model.repeats(step), ['↻', '@'], Role::Bad),
            (fails, ['✗', 'x'], Role::Bad),
            (self.blamed.contains(&step), ['!'; 2], Role::Bad),
            (self.walked.contains(&step), ['*'; 2], Role::Cause),
            (self.notes.contains(&step), ['"'; 2], Role::Strong),
            (is_duplicate(model, step), ['d'; 2], Role::Dim),
            (is_no_op(model, step), ['o'; 2], Role::Dim),
            // The sign of the selection has taken its usual place.
            (step == self.selected && self.bookmarks.contains(&step), ['◆', '#'], Role::Strong),
        ];
        all.into_iter()
            .filter(|(applies, ..)| *applies)
            .map(|(_, signs, role)| (signs[usize::from(ascii)], role))
            .collect()
    }
}
