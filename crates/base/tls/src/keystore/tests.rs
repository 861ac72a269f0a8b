//! Keystores and truststores in all formats are read: small ones kept in `golden/`, and others made by the tools of
//! this machine.

use config_types::Password;

use super::Keystore;
use crate::store_formats::entries::KeystorePasswords;
use crate::store_formats::store_error::StoreError;
use crate::test_keystores::{PASSWORD, TestKeystores};

/// Keystores in different formats and encryptions, each with its file name and one private key, all with the same
/// certificate.
const GOLDEN: &[(&str, &[u8])] = &[
    ("golden.jks", include_bytes!("../../golden/golden.jks")),
    ("p12-aes.p12", include_bytes!("../../golden/p12-aes.p12")),
    ("p12-plain.p12", include_bytes!("../../golden/p12-plain.p12")),
    ("p12-rc2-128.p12", include_bytes!("../../golden/p12-rc2-128.p12")),
    ("p12-rc2-3des.p12", include_bytes!("../../golden/p12-rc2-3des.p12")),
    ("pem-aes256.pem", include_bytes!("../../golden/pem-aes256.pem")),
    ("pem-des3.pem", include_bytes!("../../golden/pem-des3.pem")),
    ("pem-pbe-md5-des.pem", include_bytes!("../../golden/pem-pbe-md5-des.pem")),
    ("pem-pbe-sha1-3des.pem", include_bytes!("../../golden/pem-pbe-sha1-3des.pem")),
    ("pem-pbe-sha1-des.pem", include_bytes!("../../golden/pem-pbe-sha1-des.pem")),
];

/// A truststore made by keytool, with the certificate that all stores in [`GOLDEN`] have.
const TRUSTSTORE: &[u8] = include_bytes!("../../golden/trust.p12");

/// Calls `read` with `store` as the password of the golden store `name`, and with the password of its private key,
/// which is another one only in the JKS store.
fn with_passwords<T>(name: &str, store: &str, read: impl Fn(KeystorePasswords<'_>) -> T) -> T {
    let key = Password::new(if name.ends_with("jks") { "other-word" } else { store });
    let store = Password::new(store);
    read(KeystorePasswords { store: (!name.ends_with("pem")).then_some(&store), key: Some(&key) })
}

#[test]
fn every_golden_store_has_its_key_and_certificate() {
    for (name, bytes) in GOLDEN {
        let store = with_passwords(name, PASSWORD, |passwords| Keystore::read_keystore(bytes, passwords));
        let store = store.unwrap_or_else(|error| panic!("{name}: {error}"));
        let [identity] = store.identities.as_slice() else { panic!("{name}: {store:?}") };
        assert_eq!(identity.certificate().subject, r"CN=golden,O=Example\, Inc.,C=DE", "{name}");
        assert_eq!(identity.certificate().names.len(), 2, "{name}");
        assert_eq!(identity.certificate().days_left(1_800_000_000_000) / 365, 99, "{name}");
    }
}

#[test]
fn a_wrong_password_is_named_as_the_cause() {
    for (name, bytes) in GOLDEN.iter().filter(|(name, _)| *name != "p12-plain.p12") {
        let store = with_passwords(name, "wrong", |passwords| Keystore::read_keystore(bytes, passwords));
        assert_eq!(store.unwrap_err(), StoreError::WrongPassword, "{name}");
        let store = Keystore::read_keystore(bytes, KeystorePasswords::default());
        assert_eq!(store.unwrap_err(), StoreError::NoPassword, "{name}");
    }
}

#[test]
fn truststores_are_read_as_in_java() {
    let password = Password::new(PASSWORD);
    let read = |bytes, store| Keystore::read_truststore(bytes, KeystorePasswords { store, key: None });
    let subject = |bytes, store| read(bytes, store).map(|trusted| trusted[0].subject.clone());
    assert_eq!(subject(TRUSTSTORE, Some(&password)).unwrap(), r"CN=golden,O=Example\, Inc.,C=DE");
    assert_eq!(subject(TRUSTSTORE, None), Err(StoreError::NoPassword));
    // The certificate of a private key is trusted.
    assert_eq!(read(GOLDEN[2].1, Some(&password)).unwrap().len(), 1);
}

#[test]
fn what_is_no_store_is_named() {
    let read = |bytes: &[u8]| Keystore::read_keystore(bytes, KeystorePasswords::default()).unwrap_err();
    assert_eq!(read(b"hello"), StoreError::UnknownFormat);
    assert_eq!(read(b""), StoreError::UnknownFormat);
    assert_eq!(read(&[0xce, 0xce, 0xce, 0xce, 0, 0]), StoreError::Jceks);
    assert_eq!(read(b"-----BEGIN CERTIFICATE-----\n!\n-----END CERTIFICATE-----\n"), StoreError::Damaged);
    let traditional = b"-----BEGIN RSA PRIVATE KEY-----\nProc-Type: 4,ENCRYPTED\n\nAAAA\n-----END RSA PRIVATE KEY-----";
    assert_eq!(read(traditional), StoreError::TraditionalEncryption);
}

#[test(needs_tools)]
fn stores_of_keytool_and_openssl_are_read() {
    let stores = TestKeystores::new();
    stores.run(
        r#"
        make() { keytool -genkeypair -keyalg "$1" -alias a -dname "CN=made" -ext SAN=dns:made.example -validity 9 -storepass $P "${@:3}" -keystore $2; }
        make RSA rsa.p12 -storetype pkcs12 &
        make EC old.p12 -storetype pkcs12 -J-Dkeystore.pkcs12.legacy &
        make EC key.jks -storetype jks -keypass $P &
        openssl genrsa -out rsa.key 2048
        wait
        openssl req -x509 -new -key rsa.key -subj /CN=made -addext subjectAltName=DNS:made.example -out rsa.crt
        cat rsa.key rsa.crt > plain.pem
        (openssl rsa -traditional -in rsa.key; cat rsa.crt) > pkcs1.pem
        (cat rsa.crt; openssl pkcs8 -topk8 -in rsa.key -passout env:P) > encrypted.pem
        openssl pkcs12 -export -in plain.pem -passout env:P -out openssl.p12
        openssl pkcs12 -export -legacy -in plain.pem -passout env:P -out legacy.p12
        openssl pkcs12 -export -nokeys -in rsa.crt -passout env:P -out nokeys.p12
        openssl x509 -in rsa.crt -outform der -out rsa.der
        keytool -genkeypair -keyalg DSA -alias a -dname CN=made -storepass $P -storetype pkcs12 -keystore dsa.p12
        "#,
    );
    let password = Password::new(PASSWORD);
    let passwords = KeystorePasswords { store: Some(&password), key: None };
    for name in
        ["rsa.p12", "old.p12", "key.jks", "plain.pem", "pkcs1.pem", "encrypted.pem", "openssl.p12", "legacy.p12"]
    {
        let store = Keystore::read_keystore(&stores.read(name), passwords);
        let store = store.unwrap_or_else(|error| panic!("{name}: {error}"));
        assert_eq!(store.identities[0].certificate().subject, "CN=made", "{name}");
    }
    for name in ["nokeys.p12", "rsa.crt", "rsa.der", "openssl.p12", "key.jks"] {
        let trusted = Keystore::read_truststore(&stores.read(name), passwords);
        assert_eq!(trusted.unwrap_or_else(|error| panic!("{name}: {error}")).len(), 1, "{name}");
    }
    let dsa = Keystore::read_keystore(&stores.read("dsa.p12"), passwords);
    assert_eq!(dsa.unwrap_err(), StoreError::UnsupportedKey);
}
