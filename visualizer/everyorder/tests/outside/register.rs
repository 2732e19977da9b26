//! The register of the crate `models`, with an option that adds a leads-to property.

use everyorder::testing::Scenario;
use everyorder::{Lab, LabOption, Options, Predicate};
use models::register;

pub(crate) struct Register;

impl Lab for Register {
    fn name(&self) -> &'static str {
        register::Register.name()
    }

    fn about(&self) -> &'static str {
        register::Register.about()
    }

    fn options(&self) -> Vec<LabOption> {
        let leads_to = LabOption { name: "leads-to", help: "Whether clients must finish", default: "false" };
        register::Register.options().into_iter().chain([leads_to]).collect()
    }

    fn scenario(&self, options: &Options) -> Result<Scenario, String> {
        let mut scenario = register::Register.scenario(options)?;
        if options.own["leads-to"] == "true" {
            scenario.leads_to.push((Predicate::always(), register::all_done()));
        }
        Ok(scenario)
    }
}
