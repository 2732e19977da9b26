//! Builds systems of this lab for the `lab` command.

use clientserver::{DEFAULT_WORKLOAD, LabClients, Said, responses_linearizable};
use framework::Address;
use framework::testing::predicate::{Rule, clients_done};
use framework::testing::{
    AnyNode, Bound, Draw, Exchange, Guidance, Lab, LabOptions, Outcome, Scenario, Summary, System,
};

use crate::design::{Handout, system};
use crate::drawn::Plan;
use crate::inspect::{InspectServer, InspectViewServer};
use crate::message::Message;
use crate::predicates::{finished_appends_are_kept, view_above, views_follow_each_other};
use crate::server::StoreServer;
use crate::view_server::ViewServer;

/// Lab 2 as the `lab` command sees it: the view server, `--servers` servers, two unless it is given, and `--clients` clients with
/// the commands of `--workload`. The goal is that all clients finish.
#[derive(Clone, Copy, Debug)]
pub struct PrimaryBackup;

impl Lab for PrimaryBackup {
    fn name(&self) -> &'static str {
        "primarybackup"
    }

    fn is_of_course(&self) -> bool {
        true
    }

    fn renamer(&self) -> Option<fn(&str) -> String> {
        Some(renamed::in_sentence)
    }

    fn about(&self) -> &'static str {
        "Lab 2: a key-value store with a primary and a backup"
    }

    fn bounds(&self) -> Vec<Bound> {
        let help = "Prune states in which the view server's view exceeds N";
        vec![Bound::new("max-view", "view", help, view_above::<ViewServer>)]
    }

    fn default_workload(&self) -> Option<&'static str> {
        Some(DEFAULT_WORKLOAD)
    }

    fn summary(&self, own: Address, node: &dyn AnyNode) -> Summary {
        let node = node.as_any();
        let view = node.downcast_ref::<StoreServer>().map(InspectServer::view);
        let view = view
            .or_else(|| node.downcast_ref::<ViewServer>().map(InspectViewServer::view))
            .unwrap_or_default();
        let name = |server: Option<Address>| server.map_or_else(String::new, |server| server.to_string());
        let fields = [
            ("view", view.number.to_string()),
            ("primary", name(view.primary)),
            ("backup", name(view.backup)),
        ];
        Summary {
            fields: fields.map(|(name, value)| (name.to_owned(), value)).into(),
            ready: Some(view.primary == Some(own)),
        }
    }

    fn judge_clients(&self, exchanges: &[Exchange]) -> Option<Outcome> {
        let said = exchanges.iter().filter_map(|exchange| {
            let said = match exchange.message.get()? {
                Message::Request(command) => Said::Command(command),
                Message::Reply(response) => Said::Response(response),
                _ => return None,
            };
            Some((exchange.at, exchange.client, said))
        });
        Some(responses_linearizable(said))
    }

    fn guidance(&self, _: &LabOptions, _: &System) -> Guidance {
        crate::predicates::guidance::<ViewServer, StoreServer>()
    }

    fn vary(
        &self,
        given: &LabOptions,
        number: usize,
        below: &mut dyn FnMut(usize) -> usize,
    ) -> Vec<(&'static str, String)> {
        Draw::nth(&|draw| Plan::draw(draw, [0, 6][number % 2]), number / 2, below).options(given)
    }

    fn rules(&self, _: &LabOptions, _: &System) -> Vec<Rule> {
        crate::rules::<ViewServer, StoreServer>()
    }

    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        let servers = options.servers.unwrap_or(2);
        if servers == 0 {
            return Err("a view needs a primary; give `--servers 1` or more".to_owned());
        }
        let LabClients { workloads, mut invariants, monitors } = LabClients::of(options)?;
        invariants.push(finished_appends_are_kept::<ViewServer, StoreServer>());
        Ok(Scenario {
            system: system(&Handout, servers, workloads).map_err(|error| error.to_string())?,
            invariants,
            step_invariants: vec![views_follow_each_other::<ViewServer>()],
            monitors,
            goals: vec![clients_done()],
            ..Scenario::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_name_what_to_give() {
        let refusal = |options: LabOptions| PrimaryBackup.scenario(&options).unwrap_err();
        let none = LabOptions { servers: Some(0), ..LabOptions::default() };
        insta::assert_snapshot!(refusal(none), @"a view needs a primary; give `--servers 1` or more");
        let clientless = LabOptions { clients: Some(0), ..LabOptions::default() };
        insta::assert_snapshot!(refusal(clientless), @"without clients nothing happens; give `--clients 1` or more");
    }
}
