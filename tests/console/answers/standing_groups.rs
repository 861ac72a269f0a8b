//! Groups that stand at a record.

use std::time::Duration;

use serde_json::json;

use super::{write_aborted, write_aged, write_transactions};
use crate::browser::Browser;
use crate::groups::fixtures::{column, commit, committed, leave_static_member, page_of, topic_with};
use crate::site::Site;

const PLACES: &str = "[aria-label='Next records'] tbody td:first-child";

#[test(long, needs_tools)]
fn each_record_at_which_a_group_stands_is_named_and_exactly_one_is_skipped() {
    let site = Site::single_with(&[
        "--set=group.consumer.max.session.timeout.ms=900000",
        "--set=group.consumer.session.timeout.ms=900000",
    ]);
    topic_with(&site, "orders", 4, 1);
    commit(&site, "billing", "orders", 0);
    leave_static_member(&site, "billing", "orders", "worker-7");
    for (partition, record) in [(0, ("good", 1)), (1, ("fine", 2)), (2, ("poison", 3))] {
        write_aged(&site, "orders", partition, &[record]);
    }
    topic_with(&site, "payments", 1, 0);
    write_transactions(&site, "payments", &["paid"]);
    leave_static_member(&site, "ledger", "payments", "worker-8");
    write_transactions(&site, "payments", &["bad", "later"]);
    // Both offsets are those of markers.
    commit(&site, "crashed", "payments", 1);
    commit(&site, "done", "payments", 5);
    topic_with(&site, "fresh", 2, 1);
    leave_static_member(&site, "starter", "fresh", "worker-9");
    write_aged(&site, "fresh", 1, &[("never committed", 0)]);

    let kinds = |group| column(&page_of(&site.http(), "/group", group)["findings"], "kind").to_string();
    assert_eq!(kinds("billing"), "[]");
    let mut browser = Browser::at(&site);
    testkit::pass_time(Duration::from_secs(90), "the time after which a partition counts as stuck");
    let standing = || column(&site.http().json("/")["standing_groups"], "id").to_string();
    assert_eventually!(["billing", "ledger", "crashed"].iter().all(|id| standing().contains(id)), "{}", standing());
    assert_eventually!(kinds("starter").contains("stuck"), "{}", kinds("starter"));
    assert!(!standing().contains("done") && kinds("done") == "[]", "a marker is no record");

    browser.open("/ui/");
    browser.click("billing");
    browser.sees("worker-7");
    browser.sees("stands still in 3 partitions");
    assert_eq!(browser.texts(PLACES), ["orders / 2 / 0", "orders / 1 / 0", "orders / 0 / 1"]);
    browser.sees("poison");
    browser.look("a member that stands still");
    browser.click("Skip");
    browser.sees("Stop the members");

    browser.open("/ui/group?id=ledger");
    browser.click("payments / 0 / 2");
    browser.sees("bad");
    skip_the_record_of_a_stopped_group(&site, &mut browser);
}

fn skip_the_record_of_a_stopped_group(site: &Site, browser: &mut Browser) {
    browser.open("/ui/groups");
    browser.sees("crashed Stands still");
    browser.click("crashed");
    assert_eq!(browser.texts(PLACES), ["payments / 0 / 2"]);
    assert!(!browser.text().contains("delete the group"));
    browser.click("Skip");
    let form = browser.path();
    browser.sees("bad");
    browser.apply("Skip record");
    assert_eq!(committed(site, "crashed", "payments"), [3]);
    assert_eq!(browser.texts(PLACES), ["payments / 0 / 4"]);
    browser.open(&form);
    browser.sees("is not that of the group's next record");
}

#[test]
fn the_next_record_is_found_among_many_partitions_and_behind_a_large_aborted_transaction() {
    let site = Site::single();
    let named = |group| page_of(&site.http(), "/group", group)["findings"][0]["records"].take();
    topic_with(&site, "many", 60, 0);
    (0..60).for_each(|partition| match partition {
        57 => write_aged(&site, "many", partition, &[("bad", 9)]),
        _ => write_aged(&site, "many", partition, &[("good", 1); 3]),
    });
    commit(&site, "wide", "many", 0);
    let partitions = column(&named("wide"), "partition");
    assert_eq!((partitions.as_array().unwrap().len(), &partitions[0]), (60, &json!(57)));

    topic_with(&site, "payments", 1, 0);
    write_aborted(&site, "payments", 4000);
    write_transactions(&site, "payments", &["bad"]);
    commit(&site, "ledger", "payments", 0);
    assert_eq!(column(&named("ledger"), "offset"), json!([0, 4001]));
    let skip = json!({"group": "ledger", "topic": "payments", "partition": 0, "offset": 4001});
    site.http().act("skip-record", skip).ok();
    assert_eq!(committed(&site, "ledger", "payments"), [4002]);
}
