//! Tests of the share-partition leader: ShareFetch and ShareAcknowledge (KIP-932). Crate `share` tests the rules for
//! single records; these tests cover what needs a log, a share coordinator, a clock or several connections.

pub mod worker;

use std::path::PathBuf;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use harness::batch::{self, Identity, Record};
use harness::calls::topic_name;
use harness::connection::Connection;
use harness::tools::output_of;
use harness::{Broker, unique};
use kafka_protocol::messages::create_topics_request::{CreatableReplicaAssignment, CreatableTopic};
use kafka_protocol::messages::update_features_request::FeatureUpdateKey;
use kafka_protocol::messages::{CreateTopicsRequest, UpdateFeaturesRequest};
use record::Uuid;
use wire::ErrorCode;
use wire::messages::share_fetch::{FetchPartition, FetchTopic, ShareFetchRequest};

use crate::cli::ottla;
use crate::cluster::ended;
use crate::operations::http::{address_in, observed, scrape};
use crate::operations::page_cache::evict;
use crate::replication::Nodes;
use crate::storage::log_dirs;
use crate::transactions::writer::Writer;
use worker::*;

const ONE_SHARD: [&str; 2] = ["--set", "share.coordinator.state.topic.num.partitions=1"];

type RequestChange = fn(&mut ShareFetchRequest<'_>);

/// Starts a broker with more `settings`, and returns it with the address of its metrics.
fn start(settings: &[&str]) -> (Broker, String) {
    observed(&ONE_SHARD.into_iter().chain(settings.iter().flat_map(|setting| ["--set", setting])).collect::<Vec<_>>())
}

fn await_parked(http: &str, count: usize) {
    let parked = || scrape(http).value("ottla_requests_waiting", &[("api", "ShareFetch")]);
    assert_eventually!(parked() == Some(count as f64), "{:?} fetches wait", parked());
}

/// Returns the metric `ottla_share_NAME` of a share partition.
fn metric(http: &str, jobs: &Jobs, name: &str) -> Option<f64> {
    scrape(http)
        .value(&format!("ottla_share_{name}"), &[("group", &jobs.group), ("topic", &jobs.topic), ("partition", "0")])
}

fn now_ms() -> i64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis().try_into().unwrap()
}

fn produce_at(broker: &Broker, jobs: &Jobs, timestamp: i64) {
    let batch = batch::at(timestamp, &batch::encode(Identity::NONE, &[Record::of("job")]));
    Connection::open(broker).produce(&jobs.topic, 0, batch).unwrap();
}

#[test]
fn workers_share_records_and_confirmed_results_survive_a_crash() {
    let mut broker = Broker::own(&ONE_SHARD);
    let jobs = Jobs::create(&broker);
    jobs.produce(&broker, &[4, 4, 4, 4]);
    let (mut first, mut second) = (jobs.worker(&broker), jobs.worker(&broker));
    let whole = first.fetch_with(&[], |request| request.max_records = 5);
    assert_eq!((whole.ranges, whole.batches), (vec![(0, 7, 1)], vec![0, 4]));
    let strict = second.fetch_with(&[], strictly(2));
    assert_eq!((strict.ranges, strict.batches), (vec![(8, 9, 1)], vec![8]));
    let within_bytes = second.fetch_with(&[], |request| request.max_bytes = 150);
    assert_eq!((within_bytes.ranges, within_bytes.batches), (vec![(10, 11, 1)], vec![8]));

    assert_eq!(second.acknowledge(&[(7, 8, ACCEPT)]), ErrorCode::INVALID_RECORD_STATE);
    assert_eq!(first.acknowledge(&[(0, 1, ACCEPT), (2, 2, RELEASE), (3, 3, REJECT), (4, 4, GAP)]), ErrorCode::NONE);
    assert_eq!(jobs.stored(&broker), (2, 2));
    assert_eq!(second.fetch(&[(8, 11, ACCEPT)]), [(2, 2, 2), (12, 15, 1)]);

    broker.kill();
    broker.start_again();
    // Neither the backlog nor the index is in memory, so a lookup thread finds the batches.
    evict(&broker, &jobs.topic, 0);
    assert_eq!(jobs.worker(&broker).await_records(), [(2, 2, 2), (5, 7, 1), (12, 15, 1)]);
}

#[test]
fn each_record_wakes_one_worker_and_none_is_left_waiting() {
    let (broker, http) = start(&["num.network.threads=2", "group.share.partition.max.record.locks=100"]);
    let jobs = Jobs::create(&broker);
    let mut workers = [(); 5].map(|()| jobs.worker(&broker));
    for (count, worker) in (1..).zip(&mut workers) {
        // This gives the worker its place in the order.
        assert_eq!(worker.fetch(&[]), []);
        worker.send_fetch(&[], |request| {
            (request.max_wait_ms, request.max_records, request.share_acquire_mode) = (FOR_EVER, 40, 1)
        });
        await_parked(&http, count);
    }
    jobs.produce(&broker, &[1]);
    assert_eq!(workers[0].receive().succeeded(), [(0, 0, 1)]);
    // One append has records for several, and each worker passes the rest on, up to the limit of locks.
    jobs.produce(&broker, &[150]);
    let got = [1, 2, 3].map(|index| workers[index].receive().succeeded());
    assert_eq!(got, [[(1, 40, 1)], [(41, 80, 1)], [(81, 99, 1)]]);
    await_parked(&http, 1);
    assert_eq!(workers[1].acknowledge(&[(1, 5, ACCEPT)]), ErrorCode::NONE);
    assert_eq!(workers[4].receive().succeeded(), [(100, 104, 1)], "a record that is held stops nothing behind it");
}

#[test]
fn records_come_back_when_their_session_their_connection_or_their_lock_ends() {
    let (broker, http) = start(&["group.share.min.record.lock.duration.ms=1000", "group.share.delivery.count.limit=9"]);
    let jobs = Jobs::create(&broker);
    jobs.produce(&broker, &[2]);
    let [mut closing, mut vanishing, mut slow, mut last] = [(); 4].map(|()| jobs.worker(&broker));
    assert_eq!(closing.fetch(&[]), [(0, 1, 1)]);
    closing.epoch = 0;
    assert_eq!(closing.fetch(&[]), [], "a new session of the member keeps its locks");
    vanishing.send_fetch(&[], |request| request.max_wait_ms = FOR_EVER);
    await_parked(&http, 1);
    closing.close(&[(0, 0, ACCEPT)]);
    assert_eq!(vanishing.receive().succeeded(), [(1, 1, 2)]);
    assert_eq!(vanishing.acknowledge(&[(1, 1, RENEW)]), ErrorCode::NONE);

    jobs.set(&broker, &[("share.record.lock.duration.ms", "1000")]);
    let before = Instant::now();
    drop(vanishing);
    assert_eq!(slow.await_records(), [(1, 1, 3)]);
    assert_eq!(last.await_records(), [(1, 1, 4)]);
    assert!(before.elapsed() >= Duration::from_secs(1));
    assert_eq!(slow.acknowledge(&[(1, 1, ACCEPT)]), ErrorCode::INVALID_RECORD_STATE);
}

#[test]
fn a_start_that_is_missing_is_chosen_once_and_stored_at_once() {
    let broker = Broker::own(&ONE_SHARD);
    let first = Jobs::create(&broker);
    [7200, 60, 0].into_iter().for_each(|age| produce_at(&broker, &first, now_ms() - age * 1000));
    for (reset, start) in [("latest", 3), ("earliest", 0), ("by_duration:PT1H", 1)] {
        let jobs = Jobs::of(&broker, &first.topic);
        jobs.set(&broker, &[("share.auto.offset.reset", reset)]);
        jobs.initialize(&broker, 1, -1);
        let got = jobs.worker(&broker).fetch(&[]);
        assert_eq!((got.first().map_or(3, |range| range.0), jobs.stored(&broker).0), (start, start), "{reset}");
    }
}

#[test]
fn a_reset_reaches_the_next_worker_and_the_metrics_at_once() {
    let (broker, http) = start(&[]);
    let jobs = Jobs::create(&broker);
    produce_at(&broker, &jobs, now_ms() - 3_600_000);
    jobs.produce(&broker, &[5]);
    let mut lingering = jobs.worker(&broker);
    assert_eq!(lingering.fetch_with(&[], strictly(4)).succeeded(), [(0, 3, 1)]);
    let gauges = || ["waiting_records", "acquired_records"].map(|name| metric(&http, &jobs, name).unwrap());
    assert_eq!(gauges(), [2.0, 4.0]);
    assert!(metric(&http, &jobs, "oldest_record_age_seconds").unwrap() >= 3600.0);
    assert_eq!(lingering.fetch(&[(0, 3, ACCEPT)]), [(4, 5, 1)]);

    jobs.initialize(&broker, 2, 1);
    let mut next = jobs.worker(&broker);
    assert_eq!(next.fetch(&[]), [(1, 5, 1)]);
    assert_eq!(lingering.acknowledge(&[(4, 5, ACCEPT)]), ErrorCode::INVALID_RECORD_STATE);
    next.close(&[(1, 5, ACCEPT)]);
    lingering.close(&[]);
    assert_eq!((gauges(), metric(&http, &jobs, "oldest_record_age_seconds")), ([0.0, 0.0], Some(0.0)));

    // Without any worker: new records, then a reset that keeps the state epoch, as a Kafka coordinator's may.
    jobs.produce(&broker, &[3]);
    assert_eq!(gauges(), [3.0, 0.0]);
    jobs.initialize(&broker, 2, 2);
    assert_eq!(gauges(), [7.0, 0.0]);
    let accepted = [("group", &*jobs.group), ("topic", &jobs.topic), ("partition", "0"), ("type", "accept")];
    assert_eq!(scrape(&http).value("ottla_share_acknowledgements_total", &accepted), Some(9.0));
}

#[test]
fn a_record_of_the_topic_for_dead_letters_counts_as_no_letter() {
    let (broker, http) = start(&[]);
    Connection::open(&broker).create_topic_with("dlq.loop", 1, &[("errors.deadletterqueue.group.enable", "true")]);
    let jobs = Jobs::of(&broker, "dlq.loop");
    jobs.set(&broker, &[("errors.deadletterqueue.topic.name", "dlq.loop")]);
    jobs.initialize(&broker, 1, 0);
    jobs.produce(&broker, &[1]);
    let mut worker = jobs.worker(&broker);
    assert_eq!(worker.await_records(), [(0, 0, 1)]);
    assert_eq!(worker.acknowledge(&[(0, 0, REJECT)]), ErrorCode::NONE);
    assert_eventually!(jobs.stored(&broker) == (1, 0), "the record is not archived");
    assert_eq!(metric(&http, &jobs, "dead_letters_total"), Some(0.0));
}

#[test]
fn a_group_without_workers_has_its_metrics_after_a_restart() {
    let (mut broker, _) = start(&["offsets.topic.num.partitions=1"]);
    let jobs = Jobs::of(&broker, &Jobs::create(&broker).topic);
    jobs.produce(&broker, &[5]);
    jobs.create_group(&broker, 2);
    broker.stop();
    broker.start_again();
    let stderr = broker.stderr();
    let http = address_in(&stderr[stderr.rfind("http://").unwrap()..]).unwrap();
    assert_eq!(testkit::wait_for("the group is found", || metric(&http, &jobs, "waiting_records")), 3.0);
}

#[test]
fn aborted_and_deleted_records_are_passed_over() {
    let (broker, http) = start(&["transaction.state.log.num.partitions=1"]);
    let jobs = Jobs::create(&broker);
    jobs.set(&broker, &[("share.isolation.level", "read_committed")]);
    let (mut writer, mut worker) = (Writer::start(&broker, &unique("writer"), 60_000), jobs.worker(&broker));
    (0..5).for_each(|_| _ = writer.write(&jobs.topic, 0, &vec![Record::of("aborted"); 1000]));
    jobs.produce(&broker, &[1]);
    worker.send_fetch(&[], |request| (request.max_wait_ms, request.max_records) = (FOR_EVER, 1));
    await_parked(&http, 1);
    writer.abort();
    let fetched = worker.receive();
    assert_eq!((fetched.ranges, fetched.batches), (vec![(5000, 5000, 1)], vec![5000]));
    assert_eventually!(jobs.stored(&broker) == (5000, 0), "the start stays before the transaction");

    writer.write(&jobs.topic, 0, &[Record::of("committed")]);
    assert_eq!(worker.fetch(&[]), [(5001, 5001, 1)], "the marker comes, but no record of an open transaction");
    writer.commit();
    assert_eq!(worker.await_records(), [(5002, 5003, 1)]);

    jobs.produce(&broker, &[4]);
    Connection::open(&broker).delete_records(2, &jobs.topic, 0, 5006).unwrap();
    assert_eq!(worker.fetch(&[]), [(5006, 5007, 1)]);
    assert_eq!(worker.acknowledge(&[(5000, 5003, RELEASE), (5006, 5007, ACCEPT)]), ErrorCode::NONE);
    assert_eq!(jobs.stored(&broker), (5008, 0));
}

#[test]
fn deleted_records_free_a_worker_that_waits_at_the_limit_of_locks() {
    // The locks outlast the test's patience, because their end would wake the worker too.
    let (broker, http) = start(&[
        "group.share.partition.max.record.locks=100",
        "group.share.max.record.lock.duration.ms=600000",
        "group.share.record.lock.duration.ms=600000",
    ]);
    let jobs = Jobs::create(&broker);
    jobs.produce(&broker, &[100, 5]);
    let (mut holding, mut waiting) = (jobs.worker(&broker), jobs.worker(&broker));
    assert_eq!((holding.fetch(&[]), waiting.fetch(&[])), (vec![(0, 99, 1)], vec![]));
    waiting.send_fetch(&[], |request| request.max_wait_ms = FOR_EVER);
    await_parked(&http, 1);
    Connection::open(&broker).delete_records(2, &jobs.topic, 0, 100).unwrap();
    assert_eq!(waiting.receive().succeeded(), [(100, 104, 1)]);
    assert_eq!(metric(&http, &jobs, "acquired_records"), Some(5.0));
}

#[test]
fn new_records_at_the_offsets_of_lost_ones_are_delivered() {
    for (accepted, expected) in [((0, 19), vec![(10, 21, 1)]), ((1, 19), vec![(0, 0, 1), (10, 21, 1)])] {
        let mut broker = Broker::own(&ONE_SHARD);
        let jobs = Jobs::create(&broker);
        jobs.produce(&broker, &[10]);
        let kept_bytes = broker.log_bytes(&jobs.topic, 0);
        jobs.produce(&broker, &[10]);
        let mut worker = jobs.worker(&broker);
        assert_eq!(worker.fetch(&[]), [(0, 19, 1)]);
        assert_eq!(worker.acknowledge(&[(accepted.0, accepted.1, ACCEPT)]), ErrorCode::NONE);

        broker.kill();
        let segment = broker.partition_dir(&jobs.topic, 0).join("00000000000000000000.log");
        std::fs::File::options().write(true).open(segment).unwrap().set_len(kept_bytes).unwrap();
        broker.start_again();
        jobs.produce(&broker, &[12]);
        let mut worker = jobs.worker(&broker);
        assert_eq!(worker.await_records(), expected);
        assert_eq!(worker.acknowledge(&[(10, 15, ACCEPT)]), ErrorCode::NONE);
        let (code, said) = ended(&broker, &["cluster", "--check"]);
        assert!(code == Some(1) && said.contains("has lost records from offset 10 on"), "{said}");

        // A start without a loss takes nothing back.
        broker.kill();
        broker.start_again();
        assert_eq!(jobs.worker(&broker).await_records().last(), Some(&(16, 21, 1)));
    }
}

#[test]
fn a_group_that_began_behind_lost_records_gets_the_new_ones() {
    let mut broker = Broker::own(&ONE_SHARD);
    let jobs = Jobs::create(&broker);
    jobs.produce(&broker, &[10]);
    let kept_bytes = broker.log_bytes(&jobs.topic, 0);
    jobs.produce(&broker, &[10]);
    jobs.initialize(&broker, 1000, 20);
    assert_eq!(jobs.worker(&broker).fetch(&[]), []);

    broker.kill();
    let segment = broker.partition_dir(&jobs.topic, 0).join("00000000000000000000.log");
    std::fs::File::options().write(true).open(segment).unwrap().set_len(kept_bytes).unwrap();
    broker.start_again();
    jobs.produce(&broker, &[12]);
    assert_eq!(jobs.worker(&broker).await_records(), [(10, 21, 1)]);
}

/// Returns the log directory that has the log of `jobs`, and the other one.
fn log_dirs_of(broker: &Broker, jobs: &Jobs) -> [PathBuf; 2] {
    let mut dirs = [broker.data_dir(), broker.home().join("other")];
    dirs.sort_by_key(|dir| !dir.join(format!("{}-0", jobs.topic)).exists());
    dirs
}

/// Accepts offsets 0 and 1. Repeats the request as long as the share partition moves or loads.
fn accept_after_move(holding: &mut Worker) -> ErrorCode {
    let is_final = |error: &ErrorCode| *error != ErrorCode::NOT_LEADER_OR_FOLLOWER;
    testkit::wait_for("the share partition", || Some(holding.acknowledge(&[(0, 1, ACCEPT)])).filter(is_final))
}

#[test]
fn a_worker_acknowledges_after_a_move_between_log_directories_without_a_fetch() {
    let broker = Broker::with_dirs(&["other"], &ONE_SHARD);
    let jobs = Jobs::create(&broker);
    jobs.produce(&broker, &[2]);
    let mut holding = jobs.worker(&broker);
    assert_eq!(holding.await_records(), [(0, 1, 1)]);
    let [_, target] = log_dirs_of(&broker, &jobs);
    assert_eq!(log_dirs::alter(&mut Connection::open(&broker), &target, &jobs.topic, 0), "None");
    assert_eventually!(log_dirs::finished_moves(&broker) == 1, "the log has not moved");
    assert_eq!(accept_after_move(&mut holding), ErrorCode::NONE);
}

#[test]
fn locks_last_through_fetches_during_two_moves_between_log_directories() {
    let broker = Broker::with_dirs(&["other"], &ONE_SHARD);
    let jobs = Jobs::create(&broker);
    jobs.produce(&broker, &[2, 1]);
    let [mut holding, mut leaving, mut other] = [(); 3].map(|()| jobs.worker(&broker));
    assert_eq!(holding.fetch_with(&[], strictly(2)).succeeded(), [(0, 1, 1)]);
    assert_eq!((leaving.fetch(&[]), other.fetch(&[])), (vec![(2, 2, 1)], vec![]));
    let ([origin, target], mut admin) = (log_dirs_of(&broker, &jobs), Connection::open(&broker));

    // This fetch fails as soon as the old log is closed, so the next requests come while the copy replaces the log.
    other.send_fetch(&[], |request| request.max_wait_ms = FOR_EVER);
    assert_eq!(log_dirs::alter(&mut admin, &target, &jobs.topic, 0), "None");
    assert_eq!(other.receive().partition_error, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    assert_eq!(other.fetch_with(&[], |_| ()).ranges, []);
    leaving.close(&[]);
    assert_eq!(log_dirs::alter(&mut admin, &origin, &jobs.topic, 0), "None");

    let mut got = Vec::new();
    testkit::wait_until("both moves, and the released record", || {
        got.extend(other.fetch_with(&[], |_| ()).ranges.into_iter().map(|(first, last, _)| (first, last)));
        log_dirs::finished_moves(&broker) == 2 && !got.is_empty()
    });
    assert_eq!(accept_after_move(&mut holding), ErrorCode::NONE);
    assert_eq!((got, jobs.worker(&broker).fetch(&[])), (vec![(2, 2)], vec![]));
}

#[test]
fn records_that_compaction_has_removed_are_archived() {
    let (broker, _) = start(&["log.cleaner.backoff.ms=20"]);
    let (mut connection, topic) = (Connection::open(&broker), unique("jobs"));
    let configs = [("cleanup.policy", "compact"), ("min.cleanable.dirty.ratio", "0.01"), ("segment.ms", "60000")];
    connection.create_topic_with(&topic, 1, &configs);
    let jobs = Jobs::of(&broker, &topic);
    jobs.initialize(&broker, 1, 0);
    let mut produce = |key: &str, timestamp| {
        let record = Record { key: Some(key.into()), ..Record::of("job") };
        connection.produce(&topic, 0, batch::at(timestamp, &batch::encode(Identity::NONE, &[record]))).unwrap();
    };
    let (mut worker, earlier) = (jobs.worker(&broker), now_ms() - 120_000);
    produce("a", earlier);
    assert_eq!(worker.fetch(&[]), [(0, 0, 1)]);
    assert_eq!(worker.acknowledge(&[(0, 0, RELEASE)]), ErrorCode::NONE);
    ["b", "a", "a"].into_iter().for_each(|key| produce(key, earlier));
    produce("c", now_ms());
    let mut offsets =
        || batch::split(&connection.fetch_all(&topic, 0)).into_iter().map(batch::base_offset).collect::<Vec<_>>();
    assert_eventually!(offsets() == [1, 3, 4], "the log is not compacted");

    assert_eq!(worker.fetch(&[]), [(1, 1, 1), (3, 3, 1)]);
    assert_eq!(worker.fetch(&[(1, 1, ACCEPT), (3, 3, ACCEPT)]), [(4, 4, 1)]);
    assert_eq!(jobs.stored(&broker), (4, 0));
}

#[test]
fn a_delay_a_back_off_and_min_bytes_hold_records_back() {
    let (broker, _) = start(&[]);
    let jobs = Jobs::create(&broker);
    jobs.set(&broker, &[("ottla.share.delivery.delay.ms", "600000"), ("ottla.share.retry.backoff.ms", "200")]);
    let mut worker = jobs.worker(&broker);
    let due = now_ms() + 200;
    produce_at(&broker, &jobs, due - 600_000);
    produce_at(&broker, &jobs, now_ms());
    assert_eq!((worker.await_records(), now_ms() >= due), (vec![(0, 0, 1)], true));
    let released = Instant::now();
    assert_eq!(worker.acknowledge(&[(0, 0, RELEASE)]), ErrorCode::NONE);
    assert_eq!(worker.await_records(), [(0, 0, 2)]);
    assert!(released.elapsed() >= Duration::from_millis(200));

    worker.send_fetch(&[], |request| (request.max_wait_ms, request.min_bytes) = (FOR_EVER, 500));
    jobs.set(&broker, &[("ottla.share.delivery.delay.ms", "0")]);
    jobs.produce(&broker, &[100]);
    assert_eq!(worker.receive().succeeded(), [(1, 101, 1)]);
}

/// The codes are those of Kafka's `KafkaApis.handleShareFetchRequest` and `SharePartitionManager`.
#[test]
fn bad_requests_get_kafkas_errors_and_leave_nothing_behind() {
    let (broker, http) = start(&["group.share.max.share.sessions=2", "group.share.max.size=2"]);
    let jobs = Jobs::create(&broker);
    let mut worker = jobs.worker(&broker);
    let refused: [(RequestChange, _); 7] = [
        (|request| request.group_id = None, ErrorCode::INVALID_REQUEST),
        (|request| request.member_id = Some(""), ErrorCode::INVALID_REQUEST),
        (|request| request.member_id = Some("a member id of thirty-seven characters"), ErrorCode::INVALID_REQUEST),
        (|request| request.is_renew_ack = true, ErrorCode::INVALID_REQUEST),
        (|request| request.share_session_epoch = 1, ErrorCode::SHARE_SESSION_NOT_FOUND),
        (|request| request.share_session_epoch = -1, ErrorCode::SHARE_SESSION_NOT_FOUND),
        (|request| request.topics = unknown_partitions(501), ErrorCode::SHARE_SESSION_LIMIT_REACHED),
    ];
    for (index, (change, error)) in refused.into_iter().enumerate() {
        assert_eq!(worker.fetch_with(&[], change).error, error, "request {index}");
    }
    assert_eq!(worker.fetch_with(&[(0, 0, ACCEPT)], |_| ()).error, ErrorCode::INVALID_REQUEST);
    assert_eq!(worker.acknowledge(&[]), ErrorCode::INVALID_SHARE_SESSION_EPOCH);
    assert_eq!(scrape(&http).sum("ottla_share_sessions"), 0.0);

    let unknown = worker.fetch_with(&[], |request| request.topics = unknown_partitions(1));
    assert_eq!(unknown.partition_error, ErrorCode::UNKNOWN_TOPIC_ID);
    assert_eq!(
        worker.fetch_with(&[], |request| request.share_session_epoch = 5).error,
        ErrorCode::INVALID_SHARE_SESSION_EPOCH
    );
    assert_eq!(worker.acknowledge(&[(0, 0, ACCEPT)]), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    assert_eq!(worker.acknowledge(&[(1, 0, ACCEPT)]), ErrorCode::INVALID_REQUEST);

    let invented = Jobs::of(&broker, &jobs.topic);
    let mut stranger = invented.worker(&broker);
    assert_eq!(stranger.fetch_with(&[], |_| ()).partition_error, ErrorCode::UNKNOWN_SERVER_ERROR);
    assert_eq!(stranger.acknowledge(&[(0, 0, ACCEPT)]), ErrorCode::UNKNOWN_TOPIC_OR_PARTITION, "it was not kept");
    assert_eq!(jobs.worker(&broker).fetch_with(&[], |_| ()).error, ErrorCode::SHARE_SESSION_LIMIT_REACHED);
    drop((worker, stranger));
    assert_eventually!(scrape(&http).sum("ottla_share_sessions") == 0.0, "sessions outlast their connections");

    let mut worker = jobs.worker(&broker);
    assert_eq!(worker.fetch(&[]), []);
    let off = FeatureUpdateKey::default().with_feature("share.version".into()).with_upgrade_type(2);
    assert_eq!(
        worker.connection.call(1, &UpdateFeaturesRequest::default().with_feature_updates(vec![off])).error_code,
        0
    );
    assert_eq!(worker.fetch_with(&[], |_| ()).error, ErrorCode::UNSUPPORTED_VERSION);
    assert_eq!(
        (worker.acknowledge(&[]), scrape(&http).sum("ottla_share_sessions")),
        (ErrorCode::UNSUPPORTED_VERSION, 0.0)
    );
}

fn unknown_partitions<'a>(count: i32) -> wire::Array<'a, FetchTopic<'a>> {
    let partitions = (0..count).map(|partition_index| FetchPartition { partition_index, ..Default::default() });
    one(FetchTopic { topic_id: Uuid([9; 16]), partitions: partitions.collect() })
}

#[test]
fn acls_and_quotas_apply_within_a_session() {
    let authorizer = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let (broker, _) = start(&[authorizer, "allow.everyone.if.no.acl.found=true"]);
    let run = |args: &[&str]| output_of(&mut ottla(&broker, args), b"");
    let (jobs, limited) = (Jobs::create(&broker), Jobs::create(&broker));
    jobs.produce(&broker, &[1, 1]);
    let mut worker = jobs.worker(&broker);
    assert_eq!(worker.fetch_with(&[], strictly(1)).succeeded(), [(0, 0, 1)]);
    run(&["acl", "add", "--user", "ANONYMOUS", "--deny", "--do", "read", "--topic", &jobs.topic]);
    let denied = worker.fetch_with(&[(0, 0, ACCEPT)], |_| ());
    assert_eq!([denied.partition_error, denied.acknowledge_error], [ErrorCode::TOPIC_AUTHORIZATION_FAILED; 2]);
    assert_eq!((denied.ranges, jobs.stored(&broker).0), (vec![], 0));

    limited.produce(&broker, &[5000, 1]);
    run(&["quota", "set", "--user", "*", "consumer_byte_rate=10"]);
    let (mut first, mut second) = (limited.worker(&broker), limited.worker(&broker));
    let causing = first.fetch_with(&[], strictly(10));
    let in_debt = second.fetch_with(&[], |_| ());
    assert!(causing.throttle_time_ms > 0 && in_debt.throttle_time_ms > 0, "{causing:?} {in_debt:?}");
    assert_eq!((causing.ranges, in_debt.ranges), (vec![(0, 9, 1)], vec![]));
}

#[test]
fn an_acknowledgement_outlasts_the_absence_of_its_coordinator() {
    let one_replica = ["replication.factor", "min.isr"].map(|key| format!("share.coordinator.state.topic.{key}=1"));
    let mut nodes =
        Nodes::start_with(3, &[&ONE_SHARD[..], &["--set", &one_replica[0], "--set", &one_replica[1]]].concat());
    let first = nodes.create("first", &["--partitions", "1"]);
    Jobs::of(nodes.running(), &first).initialize(nodes.running(), 1, 0);
    let coordinator = nodes.until("__share_group_state", "it has a leader", |all| !all.is_empty())[0].leader;
    let leader = nodes.others(coordinator)[0];
    let there = CreatableReplicaAssignment::default().with_broker_ids(vec![leader.into()]);
    let topic = CreatableTopic::default().with_name(topic_name("jobs")).with_assignments(vec![there]);
    let topics = vec![topic.with_num_partitions(-1).with_replication_factor(-1)];
    let mut connection = Connection::open(nodes.node(leader));
    assert_eq!(connection.call(7, &CreateTopicsRequest::default().with_topics(topics)).topics[0].error_code, 0);
    connection.await_leader("jobs", 0);
    let jobs = Jobs::of(nodes.node(leader), "jobs");
    jobs.initialize(nodes.node(leader), 1, 0);
    jobs.produce(nodes.node(leader), &[3]);
    let mut worker = jobs.worker(nodes.node(leader));
    assert_eq!(worker.await_records(), [(0, 2, 1)]);

    nodes.node_mut(coordinator).stop();
    assert_eq!(worker.acknowledge(&[(0, 1, ACCEPT)]), ErrorCode::COORDINATOR_NOT_AVAILABLE);
    nodes.node_mut(coordinator).start_again_there();
    assert_eventually!(jobs.stored(nodes.node(leader)) == (2, 0), "the acknowledgement is not stored");
    assert_eq!(worker.acknowledge(&[(0, 2, ACCEPT)]), ErrorCode::NONE);
}

#[test]
fn a_new_leader_continues_and_the_old_one_sends_workers_there() {
    let mut nodes = Nodes::start_with(3, &ONE_SHARD);
    let topic = nodes.create("jobs", &["--partitions", "1"]);
    let old = nodes.partitions(&topic)[0].leader;
    let jobs = Jobs::of(nodes.node(old), &topic);
    jobs.initialize(nodes.node(old), 1, 0);
    nodes.until_in_sync("__share_group_state");
    jobs.produce(nodes.node(old), &[6]);
    let misled = jobs.worker(nodes.node(nodes.others(old)[0])).fetch_with(&[], |_| ());
    assert_eq!((misled.partition_error, misled.leader), (ErrorCode::NOT_LEADER_OR_FOLLOWER, old));

    let mut worker = jobs.worker(nodes.node(old));
    assert_eq!(worker.await_records(), [(0, 5, 1)]);
    assert_eq!(worker.acknowledge(&[(0, 0, ACCEPT), (3, 4, ACCEPT)]), ErrorCode::NONE);
    worker.send_fetch(&[], |request| request.max_wait_ms = FOR_EVER);
    nodes.node(old).interrupt();
    assert_eq!(worker.receive().partition_error, ErrorCode::NOT_LEADER_OR_FOLLOWER);
    nodes.node_mut(old).wait();

    let new = nodes.until_led_by_another(&topic, 0, old);
    let mut worker = jobs.worker(nodes.node(new));
    let ranges = testkit::wait_for("the new leader serves", || {
        Some(worker.fetch_with(&[], |_| ()).ranges).filter(|ranges| !ranges.is_empty())
    });
    assert_eq!(ranges, [(1, 2, 1), (5, 5, 1)]);
}

#[test]
fn the_lag_counts_neither_deleted_jobs_nor_finished_ones_twice() {
    let broker = Broker::own(&ONE_SHARD);
    let jobs = Jobs::create(&broker);
    jobs.create_group(&broker, 0);
    jobs.produce(&broker, &[10]);
    let mut worker = jobs.worker(&broker);
    assert_eq!(worker.await_records(), [(0, 9, 1)]);
    worker.close(&[(0, 1, RELEASE), (2, 5, ACCEPT), (6, 9, RELEASE)]);
    Connection::open(&broker).delete_records(2, &jobs.topic, 0, 4).unwrap();
    let shown = String::from_utf8(output_of(&mut ottla(&broker, &["group", "lag", &jobs.group]), b"")).unwrap();
    assert!(shown.contains(", 4 behind"), "{shown}");
}

#[test]
fn the_metrics_find_a_new_queue_without_workers_and_its_added_partition() {
    let (broker, http) = start(&["offsets.topic.num.partitions=1"]);
    let jobs = Jobs::create(&broker);
    assert_eq!(metric(&http, &jobs, "waiting_records"), None);
    jobs.create_group(&broker, 0);
    assert_eventually!(metric(&http, &jobs, "waiting_records") == Some(0.0), "the queue is not found");
    output_of(&mut ottla(&broker, &["topic", "alter", &jobs.topic, "--partitions", "2"]), b"");
    Connection::open(&broker).produce(&jobs.topic, 1, batch::encode(Identity::NONE, &[Record::of("job")])).unwrap();
    let labels = [("group", &*jobs.group), ("topic", &jobs.topic), ("partition", "1")];
    assert_eventually!(scrape(&http).value("ottla_share_waiting_records", &labels) == Some(1.0), "the job is unseen");
}
