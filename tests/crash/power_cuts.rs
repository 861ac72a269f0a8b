//! Tests with power failures on a filesystem that belongs to the broker. In durable mode, every record that was
//! acknowledged or fetched must survive. Without durable mode, a partition may lose records at its end, but never a
//! record before one that survives.

mod flush_and_retention;
mod flush_journal;
mod recovery_points;
mod reordered_writeback;

use std::path::Path;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use harness::campaign::{cycles, expect_valid, percentile, seed};
use harness::loop_filesystem::LoopFilesystem;
use harness::recorder::LedgerDirectory;
use testkit::Random;
use verdict::{Durability, Kind, Options};

use crate::connection::FallibleConnection;
use crate::load::{DamageCounts, Load, LoadShape, SMALL_SEGMENTS, Topic, read_all};
use crate::recorded_broker::{RecordedBroker, SharedAddress};
use reordered_writeback::ReorderedWriteback;

const CYCLES: usize = 20;
const IMAGE_BYTES: u64 = 1 << 30;
const LOAD_MS_MIN: u64 = 100;
const LOAD_MS_SPREAD: u64 = 300;
/// The share of power failures that are followed by a second one while the broker recovers: one in this many, on
/// average.
const CUTS_PER_DOUBLE: u64 = 3;
const RECOVERY_MS_SPREAD: u64 = 40;
/// The time in nanoseconds after the last start of the broker within which each client must succeed with a request.
const PROGRESS_NS: u64 = 30_000_000_000;

#[test(long, needs_root)]
fn a_power_cut_takes_nothing_that_was_acknowledged_in_durable_mode() {
    campaign("power-durable", &["--durable"], Durability::Synced);
}

#[test(long, needs_root)]
fn a_power_cut_takes_at_most_a_tail_of_each_partition_from_the_page_cache() {
    campaign("power-cached", &[], Durability::PageCache);
}

fn campaign(name: &str, options: &[&str], durability: Durability) {
    let mut image = LoopFilesystem::mount(IMAGE_BYTES).unwrap_or_else(|reason| testkit::cannot_run(reason));
    let (seed, home) = (seed(name), tempfile::tempdir().unwrap());
    let ledgers = home.path().join("ledgers");
    std::fs::create_dir(&ledgers).unwrap();
    let ledger_dir = LedgerDirectory::new(&ledgers);
    let mut node = RecordedBroker::new(&image.mount_point().join("data"), options, home.path(), &ledger_dir);
    node.start();
    let topic = Topic { name: "cuts".to_owned(), number: 1, partitions: 4 };
    let deleted = Topic { name: "deleted".to_owned(), number: 2, partitions: 1 };
    let mut connection = FallibleConnection::to(&node.address()).unwrap();
    for topic in [&topic, &deleted] {
        assert_eq!(topic.create(&mut connection, SMALL_SEGMENTS).unwrap(), 0);
    }

    let loads = [
        Load::start(&node, &ledger_dir, &topic, LoadShape::default(), 1, seed),
        Load::start(&node, &ledger_dir, &deleted, LoadShape::WITH_DELETIONS, 101, seed),
    ];
    let churn = churn(node.shared_address());
    cuts(&mut node, &mut image, &mut Random::new(seed));
    // A producer may need a new producer id if the power failed before its last acknowledgement arrived.
    for load in loads {
        let _ = load.stop();
    }
    churn.join().expect("the thread that creates topics does not fail");
    read(&node, &ledger_dir, 50_000, &[&topic, &deleted]);
    node.assert_no_panic();
    judge(name, &ledgers, durability, false);
    tell_starts(name, &mut node);
}

/// Cuts the power of a running broker again and again, sometimes a second time while it recovers, and starts it after
/// each power failure. Returns how many logs with flushed records were checked in total.
fn cuts(node: &mut RecordedBroker, image: &mut LoopFilesystem, random: &mut Random) -> usize {
    let mut checked = 0;
    let writeback = ReorderedWriteback::start(&image.mount_point().join("data"));
    for _ in 0..cycles(CYCLES) {
        let pause = Duration::from_millis(LOAD_MS_MIN + random.below(LOAD_MS_SPREAD));
        testkit::pass_time(pause, "the power fails at a random moment of the load");
        checked += cut(node, image, &writeback);
        if random.below(CUTS_PER_DOUBLE) == 0 {
            node.start_without_waiting();
            let pause = Duration::from_millis(random.below(RECOVERY_MS_SPREAD));
            testkit::pass_time(pause, "the power fails at a random moment of the recovery");
            checked += cut(node, image, &writeback);
        }
        node.start();
    }
    testkit::pass_time(Duration::from_millis(LOAD_MS_MIN), "the load runs on the recovered broker");
    checked
}

/// Cuts the power of the filesystem, kills the broker, mounts the filesystem again, and checks that all flushed records
/// are there. `writeback` is the thread that syncs the newest segments, which must not have files open meanwhile.
/// Returns the number of checked logs.
fn cut(node: &mut RecordedBroker, image: &mut LoopFilesystem, writeback: &ReorderedWriteback) -> usize {
    // The filesystem fails before the process dies, so that the cut can hit any write or sync that is under way.
    image.cut_power(|| node.note_power_cut());
    node.kill(Kind::PowerCut);
    let _nothing_is_open = writeback.lock();
    image.reboot();
    recovery_points::check(&image.mount_point().join("data"))
}

/// Reads all records of `topics` from the broker, and fails if one is damaged. The responses are recorded for the
/// verdict in the file of the client with the number `client`.
fn read(node: &RecordedBroker, ledger_dir: &LedgerDirectory, client: u16, topics: &[&Topic]) {
    let (mut connection, mut recorder) =
        (FallibleConnection::to(&node.address()).unwrap(), ledger_dir.recorder(client));
    for topic in topics {
        let damage = read_all(&mut connection, &mut recorder, topic, node.incarnation()).unwrap();
        assert_eq!(
            damage,
            DamageCounts::default(),
            "{} has damaged records:\n{}",
            topic.name,
            node.lines_with("damaged")
        );
    }
}

fn judge(name: &str, ledgers: &Path, durability: Durability, retention: bool) -> verdict::Verdict {
    let progress_within_ns = Some(PROGRESS_NS);
    let options =
        Options { durability, retention, recovered_is_durable: true, progress_within_ns, ..Options::default() };
    expect_valid(name, ledgers, &options)
}

fn tell_starts(name: &str, node: &mut RecordedBroker) {
    let (p50, p99) = (percentile(&mut node.starts_us, 50), percentile(&mut node.starts_us, 99));
    eprintln!("{name}: ready again after p50 {:.1} ms, p99 {:.1} ms", p50 as f64 / 1e3, p99 as f64 / 1e3);
}

/// Starts a thread that creates and deletes topics until the test stops all clients, so that the power also fails
/// during these operations.
fn churn(shared_address: SharedAddress) -> JoinHandle<()> {
    thread::spawn(move || {
        let mut number = 0;
        while let Some((address, _)) = shared_address.find() {
            let Ok(mut connection) = FallibleConnection::to(&address) else {
                shared_address.pause(Duration::from_millis(5));
                continue;
            };
            while !shared_address.is_stopped() {
                number += 1;
                let topic = Topic { name: format!("churn-{number}"), number, partitions: 2 };
                if topic.create(&mut connection, &[]).is_err() || topic.delete(&mut connection).is_err() {
                    break;
                }
                shared_address.pause(Duration::from_millis(30));
            }
        }
    })
}
