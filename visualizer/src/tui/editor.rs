//! Opens the user's editor at a line of a file.

use std::env;
use std::path::Path;
use std::process::Command;

use host::os::shell::{self, DEFAULT_EDITOR};

/// Runs `$VISUAL`, `$EDITOR` or the system's editor, and waits for it.
pub(super) fn open(path: &Path, line: usize) -> Result<(), String> {
    let mut named = ["VISUAL", "EDITOR"].into_iter().filter_map(|name| env::var(name).ok());
    let editor = named.find(|editor| !editor.trim().is_empty()).unwrap_or_else(|| DEFAULT_EDITOR.to_owned());
    match command(&editor, path, line).status() {
        Ok(status) if status.success() => Ok(()),
        _ => Err(format!("`{editor}` failed; set EDITOR to your editor")),
    }
}

/// The editor is a shell command, as for git. The path is an argument, which the shell does not interpret.
fn command(editor: &str, path: &Path, line: usize) -> Command {
    let words = editor.to_lowercase();
    let words = words
        .split(['/', '\\', ' ', '"', '\''])
        .map(|word| word.trim_end_matches(".exe").trim_end_matches(".cmd"));
    let is = |names: &[&str]| words.clone().any(|word| names.contains(&word));
    let mut place = path.as_os_str().to_owned();
    place.push(format!(":{line}"));

    let arguments = if is(&["code", "code-insiders", "codium", "cursor"]) {
        vec!["--goto".into(), place]
    } else if is(&["hx", "subl", "zed"]) {
        vec![place]
    } else if is(&["notepad", "notepad++"]) {
        vec![path.into()]
    } else {
        vec![format!("+{line}").into(), path.into()]
    };
    shell::command(editor, &arguments)
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    #[test]
    fn each_editor_gets_the_line_in_its_own_way() {
        let arguments = |editor: &str| {
            let output =
                command(&format!("printf '%s|' {editor}"), Path::new("/a b/$x.rs"), 7).output().unwrap();
            String::from_utf8(output.stdout).unwrap()
        };
        assert_eq!(arguments("nano"), "nano|+7|/a b/$x.rs|");
        assert_eq!(arguments("/bin/code -w"), "/bin/code|-w|--goto|/a b/$x.rs:7|");
        assert_eq!(arguments("Notepad.exe"), "Notepad.exe|/a b/$x.rs|");
        assert_eq!(arguments("hx"), "hx|/a b/$x.rs:7|");
    }
}
