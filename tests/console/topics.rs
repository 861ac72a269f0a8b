//! The pages and actions about topics.

use harness::batch::{self, Identity, Record};
use harness::calls::commit_request;
use harness::connection::Connection;
use harness::{signal, unique};
use rustix::process::Signal;
use serde_json::{Value, json};
use testkit::wait_until;

use crate::browser::Browser;
use crate::site::{Http, Site};

/// Drives each page and each action about topics once.
pub fn tour(site: &Site, browser: &mut Browser) {
    let (name, copy) = (unique("orders"), unique("orders-test"));
    browser.open("/ui/topics");
    browser.click("Create topic");
    browser.fill("Name", &name);
    browser.fill("Partitions", "1");
    browser.fill("Settings", "cleanup.policy=compact,delete");
    browser.apply("Create topic");
    browser.sees("No records");
    site.ottla(&["produce", &name, "--keys"], b"a:1\nb:2\nc:3\n");
    site.ottla(&["consume", &name, "--group", &unique("billing"), "--from", "beginning", "-n", "1"], b"");
    browser.click("Overview");
    browser.sees("Compaction keeps the last record of each key.");
    browser.click("Clients");
    browser.sees("billing");

    browser.click("Settings");
    browser.click("Change");
    browser.fill("Set", "retention.ms=3600000");
    browser.sees("Retention will delete records older than 1 hour.");
    browser.look("alter-topic");
    browser.apply("Change settings");
    browser.sees("1 hour");

    browser.click("Partitions");
    browser.click("Delete records");
    browser.fill("Before", "2");
    browser.sees("unread by 1 group");
    browser.look("delete-records");
    browser.apply("Delete records");
    browser.click("Add partitions");
    browser.fill("Partitions", "2");
    browser.sees("About 50 % of the keys");
    browser.apply("Add partitions");
    wait_until("all nodes have the partitions", || ends(site, &name) == [(2, 3), (0, 0)]);

    browser.click("Overview");
    browser.click("Fork");
    browser.fill("New name", &copy);
    browser.apply("Fork topic");
    browser.click("Delete");
    browser.sees("can be undeleted for 1 day");
    browser.apply("Delete topic");
    browser.click("Deleted topics");
    browser.sees(&copy);
    // The latest deletion is the first row.
    browser.click("Undelete");
    browser.apply("Undelete topic");
    wait_until("the copy is back", || ends(site, &copy) == [(2, 3), (0, 0)]);
    browser.click("Delete");
    browser.apply("Delete topic");
    browser.click("Deleted topics");
    browser.click("Discard");
    browser.apply("Discard topic");
    wait_until("the copy is discarded", || {
        !names(&site.json(&["topic", "list", "--deleted"])).contains(&copy.as_str())
    });
}

/// Returns the first offset and the end of each partition, as the command line reports them.
fn ends(site: &Site, topic: &str) -> Vec<(i64, i64)> {
    if !names(&site.json(&["topic", "list"])).contains(&topic) {
        return Vec::new();
    }
    let ends = |one: &Value| (one["earliest"].as_i64().unwrap_or(-1), one["latest"].as_i64().unwrap_or(-1));
    site.json(&["topic", "describe", topic])[0]["partitions"].as_array().unwrap().iter().map(ends).collect()
}

fn names(topics: &[Value]) -> Vec<&str> {
    topics.iter().map(|topic| topic["name"].as_str().unwrap()).collect()
}

fn listed(http: &Http, query: &str) -> String {
    names(http.json(&format!("/topics{query}"))["topics"].as_array().unwrap()).join(" ")
}

/// Returns the response to the preview of an action.
fn preview(http: &Http, action: &str, mut values: Value) -> Value {
    values["preview"] = true.into();
    http.act(action, values).ok()
}

fn produce(connection: &mut Connection, topic: &str, count: usize) {
    connection.produce(topic, 0, batch::encode(Identity::NONE, &vec![Record::of("value"); count])).unwrap();
}

fn commit(connection: &mut Connection, group: &str, topic: &str, offset: i64) {
    wait_until("the offset is committed", || {
        connection.call(0, &kafka_protocol::messages::FindCoordinatorRequest::default());
        connection.call(8, &commit_request(group, topic, 0, offset)).topics[0].partitions[0].error_code == 0
    });
}

#[test]
fn the_pages_show_what_topics_hold_and_who_uses_them() {
    let site = Site::single_with(&["--set", "offsets.topic.num.partitions=1", "--set", "log.retention.hours=48"]);
    let (http, mut connection) = (site.http(), Connection::open(&site.nodes[0]).named("<b>shop</b>"));
    assert!(http.get("/ui/topics").text.contains("No topics yet"));
    connection.create_topic_with("Audit", 1, &[("cleanup.policy", "compact")]);
    connection.create_topic("orders", 1);
    connection.create_topic("wide", 3);
    produce(&mut connection, "orders", 5);
    commit(&mut connection, "<i>billing</i>", "orders", 2);
    commit(&mut connection, "elsewhere", "wide", 0);

    assert_eq!(listed(&http, ""), "Audit orders wide");
    assert_eq!(listed(&http, "?order=size&limit=1"), "orders");
    assert_eq!(listed(&http, "?order=partitions&limit=2&page=2"), "orders");
    assert_eq!(listed(&http, "?name=aUD"), "Audit");
    assert_eq!(listed(&http, "?name=offsets&internal=true"), "__consumer_offsets");
    assert_eq!(listed(&http, "?problems=true"), "");
    let (row, bytes) = (&http.json("/topics?name=orders")["topics"][0], site.nodes[0].log_bytes("orders", 0));
    assert_eq!(json!([row["records"], row["size_bytes"], row["retention"]]), json!([5, bytes, "2 days"]));

    let orders = http.json("/topics/orders");
    assert_eq!(json!([orders["health"], orders["records"], orders["compaction"]]), json!(["healthy", 5, null]));
    assert_eq!(orders["retention"]["text"], "Records are deleted after 2 days.");
    let compaction = http.json("/topics/Audit")["compaction"].to_string();
    assert!(compaction.contains("segment.ms (7 days)"), "{compaction}");
    let last = http.json("/topics/wide/partitions?limit=2&page=2");
    assert_eq!(json!([last["partitions"][0]["partition"], last["paging"]["total"]]), json!([2, 3]));
    let first = &http.json("/topics/Audit/settings")["settings"][0];
    assert_eq!(json!([first["key"], first["source"]]), json!(["cleanup.policy", "topic"]));

    let clients = http.json("/topics/orders/clients");
    assert_eq!(json!([clients["paging"]["total"], clients["groups"][0]["lag"]]), json!([1, 3]), "{clients}");
    assert_eq!(clients["writers"]["connections"][0]["client_id"], "<b>shop</b>");
    assert_eq!(clients["readers"]["total"], 0);
    let page = http.get("/ui/topics/orders/clients").text;
    assert!(page.contains("&lt;b&gt;shop") && page.contains("&lt;i&gt;billing") && !page.contains("<b>shop"), "{page}");

    assert_eq!(http.get("/ui/topics/missing/settings").status, 404);
    assert_eq!(http.get(&format!("/ui/topics/{}", "x".repeat(250))).status, 400);
    assert_eq!(listed(&http, ""), "Audit orders wide", "a page creates no topic");
}

#[test]
fn each_shown_command_does_what_its_action_does() {
    let site = Site::single();
    let (http, mut connection) = (site.http(), Connection::open(&site.nodes[0]));
    // The second name could be taken for an option.
    let outcomes = ["by-action", "-by-command"].map(|topic| {
        let run = |action: &str, values: Value| match topic {
            "by-action" => drop(http.act(action, values).ok()),
            _ => drop(site.shell(preview(&http, action, values)["command"].as_str().unwrap())),
        };
        let (copy, back) = (format!("{topic}-copy"), format!("{topic}-back"));
        run("create-topic", json!({"topic": topic, "partitions": 2, "settings": ["segment.ms=60000", "flush.ms=9"]}));
        produce(&mut connection, topic, 5);
        run("alter-topic", json!({"topic": topic, "set": ["retention.bytes = -1"], "unset": ["flush.ms"]}));
        run("add-partitions", json!({"topic": topic, "partitions": 3}));
        run("delete-records", json!({"topic": topic, "partition": 0, "before": "2"}));
        run("fork-topic", json!({"topic": topic, "new_name": copy, "until": "2100-01-01", "settings": ["flush.ms=7"]}));
        run("delete-topic", json!({"topic": copy}));
        run("undelete-topic", json!({"topic": copy, "new_name": back}));
        run("delete-topic", json!({"topic": topic}));
        connection.create_topic(topic, 1);
        run("discard-topic", json!({"topic": topic}));
        assert_eq!(http.json(&format!("/topics/{topic}"))["partitions"], 1, "the namesake stays");
        run("delete-topic", json!({"topic": topic, "keep_nothing": true}));
        let (partitions, all) = (http.json(&format!("/topics/{back}/partitions")), format!("/topics/{back}/settings"));
        let all = http.json(&all)["settings"].as_array().unwrap().clone();
        let own = all.iter().filter(|one| one["source"] == "topic").map(|one| json!([one["key"], one["value"]]));
        let first = &partitions["partitions"][0];
        json!([partitions["paging"]["total"], first["earliest"], first["latest"], Vec::from_iter(own)])
    });
    let expected = json!([3, 2, 5, [["flush.ms", "7"], ["retention.bytes", "-1"], ["segment.ms", "60000"]]]);
    assert_eq!(outcomes, [expected.clone(), expected]);
    assert_eq!(listed(&http, ""), "-by-command-back by-action-back");
    assert_eq!(http.json("/deleted-topics")["topics"], json!([]));
}

#[test]
fn previews_tell_what_is_lost_and_change_nothing() {
    let site = Site::single_with(&["--set", "offsets.topic.num.partitions=1", "--set", "log.retention.hours=1"]);
    let (http, mut connection) = (site.http(), Connection::open(&site.nodes[0]));
    connection.create_topic_with("t", 1, &[("retention.ms", "-1"), ("file.delete.delay.ms", "7200000")]);
    let old = batch::at(1_000, &batch::encode(Identity::NONE, &vec![Record::of("old"); 3]));
    connection.produce("t", 0, old).unwrap();
    produce(&mut connection, "t", 2);
    commit(&mut connection, "g", "t", 2);
    let before = site.json(&["topic", "describe", "--configs"]);
    let warns = |action: &str, values: Value, words: &str| {
        let warnings = preview(&http, action, values)["plan"]["warnings"].to_string();
        assert!(warnings.contains(words), "{action}: {warnings}");
    };
    warns("create-topic", json!({"topic": "new"}), "[]");
    warns("alter-topic", json!({"topic": "t", "set": ["retention.ms=86400000"]}), "deletes up to 3 records");
    warns("alter-topic", json!({"topic": "t", "unset": ["retention.ms"]}), "older than 1 hour. That deletes up to 3");
    warns("alter-topic", json!({"topic": "t", "set": ["retention.bytes=1000000"]}), "There are none at present");
    warns("alter-topic", json!({"topic": "t", "set": ["cleanup.policy=compact"]}), "Compaction will delete");
    warns("alter-topic", json!({"topic": "t", "set": ["segment.ms=1000"]}), "[]");
    warns("add-partitions", json!({"topic": "t", "partitions": 4}), "About 75 % of the keys");
    warns("delete-records", json!({"topic": "t", "partition": 0, "before": "3"}), "unread by 1 group");
    let values = json!({"topic": "t", "new_name": "u", "until": "@5000", "settings": ["retention.ms=60000"]});
    warns("fork-topic", values, "Retention will empty 1 of 1 partition");
    warns("delete-topic", json!({"topic": "t", "keep_nothing": true}), "The deletion is final");
    let read = preview(&http, "delete-records", json!({"topic": "t", "partition": 0, "before": "2"}));
    assert_eq!(json!([read["plan"]["records"], read["plan"]["groups_behind"]]), json!([2, []]));
    let plan = &preview(&http, "delete-topic", json!({"topic": "t"}))["plan"];
    let facts = json!([plan["records"], plan["groups"][0]["id"], plan["connections"], plan["kept_for_ms"]]);
    assert_eq!(facts, json!([5, "g", 1, 7_200_000]));
    assert_eq!(site.json(&["topic", "describe", "--configs"]), before);
    http.act("produce", json!({"topic": "t", "value": "v"})).ok();
    assert_eq!(preview(&http, "delete-topic", json!({"topic": "t"}))["plan"]["connections"], 1, "not the console's");
}

#[test]
fn wrong_values_and_another_topic_of_the_name_are_refused() {
    let site = Site::single();
    let (http, mut connection) = (site.http(), Connection::open(&site.nodes[0]));
    connection.create_topic("t", 1);
    let id = http.json("/topics/t")["id"].clone();
    assert!(http.get("/ui/actions/delete-topic?topic=t").text.contains(id.as_str().unwrap()), "the form has the id");
    for _ in 0..2 {
        http.act("delete-topic", json!({"topic": "t"})).ok();
        connection.create_topic("t", 1);
    }
    connection.create_topic_with("compacted", 1, &[("cleanup.policy", "compact")]);
    let long = format!("a={}", "x".repeat(40_000));
    let cases = [
        ("create-topic", json!({"topic": "a/b"}), 400, "topic"),
        ("create-topic", json!({"topic": "t"}), 409, "topic"),
        ("create-topic", json!({"topic": "u", "partitions": -1}), 400, "partitions"),
        ("create-topic", json!({"topic": "u", "replication_factor": 2}), 400, "replication_factor"),
        ("create-topic", json!({"topic": "u", "settings": ["retention.ms"]}), 400, "settings"),
        ("create-topic", json!({"topic": "u", "settings": [long]}), 400, "settings"),
        ("alter-topic", json!({"topic": "t"}), 400, "set"),
        ("alter-topic", json!({"topic": "t", "set": ["retention.ms=soon"]}), 400, "set"),
        ("alter-topic", json!({"topic": "t", "unset": ["retention.sm"]}), 400, "unset"),
        ("add-partitions", json!({"topic": "t", "partitions": 1}), 400, "partitions"),
        ("delete-records", json!({"topic": "t", "partition": 1, "before": "end"}), 400, "partition"),
        ("delete-records", json!({"topic": "t", "partition": 0, "before": "1"}), 400, "before"),
        ("delete-records", json!({"topic": "compacted", "partition": 0, "before": "end", "preview": true}), 400, ""),
        ("fork-topic", json!({"topic": "t", "new_name": "u", "until": "soon"}), 400, "until"),
        ("undelete-topic", json!({"topic": "t", "id": id}), 409, "new_name"),
        ("undelete-topic", json!({"topic": "t", "new_name": "u"}), 409, ""),
        ("discard-topic", json!({"topic": "t"}), 409, ""),
        ("discard-topic", json!({"topic": "compacted"}), 404, ""),
        ("delete-topic", json!({"topic": "t", "id": "x"}), 400, "id"),
        ("delete-topic", json!({"topic": "t", "id": id}), 409, ""),
        ("delete-records", json!({"topic": "t", "id": id, "partition": 0, "before": "end"}), 409, ""),
        ("alter-topic", json!({"topic": "t", "id": id, "set": ["retention.ms=1"]}), 409, ""),
        ("add-partitions", json!({"topic": "t", "id": id, "partitions": 2}), 409, ""),
        ("fork-topic", json!({"topic": "t", "id": id, "new_name": "u"}), 409, ""),
    ];
    for (action, values, status, parameter) in cases {
        let response = http.act(action, values);
        let named = response.json()["error"]["parameter"].as_str().unwrap_or_default().to_owned();
        assert_eq!((response.status, named.as_str()), (status, parameter), "{action}: {}", response.text);
    }
    assert_eq!(listed(&http, ""), "compacted t");
    http.act("discard-topic", json!({"topic": "t", "id": id})).ok();
    let kept = http.json("/deleted-topics");
    assert!(kept["paging"]["total"] == 1 && kept["topics"][0]["id"] != id, "{kept}");
}

#[test(long)]
fn a_missing_right_or_a_frozen_node_hides_only_its_part() {
    let site = Site::three_with_logins();
    let http = site.http();
    http.act("create-topic", json!({"topic": "single", "partitions": 3, "replication_factor": 1})).ok();
    http.act("create-topic", json!({"topic": "alone", "partitions": 1, "replication_factor": 1})).ok();
    site.ottla(&["acl", "add", "--user", "nobody", "--do", "describe", "--topic", "single"], b"");
    let nobody = site.http_as("nobody");
    wait_until("all nodes know the ACL", || nobody.json("/topics")["topics"][0]["records"] == 0);
    assert_eq!(listed(&nobody, ""), "single");
    let seen = nobody.json("/topics/single");
    let parts =
        json!([seen["size_bytes"], seen["unknown_reasons"][0]["status"], seen["retention"]["unknown"]["status"]]);
    assert_eq!(parts, json!([null, 403, 403]), "{seen}");
    assert_eq!(nobody.act("delete-topic", json!({"topic": "single"})).status, 403);
    let plan = &preview(&nobody, "delete-topic", json!({"topic": "single"}))["plan"];
    assert!(plan["connections"].is_null() && plan["unknown_reasons"].to_string().contains("are left out"), "{plan}");
    assert!(!nobody.get("/ui/topics/single/clients").text.contains("No group reads"));

    assert!(!is_refreshing(&nobody, "/ui/topics/single"), "a missing right doesn't pass");

    signal(&site.nodes[2], Signal::STOP);
    let seen = http.json("/topics/single/partitions");
    let rows = seen["partitions"].as_array().unwrap();
    let (known, unknown): (Vec<&Value>, Vec<&Value>) = rows.iter().partition(|row| row["latest"] == 0);
    assert!(known.len() == 2 && known.iter().all(|row| row["health"] == "healthy"), "{seen}");
    // The controller may have fenced the node already.
    assert!(["unresponsive", "offline"].contains(&unknown[0]["health"].as_str().unwrap()), "{seen}");
    assert!(unknown[0]["size_bytes"].is_null() && seen["unknown_reasons"] != json!([]), "{seen}");
    assert!(is_refreshing(&http, "/ui/topics/single/partitions"));
}

#[test]
fn without_a_quorum_no_topic_with_replicas_is_healthy_and_silent_leaders_are_problems() {
    let mut site = Site::three_with_logins();
    let http = site.http();
    for (topic, replicas) in [("copied", 3), ("single", 1)] {
        http.act("create-topic", json!({"topic": topic, "partitions": 3, "replication_factor": replicas})).ok();
    }
    // Both stop before either is killed, so that the other one can't help to fence it.
    [1, 2].into_iter().for_each(|index| signal(&site.nodes[index], Signal::STOP));
    site.nodes[1..].iter_mut().for_each(|node| node.kill());
    let healths = |path: &str| -> Vec<Value> {
        http.json(path)["partitions"].as_array().unwrap().iter().map(|row| row["health"].clone()).collect()
    };
    wait_until("the node misses its controller", || {
        healths("/topics/copied/partitions") == ["unresponsive", "unresponsive", "unknown"]
    });
    assert_eq!(healths("/topics/single/partitions?problems=true"), ["unresponsive", "unresponsive"]);
    assert_eq!(listed(&http, "?problems=true"), "copied single");
    assert!(http.get("/ui/topics").text.contains("no contact with an active controller"));
}

#[test(long)]
fn a_reset_of_offsets_names_the_partition_without_a_leader() {
    let mut site = Site::three_with_logins();
    let http = site.http();
    http.act("create-topic", json!({"topic": "single", "partitions": 3, "replication_factor": 1})).ok();
    site.ottla(&["group", "reset", "readers", "--topic", "single", "--to-latest", "--execute"], b"");
    site.nodes[2].kill();
    let worst = || http.json("/topics/single/partitions")["partitions"][0].take();
    wait_until("the node is fenced", || worst()["health"] == "offline");
    // The group's coordinator may be moving too.
    wait_until("the group is served", || http.get("/api/v1/group?id=readers").status == 200);
    let refused = http.act("reset-offsets", json!({"group": "readers", "to": "earliest", "preview": true}));
    let named = format!("partition {} of topic `single` has no leader", worst()["partition"]);
    assert!(refused.status == 503 && refused.text.contains(&named), "{}", refused.text);
}

#[test]
fn the_page_after_an_action_has_the_figures_of_new_partitions_whose_leader_was_late() {
    let site = Site::three_with_logins();
    let http = site.http();
    http.act("create-topic", json!({"topic": "first", "partitions": 3, "replication_factor": 1})).ok();
    // The console then has a connection to each node, so no login gives the late one time to catch up.
    http.json("/topics/first");
    let cases = [
        ("create-topic", json!({"topic": "t", "partitions": 3, "replication_factor": 1}), 3),
        ("add-partitions", json!({"topic": "t", "partitions": 6}), 6),
    ];
    for (action, values, partitions) in cases {
        signal(&site.nodes[2], Signal::STOP);
        let seen = std::thread::scope(|scope| {
            let page = scope.spawn(|| {
                http.act(action, values).ok();
                http.json("/topics/t")
            });
            let has_them = |topic: &Value| topic["name"] == "t" && topic["partitions"] == partitions;
            wait_until("the first node has the change", || site.json(&["topic", "list"]).iter().any(has_them));
            signal(&site.nodes[2], Signal::CONT);
            page.join().unwrap()
        });
        assert_eq!(json!([seen["records"], seen["size_bytes"], seen["unknown_reasons"]]), json!([0, 0, []]), "{seen}");
    }
}

fn is_refreshing(http: &Http, path: &str) -> bool {
    http.get(path).text.contains("data-refresh-ms")
}
