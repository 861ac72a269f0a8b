//! Addition of partitions to a topic.

use wire::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopic};

use super::{Admin, outcome};
use crate::{Outcomes, RequestError};

impl Admin {
    /// Increases the number of partitions of a topic to `count`. The cluster places the new ones. From then on, keys
    /// may belong to other partitions than before.
    ///
    /// # Errors
    /// The broker refused, for example because the topic has as many partitions already, or did not respond. Without a
    /// response the partitions may have been added.
    pub async fn create_partitions(&self, topic: &str, count: i32) -> Result<(), RequestError> {
        self.send_partition_count(topic, count, false).await
    }

    /// Checks whether [`Admin::create_partitions`] would accept `count`, and changes nothing.
    ///
    /// # Errors
    /// The broker would refuse, or did not respond.
    pub async fn validate_partitions(&self, topic: &str, count: i32) -> Result<(), RequestError> {
        self.send_partition_count(topic, count, true).await
    }

    /// Increases the numbers of partitions of several topics with one request, or with `validate_only` checks that.
    /// Each topic has a result of its own.
    ///
    /// # Errors
    /// The broker did not respond. Some of the partitions may have been added.
    pub async fn create_partitions_in_batch(
        &self,
        counts: &[(&str, i32)],
        validate_only: bool,
    ) -> Result<Outcomes<String, ()>, RequestError> {
        let topics = counts.iter().map(|&(name, count)| CreatePartitionsTopic { name, count, assignments: None });
        let request =
            CreatePartitionsRequest { topics: topics.collect(), timeout_ms: self.timeout_ms(), validate_only };
        let frame = self.client.any_connection().await?.call(&request).await?;
        if !validate_only {
            // The cached metadata lacks the new partitions.
            counts.iter().for_each(|(topic, _)| self.client.forget_topic(topic));
        }
        let response = frame.read::<CreatePartitionsResponse<'_>>()?;
        Ok(response
            .results
            .iter()
            .map(|result| outcome(result.name, result.error_code, result.error_message))
            .collect())
    }

    async fn send_partition_count(&self, topic: &str, count: i32, validate_only: bool) -> Result<(), RequestError> {
        let outcomes = self.create_partitions_in_batch(&[(topic, count)], validate_only).await?;
        Ok(outcomes.into_iter().try_for_each(|(_, outcome)| outcome)?)
    }
}
