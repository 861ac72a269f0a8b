use proptest::prelude::*;

use super::*;
use crate::codec::compress;
use crate::test_batches::{any_records, build, with_header};
use crate::{BatchBuilder, HEADER_LEN};

const CODECS: [Compression; 4] = [Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];

fn header(bytes: &[u8]) -> BatchHeader {
    BatchHeader::decode(bytes.first_chunk().unwrap())
}

/// Compresses `body` with `codec` and checks the records as a broker does. All violations of the record format give the
/// same message, because a batch can have several, and the checks of compressed and of uncompressed records may report
/// different ones.
fn walked(header: &BatchHeader, codec: Compression, body: &[u8], rules: &ProduceRules) -> Result<Timestamp, String> {
    let mut compressed = Vec::new();
    compress(codec, body, &mut compressed);
    let mut left = body.len();
    let result = match codec {
        Compression::None => walk(header, body, rules),
        _ => walk_compressed(header, codec, &compressed, rules, &mut left),
    };
    result.map(|findings| findings.largest).map_err(|invalid| match invalid {
        InvalidBatch::Record { index, .. } => format!("record {index} cannot be read"),
        other => other.to_string(),
    })
}

/// Records are read correctly although some keys, values and headers are larger than a decompressed piece, and some
/// records span two pieces.
#[test(long)]
fn records_of_any_size_are_read_across_pieces() {
    let lens = [0, 1, 70_000, 65_530, 40, 300_000, 20_000, 65_536, 5_000_000, 3];
    let mut builder = BatchBuilder::new(Compression::None);
    for (at, len) in (1..).zip(lens) {
        let (part, other) = (vec![at as u8; len], vec![b'x'; len / 3]);
        let header = crate::Header { key: &other, value: Some(&part) };
        builder.append(Timestamp(at * 1_000), (len != 40).then_some(&other), Some(&part), &[header, header]);
    }
    let bytes = builder.build();
    let keyed = ProduceRules { keys_required: true, ..ProduceRules::lenient(Timestamp(0)) };
    let more = header(&with_header(&bytes, |header| header.record_count += 1));
    let fewer = header(&with_header(&bytes, |header| header.record_count -= 1));
    for codec in CODECS {
        let walked = |header: &BatchHeader, rules: &ProduceRules| walked(header, codec, &bytes[HEADER_LEN..], rules);
        let lenient = ProduceRules::lenient(Timestamp(0));
        assert_eq!(walked(&header(&bytes), &lenient), Ok(Timestamp(10_000)), "{codec}");
        assert_eq!(walked(&header(&bytes), &keyed), Err(InvalidBatch::NoKey { index: 4 }.to_string()));
        assert_eq!(walked(&more, &lenient), Err("record 10 cannot be read".to_owned()));
        assert_eq!(walked(&fewer, &lenient), Err("record 8 cannot be read".to_owned()));
    }
}

#[test(long)]
fn memory_does_not_grow_with_the_records() {
    for codec in CODECS {
        let mut body = Vec::new();
        compress(codec, &vec![0; 64 << 20], &mut body);
        let mut stream = Decompressor::new(codec, &body, 64 << 20).unwrap();
        let mut len = 0;
        while stream.more().unwrap() {
            let unread = stream.unread().len();
            len += unread;
            stream.pass(unread);
            assert!(stream.capacity() <= 1 << 20, "{codec}: {} bytes", stream.capacity());
        }
        assert_eq!(len, 64 << 20);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::slice_or_full(30, 300)))]

    #[test(long)]
    fn compressed_records_get_the_same_checks(
        records in any_records(),
        keys_required: bool,
        schema_ids_required in prop_oneof![3 => Just([false; 2]), 1 => any::<[bool; 2]>()],
        earliest in prop_oneof![Just(i64::MAX), Just(1_000_000_000_000)],
        damage in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..3),
    ) {
        let mut bytes = build(Compression::None, &records);
        for (at, value) in damage {
            let at = HEADER_LEN + at.index(bytes.len() - HEADER_LEN);
            bytes[at] = value;
        }
        let now = Timestamp(1_500_000_000_000);
        let rules = ProduceRules {
            keys_required,
            schema_ids_required,
            timestamp_before_max_ms: earliest,
            ..ProduceRules::lenient(now)
        };
        let judged = |codec| walked(&header(&bytes), codec, &bytes[HEADER_LEN..], &rules);
        for codec in CODECS {
            prop_assert_eq!(judged(codec), judged(Compression::None), "{}", codec);
        }
    }
}
