//! Tests with requests that have impossible values in their body, or possible values in unreasonable numbers.

use harness::batch::{self, Identity, Record, put_unsigned};
use harness::calls::{PRODUCE, fetch_request};
use harness::connection::{Connection, error_name, sized};
use kafka_protocol::messages::{MetadataRequest, MetadataResponse};
use kafka_protocol::protocol::Encodable;

use super::{
    API_VERSIONS_KEY, BadInputFixture, FETCH_KEY, METADATA_KEY, PRODUCE_KEY, flexible_header, frame, header,
    whole_produce,
};

const FIND_COORDINATOR_KEY: i16 = 10;

#[test]
fn a_body_cut_short_closes_the_connection() {
    let scene = BadInputFixture::start();
    let whole = whole_produce(&scene.topic);
    let header_len = header(PRODUCE_KEY, PRODUCE, Some(b"e2e")).len() + 1;
    for len in header_len..whole.len() - 4 {
        scene.closes(&format!("a Produce request of {len} bytes"), &sized(&whole[4..4 + len]));
    }
    scene.end();
}

/// The broker ignores bytes after the body of a request, as Apache Kafka does. confluent-kafka sends some when it lists
/// all topics.
#[test]
fn bytes_after_the_body_are_ignored() {
    let scene = BadInputFixture::start();
    let mut body = Vec::new();
    MetadataRequest::default().with_topics(Some(Vec::new())).encode(&mut body, 1).unwrap();
    let bytes = frame(header(METADATA_KEY, 1, Some(b"bad")), &[&body[..], b"more"].concat());
    let mut connection = Connection::open(&scene.broker);
    connection.send(&bytes).unwrap();
    assert!(connection.frame().is_some());
    scene.end();
}

#[test]
fn a_length_beyond_the_frame_closes_the_connection() {
    let scene = BadInputFixture::start();
    let long_topic = [&1_i32.to_be_bytes()[..], &1000_i16.to_be_bytes(), b"short"].concat();
    scene.closes("a topic name", &frame(header(METADATA_KEY, 1, Some(b"bad")), &long_topic));
    let long_name = [varint(1001), b"short".to_vec()].concat();
    scene.closes("a compact string", &frame(flexible_header(API_VERSIONS_KEY, 3), &long_name));
    let mut long_client_id = header(METADATA_KEY, 1, Some(b"bad"));
    long_client_id[8..10].copy_from_slice(&1000_i16.to_be_bytes());
    scene.closes("a client id", &sized(&long_client_id));
    scene.closes("records", &with_records_len(&scene.topic, 1 << 20));
    scene.closes("records of 2 GiB", &with_records_len(&scene.topic, (1 << 31) - 1));
    scene.end();
}

/// Returns a Produce request as a frame. Its field for the length of the records says `len` bytes, whatever their real
/// length is.
fn with_records_len(topic: &str, len: u64) -> Vec<u8> {
    let mut body = vec![0]; // No transactional id.
    body.extend((-1_i16).to_be_bytes());
    body.extend(30_000_i32.to_be_bytes());
    body.extend(varint(2)); // One topic.
    body.extend(varint(topic.len() as u64 + 1));
    body.extend(topic.as_bytes());
    body.extend(varint(2)); // One partition.
    body.extend(0_i32.to_be_bytes());
    body.extend(varint(len + 1));
    body.extend(batch::encode(Identity::NONE, &[Record::of("never stored")]));
    body.extend([0, 0, 0]);
    frame(flexible_header(PRODUCE_KEY, PRODUCE), &body)
}

#[test]
fn null_in_a_field_that_is_not_nullable_closes_the_connection() {
    let scene = BadInputFixture::start();
    let null_topic = [1_i32.to_be_bytes().to_vec(), (-1_i16).to_be_bytes().to_vec()].concat();
    scene.closes("a topic name", &frame(header(METADATA_KEY, 1, Some(b"bad")), &null_topic));
    scene.closes("a compact string", &frame(flexible_header(API_VERSIONS_KEY, 3), &[0, 2, b'1', 0]));
    let null_topics = [&[0][..], &(-1_i16).to_be_bytes(), &30_000_i32.to_be_bytes(), &[0, 0]].concat();
    scene.closes("an array", &frame(flexible_header(PRODUCE_KEY, PRODUCE), &null_topics));
    scene.end();
}

#[test]
fn a_string_above_32767_bytes_closes_the_connection() {
    let scene = BadInputFixture::start();
    let name = [varint(32_769), vec![b'a'; 32_768], vec![2, b'1', 0]].concat();
    scene.closes("a compact string", &frame(flexible_header(API_VERSIONS_KEY, 3), &name));
    scene.end();
}

#[test]
fn a_count_beyond_the_frame_closes_the_connection() {
    let scene = BadInputFixture::start();
    for count in [1000, i32::MAX] {
        let topics = [&count.to_be_bytes()[..], &[0, 1, b'a']].concat();
        scene.closes(&format!("{count} topics"), &frame(header(METADATA_KEY, 1, Some(b"bad")), &topics));
    }
    let topics = [&varint((1 << 31) - 1)[..], &[0; 32]].concat();
    scene.closes("a compact count", &frame(flexible_header(METADATA_KEY, 12), &topics));
    scene.end();
}

/// A request with millions of elements that are small on the wire and large in memory gets a response, and costs little
/// more memory than its frame (CVE-2026-111108).
#[test(long)]
fn many_tiny_elements_cost_little_more_memory_than_their_frame() {
    const COUNT: u64 = 4 << 20;
    let scene = BadInputFixture::start();
    let mut body = fetch_without_forgotten_topics(&scene.topic);
    body.extend(varint(COUNT + 1));
    for _ in 0..COUNT {
        body.extend([1, 1, 0]); // One forgotten topic: an empty name, no partitions, no tagged fields.
    }
    body.extend([1, 0]); // An empty rack, no tagged fields.
    answered_in_bounded_memory(&scene, &frame(flexible_header(FETCH_KEY, 12), &body));
    scene.end();
}

/// Returns the body of a Fetch request of version 12 as bytes that end before the list of forgotten topics.
fn fetch_without_forgotten_topics(topic: &str) -> Vec<u8> {
    let mut body = Vec::new();
    fetch_request(topic, 0, 0, 1 << 20).encode(&mut body, 12).unwrap();
    assert_eq!(
        body.split_off(body.len() - 3),
        [1, 1, 0],
        "the body must end with no forgotten topics, no rack and no tagged fields"
    );
    body
}

/// The broker skips millions of unknown tagged fields in a request without keeping them in memory (CVE-2026-111115).
#[test(long)]
fn ten_million_unknown_tagged_fields_are_skipped() {
    const COUNT: u64 = 10_000_000;
    // Kafka's tags begin at 0, and Ottla's at 20,000. A known tag must have a value.
    const FIRST_UNKNOWN_TAG: u64 = 100_000;
    let scene = BadInputFixture::start();
    if !scene.broker.is_ours() {
        testkit::cannot_run("Apache Kafka runs out of memory");
    }
    let mut body = vec![2, b'a', 2, b'1'];
    put_unsigned(&mut body, COUNT);
    for tag in FIRST_UNKNOWN_TAG..FIRST_UNKNOWN_TAG + COUNT {
        put_unsigned(&mut body, tag);
        body.push(0);
    }
    answered_in_bounded_memory(&scene, &frame(flexible_header(API_VERSIONS_KEY, 3), &body));
    scene.end();
}

/// Sends the request `bytes`. Fails if the broker does not respond, or if its memory grows by more than twice the size
/// of the request plus 16 MiB.
fn answered_in_bounded_memory(scene: &BadInputFixture, bytes: &[u8]) {
    let before = scene.broker.is_ours().then(|| scene.broker.peak_memory_bytes());
    let mut connection = Connection::open(&scene.broker);
    connection.send(bytes).unwrap();
    assert!(connection.frame().is_some(), "expected a response, got a closed connection");
    if let Some(before) = before {
        let grown = scene.broker.peak_memory_bytes() - before;
        let bound = 2 * bytes.len() as u64 + (16 << 20);
        assert!(
            grown < bound,
            "a frame of {} bytes cost {grown} bytes of memory, expected less than {bound}",
            bytes.len()
        );
    }
}

#[test]
fn a_varint_without_end_closes_the_connection() {
    let scene = BadInputFixture::start();
    let endless = [&[0x80; 12][..], &[1, 2, b'1', 0]].concat();
    scene.closes("the length of a string", &frame(flexible_header(API_VERSIONS_KEY, 3), &endless));
    scene.closes("a count of tagged fields", &frame(header(API_VERSIONS_KEY, 3, Some(b"bad")), &endless));
    scene.closes("a count of topics", &frame(flexible_header(METADATA_KEY, 12), &endless));
    scene.end();
}

/// The broker refuses topic names and group ids that are not UTF-8. It replaces invalid bytes in names by U+FFFD, which
/// no topic name may contain. Apache Kafka does so with group ids too. Ottla closes the connection there, because two
/// different ids could become equal.
#[test]
fn topic_names_and_group_ids_that_are_not_utf_8_are_refused() {
    let scene = BadInputFixture::start();
    let topics = [&1_i32.to_be_bytes()[..], &3_i16.to_be_bytes(), b"a\xff\xfe"].concat();
    let bytes = frame(header(METADATA_KEY, 1, Some(b"bad")), &topics);
    let mut connection = Connection::open(&scene.broker);
    connection.send(&bytes).unwrap();
    let (_, response): (_, MetadataResponse) = connection.answer::<MetadataRequest>(1).unwrap();
    assert_eq!(error_name(response.topics[0].error_code), "InvalidTopicException");
    if scene.broker.is_ours() {
        let group = [&1_i16.to_be_bytes()[..], b"\xff"].concat();
        scene.closes("a group id", &frame(header(FIND_COORDINATOR_KEY, 0, Some(b"bad")), &group));
    }
    scene.end();
}

fn varint(value: u64) -> Vec<u8> {
    let mut bytes = Vec::new();
    put_unsigned(&mut bytes, value);
    bytes
}
