//! Tests of the pages about clients and access: connections, refusals, users, ACLs, quotas and the access check.

use std::process::Command;

use harness::batch::{self, Identity, Record};
use harness::connection::Connection;
use harness::{Broker, ottla_binary, signal, unique};
use rustix::process::Signal;
use serde_json::{Value, json};

use crate::browser::Browser;
use crate::site::{ACLS, Http, Site, password_of};

/// A client id with markup, the sequence that clears a terminal, and the character that reverses text.
const HOSTILE_ID: &str = "<img src=x onerror=alert(1)>\x1b[2J\u{202e}\"'&";
/// A user name that SASL allows, with markup and with all that a shell or a URL could take for something else.
const HOSTILE_USER: &str = "-<img src=x> 'a\" $(id) &b=../%2f";
const PASSWORD: &str = "correct-horse-7f3a";
const OPEN_WITH_ACLS: [&str; 4] = [
    "--set",
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "--set",
    "allow.everyone.if.no.acl.found=true",
];

/// Drives each page and action about clients and access once.
pub fn tour(site: &Site, browser: &mut Browser) {
    let (user, topic) = (unique("shop"), unique("orders"));
    let _connected = (!site.has_logins()).then(|| {
        let mut writer = writer(site, &topic);
        writer.produce(&topic, 7, one_record()).unwrap_err();
        writer
    });
    browser.open("/ui/clients");
    browser.fill("Show", "internal");
    browser.click("Filter");
    browser.sees("Rates are averages");
    assert_eq!(browser.count("main img"), 0);

    browser.open("/ui/users");
    browser.click("Add user");
    browser.fill("User", &user);
    browser.fill("Password", "the-first-password");
    assert!(!browser.apply("Add user").contains("the-first-password"));
    browser.open(&format!("/ui/users?search={user}"));
    browser.click("Set password");
    browser.fill("Password", &password_of(&user));
    browser.apply("Set password");

    if site.has_logins() {
        tour_of_a_denial(site, browser, &user, &topic);
    } else {
        browser.open("/ui/refusals");
        for page in ["/ui/acls", "/ui/access-check"] {
            browser.open(page);
            browser.sees("Everybody who can connect may do everything");
        }
    }

    let has_quota = || site.json(&["quota", "list"]).iter().any(|quota| quota["clients"]["user"] == user.as_str());
    browser.open("/ui/quotas");
    browser.click("Set quota");
    browser.fill("User", &user);
    browser.fill("Quota", "producer_byte_rate");
    browser.fill("Limit", "10485760");
    browser.apply("Set quota");
    browser.sees("10.0 MiB/s");
    assert_eventually!(has_quota(), "the quota is missing");
    browser.click("Remove");
    browser.apply("Remove quota");
    assert_eventually!(!has_quota(), "the quota is still there");

    browser.open(&format!("/ui/users?search={user}"));
    browser.click("Remove");
    browser.apply("Remove user");
    assert_eventually!(site.json(&["user", "list"]).iter().all(|one| one["name"] != *user), "the user is still there");
}

/// Follows a denial of `user` to the access check and to the ACL that allows the request, and removes that ACL again.
fn tour_of_a_denial(site: &Site, browser: &mut Browser, user: &str, topic: &str) {
    let acls = || site.json(&["acl", "list", "--user", user]).len();
    assert_eventually!(site.http_as(user).get(&format!("/api/v1/topics/{topic}")).status == 403, "no denial");
    let refusals = format!("/ui/refusals?user={user}&topic={topic}");
    browser.open(&refusals);
    browser.click("Check");
    browser.sees("no ACL allows it");
    browser.open(&refusals);
    browser.click("Allow reading");
    browser.fill("Consumer group", "billing");
    browser.apply("Add ACL");
    assert_eventually!(acls() == 2, "the ACLs are missing");
    browser.open(&format!("/ui/access-check?user={user}&resource={topic}"));
    browser.sees("Allowed");
    browser.click("Remove");
    browser.apply("Remove ACL");
    assert_eventually!(acls() == 1, "the ACL is still there");
}

/// Returns an open connection with a hostile client id, which has written one record to the new topic `topic`.
fn writer(site: &Site, topic: &str) -> Connection {
    let mut connection = Connection::open(&site.nodes[0]).named(HOSTILE_ID);
    connection.create_topic(topic, 1);
    connection.produce(topic, 0, one_record()).unwrap();
    connection
}

fn one_record() -> Vec<u8> {
    batch::encode(Identity::NONE, &[Record::of("one")])
}

/// Returns the response to the preview of an action.
#[track_caller]
fn preview(http: &Http, action: &str, values: &Value) -> Value {
    let mut values = values.clone();
    values["preview"] = json!(true);
    http.act(action, values).ok()
}

/// Runs the command that the preview of an action shows, in a directory with the file of [`PASSWORD`].
#[track_caller]
fn run_shown(site: &Site, action: &str, values: &Value) {
    let (previewed, dir) = (preview(&site.http(), action, values), tempfile::tempdir().unwrap());
    assert!(!previewed.to_string().contains(PASSWORD), "{previewed}");
    std::fs::write(dir.path().join("password.txt"), PASSWORD).unwrap();
    site.shell(&format!("cd {} && {}", dir.path().display(), previewed["command"].as_str().unwrap()));
}

/// Returns a page, and checks that the hostile names in it are text.
#[track_caller]
fn page(http: &Http, path: &str) -> String {
    let page = http.get(path);
    assert_eq!(page.status, 200, "{}", page.text);
    assert!(!page.text.contains("<img src=x") && !page.text.contains(['\x1b', '\u{202e}']), "{}", page.text);
    page.text
}

#[test]
fn connections_are_listed_with_their_topics_and_hostile_client_ids_stay_text() {
    let site = Site::single();
    let (http, mut writer) = (site.http(), writer(&site, "orders"));
    let listed = http.json("/clients");
    let [only] = &listed["connections"].as_array().unwrap()[..] else { panic!("the console hides itself: {listed}") };
    assert_eq!((&only["client_id"], &only["topics"][0]["topic"]), (&json!(HOSTILE_ID), &json!("orders")));
    assert!(only["bytes_in_per_second"].as_f64().unwrap() > 0.0 && listed["measured_ms"].is_null(), "{listed}");
    assert!(page(&http, "/ui/clients").contains("&lt;img src=x"));

    let total = |query: &str| http.json(&format!("/clients?{query}"))["paging"]["total"].clone();
    assert_eq!(["topic=orders", "topic=other", "host=127.0.0.1", "host=10.0.0.7"].map(total), [1, 0, 1, 0]);
    writer.produce("orders", 7, one_record()).unwrap_err();
    drop(writer);
    assert_eventually!(total("topic=orders") == 0, "a closed connection is listed");
    let failed = http.json("/clients?show=errors&topic=orders");
    assert_eq!(failed["connections"][0]["last_error"]["code"], "UNKNOWN_TOPIC_OR_PARTITION", "{failed}");
    for path in ["/clients?host=nowhere", "/refusals?host=nowhere"] {
        assert_eq!(http.get(&format!("/api/v1{path}")).json()["error"]["parameter"], "host");
    }
}

#[test]
fn names_and_sizes_are_read_as_the_commands_read_them() {
    let site = Site::single();
    let http = site.http();
    assert_eq!(http.act("add-user", json!({"user": "carl", "password": PASSWORD})).status, 200);
    let quota = |limit: &str| json!({"user": "carl", "quota": "producer_byte_rate", "limit": limit});
    assert_eq!(http.act("set-quota", quota("ten")).status, 400);
    assert_eq!(http.act("set-quota", quota("10MB")).status, 200);
    assert_eq!(preview(&http, "set-quota", &quota("1"))["plan"]["target"]["present_limit"].as_f64(), Some(1e7));
    assert_eq!(http.act("set-password", json!({"user": "User:carl", "password": PASSWORD})).status, 200);
    assert_eq!(http.act("remove-user", json!({"user": "User:carl"})).status, 200);
    assert_eq!(http.json("/users")["users"], json!([]));
}

#[test]
fn an_open_cluster_says_so_and_the_commands_for_users_and_quotas_work() {
    let site = Site::single();
    let http = site.http();
    let user = json!({"user": HOSTILE_USER, "password": PASSWORD});
    run_shown(&site, "add-user", &user);
    assert_eq!(http.json("/users")["users"][0]["name"], HOSTILE_USER);
    assert_eq!(http.act("add-user", user.clone()).status, 409);
    run_shown(&site, "set-password", &user);
    let quota = json!({"user": HOSTILE_USER, "client_id": "*", "quota": "request_percentage"});
    let mut limited = quota.clone();
    limited["limit"] = json!(0.5);
    run_shown(&site, "set-quota", &limited);
    let plan = &preview(&http, "set-quota", &limited)["plan"];
    assert_eq!((&plan["target"]["present_limit"], plan["warnings"].as_array().unwrap().len()), (&json!(0.5), 1));
    for path in ["/ui/users", "/ui/acls", "/ui/quotas", "/ui/access-check"] {
        assert!(page(&http, path).contains("Everybody who can connect may do everything"), "{path}");
    }
    run_shown(&site, "remove-quota", &quota);
    run_shown(&site, "remove-user", &json!({"user": HOSTILE_USER}));
    assert_eq!((&http.json("/users")["users"], &http.json("/quotas")["quotas"]), (&json!([]), &json!([])));
    assert_eq!(http.json("/access-check?user=a&resource=t")["answer"]["allowed"], true);

    for (action, values, status) in [
        ("add-acl", json!({"user": "a", "operation": "read", "resource": "t"}), 409),
        ("add-user", json!({"user": "a\n", "password": PASSWORD}), 400),
        ("add-user", json!({"user": "a".repeat(33_000), "password": PASSWORD}), 400),
        ("add-user", json!({"user": "a", "password": format!("{PASSWORD}\x07")}), 400),
        ("set-password", user, 404),
        ("remove-quota", quota, 404),
        ("set-quota", json!({"user": "a", "quota": "producer_byte_rate", "limit": 1.5}), 400),
        ("set-quota", json!({"user": "a", "quota": "connection_creation_rate", "limit": 1}), 400),
        ("set-quota", json!({"quota": "producer_byte_rate", "limit": 1}), 400),
    ] {
        let response = http.act(action, values);
        assert!(response.status == status && !response.text.contains(PASSWORD), "{action}: {}", response.text);
    }
    assert!(!site.nodes[0].stderr().contains(PASSWORD));
}

#[test]
fn repeated_denials_are_one_refusal_with_the_acl_that_decides() {
    let site = Site::single_with(&OPEN_WITH_ACLS);
    let (http, mut writer) = (site.http(), writer(&site, "orders"));
    assert_eq!(http.json("/refusals")["refusals"], json!([]));
    let denial = json!({"user": "*", "permission": "deny", "operation": "write", "resource": "ord", "prefix": true});
    http.act("add-acl", denial).ok();
    for _ in 0..3 {
        writer.produce("orders", 0, one_record()).unwrap_err();
    }
    let (listed, printed) = (http.json("/refusals"), site.json(&["clients", "--refused", "--topic", "orders"]));
    let ([refusal], [line]) = (&listed["refusals"].as_array().unwrap()[..], &printed[..]) else { panic!("{listed}") };
    let request = json!({"api": "Produce", "operation": "write", "resource_type": "topic", "resource": "orders"});
    assert_eq!((&refusal["request"], &refusal["count"], &refusal["user"]), (&request, &json!(3), &json!("ANONYMOUS")));
    assert_eq!((&line["reason"], &line["count"]), (&refusal["reason"], &refusal["count"]));
    assert!(site.json(&["clients", "--refused", "--user", "other"]).is_empty());

    let answer = &http.json("/access-check?user=ANONYMOUS&operation=write&resource=orders")["answer"];
    assert_eq!((&answer["allowed"], &answer["reason"]), (&json!(false), &refusal["reason"]));
    let link = "add-acl?user=ANONYMOUS&amp;resource_type=topic&amp;resource=orders&amp;operation=write";
    assert!(page(&http, "/ui/refusals").contains(link));
    let form = page(&http, &format!("/ui/actions/{}", link.replace("&amp;", "&")));
    assert!(form.contains("An ACL that denies still wins"), "{form}");
}

#[test]
fn each_acl_is_removed_alone_and_a_lockout_is_announced() {
    let site = Site::single_with(&OPEN_WITH_ACLS);
    let http = site.http();
    for mut values in [
        json!({"operation": "read,write", "resource": "t", "group": HOSTILE_ID}),
        json!({"operation": "read", "resource": "t", "prefix": true}),
        json!({"operation": "read", "resource": "t", "permission": "deny"}),
        json!({"operation": "read", "resource": "t", "host": "10.0.0.0/8"}),
        json!({"operation": "create-tokens", "resource_type": "user", "resource": "User:bob"}),
    ] {
        values["user"] = json!(HOSTILE_USER);
        run_shown(&site, "add-acl", &values);
        assert_eq!(preview(&http, "add-acl", &values)["plan"]["acls"], json!([]), "the command adds all of {values}");
    }
    page(&http, "/ui/acls");
    assert_eq!(http.json("/acls?resource_type=topic&resource=tt")["paging"]["total"], 1, "only the prefix applies");
    let mut acls = http.json("/acls")["acls"].as_array().unwrap().clone();
    assert_eq!(acls.len(), 7);
    while let Some(acl) = acls.pop() {
        match acls.len() % 3 {
            1 => drop(http.act("remove-acl", acl.clone()).ok()),
            _ => run_shown(&site, "remove-acl", &acl),
        }
        assert_eq!(http.json("/acls")["acls"], json!(acls), "after the removal of {acl}");
        assert_eq!(http.act("remove-acl", acl).status, 404);
    }

    let on_cluster = |user: &str| json!({"user": user, "operation": "alter", "resource_type": "cluster"});
    let warnings = |action: &str, values: &Value| preview(&http, action, values)["plan"]["warnings"].to_string();
    assert!(warnings("add-acl", &on_cluster("bob")).contains("You lock yourself out"), "the default for all ends");
    assert_eq!(warnings("add-acl", &on_cluster("ANONYMOUS")), "[]");
    http.act("add-acl", on_cluster("ANONYMOUS")).ok();
    http.act("add-acl", on_cluster("bob")).ok();
    assert!(warnings("remove-acl", &http.json("/acls?user=ANONYMOUS")["acls"][0]).contains("You lock yourself out"));
    assert_eq!(warnings("remove-acl", &http.json("/acls?user=bob")["acls"][0]), "[]");
    let removal = "ottla acl remove --user ANONYMOUS --cluster 2>&1";
    assert!(site.shell(removal).contains("You lock yourself out"), "the command line warns too");
}

#[test]
fn refused_logins_of_all_nodes_are_listed_while_one_node_hangs() {
    let site = Site::three_with_logins();
    let (http, nobody) = (site.http(), site.http_as("nobody"));
    let mut log_in = Command::new(ottla_binary());
    log_in.args(["topic", "list", "--bootstrap", site.nodes[1].bootstrap(), &format!("--as={HOSTILE_USER}")]);
    assert!(!log_in.env("OTTLA_PASSWORD", PASSWORD).output().unwrap().status.success());
    for path in ["clients", "refusals", "users", "acls", "quotas", "access-check"] {
        assert_eq!(nobody.get(&format!("/api/v1/{path}")).status, 403, "{path}");
    }
    assert_eq!(nobody.act("remove-user", json!({"user": "admin", "preview": true})).status, 403);
    let warnings = |user: &str| {
        preview(&http, "set-password", &json!({"user": user, "password": PASSWORD}))["plan"]["warnings"].to_string()
    };
    assert_eq!(warnings("nobody"), "[]");

    let hanging = &site.nodes[2];
    signal(hanging, Signal::STOP);
    // On a busy machine, a second node may be late too.
    let without_one_node = |path: &str| {
        testkit::wait_for_ok(|| match http.json(path) {
            listed if listed["unknown_nodes"].as_array().unwrap().len() == 1 => Ok(listed),
            listed => Err(listed.to_string()),
        })
    };
    let (refusals, clients) = (without_one_node("/refusals?kind=login"), without_one_node("/clients?show=internal"));
    signal(hanging, Signal::CONT);
    assert!(clients["connections"].as_array().unwrap().iter().any(|one| one["is_node"] == true), "{clients}");
    assert!(refusals["refusals"].as_array().unwrap().iter().any(|one| one["user"] == HOSTILE_USER), "{refusals}");
    assert!(!page(&http, "/ui/refusals").contains(PASSWORD));
}

#[test]
fn a_failed_tls_handshake_is_kept_with_its_reason() {
    let broker = Broker::own(&["--tls"]);
    Connection::open(&broker).send_some(b"GET / HTTP/1.1\r\n\r\n");
    let mut refused = Command::new(ottla_binary());
    refused.args(["clients", "--refused", "--bootstrap", broker.bootstrap(), "--ca"]);
    refused.arg(broker.data_dir().join("tls/ca.pem"));
    let mut printed = || String::from_utf8(refused.output().unwrap().stdout).unwrap();
    assert_eventually!(printed().contains("does not use TLS"), "{}", printed());
}

#[test]
fn a_reader_is_offered_no_undelete_without_delete() {
    let site = Site::with_logins(1, &ACLS);
    site.add_user("bob");
    let allow = |what, topic| site.ottla(&["acl", "add", "--user", "bob", "--do", what, "--topic", topic], b"");
    allow("read", "orders");
    allow("all", "bobs");
    site.ottla(&["topic", "create", "orders"], b"");
    site.ottla(&["topic", "delete", "orders"], b"");
    let bob = site.http_as("bob");
    let has_button = || bob.get("/ui/deleted-topics").text.contains("undelete-topic");
    let undelete = || bob.act("undelete-topic", json!({"topic": "orders", "new_name": "bobs"}));
    let refused = undelete();
    assert!(refused.status == 403 && refused.text.contains("Read and Delete") && !has_button(), "{}", refused.text);
    allow("delete", "orders");
    assert!(has_button());
    undelete().ok();
}
