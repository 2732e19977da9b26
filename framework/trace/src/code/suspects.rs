//! Chooses the few source locations that a failure report names.

use std::collections::BTreeSet;

use super::is_of_lab;
use crate::file::{Happening, Site, SiteKind};
use crate::model::Model;

/// The largest number of locations.
const SUSPECTS_MAX: usize = 5;
/// The largest number of events before the failure that are considered.
const EVENTS_MAX: usize = 200;

/// Returns the locations to read first, each with the [number](Model::number) of its event.
///
/// The event that breaks an invariant is often correct and only exposes an earlier fault. So the list spreads over distinct
/// functions: those of the failing event, of the events that set the blamed fields, and of the events before them.
pub fn suspects(model: &Model) -> Vec<(usize, &Site)> {
    let wrong = model.file().wrong_step();
    if !model.is_failure() || (model.file().verdict.is_absence() && wrong.is_none()) || !model.has_sites() {
        return Vec::new();
    }
    let executed = executed(model);
    if !executed.is_empty() {
        return executed;
    }
    let why = model.why();
    let last = wrong.map_or(model.number(why.step), |wrong| wrong.event);
    let blamed: Vec<&str> =
        why.blamed.iter().filter_map(|b| b.field.as_ref()).map(|f| root(&f.path)).collect();
    let event = |number: usize| match model.step(model.step_called(number)) {
        Some(step) => &step.event,
        None => &model.history()[number - 1],
    };
    let is_client = |number: &usize| {
        let node = model.file().node(model.file().node_of(event(*number))).unwrap_or_default();
        model.is_client(node)
    };
    let earlier = || (1..last).rev().take(EVENTS_MAX);
    let involved = why.meetings.iter().take(1).map(|meeting| meeting.second);
    let involved = involved.chain(why.blamed.iter().map(|blamed| blamed.since));
    let involved = involved.filter(|step| *step > 0).map(|step| model.number(step));
    // A crash that survived shrinking is needed for the failure: the node lost what it handled before.
    let crash = (1..=last).rev().find(|number| matches!(event(*number), Happening::Crash { .. }));
    let of_crashed = |number: &usize| {
        crash.is_some_and(|crash| {
            *number <= crash && model.file().node_of(event(crash)) == model.file().node_of(event(*number))
        })
    };
    let lost = earlier().filter(of_crashed).find(|number| !model.sites(*number).is_empty());
    let mut events: Vec<usize> = lost.into_iter().chain(involved).chain(earlier()).collect();
    events.sort_by_key(is_client);
    events.insert(0, last);

    let ranked = |number: usize| {
        let mut sites: Vec<&Site> = model.sites(number).iter().collect();
        sites.sort_by_key(|site| {
            (site.kind == SiteKind::Write && !blamed.contains(&root(&site.subject)), site.kind)
        });
        sites
    };
    let of_kind = |number: usize, kind| model.sites(number).iter().find(|site| site.kind == kind);
    // The most telling line of the function that handles an event.
    let main = |number: usize| {
        let entry = of_kind(number, SiteKind::Callee).or_else(|| of_kind(number, SiteKind::Handler));
        ranked(number).into_iter().find(|site| entry.is_none_or(|entry| is_same_function(site, entry)))
    };
    let first_server =
        events.iter().copied().find(|number| !model.sites(*number).is_empty() && !is_client(number));
    let mut wanted: Vec<(usize, Option<&Site>)> =
        vec![(last, of_kind(last, SiteKind::Panic)), (last, main(last))];
    if let Some(number) = first_server {
        wanted.extend(
            [main(number), ranked(number).first().copied(), of_kind(number, SiteKind::Handler)]
                .map(|site| (number, site)),
        );
    }
    let recover = model.sites(last).iter().find(|site| site.function == "recover");
    wanted.push((last, recover));
    // An invariant of one node was most likely broken by this very event: one write for each blamed field.
    let is_local =
        why.blamed.iter().all(|b| b.field.as_ref().map(|field| field.node) == model.acting(why.step));
    if is_local && !model.file().verdict.blame.is_empty() && crash.is_none() && !is_client(&last) {
        let is_blamed = |site: &&Site| site.kind == SiteKind::Write && blamed.contains(&root(&site.subject));
        let mut writes: Vec<&Site> = model.sites(last).iter().filter(is_blamed).collect();
        writes.dedup_by_key(|site| &site.subject);
        writes.sort_by_key(|site| site.subject.contains('.'));
        wanted.extend(writes.into_iter().map(|site| (last, Some(site))));
    }
    wanted.extend(events.iter().map(|number| (*number, main(*number))));
    wanted.extend(
        events.iter().flat_map(|number| ranked(*number).into_iter().map(|site| (*number, Some(site)))),
    );
    let lab = &model.file().origin.lab;
    wanted.sort_by_key(|(_, site)| {
        site.is_none_or(|it| it.kind != SiteKind::Panic && !is_of_lab(&it.file, lab))
    });

    let mut chosen: Vec<(usize, &Site)> = Vec::new();
    for (number, site) in wanted {
        let Some(site) = site else { continue };
        // The arms of one large handler are as distinct as functions.
        let arm = |number| {
            of_kind(number, SiteKind::Handler).filter(|arm| is_same_function(arm, site)).map(|arm| arm.line)
        };
        let is_known = |(other, known): &(usize, &Site)| {
            is_same_function(known, site) && (known.line == site.line || arm(*other) == arm(number))
        };
        if chosen.len() < SUSPECTS_MAX && !chosen.iter().any(is_known) {
            chosen.push((number, site));
        }
    }
    chosen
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
    all.retain(|(.., site)| known.insert((&site.file, site.line)));
    all.into_iter().take(SUSPECTS_MAX).map(|(_, number, site)| (number, site)).collect()
}

/// The first field of a path.
fn root(path: &str) -> &str {
    path.split(['.', '[']).next().unwrap_or_default()
}

fn is_same_function(a: &Site, b: &Site) -> bool {
    a.file == b.file && a.function == b.function && (!a.function.is_empty() || a.line == b.line)
}
