//! Checks the guarantees of share groups (KIP-932): one worker holds a record at a time, a finished record stays
//! finished, and each record is accepted or becomes a dead letter.
//!
//! Locks and delivery counts exist only in the leader's memory, so they are compared within one leader epoch. For the
//! same reason a leader that doesn't know of its successor yet may deliver what the successor has finished.

use crate::acknowledge_types::{ACCEPT, RELEASE};
use crate::deliveries::{Acknowledgement, Delivery, QueuedRecord};
use crate::event::{MARKER, Phase};
use crate::history::History;
use crate::partition_facts::{COMMITTED, PartitionFacts};
use crate::{Violation, ViolationClass};

/// The class of a violation, and its description.
type Finding = (ViolationClass, String);

/// Reports every record whose deliveries, acknowledgements and dead letters break a guarantee, and counts them.
pub fn check(history: &mut History) {
    let (mut found, unknown) = (unfinished(history), PartitionFacts::default());
    for (&(partition, offset), record) in &history.deliveries.records {
        let log = history.logs.get(&partition).unwrap_or(&unknown);
        let mut findings = Vec::from_iter(wrong_end(record, log, offset));
        let may_be_removed = log.in_final(offset).is_none();
        for one in &record.deliveries {
            for other in record.deliveries.iter().filter(|other| !std::ptr::eq(*other, one)) {
                findings.extend(in_one_epoch(one, other));
                findings.extend(redelivered(one, other, may_be_removed));
            }
        }
        let violation = |(class, what)| Violation::new(class, partition, offset, record.value, what);
        found.extend(findings.into_iter().map(violation));
        history.counts.delivered += record.deliveries.len() as u64;
        history.counts.accepted += u64::from(acceptances(record).any(|one| one.outcome == Phase::Ok));
        history.counts.dead_letters += u64::from(record.has_dead_letter);
    }
    for Violation { class, partition, offset, value, what } in found {
        history.report(class, partition, offset, value, what);
    }
}

/// Returns a violation for each committed record that the log has at the end, and that is neither accepted nor a dead
/// letter. An acceptance with an unknown result counts, because its worker has processed the record.
fn unfinished(history: &History) -> Vec<Violation> {
    let mut found = Vec::new();
    for partition in &history.deliveries.drained {
        let known = history.logs.get(partition).into_iter().flat_map(PartitionFacts::items);
        for (offset, item) in known.filter(|(_, item)| item.how & COMMITTED != 0) {
            let is_finished = |record: &QueuedRecord| {
                record.has_dead_letter || acceptances(record).any(|one| one.outcome != Phase::Fail)
            };
            if !history.deliveries.records.get(&(*partition, offset)).is_some_and(is_finished) {
                let what = "no worker has accepted the record, and it has no dead letter".to_owned();
                found.push(Violation::new(ViolationClass::Unfinished, *partition, offset, item.value, what));
            }
        }
    }
    found
}

fn acceptances(record: &QueuedRecord) -> impl Iterator<Item = Acknowledgement> {
    record.deliveries.iter().filter_map(|delivery| delivery.acknowledgement).filter(|one| one.kind == ACCEPT)
}

/// Compares the fate of a record with its dead letters, and with the final reads of its log.
fn wrong_end(record: &QueuedRecord, log: &PartitionFacts, offset: i64) -> Option<Finding> {
    let stored = log.in_final(offset).filter(|item| item.value != MARKER);
    // The producer of an aborted transaction may not know its result, but the final read of committed records does.
    let is_aborted = log.final_stable.is_some() && stored.is_some_and(|item| item.how & COMMITTED == 0);
    let (class, what) = if is_aborted {
        (ViolationClass::AbortedRead, "the share group got a record that other consumers of committed records don't")
    } else if record.has_dead_letter && acceptances(record).any(|one| one.is_by_holder) {
        (ViolationClass::NeedlessDeadLetter, "the record has a dead letter, although its holder has accepted it")
    } else if record.has_empty_dead_letter && stored.is_some() {
        (ViolationClass::Corrupt, "a dead letter has no copy, although the log has the record")
    } else {
        return None;
    };
    Some((class, what.to_owned()))
}

/// Checks the locks and the counts of two deliveries of one record, of which `later` was received later.
fn in_one_epoch(earlier: &Delivery, later: &Delivery) -> Option<Finding> {
    if !earlier.shares_epoch_with(later) || later.received_ns < earlier.received_ns {
        return None;
    }
    let workers = || format!("workers {} and {} in leader epoch {}", earlier.worker, later.worker, later.epoch);
    if later.received_ns < earlier.held_until_ns.min(later.held_until_ns) {
        return Some((ViolationClass::HeldTwice, format!("{} held the record together", workers())));
    }
    // Responses may overtake each other, so only a later request proves a later delivery.
    let has_fallen = later.asked_ns > earlier.received_ns && later.count < earlier.count;
    (has_fallen || later.count == earlier.count).then(|| {
        let what = format!("{} got the delivery counts {} and {}", workers(), earlier.count, later.count);
        (ViolationClass::WrongDeliveryCount, what)
    })
}

/// Checks that `other` is no delivery from after the confirmed acceptance or rejection of the delivery `ending`.
fn redelivered(ending: &Delivery, other: &Delivery, may_be_removed: bool) -> Option<Finding> {
    let end = ending.acknowledgement.filter(|end| end.outcome == Phase::Ok && end.kind != RELEASE)?;
    // A leader that has removed the record ignores a late acknowledgement, and the next leader may still have it.
    if may_be_removed && !end.is_by_holder {
        return None;
    }
    let is_asked_later = other.asked_ns > end.answered_ns && other.epoch >= ending.epoch;
    // The request may have waited at the broker since before the acknowledgement.
    let is_counted_later = end.is_by_holder && ending.shares_epoch_with(other) && other.count > ending.count;
    (is_asked_later || is_counted_later).then(|| {
        let what = format!("worker {} got the record after worker {} had finished it", other.worker, ending.worker);
        (ViolationClass::Redelivered, what)
    })
}
