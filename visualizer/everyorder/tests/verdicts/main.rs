//! Small protocols with a known verdict, each of which combines several features of the model.
#![cfg(test)]

mod bounds;
mod clients;
mod histories;
mod inits;
mod losses;
mod open_choices;
mod strategies;
mod timers;
mod viewer;
mod walks;
