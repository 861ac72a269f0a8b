//! Random scripts with compactions, and a crash after every operation of the disk, followed by a second one. Whatever
//! is left of the log then, the last record of each key is there, no deleted key is back, and each producer is known.
//!
//! `OTTLA_COMPACTION_STATES` sets how many states of the disk are recovered.

use std::collections::BTreeMap;
use std::sync::Arc;

use host::sim::{CrashModel, PowerLossOutcome};
use host::{Disk, Rng, SimDisk};
use record::{BatchBuilder, Compression, Offset, ProducerEpoch, ProducerId, Timestamp};

use super::{Keyed, MEMORY, RULES, header, put, records_of, try_compact};
use crate::tests::support::*;
use crate::{AppendOutcome, CompactionMemory, Log, LogDir, ReadError};

/// The operations of a random script.
#[derive(Clone, Debug)]
enum ScriptStep {
    /// Appends this many batches.
    Append(u64),
    Flush,
    /// Compacts the log, with room for this many keys.
    Compact(usize),
    /// Lets this many milliseconds pass, so that tombstones may go.
    Wait(i64),
    /// Deletes the records below this offset.
    Advance(i64),
    /// Removes records that were never compacted from the end of the log.
    Truncate,
    Checkpoint,
    /// Closes the log, and opens it again as after a clean shutdown.
    Restart,
}

/// The expected content of the log after the first `ops` operations of the disk.
#[derive(Clone, Debug, Default)]
struct ExpectedState {
    ops: usize,
    /// The records that were appended and not truncated, with the times of the appends.
    appended: Vec<(Keyed, i64)>,
    start: i64,
    end: i64,
    durable_end: i64,
    /// The offset up to which a compaction may have removed records.
    compacted_end: i64,
    now: i64,
}

struct ScriptRun {
    rng: Rng,
    sim: SimDisk,
    dir: Arc<LogDir>,
    log: Option<Log>,
    sequences: [i32; 3],
    states: Vec<ExpectedState>,
}

impl ScriptRun {
    fn new(seed: u64) -> ScriptRun {
        let promises = if seed.is_multiple_of(2) { CrashModel::Ext4 } else { CrashModel::Posix };
        let sim = SimDisk::with_crash_model(promises);
        let dir = log_dir(&sim);
        dir.begin_session().unwrap();
        let log = Log::create(&dir, NAME, TOPIC_ID, small()).unwrap();
        log.reader().set_replicated(true);
        let log = Some(log);
        dir.recovery_is_complete().unwrap();
        let state = ExpectedState { ops: sim.op_count(), now: 10_000, ..ExpectedState::default() };
        ScriptRun { rng: Rng::seeded(seed), sim, dir, log, sequences: [0; 3], states: vec![state] }
    }

    /// Returns a batch with one to four records of few keys. Every second one is from an idempotent producer.
    fn batch(&mut self) -> Vec<u8> {
        let codec = [Compression::None, Compression::None, Compression::Lz4][self.rng.below(3) as usize];
        let (mut builder, count) = (BatchBuilder::new(codec), 1 + self.rng.below(4));
        let producer = self.rng.below(6) as usize;
        if let Some(sequence) = self.sequences.get_mut(producer) {
            builder.producer(ProducerId(producer as i64), ProducerEpoch(0), *sequence);
            *sequence += count as i32;
        }
        for _ in 0..count {
            let (key, value) = (self.rng.below(9).to_string(), self.rng.below(1 << 40).to_string());
            put(&mut builder, &[(&key, (self.rng.below(4) > 0).then_some(&*value))]);
        }
        builder.build()
    }

    fn step(&mut self, step: &ScriptStep) {
        let mut next = self.states.last().unwrap().clone();
        let batches: Vec<_> =
            if let ScriptStep::Append(count) = step { (0..*count).map(|_| self.batch()).collect() } else { vec![] };
        let mut log = self.log.take().unwrap();
        match step {
            ScriptStep::Append(_) => {
                append(&mut log, &batches);
                let placed = expected(&batches, next.end);
                next.end = placed.last().unwrap().next;
                next.appended.extend(placed.iter().flat_map(records_of).map(|record| (record, next.now)));
            }
            ScriptStep::Flush => {
                log.flush().unwrap();
                next.durable_end = next.end;
            }
            ScriptStep::Compact(keys) => {
                log.flush().unwrap();
                next.durable_end = next.end;
                // From here on, each operation may remove records.
                next.compacted_end = next.compacted_end.max(log.reader().end().segment.0);
                next.ops = self.sim.op_count();
                self.states.push(next.clone());
                let memory = CompactionMemory { map_bytes: 24 * keys, ..MEMORY };
                try_compact(&log, Timestamp(next.now), memory).unwrap();
            }
            ScriptStep::Wait(ms) => next.now += ms,
            ScriptStep::Advance(to) => {
                log.advance_start(Offset(*to)).unwrap();
                next.start = next.start.max(*to.min(&next.end));
                next.durable_end = next.durable_end.max(next.start);
            }
            ScriptStep::Truncate => {
                let least = next.compacted_end.max(next.start).max(next.end - 12);
                let to = least + self.rng.below((next.end - least) as u64 + 1) as i64;
                log.truncate_to(Offset(to)).unwrap();
                next.end = log.reader().end().offset.0;
                next.durable_end = next.durable_end.min(next.end);
                next.appended.retain(|((offset, ..), _)| *offset < next.end);
                // The producers continue after their last remaining batches.
                let active: BTreeMap<_, _> =
                    log.active_producers().map(|one| (one.id.0, one.last_sequence + 1)).collect();
                self.sequences = [0, 1, 2].map(|id| active.get(&id).copied().unwrap_or(0));
            }
            ScriptStep::Checkpoint => self.dir.checkpoints().write_checkpoints().unwrap(),
            ScriptStep::Restart => {
                log.close().unwrap();
                self.dir.mark_clean_shutdown().unwrap();
                self.dir = Arc::new(LogDir::new(Disk::sim(self.sim.clone()), "/data".into()));
                let stop = self.dir.begin_session().unwrap();
                log = Log::open(&self.dir, NAME, small(), stop).unwrap();
                next.durable_end = next.end;
            }
        }
        self.log = Some(log);
        next.ops = self.sim.op_count();
        self.states.push(next);
    }
}

fn script(seed: u64, steps: usize) -> Vec<ScriptStep> {
    let rng = Rng::seeded(seed ^ 0xC0);
    let mut end = 0;
    let step = |_| match rng.below(20) {
        0..8 => {
            let count = 1 + rng.below(6);
            end += count as i64;
            ScriptStep::Append(count)
        }
        8 => ScriptStep::Flush,
        9..14 => ScriptStep::Compact(if rng.below(3) == 0 { 5 } else { 100 }),
        14..16 => ScriptStep::Wait(600),
        16 => ScriptStep::Advance(rng.below(end as u64 + 1) as i64),
        17 => ScriptStep::Truncate,
        18 => ScriptStep::Checkpoint,
        _ => ScriptStep::Restart,
    };
    (0..steps).map(step).collect()
}

/// The content of a log that was opened after a crash.
struct LogAfterCrash {
    start: i64,
    end: i64,
    batches: Vec<ExpectedBatch>,
    log: Log,
}

fn recovered(sim: &SimDisk) -> Result<LogAfterCrash, String> {
    let dir = log_dir(sim);
    let stop = dir.begin_session().unwrap();
    let log = Log::open(&dir, NAME, small(), stop).map_err(|error| format!("it doesn't open: {error}"))?;
    if log.reader().segment_list().all().iter().any(|segment| segment.missing().is_some()) {
        return Err(format!("nobody has removed a segment, but it reports {:?}", log.damage()));
    }
    let (start, end) = (log.reader().log_start_offset().0, log.reader().end().offset.0);
    let (mut batches, mut from) = (Vec::new(), start);
    while from < end {
        match read_batch(&log.reader(), Offset(from)) {
            Ok(Some(slice)) => {
                let mut bytes = Vec::new();
                slice.read_into(&mut bytes).unwrap();
                let header = *record::Batch::parse(&bytes).map_err(|error| error.to_string())?.header();
                from = header.next_offset().0;
                batches.push(ExpectedBatch { base: header.base_offset.0, next: from, bytes });
            }
            // A power failure may tear batches that were not durable. That is reported, not hidden.
            Err(ReadError::Corrupt { .. }) => from += 1,
            Ok(None) => break,
            other => return Err(format!("{from}: {other:?}")),
        }
    }
    Ok(LogAfterCrash { start, end, batches, log })
}

/// Checks a log after a crash between two states of the script.
fn check(found: &mut LogAfterCrash, before: &ExpectedState, after: &ExpectedState, power: bool) -> Result<(), String> {
    let least_end = if power { before.durable_end.min(after.durable_end) } else { before.end.min(after.end) };
    if found.end < least_end {
        return Err(format!("it ends at {}, not at {least_end}", found.end));
    }
    // A truncation leaves what it removes until it is complete.
    let all = if before.appended.len() > after.appended.len() { before } else { after };
    let records: Vec<Keyed> = found.batches.iter().flat_map(records_of).collect();
    let appended: BTreeMap<i64, &(Keyed, i64)> = all.appended.iter().map(|one| (one.0.0, one)).collect();
    if let Some(wrong) = records.iter().find(|record| appended.get(&record.0).is_none_or(|(right, _)| right != *record))
    {
        return Err(format!("{wrong:?} was never appended"));
    }
    let compacted_end = before.compacted_end.max(after.compacted_end);
    let mut last: BTreeMap<&str, (&Keyed, i64)> = BTreeMap::new();
    let promised = found.start..if power { least_end } else { found.end };
    for (record, time) in all.appended.iter().filter(|(record, _)| promised.contains(&record.0)) {
        last.insert(&record.1, (record, *time));
        if record.0 >= compacted_end && !records.contains(record) {
            return Err(format!("{record:?} is lost, although the log is compacted only to {compacted_end}"));
        }
    }
    for (record, time) in last.into_values() {
        let (offset, key, value) = record;
        let may_be_gone = value.is_none() && after.now >= time + RULES.delete_retention_ms;
        match records.iter().rfind(|(_, other, _)| other == key) {
            Some((newest, ..)) if newest >= offset => {}
            None if may_be_gone => {}
            newest => return Err(format!("the last record of its key is {record:?}, not {newest:?}")),
        }
    }
    // The newest snapshot may know of batches that a power failure has torn.
    if found.log.damage().is_empty() { check_producers(found) } else { Ok(()) }
}

/// Checks that the last batch of each producer is recognised if it is sent again.
fn check_producers(found: &mut LogAfterCrash) -> Result<(), String> {
    for id in 0..3 {
        let Some(last) = found.batches.iter().map(header).rfind(|header| header.producer_id == ProducerId(id)) else {
            continue;
        };
        let mut again = BatchBuilder::new(Compression::None);
        again.producer(last.producer_id, last.producer_epoch, last.base_sequence);
        (0..=last.last_offset_delta).for_each(|_| put(&mut again, &[("a", None)]));
        let outcomes = try_append(&mut found.log, &[again.build()]).map_err(|error| error.to_string())?;
        if !matches!(outcomes[..], [AppendOutcome::Duplicate { .. }]) {
            return Err(format!("producer {id} is not known: {outcomes:?}, {last:?}"));
        }
    }
    Ok(())
}

/// Recovers the log on a disk after a crash, and once more after a power failure that keeps nothing that isn't durable.
fn visit(disk: &SimDisk, before: &ExpectedState, after: &ExpectedState, power: bool) -> Result<(), String> {
    let mut found = recovered(disk)?;
    if power {
        let again = recovered(&disk.power_failure(PowerLossOutcome::None))?;
        // Torn batches at the end may go with the second recovery.
        let has_same_end = again.end == found.end || !found.log.damage().is_empty();
        if again.start != found.start || !has_same_end || again.batches != found.batches {
            let served = |log: &LogAfterCrash| {
                let batches: Vec<_> = log.batches.iter().map(|batch| (batch.base, batch.next)).collect();
                format!("{}..{} {batches:?} {:?}", log.start, log.end, log.log.damage())
            };
            let (first, second) = (served(&found), served(&again));
            return Err(format!("after the first crash it serves {first}, after the second {second}"));
        }
    }
    check(&mut found, before, after, power)
}

/// Executes a random script, and checks the log after a crash at each operation of the disk. Returns the number of disk
/// states that were checked.
fn campaign(seed: u64) -> Result<usize, String> {
    let (mut run, script) = (ScriptRun::new(seed), script(seed, 16));
    script.iter().for_each(|step| run.step(step));
    let mut visited = 0;
    for (ops, disk) in run.sim.crash_points().enumerate().skip(run.states[0].ops) {
        let next = run.states.partition_point(|state| state.ops <= ops);
        let before = &run.states[next - 1];
        let after = run.states.get(next).unwrap_or(before);
        let reported = |cut: &str, wrong| format!("{wrong}\n{cut}: seed {seed}, {ops} operations, {script:?}");
        let subsets =
            [PowerLossOutcome::None, PowerLossOutcome::All, PowerLossOutcome::Random(seed * 1000 + ops as u64)];
        for subset in subsets {
            visit(&disk.power_failure(subset), before, after, true)
                .map_err(|wrong| reported(&format!("{subset:?}"), wrong))?;
        }
        visit(&disk, before, after, false).map_err(|wrong| reported("killed", wrong))?;
        // The second recovery is one more state of each power failure.
        visited += 1 + 2 * subsets.len();
    }
    Ok(visited)
}

#[test(long)]
fn no_crash_of_a_compaction_loses_a_key_or_brings_one_back() {
    let wanted = std::env::var("OTTLA_COMPACTION_STATES").ok().and_then(|count| count.parse().ok());
    let wanted = wanted.unwrap_or(testkit::slice_or_full(5_000, 200_000));
    let (mut visited, mut seed) = (0, 0);
    while visited < wanted {
        visited += campaign(seed).unwrap_or_else(|wrong| panic!("{wrong}"));
        seed += 1;
    }
}
