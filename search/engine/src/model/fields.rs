//! The fields of a node, nested ones too, and their sizes.

use framework::testing::Value;

/// The greatest depth at which nested fields are examined.
const NESTING_MAX: usize = 3;

/// Returns the size of an integer or a collection, or `None` for anything else and for a negative number.
pub(crate) fn measure(value: &Value) -> Option<u64> {
    match value {
        Value::Int(number) => u64::try_from(*number).ok(),
        Value::List(items) => Some(items.len() as u64),
        Value::Map(entries) => Some(entries.len() as u64),
        Value::None => Some(0),
        Value::Some(inner) => measure(inner),
        _ => None,
    }
}

/// Calls `visit` with every field and every field of a field that is a struct.
pub(crate) fn for_each_field(value: &Value, path: &str, depth: usize, visit: &mut dyn FnMut(&str, &Value)) {
    match value {
        Value::Some(inner) => for_each_field(inner, path, depth, visit),
        Value::Record { fields, .. } => {
            for (name, field) in fields {
                let path = if path.is_empty() { name.clone() } else { format!("{path}.{name}") };
                visit(&path, field);
                if depth < NESTING_MAX {
                    for_each_field(field, &path, depth + 1, visit);
                }
            }
        }
        _ => {}
    }
}

/// Takes the field at a path out of a value.
pub(crate) fn remove(value: &mut Value, path: &str) {
    match value {
        Value::Some(inner) => remove(inner, path),
        Value::Record { fields, .. } => match path.split_once('.') {
            None => fields.retain(|(name, _)| name != path),
            Some((first, rest)) => {
                for (name, field) in fields {
                    if name == first {
                        remove(field, rest);
                    }
                }
            }
        },
        _ => {}
    }
}

/// Returns the text of a value. Two texts are equal exactly if the values are.
pub(crate) fn text(value: &Value) -> String {
    format!("{value:?}")
}
