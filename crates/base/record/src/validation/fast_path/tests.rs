use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::Index;

use super::*;
use crate::batch::malformed_record::MalformedRecord;
use crate::batch::records::RecordFields;
use crate::test_batches::{OwnedRecord, any_records, build, with_body};
use crate::validation::record_checks::CheckedRecordFields;
use crate::{BatchBuilder, BatchHeader, Compression, HEADER_LEN, InvalidBatch, ProduceRules, Timestamp};

const NOW: Timestamp = Timestamp(1_700_000_000_000);

/// Checks a batch record by record without the fast check, whose result must be the same.
fn check_slowly(batch: &[u8], rules: &ProduceRules) -> Result<Timestamp, InvalidBatch> {
    let header = BatchHeader::decode(batch.first_chunk().unwrap());
    let mut checks = RecordValidator::new(&header, rules);
    let mut cursor = ByteCursor::new(&batch[HEADER_LEN..]);
    for index in 0..header.record_count {
        let fields = RecordFields::read(&mut cursor).map_err(|reason| InvalidBatch::Record { index, reason })?;
        checks.add(index, &CheckedRecordFields::of(&fields))?;
    }
    if !cursor.is_empty() {
        return Err(InvalidBatch::Record { index: header.record_count - 1, reason: MalformedRecord::TrailingBytes });
    }
    checks.finish()
}

fn check(batch: &[u8], rules: &ProduceRules) -> Result<Timestamp, InvalidBatch> {
    let header = BatchHeader::decode(batch.first_chunk().unwrap());
    crate::validation::record_scan::walk(&header, &batch[HEADER_LEN..], rules).map(|findings| findings.largest)
}

/// Returns the number of records in `batch` that the fast check leaves to the slow one.
fn unchecked(batch: &[u8]) -> i32 {
    let header = BatchHeader::decode(batch.first_chunk().unwrap());
    let mut checks = RecordValidator::new(&header, &ProduceRules::lenient(NOW));
    let rest = UncheckedRecords { index: 0, bytes: &batch[HEADER_LEN..] };
    header.record_count - check_fast(&mut checks, rest, header.record_count, &mut ()).index
}

/// Generates records of one size, some of them a byte longer, whose timestamps differ by up to 40 ms.
fn similar_records() -> impl Strategy<Value = Vec<OwnedRecord>> {
    let len = || option::of(prop_oneof![4 => 0..6usize, 2 => 60..70usize, 1 => 120..140usize]);
    let longer = prop_oneof![Just(0), 1..200usize];
    (len(), len(), 0..3usize, longer, vec(-20..20i64, 1..200)).prop_map(|(key, value, headers, longer, times)| {
        let record = |(at, time): (usize, i64)| OwnedRecord {
            timestamp: NOW.0 + time / 8,
            key: key.map(|len| vec![at as u8; len]),
            value: value.map(|len| vec![at as u8; len + usize::from(longer > 0 && at % longer == longer - 1)]),
            headers: vec![(vec![b'h'; at % 2], Some(vec![at as u8; 3])); headers],
        };
        times.into_iter().enumerate().map(record).collect()
    })
}

fn any_damage() -> impl Strategy<Value = Vec<(Index, u8)>> {
    vec((any::<Index>(), prop_oneof![Just(0x80), Just(1), Just(2), any::<u8>()]), 0..3)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::slice_or_full(500, 5_000)))]

    #[test(long)]
    fn the_fast_check_changes_no_result(
        records in prop_oneof![1 => any_records(), 9 => similar_records()],
        damage in any_damage(),
        keys_required: bool,
        is_strict: bool,
    ) {
        let mut batch = build(Compression::None, &records);
        for (at, bits) in damage {
            let at = HEADER_LEN + at.index(batch.len() - HEADER_LEN);
            batch[at] ^= bits;
        }
        let bound = if is_strict { 1 } else { i64::MAX };
        let rules = ProduceRules {
            keys_required,
            timestamp_before_max_ms: bound,
            timestamp_after_max_ms: bound,
            ..ProduceRules::lenient(NOW)
        };
        prop_assert_eq!(check(&batch, &rules), check_slowly(&batch, &rules));
    }
}

/// A wrong offset delta is found at each index in a long batch, also where the deltas get another byte: from the
/// records 64 and 8,192 on.
#[test(long)]
fn a_wrong_offset_delta_is_found_anywhere_in_a_long_batch() {
    let mut builder = BatchBuilder::new(Compression::None);
    (0..9_000).for_each(|_| _ = builder.append(NOW, None, Some(b"value"), &[]));
    let mut batch = builder.build();
    assert_eq!(check(&batch, &ProduceRules::lenient(NOW)), Ok(NOW));
    let mut start = HEADER_LEN;
    for index in 0..9_000 {
        if !(200..8_000).contains(&index) {
            // Length, attributes and timestamp delta have a byte each.
            batch[start + 3] ^= 2;
            let result = check(&batch, &ProduceRules::lenient(NOW));
            assert!(
                matches!(result, Err(InvalidBatch::OffsetDelta { index: found, .. }) if found == index),
                "{index}: {result:?}"
            );
            batch[start + 3] ^= 2;
        }
        start += 1 + usize::from(batch[start]) / 2;
    }
}

/// The fast and the slow check return the same result for every combination of some bytes in place of a record's
/// headers, such as negative counts and lengths.
#[test]
fn headers_get_the_same_checks() {
    const BYTES: [u8; 8] = [0, 1, 2, 3, 4, 0x80, 0x81, 0xFF];
    let batch = BatchBuilder::new(Compression::None).append(NOW, None, None, &[]).clone().build();
    for combination in 0..BYTES.len().pow(5) {
        let digits = (0..5).map(|digit| combination / BYTES.len().pow(digit) % BYTES.len());
        let headers: Vec<u8> = digits.map(|digit| BYTES[digit]).collect();
        let headers = &headers[..1 + combination % 5];
        // Attributes, timestamp delta, offset delta, a null key and a value of 20 bytes.
        let fields = [&[0, 0, 0, 1, 40], &[b'v'; 20][..], headers].concat();
        let batch = with_body(&batch, &[&[2 * fields.len() as u8], &fields[..]].concat());
        let rules = ProduceRules::lenient(NOW);
        assert_eq!(check(&batch, &rules), check_slowly(&batch, &rules), "{headers:?}");
    }
}

#[test]
fn common_records_need_no_slow_check() {
    for (key, header_count) in [(None, 0), (Some(b"0123456789".as_slice()), 0), (None, 2)] {
        let mut builder = BatchBuilder::new(Compression::None);
        for at in 0..1_000 {
            let headers = [crate::Header { key: b"trace", value: Some(b"1") }; 2];
            // Runs of one size, and records that each have another.
            let len = if at < 500 { 100 } else { 100 + at % 37 };
            builder.append(Timestamp(NOW.0 + at as i64 / 7), key, Some(&vec![0; len]), &headers[..header_count]);
        }
        assert_eq!(unchecked(&builder.build()), 0);
    }
}
