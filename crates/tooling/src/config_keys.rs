//! Checks that a broker, topic or group has the configs that a user names.

use client::{Admin, Config, ConfigResource, RequestError};

/// The reason why the config keys that a user has named can't be used.
#[derive(Debug, thiserror::Error)]
pub enum ConfigKeyError {
    /// The resource has no config with the key.
    #[error("{resource} has no config `{key}`")]
    Unknown {
        /// The resource whose configs were searched.
        resource: ConfigResource,
        /// The key that the user has named.
        key: String,
    },
    /// The configs of the resource could not be read.
    #[error(transparent)]
    Request(#[from] RequestError),
}

/// Refuses to reset the configs `keys` if `resource` doesn't have one of them. Brokers accept the removal of any key,
/// so a typing error would look like a success.
pub async fn check_unset(resource: &ConfigResource, keys: &[String], admin: &Admin) -> Result<(), ConfigKeyError> {
    if keys.is_empty() { Ok(()) } else { check_keys(resource, keys, &admin.describe_configs(resource).await?) }
}

/// Refuses a config key in `keys` that isn't among the `configs` of `resource`.
pub fn check_keys(resource: &ConfigResource, keys: &[String], configs: &[Config]) -> Result<(), ConfigKeyError> {
    let is_missing = |key: &&String| configs.iter().all(|config| config.key != **key);
    match keys.iter().find(is_missing) {
        Some(key) => Err(ConfigKeyError::Unknown { resource: resource.clone(), key: key.clone() }),
        None => Ok(()),
    }
}
