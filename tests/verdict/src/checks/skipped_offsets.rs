//! Checks the offsets that responses to consumers left out. Only markers of transactions, and records that are not
//! committed, may be missing there.

use crate::history::History;
use crate::partition_facts::{COMMITTED, FINAL, KnownRecord, PartitionFacts, SkippedOffsets};
use crate::transactions::TransactionOutcome;
use crate::{MARKER, Violation, ViolationClass};

/// Reports every record that a consumer should have got with the records around it.
pub fn check(history: &mut History) {
    let mut found = Vec::new();
    for (partition, log) in &history.logs {
        let report = |offset, what| Violation::new(ViolationClass::PollSkip, *partition, offset, 0, what);
        // A power cut may have replaced the markers of earlier eras.
        let may_have_changed =
            |skip: &SkippedOffsets| skip.era < history.last_era() && log.items().any(|(_, item)| item.value == MARKER);
        for skip in log.skips.iter().filter(|skip| !may_have_changed(skip)) {
            if let Some(offset) = (skip.from..skip.to).find(|offset| !is_explained(history, log, *offset, skip)) {
                found.push(report(offset, format!("the poll returned {} when {offset} came next", skip.to)));
            }
        }
        // The records of transactions are checked with their transactions.
        let Some(stable) = log.final_stable else { continue };
        let is_plain = |item: &KnownRecord| item.value != MARKER && transaction_of(history, item).is_none();
        let left_out = |item: &KnownRecord| item.how & (FINAL | COMMITTED) == FINAL && is_plain(item);
        if let Some((offset, _)) = log.items().find(|(offset, item)| *offset < stable && left_out(item)) {
            found.push(report(offset, "consumers of committed records don't get this record".to_owned()));
        }
    }
    found.into_iter().for_each(|Violation { class, partition, offset, value, what }| {
        history.report(class, partition, offset, value, what);
    });
}

/// Returns whether a response may leave out the record at `offset`.
fn is_explained(history: &History, log: &PartitionFacts, offset: i64, skip: &SkippedOffsets) -> bool {
    let Some(item) = log.in_final(offset) else { return false };
    let is_hidden = |number: u32| {
        let outcome = history.transactions.0[number as usize].outcome;
        outcome != TransactionOutcome::Committed && item.how & COMMITTED == 0
    };
    item.value == MARKER || skip.committed && transaction_of(history, item).is_some_and(is_hidden)
}

fn transaction_of(history: &History, item: &KnownRecord) -> Option<u32> {
    let sent = history.sends.find(item.value)?;
    history.sends.batch_of(sent).transaction
}
