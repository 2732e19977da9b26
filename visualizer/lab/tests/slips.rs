//! The answers to commands that users mistype.
#![cfg(test)]

use std::process::Command;

#[test]
fn a_slip_gets_a_pointer_to_the_fix() {
    for (words, pointer) in [
        ("test pingpong", "`cargo test --test pingpong`"),
        ("search", "pingpong"),
        ("list traces", "target/traces"),
        ("view", "'show'"),
    ] {
        let output = Command::new(env!("CARGO_BIN_EXE_lab")).args(words.split(' ')).output().unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        assert!(output.status.code() == Some(64) && error.contains(pointer), "{error}");
    }
}
