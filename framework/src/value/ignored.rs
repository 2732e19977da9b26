//! Compares a value's `Debug` text with its serialized tree, to find the fields that serde attributes drop or change.
//!
//! This works on derived `Debug`; a hand-written one that hides a field hides it here too.

use super::Value;

/// The paths of the fields that a pretty `Debug` text shows and the serialized tree does not have: those under
/// `#[serde(skip)]`. A state's identity does not contain them, and a copy of the node loses them.
pub fn ignored_fields(value: &Value, pretty_debug: &str) -> Vec<String> {
    Differences::of(value, pretty_debug).ignored
}

/// The paths of the fields that a pretty `Debug` text shows as a variant whose name the serialized tree lacks, as under
/// `#[serde(untagged)]`. This is a hint: a renamed variant looks the same.
pub fn reshaped_fields(value: &Value, pretty_debug: &str) -> Vec<String> {
    Differences::of(value, pretty_debug).reshaped
}

/// A value in a pretty `Debug` text.
struct Shown<'a> {
    /// The name of its field, if it is one.
    label: Option<&'a str>,
    /// The name of its type or variant; empty for a list or a number.
    name: &'a str,
    parts: Vec<Self>,
}

type Lines<'a> = std::iter::Peekable<std::str::Lines<'a>>;

impl<'a> Shown<'a> {
    /// Reads the values whose lines are indented by `indent`.
    fn all(lines: &mut Lines<'a>, indent: usize) -> Vec<Self> {
        let is_word = |c: char| c.is_alphanumeric() || c == '_';
        let mut all = Vec::new();
        while let Some(line) = lines.next_if(|line| line.len() - line.trim_start().len() >= indent) {
            let line = line.trim_start();
            let parts =
                if line.ends_with(['{', '(', '[']) { Self::all(lines, indent + 4) } else { Vec::new() };
            let (label, text) = match line.split_once(": ") {
                Some((label, text)) if label.chars().all(is_word) => (Some(label), text),
                _ => (None, line),
            };
            let name = text.split(|c| !is_word(c)).next().filter(|name| name.starts_with(char::is_uppercase));
            if !line.starts_with(['}', ')', ']']) {
                all.push(Self { label, name: name.unwrap_or_default(), parts });
            }
        }
        all
    }
}

#[derive(Default)]
struct Differences {
    ignored: Vec<String>,
    reshaped: Vec<String>,
}

impl Differences {
    fn of(value: &Value, pretty_debug: &str) -> Self {
        let mut found = Self::default();
        if let Some(shown) = Shown::all(&mut pretty_debug.lines().peekable(), 0).first() {
            found.compare(value, shown, "", true);
        }
        found
    }

    /// `is_named` says whether only named fields lead here. Elsewhere the two sides are matched by position, which is trusted only if
    /// their names agree.
    fn compare(&mut self, value: &Value, shown: &Shown<'_>, path: &str, is_named: bool) {
        let is_same = match value {
            Value::Record { name, .. } => name == shown.name,
            Value::Some(_) | Value::None => true,
            _ => shown.name.is_empty(),
        };
        if !is_same && !path.is_empty() {
            add(&mut self.reshaped, path.to_owned());
        }
        let items: Vec<&Value> = match value {
            Value::Record { .. } if !is_same && !is_named => return,
            Value::Record { fields, .. } if shown.parts.iter().all(|part| part.label.is_some()) => {
                return self.compare_fields(fields, &shown.parts, path, is_named);
            }
            Value::Record { fields, .. } => fields.iter().map(|(_, field)| field).collect(),
            Value::Some(inner) => vec![inner],
            Value::List(items) | Value::Tuple(items) => items.iter().collect(),
            Value::Map(entries) => entries.iter().map(|(_, item)| item).collect(),
            _ => return,
        };
        if items.len() == shown.parts.len() {
            items
                .into_iter()
                .zip(&shown.parts)
                .for_each(|(item, part)| self.compare(item, part, path, false));
        }
    }

    /// Both sides have the order of the declaration. Between two fields whose names agree, as many fields on both sides were renamed.
    fn compare_fields(
        &mut self,
        mut fields: &[(String, Value)],
        shown: &[Shown<'_>],
        path: &str,
        is_named: bool,
    ) {
        let letters = |name: &str| name.replace(['_', '-'], "").to_lowercase();
        let place = |fields: &[(String, Value)], part: &Shown<'_>| {
            let label = part.label.unwrap_or_default();
            let find = |is_meant: &dyn Fn(&str) -> bool| fields.iter().position(|(name, _)| is_meant(name));
            find(&|name| name == label).or_else(|| find(&|name| letters(name) == letters(label)))
        };
        let path = |part: &Shown<'_>| {
            format!("{path}{}{}", if path.is_empty() { "" } else { "." }, part.label.unwrap_or_default())
        };
        let all = fields;
        for run in shown.split_inclusive(|part| place(all, part).is_some()) {
            let (gap, matched) = match run.split_last() {
                Some((last, gap)) if place(all, last).is_some() => (gap, Some(last)),
                _ => (run, None),
            };
            let end = matched.map_or(Some(fields.len()), |part| place(fields, part));
            if end == Some(gap.len()) {
                gap.iter()
                    .zip(fields)
                    .for_each(|(part, (_, field))| self.compare(field, part, &path(part), false));
            } else {
                gap.iter().for_each(|part| add(&mut self.ignored, path(part)));
            }
            if let Some((part, at)) = matched.and_then(|part| Some((part, place(all, part)?))) {
                self.compare(&all[at].1, part, &path(part), is_named);
                fields = &all[at + 1..];
            }
        }
    }
}

fn add(paths: &mut Vec<String>, path: String) {
    if !paths.contains(&path) {
        paths.push(path);
    }
}

#[cfg(test)]
mod tests {
    use serde::Serialize;

    use super::*;

    #[derive(Debug, Serialize)]
    struct Server {
        term: u64,
        #[serde(skip)]
        cache: Vec<u32>,
        role: Role,
        text: String,
        list: Vec<Inner>,
    }

    #[derive(Debug, Serialize)]
    struct Inner {
        a: u8,
    }

    #[derive(Debug, Serialize)]
    enum Role {
        Leader {
            acks: u32,
            #[serde(skip)]
            scratch: Inner,
        },
    }

    #[test]
    fn finds_skipped_fields_also_in_nested_records() {
        let server = Server {
            term: 1,
            cache: vec![1],
            role: Role::Leader { acks: 1, scratch: Inner { a: 1 } },
            text: "a: {\n    b: 1".into(),
            list: vec![Inner { a: 2 }],
        };
        assert_eq!(server.cache.len() + usize::from(server.list[0].a), 3);
        let ignored = ignored_fields(&Value::of(&server), &format!("{server:#?}"));
        assert_eq!(ignored, ["cache", "role.scratch"]);
    }

    #[test]
    fn renamed_fields_are_not_ignored_and_collections_are_searched() {
        #[derive(Debug, Serialize)]
        #[serde(rename_all = "kebab-case")]
        struct Renamed {
            last_index: u8,
            #[serde(rename = "t")]
            term: u8,
            roles: Vec<Option<Role>>,
            #[serde(skip)]
            _cache: u8,
        }
        let roles = vec![None, Some(Role::Leader { acks: 1, scratch: Inner { a: 1 } })];
        let value = Renamed { last_index: 1, term: 2, roles, _cache: 3 };
        assert_eq!(ignored_fields(&Value::of(&value), &format!("{value:#?}")), ["roles.scratch", "_cache"]);
    }
}
