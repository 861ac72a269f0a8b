//! Recognizes the topics whose restore is unfinished.

use wire::messages::restore_batches::UNFINISHED_RESTORE;

use crate::{Admin, TopicConfig};

impl Admin {
    /// Returns those of `topics` whose restore is unfinished. Leaves out a topic whose configs can't be read.
    pub async fn unfinished_restores(&self, topics: &[&str]) -> Vec<String> {
        let is_marked = |configs: &Vec<TopicConfig>| {
            configs.iter().any(|config| config.key == UNFINISHED_RESTORE && config.value.is_some())
        };
        let described = self.describe_topic_configs(topics).await.unwrap_or_default().into_iter();
        described.filter(|(_, configs)| configs.as_ref().is_ok_and(is_marked)).map(|(topic, _)| topic).collect()
    }
}
