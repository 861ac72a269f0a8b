//! Tests that erasures find a key as Ottla shows it, and that readers show no wrong value in silence.

use serde_json::json;

use super::Site;

const TABLE: &str = "ottla topic create customers --partitions 1 --config cleanup.policy=compact";

fn produce(key: &str) -> String {
    format!(r#"echo '{{{key},"value":"Ada"}}' | ottla produce customers --input json"#)
}

#[test]
fn a_key_is_erased_as_it_is_shown_and_the_receipt_names_its_bytes() {
    let site = Site::new(&[]);
    site.output(TABLE);
    site.output(&produce(r#""key_hex":"0000000000000011""#));
    site.output(&produce(r#""key":"{\"id\": 18}""#));

    let erase = r#"ottla erase --key 17 --key '{"id":18}' --topic customers --execute"#;
    site.expect(erase, 0, "key `17` (Long, 0x0000000000000011) was found");
    assert_eq!(site.output("ottla consume customers --latest"), "");
    site.expect(erase, 0, "its last tombstone");
}

#[test]
fn a_key_of_several_types_stays_until_the_user_picks_the_bytes() {
    let site = Site::new(&[]);
    site.output(TABLE);
    site.output(&produce(r#""key_hex":"0000000000000011""#));
    site.output(&produce(r#""key":"17""#));

    site.expect("ottla erase --key 17 --topic customers --execute", 1, "0000000000000011");
    site.expect("ottla topic delete-key customers 17", 1, "0000000000000011");
    assert_eq!(site.output("ottla consume customers --latest").lines().count(), 2);

    site.output("ottla topic delete-key customers --key-hex 0000000000000011");
    assert_eq!(site.output("ottla consume customers --latest"), "17:Ada\n");
}

#[test]
fn a_key_whose_bytes_only_look_like_the_wanted_one_stays() {
    let site = Site::new(&[]);
    site.output(TABLE);
    site.output(r#"echo '"long"' | ottla schema register customers-key -"#);
    // Avro writes 25 as the byte of the text `2`.
    site.output(&produce(r#""key":"2","headers":[{"key":"__key_schema_id","value_hex":"0000000001"}]"#));

    site.expect("ottla erase --key 2 --topic customers --execute", 4, "found in no topic");
    assert_eq!(site.output("ottla consume customers --latest --decode"), "25:Ada\n");
    site.expect("ottla erase --key 25 --topic customers --execute", 0, "key `25` (schema 1, 0x32)");
}

#[test]
fn other_binary_keys_that_begin_like_a_schema_id_hold_up_no_erasure() {
    let site = Site::new(&[]);
    site.output(TABLE);
    for key in ["0012abcd111142228333444455556666", "000001a2fe8a0000", "a1c0ffee111142228333444455556666"] {
        site.output(&produce(&format!(r#""key_hex":"{key}""#)));
    }

    let keys = "--key a1c0ffee-1111-4222-8333-444455556666 --key nobody --if-exists";
    site.expect(&format!("ottla erase {keys} --topic customers --execute"), 0, "erased; wrote 1 tombstone");
    let unsearched = site.expect("ottla erase --key nobody --topic customers --execute", 1, "can't be decoded");
    assert!(!unsearched.report().contains("found in no topic"), "{}", unsearched.report());
}

#[test]
fn json_in_a_usual_layout_is_erased_from_records_that_no_consumer_gets() {
    let site = Site::new(&[]);
    site.output(&format!("{TABLE},delete"));
    site.output(&produce(r#""key":"{\"id\": 1}""#));
    site.output(&produce(r#""key":"other""#));
    site.output("ottla topic delete-records customers --partition 0 --before 1");
    site.expect(r#"ottla erase --key '{"id":1}' --topic customers --execute"#, 0, "erased;");
}

#[test]
fn only_the_decimals_of_a_schema_are_exact() {
    let site = Site::new(&[]);
    site.output(
        r#"echo '{"type":"record","name":"Invoice","fields":[
            {"name":"exact","type":{"type":"array","items":{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}}},
            {"name":"doubles","type":{"type":"array","items":"double"}}]}' | ottla schema register invoices-value -
        echo '{"exact":[0.1,0.2,0.3],"doubles":[0.1,0.2,0.30000000000000004]}' | ottla produce invoices --encode"#,
    );
    let adds_up = |field: &str| format!("value.{field}[0] + value.{field}[1] == value.{field}[2]");
    let [exact, doubles] = ["exact", "doubles"].map(adds_up);
    for filter in [&exact, &doubles, &format!("{exact} && {doubles}")] {
        site.expect(&format!("ottla consume invoices --filter '{filter}' --decode"), 0, "doubles");
    }
}

#[test]
fn an_erasure_does_all_that_it_can_and_accounts_for_the_rest() {
    let site = Site::new(&[]);
    site.output(TABLE);
    site.output("echo a:Ada | ottla produce customers -K; echo a:1 | ottla produce orders -K");

    let ended = site.expect("ottla erase --key a --key b --topic customers orders nothing --execute --json", 1, "");
    let receipt = ended.json().remove(0);
    let status = |item: &serde_json::Value| json!([item["name"], item["status"]]);
    let statuses: Vec<_> = receipt["results"].as_array().unwrap().iter().map(status).collect();
    let expected =
        json!([["nothing", "not_found"], ["customers", "done"], ["orders", "left"], ["a", "left"], ["b", "not_found"]]);
    assert_eq!(json!(statuses), expected);
    assert_eq!(site.output("ottla consume customers --latest"), "");

    site.expect("ottla erase --key b --topic customers --execute --if-exists --json", 0, r#""erased":false"#);
}

#[test]
fn an_erasure_leaves_an_event_without_the_key_and_a_restore_names_it() {
    let site = Site::with_logins();
    site.output("echo cust-17:Ada | ottla produce customers -K; ottla backup uncompacted");
    site.output("ottla topic alter customers --set cleanup.policy=compact; ottla backup copy");
    let plan = |backup: &str| format!("ottla restore {backup} --topic customers --to earlier --dry-run");
    site.expect(&plan("copy"), 0, "undoes later erasures");

    site.output("ottla erase --key cust-17 --topic customers --execute");
    let events = site.expect("ottla events --json", 0, "");
    let erasures: Vec<_> = events.json().into_iter().filter(|event| event["kind"] == "erasure").collect();
    assert_eq!(erasures.len(), 1, "{}", events.stdout);
    assert!(erasures[0].to_string().contains("admin") && !events.stdout.contains("cust-17"), "{}", events.stdout);
    for backup in ["copy", "uncompacted"] {
        site.expect(&plan(backup), 0, "admin erased keys from `customers`");
    }
}

#[test]
fn the_latest_values_come_with_the_keys_that_lie_in_several_partitions() {
    let site = Site::new(&[]);
    site.output("ottla topic create prices --partitions 2 --config cleanup.policy=compact");
    site.output("printf 'tea:old\\nmilk:1\\n' | ottla produce prices -K --partition 0");
    assert_eq!(site.expect("ottla consume prices --latest", 0, "tea:old").stderr, "");

    site.output("echo tea:new | ottla produce prices -K --partition 1");
    let warning = site.expect("ottla consume prices --latest", 0, "`tea` in 0 and 1").stderr;
    assert!(!warning.contains("milk"), "{warning}");
}

#[test]
fn a_timestamp_that_looks_like_seconds_needs_a_unit() {
    let site = Site::new(&[]);
    let produce = r#"echo '{"value":"a","timestamp":1700000000}' | ottla produce orders --input json"#;
    site.output("ottla topic create orders --config retention.ms=-1");
    site.expect(produce, 1, "--timestamp-unit");
    site.expect(&produce.replace("1700000000", r#""@1700000000""#), 1, "--timestamp-unit");

    site.output(&format!("{produce} --timestamp-unit s; {produce} --timestamp-unit ms"));
    let records = site.expect("ottla consume orders --json", 0, "").json();
    let timestamps: Vec<_> = records.iter().map(|record| record["timestamp"].clone()).collect();
    assert_eq!(timestamps, [1_700_000_000_000_i64, 1_700_000_000]);
}
