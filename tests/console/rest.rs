//! Producing as with Confluent's REST proxy, by the examples and error codes of its API reference.

use serde_json::{Value, json};

use crate::site::{ACLS, Http, Response, Site};

fn v2(http: &Http, path: &str, format: &str, body: &str) -> Response {
    let media_type = format!("application/vnd.kafka.{format}.v2+json; charset=utf-8");
    http.send("POST", &format!("/topics/{path}"), &[("Content-Type", &media_type)], body.as_bytes())
}

fn cluster_id(http: &Http) -> String {
    http.get("/v3/clusters").ok()["data"][0]["cluster_id"].as_str().unwrap().to_owned()
}

fn v3(http: &Http, cluster: &str, topic: &str, body: &str) -> Response {
    let path = format!("/v3/clusters/{cluster}/topics/{topic}/records");
    http.send("POST", &path, &[("Content-Type", "application/json")], body.as_bytes())
}

fn reports(response: &Response) -> Vec<Value> {
    assert_eq!(response.status, 200, "{}", response.text);
    response.text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn codes(response: &Response) -> (u16, u64) {
    (response.status, response.json()["error_code"].as_u64().unwrap_or_default())
}

#[test]
fn version_2_stores_each_format_where_the_java_client_would() {
    let site = Site::single();
    let http = site.http();
    site.ottla(&["topic", "create", "t", "--partitions", "7"], b"");
    let exact = r#"{"records": [{"key": {"id": 9007199254740993}, "value": [1.10, 1e400, "a b"], "partition": 3}]}"#;
    let response = v2(&http, "t", "json", exact);
    assert_eq!(response.header("Content-Type"), Some("application/vnd.kafka.v2+json"));
    let offsets = json!([{"partition": 3, "offset": 0, "error_code": null, "error": null}]);
    assert_eq!(response.ok(), json!({"offsets": offsets, "key_schema_id": null, "value_schema_id": null}));
    let binary = r#"{"records": [{"value": "/wA=", "headers": [{"key": "h", "value": "dg=="}]}, {"value": null}]}"#;
    assert_eq!(v2(&http, "t/partitions/3", "binary", binary).ok()["offsets"][1]["offset"], 2);
    let stored = site.json(&["consume", "t", "--partition", "3"]);
    assert_eq!([&stored[0]["key"], &stored[0]["value"]], [r#"{"id":9007199254740993}"#, r#"[1.10,1e400,"a b"]"#]);
    assert_eq!(
        (&stored[1]["value_base64"], &stored[1]["headers"]),
        (&json!("/wA="), &json!([{"key": "h", "value": "v"}]))
    );
    assert_eq!((stored.len(), &stored[2]["value"]), (3, &Value::Null));

    // Kafka's UtilsTest has the hash of this key. The next request must see partitions that were just added.
    let place = || v2(&http, "t", "text", r#"{"records": [{"key": "foobar", "value": "v"}]}"#).ok();
    assert_eq!(place()["offsets"][0]["partition"], (-790_332_482 & i32::MAX) % 7);
    http.act("add-partitions", json!({"topic": "t", "partitions": 11})).ok();
    assert_eq!(place()["offsets"][0]["partition"], (-790_332_482 & i32::MAX) % 11);

    // A missing topic is created as for any producer, also after its deletion.
    for _ in 0..2 {
        assert_eq!(v2(&http, "new", "text", r#"{"records": [{"value": "v"}]}"#).ok()["offsets"][0]["offset"], 0);
        site.ottla(&["topic", "delete", "new", "--yes"], b"");
    }
}

#[test]
fn version_3_reports_on_each_of_several_records() {
    let site = Site::single();
    let http = site.http();
    site.ottla(&["topic", "create", "t", "--partitions", "2", "--config", "max.message.bytes=1000"], b"");
    let cluster = cluster_id(&http);
    let full = r#"{"partition_id": 1, "headers": [{"name": "Header-1", "value": "SGVhZGVyLTE="}, {"name": "none"}],
        "key": {"type": "BINARY", "data": "Zm9vYmFy"}, "value": {"type": "JSON", "data": {"foo": "bar"}},
        "timestamp": "2021-02-05T19:14:42Z"}"#;
    let text = |data: &str| json!({"partition_id": 1, "value": {"type": "STRING", "data": data}}).to_string();
    let reports = reports(&v3(&http, &cluster, "t", &format!("{full}{}\n{}", text(&"x".repeat(2000)), text("last"))));
    let expected = json!({
        "error_code": 200, "cluster_id": cluster, "topic_name": "t", "partition_id": 1, "offset": 0,
        "timestamp": "2021-02-05T19:14:42.000Z",
        "key": {"type": "BINARY", "size": 6}, "value": {"type": "JSON", "size": 13},
    });
    assert_eq!(reports[0], expected);
    assert_eq!([&reports[1]["error_code"], &reports[2]["error_code"], &reports[2]["offset"]], [413, 200, 1]);
    let stored = site.json(&["consume", "t"]);
    assert_eq!(stored.iter().map(|record| &record["value"]).collect::<Vec<_>>(), [r#"{"foo":"bar"}"#, "last"]);
    assert_eq!(stored[0]["headers"], json!([{"key": "Header-1", "value": "Header-1"}, {"key": "none", "value": null}]));
    assert_eq!(stored[0]["timestamp"], 1_612_552_482_000_i64);

    let large = json!({"records": [{"value": "x".repeat(2000)}]}).to_string();
    let refused = &v2(&http, "t", "text", &large).ok()["offsets"][0];
    assert_eq!((&refused["error_code"], &refused["offset"]), (&json!(1), &Value::Null));
}

#[test]
fn a_request_with_an_invalid_record_writes_nothing() {
    let site = Site::single_with(&["--set", "auto.create.topics.enable=false"]);
    let http = site.http();
    site.ottla(&["topic", "create", "t"], b"");
    let after_valid = |record: &str| format!(r#"{{"records": [{{"value": "dg=="}}, {record}]}}"#);
    for (path, format, body, expected) in [
        ("t", "binary", after_valid(r#"{"value": "!"}"#), (422, 422)),
        ("t", "text", after_valid(r#"{"value": 1}"#), (422, 422)),
        ("t", "json", after_valid(r#"{"valeu": 1}"#), (422, 422)),
        ("t", "json", after_valid(r#"{"headers": [{"key": "h", "value": "!"}]}"#), (422, 422)),
        ("t", "json", after_valid(r#"{"partition": 1}"#), (404, 40402)),
        ("t", "json", after_valid(r#"{"partition": -1}"#), (404, 40402)),
        ("t/partitions/0", "json", after_valid(r#"{"partition": 1}"#), (422, 422)),
        ("t/partitions/9", "json", after_valid("{}"), (404, 40402)),
        ("t", "json", after_valid("[1, 2, 0, []]"), (422, 422)),
        ("t", "json", after_valid(r#"{"headers": [["h", "dg=="]]}"#), (422, 422)),
        ("t", "json", "[[{}], null, null, null, null]".to_owned(), (422, 422)),
        ("t", "json", after_valid(r#"{"partition": "1"}"#), (404, 40402)),
        ("t", "json", after_valid(r#"{"partition": "one"}"#), (422, 422)),
        ("t", "json", after_valid("{"), (400, 400)),
        ("t", "json", after_valid(&["{}"; 10_000].join(",")), (413, 413)),
        ("t", "json", r#"{"records": []}"#.to_owned(), (422, 422)),
        ("t", "json", r#"{"value_schema_id": 1, "records": [{}]}"#.to_owned(), (422, 42205)),
        ("t", "avro", after_valid("{}"), (415, 415)),
        ("missing", "json", after_valid("{}"), (404, 40401)),
    ] {
        assert_eq!(codes(&v2(&http, path, format, &body)), expected, "{path} {format} {body:.80}");
    }
    let cluster = cluster_id(&http);
    for (record, expected) in [
        (r#"{"value": {"type": "BINARY", "data": 1}}"#, (400, 400)),
        (r#"{"value": {"data": 1}}"#, (400, 400)),
        (r#"{"value": {"type": "JSON", "schema_id": 1, "data": 1}}"#, (400, 400)),
        (r#"{"timestamp": "1969-12-31T00:00:00Z"}"#, (400, 400)),
        (r#"{"timestamp": "@1799571304"}"#, (400, 400)),
        ("[0, null, null, null, null]", (400, 400)),
        (r#"{"headers": [["h", "dg=="]]}"#, (400, 400)),
        (r#"{"value": ["JSON", 1, null, null, null, null, null]}"#, (400, 400)),
        (r#"{"value": {"type": "JSNO"}}"#, (400, 400)),
        (r#"{"partition_id": "1"}"#, (404, 40403)),
        (r#"{"value": "#, (400, 400)),
        (r#"{"partition_id": 1}"#, (404, 40403)),
    ] {
        assert_eq!(codes(&v3(&http, &cluster, "t", &format!("{{}} {record}"))), expected, "{record}");
    }
    assert_eq!(codes(&v3(&http, &cluster, "t", "")), (422, 422));
    assert_eq!(codes(&v3(&http, "other", "t", "{}")), (404, 404));
    assert_eq!(site.json(&["consume", "t"]), Vec::<Value>::new());
}

#[test]
fn an_invalid_record_fails_no_other_request() {
    let site = Site::single();
    site.ottla(&["topic", "create", "t", "--set", "cleanup.policy=compact"], b"");
    // Each request needs the response before, so only several senders at once could share a batch.
    let send = |record: &str, error_code: Value| {
        let (http, body) = (site.http(), format!(r#"{{"records": [{record}]}}"#));
        move || {
            for _ in 0..30 {
                let result = v2(&http, "t", "json", &body).ok()["offsets"][0].take();
                assert_eq!(result["error_code"], error_code, "{result}");
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..3 {
            scope.spawn(send(r#"{"value": "no key"}"#, json!(1)));
            scope.spawn(send(r#"{"key": "k", "value": "v"}"#, Value::Null));
        }
    });
    assert_eq!(site.json(&["consume", "t"]).len(), 90);
}

#[test]
fn a_user_who_may_only_read_is_denied() {
    let site = Site::with_logins(1, &ACLS);
    site.ottla(&["topic", "create", "t"], b"");
    site.add_user("reader");
    site.ottla(&["acl", "add", "--user", "reader", "--do", "read", "--topic", "t"], b"");
    let http = site.http_as("reader");
    assert_eq!(codes(&v2(&http, "t", "json", r#"{"records": [{}, {}]}"#)), (403, 40301));
    assert_eq!(codes(&v3(&http, &cluster_id(&http), "t", "{}")), (403, 40301));
    let preview = || http.act("produce", json!({"topic": "t", "value": "v", "preview": true}));
    assert!(preview().text.contains("the permission Write on the topic"));
    site.ottla(&["acl", "add", "--user", "reader", "--do", "write", "--topic", "t"], b"");
    assert!(preview().ok()["command"].as_str().unwrap().ends_with(" --as reader"));
    assert_eq!(reports(&v3(&http, &cluster_id(&http), "t", "{}"))[0]["offset"], 0);
}

#[test]
fn a_refusal_names_what_is_missing() {
    let site = Site::with_logins(1, &ACLS);
    site.ottla(&["topic", "create", "t"], b"");
    site.add_user("shop");
    let allow = |what, topic| site.ottla(&["acl", "add", "--user", "shop", "--do", what, "--topic", topic], b"");
    let expect = |http: Http, topic, words| {
        let response = v2(&http, topic, "json", r#"{"records": [{}]}"#);
        assert!(response.text.contains(words), "{}", response.text);
    };
    allow("read", "t");
    expect(site.http_as("shop"), "t", "may write to no topic");
    let refusals = site.http().get("/ui/refusals").text;
    assert!(refusals.contains("add-acl?user=shop&amp;resource_type=topic&amp;operation=write"), "{refusals}");
    allow("write", "new");
    expect(site.http_as("shop"), "new", "Create too");
    expect(site.http(), "a%20b", "up to 249");
}
