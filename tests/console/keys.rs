//! The deletion of keys, and the bytes of the key of an edited record.

use harness::unique;
use serde_json::{Value, json};

use crate::browser::Browser;
use crate::site::{ACLS, Site};

/// A key in JSON Schema with white space that no encoder writes.
const SPACED: &str = r#"{ "id" : 17 }"#;

fn create_table(site: &Site, partitions: &str) -> String {
    let topic = unique("customers");
    site.ottla(&["topic", "create", &topic, "--partitions", partitions, "--config", "cleanup.policy=compact"], b"");
    topic
}

/// Registers another schema for the keys of `topic`, and returns the five bytes that name it.
fn register_key(site: &Site, topic: &str, description: &str) -> String {
    let (subject, schema) = (format!("{topic}-key"), json!({"type": "object", "description": description}).to_string());
    site.http().act("register-schema", json!({"subject": subject, "format": "json", "schema": schema})).ok();
    let id = site.http().json(&format!("/subject?subject={subject}"))["id"].as_u64().unwrap();
    assert!(id < 128, "the id must be a character of ASCII");
    format!("\0\0\0\0{}", char::from(id as u8))
}

fn produce(site: &Site, topic: &str, partition: i32, record: &Value) {
    site.ottla(&["produce", topic, "--input", "json", "-p", &partition.to_string()], record.to_string().as_bytes());
}

/// Returns the partition, the stored key and the headers of each record that `is_wanted` by its value, in order.
fn places(site: &Site, topic: &str, is_wanted: fn(&Value) -> bool) -> Vec<String> {
    let records = site.json(&["consume", topic]).into_iter().filter(|record| is_wanted(&record["value"]));
    let place = |one: Value| json!([one["partition"], one["key"], one["key_base64"], one["headers"]]).to_string();
    let mut places: Vec<_> = records.map(place).collect();
    places.sort();
    places
}

/// Deletes keys from the page of a record, from the list of records, and from the form for a tombstone.
pub fn tour(site: &Site, browser: &mut Browser) {
    let topic = create_table(site, "3");
    let [old, new] = ["old", "new"].map(|description| register_key(site, &topic, description));
    for (partition, mut record) in [
        (0, json!({"key": format!("{old}{SPACED}")})),
        (2, json!({"key": format!(r#"{new}{{"id":17}}"#)})),
        (1, json!({"key_base64": "/wA="})),
        (0, json!({"key": "<b>tea</b>"})),
        (1, json!({"key": "<b>tea</b>"})),
        (2, json!({"key": "milk"})),
    ] {
        record["value"] = json!("private");
        produce(site, &topic, partition, &record);
    }
    let list = format!("/ui/topics/{topic}/records");
    for (place, tombstones) in [("0/0", "2 tombstones"), ("1/0", "1 tombstone")] {
        browser.open(&format!("{list}/{place}"));
        browser.click("Delete key");
        browser.sees("Gets a tombstone");
        browser.look("delete-key");
        browser.apply("Delete key");
        browser.sees(&format!("Wrote {tombstones}"));
    }

    browser.open(&format!("/ui/actions/produce?topic={topic}&key=<b>tea</b>&tombstone=true"));
    browser.look("produce-tombstone");
    browser.click("Delete key");
    assert_eq!(browser.count("main b"), 0);
    let command = browser.apply("Delete key");
    assert_eq!(site.shell(&command).matches("already has a tombstone").count(), 2, "{command}");

    browser.click("Delete key");
    browser.fill("Key", "mil");
    browser.sees("has no key `mil`");
    browser.fill("Key", "milk");
    browser.apply("Delete key");
    assert_eq!(places(site, &topic, Value::is_null), places(site, &topic, Value::is_string));
}

#[test(needs_tools)]
fn an_edited_record_keeps_the_bytes_of_an_unchanged_key() {
    let site = Site::single();
    let (mut browser, topic) = (Browser::at(&site), create_table(&site, "2"));
    let [old, new] = ["old", "new"].map(|description| register_key(&site, &topic, description));
    produce(&site, &topic, 0, &json!({"key": format!("{old}{SPACED}"), "value": "private"}));
    produce(&site, &topic, 1, &json!({"key": SPACED, "value": "private", "headers": {"__key_schema_id": old}}));
    let mut edit = |partition: i32, fields: &[(&str, &str)]| {
        browser.open(&format!("/ui/topics/{topic}/records/{partition}/0"));
        browser.click("Edit and produce");
        fields.iter().for_each(|(label, value)| browser.fill(label, value));
        browser.apply("Produce record")
    };
    let commands = [0, 1].map(|partition| edit(partition, &[("Value", ""), ("Tombstone", "true")]));
    let stored = places(&site, &topic, Value::is_string);
    assert_eq!(places(&site, &topic, Value::is_null), stored);
    for command in commands {
        site.shell(&command);
    }
    assert_eq!(places(&site, &topic, Value::is_null), [0, 0, 1, 1].map(|index| stored[index].clone()));

    for (field, key) in [
        (("Key version", "2"), format!(r#"{new}{{"id":17}}"#)),
        (("Key", r#"{"id":1}"#), format!(r#"{old}{{"id":1}}"#)),
    ] {
        edit(0, &[field, ("Partition", "0")]);
        assert_eq!(site.json(&["consume", &topic, "--partition", "0", "--from", "-1"])[0]["key"], key);
    }
}

#[test]
fn the_deletion_of_a_key_needs_read_and_write() {
    let site = Site::with_logins(1, &ACLS);
    let topic = create_table(&site, "1");
    produce(&site, &topic, 0, &json!({"key": "a", "value": "private"}));
    let (values, list) = (json!({"topic": topic, "key": "a"}), format!("/ui/topics/{topic}/records"));
    for (user, operations) in [("reader", "read"), ("writer", "write"), ("both", "read,write")] {
        site.add_user(user);
        site.ottla(&["acl", "add", "--user", user, "--do", operations, "--topic", &topic], b"");
    }
    for user in ["reader", "writer"] {
        let (http, missing) = (site.http_as(user), json!({"topic": topic, "key": "b"}));
        assert_eq!([values.clone(), missing].map(|values| http.act("delete-key", values).status), [403; 2], "{user}");
        assert!(!http.get(&list).text.contains("delete-key"), "{user}");
    }
    assert_eq!(places(&site, &topic, Value::is_null).len(), 0);
    assert!(site.http_as("both").get(&list).text.contains("delete-key"));
    let done = site.http_as("both").act("delete-key", values).ok();
    assert!(done["plan"]["notes"][0].as_str().unwrap().contains("only if the topic is compacted"), "{done}");
    assert_eq!(places(&site, &topic, Value::is_null).len(), 1);
}

#[test]
fn a_partition_without_a_leader_prevents_the_deletion_of_a_key() {
    let mut site = Site::single();
    site.add_node(&[]);
    harness::connection::Connection::open(&site.nodes[1]).create_topic_on("t", &[2], &[("cleanup.policy", "compact")]);
    assert!(site.nodes[1].stop().success());
    let refused = site.http().act("delete-key", json!({"topic": "t", "key": "a"}));
    assert!(refused.status == 503 && refused.text.contains("can't be read: partition 0"), "{refused:?}");
}
