//! The connection of a command to the cluster: addresses, TLS and the login.

pub mod client_properties;
pub mod login;
pub mod options;
pub mod password;
