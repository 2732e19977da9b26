//! The layout of a screen: from one panel at a time on a small one to all of them on a large one.

use ratatui::layout::Rect;

use crate::session::action::Panel;

/// The least width of a screen.
pub(super) const WIDTH_MIN: u16 = 30;
/// The least height of a screen.
pub(super) const HEIGHT_MIN: u16 = 8;

/// The places on a screen.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Places {
    /// The name of the trace and its finding.
    pub(super) title: Rect,
    /// The cause of the failure.
    pub(super) answer: Rect,
    /// The sentence for the present step, and its effects.
    pub(super) moment: Rect,
    /// The nodes side by side.
    pub(super) picture: Rect,
    /// The truth of predicates.
    pub(super) strip: Rect,
    /// The names of panels, where not all are shown.
    pub(super) tabs: Rect,
    /// The panels that are shown.
    pub(super) panels: Vec<(Panel, Rect)>,
    /// The short explanation of the predicate.
    pub(super) why: Rect,
    /// Messages and hints.
    pub(super) footer: Rect,
    /// Whether panels have frames.
    pub(super) framed: bool,
}

/// The numbers of lines that the parts around the panels would like to have.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wishes<'a> {
    pub(super) answer: usize,
    pub(super) picture: usize,
    pub(super) predicates: usize,
    /// Whether there is a short explanation of the predicate.
    pub(super) explained: bool,
    /// The panels that have nothing to show.
    pub(super) empty: &'a [Panel],
}

impl Wishes<'_> {
    /// The most lines of the answer, and the most nodes of the picture, on a screen of some height.
    pub(super) fn limits(height: u16) -> (usize, usize) {
        match height {
            0..12 => (1, 0),
            12..20 => (3, 0),
            20..30 => (3, 5),
            30..45 => (6, 7),
            _ => (8, 9),
        }
    }
}

/// An area from which parts are cut off.
struct Cutter(Rect);

impl Cutter {
    fn top(&mut self, height: u16) -> Rect {
        let height = height.min(self.0.height);
        let cut = Rect { height, ..self.0 };
        self.0.y += height;
        self.0.height -= height;
        cut
    }

    fn bottom(&mut self, height: u16) -> Rect {
        let height = height.min(self.0.height);
        self.0.height -= height;
        Rect { y: self.0.y + self.0.height, height, ..self.0 }
    }

    fn left(&mut self, width: u16) -> Rect {
        let width = width.min(self.0.width);
        let cut = Rect { width, ..self.0 };
        self.0.x += width;
        self.0.width -= width;
        cut
    }
}

fn percent(of: u16, percent: u16) -> u16 {
    u16::try_from(u32::from(of) * u32::from(percent) / 100).unwrap_or(of)
}

impl Places {
    /// The places for a screen; `None` if it is too small. `panel` is the focused one, and `side` the one beside the trace.
    pub(super) fn new(
        area: Rect,
        panel: Panel,
        side: Panel,
        zoomed: bool,
        wishes: Wishes<'_>,
    ) -> Option<Self> {
        if area.width < WIDTH_MIN || area.height < HEIGHT_MIN {
            return None;
        }
        let mut cut = Cutter(area);
        let mut places = Self { title: cut.top(1), framed: true, ..Self::default() };
        places.footer = cut.bottom(1);
        let rows = |wish: usize, most: u16| u16::try_from(wish).unwrap_or(most).min(most);
        if !zoomed {
            places.answer = cut.top(rows(wishes.answer, area.height / 5));
            // At 24 lines, it has room for five nodes and the columns that are listed below them.
            let most = area.height / 3 + if area.height >= 24 { 2 } else { 0 };
            places.picture = cut.bottom(rows(wishes.picture, most));
            places.moment = cut.bottom(rows(2, area.height / 12));
        }
        // The rest is laid out by the height that is left for it.
        let height = area.height - places.answer.height - places.picture.height - places.moment.height;
        let strip = match height {
            0..15 if !places.picture.is_empty() => 0,
            0..10 => 0,
            10..30 => 1,
            30..45 => rows(wishes.predicates, 3),
            _ => rows(wishes.predicates, 6),
        };
        places.strip = cut.top(strip);
        let explained = wishes.explained && height >= if places.answer.is_empty() { 14 } else { 28 };
        let is_tall = area.width < 100 && height >= 40;
        // The diagram needs all of a narrow screen for its lanes and its labels, and a list of events for its rows.
        if zoomed || area.width < 100 && !is_tall || area.width < 80 || area.height < 20 {
            places.framed = area.height >= if zoomed { 20 } else { 30 };
            places.tabs = cut.top(1);
            // The panel says the same, and more.
            if !zoomed && explained && panel != Panel::Why {
                places.why = cut.bottom(3);
            }
            places.panels = vec![(panel, cut.0)];
        } else if is_tall {
            places.why = cut.bottom(5);
            let trace = cut.top(percent(cut.0.height, 45));
            let state = cut.top(percent(cut.0.height, 50));
            let other = if matches!(side, Panel::Trace | Panel::State) { Panel::Pending } else { side };
            places.tabs = cut.top(1);
            places.panels = vec![(Panel::Trace, trace), (Panel::State, state), (other, cut.0)];
        } else if area.width >= 160 && height >= 28 {
            let is_shown = |other: &Panel| *other == panel || !wishes.empty.contains(other);
            let mut left = Cutter(cut.left(percent(area.width, 58)));
            let why =
                Some(Panel::Why).filter(is_shown).map(|why| (why, left.bottom(percent(left.0.height, 30))));
            places.panels = [(Panel::Trace, left.0)].into_iter().chain(why).collect();
            let right = [Panel::State, Panel::Pending, Panel::Step, Panel::Tree, Panel::Notes];
            let right = Vec::from_iter(right.into_iter().filter(is_shown));
            // The first and the focused panel get twice the height of the others.
            let share = |other: &Panel| 1 + u16::from([Panel::State, panel].contains(other));
            for (place, other) in right.iter().enumerate() {
                let shares: u16 = right[place..].iter().map(share).sum();
                places
                    .panels
                    .push((*other, cut.top(cut.0.height / shares * share(other) + cut.0.height % shares)));
            }
        } else {
            // The panel says the same, and more.
            places.why = cut.bottom(if explained && side != Panel::Why { 5 } else { 0 });
            let trace = cut.left(percent(area.width, 60));
            places.panels = vec![(Panel::Trace, trace)];
            let side = if side == Panel::Trace { Panel::State } else { side };
            if height >= 30 {
                let state = cut.top(percent(cut.0.height, 52));
                places.panels.push((Panel::State, state));
                places.tabs = cut.top(1);
                let other = if side == Panel::State { Panel::Pending } else { side };
                places.panels.push((other, cut.0));
            } else {
                places.tabs = cut.top(1);
                places.panels.push((side, cut.0));
            }
        }
        Some(places)
    }

    /// Whether a panel is on the screen.
    pub(super) fn shows(&self, panel: Panel) -> bool {
        self.panels.iter().any(|(shown, _)| *shown == panel)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_inside_the_screen_and_do_not_overlap() {
        for width in 0..230 {
            for height in 0..80 {
                let area = Rect { x: 0, y: 0, width, height };
                for panel in Panel::ALL {
                    for (zoomed, explained) in [(false, true), (true, true), (false, false)] {
                        let wishes = Wishes {
                            answer: 9,
                            picture: 12,
                            predicates: 4,
                            explained,
                            empty: if explained { &[] } else { &Panel::ALL[3..] },
                        };
                        let places = Places::new(area, panel, panel, zoomed, wishes);
                        let Some(places) = places else {
                            assert!(width < WIDTH_MIN || height < HEIGHT_MIN);
                            continue;
                        };
                        let mut all =
                            vec![places.title, places.strip, places.tabs, places.why, places.footer];
                        all.extend([places.answer, places.moment, places.picture]);
                        all.extend(places.panels.iter().map(|(_, rect)| *rect));
                        for (i, rect) in all.iter().enumerate() {
                            assert_eq!(rect.intersection(area), *rect, "{width}x{height}");
                            assert!(all[..i].iter().all(|other| other.intersection(*rect).area() == 0));
                        }
                        assert!(places.shows(panel), "{panel:?} at {width}x{height}");
                        let is_usable = |(_, rect): &(Panel, Rect)| rect.height > 1 && rect.width > 10;
                        assert!(places.panels.iter().all(is_usable), "{width}x{height}: {places:?}");
                    }
                }
            }
        }
    }
}
