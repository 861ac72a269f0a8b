//! One pass through Confluent's API over HTTP. The crate `registry` tests the details of each route.

use serde_json::{Value, json};

use super::{call, register};
use crate::site::{Http, Site};

const FIRST: &str = r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"long"}]}"#;
const SECOND: &str =
    r#"{"type":"record","name":"Order","fields":[{"name":"id","type":"long"},{"name":"n","type":"int","default":1}]}"#;

/// Returns the status and the `error_code` of the response.
fn codes(http: &Http, method: &str, path: &str, body: Value) -> (u16, u64) {
    let response = call(http, method, path, body);
    (response.status, response.json()["error_code"].as_u64().unwrap_or_default())
}

#[test]
fn schemas_are_registered_found_checked_and_deleted() {
    let site = Site::single();
    let http = &site.http();
    assert_eq!(http.get("/subjects").ok(), json!([]));
    assert_eq!(http.get("/config").ok(), json!({"compatibilityLevel": "BACKWARD"}));
    assert_eq!(codes(http, "GET", "/schemas/ids/1", Value::Null), (404, 40403));
    assert_eq!(http.get("/associations/resources/-/orders").ok(), json!([]));

    let subject = "/subjects/shop%2Forder%20%C3%A4";
    let versions = &format!("{subject}/versions");
    for (text, id) in [(FIRST, 1), (SECOND, 2), (FIRST, 1)] {
        let registered = call(http, "POST", &format!("{versions}?normalize=False"), json!({"schema": text})).ok();
        assert_eq!((&registered["id"], &registered["version"]), (&json!(id), &json!(id)));
    }
    assert_eq!(register(http, "orders-value", "AVRO", SECOND), 2);
    assert_eq!(http.get("/schemas/ids/2/subjects/").ok(), json!(["orders-value", "shop/order ä"]));
    assert_eq!(http.get(&format!("{versions}/latest/schema")).text, SECOND);
    let found = call(http, "POST", subject, json!({"schema": FIRST})).ok();
    assert_eq!(http.get(&format!("/schemas/guids/{}", found["guid"].as_str().unwrap())).ok()["schema"], FIRST);

    let other = json!({"schema": "\"string\""});
    let checked = call(http, "POST", &format!("/compatibility{versions}?verbose=true"), other.clone()).ok();
    assert!(checked["messages"][0].as_str().unwrap().contains("version 2"), "{checked}");
    assert_eq!(codes(http, "POST", versions, other.clone()), (409, 40901));
    assert_eq!(codes(http, "POST", versions, json!({"schema": "{"})), (422, 42201));
    call(http, "PUT", "/config", json!({"compatibility": "NONE"})).ok();
    assert_eq!(call(http, "POST", versions, other.clone()).ok()["id"], 3);

    call(http, "PUT", "/mode", json!({"mode": "READONLY"})).ok();
    assert_eq!(codes(http, "DELETE", subject, Value::Null), (422, 42205));
    call(http, "DELETE", "/mode", Value::Null).ok();
    for target in [subject, &format!("{subject}?permanent=true")] {
        assert_eq!(call(http, "DELETE", target, Value::Null).ok(), json!([1, 2, 3]));
    }
    assert_eq!(codes(http, "GET", "/schemas/ids/3", Value::Null), (404, 40403));
    assert_eq!(call(http, "POST", versions, other).ok()["id"], 4);
}

#[test]
fn the_registry_names_its_cluster_its_release_and_the_time_of_a_version() {
    let site = Site::single();
    let http = &site.http();
    let cluster = &http.get("/v3/clusters").ok()["data"][0]["cluster_id"];
    assert_eq!(http.get("/v1/metadata/id").ok()["scope"]["clusters"]["kafka-cluster"], *cluster);
    assert_eq!(http.get("/v1/metadata/version").ok()["version"], env!("CARGO_PKG_VERSION"));
    assert_eq!(codes(http, "GET", "/v1/metadata/other", Value::Null), (404, 404));
    register(http, "s", "AVRO", FIRST);
    assert!(http.get("/subjects/s/versions/1").ok()["ts"].as_i64() > Some(1_700_000_000_000));
}

#[test]
fn a_schema_larger_than_a_usual_record_is_stored() {
    let site = Site::single();
    let http = &site.http();
    let text = format!(r#"{{"type":"fixed","name":"F","doc":"{}","size":1}}"#, "d".repeat(1_200_000));
    let id = register(http, "large", "AVRO", &text);
    assert_eq!(http.get(&format!("/schemas/ids/{id}/schema")).text.len(), text.len());
}
