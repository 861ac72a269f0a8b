//! Opens a log: finds out which of its bytes are valid batches, and the state that belongs to them.
//!
//! How much is verified depends on how the last process stopped ([`LastShutdown`]):
//!
//! - After a clean shutdown the files are as they were closed. Only the end of the last segment is looked up.
//! - After the death of the process the page cache still has all writes. Only the batches after the last index entry
//!   are verified.
//! - After a power failure, or if the files contradict each other, everything from the recovery point on is verified.
//!
//! What recovery does with its findings:
//!
//! - A write that was cut short is removed from the end of the log (`log_tail`). After a power failure that may affect
//!   whole segments, because writes that were not synced reach the disk in any order. What lay behind such a gap is
//!   then in `quarantine/`.
//! - Other invalid batches are [`Damage`]. They stay in the log, and reading them is an error. Nothing else in the log
//!   is given up for them.
//! - Damaged transaction markers are written again from their journal (`journal_replay`).
//! - Indexes are completed or rebuilt.
//! - Everything that remains is made durable before anybody sees it, names of files included. So a second crash takes
//!   nothing that was read after the first one. [`RecoverySyncMode`] tells who does that. The exception is the death of
//!   a process when nobody asked for flushes: then the log is as before, in the page cache above its recovery point.
//!
//! The log starts at the offset in the checkpoint. If its first segment begins above, the earlier ones are lost
//! (`missing_segments`), or the log may begin late and starts there. As in Kafka, a start beyond the end leaves an
//! empty log that begins there: a power failure took records that were deleted anyway, and their offsets must not be
//! assigned twice. Segments below the start stay until retention looks at them.
//!
//! The steps are `file_listing`, `unfinished_files`, `last_segment`, `sealed_segments` and
//! `producers_and_epochs`. `closed_log` skips them for a log that a clean shutdown has described.

mod closed_log;
mod context;
mod epoch_replay;
mod failed_writeback;
mod file_listing;
mod journal_replay;
mod last_segment;
mod log_tail;
mod lost_writes;
mod missing_segments;
mod producers_and_epochs;
mod quarantine;
mod recovered_log;
mod runtime_damage;
mod sealed_segments;
mod segment_verification;
mod stored_damage;
mod transaction_index;
mod unfinished_files;
mod verification_start;

use std::io;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use config_types::log::LogConfig;
use record::Offset;

use crate::files::Durable;
use crate::files::START_MAX;
use crate::files::inventory::Inventory;
use crate::files::open_files::LogFiles;
use crate::files::{last_abort, offset_gaps};
use crate::leader_epochs::LeaderEpochs;
use crate::log_dir::{LastShutdown, LogDir, LogDirFailed};
use crate::producers::ProducerStates;
use crate::retention::append_times::AppendTimes;
#[cfg(doc)]
use crate::segment::Damage;
use crate::segment::Segment;
use crate::segment::active::ActiveSegment;
use context::RecoveryContext;
use file_listing::LogFileListing;
use journal_replay::JournalReplay;
use last_segment::LastSegment;
use lost_writes::{CrashRecoveryAssumptions, LostWriteGap};
use producers_and_epochs::ProducersAndLeaderEpochs;
use verification_start::TrustedSegmentPrefix;

pub(crate) use context::RecoverySyncMode;
pub(crate) use producers_and_epochs::needs_none_to_close;
pub(crate) use recovered_log::{LogDurability, RecoveredLog};
pub(crate) use runtime_damage::{quarantine_path, set_aside, store_damage};

/// The error of opening or creating a log.
#[derive(Debug, thiserror::Error)]
pub enum OpenError {
    /// The log directory failed earlier and accepts no writes.
    #[error(transparent)]
    Failed(#[from] LogDirFailed),
    /// An I/O error, or there is no such log.
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// Opens the files of the log `name` for [`crate::Log::open`], and repairs them if necessary. With
/// [`RecoverySyncMode::PerFile`] the log is then durable and its recovery point stored, unless the [`LogDurability`] in
/// the result says otherwise.
pub(crate) fn open(
    dir: &LogDir,
    name: &str,
    config: &LogConfig,
    stop: LastShutdown,
    syncs: RecoverySyncMode,
) -> Result<RecoveredLog, OpenError> {
    let opened = try_open(dir, name, config, stop, syncs);
    dir.session().note_opened(name, opened.is_ok());
    opened
}

fn try_open(
    dir: &LogDir,
    name: &str,
    config: &LogConfig,
    stop: LastShutdown,
    syncs: RecoverySyncMode,
) -> Result<RecoveredLog, OpenError> {
    // This process may have had the log open before, and recovery may shorten it.
    dir.flush_journal().release([name])?;
    let path = dir.path().join(name);
    let has_arrived = dir.came_after(stop, name)?;
    let stop = if has_arrived { LastShutdown::Unknown } else { stop };
    let start = dir.checkpoints().log_start_offset(name)?;
    // Kafka's checkpoint has no checksum, so the offset may be garbage.
    let start = if start <= START_MAX { start } else { Offset(0) };
    let expected_start = if has_arrived { None } else { dir.checkpoints().expected_start(name)? };
    let files = LogFiles::new(dir.open_files(), &path);
    let recovery_point = dir.checkpoints().recovery_point(name)?;
    let has_recovery_point = recovery_point.is_some();
    let is_sure = !stop.may_have_lost_writes();
    let durable_below = if is_sure { Offset(i64::MAX) } else { recovery_point.unwrap_or_default() };
    let opening = RecoveryContext {
        syncs,
        start,
        expected_start,
        has_recovery_point,
        durable_below,
        ..RecoveryContext::new(dir, &files, config)
    };
    if stop == LastShutdown::Clean
        && let Some(recovered) =
            dir.session().take_closed_log(name).and_then(|closed| closed_log::resume(opening, closed))
    {
        // Before the log can take an append, which a log of this name in a missing directory would lack.
        dir.move_markers().claim_if_asked(name)?;
        dir.checkpoints().note_recovery_point(name, recovered.recovery_point())?;
        return Ok(recovered);
    }
    // Otherwise a power failure may have taken records below the high watermark.
    let has_committed = is_sure || config.syncs_before_roll();
    let committed = if has_committed { dir.checkpoints().high_watermark(name)?.unwrap_or_default() } else { Offset(0) };
    let opening = RecoveryContext { written_below: recovery_point.unwrap_or_default().max(committed), ..opening };
    let recovered = match opening.open_soon_or_safely(stop, recovery_point) {
        // Somebody removed a file or the whole log. The disk is not to blame, so the log directory doesn't fail.
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(error.into()),
        recovered => dir.watch(recovered)?,
    };
    dir.move_markers().claim_if_asked(name)?;
    dir.checkpoints().lower_high_watermark(name, recovered.next_offset)?;
    // Many logs may be opened before the first one is used.
    recovered.segments.iter().for_each(|segment| segment.close_files());
    // With `RecoverySyncMode::ByCaller` the log isn't durable yet, so the caller notes the recovery point after its
    // sync.
    if syncs == RecoverySyncMode::PerFile {
        dir.checkpoints().note_recovery_point(name, recovered.recovery_point())?;
    }
    Ok(recovered)
}

/// Opens the log in the directory `path`, which is no log of the log directory and has no lines in its checkpoints: a
/// kept or a staged log. `durable` reaches from the log start offset to the recovery point, from which on the log is
/// verified as after a power failure. All of the log is durable afterwards.
pub(crate) fn open_aside(
    dir: &LogDir,
    path: &Path,
    config: &LogConfig,
    durable: Range<Offset>,
) -> io::Result<RecoveredLog> {
    let Range { start, end: recovery_point } = durable;
    let files = LogFiles::new(dir.open_files(), path);
    let opening = RecoveryContext {
        start,
        durable_below: recovery_point,
        written_below: recovery_point,
        is_aside: true,
        ..RecoveryContext::new(dir, &files, config)
    };
    opening.open(LastShutdown::PowerFailure, recovery_point)
}

/// Creates the files of a log in a new, empty directory. Nothing is durable yet.
pub(crate) fn create(dir: &LogDir, name: &str, config: &LogConfig) -> io::Result<RecoveredLog> {
    let path = dir.path().join(name);
    let files = LogFiles::new(dir.open_files(), &path);
    let opening = RecoveryContext { syncs: RecoverySyncMode::ByCaller, ..RecoveryContext::new(dir, &files, config) };
    let last = LastSegment::empty(Segment::create(&files, Offset(0))?, config);
    let state = ProducersAndLeaderEpochs {
        producers: ProducerStates::default(),
        epochs: LeaderEpochs::default(),
        overruled_epoch: None,
        snapshot_position: 0,
    };
    opening.assemble(vec![], last, |_, _, _| Ok(Some(state))).map(|created| {
        let created = created.expect("the closure returns a state");
        created.segments.iter().for_each(|segment| segment.close_files());
        RecoveredLog { durability: LogDurability::AfterSync, ..created }
    })
}

impl RecoveryContext<'_> {
    /// Opens the log without syncs if that risks no record that was durable. That is so if only the process died, the
    /// settings ask for no flushes, and the recovery point is known. Otherwise opens the log durably.
    fn open_soon_or_safely(self, stop: LastShutdown, recovery_point: Option<Offset>) -> io::Result<RecoveredLog> {
        if stop == LastShutdown::ProcessCrash
            && self.config.leaves_syncs_to_kernel()
            && let Some(point) = recovery_point
        {
            let recovered = RecoveryContext { syncs: RecoverySyncMode::Deferred, ..self }.open(stop, point)?;
            // A recovery point above the end means that synced records are missing. The log is then opened again, with
            // syncs.
            if point <= recovered.next_offset {
                return Ok(RecoveredLog { durability: LogDurability::Below(point), ..recovered });
            }
        }
        self.open(stop, recovery_point.unwrap_or_default())
    }

    fn open(self, stop: LastShutdown, recovery_point: Offset) -> io::Result<RecoveredLog> {
        let mut listing = LogFileListing::read(self)?;
        deletion::report_unknown(self.path, &listing.unknown);
        // First, because a finished compaction replaces segments that the other steps would read.
        if unfinished_files::settle(self, &listing)? {
            listing = LogFileListing::read(self)?;
        }
        if self.dir.session().has_foreign_logs() {
            // Kafka's log cleaner leaves gaps without a note. They must be allowed before any batch is verified.
            let closed = if stop == LastShutdown::Clean { listing.logs.last().copied() } else { None };
            offset_gaps::expect_foreign(self.disk(), self.path, closed.unwrap_or_default())?;
            Inventory::remove(self.disk(), self.path)?;
            last_abort::remove(self.disk(), self.path)?;
            listing = LogFileListing::read(self)?;
        }
        missing_segments::restore_start(self, &mut listing)?;
        let recovery_point = recovery_point.max(missing_segments::known_below(&listing));
        // If the files contradict the mark of a clean shutdown, the log is recovered like any other.
        if stop == LastShutdown::Clean
            && let Some(recovered) = self.open_clean(&listing)?
        {
            return Ok(RecoveredLog { durability: LogDurability::Closed, ..recovered });
        }
        if stop == LastShutdown::Unknown {
            failed_writeback::rewrite(self, &listing, recovery_point)?;
        }
        let recovered = self.recover(&listing, stop, recovery_point)?;
        missing_segments::unlist_from(self, &listing, recovered.active.segment().base_offset)?;
        // A power failure may have taken records. New ones get their offsets, and must not count as written earlier.
        if stop != LastShutdown::ProcessCrash {
            let durable = if self.syncs == RecoverySyncMode::PerFile { Durable::Yes } else { Durable::No };
            AppendTimes::truncate_file(self.disk(), self.path, recovered.next_offset, durable)?;
        }
        if self.syncs == RecoverySyncMode::PerFile {
            // The names of the log's directory and of its files may be in the page cache only.
            self.dir.watch_sync(self.disk().sync_dir(self.path))?;
            self.dir.watch_sync(self.disk().sync_dir(self.dir.path()))?;
        }
        // If only the process died and the recovery point is the end of the log, all records were durable. That doesn't
        // prove that the name of an empty last segment was.
        let was_durable = stop == LastShutdown::ProcessCrash
            && recovery_point == recovered.next_offset
            && !recovered.active.is_empty();
        let needs_sync = self.syncs == RecoverySyncMode::ByCaller && !was_durable;
        Ok(RecoveredLog {
            durability: if needs_sync { LogDurability::AfterSync } else { LogDurability::All },
            ..recovered
        })
    }

    /// Opens a log that the last process closed, without verifying its batches. Returns `None` if the files show that
    /// the log wasn't closed.
    fn open_clean(self, listing: &LogFileListing) -> io::Result<Option<RecoveredLog>> {
        let Some((last, sealed)) = listing.logs.split_last() else { return Ok(None) };
        let Some(last) = last_segment::resume(self, listing, *last)? else { return Ok(None) };
        if last.next_offset < self.start {
            return Ok(None);
        }
        let mut segments = Vec::with_capacity(listing.logs.len());
        for (base_offset, next) in sealed.iter().zip(&listing.logs[1..]) {
            segments.push(Arc::new(match *next <= self.start {
                true => sealed_segments::keep(self, *base_offset)?,
                false => sealed_segments::trust(self, listing, *base_offset, *next)?,
            }));
        }
        self.assemble(segments, last, |segments, size, ends| {
            producers_and_epochs::closed(self, listing, segments, size, ends)
        })
    }

    fn recover(self, listing: &LogFileListing, stop: LastShutdown, recovery_point: Offset) -> io::Result<RecoveredLog> {
        let mut gap = match self.recover_up_to_gap(listing, stop, recovery_point)? {
            Ok(recovered) => return Ok(recovered),
            Err(gap) => gap,
        };
        // The search begins with the last segment, so an earlier one may have another gap.
        loop {
            lost_writes::cut(self, &gap)?;
            match self.recover_up_to_gap(&LogFileListing::read(self)?, stop, recovery_point)? {
                Ok(recovered) => return Ok(recovered),
                Err(earlier) => gap = earlier,
            }
        }
    }

    fn recover_up_to_gap(
        self,
        listing: &LogFileListing,
        stop: LastShutdown,
        recovery_point: Offset,
    ) -> io::Result<Result<RecoveredLog, LostWriteGap>> {
        let is_process = stop == LastShutdown::ProcessCrash;
        // Index entries are written after their batches, but only the page cache keeps that order.
        let trusted =
            if is_process { TrustedSegmentPrefix::Indexed } else { TrustedSegmentPrefix::Below(recovery_point) };
        let logs = last_segment::drop_empty(self, listing, trusted, recovery_point.max(listing.compacted_below))?;
        let Some((last_base, sealed)) = logs.split_last() else {
            return self.begin_at(listing, vec![], self.start, JournalReplay::default()).map(Ok);
        };
        // Everything was synced before a compaction began.
        let compacted_below = listing.compacted_below.min(listing.logs.last().copied().unwrap_or_default());
        // Without a recovery point nobody knows what was synced, so no record is given up.
        let may_have_gaps = stop == LastShutdown::PowerFailure && self.has_recovery_point;
        let crash = CrashRecoveryAssumptions { recovery_point, may_have_gaps, was_closed: stop == LastShutdown::Clean };
        let journal = JournalReplay::restore_markers(self, listing, *last_base)?;
        let last = match last_segment::verify(self, listing, *last_base, trusted, &crash)? {
            Ok(last) => last,
            Err(gap) => return Ok(Err(gap)),
        };
        // A recovery point outside of the log proves nothing.
        let is_in_log = recovery_point <= last.next_offset;
        let recovery_point = if is_in_log { recovery_point } else { Offset(0) }.max(compacted_below);
        let crash = CrashRecoveryAssumptions { recovery_point, may_have_gaps: may_have_gaps && is_in_log, ..crash };
        let mut segments = Vec::with_capacity(logs.len());
        for (base_offset, next) in sealed.iter().zip(&logs[1..]) {
            let segment = match () {
                () if *next <= self.start => sealed_segments::keep(self, *base_offset)?,
                () if is_process || *next <= recovery_point => {
                    sealed_segments::trust(self, listing, *base_offset, *next)?
                }
                () => match sealed_segments::recover(self, listing, *base_offset, *next, &crash)? {
                    Ok(segment) => segment,
                    Err(gap) => return Ok(Err(gap)),
                },
            };
            // What recovery has read may be in the page cache only, and a second crash must not take it back.
            if *next > recovery_point {
                self.sync_data(&*segment.log()?)?;
            }
            segments.push(Arc::new(segment));
        }
        // Damage has taken the last records, or they were deleted before a crash took them. Their offsets stay used.
        if last.ends_in_damage || last.next_offset < self.start {
            last.segment.seal(last.size);
            segments.push(Arc::new(last.segment));
            return self.begin_at(listing, segments, self.start.max(last.next_offset), journal).map(Ok);
        }
        self.assemble_rebuilt(listing, segments, last, journal).map(Ok)
    }

    /// Begins a new, empty segment at `offset` after `segments`, and returns the opened log.
    fn begin_at(
        self,
        listing: &LogFileListing,
        segments: Vec<Arc<Segment>>,
        offset: Offset,
        journal: JournalReplay,
    ) -> io::Result<RecoveredLog> {
        let segment = Segment::create(self.files, offset)?;
        self.assemble_rebuilt(listing, segments, LastSegment::empty(segment, self.config), journal)
    }

    fn assemble_rebuilt(
        self,
        listing: &LogFileListing,
        segments: Vec<Arc<Segment>>,
        last: LastSegment,
        journal: JournalReplay,
    ) -> io::Result<RecoveredLog> {
        let recovered = self.assemble(segments, last, |segments, size, ends| {
            producers_and_epochs::rebuild(self, listing, segments, size, ends, journal).map(Some)
        })?;
        Ok(recovered.expect("the closure returns a state"))
    }

    fn assemble(
        self,
        mut segments: Vec<Arc<Segment>>,
        last: LastSegment,
        state: impl FnOnce(&[Arc<Segment>], u32, Range<Offset>) -> io::Result<Option<ProducersAndLeaderEpochs>>,
    ) -> io::Result<Option<RecoveredLog>> {
        let LastSegment { segment, size, next_offset, indexer, .. } = last;
        let first_timestamp = segment.first_timestamp(size);
        let segment = Arc::new(segment);
        segments.push(Arc::clone(&segment));
        let log_start_offset = self.start.max(segments[0].base_offset);
        let Some(state) = state(&segments, size, log_start_offset..next_offset)? else { return Ok(None) };
        let ProducersAndLeaderEpochs { producers, epochs, overruled_epoch, snapshot_position } = state;
        let active = ActiveSegment::new(segment, size, indexer, first_timestamp);
        Ok(Some(RecoveredLog {
            segments,
            active,
            log_start_offset,
            next_offset,
            producers,
            epochs,
            overruled_epoch,
            snapshot_position,
            durability: LogDurability::All,
        }))
    }
}
