//! Tests of encryption, authentication and authorization.

mod acls;
mod audit_log;
mod denials;
mod rule_names;
pub mod sasl;
pub mod tls;
