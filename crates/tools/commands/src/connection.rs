//! The connection of a command to the cluster: addresses, TLS, the login, and the profiles that keep them.

pub mod client_properties;
pub mod link_source;
pub mod login;
pub mod options;
pub mod password;
pub mod profile;
pub mod profile_store;
pub mod registry;
mod sourced_value;
