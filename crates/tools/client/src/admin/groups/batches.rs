//! Requests about many groups of one coordinator at once. None of them is retried.

use std::collections::HashMap;
use std::time::Duration;

use futures_util::future::{join_all, try_join_all};
use net::outgoing::Connection;
use wire::messages::consumer_group_describe::{ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse};
use wire::messages::describe_groups::{DescribeGroupsRequest, DescribeGroupsResponse};
use wire::messages::describe_share_group_offsets::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsRequestGroup, DescribeShareGroupOffsetsResponse,
};
use wire::messages::find_coordinator::{FindCoordinatorRequest, FindCoordinatorResponse};
use wire::messages::list_groups::ListGroupsRequest;
use wire::messages::offset_fetch::OffsetFetchRequest;
use wire::messages::share_group_describe::{ShareGroupDescribeRequest, ShareGroupDescribeResponse};
use wire::messages::streams_group_describe::{StreamsGroupDescribeRequest, StreamsGroupDescribeResponse};

use super::any_type::AnyGroup;
use super::listing::{GroupListing, listed_at};
use super::share::SharePartitionLag;
use super::{describe, share, streams};
use crate::coordinator::offsets::{LAST_BY_NAME, fetch_all_request, read_groups};
use crate::coordinator::requests::GROUP;
use crate::{
    Admin, Broker, BrokerId, CommittedOffset, ErrorCode, Offset, Outcomes, Refusal, RequestError, TopicPartition,
};

/// The first version of OffsetFetch that names many groups (KIP-709).
const MANY_GROUPS_FROM: i16 = 8;
/// The largest number of groups in one OffsetFetch, which bounds the size of the response.
const GROUPS_PER_REQUEST: usize = 500;

/// A result for each group, by its id.
type ByGroup<T> = HashMap<String, Result<T, Refusal>>;

/// The offsets of one group.
type CommittedOffsets = Outcomes<TopicPartition, CommittedOffset>;

impl Admin {
    /// Returns the groups that `broker` coordinates, each with a type in lower case.
    pub(crate) async fn typed_groups_at(
        &self,
        broker: &Broker,
        connection: &Connection,
    ) -> Result<Vec<GroupListing>, RequestError> {
        let mut listings = listed_at(broker, connection, &ListGroupsRequest::default()).await?;
        for listing in &mut listings {
            listing.group_type.make_ascii_lowercase();
            if listing.group_type.is_empty() {
                listing.group_type.push_str("classic");
            }
        }
        Ok(listings)
    }

    /// Describes the groups `listings` of `broker`, with one request for each type. The members of streams groups have
    /// no partitions yet.
    pub(crate) async fn describe_groups_at(
        &self,
        broker: &Broker,
        connection: &Connection,
        listings: &[GroupListing],
    ) -> Result<ByGroup<AnyGroup>, RequestError> {
        let of_type = |name: &str| -> Vec<&str> {
            listings.iter().filter(|listing| listing.group_type == name).map(|one| one.group_id.as_str()).collect()
        };
        let [classic, consumer, shared, streaming] = ["classic", "consumer", "share", "streams"].map(of_type);
        let mut found = ByGroup::with_capacity(listings.len());
        if !classic.is_empty() {
            let request = DescribeGroupsRequest { groups: classic.into(), ..Default::default() };
            for group in connection.call(&request).await?.read::<DescribeGroupsResponse<'_>>()?.groups.iter() {
                let described = || AnyGroup::Consumer(describe::classic_group(&group, broker.clone()));
                add(&mut found, group.group_id, group.error_code, group.error_message, described);
            }
        }
        if !consumer.is_empty() {
            let request = ConsumerGroupDescribeRequest { group_ids: consumer.into(), ..Default::default() };
            for group in connection.call(&request).await?.read::<ConsumerGroupDescribeResponse<'_>>()?.groups.iter() {
                let described = || AnyGroup::Consumer(describe::consumer_group(&group, broker.clone()));
                add(&mut found, group.group_id, group.error_code, group.error_message, described);
            }
        }
        if !shared.is_empty() {
            let request = ShareGroupDescribeRequest { group_ids: shared.into(), ..Default::default() };
            for group in connection.call(&request).await?.read::<ShareGroupDescribeResponse<'_>>()?.groups.iter() {
                let described = || AnyGroup::Share(share::description(&group, broker.clone()));
                add(&mut found, group.group_id, group.error_code, group.error_message, described);
            }
        }
        if !streaming.is_empty() {
            let request = StreamsGroupDescribeRequest { group_ids: streaming.into(), ..Default::default() };
            for group in connection.call(&request).await?.read::<StreamsGroupDescribeResponse<'_>>()?.groups.iter() {
                let described =
                    || AnyGroup::Streams(streams::description(&group, broker.clone()), streams::application(&group));
                add(&mut found, group.group_id, group.error_code, group.error_message, described);
            }
        }
        Ok(found)
    }

    /// Returns the committed offsets of `groups`, whose coordinator is at the other end of `connection`.
    pub(crate) async fn group_offsets_at(
        &self,
        connection: &Connection,
        groups: &[&str],
    ) -> Result<ByGroup<Vec<(TopicPartition, Offset)>>, RequestError> {
        let offsets_alone = |offsets: CommittedOffsets| {
            offsets.into_iter().map(|(partition, committed)| Ok((partition, committed?.offset))).collect()
        };
        let found = committed_at(connection, groups).await?.into_iter();
        Ok(found.map(|(group, offsets)| (group, offsets.and_then(offsets_alone))).collect())
    }

    /// Returns what [`Admin::last_committed_offsets`] would for each of `groups`, in two round trips. Leaves out a
    /// group after any error, so that the caller can ask for it alone, with retries.
    pub async fn last_committed_offsets_at_once(&self, groups: &[&str]) -> HashMap<String, CommittedOffsets> {
        let coordinators = self.coordinators_of(groups).await.unwrap_or_default();
        let read = async |(broker, groups): (&BrokerId, &Vec<&str>)| {
            committed_at(&*self.client.broker_connection(*broker).await?, groups).await
        };
        let reads: Vec<_> = coordinators.iter().map(read).collect();
        let found = join_all(reads).await.into_iter().flatten().flatten();
        let is_whole = |offsets: &CommittedOffsets| offsets.iter().all(|(_, committed)| committed.is_ok());
        found.filter_map(|(group, offsets)| Some((group, offsets.ok().filter(is_whole)?))).collect()
    }

    /// Returns `groups` by their coordinators. Leaves out a group without one, and all if the broker is older than
    /// KIP-699.
    async fn coordinators_of<'g>(&self, groups: &[&'g str]) -> Result<HashMap<BrokerId, Vec<&'g str>>, RequestError> {
        let mut by_coordinator: HashMap<_, Vec<_>> = HashMap::new();
        let Some(&key) = groups.first() else { return Ok(by_coordinator) };
        let request = FindCoordinatorRequest { key, key_type: GROUP, coordinator_keys: groups.into() };
        let frame = self.client.call_any(&request).await?;
        let response = frame.read::<FindCoordinatorResponse<'_>>()?;
        let found = response.coordinators.iter().filter(|found| found.error_code.is_none());
        let found: HashMap<&str, i32> = found.map(|found| (found.key, found.node_id)).collect();
        for (group, broker) in groups.iter().filter_map(|group| Some((*group, *found.get(group)?))) {
            by_coordinator.entry(BrokerId(broker)).or_default().push(group);
        }
        Ok(by_coordinator)
    }

    /// Returns the start offsets and the lag of the share groups `groups` of `broker`, without the ends.
    pub(crate) async fn share_group_lags_at(
        &self,
        broker: &Broker,
        groups: &[&str],
    ) -> Result<ByGroup<Vec<SharePartitionLag>>, RequestError> {
        let mut found = ByGroup::new();
        if groups.is_empty() {
            return Ok(found);
        }
        let of_group = |&group_id| DescribeShareGroupOffsetsRequestGroup { group_id, topics: None };
        let request = DescribeShareGroupOffsetsRequest { groups: groups.iter().map(of_group).collect() };
        // The broker waits for other brokers. On a shared connection, all later requests would wait with this one.
        let frame = self.client.open_connection(&broker.address).await?.call(&request).await?;
        for group in frame.read::<DescribeShareGroupOffsetsResponse<'_>>()?.groups.iter() {
            let lags =
                || share::stored_progress(&group).into_iter().map(|stored| share::lag_of(stored, None)).collect();
            add(&mut found, group.group_id, group.error_code, group.error_message, lags);
        }
        Ok(found)
    }
}

/// Reads all offsets of `groups` from their coordinator. The requests leave together.
async fn committed_at(connection: &Connection, groups: &[&str]) -> Result<ByGroup<CommittedOffsets>, RequestError> {
    let takes_many = connection.version_of::<OffsetFetchRequest<'_>>(LAST_BY_NAME)? >= MANY_GROUPS_FROM;
    let batches: Vec<&[&str]> = groups.chunks(if takes_many { GROUPS_PER_REQUEST } else { 1 }).collect();
    let requests: Vec<OffsetFetchRequest<'_>> = batches.iter().map(|groups| fetch_all_request(groups)).collect();
    let calls: Vec<_> =
        requests.iter().map(|request| connection.call_up_to(LAST_BY_NAME, request, Duration::ZERO)).collect();
    let mut found = ByGroup::with_capacity(groups.len());
    for (frame, groups) in try_join_all(calls).await?.iter().zip(batches) {
        found.extend(read_groups(frame, groups[0])?);
    }
    Ok(found)
}

fn add<T>(found: &mut ByGroup<T>, group: &str, code: ErrorCode, message: Option<&str>, value: impl FnOnce() -> T) {
    found.insert(group.to_owned(), Refusal::check_with(code, message, || format!("group `{group}`")).map(|()| value()));
}
