//! Tests that each node of a cluster takes a request of the console for one of its user, from the browser's address.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use serde_json::{Value, json};
use wire::messages::impersonate::{ImpersonateRequest, ImpersonateResponse};
use wire::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use wire::messages::sasl_handshake::SaslHandshakeRequest;
use wire::{Api as _, ErrorCode};

use super::{BROWSER, await_audit_line, produce, revision};
use crate::harness::{Broker, BrokerPlacement, ottla_binary, unused_address};
use crate::raw::Connection;
use crate::site::{ACLS, ADMIN, Http, Site, password_of};

/// Creates the topic `orders` with one replica of a partition on each of two nodes. Returns the partitions in the order
/// of their nodes.
fn create_orders(site: &Site) -> [i64; 2] {
    site.ottla(&["topic", "create", "orders", "--partitions", "2", "--replication-factor", "1"], b"");
    let partitions = site.json(&["topic", "describe", "orders"])[0]["partitions"].as_array().unwrap().clone();
    [1, 2].map(|node| partitions.iter().position(|one| one["leader"] == node).expect("each node leads one") as i64)
}

/// Returns the fields of the line in the audit log for an `operation` that alice is denied.
fn denial(address: &str, operation: &str) -> Value {
    json!({"principal": "User:alice", "address": address, "operation": operation, "allowed": false})
}

#[test]
fn acls_quotas_and_the_audit_log_see_the_user_and_the_browser_on_each_node() {
    let files = tempfile::tempdir().unwrap();
    let logs = ["1.log", "2.log"].map(|name| files.path().join(name));
    let mut site = Site::with_logins(0, &[]);
    for log in &logs {
        let audit = format!("ottla.audit.log={}", log.display());
        // The node logs in again on the user's connection, which must stay the user's.
        site.add_node(&[&ACLS[..], &["--set", &audit, "--set", "connections.max.reauth.ms=1500"]].concat());
    }
    let partitions = create_orders(&site);
    let allow = ["acl", "add", "--user", "alice", "--topic", "orders", "--do"];
    site.ottla(&[&allow[..], &["describe"]].concat(), b"");
    site.ottla(&[&allow[..], &["write", "--host", "127.0.0.2"]].concat(), b"");
    site.ottla(&["quota", "set", "--user", "alice", "producer_byte_rate=10000"], b"");
    // Last, because it waits for the metadata on all nodes.
    site.add_user("alice");
    let (allowed, elsewhere) = (site.http_as("alice").with_source(BROWSER), site.http_as("alice"));

    for (partition, log) in partitions.into_iter().zip(&logs) {
        assert_eq!(produce(&elsewhere, "orders", partition, "denied").status, 403);
        await_audit_line(log, &denial("127.0.0.1", "write"));
        produce(&allowed, "orders", partition, &"x".repeat(105_000)).ok();
    }
    let handover =
        json!({"event": "login", "principal": "User:alice", "address": "127.0.0.2", "listener": "PLAINTEXT"});
    await_audit_line(&logs[1], &handover);
    let connections = site.json(&["clients", "--user", "alice", "--closed", "1m", "--interval", "100ms"]);
    for node in [1, 2] {
        let mut of_browser = connections.iter().filter(|one| one["node"] == node && one["host"] == "127.0.0.2");
        let is_throttled = of_browser.any(|one| one["client_id"] == "ottla-console" && one["throttled_ms"] != 0);
        assert!(is_throttled, "node {node}: {connections:?}");
    }

    testkit::pass_time(Duration::from_millis(1500), "the login of the node expires");
    assert_eq!(produce(&elsewhere, "orders", partitions[1], "denied").status, 403);
    // The second node forwards the request to the controller on the first one.
    let at_second = Http::new(&site.url_of(1)).with_password("alice", &password_of("alice"));
    assert_eq!(at_second.with_source(BROWSER).act("create-topic", json!({"topic": "other"})).status, 403);
    await_audit_line(&logs[0], &denial("127.0.0.2", "create"));
    assert!(!site.ottla(&["consume", "orders"], b"").contains("denied"));
}

/// Sends a request in `version`, and returns the frame of the response.
fn call<'q>(connection: &mut Connection, version: i16, request: &(impl wire::Request + wire::Message<'q>)) -> Vec<u8> {
    let mut frame = Vec::new();
    wire::encode_request(&mut frame, 1, Some("test"), version, request);
    connection.send(&frame).unwrap();
    connection.frame().expect("the node responds").to_vec()
}

/// Opens a connection to `address` on which `user` has logged in by PLAIN.
fn logged_in(address: &str, user: &str) -> Connection {
    let mut connection = Connection::to(address);
    call(&mut connection, 1, &SaslHandshakeRequest { mechanism: "PLAIN" });
    let message = format!("\0{user}\0{}", password_of(user));
    let frame = call(&mut connection, 1, &SaslAuthenticateRequest { auth_bytes: message.as_bytes() });
    let (_, body) = wire::decode_response_header(&frame, SaslAuthenticateRequest::API_KEY, 1).unwrap();
    let response: SaslAuthenticateResponse<'_> = wire::decode_body(body, 1).unwrap();
    assert_eq!(response.error_code, ErrorCode::NONE);
    connection
}

fn impersonate(connection: &mut Connection, user: &str, host: &str) -> ErrorCode {
    let frame = call(connection, 0, &ImpersonateRequest { user, host });
    let (_, body) = wire::decode_response_header(&frame, ImpersonateRequest::API_KEY, 0).unwrap();
    let response: ImpersonateResponse<'_> = wire::decode_body(body, 0).unwrap();
    response.error_code
}

#[test]
fn only_a_node_may_impersonate_and_only_once() {
    const DENIED: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    let jaas = format!(
        "listener.name.plaintext.plain.sasl.jaas.config=x.PlainLoginModule required user_alice=\"{}\";",
        password_of("alice")
    );
    let plain = ["--set", "sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN", "--set", &jaas];
    for acls in [&ACLS[..], &[]] {
        let options = [acls, &plain].concat();
        let mut site = Site::with_logins(1, &options);
        let address = site.nodes[0].bootstrap().to_owned();
        assert_eq!(impersonate(&mut logged_in(&address, ADMIN), "alice", "127.0.0.2"), DENIED, "no other node exists");
        site.add_node(&options);
        assert_eq!(impersonate(&mut logged_in(&address, "alice"), ADMIN, "127.0.0.2"), DENIED);
        let mut node = logged_in(&address, ADMIN);
        assert_eventually!(
            impersonate(&mut node, ADMIN, "nowhere") == ErrorCode::INVALID_REQUEST,
            "the node is refused"
        );
        assert_eq!(impersonate(&mut node, ADMIN, "127.0.0.2"), ErrorCode::NONE);
        assert_eq!(impersonate(&mut node, "alice", "127.0.0.2"), DENIED);
    }
}

/// Starts `program` as the second node of `site`.
fn join(site: &Site, program: &Path, options: &[&str]) -> Broker {
    let (home, address) = (tempfile::tempdir().unwrap(), unused_address());
    let mut command = Command::new(program);
    command.args(["serve", "--listen", &address, "--data"]).arg(home.path().join("data"));
    command.args(site.node_options()).args(options);
    let mut node = Broker::of_program(&command, address, home, BrokerPlacement::default());
    node.start_again_there();
    let admin = site.client().admin();
    assert_eventually!(site.block_on(admin.describe_cluster()).unwrap().brokers.len() == 2, "no second node");
    node
}

/// `OTTLA_UPGRADE_FROM` names the earlier release. Without the variable, the present binary takes its part.
#[test(long)]
fn a_node_of_an_earlier_release_never_serves_a_user_with_the_rights_of_a_node() {
    let earlier = revision::program();
    let site = Site::with_logins(1, &ACLS);
    let _second = join(&site, &earlier, &ACLS);
    let [own, other] = create_orders(&site);
    site.ottla(&["acl", "add", "--user", "alice", "--topic", "orders", "--do", "describe"], b"");
    site.add_user("alice");
    assert_ne!(produce(&site.http_as("alice"), "orders", other, "denied").status, 200);
    assert_eq!(site.ottla(&["consume", "orders"], b""), "");
    produce(&site.http(), "orders", own, "allowed").ok();
    let response = produce(&site.http(), "orders", other, "allowed");
    let is_explained = earlier != Path::new(ottla_binary()) && response.text.contains("earlier releases");
    assert!(response.status == 200 || is_explained, "{response:?}");

    // Without logins and ACLs, the node is as anonymous as the user.
    let site = Site::single();
    let _second = join(&site, &earlier, &[]);
    let [_, other] = create_orders(&site);
    produce(&site.http(), "orders", other, "anonymous").ok();
}
