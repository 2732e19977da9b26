//! The systems of this lab for `--strategy auto` and the guided tests.

use clientserver::{client_options, drawn_clients};
use framework::testing::{Draw, LabOptions};

use crate::design::VIEW_SERVER;

/// The parameters of one system.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Plan {
    /// The number of servers besides the view server.
    pub servers: u16,
    /// The commands of each client.
    pub clients: Vec<Vec<String>>,
    /// The number of crashes in a walk. The view server never crashes.
    pub crashes: u16,
}

impl Plan {
    /// Draws a system with this many crashes.
    pub fn draw(draw: &mut Draw<'_>, crashes: u16) -> Self {
        let servers = draw.size(&[2, 3], &[4, 1, 5]);
        let (clients, length) = draw.cover(&[(2, 4), (1, 4), (3, 2)]);
        Self { servers, clients: drawn_clients(draw, clients, length, 60), crashes }
    }

    /// Returns the options of `cargo lab search` for this system.
    pub fn options(&self, given: &LabOptions) -> Vec<(&'static str, String)> {
        let mut options = vec![("servers", self.servers.to_string())];
        options.extend(client_options(given, &self.clients));
        if self.crashes > 0 {
            options.extend([("crashes", self.crashes.to_string()), ("crash", format!("{VIEW_SERVER}=off"))]);
        }
        options
    }
}
