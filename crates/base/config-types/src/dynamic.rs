//! Dynamic configs, which clients change at run time (KIP-226). Crate `metadata` stores them, and crate `config` knows
//! what they mean.

mod resource;
mod values;

use std::collections::BTreeMap;
use std::fmt;

use record::BrokerId;

pub use resource::ConfigResource;
pub use values::Configs;

/// The dynamic configs of a cluster. A lookup returns `None` for a resource that is unknown.
pub trait DynamicConfigs {
    fn of_broker(&self, id: BrokerId) -> Option<&Configs>;
    fn of_all_brokers(&self) -> &Configs;
    fn of_topic(&self, name: &str) -> Option<&Configs>;
    fn of_group(&self, name: &str) -> Option<&Configs>;
    fn of_client_metrics(&self, name: &str) -> Option<&Configs>;
}

/// The rules by which the controller checks configs before it changes them.
pub trait ConfigRules: fmt::Debug + Send + Sync {
    /// Checks all configs that a resource has of its own, with their values by key.
    ///
    /// # Errors
    /// The reason why a key or a value is invalid.
    fn check(&self, resource: &ConfigResource, configs: &BTreeMap<&str, &str>) -> Result<(), ConfigRefusal>;

    /// Returns the default items of a config whose value is a list, to which items can be added; `None` for other
    /// configs.
    fn list_default(&self, resource: &ConfigResource, name: &str) -> Option<&'static str>;
}

/// The reason why configs are refused: the error code of Kafka that the client gets, with the message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ConfigRefusal {
    InvalidConfig(String),
    InvalidRequest(String),
    PolicyViolation(String),
}

impl std::fmt::Display for ConfigRefusal {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            ConfigRefusal::InvalidConfig(message)
            | ConfigRefusal::InvalidRequest(message)
            | ConfigRefusal::PolicyViolation(message) => f.write_str(message),
        }
    }
}
