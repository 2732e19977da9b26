//! The folder of one machine, in a cluster whose nodes are on several.

use std::collections::BTreeMap;
use std::path::Path;

use framework::Address;
use framework::testing::{Lab, LabOptions};

use super::{Cluster, ClusterError, claim, hash, keep_program};
use crate::plan::{Plan, PlanError, fingerprint};
use crate::transport::{self, Frame};

impl Cluster {
    /// Makes the folder of one node of a cluster whose nodes are on several machines, or looks whether the folder has that cluster.
    ///
    /// # Errors
    ///
    /// When the folder has another cluster, the hosts are not those of the lab's nodes, or the folder cannot be written.
    pub fn join(
        run: &Path,
        lab: &dyn Lab,
        options: LabOptions,
        program: &Path,
        hosts: BTreeMap<Address, String>,
        node: Address,
    ) -> Result<(), ClusterError> {
        Self::join_with(run, lab, options, &[], program, hosts, node)
    }

    /// As [`join`](Self::join), but the `free` options may differ between starts and machines. They are
    /// [those of a gateway](crate::Gateway::own_options).
    ///
    /// # Errors
    ///
    /// As [`join`](Self::join).
    pub fn join_with(
        run: &Path,
        lab: &dyn Lab,
        options: LabOptions,
        free: &[&str],
        program: &Path,
        hosts: BTreeMap<Address, String>,
        node: Address,
    ) -> Result<(), ClusterError> {
        let new = Plan::with_hosts(lab, options, free, hash(program)?, hosts)?;
        let plan = match Plan::load(run) {
            Err(PlanError::Missing { .. }) => {
                claim(run, &new, &[node])?;
                new
            }
            stored => {
                let mut plan = stored?;
                if plan.lab != new.lab || fingerprint(lab, &plan.options, free, &plan.nodes) != new.identity()
                {
                    return Err(ClusterError::OtherCluster { run: run.to_owned() });
                }
                (plan.program, plan.group, plan.options) = (new.program, new.group, new.options);
                plan
            }
        };
        keep_program(run, program)?;
        Ok(plan.save(run)?)
    }

    /// Gives the new folder of `node` the id that the first other node to answer has. Earlier releases computed it differently.
    ///
    /// # Errors
    ///
    /// When the plan cannot be written.
    pub fn learn_id(&mut self, node: Address) -> Result<(), ClusterError> {
        let question = [Frame::ClusterId(self.plan.cluster)];
        let mut others = self.plan.nodes.iter().filter(|(other, _)| **other != node);
        match others.find_map(|(_, host)| transport::ask(host, &self.hello(), &question).ok()) {
            Some(Frame::ClusterId(id)) => self.configure(|plan| plan.cluster = id),
            _ => Ok(()),
        }
    }
}
