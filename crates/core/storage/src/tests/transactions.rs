//! Tests that consumers of committed records see exactly those of committed transactions: with any order of
//! transactions, after a restart or a crash, and on followers.

mod aborted_indexes;
mod journal;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use host::SimDisk;
use host::sim::PowerLossOutcome;
use proptest::prelude::*;
use record::{Offset, ProducerEpoch, ProducerId, ReplicatedBatches, Timestamp, TransactionMarker, TransactionResult};

use super::support::*;
use crate::producers::SequenceError;
use crate::{
    AppendOutcome, EndTransactionError, LastShutdown, Log, LogConfig, LogReader, SeenLogEnd, StaleMarkerError,
    TransactionEnd,
};

pub(crate) fn transactional(id: i64, sequence: i32) -> Vec<u8> {
    let mut builder = record::BatchBuilder::new(record::Compression::None);
    builder.producer(ProducerId(id), ProducerEpoch(0), sequence).transactional(true);
    builder.append(NOW, Some(b"key"), Some(&[7; 40]), &[]);
    builder.build()
}

pub(crate) fn end(id: i64, result: TransactionResult) -> TransactionEnd {
    let marker = TransactionMarker { result, coordinator_epoch: 3 };
    TransactionEnd {
        producer_id: ProducerId(id),
        producer_epoch: ProducerEpoch(0),
        marker,
        has_own_epoch: false,
        base_timestamp: Timestamp::NONE,
        seen_end: None,
    }
}

/// Lets a producer begin a transaction, as the broker does after it has asked the coordinator.
pub(crate) fn verify_transaction(log: &mut Log, id: i64, sequence: i32) {
    let id = ProducerId(id);
    if let Some(guard) = log.begin_verification(id, ProducerEpoch(0), sequence, NOW).unwrap() {
        log.confirm_verification(id, guard);
    }
}

/// Returns the base offsets of the batches that a consumer of committed records gets, and the last stable offset. Reads
/// a few batches at a time, as a consumer does.
pub(crate) fn committed(reader: &LogReader) -> (Vec<i64>, i64) {
    let (mut seen, stable) = (Vec::new(), reader.last_stable(reader.end()));
    let mut from = reader.log_start_offset();
    loop {
        let options = ReadOptions { max_bytes: 400, ..ReadOptions::up_to(stable) };
        let Some((slice, mut aborted)) = reader.read_committed(from, options).unwrap() else {
            return (seen, stable.offset.0);
        };
        aborted.sort_by_key(|aborted| aborted.first_offset);
        let (mut aborted, mut skipped) = (VecDeque::from(aborted), BTreeSet::new());
        let mut bytes = Vec::new();
        slice.read_into(&mut bytes).unwrap();
        for batch in record::batches(&bytes) {
            let batch = batch.unwrap();
            let header = batch.header();
            while aborted.front().is_some_and(|aborted| aborted.first_offset <= header.last_offset()) {
                skipped.extend(aborted.pop_front().map(|aborted| aborted.producer_id));
            }
            match TransactionMarker::read(&batch) {
                Some(_) => _ = skipped.remove(&header.producer_id),
                None if header.attributes.is_transactional() && skipped.contains(&header.producer_id) => {}
                None => seen.push(header.base_offset.0),
            }
            from = header.next_offset();
        }
    }
}

/// One step of a test: a producer writes in its transaction, ends it, or writes outside of one.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Action {
    Write(i64),
    End(i64, TransactionResult),
    Plain,
}

pub(crate) fn action() -> impl Strategy<Value = Action> {
    let result = prop_oneof![Just(TransactionResult::Commit), Just(TransactionResult::Abort)];
    prop_oneof![
        4 => (1..5_i64).prop_map(Action::Write),
        2 => (1..5_i64, result).prop_map(|(id, result)| Action::End(id, result)),
        1 => Just(Action::Plain),
    ]
}

/// The batches that consumers of committed records should get.
#[derive(Default)]
pub(crate) struct TransactionModel {
    next: i64,
    sequences: BTreeMap<i64, i32>,
    open: BTreeMap<i64, Vec<i64>>,
    visible: BTreeSet<i64>,
}

impl TransactionModel {
    pub(crate) fn run(&mut self, log: &mut Log, action: Action) {
        match action {
            Action::Write(id) => {
                let sequence = self.sequences.entry(id).or_default();
                verify_transaction(log, id, *sequence);
                assert_eq!(append(log, &[transactional(id, *sequence)]).0, self.next);
                *sequence += 1;
                self.open.entry(id).or_default().push(self.next);
            }
            Action::End(id, result) => {
                assert_eq!(log.end_transaction(&end(id, result), EPOCH, NOW).unwrap().0, self.next);
                let written = self.open.remove(&id).unwrap_or_default();
                if result == TransactionResult::Commit {
                    self.visible.extend(written);
                }
            }
            Action::Plain => {
                append(log, &[batch(record::Compression::None, &[NOW.0], 30)]);
                self.visible.insert(self.next);
            }
        }
        self.next += 1;
    }

    pub(crate) fn expected(&self) -> (Vec<i64>, i64) {
        let stable = self.open.values().flatten().min().copied().unwrap_or(self.next);
        (self.visible.range(..stable).copied().collect(), stable)
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::slice_or_full(10, 60)))]

    #[test(long)]
    fn consumers_get_committed_records_only(actions in prop::collection::vec(action(), 1..80), flushed in 0..80_usize) {
        let sim = SimDisk::new();
        let (mut log, mut model) = (create(&sim, small()), TransactionModel::default());
        for (index, action) in actions.iter().enumerate() {
            model.run(&mut log, *action);
            prop_assert_eq!(committed(&log.reader()), model.expected());
            if index == flushed {
                log.flush().unwrap();
            }
        }
        // A follower copies the batches byte for byte.
        let mut follower = create(&SimDisk::new(), small());
        let bytes = bytes_of(&read_all(&log.reader()).unwrap());
        follower.append_as_follower(&ReplicatedBatches::check(&bytes).unwrap(), NOW).unwrap();
        prop_assert_eq!(committed(&follower.reader()), model.expected());
        let killed = open(&sim.fork_after_process_crash(), small(), LastShutdown::ProcessCrash);
        prop_assert_eq!(committed(&killed.reader()), model.expected());
        log.flush().unwrap();
        let recovered = open(&sim.power_failure(PowerLossOutcome::None), small(), LastShutdown::PowerFailure);
        prop_assert_eq!(committed(&recovered.reader()), model.expected());
        log.close().unwrap();
        prop_assert_eq!(committed(&open(&sim, small(), LastShutdown::Clean).reader()), model.expected());
    }
}

/// The index has entries for the first batches of this log only.
#[test]
fn a_read_lists_no_aborted_transaction_far_behind_its_records() {
    let mut log = create(&SimDisk::new(), LogConfig { index_interval_bytes: 1, ..LogConfig::default() });
    let mut model = TransactionModel::default();
    for _ in 0..14 {
        model.run(&mut log, Action::Write(1));
        model.run(&mut log, Action::End(1, TransactionResult::Abort));
    }
    let reader = log.reader();
    for from in (0..28).step_by(2).map(record::Offset) {
        let one_batch = ReadOptions { max_bytes: 1, ..ReadOptions::up_to(reader.last_stable(reader.end())) };
        let (_, aborted) = reader.read_committed(from, one_batch).unwrap().unwrap();
        assert_eq!(aborted.iter().map(|aborted| aborted.first_offset).collect::<Vec<_>>(), [from]);
    }
}

#[test]
fn a_truncation_opens_transactions_again() {
    let sim = SimDisk::new();
    let (mut log, mut model) = (create(&sim, small()), TransactionModel::default());
    for action in [Action::Write(1), Action::Write(2), Action::End(1, TransactionResult::Abort), Action::Write(2)] {
        model.run(&mut log, action);
    }
    let before = model.expected();
    log.end_transaction(&end(2, TransactionResult::Abort), EPOCH, NOW).unwrap();
    assert_eq!(committed(&log.reader()), (vec![], 5));
    log.truncate_to(Offset(4)).unwrap();
    assert_eq!(committed(&log.reader()), before);
    log.end_transaction(&end(2, TransactionResult::Commit), EPOCH, NOW).unwrap();
    assert_eq!(committed(&log.reader()), (vec![1, 3], 5));
}

/// KAFKA-14402: a batch that arrives after the end of its transaction would open one that nobody ends.
#[test]
fn a_late_batch_opens_no_transaction() {
    let mut log = create(&SimDisk::new(), small());
    let id = ProducerId(1);
    let refused = |log: &mut Log, sequence| {
        let outcomes = try_append(log, &[transactional(1, sequence)]).unwrap();
        matches!(outcomes[..], [AppendOutcome::Rejected(SequenceError::NotVerified { .. })])
    };
    assert!(refused(&mut log, 0));
    verify_transaction(&mut log, 1, 0);
    append(&mut log, &[transactional(1, 0)]);
    log.end_transaction(&end(1, TransactionResult::Abort), EPOCH, NOW).unwrap();
    assert!(refused(&mut log, 1));
    // The coordinator's answer for the last transaction arrives after its marker (KAFKA-14884).
    let late = log.begin_verification(id, ProducerEpoch(0), 1, NOW).unwrap().unwrap();
    log.end_transaction(&end(1, TransactionResult::Abort), EPOCH, NOW).unwrap();
    log.confirm_verification(id, late);
    assert!(refused(&mut log, 1));
    verify_transaction(&mut log, 1, 1);
    append(&mut log, &[transactional(1, 1)]);
}

/// A new coordinator sends the markers of the last one again. Meanwhile the producer may have asked for its next
/// transaction.
#[test]
fn a_repeated_marker_does_not_stop_the_next_transaction() {
    let mut log = create(&SimDisk::new(), small());
    verify_transaction(&mut log, 1, 0);
    append(&mut log, &[transactional(1, 0)]);
    let marker = TransactionMarker { result: TransactionResult::Commit, coordinator_epoch: 3 };
    let (producer_id, producer_epoch) = (ProducerId(1), ProducerEpoch(1));
    let end = TransactionEnd {
        producer_id,
        producer_epoch,
        marker,
        has_own_epoch: true,
        base_timestamp: Timestamp::NONE,
        seen_end: None,
    };
    log.end_transaction(&end, EPOCH, NOW).unwrap();
    let next = log.begin_verification(producer_id, producer_epoch, 0, NOW).unwrap().unwrap();
    log.end_transaction(&end, EPOCH, NOW).unwrap();
    log.confirm_verification(producer_id, next);
    assert_eq!(log.begin_verification(producer_id, producer_epoch, 0, NOW).unwrap(), None);
}

/// A producer of version 1 of transactions sends a batch again over another connection, and the first copy arrives when
/// its next transaction is about to begin.
#[test]
fn a_late_copy_of_a_batch_does_not_stop_the_next_transaction() {
    let mut log = create(&SimDisk::new(), small());
    verify_transaction(&mut log, 1, 0);
    append(&mut log, &[transactional(1, 0)]);
    log.end_transaction(&end(1, TransactionResult::Commit), EPOCH, NOW).unwrap();
    verify_transaction(&mut log, 1, 0);
    let outcomes = try_append(&mut log, &[transactional(1, 0)]).unwrap();
    assert!(
        matches!(outcomes[..], [AppendOutcome::Rejected(SequenceError::OfEndedTransaction { .. })]),
        "{outcomes:?}"
    );
    verify_transaction(&mut log, 1, 1);
    append(&mut log, &[transactional(1, 1)]);
}

#[test]
fn a_marker_ends_no_transaction_that_began_after_its_coordinator_looked() {
    let mut log = create(&SimDisk::new(), small());
    verify_transaction(&mut log, 1, 0);
    append(&mut log, &[transactional(1, 0)]);
    let abort = |leader_epoch, offset| {
        let seen_end = Some(SeenLogEnd { leader_epoch, offset: Offset(offset) });
        TransactionEnd { seen_end, ..end(1, TransactionResult::Abort) }
    };
    log.end_transaction(&abort(EPOCH, 1), EPOCH, NOW).unwrap();
    verify_transaction(&mut log, 1, 1);
    append(&mut log, &[transactional(1, 1)]);

    for late in [abort(EPOCH, 1), abort(EPOCH, 2), abort(record::LeaderEpoch(EPOCH.0 - 1), 3)] {
        let refused = log.end_transaction(&late, EPOCH, NOW);
        assert!(matches!(refused, Err(EndTransactionError::Stale(StaleMarkerError::Late { .. }))), "{late:?}");
    }
    assert_eq!(log.end_transaction(&abort(EPOCH, 3), EPOCH, NOW).unwrap(), Offset(3));
}

#[test]
fn markers_of_old_coordinators_and_epochs_are_refused() {
    let mut log = create(&SimDisk::new(), small());
    verify_transaction(&mut log, 1, 0);
    append(&mut log, &[transactional(1, 0)]);
    let own_epoch = |epoch, coordinator_epoch| {
        let marker = TransactionMarker { result: TransactionResult::Commit, coordinator_epoch };
        let producer_epoch = ProducerEpoch(epoch);
        TransactionEnd { producer_epoch, marker, has_own_epoch: true, ..end(1, TransactionResult::Commit) }
    };
    let refusal = |log: &mut Log, end: TransactionEnd| log.end_transaction(&end, EPOCH, NOW).unwrap_err();
    // A late marker for an earlier transaction has the epoch of the open one at most.
    assert!(matches!(refusal(&mut log, own_epoch(0, 3)), EndTransactionError::Stale(StaleMarkerError::Epoch { .. })));
    log.end_transaction(&own_epoch(1, 3), EPOCH, NOW).unwrap();
    log.end_transaction(&own_epoch(1, 3), EPOCH, NOW).unwrap();
    assert!(matches!(refusal(&mut log, own_epoch(0, 3)), EndTransactionError::Stale(StaleMarkerError::Epoch { .. })));
    assert!(matches!(
        refusal(&mut log, own_epoch(2, 2)),
        EndTransactionError::Stale(StaleMarkerError::Coordinator { .. })
    ));
}
