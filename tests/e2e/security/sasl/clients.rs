//! Tests that the clients of other projects log in by every mechanism, and that wrong credentials are refused in a way
//! that they understand. The broker logs everything, and never a secret.

use std::path::Path;
use std::process::Command;
use std::thread;

use harness::Broker;
use harness::identity_provider::IdentityProvider;
use harness::tools::{output_of, python, require};
use serde_json::json;

use super::{ADMIN, ADMIN_PASSWORD, ottla_as, password_file};
use crate::foreign_clients::clients::require_fresh;
use crate::foreign_clients::session::{Process, installed, java_client, source};
use crate::operations::http::{get, observed};
use crate::security::tls::certificates::Certificates;

const PASSWORD: &str = "s3cret-of-alice";
const MECHANISMS: [&str; 4] = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"];

/// Returns the commands of the clients that are installed here, by their names.
fn clients() -> Vec<(&'static str, Command)> {
    let python_client = |name: &'static str| {
        let mut command = Command::new(python());
        command.arg(source("login/login.py")).arg(name);
        (name, command)
    };
    require(python(), &["-c", "import confluent_kafka, kafka"]);
    require_fresh("node", &["package-lock.json"]);
    require_fresh("login/go", &["go.sum", "main.go"]);
    require_fresh("login/java", &["Login.java"]);
    let mut kafkajs = Command::new(installed("node/bin/node"));
    kafkajs.arg(source("login/login.js")).env("OTTLA_NODE_MODULES", installed("node"));
    vec![
        python_client("confluent"),
        python_client("kafka_python"),
        ("kafkajs", kafkajs),
        ("franz-go", Command::new(installed("login/go/serve"))),
        ("java", java_client("login/java", "Login")),
    ]
}

/// Starts a broker with TLS and all mechanisms, at which `alice` can log in with the password [`PASSWORD`] or a token
/// of `provider`. Returns it with the address of its metrics.
fn start(certificates: &Certificates, provider: &IdentityProvider, dir: &Path) -> (Broker, String) {
    let keys = password_file(dir, "keys.json", &provider.keys());
    let admin = password_file(dir, "admin", ADMIN_PASSWORD);
    let plain = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    let settings = [
        "listeners=SASL_SSL://127.0.0.1:0".to_owned(),
        format!("ssl.keystore.location={}", certificates.server_file()),
        format!("sasl.enabled.mechanisms={}", MECHANISMS.join(",")),
        format!("listener.name.sasl_ssl.plain.sasl.jaas.config={plain} user_alice=\"{PASSWORD}\";"),
        "sasl.oauthbearer.expected.issuer=https://id.example".to_owned(),
        "sasl.oauthbearer.expected.audience=ottla".to_owned(),
        format!("sasl.oauthbearer.jwks.endpoint.url=file://{}", keys.display()),
    ];
    let mut options: Vec<&str> = settings.iter().flat_map(|setting| ["--set", setting]).collect();
    options.extend(["--as", ADMIN, "--password-file", admin.to_str().unwrap()]);
    options.extend(["--log-level", "debug"]);
    observed(&options)
}

/// Returns words of the errors that a client may show its user after a refused login.
fn reasons(client: &str, mechanism: &str) -> &'static [&'static str] {
    match (client, mechanism) {
        // kafkajs doesn't expect the broker's explanation of a refused token (RFC 7628).
        ("kafkajs", "OAUTHBEARER") => &["Closed connection"],
        _ => &["uthentication", "SASL", "invalid"],
    }
}

#[test(needs_tools)]
fn every_client_logs_in_by_every_mechanism_and_understands_a_refusal() {
    let (certificates, provider, home) = (Certificates::new(), IdentityProvider::new(), tempfile::tempdir().unwrap());
    let (broker, http) = start(&certificates, &provider, home.path());
    let access = certificates.anonymous();
    let ottla = |words: &[&str], input: &str| {
        let mut command = ottla_as((ADMIN, ADMIN_PASSWORD), &broker, words);
        String::from_utf8(output_of(command.args(["--ca", &access.ca_file]), input.as_bytes())).unwrap()
    };
    ottla(&["topic", "create", "t", "--partitions", "1"], "");
    ottla(&["user", "add", "alice"], PASSWORD);
    let (token, false_token) = (provider.token("alice", 600), IdentityProvider::new().token("alice", 600));

    let clients = clients();
    let mut expected: Vec<String> =
        clients.iter().flat_map(|(name, _)| MECHANISMS.map(|mechanism| format!("{name} {mechanism}"))).collect();
    thread::scope(|scope| {
        for (name, mut command) in clients {
            let (bootstrap, ca_file, token, false_token) =
                (broker.bootstrap(), access.ca_file.as_str(), &token, &false_token);
            scope.spawn(move || {
                let mut process = Process::start(command.args([bootstrap, ca_file]));
                for mechanism in MECHANISMS {
                    let (good, bad) = if mechanism == "OAUTHBEARER" {
                        (&**token, &**false_token)
                    } else {
                        (PASSWORD, "s3cret-wrong")
                    };
                    let mut log_in = |user: &str, password: &str, patience_seconds: u32| {
                        process.call(&json!({
                            "mechanism": mechanism, "user": user, "password": password, "topic": "t",
                            "value": format!("{name} {mechanism}"), "patience_seconds": patience_seconds
                        }))
                    };
                    let answer = log_in("alice", good, 30);
                    assert!(answer.get("ok").is_some(), "{name}, {mechanism}: {answer}");
                    for (user, password) in [("alice", bad), ("mallory", bad)] {
                        let answer = log_in(user, password, 2);
                        let text =
                            answer["error"].as_str().unwrap_or_else(|| panic!("{name}, {mechanism}: {user} logged in"));
                        let names_reason = reasons(name, mechanism).iter().any(|word| text.contains(word));
                        assert!(names_reason, "{name}, {mechanism}, {user}: {text}");
                    }
                }
            });
        }
    });
    let count = expected.len().to_string();
    let written = ottla(&["consume", "t", "--max", &count], "");
    let mut written: Vec<&str> = written.lines().collect();
    written.sort_unstable();
    expected.sort_unstable();
    assert_eq!(written, expected, "each client writes one record after each successful login, and nothing else");

    let metrics = get(&http, "/metrics").1;
    assert!(metrics.contains(r#"ottla_logins_failed_total{listener="SASL_SSL",mechanism="PLAIN"}"#), "{metrics}");
    let configs = ottla(&["config", "describe", "--all"], "");
    assert!(configs.contains("sasl.jaas.config"), "{configs}");
    for (what, text) in [("the log", broker.stderr()), ("a metric", metrics), ("a config", configs)] {
        for secret in ["s3cret", &token[token.len() - 30..], &false_token[false_token.len() - 30..]] {
            assert!(!text.contains(secret), "{what} has a secret");
        }
    }
}
