//! Counts the jobs of queues. A broker reports unfinished offsets, which include transaction markers and the gaps of
//! compaction (KIP-1226).

use client::{OffsetRange, RangeContent, Survey, SurveyedGroup};

/// The number of partitions whose jobs one page counts.
const COUNTED_PARTITIONS_MAX: usize = 50;
/// The largest number of offsets from a queue's start to the end of a partition that is worth a count.
const COUNTED_OFFSETS_MAX: i64 = 10_000;
/// The number of bytes that one page reads for its counts.
const COUNTED_BYTES: usize = 2 << 20;

/// Lowers the lag of the share groups among `groups` to their records, as far as a short read shows them. Returns for
/// each group whether its lag is only an upper bound.
pub async fn count(survey: &mut Survey, groups: &mut [SurveyedGroup]) -> Vec<bool> {
    let (mut are_bounds, mut wanted, mut ranges) = (vec![false; groups.len()], Vec::new(), Vec::<OffsetRange>::new());
    for (place, queue) in groups.iter_mut().enumerate().filter(|(_, group)| group.is_share_group()) {
        for progress in queue.partitions.iter_mut().flatten().filter(|progress| progress.lag > Some(0)) {
            match progress.unread().filter(|(_, offsets)| offsets.end - offsets.start <= COUNTED_OFFSETS_MAX) {
                Some(range) => {
                    ranges.push(range);
                    wanted.push((place, progress));
                }
                None => are_bounds[place] = true,
            }
        }
    }
    let contents = survey.examine(&ranges, COUNTED_PARTITIONS_MAX, COUNTED_BYTES).await;
    for (((place, progress), (_, offsets)), content) in wanted.into_iter().zip(&ranges).zip(&contents) {
        let (jobs, is_exact) = jobs(progress.lag.unwrap_or(0), offsets.end - offsets.start, content);
        progress.lag = Some(jobs);
        are_bounds[place] |= !is_exact;
    }
    are_bounds
}

/// Returns the jobs in a partition, and whether the number is exact. Of its `offsets`, `unfinished` are not finished.
fn jobs(unfinished: i64, offsets: i64, content: &RangeContent) -> (i64, bool) {
    let records = i64::try_from(content.records_max()).unwrap_or(i64::MAX);
    // Whether a queue gets aborted records depends on its settings, and it is unknown which offsets are finished.
    let is_exact = content.aborted + content.uncounted == 0 && (unfinished == offsets || records == offsets);
    (records.min(unfinished), is_exact || records == 0)
}
