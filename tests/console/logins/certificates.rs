//! Tests of a console with TLS: the certificate of its listener, and users who have one.

use std::path::Path;
use std::process::Command;

use host::Disk;
use serde_json::json;
use tls::Settings;

use crate::harness::{Broker, ottla_binary};
use crate::site::{ACLS, Http, console_url};
use crate::tools::output_of;

/// Returns a client that trusts the private authority of `node`, and has the certificate in the file `own`.
pub fn https(url: &str, node: &Broker, own: Option<&Path>) -> Http {
    let truststore_location = Some(node.data_dir().join("tls/ca.pem"));
    let settings = Settings { truststore_location, keystore_location: own.map(Path::to_owned), ..Settings::default() };
    Http::new(url).with_tls(tls::client(&settings, &Disk::real()).unwrap().0)
}

#[test]
fn a_certificate_names_the_user_by_the_rules_of_the_listener() {
    let rules = "ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/";
    let options = ["--tls", "--console", "0", "--set", "ssl.client.auth=required", "--set", rules];
    let node = Broker::own(&[&options[..], &ACLS].concat());
    let url = console_url(&node);
    assert!(url.starts_with("https://127.0.0.1:"), "{url}");
    let user = |name: &str| {
        let mut sign = Command::new(ottla_binary());
        output_of(sign.current_dir(node.home()).args(["cert", "client", name, "--data"]).arg(node.data_dir()), b"");
        https(&url, &node, Some(&node.home().join(format!("{name}.pem"))))
    };
    let created = user("admin").act("create-topic", json!({"topic": "orders"})).ok();
    assert!(created["command"].as_str().unwrap().contains("tls/ca.pem"), "{created}");
    assert_eq!(user("alice").act("create-topic", json!({"topic": "other"})).status, 403);
    for stranger in [https(&url, &node, None), Http::new(&url)] {
        let response = stranger.try_send("GET", "/api/v1/topics", &[], b"");
        assert!(response.as_ref().is_err() || response.as_ref().is_ok_and(|one| one.status == 400), "{response:?}");
    }
}

#[test]
fn a_console_on_the_network_has_tls_and_a_login() {
    let user = "SCRAM-SHA-512=[name=alice,password=of-alice]";
    let node = Broker::own(&["--tls", "--login", "--add-scram", user, "--console", "0.0.0.0:0"]);
    let url = console_url(&node);
    assert!(url.starts_with("https://127.0.0.1:"), "{url}");
    assert_eq!(https(&url, &node, None).get("/api/v1/topics").status, 401);
    https(&url, &node, None).with_password("alice", "of-alice").json("/topics");
}
