//! Tests with random requests of every API and version that the broker lists in its ApiVersions response. Each must get
//! a valid response, or the broker must close the connection.

use std::collections::BTreeSet;

use harness::batch::{self, Identity, Record};
use harness::calls::topic_name;
use harness::connection::Connection;
use harness::message_types::{LONG, MESSAGE_TYPES, ValuePool};
use harness::{Broker, codecs};
use kafka_protocol::messages::MetadataRequest;
use kafka_protocol::messages::metadata_request::MetadataRequestTopic;
use testkit::Random;
use testkit::fuzz::{Case, Run};

use super::burst::{ApiVersion, BurstEnd, FuzzRequest, send_burst};
use super::{CASES_PER_BROKER, FuzzFixture};

const TOPICS: [&str; 2] = ["fuzz-a", "fuzz-b"];

#[test(long)]
fn mutated_requests_are_answered_or_the_connection_is_closed() {
    let run = Run::new("requests", testkit::slice_or_full(1_000, 8_000));
    let (mut answers, mut closes, mut answered) = (0, 0, BTreeSet::new());
    let (mut targets, mut cases) = (Vec::new(), run.each());
    while cases.len() > 0 {
        let scene = FuzzFixture::start();
        targets = all_targets(&scene.broker);
        let pool = value_pool(&scene.broker);
        let mut connection = Connection::open(&scene.broker);
        for mut case in cases.by_ref().take(CASES_PER_BROKER) {
            let target = targets[(case.seed % targets.len() as u64) as usize];
            let mut random = Random::new(case.seed);
            let shots = shots(&mut case, &mut random, &pool, &targets, target);
            match send_burst(&mut random, &mut connection, &shots) {
                BurstEnd::Answered(count) => {
                    answers += count;
                    answered.extend((count > 0).then_some(target.subject.name));
                }
                BurstEnd::Closed => {
                    closes += 1;
                    connection = Connection::open(&scene.broker);
                }
            }
        }
        scene.end();
    }
    eprintln!(
        "{} targets: {answers} responses, {closes} closed connections, {} APIs responded",
        targets.len(),
        answered.len()
    );
    let silent = targets.iter().find(|target| !answered.contains(target.subject.name));
    if run.cases() >= 20 * targets.len() {
        assert!(silent.is_none(), "the broker never responded to any {}", silent.unwrap().subject.name);
    }
}

/// The keys of the APIs between nodes that tell a broker the addresses of others or change the cluster's members.
/// Random ones would make the broker connect to random hosts. `cluster::refusals` sends bad requests of these APIs.
const BETWEEN_NODES: [i16; 8] = [62, 63, 80, 81, 82, 20_002, 20_003, 20_004];

/// Returns the type and version of every request in the broker's ApiVersions response, so that the test covers a new
/// API by itself. Leaves out [`BETWEEN_NODES`].
fn all_targets(broker: &Broker) -> Vec<ApiVersion> {
    let served = Connection::open(broker).api_versions();
    let served = served.into_iter().filter(|(key, ..)| !BETWEEN_NODES.contains(key));
    let targets = served.flat_map(|(key, min, max)| {
        let request = MESSAGE_TYPES.iter().find(|subject| subject.key.0 == key && subject.name.ends_with("Request"));
        let subject = request.unwrap_or_else(|| panic!("API {key} has no row in MESSAGE_TYPES"));
        (min..=max).map(move |version| ApiVersion { subject, version })
    });
    targets.collect()
}

/// Returns a random request for `target`. In one case of four, up to three requests for other random targets follow.
/// All are noted in `case`, which prints them if the test fails.
fn shots(
    case: &mut Case,
    random: &mut Random,
    pool: &ValuePool,
    targets: &[ApiVersion],
    target: ApiVersion,
) -> Vec<FuzzRequest> {
    let mut shots = vec![FuzzRequest::draw(random, pool, target, 1)];
    let more = random.index(4) * usize::from(random.below(4) == 0);
    for id in 2..2 + more as i32 {
        let target = random.pick(targets);
        shots.push(FuzzRequest::draw(random, pool, target, id));
    }
    for shot in &shots {
        case.note(format!("request (size {:?})", shot.false_size), &shot.payload);
    }
    shots
}

/// Returns strings, ids and records for random requests that have a meaning for the broker, such as the names of
/// existing topics. The records are never freed, because the generator needs `'static` data and the test starts few
/// brokers.
fn value_pool(broker: &Broker) -> ValuePool {
    let mut connection = Connection::open(broker);
    let ids = TOPICS.map(|topic| {
        connection.create_topic(topic, 2);
        let requested = MetadataRequestTopic::default().with_name(Some(topic_name(topic)));
        let response = connection.call(12, &MetadataRequest::default().with_topics(Some(vec![requested])));
        response.topics[0].topic_id.into_bytes()
    });
    let batch = batch::encode(Identity::NONE, &[Record::of("one"), Record::of("two")]);
    let identity = Identity { producer_id: 1_000, epoch: 0, sequence: 0 };
    let leak = |bytes: Vec<u8>| -> &'static [u8] { bytes.leak() };
    let mut records: Vec<_> = codecs::ALL.map(|codec| leak(codecs::encoded(codec, &batch))).into();
    records.extend([leak(batch::encode(identity, &[Record::default()])), b"", &batch[..40].to_vec().leak()[..]]);
    let names = ["", ".", "__cluster_metadata", "Bücher", LONG, "1", "user", "client-id", "SCRAM-SHA-256", "*"];
    let configs = ["cleanup.policy", "compact", "delete", "compression.type", "zstd", "retention.ms", "-1", "42"];
    let strings = [&TOPICS[..], &TOPICS, &TOPICS, &names, &configs].concat();
    ValuePool { strings, ids: ids.into(), records }
}
