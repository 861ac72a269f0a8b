//! Decides on UpdateFeatures, which changes the levels of features for the whole cluster. All levels are changed, or
//! none.

use std::sync::Arc;

use record::BrokerId;

use crate::decide::decision::ControllerDecision;
use crate::decide::leadership::eligible_leaders;
use crate::decide::leadership::partition_change::{ELR_FEATURE, TopicReplicationDefaults};
use crate::records::{FeatureLevelRecord, FeatureRange};
use crate::{Broker, Image, Refusal};

/// A request to change the levels of features.
#[derive(Debug, Clone)]
pub struct UpdateFeatures {
    /// The new levels, one entry for each feature.
    pub updates: Vec<FeatureUpdate>,
    /// If set, the controller only validates the request and changes no levels.
    pub validate_only: bool,
    /// The features that all nodes of the cluster support, with their levels.
    pub supported: &'static [SupportedFeature],
    /// The node id of the controller, which error messages contain.
    pub node: BrokerId,
}

/// A feature, such as `transaction.version`, with the levels that all nodes support.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SupportedFeature {
    /// Kafka's name for the feature, such as `transaction.version`.
    pub name: &'static str,
    /// The lowest level that all nodes support; 0 if the feature can be switched off.
    pub min_level: i16,
    /// The highest level that all nodes support.
    pub max_level: i16,
}

/// The new level of one feature, such as `transaction.version`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FeatureUpdate {
    /// The name of the feature, such as `transaction.version`.
    pub name: String,
    /// The new level of the feature; 0 switches it off.
    pub level: i16,
    /// The permitted direction of the change: only up, or down with or without loss of metadata.
    pub upgrade_type: UpgradeType,
}

/// The permitted direction in which a feature's level may change (KIP-778).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UpgradeType {
    /// A code that Kafka does not define for the direction; the request is refused.
    Unknown,
    /// The level of the feature may only rise.
    Upgrade,
    /// The level of the feature may sink if no metadata is lost.
    SafeDowngrade,
    /// The level of the feature may sink even if metadata is lost.
    UnsafeDowngrade,
}

pub(crate) fn decide(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    intent: &UpdateFeatures,
) -> Result<ControllerDecision<()>, Refusal> {
    let mut records = Vec::new();
    for update in &intent.updates {
        let current = check(image, intent, update).map_err(|reason| {
            let FeatureUpdate { name, level, .. } = update;
            Refusal::InvalidUpdateVersion(format!("Invalid update version {level} for feature {name}. {reason}"))
        })?;
        // The records that a level needs come before the level, in one batch.
        if update.level != current {
            match update.level {
                _ if update.name != ELR_FEATURE => {}
                0 => records.extend(eligible_leaders::without_feature(image)),
                _ => records.extend(eligible_leaders::common_min_in_sync(image, defaults)),
            }
            records.push(FeatureLevelRecord { name: update.name.as_str().into(), feature_level: update.level }.into());
        }
    }
    if intent.validate_only {
        records.clear();
    }
    Ok(ControllerDecision { records, reply: () })
}

/// The reason why a feature can't get the requested level, in the words of Apache Kafka.
#[derive(Debug, thiserror::Error)]
enum FeatureLevelError {
    #[error("The controller does not support the given upgrade type.")]
    UnknownUpgradeType,
    #[error("A feature version cannot be less than 0.")]
    Negative,
    #[error("Feature {0} not found.")]
    NotFound(String),
    #[error("Local controller {0} does not support this feature.")]
    ControllerLacksFeature(BrokerId),
    #[error("Local controller {node} only supports versions {min}-{max}")]
    ControllerLacksLevel { node: BrokerId, min: i16, max: i16 },
    #[error("Broker {0} does not support this feature.")]
    BrokerLacksFeature(BrokerId),
    #[error("Broker {node} only supports versions {min}-{max}")]
    BrokerLacksLevel { node: BrokerId, min: i16, max: i16 },
    #[error(
        "Can't downgrade the version of this feature without setting the upgrade type to either safe or unsafe \
         downgrade."
    )]
    UpgradeToLower,
    #[error("Can't downgrade to a newer version.")]
    DowngradeToHigher,
}

/// Returns the current level of a feature if the level may change as requested.
fn check(image: &Image, intent: &UpdateFeatures, update: &FeatureUpdate) -> Result<i16, FeatureLevelError> {
    if update.upgrade_type == UpgradeType::Unknown {
        return Err(FeatureLevelError::UnknownUpgradeType);
    }
    if update.level < 0 {
        return Err(FeatureLevelError::Negative);
    }
    let supported = intent.supported.iter().find(|feature| feature.name == update.name);
    let supported = supported.ok_or_else(|| match update.level {
        // Level 0 switches a feature off, which is possible without support for it.
        0 => FeatureLevelError::NotFound(update.name.clone()),
        _ => FeatureLevelError::ControllerLacksFeature(intent.node),
    })?;
    let SupportedFeature { min_level, max_level, .. } = *supported;
    if !(min_level..=max_level).contains(&update.level) {
        return Err(FeatureLevelError::ControllerLacksLevel { node: intent.node, min: min_level, max: max_level });
    }
    check_brokers(image, update)?;
    let current = image.feature(supported.name);
    match (update.level.cmp(&current), update.upgrade_type) {
        (std::cmp::Ordering::Less, UpgradeType::Upgrade) => Err(FeatureLevelError::UpgradeToLower),
        (std::cmp::Ordering::Greater, UpgradeType::SafeDowngrade | UpgradeType::UnsafeDowngrade) => {
            Err(FeatureLevelError::DowngradeToHigher)
        }
        _ => Ok(current),
    }
}

/// Checks that all registered brokers support the new level.
fn check_brokers(image: &Image, update: &FeatureUpdate) -> Result<(), FeatureLevelError> {
    // The features of a broker are unknown until its first registration in a converted cluster.
    let lacks = |broker: &&Arc<Broker>| !broker.features.is_empty() && !broker.supports(&update.name, update.level);
    // Fenced brokers count too: they could not register again with a level that they lack (KIP-584).
    match image.brokers().find(lacks) {
        None => Ok(()),
        Some(broker) => Err(match broker.features.iter().find(|range| *range.name == *update.name) {
            Some(&FeatureRange { min_supported_version: min, max_supported_version: max, .. }) if max > 0 => {
                FeatureLevelError::BrokerLacksLevel { node: broker.id, min, max }
            }
            _ => FeatureLevelError::BrokerLacksFeature(broker.id),
        }),
    }
}

#[cfg(test)]
mod tests;
