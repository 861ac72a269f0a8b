//! AttachTopic (key 20031), version 0: creates a topic with the records that the store has of another one, usually of
//! a lost cluster (ADR 44). Only Ottla has this API. The client needs Alter on the cluster, because no ACL of this
//! cluster protects those records.

use std::collections::BTreeMap;
use std::sync::Arc;

use api::call::{Call, HandlerResult};
use api::node::{Node, random_id};
use api::topic_creation::KEEP_ALL;
use controller_runtime::control::present_user;
use net::Outbox;
use security::audit::AuditedChange;
use tier::Manifest;
use tier_runtime::status::StoredLog;
use wire::messages::alter_remote_logs::{ATTACH, AlterRemoteLogsRequest};
use wire::messages::attach_topic::{AttachTopicRequest, AttachTopicResponse, AttachedPartition};
use wire::messages::copy_topic::CopyConfig;
use wire::{ErrorCode, KafkaError};

use super::alter_remote_logs::commit;
use super::store_calls::{self, Branches, may_be_committed};

struct Attach {
    branches: Branches,
    name: String,
    replication_factor: i16,
    overrides: Vec<(String, String)>,
}

/// Responds when the topic is committed.
pub fn handle(call: &Call<'_>, request: AttachTopicRequest<'_>, _outbox: &mut Outbox) -> HandlerResult {
    let (responder, node, authorization) = (call.responder(), Arc::clone(call.node), call.authorization());
    let attach = Attach {
        branches: Branches {
            source_cluster: request.cluster_id,
            source: request.remote_log_id,
            target: random_id(&node.rng),
        },
        name: request.name.to_owned(),
        replication_factor: request.replication_factor,
        overrides: request.configs.iter().map(|one| (one.name.to_owned(), one.value.to_owned())).collect(),
    };
    HandlerResult::later(async move {
        let result = attach.run(&node).await;
        if result.is_ok() {
            let (topic, source) = (&*attach.name, attach.source());
            tracing::info!(topic, source, "attached a topic from tiered storage");
            authorization.note_changes(std::iter::once(AuditedChange::of_copied_topic(topic, "attached", &source)));
        }
        move |outbox: &mut Outbox| {
            let (error, partitions) =
                result.map_or_else(|error| (error, Vec::new()), |all| (ErrorCode::NONE.into(), all));
            let (error_code, error_message, partitions) = (error.code, error.message.as_deref(), partitions.into());
            responder
                .respond(outbox, &AttachTopicResponse { error_code, error_message, partitions, ..Default::default() });
        }
    })
    .on_behalf_of(call)
}

impl Attach {
    fn source(&self) -> String {
        format!("{}/{}", self.branches.source_cluster, self.branches.source)
    }

    async fn run(&self, node: &Node) -> Result<Vec<AttachedPartition>, KafkaError> {
        let stored =
            store_calls::for_each(node, [(self.branches.source_cluster, self.branches.source)], StoredLog::read)
                .await?;
        let missing =
            || KafkaError::new(ErrorCode::RESOURCE_NOT_FOUND, format!("the store has no objects in {}", self.source()));
        let count = stored.into_iter().flatten().next().ok_or_else(missing)?.partitions as usize;
        let result = self.create(node, count).await;
        if result.as_ref().is_err_and(|error| !may_be_committed(error)) {
            self.branches.abandon(node, count).await;
        }
        result
    }

    async fn create(&self, node: &Node, count: usize) -> Result<Vec<AttachedPartition>, KafkaError> {
        let manifests = self.branches.for_each(node, 0..count, |branch, _| branch.attach()).await?;
        let partition = |manifest: &Manifest| AttachedPartition {
            log_start_offset: manifest.start.0,
            log_end_offset: manifest.end.0,
            leader_epoch: manifest.owner.0.saturating_add(1),
        };
        let (partitions, user): (Vec<_>, _) =
            (manifests.iter().map(partition).collect(), present_user().unwrap_or_default());
        let request = AlterRemoteLogsRequest {
            action: ATTACH,
            id: self.branches.target,
            name: &self.name,
            replication_factor: self.replication_factor,
            configs: self.configs(&manifests).into_iter().map(|(name, value)| CopyConfig { name, value }).collect(),
            partitions: partitions.clone().into(),
            user: &user,
        };
        commit(node, &request).await.map(|()| partitions)
    }

    fn configs<'a>(&'a self, manifests: &'a [Manifest]) -> BTreeMap<&'a str, &'a str> {
        let stored = manifests.iter().flat_map(|manifest| &manifest.configs).map(|one| (&*one.name, &*one.value));
        let is_of_cluster =
            |key: &str| key.ends_with(".replicas") || key.starts_with("ottla.") || key.starts_with("remote.log.");
        let overrides = self.overrides.iter().map(|(key, value)| (&**key, &**value));
        let all = stored.filter(|(key, _)| !is_of_cluster(key)).chain(KEEP_ALL).chain(overrides);
        all.chain([("remote.storage.enable", "true")]).collect()
    }
}
