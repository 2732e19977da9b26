//! The choice of tests by any number of words, as with the built-in harness; `libtest-mimic` takes only one.

use std::ffi::OsString;

use libtest_mimic::{Arguments, Trial};

use crate::part::Test;

/// Options whose value is the next word.
const WITH_VALUE: [&str; 6] = ["--test-threads", "--logfile", "--skip", "--color", "--format", "-Z"];

/// The filters of a command line, and our own option. The other arguments are for `libtest-mimic`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Filters {
    words: Vec<String>,
    /// Whether the run ends with the first test that does not pass.
    pub(crate) fail_fast: bool,
}

impl Filters {
    /// Splits a command line. Its first word is the program.
    pub(crate) fn split(args: impl IntoIterator<Item = OsString>) -> (Self, Vec<OsString>) {
        let mut filters = Self::default();
        let mut rest = Vec::new();
        let mut args = args.into_iter();
        rest.extend(args.next());
        let mut is_value = false;
        for arg in args {
            let word = arg.to_string_lossy();
            if !is_value && word == "--fail-fast" {
                filters.fail_fast = true;
            } else if is_value || word.starts_with('-') {
                is_value = !is_value && WITH_VALUE.contains(&&*word);
                rest.push(arg);
            } else {
                filters.words.push(word.into_owned());
            }
        }
        (filters, rest)
    }

    /// Whether a test is chosen.
    pub(crate) fn choose(&self, test: &str, args: &Arguments) -> bool {
        let fits = |word: &String| if args.exact { test == word } else { test.contains(word.as_str()) };
        let named = self.words.is_empty() || self.words.iter().any(fits);
        named && !args.is_filtered_out(&Trial::test(test, || Ok(())))
    }

    /// Returns a line for each word that fits none of these tests.
    pub(crate) fn misses(&self, tests: &[Test]) -> Vec<String> {
        let mut lines = Vec::new();
        for word in self.words.iter().filter(|word| !tests.iter().any(|test| test.name.contains(*word))) {
            let number = word.trim_start_matches(['t', 'T']).parse().ok();
            lines.push(match tests.iter().find(|test| Some(test.number) == number) {
                Some(test) => format!("no test matches `{word}`; did you mean `{}`?", test.short_name()),
                None => format!("no test matches `{word}`; `-- --list` lists their names"),
            });
        }
        lines
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(line: &str) -> String {
        let (filters, rest) = Filters::split(format!("suite {line}").split_whitespace().map(OsString::from));
        let args = Arguments::from_iter(rest);
        let tests = ["t01_unit_a", "t02_run_b", "t12_search_c"];
        tests.into_iter().filter(|test| filters.choose(test, &args)).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn every_word_is_a_filter() {
        assert_eq!(chosen(""), "t01_unit_a t02_run_b t12_search_c");
        assert_eq!(chosen("t01 t12"), "t01_unit_a t12_search_c");
        assert_eq!(chosen("--exact t01 t02_run_b"), "t02_run_b");
        assert_eq!(chosen("_ --skip run --test-threads 2 --color=never"), "t01_unit_a t12_search_c");
        assert_eq!(chosen("nothing"), "");
    }
}
