//! The topics that brokers create for their own use: those that Apache Kafka calls internal, to which only the broker
//! writes, and the topic of the schema registry.

use config::Config;
use record::Uuid;
pub use record::topic_name::is_internal_topic as is_internal;

/// The id of the topic `__cluster_metadata`, which no record of the metadata creates.
pub const METADATA_TOPIC_ID: Uuid = Uuid([0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1]);

/// The topic that stores the state of share partitions (KIP-932).
pub const SHARE_STATE_TOPIC: &str = "__share_group_state";

const OFFSETS: &str = "__consumer_offsets";
const TRANSACTIONS: &str = "__transaction_state";

/// The `max.message.bytes` of the schema registry's topic, which is above the largest change of the registry.
const SCHEMAS_BATCH_BYTES: i32 = 32 << 20;

/// A topic that the brokers create when a client first needs it, and that gets more replicas as brokers join. Apache
/// Kafka's topics have the configs that Apache Kafka gives them.
pub struct InternalTopic<'c> {
    pub name: &'c str,
    /// The number of partitions.
    pub partitions: i32,
    /// The number of replicas that each partition has once the cluster has as many brokers.
    pub replication_factor: i16,
    /// The size of a segment in bytes, as the operator has set it.
    pub segment_bytes: i32,
    /// The configs of the topic beside `segment.bytes`.
    pub configs: Vec<(&'static str, String)>,
}

impl<'c> InternalTopic<'c> {
    /// Returns all internal topics that a node with these settings uses.
    pub fn all(config: &'c Config) -> Vec<InternalTopic<'c>> {
        let (groups, transactions, share_state) = (&config.groups, &config.transactions, &config.share_state);
        let mut all = vec![
            InternalTopic {
                name: OFFSETS,
                partitions: groups.partitions,
                replication_factor: groups.replication_factor,
                segment_bytes: groups.segment_bytes,
                configs: vec![("cleanup.policy", "compact".to_owned()), ("compression.type", "producer".to_owned())],
            },
            InternalTopic {
                name: TRANSACTIONS,
                partitions: transactions.partitions,
                replication_factor: transactions.replication_factor,
                segment_bytes: transactions.segment_bytes,
                configs: vec![
                    ("cleanup.policy", "compact".to_owned()),
                    ("compression.type", "uncompressed".to_owned()),
                    ("min.insync.replicas", transactions.min_insync_replicas.to_string()),
                    ("unclean.leader.election.enable", "false".to_owned()),
                ],
            },
            InternalTopic {
                name: SHARE_STATE_TOPIC,
                partitions: share_state.partitions,
                replication_factor: share_state.replication_factor,
                segment_bytes: share_state.segment_bytes,
                // Only the coordinator deletes records: an update doesn't replace earlier ones with its key.
                configs: vec![
                    ("cleanup.policy", "delete".to_owned()),
                    ("compression.type", "producer".to_owned()),
                    ("min.insync.replicas", share_state.min_insync_replicas.to_string()),
                    ("retention.ms", "-1".to_owned()),
                ],
            },
        ];
        all.extend(config.registry.is_enabled.then(|| InternalTopic::of_schemas(config)));
        all
    }

    /// Returns the topic of the schema registry. Clients may write to it, and backups contain it.
    fn of_schemas(config: &'c Config) -> InternalTopic<'c> {
        InternalTopic {
            name: &config.registry.topic,
            partitions: 1,
            replication_factor: config.groups.replication_factor,
            segment_bytes: 2 * SCHEMAS_BATCH_BYTES,
            // An id that is lost would be given to another schema, and records would be decoded wrongly.
            configs: vec![
                ("cleanup.policy", "compact".to_owned()),
                ("compression.type", "producer".to_owned()),
                ("flush.messages", "1".to_owned()),
                ("max.message.bytes", SCHEMAS_BATCH_BYTES.to_string()),
                ("unclean.leader.election.enable", "false".to_owned()),
            ],
        }
    }

    /// Returns the internal topic with this name; `None` if there is none.
    pub fn named(name: &str, config: &'c Config) -> Option<InternalTopic<'c>> {
        InternalTopic::all(config).into_iter().find(|topic| topic.name == name)
    }
}
