//! The requests for backups, restores and links, beyond those of everyday administration.

mod batch_transfer;
mod credentials;
pub mod links;
mod unfinished_restores;

use std::collections::BTreeMap;
use std::time::Duration;

use net::outgoing::ResponseFrame;
use record::TopicId;
use wire::messages::create_topics::{CreateTopicsRequest, CreateTopicsResponse};
use wire::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterableConfig, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};
pub use wire::messages::restore_batches::{BACKUP_GROUP, HAS_OFFSETS, LAST_COMPLETE_BACKUP, UNFINISHED_RESTORE};
use wire::messages::restore_batches::{RestoreBatchesRequest, RestoreBatchesResponse};
use wire::{ErrorCode, Message, Request};

pub use batch_transfer::{BatchRange, BatchTransfer, CommittedBatches, FetchedBatches, IdentifiedPartition};
pub use credentials::ScramCredential;

use super::{Admin, NewTopic, creatable};
use crate::coordinator::CoordinatorClient;
use crate::coordinator::offsets::fetch_without_waiting;
use crate::{CallError, CommittedOffset, Outcomes, Refusal, RequestError, TopicPartition};

/// Kafka's number for topics among the resources that have configs.
const TOPIC: i8 = 2;
/// Kafka's number for the operation that removes a config.
const DELETE: i8 = 1;
/// Kafka's number for the operation that sets a config.
const SET: i8 = 0;
/// The largest number of configs that a controller changes at once.
const CONFIGS_MAX: usize = 10_000;

impl Admin {
    /// Returns all committed offsets of a group. Unlike [`Admin::group_offsets`], it doesn't wait for open transactions
    /// that commit newer offsets.
    ///
    /// # Errors
    /// The broker refused or did not respond.
    pub async fn last_committed_offsets(
        &self,
        group: &str,
    ) -> Result<Outcomes<TopicPartition, CommittedOffset>, RequestError> {
        fetch_without_waiting(&CoordinatorClient::of_group(self.client.clone(), group)).await
    }

    /// Checks that all nodes of the cluster support restores.
    ///
    /// # Errors
    /// UNSUPPORTED_VERSION with the reason if a node doesn't, or the broker did not respond.
    pub async fn check_restore_support(&self) -> Result<(), RequestError> {
        let subject = || "the cluster can't restore backups".to_owned();
        let frame = self.call_backup_extension(&RestoreBatchesRequest::default(), subject).await?;
        let response = frame.read::<RestoreBatchesResponse<'_>>()?;
        Ok(Refusal::check_with(response.error_code, response.error_message, subject)?)
    }

    /// Checks that the cluster would create `topic`, and changes nothing. Returns all configs that the topic would
    /// have, defaults included; none if the client may not read them.
    ///
    /// # Errors
    /// The broker would refuse, or did not respond.
    pub async fn validate_topic(&self, topic: &NewTopic) -> Result<BTreeMap<String, String>, RequestError> {
        Ok(self.request_topic(topic, true).await?.1)
    }

    /// Creates `topic`, and returns its id.
    ///
    /// # Errors
    /// The broker refused or did not respond. Without a response the topic may have been created.
    pub async fn create_topic_for_id(&self, topic: &NewTopic) -> Result<TopicId, RequestError> {
        Ok(self.request_topic(topic, false).await?.0)
    }

    async fn request_topic(
        &self,
        topic: &NewTopic,
        validate_only: bool,
    ) -> Result<(TopicId, BTreeMap<String, String>), RequestError> {
        let topics = vec![creatable(topic)].into();
        let request = CreateTopicsRequest { topics, timeout_ms: self.timeout_ms(), validate_only, user: "" };
        let frame = self.client.any_connection().await?.call(&request).await?;
        let response = frame.read::<CreateTopicsResponse<'_>>()?;
        let subject = || format!("topic `{}`", topic.name);
        let missing = || Refusal { subject: subject(), code: ErrorCode::UNKNOWN_SERVER_ERROR, message: None };
        let result = response.topics.iter().next().ok_or_else(missing)?;
        Refusal::check_with(result.error_code, result.error_message, subject)?;
        let configs = result.configs.iter().flatten();
        let configs = configs.filter_map(|config| Some((config.name.to_owned(), config.value?.to_owned())));
        Ok((result.topic_id, configs.collect()))
    }

    /// Removes the config [`UNFINISHED_RESTORE`] from `topics`, which then serve clients. Up to 10,000 topics change
    /// together or not at all, unless the client lacks the permission for some.
    ///
    /// # Errors
    /// The broker refused or did not respond. Without a response the configs may have been removed.
    pub async fn finish_restore(&self, topics: &[&str]) -> Result<(), RequestError> {
        self.alter_unfinished_restores(&topics.iter().map(|topic| (*topic, None)).collect::<Vec<_>>()).await
    }

    /// Gives the config [`UNFINISHED_RESTORE`] of each topic a new value, or removes it.
    ///
    /// # Errors
    /// The broker refused or did not respond. Without a response the configs may have changed.
    pub async fn alter_unfinished_restores(&self, topics: &[(&str, Option<&str>)]) -> Result<(), RequestError> {
        for topics in topics.chunks(CONFIGS_MAX) {
            let resources = topics.iter().copied().map(with_unfinished_restore).collect();
            let frame =
                self.client.call_any(&IncrementalAlterConfigsRequest { resources, validate_only: false }).await?;
            for result in frame.read::<IncrementalAlterConfigsResponse<'_>>()?.responses.iter() {
                let subject = || format!("topic `{}`", result.resource_name);
                Refusal::check_with(result.error_code, result.error_message, subject)?;
            }
        }
        Ok(())
    }

    /// Sends a request that only Ottla knows to any broker, which may get the request twice. Fails with
    /// UNSUPPORTED_VERSION if the broker doesn't know the request.
    async fn call_backup_extension<'q, Q: Request + Message<'q>>(
        &self,
        request: &Q,
        subject: impl FnOnce() -> String,
    ) -> Result<ResponseFrame, RequestError> {
        let mut frame = self.call_own(request, Duration::ZERO).await;
        // A broker that stops closes connections too, and a backup must not leave out the users for that reason.
        if matches!(frame, Err(CallError::Closed { .. })) {
            frame = self.call_own(request, Duration::ZERO).await;
        }
        match frame {
            Err(CallError::Closed { address, .. }) => {
                let message = Some(format!("the broker at {address} runs Apache Kafka"));
                Err(Refusal { subject: subject(), code: ErrorCode::UNSUPPORTED_VERSION, message }.into())
            }
            frame => Ok(frame?),
        }
    }
}

fn with_unfinished_restore<'a>((topic, value): (&'a str, Option<&'a str>)) -> AlterConfigsResource<'a> {
    let config_operation = if value.is_some() { SET } else { DELETE };
    let change = AlterableConfig { name: UNFINISHED_RESTORE, config_operation, value };
    AlterConfigsResource { resource_type: TOPIC, resource_name: topic, configs: vec![change].into() }
}
