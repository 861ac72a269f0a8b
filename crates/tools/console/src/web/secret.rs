//! Makes the console's secrets: random ones, and ones that are derived from another one for a purpose.

use aws_lc_rs::hmac;
use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine as _};
use client::Password;
use host::Rng;

/// Returns a secret of 256 random bits, in characters that are safe in cookies and URLs.
pub fn random() -> Password {
    let mut bytes = [0; 32];
    Rng::os().fill(&mut bytes);
    Password::new(BASE64_URL_SAFE_NO_PAD.encode(bytes))
}

/// Returns 256 bits for `purpose`, which reveal neither `secret` nor the bits for other purposes.
pub fn key_for(secret: &Password, purpose: &str) -> hmac::Tag {
    hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret.reveal().as_bytes()), purpose.as_bytes())
}

/// Returns the bits of [`key_for`] in characters that are safe in cookies and URLs.
pub fn derived(secret: &Password, purpose: &str) -> Password {
    Password::new(BASE64_URL_SAFE_NO_PAD.encode(key_for(secret, purpose)))
}
