//! [`Password`]: a secret text that no log shows.

use std::fmt;

use subtle::ConstantTimeEq;

/// A password, a token or a private key, like Kafka's config type `password`. `Debug` shows neither the text nor its
/// length.
#[derive(Clone, Eq)]
pub struct Password(String);

impl Password {
    /// Wraps the secret `text`, so that `Debug` does not show it.
    pub fn new(text: impl Into<String>) -> Password {
        Password(text.into())
    }

    /// Returns the secret text, which must never be logged.
    pub fn reveal(&self) -> &str {
        &self.0
    }

    /// Returns whether `text` is the secret. The time of the comparison doesn't depend on where the two differ.
    pub fn matches(&self, text: &str) -> bool {
        self.0.as_bytes().ct_eq(text.as_bytes()).into()
    }
}

impl PartialEq for Password {
    fn eq(&self, other: &Password) -> bool {
        self.matches(other.reveal())
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}
