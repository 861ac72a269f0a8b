//! [`Session`]: the login of one browser, and the [`SessionKey`] in its cookie, without which no node can read it.

use aws_lc_rs::aead::{AES_256_GCM, Aad, NONCE_LEN, Nonce, RandomizedNonceKey};
use client::{BrokerId, Password};
use serde::{Deserialize, Serialize};

use crate::web::{Credentials, secret};

/// The credentials of a login, which the gate checks again each minute.
#[derive(Serialize, Deserialize)]
pub enum Session {
    /// The console has checked its own token.
    Anonymous,
    /// The user has typed a name and a password.
    Password { user: String, password: String },
    /// The user has typed a token, or single sign-on has brought one.
    Token { token: String, renewal: Option<Renewal> },
}

/// The way to the next token. Times are in milliseconds since 1970.
#[derive(Serialize, Deserialize)]
pub struct Renewal {
    /// The secret for which the identity provider gives the next token.
    pub refresh_token: String,
    /// The time from which a request begins the renewal.
    pub due_ms: i64,
    /// The time from which requests wait for the renewal.
    pub expires_ms: i64,
}

impl Session {
    /// Returns the session for the credentials of a form.
    pub fn of(credentials: Credentials) -> Session {
        match credentials {
            Credentials::None | Credentials::Certificate(_) => Session::Anonymous,
            Credentials::Password { user, password } => {
                Session::Password { user, password: password.reveal().to_owned() }
            }
            Credentials::Bearer(token) => Session::Token { token, renewal: None },
        }
    }

    /// Returns the credentials for the gate.
    pub fn credentials(self) -> Credentials {
        match self {
            Session::Anonymous => Credentials::None,
            Session::Password { user, password } => Credentials::Password { user, password: Password::new(password) },
            Session::Token { token, .. } => Credentials::Bearer(token),
        }
    }
}

/// The value of a session's cookie.
#[derive(Clone)]
pub struct SessionKey {
    /// The node that keeps the session.
    pub home: BrokerId,
    secret: Password,
}

impl SessionKey {
    /// Creates the key of a new session on the node `home`.
    pub fn random(home: BrokerId) -> SessionKey {
        SessionKey { home, secret: secret::random() }
    }

    /// Reads the text of [`SessionKey::reveal`].
    pub fn parse(text: &str) -> Option<SessionKey> {
        let (home, secret) = text.split_once('.')?;
        Some(SessionKey { home: BrokerId(home.parse().ok()?), secret: Password::new(secret) })
    }

    /// Returns the text for the cookie.
    pub fn reveal(&self) -> String {
        format!("{}.{}", self.home, self.secret.reveal())
    }

    /// Returns the name under which nodes know the session.
    pub fn id(&self) -> Password {
        secret::derived(&self.secret, "id")
    }

    /// Returns the token of the session's forms.
    pub fn form_token(&self) -> Password {
        secret::derived(&self.secret, "form")
    }

    /// Encrypts `session`.
    pub fn seal(&self, session: &Session) -> Vec<u8> {
        let mut bytes = serde_json::to_vec(session).expect("a session is JSON");
        let nonce = self.cipher().seal_in_place_append_tag(Aad::empty(), &mut bytes).expect("a session is short");
        [&nonce.as_ref()[..], &bytes].concat()
    }

    /// Decrypts a session; `None` if it was sealed with another key, or changed.
    pub fn open(&self, sealed: &[u8]) -> Option<Session> {
        let (nonce, bytes) = sealed.split_first_chunk::<NONCE_LEN>()?;
        let (nonce, mut bytes) = (Nonce::assume_unique_for_key(*nonce), bytes.to_vec());
        serde_json::from_slice(self.cipher().open_in_place(nonce, Aad::empty(), &mut bytes).ok()?).ok()
    }

    fn cipher(&self) -> RandomizedNonceKey {
        RandomizedNonceKey::new(&AES_256_GCM, secret::key_for(&self.secret, "seal").as_ref())
            .expect("the key has 256 bits")
    }
}
