//! Small protocols with a known verdict, each of which combines several features of the model.

mod clients;
mod open_choices;
mod strategies;
mod walks;
