//! Gives the traces of earlier handouts today's names of properties, rules and stages.

use trace::TraceFile;

/// The labs of the releases whose traces do not say whether they are of the course.
const RELEASED_LABS: [&str; 7] =
    ["pingpong", "clientserver", "primarybackup", "paxos", "raft", "shardedstore", "etcd"];

/// Returns the trace with its old names replaced, if it has any.
pub(crate) fn replaced(mut trace: TraceFile) -> TraceFile {
    if trace.has_old_names().unwrap_or_else(|| is_from_course(&trace)) {
        trace.rename(renamed::in_sentence, renamed::stage);
    }
    trace
}

/// Returns whether a suite saved the trace, or `cargo lab` did for a released lab.
fn is_from_course(trace: &TraceFile) -> bool {
    let command = &trace.origin.command;
    // The oldest traces of suites have only their command, and anonymous traces have none.
    let is_of_suite = command.contains("cargo test --test ") || trace.test().is_some();
    let may_be_of_lab = command.starts_with("cargo lab ") || command.is_empty();
    is_of_suite || may_be_of_lab && RELEASED_LABS.contains(&trace.origin.lab.as_str())
}

#[cfg(test)]
mod tests {
    use trace::file::{Optional, Stage, TestOrigin};

    use super::*;

    const OLD: &str = "one vote a term";
    const NEW: &str = "at most one vote per term";

    fn stored(lab: &str, command: &str) -> TraceFile {
        let mut trace = TraceFile { optional: Optional::default(), ..TraceFile::default() };
        trace.origin.lab = lab.to_owned();
        trace.origin.command = command.to_owned();
        trace.verdict.name = OLD.to_owned();
        trace
    }

    #[test]
    fn the_origin_decides_for_a_trace_of_an_earlier_release() {
        let cases = [
            ("raft", "cargo lab search raft --servers 2", NEW),
            ("raft", "TESTKIT_SEED=3 cargo test --test part3 t19", NEW),
            ("raft", "", NEW),
            ("raft", "everyorder search", OLD),
            ("raft", "cargo test is_safe", OLD),
            ("raft", "cargo run --example my_raft -- search", OLD),
            ("lock", "cargo lab search lock", OLD),
            ("", "", OLD),
        ];
        for (lab, command, expected) in cases {
            assert_eq!(replaced(stored(lab, command)).verdict.name, expected, "{lab}: {command}");
        }
    }

    #[test]
    fn the_stages_of_a_test_are_renamed_once() {
        let mut trace = stored("lock", "");
        trace
            .set_test(Some(TestOrigin { stage: Some("server2 stands".to_owned()), ..TestOrigin::default() }));
        trace.set_stages(&[Stage::new(0, "it wins, perhaps")]);

        let trace = replaced(trace);
        assert_eq!(trace.test().unwrap().stage.unwrap(), "server2 starts an election");
        assert_eq!(trace.stages()[0].name, "it wins (optional)");
        assert_eq!(trace.has_old_names(), Some(false));
    }

    #[test]
    fn a_trace_of_this_release_keeps_its_names() {
        let trace = TraceFile { optional: TraceFile::default().optional, ..stored("raft", "") };
        assert_eq!(replaced(trace).verdict.name, OLD);
    }
}
