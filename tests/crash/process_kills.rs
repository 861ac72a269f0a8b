//! Tests in which `kill -9` ends the broker under load. The page cache outlives the process, so no record may be lost,
//! duplicated or moved.

use std::time::Duration;

use harness::campaign::{cycles, expect_valid, percentile, seed};
use harness::recorder::LedgerDirectory;
use testkit::Random;
use verdict::{Kind, Options};

use crate::connection::FallibleConnection;
use crate::load::{DamageCounts, Load, LoadShape, SMALL_SEGMENTS, Topic, read_all};
use crate::recorded_broker::RecordedBroker;

const CYCLES: usize = 100;
const LOAD_MS_MIN: u64 = 200;
const LOAD_MS_SPREAD: u64 = 300;
/// The time in nanoseconds after the last start of the broker within which each client must succeed with a request.
const PROGRESS_NS: u64 = 30_000_000_000;

#[test(long)]
fn kills_under_load_lose_duplicate_or_move_no_record() {
    let seed = seed("kill");
    let (mut random, home) = (Random::new(seed), tempfile::tempdir().unwrap());
    let ledgers = home.path().join("ledgers");
    std::fs::create_dir(&ledgers).unwrap();
    let ledger_dir = LedgerDirectory::new(&ledgers);
    let mut node = RecordedBroker::new(&home.path().join("data"), &[], home.path(), &ledger_dir);
    node.start();
    let topic = Topic { name: "kills".to_owned(), number: 1, partitions: 4 };
    let mut connection = FallibleConnection::to(&node.address()).unwrap();
    let deleted = Topic { name: "deleted".to_owned(), number: 2, partitions: 1 };
    for topic in [&topic, &deleted] {
        assert_eq!(topic.create(&mut connection, SMALL_SEGMENTS).unwrap(), 0);
    }

    let load = Load::start(&node, &ledger_dir, &topic, LoadShape::default(), 1, seed);
    let deletions = Load::start(&node, &ledger_dir, &deleted, LoadShape::WITH_DELETIONS, 101, seed);
    for _ in 0..cycles(CYCLES) {
        let pause = Duration::from_millis(LOAD_MS_MIN + random.below(LOAD_MS_SPREAD));
        testkit::pass_time(pause, "the kill strikes at a random moment of the load");
        node.kill(Kind::Kill);
        node.start();
    }
    testkit::pass_time(Duration::from_millis(LOAD_MS_MIN), "the load runs on the recovered broker");
    assert_eq!(load.stop() + deletions.stop(), 0, "the broker has lost the sequence numbers of a producer");
    let mut connection = FallibleConnection::to(&node.address()).unwrap();
    let mut recorder = ledger_dir.recorder(50_000);
    for topic in [&topic, &deleted] {
        let damage = read_all(&mut connection, &mut recorder, topic, node.incarnation()).unwrap();
        assert_eq!(damage, DamageCounts::default());
    }
    let (_, start, _) = connection.list_offsets(&deleted.name, 0, -2).unwrap();
    assert!(start > 0, "records are deleted");
    drop(recorder);
    node.assert_no_panic();

    let options = Options { progress_within_ns: Some(PROGRESS_NS), ..Options::default() };
    expect_valid("kill", &ledgers, &options);
    let (p50, p99) = (percentile(&mut node.starts_us, 50), percentile(&mut node.starts_us, 99));
    eprintln!("kill: ready again after p50 {:.1} ms, p99 {:.1} ms", p50 as f64 / 1e3, p99 as f64 / 1e3);
}
