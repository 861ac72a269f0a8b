//! The names of the features of a cluster (KIP-584), and the levels that a new cluster has.

use crate::records::{FeatureLevelRecord, FeatureRange};
use crate::{Record, metadata_version};

/// The feature that decides on the formats of the metadata log. [`crate::metadata_version`] has its levels.
pub const METADATA_VERSION: &str = "metadata.version";

/// The feature whose level 1 switches the new protocol of consumer groups on (KIP-848).
pub const GROUP_VERSION: &str = "group.version";

/// The feature of transactions. Level 1 has flexible records in `__transaction_state`, and with level 2 each
/// transaction has an epoch of its own (KIP-890).
pub const TRANSACTION_VERSION: &str = "transaction.version";

/// The feature whose level 1 switches share groups on (KIP-932). Level 2 adds dead letters (KIP-1191).
pub const SHARE_VERSION: &str = "share.version";

/// The feature whose level 1 switches streams groups on (KIP-1071).
pub const STREAMS_VERSION: &str = "streams.version";

/// The feature by which replicas that may lead again outlive the ISR (KIP-966).
pub const ELR_VERSION: &str = "eligible.leader.replicas.version";

/// The feature with which the metadata log names the voters of the quorum (KIP-853). Its level stands in control
/// records, and is always 1 under controllers of Ottla.
pub const KRAFT_VERSION: &str = "kraft.version";

/// The features of a new cluster with their levels, which are those of Apache Kafka 4.3.
pub const BOOTSTRAP_FEATURES: &[(&str, i16)] = &[
    (METADATA_VERSION, metadata_version::BOOTSTRAP),
    (GROUP_VERSION, 1),
    (TRANSACTION_VERSION, 2),
    (SHARE_VERSION, 1),
    (STREAMS_VERSION, 1),
];

/// The feature by which a broker of Ottla announces what it can do beyond Apache Kafka's protocol. It stands only in
/// registrations and is never finalized, so brokers and controllers of Kafka can stay in the cluster or return to it.
pub const OTTLA_FEATURE: &str = "ottla.version";

/// The level of [`OTTLA_FEATURE`] that 0.41.0 announces. No node with a lower level runs in a cluster of this version.
pub const OLDEST_OTTLA_LEVEL: i16 = 10;

/// The level of [`OTTLA_FEATURE`] from which a node knows the messages and the metadata that 0.42.0 has added.
pub const LEVEL_0_42: i16 = 11;

/// The level of [`OTTLA_FEATURE`] that the nodes of this version have.
pub const LATEST_LEVEL: i16 = LEVEL_0_42;

/// The feature by which a broker announces that its settings have `ottla.tier.url`. It is never finalized.
pub const HAS_STORE: &str = "ottla.has.store";

/// The feature by which a broker announces that its settings have `broker.session.timeout.ms`.
/// The lease of such a broker lasts the whole session, so controllers don't replace a silent one earlier.
/// The feature stands only in registrations, and is never finalized.
pub const WHOLE_SESSION: &str = "ottla.whole.session";

/// The feature in the registration of a controller whose node has no broker (`process.roles=controller`). It is never
/// finalized.
pub const ONLY_CONTROLLER: &str = "ottla.only.controller";

/// The advice for a cluster that has nodes from before 0.41.0.
pub const UPGRADE_STEP: &str =
    concat!("upgrade all nodes to 0.41.0 first, or stop all nodes and start them all with ", env!("CARGO_PKG_VERSION"));

/// Returns the highest level of [`OTTLA_FEATURE`] in the `features` of a registration; 0 for a node of Apache Kafka.
pub fn ottla_level(features: &[FeatureRange]) -> i16 {
    features.iter().find(|range| &*range.name == OTTLA_FEATURE).map_or(0, |range| range.max_supported_version)
}

/// Returns whether a registration with these `features` is that of a node of Ottla. Each level counts: a node that has
/// not started since an upgrade keeps its old registration, and can return only with a newer one.
pub fn is_ottla(features: &[FeatureRange]) -> bool {
    ottla_level(features) > 0
}

/// Returns whether a registration with these `features` is that of a release before 0.41.0.
pub fn is_too_old(features: &[FeatureRange]) -> bool {
    (1..OLDEST_OTTLA_LEVEL).contains(&ottla_level(features))
}

/// Returns the records that set the levels of `features`. A new cluster begins its metadata log with those of
/// [`BOOTSTRAP_FEATURES`].
pub fn bootstrap_records(features: &[(&str, i16)]) -> Vec<Record> {
    let record =
        |(name, level): &(&str, i16)| FeatureLevelRecord { name: (*name).into(), feature_level: *level }.into();
    features.iter().map(record).collect()
}
