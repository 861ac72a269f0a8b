//! Checks a password or a token that the node has got otherwise than by SASL, as its console does.
//!
//! The node plays both sides of each mechanism. So a listener and the console let in the same users, and a user who
//! doesn't exist costs the same work as a wrong password.

use std::sync::Arc;

use sasl::{AuthenticatedUser, Client, ClientStep, Login, Mechanism, NONCE_LEN, Password, Server, ServerStep};

use super::{LoginContext, SaslListener};
use crate::authentication::login_state::{LoginState, SaslExchange};

/// The secret with which a user of the console logs in.
#[derive(Debug, Clone)]
pub enum LoginSecret {
    /// A password, for SCRAM or PLAIN.
    Password {
        /// The name that the user claims.
        user: String,
        /// The password of that user.
        password: Password,
    },
    /// A token of the identity provider, for OAUTHBEARER.
    Token(Password),
}

/// A user whose [`LoginSecret`] is right.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProvedUser {
    pub name: String,
    /// The mechanism that has accepted the secret.
    pub mechanism: Mechanism,
    /// The time when the token expires, in milliseconds since 1970; `None` for a password.
    pub expires_ms: Option<i64>,
}

/// The refusal of a [`LoginSecret`], for operators.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefusedSecret {
    /// The name that the user has claimed and not proved; `None` without one.
    pub claimed_user: Option<String>,
    /// The reason for the refusal. It never has the secret.
    pub reason: String,
}

impl LoginSecret {
    /// Returns the login with this secret by `mechanism`; `None` if the mechanism takes another kind of secret.
    fn login(&self, mechanism: Mechanism) -> Option<Login> {
        match (self.clone(), mechanism) {
            (LoginSecret::Password { user, password }, Mechanism::Plain) => Some(Login::Plain { user, password }),
            (LoginSecret::Password { user, password }, Mechanism::Scram(hash)) => {
                Some(Login::Scram { hash, user, password, is_delegated: false })
            }
            (LoginSecret::Token(token), Mechanism::OauthBearer) => Some(Login::Token { token, extensions: Vec::new() }),
            _ => None,
        }
    }
}

impl SaslListener {
    /// Checks `secret` by each mechanism of the listener that takes it, and counts one login. Blocks while a password
    /// is hashed.
    ///
    /// # Errors
    /// No mechanism accepts the secret.
    pub fn check_secret(&self, secret: &LoginSecret, facts: LoginContext<'_>) -> Result<ProvedUser, RefusedSecret> {
        let mut first_refusal = None;
        for login in self.mechanisms.iter().filter_map(|mechanism| secret.login(*mechanism)) {
            let mechanism = login.mechanism();
            match self.run_exchange(login, facts) {
                Ok(AuthenticatedUser { user, expires_ms, .. }) => {
                    self.count(mechanism, |(done, _)| done);
                    return Ok(ProvedUser { name: user, mechanism, expires_ms });
                }
                Err(refusal) => first_refusal = first_refusal.or(Some((mechanism, refusal))),
            }
        }
        let Some((mechanism, refusal)) = first_refusal else {
            let reason = format!("listener {} takes only logins by {}", self.name, self.names().join(" or "));
            return Err(RefusedSecret { claimed_user: None, reason });
        };
        self.count(mechanism, |(_, failed)| failed);
        Err(RefusedSecret { reason: format!("the login by {mechanism} failed: {}", refusal.reason), ..refusal })
    }

    /// Returns a wait for newer keys if `secret` is a token that is signed with an unknown one.
    pub fn wait_for_jwks_of(&self, secret: &LoginSecret, now_ms: i64) -> Option<impl Future<Output = ()> + use<>> {
        let (client, exchange) = self.both_sides(secret.login(Mechanism::OauthBearer)?);
        self.wait_for_jwks(&mut LoginState::Exchanging(Box::new(exchange)), &client.first(), now_ms)
    }

    fn run_exchange(&self, login: Login, facts: LoginContext<'_>) -> Result<AuthenticatedUser, RefusedSecret> {
        let (mut client, mut exchange) = self.both_sides(login);
        let mut message = client.first();
        let reason = loop {
            let challenge = match self.step(&mut exchange, &message, facts) {
                Ok(ServerStep::Done(proved)) => return Ok(proved),
                Ok(ServerStep::Continue(challenge)) => challenge,
                Ok(ServerStep::Refuse(_, error)) => break format!("a refused token: {error}"),
                Err(failure) => break failure.reason,
            };
            match client.respond(&challenge) {
                Ok(ClientStep::Send(next)) => message = next,
                Ok(ClientStep::Done) => break "the exchange has ended without a user".to_owned(),
                Err(error) => break error.to_string(),
            }
        };
        Err(RefusedSecret { claimed_user: exchange.server.claimed_user().map(str::to_owned), reason })
    }

    fn both_sides(&self, login: Login) -> (Client, SaslExchange) {
        let nonce = || {
            let mut nonce = [0; NONCE_LEN];
            self.rng.fill(&mut nonce);
            nonce
        };
        let server = Server::new(login.mechanism(), nonce());
        (Client::new(Arc::new(login), nonce()), SaslExchange { server, is_raw: false, has_waited: false, before: None })
    }
}
