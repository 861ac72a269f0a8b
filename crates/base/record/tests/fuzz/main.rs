//! Reads mutated record batches of every codec. Nothing may panic or exceed its memory limit, and every accepted batch
//! must be readable.

extern crate ottla_record as record;
#[macro_use]
extern crate testkit;

use record::{
    Batch, BatchBuilder, Compression, CompressionSetting, DecompressionLimits, HEADER_LEN, Header, LeaderEpoch, Offset,
    ProduceRules, ProducedBatch, ProducerEpoch, ProducerId, STAMP_LEN, Timestamp, TimestampType,
};
use testkit::fuzz::{Run, mutate};
use testkit::{CountingAllocator, Random, counted};

#[global_allocator]
static ALLOCATOR: CountingAllocator = CountingAllocator;

const CODECS: [Compression; 5] =
    [Compression::None, Compression::Gzip, Compression::Snappy, Compression::Lz4, Compression::Zstd];
/// The limit for the uncompressed records of one batch, in bytes.
const GRANTED_BYTES: usize = 1 << 20;
const NOW: i64 = 1_700_000_000_000;

fn main() -> std::process::ExitCode {
    testkit::main()
}

#[test(long)]
fn mutated_batches_are_accepted_or_rejected() {
    let run = Run::new("batch", testkit::slice_or_full(4_000, 80_000));
    let (mut taken, mut decompressed) = (0, 0);
    for mut case in run.each() {
        let mut random = Random::new(case.seed);
        let bytes = damaged(&mut random);
        case.note("records", &bytes);
        read(&bytes);
        let rules = rules(&mut random);
        let (valid, allocations) = counted(|| record::validate(&bytes, &rules));
        assert!(allocations == 0 || rules.schema_ids_required[1], "a check allocates only for schema ids");
        let Ok(batch) = valid else { continue };
        taken += 1;
        check_stored(&batch, false);
        let (mut changed, mut left) = (batch.clone(), GRANTED_BYTES);
        if rules.must_decompress(batch.header())
            && record::decompress_and_check(&mut changed, &rules, &mut left).is_ok()
        {
            decompressed += 1;
            check_stored(&changed, true);
        }
        assert!(left <= GRANTED_BYTES);
    }
    let some = run.cases() / 50..run.cases();
    assert!(
        run.cases() < 1_000 || (some.contains(&taken) && some.contains(&decompressed)),
        "{taken} taken, {decompressed} decompressed"
    );
}

/// Reads the batches in `bytes` without checking them first, as a log or a consumer does. Must not panic or use too
/// much memory.
fn read(bytes: &[u8]) {
    let limits = DecompressionLimits { max_decompressed_bytes: GRANTED_BYTES, ..DecompressionLimits::default() };
    for batch in record::batches(bytes).map_while(Result::ok) {
        let mut scratch = Vec::new();
        let count = batch.records(&limits, &mut scratch).map_or(0, |records| records.take_while(Result::is_ok).count());
        assert!(count <= batch.header().record_count.max(0) as usize, "more records than there are");
        assert!(scratch.capacity() <= 2 * GRANTED_BYTES, "{} bytes for one batch", scratch.capacity());
    }
}

/// Checks that the batch as written to the log has a correct checksum. If `was_opened` is `true` or the records are not
/// compressed, they were read before, and all of them must be readable.
fn check_stored(batch: &ProducedBatch<'_>, was_opened: bool) {
    let stamp = record::stamp(batch.header(), Offset(5), LeaderEpoch(1));
    let stored = [&stamp[..], batch.after_stamp()[0], batch.after_stamp()[1]].concat();
    let stored = Batch::parse(&stored).unwrap();
    assert!(stored.crc_ok() && stored.header().base_offset == Offset(5));
    if was_opened || stored.header().attributes.compression() == Ok(Compression::None) {
        let mut scratch = Vec::new();
        let records = stored.records(&DecompressionLimits::default(), &mut scratch).unwrap();
        let offsets: Vec<_> = records.map(|record| record.unwrap().offset.0).collect();
        assert_eq!(offsets, (5..stored.header().next_offset().0).collect::<Vec<_>>());
    }
}

fn rules(random: &mut Random) -> ProduceRules {
    let timestamp_type = random.pick(&[TimestampType::CreateTime, TimestampType::LogAppendTime]);
    let codec = random.pick(&CODECS);
    ProduceRules {
        max_message_bytes: 1 << 16,
        max_segment_bytes: 1 << 16,
        now: Timestamp(NOW),
        timestamp_before_max_ms: i64::MAX,
        timestamp_after_max_ms: 3_600_000,
        timestamp_type,
        encoding: (random.below(4) > 1).then(|| CompressionSetting::of(codec)),
        keys_required: random.below(4) == 0,
        schema_ids_required: [false, random.below(8) == 0],
        headers_are_valid: random.below(4) == 0,
        max_decompressed_record_bytes: None,
    }
}

/// Returns a random batch with damage in one of its layers: header, compressed records or uncompressed ones. The layers
/// around the damage are made consistent again.
fn damaged(random: &mut Random) -> Vec<u8> {
    let whole = whole(random);
    let body = mutate(random, &whole[HEADER_LEN..]);
    match random.below(8) {
        0 => whole,
        1 => mutate(random, &whole),
        2 => sealed(header(random, &whole), &whole[HEADER_LEN..]),
        3 => sealed(header(random, &whole), &body),
        4 => [&whole[..], &mutate(random, &whole)].concat(),
        5 => sealed(whole[..HEADER_LEN].to_vec(), &body),
        _ => below_its_codec(random, &whole),
    }
}

/// Returns the batch `whole` with damage in the uncompressed records, which are compressed again.
fn below_its_codec(random: &mut Random, whole: &[u8]) -> Vec<u8> {
    let codec = Batch::parse(whole).unwrap().header().attributes.compression().unwrap();
    let mut records = Vec::new();
    record::decompress(codec, &whole[HEADER_LEN..], &DecompressionLimits::default(), &mut records).unwrap();
    let mut body = Vec::new();
    record::compress(codec, &mutate(random, &records), &mut body);
    sealed(whole[..HEADER_LEN].to_vec(), &body)
}

/// Returns the header of the batch `whole` with damage, but mostly not in the first 17 bytes, because a reader that
/// rejects those reads nothing else.
fn header(random: &mut Random, whole: &[u8]) -> Vec<u8> {
    let mut header = mutate(random, &whole[..HEADER_LEN]);
    header.resize(HEADER_LEN, 0);
    if random.below(8) > 0 {
        header[..=STAMP_LEN].copy_from_slice(&whole[..=STAMP_LEN]);
    }
    header
}

/// Returns a batch of `header` and the records in `body`, with the right length and checksum.
fn sealed(header: Vec<u8>, body: &[u8]) -> Vec<u8> {
    let mut batch = [&header, body].concat();
    let length = batch.len() as i32 - 12;
    batch[8..12].copy_from_slice(&length.to_be_bytes());
    let crc = record::crc32c(&batch[21..]);
    batch[17..21].copy_from_slice(&crc.to_be_bytes());
    batch
}

fn whole(random: &mut Random) -> Vec<u8> {
    let mut builder = BatchBuilder::new(random.pick(&CODECS));
    if random.below(3) == 0 {
        builder.producer(ProducerId(7), ProducerEpoch(0), random.pick(&[0, 5, i32::MAX]));
    }
    for _ in 0..=random.index(5) {
        let (key, value) = (bytes(random), bytes(random));
        let headers = [Header { key: b"h", value: Some(b"v") }, Header { key: b"", value: None }];
        let time = Timestamp(NOW + random.pick(&[0, 1, -1, -100_000, i64::from(i32::MAX)]));
        let headers = &headers[..random.index(3)];
        builder.append(time, key.as_deref(), value.as_deref(), headers);
    }
    builder.build()
}

/// Returns a random key or value; `None` for null. Its bytes repeat, so that compression has an effect.
fn bytes(random: &mut Random) -> Option<Vec<u8>> {
    let len = random.pick(&[None, Some(0), Some(1), Some(20), Some(400)])?;
    let any = random.next_u64() as u8;
    Some((0..len).map(|n| if n % 7 < 4 { b'r' } else { any.wrapping_mul(n as u8) }).collect())
}
