//! The lines `# key: value` before the diff of a patch.

use anyhow::{Context, Result, bail};

/// One line of a header.
#[derive(Debug)]
pub(crate) struct Field<'a> {
    pub(crate) line: usize,
    key: &'a str,
    pub(crate) value: &'a str,
}

/// The header of a patch.
#[derive(Debug)]
pub(crate) struct Header<'a> {
    fields: Vec<Field<'a>>,
    /// The number of its lines, including empty ones.
    pub(super) lines: usize,
}

impl<'a> Header<'a> {
    /// Reads the beginning of a file, which may have only these keys.
    pub(super) fn parse(text: &'a str, keys: &[&str]) -> Result<Self> {
        let lines = text.lines().take_while(|line| line.starts_with("# ") || line.is_empty()).count();

        let mut fields = Vec::new();
        for (line, number) in text.lines().zip(1..).take(lines) {
            let Some(field) = line.strip_prefix("# ") else { continue };
            let Some((key, value)) = field.split_once(": ") else {
                let mut forms = Vec::from_iter(keys.iter().map(|key| format!("`# {key}: …`")));
                let last = forms.pop().unwrap_or_default();
                bail!("line {number}: `{line}`: the header has lines {} and {last}", forms.join(", "));
            };
            if !keys.contains(&key) {
                bail!("line {number}: `{key}` is not one of `{}`", keys.join("`, `"));
            }
            fields.push(Field { line: number, key, value: value.trim() });
        }
        Ok(Self { fields, lines })
    }

    /// Returns the lines with a key.
    pub(crate) fn all(&self, key: &str) -> impl Iterator<Item = &Field<'a>> {
        self.fields.iter().filter(move |field| field.key == key)
    }

    /// Returns the value of a key that must occur once. If it is missing, the error asks the `question`.
    pub(crate) fn one(&self, key: &str, question: &str) -> Result<String> {
        if let Some(second) = self.all(key).nth(1) {
            bail!("line {}: a second `{key}`", second.line);
        }

        let field = self.all(key).find(|field| !field.value.is_empty());
        Ok(field.with_context(|| format!("no `# {key}: …`: {question}"))?.value.to_owned())
    }
}
