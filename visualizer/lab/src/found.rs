//! Prints a trace that a driver has found, with its explanation.

use host::shell::{Console, Standalone, Workspace};
use trace::explainer::{Build, Found, explain, has_suspect};
use trace::text::Layout;

/// Prints the report, the explanation and the next commands. `may_build` says whether cargo may build the lab with coverage counters.
///
/// # Errors
///
/// When the output cannot be written.
pub fn print_found(found: Found, may_build: bool, console: &mut Console<'_>) -> std::io::Result<()> {
    let Found { report, trace, saved } = found;
    console.print(&report)?;
    let can_locate = saved.is_some() && Standalone::get().is_none() && has_suspect(&trace);
    // Without rules, the event to look at is too uncertain to make everybody wait for a build.
    let build = if may_build && can_locate && trace.is_judged() { Build::Local } else { Build::Never };
    if console.progress && matches!(build, Build::Local) {
        let _nobody_reads = writeln!(console.err, "finding the lines that ran");
    }
    // The trace of a goal is only saved on request.
    let saving = saved.is_none().then(|| format!("{} --trace trace.json", trace.origin.command));
    let file = host::shell::quoted(saved.as_deref().unwrap_or("trace.json"));
    let verbs = ["show"].into_iter().chain(can_locate.then_some("locate"));
    let next =
        saving.into_iter().chain(verbs.map(|verb| format!("{} {verb} {file}", host::shell::program())));
    let layout = Layout { next: next.collect(), width: console.width, ..Layout::default() };
    let root = Workspace::find(&console.here).unwrap_or_else(|_| Workspace::of_project(&console.here)).root;
    let path = saved.map(|saved| console.here.join(saved));
    console.print(&explain(trace, path.as_deref(), &root, &build).conclusion(&layout))
}
