//! Finds a program among the messages of `cargo build --message-format=json`.

use std::io::BufRead;
use std::path::PathBuf;

use cargo_metadata::Message;

/// Returns the program of the target with this name, and the folder of its package. It reads all messages, so that cargo never
/// writes to a closed pipe.
pub fn built_program(messages: impl BufRead, name: &str) -> Option<(PathBuf, PathBuf)> {
    let programs =
        Message::parse_stream(messages).map_while(Result::ok).filter_map(|message| match message {
            Message::CompilerArtifact(built) if built.target.name == name => {
                Some((built.executable?.into(), built.manifest_path.parent()?.into()))
            }
            _ => None,
        });
    programs.last()
}
