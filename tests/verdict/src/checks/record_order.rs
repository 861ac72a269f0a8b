//! Checks the order of a log, which must agree with the order in which each producer sent its batches, and with real
//! time.

use std::collections::HashMap;

use crate::event::Phase;
use crate::history::History;
use crate::partition_facts::{FINAL, PartitionFacts};
use crate::sent_records::{SentBatch, SentRecords};
use crate::{Options, Violation, ViolationClass};

/// Checks that no record is stored before one that was already acknowledged when it was sent, and that the records of
/// each producer are stored in the order in which it sent them. Lost records are left out.
pub fn check(history: &mut History, options: &Options) {
    let mut found = Vec::new();
    for (partition, log) in &history.logs {
        real_time(*partition, log, &history.sends, &mut found);
    }
    sequences(history, options, &mut found);
    history.found.extend(found);
}

/// Checks that no record was sent after the acknowledgement of a record with a higher offset. Adds violations to
/// `found`.
fn real_time(partition: u32, log: &PartitionFacts, sends: &SentRecords, found: &mut Vec<Violation>) {
    let (mut last_begun, mut of) = (0, 0);
    let mut reached = -1;
    for (offset, item) in log.items().filter(|(_, item)| item.how & FINAL != 0 || log.final_range.is_none()) {
        let Some(sent) = sends.find(item.value) else { continue };
        if offset < reached {
            break;
        }
        reached = offset;
        let batch = sends.batch_of(sent);
        if batch.outcome == Phase::Ok && batch.done_ns < last_begun {
            let what = format!("acknowledged before {of:#x} was sent, which has a lower offset");
            found.push(Violation::new(ViolationClass::RealTime, partition, offset, item.value, what));
        }
        if batch.invoked_ns > last_begun {
            (last_begun, of) = (batch.invoked_ns, item.value);
        }
    }
}

/// Checks that the batches of an idempotent producer are in the order of their sequence numbers, and that none is
/// missing before an acknowledged one. The records of every batch must have consecutive offsets. Adds violations to
/// `found`.
fn sequences(history: &History, options: &Options, found: &mut Vec<Violation>) {
    type Row = (i64, i16, u32);
    let mut rows: HashMap<Row, (i64, Option<u64>)> = HashMap::new();
    for batch in &history.sends.batches {
        let Some(log) = history.logs.get(&batch.partition) else { continue };
        let place = place(&history.sends, log, batch, found);
        if batch.producer.0 < 0 {
            continue;
        }
        let (last, missing) = rows.entry((batch.producer.0, batch.producer.1, batch.partition)).or_insert((-1, None));
        let report = |what: String| {
            Violation::new(ViolationClass::SendReordered, batch.partition, place, batch.first_value, what)
        };
        let complete = log.final_range.is_some() && !log.may_have_removed(0) && !log.topic_deleted;
        if place < 0 {
            let kept = history.last_era() == 0 && complete && !options.damage.is_in(batch.partition);
            *missing = missing.or(kept.then_some(batch.first_value));
            continue;
        }
        if place <= *last {
            found.push(report(format!("sequence {} has a lower offset than an earlier one at {last}", batch.sequence)));
        }
        if let Some(left_out) = missing {
            found.push(report(format!("stored, although {left_out:#x} with a lower sequence is missing")));
        }
        *last = place;
    }
}

/// Returns the offset at which the log has the first record of `batch`; -1 if the log does not have it. Adds a
/// violation to `found` if the next records of the batch are not at the next offsets.
fn place(sends: &SentRecords, log: &PartitionFacts, batch: &SentBatch, found: &mut Vec<Violation>) -> i64 {
    let Some(first) = sends.find(batch.first_value) else { return -1 };
    for (nth, value) in SentRecords::values(batch).enumerate() {
        let Some(sent) = sends.find(value) else { continue };
        let moved = sends.elsewhere.contains_key(&value) || sends.elsewhere.contains_key(&batch.first_value);
        if first.offset >= 0 && sent.offset >= 0 && !moved && sent.offset != first.offset + nth as i64 {
            let what = format!("record {nth} of a batch whose first offset is {}", first.offset);
            found.push(Violation::new(ViolationClass::SendReordered, batch.partition, sent.offset, value, what));
        }
    }
    let is_there = |offset: i64| {
        let here = log.find(offset, batch.first_value);
        here.is_some_and(|item| item.how & FINAL != 0 || log.final_range.is_none())
    };
    let elsewhere = sends.elsewhere.get(&batch.first_value).into_iter().flatten().copied();
    std::iter::once(first.offset).chain(elsewhere).find(|offset| is_there(*offset)).unwrap_or(-1)
}
