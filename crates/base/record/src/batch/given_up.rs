//! The note in a marker that a salvage has written in place of lost records.
//!
//! Mirrors and restored logs have markers behind gaps too. Only the note tells a copy of the log that records are
//! missing. It is a header of the marker's record, and Kafka's clients and brokers ignore it.

use std::ops::Range;

use super::Batch;
use super::builder::BatchBuilder;
use super::header::BatchHeader;
use super::records::Header;
use super::restored::placeholder_with_version;
use super::transaction_marker::LIMITS;
use crate::codec::Compression;
use crate::ids::Offset;

/// The key of the header. Its value has the first lost offset and the one behind the last, each in 8 bytes. Further
/// bytes, which 0.40.0 and 0.41.0 have stored, mean nothing.
const KEY: &[u8] = b"ottla.given.up";

/// Returns a [`crate::placeholder_marker`] for `offset` that Apache Kafka can load in the log with the name `log`.
pub fn placeholder_in(log: &str, offset: Offset) -> Vec<u8> {
    // Kafka's transaction coordinator takes a marker for a record, and loads nothing behind it unless the version of
    // its key is unknown. Other topics keep version 0, which is the only one that clients know.
    let is_transaction_state = log.rsplit_once('-').is_some_and(|(topic, _)| topic == "__transaction_state");
    placeholder_with_version(offset, i16::from(is_transaction_state))
}

/// Returns `marker` with a note about the given-up `offsets`.
///
/// # Panics
/// If `marker` is no valid batch with a record.
pub fn with_given_up(marker: &[u8], offsets: &Range<Offset>) -> Vec<u8> {
    let (batch, mut scratch) = (Batch::parse(marker).expect("the marker is valid"), Vec::new());
    let record = batch.records(&LIMITS, &mut scratch).ok().and_then(|mut records| records.next()?.ok());
    let (record, old) = (record.expect("the marker has a record"), batch.header());
    let value = [offsets.start.0, offsets.end.0].map(i64::to_be_bytes);
    let note = Header { key: KEY, value: Some(value.as_flattened()) };
    let mut builder = BatchBuilder::new(Compression::None);
    builder.producer(old.producer_id, old.producer_epoch, -1).transactional(old.attributes.is_transactional());
    builder.control(true).append(record.timestamp, record.key, record.value, &[note]);
    let mut noted = builder.build();
    let header = BatchHeader::decode(noted.first_chunk().expect("a batch has a header"));
    super::restored::seal(BatchHeader { base_offset: old.base_offset, ..header }, &mut noted);
    noted
}

/// Returns the given-up offsets in whose place `batch` stands; `None` if it is no marker of a salvage.
pub fn given_up_offsets(batch: &Batch<'_>) -> Option<Range<Offset>> {
    if !batch.header().attributes.is_control() {
        return None;
    }
    let mut scratch = Vec::new();
    let mut record = batch.records(&LIMITS, &mut scratch).ok()?.next()?.ok()?;
    let (words, _) = record.headers.find(|header| header.key == KEY)?.value?.as_chunks();
    let mut offsets = words.iter().map(|word| Offset(i64::from_be_bytes(*word)));
    // 0.40.0 has also written markers with the note behind those offsets.
    Some(offsets.next()?..offsets.next()?).filter(|offsets| offsets.contains(&batch.header().base_offset))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ProducerEpoch, ProducerId, Timestamp, TransactionMarker, TransactionResult, placeholder_marker};

    #[test]
    fn a_note_changes_nothing_else_in_a_marker() {
        let abort = TransactionMarker { result: TransactionResult::Abort, coordinator_epoch: 0 };
        let offsets = Offset(0)..Offset(5);
        for plain in [placeholder_marker(Offset(4)), abort.to_batch(ProducerId(9), ProducerEpoch(3), Timestamp(7))] {
            let noted = with_given_up(&plain, &offsets);
            let [plain, noted] = [&plain, &noted].map(|bytes| Batch::parse(bytes).unwrap());
            let BatchHeader { batch_length, crc, .. } = *plain.header();
            assert!(noted.crc_ok());
            assert_eq!(BatchHeader { batch_length, crc, ..*noted.header() }, *plain.header());
            assert_eq!(TransactionMarker::read(&noted), TransactionMarker::read(&plain));
            assert_eq!([&plain, &noted].map(given_up_offsets), [None, Some(offsets.clone())]);
        }
    }

    #[test]
    fn a_marker_behind_the_offsets_of_its_note_stands_in_for_no_records() {
        let bytes = with_given_up(&placeholder_marker(Offset(5)), &(Offset(2)..Offset(5)));
        assert_eq!(given_up_offsets(&Batch::parse(&bytes).unwrap()), None);
    }

    #[test]
    fn a_producer_cannot_write_a_note() {
        let mut builder = BatchBuilder::new(Compression::None);
        let value = [0, 5, 0].map(i64::to_be_bytes);
        builder.append(Timestamp(0), None, None, &[Header { key: KEY, value: Some(value.as_flattened()) }]);
        assert_eq!(given_up_offsets(&Batch::parse(&builder.build()).unwrap()), None);
    }
}
