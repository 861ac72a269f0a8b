//! Looks for records at the offsets that a source had given up. They come back if somebody puts their files back.

use client::{BatchTransfer, IdentifiedPartition, TopicPartition};
use metadata::records::MirrorRecord;
use record::Offset;
use wire::messages::commit_link::stop_kind;

use crate::decide::cursor::CopyError;
use crate::decide::topics::{given_up_in, returned_reason, stop};

/// Checks the notes of `mirror` for the partition `name`, whose source begins at `start` and whose copy has reached
/// `log_end`.
pub async fn check(
    transfer: &mut BatchTransfer,
    mirror: &MirrorRecord,
    name: TopicPartition,
    start: Offset,
    log_end: Offset,
) -> Result<(), CopyError> {
    let partition = IdentifiedPartition { name, topic_id: mirror.source_id };
    for noted in given_up_in(mirror, partition.name.partition) {
        let (first, last) = (noted.first, noted.last);
        // An open transaction may begin at any later offset.
        let stable = first.max(start)..log_end.clamp(first + 1, last + 1);
        // Without retries, which would hold up the other partitions of the stream.
        let is_back = transfer.has_returned(&partition, stable, false).await?;
        if is_back && first < log_end {
            return Err(CopyError::Accident(stop(stop_kind::DIVERGED, returned_reason(noted))));
        }
        if is_back || last < start {
            return Err(CopyError::OutdatedNote(*noted));
        }
    }
    Ok(())
}
