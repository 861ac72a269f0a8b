//! [`DelegationTokenSecret`]: the passwords of delegation tokens (KIP-48).

use std::fmt;

use aws_lc_rs::digest::{SHA256, digest};
use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use config_types::Password;

use crate::mechanism::ScramHash;
use crate::scram::credential::{ITERATIONS_DEFAULT, SALT_RANDOM_LEN, ScramAccount, ScramCredential};

/// The secret key from which the passwords of all delegation tokens of a cluster follow. It gives the same passwords as
/// Kafka.
#[derive(Clone)]
pub struct DelegationTokenSecret(hmac::Key);

impl DelegationTokenSecret {
    /// Reads the secret key, a text.
    pub fn new(secret: &str) -> DelegationTokenSecret {
        DelegationTokenSecret(hmac::Key::new(hmac::HMAC_SHA512, secret.as_bytes()))
    }

    /// Returns the secret of the token with this id.
    pub fn hmac(&self, token_id: &str) -> Vec<u8> {
        hmac::sign(&self.0, token_id.as_bytes()).as_ref().to_vec()
    }

    /// Returns the account with which a client logs in that has the token with this id. Its password is the Base64 text
    /// of the token's secret.
    pub fn account(&self, hash: ScramHash, token_id: &str) -> ScramAccount {
        let password = Password::new(STANDARD.encode(self.hmac(token_id)));
        let salt = self.hmac(&format!("\0salt\0{token_id}"));
        let random = *salt.first_chunk::<SALT_RANDOM_LEN>().expect("SHA-512 has more bytes than a salt");
        ScramAccount::new(ScramCredential::new(hash, &password, ITERATIONS_DEFAULT, random))
    }
}

/// A digest of a token's secret, by which a server finds the token. The time of a search reveals nothing about the
/// secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct DelegationTokenDigest([u8; 32]);

impl DelegationTokenDigest {
    /// Returns the digest of the secret `hmac`.
    pub fn of(hmac: &[u8]) -> DelegationTokenDigest {
        DelegationTokenDigest(digest(&SHA256, hmac).as_ref().try_into().expect("SHA-256 has 32 bytes"))
    }
}

impl fmt::Debug for DelegationTokenSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected text comes from `DelegationTokenManager.createHmac` of Kafka, by way of Python's `hmac`.
    #[test]
    fn tokens_have_the_same_secrets_as_in_kafka() {
        let hmac = DelegationTokenSecret::new("secret").hmac("token");
        assert_eq!(hmac.len(), 64);
        assert_eq!(
            STANDARD.encode(hmac),
            "pIZqqC7x2/qHqQYFsk56GQiczJ4vERJ74gg2Ro79GUh4dIOR4x9JWIaLfTIKwKVA5L36bBMGMvqpyoJwR9OITw=="
        );
    }
}
