//! Test of clients that end their TLS handshake after each number of bytes.

use std::io::Write as _;
use std::net::TcpStream;
use std::sync::Arc;

use ::tls::Settings;
use ::tls::rustls::pki_types::ServerName;
use ::tls::rustls::{ClientConfig, ClientConnection};
use client::Tls;
use harness::PATIENCE;
use host::Disk;

use super::certificates::Certificates;
use crate::security::sasl::fixture::{SaslFixture, enter, login};
use crate::security::sasl::well_behaved_client::WellBehavedClient;

/// A client that can leave during the TLS handshake.
struct Client {
    tls: ClientConnection,
    stream: TcpStream,
}

impl Client {
    fn connect(address: &str, config: &Arc<ClientConfig>) -> Client {
        let tls = ClientConnection::new(Arc::clone(config), ServerName::try_from("127.0.0.1").unwrap()).unwrap();
        let stream = TcpStream::connect(address).unwrap();
        stream.set_nodelay(true).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        Client { tls, stream }
    }

    /// Returns the bytes that the client has to send now.
    fn flight(&mut self) -> Vec<u8> {
        let mut bytes = Vec::new();
        while self.tls.wants_write() {
            self.tls.write_tls(&mut bytes).unwrap();
        }
        bytes
    }

    /// Sends the first flight, reads the one of the broker, and returns the next one of the client.
    fn second_flight(&mut self, is_newest: bool) -> Vec<u8> {
        let first = self.flight();
        self.stream.write_all(&first).unwrap();
        // In TLS 1.2 the client's part comes before the end of the handshake, in TLS 1.3 it is the end.
        while self.tls.is_handshaking() && (is_newest || !self.tls.wants_write()) {
            assert!(self.tls.read_tls(&mut self.stream).unwrap() > 0, "the broker must continue with the handshake");
            self.tls.process_new_packets().unwrap();
        }
        self.flight()
    }
}

/// Returns the number of open connections, and that of failed handshakes.
fn counts(scene: &SaslFixture) -> (f64, f64) {
    let metrics = scene.metrics();
    (metrics.sum("ottla_loop_connections"), metrics.sum("ottla_tls_handshakes_failed_total"))
}

#[test]
fn handshakes_that_end_after_any_byte_leave_nothing_behind() {
    let certificates = Certificates::new();
    let settings = [format!("ssl.keystore.location={}", certificates.server_file())];
    let mut scene = SaslFixture::start(&[("SASL_SSL", "SASL_SSL")], &settings);
    let files = |scene: &SaslFixture| std::fs::read_dir(format!("/proc/{}/fd", scene.broker.pid())).unwrap().count();
    let address = scene.address(1).to_owned();
    let ca_file = certificates.ca_file();
    let tls = Tls::read(|key| (key == "ssl.truststore.location").then(|| ca_file.clone())).unwrap();
    let neighbour = WellBehavedClient::repeat({
        let (address, bob) = (address.clone(), login("SCRAM-SHA-512", "bob", &scene.secret("SCRAM-SHA-512", "bob")));
        move |_| assert_eq!(enter(&address, Some(bob.clone()), Some(tls.clone())), Ok("bob".to_owned()))
    });
    let files_before = files(&scene);

    let mut ended = 0;
    for version in ["TLSv1.3", "TLSv1.2"] {
        let settings = Settings {
            truststore_location: Some(certificates.ca_file().into()),
            enabled_protocols: vec![version.to_owned()],
            protocol: version.to_owned(),
            ..Settings::default()
        };
        let (config, _) = ::tls::client(&settings, &Disk::real()).unwrap();
        let connect = || Client::connect(&address, &config);
        let (first_len, second_len) = (connect().flight().len(), connect().second_flight(version == "TLSv1.3").len());
        eprintln!("{version}: {first_len} bytes, then {second_len}");
        for len in 0..=first_len {
            let mut client = connect();
            let flight = client.flight();
            client.stream.write_all(&flight[..len.min(flight.len())]).unwrap();
        }
        for len in 0..second_len {
            let mut client = connect();
            let flight = client.second_flight(version == "TLSv1.3");
            client.stream.write_all(&flight[..len.min(flight.len() - 1)]).unwrap();
        }
        // The client that measured the second flight is gone, too. Those that sent no byte don't count.
        ended += 1 + first_len + second_len;
    }

    assert!(neighbour.finish() > 2);
    assert_eventually!(
        counts(&scene) == (0.0, ended as f64),
        "expected no connections and {ended} failed handshakes: {:?}",
        counts(&scene)
    );
    // The client beside them and the metrics need a few files more or less.
    assert!(files(&scene) < files_before + 50, "the broker keeps files of connections that have ended");
    scene.broker.assert_alive();
}
