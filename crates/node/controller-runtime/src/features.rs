//! The features of the cluster (KIP-584): abilities that a node may use only when all nodes have them.
//!
//! Clients choose their protocols by the features, so the list has only those that the broker serves.

use metadata::decide::SupportedFeature;
use metadata::features::{
    BOOTSTRAP_FEATURES, ELR_VERSION, GROUP_VERSION, HAS_STORE, KRAFT_VERSION, LATEST_LEVEL, METADATA_VERSION,
    OTTLA_FEATURE, SHARE_VERSION, STREAMS_VERSION, TRANSACTION_VERSION, WHOLE_SESSION,
};
use metadata::records::FeatureRange;
use metadata::{Image, metadata_version};

/// The features of Apache Kafka that the broker serves (KIP-584), with their lowest and highest levels.
pub const SUPPORTED: &[SupportedFeature] = &[
    SupportedFeature { name: ELR_VERSION, min_level: 0, max_level: 1 },
    SupportedFeature { name: GROUP_VERSION, min_level: 0, max_level: 1 },
    SupportedFeature { name: KRAFT_VERSION, min_level: 0, max_level: 1 },
    SupportedFeature {
        name: METADATA_VERSION,
        min_level: metadata_version::OLDEST,
        max_level: metadata_version::NEWEST,
    },
    SupportedFeature { name: SHARE_VERSION, min_level: 0, max_level: 2 },
    SupportedFeature { name: STREAMS_VERSION, min_level: 0, max_level: 1 },
    SupportedFeature { name: TRANSACTION_VERSION, min_level: 0, max_level: 2 },
];

/// The feature that announces what the broker can do beyond Apache Kafka's protocol.
const EXTENSIONS: SupportedFeature = SupportedFeature { name: OTTLA_FEATURE, min_level: 0, max_level: LATEST_LEVEL };

/// Returns the levels of each feature that the broker serves, with which it registers.
pub fn ranges() -> Vec<FeatureRange> {
    let range = |feature: &SupportedFeature| FeatureRange {
        name: feature.name.into(),
        min_supported_version: feature.min_level,
        max_supported_version: feature.max_level,
    };
    SUPPORTED.iter().chain([&EXTENSIONS]).map(range).collect()
}

/// Returns [`ranges`], and the features by which a broker with these settings asks controllers for something.
pub fn announced(config: &config::Config) -> Vec<FeatureRange> {
    let flags = [(WHOLE_SESSION, !config.cluster.times.suspects_silent), (HAS_STORE, config.tiering.url.is_some())];
    let range =
        |(name, _): (&str, _)| FeatureRange { name: name.into(), min_supported_version: 0, max_supported_version: 1 };
    ranges().into_iter().chain(flags.into_iter().filter(|(_, is_set)| *is_set).map(range)).collect()
}

/// Returns the names and levels of the features (KIP-584) that are in use in the cluster.
pub fn finalized(image: &Image) -> impl Iterator<Item = (&str, i16)> {
    image.features().map(|(name, level)| (&**name, level))
}

/// Returns the names of the features that a new cluster has, and that are off although all brokers support them.
pub fn unused(image: &Image) -> Vec<&'static str> {
    let is_supported = |name: &str, level: i16| image.brokers().all(|broker| broker.supports(name, level));
    let unused =
        BOOTSTRAP_FEATURES.iter().filter(|(name, level)| image.feature(name) == 0 && is_supported(name, *level));
    unused.map(|(name, _)| *name).collect()
}
