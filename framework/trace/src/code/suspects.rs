//! Chooses the few source locations that a failure report names.

use std::collections::BTreeSet;

use super::{is_embedded, is_of_lab};
use crate::file::{Site, SiteKind};
use crate::model::Model;

/// The largest number of locations.
const SUSPECTS_MAX: usize = 5;

/// Returns the locations to read first, each with the [number](Model::number) of its event: the line that panicked, else the ranked lines
/// if coverage counters were read, else the effects of the first suspect event.
pub fn suspects(model: &Model) -> Vec<(usize, &Site)> {
    let Some(event) = first_event(model) else { return Vec::new() };
    let of_kinds = |kinds: &[SiteKind]| {
        let mut known = BTreeSet::new();
        let sites = model.sites(event).iter().filter(|site| kinds.contains(&site.kind));
        let sites = sites.filter(|site| site.kind == SiteKind::Panic || !is_embedded(model, &site.file));
        let distinct = sites.filter(|site| known.insert((&site.file, site.line)));
        distinct.take(SUSPECTS_MAX).map(|site| (event, site)).collect::<Vec<_>>()
    };
    // If a replicated application changes, what its server then sends is a consequence.
    let has_executed = !model.application_changes(model.step_called(event)).is_empty();
    let effects =
        of_kinds(if has_executed { &[] } else { &[SiteKind::Send, SiteKind::Persist, SiteKind::Timer] });
    [of_kinds(&[SiteKind::Panic]), executed(model), effects]
        .into_iter()
        .find(|it| !it.is_empty())
        .unwrap_or_default()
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
