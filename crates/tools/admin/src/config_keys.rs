//! Checks that a broker, topic or group has the configs that a user names.

use client::{Admin, Config, ConfigResource, Operation, RequestError};

/// The config of a share group that decides whether it gets the records of aborted transactions.
pub const ISOLATION_KEY: &str = "share.isolation.level";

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

/// Returns the value of the config `key` among `configs`; `None` if it is missing or has no value.
pub fn value_of<'a>(configs: &'a [Config], key: &str) -> Option<&'a str> {
    configs.iter().find(|config| config.key == key)?.value.as_deref()
}

/// Returns the value that one of the brokers has for the config `key`; `None` if the request fails or is denied.
pub async fn broker_value(key: &str, admin: &Admin) -> Option<String> {
    // A request that is refused would be audited as a denial.
    if admin.is_unauthorized_on_cluster(Operation::DescribeConfigs).await.ok()? {
        return None;
    }
    let broker = admin.describe_cluster().await.ok()?.brokers.first()?.id;
    let configs = admin.describe_configs(&ConfigResource::Broker(broker)).await.ok()?;
    value_of(&configs, key).map(str::to_owned)
}
