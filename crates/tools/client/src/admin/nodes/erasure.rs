//! Has a node compact the values of some keys away, and search its files for them. Only Ottla's nodes can do that.

use std::time::Duration;

use record::{Offset, PartitionIndex, TopicId};
use wire::ApiKey;
use wire::messages::erase_keys::{EraseKeysRequest, EraseKeysResponse, KeyToErase, PartitionToErase};

use crate::{Address, Admin, Refusal, RequestError};

/// The time that a node may take beyond the request timeout. It may have to read whole logs.
const WORK_TIME: Duration = Duration::from_secs(24 * 60 * 60);

/// The state of an erasure on one node.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ErasureProgress {
    /// The replicas that may still have a value.
    pub unfinished: Vec<UnerasedReplica>,
    /// The paths outside of the logs that may have a value. Empty while a replica is unfinished.
    pub set_aside: Vec<String>,
    /// The topics that began as a copy of this one.
    pub forks: Vec<String>,
    /// The indexes of the keys of which the searched logs have a value or a tombstone.
    pub found_keys: Vec<usize>,
}

/// A replica that may still have a value of an erased key.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct UnerasedReplica {
    /// The partition of the replica.
    pub partition: PartitionIndex,
    /// The obstacle in words.
    pub reason: String,
    /// The index of a key whose last value has no tombstone, and the offset of that value.
    pub undeleted: Option<(usize, Offset)>,
}

impl Admin {
    /// Fails if the node at `address` can't [erase keys](Admin::erase_keys).
    ///
    /// # Errors
    /// The node is one of Apache Kafka or of an earlier release, or did not respond.
    pub async fn check_erasure_support(&self, address: &Address) -> Result<(), RequestError> {
        self.client.check_own_api(address, ApiKey::ERASE_KEYS, "the erasure").await
    }

    /// Reports to the node at `address` that an erasure from a topic begins. Returns whether the node has kept an event
    /// for it. Needs Alter on the cluster.
    ///
    /// # Errors
    /// The node refused or did not respond.
    pub async fn announce_erasure(&self, address: &Address, topic_id: TopicId) -> Result<bool, RequestError> {
        let request = EraseKeysRequest { topic_id, is_announcement: true, ..Default::default() };
        let frame = self.client.call_own(address, &request, "the erasure").await?;
        let response = frame.read::<EraseKeysResponse<'_>>()?;
        Refusal::check_with(response.error_code, response.error_message, || "the erasure".to_owned())?;
        Ok(response.has_event)
    }

    /// Has the node at `address` take one step in the erasure of `keys` from its `replicas`, each with the offset
    /// behind its tombstones. Needs Alter on the cluster.
    ///
    /// # Errors
    /// The node refused or did not respond.
    pub async fn erase_keys(
        &self,
        address: &Address,
        topic_id: TopicId,
        keys: &[Vec<u8>],
        replicas: &[(PartitionIndex, Offset)],
    ) -> Result<ErasureProgress, RequestError> {
        let partitions =
            replicas.iter().map(|(index, end)| PartitionToErase { partition_index: index.0, end_offset: end.0 });
        let keys = keys.iter().map(|bytes| KeyToErase { bytes }).collect();
        let request = EraseKeysRequest { topic_id, keys, partitions: partitions.collect(), is_announcement: false };
        self.check_erasure_support(address).await?;
        let frame = self.client.connection_to(address).await?.call_unlisted_patiently(&request, WORK_TIME).await?;
        let response = frame.read::<EraseKeysResponse<'_>>()?;
        Refusal::check_with(response.error_code, response.error_message, || "the erasure".to_owned())?;
        let unfinished = response.unfinished.iter().map(|one| UnerasedReplica {
            partition: PartitionIndex(one.partition_index),
            reason: one.reason.to_owned(),
            undeleted: usize::try_from(one.undeleted_key).ok().map(|key| (key, Offset(one.undeleted_offset))),
        });
        Ok(ErasureProgress {
            unfinished: unfinished.collect(),
            set_aside: response.set_aside.iter().map(str::to_owned).collect(),
            forks: response.forks.iter().map(str::to_owned).collect(),
            found_keys: response.found_keys.iter().filter_map(|index| usize::try_from(index).ok()).collect(),
        })
    }
}
