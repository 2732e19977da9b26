//! Chooses the few source locations that a failure report names.

use std::collections::BTreeSet;

use super::{is_embedded, is_of_lab};
use crate::file::{Site, SiteKind};
use crate::model::Model;

/// The largest number of locations.
const SUSPECTS_MAX: usize = 5;

/// Returns the locations to read first, each with the [number](Model::number) of its event: the line that panicked, else the ranked lines
/// if coverage counters were read. The lines at which an event sends or persists are known too, but they are rarely the wrong ones.
pub fn suspects(model: &Model) -> Vec<(usize, &Site)> {
    let Some(event) = first_event(model) else { return Vec::new() };
    match model.sites(event).iter().find(|site| site.kind == SiteKind::Panic) {
        Some(panic) => vec![(event, panic)],
        None => executed(model),
    }
}

/// The number of the event whose code a report shows: the most suspect one, or one whose handler failed.
pub(crate) fn first_event(model: &Model) -> Option<usize> {
    let has_failed = model.is_failure() && model.step(model.len()).is_some_and(|step| step.fault.is_some());
    model.suspect_events().first().copied().or(has_failed.then(|| model.number(model.len())))
}

/// The ranked lines that the suspect events ran, if they were recorded. The first event gets the first three places,
/// but leaves the third to an earlier restart.
fn executed(model: &Model) -> Vec<(usize, &Site)> {
    let mut all = Vec::new();
    for (order, number) in model.suspect_events().into_iter().enumerate() {
        let sites = model.sites(number).iter().filter(|site| site.kind == SiteKind::Suspect).enumerate();
        let place = |rank: usize| match (order, rank) {
            (0, _) => 2 * rank,
            (_, 0) if model.is_restart(number) => 3,
            _ => 4 * rank + 2 * order + 3,
        };
        all.extend(sites.map(|(rank, site)| (place(rank), number, site)));
    }
    all.sort_by_key(|(place, _, site)| (!is_of_lab(&site.file, &model.file().origin.lab), *place));
    let mut known = BTreeSet::new();
    all.retain(|(.., site)| !is_embedded(model, &site.file) && known.insert((&site.file, site.line)));
    all.into_iter().take(SUSPECTS_MAX).map(|(_, number, site)| (number, site)).collect()
}
