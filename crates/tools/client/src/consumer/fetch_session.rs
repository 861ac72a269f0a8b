//! A fetch session (KIP-227): the broker remembers the partitions, and a request names only those that have changed.
//!
//! A broker that keeps no session responds with id 0, and every request then names all partitions. A new session starts
//! when the broker has lost the old one, or when both sides may disagree about its state.

use std::collections::HashMap;
use std::sync::Arc;

use record::{LeaderEpoch, Offset, PartitionIndex, TopicId};
use wire::ErrorCode;

/// The part of a Fetch request for one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct PartitionFetchParams {
    /// The token of the reader that wants the records. The response is dropped if the reader is gone or was moved
    /// meanwhile.
    pub(super) token: u64,
    pub(super) topic: Arc<str>,
    pub(super) topic_id: TopicId,
    pub(super) partition: PartitionIndex,
    pub(super) offset: Offset,
    pub(super) leader_epoch: LeaderEpoch,
    /// The size of the records that the response may have for this partition, in bytes.
    pub(super) max_bytes: i32,
    /// `true` if the broker must verify the batches that it sends.
    pub(super) is_doubted: bool,
}

type PartitionKey = (Arc<str>, PartitionIndex);

/// A partition to remove from a fetch session, because it is no longer read.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ForgottenPartition {
    pub(super) topic: Arc<str>,
    pub(super) topic_id: TopicId,
    pub(super) partition: PartitionIndex,
}

/// The fields of the next Fetch request that belong to its fetch session (KIP-227).
#[derive(Debug, PartialEq, Eq)]
pub(super) struct FetchSessionRequest {
    pub(super) id: i32,
    pub(super) epoch: i32,
    pub(super) named: Vec<PartitionFetchParams>,
    pub(super) forgotten: Vec<ForgottenPartition>,
}

/// The fetch session of a consumer with one leader (KIP-227).
#[derive(Debug, Default)]
pub(super) struct FetchSession {
    id: i32,
    /// The number of the next request within the fetch session; 0 starts a new session.
    epoch: i32,
    /// The partitions that the broker remembers for the fetch session after the last request, each with the topic id,
    /// offset, leader epoch, size and doubt that it knows.
    kept: HashMap<PartitionKey, (TopicId, Offset, LeaderEpoch, i32, bool)>,
}

impl FetchSession {
    /// Returns the session fields for the next Fetch request, which is to read the partitions `wanted`. Only one
    /// request may be under way at a time.
    pub(super) fn plan(&mut self, wanted: &[PartitionFetchParams]) -> FetchSessionRequest {
        let key = |wanted: &PartitionFetchParams| (Arc::clone(&wanted.topic), wanted.partition);
        let value =
            |one: &PartitionFetchParams| (one.topic_id, one.offset, one.leader_epoch, one.max_bytes, one.is_doubted);
        let is_other_topic =
            |wanted: &PartitionFetchParams| self.kept.get(&key(wanted)).is_some_and(|kept| kept.0 != wanted.topic_id);
        // A topic was created again under its name, and the broker's session has the old id.
        if wanted.iter().any(is_other_topic) {
            self.epoch = 0;
        }
        if self.epoch == 0 {
            self.kept.clear();
        }
        let is_update = |wanted: &&PartitionFetchParams| self.kept.get(&key(wanted)) != Some(&value(wanted));
        let named: Vec<PartitionFetchParams> = wanted.iter().filter(is_update).cloned().collect();
        let now: HashMap<PartitionKey, _> = wanted.iter().map(|wanted| (key(wanted), value(wanted))).collect();
        let gone = self.kept.iter().filter(|(key, _)| !now.contains_key(*key));
        let mut forgotten: Vec<ForgottenPartition> = gone
            .map(|((topic, partition), (topic_id, ..))| ForgottenPartition {
                topic: Arc::clone(topic),
                topic_id: *topic_id,
                partition: *partition,
            })
            .collect();
        forgotten.sort();
        self.kept = now;
        FetchSessionRequest { id: self.id, epoch: self.epoch, named, forgotten }
    }

    /// Returns whether the last request has read this partition.
    pub(super) fn has_read(&self, topic: &Arc<str>, partition: PartitionIndex) -> bool {
        self.kept.contains_key(&(Arc::clone(topic), partition))
    }

    /// Records a successful Fetch response. `id` is the session id in it; 0 means that the broker keeps no session.
    pub(super) fn answered(&mut self, id: i32) {
        let goes_on = self.epoch == 0 || id == self.id;
        (self.id, self.epoch) = match (id, goes_on) {
            (0, _) | (_, false) => (0, 0),
            // 0 would start a new session, so 1 follows the highest number.
            (id, true) => (id, self.epoch.checked_add(1).unwrap_or(1)),
        };
    }

    /// Records that the broker refused the whole Fetch request. Returns whether the request may succeed in a new
    /// session.
    pub(super) fn refused(&mut self, code: ErrorCode) -> bool {
        let had_one = self.id != 0;
        // Otherwise the id stays: with epoch 0, it makes the broker close the old session.
        if code == ErrorCode::FETCH_SESSION_ID_NOT_FOUND {
            self.id = 0;
        }
        self.epoch = 0;
        had_one && is_about_session(code)
    }

    /// Records that a Fetch request got no response. The broker may or may not have handled the request, so a new
    /// session starts.
    pub(super) fn failed(&mut self) {
        self.epoch = 0;
    }
}

fn is_about_session(code: ErrorCode) -> bool {
    const CODES: [ErrorCode; 3] = [
        ErrorCode::FETCH_SESSION_ID_NOT_FOUND,
        ErrorCode::INVALID_FETCH_SESSION_EPOCH,
        ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR,
    ];
    CODES.contains(&code)
}

#[cfg(test)]
mod tests;
