//! The features that a new cluster has (KIP-584).

use crate::Record;
use crate::records::FeatureLevelRecord;

/// The features of a new cluster with their levels. `metadata.version` 30 stands for the record formats of Apache Kafka
/// 4.3, `group.version` 1 for the new protocol of consumer groups (KIP-848), and `transaction.version` 2 for
/// transactions with epochs of their own (KIP-890).
pub const FOUNDING_FEATURES: &[(&str, i16)] =
    &[("metadata.version", 30), ("group.version", 1), ("transaction.version", 2)];

/// The feature by which a broker of Ottla announces what it can do beyond Apache Kafka's protocol. It stands only in
/// registrations and is never finalized, so brokers and controllers of Kafka can stay in the cluster or return to it.
pub const OTTLA_FEATURE: &str = "ottla.version";

/// The level of [`OTTLA_FEATURE`] from which a broker takes part in quick failover and in the recovery of partitions.
pub const SELF_HEALING: i16 = 1;

/// The feature by which a broker announces that its settings have `broker.session.timeout.ms`.
/// The lease of such a broker lasts the whole session, so controllers don't replace a silent one earlier.
/// The feature stands only in registrations, and is never finalized.
pub const WHOLE_SESSION: &str = "ottla.whole.session";

/// The feature in the registration of a controller whose node has no broker (`process.roles=controller`). It is never
/// finalized.
pub const ONLY_CONTROLLER: &str = "ottla.only.controller";

/// Returns the records that set the levels of `features`. A new cluster begins its metadata log with those of
/// [`FOUNDING_FEATURES`].
pub fn founding_records(features: &[(&str, i16)]) -> Vec<Record> {
    let record =
        |(name, level): &(&str, i16)| FeatureLevelRecord { name: (*name).into(), feature_level: *level }.into();
    features.iter().map(record).collect()
}
