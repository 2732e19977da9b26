//! The plan of a cluster: its lab, its nodes and their addresses in the network. It is a file in the folder of the run.

use std::collections::{BTreeMap, BTreeSet};

use std::io;
use std::path::{Path, PathBuf};

use framework::Address;
use framework::testing::{AnyNode, Lab, LabOptions, Links, encode, guard};
use serde::{Deserialize, Serialize};
use xxhash_rust::xxh3::xxh3_64;

use crate::credentials::{PeerCertificates, Secret, is_loopback};
use crate::log::logs;
use crate::private;

/// The size limit of a node's recording in a new cluster.
const RECORD_LIMIT: u64 = 256 << 20;

/// The name of the file.
const FILE: &str = "cluster.json";

/// The version of the file.
const VERSION: u32 = 3;

/// The description of a cluster, the same for all its nodes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Plan {
    version: u32,
    /// The name of the lab.
    pub lab: String,
    /// The options of its system.
    pub options: LabOptions,
    /// The id of the cluster, which never changes.
    pub cluster: u64,
    /// A hash of the program that runs the nodes.
    pub program: u64,
    /// Each node with the host and port on which it listens.
    pub nodes: BTreeMap<Address, String>,
    /// Whether the events are recorded, for a replay.
    pub record: bool,
    /// The size in bytes beyond which a node deletes the oldest part of its recording; `None` keeps all of it.
    #[serde(default)]
    pub record_limit: Option<u64>,
    /// The nodes that are no longer started or contacted.
    #[serde(default)]
    pub retired: BTreeSet<Address>,
    /// The files for mutual TLS between nodes, on this machine.
    #[serde(default)]
    pub peer_certificates: Option<PeerCertificates>,
    /// The [settings of the gateway](crate::Gateway::settings) that were given.
    #[serde(default)]
    pub settings: BTreeMap<String, String>,
    /// Whether the cluster began from a [backup](crate::Cluster::restore).
    #[serde(default)]
    pub restored: bool,
    #[serde(default, with = "by_name")]
    pub(crate) links: Links,
    /// On several machines, the [`fingerprint`] of the group. It differs from the id if an earlier release created the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) group: Option<u64>,
    #[serde(skip)]
    pub(crate) secret: Secret,
}

/// The reason why a plan cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PlanError {
    /// The folder has no cluster.
    #[error("no cluster was started in `{}`; the command `up` starts one", folder.display())]
    Missing {
        /// The folder.
        folder: PathBuf,
    },
    /// The file cannot be read or written.
    #[error("cannot {action} `{}`: {source}", path.display())]
    Io {
        /// `read` or `write`.
        action: &'static str,
        /// The file.
        path: PathBuf,
        /// The system's reason.
        source: io::Error,
    },
    /// The file is not a plan of this version.
    #[error("`{}` does not describe a cluster of this version: {reason}", path.display())]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The first mistake.
        reason: String,
    },
    /// The hosts are not those of the lab's nodes.
    #[error("the system has the nodes {nodes}, but there are hosts for {hosts}; give one for each node")]
    OtherNodes {
        /// The names of the nodes.
        nodes: String,
        /// The names of those with a host.
        hosts: String,
    },
    /// The lab cannot build its nodes.
    #[error("{0}")]
    NoNodes(String),
    /// Other machines could reach a port that asks for no credentials.
    #[error(
        "`{host}` is not a loopback address, so a secret is needed. Run `(umask 077; mkdir -p '{folder}'; openssl rand -hex 16 > '{folder}/{file}')` \
         on one machine, and copy that file to the same place on the others",
        folder = folder.display(),
        file = Secret::FILE
    )]
    Unprotected {
        /// The host and port.
        host: String,
        /// The folder that lacks the secret.
        folder: PathBuf,
    },
    /// The system needs links that lose nothing.
    #[error(
        "a cluster cannot provide reliable-fifo links: a broken connection or a crash loses messages; use fifo links"
    )]
    ReliableLinks,
    /// The system's links have changed.
    #[error(
        "the cluster was created with {created} links, but the system now has {now} links; use another `--dir`"
    )]
    OtherLinks {
        /// The links of the plan.
        created: Links,
        /// The links of the system.
        now: Links,
    },
    /// The folder has the disks of nodes, and no plan.
    #[error(
        "`{}` has the disk of {node}, but no `{FILE}`; a new cluster could lose its writes. Bring the file back, or see \
         \"A lost cluster.json\" in docs/clusters.md",
        folder.display()
    )]
    Orphaned {
        /// The folder.
        folder: PathBuf,
        /// One of the nodes.
        node: Address,
    },
}

impl Plan {
    /// Makes a plan for the nodes of a lab on this machine. `host` gives the host and port of each.
    ///
    /// # Errors
    ///
    /// When the lab refuses the options, or its code panics.
    pub(crate) fn new(
        lab: &dyn Lab,
        options: LabOptions,
        mut host: impl FnMut() -> String,
    ) -> Result<Self, PlanError> {
        let (nodes, links) = deployed(lab, &options)?;
        let hosts = nodes.into_iter().map(|(node, _)| (node, host())).collect();
        Ok(Self::of(lab, options, random(), 0, hosts, links))
    }

    /// Makes a plan for nodes on several machines: equal arguments give the same cluster, whatever the `free` options are.
    ///
    /// # Errors
    ///
    /// When the lab refuses the options, its code panics, or the nodes with a host are not those of the lab.
    pub(crate) fn with_hosts(
        lab: &dyn Lab,
        options: LabOptions,
        free: &[&str],
        program: u64,
        hosts: BTreeMap<Address, String>,
    ) -> Result<Self, PlanError> {
        let names = |nodes: &mut dyn Iterator<Item = Address>| {
            nodes.map(|node| node.to_string()).collect::<Vec<_>>().join(", ")
        };
        let (nodes, links) = deployed(lab, &options)?;
        let nodes: BTreeSet<Address> = nodes.into_iter().map(|(node, _)| node).collect();
        if !nodes.iter().eq(hosts.keys()) {
            let (nodes, hosts) = (names(&mut nodes.into_iter()), names(&mut hosts.into_keys()));
            return Err(PlanError::OtherNodes { nodes, hosts });
        }
        let group = fingerprint(lab, &options, free, &hosts);
        Ok(Self { group: Some(group), ..Self::of(lab, options, group, program, hosts, links) })
    }

    fn of(
        lab: &dyn Lab,
        options: LabOptions,
        cluster: u64,
        program: u64,
        nodes: BTreeMap<Address, String>,
        links: Links,
    ) -> Self {
        let lab = lab.name().to_owned();
        Self {
            version: VERSION,
            lab,
            options,
            cluster,
            program,
            nodes,
            record: true,
            record_limit: Some(RECORD_LIMIT),
            retired: BTreeSet::new(),
            peer_certificates: None,
            settings: BTreeMap::new(),
            restored: false,
            links,
            group: None,
            secret: Secret::default(),
        }
    }

    /// Returns the number that all nodes of the cluster have in common.
    pub(crate) fn identity(&self) -> u64 {
        self.group.unwrap_or(self.cluster)
    }

    /// Returns whether a number from a greeting or a disk means this cluster.
    pub(crate) fn is_named(&self, number: u64) -> bool {
        number == self.identity() || number == self.cluster
    }

    /// Checks that the options still give every node. With fewer, the rest could form a smaller quorum and lose acknowledged writes.
    pub(crate) fn check_nodes(&self, made: &NewNodes) -> Result<(), PlanError> {
        match self.active().into_iter().find(|node| made.iter().all(|(other, _)| other != node)) {
            Some(node) => Err(PlanError::NoNodes(format!(
                "`{FILE}` lists {node}, but the lab builds no such node from the options in it: the file or the code has changed"
            ))),
            None => Ok(()),
        }
    }

    /// Returns the nodes that are not retired.
    pub fn active(&self) -> Vec<Address> {
        self.nodes.keys().filter(|node| !self.retired.contains(node)).copied().collect()
    }

    /// Returns whether the peer port asks for credentials.
    pub fn is_protected(&self) -> bool {
        self.secret != Secret::default() || self.peer_certificates.is_some()
    }

    /// Refuses hosts beyond loopback, unless there are certificates or the folder has a secret.
    ///
    /// # Errors
    ///
    /// Also when the secret cannot be read.
    pub fn require_credentials(
        folder: &Path,
        hosts: &[&str],
        certificates: Option<&PeerCertificates>,
    ) -> Result<(), PlanError> {
        if Secret::of_run(folder)? != Secret::default() || certificates.is_some() {
            return Ok(());
        }
        match hosts.iter().find(|host| !is_loopback(host)) {
            Some(host) => Err(PlanError::Unprotected { host: (*host).to_owned(), folder: folder.to_owned() }),
            None => Ok(()),
        }
    }

    /// Derives a key for one purpose from the cluster's secret. It is the same on all nodes, and public if there is no secret.
    pub fn key(&self, purpose: &str) -> Vec<u8> {
        [0, 1]
            .map(|half| self.secret.sign(&format!("key {half} {} {purpose}", self.identity())).to_le_bytes())
            .concat()
    }

    /// Returns the place of a [backup](crate::Cluster::restore) in the folder of a run. A gateway deletes it once the nodes have it.
    pub fn backup(run: &Path) -> PathBuf {
        run.join("backup.restoring")
    }

    /// Reads the plan of the run in a folder.
    ///
    /// # Errors
    ///
    /// When the folder has no plan, or one of another version.
    pub fn load(run: &Path) -> Result<Self, PlanError> {
        let path = run.join(FILE);
        let text = match host::read_text(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                let folder = run.to_owned();
                let disks = if run.exists() { logs(run) } else { Ok(BTreeMap::new()) };
                return Err(match disks.map(|disks| disks.into_keys().next()) {
                    Ok(None) => PlanError::Missing { folder },
                    Ok(Some(node)) => PlanError::Orphaned { folder, node },
                    Err(error) => {
                        PlanError::Io { action: "read", path: folder, source: io::Error::other(error) }
                    }
                });
            }
            Err(source) => return Err(PlanError::Io { action: "read", path, source }),
        };
        let malformed = |reason: String| PlanError::Malformed { path: path.clone(), reason };

        let json: serde_json::Value =
            serde_json::from_str(&text).map_err(|error| malformed(error.to_string()))?;
        // The version comes first: the other fields may differ between versions.
        if let Some(version) = json["version"].as_u64().filter(|version| *version != u64::from(VERSION)) {
            return Err(malformed(format!(
                "version {version}, and this program reads {VERSION}; use the program that created the cluster, or another `--dir`"
            )));
        }
        let plan: Self = serde_json::from_str(&text).map_err(|error| malformed(error.to_string()))?;
        Ok(Self { secret: Secret::of_run(run)?, ..plan })
    }

    /// Writes the plan into the folder of its run.
    ///
    /// # Errors
    ///
    /// When that is not possible. Then an older plan is still there.
    pub fn save(&self, run: &Path) -> Result<(), PlanError> {
        let path = run.join(FILE);

        let mut text = serde_json::to_string_pretty(self).expect("a plan has plain fields");
        text.push('\n');
        private::replace(&path, &[text.as_bytes()]).map_err(|source| PlanError::Io {
            action: "write",
            path,
            source,
        })
    }
}

/// Hashes what defines a group on several machines. Options with their default and those that the lab no longer has are left
/// out, so that a release can add or remove one.
pub(crate) fn fingerprint(
    lab: &dyn Lab,
    options: &LabOptions,
    free: &[&str],
    hosts: &BTreeMap<Address, String>,
) -> u64 {
    let known = lab.options();
    let mut own = options.own.clone();
    own.retain(|name, value| match known.iter().find(|option| option.name == name) {
        Some(option) => !free.contains(&option.name) && value != option.default,
        // The commands store some of their own options here, with dashes.
        None => name.starts_with("--"),
    });
    xxh3_64(&encode(&(lab.name(), options.servers, own, hosts)).expect("options have plain fields"))
}

/// Nodes that have not started, with their addresses.
pub type NewNodes = Vec<(Address, Box<dyn AnyNode>)>;

/// Builds the nodes of a lab that are deployed: all but the clients, which come and go.
///
/// # Errors
///
/// When the lab refuses the options, its code panics, or its links cannot be provided.
pub fn nodes(lab: &dyn Lab, options: &LabOptions) -> Result<NewNodes, PlanError> {
    deployed(lab, options).map(|(nodes, _)| nodes)
}

/// As [`nodes`], with the guarantees of their links.
pub(crate) fn deployed(lab: &dyn Lab, options: &LabOptions) -> Result<(NewNodes, Links), PlanError> {
    let scenario = guard::catch(|| lab.scenario(options))
        .map_err(|panic| format!("the set-up of the lab `{}` panicked: {}", lab.name(), panic.text))
        .and_then(|scenario| scenario)
        .map_err(PlanError::NoNodes)?;
    let links = scenario.system.links();
    if !links.may_lose() {
        return Err(PlanError::ReliableLinks);
    }
    let servers = scenario.system.nodes().filter(|(_, node)| node.as_worker().is_none());
    Ok((servers.map(|(address, node)| (address, node.boxed())).collect(), links))
}

/// Stores a kind of links as its name.
mod by_name {
    use framework::testing::Links;
    use serde::{Deserialize, Deserializer, Serializer, de};

    pub(super) fn serialize<S: Serializer>(links: &Links, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(links.name())
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Links, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

/// A random number. It decides nothing that a run should repeat.
pub(crate) fn random() -> u64 {
    use std::hash::{BuildHasher, Hasher, RandomState};
    RandomState::new().build_hasher().finish()
}
