//! Small protocols with a known verdict, each of which combines several features of the model.
#![cfg(test)]

mod actions;
mod advice;
mod auto;
mod bounds;
mod capacity;
mod classes;
#[path = "../../benches/classics/protocols/mod.rs"]
mod classics;
mod clients;
mod crash_options;
mod crashes;
mod debts;
mod defaults;
mod deferred;
mod dives;
mod ends;
mod histories;
mod impossible;
mod inits;
mod losses;
mod obligations;
mod open_choices;
mod oversized;
mod pauses;
mod portfolio;
mod proofs;
#[path = "../../benches/proofs/protocols/mod.rs"]
mod protocols;
mod queues;
mod refusals;
mod strategies;
mod tcp;
mod timers;
mod unwritten;
mod viewer;
mod views;
mod walks;
mod warnings;
mod without_options;
