//! The part of a topic that its leaders have in the page cache.

use std::collections::BTreeMap;

use admin::formatting::plural;
use client::{BrokerId, LogDescription, Topic};
use futures_util::future::join_all;
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use crate::pages::topics::reports::failure_of;
use crate::ui::{self, Tone};
use crate::web::{Call, PART_DEADLINE, Problem, within};

/// The largest number of partitions that a page measures. Each segment costs a broker a system call.
const PARTITIONS_MAX: usize = 256;

/// The use of the page cache by the leaders of a topic's first 256 partitions.
#[derive(Default, Serialize, JsonSchema)]
pub struct TopicPageCache {
    /// The number of partitions that were measured.
    partitions: u64,
    /// The size of the measured logs.
    size_bytes: u64,
    /// The part of the measured logs that is in the page cache.
    cached_bytes: u64,
    /// The bytes that fetches have read since the leaders opened the logs.
    fetched_bytes: u64,
    /// The part of the fetched bytes that came from a disk.
    from_disk_bytes: u64,
}

impl TopicPageCache {
    /// Asks the leaders of `topic`, side by side.
    pub async fn load(call: &Call, topic: &Topic) -> Result<TopicPageCache, Problem> {
        call.check_sees_cluster()?;
        let admin = call.admin();
        let mut by_leader: BTreeMap<BrokerId, Topic> = BTreeMap::new();
        let without_partitions = || Topic { name: topic.name.clone(), partitions: Vec::new(), ..*topic };
        for partition in topic.partitions.iter().filter(|one| one.leader != BrokerId::NONE).take(PARTITIONS_MAX) {
            by_leader.entry(partition.leader).or_insert_with(without_partitions).partitions.push(partition.clone());
        }
        let responses = join_all(by_leader.values().map(|led| within(PART_DEADLINE, admin.describe_logs(led)))).await;
        let mut logs: Vec<LogDescription> = Vec::new();
        for (leader, response) in by_leader.keys().zip(responses) {
            logs.extend(response.map_err(|problem| failure_of(*leader, problem))?.into_values());
        }
        TopicPageCache::of(&logs)
    }

    fn of(logs: &[LogDescription]) -> Result<TopicPageCache, Problem> {
        let mut sum = TopicPageCache::default();
        for log in logs {
            let reads = log.reads.ok_or_else(|| Problem::only_ottla("its page cache"))?;
            let Some(cached) = log.cached else { continue };
            sum.partitions += 1;
            sum.size_bytes += log.size_bytes;
            sum.cached_bytes += cached.bytes.min(log.size_bytes);
            sum.fetched_bytes += reads.fetched_bytes;
            sum.from_disk_bytes += reads.cold_bytes.min(reads.fetched_bytes);
        }
        match sum.partitions {
            0 if logs.is_empty() => Err(Problem::new(503, "No leader has reported a log of the topic.")),
            0 => Err(Problem::new(501, "The kernel is too old to measure this, or each log has over 1,024 segments.")),
            _ => Ok(sum),
        }
    }

    /// Shows the figures. `partitions` is the number of the topic's partitions.
    pub fn show(&self, partitions: u64) -> Html {
        // A fraction of nothing is not finite, and the meter shows a dash for it.
        let share = |part: u64, all: u64| ui::meter(part as f64 / all as f64, Tone::Neutral);
        html! {
            (ui::facts(vec![
                ("In memory", share(self.cached_bytes, self.size_bytes)),
                ("Reads from memory", share(self.fetched_bytes - self.from_disk_bytes, self.fetched_bytes)),
                ("Read from disk", html! { (ui::size(self.from_disk_bytes)) " of " (ui::size(self.fetched_bytes)) }),
            ]))
            @if self.partitions < partitions {
                (ui::note(format!("Measured in {} of the topic.", plural(self.partitions, "partition"))))
            }
            @if self.from_disk_bytes > self.fetched_bytes / 2 {
                (ui::note("Most reads wait for a disk. Look for a consumer that is far behind, in the Clients tab."))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use client::{CachedLog, LogReads, Offset};

    use super::*;

    #[test]
    fn logs_that_were_not_measured_do_not_count_as_uncached() {
        let reads = Some(LogReads { fetched_bytes: 10, cold_bytes: 4 });
        let measured =
            LogDescription { size_bytes: 100, reads, cached: Some(CachedLog { bytes: 4096, hot_from: Offset(0) }) };
        let unmeasured = LogDescription { cached: None, ..measured };
        let sum = TopicPageCache::of(&[measured, unmeasured]).unwrap();
        assert_eq!((sum.partitions, sum.size_bytes, sum.cached_bytes, sum.from_disk_bytes), (1, 100, 100, 4));
        let of_kafka = LogDescription { reads: None, ..unmeasured };
        assert_eq!(TopicPageCache::of(&[of_kafka]).err().map(|problem| problem.status), Some(501));
    }
}
