//! Administration of groups, their members and their committed offsets.

mod any_type;
mod batches;
mod describe;
mod lag;
mod lag_trend;
mod listing;
mod share;
mod streams;

use std::collections::BTreeMap;

use futures_util::future::try_join_all;
use record::Timestamp;
use tokio::time::Instant;
use wire::messages::delete_groups::{DeleteGroupsRequest, DeleteGroupsResponse};
use wire::messages::explain_group::{ExplainGroupRequest, ExplainGroupResponse};
use wire::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse, MemberIdentity};
use wire::messages::list_groups::ListGroupsRequest;
use wire::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteRequestPartition, OffsetDeleteRequestTopic, OffsetDeleteResponse,
};

use super::Admin;
use crate::coordinator::{
    CommitMemberIdentity, CoordinatorClient, by_topic, commit_offsets, fetch_offsets, partition_outcomes,
};
use crate::{Broker, CommittedOffset, ErrorCode, Outcomes, Refusal, RequestError, TopicPartition};

pub use any_type::AnyGroup;
pub use describe::{GroupDescription, GroupMember};
pub use lag::{PartitionLag, UnreadRecords};
pub use lag_trend::LagTrend;
pub use listing::GroupListing;
pub use share::SharePartitionLag;
pub use streams::{StreamsApplication, StreamsMember, StreamsTask, Subtopology};

/// A member to remove from a group, named by its instance id or its member id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberToRemove {
    /// The member to remove is the static one with this instance id.
    Instance(String),
    /// The member to remove is the one with this member id.
    Member(String),
}

/// An event in the history of a group, such as a rebalance, as [`Admin::explain_group`] returns it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupHappening {
    /// The time at which the event happened in the group.
    pub timestamp: Timestamp,
    /// A description of the event and its reason.
    pub text: String,
}

impl Admin {
    /// Returns the broker that coordinates a group.
    ///
    /// # Errors
    /// The group has no coordinator at the moment, or no broker responds.
    pub async fn find_coordinator(&self, group: &str) -> Result<Broker, RequestError> {
        let coordinator = self.coordinator(group);
        coordinator.settled().await
    }

    /// Returns the groups in one of `states` and of one of `types`, sorted by name. An empty list allows all. Old
    /// brokers ignore both lists.
    ///
    /// # Errors
    /// A broker refused, or neither responded nor left the cluster within the request timeout.
    pub async fn list_groups(&self, states: &[&str], types: &[&str]) -> Result<Vec<GroupListing>, RequestError> {
        let request = ListGroupsRequest { states_filter: states.into(), types_filter: types.into() };
        let deadline = Instant::now() + self.client.config().request_timeout;
        loop {
            let brokers = self.describe_cluster().await?.brokers;
            match self.groups_of(&brokers, &request).await {
                // The cluster lists a dead broker until it is fenced. Other brokers then load its groups.
                Err(error) if error.is_retriable() && Instant::now() < deadline => self.client.back_off().await,
                listed => return listed,
            }
        }
    }

    async fn groups_of(
        &self,
        brokers: &[Broker],
        request: &ListGroupsRequest<'_>,
    ) -> Result<Vec<GroupListing>, RequestError> {
        let mut calls = Vec::new();
        for broker in brokers {
            // Each broker knows only the groups that it coordinates.
            calls.push(async move {
                let connection = self.client.broker_connection(broker.id).await?;
                listing::listed_at(broker, &connection, request).await
            });
        }
        let mut groups = try_join_all(calls).await?.concat();
        groups.sort_unstable();
        groups.dedup();
        Ok(groups)
    }

    /// Deletes groups without members, together with their offsets. Each has a result of its own.
    ///
    /// # Errors
    /// Each group has its own error: the broker refused, or did not respond. Without a response the group may have been
    /// deleted.
    pub async fn delete_groups(&self, groups: &[&str]) -> Vec<(String, Result<(), RequestError>)> {
        let mut outcomes = Vec::new();
        for &group in groups {
            let coordinator = self.coordinator(group);
            let request = DeleteGroupsRequest { groups_names: vec![group].into() };
            let read = |frame: &net::outgoing::ResponseFrame| {
                let response = frame.read::<DeleteGroupsResponse<'_>>()?;
                let of_group = response.results.iter().find(|result| result.group_id == group);
                let code = of_group.map_or(ErrorCode::UNKNOWN_SERVER_ERROR, |result| result.error_code);
                Ok(Refusal::check(code, || coordinator.subject())?)
            };
            // An earlier attempt without a response may have deleted the group.
            let done = |error: &RequestError| (error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND)).then_some(());
            outcomes.push((group.to_owned(), coordinator.ask_or_know(i16::MAX, &request, read, done).await));
        }
        outcomes
    }

    /// Returns the committed offsets of a group for `partitions`, or with `None` for all partitions. Partitions without
    /// a committed offset are left out.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn group_offsets(
        &self,
        group: &str,
        partitions: Option<&[TopicPartition]>,
    ) -> Result<Outcomes<TopicPartition, CommittedOffset>, RequestError> {
        fetch_offsets(&self.coordinator(group), partitions).await
    }

    /// Commits offsets for a group without members, and creates the group if it does not exist. Each partition has a
    /// result of its own.
    ///
    /// # Errors
    /// The broker refused or did not respond. It refuses with UNKNOWN_MEMBER_ID while the group has members. Without a
    /// response the offsets may have been stored.
    pub async fn alter_group_offsets(
        &self,
        group: &str,
        offsets: &BTreeMap<TopicPartition, CommittedOffset>,
    ) -> Result<Outcomes<TopicPartition, ()>, RequestError> {
        commit_offsets(&self.coordinator(group), &CommitMemberIdentity::nobody(), offsets).await
    }

    /// Deletes the committed offsets of partitions whose topics no member reads (KIP-496). Each partition has a result
    /// of its own.
    ///
    /// # Errors
    /// The broker refused or did not respond. Without a response some offsets may have been deleted.
    pub async fn delete_group_offsets(
        &self,
        group: &str,
        partitions: &[TopicPartition],
    ) -> Result<Outcomes<TopicPartition, ()>, RequestError> {
        let coordinator = self.coordinator(group);
        let numbered = |(name, partitions): (_, Vec<i32>)| {
            let partition = |partition_index| OffsetDeleteRequestPartition { partition_index };
            (name, partitions.into_iter().map(partition).collect())
        };
        let topics: Vec<(&str, Vec<_>)> = by_topic(partitions).into_iter().map(numbered).collect();
        let request = OffsetDeleteRequest {
            group_id: group,
            topics: topics
                .iter()
                .map(|(name, partitions)| OffsetDeleteRequestTopic { name, partitions: partitions.as_slice().into() })
                .collect(),
        };
        let read = |frame: &net::outgoing::ResponseFrame| {
            let response = frame.read::<OffsetDeleteResponse<'_>>()?;
            Refusal::check(response.error_code, || coordinator.subject())?;
            let mut outcomes = Vec::new();
            for topic in response.topics.iter() {
                let results = topic.partitions.iter().map(|result| (result.partition_index, result.error_code));
                outcomes.extend(partition_outcomes(topic.name, results));
            }
            Ok(outcomes)
        };
        coordinator.ask(i16::MAX, &request, read).await
    }

    /// Removes members from a group. Each has a result of its own. A dynamic member that is still running joins again.
    ///
    /// # Errors
    /// The broker refused or did not respond. Without a response some members may have been removed.
    pub async fn remove_members(
        &self,
        group: &str,
        members: &[MemberToRemove],
        reason: &str,
    ) -> Result<Outcomes<MemberToRemove, ()>, RequestError> {
        let coordinator = self.coordinator(group);
        let identity = |member: &'_ MemberToRemove| match member.clone() {
            MemberToRemove::Instance(instance) => (String::new(), Some(instance)),
            MemberToRemove::Member(id) => (id, None),
        };
        let named: Vec<(String, Option<String>)> = members.iter().map(identity).collect();
        let identities = named.iter().map(|(member_id, instance)| MemberIdentity {
            member_id,
            group_instance_id: instance.as_deref(),
            reason: Some(reason.into()),
        });
        let request = LeaveGroupRequest { group_id: group, member_id: "", members: identities.collect() };
        let read = |frame: &net::outgoing::ResponseFrame| {
            let response = frame.read::<LeaveGroupResponse<'_>>()?;
            Refusal::check(response.error_code, || coordinator.subject())?;
            let reported: Vec<_> = response.members.iter().map(|member| member.error_code).collect();
            // The results come in the order of the request.
            let outcome = |(member, code): (&MemberToRemove, wire::ErrorCode)| {
                (member.clone(), Refusal::check(code, || format!("a member of {}", coordinator.subject())))
            };
            Ok(members.iter().zip(reported).map(outcome).collect())
        };
        coordinator.ask(i16::MAX, &request, read).await
    }

    /// Returns the latest events of a group, the oldest first. Only Ottla records them; it keeps a limited number, and
    /// only since it started.
    ///
    /// # Errors
    /// The broker refused, does not support the request, or did not respond.
    pub async fn explain_group(&self, group: &str) -> Result<Vec<GroupHappening>, RequestError> {
        let broker = self.find_coordinator(group).await?;
        // A broker that does not support the request closes the connection, so no other request may share it.
        let connection = self.client.open_connection(&broker.address).await?;
        let frame = connection.call_unlisted(&ExplainGroupRequest { group_id: group }).await?;
        let response = frame.read::<ExplainGroupResponse<'_>>()?;
        Refusal::check(response.error_code, || format!("group `{group}`"))?;
        let happening = |event: wire::messages::explain_group::ExplainGroupEntry<'_>| GroupHappening {
            timestamp: Timestamp(event.timestamp),
            text: event.text.to_owned(),
        };
        Ok(response.entries.iter().map(happening).collect())
    }

    fn coordinator(&self, group: &str) -> CoordinatorClient {
        CoordinatorClient::of_group(self.client.clone(), group)
    }
}
