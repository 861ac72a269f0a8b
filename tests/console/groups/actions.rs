//! Tests of the actions on groups: their previews are true, and their commands do the same.

use serde_json::{Value, json};

use super::fixtures::{column, commit, committed, fill_queue, leave_static_member, page_of, topic_with};
use crate::site::Site;

/// Returns the result of the action `name` with only a preview.
#[track_caller]
fn preview(site: &Site, name: &str, values: &Value) -> Value {
    let mut values = values.clone();
    values["preview"] = json!(true);
    site.http().act(name, values).ok()
}

#[test]
fn each_target_of_a_reset_does_what_its_preview_and_its_command_say() {
    let site = Site::single();
    let group = "-it's a/b?c";
    topic_with(&site, "t", 2, 10);
    let rows = [
        (json!({"to": "earliest"}), 0, false),
        (json!({"to": "latest", "topics": ["t:0", "t:1"]}), 10, false),
        (json!({"to": "offset", "value": 99}), 10, true),
        (json!({"to": "shift", "value": "-3", "topics": ["t"]}), 1, true),
        (json!({"to": "time", "value": "2001-01-01 10:00"}), 0, false),
        (json!({"to": "duration", "value": "1h"}), 0, false),
        (json!({"to": "list", "offsets": "t,0,7\nt,1,0"}), 7, false),
    ];
    for (mut values, expected, has_warning) in rows {
        values["group"] = json!(group);
        commit(&site, group, "t", 4);
        let previewed = preview(&site, "reset-offsets", &values);
        let plan = &previewed["plan"];
        assert_eq!(column(&plan["partitions"], "new_offset"), json!([expected, 0]), "{values}");
        let effect = json!([0.max(expected - 4), 0.max(4 - expected)]);
        assert_eq!(json!([plan["skipped_records"], plan["repeated_records"]]), effect, "{values}");
        assert_eq!(plan["warnings"] != json!([]), has_warning, "{plan}");
        assert_eq!(committed(&site, group, "t"), [4, 0], "a preview changes nothing");
        site.shell(previewed["command"].as_str().unwrap());
        assert_eq!(committed(&site, group, "t"), [expected, 0], "{previewed}");
        commit(&site, group, "t", 4);
        site.http().act("reset-offsets", values).ok();
        assert_eq!(committed(&site, group, "t"), [expected, 0]);
    }
    for (values, status, parameter) in [
        (json!({"group": group, "to": "time", "value": "noon"}), 400, json!("value")),
        (json!({"group": group, "to": "offset", "value": -1}), 400, json!("value")),
        (json!({"group": group, "to": "latest", "value": 5}), 400, json!("value")),
        (json!({"group": group, "to": "latest", "topics": ["t:x"]}), 400, json!("topics")),
        (json!({"group": group, "to": "list", "offsets": "t,0"}), 400, json!("offsets")),
        (json!({"group": group, "to": "latest", "topics": ["missing"]}), 404, Value::Null),
        (json!({"group": "misspelled", "to": "latest", "topics": ["t"]}), 404, Value::Null),
    ] {
        let response = site.http().act("reset-offsets", values);
        assert_eq!(
            (response.status, &response.json()["error"]["parameter"]),
            (status, &parameter),
            "{}",
            response.text
        );
    }
}

#[test]
fn a_member_blocks_changes_until_it_is_removed() {
    let site = Site::single();
    let http = site.http();
    topic_with(&site, "read", 1, 3);
    topic_with(&site, "former", 1, 3);
    commit(&site, "..", "former", 1);
    leave_static_member(&site, "..", "read", "one 1");
    for (name, mut values) in [
        ("reset-offsets", json!({"group": "..", "to": "latest"})),
        ("delete-offsets", json!({"group": "..", "topic": "read"})),
        ("delete-group", json!({"group": ".."})),
    ] {
        values["preview"] = json!(true);
        let response = http.act(name, values);
        assert!(response.status == 409 && response.text.contains("Stop the members"), "{name}: {}", response.text);
    }
    assert_eq!(http.act("remove-member", json!({"group": "..", "instance_id": "other"})).status, 404);

    let run_command =
        |name: &str, values: Value| site.shell(preview(&site, name, &values)["command"].as_str().unwrap());
    run_command("delete-offsets", json!({"group": "..", "topic": "former"}));
    assert_eq!((committed(&site, "..", "former"), committed(&site, "..", "read")), (vec![], vec![1]));
    run_command("remove-member", json!({"group": "..", "instance_id": "one 1"}));
    assert_eq!(page_of(&http, "/group", "..")["member_count"], 0);
    run_command("delete-group", json!({"group": ".."}));
    assert_eq!(http.json("/groups")["groups"], json!([]));
}

#[test]
fn the_offsets_of_a_queue_are_reset_and_deleted() {
    let site = Site::single();
    let http = site.http();
    fill_queue(&site, "workers", "jobs");
    let plan = http.act("reset-offsets", json!({"group": "workers", "to": "earliest"})).ok()["plan"].take();
    assert_eq!(
        (&plan["repeated_records"], &page_of(&http, "/queue", "workers")["lag_records"]),
        (&json!(2), &json!(5))
    );
    http.act("delete-offsets", json!({"group": "workers", "topic": "jobs"})).ok();
    assert_eq!(page_of(&http, "/queue", "workers")["topics"], json!([]));
    http.act("delete-group", json!({"group": "workers"})).ok();
    assert_eq!(http.json("/queues")["queues"], json!([]));
}
