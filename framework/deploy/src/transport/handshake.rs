//! The start of a connection: both sides prove that they know the cluster's secret, without sending it.

use std::io;
use std::net::TcpStream;

use framework::Address;

use super::wire::{Caller, Hello, Refusal, Welcome, read_short, write};
use crate::credentials::{Secret, nonce};
use crate::plan::Plan;
use crate::witness::Witness;

/// Returns the proofs of the caller and of the node. They name the host, so a process on a dead node's port cannot relay them.
fn proofs(secret: Secret, host: &str, nonces: [u128; 2]) -> [u64; 2] {
    ["caller", "node"].map(|side| secret.sign(&format!("{side} {} {} {host}", nonces[0], nonces[1])))
}

/// Greets the node at a host.
pub(super) fn call(mut stream: &TcpStream, host: &str, hello: &Hello) -> io::Result<()> {
    write(&mut stream, hello)?;
    // Only as text: a stranger must not make a node believe that it has lost its disk.
    let challenge = read_short::<Result<u128, Refusal>>(&mut stream)?
        .map_err(|refusal| io::Error::other(refusal.to_string()))?;
    let own = nonce()?;
    let [proof, expected] = proofs(hello.secret, host, [challenge, own]);
    write(&mut stream, &(own, proof))?;
    match read_short::<Option<(u64, Welcome)>>(&mut stream)? {
        Some((proof, welcome)) if proof == expected => welcome.map_err(io::Error::other),
        _ => Err(io::Error::other(format!("authentication failed: {host} has another file `secret`"))),
    }
}

/// Answers a greeting. Returns the caller, or why it is refused. `admit` may refuse one that has authenticated.
pub(super) fn answer(
    mut stream: &TcpStream,
    plan: &Plan,
    own: Address,
    witness: &Witness,
    admit: impl FnOnce(&Caller) -> Welcome,
) -> io::Result<Caller> {
    let hello: Hello = read_short(&mut stream)?;
    if let Some(why) = hello.refusal(plan, own) {
        write(&mut stream, &Err::<u128, _>(Refusal::Unfit(why.clone())))?;
        return Err(io::Error::other(why));
    }
    let challenge = nonce()?;
    write(&mut stream, &Ok::<_, Refusal>(challenge))?;
    let (other, given): (u128, u64) = read_short(&mut stream)?;
    let [expected, proof] = proofs(plan.secret, &plan.nodes[&own], [challenge, other]);
    if given != expected {
        write(&mut stream, &None::<(u64, Welcome)>)?;
        return Err(io::Error::other("authentication failed: it has another file `secret`"));
    }
    let loss = match hello.from {
        Caller::Node { address, life } => witness.greet(address, life).map_err(io::Error::other)?,
        Caller::Clients(_) | Caller::Gateway(_) => None,
    };
    let welcome: Welcome = loss.map(Refusal::Forgetful).map_or_else(|| admit(&hello.from), Err);
    write(&mut stream, &Some((proof, &welcome)))?;
    welcome.map(|()| hello.from).map_err(io::Error::other)
}
