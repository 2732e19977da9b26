//! The top-level fields that a trace may lack. They need no new version: older readers keep them, and a malformed one counts as missing.

use std::collections::BTreeMap;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::ending::StoredEnding;
use super::extensions::Code;
use super::picture::StoredPictures;
use super::{Clocks, Disabled, Earlier, Layers, Stage, TestOrigin, WrongStep};

/// The optional fields as they are stored. The methods of [`TraceFile`](super::TraceFile) check that they fit its events.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct Optional {
    /// The test that saved the trace.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) test: Option<TestOrigin>,
    /// The guarantees of the links, such as `fifo`, unless they duplicate messages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) links: Option<String>,
    /// Whether a person has left the settings of the search, which its invariants may assume.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) outside: Option<bool>,
    /// Whether it has names of the course's properties that were replaced since. If this is missing, the origin decides.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) titles: Option<bool>,
    /// The first event that broke an explaining rule; `null` if rules have judged the trace, and none was broken.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) wrong: Option<Option<WrongStep>>,
    /// The other events that broke one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) also: Option<Vec<WrongStep>>,
    /// The source locations of the events.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) code: Option<Code>,
    /// The times of the events.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) clocks: Option<Clocks>,
    /// The rows of the nodes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) picture: Option<StoredPictures>,
    /// The effects of the history.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) earlier: Option<Earlier>,
    /// The named stages.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) stages: Option<Vec<Stage>>,
    /// The pending events that are ruled out; empty if there were too many to record.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) disabled: Option<Vec<Disabled>>,
    /// The groups of replicas.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) layers: Option<Layers>,
    /// The end of a stall.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) ending: Option<StoredEnding>,
    /// The fields that this release does not know; they are kept when the file is written again.
    #[serde(flatten)]
    unknown: BTreeMap<String, Value>,
}

impl Optional {
    /// Those of a trace that this release records.
    pub(super) fn new() -> Self {
        Self { titles: Some(false), ..Self::default() }
    }

    pub(super) fn read(mut fields: BTreeMap<String, Value>) -> Self {
        Self {
            test: take(&mut fields, "test"),
            links: take(&mut fields, "links"),
            outside: take(&mut fields, "outside"),
            titles: take(&mut fields, "titles"),
            wrong: take(&mut fields, "wrong"),
            also: take(&mut fields, "also"),
            code: take(&mut fields, "code"),
            clocks: take(&mut fields, "clocks"),
            picture: take(&mut fields, "picture"),
            earlier: take(&mut fields, "earlier"),
            stages: take(&mut fields, "stages"),
            disabled: take(&mut fields, "disabled"),
            layers: take(&mut fields, "layers"),
            ending: take(&mut fields, "ending"),
            unknown: fields,
        }
    }
}

fn take<T: DeserializeOwned>(fields: &mut BTreeMap<String, Value>, name: &str) -> Option<T> {
    serde_json::from_value(fields.remove(name)?).ok()
}
