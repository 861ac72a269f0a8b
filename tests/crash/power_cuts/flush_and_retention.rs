//! Tests with power failures while the broker syncs logs, starts new segments and deletes old records. Topics differ in
//! how often they are synced and in how they lose old records. The verdict holds each topic to its own guarantees.

use std::path::{Path, PathBuf};
use std::time::Duration;

use harness::campaign::seed;
use harness::loop_filesystem::LoopFilesystem;
use harness::recorder::LedgerDirectory;
use testkit::Random;
use verdict::Durability;

use super::{IMAGE_BYTES, cuts, judge, read, tell_starts};
use crate::connection::FallibleConnection;
use crate::load::{Load, LoadShape, Topic};
use crate::recorded_broker::{NEMESIS, RecordedBroker};

const EAGER: &[&str] = &[
    "--set",
    "log.initial.task.delay.ms=0",
    "--set",
    "log.retention.check.interval.ms=40",
    "--set",
    "log.flush.scheduler.interval.ms=10",
    "--set",
    "log.segment.delete.delay.ms=50",
    "--set",
    "log.flush.offset.checkpoint.interval.ms=100",
    "--set",
    "log.flush.start.offset.checkpoint.interval.ms=100",
];
/// A load of large records, with which a log starts new segments several times a second.
const LARGE: LoadShape = LoadShape {
    idempotent: 2,
    plain: 1,
    consumers: 1,
    deleters: 0,
    records_max: 3,
    value_bytes_max: 64 << 10,
    pace: Duration::from_millis(12),
};

/// A topic of the test with its configs and load, and the guarantee that the verdict checks: which records a power
/// failure or retention may remove.
struct TopicGuarantee {
    topic: &'static str,
    configs: &'static [(&'static str, &'static str)],
    shape: LoadShape,
    durability: Durability,
    retention: bool,
}

const GUARANTEES: &[TopicGuarantee] = &[
    TopicGuarantee {
        topic: "synced",
        configs: &[("segment.bytes", "1048576"), ("flush.messages", "1")],
        shape: LARGE,
        durability: Durability::Synced,
        retention: false,
    },
    TopicGuarantee {
        topic: "synced-deleted",
        configs: &[("segment.bytes", "1048576"), ("flush.messages", "1")],
        shape: LoadShape { value_bytes_max: 64 << 10, ..LoadShape::WITH_DELETIONS },
        durability: Durability::Synced,
        retention: false,
    },
    TopicGuarantee {
        topic: "flushed",
        configs: &[("segment.bytes", "1048576"), ("flush.ms", "50")],
        shape: LARGE,
        durability: Durability::PageCache,
        retention: false,
    },
    TopicGuarantee {
        topic: "expiring",
        configs: &[("segment.bytes", "1048576"), ("flush.ms", "50"), ("retention.ms", "300")],
        shape: LARGE,
        durability: Durability::PageCache,
        retention: true,
    },
];

#[test(long, needs_root)]
fn power_failures_break_no_guarantee_during_flushes_rolls_deletions_and_retention() {
    let mut image = LoopFilesystem::mount(IMAGE_BYTES).unwrap_or_else(|reason| testkit::cannot_run(reason));
    let (seed, home) = (seed("power-flushed"), tempfile::tempdir().unwrap());
    let ledger_dir = LedgerDirectory::new(home.path());
    let mut node = RecordedBroker::new(&image.mount_point().join("data"), EAGER, home.path(), &ledger_dir);
    node.start();
    let mut connection = FallibleConnection::to(&node.address()).unwrap();
    let (mut loads, mut first_client) = (Vec::new(), 1);
    for (number, guarantee) in GUARANTEES.iter().enumerate() {
        let topic = Topic { name: guarantee.topic.to_owned(), number: number as u16, partitions: 2 };
        assert_eq!(topic.create(&mut connection, guarantee.configs).unwrap(), 0);
        let ledgers = home.path().join(guarantee.topic);
        std::fs::create_dir(&ledgers).unwrap();
        let ledger_dir = ledger_dir.beside(&ledgers);
        let load = Load::start(&node, &ledger_dir, &topic, guarantee.shape, first_client, seed);
        loads.push((load, topic, ledger_dir, ledgers));
        first_client += 100;
    }
    let flushed = image.mount_point().join("data/flushed-0");
    testkit::wait_until("the load rolls segments", || segments(&flushed).len() > 1);
    let checked = cuts(&mut node, &mut image, &mut Random::new(seed));
    eprintln!("power-flushed: {checked} checks of logs found all flushed records");
    assert!(checked > 0, "no power failure came after a flush");
    let start_of =
        |topic: &Topic| FallibleConnection::to(&node.address()).unwrap().list_offsets(&topic.name, 0, -2).unwrap().1;
    let shortens = |guarantee: &TopicGuarantee| guarantee.retention || guarantee.shape.deleters > 0;
    let loads: Vec<_> = loads
        .into_iter()
        .zip(GUARANTEES)
        .map(|((load, topic, ledger_dir, ledgers), guarantee)| {
            testkit::wait_until("records are deleted", || !shortens(guarantee) || start_of(&topic) > 0);
            load.stop();
            (topic, ledger_dir, ledgers)
        })
        .collect();
    let rolled = segments(&flushed).len();
    assert!(
        rolled > testkit::slice_or_full(1, 2),
        "only {rolled} segments: too few rolls for the power failures to hit"
    );
    for ((topic, ledger_dir, ledgers), guarantee) in loads.into_iter().zip(GUARANTEES) {
        read(&node, &ledger_dir, 50_000, &[&topic]);
        // Each topic is judged alone, and each verdict needs the times of the power cuts.
        let nemesis = format!("client-{NEMESIS:05}");
        std::fs::copy(home.path().join(&nemesis), ledgers.join(&nemesis)).unwrap();
        let start = start_of(&topic);
        eprintln!("power-flushed: the log start offset of {}-0 is {start}", topic.name);
        assert_eq!(start > 0, shortens(guarantee), "the log start offset of {} is {start}", topic.name);
        judge(&format!("power-flushed-{}", topic.name), &ledgers, guarantee.durability, guarantee.retention);
    }
    node.assert_no_panic();
    tell_starts("power-flushed", &mut node);
}

fn segments(dir: &Path) -> Vec<PathBuf> {
    let files = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    files.filter(|path| path.extension().is_some_and(|extension| extension == "log")).collect()
}
