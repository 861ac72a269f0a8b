//! Checks the reported offsets and epochs: log end offsets, log start offsets and leader epochs never go back in real
//! time, and no reported log end offset is below an acknowledged record.

use std::collections::HashMap;

use crate::event::Phase;
use crate::history::History;
use crate::partition_facts::{PowerCutEra, ReportedOffset};
use crate::{Violation, ViolationClass};

/// Checks in every partition that the offsets and leader epochs that the broker reported have never gone back, and that
/// no log end offset is below an acknowledged record.
pub fn check(history: &mut History) {
    let mut acked: HashMap<u32, Vec<ReportedOffset>> = HashMap::new();
    for batch in history.sends.batches.iter().filter(|batch| batch.acks_all && batch.outcome == Phase::Ok) {
        if batch.offset >= 0 {
            let (invoked_ns, answered_ns, era) = (batch.invoked_ns, batch.done_ns, history.era(batch.incarnation));
            let observed =
                ReportedOffset { invoked_ns, answered_ns, era, offset: batch.offset + i64::from(batch.count) };
            acked.entry(batch.partition).or_default().push(observed);
        }
    }
    let mut found = Vec::new();
    for (partition, log) in history.logs.iter().filter(|(_, log)| !log.topic_deleted) {
        let mut ends = acked.remove(partition).unwrap_or_default();
        found.extend(went_back(ViolationClass::EndWentBack, *partition, &log.idle_ends, ends.clone()));
        ends.extend(log.ends.iter().chain(&log.idle_ends));
        let starts = log.starts.iter().chain(&log.deleted).copied().collect();
        found.extend(went_back(ViolationClass::EndWentBack, *partition, log.ends.iter().chain(&log.end_bounds), ends));
        found.extend(went_back(ViolationClass::StartWentBack, *partition, &log.starts, starts));
        found.extend(went_back(ViolationClass::EpochWentBack, *partition, &log.epochs, log.epochs.clone()));
    }
    history.found.extend(found);
}

/// Returns a violation for the first offset or epoch in `observed` that is lower than one in `previous`. The response
/// with the latter must have come before the request for the former, without a power cut in between that may lose
/// records.
fn went_back<'a>(
    class: ViolationClass,
    partition: u32,
    observed: impl IntoIterator<Item = &'a ReportedOffset>,
    mut previous: Vec<ReportedOffset>,
) -> Option<Violation> {
    previous.sort_unstable_by_key(|observed| observed.answered_ns);
    let mut requested: Vec<&ReportedOffset> = observed.into_iter().collect();
    requested.sort_unstable_by_key(|observed| observed.invoked_ns);
    let mut most: HashMap<PowerCutEra, i64> = HashMap::new();
    let mut previous = previous.into_iter().peekable();
    for observed in requested {
        while let Some(earlier) = previous.next_if(|earlier| earlier.answered_ns < observed.invoked_ns) {
            let most = most.entry(earlier.era).or_insert(earlier.offset);
            *most = earlier.offset.max(*most);
        }
        if let Some(most) = most.get(&observed.era).filter(|most| **most > observed.offset) {
            let what = format!("the response has {}, but {most} was known before", observed.offset);
            return Some(Violation::new(class, partition, observed.offset, 0, what));
        }
    }
    None
}
