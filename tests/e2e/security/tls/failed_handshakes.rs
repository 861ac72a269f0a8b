//! Tests of refused TLS connections, such as those with an expired certificate. The client must get the right alert,
//! and the messages of `ottla` and of the broker's log must name the cause.

use std::net::TcpStream;
use std::process::Command;
use std::time::Duration;

use ::tls::rustls::AlertDescription;
use harness::connection::{Connection, framed};
use harness::tools::{output_of, run};
use harness::{Broker, PATIENCE, ottla_binary};
use kafka_protocol::messages::ApiVersionsRequest;
use rustix::net::sockopt::set_socket_linger;

use super::certificates::{Certificates, ClientPemFiles, DAY_MS, now_ms};
use super::handshake::alert_of;
use crate::cli::ottla;
use crate::operations::http::{observed, scrape};

const LIST: [&str; 2] = ["topic", "list"];

#[test]
fn clients_refuse_an_expired_certificate() {
    let certificates = Certificates::signed_at(now_ms() - 400 * DAY_MS, "127.0.0.1");
    let broker = certificates.start_broker(&[]);
    let command = certificates.anonymous().ottla(broker.bootstrap(), &LIST);
    assert_refused(broker, command, "the certificate of the server has expired", "CertificateExpired");
}

#[test]
fn clients_refuse_a_certificate_for_another_host() {
    let certificates = Certificates::signed_at(now_ms(), "other.example");
    let broker = certificates.start_broker(&[]);
    let command = certificates.anonymous().ottla(broker.bootstrap(), &LIST);
    assert_refused(broker, command, "is for other.example, not for 127.0.0.1", "BadCertificate");
}

#[test]
fn clients_refuse_a_certificate_of_a_foreign_authority() {
    let (certificates, foreign) = (Certificates::new(), Certificates::new());
    let broker = certificates.start_broker(&[]);
    let command = foreign.anonymous().ottla(broker.bootstrap(), &LIST);
    assert_refused(broker, command, "the CA that signed the certificate of the server is not trusted", "UnknownCA");
}

#[test]
fn the_broker_refuses_clients_without_a_valid_certificate() {
    let (certificates, foreign) = (Certificates::new(), Certificates::new());
    let eve = ClientPemFiles { ca_file: certificates.ca_file(), ..foreign.client("eve") };
    let cases = [
        (
            certificates.anonymous(),
            AlertDescription::CertificateRequired,
            "the server requires a client certificate",
            "peer sent no certificates",
        ),
        (
            certificates.client_signed_at("bob", now_ms() - 10 * DAY_MS),
            AlertDescription::CertificateExpired,
            "the certificate of this client has expired",
            "expired",
        ),
        (
            eve,
            AlertDescription::UnknownCA,
            "the server does not trust the CA that signed the certificate of this client",
            "UnknownIssuer",
        ),
    ];
    for (access, alert, for_client, for_operator) in cases {
        let broker = certificates.start_broker(&["ssl.client.auth=required"]);
        assert_eq!(alert_of(broker.bootstrap(), &access), alert);
        let command = access.ottla(broker.bootstrap(), &LIST);
        assert_refused(broker, command, for_client, for_operator);
    }
}

/// The broker closes a plaintext connection to its encrypted port without sending a TLS alert. A Java client without
/// TLS would read the alert as the size of a response, and allocate 352 MB (KAFKA-4090).
#[test]
fn an_encrypted_port_closes_plaintext_connections_without_an_alert() {
    let certificates = Certificates::new();
    let broker = certificates.start_broker(&[]);
    let mut plaintext = Connection::open(&broker);
    plaintext.send(&framed(3, 1, &ApiVersionsRequest::default())).unwrap();
    assert!(plaintext.closes_within(PATIENCE), "the broker must close the connection without sending a byte");

    let mut command = Command::new(ottla_binary());
    command.args(LIST).args(["--bootstrap", broker.bootstrap()]);
    assert_refused(broker, command, "--tls", "does not use TLS on this encrypted listener");
}

#[test]
fn a_plaintext_port_refuses_encrypted_connections() {
    let broker = Broker::own(&[]);
    let certificates = Certificates::new();
    let command = certificates.anonymous().ottla(broker.bootstrap(), &LIST);
    assert_refused(broker, command, "port is not encrypted", "TLS");
}

/// Some load balancers close the connection of a health check, and others reset it.
#[test]
fn a_tcp_health_check_is_no_failed_handshake() {
    let (mut broker, metrics) = observed(&["--tls"]);
    for linger in [None, Some(Duration::ZERO)] {
        set_socket_linger(TcpStream::connect(broker.bootstrap()).unwrap(), linger).unwrap();
    }
    assert_eventually!(scrape(&metrics).sum("ottla_loop_connections_closed_total") >= 2.0, "the checks stay open");
    assert_eq!(scrape(&metrics).sum("ottla_tls_handshakes_failed_total"), 0.0);
    let mut refused = ottla(&broker, &["clients", "--refused", "--json"]);
    let refusals = output_of(refused.arg("--ca").arg(broker.data_dir().join("tls/ca.pem")), b"");
    assert_eq!(String::from_utf8(refusals).unwrap(), "");
    assert!(broker.stop().success());
    assert!(!broker.stderr().contains("WARN"), "{}", broker.stderr());
}

/// Runs `command`, which must fail with a message that contains `for_client`. Then stops the broker, whose log must
/// have a warning that contains `for_operator`.
#[track_caller]
fn assert_refused(mut broker: Broker, mut command: Command, for_client: &str, for_operator: &str) {
    let ended = run(&mut command, b"");
    let message = String::from_utf8(ended.stderr).unwrap();
    assert!(!ended.status.success(), "the command must fail");
    assert!(message.contains(for_client), "expected `{for_client}` in: {message}");
    assert!(broker.stop().success());
    let log = broker.stderr();
    let warning = log.lines().find(|line| line.contains("WARN") && line.contains(for_operator));
    assert!(warning.is_some(), "expected a warning with `{for_operator}` in: {log}");
}
