//! Tests that a follower's log takes the batches of a leader as they are: with gaps of any size, which readers pass,
//! and with a start in the middle of a batch.

use std::sync::Arc;

use host::SimDisk;
use host::sim::PowerLossOutcome;
use record::{Compression, LeaderEpoch, Offset, ReplicatedBatches, Timestamp};

use crate::tests::support::*;
use crate::{AppendAsFollowerError, AppendError, LastShutdown, Log, LogConfig, LogPosition, ReadError};

/// The smallest gap that no segment can hold.
const FAR: i64 = 1 << 31;

/// Returns a batch of `records` records at the offset `base`. Each record has the offset `base` as timestamp.
fn at(base: i64, records: usize) -> ExpectedBatch {
    placed(&batch(Compression::None, &vec![base; records], 40), base, EPOCH)
}

/// Returns batches with the offsets 3 to 4, 10 to 12, 13, and so on: some follow the batch before, others a gap.
fn with_gaps() -> Vec<ExpectedBatch> {
    (0..12).flat_map(|index| [at(10 * index + 3, 2), at(10 * index + 10, 3)]).collect()
}

fn copy(log: &mut Log, batches: &[ExpectedBatch]) -> Result<(), AppendAsFollowerError> {
    log.append_as_follower(&ReplicatedBatches::check(&bytes_of(batches)).unwrap(), NOW)
}

fn ends(log: &Log) -> (i64, i64) {
    (log.reader().log_start_offset().0, log.reader().end().offset.0)
}

/// Checks that reads and lookups from every offset find the batch that holds it, or else the next one.
fn assert_readable(log: &Log, batches: &[ExpectedBatch]) {
    let reader = log.reader();
    assert_eq!(read_all(&reader).unwrap(), batches);
    assert_eq!(log.damage(), []);
    let (start, end) = ends(log);
    for offset in start..end {
        let wanted = batches.iter().find(|batch| batch.next > offset).unwrap();
        let options = ReadOptions { max_bytes: 1, ..ReadOptions::up_to(reader.end()) };
        let (position, slice) = reader.read_at(Offset(offset), options).unwrap().unwrap();
        let mut bytes = Vec::new();
        slice.read_into(&mut bytes).unwrap();
        assert_eq!(bytes, wanted.bytes, "{offset}");
        assert_eq!(reader.position_of(Offset(offset), ReadMode::MayBlock).unwrap(), position);
        assert_eq!((position.offset.0, u64::from(position.position)), (offset.min(wanted.base), slice.position));
        // A read up to this position returns everything before the batch.
        let up_to = |from| reader.read(Offset(from), ReadOptions::up_to(position)).unwrap();
        assert!(up_to(offset.min(wanted.base)).is_none(), "{offset}");
        let before = batches.iter().rev().find(|batch| batch.next <= offset.min(wanted.base));
        assert!(before.is_none_or(|before| before.base < start || up_to(before.base).is_some()), "{offset}");
        let found = reader.offset_for_timestamp(Timestamp(offset), reader.end().offset).unwrap();
        let wanted = batches.iter().find(|batch| batch.base >= offset);
        assert_eq!(found, wanted.map(|batch| (Offset(batch.base), Timestamp(batch.base))));
    }
    assert_eq!(reader.position_of(Offset(end), ReadMode::MayBlock).unwrap(), reader.end());
    assert_eq!(reader.position_of(Offset(end + 9), ReadMode::MayBlock).unwrap(), reader.end());
    let below = reader.position_of(Offset(start - 1), ReadMode::MayBlock);
    assert!(matches!(below, Err(ReadError::OffsetOutOfRange { .. })));
}

#[test]
fn readers_and_lookups_pass_the_gaps() {
    let batches = with_gaps();
    for pieces in [1, 2, 5, 24] {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        batches.chunks(pieces).for_each(|piece| copy(&mut log, piece).unwrap());
        assert_readable(&log, &batches);
        let bases: Vec<_> = log.reader().segment_list().all().iter().map(|segment| segment.base_offset.0).collect();
        assert!(bases.len() > 3 && bases[1..].iter().all(|base| batches.iter().any(|batch| batch.next == *base)));
        for stop in [LastShutdown::ProcessCrash, LastShutdown::PowerFailure, LastShutdown::Unknown] {
            assert_readable(&open(&sim.fork_after_process_crash(), small(), stop), &batches);
        }
        log.close().unwrap();
        assert_readable(&open(&sim, small(), LastShutdown::Clean), &batches);
    }
}

#[test]
fn an_empty_log_has_one_position() {
    let mut log = create(&SimDisk::new(), small());
    let start = LogPosition { offset: Offset(0), segment: Offset(0), position: 0 };
    assert_eq!(log.reader().position_of(Offset(0), ReadMode::CachedOnly).unwrap(), start);
    copy(&mut log, &[]).unwrap();
    assert_eq!(log.reader().end(), start);
}

/// Compaction leaves gaps that are larger than the range of a segment, for example before the first record of an old
/// partition of `__consumer_offsets`.
#[test]
fn gaps_beyond_the_range_of_a_segment_are_kept() {
    for (first, second) in
        [(5 * FAR, 9 * FAR), (FAR, 2 * FAR + 3), (FAR - 1, 2 * FAR), (FAR - 2, 2 * FAR - 1), (7, FAR + 7)]
    {
        let batches = [at(first, 2), at(first + 2, 1), at(second, 3), at(second + 5, 1)];
        for pieces in [1, 4] {
            let sim = SimDisk::new();
            let mut log = create(&sim, small());
            batches.chunks(pieces).for_each(|piece| copy(&mut log, piece).unwrap());
            let cut = sim.power_failure(PowerLossOutcome::All);
            log.close().unwrap();
            for (sim, stop) in
                [(&cut, LastShutdown::PowerFailure), (&sim, LastShutdown::ProcessCrash), (&sim, LastShutdown::Clean)]
            {
                let log = open(sim, small(), stop);
                assert_eq!((ends(&log), log.damage()), ((0, second + 6), vec![]), "{first} {second} {stop:?}");
                assert_eq!(read_all(&log.reader()).unwrap(), batches);
                let found = log.reader().position_of(Offset(first + 4), ReadMode::MayBlock).unwrap();
                assert_eq!(
                    log.reader().position_of(Offset(second), ReadMode::MayBlock).unwrap().position,
                    found.position
                );
                let config = LogConfig { retention_bytes: 100, ..small() };
                let start = log.reader().retained_from(&config, NOW, Offset(0), log.reader().end().offset).unwrap();
                assert!(start.0 > first, "the empty first segment stops no retention: {start}");
            }
        }
    }
}

#[test]
fn batches_out_of_order_are_refused_and_change_nothing() {
    let sim = SimDisk::new();
    let mut log = create(&sim, small());
    copy(&mut log, &[at(5, 3)]).unwrap();
    let ops = sim.op_count();
    let error = copy(&mut log, &[at(7, 2)]).unwrap_err();
    assert_eq!(error.to_string(), "the leader's batch begins at offset 7, but the log already ends at 8");
    let old = placed(&batch(Compression::None, &[1], 5), 8, LeaderEpoch(EPOCH.0 - 1));
    let error = copy(&mut log, &[old]).unwrap_err();
    assert!(matches!(error, AppendAsFollowerError::OldEpoch { latest: EPOCH, .. }), "{error}");
    assert_eq!((sim.op_count(), ends(&log)), (ops, (0, 8)));
}

#[test]
fn the_batches_of_a_leader_need_one_write_per_segment() {
    let sim = SimDisk::new();
    let mut log = create(&sim, LogConfig { index_interval_bytes: 1 << 20, ..LogConfig::default() });
    copy(&mut log, &with_gaps()[..2]).unwrap();
    let ops = sim.op_count();
    copy(&mut log, &with_gaps()[2..]).unwrap();
    assert_eq!(sim.op_count(), ops + 1);
}

/// DeleteRecords may have raised the start of the leader's log to the middle of a batch, and the leader sends that
/// batch as a whole.
#[test]
fn a_log_that_restarts_where_its_leader_begins_may_begin_within_a_batch() {
    for start in 100..=103 {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        copy(&mut log, &[at(5, 3)]).unwrap();
        log.truncate_fully_and_start_at(Offset(start)).unwrap();
        let batches = [at(100, 4), at(104, 1)];
        copy(&mut log, &batches).unwrap();
        log.flush().unwrap();
        for log in [log, open(&sim.power_failure(PowerLossOutcome::None), small(), LastShutdown::PowerFailure)] {
            assert_eq!(ends(&log), (start, 105));
            assert_eq!(read_all(&log.reader()).unwrap(), batches);
            assert_eq!(log.end_of_epoch(EPOCH), Some((EPOCH, Offset(105))));
        }
    }
    let mut log = create(&SimDisk::new(), small());
    log.truncate_fully_and_start_at(Offset(104)).unwrap();
    assert!(matches!(copy(&mut log, &[at(100, 4)]), Err(AppendAsFollowerError::BelowEnd { .. })));
}

/// A follower raises its log start offset with that of its leader, also to an offset without a record.
#[test]
fn the_log_start_offset_may_lie_in_a_gap() {
    let batches = with_gaps();
    for start in 0..=ends_of(&batches) {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        copy(&mut log, &batches).unwrap();
        log.expire_to(Offset(start)).unwrap();
        log.flush().unwrap();
        log.dir().checkpoints().write_checkpoints().unwrap();
        let left: Vec<_> = batches.iter().filter(|batch| batch.next > start).cloned().collect();
        let next = at(ends_of(&batches) + 4, 2);
        copy(&mut log, std::slice::from_ref(&next)).unwrap();
        let all = [left, vec![next]].concat();
        for stop in [LastShutdown::ProcessCrash, LastShutdown::PowerFailure] {
            let log = open(&sim.fork_after_process_crash(), small(), stop);
            assert_eq!((ends(&log), log.damage()), ((start, ends_of(&all)), vec![]), "{stop:?}");
            assert_eq!(read_all(&log.reader()).unwrap(), all, "{start} {stop:?}");
        }
    }
}

fn ends_of(batches: &[ExpectedBatch]) -> i64 {
    batches.last().unwrap().next
}

/// A truncated log ends where its last batch does, so that the next start finds the same end.
#[test(long)]
fn truncating_in_a_gap_leaves_the_end_of_the_batch_before() {
    let far = [at(300, 1), at(300 + 2 * FAR, 2), at(310 + 2 * FAR, 1)];
    let batches = [with_gaps(), far.to_vec()].concat();
    let near = (0..310).chain([FAR]).chain(290 + 2 * FAR..ends_of(&batches));
    for to in near {
        let sim = SimDisk::new();
        let mut log = create(&sim, small());
        copy(&mut log, &batches).unwrap();
        log.truncate_to(Offset(to)).unwrap();
        let kept: Vec<_> = batches.iter().filter(|batch| batch.next <= to).cloned().collect();
        let end = kept.last().map_or(0, |batch| batch.next);
        assert_eq!(read_all(&log.reader()).unwrap(), kept);
        // Behind a large gap, a segment without batches may be left.
        let found = log.reader().end().offset.0;
        assert!(found == end || found == 300 + 2 * FAR && end == 301, "truncated to {to}: {found}");
        let cut = open(&sim.power_failure(PowerLossOutcome::None), small(), LastShutdown::PowerFailure);
        assert_eq!((ends(&cut), cut.damage()), ((0, found), vec![]), "{to}");
        copy(&mut log, &batches[kept.len()..]).unwrap();
        for log in [log, open(&sim.fork_after_process_crash(), small(), LastShutdown::PowerFailure)] {
            assert_eq!((read_all(&log.reader()).unwrap(), log.damage()), (batches.clone(), vec![]), "{to}");
        }
    }
}

#[test]
fn a_full_disk_refuses_the_batches_of_a_leader_and_takes_them_when_there_is_room() {
    let mut batches = with_gaps();
    batches.extend([at(200 + 3 * FAR, 2), at(210 + 3 * FAR, 3)]);
    let mut refusals = 0;
    for spare in (0..16_000).step_by(97) {
        let sim = SimDisk::new();
        let dir = Arc::new(Arc::into_inner(log_dir(&sim)).unwrap().with_reserve_bytes(0));
        let mut log = Log::create(&dir, NAME, TOPIC_ID, small()).unwrap();
        copy(&mut log, &batches[..1]).unwrap();
        sim.set_capacity(1 << 30);
        let used = (1 << 30) - dir.disk().available_bytes(dir.path()).unwrap();
        sim.set_capacity(used + spare);
        if let Err(error) = copy(&mut log, &batches[1..]) {
            assert!(matches!(error, AppendAsFollowerError::Append(AppendError::StorageFull)), "{spare}: {error}");
            refusals += 1;
            let taken = read_all(&log.reader()).unwrap();
            assert_eq!(taken, batches[..taken.len()]);
            sim.set_capacity(1 << 30);
            copy(&mut log, &batches[taken.len()..]).unwrap();
        }
        assert!(!dir.failed(), "{spare}");
        for log in [log, open(&sim.fork_after_process_crash(), small(), LastShutdown::PowerFailure)] {
            assert_eq!((read_all(&log.reader()).unwrap(), log.damage()), (batches.clone(), vec![]), "{spare}");
        }
    }
    assert!(refusals > 10, "{refusals}");
}
