//! [`Client`]: the client's side of an authentication, with any mechanism.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use config_types::Password;

use crate::client_error::ClientError;
use crate::mechanism::{Mechanism, ScramHash};
use crate::oauthbearer::message::{SEPARATOR, with_token};
use crate::plain;
use crate::scram::client as scram;
use crate::server::NONCE_LEN;

/// The name and the secret with which a client proves who it is.
#[derive(Debug, Clone)]
pub enum Login {
    /// A password that the server gets to see.
    Plain {
        user: String,
        /// The user's password.
        password: Password,
    },
    /// A password that the server doesn't get to see.
    Scram {
        /// The hash function of the mechanism.
        hash: ScramHash,
        /// The name of the user, or the id of a delegation token.
        user: String,
        /// The user's password, or that of the token.
        password: Password,
        /// `true` if the client has a delegation token.
        is_delegated: bool,
    },
    /// A token that an identity provider has signed.
    Token {
        token: Password,
        /// The names and values that the server gets beside the token (KIP-342).
        extensions: Vec<(String, String)>,
    },
}

/// The client's side of one authentication.
#[derive(Debug)]
pub struct Client {
    login: Arc<Login>,
    nonce: String,
    state: ClientState,
}

#[derive(Debug)]
enum ClientState {
    /// The first message was sent, or is about to be.
    First,
    /// The server must prove itself with this signature.
    Signature(Vec<u8>),
    /// The server refused the token, and gets an acknowledgement first.
    Refused(String),
    Done,
}

/// The client's reaction to a message of the server.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ClientStep {
    /// The server gets this message next.
    Send(Vec<u8>),
    /// The authentication has succeeded on both sides.
    Done,
}

impl Login {
    /// Returns the mechanism of the login.
    pub fn mechanism(&self) -> Mechanism {
        match self {
            Login::Plain { .. } => Mechanism::Plain,
            Login::Scram { hash, .. } => Mechanism::Scram(*hash),
            Login::Token { .. } => Mechanism::OauthBearer,
        }
    }
}

impl Client {
    /// Begins an authentication. `nonce` are random bytes.
    pub fn new(login: Arc<Login>, nonce: [u8; NONCE_LEN]) -> Client {
        Client { login, nonce: STANDARD_NO_PAD.encode(nonce), state: ClientState::First }
    }

    /// Returns the first message for the server.
    pub fn first(&self) -> Vec<u8> {
        match &*self.login {
            Login::Plain { user, password } => plain::message(user, password),
            Login::Scram { user, is_delegated, .. } => {
                scram::first(&scram::first_bare(user, &self.nonce, *is_delegated))
            }
            Login::Token { token, extensions } => with_token(token, extensions),
        }
    }

    /// Handles a message of the server.
    ///
    /// # Errors
    /// The authentication failed, and the connection must be closed.
    pub fn respond(&mut self, message: &[u8]) -> Result<ClientStep, ClientError> {
        let login = Arc::clone(&self.login);
        match (std::mem::replace(&mut self.state, ClientState::Done), &*login) {
            (ClientState::First, Login::Scram { hash, user, password, is_delegated }) => {
                let bare = scram::first_bare(user, &self.nonce, *is_delegated);
                let (last, expected) = scram::finish(*hash, password, (&bare, &self.nonce), message)?;
                self.state = ClientState::Signature(expected);
                Ok(ClientStep::Send(last))
            }
            (ClientState::First, Login::Plain { .. } | Login::Token { .. }) if message.is_empty() => {
                Ok(ClientStep::Done)
            }
            (ClientState::First, Login::Token { .. }) => {
                self.state = ClientState::Refused(String::from_utf8_lossy(message).into_owned());
                Ok(ClientStep::Send(SEPARATOR.to_string().into_bytes()))
            }
            (ClientState::Signature(expected), _) => scram::check_server(message, &expected).map(|()| ClientStep::Done),
            (ClientState::Refused(text), _) => Err(ClientError::Refused(text)),
            (ClientState::First | ClientState::Done, _) => Err(ClientError::Malformed),
        }
    }
}
