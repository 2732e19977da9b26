// INSTRUCTOR ONLY
//! Tests of the lab itself: the reference, the predicates, and other designs.
#![cfg(test)]

mod boxed;
mod changes;
mod confchange;
mod configurations;
mod lab;
mod labels;
mod members;
mod predicates;
mod published;
mod reference;
mod support;
mod unfinished;
mod variants;
