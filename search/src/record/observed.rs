//! Runs a handler once more for a trace, and observes its messages, its output, and the source locations of its effects.

use framework::testing::{
    Call, Calls, CrashPoint, Event, Local, NextCommand, Payload, Sent, collect_calls, guard,
};
use tracefile::file::{Site, SiteKind, Sites, relative_path};

use super::handler_log;

/// One call of a handler.
pub(super) struct Observed {
    /// The messages in order; `None` if the handler failed.
    pub(super) sent: Option<Vec<Sent>>,
    pub(super) log: Vec<String>,
    pub(super) sites: Sites,
}

/// Runs the handler of an event on a copy of its node. `prints` says whether the output of the process is captured.
pub(super) fn observe(before: &Local, event: &Event, prints: bool) -> Observed {
    let mut local = before.clone();
    let handle = || local.handle(event.node(), event.transition());
    let ((result, mut calls), log) = handler_log::collect(prints, || collect_calls(|| guard::catch(handle)));
    if let Event::Crash { during: Some(interrupted), .. } = event {
        let end = match interrupted.before {
            CrashPoint::Persist(number) => {
                (0..calls.len()).filter(|at| calls[*at].0 == Call::Persist).nth(number)
            }
            CrashPoint::Send(number) => {
                (0..calls.len()).filter(|at| matches!(calls[*at].0, Call::Send(_))).nth(number)
            }
        };
        calls.truncate(end.unwrap_or(calls.len()));
    }
    let panic = result.as_ref().err().and_then(|panic| panic_site(&panic.text));
    let sent = result.ok().and_then(Result::ok);
    let mut timers = Vec::new();
    if sent.is_some() && calls.iter().any(|(call, _)| *call == Call::SetTimer) {
        // The queue lacks a timer that was reset twice, and has the others in the order of their lengths.
        let again = || before.timers_set(event.node(), event.transition());
        let (set, _) = handler_log::collect(prints, || guard::catch(again));
        timers = set.unwrap_or_default();
    }
    let mut sites = sites(&calls, sent.as_deref(), &timers);
    sites.extend(panic);
    // Absolute paths are those of the standard library and of dependencies, and may contain the user's name.
    let sites = sites.into_iter().filter_map(|site| Some(Site { file: relative_path(&site.file)?, ..site }));
    Observed { sent, log, sites: sites.collect() }
}

fn sites(calls: &Calls, sent: Option<&[Sent]>, timers: &[Payload]) -> Vec<Site> {
    // Calls and effects correspond one to one, unless a handler makes contexts of its own.
    let sends = calls.iter().filter(|(call, _)| matches!(call, Call::Send(_))).count();
    let sent = sent.filter(|sent| sent.len() == sends);
    let mut messages = sent.into_iter().flatten().map(|(_, message)| message);
    let mut timers = timers.iter().filter(|timer| timer.get::<NextCommand>().is_none());
    let site = |(call, at): &(Call, &std::panic::Location<'_>)| {
        let (kind, subject) = match call {
            Call::Send(_) => (SiteKind::Send, messages.next_back()),
            Call::SetTimer => (SiteKind::Timer, timers.next_back()),
            _ => (SiteKind::Persist, None),
        };
        Site::new(
            kind,
            at.file(),
            at.line() as usize,
            subject.map(|payload| payload.kind()).unwrap_or_default(),
        )
    };
    let mut sites: Vec<Site> = calls.iter().rev().map(site).collect();
    sites.reverse();
    sites
}

/// The location at the end of a [panic's text](guard::Panic::text).
fn panic_site(text: &str) -> Option<Site> {
    let mut parts = text.rsplit_once(", at ")?.1.rsplitn(3, ':').skip(1);
    let line = parts.next()?.parse().ok()?;
    Some(Site::new(SiteKind::Panic, parts.next()?, line, String::new()))
}
