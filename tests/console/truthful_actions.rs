//! Tests that actions do what their pages show, and that pages offer only what their user may do.

use serde_json::json;

use crate::browser::Browser;
use crate::groups::fixtures::{column, commit, committed, fill_queue, topic_with};
use crate::site::{ACLS, Site, password_of};

#[test]
fn a_rule_that_cannot_work_is_refused_at_its_field() {
    let site = Site::with_logins(1, &ACLS);
    let http = site.http();
    let acl = |user, topic, group| json!({"user": user, "operation": "read", "resource": topic, "group": group});
    for (action, values, field, meant) in [
        ("add-acl", acl("alice ", "t", "g"), "user", "mean `alice`"),
        ("add-acl", acl("alice", "hr-*", "g"), "resource", "`hr-` as a prefix"),
        ("add-acl", acl("alice", "t", "a, b"), "group", "`a`, `b`"),
        ("add-user", json!({"user": "alice ", "password": "s3cret"}), "user", "mean `alice`"),
        (
            "set-quota",
            json!({"client_id": "etl-*", "quota": "producer_byte_rate", "limit": 9}),
            "client_id",
            "wildcard",
        ),
        ("set-compatibility", json!({"subject": "orders-*", "level": "FULL"}), "subject", "wildcard"),
    ] {
        let response = http.act(action, values);
        assert!(response.status == 400 && response.text.contains(meant), "{action}: {}", response.text);
        assert_eq!(response.json()["error"]["parameter"], field);
    }
    let refused = |action: &str, mut values: serde_json::Value| {
        values["preview"] = json!(true);
        let response = http.act(action, values);
        assert!(response.status == 409 && response.text.contains("logs in as this user"), "{}", response.text);
    };
    refused("add-user", json!({"user": "admin", "password": "s3cret"}));
    site.add_user("admin");
    refused("set-password", json!({"user": "admin", "password": "s3cret"}));
    refused("remove-user", json!({"user": "admin"}));
}

#[test(needs_tools)]
fn an_edited_record_keeps_its_partition_and_a_shown_time_leads_to_its_record() {
    let site = Site::single();
    let mut browser = Browser::at(&site);
    topic_with(&site, "customers", 2, 0);
    let [own, of_other_key] = [&b"a"[..], b"b"].map(|key| client::partition_of(key, 2).0);
    let foreign = 1 - own;
    site.ottla(
        &["produce", "customers", "--input", "json", "-p", &foreign.to_string()],
        br#"{"key":"a","value":"gold"}"#,
    );
    let record = format!("/ui/topics/customers/records/{foreign}/0");
    browser.open(&record);
    browser.click("Edit and produce");
    browser.fill("Key", "b");
    browser.sees(&format!("goes to partition {of_other_key}"));
    browser.fill("Key", "a");
    browser.fill("Value", "silver");
    browser.apply("Produce record");
    assert_eq!(browser.path(), format!("/ui/topics/customers/records/{foreign}/1"));

    let shown = browser.evaluate("document.querySelector('main time').textContent");
    commit(&site, "billing", "customers", 0);
    browser.open("/ui/actions/reset-offsets?group=billing&to=time");
    browser.fill("Value", shown.as_str().unwrap());
    browser.sees("silver");
    browser.look("first record of a reset");
    browser.apply("Reset offsets");
    assert_eq!(committed(&site, "billing", "customers")[foreign as usize], 1);
}

#[test]
fn a_reset_counts_the_records_of_a_partition_without_an_offset_and_names_one_without_a_leader() {
    let mut site = Site::single();
    ["orders", "unread"].into_iter().for_each(|topic| topic_with(&site, topic, 1, 30));
    commit(&site, "billing", "orders", 30);
    let values = json!({"group": "billing", "to": "latest", "topics": ["unread"], "preview": true});
    assert_eq!(site.http().act("reset-offsets", values).ok()["plan"]["skipped_records"], 30);
    site.add_node(&[]);
    harness::connection::Connection::open(&site.nodes[1]).create_topic_on("away", &[2], &[]);
    assert!(site.nodes[1].stop().success());
    let said = site.shell("! ottla group reset billing --topic away --to-latest 2>&1");
    assert!(said.contains("partition 0 of topic `away` has no leader"), "{said}");
}

#[test(needs_tools)]
fn dead_letters_go_back_to_their_queue_one_by_one_or_all_and_each_once() {
    let site = Site::single();
    let mut browser = Browser::at(&site);
    fill_queue(&site, "workers", "jobs");
    let values = |topic| column(&site.json(&["consume", topic]).into(), "value").as_array().unwrap().clone();
    let letters = values("dlq.jobs");
    browser.open("/ui/topics/dlq.jobs/records/0/1");
    browser.click("Produce again");
    browser.look("one letter");
    browser.apply("Send back");
    browser.sees("Handled");
    browser.look("dead letters");
    assert_eq!(site.http().act("redrive", json!({"group": "workers", "letter": "0:1"})).status, 409);
    browser.click("Send all back");
    browser.sees("gets 1 job again");
    browser.apply("Send back");
    assert_eq!(values("jobs")[5..], [letters[1].clone(), letters[0].clone()]);
    assert_eq!(values("dlq.jobs"), letters);
}

#[test(needs_tools)]
fn a_reader_gets_no_refusal_on_the_first_page_and_only_her_own_actions() {
    let site = Site::with_logins(1, &ACLS);
    site.add_user("alice");
    topic_with(&site, "orders", 1, 3);
    commit(&site, "billing", "orders", 1);
    site.ottla(&["acl", "add", "--user", "alice", "--do", "read", "--topic", "orders", "--group", "billing"], b"");
    let mut browser = Browser::new(&site.url());
    browser.log_in("alice", &password_of("alice"));
    browser.look("first page of a reader");
    assert_eq!(browser.count(".callout"), 0);
    assert!(!site.http().json("/refusals").to_string().contains("alice"));
    for page in
        ["topics", "topics/orders", "topics/orders/partitions", "topics/orders/records", "group?id=billing", "schemas"]
    {
        browser.open(&format!("/ui/{page}"));
        assert_eq!(browser.count("[href*='/actions/']:not([href*=reset-offsets], [href*=skip-record])"), 0, "{page}");
        assert_eq!(browser.count("[href*=reset-offsets]") > 0, page.starts_with("group"), "{page}");
    }
    browser.open("/ui/actions/delete-records?topic=orders&partition=0&before=2");
    browser.sees("You need Delete on the topic");
    assert_eq!(browser.count(".preview"), 0);
}
