//! Tests that a follower's log becomes equal to its leader's: in pieces of any size, with gaps, after truncations, and
//! with a crash after every operation of the disk.

use std::sync::Arc;

use host::sim::{CrashModel, PowerLossOutcome};
use host::{Disk, Rng, SimDisk};
use proptest::collection::vec;
use proptest::prelude::*;
use record::{Batch, BatchHeader, LeaderEpoch, Offset, ReplicatedBatches, Timestamp};

use crate::leader_epochs::LeaderEpochs;
use crate::producers::ProducerStates;
use crate::tests::support::*;
use crate::{AppendOutcomes, Log, LogDir};

/// A broker's log directory with one log.
struct TestReplica {
    sim: SimDisk,
    dir: Arc<LogDir>,
    log: Log,
}

impl TestReplica {
    /// Starts on the disk `sim` as a broker does, and opens or creates the log.
    fn start(sim: SimDisk) -> TestReplica {
        let dir = log_dir(&sim);
        let stop = dir.begin_session().unwrap();
        let log = match dir.has(NAME).unwrap() {
            true => Log::open(&dir, NAME, small(), stop).unwrap(),
            false => Log::create(&dir, NAME, TOPIC_ID, small()).unwrap(),
        };
        dir.recovery_is_complete().unwrap();
        TestReplica { sim, dir, log }
    }

    fn end(&self) -> Offset {
        self.log.reader().end().offset
    }

    fn take(&mut self, batches: &[u8]) {
        self.log.append_as_follower(&ReplicatedBatches::check(batches).unwrap(), NOW).unwrap();
    }

    fn batches(&self) -> Vec<ExpectedBatch> {
        read_all(&self.log.reader()).unwrap()
    }
}

fn header(batch: &ExpectedBatch) -> BatchHeader {
    *Batch::parse(&batch.bytes).unwrap().header()
}

/// Returns `count` batches of a compacted log that follow the offset `end`, some of them behind a gap.
fn compacted(rng: &Rng, mut end: i64, epoch: i32, count: u64) -> Vec<ExpectedBatch> {
    let next = |_| {
        let gap = match rng.below(40) {
            0 => 1 << 32,
            1..20 => 1 + rng.below(30) as i64,
            _ => 0,
        };
        let bytes = sequenced(rng.below(3) as i64, 0, rng.below(1000) as i32, 1 + rng.below(3) as usize);
        let batch = placed(&bytes, end + gap, LeaderEpoch(epoch));
        end = batch.next;
        batch
    };
    (0..count).map(next).collect()
}

/// The content of a follower's log after the first `ops` operations of the disk, and how much of it survives a power
/// failure.
#[derive(Clone)]
struct ReplicaState {
    ops: usize,
    batches: Vec<ExpectedBatch>,
    durable: usize,
}

/// Lets a follower copy batches, flush them and truncate its log for a new leader. Returns the disk and the state after
/// each step.
fn story(seed: u64) -> (SimDisk, Vec<ReplicaState>) {
    let rng = Rng::seeded(seed);
    let model = if seed.is_multiple_of(2) { CrashModel::Ext4 } else { CrashModel::Posix };
    let mut node = TestReplica::start(SimDisk::with_crash_model(model));
    node.dir.checkpoints().write_checkpoints().unwrap();
    let mut epoch = 0;
    let mut states = vec![ReplicaState { ops: node.sim.op_count(), batches: vec![], durable: 0 }];
    for _ in 0..10 {
        let ReplicaState { mut batches, mut durable, .. } = states.last().unwrap().clone();
        match rng.below(8) {
            0..5 => {
                let more = compacted(&rng, node.end().0, epoch, 1 + rng.below(6));
                node.take(&bytes_of(&more));
                batches.extend(more);
            }
            5 => {
                node.log.flush().unwrap();
                durable = batches.len();
            }
            6 => node.dir.checkpoints().write_checkpoints().unwrap(),
            _ => {
                let kept = batches.len() - rng.below(batches.len() as u64 / 2 + 1) as usize;
                let to = batches.get(kept).map_or(node.end().0, |batch| batch.base);
                node.log.truncate_to(Offset(to)).unwrap();
                batches.truncate(kept);
                (durable, epoch) = (durable.min(kept), epoch + 1);
            }
        }
        states.push(ReplicaState { ops: node.sim.op_count(), batches, durable });
    }
    (node.sim, states)
}

/// Starts on the disk `sim` after a crash and checks the log: it has at least the first `promised` batches of `wanted`
/// and at most all of them, with their producers and leader epochs, and it takes further batches.
fn check_recovered(sim: &SimDisk, wanted: &[ExpectedBatch], promised: usize, what: &str) -> usize {
    let mut node = TestReplica::start(sim.clone());
    let found = node.batches();
    assert_eq!(node.log.damage(), [], "{what}");
    assert!(found.len() >= promised, "{what}: {} of {promised} batches", found.len());
    assert!(wanted.starts_with(&found), "{what}: other batches");
    let end = node.end().0;
    let next = wanted.get(found.len()).map_or(end, |batch| batch.base);
    assert!((found.last().map_or(0, |batch| batch.next)..=next).contains(&end), "{what}: ends at {end}");
    assert_state(&node.log, &found, what);
    let more = placed(&sequenced(1, 0, 0, 2), end + 2, LeaderEpoch(99));
    node.take(&more.bytes);
    assert_eq!(node.batches().last(), Some(&more), "{what}");
    found.len()
}

/// Checks that the producers and the leader epochs of a log are those of its batches.
fn assert_state(log: &Log, batches: &[ExpectedBatch], what: &str) {
    let (mut producers, mut epochs) = (ProducerStates::default(), LeaderEpochs::default());
    for header in batches.iter().map(header) {
        producers.update(&header, header.base_offset);
        epochs.assign(header.partition_leader_epoch, header.base_offset);
    }
    assert_eq!(log.producers(), &producers, "{what}");
    let end = log.reader().end().offset;
    for epoch in (-1..20).map(LeaderEpoch) {
        assert_eq!(log.end_of_epoch(epoch), epochs.end_of(epoch, end), "{what}: epoch {epoch}");
    }
}

/// Returns some of the ways in which a power failure may lose writes, each as a whole.
fn subsets(sim: &SimDisk, seed: usize) -> [PowerLossOutcome; 4] {
    let pending = sim.pending_count().max(1);
    [
        PowerLossOutcome::None,
        PowerLossOutcome::All,
        PowerLossOutcome::AllBut(seed % pending),
        PowerLossOutcome::Only(seed % pending),
    ]
}

#[test(long)]
fn no_crash_costs_a_follower_more_than_what_was_not_durable() {
    for seed in 0..testkit::slice_or_full(2, 30) {
        let (sim, states) = story(seed);
        for (ops, crashed) in sim.crash_points().enumerate().skip(states[0].ops) {
            let next = states.partition_point(|state| state.ops <= ops);
            let (before, after) = (&states[next - 1], states.get(next).unwrap_or(&states[next - 1]));
            let longer = if after.batches.len() > before.batches.len() { after } else { before };
            let kept = before.batches.len().min(after.batches.len());
            let what = |crash: &str| format!("{crash} after {ops} operations, seed {seed}");
            check_recovered(&crashed.fork_after_process_crash(), &longer.batches, kept, &what("killed"));
            let durable = before.durable.min(after.durable);
            for subset in subsets(&crashed, ops) {
                let cut = crashed.power_failure(subset);
                let again = cut.fork_after_process_crash();
                let found = check_recovered(&again, &longer.batches, durable, &what(&format!("{subset:?}")));
                drop(TestReplica::start(cut.clone()));
                let second = cut.power_failure(PowerLossOutcome::None);
                let left = check_recovered(&second, &longer.batches, found, &what(&format!("twice, {subset:?}")));
                assert_eq!(left, found);
            }
        }
    }
}

/// An event in the life of a leader and its follower.
#[derive(Clone, Debug)]
enum Event {
    /// The leader appends batches of this many producers.
    Produce(usize),
    /// The leader's log gets a gap of this many offsets.
    Compact(i64),
    /// The follower fetches this many bytes, or one batch if that is larger.
    Copy(u32),
    Flush,
    /// The process of the follower dies.
    Kill,
    /// The machine of the follower loses power.
    PowerFailure(usize),
    /// The follower leads for a while and appends this many batches, which nobody copies. Then the old leader is back.
    Diverge(usize),
    /// Records below the given percentage of the leader's log are deleted.
    Delete(i64),
}

fn any_event() -> impl Strategy<Value = Event> {
    prop_oneof![
        4 => (1..6usize).prop_map(Event::Produce),
        1 => prop_oneof![1..50i64, Just(1 << 33)].prop_map(Event::Compact),
        6 => (0..900u32).prop_map(Event::Copy),
        1 => Just(Event::Flush),
        1 => Just(Event::Kill),
        1 => any::<usize>().prop_map(Event::PowerFailure),
        1 => (1..8usize).prop_map(Event::Diverge),
    ]
}

/// A leader and its follower. Every change of the leader begins a new leader epoch.
struct LeaderAndFollower {
    leader: TestReplica,
    follower: TestReplica,
    epoch: i32,
    /// The number of batches that the leader has appended.
    produced: i32,
    /// `true` if records of the leader were deleted. Both logs may then have begun other segments, and a follower that
    /// restarted above its end knows only what came after.
    has_deleted: bool,
}

impl LeaderAndFollower {
    fn new() -> LeaderAndFollower {
        let node = || TestReplica::start(SimDisk::with_crash_model(CrashModel::Posix));
        LeaderAndFollower { leader: node(), follower: node(), epoch: 0, produced: 0, has_deleted: false }
    }

    fn happens(&mut self, event: &Event) {
        match *event {
            Event::Produce(count) => self.produce(count),
            Event::Compact(gap) => {
                let batch =
                    placed(&sequenced(7, 0, self.produced, 1), self.leader.end().0 + gap, LeaderEpoch(self.epoch));
                self.leader.take(&batch.bytes);
                self.produced += 1;
            }
            Event::Copy(max_bytes) => self.copy(max_bytes),
            Event::Flush => {
                self.follower.log.flush().unwrap();
                self.follower.dir.checkpoints().write_checkpoints().unwrap();
            }
            Event::Kill => self.follower = TestReplica::start(self.follower.sim.fork_after_process_crash()),
            Event::PowerFailure(seed) => {
                let subset = subsets(&self.follower.sim, seed / 4)[seed % 4];
                self.follower = TestReplica::start(self.follower.sim.power_failure(subset));
            }
            Event::Diverge(count) => {
                let own: Vec<_> = (0..count).map(|index| sequenced(9, self.epoch as i16, index as i32, 1)).collect();
                lead(&mut self.follower.log, &own, self.epoch + 1);
                self.epoch += 2;
                self.produce(1);
            }
            Event::Delete(percent) => {
                let (start, end) = (self.leader.log.reader().log_start_offset(), self.leader.end());
                drop(self.leader.log.advance_start(start + (end - start) * percent / 100).unwrap());
                self.has_deleted = true;
            }
        }
    }

    fn produce(&mut self, count: usize) {
        let sequences = self.produced..self.produced + count as i32;
        let batches: Vec<_> = sequences.map(|index| sequenced(7, 0, index, 1)).collect();
        lead(&mut self.leader.log, &batches, self.epoch);
        self.produced += count as i32;
    }

    /// Truncates the follower's log to where it agrees with the leader's (KIP-279), then fetches once.
    fn copy(&mut self, max_bytes: u32) {
        let (leader, follower) = (&self.leader.log, &mut self.follower.log);
        while let Some(to) = diverges_at(leader, follower) {
            follower.truncate_to(to).unwrap();
        }
        let (start, from) = (leader.reader().log_start_offset(), follower.reader().end().offset);
        if from < start {
            follower.truncate_fully_and_start_at(start).unwrap();
        } else {
            follower.expire_to(start).unwrap();
        }
        let (from, upper) = (from.max(start), leader.reader().end());
        let options = ReadOptions { max_bytes, ..ReadOptions::up_to(upper) };
        let mut bytes = Vec::new();
        if let Some(slice) = leader.reader().read(from, options).unwrap() {
            slice.read_into(&mut bytes).unwrap();
        }
        self.follower.take(&bytes);
    }

    /// Lets the follower copy the rest, and compares the logs.
    fn assert_becomes_equal(&mut self) {
        self.copy(0);
        while self.follower.end() < self.leader.end() {
            self.copy(700);
        }
        let (leader, follower) = (&self.leader.log, &self.follower.log);
        let batches = self.leader.batches();
        assert_eq!(self.follower.batches(), batches);
        assert_eq!(follower.reader().log_start_offset(), leader.reader().log_start_offset());
        for time in (0..20).map(|time| Timestamp(NOW.0 - 10 + time)) {
            let found = |log: &Log| log.reader().offset_for_timestamp(time, log.reader().end().offset).unwrap();
            assert_eq!(found(follower), found(leader));
        }
        let largest = |log: &Log| log.reader().max_timestamp(log.reader().end().offset).unwrap();
        assert_eq!(largest(follower), largest(leader));
        let (ours, theirs) = (segments(&self.follower), segments(&self.leader));
        for (name, bytes) in &ours {
            let shared = theirs.iter().find(|other| other.0 == *name);
            assert!(shared.is_none_or(|(_, other)| bytes.starts_with(other) || other.starts_with(bytes)), "{name:?}");
        }
        if self.has_deleted {
            return;
        }
        assert!(ours == theirs, "segments differ");
        assert_eq!(follower.producers(), leader.producers());
        for epoch in (-1..=self.epoch + 1).map(LeaderEpoch) {
            assert_eq!(follower.end_of_epoch(epoch), leader.end_of_epoch(epoch), "epoch {epoch}");
        }
        for batch in batches {
            let position = |log: &Log| log.reader().position_of(Offset(batch.base), ReadMode::MayBlock).unwrap();
            assert_eq!(position(follower), position(leader));
        }
    }
}

fn lead(log: &mut Log, batches: &[Vec<u8>], epoch: i32) {
    let produced: Vec<_> = batches.iter().map(|bytes| produced(bytes)).collect();
    let mut outcomes = AppendOutcomes::new();
    log.append(&produced, LeaderEpoch(epoch), NOW, &mut outcomes).unwrap();
    assert!(outcomes.iter().all(|outcome| matches!(outcome, crate::AppendOutcome::Appended { .. })), "{outcomes:?}");
}

/// Returns the offset to which a follower truncates its log next, or `None` if the log agrees with that of the leader.
fn diverges_at(leader: &Log, follower: &Log) -> Option<Offset> {
    let (latest, end) = (follower.latest_epoch(), follower.reader().end().offset);
    let (epoch, leaders_end) = leader.end_of_epoch(latest)?;
    if epoch == latest && leaders_end >= end {
        return None;
    }
    let (_, own_end) = follower.end_of_epoch(epoch)?;
    Some(own_end.min(leaders_end)).filter(|to| *to < end)
}

/// Returns the name and the content of each segment of a log that has batches. A truncation may leave an empty one in
/// front of a large gap.
fn segments(node: &TestReplica) -> Vec<(std::path::PathBuf, Vec<u8>)> {
    let disk = Disk::sim(node.sim.clone());
    let end = node.log.reader().end();
    let read = |path: std::path::PathBuf| {
        let mut bytes = disk.read(&path).unwrap();
        let is_active = path.file_stem().unwrap().to_str().unwrap().parse() == Ok(end.segment.0);
        bytes.truncate(if is_active { end.position as usize } else { bytes.len() });
        (path, bytes)
    };
    files(&node.sim, ".log").into_iter().map(read).filter(|(_, bytes)| !bytes.is_empty()).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::slice_or_full(40, 400)))]

    #[test(long)]
    fn a_follower_ends_up_with_the_segments_and_the_state_of_its_leader(events in vec(any_event(), 1..60)) {
        let mut pair = LeaderAndFollower::new();
        events.iter().for_each(|event| pair.happens(event));
        pair.assert_becomes_equal();
    }

    #[test(long)]
    fn a_follower_follows_the_start_of_its_leaders_log(
        events in vec(prop_oneof![5 => any_event(), 1 => (0..=100i64).prop_map(Event::Delete)], 1..60),
    ) {
        let mut pair = LeaderAndFollower::new();
        events.iter().for_each(|event| pair.happens(event));
        pair.assert_becomes_equal();
    }
}
