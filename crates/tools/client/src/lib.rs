//! A client for Ottla, Apache Kafka and all other brokers that speak Kafka's protocol.
//!
//! ```no_run
//! # async fn example() -> Result<(), Box<dyn std::error::Error>> {
//! use ottla_client::{Client, ConsumerConfig, NewTopic, ProducerConfig, ProducerRecord, Start};
//!
//! let client = Client::connect("127.0.0.1:9092").await?;
//! client.admin().create_topics(&[NewTopic::new("greetings")]).await?;
//!
//! let producer = client.producer(ProducerConfig::default());
//! let delivery = producer.send(ProducerRecord::to("greetings").value(b"hello")).await?;
//! println!("stored: {:?}", delivery.await?);
//!
//! let mut consumer = client.consumer(ConsumerConfig { until_end: true, ..ConsumerConfig::default() });
//! consumer.assign("greetings", None, Start::Beginning).await?;
//! while let Some(record) = consumer.next().await? {
//!     println!("{}: {:?}", record.offset, record.value);
//! }
//! # Ok(())
//! # }
//! ```
//!
//! [`Client::transactional_producer`] writes in transactions, and [`Client::share_consumer`] reads topics as a queue.
//! [`Client::schema_registry`] reaches the cluster's schema registry, on up to four further connections.
//!
//! A [`Client`] holds the metadata of the cluster and up to two connections per broker: one for pipelined requests, and
//! one on which consumers wait for records. [`Admin`], [`Producer`], [`Consumer`] and [`GroupConsumer`] share them. All
//! work runs on the tokio runtime of the caller. Futures are `Send`, and all queues and buffers have a limit.
//!
//! [`Client::connect_tls`] encrypts all connections, and [`Client::connect_as`] also logs in. Only [`Tls::read`] and
//! [`Sasl::token_file`] read files, and the library never starts a runtime.
//!
//! In the source, `admin/`, `producer/`, `consumer/`, `group/`, `share/` and `transactions/` each hold one of these
//! parts. `coordinator/` has the requests to coordinators, which several of them send. `survey/` reads
//! the groups and transactions of a whole cluster at once.

#![warn(missing_docs)]

/// The manual `docs/reference/rust-client.md`, included so that its examples are compiled as doc tests.
#[cfg(doctest)]
#[doc = include_str!("../../../../docs/reference/rust-client.md")]
struct ClientManualDoctests;

mod aborted_transactions;
mod admin;
mod boxed_future;
mod client;
mod config;
mod consumer;
mod coordinator;
mod copy_connection;
mod error;
mod group;
mod isolation_level;
mod metadata;
mod own_api_probe;
mod producer;
mod schema_registry;
mod share;
mod survey;
mod time_cut;
mod time_range;
mod topic_partition;
mod transactions;

#[doc(inline)]
pub use access::{Acl, AclFilter, Operation, Pattern, PatternFilter, Permission, ResourceType};
pub use admin::Features;
pub use admin::links;
pub use admin::{
    AccessDecision, AccessQuestion, Admin, AnyGroup, CachedLog, Config, ConfigOrigin, ConfigResource, ConfigSource,
    CreatedTopic, DeleteBefore, DroppedJobs, Follower, GroupDescription, GroupHappening, GroupListing, GroupMember,
    LagTrend, LogCompaction, LogDescription, LogDirSpace, LogReads, MemberToRemove, NewTopic, NodeDescription,
    NodeStatus, OffsetFound, OffsetSpec, OpenTransaction, OverriddenSetting, PartitionLag, Quorum, QuorumReplica,
    QuotaOwner, Quotas, Reassignment, RecordLoss, RecordLossKind, RegisteredBroker, Replica, ScramCredentialInfo,
    ScramUser, SharePartitionLag, StalledDisk, StreamsApplication, StreamsMember, StreamsTask, Subtopology,
    TopicConfig, TransactionDescription, TransactionListing, UnreadRecords,
};
pub use admin::{AdoptedPartition, Adoption, StrayLog};
pub use admin::{Attachment, StoredTopic, TieredReplica, TieringStatus};
pub use admin::{
    BACKUP_GROUP, BatchRange, BatchTransfer, CommittedBatches, FetchedBatches, HAS_OFFSETS, IdentifiedPartition,
    LAST_COMPLETE_BACKUP, ScramCredential, UNFINISHED_RESTORE,
};
pub use admin::{
    BalanceError, BalanceGoal, BalanceObstacle, BalancePlan, BalanceProgress, BalanceRun, BalancerAction, BalancerMove,
    BalancerStatus, DEFAULT_COPY_RATE, MoveReason, NodeShare, PlannedMove, StopBlocker,
};
pub use admin::{BrokenLink, ClusterEvent, ClusterEvents, EventFilter};
pub use admin::{
    ClientActivity, ClientConnection, ClientFilter, ClientIdentity, ClientLoad, ClientMonitor, ClosedConnection,
    ConnectionFailure, ConnectionRates, ConnectionTotals, GroupLoad, NodeCoverage, TopicLoad, TopicRates, TopicUse,
    UnknownClients,
};
pub use admin::{CopiedPartition, CopiedTopic, DeletedTopic, KeptReplicas, TopicCopy};
pub use admin::{ErasureProgress, UnerasedReplica};
pub use admin::{HistoryStep, Latencies, NodeHistory, StandingGroup, Standstill, TopicThroughput};
pub use admin::{RefusedAttempt, RefusedAttempts, RefusedStep};
pub use admin::{Salvage, SalvageLoss, SalvageState, SalvagedResult, TransactionAtLoss};
#[doc(hidden)]
pub use boxed_future::BoxedFuture;
pub use client::{Client, ClientError};
pub use config::ClientConfig;
pub use consumer::{BatchReader, BatchReaderConfig, BatchRequest, BatchSpan, PartitionBatches};
pub use consumer::{Consumer, ConsumerConfig, ConsumerRecord, Damage, PollError, RecordFilter, Reset, Start};
pub use consumer::{DecodedParts, JsonField, JsonFieldError, RecordParts};
pub use consumer::{FetchedLog, FetchedLogs, LogFetch, LogFetcher};
pub use coordinator::CommittedOffset;
pub use error::{Outcomes, Refusal, RequestError};
pub use group::{Assignor, GroupConfig, GroupConsumer, GroupError, GroupEvent, GroupProtocol};
pub use isolation_level::Isolation;
pub use metadata::{Broker, Cluster, Partition, Topic};
#[doc(inline)]
pub use net::outgoing::{Address, AddressError, CallError, ConnectError, Sasl, SaslError, Tls, TlsError};
pub use producer::{
    Acks, Adaptive, CustomPartitioner, Delivered, Delivery, Partitioner, Producer, ProducerConfig, ProducerRecord,
    SendError, murmur2, partition_of,
};
pub use record::{BrokerId, Compression, Header, LeaderEpoch, Offset, PartitionIndex, ProducerId, Timestamp, TopicId};
#[doc(inline)]
pub use sasl::{Mechanism, Password, ScramHash};
pub use schema_registry::RegistryResponse;
pub use share::{Acknowledgement, ShareConfig, ShareConsumer, ShareRecord};
pub use survey::{
    FirstUnread, GroupScope, HeldPartition, OffsetRange, PartitionProgress, RangeContent, Survey, SurveyGap,
    SurveyedGroup,
};
pub use time_cut::{CutChoice, CutCounts, TimeCut};
pub use time_range::TimeRange;
pub use topic_partition::TopicPartition;
pub use transactions::{Transaction, TransactionConfig, TransactionError, TransactionalProducer};
pub use wire::ErrorCode;
