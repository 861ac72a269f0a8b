//! SASL: how clients prove who they are. Both sides of each mechanism are state machines without I/O.
//!
//! ```text
//!  Client::new(login)                         Server::new(mechanism, nonce)
//!    | first()  --------- message ---------->  accept(message, verifier)
//!    | respond(challenge)  <-- Continue(challenge)   |
//!    '--------------- message ------------->   Done { message, name, .. }, or a CredentialError
//! ```
//!
//! | mechanism | the client proves | the server keeps |
//! |---|---|---|
//! | PLAIN (RFC 4616) | the password, by sending it | [`PlainUsers`]: digests of the passwords |
//! | SCRAM-SHA-256, SCRAM-SHA-512 (RFC 5802, RFC 7677) | the password, without sending it | [`ScramCredential`]: keys that don't reveal it |
//! | OAUTHBEARER (RFC 7628) | a token that somebody else has signed | [`JwtValidator`] and the [`Jwks`] of the identity provider |
//!
//! The folders `scram` and `oauthbearer` and the file `plain.rs` have one mechanism each.
//!
//! # Guarantees
//! - A user who doesn't exist fails at the same step as a wrong password, after the same work and with the same text.
//! - No password, key or token is in a `Debug` text or in an error.
//! - Damaged messages give errors, never a panic.
//!
//! Time and random bytes are arguments. This crate also reads the login configurations of Java ([`jaas`]), which
//! Kafka's settings contain.

#![forbid(unsafe_code)]

mod client;
mod client_error;
mod delegation_token;
pub mod hash_counter;
pub mod jaas;
mod jwt_error;
mod mechanism;
mod oauthbearer;
mod plain;
mod saslprep;
mod scram;
mod server;
mod server_error;

pub use client::{Client, ClientStep, Login};
pub use client_error::ClientError;
pub use config_types::Password;
pub use delegation_token::{DelegationTokenDigest, DelegationTokenSecret};
pub use jwt_error::JwtError;
pub use mechanism::{Mechanism, ScramHash};
pub use oauthbearer::client_credentials::{ClientCredentials, IssuedToken, NoTokenIssued};
pub use oauthbearer::jwks::{Jwks, JwksError};
pub use oauthbearer::jwt::JwtValidator;
pub use plain::PlainUsers;
pub use saslprep::{SaslprepError, check_text};
pub use scram::bootstrap_user::{BootstrapUserError, PasswordSource, ScramBootstrapUser};
pub use scram::credential::{
    ITERATIONS, ITERATIONS_DEFAULT, SALT_RANDOM_LEN, SaltedPassword, ScramAccount, ScramCredential, ScramKeys,
    ScramPublicParameters,
};
pub use scram::server::{ScramAccountLookup, ScramAccountSources};
pub use server::{AuthenticatedUser, CredentialSources, NONCE_LEN, Server, ServerStep};
pub use server_error::CredentialError;
