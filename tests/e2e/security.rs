//! Tests of encryption, authentication and authorization.

mod acls;
mod audit_log;
mod denials;
pub mod sasl;
pub mod tls;
