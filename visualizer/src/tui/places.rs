//! The layout of the screen: the error, the diagram, the table and a line of keys. One pane shows everything else. It lies over the diagram on
//! request, or stays open at the side of a large screen.

use ratatui::layout::Rect;

use crate::session::action::Panel;

/// The least width of a screen.
pub(super) const WIDTH_MIN: u16 = 30;
/// The least height of a screen.
pub(super) const HEIGHT_MIN: u16 = 8;
/// The least widths of the diagram and of a pane beside it.
const MAIN_MIN: u16 = 80;
const PANE_MIN: u16 = 48;
/// The least height of the diagram or the pane, with its heading.
const MIDDLE_MIN: u16 = 4;

/// The places on a screen. The first line of `diagram`, `picture` and `pane` is a rule.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Places {
    /// The name of the trace, and the step.
    pub(super) title: Rect,
    /// The cause of the failure.
    pub(super) answer: Rect,
    pub(super) diagram: Rect,
    /// The table of the nodes.
    pub(super) picture: Rect,
    pub(super) pane: Rect,
    /// Messages and keys.
    pub(super) footer: Rect,
}

/// The parts of the screen that a person has opened.
#[derive(Clone, Copy, Debug)]
pub(super) struct Opened {
    /// The panel that gets the keys.
    pub(super) focus: Panel,
    /// The panel in the pane.
    pub(super) pane: Panel,
    pub(super) is_zoomed: bool,
}

/// The most lines of the answer, and the most nodes of the table, on a screen of some height.
pub(super) fn limits(height: u16) -> (usize, usize) {
    match height {
        0..12 => (1, 0),
        12..20 => (3, 0),
        20..30 => (4, 5),
        30..45 => (6, 7),
        _ => (8, 9),
    }
}

/// The width of the answer, the diagram and the table.
pub(super) fn main_width(area: Rect) -> u16 {
    if area.width < MAIN_MIN + PANE_MIN { area.width } else { (area.width / 5 * 3).max(MAIN_MIN) }
}

/// Cuts lines off the top of an area.
fn top(area: &mut Rect, height: u16) -> Rect {
    let cut = Rect { height: height.min(area.height), ..*area };
    area.y += cut.height;
    area.height -= cut.height;
    cut
}

fn bottom(area: &mut Rect, height: u16) -> Rect {
    let height = height.min(area.height);
    area.height -= height;
    Rect { y: area.bottom(), height, ..*area }
}

impl Places {
    /// The places for an answer and a table of so many lines; `None` if the screen is too small.
    pub(super) fn new(area: Rect, opened: Opened, answer: usize, picture: usize) -> Option<Self> {
        if area.width < WIDTH_MIN || area.height < HEIGHT_MIN {
            return None;
        }
        let mut rest = area;
        let mut places = Self { title: top(&mut rest, 1), footer: bottom(&mut rest, 1), ..Self::default() };

        let has_side = main_width(area) < area.width && !opened.is_zoomed;
        if has_side {
            rest.width = main_width(area);
            places.pane = Rect { x: rest.right() + 1, width: area.width - rest.width - 1, ..rest };
        }
        let is_covered = !has_side && opened.focus != Panel::Trace;

        // The explanation has the error and a table of its own.
        let is_explained = opened.pane == Panel::Why && (has_side || is_covered);
        let spare = |rest: Rect, wish: usize| {
            u16::try_from(wish).unwrap_or(u16::MAX).min(rest.height.saturating_sub(MIDDLE_MIN))
        };
        if !opened.is_zoomed && !is_explained {
            let height = spare(rest, answer);
            places.answer = top(&mut rest, height);
        }
        let is_replaced = opened.is_zoomed || is_explained && is_covered;
        if !is_replaced && picture > 0 {
            let height = spare(rest, picture + 1);
            places.picture = bottom(&mut rest, height);
        }

        if is_covered {
            places.pane = rest;
        } else {
            places.diagram = rest;
        }
        Some(places)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_inside_the_screen_and_do_not_overlap() {
        let sizes = (0..230).flat_map(|width| (0..80).map(move |height| Rect::new(0, 0, width, height)));
        for area in sizes {
            for (focus, is_zoomed) in Panel::ALL.into_iter().flat_map(|focus| [(focus, false), (focus, true)])
            {
                let Some(places) = Places::new(area, Opened { focus, pane: focus, is_zoomed }, 9, 12) else {
                    assert!(area.width < WIDTH_MIN || area.height < HEIGHT_MIN);
                    continue;
                };

                let Places { title, answer, diagram, picture, pane, footer } = places;
                let all = [title, answer, diagram, picture, pane, footer];
                for (i, rect) in all.iter().enumerate() {
                    assert_eq!(rect.intersection(area), *rect, "{area}");
                    assert!(all[..i].iter().all(|other| other.intersection(*rect).area() == 0), "{area}");
                }
                let focused = if focus == Panel::Trace { diagram } else { pane };
                assert!(focused.height >= MIDDLE_MIN && focused.width >= WIDTH_MIN, "{focus:?} in {area}");
            }
        }
    }
}
