//! Recognizes the topics whose restore is unfinished.
//!
//! Leaders refuse the latest offset of such a topic with OFFSET_NOT_AVAILABLE, as they do for a moment after an
//! election. ListOffsets has no error message, so only the configs of the topic tell the two causes apart.

use std::collections::BTreeSet;

use wire::ErrorCode;
use wire::messages::restore_batches::UNFINISHED_RESTORE;

use crate::{Admin, OffsetFound, OffsetSpec, Refusal, TopicConfig, TopicPartition};

/// The message of a lookup's refusal that no retry overcomes.
const REASON: &str = "the restore of the topic is unfinished; wait for `ottla restore`, or run it again to continue";

impl Admin {
    /// Returns those of `topics` whose restore is unfinished. Leaves out a topic whose configs can't be read.
    pub async fn unfinished_restores(&self, topics: &[&str]) -> Vec<String> {
        let is_marked = |configs: &Vec<TopicConfig>| {
            configs.iter().any(|config| config.key == UNFINISHED_RESTORE && config.value.is_some())
        };
        let described = self.describe_topic_configs(topics).await.unwrap_or_default().into_iter();
        described.filter(|(_, configs)| configs.as_ref().is_ok_and(is_marked)).map(|(topic, _)| topic).collect()
    }

    /// Adds the reason to each refusal in `found` that an unfinished restore has caused. `found` has the results of the
    /// lookups in `wanted`. Returns whether a refusal could have that cause, so that configs were requested.
    pub(in crate::admin) async fn explain_unfinished_restores(
        &self,
        wanted: &[(TopicPartition, OffsetSpec)],
        found: &mut [Option<Result<OffsetFound, Refusal>>],
    ) -> bool {
        let mut refused = Vec::new();
        for ((partition, _), outcome) in wanted.iter().zip(found) {
            if let Some(Err(refusal)) = outcome
                && refusal.code == ErrorCode::OFFSET_NOT_AVAILABLE
            {
                refused.push((partition.topic.as_str(), refusal));
            }
        }
        let topics: BTreeSet<&str> = refused.iter().map(|(topic, _)| *topic).collect();
        if topics.is_empty() {
            return false;
        }
        let unfinished = self.unfinished_restores(&Vec::from_iter(topics)).await;
        for (topic, refusal) in refused {
            if unfinished.iter().any(|name| name == topic) {
                refusal.message = Some(REASON.to_owned());
            }
        }
        true
    }
}

/// Returns whether [`Admin::explain_unfinished_restores`] has found an unfinished restore to be the cause of `refusal`.
pub(in crate::admin) fn is_unfinished_restore(refusal: &Refusal) -> bool {
    refusal.message.as_deref() == Some(REASON)
}
