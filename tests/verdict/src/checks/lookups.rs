//! Checks the results of lookups by timestamp (ListOffsets) against the records that the partition has at the end of
//! the run.

use crate::event::Phase;
use crate::history::History;
use crate::partition_facts::{PartitionFacts, PowerCutEra, TimestampLookup};
use crate::sent_records::SentRecords;
use crate::{Options, Violation, ViolationClass};

/// The special timestamp with which a ListOffsets request looks up the record with the largest timestamp (KIP-734).
const MAX_TIMESTAMP: i64 = -3;

/// Checks the results of all lookups by timestamp (ListOffsets) since the last power cut that may lose records. Earlier
/// results cannot be checked, because the power cut may have taken their records.
pub fn check(history: &mut History, options: &Options) {
    let mut found = Vec::new();
    // Damaged logs are left out: records that are missing now were there during the lookup.
    for (partition, log) in history.logs.iter().filter(|(partition, _)| !options.damage.is_in(**partition)) {
        if let Some((start, end)) = log.final_range.filter(|_| !log.lookups.is_empty() && !log.topic_deleted) {
            let index = TimestampIndex::new(log, &history.sends, start, end, history.last_era());
            found.extend(log.lookups.iter().filter_map(|lookup| {
                let (offset, what) = index.wrong(lookup)?;
                let what = format!("lookup of {}: {what}", lookup.requested);
                Some(Violation::new(ViolationClass::WrongLookup, *partition, offset, 0, what))
            }));
        }
    }
    history.found.extend(found);
}

struct TimestampIndex<'a> {
    log: &'a PartitionFacts,
    sends: &'a SentRecords,
    start: i64,
    /// For each offset that the partition has at the end of the run, from the log start offset on, the largest
    /// timestamp of the records up to that offset, in ms.
    largest: Vec<i64>,
    era: PowerCutEra,
}

impl<'a> TimestampIndex<'a> {
    fn new(
        log: &'a PartitionFacts,
        sends: &'a SentRecords,
        start: i64,
        end: i64,
        era: PowerCutEra,
    ) -> TimestampIndex<'a> {
        let mut index = TimestampIndex { log, sends, start, largest: Vec::new(), era };
        let mut most = i64::MIN;
        for offset in start..end {
            most = index.timestamp(offset).unwrap_or(i64::MIN).max(most);
            index.largest.push(most);
        }
        index
    }

    fn timestamp(&self, offset: i64) -> Option<i64> {
        Some(self.sends.find(self.log.in_final(offset)?.value)?.timestamp)
    }

    /// Returns true if the record at `offset` was sent with `acks=all` and acknowledged before the lookup began.
    fn was_there(&self, offset: i64, lookup: &TimestampLookup) -> bool {
        let sent = self.log.in_final(offset).and_then(|item| self.sends.find(item.value));
        let batch = sent.map(|sent| self.sends.batch_of(sent));
        let is_before = |done_ns: u64| done_ns < lookup.observed.invoked_ns;
        batch.is_some_and(|batch| batch.acks_all && batch.outcome == Phase::Ok && is_before(batch.done_ns))
    }

    /// Returns the offset and a description of the error if the response to a lookup by timestamp was wrong; `None` if
    /// it was right.
    fn wrong(&self, lookup: &TimestampLookup) -> Option<(i64, String)> {
        let offset = lookup.observed.offset;
        if lookup.observed.era != self.era || (0..self.start).contains(&offset) {
            return None;
        }
        if lookup.requested == MAX_TIMESTAMP {
            return self.wrong_largest(offset, lookup);
        }
        let first = self.start + self.largest.partition_point(|most| *most < lookup.requested) as i64;
        if offset < 0 {
            let missed = self.was_there(first, lookup);
            return missed.then(|| (first, format!("the response has no record, but that at {first} was there")));
        }
        if offset != first {
            return Some((offset, format!("the response has {offset}, but {first} is the first match")));
        }
        let timestamp = self.timestamp(offset);
        (timestamp != Some(lookup.timestamp))
            .then(|| (offset, format!("the response has the wrong timestamp {}", lookup.timestamp)))
    }

    fn wrong_largest(&self, offset: i64, lookup: &TimestampLookup) -> Option<(i64, String)> {
        let at = usize::try_from(offset - self.start).ok()?;
        let most = self.largest.get(at)?;
        (*most != lookup.timestamp).then(|| {
            (
                offset,
                format!(
                    "the response has the largest timestamp {}, but up to that offset it is {most}",
                    lookup.timestamp
                ),
            )
        })
    }
}
