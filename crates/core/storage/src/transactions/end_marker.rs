//! The end of a transaction, as its coordinator sends it to the partitions.

use record::{LeaderEpoch, Offset, ProducerEpoch, ProducerId, Timestamp, TransactionMarker};

/// The end of a producer's transaction, as its coordinator has decided it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionEnd {
    /// The id of the producer whose transaction ends.
    pub producer_id: ProducerId,
    /// The epoch of the marker. In version 2 of transactions it is above that of the transaction.
    pub producer_epoch: ProducerEpoch,
    /// The result of the transaction, with the epoch of the coordinator.
    pub marker: TransactionMarker,
    /// `true` in version 2 of transactions, in which each transaction has an epoch of its own (KIP-890).
    pub has_own_epoch: bool,
    /// The base timestamp that all markers of the transaction get; [`Timestamp::NONE`] if they have none in common.
    pub base_timestamp: Timestamp,
    /// The end of this log as the coordinator has seen it after its decision; `None` if it has not looked. Without an
    /// epoch for each transaction, nothing else tells a late copy of the marker from that of the next transaction.
    pub seen_end: Option<SeenLogEnd>,
}

/// The end of a log at one time, with the leader epoch in which that offset has its meaning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SeenLogEnd {
    pub leader_epoch: LeaderEpoch,
    pub offset: Offset,
}

/// The reason why the end of a transaction is too late for a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StaleMarkerError {
    /// The producer has a newer epoch, so the marker is for an earlier transaction.
    #[error("the marker has epoch {epoch}, but producer {producer_id} is in epoch {current}")]
    Epoch {
        producer_id: ProducerId,
        epoch: ProducerEpoch,
        /// The newest epoch of the producer in the log.
        current: ProducerEpoch,
    },
    /// The producer's open transaction may have begun after the marker was sent.
    #[error("producer {producer_id} may have begun its next transaction since the marker was sent")]
    Late { producer_id: ProducerId },
    /// A newer coordinator has already written markers for the producer.
    #[error("the marker is from coordinator epoch {epoch}, but the log has one from epoch {current}")]
    Coordinator {
        /// The coordinator epoch of the marker.
        epoch: i32,
        /// The newest coordinator epoch among the producer's markers in the log.
        current: i32,
    },
}
