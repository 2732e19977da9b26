//! Says in words why a goal was missed, for reports of searches and for failures of graded tests.

use framework::testing::Outcome;
use tracefile::numbers::{counted, grouped};

use crate::results::missed::{GoalPart, Held, Missed, NearMiss, Obstacles};

/// The greatest number of names that are listed for one kind of obstacle.
const NAMED_MAX: usize = 4;
/// The greatest number of goals that are explained.
const GOALS_MAX: usize = 3;
/// The greatest number of missing parts that are shown.
const PARTS_MAX: usize = 4;

impl Missed {
    /// Returns the state nearest to each goal with the parts that are missing there, and the obstacles, one fact a line.
    pub fn lines(&self) -> Vec<String> {
        let is_only_one = self.goals.len() == 1;
        let mut lines: Vec<String> =
            self.goals.iter().take(GOALS_MAX).flat_map(|near| near.lines(is_only_one)).collect();
        let obstacles = self.obstacles.lines();
        if !obstacles.is_empty() {
            lines.push("What may have stood in the way:".to_owned());
            lines.extend(obstacles.into_iter().map(|line| format!("  {line}")));
        }
        lines
    }
}

impl NearMiss {
    /// Returns the place of the nearest state, and what is missing there.
    fn lines(&self, is_only_one: bool) -> Vec<String> {
        let goal = if is_only_one { "the goal".to_owned() } else { format!("`{}`", self.goal) };
        let place = match self.state.depth() {
            0 => "in the initial state".to_owned(),
            events => format!("after event {events}"),
        };
        let at_rest = if self.at_rest { ", where no allowed event changes anything" } else { "" };
        let mut lines = vec![format!("The search came closest to {goal} {place}{at_rest}. In that state:")];
        let missing: Vec<&GoalPart> = self.missing().collect();
        for part in missing.iter().take(PARTS_MAX) {
            let reason = part.nearest.as_ref().map_or("", Outcome::reason);
            let reason =
                if reason.is_empty() { format!("`{}` is false", part.name) } else { reason.to_owned() };
            let holds = if part.holds == 0 { "none".to_owned() } else { grouped(part.holds) };
            let elsewhere = match part.asked {
                0 | 1 => String::new(),
                states => format!(
                    " (wanted: `{}`, which held in {holds} of {})",
                    part.name,
                    counted(states, "state")
                ),
            };
            lines.push(format!("  {reason}{elsewhere}"));
        }
        lines.dedup();
        let more = missing.len().saturating_sub(PARTS_MAX);
        lines.extend((more > 0).then(|| format!("  … and {more} more")));
        lines
    }
}

impl Obstacles {
    /// Returns what did not happen, one kind a line.
    fn lines(&self) -> Vec<String> {
        let lists = [
            ("handlers that had no effect once this search had begun", &self.without_effect),
            ("sent, but never delivered", &self.never_delivered),
            ("set, but never fired", &self.never_fired),
            (
                "links that are blocked since this search began, and the messages in them",
                &held(&self.held_messages),
            ),
            ("timers that this search does not fire", &held(&self.held_timers)),
        ];
        let mut lines: Vec<String> =
            lists.into_iter().filter_map(|(what, names)| list(what, names)).collect();
        let prunes = self.prunes.iter().filter(|(_, states)| *states > 0);
        lines.extend(prunes.map(|(prune, states)| {
            format!("a path ends once `{prune}` holds, which it did in {}", counted(*states, "state"))
        }));
        // Last: in a lab with several parts, most of these belong to other ones.
        lines.extend(
            [
                list("messages that were never sent", &self.never_sent),
                list("timers that were never set", &self.never_set),
            ]
            .into_iter()
            .flatten(),
        );
        lines
    }
}

fn list(what: &str, names: &[String]) -> Option<String> {
    let named = names.get(..NAMED_MAX).unwrap_or(names).join(", ");
    match names.len() {
        0 => None,
        count if count > NAMED_MAX => Some(format!("{what}: {named}, and {} more", count - NAMED_MAX)),
        _ => Some(format!("{what}: {named}")),
    }
}

fn held(held: &[Held]) -> Vec<String> {
    let kinds = |held: &Held| {
        let kinds: Vec<String> =
            held.kinds.iter().map(|(kind, count)| format!("{} {kind}", grouped(*count))).collect();
        kinds.join(", ")
    };
    held.iter().map(|held| format!("{} ({})", held.place, kinds(held))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_events_that_did_not_happen() {
        let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        let held = Held { place: "server1 → client1".to_owned(), kinds: vec![("Reply".to_owned(), 3)] };
        let obstacles = Obstacles {
            held_messages: vec![held],
            never_sent: names(&["Vote"]),
            without_effect: names(&["a", "b", "c", "d", "e", "f"]),
            prunes: vec![("all clients are done".to_owned(), 1), ("a clock is late".to_owned(), 0)],
            ..Obstacles::default()
        };
        insta::assert_snapshot!(obstacles.lines().join("\n"), @r"
        handlers that had no effect once this search had begun: a, b, c, d, and 2 more
        links that are blocked since this search began, and the messages in them: server1 → client1 (3 Reply)
        a path ends once `all clients are done` holds, which it did in 1 state
        messages that were never sent: Vote
        ");
        assert!(Obstacles::default().lines().is_empty());
    }
}
