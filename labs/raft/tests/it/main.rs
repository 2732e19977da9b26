// INSTRUCTOR ONLY
//! Tests of the lab itself: the reference, the predicates, other correct designs, and worthless solutions.
#![cfg(test)]

mod confchange;
mod configurations;
mod flaws;
mod members;
mod nulls;
mod predicates;
mod published;
mod reference;
mod right;
mod support;
mod worthless;
