//! Runs in which the test controls the clients, with elections and agreement on one log.

use std::ops::{Deref, DerefMut};

use framework::Address;
use raft::{Design, server_addresses};
use runner::{Run, Settings};
use testkit::{Failed, RunTest};

use crate::{Elected, Setup, agree, elect};

/// A run of servers, with clients that the test controls; [`storekit::Talk`] has what it can do beside elections.
pub struct Talk<D: Design>(storekit::Talk<D::Client>);

impl<D: Design> Deref for Talk<D> {
    type Target = storekit::Talk<D::Client>;
    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<D: Design> DerefMut for Talk<D> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.0
    }
}

impl<D: Design + Default> Talk<D> {
    /// Starts a run of these servers, with `clients` clients that the test controls.
    ///
    /// # Errors
    ///
    /// As [`RunTest::start`].
    pub fn new(
        test: &mut RunTest,
        setup: &Setup<D>,
        settings: Settings,
        clients: u16,
    ) -> Result<Self, Failed> {
        let count = setup.group.addresses().count();
        let servers = server_addresses(u16::try_from(count).expect("a few servers"));
        Self::of(setup.run(test, settings)?, &servers, clients)
    }

    /// Adds `clients` clients that the test controls to a run of these servers.
    ///
    /// # Errors
    ///
    /// When the run has such clients already.
    pub fn of(run: Run, servers: &[Address], clients: u16) -> Result<Self, Failed> {
        storekit::Talk::new(run, servers, clients, || D::default().client(servers)).map(Self)
    }

    /// Waits until one of these leads the others in a term after `after`.
    ///
    /// # Errors
    ///
    /// When that takes too long, or something is violated.
    pub fn elect(&mut self, among: &[Address], after: u64) -> Result<Elected, Failed> {
        elect::<D::Server>(&mut self.run, among, after)
    }

    /// Waits until all servers have applied the same log to its end; see [`agree`](crate::agree()).
    ///
    /// # Errors
    ///
    /// When that takes too long, something is violated, or every client waits for a response.
    pub fn agree(&mut self) -> Result<(), Failed> {
        let idle = self.idle().ok_or_else(|| Failed::because("every client waits for a response"))?;
        let storekit::Talk { run, servers, clients } = &mut self.0;
        agree::<D>(run, servers, &clients[idle - 1])
    }
}
