//! Tests of the page of transactions, and of both kinds of aborts.

use std::fs;

use serde_json::json;

use super::fixtures::{column, open_transaction, topic_with};
use crate::site::Site;

/// Gives the first partition of each topic in `to` the records of `from`. Open transactions are hanging in the copies.
fn copy_log(site: &mut Site, from: &str, to: &[&str]) {
    let node = &mut site.nodes[0];
    assert!(node.stop().success());
    let files = |topic: &str| {
        let all = fs::read_dir(node.partition_dir(topic, 0)).unwrap().map(Result::unwrap);
        all.filter(|file| file.file_name() != "partition.metadata")
    };
    for topic in to {
        files(topic).for_each(|file| fs::remove_file(file.path()).unwrap());
        for file in files(from) {
            fs::copy(file.path(), node.partition_dir(topic, 0).join(file.file_name())).unwrap();
        }
    }
    node.start_again_there();
}

#[test]
fn open_and_hanging_transactions_are_told_apart_and_aborted() {
    let mut site = Site::single();
    topic_with(&site, "ledger", 2, 2);
    topic_with(&site, "stuck-1", 1, 0);
    topic_with(&site, "stuck-2", 1, 0);
    open_transaction(&site, "<i>a/b", "ledger");
    copy_log(&mut site, "ledger", &["stuck-1", "stuck-2"]);
    open_transaction(&site, "younger", "ledger");
    let http = site.http();
    let list = http.json("/transactions");
    let rows = &list["transactions"];
    assert_eq!(column(rows, "transactional_id"), json!(["<i>a/b", null, null, "younger"]), "{list}");
    assert_eq!(column(rows, "status"), json!(["open", "hanging", "hanging", "open"]));
    assert_eq!((column(rows, "held_records"), &list["held_records"]), (json!([6, 3, 3, 3]), &json!(12)));
    let page = http.get("/ui/transactions").text;
    assert!(page.contains("2 hanging transactions") && !page.contains("<i>"), "{page}");

    let hanging = |topic: &str, start: i64, preview: bool| {
        http.act(
            "abort-hanging-transaction",
            json!({"topic": topic, "partition": 0, "start_offset": start, "preview": preview}),
        )
    };
    assert_eq!((hanging("ledger", 2, false).status, hanging("stuck-1", 3, false).status), (409, 404));
    hanging("stuck-1", 2, false).ok();
    site.shell(hanging("stuck-2", 2, true).ok()["command"].as_str().unwrap());
    let open =
        |id: &str, preview: bool| http.act("abort-transaction", json!({"transactional_id": id, "preview": preview}));
    open("younger", false).ok();
    site.shell(open("<i>a/b", true).ok()["command"].as_str().unwrap());
    assert_eq!(http.json("/transactions")["transactions"], json!([]));
    assert_eq!((open("younger", false).status, open("never", false).status), (409, 404));
}
