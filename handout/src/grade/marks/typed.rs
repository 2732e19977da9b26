//! A name or a time in `marks.toml`, with or without quotes.

use std::ops::Deref;

use serde::Deserialize;
use toml_edit::Datetime;

/// See the module.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(from = "Value")]
pub(crate) struct Typed(String);

#[derive(Deserialize)]
#[serde(untagged, expecting = "expected a text, a whole number or a time")]
enum Value {
    Text(String),
    Number(u64),
    Time(Datetime),
}

impl From<Value> for Typed {
    fn from(value: Value) -> Self {
        Self(match value {
            Value::Text(text) => text,
            Value::Number(number) => number.to_string(),
            Value::Time(time) => time.to_string(),
        })
    }
}

impl Deref for Typed {
    type Target = str;

    fn deref(&self) -> &str {
        &self.0
    }
}
