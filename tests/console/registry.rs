//! Tests of the schema registry, through the HTTP port, the command line and the clients of other projects.

mod access;
mod api;
mod clients;
mod commands;
mod failover;
mod lost_topic;
mod relay;
mod takeover;

use serde_json::{Value, json};

use crate::site::{Http, Response};

/// The media type that clients of a registry send and accept.
pub const MEDIA_TYPE: &str = "application/vnd.schemaregistry.v1+json";

/// Sends a request to the registry, as its clients do. A `body` of null stands for none.
#[track_caller]
pub fn call(http: &Http, method: &str, path: &str, body: Value) -> Response {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    http.send(method, path, &[("Content-Type", MEDIA_TYPE)], body.as_bytes())
}

/// Registers `schema` under `subject`, and returns its id. `format` is `AVRO`, `JSON` or `PROTOBUF`, in any case.
/// Panics if the registry refuses the schema.
#[track_caller]
pub fn register(http: &Http, subject: &str, format: &str, schema: &str) -> i64 {
    let body = json!({"schemaType": format.to_uppercase(), "schema": schema});
    call(http, "POST", &format!("/subjects/{subject}/versions"), body).ok()["id"].as_i64().unwrap()
}
