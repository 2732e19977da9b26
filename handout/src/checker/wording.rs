//! Rewrites a shared page for the public checker: without the text that is for the course, and with the library's commands and paths.

/// In a line, it marks that line. By itself, it marks the rest of the section, and also a heading directly above it.
const COURSE: &str = "<!--course-->";

/// The manual's example, which `cargo lab` takes in the place of a lab.
const EXAMPLE: &str = "quorum";

/// The course's words and the library's, in the order in which they are replaced.
const NAMES: [(&str, &str); 6] = [
    ("cargo lab", "everyorder"),
    ("#cargo-lab-", "#everyorder-"),
    ("use framework::", "use everyorder::"),
    ("= framework::", "= everyorder::"),
    ("`framework::", "`everyorder::"),
    ("use runner::", "use everyorder::runner::"),
];

pub(super) fn of_checker(page: &str) -> String {
    let run = format!("cargo run --example {EXAMPLE} --");
    let mut page = without_course(page);

    for verb in ["search", "explore", "up", "serve"] {
        page = page.replace(&format!("cargo lab {verb} {EXAMPLE}"), &format!("{run} {verb}"));
    }
    let replay = format!("replay target/traces/{EXAMPLE}");
    page = page.replace(&format!("cargo lab {replay}"), &format!("{run} {replay}"));

    NAMES.iter().fold(page, |page, (old, new)| page.replace(old, new))
}

fn without_course(page: &str) -> String {
    let mut kept: Vec<&str> = Vec::new();
    let mut is_code = false;
    let mut level = 0;
    let mut skipped_level = None;

    for line in page.split_inclusive('\n') {
        is_code ^= line.starts_with("```");
        if let Some(own) = heading_level(line).filter(|_| !is_code) {
            level = own;
            skipped_level = skipped_level.filter(|skipped| own > *skipped);
        }

        if skipped_level.is_none() && line.trim() == COURSE {
            skipped_level = Some(level);
            kept.pop_if(|last| heading_level(last).is_some());
        }
        // The other markers must stay in pairs.
        if skipped_level.is_none() && !line.contains(COURSE) || is_marker_of_instructors(line) {
            kept.push(line);
        }
    }

    // A paragraph that is left out leaves two empty lines.
    kept.dedup_by(|line, before| *line == "\n" && *before == "\n");
    format!("{}\n", kept.concat().trim_end())
}

pub(super) fn is_marker_of_instructors(line: &str) -> bool {
    matches!(
        line.trim(),
        "<!-- INSTRUCTOR ONLY -->" | "<!-- BEGIN INSTRUCTOR ONLY -->" | "<!-- END INSTRUCTOR ONLY -->"
    )
}

fn heading_level(line: &str) -> Option<usize> {
    let (marks, _) = line.split_once(' ')?;
    (!marks.is_empty() && marks.chars().all(|c| c == '#')).then_some(marks.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_marker_takes_a_line_a_section_or_the_rest_of_one() {
        let page = "# T\n\na\nb<!--course-->\n\n## Labs\n<!--course-->\n\n```sh\n# c\n```\n\n### Raft\n\nd\n\n## E\n\nf\n\n<!--course-->\ng\n";
        assert_eq!(of_checker(page), "# T\n\na\n\n## E\n\nf\n");
    }

    #[test]
    fn the_example_runs_as_one_of_the_library() {
        let page = "cargo lab up quorum --dir d\ncargo lab down --dir d\n";
        assert_eq!(of_checker(page), "cargo run --example quorum -- up --dir d\neveryorder down --dir d\n");
    }
}
