//! Tests of the pages and actions for groups, queues and transactions.

mod actions;
pub mod fixtures;
mod transactions;
mod views;

use serde_json::json;

use crate::browser::Browser;
use crate::site::Site;
use fixtures::{commit, committed, fill_queue, leave_static_member, open_transaction, topic_with};

/// Drives each page and each action once.
pub fn tour(site: &Site, browser: &mut Browser) {
    tour_of_groups(site, browser);
    tour_of_queues(site, browser);
    tour_of_transactions(site, browser);
}

fn tour_of_groups(site: &Site, browser: &mut Browser) {
    let group = "<b>billing</b>/eu?x";
    topic_with(site, "invoices", 3, 120);
    topic_with(site, "refunds", 1, 7);
    commit(site, group, "invoices", 20);
    commit(site, group, "refunds", 2);
    commit(site, "audit", "refunds", 7);
    browser.open("/ui/groups");
    browser.fill("Search", "invoices");
    browser.click("Filter");
    browser.click(group);
    browser.sees("The group is up to 105 records behind and has no members.");
    assert_eq!(browser.count("main b"), 0, "the id is text");

    browser.click("Reset");
    browser.fill("Resume at", "shift");
    browser.fill("Value", "-5");
    browser.sees("reads 5 records again");
    browser.look("reset-offsets-preview");
    browser.apply("Reset offsets");
    assert_eq!(committed(site, group, "invoices"), [15, 0, 0]);
    browser.click("Delete offsets");
    browser.apply("Delete offsets");
    assert!(committed(site, group, "invoices").is_empty());
    browser.click("Delete group");
    browser.apply("Delete group");
    assert!(site.json(&["group", "list"]).iter().all(|listed| listed["group"] != group));

    leave_static_member(site, "mailers", "invoices", "mailer-1");
    browser.open("/ui/group?id=mailers");
    browser.sees("joined");
    browser.click("Remove");
    browser.apply("Remove member");
    assert_eq!(site.json(&["group", "describe", "mailers"])[0]["members"], json!([]));
}

fn tour_of_queues(site: &Site, browser: &mut Browser) {
    fill_queue(site, "thumbnailers", "images");
    browser.open("/ui/queues");
    browser.click("thumbnailers");
    browser.sees("Offset rejected by client.");
    browser.click("images / 0 / 0");
    browser.sees("record 0");
    site.ottla(
        &["group", "reset", "resizers", "--type", "share", "--topic", "images", "--to-latest", "--execute"],
        b"",
    );
    site.ottla(&["config", "alter", "--group", "resizers", "--unset", "errors.deadletterqueue.topic.name"], b"");
    browser.open("/ui/queue?id=resizers");
    browser.sees("Failed records are skipped without a trace");
}

fn tour_of_transactions(site: &Site, browser: &mut Browser) {
    topic_with(site, "ledger", 1, 2);
    open_transaction(site, "bookkeeper-1", "ledger");
    browser.open("/ui/transactions");
    browser.sees("bookkeeper-1");
    browser.open("/ui/actions/abort-hanging-transaction?topic=ledger&partition=0&start_offset=2");
    browser.sees("it belongs to `bookkeeper-1`");
    browser.open("/ui/actions/abort-transaction?transactional_id=bookkeeper-1");
    browser.apply("Abort transaction");
    assert!(site.json(&["txn", "list", "--topic", "ledger"]).is_empty());
}
