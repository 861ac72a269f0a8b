//! Tests with damaged record batches of every codec. A consumer must be able to read every batch that the broker
//! accepts, in offsets without a gap, also after a kill.

use harness::batch::{self, HEADER_LEN, Identity, Record};
use harness::connection::Connection;
use harness::{Broker, codecs};
use testkit::Random;
use testkit::fuzz::{Run, mutate};

use super::{CASES_PER_BROKER, FuzzFixture};
use crate::client_library::{block_on, connect, try_read_all};

/// The position in a batch header of the byte whose lowest bits are the id of the compression codec.
const CODEC: usize = 22;
/// Topic configs that keep every batch: damaged batches have arbitrary timestamps, so retention would delete some.
const KEPT: [(&str, &str); 2] = [("retention.ms", "-1"), ("message.timestamp.before.max.ms", "9223372036854775807")];

/// A topic's name, its configs in addition to [`KEPT`], and the codec with which the broker stores its batches; `None`
/// if the broker keeps the codec of the producer. The broker decompresses and checks batches that arrive with another
/// codec.
type Topic = (&'static str, &'static [(&'static str, &'static str)], Option<u8>);

const TOPICS: [Topic; 7] = [
    ("as-sent", &[], None),
    ("append-time", &[("message.timestamp.type", "LogAppendTime")], None),
    ("uncompressed", &[("compression.type", "uncompressed")], Some(codecs::NONE)),
    ("gzip", &[("compression.type", "gzip")], Some(codecs::GZIP)),
    ("snappy", &[("compression.type", "snappy")], Some(codecs::SNAPPY)),
    ("lz4", &[("compression.type", "lz4")], Some(codecs::LZ4)),
    ("zstd", &[("compression.type", "zstd")], Some(codecs::ZSTD)),
];

#[test(long)]
fn accepted_damaged_batches_can_be_read() {
    let run = Run::new("batches", testkit::slice_or_full(1_000, 8_000));
    let (mut taken, mut cases) = (0, run.each());
    while cases.len() > 0 {
        let scene = FuzzFixture::start();
        let mut connection = Connection::open(&scene.broker);
        for (topic, configs, _) in TOPICS {
            connection.create_topic_with(topic, 1, &[&KEPT, configs].concat());
        }
        for mut case in cases.by_ref().take(CASES_PER_BROKER) {
            let mut random = Random::new(case.seed);
            let (mut topic, _, own) = random.pick(&TOPICS);
            let records = draw(&mut random);
            // The broker does not decompress batches that already have the topic's codec, so these go to another topic.
            // It always reads uncompressed ones.
            if own.is_some_and(|own| own > 0 && records.get(CODEC).is_none_or(|codec| codec & 7 == own)) {
                topic = "as-sent";
            }
            case.note(topic, &records);
            let outcome = connection.produce(topic, 0, records);
            let internal =
                outcome.as_ref().is_err_and(|error| ["UnknownServerError", "KafkaStorageError"].contains(&&**error));
            assert!(!internal, "the broker reported an internal error: {outcome:?}");
            taken += usize::from(outcome.is_ok());
        }
        let before = TOPICS.map(|(topic, _, own)| read(&scene.broker, topic, own.is_some()));
        let mut broker = scene.end();
        broker.kill();
        broker.start_again();
        for ((topic, ..), before) in TOPICS.iter().zip(before) {
            assert!(
                Connection::open(&broker).fetch_all(topic, 0) == before,
                "{topic} has other batches after the kill"
            );
        }
    }
    eprintln!("{taken} batches were accepted");
    assert!(
        run.cases() < 100 || (run.cases() / 20..run.cases()).contains(&taken),
        "expected at least 5 % of the batches to be accepted, got {taken}"
    );
}

/// Returns the bytes of a random batch for a Produce request. In most cases one layer of it is damaged, such as a
/// record or the compressed stream, while the layers around it are encoded correctly.
fn draw(random: &mut Random) -> Vec<u8> {
    let codec = random.pick(&codecs::ALL);
    let plain = batch::encode(identity(random), &records(random));
    let whole = codecs::encoded(codec, &plain);
    let damaged_body = codecs::with_body(codec, &whole, &mutate(random, &whole[HEADER_LEN..]));
    match random.below(8) {
        0 => whole,
        1 => mutate(random, &whole),
        2 => header(random, &whole),
        3 => damaged_body,
        4 => header(random, &damaged_body),
        5 => [whole.clone(), mutate(random, &whole)].concat(),
        // Damages the records before they are compressed.
        _ => {
            let mut damaged = codecs::with_body(codecs::NONE, &plain, &mutate(random, &plain[HEADER_LEN..]));
            if damaged.len() == HEADER_LEN {
                damaged.push(0);
            }
            codecs::encoded(codec, &damaged)
        }
    }
}

fn identity(random: &mut Random) -> Identity {
    let sequence = random.pick(&[0, 0, 1, 5, i32::MAX]);
    let known = Identity { producer_id: random.pick(&[0, 1, 1_000]), epoch: random.pick(&[0, 0, 1]), sequence };
    random.pick(&[Identity::NONE, Identity::NONE, known])
}

fn records(random: &mut Random) -> Vec<Record> {
    let bytes = |random: &mut Random| random.pick(&[None, Some(0), Some(1), Some(300)]).map(|len| vec![b'r'; len]);
    let record = |random: &mut Random| Record {
        key: bytes(random),
        value: bytes(random),
        headers: (0..random.index(3)).map(|n| (format!("h{n}"), bytes(random))).collect(),
    };
    (0..=random.index(6)).map(|_| record(random)).collect()
}

/// Returns `batch` with random damage in its header and a matching checksum. Mostly, base offset, length, leader epoch
/// and magic byte stay valid, because brokers check them first.
fn header(random: &mut Random, batch: &[u8]) -> Vec<u8> {
    let mut mutated = mutate(random, &batch[..HEADER_LEN]);
    mutated.resize(HEADER_LEN, 0);
    if random.below(8) > 0 {
        // Brokers check base offset, length, epoch and magic byte first, so damage there would hide the rest.
        mutated[..17].copy_from_slice(&batch[..17]);
    }
    batch::with_checksum([&mutated, &batch[HEADER_LEN..]].concat())
}

/// Returns all batches of a topic, and fails if their offsets have a gap. `opened` is true if the broker has
/// decompressed and checked the records, so that our client must be able to read them.
fn read(broker: &Broker, topic: &str, opened: bool) -> Vec<u8> {
    let mut connection = Connection::open(broker);
    let all = connection.fetch_all(topic, 0);
    let mut end = 0;
    for whole in batch::split(&all) {
        assert_eq!(batch::base_offset(whole), end, "{topic}: expected offsets without a gap");
        end = batch::next_offset(whole);
        if batch::codec(whole) == codecs::NONE {
            let offsets: Vec<_> = batch::decode(whole).into_iter().map(|(offset, _)| offset).collect();
            let expected: Vec<_> = (batch::base_offset(whole)..end).collect();
            assert_eq!(offsets, expected, "{topic}: offsets of the records in a batch");
        }
    }
    assert_eq!(connection.latest_offset(topic, 0), Ok(end), "{topic}: log end offset");
    let consumed = block_on(async { try_read_all(&connect(broker.bootstrap()).await, topic).await });
    match consumed {
        Ok(records) => {
            let offsets: Vec<_> = records.iter().map(|record| record.offset.0).collect();
            assert_eq!(offsets, (0..end).collect::<Vec<_>>(), "{topic}: offsets that a consumer reads");
        }
        Err(error) => assert!(!opened, "{topic}: the client cannot read records that the broker has checked: {error}"),
    }
    all
}
