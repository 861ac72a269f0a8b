//! The scrubber: a thread that reads old segments from the disks, so that damage is found while another replica still
//! has the records.
//!
//! ```text
//! due segments --> check: are all batches on the disk valid? --> report the damage --> repair, or try again later
//! ```
//!
//! [`storage`] does the work, without the lock on the log. This module decides which segments are due (`schedule`),
//! keeps the reads within their budget, and passes the damaged segments to `repair`. The `suspects`, in which readers
//! have met damage, come first.

mod backlog;
mod repair;
mod schedule;
mod suspects;

use std::cell::RefCell;
use std::collections::HashSet;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::thread::{self, JoinHandle};
use std::time::Duration;

use arc_swap::ArcSwap;
use config::effective_settings;
use host::Clock;
use metrics::{Metrics, ThreadExitFlagGuard};
use record::{BrokerId, Offset, Timestamp};
use storage::DamagedSegment;

use crate::log_dirs::{LogDirs, Trash};
use crate::partition::Partition;
use crate::replication_throttle::Throttle;
use crate::stop_signal::StopSignal;
use crate::view::View;
use crate::wake_signal::WakeSignal;
use backlog::{Backlog, SEARCH_INTERVAL_MAX};
pub use repair::{RepairRoute, SimulatedExchange};
use repair::{SegmentKey, key};
use schedule::ScrubWindow;

/// The running thread of the scrubber.
pub struct ScrubberThread {
    scrubber: Arc<Scrubber>,
    thread: JoinHandle<()>,
}

/// The parts of a node that its scrubber needs.
pub struct Scrubber {
    /// The time in which each old segment is checked once, as set at startup; 0 for never. The value in the cluster
    /// metadata comes on top.
    pub interval: Duration,
    /// The id of this broker, whose stored configs apply.
    pub broker: BrokerId,
    /// The log directories. The first one keeps the progress.
    pub dirs: Arc<LogDirs>,
    /// The files that have left their logs, and are removed after `file.delete.delay.ms`.
    pub trash: Trash,
    /// The latest view of the cluster, with the open partitions.
    pub published: Arc<ArcSwap<View>>,
    /// The way to the other replicas.
    pub route: RepairRoute,
    /// The clock that decides which segments are due.
    pub clock: Clock,
    /// The metrics of the node, which count the work of the scrubber.
    pub metrics: Arc<Metrics>,
    /// The limit on the bytes that checks read.
    pub checks: Throttle,
    /// The limit on the bytes that repairs read and write.
    pub repairs: Throttle,
    /// The signal that a partition awaits a check or a repair.
    pub wake: Arc<WakeSignal>,
    /// The signal that ends the thread.
    pub stop: StopSignal,
}

/// The state that the scrubber keeps from one search for work to the next.
pub struct ScrubProgress {
    /// The time up to which all due segments were checked.
    checked_until: Timestamp,
    backlog: Backlog,
    /// The segments whose last check has failed, which are due again.
    unchecked: HashSet<SegmentKey>,
}

/// The shortest time between two searches for due segments.
const SEARCH_INTERVAL_MIN: Duration = Duration::from_millis(10);
/// The time without a write after which an active segment is checked, in milliseconds. Others end by `segment.ms`.
const IDLE_MS: i64 = 60 * 60 * 1000;
/// The lowest limit on the bytes per second that checks read. No disk notices them.
const CHECK_RATE_MIN: u64 = 1 << 20;
/// The limit on the bytes per second that repairs read and write. It doesn't apply while a reader waits.
const REPAIR_RATE: u64 = 32 << 20;

impl ScrubberThread {
    /// Starts the thread of the scrubber.
    ///
    /// # Errors
    /// The operating system refuses another thread.
    pub fn start(scrubber: Scrubber) -> io::Result<ScrubberThread> {
        let scrubber = Arc::new(scrubber);
        let running = Arc::clone(&scrubber);
        let thread = thread::Builder::new().name("scrubber".to_owned()).spawn(move || {
            let metrics = Arc::clone(&running.metrics);
            let _guard = ThreadExitFlagGuard { metrics, flag: |metrics| &metrics.scrubber_ended };
            running.run();
        })?;
        Ok(ScrubberThread { scrubber, thread })
    }

    /// Ends the thread. A check or a repair that is running is given up. Must be called before the logs are closed.
    pub fn stop(self) {
        self.scrubber.stop.set();
        self.scrubber.wake.wake();
        if self.thread.join().is_err() {
            tracing::error!("the thread of the scrubber panicked");
        }
    }
}

impl Scrubber {
    fn run(&self) {
        let mut progress = self.begin();
        // A check may have taken the signal that came with the stop.
        while !self.stop.wait(Duration::ZERO) {
            let is_woken = self.wake.wait(self.pause(&progress));
            if !self.stop.wait(Duration::ZERO) {
                self.search(&mut progress, is_woken);
            }
        }
    }

    /// Returns the state before the first search, which continues the checks of an earlier process.
    pub fn begin(&self) -> ScrubProgress {
        self.repairs.set_rate(REPAIR_RATE);
        ScrubProgress { checked_until: self.resume(), backlog: Backlog::default(), unchecked: HashSet::new() }
    }

    /// Returns the time until the next search, unless the scrubber is woken.
    pub fn pause(&self, progress: &ScrubProgress) -> Duration {
        let interval = self.effective_interval();
        let pause = if interval.is_zero() { SEARCH_INTERVAL_MAX } else { interval / 100 };
        pause.clamp(SEARCH_INTERVAL_MIN, progress.backlog.pause)
    }

    /// Does all work that is due. Blocks.
    pub fn search(&self, ScrubProgress { checked_until, backlog, unchecked }: &mut ScrubProgress, is_woken: bool) {
        let interval = self.effective_interval();
        self.work_off(backlog, is_woken, interval);
        if !interval.is_zero() {
            *checked_until = self.check_due(*checked_until, interval, backlog, unchecked);
        }
    }

    /// Calls `work` without the limit on the bytes that repairs read and write.
    fn at_full_rate<T>(&self, work: impl FnOnce() -> T) -> T {
        self.repairs.set_rate(u64::MAX);
        let result = work();
        self.repairs.set_rate(REPAIR_RATE);
        result
    }

    fn effective_interval(&self) -> Duration {
        effective_settings::scrub_interval(self.interval, self.published.load().image().as_ref(), self.broker)
    }

    /// Makes the repairs that are due, and decides on the time of the next search for them.
    fn work_off(&self, backlog: &mut Backlog, is_woken: bool, interval: Duration) {
        self.repair_suspects_and_known(&mut backlog.failures, interval);
        self.salvage_as_ordered(&mut backlog.failures);
        self.copy_withdrawn();
        backlog.note_search(self.clock.monotonic(), is_woken);
    }

    /// Returns the time up to which all due segments were checked, by this process or an earlier one.
    fn resume(&self) -> Timestamp {
        let stored = self.dirs.all().first().and_then(|dir| dir.scrubbed_until().ok().flatten());
        stored.unwrap_or_else(|| {
            let now = Timestamp(self.clock.now_ms());
            self.note_progress(now);
            now
        })
    }

    fn note_progress(&self, until: Timestamp) {
        if let Some(dir) = self.dirs.all().first().filter(|dir| !dir.failed())
            && let Err(error) = dir.note_scrubbed_until(until)
        {
            tracing::debug!(
                %error,
                "the progress of the scrubber could not be stored; some segments may be checked again"
            );
        }
    }

    /// Checks the segments that have become due since `checked_until`, the earliest first. Returns the time up to which
    /// all were checked. `unchecked` has the segments whose last check has failed, which are due again.
    fn check_due(
        &self,
        checked_until: Timestamp,
        interval: Duration,
        backlog: &mut Backlog,
        unchecked: &mut HashSet<SegmentKey>,
    ) -> Timestamp {
        let now = Timestamp(self.clock.now_ms());
        let window = ScrubWindow::new(checked_until, now, interval);
        let (mut due, mut suspects, mut bytes) = (Vec::new(), Vec::new(), 0);
        for partition in self.partitions() {
            let log = partition.reader().log_name();
            // Somebody has met damage, and could not locate all of it.
            let is_suspect = partition.cleaning().take_suspicion();
            if is_suspect {
                partition.seal_for_scrub();
            }
            suspects.extend(partition.cleaning().awaits_check().then(|| Arc::clone(&partition)));
            let end = partition.reader().end();
            bytes += u64::from(end.position);
            let again_at = unchecked.contains(&key(&partition, end.segment)).then_some(now);
            let active_at = window.due_at(&log, end.segment).or(again_at).filter(|_| end.position > 0);
            due.extend(active_at.map(|at| (at, Arc::clone(&partition), end.segment)));
            for segment in partition.reader().sealed_segments() {
                bytes += u64::from(segment.bytes);
                let is_due = is_suspect || unchecked.contains(&key(&partition, segment.base_offset));
                let at = window.due_at(&log, segment.base_offset).or(is_due.then_some(now));
                if let Some(at) = at.filter(|_| !segment.is_damaged) {
                    due.push((at, Arc::clone(&partition), segment.base_offset));
                }
            }
        }
        // Twice the rate that is needed, because the segments are not due at regular times.
        let needed = u128::from(bytes) * 1000 / interval.as_millis().max(1);
        self.checks.set_rate(u64::try_from(2 * needed).unwrap_or(u64::MAX).max(CHECK_RATE_MIN));
        // In the order of time, so that one timestamp says which segments are done, also after a restart.
        due.sort_by_key(|(at, ..)| *at);
        let failed_before = std::mem::take(unchecked);
        for (at, partition, base_offset) in due {
            match self.check(&partition, base_offset, backlog, interval) {
                Ok(()) => {}
                Err(error) if error.kind() == io::ErrorKind::Interrupted => return at,
                Err(error) => {
                    let (log, key) = (partition.reader().log_name(), key(&partition, base_offset));
                    if !failed_before.contains(&key) {
                        tracing::warn!(log, %base_offset, %error, "a segment could not be checked for damage yet");
                    }
                    unchecked.insert(key);
                    suspects.retain(|suspect| !Arc::ptr_eq(suspect, &partition));
                }
            }
            self.note_progress(at);
        }
        suspects.iter().for_each(|partition| partition.cleaning().note_checked());
        now
    }

    /// Returns the open partitions whose log directories work.
    fn partitions(&self) -> Vec<Arc<Partition>> {
        self.all_partitions().into_iter().filter(|partition| !partition.dir().failed()).collect()
    }

    fn all_partitions(&self) -> Vec<Arc<Partition>> {
        let view = self.published.load_full();
        view.topics().flat_map(|topic| topic.open_partitions()).filter(|one| !one.is_retired()).cloned().collect()
    }

    /// Returns the metadata of `partition`, unless it has been deleted.
    fn assignment(&self, partition: &Partition) -> Option<metadata::Partition> {
        self.published.load().image().topic_by_id(partition.topic_id())?.partition(partition.index()).cloned()
    }

    /// Checks a segment, and repairs it if it is damaged.
    ///
    /// # Errors
    /// `Interrupted` if the node stops. After any other error it is unknown whether the segment is damaged.
    fn check(
        &self,
        partition: &Arc<Partition>,
        base_offset: Offset,
        backlog: &mut Backlog,
        interval: Duration,
    ) -> io::Result<()> {
        let Some(scrub) = partition.scrub() else { return Ok(()) };
        let throttle = if partition.cleaning().awaits_check() { &self.repairs } else { &self.checks };
        let shared_backlog = RefCell::new(&mut *backlog);
        let pace = |bytes| {
            // One check may take a quarter of an hour, and clients may wait for a repair.
            let (mut backlog, is_woken) = (shared_backlog.borrow_mut(), self.wake.wait(Duration::ZERO));
            if is_woken || self.clock.monotonic() >= backlog.searched_at + backlog.pause {
                self.work_off(&mut backlog, is_woken, interval);
            }
            self.pace(bytes, throttle)
        };
        if base_offset == partition.reader().end().segment {
            if scrub.finds_damage_in_active_segment(Timestamp(self.clock.now_ms() - IDLE_MS), &pace)? {
                partition.cleaning().suspect();
            }
        } else if let Some(damaged) = scrub.check(base_offset, &pace)? {
            report(partition, &damaged);
            let _ = self.repair(partition, &damaged, &mut backlog.failures);
        }
        Ok(())
    }

    /// Counts `bytes` that are read or written, and waits until they fit into the limit `throttle`.
    fn pace(&self, bytes: u64, throttle: &Throttle) -> io::Result<()> {
        self.metrics.scrubbed_bytes.fetch_add(bytes, Relaxed);
        throttle.spend(bytes, self.clock.monotonic());
        let mut is_stopping = self.stop.wait(Duration::ZERO);
        // Simulated time doesn't pass while a thread waits.
        while !is_stopping
            && self.clock.simulated().is_none()
            && let Some(pause) = throttle.pause(self.clock.monotonic())
        {
            is_stopping = self.stop.wait(pause);
        }
        if is_stopping { Err(io::ErrorKind::Interrupted.into()) } else { Ok(()) }
    }
}

/// Logs which records a segment has lost.
fn report(partition: &Partition, damaged: &DamagedSegment) {
    let name = format!("{:020}.log", damaged.base_offset().0);
    let file = partition.dir().path().join(partition.reader().log_name()).join(name);
    match listed(damaged.lost_offsets()).as_str() {
        "" => tracing::error!(file = %file.display(), "the disk has damaged a segment: no record is lost"),
        offsets => tracing::error!(file = %file.display(), offsets, "the disk has damaged a segment"),
    }
}

fn listed(ranges: impl Iterator<Item = Range<Offset>>) -> String {
    ranges.map(|offsets| format!("{} to {}", offsets.start, offsets.end.0 - 1)).collect::<Vec<_>>().join(", ")
}
