//! Tests that the logs of deleted topics are kept whole or not at all, and yield to appends.

use std::sync::Arc;

use host::SimDisk;
use host::sim::PowerLossOutcome;
use record::{Compression, Offset, PartitionIndex, Timestamp, Uuid};

use super::compaction::{MEMORY, keyed, try_compact};
use super::forks::{at_each_crash, filled, fork_of};
use super::support::*;
use crate::{AppendError, KeptTopic, Log, LogDir, LogSource};

const UNTIL: Timestamp = Timestamp(NOW.0 + 1000);

/// Deletes `log`, of the topic `id`, at the time `since` and keeps it.
fn keep(mut log: Log, id: Uuid, since: i64) {
    let (dir, end) = (Arc::clone(log.dir()), log.reader().end().offset);
    let logs = vec![log.describe_to_keep(id, end).unwrap()];
    dir.kept_logs().keep(vec![KeptTopic { id, since: Timestamp(since), until: UNTIL, logs }]).unwrap();
    log.mark_deleted().unwrap();
}

fn resume(dir: &LogDir) {
    dir.kept_logs().resume_keeping(&dir.root().contents().unwrap().kept, |_| true).unwrap();
}

fn open_kept(dir: &Arc<LogDir>, id: Uuid) -> Option<LogSource> {
    dir.open_kept(id, PartitionIndex(3)).unwrap()
}

#[test]
fn a_kept_log_is_not_open_survives_a_restart_and_comes_back_without_deleted_records() {
    let sim = SimDisk::new();
    let mut log = filled(&sim, 12);
    log.advance_start(Offset(4)).unwrap();
    let (dir, wanted, bytes) = (Arc::clone(log.dir()), read_all(&log.reader()).unwrap(), log.reader().size_bytes());
    keep(log, TOPIC_ID, 0);
    assert_eq!((dir.open_files_count(), dir.kept_logs().kept_bytes()), (0, bytes));
    let dir = log_dir(&sim.fork_after_process_crash());
    resume(&dir);
    assert_eq!(dir.kept_logs().kept_bytes(), bytes);
    let source = open_kept(&dir, TOPIC_ID).unwrap();
    let copy = fork_of(&dir, &source, 24);
    assert!(dir.kept_logs().give_up_kept(UNTIL).unwrap().is_empty(), "a log that is being read stays");
    drop(source);
    assert!(dir.kept_logs().give_up_kept(Timestamp(UNTIL.0 - 1)).unwrap().is_empty());
    dir.kept_logs().give_up_kept(UNTIL).unwrap().iter().for_each(|path| dir.disk().remove_dir_all(path).unwrap());
    assert!(dir.root().contents().unwrap().leftovers.is_empty() && dir.kept_logs().kept_bytes() == 0);
    assert_eq!(read_all(&copy.reader()).unwrap(), wanted);
}

#[test]
fn a_kept_log_reports_records_that_it_has_lost() {
    let sim = SimDisk::new();
    keep(filled(&sim, 12), TOPIC_ID, 0);
    let dir = log_dir(&sim.power_failure(PowerLossOutcome::None));
    resume(&dir);
    assert!(open_kept(&dir, TOPIC_ID).unwrap().summary().has_lost_end);

    let dir = log_dir(&sim);
    resume(&dir);
    let whole = open_kept(&dir, TOPIC_ID).unwrap().summary();
    assert!(!whole.has_lost_end && !whole.is_damaged);
    let path = &dir.root().deleted_logs().unwrap()[0];
    dir.disk().remove_file(&crate::files::path(path, Offset(10), "log")).unwrap();
    assert!(open_kept(&dir, TOPIC_ID).unwrap().summary().is_damaged);
}

#[test]
fn a_log_that_is_deleted_during_a_compaction_has_lost_nothing() {
    let mut log = create(&SimDisk::new(), small());
    (0..3).for_each(|_| _ = append(&mut log, &[keyed(Compression::None, &[("key", Some("value"))])]));
    log.seal().unwrap();
    log.flush().unwrap();
    let (dir, logs) = (Arc::clone(log.dir()), vec![log.describe_to_keep(TOPIC_ID, Offset(3)).unwrap()]);
    dir.kept_logs().keep(vec![KeptTopic { id: TOPIC_ID, since: NOW, until: UNTIL, logs }]).unwrap();
    // The compaction may be refused.
    let _ = try_compact(&log, NOW, MEMORY);
    log.mark_deleted().unwrap();
    assert!(!open_kept(&dir, TOPIC_ID).unwrap().summary().is_damaged);
}

#[test]
fn the_oldest_kept_logs_go_before_an_append_is_refused() {
    let sim = SimDisk::new();
    let dir = Arc::new(Arc::into_inner(log_dir(&sim)).unwrap().with_reserve_bytes(0));
    let large = [batch(Compression::None, &[NOW.0], 100_000)];
    let config = crate::LogConfig { segment_bytes: 101_000, ..small() };
    let create = |name: &str, id| Log::create(&dir, name, Uuid([id; 16]), config.clone()).unwrap();
    for (id, since) in [(1, 20), (2, 10)] {
        let mut log = create(&format!("old{id}-3"), id);
        (0..3).for_each(|_| _ = append(&mut log, &large));
        keep(log, Uuid([id; 16]), since);
    }
    sim.set_capacity(1_000_000);
    let (mut live, mut states) = (create("live-0", 3), Vec::new());
    let refused = loop {
        if let Err(error) = try_append(&mut live, &large) {
            break error;
        }
        states.push(dir.root().contents().unwrap().kept.iter().map(|id| id.0[0]).collect::<Vec<_>>());
    };
    assert!(matches!(refused, AppendError::StorageFull) && states.len() >= 8, "{refused} after {}", states.len());
    states.dedup();
    assert_eq!(states, [vec![1, 2], vec![1], vec![]]);
    assert!(dir.root().contents().unwrap().leftovers.is_empty());
}

#[test]
fn kept_logs_go_early_when_the_disk_is_short_or_nobody_wants_them() {
    for is_short in [false, true] {
        let sim = SimDisk::new();
        let log = filled(&sim, 3);
        let dir = Arc::clone(log.dir());
        keep(log, TOPIC_ID, 0);
        sim.set_capacity(50 << 20);
        assert!(dir.kept_logs().give_up_kept(NOW).unwrap().is_empty());
        assert_eq!(dir.kept_logs().kept_partitions(&[TOPIC_ID]).unwrap(), [(TOPIC_ID, PartitionIndex(3))]);
        if is_short {
            sim.set_capacity(48 << 20)
        } else {
            dir.kept_logs().keep_only(|_| false)
        }
        assert!(dir.kept_logs().kept_partitions(&[TOPIC_ID]).unwrap().is_empty(), "the log is about to be removed");
        assert_eq!(dir.kept_logs().give_up_kept(NOW).unwrap(), dir.root().deleted_logs().unwrap());
        assert!(open_kept(&dir, TOPIC_ID).is_none());
    }
}

#[test]
fn a_crash_at_any_operation_leaves_a_kept_log_whole_or_gone() {
    let sim = SimDisk::new();
    let mut log = filled(&sim, 12);
    log.advance_start(Offset(4)).unwrap();
    log.flush().unwrap();
    let (dir, wanted) = (Arc::clone(log.dir()), read_all(&log.reader()).unwrap());
    sim.forget_history();
    keep(log, TOPIC_ID, 0);
    drop(open_kept(&dir, TOPIC_ID));
    let kept_until = sim.op_count();
    dir.kept_logs().give_up_kept(UNTIL).unwrap().iter().for_each(|path| dir.disk().remove_dir_all(path).unwrap());
    at_each_crash(&sim, |dir, ops, _| {
        resume(dir);
        // A start completes the deletion.
        if dir.has(NAME).unwrap() {
            let logs = vec![dir.describe_to_keep(NAME, TOPIC_ID).unwrap()];
            dir.kept_logs().keep(vec![KeptTopic { id: TOPIC_ID, since: NOW, until: UNTIL, logs }]).unwrap();
            dir.set_aside(NAME).unwrap();
        }
        match open_kept(dir, TOPIC_ID) {
            Some(source) => assert_eq!(read_all(source.reader()).unwrap(), wanted, "after {ops}"),
            None => assert!(ops > kept_until, "the log is lost after {ops} operations"),
        }
    });
}
