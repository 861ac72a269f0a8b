//! The progress of compaction in a topic, and the reason why old values are still there.

use admin::formatting::plural;
use admin::topics::configs::{TopicConfigs, in_units};
use maud::{Html, html};
use schemars::JsonSchema;
use serde::Serialize;

use crate::pages::topics::reports::{NamedPartition, Replicas};
use crate::ui;
use crate::web::Problem;

/// The progress of the log cleaner in the leaders' logs of a topic.
#[derive(Default, Serialize, JsonSchema)]
pub struct TopicCompaction {
    /// The bytes that could be compacted now and were not yet.
    dirty_bytes: u64,
    /// The time of the latest compaction of a partition; null if there was none since the leaders opened their logs.
    compacted_at_ms: Option<i64>,
    /// The number of partitions whose dirty part exceeds `min.cleanable.dirty.ratio` of the whole log.
    due_partitions: u64,
    /// The number of partitions whose leader can't compact its log, because a part of it is damaged.
    damaged_partitions: u64,
    /// The reason why old values are still there, in words for people.
    explanation: String,
}

impl TopicCompaction {
    /// Sums up what the leaders of `partitions` have reported.
    pub fn of(
        partitions: &[NamedPartition<'_>],
        replicas: &Replicas,
        configs: TopicConfigs<'_>,
    ) -> Result<TopicCompaction, Problem> {
        let ratio: f64 = configs.value("min.cleanable.dirty.ratio").parse().unwrap_or(1.0);
        let mut sum = TopicCompaction::default();
        for named in partitions {
            let replica = replicas.of_leader(*named)?;
            let log = replica.compaction.ok_or_else(|| Problem::only_ottla("the progress of compaction"))?;
            sum.dirty_bytes += log.dirty_bytes;
            sum.compacted_at_ms = sum.compacted_at_ms.max(log.compacted_at.map(|at| at.0));
            sum.due_partitions += u64::from(log.dirty_bytes as f64 > replica.size_bytes as f64 * ratio);
            sum.damaged_partitions += u64::from(log.is_uncleanable);
        }
        Ok(TopicCompaction { explanation: sum.explain(configs), ..sum })
    }

    fn explain(&self, configs: TopicConfigs<'_>) -> String {
        let setting = |key: &str| {
            let value = configs.value(key);
            format!("{key} ({})", in_units(key, value).as_deref().unwrap_or(value))
        };
        if configs.is_being_restored() {
            "Nothing is compacted until the restore of the topic has finished.".to_owned()
        } else if self.damaged_partitions > 0 {
            let stuck = plural(self.damaged_partitions, "partition");
            format!("Compaction is stuck in {stuck}, until the damaged segment is repaired or has left the log.")
        } else if self.due_partitions > 0 {
            let due = plural(self.due_partitions, "partition");
            format!("Compaction is due in {due}. If that lasts, check the node's log and raise log.cleaner.threads.")
        } else if self.dirty_bytes > 0 {
            let (ratio, lag) = (setting("min.cleanable.dirty.ratio"), setting("max.compaction.lag.ms"));
            format!("A partition waits until its dirty part exceeds {ratio}, or is older than {lag}.")
        } else {
            let (age, size, lag) = (setting("segment.ms"), setting("segment.bytes"), setting("min.compaction.lag.ms"));
            format!(
                "Nothing can be compacted now. Old values stay in the active segment, which rolls at {age} or {size}. \
                 They also stay for {lag}, and behind an open transaction."
            )
        }
    }

    /// Shows the figures and the explanation. `now_ms` is the present time.
    pub fn show(&self, now_ms: i64) -> Html {
        let last = self.compacted_at_ms.map_or_else(|| ui::text("not since the start"), |at| ui::ago(now_ms, at));
        html! {
            (ui::facts(vec![("Not yet compacted", ui::size(self.dirty_bytes)), ("Last compaction", last)]))
            (ui::note(ui::text(&self.explanation)))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_explanation_names_the_first_obstacle() {
        let explained = |dirty_bytes, due_partitions, damaged_partitions| {
            let sum = TopicCompaction { dirty_bytes, due_partitions, damaged_partitions, ..TopicCompaction::default() };
            sum.explain(TopicConfigs::default())
        };
        assert!(explained(9, 2, 1).contains("stuck in 1 partition"));
        assert!(explained(9, 2, 0).contains("due in 2 partitions"));
        assert!(explained(9, 0, 0).contains("min.cleanable.dirty.ratio"));
        assert!(explained(0, 0, 0).contains("active segment"));
    }
}
