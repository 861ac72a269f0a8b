use std::path::{Path, PathBuf};
use std::sync::Arc;

use host::{Disk, SimDisk};
use record::{BatchBuilder, Compression, LeaderEpoch, Offset, ProduceRules, Uuid, validate};
use storage::{AppendOutcomes, Log, LogConfig, LogDir};

use super::*;

const SECOND: Duration = Duration::from_secs(1);

/// Returns a log of several segments.
fn log() -> Log {
    let disk = Disk::sim(SimDisk::new());
    disk.create_dir_all(Path::new("/data")).unwrap();
    let dir = Arc::new(LogDir::new(disk, PathBuf::from("/data")));
    let config = LogConfig { segment_bytes: 200, ..LogConfig::default() };
    let mut log = Log::create(&dir, "t-0", Uuid([7; 16]), config).unwrap();
    for _ in 0..6 {
        let mut builder = BatchBuilder::new(Compression::None);
        builder.append(Timestamp(1), Some(b"key"), Some(&[7; 60]), &[]);
        let bytes = builder.build();
        let batch = validate(&bytes, &ProduceRules::lenient(Timestamp(1))).unwrap();
        log.append(&[batch], LeaderEpoch(0), Timestamp(1), &mut AppendOutcomes::new()).unwrap();
    }
    log
}

fn damage(position: u32) -> CompactionError {
    CompactionError::Damaged { segment: Offset(0), position }
}

#[test]
fn the_pause_after_a_failed_compaction_grows_and_only_a_new_reason_is_reported() {
    let (state, log) = (CleanerState::default(), log().reader());
    let mut now = SECOND;
    for pause in [60, 120, 240, 480] {
        assert!(state.claim(&log, now));
        assert_eq!(state.set_aside(&damage(7), &log, now), pause == 60);
        state.release();
        now += pause * SECOND;
        assert!(!state.is_free(&log, now - SECOND) && !state.claim(&log, now - SECOND));
        assert!(state.is_free(&log, now));
        assert_eq!(state.uncleanable_because(), Some("damaged_segment"), "until a compaction succeeds");
    }
    assert!(state.set_aside(&damage(8), &log, now));
    (0..20).for_each(|_| _ = state.set_aside(&damage(8), &log, now));
    assert!(state.is_free(&log, now + PAUSE_MAX) && !state.is_free(&log, now + PAUSE_MAX - SECOND));
    state.note_compacted(Timestamp(5));
    assert!(state.is_free(&log, now) && !state.is_uncleanable());
}

#[test]
fn a_log_is_compacted_again_at_once_when_the_damaged_segment_is_gone() {
    let (state, mut log) = (CleanerState::default(), log());
    let reader = log.reader();
    state.set_aside(&damage(7), &reader, SECOND);
    assert!(!state.is_free(&reader, SECOND), "the segment is still there");
    log.delete_for(&deletion::Reason::Snapshot).expire_some(Offset(1), 8).unwrap();
    assert!(state.is_free(&reader, SECOND) && !state.is_uncleanable());
    let io = CompactionError::Io(std::io::Error::other("the disk fails"));
    state.set_aside(&io, &reader, SECOND);
    log.delete_for(&deletion::Reason::Unfinished).truncate_to(Offset(5)).unwrap();
    assert!(!state.is_free(&reader, SECOND), "no segment is to blame");
}
