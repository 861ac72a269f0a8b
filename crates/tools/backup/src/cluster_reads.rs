//! Reads settings and quotas in the form of a manifest, for a backup and for the comparison before a restore.

use client::{Admin, ConfigOrigin, ConfigResource, ErrorCode, RequestError};

use crate::manifest::{Quota, Setting};

/// The config by which a controller marks its own metadata as outdated. It says nothing about another cluster.
const ROLLBACK_MARK: &str = "ottla.metadata.rolled.back.ms";

/// Returns the resource that has the settings of `group`, or with `None` those of all brokers.
pub fn settings_owner(group: Option<&str>) -> ConfigResource {
    group.map_or(ConfigResource::AllBrokers, |group| ConfigResource::Group(group.to_owned()))
}

/// Returns the configs that were set at run time for `group`, or with `None` for all brokers. Brokers send no secrets.
pub async fn read_settings(admin: &Admin, group: Option<&str>) -> Result<Vec<Setting>, RequestError> {
    let origin = if group.is_some() { ConfigOrigin::Group } else { ConfigOrigin::AllBrokers };
    let configs = admin.describe_configs(&settings_owner(group)).await?;
    let own = configs.into_iter().filter(|config| config.origin == origin && config.key != ROLLBACK_MARK);
    let group = group.map(str::to_owned);
    Ok(own.filter_map(|config| Some(Setting { group: group.clone(), key: config.key, value: config.value? })).collect())
}

/// Returns whether the cluster says that its metadata has lost changes.
pub async fn is_rolled_back(admin: &Admin) -> Result<bool, RequestError> {
    // The config comes first, because a broker of Apache Kafka in the cluster reports no status.
    let configs = match admin.describe_configs(&ConfigResource::AllBrokers).await {
        Err(error) if error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED) => {
            return admin.is_metadata_rolled_back().await;
        }
        // Other brokers than Ottla's may have no such configs.
        Err(error) if error.code() == Some(ErrorCode::INVALID_REQUEST) => return Ok(false),
        configs => configs?,
    };
    Ok(configs.iter().any(|config| config.key == ROLLBACK_MARK && config.origin == ConfigOrigin::AllBrokers))
}

/// Returns all quotas, with the properties of each owner sorted.
pub async fn read_quotas(admin: &Admin) -> Result<Vec<Quota>, RequestError> {
    let mut quotas = Vec::new();
    for mut listed in admin.list_quotas().await? {
        listed.owner.properties.sort_unstable();
        let owner = listed.owner;
        quotas.extend(listed.limits.into_iter().map(|(key, value)| Quota { owner: owner.clone(), key, value }));
    }
    Ok(quotas)
}
