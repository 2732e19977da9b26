//! The commands in the public checker's manual: those of `everyorder`, where the course has `cargo lab`.

use anyhow::{Context, Result};

const HEADING: &str = "\n## ";

/// Explains why most sections keep the course's titles, which other pages link to.
const NOTE: &str = "The sections for `cargo lab` show the help for a course's lab. In your project, write `everyorder search` for \
                    `cargo lab search raft`.\n";

/// Returns the command reference with the sections of `everyorder`, followed by those of the commands that it shares with `cargo lab`.
pub(super) fn of_checker(page: &str) -> Result<String> {
    let (head, rest) = page.split_once(HEADING).context("the command reference has no sections")?;
    let sections = Vec::from_iter(rest.split(HEADING));
    let titled = |title: &str| {
        let section = sections.iter().copied().find(|section| section.lines().next() == Some(title));
        section.with_context(|| format!("the command reference has no section `{title}`"))
    };

    let overview = titled("everyorder")?;
    let commands =
        Vec::from_iter(overview.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next()));
    let is_shared = |section: &&str| {
        let title = section.lines().next().and_then(|title| title.strip_prefix("cargo lab "));
        // An option may follow the command. A lab's name means that the section is about that lab.
        let command = title.and_then(|title| title.split(" -").next());
        command.is_some_and(|command| commands.contains(&command))
    };

    let head = format!("{head}\n{NOTE}");
    let overview = overview.replace("  As for `cargo lab`:\n", "");
    let mut kept = vec![&head, titled("Exit codes")?, &overview, titled("everyorder new")?];
    kept.extend(sections.iter().copied().filter(is_shared));
    Ok(kept.join(HEADING))
}

/// Returns a page in which `everyorder` runs the commands that name no lab, and so work as they are written.
pub(super) fn renamed(page: String) -> String {
    let rename =
        |page: String, name| page.replace(&format!("cargo lab {name}"), &format!("everyorder {name}"));
    ["demo", "show", "replay", "export"].into_iter().fold(page, rename)
}
