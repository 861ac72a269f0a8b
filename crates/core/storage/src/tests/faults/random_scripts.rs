//! Random scripts of everything that a log does, with a crash after every operation of the disk and with every possible
//! failure. Everything promised before must be there, and nothing else is served.
//!
//! `OTTLA_CRASH_STATES` sets how many states of the disk are recovered.

use host::sim::{CrashModel, DiskFault, DiskOperationKind, InjectedDiskFailure, PowerLossOutcome};
use host::{Disk, Rng, SimDisk};
use record::{Offset, Timestamp};

use crate::tests::support::*;
use crate::{AppendError, AppendOutcome, Log, LogDir, ReadError};

/// The operations of a random script, which a log executes.
#[derive(Clone, Debug)]
enum ScriptStep {
    Append(usize),
    Flush,
    /// Deletes the records below this offset, as DeleteRecords does.
    Advance(i64),
    /// Lets the records below this offset expire, as retention does.
    Expire(i64),
    Truncate(i64),
    Checkpoint,
    /// Removes the renamed files of segments that have left the log.
    Sweep,
    /// Closes the log, and opens it again as after a clean shutdown.
    Restart,
    Delete,
}

/// The expected content of a log after the first `ops` operations of the disk, and the part that survives a crash.
#[derive(Clone, Debug)]
struct ExpectedState {
    ops: usize,
    /// All batches that the log must have, including those below its start.
    batches: Vec<ExpectedBatch>,
    start: i64,
    end: i64,
    /// The lowest log start offset that the log may have after a crash.
    durable_start: i64,
    durable_end: i64,
    exists: bool,
}

/// A log that executes a script, with the expected state after each step.
struct ScriptRun {
    sim: SimDisk,
    dir: std::sync::Arc<LogDir>,
    log: Option<Log>,
    retired: Vec<std::path::PathBuf>,
    states: Vec<ExpectedState>,
}

/// The number of records in each batch. The sequence number of a batch is its index times this.
const RECORDS: i64 = 2;

impl ExpectedState {
    fn after(&self, step: &ScriptStep) -> ExpectedState {
        let mut next = self.clone();
        match step {
            ScriptStep::Append(_) => unreachable!("needs the bytes"),
            ScriptStep::Flush => next.durable_end = self.end,
            ScriptStep::Advance(to) | ScriptStep::Expire(to) => {
                next.start = self.start.max(*to.min(&self.end));
                next.durable_end = self.durable_end.max(next.start);
                if matches!(step, ScriptStep::Advance(_)) {
                    next.durable_start = self.durable_start.max(*to.min(&self.end));
                }
            }
            ScriptStep::Checkpoint => next.durable_start = self.start,
            ScriptStep::Truncate(to) => next.truncate(*to),
            ScriptStep::Sweep => {}
            ScriptStep::Restart => (next.durable_start, next.durable_end) = (self.start, self.end),
            ScriptStep::Delete => next.exists = false,
        }
        next
    }

    fn truncate(&mut self, to: i64) {
        if to >= self.end {
            return;
        }
        let end = self.batches.iter().find(|batch| batch.next > to).map_or(to, |batch| batch.base.min(to));
        if end < self.start || to < self.start {
            self.batches.clear();
            (self.start, self.end, self.durable_start, self.durable_end) = (to, to, to, to);
            return;
        }
        self.batches.retain(|batch| batch.next <= end);
        (self.end, self.durable_end) = (end, self.durable_end.min(end));
    }
}

impl ScriptRun {
    fn new(promises: CrashModel) -> ScriptRun {
        let sim = SimDisk::with_crash_model(promises);
        let dir = log_dir(&sim);
        let log = Log::create(&dir, NAME, TOPIC_ID, small()).unwrap();
        let (start, end, durable_start, durable_end) = (0, 0, 0, 0);
        let ops = sim.op_count();
        let state = ExpectedState { ops, batches: Vec::new(), start, end, durable_start, durable_end, exists: true };
        ScriptRun { sim, dir, log: Some(log), retired: Vec::new(), states: vec![state] }
    }

    fn now(&self) -> &ExpectedState {
        self.states.last().unwrap()
    }

    /// Returns `count` batches as producer 1 sends them, and the state after appending them.
    fn appended(&self, count: usize) -> (Vec<Vec<u8>>, ExpectedState) {
        let state = self.now();
        let placed = state.batches.len() as i64;
        // A restarted log knows no producers and accepts any sequence number.
        let sequence = |index: usize| ((placed + index as i64) * RECORDS) as i32;
        let bytes: Vec<_> = (0..count).map(|index| sequenced(1, 0, sequence(index), RECORDS as usize)).collect();
        let mut next = state.clone();
        next.batches.extend(expected(&bytes, state.end));
        next.end += count as i64 * RECORDS;
        (bytes, next)
    }

    /// Executes a step of the script. If the step fails, returns the state to which it should have led.
    fn step(&mut self, step: &ScriptStep) -> Result<(), Box<ExpectedState>> {
        let (bytes, mut next) = match step {
            ScriptStep::Append(count) => self.appended(*count),
            step => (Vec::new(), self.now().after(step)),
        };
        let done = self.perform(step, &bytes);
        next.ops = self.sim.op_count();
        match done {
            Some(()) => self.states.push(next),
            None => return Err(Box::new(next)),
        }
        Ok(())
    }

    fn perform(&mut self, step: &ScriptStep, bytes: &[Vec<u8>]) -> Option<()> {
        let log = self.log.as_mut()?;
        match step {
            ScriptStep::Append(_) => match try_append(log, bytes) {
                // The log is unchanged, and the append succeeds once there is room.
                Err(AppendError::StorageFull) => drop(try_append(log, bytes).ok()?),
                done => drop(done.ok()?),
            },
            ScriptStep::Flush => log.flush().ok()?,
            ScriptStep::Advance(to) => self.retired.extend(log.advance_start(Offset(*to)).ok()?),
            ScriptStep::Expire(to) => self.retired.extend(log.expire_to(Offset(*to)).ok()?),
            ScriptStep::Truncate(to) => self.retired.extend(log.truncate_to(Offset(*to)).ok()?),
            ScriptStep::Checkpoint => self.dir.checkpoints().write_checkpoints().ok()?,
            ScriptStep::Sweep => {
                let disk = Disk::sim(self.sim.clone());
                self.retired.drain(..).for_each(|path| drop(disk.remove_file(&path)));
            }
            ScriptStep::Restart => {
                self.log.take()?.close().ok()?;
                self.dir.mark_clean_shutdown().ok()?;
                self.dir = std::sync::Arc::new(LogDir::new(Disk::sim(self.sim.clone()), "/data".into()));
                let stop = self.dir.begin_session().ok()?;
                self.log = Some(Log::open(&self.dir, NAME, small(), stop).ok()?);
            }
            ScriptStep::Delete => {
                let deleted = self.log.take()?.mark_deleted().ok()?;
                Disk::sim(self.sim.clone()).remove_dir_all(&deleted).ok()?;
            }
        }
        Some(())
    }
}

/// Returns a script of `steps` random steps, followed by the deletion of the log.
fn script(seed: u64, steps: usize) -> Vec<ScriptStep> {
    let rng = Rng::seeded(seed);
    let mut end = 0;
    let mut script: Vec<ScriptStep> = (0..steps)
        .map(|_| match rng.below(16) {
            0..7 => {
                let count = 1 + rng.below(5) as usize;
                end += count as i64 * RECORDS;
                ScriptStep::Append(count)
            }
            7..9 => ScriptStep::Flush,
            9 => ScriptStep::Advance(rng.below(end as u64 + 2) as i64),
            10..12 => ScriptStep::Expire(rng.below(end as u64 + 2) as i64),
            12 => {
                let to = end - rng.below(end as u64 / 2 + 2) as i64;
                end = to.max(0);
                ScriptStep::Truncate(end)
            }
            13 => ScriptStep::Checkpoint,
            14 => ScriptStep::Sweep,
            _ => ScriptStep::Restart,
        })
        .collect();
    script.push(ScriptStep::Delete);
    script
}

/// The content that a log has when it is opened after a crash.
struct LogAfterCrash {
    start: i64,
    batches: Vec<ExpectedBatch>,
    log: Log,
}

fn recovered(sim: &SimDisk) -> Result<Option<LogAfterCrash>, String> {
    let dir = log_dir(sim);
    if !dir.disk().exists(&dir.path().join(NAME)).unwrap() {
        return Ok(None);
    }
    let stop = dir.begin_session().unwrap();
    let log = Log::open(&dir, NAME, small(), stop).map_err(|error| format!("it doesn't open: {error}"))?;
    let reader = log.reader();
    let (start, mut batches, mut from) = (reader.log_start_offset(), Vec::new(), reader.log_start_offset());
    while from < reader.end().offset {
        match read_batch(&reader, from) {
            Ok(Some(slice)) => {
                let mut bytes = Vec::new();
                slice.read_into(&mut bytes).unwrap();
                let header = *record::Batch::parse(&bytes).map_err(|error| error.to_string())?.header();
                if header.base_offset > from {
                    return Err(format!("a hidden gap: asked for {from}, got {}", header.base_offset));
                }
                from = header.next_offset();
                batches.push(ExpectedBatch { base: header.base_offset.0, next: from.0, bytes });
            }
            // Damage is reported, not hidden.
            Err(ReadError::Corrupt { .. }) => from = from + 1,
            other => return Err(format!("{from}: {other:?}")),
        }
    }
    Ok(Some(LogAfterCrash { start: start.0, batches, log }))
}

/// Checks the content of a log after a crash between two states. Everything that both states promise must be there, and
/// nothing that neither state has. If `power` is `true`, the crash was a power failure, which may take all records that
/// were not durable.
fn check(found: &LogAfterCrash, before: &ExpectedState, after: &ExpectedState, power: bool) -> Result<(), String> {
    let LogAfterCrash { start, batches, .. } = found;
    let known = |batch: &ExpectedBatch| before.batches.contains(batch) || after.batches.contains(batch);
    if let Some(wrong) = batches.iter().find(|batch| !known(batch)) {
        return Err(format!("the batch at {} was never written like this", wrong.base));
    }
    let latest_start = before.start.max(after.start);
    let earliest_start = before.durable_start.min(after.durable_start);
    if *start < earliest_start || *start > latest_start {
        return Err(format!("the log begins at {start}, not in {earliest_start}..={latest_start}"));
    }
    let durable_end = if power { before.durable_end.min(after.durable_end) } else { i64::MAX };
    let promised = |batch: &&ExpectedBatch| {
        after.batches.contains(batch) && batch.next > latest_start && batch.next <= durable_end
    };
    match before.batches.iter().filter(promised).find(|batch| !batches.contains(batch)) {
        Some(lost) => Err(format!("offset {} was promised and is lost", lost.base)),
        None => Ok(()),
    }
}

/// Checks that a log recognises the last batches of its producer when they are sent again, and accepts the producer's
/// next one.
fn check_window(found: &mut LogAfterCrash) -> Result<(), String> {
    let sequence = |batch: &ExpectedBatch| record::Batch::parse(&batch.bytes).unwrap().header().base_sequence;
    let last: Vec<i32> = found.batches.iter().rev().take(5).map(sequence).collect();
    let Some(newest) = last.first() else { return Ok(()) };
    let again: Vec<_> = last.iter().rev().map(|sequence| sequenced(1, 0, *sequence, RECORDS as usize)).collect();
    let next = sequenced(1, 0, newest + RECORDS as i32, RECORDS as usize);
    let outcomes = try_append(&mut found.log, &[again, vec![next]].concat()).map_err(|error| error.to_string())?;
    let (taken, known) = outcomes.split_last().unwrap();
    let all_known = known.iter().all(|outcome| matches!(outcome, AppendOutcome::Duplicate { .. }));
    match taken {
        AppendOutcome::Appended { .. } if all_known => Ok(()),
        _ => Err(format!("the producer is not known: {outcomes:?}")),
    }
}

/// Recovers the log on a disk after a crash, and checks its content against the states before and after the interrupted
/// step. `power` reports whether the crash was a power failure.
fn visit(disk: &SimDisk, before: &ExpectedState, after: &ExpectedState, power: bool) -> Result<(), String> {
    match recovered(disk)? {
        None if after.exists => Err("the log is gone".into()),
        None => Ok(()),
        // A log that is being removed may have any part of its files.
        Some(_) if !after.exists => Ok(()),
        Some(mut found) => {
            check(&found, before, after, power)?;
            if power {
                let again = recovered(&disk.power_failure(PowerLossOutcome::None))?.ok_or("the log is gone")?;
                let same = again.start == found.start && again.batches == found.batches;
                return if same {
                    Ok(())
                } else {
                    Err("served after the first crash and lost after the second".into())
                };
            }
            check_window(&mut found)
        }
    }
}

fn states_wanted(default: usize) -> usize {
    std::env::var("OTTLA_CRASH_STATES").ok().and_then(|count| count.parse().ok()).unwrap_or(default)
}

/// Executes a script of random operations on a log, and checks the log after a crash at each operation of the disk.
/// Returns the number of disk states that were checked.
fn campaign(seed: u64) -> Result<usize, String> {
    let promises = if seed.is_multiple_of(2) { CrashModel::Ext4 } else { CrashModel::Posix };
    let mut run = ScriptRun::new(promises);
    let script = script(seed, 14);
    for step in &script {
        run.step(step).map_err(|_| format!("{step:?} failed"))?;
    }
    let mut visited = 0;
    for (ops, disk) in run.sim.crash_points().enumerate().skip(run.states[0].ops) {
        let next = run.states.partition_point(|state| state.ops <= ops);
        let before = &run.states[next - 1];
        let after = run.states.get(next).unwrap_or(before);
        let reported = |cut: &str, wrong| format!("{wrong}\n{cut}: seed {seed}, {ops} operations, {script:?}");
        let subsets: Vec<_> = [PowerLossOutcome::None, PowerLossOutcome::All]
            .into_iter()
            .chain((0..3).map(|index| PowerLossOutcome::Random(seed * 1000 + ops as u64 * 3 + index)))
            .collect();
        for subset in &subsets {
            visit(&disk.power_failure(*subset), before, after, true)
                .map_err(|wrong| reported(&format!("{subset:?}"), wrong))?;
        }
        // This check comes last because it writes to the disk.
        visit(&disk, before, after, false).map_err(|wrong| reported("killed", wrong))?;
        visited += 1 + subsets.len();
    }
    Ok(visited)
}

#[test(long)]
fn no_crash_loses_anything_promised() {
    let (wanted, mut visited, mut seed) = (states_wanted(testkit::slice_or_full(5_000, 200_000)), 0, 0);
    while visited < wanted {
        visited += campaign(seed).unwrap();
        seed += 1;
    }
    tracing::info!(visited, seeds = seed, "recovered all states");
}

/// Returns a fixed script with every operation, for the tests in which a call fails.
fn failing_script() -> Vec<ScriptStep> {
    use ScriptStep::{Advance, Append, Checkpoint, Expire, Flush, Restart, Sweep, Truncate};
    let appends = [Append(3), Append(2), Append(4), Flush, Append(5), Checkpoint, Expire(9), Append(3), Advance(20)];
    let rest = [Sweep, Append(2), Truncate(33), Append(4), Flush, Restart, Append(3), Expire(100), Append(6), Flush];
    appends.into_iter().chain(rest).collect()
}

/// Executes a script with every operation until the fault makes a step fail. Checks what the log has if the process is
/// killed then, and after a power failure.
fn fail(fault: DiskFault, label: &str) {
    let mut run = ScriptRun::new(CrashModel::Posix);
    run.sim.inject(fault);
    let mut after = None;
    for step in failing_script() {
        if let Err(state) = run.step(&step) {
            after = Some((step, *state));
            break;
        }
    }
    let before = run.now();
    let (step, after) = after.unwrap_or((ScriptStep::Sweep, before.clone()));
    let killed = visit(&run.sim.fork_after_process_crash(), before, &after, false);
    assert_eq!(killed, Ok(()), "killed after {label} in {step:?}");
    for subset in [PowerLossOutcome::None, PowerLossOutcome::All, PowerLossOutcome::Random(7)] {
        let cut = visit(&run.sim.power_failure(subset), before, &after, true);
        assert_eq!(cut, Ok(()), "power failure after {label} in {step:?}, {subset:?}");
    }
}

#[test(long)]
fn no_failing_call_loses_what_was_promised() {
    use DiskOperationKind::{Allocate, Open, Read, Remove, Rename, SetLen, Sync, SyncDir, Write};
    let kinds = [Open, Read, Write, SetLen, Sync, SyncDir, Allocate, Rename, Remove];
    let errors = [InjectedDiskFailure::Io, InjectedDiskFailure::NoSpace]
        .into_iter()
        .flat_map(|failure| kinds.map(|kind| (kind, failure)));
    let transfers = [InjectedDiskFailure::Interrupted, InjectedDiskFailure::Short(1), InjectedDiskFailure::Short(7)];
    let transfers = transfers.into_iter().flat_map(|failure| [Read, Write].map(|kind| (kind, failure)));
    for (kind, failure) in errors.chain(transfers) {
        for after in (0..200).step_by(testkit::slice_or_full(13, 1)) {
            fail(DiskFault::next(kind, failure).after(after), &format!("{kind:?} {failure:?} {after}"));
        }
    }
}

#[test]
fn flush_messages_1_shows_and_acknowledges_only_durable_records() {
    for kind in [DiskOperationKind::Sync, DiskOperationKind::SyncDir] {
        for after in 0..30 {
            let sim = SimDisk::new();
            let config = crate::LogConfig { flush_messages: 1, ..small() };
            let mut log = create(&sim, config.clone());
            sim.inject(DiskFault::next(kind, InjectedDiskFailure::Io).after(after).times(u64::MAX));
            let mut acknowledged = Vec::new();
            for index in 0..30 {
                let bytes = sequenced(1, 0, index * 2, 2);
                let Ok(_) = try_append(&mut log, std::slice::from_ref(&bytes)) else { break };
                let waits_for = config.durable_before_ack(log.reader().end().offset);
                let Ok(flush) = log.begin_flush() else { break };
                if flush.run().is_ok() {
                    log.end_flush(flush);
                }
                if log.reader().durable_end().offset < waits_for {
                    break;
                }
                acknowledged.push(bytes);
            }
            let visible = log.reader().visible_end(&config).offset.0;
            let found = recovered(&sim.power_failure(PowerLossOutcome::None)).unwrap().unwrap();
            let wanted = expected(&acknowledged, 0);
            assert_eq!(found.batches[..wanted.len()], wanted);
            assert!(visible <= found.batches.last().map_or(0, |batch| batch.next), "{kind:?} {after}");
            assert!(!(log.flush_due(Timestamp(0)) || log.has_unflushed_roll()) || acknowledged.len() < 30);
        }
    }
}

/// The checks of recovered logs report a lost batch, a batch at a wrong offset, and a log start offset that is too low.
#[test]
fn the_checks_find_a_lost_batch_and_a_lowered_log_start_offset() {
    let mut run = ScriptRun::new(CrashModel::Posix);
    for step in [ScriptStep::Append(4), ScriptStep::Append(4), ScriptStep::Advance(5)] {
        run.step(&step).unwrap();
    }
    let state = run.now().clone();
    let mut found = recovered(&run.sim).unwrap().unwrap();
    assert_eq!(check(&found, &state, &state, false), Ok(()));
    let lost = found.batches.pop().unwrap();
    assert!(check(&found, &state, &state, false).is_err());
    assert_eq!(check(&found, &state, &state, true), Ok(()), "it was not durable");
    found.batches.push(ExpectedBatch { base: lost.base + 1, ..lost });
    assert!(check(&found, &state, &state, true).is_err());
    found.batches.pop();
    found.start = 4;
    assert!(check(&found, &state, &state, true).is_err());
}
