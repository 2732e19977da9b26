//! The way of an arrow in the drawing, which keeps clear of the signs of other events.

use super::Look;

type Point = (f64, f64);

/// The least distance between an arrow and the middle of another event's sign.
const CLEARANCE: f64 = 10.0;
/// The largest number of events beside an arrow that is straight or curved.
const BETWEEN_MAX: usize = 40;
/// The number of straight pieces of a curve.
const PIECES: u8 = 12;
/// The distances by which the middle of a curve may move sideways, in lanes.
const BENDS: [f64; 6] = [0.3, -0.3, 0.45, -0.45, 0.6, -0.6];

/// The corners of an arrow, from the send to the delivery. There are at least two.
pub(super) struct Route(Vec<Point>);

#[expect(clippy::cast_precision_loss, reason = "a drawing has fewer than 2^52 pixels")]
fn point((x, y): (usize, usize)) -> Point {
    (x as f64, y as f64)
}

impl Route {
    pub(super) fn straight(from: (usize, usize), to: (usize, usize)) -> Self {
        Self(vec![point(from), point(to)])
    }

    /// A straight line if no event is in the way, else the slightest curve that passes them all. Otherwise the arrow runs between two rows
    /// and then between two lanes, where no event can be.
    pub(super) fn around(
        from: (usize, usize),
        to: (usize, usize),
        between: impl Iterator<Item = (usize, usize)>,
        look: &Look,
    ) -> Self {
        let (a, b, (spacing, row)) = (point(from), point(to), point((look.spacing, look.row)));
        let events: Vec<Point> = between.take(BETWEEN_MAX + 1).map(point).collect();
        let straight = (from.0 != to.0).then(|| Self(vec![a, b]));
        let mut simple =
            straight.into_iter().chain(BENDS.iter().map(|bend| Self::curve(a, b, bend * spacing)));
        let is_clear =
            |route: &Self| events.len() <= BETWEEN_MAX && events.iter().all(|event| route.clears(*event));
        simple.find(is_clear).unwrap_or_else(|| {
            let side = if to.0 >= from.0 { spacing / 2.0 } else { -spacing / 2.0 };
            let (leaves, down) = (a.0 + side, if from.0 == to.0 { a.0 + side } else { b.0 - side });
            let (top, bottom) = (a.1 + row / 2.0, b.1 - row / 2.0);
            Self(vec![a, (leaves, top), (down, top), (down, bottom), b])
        })
    }

    /// A parabola whose middle is `bend` to the right of the straight line.
    fn curve(a: Point, b: Point, bend: f64) -> Self {
        let at = |piece: u8| {
            let t = f64::from(piece) / f64::from(PIECES);
            (a.0 + (b.0 - a.0) * t + 4.0 * bend * t * (1.0 - t), a.1 + (b.1 - a.1) * t)
        };
        Self((0..=PIECES).map(at).collect())
    }

    fn clears(&self, (x, y): Point) -> bool {
        self.0.windows(2).all(|ends| {
            let (a, (dx, dy)) = (ends[0], (ends[1].0 - ends[0].0, ends[1].1 - ends[0].1));
            let t = (((x - a.0) * dx + (y - a.1) * dy) / (dx * dx + dy * dy).max(1.0)).clamp(0.0, 1.0);
            (a.0 + t * dx - x).hypot(a.1 + t * dy - y) >= CLEARANCE
        })
    }

    /// The path of the line. The sign of the delivery covers its end.
    pub(super) fn line(&self) -> String {
        let corners = self.0.iter().map(|(x, y)| format!("{x:.0} {y:.0}"));
        format!("M{}", corners.collect::<Vec<_>>().join("L"))
    }

    /// The path of the head: a triangle with its tip before the sign of the delivery.
    pub(super) fn head(&self) -> String {
        let end = self.0[self.0.len() - 1];
        let distance = |from: &Point| (end.0 - from.0).hypot(end.1 - from.1);
        let from = self.0.iter().rev().find(|from| distance(from) >= 12.0).unwrap_or(&self.0[0]);
        let (dx, dy) =
            ((end.0 - from.0) / distance(from).max(1.0), (end.1 - from.1) / distance(from).max(1.0));
        let at = |back: f64, aside: f64| {
            format!("{:.1} {:.1}", end.0 - dx * back - dy * aside, end.1 - dy * back + dx * aside)
        };
        format!("M{}L{}L{}z", at(6.0, 0.0), at(16.0, 4.5), at(16.0, -4.5))
    }
}
