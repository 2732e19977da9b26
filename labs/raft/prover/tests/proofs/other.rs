//! The other designs as a lab, with a trap that the environment can set.

use std::env;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};

use clientserver::KvStore;
use framework::testing::{
    Bound, ContextOf, Guidance, Lab, LabOption, LabOptions, Predicate, Scenario, System,
};
use framework::{Address, Durable, Node};
use raft::predicates::{Group, term_above};
use raft::{
    Configuration, Design, EntryView, Inspect, Options, Raft, RaftLab, Reconfigurable, Role, SnapshotView,
};
use raft_variants::{Variant, VariantAdmin, VariantClient, VariantServer};
use serde::{Deserialize, Serialize};

pub(crate) const DESIGN: &str = "PROOF_DESIGN";
/// With `abort@2`, a leader aborts if its log has two entries when it is asked to change the voters. With `unwritten` or `ignored`, servers
/// lack leadership transfer. With `plain`, they ignore their options.
pub(crate) const TRAP: &str = "PROOF_TRAP";

#[derive(Clone, Copy)]
pub(crate) struct Other(Variant);

impl Other {
    /// Takes the name of a correct design, and perhaps after a `+` that of a flaw or a quirk.
    pub(crate) fn named(name: &str) -> Self {
        let (base, change) = name.split_once('+').unwrap_or((name, "None"));
        let (_, mut variant) =
            raft_variants::right().find(|(name, _)| *name == base).expect("the design exists");
        match serde_json::from_value(change.into()) {
            Ok(flaw) => variant.flaw = flaw,
            Err(_) => {
                variant.quirk = serde_json::from_value(change.into()).expect("the flaw or quirk exists")
            }
        }
        Self(variant)
    }
}

impl Default for Other {
    fn default() -> Self {
        // Without a choice, only properties that are built and not used ask for a design.
        Self::named(&env::var(DESIGN).unwrap_or_else(|_| "naive".to_owned()))
    }
}

impl Design for Other {
    type Server = Rigged;
    type Client = VariantClient;

    fn server(&self, own: Address, members: &[Address], options: &Options) -> Rigged {
        let plain = Options { noop: options.noop, ..Options::default() };
        let is_plain = env::var(TRAP).is_ok_and(|trap| trap == "plain");
        Rigged(self.0.server(own, members, if is_plain { &plain } else { options }))
    }

    fn client(&self, servers: &[Address]) -> VariantClient {
        self.0.client(servers)
    }

    fn timeouts(&self) -> raft::Timeouts {
        raft::Handout.timeouts()
    }
}

impl Reconfigurable for Other {
    type Admin = VariantAdmin;

    fn admin(&self, servers: &[Address]) -> VariantAdmin {
        self.0.admin(servers)
    }
}

pub(crate) struct OtherLab;

impl Lab for OtherLab {
    fn name(&self) -> &'static str {
        Raft.name()
    }
    fn about(&self) -> &'static str {
        Raft.about()
    }
    fn options(&self) -> Vec<LabOption> {
        Raft.options()
    }
    fn preset(&self, given: &LabOptions) -> Vec<(&'static str, String)> {
        Raft.preset(given)
    }
    fn check_request(&self, options: &LabOptions) -> Result<(), String> {
        Raft.check_request(options)
    }
    fn bounds(&self) -> Vec<Bound> {
        vec![
            Bound::new("max-term", "term", "", term_above::<Rigged>),
            Bound::new("max-log", "index", "", index_above::<Rigged>),
        ]
    }
    fn scenario(&self, options: &LabOptions) -> Result<Scenario, String> {
        RaftLab::scenario_of(&Other::default(), options)
    }
    fn guidance(&self, options: &LabOptions, system: &System) -> Guidance {
        let members = (1..=options.servers.unwrap_or(3)).map(Address::server);
        Group::<Rigged>::of(system).with_members(members).guidance(Other::default().timeouts())
    }
}

pub(crate) fn index_above<N: Node + Inspect>(max: u64) -> Predicate {
    Predicate::holds("a log is too long", move |view| {
        view.nodes::<N>().any(|(_, node)| node.last_index() > max)
    })
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Rigged(VariantServer);

impl Node for Rigged {
    type Message = <VariantServer as Node>::Message;
    type Timer = <VariantServer as Node>::Timer;

    const CHOOSES: bool = VariantServer::CHOOSES;

    fn init(&mut self, ctx: &mut ContextOf<Self>) {
        self.0.init(ctx);
    }

    fn on_message(&mut self, from: Address, message: Self::Message, ctx: &mut ContextOf<Self>) {
        static SET: LazyLock<String> = LazyLock::new(|| env::var(TRAP).unwrap_or_default());
        static COIN: AtomicBool = AtomicBool::new(false);

        if let Some((kind, length)) = SET.split_once('@')
            && self.role() == Role::Leader
            && length.parse() == Ok(self.last_index())
            && format!("{message:?}").contains("ChangeMembership")
        {
            match kind {
                "panic" => panic!("trapped"),
                "abort" => std::process::abort(),
                "hang" => loop {
                    std::thread::park();
                },
                _ if COIN.fetch_not(Ordering::Relaxed) => return,
                _ => {}
            }
        }

        let is_transfer = || format!("{message:?}").contains("TransferLeadership");
        match SET.as_str() {
            "unwritten" if is_transfer() => panic!("{}: part 7", host::TODO),
            "ignored" if is_transfer() => {}
            _ => self.0.on_message(from, message, ctx),
        }
    }

    fn on_timer(&mut self, timer: Self::Timer, ctx: &mut ContextOf<Self>) {
        self.0.on_timer(timer, ctx);
    }

    fn recover(&mut self, durable: Option<Durable>, ctx: &mut ContextOf<Self>) {
        self.0.recover(durable, ctx);
    }
}

impl Inspect for Rigged {
    fn current_term(&self) -> u64 {
        self.0.current_term()
    }
    fn voted_for(&self) -> Option<Address> {
        self.0.voted_for()
    }
    fn role(&self) -> Role {
        self.0.role()
    }
    fn commit_index(&self) -> u64 {
        self.0.commit_index()
    }
    fn last_applied(&self) -> u64 {
        self.0.last_applied()
    }
    fn first_index(&self) -> u64 {
        self.0.first_index()
    }
    fn last_index(&self) -> u64 {
        self.0.last_index()
    }
    fn entry(&self, index: u64) -> Option<EntryView<'_>> {
        self.0.entry(index)
    }
    fn store(&self) -> &KvStore {
        self.0.store()
    }
    fn snapshot(&self) -> Option<SnapshotView<'_>> {
        self.0.snapshot()
    }
    fn configuration(&self) -> Option<&Configuration> {
        self.0.configuration()
    }
}
