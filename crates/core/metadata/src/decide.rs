//! The decisions of the controller. From a request (an intent) and the current cluster metadata (an image) result
//! records and a reply.
//!
//! Only the leader of the metadata quorum makes decisions, one at a time. It commits the records as one
//! [`crate::Batch`] whose base offset is [`crate::Image::end`] of that image, and replies when they are applied.

mod alter_configs;
mod broker_epoch;
mod cluster;
mod decision;
mod leadership;
mod links;
mod ottla_configs;
mod rule_enforcement;
mod security;
mod tiering;
mod topics;

pub use alter_configs::{
    AlterConfigs, CONFIG_BYTES_MAX, ConfigAlterationResult, ConfigChange, ConfigOperation, MAX_CONFIGS_PER_BATCH,
    MAX_SUBSCRIPTIONS, ResourceConfigChanges,
};
pub use cluster::brokers::{BrokerEpoch, FenceBroker, RegisterBroker, ShutDownBroker, UnfenceBroker, UnregisterBroker};
pub use cluster::controllers::UnregisterController;
pub use cluster::features::{FeatureUpdate, SupportedFeature, UpdateFeatures, UpgradeType};
pub use cluster::log_dirs::{AssignReplicasToDirs, DirAssignment, ReportLogDirs};
pub use cluster::producer_ids::{AllocateProducerIds, PRODUCER_ID_BLOCK_LEN, ProducerIdBlock};
pub use config_types::dynamic::{ConfigRefusal, ConfigRules};
pub use decision::ControllerDecision;
pub use leadership::alter_partitions::{AlterPartitions, AlteredPartition, ProposedIsrChange};
pub use leadership::elections::{
    BalanceLeaders, ElectLeaders, ElectionOutcome, ElectionReason, ElectionType, PartitionToElect, unclean_elections,
};
pub use leadership::partition_change::TopicReplicationDefaults;
pub use leadership::quorum_loss_recovery::{after_lost_quorum, has_outlived_a_quorum, may_have_moved, skipped_epoch};
pub use leadership::replica_log_comparison::{LeaderEpochOffsetRange, ReplicaLog};
pub use leadership::suspected_brokers::ReplaceSuspectedBrokers;
pub use leadership::unclean_recovery::{
    RecoverPartitions, RefutedElection, ReplicaLogs, has_unknown_epoch, refuted_elections,
};
pub use links::CommitLink;
pub use rule_enforcement::{Requester, RuleRefusals, enforce_rules, has_topic_rules};
pub use security::acls::{CreateAcls, DeleteAcls, MAX_ACLS_PER_BATCH};
pub use security::delegation_tokens::{AlterDelegationToken, DelegationTokenChange};
pub use security::quotas::{
    AlterClientQuotas, CONNECTION_CREATION_RATE, CONSUMER_BYTE_RATE, CONTROLLER_MUTATION_RATE, PRODUCER_BYTE_RATE,
    QuotaChange, REQUEST_PERCENTAGE,
};
pub use security::scram::{AlterScramCredentials, ScramAlteration};
pub use tiering::asks_for_tiering;
pub use topics::adopt_strays::{AdoptStrays, AdoptedPartition};
pub use topics::copy_topic::{CopyTopic, StagedPartition};
pub use topics::create_partitions::{CreatePartitions, PartitionCountIncrease, PartitionCreationResult};
pub use topics::create_topics::{
    ConfigCheck, CreateTopics, CreatedTopic, MAX_PARTITIONS_PER_BATCH, NewTopic, ReplicaAssignment,
    TopicCreationResult, TopicDefaults,
};
pub use topics::delete_topics::{DeleteTopics, DeletedTopic, TopicDeletionResult, TopicSelector};
pub use topics::kept_topics::KeepDeleted;
pub use topics::reassignment::{ReassignReplicas, Reassignment, ReassignmentOutcome};
pub use topics::remote_logs::AlterRemoteLogs;
pub use topics::replication_factor_increase::RaiseReplication;

use std::sync::Arc;

use access::Acl;
use record::TopicId;

use self::cluster::{brokers, controllers, features, log_dirs, producer_ids, schema_ids};
use self::leadership::{alter_partitions, elections, suspected_brokers, unclean_recovery};
use self::security::{acls, delegation_tokens, quotas, scram};
use self::topics::{
    adopt_strays, copy_topic, create_partitions, create_topics, delete_topics, kept_topics, reassignment, remote_logs,
    replication_factor_increase,
};
use crate::records::RegisterControllerRecord;
use crate::{Image, Refusal};

/// A request to the controller, with everything that the decision needs.
#[derive(Debug, Clone)]
pub enum MetadataOp {
    /// Creates topics. The controller may refuse some of them and create the others.
    CreateTopics(CreateTopics),
    /// Adds partitions to topics. The controller may refuse this for some topics and do it for the others.
    CreatePartitions(CreatePartitions),
    /// Deletes topics. The controller may refuse some of them and delete the others.
    DeleteTopics(DeleteTopics),
    /// Ends the keeping of the deleted topics with these ids.
    DiscardDeletedTopics(Vec<TopicId>),
    /// Records what a broker has done in the store of tiered storage.
    AlterRemoteLogs(AlterRemoteLogs),
    /// Creates a topic from the logs that replicas have staged for an undelete or a fork.
    CopyTopic(CopyTopic),
    /// Makes strays the replicas of their topic again.
    AdoptStrays(AdoptStrays),
    /// Changes the configs of topics, brokers and other resources. The controller may refuse this for some resources
    /// and do it for the others.
    AlterConfigs(AlterConfigs),
    /// Changes the in-sync replicas of partitions, at the request of their leader. The controller may refuse this for
    /// some partitions and do it for the others.
    AlterPartitions(AlterPartitions),
    /// Elects leaders of partitions. Some elections may fail while others succeed.
    ElectLeaders(ElectLeaders),
    /// Elects the leaders that partitions lack, without a request for that.
    BalanceLeaders(BalanceLeaders),
    /// Elects leaders of partitions without a replica in sync, by the logs of their replicas.
    RecoverPartitions(RecoverPartitions),
    /// Moves replicas of partitions to other brokers, or cancels that. The controller may refuse this for some
    /// partitions and do it for the others.
    ReassignReplicas(ReassignReplicas),
    /// Begins to give the partitions of a topic more replicas.
    RaiseReplication(RaiseReplication),
    /// Begins to give more replicas to the topics whose replication factor nobody has chosen, to at most this number of
    /// partitions at the same time.
    GrowTopics(usize),
    /// Changes the levels of features, all or none.
    UpdateFeatures(UpdateFeatures),
    /// Sets and removes credentials of users who authenticate by SCRAM. The controller may refuse this for some users
    /// and do it for the others.
    AlterScramCredentials(AlterScramCredentials),
    /// Makes, renews or ends a delegation token.
    AlterDelegationToken(AlterDelegationToken),
    /// Sets and removes quotas of clients. The controller may refuse this for some clients and do it for the others.
    AlterClientQuotas(AlterClientQuotas),
    /// Allocates the next block of producer ids to a broker, which gives them to idempotent producers.
    AllocateProducerIds(AllocateProducerIds),
    /// Reserves the schema ids up to this one, so that the schema registry never gives them to other schemas.
    ReserveSchemaIds(i32),
    /// Registers a broker that has started. The broker is fenced at first.
    RegisterBroker(RegisterBroker),
    /// Registers a controller that has started.
    RegisterController(RegisterControllerRecord),
    /// Removes the registration of a controller.
    UnregisterController(UnregisterController),
    /// Keeps a removed controller from joining again with the directory that has this id.
    ShutOutController(record::Uuid),
    /// Permits a broker that has caught up to lead partitions.
    UnfenceBroker(UnfenceBroker),
    /// Fences a broker that has stopped or no longer sends heartbeats, so that it leads no partitions.
    FenceBroker(FenceBroker),
    /// Lets other replicas in sync take over from brokers that have probably failed.
    ReplaceSuspectedBrokers(ReplaceSuspectedBrokers),
    /// Moves the leaderships of a broker that is about to stop to other brokers.
    ShutDownBroker(ShutDownBroker),
    /// Removes a broker without partitions from the cluster.
    UnregisterBroker(UnregisterBroker),
    /// Stores which log directories a broker has chosen for its replicas.
    AssignReplicasToDirs(AssignReplicasToDirs),
    /// Stores which log directories of a broker have failed or take no new partitions.
    ReportLogDirs(ReportLogDirs),
    /// Adds ACLs, all or none.
    CreateAcls(CreateAcls),
    /// Removes ACLs, all or none.
    DeleteAcls(DeleteAcls),
    /// Changes a link to another cluster.
    CommitLink(Box<CommitLink>),
}

/// The controller's reply to an [`MetadataOp`], in the variant with the same name.
#[derive(Debug, Clone, PartialEq)]
pub enum Reply {
    /// For each topic name, the created topic or the reason why it was refused, in the order of the request.
    CreateTopics(Vec<TopicCreationResult>),
    /// For each topic name, success or the reason why no partitions were added, in the order of the request.
    CreatePartitions(Vec<PartitionCreationResult>),
    /// For each topic, the deleted topic or the reason why it was refused, in the order of the request.
    DeleteTopics(Vec<TopicDeletionResult>),
    /// Confirms that none of the deleted topics is kept any more.
    DiscardDeletedTopics,
    /// Confirms the change of the remote logs.
    AlterRemoteLogs,
    /// Confirms that the new topic exists.
    CopyTopic,
    /// Confirms that the metadata has the replicas.
    AdoptStrays,
    /// For each resource, success or the reason why its configs were not changed, in the order of the request.
    AlterConfigs(Vec<ConfigAlterationResult>),
    /// For each partition, its new state or the reason why its in-sync replicas were not changed, in the order of the
    /// request.
    AlterPartitions(Vec<Result<AlteredPartition, Refusal>>),
    /// For each partition, success or the reason why no leader was elected, in the order of the request.
    ElectLeaders(Vec<ElectionOutcome>),
    /// `true` if more partitions may lack their leader than were changed at once.
    BalanceLeaders(bool),
    /// Confirms the elections that the logs allowed.
    RecoverPartitions,
    /// For each partition, success or the reason why its replicas do not move, in the order of the request.
    ReassignReplicas(Vec<ReassignmentOutcome>),
    /// The number of partitions that are getting more replicas.
    RaiseReplication(usize),
    /// The number of partitions that are getting more replicas.
    GrowTopics(usize),
    /// Confirms the new levels of the features.
    UpdateFeatures,
    /// For each user, success or the reason why the user's credentials were not changed, in the order of the request.
    AlterScramCredentials(Vec<ScramAlteration>),
    /// The time at which the token ends now, in milliseconds since 1970.
    AlterDelegationToken(i64),
    /// For each owner of quotas, success or the reason why its quotas were not changed, in the order of the request.
    AlterClientQuotas(Vec<Result<(), Refusal>>),
    /// The block of producer ids that the broker may give to producers.
    AllocateProducerIds(ProducerIdBlock),
    /// The highest schema id that was reserved before the request.
    ReserveSchemaIds(i32),
    /// The epoch of the registration, which all further requests of the broker must contain.
    RegisterBroker(BrokerEpoch),
    /// Confirms that the controller is registered.
    RegisterController,
    /// `true` if the controller was registered until now, `false` if there was no such registration.
    UnregisterController(bool),
    /// Confirms that no node can join with the directory.
    ShutOutController,
    /// Confirms that the broker is no longer fenced.
    UnfenceBroker,
    /// Confirms that the broker is fenced.
    FenceBroker,
    /// The number of partitions that continue without the suspects.
    ReplaceSuspectedBrokers(usize),
    /// Confirms that other brokers have the leaderships, as far as there are any in sync.
    ShutDownBroker,
    /// Confirms that the broker is no longer registered.
    UnregisterBroker,
    /// For each replica, success or the reason why its log directory was not stored, in the order of the request.
    AssignReplicasToDirs(Vec<Result<(), Refusal>>),
    /// Confirms that the state of the log directories is stored.
    ReportLogDirs,
    /// Confirms that the ACLs exist.
    CreateAcls,
    /// For each filter, the ACLs that it matched and that are removed, in the order of the request.
    DeleteAcls(Vec<Vec<Arc<Acl>>>),
    /// The new epoch of the link, and the mirrors that were refused.
    CommitLink(wire::messages::commit_link::LinkChangeOutcome),
}

/// Returns the records and the reply that result from `intent` for the cluster metadata in `image`. `defaults` are the
/// settings of the controller's node for topics without own values. Equal arguments always give equal results.
pub fn decide(
    image: &Image,
    defaults: &TopicReplicationDefaults,
    intent: &MetadataOp,
) -> Result<ControllerDecision<Reply>, Refusal> {
    match intent {
        MetadataOp::CreateTopics(i) => Ok(create_topics::decide(image, i)?.map(Reply::CreateTopics)),
        MetadataOp::CreatePartitions(i) => Ok(create_partitions::decide(image, i)?.map(Reply::CreatePartitions)),
        MetadataOp::DeleteTopics(i) => Ok(delete_topics::decide(image, i).map(Reply::DeleteTopics)),
        MetadataOp::DiscardDeletedTopics(i) => Ok(kept_topics::discard(image, i).map(|()| Reply::DiscardDeletedTopics)),
        MetadataOp::AlterRemoteLogs(i) => Ok(remote_logs::decide(image, i)?.map(|()| Reply::AlterRemoteLogs)),
        MetadataOp::CopyTopic(i) => Ok(copy_topic::decide(image, i)?.map(|()| Reply::CopyTopic)),
        MetadataOp::AdoptStrays(i) => Ok(adopt_strays::decide(image, i)?.map(|()| Reply::AdoptStrays)),
        MetadataOp::AlterConfigs(i) => Ok(alter_configs::decide(image, i)?.map(Reply::AlterConfigs)),
        MetadataOp::AlterPartitions(i) => Ok(alter_partitions::decide(image, defaults, i)?.map(Reply::AlterPartitions)),
        MetadataOp::ElectLeaders(i) => Ok(elections::decide(image, defaults, i).map(Reply::ElectLeaders)),
        MetadataOp::BalanceLeaders(i) => Ok(elections::balance(image, defaults, i).map(Reply::BalanceLeaders)),
        MetadataOp::RecoverPartitions(i) => {
            Ok(unclean_recovery::decide(image, defaults, i).map(|()| Reply::RecoverPartitions))
        }
        MetadataOp::ReassignReplicas(i) => Ok(reassignment::decide(image, defaults, i).map(Reply::ReassignReplicas)),
        MetadataOp::RaiseReplication(i) => {
            Ok(replication_factor_increase::decide(image, defaults, i).map(Reply::RaiseReplication))
        }
        MetadataOp::GrowTopics(i) => Ok(replication_factor_increase::grow(image, defaults, *i).map(Reply::GrowTopics)),
        MetadataOp::UpdateFeatures(i) => {
            features::decide(image, defaults, i).map(|decision| decision.map(|()| Reply::UpdateFeatures))
        }
        MetadataOp::AlterScramCredentials(i) => Ok(scram::decide(image, i).map(Reply::AlterScramCredentials)),
        MetadataOp::AlterDelegationToken(i) => {
            Ok(delegation_tokens::decide(image, i)?.map(Reply::AlterDelegationToken))
        }
        MetadataOp::AlterClientQuotas(i) => Ok(quotas::decide(image, i)?.map(Reply::AlterClientQuotas)),
        MetadataOp::AllocateProducerIds(i) => Ok(producer_ids::decide(image, i)?.map(Reply::AllocateProducerIds)),
        MetadataOp::ReserveSchemaIds(i) => Ok(schema_ids::reserve(image, *i).map(Reply::ReserveSchemaIds)),
        MetadataOp::RegisterBroker(i) => Ok(brokers::register(image, defaults, i)?.map(Reply::RegisterBroker)),
        MetadataOp::RegisterController(i) => Ok(controllers::register(image, i).map(|()| Reply::RegisterController)),
        MetadataOp::UnregisterController(i) => Ok(controllers::unregister(image, i)?.map(Reply::UnregisterController)),
        MetadataOp::ShutOutController(i) => Ok(controllers::shut_out(*i).map(|()| Reply::ShutOutController)),
        MetadataOp::UnfenceBroker(i) => {
            brokers::unfence(image, defaults, i).map(|decision| decision.map(|()| Reply::UnfenceBroker))
        }
        MetadataOp::FenceBroker(i) => {
            brokers::fence(image, defaults, i).map(|decision| decision.map(|()| Reply::FenceBroker))
        }
        MetadataOp::ReplaceSuspectedBrokers(i) => {
            Ok(suspected_brokers::decide(image, defaults, i).map(Reply::ReplaceSuspectedBrokers))
        }
        MetadataOp::ShutDownBroker(i) => {
            brokers::shut_down(image, defaults, i).map(|decision| decision.map(|()| Reply::ShutDownBroker))
        }
        MetadataOp::UnregisterBroker(i) => {
            brokers::unregister(image, i).map(|decision| decision.map(|()| Reply::UnregisterBroker))
        }
        MetadataOp::AssignReplicasToDirs(i) => {
            Ok(log_dirs::assign(image, defaults, i)?.map(Reply::AssignReplicasToDirs))
        }
        MetadataOp::ReportLogDirs(i) => {
            log_dirs::report(image, defaults, i).map(|decision| decision.map(|()| Reply::ReportLogDirs))
        }
        MetadataOp::CommitLink(i) => Ok(links::decide(image, i)?.map(Reply::CommitLink)),
        MetadataOp::CreateAcls(i) => acls::create(image, i).map(|decision| decision.map(|()| Reply::CreateAcls)),
        MetadataOp::DeleteAcls(i) => acls::delete(image, i).map(|decision| decision.map(Reply::DeleteAcls)),
    }
}

#[cfg(test)]
mod tests;
