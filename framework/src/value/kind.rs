//! The kind of a message or a timer: the name by which reports, lanes and profiles call it.

use std::fmt;

use serde::ser::{self, Impossible, Serialize, Serializer};

/// The name of the innermost variant, or of the struct; `None` for any other value.
///
/// A variant that holds another variant directly, in exactly one of its fields, only wraps it: `Server { term: 1, rpc:
/// RequestVote { .. } }` is a `RequestVote`. Everything else is the content of a message, and does not name it:
///
/// - a struct: `Request(AmoCommand { command: Put { .. }, .. })` is a `Request`;
/// - a variant without fields, which is a value such as a role or an answer: `Vote { ballot: Election }` is a `Vote`;
/// - options, lists and maps.
///
/// A message that is itself a struct has the name of its one enum, if it has exactly one: all messages would have the same name otherwise.
///
/// Only the names are read, so the kind of a large message is cheap.
pub(crate) fn kind<T: Serialize + ?Sized>(value: &T) -> Option<&'static str> {
    match value.serialize(Name { is_outermost: true }) {
        Ok(variant) => Some(variant.name),
        Err(NoVariant(name)) => name,
    }
}

/// A variant.
struct Variant {
    /// The name of the innermost one.
    name: &'static str,
    has_fields: bool,
}

/// A value that is not a variant; with its name, if it is a struct.
#[derive(Debug)]
struct NoVariant(Option<&'static str>);

impl fmt::Display for NoVariant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("not a variant")
    }
}

impl std::error::Error for NoVariant {}

impl ser::Error for NoVariant {
    fn custom<T: fmt::Display>(_: T) -> Self {
        Self(None)
    }
}

/// Serializes into the name.
struct Name {
    is_outermost: bool,
}

/// The fields of a variant or of the outermost struct: the variants among them.
struct Fields {
    name: &'static str,
    is_of_struct: bool,
    within: Vec<&'static str>,
}

impl Fields {
    fn of(name: &'static str) -> Self {
        Self { name, is_of_struct: false, within: Vec::new() }
    }

    fn of_struct(name: &'static str, place: &Name) -> Result<Self, NoVariant> {
        if place.is_outermost {
            Ok(Self { is_of_struct: true, ..Self::of(name) })
        } else {
            Err(NoVariant(Some(name)))
        }
    }

    fn see<T: Serialize + ?Sized>(&mut self, value: &T) {
        let variant = value.serialize(Name { is_outermost: false }).ok();
        let variant = variant.filter(|variant| variant.has_fields || self.is_of_struct);
        self.within.extend(variant.map(|variant| variant.name));
    }

    fn finish(self) -> Variant {
        let name = match self.within[..] {
            [wrapped] => wrapped,
            _ => self.name,
        };
        Variant { name, has_fields: true }
    }
}

macro_rules! no_variants {
    ($($method:ident($($type:ty),*)),*) => {
        $(fn $method(self, $(_: $type),*) -> Result<Variant, NoVariant> {
            Err(NoVariant(None))
        })*
    };
}

impl Serializer for Name {
    type Ok = Variant;
    type Error = NoVariant;
    type SerializeSeq = Impossible<Variant, NoVariant>;
    type SerializeTuple = Impossible<Variant, NoVariant>;
    type SerializeTupleStruct = Fields;
    type SerializeTupleVariant = Fields;
    type SerializeMap = Impossible<Variant, NoVariant>;
    type SerializeStruct = Fields;
    type SerializeStructVariant = Fields;

    no_variants!(
        serialize_bool(bool),
        serialize_i8(i8),
        serialize_i16(i16),
        serialize_i32(i32),
        serialize_i64(i64),
        serialize_i128(i128),
        serialize_u8(u8),
        serialize_u16(u16),
        serialize_u32(u32),
        serialize_u64(u64),
        serialize_u128(u128),
        serialize_f32(f32),
        serialize_f64(f64),
        serialize_char(char),
        serialize_str(&str),
        serialize_bytes(&[u8]),
        serialize_none(),
        serialize_unit()
    );

    fn serialize_some<T: Serialize + ?Sized>(self, _: &T) -> Result<Variant, NoVariant> {
        Err(NoVariant(None))
    }
    fn serialize_unit_struct(self, name: &'static str) -> Result<Variant, NoVariant> {
        Err(NoVariant(Some(name)))
    }
    fn serialize_unit_variant(
        self,
        _: &'static str,
        _: u32,
        name: &'static str,
    ) -> Result<Variant, NoVariant> {
        Ok(Variant { name, has_fields: false })
    }
    fn serialize_newtype_struct<T: Serialize + ?Sized>(
        self,
        name: &'static str,
        value: &T,
    ) -> Result<Variant, NoVariant> {
        let mut fields = Fields::of_struct(name, &self)?;
        fields.see(value);
        Ok(fields.finish())
    }
    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: &'static str,
        _: u32,
        name: &'static str,
        value: &T,
    ) -> Result<Variant, NoVariant> {
        let mut fields = Fields::of(name);
        fields.see(value);
        Ok(fields.finish())
    }
    fn serialize_seq(self, _: Option<usize>) -> Result<Self::SerializeSeq, NoVariant> {
        Err(NoVariant(None))
    }
    fn serialize_tuple(self, _: usize) -> Result<Self::SerializeTuple, NoVariant> {
        Err(NoVariant(None))
    }
    fn serialize_tuple_struct(
        self,
        name: &'static str,
        _: usize,
    ) -> Result<Self::SerializeTupleStruct, NoVariant> {
        Fields::of_struct(name, &self)
    }
    fn serialize_tuple_variant(
        self,
        _: &'static str,
        _: u32,
        name: &'static str,
        _: usize,
    ) -> Result<Fields, NoVariant> {
        Ok(Fields::of(name))
    }
    fn serialize_map(self, _: Option<usize>) -> Result<Self::SerializeMap, NoVariant> {
        Err(NoVariant(None))
    }
    fn serialize_struct(self, name: &'static str, _: usize) -> Result<Self::SerializeStruct, NoVariant> {
        Fields::of_struct(name, &self)
    }
    fn serialize_struct_variant(
        self,
        _: &'static str,
        _: u32,
        name: &'static str,
        _: usize,
    ) -> Result<Fields, NoVariant> {
        Ok(Fields::of(name))
    }
}

macro_rules! fields {
    ($($kind:ident($($name:ty)?)),*) => {
        $(impl ser::$kind for Fields {
            type Ok = Variant;
            type Error = NoVariant;
            fn serialize_field<T: Serialize + ?Sized>(&mut self, $(_: $name,)? value: &T) -> Result<(), NoVariant> {
                self.see(value);
                Ok(())
            }
            fn end(self) -> Result<Variant, NoVariant> {
                Ok(self.finish())
            }
        })*
    };
}

fields!(
    SerializeTupleVariant(),
    SerializeTupleStruct(),
    SerializeStructVariant(&'static str),
    SerializeStruct(&'static str)
);

#[cfg(test)]
mod tests {
    use serde::Serialize;

    use super::*;
    use crate::Address;

    /// The messages of a student who sends the term with every message between servers.
    #[derive(Serialize)]
    enum Message {
        Request(AmoCommand),
        Server { term: u64, rpc: Rpc },
        Vote { term: u64, ballot: Ballot },
        Forward(Box<Message>),
        Both(Rpc, Rpc),
    }

    #[derive(Serialize)]
    struct AmoCommand {
        client: Address,
        command: Command,
    }

    #[derive(Serialize)]
    enum Command {
        Put { key: String },
    }

    #[derive(Serialize)]
    enum Rpc {
        RequestVote { last_log_index: u64 },
        AppendEntries { entries: Vec<Command> },
        Snapshot(Vec<u8>),
        TimeoutNow,
    }

    #[derive(Serialize)]
    enum Ballot {
        Election,
    }

    fn request() -> Message {
        let command = Command::Put { key: "k".to_owned() };
        Message::Request(AmoCommand { client: Address::client(1), command })
    }

    #[test]
    fn a_wrapped_message_has_its_own_name() {
        let server = |rpc| kind(&Message::Server { term: 1, rpc });
        assert_eq!(server(Rpc::RequestVote { last_log_index: 0 }), Some("RequestVote"));
        let entries = vec![Command::Put { key: "k".to_owned() }];
        assert_eq!(server(Rpc::AppendEntries { entries }), Some("AppendEntries"));
        assert_eq!(server(Rpc::Snapshot(vec![1])), Some("Snapshot"));
        let forwarded = Message::Server { term: 1, rpc: Rpc::RequestVote { last_log_index: 0 } };
        assert_eq!(kind(&Message::Forward(Box::new(forwarded))), Some("RequestVote"));
        assert_eq!(kind(&Message::Forward(Box::new(request()))), Some("Request"));
    }

    #[test]
    fn the_content_of_a_message_does_not_name_it() {
        assert_eq!(kind(&request()), Some("Request"));
        assert_eq!(kind(&Message::Vote { term: 1, ballot: Ballot::Election }), Some("Vote"));
        // The name of a wrapper is all there is for a variant that could as well be a value.
        assert_eq!(kind(&Message::Server { term: 1, rpc: Rpc::TimeoutNow }), Some("Server"));
        assert_eq!(kind(&Message::Both(Rpc::Snapshot(vec![]), Rpc::Snapshot(vec![]))), Some("Both"));
        assert_eq!(kind(&Rpc::TimeoutNow), Some("TimeoutNow"));
    }

    #[test]
    fn a_struct_around_one_enum_has_the_name_of_its_variant() {
        #[derive(Serialize)]
        struct Envelope<A, B> {
            ballot: A,
            rpc: B,
        }
        #[derive(Serialize)]
        struct Wrapper(Rpc);

        let vote = || Rpc::RequestVote { last_log_index: 0 };
        assert_eq!(kind(&Envelope { ballot: (1, Address::server(1)), rpc: vote() }), Some("RequestVote"));
        assert_eq!(kind(&Envelope { ballot: Address::server(1), rpc: Rpc::TimeoutNow }), Some("TimeoutNow"));
        assert_eq!(kind(&Wrapper(vote())), Some("RequestVote"));
        assert_eq!(kind(&Envelope { ballot: Ballot::Election, rpc: vote() }), Some("Envelope"));
        assert_eq!(kind(&Envelope { ballot: 1, rpc: Some(vote()) }), Some("Envelope"));
    }

    #[test]
    fn other_values_have_no_name() {
        assert_eq!(kind(&(1, 2)), None);
        assert_eq!(kind(&Some(Rpc::TimeoutNow)), None);
    }
}
