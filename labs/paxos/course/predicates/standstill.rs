//! The reason why clients still wait: how far the next slot has come.

use std::collections::BTreeSet;

use framework::Address;
use framework::testing::{Predicate, TestNode, View};

use crate::inspect::{Inspect, SlotStatus};
use crate::predicates::members::names;

/// The same goal, whose reason also says what the servers have not done yet.
#[doc(hidden)]
pub fn with_standstill<N: TestNode + Inspect>(goal: Predicate) -> Predicate {
    Predicate::new(goal.name().to_owned(), move |view| {
        let outcome = goal.explained(view);
        if outcome.is_ok() {
            return outcome;
        }
        let reason = format!("{}; {}", outcome.reason(), standstill::<N>(view));
        outcome.because(reason)
    })
}

/// Describes the first slot that no server has executed. Where the skeleton gives the same answer, it names the method.
fn standstill<N: TestNode + Inspect>(view: &View<'_>) -> String {
    let those = |test: &dyn Fn(&N) -> bool| -> BTreeSet<Address> {
        view.nodes::<N>().filter(|(_, node)| test(node)).map(|(server, _)| server).collect()
    };
    let executed = view.nodes::<N>().map(|(_, node)| node.last_executed()).max().unwrap_or(0);
    let slot = executed + 1;
    let accepted = those(&|node| node.status(slot) == SlotStatus::Accepted);
    let count = view.nodes::<N>().count();

    let missing = if let Some(server) = those(&|node| node.status(slot) == SlotStatus::Chosen).first() {
        format!(
            "{server} takes slot {slot} as chosen, and no server has executed it, says `Inspect::last_executed`"
        )
    } else if count > 1 && accepted.len() == count {
        format!("slot {slot} is accepted by all {count} servers, and no server knows it is chosen")
    } else if !accepted.is_empty() {
        format!("slot {slot} is accepted by {}, and no server knows it is chosen", names(&accepted))
    } else if let Some(server) = those(&|node| node.last_non_empty() > slot).first() {
        format!("slot {slot} is empty at every server, and {server} has a later one")
    } else {
        match those(&N::leads).first() {
            None => "no server leads, says `Inspect::leads`".to_owned(),
            Some(leader) if executed == 0 => {
                format!("{leader} leads, and no server has accepted a command, says `Inspect::status`")
            }
            Some(leader) => {
                format!("{leader} leads, slot {executed} is executed, and all later slots are empty")
            }
        }
    };

    let is_alone = view.addresses().count() == view.workers().count() + 1;
    if is_alone { format!("in this group of one, {missing}") } else { missing }
}
