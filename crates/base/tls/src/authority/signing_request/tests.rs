//! Tests that only nodes and invited ones get the certificate of a node, and that clients trust it like any other.

use host::SimDisk;
use rustls::pki_types::ServerName;

use super::*;
use crate::client_config::client;
use crate::listener::Listener;
use crate::listener::in_memory_handshake::handshake;
use crate::settings::{ClientAuth, Settings};
use crate::test_keystores::now_ms;

const DAY_MS: i64 = 24 * 60 * 60 * 1000;

fn names(names: &[&str]) -> Vec<String> {
    names.iter().map(ToString::to_string).collect()
}

fn first_node(disk: &Disk) -> Authority {
    let authority = Authority::open(disk, Path::new("/one/tls"), now_ms()).unwrap();
    authority.renew_server(&names(&["one.example"]), now_ms()).unwrap();
    authority
}

/// Has `authority` sign the request of a member of the cluster, or of an invited node.
fn signed(authority: &Authority, request: &[u8], now_ms: i64) -> Result<Certificate, AuthorityError> {
    authority.sign_request(&authority.check_request(request, now_ms)?, true, now_ms)
}

/// Has `authority` sign the request, and stores the certificate for the node with the directory `/two/tls`.
fn store(disk: &Disk, authority: &Authority, request: &CertificateRequest, now_ms: i64) -> Result<(), AuthorityError> {
    let signed = signed(authority, request.text().as_bytes(), now_ms)?.to_pem();
    let ca = authority.certificate().to_pem();
    request.accept(disk, Path::new("/two/tls"), signed.as_bytes(), ca.as_bytes(), now_ms)
}

#[test]
fn an_invited_node_gets_a_certificate_that_clients_trust() {
    let disk = Disk::sim(SimDisk::new());
    let authority = first_node(&disk);
    let invitation = authority.new_invitation(1, now_ms()).unwrap();
    let invitation = invitation.pem.reveal().as_bytes();
    assert_eq!(inviting_authority(invitation).unwrap(), *authority.certificate());
    let request = CertificateRequest::new(invitation, &names(&["two.example", "10.0.0.2"]));
    assert!(IssuedNodeCertificate::find(&disk, Path::new("/two/tls")).unwrap().is_none());
    store(&disk, &authority, &request.unwrap(), now_ms()).unwrap();

    let member = IssuedNodeCertificate::find(&disk, Path::new("/two/tls")).unwrap().unwrap();
    let (one, two) = (authority.server_settings(), member.server_settings());
    for (server, host, other) in [(&one, "one.example", &two), (&two, "two.example", &one)] {
        let settings = Settings { client_auth: ClientAuth::Required, ..server.clone() };
        let (listener, warnings) = Listener::open(settings, disk.clone(), true, now_ms()).unwrap();
        assert_eq!(warnings, []);
        // The other node connects with its own certificate.
        let (client, _) = client(other, &disk).unwrap();
        let host = ServerName::try_from(host).unwrap();
        handshake(listener.current().config.clone(), client, Some(host)).unwrap();
    }
}

#[test]
fn a_node_renews_its_certificate_with_the_present_one() {
    let disk = Disk::sim(SimDisk::new());
    let (authority, own) = (first_node(&disk), names(&["two.example"]));
    let invitation = authority.new_invitation(1, now_ms()).unwrap().pem;
    let request = CertificateRequest::new(invitation.reveal().as_bytes(), &own).unwrap();
    store(&disk, &authority, &request, now_ms()).unwrap();
    let member = IssuedNodeCertificate::find(&disk, Path::new("/two/tls")).unwrap().unwrap();
    assert!(member.is_current(&own, now_ms()).unwrap());
    assert!(!member.is_current(&names(&["moved.example"]), now_ms()).unwrap());
    let later = now_ms() + 340 * DAY_MS;
    assert!(!member.is_current(&own, later).unwrap());
    store(&disk, &authority, &member.renewal(&own).unwrap(), later).unwrap();
    assert!(member.is_current(&own, later).unwrap());
    let too_late = later + 400 * DAY_MS;
    assert!(member.is_valid(later).unwrap() && !member.is_valid(too_late).unwrap());
    let refused = signed(&authority, member.renewal(&own).unwrap().text().as_bytes(), too_late).unwrap_err();
    assert!(refused.to_string().contains("ottla cert node"), "{refused}");
}

#[test]
fn strangers_and_clients_get_no_certificate_of_a_node() {
    let disk = Disk::sim(SimDisk::new());
    let (authority, own) = (first_node(&disk), names(&["two.example"]));
    let stranger = Authority::open(&disk, Path::new("/stranger/tls"), now_ms()).unwrap();
    let invitation = authority.new_invitation(1, now_ms()).unwrap().pem;
    let of_client = authority.new_client("alice", 365, now_ms()).unwrap().pem;
    assert!(inviting_authority(of_client.reveal().as_bytes()).is_err());
    let of_stranger = stranger.new_invitation(1, now_ms()).unwrap().pem;
    let request = |identity: &crate::Password| CertificateRequest::new(identity.reveal().as_bytes(), &own).unwrap();
    let sign = |request: &str, days| signed(&authority, request.as_bytes(), now_ms() + days * DAY_MS);
    let invited = request(&invitation);
    assert!(sign(invited.text(), 0).is_ok());
    assert!(sign(invited.text(), 2).is_err(), "the invitation has ended");
    assert!(sign(request(&of_client).text(), 0).is_err());
    assert!(sign(request(&of_stranger).text(), 0).is_err());
    // A client puts the invitation of somebody else into its request.
    let of_client = request(&of_client).text().to_owned();
    let parts = |text: &str| text.split_inclusive("-----\n").map(str::to_owned).collect::<Vec<_>>();
    let (own, other) = (parts(&of_client), parts(invited.text()));
    let forged = [&own[..2], &other[2..4], &own[4..]].concat().concat();
    assert_eq!(forged.matches("BEGIN").count(), 3);
    let refused = sign(&forged, 0).unwrap_err();
    assert!(refused.to_string().contains("signature is wrong"), "{refused}");
}

#[test]
fn damaged_requests_and_answers_are_refused() {
    let disk = Disk::sim(SimDisk::new());
    let (authority, own) = (first_node(&disk), names(&["two.example"]));
    let invitation = authority.new_invitation(1, now_ms()).unwrap().pem;
    let request = || CertificateRequest::new(invitation.reveal().as_bytes(), &own).unwrap();
    let (one, other) = (request(), request());
    let text = one.text().as_bytes();
    for len in (0..text.len() - 30).step_by(7) {
        assert!(signed(&authority, &text[..len], now_ms()).is_err(), "{len} bytes");
    }
    let (signed, ca) = (signed(&authority, text, now_ms()).unwrap().to_pem(), authority.certificate().to_pem());
    let accept = |request: &CertificateRequest, signed: &str, ca: &str| {
        request.accept(&disk, Path::new("/two/tls"), signed.as_bytes(), ca.as_bytes(), now_ms())
    };
    let stranger = Authority::open(&disk, Path::new("/stranger/tls"), now_ms()).unwrap();
    assert!(accept(&other, &signed, &ca).is_err(), "it is for another key");
    assert!(accept(&one, &signed, &stranger.certificate().to_pem()).is_err());
    assert!(accept(&one, "", &ca).is_err());
    assert!(IssuedNodeCertificate::find(&disk, Path::new("/two/tls")).unwrap().is_none());
    accept(&one, &signed, &ca).unwrap();
    assert!(CertificateRequest::new(b"no key", &own).is_err());
}

#[test]
fn a_node_outside_of_the_cluster_gains_no_time() {
    let disk = Disk::sim(SimDisk::new());
    let (authority, own, later) = (first_node(&disk), names(&["two.example"]), now_ms() + 340 * DAY_MS);
    let sign = |request: &CertificateRequest, now_ms| {
        authority.sign_request(&authority.check_request(request.text().as_bytes(), now_ms)?, false, now_ms)
    };
    let invitation = authority.new_invitation(1, now_ms()).unwrap().pem;
    let invited = CertificateRequest::new(invitation.reveal().as_bytes(), &own).unwrap();
    let first = sign(&invited, now_ms()).unwrap();
    assert!(first.days_left(now_ms()) >= 364);
    let identity = to_pem(&invited.key, &first);
    let renewal =
        |names: &[String]| sign(&CertificateRequest::new(identity.reveal().as_bytes(), names).unwrap(), later);
    assert!(renewal(&own).unwrap_err().to_string().contains("no node of the cluster presents"));
    assert_eq!(renewal(&names(&["moved.example"])).unwrap().not_after_ms, first.not_after_ms);
}

#[test]
fn no_client_gets_the_name_of_nodes() {
    let authority = first_node(&Disk::sim(SimDisk::new()));
    for name in ["ottla", "Ottla", "ottla invitation"] {
        assert!(authority.new_client(name, 1, now_ms()).unwrap_err().to_string().contains("nodes have this name"));
    }
}
