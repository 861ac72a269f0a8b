//! The levels of the cluster's features (KIP-584) beside those that its brokers support, and the choice of new levels.

use std::collections::{BTreeMap, BTreeSet};

use client::{Admin, Broker, BrokerId, Features, RequestError};
use schemars::JsonSchema;
use serde::Serialize;

/// The feature of the quorum. Only controllers of Apache Kafka have a choice in it, and brokers of Ottla don't list it.
const KRAFT_VERSION: &str = "kraft.version";
/// The feature of eligible leader replicas (KIP-966). The controller switches it on when a second broker joins.
const ELR_VERSION: &str = "eligible.leader.replicas.version";

/// An ability that nodes use only when all of them have it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, JsonSchema)]
#[schemars(rename = "ClusterFeature")]
pub struct FeatureLevels {
    /// Kafka's name for the feature, such as `share.version`.
    pub name: String,
    /// The level that is in force; 0 if the feature is off.
    pub level: i16,
    /// The highest level that all running brokers support.
    pub highest: i16,
    /// The brokers that support only `highest`, while others support more.
    pub limited_by: Vec<i32>,
}

/// The features of a cluster, sorted by name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterFeatures {
    /// The features that are in force, or that a broker supports.
    pub features: Vec<FeatureLevels>,
    is_single_broker: bool,
}

impl ClusterFeatures {
    /// Asks each of `brokers` for its features.
    pub async fn load(brokers: &[Broker], admin: &Admin) -> Result<ClusterFeatures, RequestError> {
        let mut answers = BTreeMap::new();
        for broker in brokers {
            answers.insert(broker.id, admin.at(&broker.address).describe_features().await?);
        }
        Ok(ClusterFeatures::of(&answers))
    }

    fn of(answers: &BTreeMap<BrokerId, Features>) -> ClusterFeatures {
        let newest = answers.values().max_by_key(|answer| answer.epoch);
        let names = answers.values().flat_map(|answer| answer.levels.keys().chain(answer.supported.keys()));
        let names: BTreeSet<&String> = names.filter(|name| *name != KRAFT_VERSION).collect();
        let feature = |name: &String| {
            // A broker that runs supports the level in force, also of a feature that it doesn't list.
            let in_force = |answer: &Features| answer.levels.get(name).copied().unwrap_or(0);
            let limit = |answer: &Features| answer.supported.get(name).map_or(in_force(answer), |levels| *levels.end());
            let highest = answers.values().map(limit).min().unwrap_or(0);
            let differs = answers.values().any(|answer| limit(answer) > highest);
            let limited_by = answers.iter().filter(|(_, answer)| differs && limit(answer) == highest);
            FeatureLevels {
                name: name.clone(),
                level: newest.and_then(|answer| answer.levels.get(name)).copied().unwrap_or(0),
                highest,
                limited_by: limited_by.map(|(id, _)| id.0).collect(),
            }
        };
        ClusterFeatures { features: names.into_iter().map(feature).collect(), is_single_broker: answers.len() == 1 }
    }

    /// Returns the features that the cluster has a use for, which are those that are raised unless others are named.
    pub fn useful(&self) -> impl Iterator<Item = &FeatureLevels> {
        self.features.iter().filter(|feature| !(self.is_single_broker && feature.name == ELR_VERSION))
    }

    /// Returns the names of the features that clients can't use, although all brokers support them.
    pub fn switched_off(&self) -> Vec<String> {
        let off = self.features.iter().filter(|feature| feature.level == 0 && feature.highest > 0);
        off.filter(|feature| feature.name != ELR_VERSION).map(|feature| feature.name.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the answer of a broker. Each feature has its level, and the highest one that the broker supports.
    fn answer(epoch: i64, features: &[(&str, i16, i16)]) -> Features {
        let mut answer = Features::default();
        answer.epoch = epoch;
        answer.levels = features.iter().map(|(name, level, _)| ((*name).to_owned(), *level)).collect();
        answer.supported = features.iter().map(|(name, _, highest)| ((*name).to_owned(), 0..=*highest)).collect();
        answer
    }

    #[test]
    fn the_oldest_broker_limits_a_feature_and_the_newest_metadata_tell_its_level() {
        let old = answer(9, &[("metadata.version", 29, 30), (KRAFT_VERSION, 0, 1), ("group.version", 0, 1)]);
        let new = answer(10, &[("metadata.version", 30, 33), ("share.version", 0, 2), ("group.version", 0, 1)]);
        let cluster = ClusterFeatures::of(&BTreeMap::from([(BrokerId(1), new), (BrokerId(2), old)]));
        let shown = cluster.features.iter().map(|of| (&*of.name, of.level, of.highest, of.limited_by.clone()));
        let expected =
            [("group.version", 0, 1, vec![]), ("metadata.version", 30, 30, vec![2]), ("share.version", 0, 0, vec![2])];
        assert_eq!(shown.collect::<Vec<_>>(), expected);
        assert_eq!(cluster.switched_off(), ["group.version"]);
    }
}
