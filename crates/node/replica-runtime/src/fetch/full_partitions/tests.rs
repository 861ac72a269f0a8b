//! Tests that the results which a connection keeps never differ from those of a new read, and spare it that read.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Wake, Waker};

use config::TopicConfig;
use host::{Clock, Disk, Pool, Rng, SimDisk};
use metadata::Image;
use metrics::Metrics;
use record::{BatchBuilder, Compression, Timestamp, Uuid};
use security::authorization::ClientAuthorization;
use storage::{Log, LogDir};
use wire::messages::fetch::FetchPartition;

use super::*;
use crate::partition::FlushQueue;
use crate::partition::testing::{THIS, assignment, fetched, follow, lead_alone, lead_elsewhere, led_alone};
use crate::view::HostedPartition;

const TOPIC: Uuid = Uuid([7; 16]);
/// The limit lets some responses have no room for the records of later partitions.
const LIMITS: FetchLimits = FetchLimits { min_bytes: 1, max_bytes: 300, read_committed: false };
/// The version of Fetch in the tests. Its clients read only from leaders.
const VERSION: i16 = 10;

/// Returns an empty partition that this node leads.
fn partition() -> Arc<Partition> {
    let disk = Disk::sim(SimDisk::new());
    disk.create_dir_all(Path::new("/data")).unwrap();
    let dir = Arc::new(LogDir::new(disk, PathBuf::from("/data")));
    let topic = TopicConfig::default();
    let log = Log::create(&dir, "t-0", TOPIC, topic.log_config()).unwrap();
    let flush_queue = FlushQueue::new(&Arc::new(Pool::inline()), Metrics::new(Clock::real()), Partition::FLUSH_STEPS);
    led_alone(0, topic, log, flush_queue)
}

fn view(partitions: &[Arc<Partition>]) -> View {
    let partitions = partitions.iter().cloned().map(HostedPartition::Open).collect();
    View::default().next(Arc::new(Image::default()), vec![HostedTopic { name: "t".into(), id: TOPIC, partitions }])
}

fn consumer(read_committed: bool) -> FetchRequester {
    FetchRequester::Consumer {
        leaseless_at: None,
        is_copy: false,
        is_node: false,
        nearer: Box::default(),
        has_rack: false,
        read_committed,
        authorization: ClientAuthorization::default(),
    }
}

/// Appends a record, unless another broker leads the partition.
fn append(partition: &Arc<Partition>) {
    let mut builder = BatchBuilder::new(Compression::None);
    builder.append(Timestamp(1), None, Some(b"value"), &[]);
    let bytes = builder.build();
    let batch = record::validate(&bytes, &partition.rules(Timestamp(1))).unwrap();
    let _ = partition.append(&[batch], Timestamp(1), &mut storage::AppendOutcomes::new());
}

/// Returns a request for the partitions with these indexes and offsets.
fn request(named: impl IntoIterator<Item = (i32, i64)>) -> FetchRequest<'static> {
    let partitions = named.into_iter().map(|(partition, fetch_offset)| FetchPartition {
        partition,
        fetch_offset,
        partition_max_bytes: 1000,
        ..Default::default()
    });
    let topic = FetchTopic { topic: "t", partitions: partitions.collect(), ..Default::default() };
    FetchRequest { topics: vec![topic].into(), ..Default::default() }
}

fn read(partitions: &mut FullFetchPartitions, sender: &FetchRequester) -> FullFetchRead {
    partitions.read(sender, &LIMITS, ReadMode::MayBlock).unwrap()
}

#[derive(Default)]
struct WokenFlag(AtomicBool);

impl Wake for WokenFlag {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::SeqCst);
    }
}

fn park(partitions: &FullFetchPartitions) -> Arc<WokenFlag> {
    let woken = Arc::new(WokenFlag::default());
    partitions.wake_on_change(&Context::from_waker(&Waker::from(Arc::clone(&woken))), false);
    woken
}

#[test]
fn a_fetch_reads_only_the_partitions_that_have_changed() {
    let all: Vec<_> = (0..5).map(|_| partition()).collect();
    let (view, sender, mut kept) = (view(&all), consumer(false), FullFetchPartitions::default());
    kept.begin(&view, VERSION, &request((0..5).map(|index| (index, 0))), &sender);
    assert_eq!(read(&mut kept, &sender).parts.len(), 0);
    kept.end();

    kept.begin(&view, VERSION, &request([3, 4, 0, 1, 2].map(|index| (index, 0))), &sender);
    assert_eq!(kept.unsettled, [0; 0], "another order changes nothing");
    let woken = park(&kept);
    assert!(!woken.0.load(Ordering::SeqCst));
    append(&all[0]);
    assert!(woken.0.load(Ordering::SeqCst));
    kept.take_changes();
    assert_eq!(kept.unsettled, [2]);
    assert!(read(&mut kept, &sender).totals.is_response_due(&LIMITS));
}

#[test]
fn a_change_between_the_read_and_the_wait_wakes_the_fetch() {
    let (all, sender, mut kept) = ([partition()], consumer(false), FullFetchPartitions::default());
    kept.begin(&view(&all), VERSION, &request([(0, 0)]), &sender);
    read(&mut kept, &sender);
    append(&all[0]);
    assert!(park(&kept).0.load(Ordering::SeqCst));
}

#[test]
fn repeated_and_unknown_partitions_leave_no_memory_behind() {
    let (all, sender, mut kept) = ([partition()], consumer(false), FullFetchPartitions::default());
    for index in [0, 9] {
        kept.begin(&view(&all), VERSION, &request([(index, 0); KEPT_ANYWAY + 1]), &sender);
        read(&mut kept, &sender);
        kept.end();
        assert_eq!((kept.watched.capacity(), kept.named.capacity()), (0, 0));
    }
    assert_eq!(Arc::weak_count(&all[0]), 0);
}

/// Changes one partition by chance.
fn change(all: &mut [Arc<Partition>], rng: &Rng, may_replace: bool) {
    let chosen = &mut all[rng.below(all.len() as u64) as usize];
    let (epoch, end) = (chosen.leader_epoch().0, chosen.reader().end().offset);
    match rng.below(12) {
        0 => lead_elsewhere(chosen, epoch + 1),
        1 | 2 => lead_alone(chosen, epoch + 1),
        3 => follow(chosen, &assignment(&[THIS, 2], &[THIS, 2], Some(THIS), epoch + 1)),
        4 | 5 => _ = fetched(chosen, 2, end.0, epoch),
        6 => _ = chosen.advance_start(chosen.high_watermark().offset, &chosen.retention()),
        7 if may_replace => _ = std::mem::replace(chosen, partition()).retire_to_move(),
        _ => append(chosen),
    }
}

#[test]
fn kept_results_are_those_of_a_new_read() {
    let (rng, mut all) = (Rng::seeded(31), (0..6).map(|_| partition()).collect::<Vec<_>>());
    let (mut kept, mut spared) = (FullFetchPartitions::default(), 0);
    for round in 0..3000 {
        change(&mut all, &rng, true);
        let (view, sender) = (view(&all), consumer(rng.below(20) == 0));
        // Mostly each partition at its end, with some that are unknown, repeated, behind or ahead.
        let named = (0..rng.below(9)).map(|at| if rng.below(8) == 0 { rng.below(7) } else { (round + at) % 6 });
        let request = request(named.map(|index| {
            let end = all.get(index as usize).map_or(0, |partition| partition.high_watermark().offset.0);
            (index as i32, if rng.below(8) == 0 { end + 1 - rng.below(4) as i64 } else { end })
        }));
        kept.begin(&view, VERSION, &request, &sender);
        spared += kept.named.len() - kept.unsettled.len();
        for _ in 0..2 {
            let mut new = FullFetchPartitions::default();
            new.begin(&view, VERSION, &request, &sender);
            let [got, wanted] = [&mut kept, &mut new].map(|partitions| {
                let result = read(partitions, &sender);
                (partitions.responses(&result).collect::<Vec<_>>(), result.totals.is_response_due(&LIMITS))
            });
            assert_eq!(got, wanted, "round {round}");
            // As while the fetch is parked.
            if rng.below(3) == 0 {
                change(&mut all, &rng, false);
            }
        }
        kept.end();
    }
    assert!(spared > 2000, "only {spared} reads were spared");
}
