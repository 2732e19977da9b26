//! The table of tests in the page of a suite.

use std::env;
use std::fs;

use libtest_mimic::Failed;
use testkit::Part;

const BEGIN: &str = "<!-- The table is made from the suite. -->\n";
const END: &str = "<!-- End of the table. -->\n";

/// Compares the table in a page with the suite; writes it if `DESIGNS_TABLES=write` asks for that.
pub(crate) fn compare(page: &str, part: &Part) -> Result<(), Failed> {
    let text = fs::read_to_string(page)?;
    let place = text.find(BEGIN).zip(text.find(END)).filter(|(begin, end)| begin < end);
    let Some((begin, end)) = place else {
        let (begin, end) = (BEGIN.trim(), END.trim());
        return Err(format!("{page} has no place for a table between `{begin}` and `{end}`").into());
    };
    let expected = format!("{}{}{}", &text[..begin + BEGIN.len()], part.table(), &text[end..]);
    if text == expected {
        return Ok(());
    }
    if env::var("DESIGNS_TABLES").is_ok_and(|word| word == "write") {
        return Ok(fs::write(page, expected)?);
    }
    Err(format!("the table in {page} is not that of the suite; repeat this with `DESIGNS_TABLES=write`")
        .into())
}
