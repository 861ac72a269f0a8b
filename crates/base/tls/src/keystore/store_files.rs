//! [`KeystoreFiles`]: the bytes of a keystore and a truststore, from files or from the values of settings.

use std::path::Path;

use aws_lc_rs::digest;
use config_types::Password;
use host::Disk;

use crate::certificate::Certificate;
use crate::keystore::Keystore;
use crate::settings::Settings;
use crate::settings::config_error::ConfigError;
use crate::store_formats::entries::KeystorePasswords;
use crate::store_formats::store_error::StoreError;

const KEYSTORE: &str = "ssl.keystore.location";
const KEY: &str = "ssl.keystore.key";
const CHAIN: &str = "ssl.keystore.certificate.chain";
const TRUSTSTORE: &str = "ssl.truststore.location";
const TRUSTED: &str = "ssl.truststore.certificates";

/// The size of the largest store that is read, in bytes. The list of all public CAs has a quarter of a megabyte.
const STORE_BYTES_MAX: u64 = 16 << 20;

/// The files with the public CAs on the usual Linux distributions. The first one that exists is read.
const SYSTEM_AUTHORITIES: &[&str] = &[
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
];

/// The bytes of the keystore and the truststore that settings name, not decoded yet.
pub(crate) struct KeystoreFiles {
    keystore: Option<KeystoreBytes>,
    truststore: Option<KeystoreBytes>,
}

/// The bytes of one store, with the key of the setting and the file that they come from.
struct KeystoreBytes {
    key: &'static str,
    file: Option<String>,
    bytes: Vec<u8>,
}

impl KeystoreFiles {
    /// Reads the bytes of the keystore and the truststore that `settings` name.
    pub(crate) fn read(settings: &Settings, disk: &Disk) -> Result<KeystoreFiles, ConfigError> {
        let key = match (&settings.keystore_key, &settings.keystore_certificate_chain) {
            (Some(key), Some(chain)) => Some(joined(key, chain)),
            (None, None) => None,
            (Some(_), None) => return Err(ConfigError::Missing(KEY, CHAIN)),
            (None, Some(_)) => return Err(ConfigError::Missing(CHAIN, KEY)),
        };
        let trusted = settings.truststore_certificates.as_ref().map(|trusted| trusted.reveal().to_owned());
        Ok(KeystoreFiles {
            keystore: source(disk, (KEYSTORE, settings.keystore_location.as_deref()), (KEY, key))?,
            truststore: source(disk, (TRUSTSTORE, settings.truststore_location.as_deref()), (TRUSTED, trusted))?,
        })
    }

    /// Returns a hash of the content of both stores, by which a change of a file is found.
    pub(crate) fn hash(&self) -> [u8; 32] {
        let mut context = digest::Context::new(&digest::SHA256);
        for source in [&self.keystore, &self.truststore] {
            let bytes = source.as_ref().map_or(&[][..], |source| &source.bytes);
            context.update(&bytes.len().to_le_bytes());
            context.update(bytes);
        }
        let mut hash = [0; 32];
        hash.copy_from_slice(context.finish().as_ref());
        hash
    }

    /// Returns the content of the keystore, or `None` if the settings name none.
    pub(crate) fn keystore(&self, settings: &Settings) -> Result<Option<Keystore>, ConfigError> {
        let passwords =
            KeystorePasswords { store: settings.keystore_password.as_ref(), key: settings.key_password.as_ref() };
        let store = self.keystore.as_ref().map(|source| source.open(|bytes| Keystore::read_keystore(bytes, passwords)));
        store.transpose()
    }

    /// Returns the trusted certificates, or `None` if the settings name no truststore.
    pub(crate) fn trusted(&self, settings: &Settings) -> Result<Option<Vec<Certificate>>, ConfigError> {
        let passwords = KeystorePasswords { store: settings.truststore_password.as_ref(), key: None };
        let trusted =
            self.truststore.as_ref().map(|source| source.open(|bytes| Keystore::read_truststore(bytes, passwords)));
        trusted.transpose()
    }
}

/// Checks that a private key and a chain of certificates, both in PEM, make a keystore. `password` is that of the key.
pub fn check_key_pair(key: &Password, chain: &Password, password: Option<&Password>) -> Result<(), StoreError> {
    Keystore::read_keystore(joined(key, chain).as_bytes(), KeystorePasswords { store: None, key: password }).map(drop)
}

fn joined(key: &Password, chain: &Password) -> String {
    [key.reveal(), "\n", chain.reveal()].concat()
}

/// Returns the certificates of the public CAs that the system trusts.
pub(crate) fn system_authorities(disk: &Disk) -> Result<Vec<Certificate>, ConfigError> {
    let bytes = SYSTEM_AUTHORITIES.iter().find_map(|file| read_file(disk, Path::new(file)).ok());
    let bytes = bytes.ok_or(ConfigError::NoSystemAuthorities)?;
    Keystore::read_truststore(&bytes, KeystorePasswords::default()).map_err(|_| ConfigError::NoSystemAuthorities)
}

impl KeystoreBytes {
    fn open<T>(&self, read: impl Fn(&[u8]) -> Result<T, StoreError>) -> Result<T, ConfigError> {
        read(&self.bytes).map_err(|error| ConfigError::Store { key: self.key, file: self.file.clone(), error })
    }
}

/// Returns the bytes of a store that is either in a file or in the value of a setting; `None` if neither is set.
fn source(
    disk: &Disk,
    (location_key, location): (&'static str, Option<&Path>),
    (value_key, value): (&'static str, Option<String>),
) -> Result<Option<KeystoreBytes>, ConfigError> {
    match (location, value) {
        (None, None) => Ok(None),
        (Some(_), Some(_)) => Err(ConfigError::Conflict(location_key, value_key)),
        (None, Some(value)) => Ok(Some(KeystoreBytes { key: value_key, file: None, bytes: value.into_bytes() })),
        (Some(path), None) => {
            let file = path.display().to_string();
            match read_file(disk, path) {
                Ok(bytes) => Ok(Some(KeystoreBytes { key: location_key, file: Some(file), bytes })),
                Err(error) => Err(ConfigError::Store { key: location_key, file: Some(file), error }),
            }
        }
    }
}

fn read_file(disk: &Disk, path: &Path) -> Result<Vec<u8>, StoreError> {
    let unreadable = |error: std::io::Error| StoreError::Unreadable(error.to_string());
    if disk.metadata_len(path).map_err(unreadable)? > STORE_BYTES_MAX {
        return Err(StoreError::UnknownFormat);
    }
    disk.read(path).map_err(unreadable)
}
