//! Lets clients log in at listeners with SASL, and this node at other nodes.
//!
//! ```text
//! sasl.* settings, --as --> settings --> listener (SaslListener) <-- handlers: SaslHandshake, SaslAuthenticate
//!                                 |             |  |
//!                                 |             |  scram_accounts: the users of SCRAM, from the cluster metadata
//!                                 |             jwks: the keys of an identity provider, from a file or a URL
//!                                 |                '- jwks_outage: when old keys run out
//!                                 '--> the login of this node, with which it connects to others
//! ```
//!
//! [`LoginState`] is the progress of one client. The crate `api` serves nothing else until the client has logged in.

mod delegation_tokens;
mod error;
mod jwks;
mod jwks_outage;
mod listener;
mod login_state;
mod revocations;
mod scram_accounts;
mod settings;

pub use delegation_tokens::DelegationTokenSecrets;
pub use error::AuthenticationError;
pub use jwks::JwksThread;
pub use listener::local_login::{LoginSecret, ProvedUser, RefusedSecret};
pub use listener::{Authentication, AuthenticationSources, LoginContext, SaslListener};
pub use login_state::{LoginFailure, LoginState, RequestAuthenticationCheck, SaslAnswer};
pub use settings::{InterNodeCredentials, ScramUser, login_to};

#[cfg(test)]
mod tests;
