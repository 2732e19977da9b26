//! The members of a group that can change: they are a value in the group's own store. (Part 3)

use std::collections::BTreeSet;

use clientserver::{KvCommand, KvResponse, KvStore};
use framework::{Address, Application};

/// The key under which the store has the members of its group: `1+2+4` stands for `server1`, `server2` and `server4`.
pub const MEMBERS: &str = "members";

/// Returns the members that a store names. `None` if it names no servers, or has another text there: then the members stay as they
/// were.
pub fn members(store: &KvStore) -> Option<BTreeSet<Address>> {
    parse(&value(store)?)
}

/// Returns the text that a store has under [`MEMBERS`].
pub(crate) fn value(store: &KvStore) -> Option<String> {
    let get = KvCommand::Get { key: MEMBERS.to_owned() };
    let KvResponse::GetResult { value } = store.clone().execute(&get) else { return None };
    Some(value)
}

/// Returns the members that a value names.
pub(crate) fn parse(value: &str) -> Option<BTreeSet<Address>> {
    let server = |number: &str| number.parse().ok().filter(|number| *number > 0).map(Address::server);
    value.split('+').map(server).collect()
}
// BEGIN INSTRUCTOR ONLY

// It needs the store of lab 1.
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_numbers_with_a_plus_between_them() {
        let named = |value: &str| {
            let mut store = KvStore::default();
            store.execute(&KvCommand::Put { key: MEMBERS.to_owned(), value: value.to_owned() });
            members(&store)
        };
        assert_eq!(named("1+2+4"), Some([1, 2, 4].map(Address::server).into()));
        assert_eq!(named("12"), Some([Address::server(12)].into()));
        for other in ["", "+4", "1+2+", "0", "1,2", "x", "server1"] {
            assert_eq!(named(other), None, "{other}");
        }
        assert_eq!(members(&KvStore::default()), None);
    }
}
// END INSTRUCTOR ONLY
