//! Confirmations do what their previews have shown, or nothing.

use serde_json::json;

use crate::browser::Browser;
use crate::groups::fixtures::{commit, committed, fill_queue, topic_with};
use crate::site::Site;

#[test(needs_tools)]
fn an_action_does_what_it_has_previewed_or_is_refused() {
    let site = Site::single();
    let mut browser = Browser::at(&site);
    topic_with(&site, "orders", 1, 10);
    commit(&site, "billing", "orders", 4);
    browser.open("/ui/actions/reset-offsets?group=billing&to=shift&value=1");
    browser.sees("skips 1 record");
    site.http().act("reset-offsets", json!({"group": "billing", "to": "shift", "value": 1})).ok();
    browser.click("Reset offsets");
    browser.sees("Check a new preview");
    assert_eq!(committed(&site, "billing", "orders"), [5]);

    browser.open("/ui/actions/reset-offsets?group=billing&to=latest");
    browser.sees("skips 5 records");
    site.ottla(&["produce", "orders"], b"after the preview\n");
    browser.apply("Reset offsets");
    assert_eq!(committed(&site, "billing", "orders"), [10]);

    browser.open("/ui/actions/delete-records?topic=orders&partition=0&before=end");
    browser.sees("up to 11 records");
    site.ottla(&["produce", "orders"], b"kept\n");
    browser.apply("Delete records");
    assert_eq!(site.ottla(&["consume", "orders"], b""), "kept\n");

    topic_with(&site, "reborn", 1, 3);
    browser.open("/ui/actions/delete-records?topic=reborn&partition=0&before=2");
    browser.sees("up to 2 records");
    site.ottla(&["topic", "delete", "reborn", "--now"], b"");
    topic_with(&site, "reborn", 1, 3);
    browser.click("Delete records");
    browser.sees("re-created, so nothing was changed");
    assert_eq!(site.json(&["consume", "reborn"]).len(), 3);

    a_time_without_an_offset_is_local_and_the_first_click_acts(&site, &mut browser);
    a_new_topic_gets_its_retention(&site, &mut browser);
}

/// The browser is 5.5 hours ahead of UTC.
fn a_time_without_an_offset_is_local_and_the_first_click_acts(site: &Site, browser: &mut Browser) {
    site.ottla(&["topic", "create", "hours", "--config", "retention.ms=-1"], b"");
    // Each hour of 2020-01-01 in UTC.
    let line = |hour: i64| format!("{}\n", json!({"value": "x", "timestamp": 1_577_836_800_000 + hour * 3_600_000}));
    site.ottla(&["produce", "hours", "--input", "json"], String::from_iter((0..24).map(line)).as_bytes());
    commit(site, "clock", "hours", 0);
    browser.open("/ui/actions/reset-offsets?group=clock&to=time");
    browser.sees("A time without an offset is in the zone that the console shows.");
    browser.fill("Value", "2020-01-01 12:30");
    browser.sees("skips 7 records");
    browser.apply("Reset offsets");
    assert_eq!(committed(site, "clock", "hours"), [7]);
}

fn a_new_topic_gets_its_retention(site: &Site, browser: &mut Browser) {
    browser.open("/ui/actions/create-topic");
    browser.fill("Name", "brief");
    browser.sees("Retention 7 d");
    browser.fill("Retention", "36h");
    browser.sees("retention.ms=129600000");
    browser.apply("Create topic");
    assert!(site.http().json("/topics/brief/settings").to_string().contains("129600000"));
}

#[test]
fn a_program_confirms_a_preview_once() {
    let site = Site::single();
    topic_with(&site, "orders", 1, 10);
    commit(&site, "billing", "orders", 4);
    let mut values = json!({"group": "billing", "to": "shift", "value": 1, "preview": true});
    values["previewed"] = site.http().act("reset-offsets", values.clone()).ok()["previewed"].take();
    values["preview"] = json!(false);
    let status = |values| site.http().act("reset-offsets", values).status;
    let mut changed = values.clone();
    changed["value"] = json!(2);
    assert_eq!([changed, values.clone(), values].map(status), [409, 200, 409]);
    assert_eq!(committed(&site, "billing", "orders"), [5]);
}

#[test]
fn no_action_on_a_group_is_confirmed_after_one_of_its_topics_was_re_created() {
    let site = Site::single();
    let is_refused = |action: &str, mut values: serde_json::Value, re_create: &dyn Fn()| {
        values["preview"] = json!(true);
        values["previewed"] = site.http().act(action, values.clone()).ok()["previewed"].take();
        values["preview"] = json!(false);
        re_create();
        site.http().act(action, values).status == 409
    };
    let fill = || {
        topic_with(&site, "orders", 1, 10);
        commit(&site, "billing", "orders", 4);
    };
    let refill = || {
        site.ottla(&["topic", "delete", "orders", "--now"], b"");
        fill();
    };
    fill();
    assert!(is_refused("delete-offsets", json!({"group": "billing", "topic": "orders"}), &refill));
    assert!(is_refused("delete-group", json!({"group": "billing"}), &refill));

    fill_queue(&site, "workers", "jobs");
    let other_letters = || {
        site.ottla(&["topic", "delete", "dlq.jobs", "--now"], b"");
        site.ottla(&["topic", "create", "dlq.jobs", "--config", "errors.deadletterqueue.group.enable=true"], b"");
        site.ottla(&["consume", "jobs", "--queue", "workers", "--ack", "reject", "--max", "2"], b"");
        assert_eventually!(site.json(&["consume", "dlq.jobs"]).len() == 2, "the letters are missing");
    };
    assert!(is_refused("redrive", json!({"group": "workers"}), &other_letters));
    assert_eq!(site.json(&["consume", "jobs"]).len(), 5);
}
