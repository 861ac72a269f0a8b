//! The section Schemas, and records that carry a schema id: decoded, searched, exported and produced.

use harness::unique;
use serde_json::{Value, json};

use crate::browser::Browser;
use crate::records::next_event;
use crate::site::{ACLS, Http, Site};

const ID: &str = r#"{"name": "id", "type": "long"}"#;
const CITY: &str = r#"{"name": "city", "type": "string"}"#;
const NOTE: &str = r#"{"name": "note", "type": ["null", "string"], "default": null}"#;
const TOTAL: &str = r#"{"name": "total", "type": "double"}"#;
const HOSTILE: &str = "-<script>alert(1)</script> it's a/../b?c=d&e#f%41+ \"$HOME\" \u{202e}é";

fn order(fields: &[&str]) -> String {
    format!(r#"{{"type": "record", "name": "Order", "namespace": "shop", "fields": [{}]}}"#, fields.join(", "))
}

fn register(http: &Http, subject: &str, format: &str, schema: &str) {
    http.act("register-schema", json!({"subject": subject, "format": format, "schema": schema})).ok();
}

/// Runs the command that the preview of an action shows, and returns the plan.
fn by_command(site: &Site, name: &str, mut values: Value) -> Value {
    values["preview"] = json!(true);
    let mut planned = site.http().act(name, values).ok();
    site.shell(planned["command"].as_str().unwrap());
    planned["plan"].take()
}

fn encoded(text: &str) -> String {
    text.bytes().map(|byte| format!("%{byte:02X}")).collect()
}

fn subject(http: &Http, name: &str) -> Value {
    http.json(&format!("/subject?subject={}", encoded(name)))
}

fn names(list: &Value) -> Vec<&str> {
    list["subjects"].as_array().unwrap().iter().map(|one| one["subject"].as_str().unwrap()).collect()
}

fn records(http: &Http, topic: &str, query: &str) -> Vec<Value> {
    http.json(&format!("/topics/{topic}/records?order=oldest&{query}"))["records"].as_array().unwrap().clone()
}

#[test]
fn subjects_are_registered_compared_and_listed() {
    let site = Site::single();
    let http = site.http();
    assert!(http.get("/ui/schemas").text.contains(&format!("<code>{}</code>", site.url())));
    register(&http, "orders-value", "avro", &order(&[ID]));
    let plan = by_command(&site, "register-schema", json!({"subject": "orders-value", "schema": order(&[ID, NOTE])}));
    assert_eq!((&plan["latest_version"], &plan["incompatibilities"]), (&json!(1), &json!([])));
    let compared = http.json("/subject/differences?subject=orders-value");
    assert_eq!((&compared["old_version"], &compared["differences"]), (&json!(1), &plan["differences"]));
    let lines = compared["differences"]["lines"].as_array().unwrap();
    assert!(lines.iter().any(|line| line["old_number"].is_null() && line["text"].as_str().unwrap().contains("note")));

    let preview = |schema: &str| {
        http.act("register-schema", json!({"subject": "orders-value", "schema": schema, "preview": true}))
    };
    let breaking = order(&[ID, NOTE, TOTAL]);
    assert!(preview(&breaking).ok()["plan"]["incompatibilities"].to_string().contains("total"));
    assert_eq!(http.act("register-schema", json!({"subject": "orders-value", "schema": breaking})).status, 409);
    assert_eq!(preview(&order(&[ID])).ok()["plan"]["existing_version"], 1);
    for invalid in ["{", r#""nothing""#, &"[".repeat(100_000)] {
        assert_eq!(preview(invalid).json()["error"]["parameter"], "schema");
    }

    let schema = r#"{"type": "record", "name": "Cart", "fields": [{"name": "order", "type": "shop.Order"}]}"#;
    let cart = |reference: &str| json!({"subject": "Carts", "schema": schema, "references": [reference]});
    for wrong in ["shop.Order", "shop.Order=orders-value:9"] {
        assert_eq!(http.act("register-schema", cart(wrong)).json()["error"]["parameter"], "references", "{wrong}");
    }
    by_command(&site, "register-schema", cart("shop.Order=orders-value:2"));
    let carts = subject(&http, "Carts");
    assert_eq!(carts["schema"]["references"], json!([{"name": "shop.Order", "subject": "orders-value", "version": 2}]));
    assert_eq!(subject(&http, "orders-value")["referenced_by"], json!([carts["id"]]));
    let deletion = http.act("delete-schema", json!({"subject": "orders-value", "preview": true})).ok();
    assert_eq!(deletion["plan"]["referenced_by"], json!([carts["id"]]));
    assert_eq!(
        http.json(&format!("/schemas/{}", carts["id"]))["versions"],
        json!([{"subject": "Carts", "version": 1}])
    );

    assert_eq!(names(&http.json("/schemas?name=cART")), ["Carts"]);
    let second = http.json("/schemas?limit=1&page=2");
    assert_eq!((names(&second), &second["subjects"][0]["latest"]["version"]), (vec!["orders-value"], &json!(2)));
    for (path, status) in
        [("schemas/99", 404), ("schemas/x", 400), ("subject?subject=x", 404), ("subject?subject=Carts&version=2", 404)]
    {
        assert_eq!(http.get(&format!("/api/v1/{path}")).status, status, "{path}");
    }

    http.act("delete-schema", json!({"subject": "Carts"})).ok();
    for (permanent, obstacles) in [(false, json!([])), (true, json!([carts["id"]]))] {
        let values = json!({"subject": "orders-value", "permanent": permanent, "preview": true});
        assert_eq!(http.act("delete-schema", values).ok()["plan"]["referenced_by"], obstacles);
    }
}

#[test]
fn each_action_and_its_command_take_a_hostile_subject() {
    let site = Site::single();
    let http = site.http();
    let schema =
        |title: u8| json!({"type": "string", "description": HOSTILE, "title": format!("t{title}")}).to_string();
    register(&http, HOSTILE, "json", &schema(1));
    by_command(&site, "register-schema", json!({"subject": HOSTILE, "format": "json", "schema": schema(2)}));
    let query = format!("subject={}", encoded(HOSTILE));
    let forms = ["register-schema?", "delete-schema?", "set-compatibility?level=NONE&", "set-schema-mode?mode=IMPORT&"];
    let pages = ["schemas?", "schemas/1?", "subject?", "subject/differences?"].map(str::to_owned);
    for path in pages.into_iter().chain(forms.map(|form| format!("actions/{form}"))) {
        let page = http.get(&format!("/ui/{path}{query}"));
        assert!(page.status == 200 && page.text.contains("&lt;script&gt;alert"), "{path}: {page:?}");
        assert!(!page.text.contains("<script>alert") && !page.text.contains("class=\"problem\""), "{path}: {page:?}");
    }

    let settings = || subject(&http, HOSTILE)["settings"].take();
    by_command(&site, "set-compatibility", json!({"level": "FULL"}));
    assert_eq!(settings()["compatibility"], json!({"value": "FULL", "is_own": false}));
    http.act("set-compatibility", json!({"subject": HOSTILE, "level": "NONE"})).ok();
    assert_eq!(settings()["compatibility"], json!({"value": "NONE", "is_own": true}));
    by_command(&site, "set-compatibility", json!({"subject": HOSTILE, "level": "default"}));
    by_command(&site, "set-schema-mode", json!({"subject": HOSTILE, "mode": "READONLY"}));
    assert_eq!([&settings()["compatibility"]["value"], &settings()["mode"]["value"]], ["FULL", "READONLY"]);
    assert_eq!(http.act("delete-schema", json!({"subject": HOSTILE})).status, 400);
    http.act("set-schema-mode", json!({"subject": HOSTILE, "mode": "default"})).ok();
    for name in ["", ".."] {
        assert_eq!(http.act("set-compatibility", json!({"subject": name, "level": "NONE"})).status, 400);
    }

    by_command(&site, "delete-schema", json!({"subject": HOSTILE, "version": 2}));
    assert_eq!(subject(&http, HOSTILE)["versions"], json!({"active": [1], "deleted": [2]}));
    assert_eq!(http.act("delete-schema", json!({"subject": HOSTILE, "version": 2})).status, 409);
    http.act("delete-schema", json!({"subject": HOSTILE})).ok();
    assert_eq!(subject(&http, HOSTILE)["is_deleted"], true);
    assert_eq!((names(&http.json("/schemas")), names(&http.json("/schemas?deleted=true"))), (vec![], vec![HOSTILE]));
    http.act("delete-schema", json!({"subject": HOSTILE, "version": 1, "permanent": true})).ok();
    assert_eq!([1, 2].map(|id| http.get(&format!("/api/v1/schemas/{id}")).status), [404, 200]);
    by_command(&site, "delete-schema", json!({"subject": HOSTILE, "permanent": true}));
    assert!(names(&http.json("/schemas?deleted=true")).is_empty());

    site.ottla(&["topic", "delete", "_schemas", "--lose-schemas"], b"");
    let page = http.get("/ui/schemas").text;
    assert!(page.contains("ottla topic undelete") && !page.contains("No schemas yet"), "{page}");
}

#[test]
fn records_are_encoded_decoded_searched_and_exported() {
    let site = Site::single();
    let http = site.http();
    site.ottla(&["topic", "create", "orders"], b"");
    register(&http, "orders-value", "avro", &order(&[ID, CITY]));
    register(&http, "orders-key", "avro", r#""string""#);
    let proto = "syntax = \"proto3\"; message A { string a = 1; } message B { int32 id = 1; }";
    register(&http, "proto", "protobuf", proto);
    let zurich = json!({"id": 9_007_199_254_740_993_i64, "city": "Zürich"});
    let by_schema = |value: &Value| json!({"topic": "orders", "value": value.to_string(), "value_encoding": "schema"});
    let mut keyed = by_schema(&zurich);
    (keyed["key"], keyed["key_encoding"]) = (json!("\"order-1\""), json!("schema"));
    site.shell(http.act("produce", keyed).ok()["command"].as_str().unwrap());
    let mut message = by_schema(&json!({"id": 17}));
    (message["value_subject"], message["value_message"]) = (json!("proto"), json!("B"));
    site.shell(http.act("produce", message).ok()["command"].as_str().unwrap());
    // One batch: plain JSON, the id in a header, bytes that end too early, and an id that the registry lacks.
    let raw = json!([
        {"value": {"id": 17}},
        {"value_hex": "22084f736c6f", "headers": [{"key": "__value_schema_id", "value_hex": "0000000001"}]},
        {"value_hex": "000000000122084f"},
        {"value_hex": "000000006300"},
    ]);
    site.ottla(&["produce", "orders", "--input", "json"], raw.to_string().as_bytes());
    let unchosen = json!({"topic": "orders", "value": "{}", "value_subject": "proto"});
    assert_eq!(http.act("produce", unchosen).json()["error"]["parameter"], "value_subject");
    assert_eq!(http.act("produce", by_schema(&json!({"id": "x"}))).json()["error"]["parameter"], "value");

    let all = records(&http, "orders", "");
    assert_eq!(all, site.json(&["consume", "orders"]));
    let (of_proto, oslo) = (json!({"id": 17}), json!({"id": 17, "city": "Oslo"}));
    let decoded: Value = all.iter().map(|record| record["value_decoded"].clone()).collect();
    assert_eq!(decoded, json!([zurich, zurich, of_proto, of_proto, null, oslo, null, null]));
    assert!(all[6]["value_schema"]["error"].is_string(), "{all:?}");
    let searches: [(&str, &[i64]); 4] = [
        ("field=id%3D17", &[2, 3, 4, 5]),
        ("contains=9007199254740993", &[0, 1]),
        ("key=order-1", &[0, 1]),
        ("field=city%3DOslo", &[5]),
    ];
    for (query, offsets) in searches {
        let found: Value = records(&http, "orders", query).iter().map(|one| one["offset"].clone()).collect();
        assert_eq!(found, json!(offsets), "{query}");
    }
    assert_eq!(http.json("/topics/orders/records/0/5")["record"], all[5]);
    let mut lines = http.lines("/api/v1/topics/orders/events?from=0&field=city%3DOslo", &[]);
    assert_eq!(std::iter::repeat_with(|| next_event(&mut lines)).find(|event| event.0 == "record").unwrap().2, all[5]);
    let export = |format: &str| http.get(&format!("/api/v1/topics/orders/export?format={format}")).text;
    assert_eq!(export("jsonl").lines().map(|line| line.parse().unwrap()).collect::<Vec<Value>>(), all);
    assert!(export("csv").contains(r#""{""id"":17,""city"":""Oslo""}""#));
    for offset in [6, 7] {
        assert!(http.get(&format!("/ui/topics/orders/records/0/{offset}")).text.contains("Shown as bytes"));
    }

    let edit =
        |offset: u8| http.get(&format!("/ui/actions/produce?topic=orders&like_partition=0&like_offset={offset}"));
    let (of_header, of_second_message) = (edit(5).text, edit(2).text);
    assert!(of_header.contains("--value-version") && !of_header.contains("__value_schema_id"), "{of_header}");
    assert!(of_second_message.contains(r#"name="value_message" value="B""#), "{of_second_message}");
    assert_eq!(http.json("/topics/orders")["subjects"]["key"], json!({"subject": "orders-key", "version": 1}));
}

#[test]
fn decoded_records_count_against_the_size_of_a_page_and_the_budget_of_a_search() {
    let site = Site::single();
    let http = site.http();
    site.ottla(&["topic", "create", "wide"], b"");
    let item = json!({"type": "record", "name": "Item", "fields": [{"name": "n".repeat(1000), "type": "null"}]});
    register(&http, "wide-value", "avro", &json!({"type": "array", "items": item}).to_string());
    // One batch. Each value has 3,000 items, and is 3 MB as JSON.
    let batch = vec![json!({"value_hex": "0000000001f02e00"}); 4];
    site.ottla(&["produce", "wide", "--input", "json"], json!(batch).to_string().as_bytes());
    let page = http.get("/ui/topics/wide/records").text;
    assert_eq!((page.matches("class=\"record\"").count(), page.contains("Older records")), (2, true));
    assert!(page.len() < 100_000, "{}", page.len());
    for order in ["oldest", "newest"] {
        let step = http.json(&format!("/topics/wide/records?order={order}&field=x&budget_bytes=1B"));
        let left = step["partitions"][0]["remaining_offsets"].as_u64().unwrap();
        assert!(step["stopped_by"] == "budget" && (1..4).contains(&left), "{step}");
    }
}

#[test]
fn a_user_gets_no_schema_that_was_loaded_for_another_one() {
    let site = Site::with_logins(1, &ACLS);
    site.add_user("reader");
    let (admin, reader) = (site.http(), site.http_as("reader"));
    site.ottla(&["topic", "create", "open"], b"");
    site.ottla(&["acl", "add", "--user", "reader", "--do", "read", "--topic", "open"], b"");
    register(&admin, "closed-value", "avro", &order(&[r#"{"name": "classified", "type": "long"}"#]));
    register(&admin, "open-value", "avro", &order(&[ID]));
    let values = json!([{"value_hex": "000000000102"}, {"value_hex": "000000000202"}]);
    site.ottla(&["produce", "open", "--input", "json"], values.to_string().as_bytes());
    assert_eq!(records(&admin, "open", "field=classified").len(), 1);

    let seen = records(&reader, "open", "");
    assert_eq!([&seen[0]["value_decoded"], &seen[1]["value_decoded"]], [&Value::Null, &json!({"id": 1})]);
    assert!(records(&reader, "open", "field=classified").is_empty());
    assert_eq!(names(&reader.json("/schemas")), ["open-value"]);
    for path in ["schemas/1", "subject?subject=closed-value", "actions/register-schema?subject=closed-value"] {
        assert!(!reader.get(&format!("/ui/{path}")).text.contains("classified"), "{path}");
    }
    let next = json!({"subject": "open-value", "schema": order(&[ID, NOTE])});
    assert_eq!(reader.act("register-schema", next).status, 403);
}

pub fn tour(site: &Site, browser: &mut Browser) {
    let (topic, http) = (unique("orders"), site.http());
    let name = format!("{topic}-value");
    site.ottla(&["topic", "create", &topic], b"");
    register(&http, &name, "avro", &order(&[ID, CITY]));
    browser.open("/ui/schemas");
    browser.click(&name);
    browser.click("Register version");
    browser.fill("Schema", &order(&[ID, CITY, TOTAL]));
    browser.sees("The registry will refuse the schema");
    browser.fill("Schema", &order(&[ID, NOTE]));
    browser.apply("Register schema");
    browser.click("Differences");
    assert!(browser.count(".diff-sign[aria-label=Added]") > 0 && browser.count(".diff-sign[aria-label=Removed]") > 0);

    browser.open(&format!("/ui/actions/produce?topic={topic}"));
    browser.fill("Value", r#"{"id": 17, "note": null}"#);
    browser.apply("Produce record");
    browser.click("Edit and produce");
    assert_eq!(
        browser.evaluate("document.querySelector('#field-value').value"),
        "{\n  \"id\": 17,\n  \"note\": null\n}"
    );
    browser.open(&format!("/ui/topics/{topic}/records#live"));
    site.ottla(&["produce", &topic, "--encode"], br#"{"id": 18, "note": null}"#);
    browser.sees(r#"{"id":18,"note":null}"#);
    browser.evaluate("document.querySelector('.record summary').click()");
    browser.look("schemas-records");
    browser.click(&format!("schema {}", subject(&http, &name)["id"]));

    browser.click(&name);
    browser.click("Change compatibility");
    browser.fill("Level", "FULL");
    browser.apply("Set compatibility");
    browser.click("Delete version");
    browser.apply("Delete schema");
    let after = subject(&http, &name);
    assert_eq!((&after["version"], &after["settings"]["compatibility"]["value"]), (&json!(1), &json!("FULL")));
}
