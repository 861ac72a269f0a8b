//! The reasons why this node can't serve in its cluster any longer. Each text tells the operator what to do.

use config::{AuthorizerMode, STANDARD_AUTHORIZER};
use metadata::features::{METADATA_VERSION, UPGRADE_STEP};
use metadata::records::FeatureRange;
use metadata::{Image, metadata_version};
use observer::{ControllerAddress, FatalFetchError};
use record::BrokerId;

/// The reason why this node can't serve in its cluster.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum ClusterError {
    /// The cluster has ACLs, and the settings of this node don't say that it enforces them. The text describes one of
    /// them.
    #[error(
        "the cluster has {0}, and this node would let every client do everything without an authorizer: set \
         authorizer.class.name={STANDARD_AUTHORIZER}; or set authorizer.class.name to nothing, and every client may do everything on \
         this node"
    )]
    Acl(String),
    /// The cluster uses features that this version lacks. The text names them, and the command that changes them.
    #[error("{0}")]
    Features(String),
    /// The controllers of Apache Kafka still write the cluster metadata to ZooKeeper, or wait for them from there.
    #[error(
        "the cluster's migration from ZooKeeper is not finalized: restart Kafka's controllers without \
         zookeeper.metadata.migration.enable, and then start this node again"
    )]
    ZooKeeperMigration,
    /// No controller sent the cluster metadata in time. The text has the result of the last attempt.
    #[error(
        "no controller sent the cluster metadata in time ({0}): check that the controllers run, and that \
         controller.quorum.bootstrap.servers names them"
    )]
    NoController(String),
    /// The controller of this node can't read or write its metadata log any longer, while other nodes continue.
    #[error("the metadata log failed ({0}): repair the disk, or replace it, and start this node again")]
    MetadataLog(String),
    /// Another node, whose id is in the field, has shown that the cluster has continued without this one.
    #[error(
        "node {0} has shown that the cluster has continued without this node, whose metadata are outdated: start this \
         node again. It then joins the cluster as a new member, and keeps the logs of its partitions"
    )]
    Outdated(BrokerId),
    /// The node whose id is in the field belongs to a majority that has continued from an older state of the metadata.
    #[error(
        "node {0} and most other controllers have continued from an older state, as after a restore from snapshots, so \
         the cluster may lack topics and acknowledged records that only this node has: move the data directories of \
         this node aside, start it with empty ones, and read what is missing with `ottla log dump`"
    )]
    Forked(BrokerId),
    /// Another process, whose address is in the field, runs on the same data and is the member of the cluster.
    #[error(
        "this node runs at {0} already, and one of the two data directories is a copy of the other: to add a node, \
         start it with an empty directory; to move the node here, stop it there first"
    )]
    Twin(String),
    /// The node whose id is in the field runs a release before 0.41.0.
    #[error("this node can't run beside node {0}, which runs a release before 0.41.0: {UPGRADE_STEP}")]
    OlderNode(BrokerId),
    /// The node can't follow the metadata log any longer.
    #[error(transparent)]
    Metadata(#[from] FatalFetchError),
}

impl ClusterError {
    /// Returns whether the node must not be started again before the operator has changed the cluster.
    pub fn needs_operator(&self) -> bool {
        matches!(self, ClusterError::Acl(_) | ClusterError::Forked(_) | ClusterError::Twin(_))
    }

    /// Returns whether the node has no place in its cluster any more, so that it has nothing to hand over.
    pub fn is_expulsion(&self) -> bool {
        matches!(
            self,
            ClusterError::Outdated(_) | ClusterError::Forked(_) | ClusterError::Twin(_) | ClusterError::OlderNode(_)
        )
    }

    /// Returns the error if the cluster with the metadata `image` has ACLs, although `authorization` doesn't say what
    /// this node does with them.
    pub fn of_acls(image: &Image, authorization: &AuthorizerMode) -> Option<ClusterError> {
        match authorization {
            AuthorizerMode::Unset => image.acls().first().map(ClusterError::Acl),
            AuthorizerMode::Off | AuthorizerMode::On(_) => None,
        }
    }

    /// Returns the error if the cluster with the metadata `image` uses features outside of `supported`, or ZooKeeper.
    /// The cluster's controllers would refuse this broker without naming all unsupported features. The error's message
    /// has a command for the operator, which is addressed to `controller` or to a broker.
    pub fn of_features(
        image: &Image,
        supported: &[FeatureRange],
        controller: &ControllerAddress,
    ) -> Option<ClusterError> {
        if image.is_migrating_from_zookeeper() {
            return Some(ClusterError::ZooKeeperMigration);
        }
        let (mut names, mut higher, mut lower) = (Vec::new(), String::new(), String::new());
        for (name, level) in image.features() {
            let range = supported.iter().find(|range| range.name == *name);
            let (min, max) = range.map_or((0, 0), |range| (range.min_supported_version, range.max_supported_version));
            if level < min || level > max {
                let release = metadata_version::name(level).filter(|_| &**name == METADATA_VERSION);
                names.push(format!("{name}={level}{}", release.map(|name| format!(" ({name})")).unwrap_or_default()));
                let options = if level < min { &mut higher } else { &mut lower };
                *options += &format!(" --feature {name}={}", level.clamp(min, max));
            }
        }
        // Controllers of Apache Kafka serve no tools below 3.7-IV0, so a broker is asked to raise a level.
        let broker = image.brokers().find_map(|broker| broker.endpoints.first()).filter(|_| !higher.is_empty());
        let server = match broker {
            Some(broker) => format!("--bootstrap-server {}:{}", broker.host, broker.port),
            None => format!("--bootstrap-controller {controller}"),
        };
        let command = |(verb, options): (&str, String)| {
            let is_needed = !options.is_empty();
            is_needed.then(|| format!("`kafka-features.sh {server} {verb}{options}`"))
        };
        let commands: Vec<String> =
            [("upgrade", higher), ("downgrade", lower)].into_iter().filter_map(command).collect();
        (!names.is_empty()).then(|| {
            ClusterError::Features(format!(
                "the cluster uses {}, which this version of Ottla doesn't serve: run {}, and then start this node again",
                names.join(", "),
                commands.join(" and ")
            ))
        })
    }
}

#[cfg(test)]
mod tests {
    use metadata::features::bootstrap_records;
    use metadata::records::{RegisterBrokerRecord, ZkMigrationStateRecord};
    use metadata::{Endpoint, LogEnd, Record};
    use record::Uuid;

    use super::*;
    use crate::features;

    #[test]
    fn the_error_has_the_command_that_changes_the_features() {
        let controller = ControllerAddress { host: "kafka".into(), port: 9093 };
        let error = |features: &[(&str, i16)]| {
            let image = Image::restore(Uuid([1; 16]), LogEnd::START, &bootstrap_records(features)).unwrap();
            ClusterError::of_features(&image, &features::ranges(), &controller).map(|error| error.to_string())
        };
        let elr = "eligible.leader.replicas.version";
        assert_eq!(error(&[("metadata.version", 30), ("group.version", 1), (elr, 1)]), None);
        assert_eq!(error(&[("metadata.version", 21)]), None);
        assert_eq!(error(&[("metadata.version", 33), ("share.version", 2), ("streams.version", 1)]), None);
        let new_cluster = error(&[("metadata.version", 30), ("next.version", 1), ("share.version", 3)]).unwrap();
        assert!(new_cluster.contains("uses next.version=1, share.version=3,"), "{new_cluster}");
        let command = "`kafka-features.sh --bootstrap-controller kafka:9093 downgrade --feature next.version=0 \
                       --feature share.version=2`";
        assert!(new_cluster.contains(command), "{new_cluster}");
    }

    #[test]
    fn a_cluster_from_before_kafka_3_7_is_told_what_to_do_first() {
        let error = |record: Record| {
            let records = [bootstrap_records(&[("metadata.version", 14)]), vec![record]].concat();
            let image = Image::restore(Uuid([1; 16]), LogEnd::START, &records).unwrap();
            let controller = ControllerAddress { host: "kafka".into(), port: 9093 };
            ClusterError::of_features(&image, &features::ranges(), &controller).unwrap()
        };
        let end_points = vec![Endpoint { host: "broker".into(), port: 9092, ..Default::default() }];
        let old = error(RegisterBrokerRecord { end_points, ..Default::default() }.into()).to_string();
        let command = "`kafka-features.sh --bootstrap-server broker:9092 upgrade --feature metadata.version=17`";
        assert!(old.contains("metadata.version=14 (3.6-IV2)") && old.contains(command), "{old}");
        let migration = ZkMigrationStateRecord { zk_migration_state: ZkMigrationStateRecord::MIGRATION };
        assert_eq!(error(migration.into()), ClusterError::ZooKeeperMigration);
    }
}
