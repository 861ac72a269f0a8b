//! Tests of expressions, ranges of time, columns, and records without a schema, in the console and in `ottla consume`.

use std::time::{SystemTime, UNIX_EPOCH};

use client::{ProducerRecord, Timestamp, TransactionConfig};
use serde_json::{Value, json};

use crate::browser::Browser;
use crate::groups::fixtures::{column, commit, topic_with};
use crate::site::Site;

/// Returns a cluster whose topic `orders` has one record from each of the last four hours.
fn shop() -> Site {
    let (site, now_ms) = (Site::single(), SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64);
    let line = |(at, (status, total)): (u64, (&str, u32))| {
        let value = json!({"status": status, "total": total, "items": [{"sku": format!("A{at}")}]}).to_string();
        format!("{}\n", json!({"key": format!("k{at}"), "value": value, "timestamp": now_ms - (4 - at) * 3_600_000}))
    };
    let lines = String::from_iter((0..).zip([("paid", 900), ("new", 950), ("paid", 20), ("paid", 801)]).map(line));
    site.ottla(&["produce", "orders", "--input", "json"], lines.as_bytes());
    site
}

fn encoded(text: &str) -> String {
    text.bytes().fold(String::new(), |all, byte| all + &format!("%{byte:02x}"))
}

#[test]
fn the_api_the_export_and_the_command_find_the_same_records() {
    let site = shop();
    for (options, expected) in [
        (&[("filter", r#"value.status == "paid" && value.total > 800"#)][..], json!([0, 3])),
        (&[("filter", "!(key == 'k0' || value.items.exists(item, item.sku == 'A1'))")], json!([2, 3])),
        (&[("filter", "value.total < 920"), ("field", "status=paid"), ("until", "-90m")], json!([0, 2])),
        (&[("from", "-210m"), ("until", "-90m")], json!([1, 2])),
        (&[("from", "-3"), ("until", "-90m")], json!([1, 2])),
        (&[("until", "2001-01-01 00:00:00 +05:30")], json!([])),
    ] {
        let query = String::from_iter(options.iter().map(|(name, value)| format!("&{name}=") + &encoded(value)));
        let listed = site.http().json(&format!("/topics/orders/records?order=oldest{query}"));
        let export = site.http().get(&format!("/api/v1/topics/orders/export?format=jsonl{query}")).text;
        let exported: Value = export.lines().map(|line| line.parse::<Value>().unwrap()).collect();
        let words = Vec::from_iter(options.iter().map(|(name, value)| format!("--{name}={value}")));
        let printed =
            site.json(&Vec::from_iter(["consume", "orders"].into_iter().chain(words.iter().map(String::as_str))));
        for records in [&listed["records"], &exported, &printed.into()] {
            assert_eq!(column(records, "offset"), expected, "{options:?}");
        }
    }
    assert_eq!(column(&site.http().json("/topics/orders/records?until=-150m")["records"], "offset"), json!([1, 0]));
}

#[test]
fn the_marker_of_a_later_commit_does_not_end_a_range_of_time() {
    let site = Site::single();
    topic_with(&site, "orders", 1, 0);
    site.block_on(async {
        let mut producer = site.client().transactional_producer("writer", TransactionConfig::default()).await.unwrap();
        for time in [1_000, 2_000, 3_000] {
            let transaction = producer.begin().await.unwrap();
            let record = ProducerRecord { timestamp: Some(Timestamp(time)), ..ProducerRecord::to("orders") };
            transaction.send(record).await.unwrap().await.unwrap();
            transaction.commit().await.unwrap();
        }
    });
    assert_eq!(column(&site.http().json("/topics/orders/records?until=@2500")["records"], "offset"), json!([2, 0]));
}

#[test]
fn a_condition_in_the_wrong_language_gets_advice() {
    let site = shop();
    let search =
        |name, text| site.http().get(&format!("/api/v1/topics/orders/records?{name}={}", encoded(text))).json();
    for field in [r#"status="paid""#, "total>800", "items[0].sku=A0"] {
        assert!(search("field", field)["hint"].as_str().unwrap().contains("`filter`"), "{field}");
    }
    assert_eq!(search("field", "status=lost")["hint"], Value::Null);
    assert!(search("filter", "total > 800")["error"].to_string().contains("value.total"));
    assert!(site.shell("ottla consume orders --field 'total>800' 2>&1").contains("--filter"));
}

#[test(needs_tools)]
fn pages_show_columns_binary_records_and_the_activity_of_topics() {
    let site = shop();
    let mut browser = Browser::at(&site);
    commit(&site, "billing", "orders", 1);
    browser.open("/ui/topics/orders/records");
    browser.fill("Expression", "value.total > 800");
    browser.fill("Columns", "value.status, value.total, value.items[0].sku, value.absent");
    browser.fill("Until", "2999-01-01 14:00");
    browser.click("Search");
    assert_eq!(browser.evaluate("document.querySelector('[name=until]').value"), "2999-01-01 14:00 +05:30");
    let cells = "[...document.querySelectorAll('.record:first-child .record-columns > *')]\
                 .map((one) => one.textContent.trim())";
    assert_eq!(browser.evaluate(cells), json!(["status paid", "total 801", "items[0].sku A3", "absent –"]));
    browser.look("columns");

    let binary = json!({
        "topic": "orders", "key": "0000000000000011", "key_encoding": "hex", "value": "08960112026869",
        "value_encoding": "hex",
    });
    site.http().act("produce", binary).ok();
    browser.open("/ui/topics/orders/records?filter=key==17");
    ["Integer 17", r#"Protobuf {"1":150,"2":"hi"}"#].into_iter().for_each(|text| browser.sees(text));
    browser.open("/ui/topics/orders/records/0/4");
    browser.look("binary record");
    browser.open("/ui/topics/__consumer_offsets/records?filter=key.group=='billing'%26%26value.offset==1");
    browser.sees(r#""topic":"orders""#);

    let listed = || site.http().json("/topics")["topics"][0].clone();
    assert_eq!((&listed()["lag_records"], &listed()["lag_group"]), (&json!(4), &json!("billing")));
    testkit::wait_until("the list has a rate", || {
        site.ottla(&["produce", "orders"], b"more\n");
        listed()["records_in_per_second"].as_f64() > Some(0.0)
    });
    browser.open("/ui/topics");
    browser.look("rates and lag");
}
