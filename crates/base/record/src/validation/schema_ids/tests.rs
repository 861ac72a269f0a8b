use proptest::prelude::*;

use super::*;
use crate::framing::{VALUE_HEADER, write_prefix};
use crate::test_batches::{OwnedRecord, build, validate_fully};
use crate::{Compression, CompressionSetting, Timestamp, validate};

const VALUES: ProduceRules = ProduceRules { schema_ids_required: [false, true], ..ProduceRules::lenient(Timestamp(0)) };
const BOTH: ProduceRules = ProduceRules { schema_ids_required: [true, true], ..VALUES };

fn framed(id: i32, payload_len: usize) -> Vec<u8> {
    let mut data = Vec::new();
    write_prefix(id, &mut data);
    data.extend(std::iter::repeat_n(b'x', payload_len));
    data
}

fn record(key: Option<Vec<u8>>, value: Option<Vec<u8>>) -> OwnedRecord {
    OwnedRecord { timestamp: 1, key, value, headers: Vec::new() }
}

fn used(side: Side, id: i32, index: i32) -> SchemaIdUse {
    SchemaIdUse { id: SchemaId::Number(id), side, index }
}

/// Returns the ids of `records`, which must be the same whatever the codecs of the producer and of the topic are.
fn ids(records: &[OwnedRecord], rules: &ProduceRules) -> Result<Vec<SchemaIdUse>, InvalidBatch> {
    let with = |codec, encoding| {
        let batch = build(codec, records);
        Ok(validate_fully(&batch, &ProduceRules { encoding, ..rules.clone() })?.schema_ids().unwrap().to_vec())
    };
    let plain = with(Compression::None, None);
    for codec in Compression::ALL {
        assert_eq!(with(codec, None), plain, "{codec}");
        assert_eq!(with(codec, Some(CompressionSetting::of(Compression::Lz4))), plain, "{codec} to lz4");
    }
    plain
}

#[test]
fn each_id_is_found_at_its_first_record() {
    let header = |id| (VALUE_HEADER.into(), Some(framed(id, 0)));
    let records = [
        record(Some(framed(9, 1)), None),
        record(None, Some(framed(9, 1))),
        // The header lies in a later piece of the decompressed records than the start of the value.
        OwnedRecord { headers: vec![header(5), header(4)], ..record(None, Some(framed(3, 200_000))) },
        record(Some(framed(9, 0)), Some(framed(9, 0))),
        record(Some(framed(2, 0)), Some(framed(1, 0))),
    ];
    let (key, value) = (|id, index| used(Side::Key, id, index), |id, index| used(Side::Value, id, index));
    assert_eq!(ids(&records, &VALUES), Ok(vec![value(9, 1), value(4, 2), value(1, 4)]));
    assert_eq!(ids(&records, &BOTH), Ok(vec![key(9, 0), value(9, 1), value(4, 2), key(2, 4), value(1, 4)]));
}

#[test]
fn only_a_required_side_needs_an_id() {
    let (plain, framed) = (|| Some(b"plain".to_vec()), || Some(framed(1, 0)));
    let records = [record(framed(), framed()), record(plain(), framed()), record(framed(), plain())];
    assert_eq!(ids(&records, &VALUES), Err(InvalidBatch::NoSchemaId { side: Side::Value, index: 2 }));
    assert_eq!(ids(&records, &BOTH), Err(InvalidBatch::NoSchemaId { side: Side::Key, index: 1 }));
}

#[test]
fn a_header_that_is_no_id_is_refused_whatever_the_data_begins_with() {
    let with = |header: Option<&[u8]>| {
        let headers = vec![(VALUE_HEADER.into(), header.map(Vec::from))];
        ids(&[OwnedRecord { headers, ..record(None, Some(framed(1, 3))) }], &VALUES)
    };
    for header in [&b""[..], b"1", b"AQAAAAAAAAAAAAAAAAAAAAA=", b"\x01short", b"\0\0\0"] {
        assert_eq!(with(Some(header)), Err(InvalidBatch::MalformedSchemaIdHeader { side: Side::Value, index: 0 }));
    }
    assert_eq!(with(None), Ok(vec![used(Side::Value, 1, 0)]), "deserializers pass over a null header");
}

#[test]
fn the_number_of_ids_is_bounded() {
    let records: Vec<_> = (0..=IDS_MAX as i32).map(|id| record(None, Some(framed(id, 0)))).collect();
    assert_eq!(ids(&records[1..], &VALUES).unwrap().len(), IDS_MAX);
    let index = IDS_MAX as i32;
    assert_eq!(ids(&records, &VALUES), Err(InvalidBatch::TooManySchemaIds { side: Side::Value, index, max: IDS_MAX }));
}

#[test]
fn the_ids_of_compressed_records_are_unknown_until_they_are_read() {
    let batch = build(Compression::Zstd, &[record(None, Some(framed(1, 0)))]);
    assert_eq!(validate(&batch, &VALUES).unwrap().schema_ids(), None);
}

#[test]
fn a_record_above_the_limit_is_refused_before_it_is_held_in_memory() {
    let batch = build(Compression::Zstd, &[record(None, Some(framed(1, 4 << 20)))]);
    let (rules, mut left) = (ProduceRules { max_decompressed_record_bytes: Some(1_000), ..VALUES }, 8 << 20);
    let refused = crate::decompress_and_check(&mut validate(&batch, &rules).unwrap(), &rules, &mut left);
    assert!(matches!(refused, Err(InvalidBatch::RecordTooLarge { index: 0, .. })), "{refused:?}");
    assert!(left > 7 << 20, "{left} bytes are left");
}

/// Generates keys or values of nearly one size, as the fast check likes them. Few have another id, or none.
fn any_data() -> impl Strategy<Value = Option<Vec<u8>>> {
    prop_oneof![
        80 => Just(Some(framed(1, 9))),
        8 => (0..3, 8..10usize).prop_map(|(id, len)| Some(framed(id, len))),
        2 => Just(None),
        1 => Just(Some(vec![1; 14])),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::slice_or_full(40, 400)))]

    #[test(long)]
    fn the_shortcuts_miss_no_id(parts in prop::collection::vec((any_data(), any_data(), 0..20), 1..60)) {
        let (mut records, mut expected) = (Vec::new(), Ok(Vec::<SchemaIdUse>::new()));
        for (index, (key, value, in_header)) in (0..).zip(parts) {
            let header = (in_header < 3).then(|| framed(in_header, 0));
            for (side, data, header) in [(Side::Key, &key, None), (Side::Value, &value, header.as_deref())] {
                let (Some(data), Ok(uses)) = (data, &mut expected) else { continue };
                match Framed::of(data, header) {
                    Some(Framed { id, .. }) if uses.iter().any(|used| (used.id, used.side) == (id, side)) => {}
                    Some(Framed { id, .. }) => uses.push(SchemaIdUse { id, side, index }),
                    None => expected = Err(InvalidBatch::NoSchemaId { side, index }),
                }
            }
            let headers = header.map(|id| (VALUE_HEADER.into(), Some(id))).into_iter().collect();
            records.push(OwnedRecord { headers, ..record(key, value) });
        }
        prop_assert_eq!(ids(&records, &BOTH), expected);
    }
}
