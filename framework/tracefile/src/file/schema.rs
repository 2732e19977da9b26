//! Keeps the JSON Schema of trace files current. A test generates it, so that only tests compile the generator.

use std::{env, fs};

use super::TraceFile;

/// The schema is part of the format: a change affects everyone who reads trace files. `UPDATE_SCHEMA=1` writes it.
#[test]
fn the_schema_is_current() {
    let mut generator = schemars::SchemaGenerator::default();
    let test = generator.subschema_for::<super::TestOrigin>();
    let code = generator.subschema_for::<super::extensions::Code>();
    let wrong = generator.subschema_for::<Option<super::WrongStep>>();
    let also = generator.subschema_for::<Vec<super::WrongStep>>();
    let clocks = generator.subschema_for::<super::Clocks>();
    let picture = generator.subschema_for::<super::picture::StoredPictures>();
    let earlier = generator.subschema_for::<super::Earlier>();
    let stages = generator.subschema_for::<Vec<super::Stage>>();
    let disabled = generator.subschema_for::<Vec<super::Disabled>>();
    let layers = generator.subschema_for::<super::Layers>();
    let ending = generator.subschema_for::<super::ending::StoredEnding>();
    let mut schema = generator.into_root_schema_for::<TraceFile>();
    let properties = schema.get_mut("properties").unwrap();
    properties["test"] = test.into();
    let links: Vec<&str> = framework::testing::Links::ALL.iter().map(|links| links.name()).collect();
    properties["links"] = serde_json::json!({ "description": "The guarantees of the links.", "enum": links });
    let outside = "Whether a person has left the settings of the search, which its invariants may assume.";
    properties["outside"] = serde_json::json!({ "description": outside, "type": "boolean" });
    properties["wrong"] = wrong.into();
    properties["also"] = also.into();
    properties["code"] = code.into();
    properties["clocks"] = clocks.into();
    properties["picture"] = picture.into();
    properties["earlier"] = earlier.into();
    properties["stages"] = stages.into();
    properties["disabled"] = disabled.into();
    properties["layers"] = layers.into();
    properties["ending"] = ending.into();
    let titles = "Whether names are shown by the course's titles. If it is missing, the origin decides.";
    properties["titles"] = serde_json::json!({ "description": titles, "type": "boolean" });
    let schema = serde_json::to_string_pretty(&schema).unwrap() + "\n";
    if env::var_os("UPDATE_SCHEMA").is_some() {
        fs::write(concat!(env!("CARGO_MANIFEST_DIR"), "/src/file/schema.json"), &schema).unwrap();
    } else {
        assert_eq!(schema, TraceFile::SCHEMA, "run this test with UPDATE_SCHEMA=1, and read the difference");
    }
}
