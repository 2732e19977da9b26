//! The options of `up` and `serve` that handlers do not see, and that may therefore change between two starts.

use std::collections::BTreeMap;
use std::path::{self, PathBuf};

use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{ArgMatches, Command};
use deploy::{Gateway, PeerCertificates, Plan};
use job::amount;

use crate::options::{flag, valued};

const HEADING: &str = "Operation (kept for later starts)";

/// The smallest limit of a recording. Below it, nodes would do little but write checkpoints.
const RECORD_MIN: u64 = 64 << 10;

const CERTIFICATES: [(&str, &str); 3] = [
    ("peer-cert-file", "The certificate of this machine, for mutual TLS between nodes"),
    ("peer-key-file", "The key of that certificate"),
    ("peer-trusted-ca-file", "The CA that signs the certificates of nodes"),
];

const NO_CERTIFICATES: &str = "no-peer-tls";

/// The options that were given.
#[derive(Default)]
pub(super) struct Operation {
    record_limit: Option<Option<u64>>,
    certificates: Option<Option<PeerCertificates>>,
    settings: BTreeMap<String, String>,
}

fn record_limit(text: &str) -> Result<Option<u64>, String> {
    if text == "none" {
        return Ok(None);
    }
    let size = amount::size(text)?;
    if size < RECORD_MIN { Err("give at least 64K, or `none`".to_owned()) } else { Ok(Some(size)) }
}

impl Operation {
    pub(super) fn define(command: Command, gateway: Option<&dyn Gateway>) -> Command {
        let help =
            "The size at which a node deletes its oldest recorded events, or `none`; 256M for a new cluster";
        let command = command
            .arg(valued("record-limit", "SIZE").value_parser(record_limit).help(help).help_heading(HEADING));
        let Some(gateway) = gateway else { return command };
        let files = CERTIFICATES.map(|(name, help)| {
            let others = CERTIFICATES.into_iter().map(|(other, _)| other).filter(|other| *other != name);
            valued(name, "FILE")
                .value_parser(|text: &str| path::absolute(text))
                .requires_all(others)
                .help(help)
        });
        let settings = gateway.settings().into_iter();
        let settings = settings
            .map(|setting| valued(setting.name, "VALUE").default_value(setting.default).help(setting.help));
        let plain = flag(NO_CERTIFICATES)
            .conflicts_with_all(CERTIFICATES.map(|(name, _)| name))
            .help("Turn mutual TLS between nodes off again");
        command.args(files.into_iter().chain([plain]).chain(settings).map(|arg| arg.help_heading(HEADING)))
    }

    pub(super) fn of(matches: &ArgMatches, gateway: Option<&dyn Gateway>) -> Result<Self, clap::Error> {
        let record_limit = matches.get_one("record-limit").copied();
        let mut given = Self { record_limit, certificates: None, settings: BTreeMap::new() };
        let Some(gateway) = gateway else { return Ok(given) };
        let invalid = |problem: String| clap::Error::raw(ErrorKind::ValueValidation, format!("{problem}\n"));
        if let [Some(certificate), Some(key), Some(authority)] =
            CERTIFICATES.map(|(name, _)| matches.get_one::<PathBuf>(name).cloned())
        {
            let files = PeerCertificates { certificate, key, authority };
            files.check().map_err(|error| invalid(error.to_string()))?;
            given.certificates = Some(Some(files));
        } else if matches.get_flag(NO_CERTIFICATES) {
            given.certificates = Some(None);
        }
        let names = gateway.settings().into_iter().map(|setting| setting.name);
        let names = names.filter(|name| matches.value_source(name) == Some(ValueSource::CommandLine));
        given.settings.extend(
            names.filter_map(|name| Some((name.to_owned(), matches.get_one::<String>(name)?.clone()))),
        );
        // Settings depend on each other, so those of earlier starts count, too.
        let stored = matches.get_one::<PathBuf>("dir").and_then(|run| Plan::load(run).ok());
        let mut all = stored.map(|plan| plan.settings).unwrap_or_default();
        all.extend(given.settings.clone());
        gateway.check_settings(&all).map_err(invalid)?;
        Ok(given)
    }

    pub(super) fn apply(&self, plan: &mut Plan) {
        plan.record_limit = self.record_limit.unwrap_or(plan.record_limit);
        plan.peer_certificates = self.certificates(plan.peer_certificates.take());
        plan.settings.extend(self.settings.clone());
    }

    /// Returns the certificates of a cluster that had these at its last start.
    pub(super) fn certificates(&self, stored: Option<PeerCertificates>) -> Option<PeerCertificates> {
        self.certificates.clone().unwrap_or(stored)
    }
}
