//! The JSON mapping of protocol buffers, derived from the definitions of the messages.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use serde_json::{Map, Value};

pub(crate) type Object = Map<String, Value>;

/// A value as etcd's JSON gateway has it: bytes in base64, 64-bit numbers as strings, enums by name, defaults left out.
pub trait Json: Sized {
    /// Returns its JSON form.
    fn to_json(&self) -> Value;

    /// Reads its JSON form. Unknown fields are ignored.
    ///
    /// # Errors
    ///
    /// When a field has another type. The message names it.
    fn from_json(json: &Value) -> Result<Self, String>;
}

/// A field of a message. That of a `oneof` has the name of its variant.
pub(crate) trait Field: Sized {
    fn write(&self, name: &str, object: &mut Object);
    fn read(name: &str, object: &Object) -> Result<Self, String>;
}

/// Finds a field by its name in snake case or camel case.
fn find<'a>(name: &str, object: &'a Object) -> Option<&'a Value> {
    let found = object.get(name).or_else(|| {
        let name = name.replace('_', "");
        object.iter().find(|(key, _)| key.eq_ignore_ascii_case(&name)).map(|(_, value)| value)
    });
    found.filter(|value| !value.is_null())
}

impl<T: Json> Field for Option<T> {
    fn write(&self, name: &str, object: &mut Object) {
        if let Some(value) = self {
            object.insert(name.to_owned(), value.to_json());
        }
    }

    fn read(name: &str, object: &Object) -> Result<Self, String> {
        find(name, object).map(T::from_json).transpose().map_err(|why| format!("{name}: {why}"))
    }
}

impl<T: Json + Default + PartialEq> Field for T {
    fn write(&self, name: &str, object: &mut Object) {
        if *self != Self::default() {
            object.insert(name.to_owned(), self.to_json());
        }
    }

    fn read(name: &str, object: &Object) -> Result<Self, String> {
        Option::read(name, object).map(Option::unwrap_or_default)
    }
}

impl<T: Json> Json for Vec<T> {
    fn to_json(&self) -> Value {
        self.iter().map(T::to_json).collect()
    }

    fn from_json(json: &Value) -> Result<Self, String> {
        json.as_array().ok_or("expected a list")?.iter().map(T::from_json).collect()
    }
}

fn integer<T: std::str::FromStr>(json: &Value) -> Option<T> {
    match json {
        Value::String(text) => text.parse().ok(),
        Value::Number(number) => number.to_string().trim_end_matches(".0").parse().ok(),
        _ => None,
    }
}

/// Reads either alphabet of base64, padded or not, and in lines as the command `base64` prints it.
fn bytes(json: &Value) -> Option<Vec<u8>> {
    let text = json.as_str()?.replace('-', "+").replace('_', "/").replace(['\r', '\n'], "");
    STANDARD_NO_PAD.decode(text.trim_end_matches('=')).ok()
}

macro_rules! scalars {
    ($($type:ty: $what:literal, $to:expr, $from:expr;)*) => {$(
        impl Json for $type {
            fn to_json(&self) -> Value {
                $to(self).into()
            }

            fn from_json(json: &Value) -> Result<Self, String> {
                $from(json).ok_or_else(|| concat!("expected ", $what).to_owned())
            }
        }
    )*};
}

scalars! {
    bool: "true or false", bool::clone, Value::as_bool;
    i32: "a value of the enum", i32::clone, integer;
    u32: "an unsigned 32-bit integer", u32::clone, integer;
    i64: "a 64-bit integer", i64::to_string, integer;
    u64: "an unsigned 64-bit integer", u64::to_string, integer;
    String: "a string", String::clone, |json| Value::as_str(json).map(str::to_owned);
    Vec<u8>: "a string in base64", |bytes| STANDARD.encode(bytes), bytes;
}

/// Replaces the numbers of an enum by their names, or the other way round.
fn translate(json: &mut Value, names: &[(i32, &str)], to_name: bool) {
    if let Value::Array(all) = json {
        return all.iter_mut().for_each(|json| translate(json, names, to_name));
    }
    let is_it = |(number, name): &&(i32, &str)| {
        *json == *number || json.as_str().is_some_and(|text| text.eq_ignore_ascii_case(name))
    };
    if let Some((number, name)) = names.iter().find(is_it) {
        *json = if to_name { name.to_uppercase().into() } else { (*number).into() };
    }
}

/// Writes a field. `names` are those of its enum, if it has one.
pub(crate) fn write(field: &impl Field, name: &str, names: &[(i32, &str)], object: &mut Object) {
    field.write(name, object);
    if !names.is_empty()
        && let Some(json) = object.get_mut(name)
    {
        translate(json, names, true);
    }
}

/// Reads a field. `names` are those of its enum, if it has one.
pub(crate) fn read<T: Field>(name: &str, names: &[(i32, &str)], json: &Value) -> Result<T, String> {
    let object = json.as_object().ok_or("expected an object")?;
    if names.is_empty() {
        return T::read(name, object);
    }
    let mut value = find(name, object).cloned().unwrap_or_default();
    translate(&mut value, names, false);
    T::read(name, &Object::from_iter([(name.to_owned(), value)]))
}

/// Defines messages, `oneof`s and enums for `prost`, with their JSON mapping. After a field, `as Enum` names its enum, and `= "name"`
/// gives its name in JSON where that differs.
macro_rules! messages {
    (@first $first:expr $(, $other:expr)?) => { $first };
    (@item $(#[$($meta:tt)*])* struct $name:ident {
        $(#[$($prost:tt)*] pub $field:ident: $type:ty $(as $enum:ident)? $(= $json:literal)?,)*
    }) => {
        $(#[$($meta)*])*
        pub struct $name { $(#[$($prost)*] pub $field: $type,)* }

        impl $crate::json::Json for $name {
            fn to_json(&self) -> serde_json::Value {
                let object = &mut $crate::json::Object::new();
                $($crate::json::write(
                    &self.$field,
                    messages!(@first $($json,)? stringify!($field)),
                    messages!(@first $($enum::NAMES,)? &[]),
                    object,
                );)*
                std::mem::take(object).into()
            }

            fn from_json(_json: &serde_json::Value) -> Result<Self, String> {
                Ok(Self { $($field: $crate::json::read(
                    messages!(@first $($json,)? stringify!($field)),
                    messages!(@first $($enum::NAMES,)? &[]),
                    _json,
                )?,)* })
            }
        }
    };
    (@item $(#[$($meta:tt)*])* enum $name:ident { $(#[$($prost:tt)*] $variant:ident($type:ty) = $json:literal,)* }) => {
        $(#[$($meta)*])*
        pub enum $name { $(#[$($prost)*] $variant($type),)* }

        impl $crate::json::Field for Option<$name> {
            fn write(&self, _: &str, object: &mut $crate::json::Object) {
                $(if let Some($name::$variant(value)) = self {
                    object.insert($json.to_owned(), $crate::json::Json::to_json(value));
                })*
            }

            fn read(_: &str, object: &$crate::json::Object) -> Result<Self, String> {
                Ok(None$(.or(<Option<$type> as $crate::json::Field>::read($json, object)?.map($name::$variant)))*)
            }
        }
    };
    (@item $(#[$($meta:tt)*])* enum $name:ident { $($variant:ident = $number:tt $(as $json:literal)?,)* }) => {
        $(#[$($meta)*])*
        pub enum $name { $($variant = $number,)* }

        impl $name {
            const NAMES: &[(i32, &str)] = &[$(($number, messages!(@first $($json,)? stringify!($variant)))),*];
        }
    };
    ($($(#[$($meta:tt)*])* pub $kind:ident $name:ident $body:tt)*) => {
        $(messages!(@item $(#[$($meta)*])* $kind $name $body);)*
    };
}
