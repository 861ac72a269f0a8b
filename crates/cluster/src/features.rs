//! The features of the cluster (KIP-584): abilities that a node may use only when all nodes have them.
//!
//! Clients choose their protocols by the features, so the list has only those that the broker serves.

use metadata::Image;
use metadata::decide::SupportedFeature;
use metadata::features::{OTTLA_FEATURE, SELF_HEALING, WHOLE_SESSION};
use metadata::records::FeatureRange;

/// The features that the broker serves (KIP-584), with their lowest and highest levels.
///
/// The level of `metadata.version` is that of the Apache Kafka release whose APIs the broker serves (4.3-IV0), because
/// tools show it and compare it. There is only one level, because the records of the metadata log are written in its
/// formats.
///
/// Level 1 of `group.version` stands for the protocol of consumer groups (KIP-848). With level 2 of
/// `transaction.version` each transaction has an epoch of its own (KIP-890).
pub const SUPPORTED: &[SupportedFeature] = &[
    SupportedFeature { name: "group.version", min_level: 0, max_level: 1 },
    SupportedFeature { name: "metadata.version", min_level: 30, max_level: 30 },
    SupportedFeature { name: "transaction.version", min_level: 0, max_level: 2 },
];

/// The feature by which replicas that may lead again outlive the in-sync set (KIP-966). Only controllers have to do
/// something for it.
const ELIGIBLE_REPLICAS: SupportedFeature =
    SupportedFeature { name: "eligible.leader.replicas.version", min_level: 0, max_level: 1 };

/// The feature with which the metadata log names the voters of the quorum (KIP-853). Brokers skip those records, but
/// the controllers of Apache Kafka refuse one that doesn't claim the feature.
const NAMED_VOTERS: SupportedFeature = SupportedFeature { name: "kraft.version", min_level: 0, max_level: 1 };

/// The feature that announces what the broker can do beyond Apache Kafka's protocol.
const EXTENSIONS: SupportedFeature = SupportedFeature { name: OTTLA_FEATURE, min_level: 0, max_level: SELF_HEALING };

/// Returns the levels of each feature that the broker serves, with which it registers.
pub fn ranges() -> Vec<FeatureRange> {
    let range = |feature: &SupportedFeature| FeatureRange {
        name: feature.name.into(),
        min_supported_version: feature.min_level,
        max_supported_version: feature.max_level,
    };
    SUPPORTED.iter().chain([&ELIGIBLE_REPLICAS, &NAMED_VOTERS, &EXTENSIONS]).map(range).collect()
}

/// Returns [`ranges`], and the features by which a broker with these settings asks controllers for something.
pub fn announced(config: &config::Config) -> Vec<FeatureRange> {
    let whole_session = FeatureRange { name: WHOLE_SESSION.into(), min_supported_version: 0, max_supported_version: 1 };
    ranges().into_iter().chain((!config.cluster.times.suspects_silent).then_some(whole_session)).collect()
}

/// Returns the names and levels of the features (KIP-584) that are in use in the cluster.
pub fn finalized(image: &Image) -> impl Iterator<Item = (&str, i16)> {
    image.features().map(|(name, level)| (&**name, level))
}
