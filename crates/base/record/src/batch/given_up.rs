//! The note in a marker that an unclean repair has written in place of lost records.
//!
//! Mirrors and restored logs have markers behind gaps too. Only the note tells a copy of the log that records are
//! missing, which may come back. It is a header of the marker's record, and Kafka's clients and brokers ignore it.
//!
//! A marker with such a note behind the given-up offsets is an announcement for the other replicas. The notes of both
//! kinds are equal, so any replica that has the markers can repeat their announcement.

use std::ops::Range;

use super::Batch;
use super::builder::BatchBuilder;
use super::header::BatchHeader;
use super::records::Header;
use super::restored::placeholder_with_version;
use super::transaction_marker::LIMITS;
use crate::codec::Compression;
use crate::ids::Offset;

/// The key of the header. Its value has the three offsets of a [`GivenUpAnnouncement`], each in 8 bytes, and less than
/// that of padding.
const KEY: &[u8] = b"ottla.given.up";

/// The content of a marker at the end of a log, with which a leader tells its followers of an unclean repair.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GivenUpAnnouncement {
    /// The given-up offsets.
    pub offsets: Range<Offset>,
    /// The offset up to which the leader's log was compacted. Given-up records below it have replaced older ones.
    pub compacted_to: Offset,
}

impl GivenUpAnnouncement {
    /// Returns the marker for the log with this name.
    pub fn to_batch(&self, log: &str) -> Vec<u8> {
        with_given_up(&placeholder_in(log, self.offsets.end), self, 0)
    }

    /// Returns the announcement in `batch`, if it is one.
    pub fn read(batch: &Batch<'_>) -> Option<GivenUpAnnouncement> {
        let (offsets, compacted_to) = note(batch).filter(|(offsets, _)| offsets.end <= batch.header().base_offset)?;
        Some(GivenUpAnnouncement { offsets, compacted_to })
    }

    /// Returns the announcement that belongs to `batch`, if that is a marker in the place of given-up records.
    pub fn of_marker(batch: &Batch<'_>) -> Option<GivenUpAnnouncement> {
        let (offsets, compacted_to) =
            note(batch).filter(|(offsets, _)| offsets.contains(&batch.header().base_offset))?;
        Some(GivenUpAnnouncement { offsets, compacted_to })
    }
}

/// Returns a [`crate::placeholder_marker`] for `offset` that Apache Kafka can load in the log with the name `log`.
pub fn placeholder_in(log: &str, offset: Offset) -> Vec<u8> {
    // Kafka's transaction coordinator takes a marker for a record, and loads nothing behind it unless the version of
    // its key is unknown. Other topics keep version 0, which is the only one that clients know.
    let is_transaction_state = log.rsplit_once('-').is_some_and(|(topic, _)| topic == "__transaction_state");
    placeholder_with_version(offset, i16::from(is_transaction_state))
}

/// Returns `marker` with `announcement` as its note, and `padding` unused bytes.
///
/// # Panics
/// If `marker` is no valid batch with a record.
pub fn with_given_up(marker: &[u8], announcement: &GivenUpAnnouncement, padding: usize) -> Vec<u8> {
    let (batch, mut scratch) = (Batch::parse(marker).expect("the marker is valid"), Vec::new());
    let record = batch.records(&LIMITS, &mut scratch).ok().and_then(|mut records| records.next()?.ok());
    let (record, old) = (record.expect("the marker has a record"), batch.header());
    let GivenUpAnnouncement { offsets, compacted_to } = announcement;
    let words = [offsets.start, offsets.end, *compacted_to].map(|offset| offset.0.to_be_bytes());
    let value = [words.as_flattened(), &vec![0; padding]].concat();
    let note = Header { key: KEY, value: Some(&value) };
    let mut builder = BatchBuilder::new(Compression::None);
    builder.producer(old.producer_id, old.producer_epoch, -1).transactional(old.attributes.is_transactional());
    builder.control(true).append(record.timestamp, record.key, record.value, &[note]);
    let mut noted = builder.build();
    let header = BatchHeader::decode(noted.first_chunk().expect("a batch has a header"));
    super::restored::seal(BatchHeader { base_offset: old.base_offset, ..header }, &mut noted);
    noted
}

/// Returns the given-up offsets in whose place `batch` stands; `None` if it is no marker of an unclean repair.
pub fn given_up_offsets(batch: &Batch<'_>) -> Option<Range<Offset>> {
    note(batch).map(|(offsets, _)| offsets).filter(|offsets| offsets.contains(&batch.header().base_offset))
}

/// Returns the given-up offsets in the note of `batch`, and the offset up to which the log was compacted.
fn note(batch: &Batch<'_>) -> Option<(Range<Offset>, Offset)> {
    if !batch.header().attributes.is_control() {
        return None;
    }
    let mut scratch = Vec::new();
    let mut record = batch.records(&LIMITS, &mut scratch).ok()?.next()?.ok()?;
    let (words, _) = record.headers.find(|header| header.key == KEY)?.value?.as_chunks();
    let mut offsets = words.iter().map(|word| Offset(i64::from_be_bytes(*word)));
    Some((offsets.next()?..offsets.next()?, offsets.next()?))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{ProducerEpoch, ProducerId, Timestamp, TransactionMarker, TransactionResult, placeholder_marker};

    #[test]
    fn a_note_changes_nothing_else_in_a_marker() {
        let abort = TransactionMarker { result: TransactionResult::Abort, coordinator_epoch: 0 };
        let announcement = GivenUpAnnouncement { offsets: Offset(0)..Offset(5), compacted_to: Offset(3) };
        for plain in [placeholder_marker(Offset(4)), abort.to_batch(ProducerId(9), ProducerEpoch(3), Timestamp(7))] {
            let noted = with_given_up(&plain, &announcement, 1);
            let [plain, noted] = [&plain, &noted].map(|bytes| Batch::parse(bytes).unwrap());
            let BatchHeader { batch_length, crc, .. } = *plain.header();
            assert!(noted.crc_ok());
            assert_eq!(BatchHeader { batch_length, crc, ..*noted.header() }, *plain.header());
            assert_eq!(TransactionMarker::read(&noted), TransactionMarker::read(&plain));
            assert_eq!([&plain, &noted].map(given_up_offsets), [None, Some(announcement.offsets.clone())]);
            assert_eq!(GivenUpAnnouncement::of_marker(&noted).as_ref(), Some(&announcement));
            assert_eq!(GivenUpAnnouncement::read(&noted), None);
        }
    }

    #[test]
    fn an_announcement_stands_in_for_no_records() {
        let announcement = GivenUpAnnouncement { offsets: Offset(2)..Offset(5), compacted_to: Offset(3) };
        let bytes = announcement.to_batch("orders-0");
        let marker = Batch::parse(&bytes).unwrap();
        assert_eq!((GivenUpAnnouncement::read(&marker), given_up_offsets(&marker)), (Some(announcement), None));
        assert_eq!(GivenUpAnnouncement::of_marker(&marker), None);
    }

    #[test]
    fn a_producer_cannot_write_a_note() {
        let mut builder = BatchBuilder::new(Compression::None);
        let value = [0, 5, 0].map(i64::to_be_bytes);
        builder.append(Timestamp(0), None, None, &[Header { key: KEY, value: Some(value.as_flattened()) }]);
        assert_eq!(given_up_offsets(&Batch::parse(&builder.build()).unwrap()), None);
    }
}
