//! Tests repairs of compacted logs, whose replicas are compacted at different times: the last committed record of each
//! key is there afterwards, and no deleted key is back.

use std::collections::BTreeMap;
use std::ops::Range;

use host::{Disk, OpenMode, SimDisk};
use proptest::prelude::*;
use record::{BatchBuilder, Compression, ProducerEpoch, ProducerId, STAMP_LEN, Timestamp, TransactionResult};

use super::{check_all, repair_as_follower, repair_run, replica};
use crate::tests::compaction::{MEMORY, RULES, begin_segment, header, keyed, put, records_of, try_compact};
use crate::tests::support::*;
use crate::tests::transactions::{committed, end, verify_transaction};
use crate::{Log, LogConfig, LogReader, SegmentRepairOptions};

#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    /// A producer writes a key in its transaction. Every third value is null.
    Write(i64, u8, u8),
    End(i64, TransactionResult),
    /// Somebody writes a key outside of a transaction.
    Plain(u8, u8),
    /// One of the replicas is compacted after so many milliseconds.
    Compact(usize, i64),
    /// A byte of the first replica's log is damaged, and the log is repaired with the records of the second one.
    Damage(u16),
}

pub(super) fn action() -> impl Strategy<Value = Action> {
    let result = prop_oneof![Just(TransactionResult::Commit), Just(TransactionResult::Abort)];
    prop_oneof![
        6 => (1..4_i64, 0..5_u8, any::<u8>()).prop_map(|(id, key, value)| Action::Write(id, key, value)),
        4 => (1..4_i64, result).prop_map(|(id, result)| Action::End(id, result)),
        4 => (0..5_u8, any::<u8>()).prop_map(|(key, value)| Action::Plain(key, value)),
        3 => (0..2_usize, 0..1_500_i64).prop_map(|(replica, ms)| Action::Compact(replica, ms)),
        1 => any::<u16>().prop_map(Action::Damage),
    ]
}

/// Two replicas of a compacted log.
pub(super) struct Replicas {
    pub(super) sims: [SimDisk; 2],
    pub(super) logs: [Log; 2],
    sequences: BTreeMap<i64, i32>,
    pub(super) now: i64,
}

impl Replicas {
    fn new() -> Replicas {
        Replicas::with(&small())
    }

    pub(super) fn with(config: &LogConfig) -> Replicas {
        let sims = [SimDisk::new(), SimDisk::new()];
        let logs = [0, 1].map(|index| create(&sims[index], config.clone()));
        Replicas { sims, logs, sequences: BTreeMap::new(), now: 10_000 }
    }

    pub(super) fn run(&mut self, action: Action) {
        self.run_in(action, 0..2);
    }

    /// Runs `action`, but appends only to the logs with these `numbers`.
    pub(super) fn run_in(&mut self, action: Action, numbers: Range<usize>) {
        let logs = &mut self.logs[numbers];
        let mut builder = BatchBuilder::new(Compression::None);
        let value = |value: u8| (!value.is_multiple_of(3)).then(|| value.to_string());
        match action {
            Action::Write(id, key, of) => {
                let sequence = self.sequences.entry(id).or_default();
                builder.producer(ProducerId(id), ProducerEpoch(0), *sequence).transactional(true);
                put(&mut builder, &[(&key.to_string(), value(of).as_deref())]);
                let batch = builder.build();
                for log in logs {
                    verify_transaction(log, id, *sequence);
                    append(log, std::slice::from_ref(&batch));
                }
                *sequence += 1;
            }
            Action::End(id, result) => {
                logs.iter_mut().for_each(|log| _ = log.end_transaction(&end(id, result), EPOCH, NOW).unwrap());
            }
            Action::Plain(key, of) => {
                put(&mut builder, &[(&key.to_string(), value(of).as_deref())]);
                let batch = builder.build();
                logs.iter_mut().for_each(|log| _ = append(log, std::slice::from_ref(&batch)));
            }
            Action::Compact(index, ms) => {
                self.now += ms;
                self.compact(index);
            }
            Action::Damage(at) => self.damage_and_repair(at.into()),
        }
    }

    fn compact(&mut self, index: usize) {
        self.logs[index].flush().unwrap();
        try_compact(&self.logs[index], Timestamp(self.now), MEMORY).unwrap();
    }

    /// Begins a new segment in both logs.
    fn begin_segments(&mut self) {
        self.logs.iter_mut().for_each(begin_segment);
    }

    fn damage_and_repair(&mut self, at: usize) {
        self.logs.iter_mut().for_each(|log| log.flush().unwrap());
        let [damaged, good] = &mut self.logs;
        let stable = damaged.reader().last_stable(damaged.reader().end()).offset;
        let sealed = damaged.reader().sealed_segments();
        let ends = sealed.iter().skip(1).map(|next| next.base_offset);
        let old: Vec<_> = sealed.iter().zip(ends).filter(|(one, end)| *end <= stable && one.bytes > 0).collect();
        let Some((segment, _)) = old.get(at % old.len().max(1)) else { return };
        let path = format!("/data/{NAME}/{:020}.log", segment.base_offset.0);
        let file = Disk::sim(self.sims[0].clone()).open(path.as_ref(), OpenMode::ReadWrite).unwrap();
        let mut bytes = vec![0; segment.bytes as usize];
        file.read_exact_at(&mut bytes, 0).unwrap();
        let batches: Vec<usize> = record::batches(&bytes).map(|batch| batch.unwrap().bytes().len()).collect();
        let (before, len) = (batches[..at % batches.len()].iter().sum::<usize>(), batches[at % batches.len()]);
        // No checksum covers the first bytes of a batch.
        let position = before + STAMP_LEN + at * 7 % (len - STAMP_LEN);
        file.write_all_at(&[!bytes[position]], position as u64).unwrap();
        let replica = replica(good.reader());
        let run = SegmentRepairOptions { is_compacted: true, ..repair_run(damaged, &replica, Timestamp(self.now)) };
        for (base_offset, _) in check_all(damaged) {
            repair_as_follower(damaged, run, |scrub, run| scrub.repair(base_offset, run)).unwrap();
        }
        let reader = damaged.reader();
        assert_eq!((reader.damaged_segments(), reader.last_stable(reader.end()).offset), (0, stable));
    }
}

/// Returns the last value of each key that a consumer of committed records gets. Deleted keys are missing.
pub(super) fn table(reader: &LogReader) -> BTreeMap<String, String> {
    let (seen, _) = committed(reader);
    let mut table = BTreeMap::new();
    for batch in read_all(reader).unwrap().iter().filter(|batch| seen.contains(&batch.base)) {
        for (_, key, value) in records_of(batch) {
            match value {
                Some(value) => _ = table.insert(key, value),
                None => _ = table.remove(&key),
            }
        }
    }
    table
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(testkit::slice_or_full(50, ProptestConfig::default().cases.max(1_000))))]

    #[test(long)]
    fn a_repair_changes_no_key(actions in prop::collection::vec(action(), 1..150)) {
        let mut replicas = Replicas::new();
        // This log is never compacted.
        let mut all = Replicas::new();
        for action in actions {
            replicas.run(action);
            if !matches!(action, Action::Compact(..) | Action::Damage(_)) {
                all.run(action);
            }
            if matches!(action, Action::Damage(_)) {
                prop_assert_eq!(table(&replicas.logs[0].reader()), table(&all.logs[0].reader()));
            }
        }
        // The log can still be compacted.
        replicas.run(Action::Compact(0, 2_000));
        prop_assert_eq!(table(&replicas.logs[0].reader()), table(&all.logs[0].reader()));
    }
}

/// Only the other replica is compacted. This one loses the segment with the abort, and a batch of the transaction.
#[test]
fn a_transaction_whose_abort_is_lost_with_its_index_neither_counts_nor_deletes_keys() {
    let mut replicas = Replicas::new();
    for actions in [
        &[Action::Plain(0, 1), Action::Plain(1, 1)][..],
        &[Action::Write(1, 0, 2), Action::Write(1, 1, 3), Action::Write(1, 2, 2), Action::Write(1, 3, 2)],
        &[Action::End(1, TransactionResult::Abort)],
        &[Action::Write(1, 4, 1), Action::End(1, TransactionResult::Commit)],
    ] {
        actions.iter().for_each(|action| replicas.run(*action));
        replicas.logs.iter_mut().for_each(|log| log.seal().unwrap());
    }
    replicas.run(Action::Compact(1, 0));
    let Replicas { sims: [sim, _], logs: [mut damaged, good], now, .. } = replicas;
    damaged.flush().unwrap();
    damaged.reader().update_inventory().unwrap();
    let (disk, sim) = (Disk::sim(sim.clone()), &sim);
    let (records, index) = (&files(sim, ".log")[1], &files(sim, ".txnindex")[0]);
    let bytes = disk.read(records).unwrap();
    let end: usize = record::batches(&bytes).take(3).map(|batch| batch.unwrap().bytes().len()).sum();
    disk.open(records, OpenMode::ReadWrite).unwrap().write_all_at(&[!bytes[end - 1]], end as u64 - 1).unwrap();
    for path in [index, &index.with_extension("log")] {
        disk.open(path, OpenMode::ReadWrite).unwrap().set_len(0).unwrap();
    }
    damaged.close().unwrap();
    let (mut damaged, replica) = (open(sim, small(), crate::LastShutdown::Clean), replica(good.reader()));
    let run = SegmentRepairOptions { is_compacted: true, ..repair_run(&damaged, &replica, Timestamp(now)) };
    let found = check_all(&damaged);
    assert_eq!(found.len(), 2);
    for (base_offset, _) in found {
        repair_as_follower(&mut damaged, run, |scrub, run| scrub.repair(base_offset, run)).unwrap();
    }
    assert_eq!(table(&damaged.reader()), table(&good.reader()));
}

/// The damaged replica has forgotten that the key was deleted. The other one still has the value, and the tombstone
/// behind it.
#[test]
fn a_deleted_key_does_not_come_back_from_a_replica_that_was_never_compacted() {
    let mut replicas = Replicas::new();
    for log in &mut replicas.logs {
        append(log, &[keyed(Compression::None, &[("deleted", Some("1")), ("kept", Some("1"))])]);
        // Without this batch, the tombstone would lie between the first batch and the next one, and so among the lost
        // records.
        append(log, &[keyed(Compression::None, &[("between", Some("1"))])]);
        begin_segment(log);
        append(log, &[keyed(Compression::None, &[("deleted", None)])]);
        begin_segment(log);
    }
    for ms in [0, 5_000, 5_000] {
        replicas.run(Action::Compact(0, ms));
        begin_segment(&mut replicas.logs[0]);
        begin_segment(&mut replicas.logs[1]);
    }
    let has_tombstone =
        |log: &Log| crate::tests::compaction::records(&log.reader()).iter().any(|(_, key, _)| key == "deleted");
    assert!(!has_tombstone(&replicas.logs[0]) && has_tombstone(&replicas.logs[1]));
    replicas.damage_and_repair(0);
    assert!(!has_tombstone(&replicas.logs[0]));
    let kept = ["between", "kept"].map(|key| (key.to_owned(), "1".to_owned()));
    assert_eq!(table(&replicas.logs[0].reader()), BTreeMap::from(kept));
}

/// The marker of an aborted transaction is damaged, and the other replica has removed its own, because it has no
/// records of the transaction. Consumers would skip all later records of the producer.
#[test]
fn a_repaired_segment_has_the_abort_marker_that_the_other_replica_has_removed() {
    let mut replicas = Replicas::new();
    replicas.run(Action::Write(1, 0, 1));
    replicas.begin_segments();
    replicas.run(Action::End(1, TransactionResult::Abort));
    replicas.begin_segments();
    replicas.run(Action::Write(1, 4, 1));
    replicas.run(Action::End(1, TransactionResult::Commit));
    replicas.begin_segments();
    let markers = |log: &Log| {
        read_all(&log.reader()).unwrap().iter().filter(|batch| header(batch).attributes.is_control()).count()
    };
    for _ in 0..4 {
        replicas.compact(1);
        replicas.begin_segments();
        replicas.now += RULES.delete_retention_ms;
    }
    assert_eq!(replicas.logs.each_ref().map(markers), [2, 1]);
    let before = table(&replicas.logs[0].reader());
    // The second batch of the second segment is the marker.
    replicas.damage_and_repair(1);
    assert_eq!(markers(&replicas.logs[0]), 2);
    assert_eq!(table(&replicas.logs[0].reader()), before);
    assert_eq!(before.get("4").map(String::as_str), Some("1"));
}
