//! The picture of the servers in a failure: their ballots and their slots, side by side.

use framework::testing::TestNode;
use framework::testing::picture::{Cell, Picture, Row};

use crate::inspect::{Inspect, SlotStatus};

/// Returns the picture of the servers of type `N`.
pub(super) fn picture<N: TestNode + Inspect>() -> Picture {
    Picture::of(|server: &N| row(server))
        .with_legend("[c1.2] = command 2 of client1; [-] = no command; ✓ = chosen")
}

fn row(server: &dyn Inspect) -> Row {
    let cell = |slot: u64| {
        let status = server.status(slot);
        let cell = match server.command(slot) {
            Some(command) => {
                let (client, sequence) = (command.client.number().unwrap_or_default(), command.sequence);
                let hue = sequence.wrapping_add(2 * u64::from(client));
                Cell::at(slot, format!("{:.1}{client}.{sequence}", command.client.label())).hue(hue)
            }
            None => Cell::at(slot, "-"),
        };
        matches!(status, SlotStatus::Accepted | SlotStatus::Chosen)
            .then(|| cell.ticked(status == SlotStatus::Chosen))
    };
    let unless_zero = |number: u64| if number == 0 { String::new() } else { number.to_string() };
    let last = server.last_non_empty();
    Row::new()
        .text("leads", if server.leads() { "yes" } else { "no" })
        .text("ballot no.", unless_zero(server.ballot_number()))
        .text("executed", server.last_executed())
        .text("cleared", unless_zero(server.first_non_cleared().saturating_sub(1)))
        .cells("slots", (last.saturating_sub(Row::CELLS_MAX as u64 - 1).max(1)..=last).filter_map(cell))
}
