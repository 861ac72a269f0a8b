//! Tests the share coordinator: its checks, its records, and its ranges against a model by offset.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use metadata::records::{PartitionRecord, TopicRecord};
use metadata::{Image, LogEnd};
use proptest::collection::vec;
use proptest::prelude::*;
use record::{LeaderEpoch, Offset, PartitionIndex, Timestamp, Uuid};
use wire::ErrorCode;

use super::DeliveryState::{Acknowledged, Archived, Archiving, Available};
use super::*;
use crate::records::EncodedRecord;
use crate::{CoordinatorStateMachine, CoordinatorStep, Now, StoredRecord as _};

/// The topic and the time of [`KAFKAS_RECORDS`].
const TOPIC: Uuid = Uuid(0x8aac_2ef3_6a92_420b_b857_8ddd_155c_35fa_u128.to_be_bytes());
const NOW: Timestamp = Timestamp(0x1a2_b34b_6e44);

/// The keys and values that Apache Kafka 4.3.1 wrote for an initialization, a read, a write and a deletion.
const KAFKAS_RECORDS: [(&str, Option<&str>); 4] = [
    (
        "00000001678aac2ef36a92420bb8578ddd155c35fa00000000",
        Some("00000000000000000003000000000000000000000007000001a2b34b6e44000001a2b34b6e440101000400000000"),
    ),
    (
        "00010001678aac2ef36a92420bb8578ddd155c35fa00000000",
        Some("0000000000000000000500000000000000070101000400000000"),
    ),
    (
        "00010001678aac2ef36a92420bb8578ddd155c35fa00000000",
        Some(
            "00000000000000000005000000000000000a03000000000000000a000000000000000b000002\
             00000000000000000c000000000000000e0400050001000400000003",
        ),
    ),
    ("00000001678aac2ef36a92420bb8578ddd155c35fa00000000", None),
];

/// A shard with its log, in a cluster with one topic of two partitions.
struct Fixture {
    states: ShareStates,
    settings: Arc<Settings>,
    image: Image,
    log: Vec<EncodedRecord>,
}

fn given(updates_per_snapshot: u32) -> Fixture {
    let partition =
        |index| PartitionRecord { topic_id: TOPIC, partition_id: PartitionIndex(index), ..Default::default() }.into();
    let records = [TopicRecord { name: "t".into(), topic_id: TOPIC }.into(), partition(0), partition(1)];
    let image = Image::restore(Uuid::ZERO, LogEnd::START, &records).unwrap();
    let settings = Arc::new(Settings { updates_per_snapshot, ..Settings::default() });
    Fixture { states: ShareStates::create(Arc::clone(&settings)), settings, image, log: Vec::new() }
}

impl Fixture {
    fn step<T>(&mut self, work: impl FnOnce(&mut ShareStates, &mut ShareStateStep<'_>) -> T) -> T {
        let now = Now { wall: NOW, monotonic: Duration::ZERO };
        let mut step = CoordinatorStep::new(now, &self.image, Uuid::ZERO);
        let value = work(&mut self.states, &mut step);
        self.log.extend(step.records().iter().map(ShareStateRecord::encode));
        value
    }

    fn run(&mut self, partition: i32, operation: StateOperation) -> Result<StateOutcome, ErrorCode> {
        let log_end = Offset(self.log.len() as i64);
        self.step(|states, step| states.run(step, &key(partition), &operation, log_end)).map_err(|error| error.code)
    }

    fn initialize(&mut self, partition: i32, state_epoch: i32) -> Result<StateOutcome, ErrorCode> {
        self.run(partition, StateOperation::Initialize { state_epoch, start: None, seen: None })
    }

    fn read(&mut self, partition: i32, leader_epoch: i32) -> Result<StoredState, ErrorCode> {
        match self.run(partition, StateOperation::Read(LeaderEpoch(leader_epoch)))? {
            StateOutcome::State(state) => Ok(state),
            other => panic!("{other:?}"),
        }
    }

    fn restart(&mut self) {
        self.states = ShareStates::create(Arc::clone(&self.settings));
        for EncodedRecord { key, value } in &self.log {
            ShareStateRecord::decode(key, value.as_deref()).unwrap().inspect(|record| self.states.replay(record));
        }
        self.step(|states, step| states.loaded(step));
    }

    fn prune(&mut self) {
        let start = self.log.len();
        if self.step(|states, step| states.snapshot_all(step)).is_ok() {
            self.log.drain(..start);
        }
    }
}

fn key(partition: i32) -> SharePartitionKey {
    SharePartitionKey { group: "g".into(), topic: TOPIC, partition: PartitionIndex(partition) }
}

fn batch(first: i64, last: i64, state: DeliveryState, delivery_count: i16) -> StateBatch {
    StateBatch { first: Offset(first), last: Offset(last), state, delivery_count }
}

fn write((state_epoch, leader_epoch): (i32, i32), start: i64, batches: &[StateBatch]) -> StateOperation {
    StateOperation::Write(StateUpdate {
        state_epoch,
        leader_epoch: LeaderEpoch(leader_epoch),
        start: decode_offset(start),
        delivery_complete_count: 3,
        batches: batches.to_vec(),
        log_epoch: LeaderEpoch::NONE,
    })
}

fn stored(state_epoch: i32, start: Option<Offset>, batches: Vec<StateBatch>) -> StoredState {
    StoredState { state_epoch, start, batches, log_epoch: LeaderEpoch::NONE }
}

#[test]
fn the_log_epoch_outlasts_reads_and_late_writes_but_not_a_write_without_one() {
    for updates_per_snapshot in [0, 500] {
        let mut shard = given(updates_per_snapshot);
        shard.run(0, StateOperation::Initialize { state_epoch: 1, start: Some(Offset(0)), seen: None }).unwrap();
        for (leader_epoch, (written, expected)) in (1..).zip([(4, 4), (3, 4), (-1, -1)]) {
            let StateOperation::Write(update) = write((1, -1), 5, &[]) else { unreachable!() };
            shard.run(0, StateOperation::Write(StateUpdate { log_epoch: LeaderEpoch(written), ..update })).unwrap();
            shard.read(0, leader_epoch).unwrap();
            shard.restart();
            assert_eq!(shard.read(0, leader_epoch).unwrap().log_epoch, LeaderEpoch(expected));
        }
    }
}

#[test]
fn the_records_are_those_of_apache_kafka_byte_for_byte() {
    let mut shard = given(500);
    let batches = [batch(10, 11, Available, 2), batch(12, 14, Archived, 5)];
    shard.run(0, StateOperation::Initialize { state_epoch: 3, start: Some(Offset(7)), seen: None }).unwrap();
    shard.read(0, 5).unwrap();
    shard.run(0, write((3, 5), 10, &batches)).unwrap();
    shard.restart();
    assert_eq!(shard.read(0, 5), Ok(stored(3, Some(Offset(10)), batches.into())));
    shard.run(0, StateOperation::Delete { seen: None }).unwrap();
    let bytes = |hex: &str| (0..hex.len() / 2).map(|at| u8::from_str_radix(&hex[2 * at..][..2], 16).unwrap()).collect();
    assert_eq!(
        shard.log,
        KAFKAS_RECORDS.map(|(key, value)| EncodedRecord { key: bytes(key), value: value.map(bytes) })
    );
}

#[test]
fn a_key_has_kafkas_text_and_its_group_may_contain_colons() {
    let key = SharePartitionKey { group: "a:b".into(), ..key(12) };
    assert_eq!(key.to_string(), "a:b:iqwu82qSQgu4V43dFVw1-g:12");
    assert_eq!(SharePartitionKey::parse(&key.to_string()), Some(key));
    for text in ["", "g", "g:1", "g:short:1", " :BwcHBwcHBwcHBwcHBwcHBw:1", "g:BwcHBwcHBwcHBwcHBwcHBw:x"] {
        assert_eq!(SharePartitionKey::parse(text), None, "{text}");
    }
}

#[test]
fn a_read_fences_earlier_leaders_also_at_the_next_coordinator() {
    let mut shard = given(500);
    shard.initialize(0, 4).unwrap();
    shard.read(0, 2).unwrap();
    shard.read(0, 2).unwrap();
    assert_eq!(shard.log.len(), 2, "a known epoch is not written again");
    shard.prune();
    shard.restart();
    assert_eq!(shard.read(0, 1), Err(ErrorCode::FENCED_LEADER_EPOCH));
    assert_eq!(shard.run(0, write((4, 1), 0, &[])), Err(ErrorCode::FENCED_LEADER_EPOCH));
    assert_eq!(shard.run(0, write((3, 2), 0, &[])), Err(ErrorCode::FENCED_STATE_EPOCH));
    assert_eq!(shard.run(0, write((5, 2), 0, &[])), Err(ErrorCode::FENCED_STATE_EPOCH), "of a deleted group");
    assert_eq!(shard.initialize(0, 3), Err(ErrorCode::FENCED_STATE_EPOCH));
    assert_eq!(shard.log.len(), 1, "a refused operation writes nothing");
    shard.run(0, write((-1, -1), 9, &[batch(9, 9, Archived, 1)])).unwrap();

    shard.initialize(0, 5).unwrap();
    assert_eq!(shard.read(0, 1), Err(ErrorCode::FENCED_LEADER_EPOCH), "an initialization keeps the fence");
    assert_eq!(shard.read(0, 2), Ok(stored(5, None, Vec::new())));
}

#[test]
fn a_late_write_does_not_lower_the_start_but_a_new_leader_may() {
    let mut shard = given(500);
    shard.initialize(0, 1).unwrap();
    shard.read(0, 1).unwrap();
    shard.run(0, write((1, 1), 20, &[])).unwrap();
    shard.run(0, write((1, 1), 10, &[batch(15, 25, Acknowledged, 1)])).unwrap();
    shard.restart();
    let state = shard.read(0, 2).unwrap();
    assert_eq!((state.start, state.batches), (Some(Offset(20)), vec![batch(20, 25, Acknowledged, 1)]));
    shard.run(0, write((1, 2), 5, &[])).unwrap();
    assert_eq!(shard.read(0, 2).unwrap().start, Some(Offset(5)));
}

#[test]
fn state_goes_only_when_somebody_deletes_it_or_its_topic() {
    let mut shard = given(500);
    (0..2).for_each(|partition| _ = shard.initialize(partition, 1).unwrap());
    shard.image = Image::new(Uuid::ZERO);
    shard.restart();
    shard.prune();
    shard.step(|states, step| states.topics_deleted(step, &[("t".into(), Uuid([8; 16]))]));
    assert_eq!(shard.states.counts().0, 2, "metadata that lacks the topic removes nothing");

    shard.run(0, StateOperation::Delete { seen: None }).unwrap();
    assert_eq!(shard.run(0, StateOperation::Delete { seen: None }), Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));
    shard.restart();
    assert_eq!(shard.states.counts().0, 1);
    shard.step(|states, step| states.topics_deleted(step, &[("t".into(), TOPIC)]));
    shard.restart();
    assert_eq!(shard.states.counts().0, 0);
}

#[test]
fn a_log_with_a_record_of_a_later_version_is_not_pruned() {
    let mut shard = given(500);
    (0..2).for_each(|partition| _ = shard.initialize(partition, 1).unwrap());
    shard.log[0].value.as_mut().unwrap()[1] = 9;
    shard.restart();
    shard.read(1, 1).unwrap();
    shard.prune();
    assert_eq!(shard.log.len(), 3);
}

#[test]
fn the_bytes_written_for_each_write_do_not_grow_with_the_stored_ranges() {
    let mut shard = given(10);
    shard.initialize(0, 1).unwrap();
    let writes = 2_000;
    for at in 0..writes {
        shard.run(0, write((1, 0), 0, &[batch(2 * at + 1, 2 * at + 1, Acknowledged, 1)])).unwrap();
    }
    let bytes: usize = shard.log.iter().map(|record| record.value.as_ref().unwrap().len()).sum();
    assert!(bytes < 150 * writes as usize, "{bytes}");
    let mut shard = given(2);
    shard.initialize(0, 1).unwrap();
    (0..6).for_each(|start| _ = shard.run(0, write((1, 0), start, &[])).unwrap());
    assert_eq!(shard.log.iter().map(|record| record.key[1]).collect::<Vec<_>>(), [0, 1, 1, 0, 1, 1, 0]);
}

#[test]
fn only_writes_in_the_same_epochs_are_combined() {
    let all =
        [write((1, 1), 0, &[]), write((1, 1), -1, &[]), write((1, 2), 0, &[]), StateOperation::Delete { seen: None }];
    let counts = [0, 2, 3].map(|from| StateOperation::combine(all[from..].iter()).unwrap().1);
    assert_eq!(counts, [2, 1, 1]);
}

/// The start offset and the highest count and state of each offset from there on.
#[derive(Clone, Default)]
struct Model(Option<Offset>, BTreeMap<i64, (i16, DeliveryState)>);

impl Model {
    fn write(&mut self, start: i64, batches: &[StateBatch]) {
        self.0 = self.0.max(decode_offset(start));
        for batch in batches {
            for offset in batch.first.0..=batch.last.0 {
                let progress = (batch.delivery_count, batch.state);
                self.1.entry(offset).and_modify(|known| *known = progress.max(*known)).or_insert(progress);
            }
        }
        self.1.retain(|offset, _| *offset >= self.0.map_or(0, |start| start.0));
    }

    fn stored(&self) -> StoredState {
        let mut batches: Vec<StateBatch> = Vec::new();
        for (&offset, &(count, state)) in &self.1 {
            match batches.last_mut() {
                Some(last) if (last.last.0 + 1, last.delivery_count, last.state) == (offset, count, state) => {
                    last.last.0 = offset;
                }
                _ => batches.push(batch(offset, offset, state, count)),
            }
        }
        stored(1, self.0, batches)
    }
}

/// Returns a start offset and ranges, of which some are empty or begin below 0.
fn change() -> impl Strategy<Value = (i64, Vec<StateBatch>)> {
    let state = prop::sample::select(vec![Available, Acknowledged, Archiving, Archived]);
    let range = (-3..60_i64, -2..12_i64, state, 1..4_i16);
    let range = range.prop_map(|(first, more, state, count)| batch(first, first + more, state, count));
    (prop_oneof![3 => Just(-1), 1 => 0..30_i64], vec(range, 0..4))
}

proptest! {
    #[test]
    fn the_state_equals_a_model_by_offset_through_snapshots_pruning_and_restarts(
        steps in vec((0..2_i32, vec(change(), 1..3), 0..8_u8), 1..25),
    ) {
        let (mut shard, mut models) = (given(3), [Model::default(), Model::default()]);
        (0..2).for_each(|partition| _ = shard.initialize(partition, 1).unwrap());
        for (partition, changes, then) in steps {
            changes.iter().for_each(|(start, batches)| models[partition as usize].write(*start, batches));
            let writes: Vec<_> = changes.iter().map(|(start, batches)| write((1, 0), *start, batches)).collect();
            match then % 2 {
                0 => writes.into_iter().for_each(|write| _ = shard.run(partition, write).unwrap()),
                _ => _ = shard.run(partition, StateOperation::combine(writes.iter()).unwrap().0).unwrap(),
            }
            match then / 2 {
                0 => shard.prune(),
                1 => shard.restart(),
                _ => {}
            }
            for (partition, model) in (0..).zip(&models) {
                prop_assert_eq!(shard.read(partition, 0), Ok(model.stored()));
            }
        }
    }

    #[test]
    fn changed_bytes_and_extreme_offsets_cause_no_panic(at in 0..80_usize, byte in any::<u8>()) {
        let mut shard = given(500);
        shard.initialize(0, 1).unwrap();
        shard.run(0, write((1, 0), 0, &[batch(i64::MIN, i64::MAX, Archived, i16::MIN)])).unwrap();
        shard.run(0, write((1, 0), i64::MAX, &[batch(i64::MAX, i64::MAX, Archived, 1)])).unwrap();
        for value in shard.log.iter_mut().filter_map(|record| record.value.as_mut()?.get_mut(at)) {
            *value = byte;
        }
        shard.restart();
        shard.prune();
    }
}

#[test]
fn a_late_initialization_or_deletion_changes_nothing() {
    let initialize = |seen| StateOperation::Initialize { state_epoch: 1, start: Some(Offset(0)), seen };
    let delete = |seen| StateOperation::Delete { seen };
    let log_end = |shard: &mut Fixture| match shard.run(0, StateOperation::Summary) {
        Ok(StateOutcome::Summary { log_end, .. }) => log_end,
        other => panic!("{other:?}"),
    };
    let mut shard = given(500);
    let empty = log_end(&mut shard);
    shard.initialize(1, 1).unwrap();
    shard.run(0, initialize(empty)).unwrap();
    assert_eq!(shard.run(0, initialize(empty)), Err(ErrorCode::COORDINATOR_NOT_AVAILABLE));

    let initialized = log_end(&mut shard);
    shard.run(0, delete(initialized)).unwrap();
    assert_eq!(shard.run(0, initialize(initialized)), Err(ErrorCode::COORDINATOR_NOT_AVAILABLE));

    shard.initialize(0, 1).unwrap();
    shard.restart();
    assert_eq!(shard.run(0, delete(initialized)), Err(ErrorCode::COORDINATOR_NOT_AVAILABLE));
    assert!(shard.read(0, 0).is_ok());
}
