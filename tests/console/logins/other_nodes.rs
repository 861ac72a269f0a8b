//! Tests that each node of a cluster takes a request of the console for one of its user, from the browser's address.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use harness::connection::Connection;
use harness::tools::output_of;
use harness::{Broker, BrokerPlacement, batch, ottla_binary, revision, unused_address};
use serde_json::{Value, json};
use wire::messages::export_scram_credentials::{ExportScramCredentialsRequest, ExportScramCredentialsResponse};
use wire::messages::impersonate::{ImpersonateRequest, ImpersonateResponse};
use wire::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use wire::messages::sasl_handshake::SaslHandshakeRequest;
use wire::{Api as _, ErrorCode};

use super::{BROWSER, await_audit_line, produce};
use crate::site::{ACLS, ADMIN, Http, Response, Site, console_url, password_of};

/// Creates the topic `orders` with one replica of a partition on each of two nodes. Returns the partitions in the order
/// of their nodes.
fn create_orders(site: &Site) -> [i64; 2] {
    site.ottla(&["topic", "create", "orders", "--partitions", "2", "--replication-factor", "1"], b"");
    let partitions = site.json(&["topic", "describe", "orders"])[0]["partitions"].as_array().unwrap().clone();
    [1, 2].map(|node| partitions.iter().position(|one| one["leader"] == node).expect("each node leads one") as i64)
}

/// Gives alice all permissions that a producer needs before it sends its first batch to a leader of `orders`.
fn let_alice_reach_leaders(site: &Site) {
    site.ottla(&["acl", "add", "--user", "alice", "--topic", "orders", "--do", "describe"], b"");
    site.ottla(&["acl", "add", "--user", "alice", "--cluster", "--do", "idempotent-write"], b"");
}

/// Produces one record to a partition of `orders`. Unlike the action, this route leaves all checks to the leader.
fn post(http: &Http, partition: i64, value: &str) -> Response {
    let (path, body) = (format!("/topics/orders/partitions/{partition}"), json!({"records": [{"value": value}]}));
    http.send("POST", &path, &[("Content-Type", "application/vnd.kafka.text.v2+json")], body.to_string().as_bytes())
}

fn is_stored(response: &Response) -> bool {
    response.status == 200 && response.json()["offsets"][0]["offset"].as_i64().is_some_and(|offset| offset >= 0)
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
        site.add_node(&[&ACLS[..], &["--set", &format!("ottla.audit.log={}", log.display())]].concat());
    }
    let partitions = create_orders(&site);
    let_alice_reach_leaders(&site);
    site.ottla(&["acl", "add", "--user", "alice", "--topic", "orders", "--do", "write", "--host", "127.0.0.2"], b"");
    site.ottla(&["quota", "set", "--user", "alice", "producer_byte_rate=10000"], b"");
    // Last, because it waits for the metadata on all nodes.
    site.add_user("alice");
    let (allowed, elsewhere) = (site.http_as("alice").with_source(BROWSER), site.http_as("alice"));

    for (partition, log) in partitions.into_iter().zip(&logs) {
        assert!(!is_stored(&post(&elsewhere, partition, "denied")));
        await_audit_line(log, &denial("127.0.0.1", "write"));
        assert!(is_stored(&post(&allowed, partition, &"x".repeat(105_000))));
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

/// Opens a connection to `node` on which `user` has logged in.
fn logged_in(node: &Broker, user: &str) -> Connection {
    let mut connection = Connection::open(node);
    log_in(&mut connection, user);
    connection
}

fn log_in(connection: &mut Connection, user: &str) {
    call(connection, 1, &SaslHandshakeRequest { mechanism: "PLAIN" });
    let message = format!("\0{user}\0{}", password_of(user));
    let frame = call(connection, 1, &SaslAuthenticateRequest { auth_bytes: message.as_bytes() });
    let (_, body) = wire::decode_response_header(&frame, SaslAuthenticateRequest::API_KEY, 1).unwrap();
    let response: SaslAuthenticateResponse<'_> = wire::decode_body(body, 1).unwrap();
    assert_eq!(response.error_code, ErrorCode::NONE);
}

fn impersonate(connection: &mut Connection, user: &str, host: &str) -> ErrorCode {
    let frame = call(connection, 0, &ImpersonateRequest { user, host });
    let (_, body) = wire::decode_response_header(&frame, ImpersonateRequest::API_KEY, 0).unwrap();
    let response: ImpersonateResponse<'_> = wire::decode_body(body, 0).unwrap();
    response.error_code
}

/// Returns whether the client of `connection` has ClusterAction.
fn may_act_as_node(connection: &mut Connection) -> bool {
    let frame = call(connection, 0, &ExportScramCredentialsRequest { after_name: "" });
    let (_, body) = wire::decode_response_header(&frame, ExportScramCredentialsRequest::API_KEY, 0).unwrap();
    let response: ExportScramCredentialsResponse<'_> = wire::decode_body(body, 0).unwrap();
    response.error_code.is_none()
}

const DENIED: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;

/// Starts a controller, and a node that is only a broker. The admin and alice can log in by PLAIN at both.
fn two_nodes_with_plain(options: &[&str]) -> Site {
    let jaas = format!(
        "listener.name.plaintext.plain.sasl.jaas.config=x.PlainLoginModule required user_alice=\"{}\";",
        password_of("alice")
    );
    let options = [options, &["--set", "sasl.enabled.mechanisms=SCRAM-SHA-512,PLAIN", "--set", &jaas]].concat();
    let mut site = Site::with_logins(1, &options);
    assert_eq!(impersonate(&mut logged_in(&site.nodes[0], ADMIN), "alice", "127.0.0.2"), DENIED, "it is alone");
    site.add_node(&[&options[..], &["--set", "process.roles=broker"]].concat());
    let mut node = logged_in(&site.nodes[0], ADMIN);
    assert_eventually!(impersonate(&mut node, "alice", "nowhere") == ErrorCode::INVALID_REQUEST, "a node is refused");
    site
}

#[test]
fn impersonation_needs_the_power_of_a_node_and_cannot_be_undone() {
    let site = two_nodes_with_plain(&[&ACLS[..], &["--set", "connections.max.reauth.ms=600000"]].concat());
    let mut node = logged_in(&site.nodes[1], ADMIN);
    assert!(may_act_as_node(&mut node));
    assert_eq!(impersonate(&mut node, "bob", "127.0.0.2"), ErrorCode::NONE);
    assert!(!may_act_as_node(&mut node));
    testkit::pass_time(Duration::from_secs(1), "a client may log in only once a second");
    log_in(&mut node, ADMIN);
    assert!(!may_act_as_node(&mut node));

    let [mut at_controller, mut at_broker] = [0, 1].map(|index| logged_in(&site.nodes[index], "alice"));
    assert_eq!(impersonate(&mut at_controller, ADMIN, "127.0.0.2"), DENIED);
    site.ottla(&["acl", "add", "--user", "alice", "--cluster", "--do", "cluster-action"], b"");
    assert_eventually!(may_act_as_node(&mut at_controller) && may_act_as_node(&mut at_broker), "no ACL");
    assert_eq!(impersonate(&mut at_broker, ADMIN, "127.0.0.2"), DENIED, "Envelope is of no use there");
    assert_eq!(impersonate(&mut at_controller, ADMIN, "127.0.0.2"), ErrorCode::NONE);
    assert_eq!(impersonate(&mut at_controller, "bob", "127.0.0.2"), DENIED, "once is all");
}

#[test]
fn without_acls_only_the_user_of_the_nodes_may_impersonate() {
    let site = two_nodes_with_plain(&[]);
    assert_eq!(impersonate(&mut logged_in(&site.nodes[0], "alice"), "bob", "127.0.0.2"), DENIED);
    assert_eq!(impersonate(&mut logged_in(&site.nodes[0], ADMIN), "bob", "127.0.0.2"), ErrorCode::NONE);
}

#[test]
fn a_connection_that_is_handed_over_counts_for_the_address_of_the_user() {
    let mut site = Site::single_with(&["--set", "max.connections.per.ip.overrides=127.0.0.2:1"]);
    site.add_node(&[]);
    let [mut first, mut second, mut third] = [(); 3].map(|()| Connection::open(&site.nodes[0]));
    assert_eventually!(impersonate(&mut first, "bob", "127.0.0.2") == ErrorCode::NONE, "a node is refused");
    assert_eq!(impersonate(&mut second, "bob", "127.0.0.2"), ErrorCode::THROTTLING_QUOTA_EXCEEDED);
    assert!(second.frame().is_none(), "the connection stays open");
    assert_eq!(impersonate(&mut third, "bob", "127.0.0.3"), ErrorCode::NONE);
}

/// Returns whether the thread `name` of `node` has a lower priority than the process; `None` without such a thread.
fn has_low_priority(node: &Broker, name: &str) -> Option<bool> {
    let threads = node.threads();
    threads.iter().find(|thread| thread.name == name).map(|thread| thread.nice > threads[0].nice)
}

#[test]
fn each_node_serves_a_search_on_an_event_loop_with_a_low_priority() {
    let settings = ["--set", "ottla.slow.disk.ms=600000"];
    let mut site = Site::single_with(&settings);
    site.add_node(&settings);
    for partition in create_orders(&site) {
        assert!(is_stored(&post(&site.http(), partition, "needle")));
    }
    site.ottla(&["consume", "orders"], b"");
    assert!(site.nodes.iter().all(|node| has_low_priority(node, "side-0").is_none()));

    let found = site.http().json("/topics/orders/records?contains=needle");
    assert_eq!(found["records"].as_array().unwrap().len(), 2);
    for node in &site.nodes {
        assert_eq!([has_low_priority(node, "loop-0"), has_low_priority(node, "side-0")], [Some(false), Some(true)]);
    }
}

/// A thread inherits the priority of the one that starts it.
#[test]
fn a_side_loop_for_writes_has_the_usual_priority_although_a_reader_needed_it_first() {
    let mut site = Site::single_with(&["--set", "ottla.slow.disk.ms=0"]);
    site.add_node(&[]);
    let (node, partition) = (&site.nodes[0], create_orders(&site)[0] as i32);
    let mut user = Connection::open(node);
    assert_eventually!(impersonate(&mut user, "bob", "127.0.0.2") == ErrorCode::NONE, "a node is refused");
    user.fetch("orders", partition, 0, 1 << 20);
    let written = batch::encode(batch::Identity::NONE, &[batch::Record::of("written")]);
    assert_eq!(user.produce("orders", partition, written), Ok(0));
    assert_eq!([has_low_priority(node, "side-0"), has_low_priority(node, "side-1")], [Some(true), Some(false)]);
    assert_eq!(batch::base_offset(&user.fetch("orders", partition, 0, 1 << 20).records), 0);
}

#[test]
fn users_take_no_connections_of_the_listener_between_brokers() {
    let (home, address) = (tempfile::tempdir().unwrap(), unused_address());
    let settings: [&str; 5] = [
        &format!("listeners=CLIENT://{address},INTERNAL://{}", unused_address()),
        "listener.security.protocol.map=CLIENT:PLAINTEXT,INTERNAL:PLAINTEXT",
        "inter.broker.listener.name=INTERNAL",
        "ottla.console.listener.name=CLIENT",
        "listener.name.internal.max.connections=0",
    ];
    let mut command = Command::new(ottla_binary());
    command.args(["serve", "--console", "0", "--data"]).arg(home.path().join("data"));
    command.args(settings.into_iter().flat_map(|setting| ["--set", setting]));
    let mut node = Broker::of_program(&command, address, home, BrokerPlacement::default());
    node.start_again_there();
    Http::new(&console_url(&node)).act("create-topic", json!({"topic": "orders"})).ok();
}

#[test]
fn the_count_of_lag_asks_for_no_topic_that_the_nodes_may_not_describe() {
    let open = ["--set", "allow.everyone.if.no.acl.found=true", "--set", "super.users=User:alice"];
    let site = Site::with_logins(2, &[&ACLS[..2], &open[..]].concat());
    for partition in create_orders(&site) {
        site.ottla(&["produce", "orders", "--partition", &partition.to_string()], b"unread\n");
    }
    site.ottla(&["topic", "create", "payments", "--partitions", "2", "--replication-factor", "1"], b"");
    site.ottla(&["acl", "add", "--user", "alice", "--topic", "payments", "--do", "read"], b"");
    // Last, because it waits for the metadata on all nodes.
    site.add_user("alice");
    let mut reset = site.command(ottla_binary());
    reset.env("OTTLA_USER", "alice").env("OTTLA_PASSWORD", password_of("alice"));
    reset.args(["group", "reset", "readers", "--topic", "orders", "--topic", "payments", "--to-earliest", "--execute"]);
    output_of(&mut reset, b"");

    // The history has only the topics that the caller may describe.
    let admin = site.client().admin();
    let lag = || site.block_on(admin.lag_history("readers")).ok()?.last()?.1;
    assert_eventually!(lag() == Some(2), "the lag in orders is not counted");
    let refusals = site.http().json("/refusals").to_string();
    assert!(!refusals.contains("payments"), "{refusals}");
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

#[test(long)]
fn a_node_of_an_older_release_never_serves_a_user_with_the_permissions_of_a_node() {
    let earlier = revision::release(revision::last());
    let site = Site::with_logins(1, &ACLS);
    let _second = join(&site, &earlier, &ACLS);
    let [own, other] = create_orders(&site);
    let_alice_reach_leaders(&site);
    site.add_user("alice");
    assert!(!is_stored(&post(&site.http_as("alice"), other, "denied")));
    assert_eq!(site.ottla(&["consume", "orders"], b""), "");
    produce(&site.http(), "orders", own, "allowed").ok();
    produce(&site.http(), "orders", other, "allowed").ok();

    // Without logins and ACLs, the node is as anonymous as the user.
    let site = Site::single();
    let _second = join(&site, &earlier, &[]);
    let [_, other] = create_orders(&site);
    produce(&site.http(), "orders", other, "anonymous").ok();
}
