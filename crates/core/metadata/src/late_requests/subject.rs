//! The parts of the cluster metadata that a record changes or relies on.

use std::sync::Arc;

use access::Acl;
use record::{BrokerId, PartitionIndex, TopicId};

use crate::records::QuotaEntity;
use crate::{ConfigResource, Image, Record};

/// A part of the cluster metadata, under the name by which a request finds it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Subject {
    /// The topic that has this name, or the lack of one.
    Topic(Arc<str>),
    /// The replicas, the ISR and the leader of a partition.
    Partition(TopicId, PartitionIndex),
    /// One config of a topic, a broker or another resource.
    Config { resource_type: i8, resource_name: Arc<str>, key: Arc<str> },
    /// The registration of a broker, with its state.
    Broker(BrokerId),
    /// The registration of a controller.
    Controller(BrokerId),
    /// The voters of the quorum, with their addresses.
    Voters,
    /// The level of the feature with this name.
    Feature(Arc<str>),
    /// The link that has this name, or the lack of one.
    Link(Arc<str>),
    /// The SCRAM credentials of the user with this name.
    User(Arc<str>),
    /// The delegation token with this id.
    DelegationToken(Arc<str>),
    /// One ACL, whichever id it has.
    Acl(Arc<Acl>),
    /// One quota of a client, with its key.
    Quota(Vec<QuotaEntity>, Arc<str>),
}

impl Subject {
    /// Returns the subject that `record` changes in `image`. Returns `None` for a record that no late request can
    /// misuse: it only counts upwards, names its object by an id that is never used again, or follows another record.
    pub fn changed_by(record: &Record, image: &Image) -> Option<Subject> {
        Some(match record {
            Record::Topic(topic) => Subject::Topic(Arc::clone(&topic.name)),
            Record::RemoveTopic(removed) => Subject::topic_with_id(removed.topic_id, image)?,
            Record::PartitionChange(change) => Subject::Partition(change.topic_id, change.partition_id),
            Record::Config(config) => Subject::Config {
                resource_type: config.resource_type,
                resource_name: Arc::clone(&config.resource_name),
                key: Arc::clone(&config.name),
            },
            Record::RegisterBroker(broker) => Subject::Broker(broker.broker_id),
            Record::BrokerRegistrationChange(broker) => Subject::Broker(broker.broker_id),
            Record::UnregisterBroker(broker) => Subject::Broker(broker.broker_id),
            Record::RegisterController(controller) => Subject::Controller(controller.controller_id),
            Record::UnregisterController(controller) => Subject::Controller(controller.controller_id),
            Record::FeatureLevel(feature) => Subject::Feature(Arc::clone(&feature.name)),
            Record::Link(link) => Subject::Link(Arc::clone(&link.name)),
            Record::RemoveLink(removed) => Subject::Link(Arc::clone(&image.links().by_id(removed.id)?.name)),
            Record::UserScramCredential(user) => Subject::User(Arc::clone(&user.name)),
            Record::RemoveUserScramCredential(user) => Subject::User(Arc::clone(&user.name)),
            Record::DelegationToken(token) => Subject::DelegationToken(Arc::clone(&token.token_id)),
            Record::RemoveDelegationToken(token) => Subject::DelegationToken(Arc::clone(&token.token_id)),
            Record::AccessControlEntry(entry) => Subject::Acl(Arc::new(entry.acl()?)),
            Record::RemoveAccessControlEntry(removed) => Subject::Acl(Arc::clone(image.acls().by_id(removed.id)?)),
            Record::ClientQuota(quota) => Subject::Quota(quota.entity.clone(), Arc::clone(&quota.key)),
            _ => return None,
        })
    }

    /// Returns the subjects that must be unchanged for `record` to be what its request meant: the one that it changes,
    /// and the topic that it belongs to. A request names that topic, which may be another one by now.
    pub fn relied_on_by(record: &Record, image: &Image) -> impl Iterator<Item = Subject> + use<> {
        let topic = match record {
            Record::Partition(partition) => Subject::topic_with_id(partition.topic_id, image),
            Record::PartitionChange(change) => Subject::topic_with_id(change.topic_id, image),
            Record::Config(config) if let Some(ConfigResource::Topic(name)) = config.resource() => {
                Some(Subject::Topic(name))
            }
            _ => None,
        };
        Subject::changed_by(record, image).into_iter().chain(topic)
    }

    fn topic_with_id(id: TopicId, image: &Image) -> Option<Subject> {
        Some(Subject::Topic(Arc::clone(&image.topic_by_id(id)?.name)))
    }
}

#[cfg(test)]
mod tests;
