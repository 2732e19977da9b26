//! Formats command lines that can be copied into a shell.

/// A command with its arguments, quoted where necessary.
pub fn line(command: &str, args: &[String]) -> String {
    let mut line = command.to_owned();
    for arg in args {
        line.push(' ');
        line.push_str(&quoted(arg));
    }
    line
}

/// One argument, quoted if necessary.
pub fn quoted(arg: &str) -> String {
    crate::os::shell::Shell::NATIVE.quoted(arg)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quotes_what_a_shell_would_read_differently() {
        let words = ["--link", "a:b=off", "a|b", ""].map(quoted);
        assert_eq!(words, ["--link", "a:b=off", "'a|b'", "''"]);
        assert_eq!(line("cargo lab", &["x y".to_owned()]), "cargo lab 'x y'");
    }
}
