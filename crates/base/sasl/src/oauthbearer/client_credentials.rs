//! The messages with which a client gets a token from an identity provider for its id and secret (KIP-768, and
//! RFC 6749, section 4.4).

use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use config_types::Password;
use serde_json::Value;

/// The largest number of characters that an error repeats of the provider's explanation.
const EXPLANATION_CHARS_MAX: usize = 300;

/// The account of a client at an identity provider.
#[derive(Debug)]
pub struct ClientCredentials {
    pub id: String,
    pub secret: Password,
    /// The scopes that the token is to have, separated by blanks.
    pub scope: Option<String>,
    /// `true` if the id and the secret are URL-encoded, as the RFC demands. Some providers don't decode them.
    pub is_url_encoded: bool,
}

/// A token that an identity provider has issued.
#[derive(Debug)]
pub struct IssuedToken {
    pub token: Password,
    /// The time for which the token is valid; zero if the provider doesn't state it.
    pub lifetime: Duration,
}

/// The error for a response of an identity provider that has no token.
#[derive(Debug, thiserror::Error)]
#[error("it responds with the status {status} and no token{explanation}")]
pub struct NoTokenIssued {
    status: u16,
    explanation: String,
}

impl ClientCredentials {
    /// Returns the value of the header `Authorization` in a request for a token.
    pub fn authorization(&self) -> Password {
        let encoded = |text: &str| match self.is_url_encoded {
            true => form_urlencoded::byte_serialize(text.as_bytes()).collect(),
            false => text.to_owned(),
        };
        let pair = format!("{}:{}", encoded(&self.id), encoded(self.secret.reveal()));
        Password::new(format!("Basic {}", STANDARD.encode(pair)))
    }

    /// Returns the body of a request for a token.
    pub fn form(&self) -> String {
        let mut form = form_urlencoded::Serializer::new(String::new());
        form.append_pair("grant_type", "client_credentials");
        form.extend_pairs(self.scope.iter().map(|scope| ("scope", scope))).finish()
    }
}

impl NoTokenIssued {
    /// Returns whether the provider is overloaded or failing, so that a retry may succeed.
    pub fn is_temporary(&self) -> bool {
        matches!(self.status, 429 | 500..)
    }
}

impl IssuedToken {
    /// Reads the response to a request for a token.
    pub fn parse(status: u16, body: &[u8]) -> Result<IssuedToken, NoTokenIssued> {
        let fields: Value = serde_json::from_slice(body).unwrap_or_default();
        let text = |name: &str| fields[name].as_str().map(str::trim).filter(|text| !text.is_empty());
        if let (200 | 201, Some(token)) = (status, text("access_token").or(text("id_token"))) {
            let lifetime = Duration::from_secs(fields["expires_in"].as_u64().unwrap_or(0));
            return Ok(IssuedToken { token: Password::new(token), lifetime });
        }
        let parts = [text("error"), text("error_description")].into_iter().flatten();
        let letters = parts.flat_map(|part| ": ".chars().chain(part.chars())).filter(|letter| !letter.is_control());
        Err(NoTokenIssued { status, explanation: letters.take(EXPLANATION_CHARS_MAX).collect() })
    }
}
