//! Chooses the few source locations that a failure report names.

use super::is_embedded;
use crate::file::{Site, SiteKind};
use crate::model::Model;

/// Returns the locations to read first, each with the [number](Model::number) of its event: the line that panicked, else the lines that
/// assign the wrong field, if coverage counters were read. The lines at which an event sends or persists are known too, but they are
/// rarely the wrong ones.
pub(crate) fn suspects(model: &Model) -> Vec<(usize, &Site)> {
    let Some(event) = first_event(model) else { return Vec::new() };
    let sites = model.sites(event);
    match sites.iter().find(|site| site.kind == SiteKind::Panic) {
        Some(panic) => vec![(event, panic)],
        None => {
            let is_shown = |site: &&Site| site.kind == SiteKind::Suspect && !is_embedded(model, &site.file);
            sites.iter().filter(is_shown).map(|site| (event, site)).collect()
        }
    }
}

/// The number of the event whose code a report shows: the most suspect one, or one whose handler failed.
pub(crate) fn first_event(model: &Model) -> Option<usize> {
    let has_failed = model.is_failure() && model.step(model.len()).is_some_and(|step| step.fault.is_some());
    model.suspect_events().first().copied().or(has_failed.then(|| model.number(model.len())))
}
