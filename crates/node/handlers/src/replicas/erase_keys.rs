//! EraseKeys (key 20040, Ottla's own), version 0: takes one step in the erasure of keys from this node's replicas of a
//! topic. It writes no tombstone, so it removes only what a compaction would remove later (ADR 56).

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use api::call::{Call, HandlerResult};
use api::node::Node;
use metadata::events::{Event, kind};
use net::Outbox;
use record::{Offset, PartitionIndex, Timestamp, TopicId};
use replica_runtime::log_dirs::log_name;
use replica_runtime::partition::ErasureState;
use storage::{KeySearch, LeftoverPartitionDirKind, LogDir};
use wire::messages::erase_keys::{EraseKeysRequest, EraseKeysResponse, PartitionToErase, UnfinishedErasure};
use wire::{ErrorCode, KafkaError};

/// The request in a form that outlives its frame.
struct Erasure {
    node: Arc<Node>,
    topic_id: TopicId,
    keys: Vec<Vec<u8>>,
    partitions: Vec<PartitionToErase>,
}

/// The result of a step.
#[derive(Default)]
struct Progress {
    unfinished: Vec<(i32, ErasureState)>,
    set_aside: Vec<String>,
    forks: Vec<Arc<str>>,
    found_keys: BTreeSet<usize>,
}

/// Takes the step on a thread that may block.
pub fn handle(call: &Call<'_>, request: EraseKeysRequest<'_>, outbox: &mut Outbox) -> HandlerResult {
    if request.is_announcement {
        call.responder().respond(outbox, &announce(call, request.topic_id));
        return HandlerResult::Done;
    }

    let (node, responder) = (Arc::clone(call.node), call.responder());
    let keys = request.keys.iter().map(|key| key.bytes.to_vec()).collect();
    let partitions = request.partitions.iter().collect();
    let erasure = Erasure { node: Arc::clone(&node), topic_id: request.topic_id, keys, partitions };
    HandlerResult::later(async move {
        let progress = node.pools.topic_copies.run(move || erasure.step()).await;
        let progress = progress.unwrap_or_else(|_| Err(ErrorCode::BROKER_NOT_AVAILABLE.into()));
        move |outbox: &mut Outbox| responder.respond(outbox, &response(&progress))
    })
}

/// Keeps the event of an erasure. It names no key, because it outlives the keys.
fn announce(call: &Call<'_>, topic_id: TopicId) -> EraseKeysResponse<'static> {
    let Some(topic) = call.view.image().topic_by_id(topic_id) else {
        return EraseKeysResponse { error_code: ErrorCode::UNKNOWN_TOPIC_ID, ..Default::default() };
    };

    let cause = format!("`ottla erase` from {}", call.connection.host.trim_start_matches('/'));
    let mut event = Event { user: Some(call.user()), ..Event::new(kind::ERASURE, "began to erase keys from", cause) };
    event.add(&topic.name, None);
    call.node.cluster.events.info(event);
    EraseKeysResponse { has_event: true, ..Default::default() }
}

impl Erasure {
    fn step(&self) -> Result<Progress, KafkaError> {
        let image = Arc::clone(self.node.view().image());
        let topic = &image.topic_by_id(self.topic_id).ok_or(ErrorCode::UNKNOWN_TOPIC_ID)?.name;
        let dirs = &self.node.partitions.log_dirs;
        let mut moving = Vec::new();
        for (_, dir) in dirs.working() {
            let leftovers = dir.root().contents().map_err(storage_error)?.leftovers.into_iter();
            moving.extend(leftovers.filter(|one| one.kind == LeftoverPartitionDirKind::Future && one.is_of(topic)));
        }
        let mut progress = Progress::default();
        for wanted in &self.partitions {
            let name = log_name(topic, PartitionIndex(wanted.partition_index));
            let state = match moving.iter().any(|copy| copy.log_name() == name) {
                true => ErasureState::Waiting("the log is being moved to another directory".to_owned()),
                false => self.erase(wanted, &mut progress.found_keys),
            };
            progress.unfinished.extend((state != ErasureState::Erased).then_some((wanted.partition_index, state)));
        }
        if progress.unfinished.is_empty() {
            for dir in dirs.all() {
                let unsearched = |error| vec![format!("{} (not searched: {error})", dir.path().display())];
                progress.set_aside.extend(self.finish_in(dir, topic)?.unwrap_or_else(unsearched));
            }
        }
        let is_fork =
            |other: &&Arc<metadata::Topic>| other.origin.as_ref().is_some_and(|of| of.source_id == self.topic_id);
        progress.forks = image.topics().iter().filter(is_fork).map(|fork| Arc::clone(&fork.name)).collect();
        Ok(progress)
    }

    fn erase(&self, wanted: &PartitionToErase, found_keys: &mut BTreeSet<usize>) -> ErasureState {
        let (node, view) = (&self.node, self.node.view());
        let replica =
            view.topic_by_id(self.topic_id).and_then(|of| of.open_partition(PartitionIndex(wanted.partition_index)));
        let Some(replica) = replica else { return ErasureState::Waiting("the replica is not open".to_owned()) };
        if !replica.cleanup().compacts {
            return ErasureState::Waiting("the topic is not compacted".to_owned());
        }
        let now = Timestamp(node.clock.expiry_ms());
        let state = replica.erase(&self.keys, Offset(wanted.end_offset), now, found_keys);
        node.partitions.cleaner.wake();
        match state {
            ErasureState::Waiting(_) if !node.config.cleaner.is_enabled => {
                ErasureState::Waiting("log.cleaner.enable is false on the node".to_owned())
            }
            ErasureState::Waiting(_) if view.is_rolled_back() => {
                ErasureState::Waiting("nothing is compacted while the cluster's metadata has lost changes".to_owned())
            }
            state => state,
        }
    }

    /// Removes the flush journal of `dir`, which has recent records a second time, also of logs that have left.
    /// Returns the files that were set aside there and may have a value.
    fn finish_in(&self, dir: &LogDir, topic: &str) -> Result<io::Result<Vec<String>>, KafkaError> {
        if dir.failed() {
            return Ok(Err(io::Error::other("the log directory has failed")));
        }
        dir.clear_flush_journal().map_err(storage_error)?;
        let files = KeySearch::new(&self.keys).set_aside_files(dir, topic);
        Ok(files.map(|files| files.iter().map(|file| file.display().to_string()).collect()))
    }
}

fn storage_error(error: io::Error) -> KafkaError {
    KafkaError::new(ErrorCode::KAFKA_STORAGE_ERROR, error.to_string())
}

fn response(progress: &Result<Progress, KafkaError>) -> EraseKeysResponse<'_> {
    match progress {
        Ok(progress) => EraseKeysResponse {
            unfinished: progress.unfinished.iter().map(|(index, state)| unfinished(*index, state)).collect(),
            set_aside: progress.set_aside.iter().map(String::as_str).collect(),
            forks: progress.forks.iter().map(|name| &**name).collect(),
            found_keys: progress.found_keys.iter().map(|index| *index as i32).collect(),
            ..EraseKeysResponse::default()
        },
        Err(error) => {
            EraseKeysResponse { error_code: error.code, error_message: error.message.as_deref(), ..Default::default() }
        }
    }
}

fn unfinished(partition_index: i32, state: &ErasureState) -> UnfinishedErasure<'_> {
    let (reason, undeleted_key, undeleted_offset) = match state {
        ErasureState::Undeleted(key, offset) => ("a value has no tombstone", *key as i32, offset.0),
        ErasureState::Waiting(reason) => (reason.as_str(), -1, -1),
        ErasureState::Erased => unreachable!("an erased replica is finished"),
    };
    UnfinishedErasure { partition_index, reason, undeleted_key, undeleted_offset }
}
