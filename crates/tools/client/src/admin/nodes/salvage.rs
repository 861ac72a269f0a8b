//! Gives up damaged records that no replica has. Only Ottla's nodes can do that.

use std::ops::Range;
use std::time::Duration;

use record::{Offset, PartitionIndex, ProducerId, TopicId};
use wire::messages::describe_damage::OffsetRange;
use wire::messages::salvage_replica::{SalvageReplicaRequest, SalvageReplicaResponse, state, verdict};
use wire::{ApiKey, Array};

use crate::{Address, Admin, Refusal, RequestError};

/// The time that a node may take beyond the request timeout. It may have to read the whole log.
const WORK_TIME: Duration = Duration::from_secs(24 * 60 * 60);

/// The salvage of one replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Salvage<'a> {
    /// The id of the topic.
    pub topic_id: TopicId,
    /// The number of the partition.
    pub partition: PartitionIndex,
    /// The [`SalvageLoss::offsets`] that may be lost. With `None` the node only reports them.
    pub accepted: Option<&'a [Range<Offset>]>,
    /// The producers whose transactions count as committed where nothing shows the result.
    pub committed: &'a [ProducerId],
    /// The producers whose transactions count as aborted where nothing shows the result.
    pub aborted: &'a [ProducerId],
}

/// The state of a replica after the repairs that lose nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SalvageState {
    /// The replica knows of no damage.
    Intact,
    /// The node has no result yet, for this reason. Ask again.
    Busy(String),
    /// The replica copies an intact one. The text says when.
    Copying(String),
    /// The replica has been salvaged with this loss, or can be if none was accepted.
    Salvaged(SalvageLoss),
}

/// The effects of a salvage.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SalvageLoss {
    /// The offsets that stay unused, in ascending order.
    pub offsets: Vec<Range<Offset>>,
    /// The transactions with intact records that were open at those offsets.
    pub transactions: Vec<TransactionAtLoss>,
    /// `true` if the topic is compacted, so that keys may lose their latest values or deletions.
    pub is_compacted: bool,
}

/// Intact records of a transaction in front of lost offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionAtLoss {
    /// The producer of the transaction.
    pub producer: ProducerId,
    /// The offset of the first intact record.
    pub first_offset: Offset,
    /// The result that the records have after the salvage.
    pub result: SalvagedResult,
}

/// The result of a transaction after a salvage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SalvagedResult {
    /// The transaction is committed.
    Committed,
    /// The transaction is aborted.
    Aborted,
    /// The transaction is still open.
    Open,
    /// Nothing shows the result. The node refuses the salvage until the request chooses one.
    Unknown,
}

impl Admin {
    /// Has the node at `address` repair its replica, and salvage it if nothing else helps. Needs Alter on the cluster.
    ///
    /// # Errors
    /// The node refused or did not respond.
    pub async fn salvage(&self, address: &Address, salvage: &Salvage<'_>) -> Result<SalvageState, RequestError> {
        let ids = |producers: &[ProducerId]| Array::from_iter(producers.iter().map(|id| id.0));
        let request = SalvageReplicaRequest {
            topic_id: salvage.topic_id,
            partition_index: salvage.partition.0,
            validate_only: salvage.accepted.is_none(),
            lost: salvage.accepted.unwrap_or_default().iter().map(OffsetRange::from).collect(),
            committed_producers: ids(salvage.committed),
            aborted_producers: ids(salvage.aborted),
        };
        self.client.check_own_api(address, ApiKey::SALVAGE_REPLICA, "the salvage").await?;
        let frame = self.client.connection_to(address).await?.call_unlisted_patiently(&request, WORK_TIME).await?;
        let response = frame.read::<SalvageReplicaResponse<'_>>()?;
        Refusal::check_with(response.error_code, response.error_message, || "the salvage".to_owned())?;
        let reason = response.error_message.unwrap_or_default().to_owned();
        Ok(match response.state {
            state::INTACT => SalvageState::Intact,
            state::COPYING => SalvageState::Copying(reason),
            state::SALVAGED => SalvageState::Salvaged(loss(&response)),
            _ => SalvageState::Busy(reason),
        })
    }
}

fn loss(response: &SalvageReplicaResponse<'_>) -> SalvageLoss {
    let transactions = response.transactions.iter().map(|one| TransactionAtLoss {
        producer: ProducerId(one.producer_id),
        first_offset: Offset(one.first_offset),
        result: match one.verdict {
            verdict::COMMITTED => SalvagedResult::Committed,
            verdict::ABORTED => SalvagedResult::Aborted,
            verdict::OPEN => SalvagedResult::Open,
            _ => SalvagedResult::Unknown,
        },
    });
    let offsets = response.lost.iter().map(Range::from).collect();
    SalvageLoss { offsets, transactions: transactions.collect(), is_compacted: response.is_compacted }
}
