//! Adds foreign nodes to a system, and remembers them for the audit.

use std::cell::{Cell, RefCell};
use std::fmt;
use std::sync::{Arc, OnceLock};

use framework::Address;
use framework::testing::{HandlerFault, System, SystemError};

use crate::foreign::adapter::Foreign;
use crate::foreign::audit::{Audit, Ledger};
use crate::foreign::cache::OBJECTS_MAX;
use crate::foreign::history::Input;
use crate::foreign::node::{Hosted, short_name};
use crate::foreign::shared::Shared;

/// Audits one node within a budget of replayed inputs, and returns the bytes that its ledger had.
type Auditor = Box<dyn FnOnce(u64, &mut Audit) -> u64>;

/// The factory of foreign nodes.
///
/// The default makes nodes with history identity, which any search or simulation accepts. View identity exists only within
/// [`check`](fn@crate::foreign::check), which audits it.
#[derive(Default)]
pub struct Host {
    /// The limit of each node's ledger, under view identity.
    ledger_bytes: Option<usize>,
    auditors: RefCell<Vec<Auditor>>,
    /// The memory for the live objects of one thread, within a `check`.
    cache_bytes: Option<u64>,
    /// The part of that which its nodes can use.
    cache_used: Cell<u64>,
    /// The first refusal of a node for lack of threads.
    pub(crate) shortage: Arc<OnceLock<String>>,
}

impl Host {
    pub(crate) fn within(ledger_bytes: Option<usize>, cache_bytes: u64) -> Self {
        Self { ledger_bytes, cache_bytes: Some(cache_bytes), ..Self::default() }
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
        let (each, most) = (adapter.object_bytes().max(1) as u64, OBJECTS_MAX as u64);
        let capacity = self.cache_bytes.map_or(most, |bytes| (bytes / each).clamp(1, most));
        self.cache_used.set(self.cache_used.get().max(capacity * each));
        let shared = Shared::new(
            address,
            adapter,
            self.ledger_bytes.map(Ledger::new),
            capacity as usize,
            Arc::clone(&self.shortage),
        );
        system.add_any(address, Box::new(Hosted::new(Arc::clone(&shared))))?;
        self.auditors.borrow_mut().push(Box::new(move |budget, audit| {
            let Some(ledger) = &shared.ledger else { return 0 };
            let bytes = ledger.bytes();
            if audit.difference.is_none()
                && let Some((input, problem)) = ledger.audit(&shared, budget, audit)
            {
                let handler = match input {
                    Input::Start(_) | Input::SeededStart(..) | Input::Restart(..) => "start".to_owned(),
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

    /// Returns the estimated bytes of the live objects that one thread keeps.
    pub(crate) fn cache_used(&self) -> u64 {
        self.cache_used.get()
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
