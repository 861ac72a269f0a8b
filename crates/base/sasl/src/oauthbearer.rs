//! OAUTHBEARER (RFC 7628): the client sends a token that an identity provider has signed.
//!
//! ```text
//! client   n,,^Aauth=Bearer TOKEN^A^A
//! server   nothing, or {"status":"invalid_token"}, to which the client answers ^A before the server refuses it
//! ```

pub mod client_credentials;
pub mod jwks;
pub mod jwt;
pub(crate) mod message;
#[cfg(test)]
mod tests;
