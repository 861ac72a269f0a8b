//! Tests of the registry's topic: its creation, records of other writers, compaction, damage, deletion and backups.

use std::os::unix::fs::FileExt;

use client::ErrorCode;
use harness::calls::topic_name;
use harness::connection::Connection;
use kafka_protocol::messages::join_group_request::JoinGroupRequestProtocol;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use kafka_protocol::messages::{FindCoordinatorRequest, JoinGroupRequest, LeaveGroupRequest, MetadataRequest};
use kafka_protocol::protocol::StrBytes;
use serde_json::{Value, json};
use testkit::wait_for;

use super::{call, register};
use crate::site::{Http, Response, Site, console_url};

const TOPIC: &str = "_schemas";

fn try_register(http: &Http, subject: &str, primitive: &str) -> Response {
    call(http, "POST", &format!("/subjects/{subject}/versions"), json!({"schema": format!("\"{primitive}\"")}))
}

fn check(http: &Http, subject: &str, primitive: &str) -> Response {
    let path = format!("/compatibility/subjects/{subject}/versions");
    call(http, "POST", &path, json!({"schema": format!("\"{primitive}\"")}))
}

#[track_caller]
fn assert_fails(response: &Response, code: i64, reason: &str) {
    assert!(response.json()["error_code"] == code && response.text.contains(reason), "{}", response.text);
}

/// Writes keys with their values to the topic, in compressed batches. The value `null` is a tombstone.
pub fn produce(site: &Site, records: &[(&str, &str)]) {
    let lines: String = records.iter().map(|(key, value)| format!("{key}|{value}\n")).collect();
    let options = ["--key-separator", "|", "--null-marker", "null", "--compression", "zstd", "--lose-schemas"];
    site.ottla(&[&["produce", TOPIC], &options[..]].concat(), lines.as_bytes());
}

pub fn restart(site: &mut Site, while_down: impl FnOnce(&Site)) {
    assert!(site.nodes[0].stop().success());
    while_down(site);
    site.nodes[0].start_again_there();
    console_url(&site.nodes[0]);
    assert_eventually!(site.http().try_send("GET", "/schemas/types", &[], b"").is_ok(), "the console doesn't serve");
}

fn has_registry_threads(site: &Site) -> bool {
    site.nodes[0].threads().iter().any(|thread| thread.name.starts_with("registry-"))
}

#[test]
fn a_broker_without_schemas_has_no_topic_and_no_thread() {
    let site = Site::single();
    let (http, mut connection) = (site.http(), Connection::open(&site.nodes[0]));
    assert_eq!(http.get("/subjects").ok(), json!([]));
    assert_eq!(http.get("/schemas/ids/1").status, 404);
    assert!(!has_registry_threads(&site));
    assert_eq!(try_register(&http, "a", "nothing").status, 422);
    assert_eq!(connection.topics(), Vec::<String>::new());

    assert_eq!(try_register(&http, "a", "int").ok()["id"], 1);
    assert!(has_registry_threads(&site));
    let configs = site.ottla(&["topic", "describe", TOPIC, "--configs"], b"");
    assert!(configs.contains("compact") && configs.contains("flush.messages"), "{configs}");

    let off = Site::single_with(&["--set", "ottla.registry.enable=false"]);
    let refusal = off.block_on(off.client().schema_registry("GET", "/subjects", b"")).unwrap_err();
    assert_eq!(refusal.code(), Some(ErrorCode::UNSUPPORTED_VERSION), "{refusal}");
}

/// Returns a connection to the coordinator of the group that other registries use.
pub fn coordinator_of_other_registry(site: &Site) -> Connection {
    let find = FindCoordinatorRequest::default().with_coordinator_keys(vec!["schema-registry".into()]);
    let mut connection = Connection::open(&site.nodes[0]);
    let found = wait_for("the group has a coordinator", || {
        connection.call(4, &find).coordinators.pop().filter(|found| found.error_code == 0)
    });
    Connection::open(&site.nodes[found.node_id.0 as usize - 1])
}

/// Joins the group of another registry, and returns the request with which the member leaves.
fn join_as_other_registry(connection: &mut Connection) -> LeaveGroupRequest {
    let text = StrBytes::from_static_str;
    let join = JoinGroupRequest::default()
        .with_group_id(text("schema-registry").into())
        .with_session_timeout_ms(60_000)
        .with_rebalance_timeout_ms(60_000)
        .with_protocol_type(text("sr"))
        .with_protocols(vec![JoinGroupRequestProtocol::default().with_name(text("v0"))]);
    let joined =
        wait_for("the group takes a member", || Some(connection.call(3, &join)).filter(|of| of.error_code == 0));
    LeaveGroupRequest::default().with_group_id(join.group_id).with_member_id(joined.member_id)
}

#[test]
fn the_topic_of_another_registry_is_followed_and_then_taken_over() {
    let site = Site::single();
    let (http, mut connection) = (site.http(), coordinator_of_other_registry(&site));
    connection.create_topic_with(TOPIC, 1, &[("cleanup.policy", "compact")]);
    let leave = join_as_other_registry(&mut connection);
    let old = [
        (r#"{"keytype":"NOOP","magic":0}"#, "null"),
        (r#"{"keytype":"CONFIG","subject":"old","magic":0}"#, r#"{"compatibilityLevel":"FULL"}"#),
        (
            r#"{"keytype":"SCHEMA","subject":"old","version":3,"magic":1}"#,
            r#"{"subject":"old","version":3,"id":41,"schema":"\"string\"","deleted":false}"#,
        ),
    ];
    produce(&site, &old);
    assert_eq!(http.get("/subjects/old/versions/latest").ok()["id"], 41);
    assert_eq!(http.get("/config/old").ok()["compatibilityLevel"], "FULL");
    assert_eq!(http.get("/mode").ok()["mode"], "READONLY");
    assert_eq!(try_register(&http, "old", "string").ok()["id"], 41);
    assert_fails(&try_register(&http, "new", "int"), 42205, "`schema-registry` has members");

    let key = r#"{"keytype":"SCHEMA","subject":"later","version":1,"magic":1}"#;
    produce(&site, &[(key, r#"{"subject":"later","version":1,"id":50,"schema":"\"long\"","deleted":false}"#)]);
    assert_eq!(http.get("/schemas/ids/50").ok()["schema"], "\"long\"");
    assert_eq!(connection.call(2, &leave).error_code, 0);
    assert_eq!(try_register(&http, "new", "int").ok()["id"], 51);

    let key = r#"{"keytype":"SCHEMA","subject":"torn","version":1,"magic":1}"#;
    produce(&site, &[(key, r#"{"subject":"torn","version":1,"id":52,"sche"#)]);
    assert_fails(&http.get("/schemas/ids/52"), 50001, "unreadable record");
    assert_fails(&try_register(&http, "next", "float"), 42205, "unreadable record");
    produce(&site, &[(key, "null")]);
    assert_eq!(http.get("/schemas/ids/52").status, 404);

    site.ottla(&["topic", "alter", TOPIC, "--set", "cleanup.policy=compact,delete", "--lose-schemas"], b"");
    assert_fails(&try_register(&http, "next", "float"), 42205, "cleanup.policy");
}

#[test]
fn each_node_finds_the_members_of_another_registry() {
    let mut site = Site::single();
    site.add_node(&[]);
    join_as_other_registry(&mut coordinator_of_other_registry(&site));
    // Without the topic each node decides itself, and only one of them coordinates the group.
    for http in [0, 1].map(|index| Http::new(&site.url_of(index))) {
        assert_eventually!(http.get("/mode").ok()["mode"] == "READONLY", "a node doesn't know of the group");
        assert_fails(&try_register(&http, "new", "int"), 42205, "`schema-registry` has members");
        assert_eq!(http.get("/schemas/ids/1").status, 404);
    }
    assert!(!Connection::open(&site.nodes[0]).topics().contains(&TOPIC.to_owned()));
}

#[test]
fn no_id_is_given_again_after_a_permanent_deletion_a_compaction_and_a_restart() {
    let mut site = Site::single_with(&["--set", "log.cleaner.backoff.ms=20"]);
    let http = site.http();
    assert_eq!(register(&http, "kept", "AVRO", "\"int\""), 1);
    assert_eq!(register(&http, "gone", "AVRO", "\"double\""), 2);
    let mut connection = Connection::open(&site.nodes[0]);
    let key = r#""keytype":"SCHEMA","subject":"gone""#;
    let mut has_key = || String::from_utf8_lossy(&connection.fetch_all(TOPIC, 0)).contains(key);
    assert!(has_key());
    let eager = ["segment.ms=1", "delete.retention.ms=0", "min.cleanable.dirty.ratio=0"];
    let options: Vec<&str> = eager.iter().flat_map(|config| ["--set", config]).collect();
    site.ottla(&[&["topic", "alter", TOPIC], &options[..]].concat(), b"");
    call(&http, "DELETE", "/subjects/gone", Value::Null).ok();
    call(&http, "DELETE", "/subjects/gone?permanent=true", Value::Null).ok();
    let mut levels = ["NONE", "FULL"].into_iter().cycle();
    testkit::wait_until("compaction has removed the schema and its tombstone", || {
        // Further records let the log begin new segments.
        call(&http, "PUT", "/config/kept", json!({"compatibility": levels.next()})).ok();
        !has_key()
    });
    restart(&mut site, |_| {});
    assert_eq!(http.get("/schemas/ids/2").status, 404);
    assert_eq!(register(&http, "next", "AVRO", "\"long\""), 3);
}

#[test]
fn damage_leads_neither_to_a_reused_id_nor_to_a_404() {
    let mut site = Site::single();
    let http = site.http();
    assert_eq!(register(&http, "first", "AVRO", "\"int\""), 1);
    assert_eq!(register(&http, "second", "AVRO", "\"double\""), 2);
    call(&http, "PUT", "/config/first", json!({"compatibility": "FULL"})).ok();
    restart(&mut site, |site| {
        let at = site.nodes[0].segment(TOPIC, 0).windows(6).position(|bytes| bytes == b"double").unwrap();
        let segment = site.nodes[0].partition_dir(TOPIC, 0).join(format!("{:020}.log", 0));
        std::fs::OpenOptions::new().write(true).open(segment).unwrap().write_all_at(b"t", at as u64).unwrap();
    });
    assert_eq!(http.get("/schemas/ids/1").ok()["schema"], "\"int\"");
    assert_eq!(http.get("/config/first").ok()["compatibilityLevel"], "FULL");
    assert_fails(&http.get("/schemas/ids/2"), 50001, "is damaged at offset");
    assert_fails(&check(&http, "first", "long"), 50001, "is damaged at offset");
    assert_fails(&try_register(&http, "third", "long"), 42205, "is damaged at offset");
}

#[track_caller]
fn assert_schemas_are_missed(http: &Http) {
    let advice = "ottla topic undelete _schemas";
    assert_fails(&try_register(http, "b", "long"), 42205, advice);
    for response in [http.get("/subjects"), http.get("/schemas/ids/1"), check(http, "a", "string")] {
        assert_fails(&response, 50001, advice);
    }
}

#[test]
fn a_new_topic_gives_no_id_until_the_deleted_one_is_discarded() {
    let site = Site::single();
    let http = site.http();
    assert_eq!(register(&http, "a", "AVRO", "\"int\""), 1);
    site.ottla(&["topic", "delete", TOPIC, "--lose-schemas"], b"");
    Connection::open(&site.nodes[0]).create_topic_with(TOPIC, 1, &[("cleanup.policy", "compact")]);
    assert_schemas_are_missed(&http);
    site.ottla(&["topic", "discard", TOPIC, "--lose-schemas"], b"");
    assert_eq!(register(&http, "b", "AVRO", "\"long\""), 2);
}

#[test]
fn the_ids_return_with_an_undelete_and_with_a_restore() {
    let (site, files) = (Site::single(), tempfile::tempdir().unwrap());
    let (http, backup) = (site.http(), files.path().join("backup").display().to_string());
    assert_eq!(register(&http, "a", "AVRO", "\"int\""), 1);
    site.ottla(&["topic", "delete", TOPIC, "--lose-schemas"], b"");
    let mut connection = Connection::open(&site.nodes[0]);
    let named = MetadataRequestTopic::default().with_name(Some(topic_name(TOPIC)));
    connection.call(9, &MetadataRequest::default().with_topics(Some(vec![named])).with_allow_auto_topic_creation(true));
    assert_eq!(connection.topics(), Vec::<String>::new());
    assert_schemas_are_missed(&http);
    site.ottla(&["topic", "undelete", TOPIC], b"");
    assert_eq!(register(&http, "b", "AVRO", "\"long\""), 2);

    site.ottla(&["backup", &backup], b"");
    site.ottla(&["topic", "delete", TOPIC, "--now", "--lose-schemas"], b"");
    site.ottla(&["restore", &backup, "--topic", TOPIC, "--yes"], b"");
    assert_eq!(http.get("/subjects").ok(), json!(["a", "b"]));
    assert_eq!(register(&http, "c", "AVRO", "\"float\""), 10_003);
}

#[test]
fn a_restored_cluster_skips_the_ids_that_the_lost_one_gave_after_the_backup() {
    let (mut site, files) = (Site::single(), tempfile::tempdir().unwrap());
    assert_eq!(register(&site.http(), "a", "AVRO", "\"int\""), 1);
    // The second backup is of a restored cluster that has not given out an id yet.
    for lost_id in [2, 10_002] {
        let backup = files.path().join(lost_id.to_string()).display().to_string();
        site.ottla(&["backup", &backup], b"");
        assert_eq!(register(&site.http(), "lost", "AVRO", "\"long\""), lost_id);
        site = Site::single();
        site.ottla(&["restore", &backup, "--yes"], b"");
        assert_eq!(site.http().get("/subjects").ok(), json!(["a"]));
    }
    assert_eq!(register(&site.http(), "new", "AVRO", "\"float\""), 20_002);
}
