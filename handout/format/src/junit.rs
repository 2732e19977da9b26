//! `junit.xml`, as CI servers read it.

use std::fmt::Write as _;

use crate::markup;
use crate::results::{Header, Judgement, TestRecord};

const XML: &str = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n";

/// Returns the results of a run, with everything that a student reads.
pub fn of_run(header: &Header, records: &[TestRecord]) -> String {
    let failures = records.iter().filter(|record| record.verdict == Judgement::Fail).count();
    let errors = records.iter().filter(|record| record.verdict == Judgement::Inconclusive).count();
    let seconds: f64 = records.iter().filter_map(|record| record.seconds).sum();
    let suite = format!(
        "name=\"{}\" tests=\"{}\" failures=\"{failures}\" errors=\"{errors}\" time=\"{seconds:.3}\"",
        escaped(&header.part),
        records.len()
    );
    let mut text = format!("{XML}<testsuites {suite}>\n  <testsuite {suite} skipped=\"0\">\n");
    for record in records {
        case(&mut text, header, record);
    }
    text.push_str("  </testsuite>\n</testsuites>\n");
    text
}

fn case(text: &mut String, header: &Header, record: &TestRecord) {
    let _infallible = writeln!(
        text,
        "    <testcase classname=\"{}\" name=\"{}\" time=\"{:.3}\">",
        escaped(&header.part),
        escaped(&record.test),
        record.seconds.unwrap_or_default()
    );
    text.push_str("      <properties>\n");
    for (name, value) in [("points", record.points), ("earned", record.earned)] {
        let _infallible = writeln!(text, "        <property name=\"{name}\" value=\"{value}\"/>");
    }
    text.push_str("      </properties>\n");
    // An undecided test is an error of the test rather than a failure of the solution.
    let element = match record.verdict {
        Judgement::Pass => None,
        Judgement::Fail => Some("failure"),
        Judgement::Inconclusive => Some("error"),
    };
    if let Some(element) = element {
        let _infallible = writeln!(
            text,
            "      <{element} type=\"{}\" message=\"{}\">{}</{element}>",
            escaped(record.word()),
            escaped(record.message.as_deref().unwrap_or_default()),
            escaped(&record.block.join("\n"))
        );
    }
    text.push_str("    </testcase>\n");
}

fn escaped(text: &str) -> String {
    markup::escaped(text, &[('\'', "&apos;"), ('\n', "\n"), ('\t', "\t")])
}

/// Returns the results of a submission in short: its suites, each with its tests, and a line for each failure.
pub fn of_submission<P>(suites: &[(&str, Vec<&TestRecord<P>>)]) -> String {
    let escaped = |text: &str| markup::escaped(text, &[('\n', "&#10;")]);
    let mut text = format!("{XML}<testsuites>\n");
    for (suite, records) in suites {
        let suite = escaped(suite);
        let count = |verdict| records.iter().filter(|record| record.verdict == verdict).count();
        let (tests, failures, errors) =
            (records.len(), count(Judgement::Fail), count(Judgement::Inconclusive));
        let _infallible = writeln!(
            text,
            "  <testsuite name=\"{suite}\" tests=\"{tests}\" failures=\"{failures}\" errors=\"{errors}\">"
        );
        for record in records {
            let (test, seconds) = (escaped(&record.test), record.seconds.unwrap_or_default());
            let _infallible =
                write!(text, "    <testcase classname=\"{suite}\" name=\"{test}\" time=\"{seconds}\"");
            if record.passes() {
                text.push_str("/>\n");
                continue;
            }
            let message = record.message.as_deref().or(record.detector.as_deref());
            let (kind, message) = (escaped(record.word()), escaped(message.unwrap_or(record.word())));
            let element = if record.verdict == Judgement::Fail { "failure" } else { "error" };
            let _infallible =
                writeln!(text, "><{element} type=\"{kind}\" message=\"{message}\"/></testcase>");
        }
        text.push_str("  </testsuite>\n");
    }
    text.push_str("</testsuites>\n");
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::results::sample;

    #[test]
    fn reads_back_as_xml() {
        let xml = of_run(&sample::header(), &sample::records());
        insta::assert_snapshot!("run.xml", xml);
        let document = roxmltree::Document::parse(&xml).unwrap();
        let suite = document.descendants().find(|node| node.has_tag_name("testsuite")).unwrap();
        let counts =
            ["tests", "failures", "errors", "skipped", "time"].map(|name| suite.attribute(name).unwrap());
        assert_eq!(counts, ["3", "1", "1", "0", "2.250"]);
        let cases: Vec<_> = suite.children().filter(|node| node.has_tag_name("testcase")).collect();
        let outcome = |i: usize| {
            let children = cases[i].children().filter(|node| node.is_element());
            children.map(|node| node.tag_name().name().to_owned()).collect::<Vec<_>>()
        };
        assert_eq!(outcome(0), ["properties"]);
        assert_eq!(outcome(1), ["properties", "failure"]);
        assert_eq!(outcome(2), ["properties", "error"]);
        let failure = cases[1].children().find(|node| node.has_tag_name("failure")).unwrap();
        assert_eq!(failure.attribute("type"), Some("violated"));
        let message = "violated: one vote a term: server1 got <\"a\", 'b'> & \u{fffd}[2J\u{fffd}]]> é";
        assert_eq!(failure.attribute("message"), Some(message));
        assert_eq!(failure.text(), Some(format!("{message}\nsecond, line").as_str()));
    }

    #[test]
    fn a_submission_has_a_line_for_each_test() {
        let records = sample::records();
        let xml = of_submission(&[("part2", records.iter().collect())]);
        insta::assert_snapshot!(xml, @r#"
        <?xml version="1.0" encoding="UTF-8"?>
        <testsuites>
          <testsuite name="part2" tests="3" failures="1" errors="1">
            <testcase classname="part2" name="t01_run_one_leader" time="0.25"/>
            <testcase classname="part2" name="t02_search_votes" time="1.75"><failure type="violated" message="violated: one vote a term: server1 got &lt;&quot;a&quot;, 'b'&gt; &amp; �[2J�]]&gt; é"/></testcase>
            <testcase classname="part2" name="t03_search_exhaust" time="0.25"><error type="budget-states" message="not decided"/></testcase>
          </testsuite>
        </testsuites>
        "#);
        assert!(roxmltree::Document::parse(&xml).is_ok());
    }
}
