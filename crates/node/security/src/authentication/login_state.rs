//! [`LoginState`]: the progress of one client's login, on one connection.
//!
//! ```text
//!            SaslHandshake             the last message
//! Expected ----------------> Exchanging ----------------> LoggedIn --- time passes ---> only SaslHandshake is served
//!                                 ^                           |
//!                                 '------- SaslHandshake -----'       (KIP-368)
//! ```

use std::time::Duration;

use net::CloseReason;
use sasl::{Mechanism, Server};
use wire::ApiKey;

/// The least time between two renewals of a session. As in Kafka, the first one may follow the login at once.
const PAUSE_MIN: Duration = Duration::from_secs(1);

/// The progress of a client's login.
#[derive(Debug)]
pub enum LoginState {
    /// The listener has no SASL, so nobody logs in.
    Unneeded,
    /// The client can't be served, because its certificate gives it no name. The text has the reason.
    Refused(String),
    /// The client has to choose a mechanism.
    Expected,
    /// The client and the server exchange messages.
    Exchanging(Box<SaslExchange>),
    /// The client has logged in.
    LoggedIn(LoginSession),
}

/// A login that has begun.
#[derive(Debug)]
pub struct SaslExchange {
    /// The server's side of the mechanism.
    pub server: Server,
    /// `true` if the client sends the messages of the mechanism without Kafka's headers, as old clients do.
    pub is_raw: bool,
    /// `true` if the client's token has already waited for newer keys of the identity provider.
    pub has_waited: bool,
    /// The session that the client renews; `None` at its first login.
    pub before: Option<LoginSession>,
}

/// The session of a client that has logged in.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoginSession {
    /// The mechanism by which the client has logged in.
    pub mechanism: Mechanism,
    pub user: String,
    /// The time of the latest renewal, on the monotonic clock; `None` after the first login.
    pub renewed: Option<Duration>,
    /// The time after which the client must log in again, on the monotonic clock; `None` for never.
    pub expires: Option<Duration>,
}

/// The next step for a request of a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestAuthenticationCheck {
    /// The request is served.
    Serve,
    /// The frame is a message of the mechanism without a header.
    Message,
}

/// The server's answer to a message of a client that logs in.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SaslAnswer {
    /// The next message for the client.
    pub message: Vec<u8>,
    /// The name of the user, if the client has logged in with this message.
    pub user: Option<String>,
    /// `true` if the client has logged in with a delegation token of the user.
    pub is_delegated: bool,
    /// The time after which the client must log in again; zero for never.
    pub lifetime: Duration,
    /// The reason for the log why the login is refused; `None` for others. The client has to acknowledge the message
    /// before the connection ends.
    pub refused: Option<String>,
}

/// A failed login. The connection ends after the response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LoginFailure {
    /// The text for the client, which doesn't tell whether the user exists.
    pub text: String,
    /// The reason for the log.
    pub reason: String,
    /// `true` if the client has acknowledged a [`SaslAnswer`] that refused it, so that the refusal isn't counted again.
    pub is_repeated: bool,
}

impl LoginFailure {
    /// Creates a failure whose reason the client may know.
    pub fn disclosed(text: String) -> LoginFailure {
        LoginFailure { reason: text.clone(), text, is_repeated: false }
    }
}

impl LoginState {
    /// Returns whether every request is served, so that nothing has to be checked.
    pub fn is_open(&self) -> bool {
        matches!(self, LoginState::Unneeded | LoginState::LoggedIn(LoginSession { expires: None, .. }))
    }

    /// Returns whether the client needn't log in any more, at least for now.
    pub fn is_trusted(&self) -> bool {
        match self {
            LoginState::Unneeded | LoginState::LoggedIn(_) => true,
            LoginState::Exchanging(exchange) => exchange.before.is_some(),
            LoginState::Expected | LoginState::Refused(_) => false,
        }
    }

    /// Returns the user who has logged in by SCRAM, also while the client renews that session.
    pub fn scram_user(&self) -> Option<&str> {
        let session = match self {
            LoginState::LoggedIn(session) => session,
            LoginState::Exchanging(exchange) => exchange.before.as_ref()?,
            _ => return None,
        };
        matches!(session.mechanism, Mechanism::Scram(_)).then_some(&session.user)
    }

    /// Decides on a request, whose API has the number `api_key`. `now` is on the monotonic clock.
    ///
    /// # Errors
    /// The client has to log in first, and sends something else. As in Kafka, the connection closes without a response.
    pub fn admit(
        &self,
        api_key: impl FnOnce() -> Option<i16>,
        now: Duration,
    ) -> Result<RequestAuthenticationCheck, CloseReason> {
        let refused = |api: ApiKey, when: &str| Err(format!("the client sent {api} {when}").into());
        match self {
            LoginState::Refused(reason) => return Err(reason.clone().into()),
            LoginState::Exchanging(exchange) if exchange.is_raw => return Ok(RequestAuthenticationCheck::Message),
            _ => {}
        }
        // The header is decoded again when the request is served, which reports errors.
        let Some(api) = api_key().map(ApiKey) else { return Ok(RequestAuthenticationCheck::Serve) };
        match (self, api) {
            // Clients need ApiVersions to choose the version of SaslHandshake (KIP-152).
            (LoginState::Expected, ApiKey::API_VERSIONS | ApiKey::SASL_HANDSHAKE) => {
                Ok(RequestAuthenticationCheck::Serve)
            }
            (LoginState::Expected, _) => {
                refused(api, "before it has logged in (in Kafka's clients: security.protocol=SASL_SSL)")
            }
            (LoginState::Exchanging(_), ApiKey::SASL_AUTHENTICATE) => Ok(RequestAuthenticationCheck::Serve),
            // Their handlers respond with the error ILLEGAL_SASL_STATE.
            (LoginState::Exchanging(_), ApiKey::SASL_HANDSHAKE | ApiKey::API_VERSIONS) => {
                Ok(RequestAuthenticationCheck::Serve)
            }
            (LoginState::Exchanging(_), _) => refused(api, "while it logs in"),
            // An expired session ends only at its next request, which may still be a re-authentication (KIP-368).
            (LoginState::LoggedIn(session), _) if session.has_expired(now) && api != ApiKey::SASL_HANDSHAKE => {
                refused(api, "after its login had expired (connections.max.reauth.ms)")
            }
            _ => Ok(RequestAuthenticationCheck::Serve),
        }
    }

    /// Returns whether the client may send a SaslHandshake request now: for its first login, or to renew its session.
    pub fn may_begin(&self, now: Duration) -> bool {
        match self {
            LoginState::Expected => true,
            LoginState::LoggedIn(session) => {
                session.expires.is_some() && session.renewed.is_none_or(|renewed| now >= renewed + PAUSE_MIN)
            }
            _ => false,
        }
    }
}

impl LoginSession {
    fn has_expired(&self, now: Duration) -> bool {
        self.expires.is_some_and(|expires| now > expires)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_renewals_have_to_be_a_second_apart() {
        let ms = Duration::from_millis;
        let may_renew = |renewed, now| {
            let (mechanism, user, expires) = (Mechanism::Plain, "alice".to_owned(), Some(ms(9000)));
            LoginState::LoggedIn(LoginSession { mechanism, user, renewed, expires }).may_begin(now)
        };
        assert!(may_renew(None, ms(0)));
        assert!(!may_renew(Some(ms(500)), ms(1499)));
        assert!(may_renew(Some(ms(500)), ms(1500)));
    }
}
