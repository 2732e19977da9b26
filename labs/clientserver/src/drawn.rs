//! Drawn clients of a key-value store, for `--strategy auto` and the graded tests of this lab and later ones.

use framework::testing::{Draw, LabOptions};

use crate::clients::{NEXT_CLIENT, command_lists};

/// Draws the commands of this lab's two clients. They share a key, and have so few commands that a search visits every state.
pub fn small_clients(draw: &mut Draw<'_>) -> Vec<Vec<String>> {
    let mut command = || draw.cover(&["APPEND:k:%a", "GET:k", "PUT:k:%a.%i"]).to_owned();
    vec![vec![command(), command()], vec![command(), command()]]
}

/// Draws `length` commands on one key for each of `clients` clients. Every append has a value of its own, so a lost or repeated one
/// shows in later results. `reads` is the chance in percent that a read follows a write, where a stale result would show.
pub fn drawn_clients(draw: &mut Draw<'_>, clients: usize, length: usize, reads: usize) -> Vec<Vec<String>> {
    let mut values = ('a'..='z').cycle();
    let commands = |client: usize| {
        let mut may_read = client + 1 == clients && length > 1 && draw.percent(60);
        let commands = values.by_ref().take(length).map(|value| {
            let is_read = may_read && draw.percent(reads);
            may_read = !is_read;
            if is_read { "GET:k".to_owned() } else { format!("APPEND:k:{value}") }
        });
        commands.collect()
    };
    (0..clients).map(commands).collect()
}

/// Returns `--clients` and `--workload` for the commands of drawn clients, so that they fit whichever of the two the user has given.
pub fn client_options(given: &LabOptions, clients: &[Vec<String>]) -> Vec<(&'static str, String)> {
    let least = given.commands().map_or(0, |commands| command_lists(&commands).len());
    let count = given.clients.map_or(clients.len().max(least), usize::from);
    let lists: Vec<String> = clients.iter().take(count).map(|commands| commands.join(",")).collect();
    let mut options = vec![("clients", count.to_string())];
    options.extend((!lists.is_empty()).then(|| ("workload", lists.join(&format!(",{NEXT_CLIENT},")))));
    options
}
