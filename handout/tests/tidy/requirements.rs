//! The lists in `handout/requirements` agree with the labs' pages, their suites and the seeded bugs.

use std::collections::BTreeMap;
use std::fs;

use super::{all, root};

/// The section of a list for one suite.
struct Section {
    lab: String,
    suite: String,
    page: String,
    rows: Vec<Row>,
}

struct Row {
    requirement: String,
    check: String,
    bug: String,
}

impl Row {
    fn quotes(&self) -> impl Iterator<Item = &str> {
        self.requirement.split('"').skip(1).step_by(2)
    }
}

fn sections() -> Vec<Section> {
    let folder = root().join("handout/requirements");
    let mut sections = Vec::new();
    for (path, text) in all(".md").into_iter().filter(|(path, _)| path.starts_with(&folder)) {
        for section in text.split("\n## [").skip(1) {
            let (suite, rest) = section.split_once("](").unwrap();
            let (page, table) = rest.split_once(')').unwrap();
            let rows = table.lines().filter(|line| line.starts_with("| ")).skip(1).map(|line| {
                let cells: Vec<&str> = line.split('|').map(str::trim).collect();
                let ["", requirement, check, bug, ""] = cells[..] else { panic!("three cells: {line}") };
                Row { requirement: requirement.into(), check: check.into(), bug: bug.replace('`', "") }
            });
            sections.push(Section {
                lab: path.file_stem().unwrap().to_string_lossy().into_owned(),
                suite: suite.to_owned(),
                page: fs::read_to_string(folder.join(page)).unwrap(),
                rows: rows.collect(),
            });
        }
    }
    sections
}

/// Returns a text as one line, without bold type.
fn plain(text: &str) -> String {
    text.replace("**", "").split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the numbered items under "The rules", and the sentences with "must" outside hints, tables and questions.
fn rules_of(page: &str) -> Vec<String> {
    let mut rules = Vec::new();
    let numbered = page.split("\n## The rules\n").nth(1).and_then(|rest| rest.split("\n## ").next());
    for line in numbered.unwrap_or_default().lines() {
        match line.split_once(". ") {
            Some((number, _)) if number.parse::<u8>().is_ok() => rules.push(line.to_owned()),
            _ if line.starts_with("   ") => rules.last_mut().into_iter().for_each(|rule| rule.push_str(line)),
            _ => {}
        }
    }
    let outside = page.split("<details>").map(|piece| piece.rsplit("</details>").next().unwrap_or_default());
    let prose: Vec<&str> = outside.flat_map(str::lines).filter(|line| !line.starts_with('|')).collect();
    let prose = plain(&prose.join("\n"));
    let sentences = prose.split_inclusive(['.', '?']);
    rules.extend(sentences.filter(|it| it.contains(" must ") && !it.ends_with('?')).map(str::to_owned));
    rules.iter().map(|rule| plain(rule)).collect()
}

#[test]
fn every_page_with_tests_has_a_list() {
    let sections = sections();
    for (path, text) in all(".md").iter().filter(|(path, _)| path.starts_with(root().join("labs"))) {
        let is_listed = sections.iter().any(|section| section.page == *text);
        assert!(is_listed || !text.contains("<!-- The table is made"), "{} has no list", path.display());
    }
}

#[test]
fn the_lists_quote_the_pages_and_all_their_rules() {
    let mut faults = Vec::new();
    for Section { suite, page, rows, .. } in sections() {
        let quotes: Vec<&str> = rows.iter().flat_map(Row::quotes).collect();
        let text = plain(&page);
        let missing = quotes.iter().filter(|quote| !text.contains(**quote));
        faults.extend(missing.map(|quote| format!("{suite}: the page does not say: {quote}")));
        let unlisted = rules_of(&page).into_iter().filter(|rule| !quotes.iter().any(|it| rule.contains(it)));
        faults.extend(unlisted.map(|rule| format!("{suite}: no row quotes: {rule}")));
    }
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn each_listed_check_exists_and_finds_its_bug() {
    let sections = sections();
    let pages: BTreeMap<&str, &str> = sections.iter().map(|it| (&*it.suite, &*it.page)).collect();
    let sources: String = all(".rs").into_iter().map(|(_, text)| text).collect();
    let holds = |section: &Section, row: &Row| {
        if row.check == "not tested" {
            let mut paragraphs = section.page.split("\n\n").map(plain);
            return paragraphs
                .any(|it| it.contains("not tested") && row.quotes().any(|quote| it.contains(quote)));
        }
        let (test, property) = row.check.split_once(": ").unwrap_or((&row.check, ""));
        let (suite, test) = test.split_once(' ').unwrap_or((&section.suite, test));
        let property = property.strip_prefix('`').and_then(|it| it.strip_suffix('`')).unwrap_or(property);
        if row.bug.is_empty() {
            let has_test = pages.get(suite).is_some_and(|page| page.contains(&format!("| `{test}_")));
            return has_test && sources.contains(&format!("\"{property}\""));
        }
        let path = root().join(format!("handout/bugs/{}/{}.patch", section.lab, row.bug));
        let patch = fs::read_to_string(path).unwrap_or_default();
        let is_kill = |line: &str| {
            let name = line.rsplit(" | ").next().unwrap();
            line.starts_with(&format!("# kill: {test}_")) && name.ends_with(property)
        };
        patch.contains(&format!("# part: {suite}\n")) && patch.lines().any(is_kill)
    };
    let rows = sections.iter().flat_map(|section| section.rows.iter().map(move |row| (section, row)));
    let wrong = rows.filter(|(section, row)| row.check != "no requirement" && !holds(section, row));
    let wrong: Vec<_> = wrong.map(|(it, row)| format!("{}: {}", it.suite, row.requirement)).collect();
    assert!(wrong.is_empty(), "these rows name a check or a bug that does not fit:\n{}", wrong.join("\n"));
}
