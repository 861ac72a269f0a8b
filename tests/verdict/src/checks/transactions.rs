//! Checks at the end of the run that each transaction counts as a whole or not at all: its records in all partitions,
//! and the offsets of groups. Each record that a group has processed must belong to exactly one committed transaction.

use std::collections::{BTreeMap, BTreeSet};

use crate::event::Phase;
use crate::history::History;
use crate::partition_facts::{COMMITTED, PartitionFacts};
use crate::sent_records::{SentBatch, SentRecords};
use crate::transactions::{ProcessedRange, TransactionOutcome};
use crate::{Violation, ViolationClass};

/// The records of a transaction that consumers of committed records get at the end of the run.
#[derive(Clone, Copy, Default)]
struct VisibleRecords {
    /// The number of records that belong to the transaction if it counts.
    records: u64,
    visible: u64,
    /// The partition, offset and value of the first record that consumers don't get.
    missing: Option<(u32, i64, u64)>,
    /// True if nobody read the committed records of a partition at the end, so that nothing can be said.
    is_unread: bool,
}

/// Reports transactions that are torn or lost, records that were processed twice or never, and partitions whose last
/// stable offset is held back.
pub fn check(history: &mut History) {
    let transactions = &history.transactions.0;
    let committed =
        transactions.iter().filter(|transaction| transaction.outcome == TransactionOutcome::Committed).count();
    let counts = (transactions.len() as u64, committed as u64);
    let all = visible(history);
    let mut found = held_back(history);
    for (transaction, visible) in transactions.iter().zip(&all).filter(|(_, visible)| !visible.is_unread) {
        let Some((partition, offset, value)) = visible.missing else { continue };
        let report = |class, what| Violation::new(class, partition, offset, value, what);
        if visible.visible > 0 {
            let what =
                format!("consumers get {} of the {} records of its transaction", visible.visible, visible.records);
            found.push(report(ViolationClass::TornTransaction, what));
        } else if transaction.outcome == TransactionOutcome::Committed {
            found.push(report(
                ViolationClass::LostTransaction,
                "consumers get nothing of its committed transaction".to_owned(),
            ));
        }
    }
    found.extend(offsets(history, &all));
    (history.counts.transactions, history.counts.committed) = counts;
    found.into_iter().for_each(|Violation { class, partition, offset, value, what }| {
        history.report(class, partition, offset, value, what);
    });
}

/// Returns what consumers get of each transaction, in the order of their numbers.
fn visible(history: &History) -> Vec<VisibleRecords> {
    let mut all = vec![VisibleRecords::default(); history.transactions.0.len()];
    for batch in &history.sends.batches {
        let Some(number) = batch.transaction.map(|number| number as usize) else { continue };
        let (outcome, visible) = (history.transactions.0[number].outcome, &mut all[number]);
        if outcome == TransactionOutcome::NotCommitted {
            continue;
        }
        let Some(log) = history.logs.get(&batch.partition).filter(|log| log.final_stable.is_some()) else {
            visible.is_unread = true;
            continue;
        };
        for value in SentRecords::values(batch) {
            let is_there = is_committed(&history.sends, log, value);
            if !is_there && log.may_have_removed(history.sends.find(value).map_or(-1, |sent| sent.offset)) {
                continue;
            }
            // Before a client asks to commit a transaction, its records are acknowledged.
            if is_there || outcome == TransactionOutcome::Committed || batch.outcome == Phase::Ok {
                visible.records += 1;
                visible.visible += u64::from(is_there);
                let missing = || (!is_there).then(|| missing(&history.sends, batch, value));
                visible.missing = visible.missing.or_else(missing);
            }
        }
    }
    all
}

fn is_committed(sends: &SentRecords, log: &PartitionFacts, value: u64) -> bool {
    let Some(sent) = sends.find(value) else { return false };
    let mut offsets = std::iter::once(sent.offset).chain(sends.elsewhere.get(&value).into_iter().flatten().copied());
    offsets.any(|offset| log.find(offset, value).is_some_and(|item| item.how & COMMITTED != 0))
}

fn missing(sends: &SentRecords, batch: &SentBatch, value: u64) -> (u32, i64, u64) {
    (batch.partition, sends.find(value).map_or(-1, |sent| sent.offset), value)
}

/// Returns a violation for each partition whose last stable offset is below the end. All transactions have ended by
/// then.
fn held_back(history: &History) -> Vec<Violation> {
    let mut found = Vec::new();
    for (partition, log) in &history.logs {
        let (Some(stable), Some((_, end))) = (log.final_stable, log.final_range) else { continue };
        if stable < end {
            let what = format!("the last stable offset is {stable}, but the log ends at {end}");
            found.push(Violation::new(ViolationClass::HeldBack, *partition, stable, 0, what));
        }
    }
    found
}

/// Checks for each group and partition that the committed transactions have processed each record once, up to the
/// committed offset.
fn offsets(history: &History, all: &[VisibleRecords]) -> Vec<Violation> {
    let mut groups: BTreeMap<(u64, u32), Vec<ProcessedRange>> =
        history.committed_offsets.keys().map(|of| (*of, Vec::new())).collect();
    let mut unclear = BTreeSet::new();
    for (transaction, visible) in history.transactions.0.iter().zip(all) {
        for processed in &transaction.processed {
            let of = (processed.group, processed.partition);
            match transaction.outcome {
                TransactionOutcome::Committed => groups.entry(of).or_default().push(*processed),
                TransactionOutcome::Unknown if visible.is_unread || visible.records == 0 => _ = unclear.insert(of),
                TransactionOutcome::Unknown if visible.visible > 0 => groups.entry(of).or_default().push(*processed),
                _ => {}
            }
        }
    }
    groups.retain(|of, _| !unclear.contains(of));
    let mut found = Vec::new();
    for ((group, partition), mut processed) in groups {
        processed.sort_by_key(|processed| (processed.from, processed.to));
        let report = |class, offset, what| Violation::new(class, partition, offset, 0, what);
        let mut reached = history.logs.get(&partition).and_then(|log| log.final_range).map_or(0, |(start, _)| start);
        for ProcessedRange { from, to, .. } in processed {
            if from < reached {
                let what = format!("two committed transactions of group {group} have processed it");
                found.push(report(ViolationClass::ProcessedTwice, from, what));
            } else if from > reached {
                let what = format!("group {group} went on at {from}, but no committed transaction has processed it");
                found.push(report(ViolationClass::NeverProcessed, reached, what));
            }
            reached = to.max(reached);
        }
        let committed = history.committed_offsets.get(&(group, partition)).map(|offset| *offset.max(&0));
        if let Some(offset) = committed.filter(|offset| *offset != reached) {
            let what = format!("group {group} continues there, but its committed transactions end at {reached}");
            found.push(report(ViolationClass::TornTransaction, offset, what));
        }
    }
    found
}
