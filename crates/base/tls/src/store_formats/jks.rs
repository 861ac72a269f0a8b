//! Java's own format of keystores, JKS, which keytool wrote by default before Java 9.
//!
//! All numbers are big-endian:
//!
//! ```text
//! magic FEEDFEED, version, number of entries
//! entry of a private key:  1, alias, time, encrypted key, number of certificates, certificates
//! trusted certificate:     2, alias, time, certificate
//! SHA-1 of the password, a fixed phrase and everything before
//! ```

use aws_lc_rs::{constant_time, digest};
use config_types::Password;
use rustls::pki_types::PrivatePkcs8KeyDer;

use crate::der::{self, Asn1Reader};
use crate::store_formats::entries::{AliasedPrivateKey, CertificateEntry, KeystoreEntries, KeystorePasswords};
use crate::store_formats::store_error::StoreError;

/// The first bytes of a JKS store.
pub(crate) const MAGIC: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];

const HASH_LEN: usize = 20;

/// Reads a JKS store. Without a password the hash over the content is not checked, as in Java.
pub(crate) fn read(bytes: &[u8], passwords: KeystorePasswords<'_>) -> Result<KeystoreEntries, StoreError> {
    let (content, hash) = bytes.split_last_chunk::<HASH_LEN>().ok_or(StoreError::Damaged)?;
    if let Some(password) = passwords.store {
        let expected = sha1(&[&utf16(password), b"Mighty Aphrodite", content]);
        constant_time::verify_slices_are_equal(&expected, hash).map_err(|_| StoreError::WrongPassword)?;
    }
    let mut input = JksReader(content.get(MAGIC.len()..).ok_or(StoreError::Damaged)?);
    let version = input.number()?;
    let entries = input.number()?;
    let mut contents = KeystoreEntries::default();
    for _ in 0..entries {
        let tag = input.number()?;
        let alias = input.text()?;
        // The time at which the entry was made.
        input.take(8)?;
        match tag {
            1 => {
                let key = decrypt_key(input.block()?, passwords)?;
                contents.keys.push(AliasedPrivateKey { alias, key: PrivatePkcs8KeyDer::from(key).into() });
                for _ in 0..input.number()? {
                    let der = input.certificate(version)?;
                    contents.certificates.push(CertificateEntry { der, is_trusted: false });
                }
            }
            2 => {
                let der = input.certificate(version)?;
                contents.certificates.push(CertificateEntry { der, is_trusted: true });
            }
            _ => return Err(StoreError::Damaged),
        }
    }
    Ok(contents)
}

/// Decrypts a private key: salt, the key XORed with a chain of hashes that starts from password and salt, and a hash of
/// the key.
fn decrypt_key(encrypted: &[u8], passwords: KeystorePasswords<'_>) -> Result<Vec<u8>, StoreError> {
    let mut info = Asn1Reader::new(encrypted).sequence()?;
    let algorithm = der::dotted(info.sequence()?.oid()?);
    if algorithm != "1.3.6.1.4.1.42.2.17.1.1" {
        return Err(StoreError::UnsupportedEncryption(algorithm));
    }
    let protected = info.octets()?;
    let (salt, rest) = protected.split_first_chunk::<HASH_LEN>().ok_or(StoreError::Damaged)?;
    let (body, hash) = rest.split_last_chunk::<HASH_LEN>().ok_or(StoreError::Damaged)?;

    let password = utf16(passwords.key.or(passwords.store).ok_or(StoreError::NoPassword)?);
    let mut mask = *salt;
    let mut key = Vec::with_capacity(body.len());
    for chunk in body.chunks(HASH_LEN) {
        mask = sha1(&[&password, &mask]);
        key.extend(chunk.iter().zip(mask).map(|(byte, mask)| byte ^ mask));
    }
    constant_time::verify_slices_are_equal(&sha1(&[&password, &key]), hash).map_err(|_| StoreError::WrongPassword)?;
    Ok(key)
}

fn utf16(password: &Password) -> Vec<u8> {
    password.reveal().encode_utf16().flat_map(u16::to_be_bytes).collect()
}

fn sha1(parts: &[&[u8]]) -> [u8; HASH_LEN] {
    let mut context = digest::Context::new(&digest::SHA1_FOR_LEGACY_USE_ONLY);
    parts.iter().for_each(|part| context.update(part));
    let mut hash = [0; HASH_LEN];
    hash.copy_from_slice(context.finish().as_ref());
    hash
}

/// The part of a JKS store that is not read yet.
struct JksReader<'a>(&'a [u8]);

impl<'a> JksReader<'a> {
    fn take(&mut self, len: usize) -> Result<&'a [u8], StoreError> {
        let (taken, rest) = self.0.split_at_checked(len).ok_or(StoreError::Damaged)?;
        self.0 = rest;
        Ok(taken)
    }

    fn number(&mut self) -> Result<u32, StoreError> {
        let (digits, rest) = self.0.split_first_chunk().ok_or(StoreError::Damaged)?;
        self.0 = rest;
        Ok(u32::from_be_bytes(*digits))
    }

    /// Reads a length in four bytes, and returns as many bytes as it says.
    fn block(&mut self) -> Result<&'a [u8], StoreError> {
        let len = self.number()?;
        self.take(usize::try_from(len).map_err(|_| StoreError::Damaged)?)
    }

    /// Reads a length in two bytes and a text of that length.
    fn text(&mut self) -> Result<String, StoreError> {
        let len = self.take(2)?;
        let text = self.take(usize::from(len[0]) << 8 | usize::from(len[1]))?;
        Ok(String::from_utf8_lossy(text).into_owned())
    }

    /// Reads a certificate and returns its bytes in DER. In version 2 of the format, the name of its type stands before
    /// it.
    fn certificate(&mut self, version: u32) -> Result<Vec<u8>, StoreError> {
        if version == 2 {
            self.text()?;
        }
        Ok(self.block()?.to_vec())
    }
}
