//! Tests with power failures on a filesystem that belongs to the broker. In durable mode, every record that was acknowledged or
//! fetched must survive. Without durable mode, a partition may lose records at its end, but never a record before one that
//! survives.

mod flush_and_retention;
mod recovery_points;
mod reordered_writeback;

use std::path::Path;
use std::thread::{self, JoinHandle, park_timeout};
use std::time::Duration;

use verdict::{Durability, Kind, Options};

use crate::broker_process::{Node, Whereabouts};
use crate::campaign::{Random, cycles, expect_valid, has_durable, percentile, seed};
use crate::connection::Wire;
use crate::load::{Damage, Load, SMALL_SEGMENTS, Shape, Topic, read_all};
use crate::loop_filesystem::Image;
use crate::recorder::Desk;
use reordered_writeback::WrittenEarly;

const CYCLES: usize = 20;
const IMAGE_BYTES: u64 = 1 << 30;
const LOAD_MS_MIN: u64 = 100;
const LOAD_MS_SPREAD: u64 = 300;
/// The share of power failures that are followed by a second one while the broker recovers: one in this many, on average.
const CUTS_PER_DOUBLE: u64 = 3;
const RECOVERY_MS_SPREAD: u64 = 40;
/// The time in nanoseconds after the last start of the broker within which each client must succeed with a request.
const PROGRESS_NS: u64 = 30_000_000_000;

#[test]
fn a_power_cut_takes_nothing_that_was_acknowledged_in_durable_mode() {
    if !has_durable() {
        eprintln!("skipped: this broker has no --durable");
        return;
    }
    campaign("power-durable", &["--durable"], Durability::Synced);
}

#[test]
fn a_power_cut_takes_at_most_a_tail_of_each_partition_from_the_page_cache() {
    campaign("power-cached", &[], Durability::PageCache);
}

fn campaign(name: &str, options: &[&str], durability: Durability) {
    let mut image = match Image::mount(IMAGE_BYTES) {
        Ok(image) => image,
        Err(reason) => return eprintln!("skipped: {reason}"),
    };
    let (seed, home) = (seed(name), tempfile::tempdir().unwrap());
    let ledgers = home.path().join("ledgers");
    std::fs::create_dir(&ledgers).unwrap();
    let desk = Desk::new(&ledgers);
    let mut node = Node::new(&image.mount_point().join("data"), options, home.path(), &desk);
    node.start();
    let topic = Topic { name: "cuts".to_owned(), number: 1, partitions: 4 };
    let deleted = Topic { name: "deleted".to_owned(), number: 2, partitions: 1 };
    let mut wire = Wire::to(&node.address()).unwrap();
    for topic in [&topic, &deleted] {
        assert_eq!(topic.create(&mut wire, SMALL_SEGMENTS).unwrap(), 0);
    }

    let loads = [
        Load::start(&node, &desk, &topic, Shape::default(), 1, seed),
        Load::start(&node, &desk, &deleted, Shape::WITH_DELETIONS, 101, seed),
    ];
    let churn = churn(node.whereabouts());
    cuts(&mut node, &mut image, &mut Random(seed));
    // A producer may need a new producer id if the power failed before its last acknowledgement arrived.
    for load in loads {
        let _ = load.stop();
    }
    churn.join().expect("the thread that creates topics does not fail");
    read(&node, &desk, 50_000, &[&topic, &deleted]);
    node.assert_no_panic();
    judge(name, &ledgers, durability, false);
    tell_starts(name, &mut node);
}

/// Cuts the power of a running broker again and again, sometimes a second time while it recovers, and starts it after each power
/// failure. Returns how many logs with flushed records were checked in total.
fn cuts(node: &mut Node, image: &mut Image, random: &mut Random) -> usize {
    let mut checked = 0;
    let early = WrittenEarly::start(&image.mount_point().join("data"));
    for _ in 0..cycles(CYCLES) {
        park_timeout(Duration::from_millis(LOAD_MS_MIN + random.below(LOAD_MS_SPREAD)));
        checked += cut(node, image, &early);
        if random.below(CUTS_PER_DOUBLE) == 0 {
            node.start_blindly();
            park_timeout(Duration::from_millis(random.below(RECOVERY_MS_SPREAD)));
            checked += cut(node, image, &early);
        }
        node.start();
    }
    park_timeout(Duration::from_millis(LOAD_MS_MIN));
    checked
}

/// Cuts the power of the filesystem, kills the broker, mounts the filesystem again, and checks that all flushed records are
/// there. `early` is the thread that syncs the newest segments, which must not have files open meanwhile. Returns the number of
/// checked logs.
fn cut(node: &mut Node, image: &mut Image, early: &WrittenEarly) -> usize {
    image.cut_power(|| node.note_power_cut());
    node.kill(Kind::PowerCut);
    let _nothing_is_open = early.lock();
    image.reboot();
    recovery_points::check(&image.mount_point().join("data"))
}

/// Reads all records of `topics` from the broker, and fails if one is damaged. The responses are recorded for the verdict in the
/// file of the client with the number `client`.
fn read(node: &Node, desk: &Desk, client: u16, topics: &[&Topic]) {
    let (mut wire, mut pen) = (Wire::to(&node.address()).unwrap(), desk.pen(client));
    for topic in topics {
        let damage = read_all(&mut wire, &mut pen, topic, node.incarnation()).unwrap();
        assert_eq!(damage, Damage::default(), "{} has damaged records:\n{}", topic.name, node.lines_with("damaged"));
    }
}

fn judge(name: &str, ledgers: &Path, durability: Durability, retention: bool) -> verdict::Verdict {
    let progress_within_ns = Some(PROGRESS_NS);
    let options =
        Options { durability, retention, recovered_is_durable: true, progress_within_ns, ..Options::default() };
    expect_valid(name, ledgers, &options)
}

fn tell_starts(name: &str, node: &mut Node) {
    let (p50, p99) = (percentile(&mut node.starts_us, 50), percentile(&mut node.starts_us, 99));
    eprintln!("{name}: ready again after p50 {:.1} ms, p99 {:.1} ms", p50 as f64 / 1e3, p99 as f64 / 1e3);
}

/// Starts a thread that creates and deletes topics until the test stops all clients, so that the power also fails during these
/// operations.
fn churn(whereabouts: Whereabouts) -> JoinHandle<()> {
    thread::spawn(move || {
        let mut number = 0;
        while let Some((address, _)) = whereabouts.find() {
            let Ok(mut wire) = Wire::to(&address) else {
                whereabouts.pause(Duration::from_millis(5));
                continue;
            };
            while !whereabouts.is_stopped() {
                number += 1;
                let topic = Topic { name: format!("churn-{number}"), number, partitions: 2 };
                if topic.create(&mut wire, &[]).is_err() || topic.delete(&mut wire).is_err() {
                    break;
                }
                whereabouts.pause(Duration::from_millis(30));
            }
        }
    })
}
