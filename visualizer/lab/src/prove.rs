//! `cargo lab prove`: builds the program in a lab's folder `prover`, and replaces this process by it.

use std::ffi::OsString;

use host::shell::{Console, ExitCode, Workspace};

use crate::help;
use crate::launch::{self, Clusters};

/// Takes the arguments after `prove`. They may leave out the lab if only one has proofs.
pub(crate) fn run(args: &[OsString], console: &mut Console<'_>) -> ExitCode {
    let named = args.first().and_then(|word| word.to_str()).filter(|word| !word.starts_with('-'));
    let options = &args[usize::from(named.is_some())..];
    let (workspace, lab) = match find(named, console) {
        Ok(found) => found,
        Err(problem) => {
            console.error(problem);
            return ExitCode::Usage;
        }
    };

    if help::is_asked(options) {
        return help::of_prover(&lab, options, console);
    }
    match launch::program_of_lab(&workspace, &lab, "prover", Clusters::Without, "", console) {
        Ok(prover) => launch::become_program(&prover, options, console),
        Err(code) => code,
    }
}

fn find(named: Option<&str>, console: &Console<'_>) -> Result<(Workspace, String), String> {
    let workspace = Workspace::find(&console.here).map_err(|error| error.to_string())?;
    let mut provable = workspace.labs();
    provable.retain(|lab| workspace.root.join("labs").join(lab).join("prover").is_dir());

    let lab = match (named, &provable[..]) {
        (Some(lab), _) => lab.to_owned(),
        (None, [only]) => only.clone(),
        (None, []) => return Err("no lab of this workspace has proofs".to_owned()),
        (None, _) => return Err(format!("name the lab: {}", provable.join(", "))),
    };
    workspace.check(&lab).map_err(|error| error.to_string())?;

    if !provable.contains(&lab) {
        return Err(format!(
            "the lab `{lab}` has no proofs; `cargo lab search {lab} --reduce` checks every state of a small system"
        ));
    }
    Ok((workspace, lab))
}
