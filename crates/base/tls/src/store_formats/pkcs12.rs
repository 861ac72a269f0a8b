//! PKCS#12 stores (RFC 7292), which keytool writes by default since Java 9.
//!
//! A store is a list of *safes*, each encrypted or not, and each a list of *bags* with a key or a certificate. A MAC
//! over all safes shows that password and content fit together.

use aws_lc_rs::{digest, hmac};
use rustls::pki_types::PrivatePkcs8KeyDer;

use crate::der::{self, Asn1Element, Asn1Reader};
use crate::store_formats::entries::{AliasedPrivateKey, CertificateEntry, KeystoreEntries, KeystorePasswords};
use crate::store_formats::password_encryption;
use crate::store_formats::store_error::StoreError;

const DATA: &str = "1.2.840.113549.1.7.1";
const ENCRYPTED_DATA: &str = "1.2.840.113549.1.7.6";
const KEY_BAG: &str = "1.2.840.113549.1.12.10.1.1";
const ENCRYPTED_KEY_BAG: &str = "1.2.840.113549.1.12.10.1.2";
const CERTIFICATE_BAG: &str = "1.2.840.113549.1.12.10.1.3";
const NESTED_BAG: &str = "1.2.840.113549.1.12.10.1.6";
const FRIENDLY_NAME: &str = "1.2.840.113549.1.9.20";
/// The object identifier of the attribute by which Java marks trusted certificates in a PKCS#12 store.
const TRUSTED_KEY_USAGE: &str = "2.16.840.1.113894.746875.1.1";

/// The deepest nesting of bags in a PKCS#12 store that is read. Neither keytool nor OpenSSL nests them at all.
const DEPTH_MAX: u32 = 4;

/// Reads a PKCS#12 store. Without a password the MAC is not checked and encrypted certificates are passed over, as in
/// Java.
pub(crate) fn read(bytes: &[u8], passwords: KeystorePasswords<'_>) -> Result<KeystoreEntries, StoreError> {
    let mut store = Asn1Reader::new(bytes).sequence()?;
    // The version, which changes nothing here.
    store.small_integer()?;
    let (content_type, content) = content_info(store.sequence()?)?;
    if content_type != DATA {
        return Err(StoreError::UnsupportedEncryption(content_type));
    }
    let safes = content.ok_or(StoreError::Damaged)?.inside().octets()?;
    // The MAC is optional, and cannot be checked without a password.
    if let Some(password) = passwords.store
        && !store.is_empty()
    {
        verify_mac(store.sequence()?, password.reveal(), &safes)?;
    }

    let mut contents = KeystoreEntries::default();
    let mut is_certificate_hidden = false;
    let mut safes = Asn1Reader::new(&safes).sequence()?;
    while !safes.is_empty() {
        let (content_type, content) = content_info(safes.sequence()?)?;
        let content = content.ok_or(StoreError::Damaged)?;
        match content_type.as_str() {
            DATA => read_bags(&content.inside().octets()?, passwords, &mut contents, 0)?,
            // No error yet: another safe may have certificates that need no password.
            ENCRYPTED_DATA if passwords.store.is_none() => is_certificate_hidden = true,
            ENCRYPTED_DATA => read_bags(&decrypt_safe(content, passwords)?, passwords, &mut contents, 0)?,
            _ => {}
        }
    }
    if is_certificate_hidden && contents.certificates.is_empty() {
        return Err(StoreError::NoPassword);
    }
    Ok(contents)
}

/// Reads a `ContentInfo`, a part of a PKCS#12 store, and returns its type and its content.
fn content_info(mut info: Asn1Reader<'_>) -> Result<(String, Option<Asn1Element<'_>>), StoreError> {
    Ok((der::dotted(info.oid()?), info.optional(0xa0)?))
}

fn verify_mac(mut mac: Asn1Reader<'_>, password: &str, content: &[u8]) -> Result<(), StoreError> {
    let mut expected = mac.sequence()?;
    let algorithm = der::dotted(expected.sequence()?.oid()?);
    let (hash, hmac_algorithm) = match algorithm.as_str() {
        "1.3.14.3.2.26" => (&digest::SHA1_FOR_LEGACY_USE_ONLY, hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY),
        "2.16.840.1.101.3.4.2.1" => (&digest::SHA256, hmac::HMAC_SHA256),
        "2.16.840.1.101.3.4.2.2" => (&digest::SHA384, hmac::HMAC_SHA384),
        "2.16.840.1.101.3.4.2.3" => (&digest::SHA512, hmac::HMAC_SHA512),
        _ => return Err(StoreError::UnsupportedEncryption(algorithm)),
    };
    let tag = expected.octets()?;
    let salt = mac.octets()?;
    // DER leaves out a field that has its default, which is 1 (RFC 7292, section 4).
    let iterations = if mac.is_empty() { 1 } else { mac.small_integer()? };
    let iterations = password_encryption::checked_iterations(iterations)?;
    let is_valid = |password: &[u8]| {
        // 3 selects the key of a MAC (RFC 7292, appendix B.3).
        let key = password_encryption::derive_pkcs12(hash, 3, password, &salt, iterations, hash.output_len());
        hmac::verify(&hmac::Key::new(hmac_algorithm, &key), content, &tag).is_ok()
    };
    // An empty password is hashed as two zero bytes by some programs and as nothing by others.
    if is_valid(&password_encryption::pkcs12_password(password)) || password.is_empty() && is_valid(&[]) {
        Ok(())
    } else {
        Err(StoreError::WrongPassword)
    }
}

fn decrypt_safe(content: Asn1Element<'_>, passwords: KeystorePasswords<'_>) -> Result<Vec<u8>, StoreError> {
    let mut encrypted = content.inside().sequence()?;
    encrypted.small_integer()?;
    let mut info = encrypted.sequence()?;
    info.oid()?;
    let algorithm = info.expect(der::SEQUENCE)?;
    let data = info.next()?.octets()?;
    let password = passwords.store.ok_or(StoreError::NoPassword)?;
    Ok(password_encryption::decrypt(algorithm, password.reveal(), &data)?)
}

fn read_bags(
    bytes: &[u8],
    passwords: KeystorePasswords<'_>,
    contents: &mut KeystoreEntries,
    depth: u32,
) -> Result<(), StoreError> {
    let mut bags = Asn1Reader::new(bytes).sequence()?;
    while !bags.is_empty() {
        let mut bag = bags.sequence()?;
        let kind = der::dotted(bag.oid()?);
        let value = bag.expect(0xa0)?;
        let Pkcs12BagAttributes { alias, is_trusted } = Pkcs12BagAttributes::read(bag)?;
        match kind.as_str() {
            KEY_BAG => {
                let key = PrivatePkcs8KeyDer::from(value.content.to_vec()).into();
                contents.keys.push(AliasedPrivateKey { alias, key });
            }
            ENCRYPTED_KEY_BAG => {
                let key = PrivatePkcs8KeyDer::from(decrypt_key(value.content, passwords)?).into();
                contents.keys.push(AliasedPrivateKey { alias, key });
            }
            CERTIFICATE_BAG => {
                let mut certificate = value.inside().sequence()?;
                certificate.oid()?;
                let der = certificate.expect(0xa0)?.inside().octets()?.into_owned();
                contents.certificates.push(CertificateEntry { der, is_trusted });
            }
            // The limit keeps a damaged store from overflowing the stack.
            NESTED_BAG if depth < DEPTH_MAX => read_bags(value.content, passwords, contents, depth + 1)?,
            _ => {}
        }
    }
    Ok(())
}

/// Decrypts a private key in the form `EncryptedPrivateKeyInfo`, which PKCS#12 stores and encrypted PEM keys have.
pub(crate) fn decrypt_key(info: &[u8], passwords: KeystorePasswords<'_>) -> Result<Vec<u8>, StoreError> {
    let mut info = Asn1Reader::new(info).sequence()?;
    let algorithm = info.expect(der::SEQUENCE)?;
    let data = info.octets()?;
    // As in Kafka, the password of the store stands in for a missing `ssl.key.password`.
    let password = passwords.key.or(passwords.store).ok_or(StoreError::NoPassword)?;
    let key = password_encryption::decrypt(algorithm, password.reveal(), &data)?;
    // The padding of one wrong password in 256 looks right.
    Asn1Reader::new(&key).sequence().map_err(|_| StoreError::WrongPassword)?;
    Ok(key)
}

/// The attributes of a key or certificate in a PKCS#12 store that are used: its name, and whether it is trusted.
#[derive(Default)]
struct Pkcs12BagAttributes {
    alias: String,
    is_trusted: bool,
}

impl Pkcs12BagAttributes {
    fn read(mut bag: Asn1Reader<'_>) -> Result<Pkcs12BagAttributes, StoreError> {
        let mut found = Pkcs12BagAttributes::default();
        let Some(attributes) = bag.optional(der::SET)? else { return Ok(found) };
        let mut attributes = attributes.inside();
        while !attributes.is_empty() {
            let mut attribute = attributes.sequence()?;
            match der::dotted(attribute.oid()?).as_str() {
                FRIENDLY_NAME => {
                    let name = attribute.expect(der::SET)?.inside().next()?.content;
                    found.alias = String::from_utf16be_lossy(name);
                }
                TRUSTED_KEY_USAGE => found.is_trusted = true,
                _ => {}
            }
        }
        Ok(found)
    }
}
