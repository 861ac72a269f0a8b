//! Tests that listeners and clients with keystores and truststores of `openssl` and `keytool` connect, or refuse each
//! other for the expected reason.

use std::path::Path;

use config_types::Password;
use host::Disk;
use rustls::pki_types::ServerName;
use rustls::{CertificateError, Error, OtherError, ProtocolVersion};

use super::Server;
use crate::client_config::client;
use crate::listener::in_memory_handshake::handshake;
use crate::settings::config_error::ConfigError;
use crate::settings::config_warning::TlsConfigWarning;
use crate::settings::{ClientAuth, Settings};
use crate::test_keystores::{PASSWORD, TestKeystores, now_ms};
use crate::trust::PeerCertificateError;

/// Commands of the shell that make a CA, and a function that signs certificates with it. Its arguments are the name of
/// the file, the subject and an extension.
const AUTHORITY: &str = r#"
    openssl req -x509 -newkey rsa:2048 -nodes -keyout ca.key -subj "/CN=Test CA" -days 99 -out ca.pem
    sign() {
      openssl req -new -newkey rsa:2048 -nodes -keyout "$1.key" -subj "$2" -out "$1.csr"
      openssl x509 -req -in "$1.csr" -CA ca.pem -CAkey ca.key -CAcreateserial -extfile <(echo "$3") -out "$1.crt"
      cat "$1.key" "$1.crt" > "$1.pem"
    }
"#;

/// A private key with a certificate of version 1, and the CA that signed it. New versions of OpenSSL make none.
const VERSION_1: [(&str, &[u8]); 2] = [
    ("old.pem", include_bytes!("../../golden/version1.pem")),
    ("old-ca.pem", include_bytes!("../../golden/version1-ca.pem")),
];

fn server(settings: &Settings) -> (Server, Vec<TlsConfigWarning>) {
    Server::new(settings, &Disk::real(), now_ms()).unwrap_or_else(|error| panic!("{error}"))
}

/// Makes a handshake between a client and a listener, and returns the version of TLS and the client's principal.
fn connect(
    server_settings: &Settings,
    client_settings: &Settings,
    host: &str,
) -> Result<(ProtocolVersion, String), Error> {
    let (server, _) = server(server_settings);
    let (client, _) = client(client_settings, &Disk::real()).unwrap_or_else(|error| panic!("{error}"));
    let host = ServerName::try_from(host.to_owned()).expect("a host");
    let (connection, _) = handshake(server.config, client, Some(host))?;
    let principal = server.principals.name_of_peer(connection.peer_certificates()).expect("a principal");
    Ok((connection.protocol_version().expect("a version"), principal))
}

/// The file `openssl-ca.cnf` of Kafka's documentation, with shorter keys and without questions.
const CA_CONFIG: &str = r"[ ca ]
default_ca = CA_default
[ CA_default ]
base_dir = .
certificate = $base_dir/cacert.pem
private_key = $base_dir/cakey.pem
new_certs_dir = $base_dir
database = $base_dir/index.txt
serial = $base_dir/serial.txt
default_days = 1000
default_md = sha256
preserve = no
x509_extensions = ca_extensions
email_in_dn = no
copy_extensions = copy
[ req ]
default_bits = 2048
default_keyfile = cakey.pem
distinguished_name = ca_distinguished_name
x509_extensions = ca_extensions
string_mask = utf8only
[ ca_distinguished_name ]
[ ca_extensions ]
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid:always, issuer
basicConstraints = critical, CA:true
keyUsage = keyCertSign, cRLSign
[ signing_policy ]
countryName = optional
stateOrProvinceName = optional
localityName = optional
organizationName = optional
organizationalUnitName = optional
commonName = supplied
emailAddress = optional
[ signing_req ]
subjectKeyIdentifier = hash
authorityKeyIdentifier = keyid,issuer
basicConstraints = CA:FALSE
keyUsage = digitalSignature, keyEncipherment
";

/// Keystores and truststores that are made with the commands of Kafka's documentation ("Encryption and Authentication
/// using SSL") work for the listener and the client. The keys are shorter, and the commands ask no questions.
#[test(needs_tools)]
fn stores_made_by_the_recipe_of_kafka_work_on_both_sides() {
    let stores = TestKeystores::new();
    Disk::real().write_atomic(&stores.path("openssl-ca.cnf"), CA_CONFIG.as_bytes()).unwrap();
    stores.run(
        r#"
        echo 01 > serial.txt
        touch index.txt
        openssl req -x509 -config openssl-ca.cnf -newkey rsa:2048 -sha256 -nodes -out cacert.pem -outform PEM -subj "/C=DE/CN=Test Name"
        for side in server client; do
          store="-keystore $side.keystore.jks -storepass $P"
          keytool $store -alias localhost -validity 99 -genkey -keyalg RSA -storetype pkcs12 -dname CN=$side,O=org
          keytool $store -alias localhost -certreq -file $side.csr -ext SAN=DNS:localhost,IP:127.0.0.1
          openssl ca -batch -config openssl-ca.cnf -policy signing_policy -extensions signing_req -out $side.crt -infiles $side.csr
          keytool $store -alias CARoot -import -noprompt -file cacert.pem
          keytool $store -alias localhost -import -file $side.crt
          keytool -keystore $side.truststore.jks -storepass $P -alias CARoot -import -noprompt -file cacert.pem
        done
        "#,
    );
    let server_settings = Settings {
        client_auth: ClientAuth::Required,
        ..stores.settings("server.keystore.jks", "server.truststore.jks")
    };
    let client_settings = stores.settings("client.keystore.jks", "client.truststore.jks");
    assert_eq!(server(&server_settings).1, []);
    for host in ["localhost", "127.0.0.1"] {
        let connected = connect(&server_settings, &client_settings, host);
        assert_eq!(connected, Ok((ProtocolVersion::TLSv1_3, "CN=client,O=org".to_owned())));
    }
}

#[test(needs_tools)]
fn peers_are_refused_for_the_right_reason() {
    let stores = TestKeystores::new();
    stores.run(&format!(
        r#"{AUTHORITY}
        sign server "/CN=server" "subjectAltName=DNS:localhost"
        sign client "/CN=client" "extendedKeyUsage=clientAuth"
        sign common "/CN=localhost" "basicConstraints=CA:FALSE"
        sign marked "/CN=marked" "basicConstraints=CA:TRUE"
        openssl req -x509 -newkey rsa:2048 -nodes -keyout self.key -subj /CN=self -addext subjectAltName=DNS:localhost -out self.crt
        cat self.key self.crt > self.pem
        "#
    ));
    let with_auth = |keystore| Settings { client_auth: ClientAuth::Required, ..stores.settings(keystore, "ca.pem") };
    let reason = |server: &Settings, client: &Settings, host: &str| match connect(server, client, host) {
        Err(Error::InvalidCertificate(reason)) => reason,
        other => panic!("{other:?}"),
    };
    let explained = |reason: CertificateError| match reason {
        CertificateError::Other(OtherError(reason)) => {
            reason.downcast_ref::<PeerCertificateError>().cloned().expect("our reason")
        }
        other => panic!("{other:?}"),
    };
    let client = stores.settings("client.pem", "ca.pem");
    let nobody = stores.settings("", "ca.pem");

    assert!(connect(&with_auth("server.pem"), &client, "localhost").is_ok());
    assert_eq!(connect(&with_auth("server.pem"), &nobody, "localhost"), Err(Error::NoCertificatesPresented));
    let wrong_host = reason(&with_auth("server.pem"), &client, "other.example");
    assert!(matches!(wrong_host, CertificateError::NotValidForNameContext { .. }), "{wrong_host:?}");
    let foreign = reason(&with_auth("self.pem"), &client, "localhost");
    assert_eq!(foreign, CertificateError::UnknownIssuer);
    let foreign = reason(&with_auth("server.pem"), &stores.settings("self.pem", "ca.pem"), "localhost");
    assert_eq!(foreign, CertificateError::UnknownIssuer);

    // Java takes all of these. The reasons name the command that makes a better one.
    let common = explained(reason(&with_auth("common.pem"), &client, "localhost"));
    assert_eq!(common, PeerCertificateError::NoNames("CN=localhost".to_owned()));
    assert!(common.to_string().contains("openssl x509 -req"));
    let marked = explained(reason(&with_auth("marked.pem"), &client, "localhost"));
    assert_eq!(marked, PeerCertificateError::NoNames("CN=marked".to_owned()));
    for (name, bytes) in VERSION_1 {
        Disk::real().write_atomic(&stores.path(name), bytes).unwrap();
    }
    let trusts_old = stores.settings("", "old-ca.pem");
    let old = explained(reason(&stores.settings("old.pem", ""), &trusts_old, "localhost"));
    assert_eq!(old, PeerCertificateError::OldVersion("CN=localhost".to_owned()));
    assert!(matches!(server(&with_auth("common.pem")).1.as_slice(), [TlsConfigWarning::NoNames(_)]));
    assert!(matches!(server(&with_auth("old.pem")).1.as_slice(), [TlsConfigWarning::OldVersion(_)]));

    // Without the check of the host a name in the common name is enough.
    let unchecked = Settings { endpoint_identification_algorithm: String::new(), ..client.clone() };
    assert!(connect(&with_auth("common.pem"), &unchecked, "localhost").is_ok());
    assert!(connect(&with_auth("server.pem"), &unchecked, "other.example").is_ok());
    assert_eq!(reason(&with_auth("self.pem"), &unchecked, "localhost"), CertificateError::UnknownIssuer);

    // A certificate that is itself in the truststore is trusted, although openssl marks it as a CA.
    let trusts_self = stores.settings("self.pem", "self.crt");
    let self_signed = Settings { client_auth: ClientAuth::Required, ..trusts_self.clone() };
    assert_eq!(connect(&self_signed, &trusts_self, "localhost").unwrap().1, "CN=self");
    let wrong_host = reason(&self_signed, &trusts_self, "other.example");
    assert!(matches!(wrong_host, CertificateError::NotValidForNameContext { .. }), "{wrong_host:?}");
}

#[test(needs_tools)]
fn of_a_list_the_supported_entries_are_used() {
    let stores = TestKeystores::new();
    stores.run(&format!(r#"{AUTHORITY} sign server "/CN=server" "subjectAltName=DNS:localhost""#));
    let settings = stores.settings("server.pem", "ca.pem");
    let list = |entries: &[&str]| entries.iter().map(ToString::to_string).collect::<Vec<_>>();

    let old = Settings { enabled_protocols: list(&["TLSv1.2", "TLSv1.1"]), ..settings.clone() };
    assert_eq!(
        server(&old).1,
        [TlsConfigWarning::Dropped { key: "ssl.enabled.protocols", entries: list(&["TLSv1.1"]) }]
    );
    assert_eq!(connect(&old, &settings, "localhost").unwrap().0, ProtocolVersion::TLSv1_2);

    let suites = list(&["TLS_RSA_WITH_AES_128_CBC_SHA", "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"]);
    let ciphers = Settings { cipher_suites: suites, ..settings.clone() };
    let dropped = list(&["TLS_RSA_WITH_AES_128_CBC_SHA"]);
    assert_eq!(server(&ciphers).1, [TlsConfigWarning::Dropped { key: "ssl.cipher.suites", entries: dropped }]);
    assert_eq!(connect(&ciphers, &settings, "localhost").unwrap().0, ProtocolVersion::TLSv1_2);

    let client = Settings { protocol: "TLSv1.2".to_owned(), ..settings.clone() };
    assert_eq!(connect(&settings, &client, "localhost").unwrap().0, ProtocolVersion::TLSv1_2);

    let error = |settings: &Settings| Server::new(settings, &Disk::real(), now_ms()).map(drop).unwrap_err();
    let nothing = error(&Settings { enabled_protocols: list(&["TLSv1.1"]), ..settings.clone() });
    assert!(nothing.to_string().ends_with("supported are TLSv1.2, TLSv1.3"), "{nothing}");
    let nothing = error(&Settings { enabled_protocols: list(&["TLSv1.3"]), ..ciphers });
    assert_eq!(nothing, ConfigError::NoCommonVersion);
}

#[test(needs_tools)]
fn errors_name_the_key_and_no_password() {
    let stores = TestKeystores::new();
    stores.run("keytool -genkeypair -keyalg EC -alias a -dname CN=a -storepass $P -keystore a.p12");
    let good = stores.settings("a.p12", "");
    let wrong = Settings { keystore_password: Some(Password::new("wrong-word")), ..good.clone() };
    let error = Server::new(&wrong, &Disk::real(), now_ms()).map(drop).unwrap_err();
    assert!(error.to_string().starts_with("ssl.keystore.location=/"), "{error}");
    assert!(error.to_string().ends_with("a.p12: the password is wrong, or the content is damaged"), "{error}");
    let shown = format!("{error:?} {wrong:?} {good:?} {:?}", server(&good));
    assert!(!shown.contains("wrong-word") && !shown.contains(PASSWORD), "{shown}");

    let missing = Server::new(&stores.settings("b.p12", ""), &Disk::real(), now_ms()).map(drop).unwrap_err();
    assert!(missing.to_string().contains("b.p12: the file cannot be read"), "{missing}");
    let auth = Settings { client_auth: ClientAuth::Requested, ..good.clone() };
    assert_eq!(Server::new(&auth, &Disk::real(), now_ms()).map(drop).unwrap_err(), ConfigError::NoTruststore);
    let both = Settings {
        keystore_key: Some(Password::new("k")),
        keystore_certificate_chain: Some(Password::new("c")),
        ..good
    };
    assert!(matches!(Server::new(&both, &Disk::real(), now_ms()), Err(ConfigError::Conflict(..))));
    assert_eq!(
        Server::new(&Settings::default(), &Disk::real(), now_ms()).map(drop).unwrap_err(),
        ConfigError::NoKeystore
    );
}

#[test(needs_tools)]
fn public_authorities_of_the_system_are_read() {
    let disk = Disk::real();
    if !disk.exists(Path::new("/etc/ssl/certs/ca-certificates.crt")).unwrap() {
        testkit::cannot_run("the system has no /etc/ssl/certs/ca-certificates.crt");
    }
    let (_, warnings) = client(&Settings::default(), &disk).unwrap();
    assert_eq!(warnings, []);
}
