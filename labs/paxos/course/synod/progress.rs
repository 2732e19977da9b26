//! Guidance for searches without a scenario: when proposers must decide.

use framework::Address;
use framework::testing::{AnyNode as _, Guidance, Healing, Outcome, Shape, System};

use crate::synod::{Accepts, Decides, Design, has_decided};

/// Returns the guidance for a system: every proposer that is connected to a majority of the acceptors decides.
pub fn guidance<D: Design>(system: &System) -> Guidance {
    let acceptors = system.nodes().filter(|(_, node)| node.of_type::<D::Acceptor>().is_some());
    let acceptors: Vec<Address> = acceptors.map(|(address, _)| address).collect();
    let healing = Healing::new("proposers that reach a majority decide")
        .when(move |_, connected| {
            2 * acceptors.iter().filter(|acceptor| connected.contains(acceptor)).count() > acceptors.len()
        })
        .until(|view, connected| {
            let mut proposers =
                view.nodes::<D::Proposer>().filter(|(proposer, _)| connected.contains(proposer));
            match proposers.find(|(_, node)| node.decision().is_none()) {
                Some((proposer, _)) => has_decided::<D>(proposer).check(view),
                None => Outcome::holds(),
            }
        });
    Guidance::default()
        .with_healing(healing)
        .abstracting(|node: &D::Proposer, shape| {
            // Tests cannot ask for its phase, but its fields show it.
            let phase = shape.value(&node.value()).facts();
            shape.watch(phase);
        })
        .abstracting(|node: &D::Acceptor, shape| {
            node.accepted().unwrap_or_default().bytes().fold(shape, Shape::fact);
        })
}
