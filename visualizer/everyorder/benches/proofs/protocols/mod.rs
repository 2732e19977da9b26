//! Correct protocols whose proofs depend on their links. `synod`, `single` and `abd` pose the questions of Stateright's examples.

mod abd;
mod backup;
pub(crate) mod register;
mod single;
mod stop_and_wait;
mod synod;

use std::time::Duration;

use everyorder::{Address, Context, Model};

const SERVERS: [Address; 3] = [Address::server(1), Address::server(2), Address::server(3)];
const RETRY: Duration = Duration::from_millis(100);

/// Returns a model with so many clients, or items to transfer.
pub(crate) fn model(name: &str, size: u8) -> Option<Model> {
    Some(match name {
        "synod" => synod::model(size),
        "single" => single::model(size),
        "abd" => abd::model(size),
        "wait" => stop_and_wait::model(size, u8::MAX),
        "bit" => stop_and_wait::model(size, 2),
        "pb-tcp" => backup::model(size),
        _ => return None,
    })
}

fn tell_others<P: everyorder::Data>(message: P, ctx: &mut Context<register::Message<P>, ()>) {
    let me = ctx.address();
    ctx.broadcast(SERVERS.iter().filter(|server| **server != me), &register::Message::Peer(message));
}
