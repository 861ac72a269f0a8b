//! Keeps a producer out of a partition in which its earlier transaction hangs after a loss of metadata (ADR 38).
//!
//! A log that returns may lack a marker that no coordinator has any longer. It can't tell the producer's next
//! transaction from the open one, so the next marker would decide on both. The coordinator can: a partition that a
//! transaction is about to add must have no open records of its producer.

use std::collections::HashSet;
use std::time::Duration;

use coordinator::transactions::{ProducerIdentity, TransactionPartitions};
use record::{PartitionIndex, ProducerId};
use tokio::time::{Instant, timeout};
use wire::ErrorCode;

use super::TransactionCoordinators;
use super::inherited::Doubt;
use super::remote_leader::{OpenTransactions, RemoteLeader};

/// The longest wait for a leader. The producer then asks again, and another broker may lead by then.
const TIMEOUT: Duration = Duration::from_secs(2);

impl TransactionCoordinators {
    /// Returns whether a leader must be asked before `producer` adds a partition to its transaction.
    pub(super) fn may_hang(&self, producer: ProducerId, topic: &str, index: PartitionIndex) -> bool {
        self.inherited.doubt(self.published.load().image(), producer, topic, index).is_some()
    }

    /// Checks that no earlier transaction of `producer` is open in the `partitions` that it wants to add.
    ///
    /// # Errors
    /// CONCURRENT_TRANSACTIONS if one is open, or if that is unknown. Producers retry after it.
    pub(super) async fn check_none_hangs(
        &self,
        transactional_id: &str,
        producer: ProducerIdentity,
        partitions: &TransactionPartitions,
    ) -> Result<(), ErrorCode> {
        for doubt in self.doubts(producer.id, partitions) {
            let is_added = self.shard_of(transactional_id)?.read(|state| {
                Ok(state.verify(transactional_id, producer)?.has_partition(&doubt.topic, doubt.tenure.1.0))
            });
            match is_added?.value {
                Ok(false) => {}
                Err(ErrorCode::CONCURRENT_TRANSACTIONS) => return Err(ErrorCode::CONCURRENT_TRANSACTIONS),
                // The addition itself refuses a fenced producer.
                Ok(true) | Err(_) => continue,
            }
            let open = self.open_transactions(&doubt, producer.id).await;
            if open.is_none_or(|open| self.inherited.resolve(&doubt, producer.id, &open)) {
                return Err(ErrorCode::CONCURRENT_TRANSACTIONS);
            }
        }
        Ok(())
    }

    fn doubts(&self, producer: ProducerId, partitions: &TransactionPartitions) -> Vec<Doubt> {
        let view = self.published.load();
        let doubt =
            |topic: &str, index: &i32| self.inherited.doubt(view.image(), producer, topic, PartitionIndex(*index));
        partitions.iter().flat_map(|(topic, of)| of.iter().filter_map(move |index| doubt(topic, index))).collect()
    }

    /// Returns the producers whose open transactions may hang in a partition; `None` if that is unknown.
    async fn open_transactions(&self, doubt: &Doubt, asker: ProducerId) -> Option<HashSet<ProducerId>> {
        let (leader, (id, index, _)) = (doubt.leader?, doubt.tenure);
        if leader == self.broker {
            let producers = self.published.load().topic_by_id(id)?.partition(index).ok()?.active_producers().ok()?;
            return Some(producers.iter().filter(|one| one.transaction_start.is_some()).map(|one| one.id).collect());
        }
        let leader = RemoteLeader { connections: self.marker_connections.of(asker), id: leader, doubt };
        match timeout(TIMEOUT, leader.open_transactions()).await.ok()?? {
            OpenTransactions::Of(producers) => Some(producers),
            OpenTransactions::Hidden { end } => {
                self.inherited.note_denial(doubt, end, Instant::now());
                None
            }
        }
    }

    /// Returns the number of partitions in which producers wait because the leader denies the check.
    pub fn denied_checks(&self) -> usize {
        self.inherited.recent_denials(Instant::now())
    }
}
