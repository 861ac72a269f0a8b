//! The requests with which a transaction coordinator has a marker written, as frames for the real handlers.

use std::sync::Arc;

use coordinator_runtime::transactions::{RemoteMarkers, marked_in};
use metadata::Image;
use record::{BrokerId, ProducerEpoch, ProducerId, Timestamp, TransactionMarker, TransactionResult};
use replica_runtime::replica_fetcher::PartitionKey;
use storage::TransactionEnd;
use wire::ApiKey;

use super::frames::{decode, encode};

const LOG_ENDS_VERSION: i16 = 4;
const MARKERS_VERSION: i16 = 2;

/// One attempt of a coordinator to end a transaction in one partition. The producer has no epoch for each transaction.
#[derive(Clone, Debug)]
pub struct MarkerAttempt {
    markers: RemoteMarkers,
    /// `true` until the leader has told where its log ends.
    awaits_log_end: bool,
}

/// The next step of a [`MarkerAttempt`].
pub enum MarkerStep {
    /// Send this frame to the leader.
    Send(Vec<u8>),
    /// The partition needs the marker no longer.
    Done,
    /// The coordinator must make another attempt.
    Failed,
}

impl MarkerAttempt {
    /// Begins an attempt at the leader of `partition` in `image`; `None` if the partition has no leader.
    pub fn new(
        image: &Arc<Image>,
        partition: PartitionKey,
        producer_id: ProducerId,
        producer_epoch: ProducerEpoch,
        result: TransactionResult,
    ) -> Option<MarkerAttempt> {
        let topic = image.topic_by_id(partition.0)?;
        let end = TransactionEnd {
            producer_id,
            producer_epoch,
            marker: TransactionMarker { result, coordinator_epoch: 0 },
            has_own_epoch: false,
            base_timestamp: Timestamp::NONE,
            seen_end: None,
        };
        let markers = RemoteMarkers {
            image: Arc::clone(image),
            // No broker has this id.
            coordinator: BrokerId(i32::MAX),
            leader: topic.partition(partition.1)?.leader?,
            end,
            partitions: [(Arc::clone(&topic.name), [partition.1.0].into())].into(),
        };
        Some(MarkerAttempt { awaits_log_end: markers.needs_log_ends(), markers })
    }

    /// Returns the broker that gets all requests of this attempt.
    pub fn leader(&self) -> BrokerId {
        self.markers.leader
    }

    /// Returns the frame of the first request.
    pub fn first_request(&self) -> Vec<u8> {
        if self.awaits_log_end {
            encode(LOG_ENDS_VERSION, &self.markers.request_for_log_ends())
        } else {
            encode(MARKERS_VERSION, &self.markers.request(None))
        }
    }

    /// Takes the `frame` of the response to the latest request.
    pub fn responded(&mut self, frame: &[u8]) -> MarkerStep {
        if std::mem::take(&mut self.awaits_log_end) {
            let log_ends = decode(frame, ApiKey::OFFSET_FOR_LEADER_EPOCH, LOG_ENDS_VERSION);
            return MarkerStep::Send(encode(MARKERS_VERSION, &self.markers.request(Some(&log_ends))));
        }

        let marked = marked_in(&decode(frame, ApiKey::WRITE_TXN_MARKERS, MARKERS_VERSION));
        if marked == self.markers.partitions { MarkerStep::Done } else { MarkerStep::Failed }
    }
}
