//! The output of the commands. Control codes in it are escaped, since students choose names of files.

use std::io::Write;

/// Prints a line of a result.
pub(crate) fn say(text: impl AsRef<str>) {
    print(std::io::stdout(), text.as_ref());
}

/// Prints a line about the progress.
pub(crate) fn note(text: impl AsRef<str>) {
    print(std::io::stderr(), text.as_ref());
}

#[cfg(not(test))]
fn print(mut stream: impl Write, text: &str) {
    // The reader may have ended: `cargo handout … | head`.
    let _closed = writeln!(stream, "{}", host::printable(text));
}

// Only this macro's output is captured, and shown if a test fails.
#[cfg(test)]
fn print(_: impl Write, text: &str) {
    println!("{}", host::printable(text));
}

/// Returns a number with its thing: `1 file`, `2 files`.
pub(crate) fn count(number: usize, thing: &str) -> String {
    let many = if number == 1 { "" } else { "s" };
    format!("{number} {thing}{many}")
}

/// Returns the first few of some names in one line, and the number of the others.
pub(crate) fn listed(names: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let mut names = names.into_iter();
    let shown = |name: &str| host::printable(&format!("{name:.300}")).replace('\n', "\\n");
    let first: Vec<String> = names.by_ref().take(12).map(|name| shown(name.as_ref())).collect();
    // Rosters may put a comma between the last and the first name.
    let first = first.join(if first.iter().any(|name| name.contains(", ")) { "; " } else { ", " });
    match names.count() {
        0 => first,
        more => format!("{first} and {more} more"),
    }
}
