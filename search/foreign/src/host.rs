//! Adds foreign nodes to a system, and remembers them for the audit.

use std::cell::RefCell;
use std::fmt;
use std::sync::Arc;

use framework::Address;
use framework::testing::{HandlerFault, System, SystemError};

use crate::adapter::Foreign;
use crate::audit::{Audit, Ledger};
use crate::history::Input;
use crate::node::{Hosted, Shared, short_name};

/// Audits one node within a budget of replayed inputs, and returns the bytes that its ledger had.
type Auditor = Box<dyn FnOnce(u64, &mut Audit) -> u64>;

/// The factory of foreign nodes.
///
/// The default makes nodes with history identity, which any search or simulation accepts. View identity exists only within
/// [`check`](fn@crate::check), which audits it.
#[derive(Default)]
pub struct Host {
    /// The limit of each node's ledger, under view identity.
    ledger_bytes: Option<usize>,
    auditors: RefCell<Vec<Auditor>>,
}

impl Host {
    pub(crate) fn by_view(ledger_bytes: usize) -> Self {
        Self { ledger_bytes: Some(ledger_bytes), ..Self::default() }
    }

    /// Adds a node. Predicates, guards and abstractions see it as an `F::View`.
    ///
    /// # Errors
    ///
    /// As [`System::add`].
    pub fn add<F: Foreign>(
        &self,
        system: &mut System,
        address: Address,
        adapter: F,
    ) -> Result<(), SystemError> {
        let shared = Shared::new(address, adapter, self.ledger_bytes.map(Ledger::new));
        system.add_any(address, Box::new(Hosted::new(Arc::clone(&shared))))?;
        self.auditors.borrow_mut().push(Box::new(move |budget, audit| {
            let Some(ledger) = &shared.ledger else { return 0 };
            let bytes = ledger.bytes();
            if audit.difference.is_none()
                && let Some((input, problem)) = ledger.audit(&shared.adapter, budget, audit)
            {
                let handler = match input {
                    Input::Start(_) => "start".to_owned(),
                    Input::Message(_, message) => format!("on_message({})", message.kind()),
                    Input::Timer(timer) => format!("on_timer({})", timer.kind()),
                };
                audit.difference = Some(HandlerFault::new(address, short_name::<F>(), handler, problem));
            }
            bytes
        }));
        Ok(())
    }

    /// Returns the bytes that all ledgers may use.
    pub(crate) fn reserved(&self) -> u64 {
        (self.ledger_bytes.unwrap_or(0) * self.auditors.borrow().len()) as u64
    }

    /// Audits all nodes within a budget of replayed inputs. Also returns the bytes of their ledgers.
    pub(crate) fn audit(self, budget: u64) -> (Audit, u64) {
        let (auditors, mut audit) = (self.auditors.into_inner(), Audit::default());
        let nodes = auditors.len() as u64;
        let bytes = auditors.into_iter().map(|auditor| auditor(budget / nodes, &mut audit)).sum();
        (audit, bytes)
    }
}

impl fmt::Debug for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Host").field("ledger_bytes", &self.ledger_bytes).finish_non_exhaustive()
    }
}
