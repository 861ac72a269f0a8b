//! CopyTopic (key 20012), version 0: undeletes or forks a topic (ADR 27). Only Ottla has this API.
//!
//! The broker that is asked leads the copy: it inspects the replicas of the source, has them stage the new logs, and
//! has the controller commit the topic. Before the commit nothing has changed but the staged logs, which expire,
//! and the undecided transactions in a deleted source, which are aborted.

mod fork_end;
mod open_transactions;
mod remote_part;
mod replicas;

use std::sync::Arc;
use std::time::Duration;

use access::{Operation, Resource};
use api::call::{Call, HandlerResult, Responder};
use api::node::{Node, random_id};
use config::TopicConfig;
use metadata::decide::CopyTopic;
use metadata::topic_copy::{ChosenCut, CopySource};
use net::Outbox;
use record::{Timestamp, Uuid};
use replica_runtime::error_codes::refusal_error;
use replica_runtime::internal_topics::is_internal;
use security::audit::AuditedChange;
use wire::messages::copy_topic::{CopiedPartition, CopyTopicRequest, CopyTopicResponse};
use wire::{ErrorCode, KafkaError};

use super::commit_topic_copy::{commit, config_overrides};
use super::stage_replicas::{CopyIds, ReplicaStep};
use crate::tiering::store_calls::may_be_committed;
use fork_end::ForkEnd;
use remote_part::RemotePart;
use replicas::ReplicaBrokers;

/// The longest time for staging the logs. Brokers remove a staged log after twice this time unless its topic exists.
const STAGING_TIME_MAX: Duration = Duration::from_secs(5 * 60);

/// The largest number of configs in a request. A topic has fewer config keys than this.
const CONFIGS_MAX: usize = 100;

/// A request for a copy that has passed the authorization and the validation.
struct CheckedCopy {
    /// The request to the controller, without partitions.
    intent: CopyTopic,
    source: CopySource,
    end: ForkEnd,
    validate_only: bool,
}

/// Responds when the new topic is committed, or with `validate_only` when the replicas have described their logs.
pub fn handle(call: &Call<'_>, request: CopyTopicRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    let responder = call.responder();
    let copy = match check(call, &request) {
        Ok(copy) => copy,
        Err(error) => {
            refuse(&responder, &error, outbox);
            return HandlerResult::Done;
        }
    };
    let (node, authorization, client) = (Arc::clone(call.node), call.authorization(), call.connection.forwarded());
    HandlerResult::later(async move {
        let mut remote = RemotePart::of(&node, &copy.intent, &copy.source);
        let cuts = run(&node, &copy, &mut remote).await;
        if !copy.validate_only && cuts.as_ref().is_err_and(|error| !may_be_committed(error)) {
            remote.abandon(&node, copy.source.partitions.len()).await;
        }
        if cuts.is_ok() && !copy.validate_only {
            let (topic, source, is_undelete) = (&*copy.intent.name, &*copy.source.name, copy.intent.is_undelete);
            let (id, principal) = (copy.intent.id, client.principal.as_str());
            let verb = if is_undelete { "undeleted" } else { "forked" };
            tracing::info!(topic, %id, source, ?principal, host = %client.address, "{verb} a topic");
            authorization.note_changes(std::iter::once(AuditedChange::of_copied_topic(topic, verb, source)));
        }
        move |outbox: &mut Outbox| match &cuts {
            Ok(cuts) => responder.respond(outbox, &response(&node, &copy, cuts, &remote)),
            Err(error) => refuse(&responder, error, outbox),
        }
    })
    .on_behalf_of(call)
}

fn check(call: &Call<'_>, request: &CopyTopicRequest<'_>) -> Result<CheckedCopy, KafkaError> {
    let (image, authorization) = (call.view.image(), call.authorization());
    authorization.check_topic_or_cluster(Operation::Create, request.name)?;
    let kept = || Some(&image.deleted_topics().by_id(request.source_id)?.name);
    if let Some(source) = image.topic_by_id(request.source_id).map(|topic| &topic.name).or_else(kept) {
        authorization.check(Operation::Read, Resource::topic(source))?;
        // An undelete uses up the deleted topic, as a discard does.
        if request.is_undelete {
            super::kept_topic_access::check_delete(call, source)?;
        }
    }
    let invalid = |text: &'static str| Err(KafkaError::new(ErrorCode::INVALID_REQUEST, text));
    if is_internal(request.name) {
        return invalid("A copy must not have the name of an internal topic.");
    }
    if request.configs.len() > CONFIGS_MAX {
        return invalid("The request has more configs than a topic.");
    }
    let intent = CopyTopic {
        source_id: request.source_id,
        is_undelete: request.is_undelete,
        name: request.name.to_owned(),
        id: random_id(&call.node.rng),
        config_overrides: config_overrides(&request.configs),
        check_configs: config::topic::check,
        partitions: Vec::new(),
    };
    let source = intent.check(image, call.node.clock.expiry_ms()).map_err(|refusal| refusal_error(&refusal))?;
    let end = ForkEnd::from_request(request, &source, image)?;
    if !request.validate_only {
        call.mutations(0).spend(source.partitions.len())?;
    }
    Ok(CheckedCopy { intent, source, end, validate_only: request.validate_only })
}

/// Carries out the copy, or with `validate_only` only inspects the logs. Returns the cut of each partition.
async fn run(node: &Arc<Node>, copy: &CheckedCopy, remote: &mut RemotePart) -> Result<Vec<ChosenCut>, KafkaError> {
    let CheckedCopy { intent, source, end, validate_only } = copy;
    let ids = CopyIds { source: intent.source_id, is_undelete: intent.is_undelete, target: intent.id };
    let brokers = ReplicaBrokers::new(node, ids);
    // Before the cut is chosen: producers continue, and a cut inside of a segment costs a copy of the segment.
    if !validate_only && !intent.is_undelete {
        brokers.broadcast_step(source, &ReplicaStep::Seal).await;
    }
    let mut cuts = brokers.inspect(source, end).await?;
    if intent.is_undelete {
        open_transactions::settle(node, &brokers, &mut cuts, *validate_only).await?;
    }
    remote.plan(node, &mut cuts, end, *validate_only).await?;
    if *validate_only {
        return Ok(cuts);
    }
    let too_slow =
        |_| Err(KafkaError::new(ErrorCode::REQUEST_TIMED_OUT, "The replicas took too long to copy segments."));
    let staging = async {
        let partitions = brokers.stage(source, &cuts).await?;
        remote.finish(node).await.map(|()| partitions)
    };
    let partitions = match tokio::time::timeout(STAGING_TIME_MAX, staging).await.unwrap_or_else(too_slow) {
        Ok(partitions) => partitions,
        Err(error) => {
            brokers.broadcast_step(source, &ReplicaStep::Unstage).await;
            return Err(error);
        }
    };
    // The logs stay staged after an error, because a request whose response is lost may still be committed.
    match commit(node, &CopyTopic { partitions, ..intent.clone() }).await {
        Err(error) if error.code == ErrorCode::NOT_CONTROLLER => {
            Err(KafkaError::new(error.code, "The controller did not confirm the topic, which may exist nevertheless."))
        }
        result => result.map(|()| cuts),
    }
}

fn response(node: &Node, copy: &CheckedCopy, cuts: &[ChosenCut], remote: &RemotePart) -> CopyTopicResponse<'static> {
    let configs = copy.source.configs.iter().map(|(key, value)| (&**key, &**value));
    let (config, _) = node.topic_defaults(node.view().image()).with_stored(configs);
    let now_ms = node.clock.now_ms();
    let partitions =
        copy.source.partitions.iter().zip(cuts).enumerate().map(|(at, (partition, ChosenCut { cut, log }))| {
            CopiedPartition {
                log_start_offset: remote.cuts.get(at).map_or(cut.start, |remote| remote.start).0,
                remote_bytes: remote.cuts.get(at).map_or(0, |remote| remote.bytes),
                log_end_offset: cut.end_after_markers().0,
                bytes: i64::try_from(log.bytes).unwrap_or(i64::MAX),
                is_past_retention: remote.cuts.get(at).map_or(cut.start, |remote| remote.start) < cut.end
                    && is_past_retention(&config, log.newest, now_ms),
                aborted_transactions: cut.transactions.iter().filter(|one| !one.is_committed).count() as i32,
                replicas: partition.replicas.iter().map(|broker| broker.0).collect(),
                missing_replicas: i32::try_from(partition.missing_replicas).unwrap_or(i32::MAX),
            }
        });
    CopyTopicResponse {
        topic_id: if copy.validate_only { Uuid::ZERO } else { copy.intent.id },
        is_being_restored: config.is_being_restored,
        partitions: partitions.collect(),
        restores_share_groups: copy.source.keeps_share_groups,
        error_message: None,
        ..Default::default()
    }
}

fn is_past_retention(config: &TopicConfig, newest: Timestamp, now_ms: i64) -> bool {
    let expires = config.cleanup.deletes && config.retention_ms >= 0 && newest != Timestamp::NONE;
    expires && now_ms.saturating_sub(newest.0) > config.retention_ms
}

fn refuse(responder: &Responder, error: &KafkaError, outbox: &mut Outbox) {
    let (error_code, error_message) = (error.code, error.message.as_deref());
    responder.respond(outbox, &CopyTopicResponse { error_code, error_message, ..Default::default() });
}
