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
    site.output(&produce(r#""key":"{\\"id\\": 18}""#));

    let erase = r#"ottla erase --key 17 --key '{"id":18}' --topic customers --execute"#;
    site.expect(erase, 0, "key `17` (Long, 0000000000000011) was found");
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
    site.output(TABLE);
    site.output("echo cust-17:Ada | ottla produce customers -K; ottla backup copy");
    let plan = "ottla restore copy --topic customers --to earlier --dry-run";
    site.expect(plan, 0, "undoes later erasures");

    site.output("ottla erase --key cust-17 --topic customers --execute");
    let events = site.expect("ottla events --json", 0, "");
    let erasures: Vec<_> = events.json().into_iter().filter(|event| event["kind"] == "erasure").collect();
    assert_eq!(erasures.len(), 1, "{}", events.stdout);
    assert!(erasures[0].to_string().contains("admin") && !events.stdout.contains("cust-17"), "{}", events.stdout);
    site.expect(plan, 0, "admin erased keys from `customers`");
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

    site.output(&format!("{produce} --timestamp-unit s; {produce} --timestamp-unit ms"));
    let records = site.expect("ottla consume orders --json", 0, "").json();
    let timestamps: Vec<_> = records.iter().map(|record| record["timestamp"].clone()).collect();
    assert_eq!(timestamps, [1_700_000_000_000_i64, 1_700_000_000]);
}
