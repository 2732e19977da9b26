//! The results of several clients that share keys: specifications, and the monitors that check them in a search.

use framework::linearizability::{ApplicationSpecification, Monitor, Specification};

use crate::kvstore::{KvCommand, KvResponse, KvStore};

/// The specification of a store: a [`KvStore`] that executes one command after the other. Its mistakes are part of it.
pub fn store_specification() -> ApplicationSpecification<KvStore> {
    ApplicationSpecification::new(KvStore::default())
        .partitioned_by(|command: &KvCommand| command.key().to_owned())
        .reading(|command| matches!(command, KvCommand::Get { .. }))
}

/// The results of all clients are linearizable: each command takes effect at one moment while its client
/// waits, and the results are those of one [`KvStore`] that executes the commands in that order. It works for
/// any commands, key by key.
pub fn store_linearizable() -> Monitor {
    Monitor::linearizable(store_specification())
}

/// The specification of keys to which clients only append. It does not depend on [`KvStore`], so it also reveals
/// mistakes of the store. Its state is the value of one key, so it can check several keys for linearizability, which is decided key by
/// key, but not for sequential consistency.
#[derive(Clone, Copy, Debug)]
pub struct Appends;

impl Specification for Appends {
    type State = String;
    type Command = KvCommand;
    type Response = KvResponse;

    fn initial(&self) -> String {
        String::new()
    }

    fn apply(&self, text: &mut String, command: &KvCommand) -> KvResponse {
        let KvCommand::Append { value: more, .. } = command else {
            panic!("this specification is for clients that only append, but a command is {command:?}");
        };
        *text += more;
        KvResponse::AppendResult { value: text.clone() }
    }

    fn partition(&self, command: &KvCommand) -> String {
        command.key().to_owned()
    }

    fn rules_out(&self, text: &String, _: &KvCommand, response: &KvResponse) -> bool {
        !matches!(response, KvResponse::AppendResult { value } if value.starts_with(text.as_str()))
    }
}

/// As [`store_linearizable`], for clients that only append: every append is executed once, in some order, whatever the
/// [`KvStore`] does.
///
/// Source: DSLabs `APPENDS_LINEARIZABLE`, which looks at the results alone and so takes a repeated append for
/// a new one.
pub fn appends_linearizable() -> Monitor {
    Monitor::linearizable(Appends).named("appends to one key are linearizable")
}
