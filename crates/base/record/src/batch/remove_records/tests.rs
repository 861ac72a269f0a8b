//! Tests that a batch without some of its records still has its offsets, its producer's state and all other records.

use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;

use super::*;
use crate::test_batches::{OwnedRecord, any_codec, any_records, build, three_records, with_header};
use crate::{Batch, BatchBuilder, DecompressionLimits};
use crate::{Header, Offset, Record};

const LIMITS: DecompressionLimits =
    DecompressionLimits { max_decompressed_bytes: 1 << 30, max_ratio: usize::MAX, ratio_free_bytes: 0 };

fn owned(record: &Record<'_>) -> (i64, OwnedRecord) {
    let header = |Header { key, value }: Header<'_>| (key.to_vec(), value.map(<[u8]>::to_vec));
    let copy = OwnedRecord {
        timestamp: record.timestamp.0,
        key: record.key.map(<[u8]>::to_vec),
        value: record.value.map(<[u8]>::to_vec),
        headers: record.headers.map(header).collect(),
    };
    (record.offset.0, copy)
}

fn records_of(bytes: &[u8]) -> Vec<(i64, OwnedRecord)> {
    let batch = Batch::parse(bytes).unwrap();
    assert!(batch.crc_ok() && batch.bytes().len() == bytes.len());
    batch.records(&LIMITS, &mut Vec::new()).unwrap().map(|record| owned(&record.unwrap())).collect()
}

fn rebuild(bytes: &[u8], keeps: &[bool], delete_horizon: Option<Timestamp>) -> Vec<u8> {
    retain_records(Batch::parse(bytes).unwrap().record_pieces(usize::MAX).unwrap(), keeps, delete_horizon).unwrap()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn only_the_removed_records_are_missing(
        records in any_records(),
        codec in any_codec(),
        keeps in vec(any::<bool>(), 40),
        horizon in option::of(any::<i64>()),
    ) {
        let bytes = with_header(&build(codec, &records), |header| header.base_offset = Offset(70));
        let keeps = &keeps[..records.len()];
        let rebuilt = rebuild(&bytes, keeps, horizon.map(Timestamp));
        let kept = records_of(&bytes).into_iter().zip(keeps).filter(|(_, keeps)| **keeps).map(|(record, _)| record);
        let kept: Vec<_> = kept.collect();
        prop_assert_eq!(&records_of(&rebuilt), &kept);
        let (before, after) = (*Batch::parse(&bytes).unwrap().header(), *Batch::parse(&rebuilt).unwrap().header());
        prop_assert_eq!(after.last_offset(), before.last_offset());
        prop_assert_eq!(after.attributes.compression(), before.attributes.compression());
        prop_assert_eq!(after.delete_horizon(), horizon.map(Timestamp));
        if let Some(largest) = kept.iter().map(|(_, record)| record.timestamp).max() {
            prop_assert_eq!(after.max_timestamp.0, largest);
        }
        // A second compaction keeps the horizon.
        let again = rebuild(&rebuilt, &vec![true; kept.len()], None);
        prop_assert_eq!(&records_of(&again), &kept);
        prop_assert_eq!(Batch::parse(&again).unwrap().header().delete_horizon(), horizon.map(Timestamp));
    }
}

#[test]
fn a_batch_without_records_keeps_its_offsets_and_sequence_numbers() {
    for codec in Compression::ALL {
        let bytes = with_header(&three_records(codec), |header| header.base_offset = Offset(5));
        let before = *Batch::parse(&bytes).unwrap().header();
        let emptied = emptied(&before);
        let after = *Batch::parse(&emptied).unwrap().header();
        assert_eq!((emptied.len(), records_of(&emptied)), (HEADER_LEN, vec![]));
        assert_eq!((after.base_offset, after.last_offset()), (Offset(5), Offset(7)));
        assert_eq!((after.producer_id, after.last_sequence()), (before.producer_id, before.last_sequence()));
        assert_eq!(
            (after.partition_leader_epoch, after.max_timestamp),
            (before.partition_leader_epoch, Timestamp(1002))
        );
        assert!(Batch::parse(&emptied).unwrap().record_pieces(0).unwrap().next_piece().unwrap().is_none());
    }
}

#[test]
fn the_time_of_the_append_stays_the_timestamp_of_all_records() {
    let bytes = with_header(&three_records(Compression::None), |header| {
        (header.attributes, header.max_timestamp) = (header.attributes.with_log_append_time(), Timestamp(9_000));
    });
    let rebuilt = rebuild(&bytes, &[true, false, true], Some(Timestamp(5)));
    assert_eq!(records_of(&rebuilt).iter().map(|(_, record)| record.timestamp).collect::<Vec<_>>(), [9_000; 2]);
}

fn in_pieces(bytes: &[u8], record_bytes_max: usize) -> Result<Vec<(i64, OwnedRecord)>, RecordError> {
    let (mut pieces, mut all) = (Batch::parse(bytes).unwrap().record_pieces(record_bytes_max)?, Vec::new());
    while let Some(piece) = pieces.next_piece()? {
        for record in piece {
            all.push(owned(&record?));
        }
    }
    Ok(all)
}

#[test]
fn a_large_batch_is_read_and_written_in_pieces() {
    let record = |index: u8| OwnedRecord {
        timestamp: i64::from(index),
        key: Some(vec![index]),
        value: Some(vec![index; [0, 9, 65_530, 400_000][usize::from(index % 4)]]),
        headers: Vec::new(),
    };
    let records: Vec<_> = (0..56).map(record).collect();
    let keeps: Vec<_> = (0..56).map(|index| index % 7 > 0).collect();
    for codec in Compression::ALL {
        let bytes = build(codec, &records);
        let mut expected = records_of(&bytes);
        assert!(in_pieces(&bytes, 400_100).unwrap() == expected, "{codec}");
        assert_eq!(in_pieces(&bytes, 100_000).is_ok(), codec == Compression::None);
        expected.retain(|(offset, _)| offset % 7 > 0);
        assert!(records_of(&rebuild(&bytes, &keeps, Some(Timestamp(1 << 40)))) == expected, "{codec}");
    }
}

#[test]
fn pieces_report_a_wrong_record_count() {
    for codec in Compression::ALL {
        for (count, reason) in [(2, MalformedRecord::TrailingBytes), (4, MalformedRecord::Truncated)] {
            let bytes = with_header(&three_records(codec), |header| header.record_count = count);
            assert_eq!(in_pieces(&bytes, 1_000), Err(RecordError::Malformed { index: count - 1, reason }));
        }
    }
}

#[test]
fn records_that_were_read_are_retained_whether_the_reader_still_has_them_or_not() {
    for (codec, count) in Compression::ALL.into_iter().flat_map(|codec| [(codec, 3), (codec, 30), (codec, 300)]) {
        let mut builder = BatchBuilder::new(codec);
        (0..count).for_each(|n| _ = builder.append(Timestamp(n), None, Some(&[n as u8; 10_000]), &[]));
        let (bytes, keeps) = (builder.build(), Vec::from_iter((0..count).map(|n| n % 3 != 1)));
        let unread = || Batch::parse(&bytes).unwrap().record_pieces(usize::MAX).unwrap();
        let mut read = unread();
        while read.next_piece().unwrap().is_some() {}
        assert!(retain_records(read, &keeps, None) == retain_records(unread(), &keeps, None), "{count} in {codec:?}");
    }
}
