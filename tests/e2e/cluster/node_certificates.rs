//! Tests of encrypted nodes that get their certificates from the private CA of the cluster when they join.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::process::Command;

use ::tls::IssuedNodeCertificate;
use ::tls::rustls::{ClientConnection, StreamOwned};
use harness::connection::sized;
use harness::tools::{output_of, run};
use harness::{Broker, PATIENCE, ottla_binary, serve};
use host::Disk;
use serde_json::Value;

use super::broker_ids;
use crate::cli::{json_lines, ottla};
use crate::security::tls::certificates::{Certificates, now_ms};

/// The options of encrypted nodes that require certificates of clients, as on a network address.
const ENCRYPTED: [&str; 3] = ["--tls", "--set", "ssl.client.auth=required"];

/// Makes a file with `ottla cert` on the first node, and returns its path.
fn made(first: &Broker, args: &[&str], file: &str) -> PathBuf {
    let mut command = Command::new(ottla_binary());
    command.current_dir(first.home()).arg("cert").args(args).arg("--data").arg(first.data_dir());
    output_of(&mut command, b"");
    first.home().join(file)
}

/// Starts a node that joins the cluster of `other` with the invitation in `file`.
fn invited(other: &Broker, file: &Path) -> Broker {
    let file = file.to_str().unwrap();
    Broker::own(&[&ENCRYPTED[..], &["--join", other.bootstrap(), "--cert", file]].concat())
}

#[test(long)]
fn clients_trust_invited_nodes_like_the_first_one() {
    let first = Broker::own(&ENCRYPTED);
    let invitation = made(&first, &["node"], "node.pem");
    let alice = made(&first, &["client", "alice"], "alice.pem");
    let mut second = invited(&first, &invitation);
    // The second node has no key of the CA, and passes the request on.
    let third = invited(&second, &invitation);
    assert!(!second.data_dir().join("tls/ca-key.pem").exists());

    let ca = first.data_dir().join("tls/ca.pem");
    let access = ["--ca", ca.to_str().unwrap(), "--cert", alice.to_str().unwrap()];
    let cluster = |broker: &Broker| -> Value {
        json_lines(&output_of(&mut ottla(broker, &[&["cluster", "--json"], &access[..]].concat()), b"")).remove(0)
    };
    assert_eq!(broker_ids(&cluster(&third)), [1, 2, 3]);
    let create = [&["topic", "create", "spread", "--partitions", "3"], &access[..]].concat();
    output_of(&mut ottla(&second, &create), b"");
    output_of(&mut ottla(&third, &[&["produce", "spread"], &access[..]].concat()), b"a\nb\nc\n");
    let consumed = output_of(&mut ottla(&first, &[&["consume", "spread"], &access[..]].concat()), b"");
    assert_eq!(consumed.len(), 6, "{consumed:?}");

    // The certificate is there now, so later starts need no invitation.
    second.stop();
    std::fs::remove_file(invitation).unwrap();
    second.start_again_there();
    second.stop();
    second.set_options(ENCRYPTED.map(str::to_owned).to_vec());
    second.start_again_there();
    assert_eq!(broker_ids(&cluster(&second)), [1, 2, 3]);
}

#[test]
fn cert_show_has_the_ca_and_the_own_certificate_on_each_node() {
    let first = Broker::own(&ENCRYPTED);
    let second = invited(&first, &made(&first, &["node"], "node.pem"));
    let [of_first, of_second] = [&first, &second].map(|node| {
        let mut show = Command::new(ottla_binary());
        json_lines(&output_of(show.args(["cert", "show", "--json", "--data"]).arg(node.data_dir()), b""))
    });
    assert_eq!(of_second.iter().map(|line| &line["certificate"]).collect::<Vec<_>>(), ["authority", "server"]);
    assert_eq!(of_second[0]["fingerprint"], of_first[0]["fingerprint"]);
    assert_ne!(of_second[1]["fingerprint"], of_first[1]["fingerprint"]);
    assert!(!second.data_dir().join("tls/ca-key.pem").exists(), "the command has made a CA");
}

/// Asks `asked` to renew the certificate in the directory of `node`, as that node would. Returns the response as text.
fn renew(node: &Broker, asked: &Broker) -> String {
    let own = IssuedNodeCertificate::find(&Disk::real(), &node.data_dir().join("tls")).unwrap().unwrap();
    let request = own.renewal(&["localhost", "127.0.0.1", "::1"].map(str::to_owned)).unwrap();
    let (config, _) = ::tls::client(&own.server_settings(), &Disk::real()).unwrap();
    let connection = ClientConnection::new(config, "127.0.0.1".try_into().unwrap()).unwrap();
    let mut stream = StreamOwned::new(connection, TcpStream::connect(asked.bootstrap()).unwrap());
    stream.sock.set_read_timeout(Some(PATIENCE)).unwrap();
    // The header of NodeCertificate, and the length of a compact string as a varint of two bytes.
    let (header, len) = ([0x4e, 0x25, 0, 0, 0, 0, 0, 7, 0, 0, 0], request.text().len() + 1);
    let frame = [&header[..], &[len as u8 | 0x80, (len >> 7) as u8], request.text().as_bytes(), &[0, 0]].concat();
    stream.write_all(&sized(&frame)).unwrap();
    let mut size = [0; 4];
    stream.read_exact(&mut size).unwrap();
    let mut response = vec![0; u32::from_be_bytes(size) as usize];
    stream.read_exact(&mut response).unwrap();
    String::from_utf8_lossy(&response).into_owned()
}

#[test]
fn a_removed_node_cannot_renew_its_certificate() {
    let first = Broker::own(&ENCRYPTED);
    let mut second = invited(&first, &made(&first, &["node"], "node.pem"));
    // Like a node, which asks again if the CA could not reach it in time.
    testkit::wait_for_ok(|| {
        let answer = renew(&second, &first);
        if answer.contains("BEGIN CERTIFICATE") { Ok(()) } else { Err(answer) }
    });

    assert!(second.stop().success());
    let (ca, admin) = (first.data_dir().join("tls/ca.pem"), made(&first, &["client", "admin"], "admin.pem"));
    let remove = ["cluster", "remove", "2", "--ca", ca.to_str().unwrap(), "--cert", admin.to_str().unwrap()];
    output_of(&mut ottla(&first, &remove), b"");
    let refusal = renew(&second, &first);
    assert!(refusal.contains("no node of the cluster presents the old certificate"), "{refusal}");
}

/// Kafka's examples switch the check off, because their certificates have other names than their containers.
#[test]
fn an_empty_setting_turns_off_the_check_of_host_names_between_nodes() {
    let certificates = Certificates::signed_at(now_ms(), "elsewhere.example");
    let unchecked = "ssl.endpoint.identification.algorithm=";
    let first = certificates.start_broker(&[unchecked]);
    let stores = [
        format!("ssl.keystore.location={}", certificates.server_file()),
        format!("ssl.truststore.location={}", certificates.ca_file()),
    ];
    let settings =
        [&*stores[0], &stores[1], unchecked, "listeners=SSL://127.0.0.1:0"].map(|setting| ["--set", setting]);
    let second = Broker::own(&[&settings.concat()[..], &["--join", first.bootstrap()]].concat());
    assert!(!second.stderr().contains("ssl.endpoint.identification.algorithm"), "{}", second.stderr());
}

/// The nodes have certificates of the operator's own CA, in Kafka's settings.
#[test]
fn nodes_with_their_own_certificates_connect_by_tls() {
    let certificates = Certificates::new();
    let settings = [
        "security.inter.broker.protocol=SSL".to_owned(),
        format!("ssl.keystore.location={}", certificates.server_file()),
        format!("ssl.truststore.location={}", certificates.ca_file()),
        "listeners=SSL://127.0.0.1:0".to_owned(),
    ];
    let options: Vec<&str> = settings.iter().flat_map(|setting| ["--set", setting.as_str()]).collect();
    let first = Broker::own(&options);
    let ca = certificates.ca_file();
    let joining = ["--join", first.bootstrap(), "--ca", &ca];
    let second = Broker::own(&[&options[..], &joining].concat());
    let cluster = json_lines(&output_of(&mut ottla(&second, &["cluster", "--json", "--ca", &ca]), b"")).remove(0);
    assert_eq!(broker_ids(&cluster), [1, 2]);

    // The others could not connect to a node without TLS.
    let home = tempfile::tempdir().unwrap();
    let mut plain = serve(&home.path().join("data"), &["--listen", "127.0.0.1:0"]);
    let refused = run(plain.args(joining).env("NO_COLOR", "1"), b"");
    let stderr = String::from_utf8_lossy(&refused.stderr);
    assert!(
        !refused.status.success() && stderr.contains("this node has no TLS at its listener: start it with --tls"),
        "{stderr}"
    );
}

#[test]
fn a_node_without_an_invitation_is_told_of_the_command() {
    let (first, stranger) = (Broker::own(&ENCRYPTED), Broker::own(&ENCRYPTED));
    let client = made(&first, &["client", "alice"], "alice.pem");
    let foreign = made(&stranger, &["node"], "node.pem");
    let home = tempfile::tempdir().unwrap();
    let ended = |options: &[&str]| {
        let mut command = serve(&home.path().join("data"), &ENCRYPTED);
        command.args(["--listen", "127.0.0.1:0", "--join", first.bootstrap()]).args(options).env("NO_COLOR", "1");
        let ended = run(&mut command, b"");
        assert!(!ended.status.success());
        String::from_utf8_lossy(&ended.stderr).into_owned()
    };
    for (options, text) in [
        (&[][..], "run `ottla cert node` on the machine that has the CA"),
        (&["--cert", client.to_str().unwrap()], "the file is no invitation: `ottla cert node` makes one"),
        (&["--cert", "missing.pem"], "missing.pem: No such file"),
    ] {
        let stderr = ended(options);
        assert!(stderr.contains(text), "{options:?}: {stderr}");
    }
    // The stranger signs for its own guests only, and trusts nobody else.
    let joined = [&ENCRYPTED[..], &["--join", stranger.bootstrap(), "--cert", foreign.to_str().unwrap()]].concat();
    Broker::own(&joined);
}
