//! Keeps the JSON Schema of trace files current. A test generates it, so that only tests compile the generator.

use std::{env, fs};

use schemars::JsonSchema;

use super::{Optional, TraceFile};

/// The schema is part of the format: a change affects everyone who reads trace files. `UPDATE_SCHEMA=1` writes it.
#[test]
fn the_schema_is_current() {
    let mut generator = schemars::SchemaGenerator::default();
    let mut optional = Optional::json_schema(&mut generator);
    let mut schema = generator.into_root_schema_for::<TraceFile>();

    let properties = schema.get_mut("properties").unwrap();
    properties
        .as_object_mut()
        .unwrap()
        .append(optional.get_mut("properties").unwrap().as_object_mut().unwrap());
    let links: Vec<&str> = framework::testing::Links::ALL.iter().map(|links| links.name()).collect();
    properties["links"]["enum"] = links.into();

    let schema = serde_json::to_string_pretty(&schema).unwrap() + "\n";
    if env::var_os("UPDATE_SCHEMA").is_some() {
        fs::write(concat!(env!("CARGO_MANIFEST_DIR"), "/src/file/schema.json"), &schema).unwrap();
    } else {
        assert_eq!(schema, TraceFile::SCHEMA, "run this test with UPDATE_SCHEMA=1, and read the difference");
    }
}
